---
security_fixes:
  - >-
    On PostgreSQL 16 and later, suggested SQL that created a role let the admin login inherit its privileges, whatever
    that login's ``createrole_self_grant``. If you have run such a script, check ``who_can -e role=ADMIN``, and have the
    admin login run ``REVOKE name FROM CURRENT_USER`` for each role that it does not need. It keeps ADMIN OPTION.
  - Suggested SQL that adds ADMIN OPTION to a membership from another grantor no longer adds INHERIT and SET too.
bugfixes:
  - >-
    ``who_can`` and pg_access_info list the memberships that a role's creator has in it, and the privileges from them.
    They omitted the admin login and its members, even if these could use the object.
minor_changes:
  - >-
    The access review has two more columns at the end, ``reason`` and ``role reason``, and its JSON file has them too.
    The other columns and the row IDs are unchanged.
  - >-
    A run renames a CSV file in ``output_dir`` that has been edited, with a warning, instead of replacing it. It does so
    once for each review from 1.0.0, whose edits it cannot detect.
breaking_changes:
  - >-
    ``check_drift`` reads ``output_dir``, and writes the access review and the reports there, but no scripts. If your
    inventory sets a directory that the drift job cannot create, give that job another one.
