---
major_changes:
  - pg_role_reconcile - with ``lend``, a login gets a group for some hours. The playbook ``pg_access.reconcile.grant_temporary_access`` and a form in AWX do that.
  - People and their groups can come from LDAP or Active Directory, with the playbook ``pg_access.reconcile.ldap_sync``.
minor_changes:
  - pg_role_reconcile - a group with ``manage_logins`` is a list of people. The run creates their logins, and locks who is no longer listed.
  - pg_role_reconcile - a plan that takes many members from a group needs an approval (``max_member_removals``).
  - pg_role_reconcile - access with ``until`` also ends if its line is deleted too early.
bugfixes:
  - pg_role_reconcile - an approved plan is no longer refused because access ends in the same run.
  - pg_role_reconcile - the numbers in the summary are exact, even if the result is shortened.
