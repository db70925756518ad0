---
breaking_changes:
  - >-
    Removing a login from a group, directly or through a nested group, terminates its sessions if its ``role`` setting
    names the group, or if it could use the group only through SET ROLE. They used to keep the group's privileges. The
    plan lists these logins, so a saved plan with such a removal is stale. Plan it again, and grant ``pg_signal_backend``
    to the admin login, or the apply fails after its commit if such a session is open.
  - >-
    A plan script terminates the sessions that an apply would, after its commit. It used to only list the statements in
    its header. Run it as a member of ``pg_signal_backend``, or it fails at that point if such a session is open.
bugfixes:
  - >-
    The ``managed_password`` record of a login that no longer exists, as after an undo script, does not fail the drift
    check or block a rotation. The next plan that needs approval deletes it.
minor_changes:
  - If a manifest entry can give the admin login a privilege that a retirement needs, the hint offers it before any SQL.
  - >-
    The run that revokes expired or temporary access says in its summary how late it was, and warns with ``expiry_late``
    after 30 minutes. The starter explains how late its schedules can be, and how to hand them over.
