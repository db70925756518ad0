---
galaxy_info:
  author: The pg_access.reconcile authors
  description: Reconcile PostgreSQL roles and privileges with a manifest
  license: GPL-3.0-or-later
  min_ansible_version: "2.16"
# Otherwise, Ansible skips a second use with equal parameters, although its files or variables can differ.
allow_duplicates: true
dependencies: []
