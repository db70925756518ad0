---
bugfixes:
  - Assertions - in ``pg_temporary_access``, a ``row_security`` assertion no longer covers the tables in an extension's schema unless it names them,
    as in ``pg_role_reconcile``.
  - Hints - the ``default_privileges`` entry in the warning ``public_on_future_objects`` quotes role names as YAML requires.
minor_changes:
  - Output - ``--diff`` quotes strings as an export does, for example those with a space. It parses to the same data as before.
