# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Treat each table column that has the name of a hidden one as hidden too, unless an entry accepts it.

No catalog shows where data came from, but history tables, backups and detached partitions keep the names of columns.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Set

from ...access.grants import Grants
from ...access.object_lookup import LocatedObject
from ...access.restrictions import Limit, Restriction
from ...access.role_sets import IMMEDIATE, RoleSet
from ...common.grouping import group_by
from ...model.policy import GrantEntry, Policy
from ...model.row_sources import RowSources
from ...planner.diff.privileges.binding import find_grantee
from ...planner.diff.privileges.bound_entries import Lookups
from ...planner.diff.privileges.restricted_grantees import matches_name
from .closed_data import add_members


def find_namesakes(policy: Policy, lookups: Lookups) -> dict[str, Set[int]]:
    """Return the OIDs of the tables that have a column with each hidden name, including the hidden columns' own."""
    return {
        name: lookups.find_tables(name) for name in {name for entry in policy.grants for name in entry.hidden_names}
    }


def list_namesake_restrictions(
    namesakes: Mapping[str, Set[int]],
    declared: Collection[Restriction],
    policy: Policy,
    after: Grants,
    links: RowSources,
) -> Iterator[Restriction]:
    """Yield a restriction on each of the ``namesakes``, for the roles from which its name is hidden in another table.

    Args:
        namesakes: The result of ``find_namesakes``.
        declared: The restrictions on the hidden columns themselves.
        policy: The manifest. It hides a name even if the entry's table is missing.
        after: The privileges after the plan.
        links: The links between relations.
    """
    subjects: dict[str, RoleSet] = defaultdict(int)
    for entry in policy.grants:
        for name in entry.hidden_names:
            subjects[name] |= _collect_roles(entry, after)

    by_columns = group_by((each for each in declared if each.privilege == "SELECT"), lambda each: each.columns)
    for name, tables in sorted(namesakes.items()):
        restricted = exempt = existing = 0
        hidden_from: dict[int, RoleSet] = defaultdict(int)
        for each in by_columns.get((name,), ()):
            restricted, exempt, existing = restricted | each.roles, exempt | each.exempt, existing | each.subjects
            for oid in links.find_relatives([each.table]):
                hidden_from[oid] |= each.roles
        unrestricted = after.find_predefined_users(IMMEDIATE, "table", "SELECT")
        restricted |= add_members(after.roles, subjects[name] & ~existing) & ~unrestricted
        exempt = (exempt | unrestricted) & ~restricted
        for oid in sorted(tables):
            if roles := restricted & ~hidden_from.get(oid, 0):
                yield Restriction(Limit.NAMESAKE, oid, "SELECT", roles, subjects[name], exempt, (name,))


def _collect_roles(entry: GrantEntry, grants: Grants) -> RoleSet:
    oids = (find_grantee(name, grants.state) for name in entry.roles)
    return grants.roles.collect(oid for oid in oids if oid is not None)


class NameConsents:
    """The entries with a pattern that accept the columns with a hidden name."""

    def __init__(self, policy: Policy, grants: Grants) -> None:
        self._entries: dict[tuple[str | None, str], list[tuple[GrantEntry, RoleSet]]] = defaultdict(list)
        for entry in policy.name_consents:
            for name in entry.columns:
                self._entries[entry.schema, name].append((entry, _collect_roles(entry, grants)))

    def find(self, name: str, *relations: LocatedObject) -> Iterator[tuple[GrantEntry, RoleSet]]:
        """Yield each entry that accepts a name in one of the relations, with its roles."""
        for relation in relations:
            for entry, roles in self._entries.get((relation.key.schema, name), ()):
                if matches_name(entry, relation.item.name):
                    yield entry, roles
