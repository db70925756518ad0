---
major_changes:
  - >-
    Closed tables and hidden columns stay closed after a migration. If a pattern would give a role a renamed table, a detached partition or a
    renamed column that was closed to it, the plan stops at a guard, whose hint has the entry that keeps it closed. This replaces the
    ``object_missing`` error for a missing name with ``state: absent`` and ``if_exists``, so a closed table that only one tenant has no longer fails the run.
breaking_changes:
  - >-
    A role with ``except`` or ``state: absent`` in a schema no longer gets further partitions through a pattern with ``future: false`` if it has the
    parent through that pattern, and a new partition is no drift. If the role queries partitions directly, as ``pg_dump`` does, add an entry
    that matches only them, such as ``name: "events_p*"``.
  - >-
    ``except`` now revokes the privilege from its entry's roles in an unlisted schema too. To keep it, grant the object in another entry, or
    give the role ``privilege_reconciliation: additive``. The admin login needs the authority to revoke it, or the run fails with ``insufficient_privilege``.
  - >-
    A membership or a grant to a group that opens a table with ``state: absent`` for a member now stops at a guard, even where the entry may leave access through a
    declared group. Approve the plan, or delete the entry. A hidden column that stays readable through a group always fails with ``access_open``.
    Add the group to the entry and grant it the whole table, or delete the entry.
  - >-
    Another role's pattern no longer exempts it from an ``exclusive`` entry that names the object, so the run fails with ``access_open``. List the
    object under that pattern's ``except``, or add the role to the exclusive entry.
minor_changes:
  - >-
    The warning ``restriction_ineffective`` reports an ``except`` for a table's owner, a schema pattern with ``state: absent`` that leaves the
    privilege in an unlisted schema, and a pattern in ``ignore_schemas`` that overlaps one in ``schemas``.
bugfixes:
  - >-
    For access through a predefined role, the hint of ``exclusive`` offers that role instead of a direct grant. The hint for a hidden column no
    longer asks for a role that the entry has already.
