---
release_summary: |
  Version 3.0.0 makes consent to a way around row security or a hidden column explicit, with ``allow_bypass: true``, and keeps
  closed data closed after a migration.

  To upgrade, run ``ansible-playbook site.yml --check`` before the next apply, and review its revocations. If it warns with ``restriction_bypassed`` or
  ``column_hidden``, either close the object or add the entry at the end of the hint to ``grants``. The state store, plan files,
  exports and scripts of earlier versions need no migration.
major_changes:
  - >-
    ``allow_bypass: true`` on a grant entry, also in a profile, accepts that its roles and their members get around a restriction through
    its objects. It covers later matches of a pattern and later partitions of a table, so one edit accepts a reporting schema or daily
    partitions for good. The access review has the new last column ``accepted bypass``.
breaking_changes:
  - >-
    Naming a view or a partition in an entry no longer accepts it as a way around row security or a hidden column. A manifest that
    relies on a name, as exports of 2.0.0 do, fails the drift check with ``role "bi" can bypass row security on sales.orders through
    sales.totals``. Applies, expiries and rotations continue, unless a migration recreates the object, whose grant then stops at a guard. Add ``allow_bypass: true`` to that entry, or paste the entry in the hint. For a
    pgroles file, put the entry in an inline manifest after it.
  - >-
    A column that ``state: absent`` hides is now also revoked on a partition or child that an entry names, and so is a generated column that is
    computed from it. The plan warns with ``column_hidden``, and like any revocation stops at a guard if a login that loses the
    column is connected or undeclared. To keep the access, paste the entry in the hint before you apply.
  - >-
    The guard and the drift check now also cover rules, views of partitions, views that a role reaches after SET ROLE, views of a table that
    ``state: absent`` takes out of a pattern, and views of a system catalog that the role cannot read, such as ``pg_authid``. Close such an
    object, or paste the entry in the hint.
security_fixes:
  - >-
    An export no longer switches off the check for ways around row security and hidden columns. It sets ``allow_bypass`` only for those
    that exist and that it warns about. To tell whether such a view takes writes, it waits for a migration's lock on that view.
  - An entry for SELECT on a view no longer accepts INSERT, UPDATE or DELETE through it, and one with ``until`` no longer accepts a lasting grant.
  - A column that is hidden from one role on a parent table no longer silences the check for another role.
minor_changes:
  - A plan warns with ``truncate_unrestricted`` if it grants TRUNCATE on a table to a role that row security restricts.
bugfixes:
  - A new member of a group that already has a view no longer stops the apply, unless the member has restricted access of its own to the table.
  - An unedited export no longer stops every apply after the next partition of a table with row security.
  - >-
    These no longer count as ways around row security - a group whose logins all bypass it anyway, a policy with only ``WITH CHECK`` for
    reading, and a ``regclass`` constant in a view.
  - A private view no longer blocks a request for temporary access because another role has ``pg_read_all_data``.
