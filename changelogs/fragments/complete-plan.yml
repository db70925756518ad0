---
major_changes:
  - pg_role_reconcile - the summary lists every change with SQL privilege names, in the future tense in check mode. It names every affected role, and includes grants and revokes that do not change effective access.
breaking_changes:
  - pg_role_reconcile - ``access_changes`` has an item for every change and guard finding in the plan, with the new keys ``action``, ``grant_option``, ``no_policy`` and ``database``. ``column`` is now the list ``columns``, and ``later_objects_of`` is now ``future_objects_of``.
minor_changes:
  - pg_role_reconcile - the summary, the plan file, the AWX artifact and the HTML report show the same lines, including guard findings when the ``plan`` option is set.
  - pg_role_reconcile - a summary that exceeds the size limit is marked INCOMPLETE and sets ``truncated``. The HTML report always has the full summary.
  - pg_role_reconcile - the summary and the guards treat a role that a login reaches with SET ROLE as a user in its own right.
  - pg_role_reconcile - short-lived logins that match an ``ignore_roles`` pattern no longer make a saved plan stale.
  - pg_role_reconcile - the summary names the inventory host, reports a connection limit of 0 as a loss, and notes when row security hides all rows from a new grantee.
bugfixes:
  - pg_role_reconcile - a plan file keeps the plans of all tasks and loop items, instead of only the last one.
security_fixes:
  - pg_role_reconcile - other changes in a plan, or a Kubernetes Secret in a manifest, can no longer hide a grant from an approver.
