# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Pass the privileges of groups on to their members.

The result has as many items as there are members times grants, so it is counted without being composed.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from typing import Any, NamedTuple

from ..access.planned import PlannedAccess
from .collector import get_sort_key, get_tiebreaker
from .compared_objects import ComparedObjects
from .explainer import Explainer, Route
from .model import LOST, ComparedRole, Explanation
from .usability import Usability, UsabilityChecker


class _Item(NamedTuple):
    """An explanation, with the work on its objects that all members of its holder share."""

    explanation: Explanation
    sort_key: tuple[Any, ...]
    usability: Usability


class Answerer:
    """Answers questions about the access of some roles.

    Lost privileges are checked for usability before the plan, and all others after it.
    """

    def __init__(self, roles: Sequence[ComparedRole], explainer: Explainer, access: PlannedAccess) -> None:
        self._roles = roles
        self._explainer = explainer
        self._before = UsabilityChecker(access.before)
        self._after = UsabilityChecker(access.after)
        self._own = {role: explainer.explain_role(role) for role in roles}

    def answer(
        self,
        objects: Sequence[ComparedObjects],
        select: Callable[[Explanation], Explanation | None],
        requested: Sequence[ComparedObjects] = (),
    ) -> tuple[Iterator[Explanation], int]:
        """Return the roles' memberships and their privileges on objects, in the order of the roles, and their number.

        Args:
            objects: The objects.
            select: Returns an explanation as it is to be reported, or None to omit it. It must ignore the role.
            requested: See ``Usability.mark``.
        """
        count = 0
        inherited: dict[ComparedRole, list[tuple[Route, list[_Item]]]] = defaultdict(list)
        for routes, explanations in self._explainer.explain_objects(self._roles, objects):
            items = self._select(explanations, select)
            varying = [item for item in items if not item.usability.is_uniform]
            for route in routes:
                inherited[route.role].append((route, items))
                count += len(items) - len(varying)
                count += sum(item.usability.count_parts(self._follow(route, item).explanation.held) for item in varying)
        own = {role: self._select(explanations, select) for role, explanations in self._own.items()}
        count += sum(map(len, own.values()))  # None of them has several objects in a schema, so none is split.

        def compose() -> Iterator[Explanation]:
            for role in self._roles:
                of_role = list(own[role])
                for route, items in inherited[role]:
                    of_role += [self._follow(route, item) for item in items]
                of_role.sort(key=lambda item: (item.sort_key, get_tiebreaker(item.explanation.held)))
                for item in of_role:
                    yield from item.usability.mark(item.explanation, requested)

        return compose(), count

    def _select(
        self, explanations: Sequence[Explanation], select: Callable[[Explanation], Explanation | None]
    ) -> list[_Item]:
        items = []
        for explanation in explanations:
            selected = select(explanation)
            if selected is not None:
                checker = self._before if selected.held.plan == LOST else self._after
                items.append(_Item(selected, get_sort_key(explanation), Usability(checker, selected)))
        return items

    def _follow(self, route: Route, item: _Item) -> _Item:
        return _Item(self._explainer.follow(route, item.explanation), item.sort_key, item.usability)
