---
breaking_changes:
  - >-
    The ``ldap_sync`` playbook and the ``ldap_manifest`` filter count a user's primary group in Active Directory as a
    membership. Such users used to be omitted or disabled. If you map ``Domain Users``, or a group that contains it, nearly
    every account now gets a login, so run with ``--check`` first. Let the bind account read ``primaryGroupID`` and
    ``objectSid``. In a search of your own, request both, and add ``base64_attributes: [objectSid]``.
  - >-
    A member that is listed under both ``members`` and ``except`` of an entry with ``manage_logins`` is no longer created,
    given LOGIN or recorded as a directory user. Declare it in ``roles`` if it has to be created. If an earlier run gave it
    LOGIN by mistake, declare it with ``login: false``.
security_fixes:
  - >-
    A name such as ``::error::x``, ``##[error]x`` or ``##vso[...]`` is escaped in printed text and in SQL, so that the runner
    of GitHub Actions or Azure Pipelines does not take it for a command. Check again if a saved plan has such a name or comment.
  - Assertions treat ALTER SYSTEM on PostgreSQL 19's ``hosts_file`` as superuser access.
bugfixes:
  - >-
    A directory group with a ranged member list is refused unless ``memberOf`` confirms its members. It could count as empty.
    A truncated group that is neither mapped nor nested in a mapped one no longer fails the run.
  - Workflow jobs pass their check in the AWX fork Ascender, which omits variables from its job lists.
  - A failed request to the AWX API is attributed to the token only for the statuses 401 and 403.
minor_changes:
  - >-
    The starter's GitHub workflows no longer need ``setup-python`` or Git 2.38. Its README lists the remaining requirements.
    If you use its GitLab pipeline, mask each secret and clear its "Expand variable reference", or a ``$`` truncates a password.
