---
minor_changes:
  - >-
    The guards and ``max_revokes`` cover the existing objects on which the expiry of a role's default privileges revokes a
    privilege. If a new or earlier ``until`` on a role now stops at a guard, check the date and approve the plan.
  - A run warns with ``owner_keeps_usage`` if a role keeps an expired USAGE on a schema because it owns objects there.
