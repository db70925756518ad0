---
breaking_changes:
  - >-
    ldap_sync playbook - without ``plan``, it changes only the directory's users, their LOGIN and their memberships, besides passwords and expiries. It used to apply every
    merged edit without an approval. If you relied on that, run the ``apply`` playbook first, or give the sync a plan. Such a run writes no reports to ``output_dir``,
    so use ``check_drift`` for those.
  - >-
    A user who leaves a directory, or whose account there expires, loses LOGIN and the directory's memberships even if it has an entry. To keep a login, add it to ``ldap_ignore``, or to
    ``except`` in a task of your own, before it leaves. The warning ``removed_user_declared`` replaces ``removed_user_keeps_login``.
  - >-
    An explicit ``member_of`` or ``exclusive`` that omits a directory's membership is drift, and an apply revokes the membership after an approval. While the sync runs, remove that key, and
    declare the user's other groups under ``memberships``.
  - >-
    An explicit ``manage_logins: false`` takes a group back from a directory, after an approval. If a sync should keep managing the group, delete the key. See "Leave the
    directory" in ``docs/how-to/ldap.md``.
minor_changes:
  - The summary counts the memberships that a run leaves to a directory, and ``skipped_changes`` lists them with the reason ``directory``.
  - pg_role_reconcile - with ``databases``, the top level of the result has the ``skipped_changes`` of all parts.
bugfixes:
  - After a group or a user has expired, the next check with the directory no longer has a change, and the directory's record no longer excuses a new grant of that membership.
  - A rotation after a refused plan no longer revokes the members of the login whose password it sets.
