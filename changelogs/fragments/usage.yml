---
major_changes:
  - pg_role_reconcile - ``suppressed_revokes`` and the summary say which privileges are used, if the database has the extension ``pg_stat_statements``.
  - pg_role_reconcile - with ``output_dir``, a run writes a table for access reviews. From what the reviewer fills in, the next run makes lines for the manifest.
minor_changes:
  - pg_role_reconcile - with ``note_usage``, a run notes which privileges were used since the last one. The playbook ``pg_access.reconcile.snapshot_usage`` does only that.
