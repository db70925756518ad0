# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Keep roles from becoming members of themselves, which PostgreSQL refuses even for a moment."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from ....common.problems import Problem
from ....model.changes import AddMember, Change, RemoveMember
from ....model.memberships import Memberships
from ....model.snapshot import Snapshot
from .memberships import apply_membership_changes


def prevent_cycles(changes: Sequence[Change], state: Snapshot) -> tuple[list[Change], list[Problem]]:
    """Return the changes with removals marked that have to go first, and a problem for each cycle that would remain.

    With one removal all others from the same group are marked: some of them may have to go before it.
    """
    additions = [change for change in changes if isinstance(change, AddMember) and not change.exists]
    if not additions:
        return list(changes), []
    after = Memberships(apply_membership_changes(state, changes))
    problems: list[Problem] = []
    for change in additions:
        group, member = change.group.oid, change.member.oid
        if member in after.find_groups(group):
            # A cycle reads from the group that is given, through its members, back to itself.
            cycle = [group, *reversed(after.find_paths(group, "member")[member]), group]
            names = " -> ".join(state.ref(oid).name for oid in cycle)
            problems.append(
                Problem(
                    path=change.source,
                    role=change.member.name,
                    message=f"the memberships would form a cycle: {names}",
                    hint="Remove one of these memberships, or declare its group so that the run removes it.",
                )
            )
    if problems:
        return list(changes), problems
    # If everything was added before anything is removed, these groups would be members of themselves for a while.
    during = Memberships(apply_membership_changes(state, additions))
    early = {
        change.group.oid
        for change in changes
        if isinstance(change, RemoveMember)
        and change.member.oid in during.find_groups(change.group.oid)
        and change.group.oid not in after.find_direct_groups(change.member.oid, "member")
    }
    return [
        replace(change, early=True) if isinstance(change, RemoveMember) and change.group.oid in early else change
        for change in changes
    ], []
