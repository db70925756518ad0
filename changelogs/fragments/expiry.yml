---
major_changes:
  - >-
    An expiry also revokes the USAGE that the entry implied, unless the role still needs it, and an expired role's
    default privileges. The drift check then passes without another apply.
breaking_changes:
  - >-
    If a manifest has an ``until`` in the future, the first plan records the implied USAGE and the default privileges that
    end with it, and the drift check fails until you apply that plan. A saved plan that lacks them is stale, so plan again.
    Upgrade the job that runs ``revoke_expired`` at the
    same time. Outside managed schemas, revoke the USAGE that an apply of 1.0.0 has implied with ``state: absent``.
  - >-
    A role that can create objects in a schema through an expiring group gets USAGE on it directly, and keeps that only if
    it owns objects there at the expiry. Plan and apply once.
  - >-
    With ``session_role``, the login's own memberships expire with their groups, like those of any member. If the task
    needs such a membership, declare it for the ``session_role`` instead.
minor_changes:
  - A plan that records an expiry names the role's views and SECURITY DEFINER functions that other roles can use.
bugfixes:
  - An expiry no longer breaks the foreign key checks on the tables that the role owns.
  - Adding ``until`` to INSERT on ``"*"`` also revokes the default privilege on sequences that it implied.
  - A lasting grant no longer relies on an expiring USAGE of PUBLIC.
  - The summary no longer advises deleting an assertion, or an expired role that other entries would then grant access.
