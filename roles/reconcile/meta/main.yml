---
galaxy_info:
  author: The pg_access.reconcile authors
  description: Reconcile PostgreSQL roles and privileges with a manifest
  license: GPL-3.0-or-later
  min_ansible_version: "2.16"
dependencies: []
