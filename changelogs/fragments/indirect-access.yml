---
minor_changes:
  - pg_role_reconcile - ``explain`` and the ``who_can`` playbook mark privileges that a role cannot use, with the reason (``explain[].unusable``), and list the privileges on the ancestors of a partition or inheritance child (``explain[].parent_of``).
bugfixes:
  - pg_role_reconcile - plans and guards cover privileges that policies, defaults, constraints, indexes, trigger conditions, views, SQL-standard function bodies and foreign keys need indirectly.
  - pg_role_reconcile - plans report changes in USAGE on types, languages and future sequences.
  - pg_role_reconcile - a gain on a view is no longer omitted because the view calls a function that the role cannot execute, or has an INSTEAD trigger or rule.
