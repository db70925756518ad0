# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Choose the grantors of new memberships from PostgreSQL 16 on, and replace memberships that lose theirs.

Since then each row of pg_auth_members has a grantor, who needs ADMIN OPTION on the group for as long as the row exists.
Before, grantors mean nothing.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Container, Iterable, Mapping, Sequence, Set
from dataclasses import replace

from ....common.grouping import select
from ....common.privileges import BOOTSTRAP_OID
from ....model.changes import AddMember, Change, RemoveMember
from ....model.memberships import Memberships, find_admins
from ....model.snapshot import MEMBERSHIP_OPTIONS, Membership, Snapshot
from .memberships import Edge, apply_membership_changes, find_default_grantor, granted_options, key_of, make_removal


def choose_grantors(changes: Sequence[Change], state: Snapshot, leaving: Set[int] = frozenset()) -> list[Change]:
    """Return the changes with the grantor of each new membership, and with replacements for those that lose theirs.

    A role that loses ADMIN OPTION on a group, or that is ``leaving`` because the plan drops it, cannot remain grantor.
    Example: boss made kim a member of staff, and boss is to leave staff. The run adds kim again in another role's name,
    revokes the membership that boss granted, and then removes boss.
    """
    removals = select(changes, RemoveMember)
    additions = {(change.group.oid, change.member.oid): change for change in changes if isinstance(change, AddMember)}
    if state.server.version < 16 or not (removals or additions or leaving):
        return list(changes)

    before = {row.key: row for row in state.memberships}
    kept, lost = _split_rows(removals, additions, state, leaving)
    gone = {row.key for rows in lost.values() for row in rows}
    # A row that goes altogether cannot lose an option before.
    removals = [change for change in removals if key_of(change) not in gone]
    for edge, rows in lost.items():
        # What a member granted itself ends with the membership that allowed it.
        replaced = edge in kept or not all(row.self_granted for row in rows)
        for row in rows:
            lowered = before[row.key].options - row.options
            removals.append(make_removal(row, state, replaced=replaced, lowered=lowered))
        missing = granted_options(rows) - granted_options(kept.get(edge, ()))
        if replaced and (missing or edge not in kept):
            again = AddMember(state.ref(edge[0]), state.ref(edge[1]), {}, "", exists=True)
            change = additions.get(edge, again)
            options = {name: name in missing or change.options.get(name, False) for name in MEMBERSHIP_OPTIONS}
            additions[edge] = replace(change, options=options)

    memberships = Memberships(state)
    able = find_admins([row for rows in kept.values() for row in rows]).keys()
    others = [change for change in changes if not isinstance(change, (AddMember, RemoveMember))]
    return [
        *others,
        *(_with_grantor(change, kept.get(edge, ()), able, memberships, state) for edge, change in additions.items()),
        *order_removals(removals, state),
    ]


def _split_rows(
    removals: Sequence[RemoveMember], additions: Mapping[Edge, AddMember], state: Snapshot, leaving: Set[int]
) -> tuple[Mapping[Edge, Sequence[Membership]], Mapping[Edge, Sequence[Membership]]]:
    """Return the rows that are left after the removals: those that keep their grantor, and those that lose it."""
    groups = {change.group.oid for change in removals} | {group for group, _member in additions}
    groups |= {row.group for row in state.memberships if row.grantor in leaving}
    rows = [
        row
        for row in apply_membership_changes(state, removals).memberships
        if row.group in groups and leaving.isdisjoint((row.group, row.member))
    ]
    # If an admin's own row is lost, it is replaced before, so that admin can remain grantor.
    admins = {(row.group, row.member) for row in rows if row.admin}
    admins |= {edge for edge, change in additions.items() if change.options.get("admin")}
    kept: dict[Edge, list[Membership]] = defaultdict(list)
    lost: dict[Edge, list[Membership]] = defaultdict(list)
    for row in rows:
        stays = row.grantor == BOOTSTRAP_OID or (row.group, row.grantor) in admins
        (kept if stays else lost)[row.group, row.member].append(row)
    return kept, lost


def _with_grantor(
    change: AddMember, rows: Sequence[Membership], able: Container[Edge], memberships: Memberships, state: Snapshot
) -> AddMember:
    """Return the change with its grantor, and with the options that the grantor's row needs.

    ``rows``: those of the same membership that stay. ``able``: who keeps ADMIN OPTION, as group and role.
    """
    group, member = change.group.oid, state.roles[change.member.oid]
    default = grantor = find_default_grantor(state)
    unfounded: set[int] = set()
    if default == BOOTSTRAP_OID:
        if member.createrole and any(row.automatic for row in rows):
            # As createrole_self_grant does it. A superuser's GRANT would change the row that CREATE ROLE made.
            grantor = member.oid
    else:
        inherited = memberships.find_inherited(default)
        grantors = [role for role in inherited if role == BOOTSTRAP_OID or (group, role) in able]
        if grantors:
            grantor = grantors[0]
        else:
            admin_rows = [row for role in inherited for row in memberships.find_admin_rows(role, group)]
            unfounded = {row.grantor if row.member == default else row.member for row in admin_rows}
    options = change.options
    if change.exists:
        # A new row must not bring more than what is missing. An existing row keeps what the statement does not name.
        has_row = any(row.grantor == grantor for row in rows)
        options = {name: options.get(name, False) for name in MEMBERSHIP_OPTIONS if options.get(name) or not has_row}
    return replace(
        change,
        options=options,
        grantor=None if grantor == default else state.ref(grantor),
        lost_admins=tuple(state.ref(role) for role in sorted(unfounded)),
    )


def order_removals(removals: Iterable[RemoveMember], state: Snapshot) -> list[RemoveMember]:
    """Return the removals with the numbers that ``planner/sql/memberships.py`` sorts them by.

    ``depth``: what a grantor granted goes before the grantor's own membership. ``late``: the admin login may need the
    groups that it inherits to make the other changes, so these lose members last, and the nearest one at the very end.
    """
    admins = find_admins(state.memberships)
    paths = Memberships(state).find_paths(state.server.current_user, "inherit")
    farthest = max(len(path) for path in paths.values())
    late = {group: 1 + farthest - len(path) for group, path in paths.items()}
    return [
        replace(
            change,
            depth=admins.get((change.group.oid, change.grantor.oid), 0) if change.grantor else 0,
            late=late.get(change.group.oid, 0),
        )
        for change in removals
    ]
