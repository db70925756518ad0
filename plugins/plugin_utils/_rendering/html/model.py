# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The data of one database as a page needs them: what every role holds, and what reaches it through others."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, NamedTuple

from ....module_utils._engine.access.role_sets import list_bits
from ....module_utils._engine.explain.matrix import EXTENTS
from ....module_utils._engine.explain.model import EVERYTHING, GAINED, LOST, ROLE, UNCHANGED

#: The format of the data, as the module counts it.
FORMAT = 4

PUBLIC = "PUBLIC"

Item = Mapping[str, Any]
#: By kind and privilege, how far it reaches.
Cell = dict[str, dict[str, str]]


class Unreadable(ValueError):
    """The data are not what this version of the collection writes."""


class Way(NamedTuple):
    """How a role comes to what another one holds, which is the last of ``via``."""

    via: tuple[str, ...]
    set_role: str | None
    plan: str


class Edge(NamedTuple):
    """A membership: what it lets the member do, and what the plan does to it. ``changed``: the options that come or go
    while it stays, each with what the plan does. ``reasons``: what stands behind it and its options, and the rule.
    """

    group: str
    member: str
    options: tuple[str, ...]
    plan: str
    changed: Mapping[str, str]
    reasons: tuple[tuple[str, str | None], ...]


class Row(NamedTuple):
    """Privileges on objects that are alike. ``schemas``: the places that share the row, empty for what lies in none."""

    item: Item
    schemas: tuple[str, ...]
    number: int
    plan: str


class Access:
    """One database. Raises Unreadable where the data are none."""

    def __init__(self, data: Any) -> None:
        if not isinstance(data, Mapping) or data.get("format") != FORMAT:
            raise Unreadable("this is no file that report_file of this version of the collection has written")
        self.data: Mapping[str, Any] = data
        self.database: str = data["server"]["database"]
        self.roles: Sequence[Item] = data["roles"]
        self._edges: Sequence[Sequence[Any]] = data["memberships"]
        self.held: dict[str, list[Item]] = defaultdict(list)
        self.memberships: dict[str, list[Item]] = defaultdict(list)
        for item in data["held"]:
            place = self.memberships if item["object"]["type"] == ROLE else self.held
            place[item["role"]].append(item)
        self.ways: dict[str, list[Way]] = defaultdict(list)
        for role, via, set_role, plan in data["ways"]:
            if via and self.held.get(via[-1]):
                self.ways[role].append(Way(tuple(via), set_role, plan))

    def left_out(self, name: str) -> int:
        """How many items of a list the file has no room for."""
        return int(self.data["counts"][name]) - len(self.data[name])

    def edges(self) -> list[Edge]:
        """The memberships, each once, by group and member."""
        found: dict[tuple[str, str], list[tuple[str, str, tuple[str, str | None]]]] = defaultdict(list)
        for group, member, word, because, rule, plan in self._edges:
            found[group, member].append((word, plan, (because, rule)))
        edges = []
        for (group, member), told in sorted(found.items()):
            plans = {plan for _word, plan, _reason in told}
            whole = plans.pop() if len(plans) == 1 else UNCHANGED
            there = tuple(word for word, plan, _reason in told if plan != LOST or whole == LOST)
            changed = {word: plan for word, plan, _reason in told if plan != whole}
            edges.append(Edge(group, member, there, whole, changed, tuple(dict.fromkeys(item[2] for item in told))))
        return edges

    # ---- what a role has

    def own(self, role: str) -> list[Row]:
        """What a role holds itself."""
        return rows(self.held.get(role, ()))

    def through(self, way: Way) -> list[Row]:
        """What a way brings, with what the plan does to it."""
        found = []
        for row in rows(item for item in self.held.get(way.via[-1], ()) if item["object"]["type"] != EVERYTHING):
            plan = both(way.plan, row.plan)
            if plan is not None:
                found.append(row._replace(plan=plan))
        return found

    def cells(self, *, before: bool = False) -> dict[str, dict[str, Cell]]:
        """By role and place what the role can do there after the plan, or before it, beside what PUBLIC can."""
        shown = {role["name"] for role in self.roles}
        names = self.data["names"]
        found: dict[str, dict[str, Cell]] = defaultdict(lambda: defaultdict(lambda: defaultdict(dict)))
        for place, kind, privilege, *sides in self.data["matrix"]:
            for reach, text in zip(EXTENTS, sides[0 if before else 1]):
                for number in list_bits(int(text, 16)):
                    if names[number] in shown:
                        found[names[number]][place][kind][privilege] = reach
        return found


def both(way: str, held: str) -> str | None:
    """What the plan does to a privilege that is held at the end of a way; None where it never arrives."""
    before = way != GAINED and held != GAINED
    after = way != LOST and held != LOST
    if before and after:
        return UNCHANGED
    return GAINED if after else LOST if before else None


def rows(items: Iterable[Item]) -> list[Row]:
    """Items as rows: those about all objects of a kind in a schema are put together with the same of other schemas."""
    found: dict[tuple[Any, ...], list[Item]] = {}
    for number, item in enumerate(items):
        target = item["object"]
        whole = target["schema"] is not None and target["name"] == "*"
        told = (
            target["type"], tuple(item["privileges"]), item["grant_option"], item["source"], item["status"],
            item["entry"],
            item["plan"], item["set_role"], tuple(item["via"]),
        )  # fmt: skip
        found.setdefault((*told, -1 if whole else number), []).append(item)
    return [
        Row(
            alike[0],
            tuple(dict.fromkeys(item["object"]["schema"] for item in alike if item["object"]["schema"] is not None)),
            sum(item["count"] for item in alike),
            alike[0]["plan"],
        )
        for alike in found.values()
    ]
