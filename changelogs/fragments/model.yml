---
bugfixes:
  - Assertions - in ``pg_temporary_access``, a ``row_security`` assertion no longer covers the tables in an extension's schema unless it names them,
    as in ``pg_role_reconcile``.
