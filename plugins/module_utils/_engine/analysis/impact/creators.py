# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Omit the memberships that PostgreSQL gives to the creator of a role, and the access that only they provide."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence

from ...access.changes import AccessChange, filter_changes
from ...access.effective import EffectiveAccess
from ...model.changes import AddMember, Change, RemoveMember
from ...model.memberships import omit_creator_rows

#: A function that compares the access before and after a plan.
Comparison = Callable[[EffectiveAccess, EffectiveAccess], Iterable[AccessChange]]


class CreatorFilter:
    """Omits what roles obtain by creating other roles.

    A membership that one of ``changes`` names is not omitted, and neither is the access of a role that joins or leaves
    a creator.

    Attributes:
        after: The final access without the omitted memberships.
    """

    def __init__(self, sides: tuple[EffectiveAccess, EffectiveAccess], changes: Sequence[Change]) -> None:
        self._sides = before, after = sides
        named = {
            (change.group.oid, change.member.oid) for change in changes if isinstance(change, (AddMember, RemoveMember))
        }
        creators: set[int] = set()
        plain = []
        for side in sides:
            state = omit_creator_rows(side.state, named)
            creators.update(row.member for row in set(side.state.memberships).difference(state.memberships))
            plain.append(side if state is side.state else EffectiveAccess(state, side.roles.names))
        self._before, self.after = plain

        self._roles = 0
        for oid in creators:
            bit = after.roles.collect([oid])
            self._roles |= before.roles.find_members(bit) & after.roles.find_members(bit)

    def filter(self, access_changes: Sequence[AccessChange], comparison: Comparison) -> list[AccessChange]:
        """Return the remaining part of some changes that ``comparison`` has found."""
        if not any(change.roles & self._roles for change in access_changes):
            return list(access_changes)
        # The comparison without the memberships is only a filter. It is wrong wherever a view's owner depends on them.
        return list(filter_changes(access_changes, self._roles, comparison(self._before, self.after), shared=True))

    def compare(self, comparison: Comparison) -> list[AccessChange]:
        """Return the remaining part of all changes that ``comparison`` finds."""
        return self.filter(list(comparison(*self._sides)), comparison)
