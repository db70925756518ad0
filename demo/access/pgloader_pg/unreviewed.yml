---
# Stage 1: the legacy login keeps all of its privileges until they have been reviewed.
roles:
  - name: pgloader_pg
    login: true
    privilege_reconciliation: additive
