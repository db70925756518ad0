# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Index the report data by role: its own privileges, its memberships, and the privileges that those provide."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from operator import itemgetter
from typing import Any

from ....module_utils._engine.common.grouping import group_by
from ....module_utils._engine.explain.model import EVERYTHING, GAINED, LOST, ROLE, UNCHANGED

PUBLIC = "PUBLIC"

#: An item of one of the lists in the report data.
Item = Mapping[str, Any]

#: The properties that items must have in common, besides the lists and the object type, to share a row.
_get_shared_properties = itemgetter("grant_option", "source", "status", "entry", "plan", "set_role")


@dataclass(frozen=True)
class Chain:
    """A chain of memberships through which a role can use another role's privileges.

    Attributes:
        via: The groups in the chain. The last one holds the privileges.
        set_role: The group to which the role must first switch with SET ROLE, if any.
        plan: Whether the chain is GAINED, LOST or UNCHANGED.
    """

    via: tuple[str, ...]
    set_role: str | None
    plan: str


@dataclass(frozen=True)
class Membership:
    """A direct membership.

    Attributes:
        group: The granted role.
        member: The role to which it is granted.
        options: The options after the plan, or before it if the membership is revoked.
        plan: Whether the membership is GAINED, LOST or UNCHANGED.
        changed_options: Each option that is GAINED or LOST while the membership remains.
        reasons: The distinct statuses of the options, each with its manifest entry.
    """

    group: str
    member: str
    options: tuple[str, ...]
    plan: str
    changed_options: Mapping[str, str]
    reasons: tuple[tuple[str, str | None], ...]


@dataclass(frozen=True)
class PrivilegeRow:
    """The same privileges on one or more objects.

    Attributes:
        item: The first of the merged items.
        schemas: The schemas of the objects. Empty for objects outside schemas.
        count: The number of objects.
        plan: Whether the privileges are GAINED, LOST or UNCHANGED for the role in question.
    """

    item: Item
    schemas: tuple[str, ...]
    count: int
    plan: str


class AccessReport:
    """The access of all roles in one database.

    Attributes:
        data: The ``access`` part of ``build_report``'s data.
        roles: The roles, including PUBLIC.
        memberships: The direct memberships, sorted by group and member.
        groups: Each role's direct and indirect memberships, as items of ``privileges``.
        chains: Each role's membership chains that lead to a role with privileges.
    """

    def __init__(self, data: Mapping[str, Any]) -> None:
        self.data = data
        self.roles: Sequence[Item] = data["roles"]
        self.memberships = _merge_memberships(data["memberships"])

        self.groups: dict[str, list[Item]] = defaultdict(list)
        privileges: dict[str, list[Item]] = defaultdict(list)
        for item in data["privileges"]:
            if item["object"]["type"] == ROLE:
                self.groups[item["role"]].append(item)
            else:
                privileges[item["role"]].append(item)
        self._rows = {role: _merge_privileges(items) for role, items in privileges.items()}

        self.chains: dict[str, list[Chain]] = defaultdict(list)
        for item in data["chains"]:
            via = tuple(item["via"])
            if via and via[-1] in self._rows:
                self.chains[item["role"]].append(Chain(via, item["set_role"], item["plan"]))

    def count_omitted(self, name: str) -> int:
        """Return the number of items that were omitted from a list in the data."""
        total: int = self.data["counts"][name]
        return total - len(self.data[name])

    def get_own_rows(self, role: str) -> list[PrivilegeRow]:
        """Return the privileges that a role holds itself."""
        return self._rows.get(role, [])

    def list_chain_rows(self, chain: Chain) -> list[PrivilegeRow]:
        """Return the privileges that a membership chain provides before or after the plan."""
        rows = []
        for row in self.get_own_rows(chain.via[-1]):
            # SUPERUSER is a role attribute, and is not inherited.
            if row.item["object"]["type"] == EVERYTHING:
                continue
            plan = combine_plans(chain.plan, row.plan)
            if plan is not None:
                rows.append(replace(row, plan=plan))
        return rows


def combine_plans(chain_plan: str, privilege_plan: str) -> str | None:
    """Return the plan's effect on a privilege at the end of a chain, or None if the two never exist together."""
    before = GAINED not in (chain_plan, privilege_plan)
    after = LOST not in (chain_plan, privilege_plan)
    if before and after:
        return UNCHANGED
    if after:
        return GAINED
    if before:
        return LOST
    return None


def _merge_memberships(options: Iterable[Item]) -> list[Membership]:
    options_by_roles = group_by(options, itemgetter("group", "member"))
    memberships = []
    for (group, member), same_roles in sorted(options_by_roles.items()):
        memberships.append(_make_membership(group, member, same_roles))
    return memberships


def _make_membership(group: str, member: str, options: Sequence[Item]) -> Membership:
    plan = options[0]["plan"]
    if any(option["plan"] != plan for option in options):
        plan = UNCHANGED

    names = []
    changed = {}
    reasons = []
    for option in options:
        if option["plan"] != LOST or plan == LOST:
            names.append(option["option"])
        if option["plan"] != plan:
            changed[option["option"]] = option["plan"]
        reasons.append((option["status"], option["entry"]))
    return Membership(group, member, tuple(names), plan, changed, tuple(dict.fromkeys(reasons)))


def _merge_privileges(items: Iterable[Item]) -> list[PrivilegeRow]:
    """Return a row for each item, except that equivalent items about entire schemas share a row."""
    groups: dict[object, list[Item]] = defaultdict(list)
    for index, item in enumerate(items):
        target = item["object"]
        key: object = index
        if target["schema"] is not None and target["name"] == "*":
            key = (target["type"], tuple(item["privileges"]), tuple(item["via"]), _get_shared_properties(item))
        groups[key].append(item)
    return list(map(_make_row, groups.values()))


def _make_row(items: Sequence[Item]) -> PrivilegeRow:
    schemas = []
    count = 0
    for item in items:
        count += item["count"]
        if item["object"]["schema"] is not None:
            schemas.append(item["object"]["schema"])
    return PrivilegeRow(items[0], tuple(dict.fromkeys(schemas)), count, items[0]["plan"])
