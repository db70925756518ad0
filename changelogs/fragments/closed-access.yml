---
major_changes:
  - >-
    ``state: absent``, ``exclusive: true`` and ``inherit: false`` must hold for effective access. A plan that would open
    the access fails with ``access_open``. If it is open already, an apply commits the rest and then fails, and so do
    both checks. See "Closed access" in the reference.
breaking_changes:
  - >-
    An entry with ``state: absent`` fails if its role has the privilege through PUBLIC, a group, a predefined role or a
    default privilege, or as an owner or a superuser. Add the other holder to the entry's ``role``, end the membership,
    or take the role out of the entry. An entry that only keeps a direct grant away may leave access through a group, if
    you declare that group under ``roles``.
  - >-
    An entry with ``exclusive: true`` fails if another role has the privilege through a predefined role such as
    ``pg_read_all_data``, through a cloud service's role, on the whole table of an exclusive column, or from a global
    default privilege. Add that role to the entry's ``role``, or close its access as the hint says.
  - >-
    With ``name: "*"``, ``exclusive: true`` also revokes the other roles' default privileges in that schema. To keep
    them, set ``future: false``.
  - >-
    A role or a membership with ``inherit: false`` fails if the role inherits anyway. Give each of its inheriting
    memberships ``inherit: false`` or ``inherit: true``.
  - >-
    An assertion fails if a schema or an object that it names does not exist, instead of warning with ``no_match``.
    Correct the name, move the assertion to the manifest of the database that has the object, or set ``if_exists: true``.
  - >-
    ``state: absent`` with ``columns`` replaces the role's declared privilege on the whole table with one on every other
    column, after which ``SELECT *`` fails. To keep the whole table, delete that entry.
  - >-
    A missing name with ``state: absent`` is an error despite ``if_exists``, if a pattern would give the role that
    privilege on a further object in the schema, which may be the renamed one. Correct the name, or delete it.
  - >-
    A plan stops at a guard if a pattern would give a role a view, a materialized view or a partition that gets around
    its row security or a hidden column. The drift check fails if the role has one already, also with an export from
    1.0.0. Name the object in an entry for that role, or close it with ``except`` or ``state: absent``.
  - >-
    The warnings ``owner_keeps_privileges`` and ``membership_inherits``, and ``access_remains`` for anything but an
    expiry, are now ``access_open``. ``row_security_bypassed`` is now ``restriction_bypassed``. Update any playbook that
    tests for these codes.
minor_changes:
  - 'A plan flags a declared privilege that needs a USAGE which ``state: absent`` revokes.'
bugfixes:
  - A plan that leaves a database out no longer says that an override is unneeded.
