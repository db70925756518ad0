# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Prevent circular memberships, which PostgreSQL rejects even as an intermediate state."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from ....common.findings import Finding
from ....common.grouping import select
from ....model.changes import AddMember, Change, RemoveMember
from ....model.memberships import Memberships
from ....model.prediction.predict import predict
from ....model.snapshot import Snapshot


def prevent_cycles(changes: Sequence[Change], snapshot: Snapshot) -> tuple[list[Change], list[Finding]]:
    """Mark the removals that must precede the additions to avoid a temporary cycle.

    All removals from the same group are marked together, because they can depend on each other.

    Returns:
        The changes, and a problem for each addition that is part of a permanent cycle.
    """
    additions = [change for change in select(changes, AddMember) if not change.exists]
    if not additions:
        return list(changes), []

    after = Memberships(predict(snapshot, changes))
    problems = []
    for addition in additions:
        if addition.member.oid in after.find_groups(addition.group.oid):
            problems.append(_report_cycle(addition, after, snapshot))
    if problems or not select(changes, RemoveMember):
        return list(changes), problems

    # Find the groups that would temporarily be members of themselves if all additions ran first.
    during = Memberships(predict(snapshot, additions))
    early_groups = set()
    for removal in select(changes, RemoveMember):
        group = removal.group.oid
        member = removal.member.oid
        if member in during.find_groups(group) and group not in after.find_direct_groups(member, "member"):
            early_groups.add(group)

    marked: list[Change] = []
    for change in changes:
        if isinstance(change, RemoveMember) and change.group.oid in early_groups:
            marked.append(replace(change, early=True))
        else:
            marked.append(change)
    return marked, []


def _report_cycle(addition: AddMember, after: Memberships, snapshot: Snapshot) -> Finding:
    """Describe a cycle, starting at the granted group and following its members back to it."""
    group = addition.group.oid
    chain = after.find_paths(group, "member")[addition.member.oid]
    cycle = [group, *reversed(chain), group]
    names = " -> ".join(snapshot.ref(oid).name for oid in cycle)
    return Finding(
        path=addition.source,
        role=addition.member.name,
        message=f"memberships would form a cycle: {names}",
        hint="Remove one of these memberships, or declare its group so that the run revokes it.",
    )
