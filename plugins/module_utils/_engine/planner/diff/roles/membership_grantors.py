# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Choose the grantors of new memberships, and replace the memberships that lose their grantor.

On PostgreSQL 16 and later, the grantor of a row in pg_auth_members must hold ADMIN OPTION on the group for as long as
the row exists. On earlier versions, the grantor has no significance.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Container, Iterable, Mapping, Sequence, Set
from dataclasses import replace

from ....common.grouping import select
from ....common.privileges import BOOTSTRAP_OID
from ....model.changes import AddMember, Change, RemoveMember
from ....model.memberships import Memberships, find_admins
from ....model.prediction.memberships import find_default_grantor, get_row_key
from ....model.prediction.predict import predict
from ....model.roles import MEMBERSHIP_OPTIONS, Membership
from ....model.snapshot import Snapshot
from ....model.statement import sort_roles
from .memberships import Edge, collect_options, make_removal

_RowsByEdge = Mapping[Edge, Sequence[Membership]]


def choose_grantors(changes: Sequence[Change], snapshot: Snapshot, retiring: Set[int] = frozenset()) -> list[Change]:
    """Return the changes with a grantor for each new membership, and with replacements for orphaned memberships.

    A role that is dropped, or that loses ADMIN OPTION on a group, cannot remain a grantor. Suppose that alice granted
    staff to bob, and is now removed from staff. The plan grants staff to bob again with another grantor, revokes the
    membership that alice granted, and only then removes alice.

    Args:
        changes: The membership changes.
        snapshot: The snapshot after the plan's role changes.
        retiring: The OIDs of the roles that the plan drops.
    """
    removals = select(changes, RemoveMember)
    additions = {(change.group.oid, change.member.oid): change for change in select(changes, AddMember)}
    if snapshot.server.version < 16 or not (removals or additions or retiring):
        return list(changes)

    if not snapshot.roles[snapshot.server.current_user].superuser:
        # Only a superuser can revoke what a superuser granted, but DROP ROLE removes the row whoever runs it.
        removals = [change for change in removals if not _can_be_left_to_drop_role(change, retiring)]
    kept, orphaned = _split_rows(removals, additions, snapshot, retiring)
    removals = _remove_orphaned_rows(removals, kept, orphaned, snapshot)
    for edge, rows in orphaned.items():
        missing = collect_options(rows) - collect_options(kept.get(edge, ()))
        if _outlives_grantor(edge, rows, kept) and (missing or edge not in kept):
            additions[edge] = _make_replacement(edge, missing, additions.get(edge), snapshot)

    kept_rows: list[Membership] = []
    for rows in kept.values():
        kept_rows += rows
    admins = find_admins(kept_rows).keys()
    memberships = Memberships(snapshot)

    result = [change for change in changes if not isinstance(change, (AddMember, RemoveMember))]
    for edge, addition in additions.items():
        result.append(_assign_grantor(addition, kept.get(edge, ()), admins, memberships, snapshot))
    result += order_removals(removals, snapshot)
    return result


def _can_be_left_to_drop_role(change: RemoveMember, retiring: Set[int]) -> bool:
    """Return whether a row belongs to a retired role, and has the only grantor that no other change can affect."""
    group, member, grantor = get_row_key(change)
    return grantor == BOOTSTRAP_OID and not retiring.isdisjoint((group, member))


def _split_rows(
    removals: Sequence[RemoveMember], additions: Mapping[Edge, AddMember], snapshot: Snapshot, retiring: Set[int]
) -> tuple[_RowsByEdge, _RowsByEdge]:
    """Return the affected groups' rows that survive the removals: those that keep their grantor, and the others."""
    groups = {change.group.oid for change in removals}
    for group, _member in additions:
        groups.add(group)
    for row in snapshot.memberships:
        if row.grantor in retiring:
            groups.add(row.group)

    rows = []
    for row in predict(snapshot, removals).memberships:
        if row.group in groups and retiring.isdisjoint((row.group, row.member)):
            rows.append(row)

    # An admin whose own row is orphaned can remain a grantor, because that row is replaced first.
    admins = {(row.group, row.member) for row in rows if row.admin}
    admins |= {edge for edge, change in additions.items() if change.options.get("admin")}
    if snapshot.server.is_service_admin:
        # The service may have recorded a grantor that never had ADMIN OPTION, and therefore cannot lose it.
        holders = {(row.group, row.member) for row in snapshot.memberships if row.admin}
        admins |= {(row.group, row.grantor) for row in rows if row.grantor not in retiring} - holders
    kept: dict[Edge, list[Membership]] = defaultdict(list)
    orphaned: dict[Edge, list[Membership]] = defaultdict(list)
    for row in rows:
        if row.grantor == BOOTSTRAP_OID or (row.group, row.grantor) in admins:
            kept[row.group, row.member].append(row)
        else:
            orphaned[row.group, row.member].append(row)
    return kept, orphaned


def _outlives_grantor(edge: Edge, orphaned_rows: Sequence[Membership], kept: _RowsByEdge) -> bool:
    """Return whether a membership continues. A self-granted row disappears with the membership that allowed it."""
    return edge in kept or not all(row.self_granted for row in orphaned_rows)


