# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compose the statements for memberships, and put them in order."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import Any

from ...model.changes import AddMember, RemoveMember
from ...model.quoting import compose
from ...model.snapshot import RoleRef
from ...model.statement import Statement


def add_members(changes: Iterable[AddMember]) -> Iterator[Statement]:
    """Yield one GRANT for all members that get the same from the same grantor."""
    alike: dict[tuple[RoleRef, tuple[tuple[str, bool], ...], RoleRef | None], list[AddMember]] = defaultdict(list)
    for change in changes:
        options = tuple((name, change.options[name]) for name in ("admin", "inherit", "set") if name in change.options)
        alike[change.group, options, change.grantor].append(change)
    for (group, options, grantor), same in alike.items():
        words = ", ".join(f"{name} {value}".upper() for name, value in options)
        if options == (("admin", True),):
            words = "ADMIN OPTION"  # the only spelling that PostgreSQL 14 and 15 know
        end = f" WITH {words}" if words else ""
        statement = compose(f"GRANT {{}} TO {{}}{end}", group, [change.member for change in same])
        yield Statement.of(statement + _granted_by(grantor), tuple(same))


def remove_member(change: RemoveMember) -> Any:
    """Return the REVOKE of a membership, or of one option of it."""
    option = f"{change.option.upper()} OPTION FOR " if change.option else ""
    return compose(f"REVOKE {option}{{}} FROM {{}}", change.group, change.member) + _granted_by(change.grantor)


def _granted_by(grantor: RoleRef | None) -> Any:
    return compose(" GRANTED BY {}", grantor) if grantor else compose("")


def sort_into_steps(
    additions: Iterable[AddMember], removals: Iterable[RemoveMember]
) -> tuple[list[AddMember], list[RemoveMember], list[AddMember], list[RemoveMember]]:
    """Return additions, removals, additions and removals in the order in which they have to run.

    Removals usually come last. The early ones make room: without them an addition would close a cycle. Before these
    run, what would be lost with them is granted again.
    """
    ordered = sorted(removals, key=lambda change: (change.late, -change.depth, change.group.name, change.member.name))
    early = [change for change in ordered if change.early]
    groups = {change.group.oid for change in early}
    ahead: list[AddMember] = []
    others: list[AddMember] = []
    future_admins: set[tuple[int, int]] = set()
    for change in additions:
        waits = change.grantor is not None and (change.group.oid, change.grantor.oid) in future_admins
        if change.exists and change.group.oid in groups and not waits:
            ahead.append(change)
        else:
            others.append(change)
            if change.options.get("admin"):
                future_admins.add((change.group.oid, change.member.oid))
    return ahead, early, others, [change for change in ordered if not change.early]
