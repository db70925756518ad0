---
security_fixes:
  - ldap_manifest filter - ``member`` and ``uniqueMember`` match only DNs, and ``memberUid`` matches only logins, so an additional ``uid`` grants no groups.
  - ldap_manifest filter - a duplicate or invalid login is omitted with a warning, and no longer blocks the offboarding of other users.
  - pg_role_reconcile, pg_role_export - the worker process no longer imports Python modules from the playbook directory.
  - pg_role_reconcile, check_assertions playbook - every symbolic link in a manifest path must resolve inside its own directory.
known_issues:
  - pg_role_reconcile - masking lets a manifest author who can read the output confirm a password guess. See ``docs/security.md``.