def _remove_orphaned_rows(
    removals: Sequence[RemoveMember], kept: _RowsByEdge, orphaned: _RowsByEdge, snapshot: Snapshot
) -> list[RemoveMember]:
    """Return the removals, extended by one for each orphaned row."""
    original_rows = {row.key: row for row in snapshot.memberships}
    orphaned_keys = set()
    added = []
    for edge, rows in orphaned.items():
        replaced = _outlives_grantor(edge, rows, kept)
        for row in rows:
            orphaned_keys.add(row.key)
            lowered = original_rows[row.key].options - row.options
            added.append(make_removal(row, snapshot, replaced=replaced, lowered=lowered))
    # Removing a whole row supersedes revoking one of its options.
    remaining = [change for change in removals if get_row_key(change) not in orphaned_keys]
    return remaining + added


def _make_replacement(edge: Edge, missing: Set[str], planned: AddMember | None, snapshot: Snapshot) -> AddMember:
    """Return a grant of the ``missing`` options, merged with the grant that is already planned, if any."""
    if planned is None:
        group, member = edge
        planned = AddMember(snapshot.ref(group), snapshot.ref(member), options={}, source="", exists=True)
    options = {}
    for name in MEMBERSHIP_OPTIONS:
        options[name] = name in missing or planned.options.get(name, False)
    return replace(planned, options=options)


def _assign_grantor(
    change: AddMember, rows: Sequence[Membership], admins: Container[Edge], memberships: Memberships, snapshot: Snapshot
) -> AddMember:
    """Return the change with its grantor, and with the options that this grantor's row needs.

    Args:
        change: The membership to grant.
        rows: The rows of the same membership that the plan keeps.
        admins: The group and member of each membership that keeps ADMIN OPTION.
        memberships: The memberships before the plan.
        snapshot: The snapshot after the plan's role changes.
    """
    group = change.group.oid
    member = snapshot.roles[change.member.oid]
    default = find_default_grantor(snapshot)
    grantor = default
    lost_admins: set[int] = set()
    if default == BOOTSTRAP_OID:
        if member.createrole and any(row.automatic for row in rows):
            # Mirror createrole_self_grant. A superuser's GRANT would modify the row that CREATE ROLE made.
            grantor = member.oid
        if rows and snapshot.server.is_service_admin:
            # Without GRANTED BY, some services would modify an existing row, and others would add one.
            inherited = memberships.find_inherited(snapshot.server.current_user)
            eligible = [row.grantor for row in rows if row.grantor in inherited]
            eligible += [role for role in inherited if (group, role) in admins]
            grantor = eligible[0] if eligible else grantor
    else:
        inherited = memberships.find_inherited(default)
        eligible = [role for role in inherited if role == BOOTSTRAP_OID or (group, role) in admins]
        if eligible:
            grantor = eligible[0]
        else:
            lost_admins = _find_lost_admins(group, default, inherited, memberships)

    options = change.options
    if change.exists:
        has_row = any(row.grantor == grantor for row in rows)
        options = _select_options(options, has_row)
    return replace(
        change,
        options=options,
        grantor=None if grantor == default else snapshot.ref(grantor),
        lost_admins=sort_roles(map(snapshot.ref, lost_admins)),
    )


def _find_lost_admins(group: int, login: int, inherited: Iterable[int], memberships: Memberships) -> set[int]:
    """Return the roles on which the admin login's ADMIN OPTION on a group depends before the plan."""
    admins = set()
    for role in inherited:
        for row in memberships.find_admin_rows(role, group):
            if row.member == login:
                admins.add(row.grantor)
            else:
                admins.add(row.member)
    return admins


def _select_options(options: Mapping[str, bool], has_row: bool) -> dict[str, bool]:
    """Return the options to specify in a GRANT that extends an existing membership.

    An existing row keeps the options that the statement omits. For a new row, every option must be specified, or its
    defaults could grant more than is missing.
    """
    selected = {}
    for name in MEMBERSHIP_OPTIONS:
        value = options.get(name, False)
        if value or not has_row:
            selected[name] = value
    return selected


def order_removals(removals: Iterable[RemoveMember], snapshot: Snapshot) -> list[RemoveMember]:
    """Return the removals with the sort keys that ``planner/sql/memberships.py`` uses.

    ``depth`` revokes the memberships that a role granted before that role's own. ``late`` postpones removals from the
    groups that the admin login inherits, since it may need them for other changes. The nearest group comes last.
    """
    depths = find_admins(snapshot.memberships)
    paths = Memberships(snapshot).find_paths(snapshot.server.current_user, "inherit")
    longest_path = max(len(path) for path in paths.values())
    ordered = []
    for change in removals:
        group = change.group.oid
        depth = 0
        if change.grantor:
            depth = depths.get((group, change.grantor.oid), 0)
        late = 0
        if group in paths:
            late = 1 + longest_path - len(paths[group])
        ordered.append(replace(change, depth=depth, late=late))
    return ordered
