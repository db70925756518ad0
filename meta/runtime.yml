---
requires_ansible: ">=2.16.0"
action_groups:
  # Every module of the collection. Only connection options make sense as defaults of the whole group.
  all:
    - pg_access_info
    - pg_role_export
    - pg_role_reconcile
    - pg_temporary_access
  # The same defaults for this collection and community.postgresql, which need not be installed.
  postgresql:
    - metadata:
        extend_group:
          - community.postgresql.all
          - pg_access.reconcile.all
