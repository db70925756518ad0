# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Prepare the section of the HTML report that traces each role's access to its sources."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from ....module_utils._engine.explain.model import BY_PUBLIC, LOST, OWNER, PREDEFINED, SUPERUSER
from .access import AccessReport, Chain, Item, PrivilegeRow

_MAX_CHAINS = 12

_DIRECT_HEADING = "Granted directly"

#: The headings for the other sources of a role's own privileges, in the order of display.
_SOURCE_HEADINGS = {
    PREDEFINED: "As a predefined role",
    OWNER: "As owner",
    SUPERUSER: "As superuser",
    BY_PUBLIC: "Granted to PUBLIC",
}


@dataclass(frozen=True)
class RoleDetails:
    """The access of one role.

    Attributes:
        role: The role's item in the report data.
        privilege_count: The number of privileges that it holds itself after the plan, counted per object.
        group_count: The number of groups of which it is a direct or indirect member after the plan.
        groups: Its direct and indirect memberships, sorted by group.
        own_rows: The privileges that it holds itself, by heading. Some lists may be empty.
        chain_rows: Its first membership chains, each with the privileges that it provides.
        omitted_chains: The number of further chains.
    """

    role: Item
    privilege_count: int
    group_count: int
    groups: list[Item]
    own_rows: dict[str, list[PrivilegeRow]]
    chain_rows: list[tuple[Chain, list[PrivilegeRow]]]
    omitted_chains: int


def list_role_details(report: AccessReport) -> Iterator[RoleDetails]:
    """Yield the details of every role, including PUBLIC."""
    for role in report.roles:
        name = role["name"]
        own_rows = report.get_own_rows(name)
        groups = sorted(report.groups[name], key=_get_group)
        remaining_groups = {_get_group(item) for item in groups if item["plan"] != LOST}
        chains = report.chains[name]

        chain_rows = []
        for chain in chains[:_MAX_CHAINS]:
            rows = report.list_chain_rows(chain)
            if rows:
                chain_rows.append((chain, rows))

        yield RoleDetails(
            role=role,
            privilege_count=_count_privileges(own_rows),
            group_count=len(remaining_groups),
            groups=groups,
            own_rows=_group_by_heading(own_rows),
            chain_rows=chain_rows,
            omitted_chains=max(len(chains) - _MAX_CHAINS, 0),
        )


def _get_group(item: Item) -> str:
    return str(item["objects"][0])


def _count_privileges(rows: Iterable[PrivilegeRow]) -> int:
    count = 0
    for row in rows:
        if row.plan != LOST:
            # A row about all objects of a kind, wherever they are, has no count.
            count += len(row.item["privileges"]) * max(row.count, 1)
    return count


def _group_by_heading(rows: Iterable[PrivilegeRow]) -> dict[str, list[PrivilegeRow]]:
    headings = (_DIRECT_HEADING, *_SOURCE_HEADINGS.values())
    groups: dict[str, list[PrivilegeRow]] = {heading: [] for heading in headings}
    for row in rows:
        groups[_SOURCE_HEADINGS.get(row.item["source"], _DIRECT_HEADING)].append(row)
    return groups
