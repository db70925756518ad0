---
security_fixes:
  - >-
    pg_role_reconcile, pg_role_export - every query is sent with a pinned ``search_path``, also after a lock timeout or a lost connection, and in scripts for
    ``psql``. A role could otherwise let the admin login run its functions.
  - >-
    pg_role_reconcile - settings of the database or of the login no longer decide how passwords are stored.
  - >-
    pg_role_reconcile - ``password_encryption: server`` needs a connection whose certificate is checked, and is refused if ``pg_stat_statements`` would keep
    the password.
  - >-
    pg_role_reconcile - ``ALL TABLES IN SCHEMA`` no longer gives privileges on what another session created meanwhile.
  - >-
    pg_role_reconcile - a login can no longer keep its access by holding the lock by which runs take turns.
