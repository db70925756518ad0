---
minor_changes:
  - pg_role_reconcile - ``--diff`` shows the revokes that an override suppresses, even if nothing changes, and names every object of a grant or revoke unless it covers a whole schema.
  - pg_role_reconcile - a declared role with an entry in ``passwords`` is a login. Removing LOGIN because ``login`` is omitted stops at a guard.
  - "pg_role_reconcile - ``with_grant_option: false`` revokes only the grant option, even outside managed schemas."
  - pg_role_reconcile - undeclared privileges of declared roles outside managed schemas are reported in ``skipped_changes``.
security_fixes:
  - "pg_role_reconcile - a role that loses LOGIN through ``login: false``, or as an operator ``Role`` without ``passwordSecretRef``, also loses its password."
