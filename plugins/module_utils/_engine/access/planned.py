# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compare effective access before and after a plan."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence

from ..model.changes import Change
from ..model.prediction.databases import remove_database
from ..model.prediction.predict import predict
from ..model.snapshot import Snapshot
from .changes import AccessChange
from .compare_access import compare_access
from .effective import EffectiveAccess


class PlannedAccess:
    """Effective access before and after a plan.

    Args:
        state: The current snapshot, with the objects of all schemas.
        changes: The plan's changes.
        preceding: The changes of an earlier transaction of the same plan.
        names: The numbering of roles to continue, so that role sets are comparable with those of another instance.
        new_database: Whether the plan creates the database, so that nobody has access to it before.

    Attributes:
        state: As above.
        before: The current effective access.
        after: The effective access after the plan. For an empty plan, it is the same object as ``before``.
        changes: The access that roles lose and gain.
    """

    def __init__(
        self,
        state: Snapshot,
        changes: Sequence[Change],
        preceding: Sequence[Change] = (),
        names: list[str] | None = None,
        *,
        new_database: bool = False,
    ) -> None:
        self.state = state
        self.before = EffectiveAccess(remove_database(state) if new_database else state, names)
        self.after = self.before
        self.changes: list[AccessChange] = []
        if changes or preceding or new_database:
            self.after = EffectiveAccess(predict(predict(state, preceding), changes), self.before.roles.names)
            self.changes = compare_access(self.before, self.after)


def select_reverted(first: Iterable[AccessChange], second: Iterable[AccessChange]) -> list[AccessChange]:
    """Return the part of one transaction's changes that the next one reverts. Both must number the roles alike."""
    # Changes to future objects have no names.
    opposite = defaultdict(list)
    for later in second:
        for name in later.names or [""]:
            opposite[not later.lost, later.key, later.creator, later.grant_option, name].append(later)

    reverted = []
    for change in first:
        objects = defaultdict(set)
        for name in change.names or [""]:
            for later in opposite.get((change.lost, change.key, change.creator, change.grant_option, name), ()):
                roles = change.roles & later.roles
                privileges = tuple(privilege for privilege in change.privileges if privilege in later.privileges)
                if roles and privileges:
                    objects[roles, privileges].add(name)
        for (roles, privileges), found in objects.items():
            names = tuple(sorted(found - {""}))
            reverted.append(change._replace(roles=roles, privileges=privileges, names=names, object_count=len(names)))
    return reverted
