# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Stop a plan that moves a role from a table with row security to a copy without it. LIKE copies no policy."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping
from itertools import product
from typing import NamedTuple

from ...access.object_lookup import LocatedObject, ObjectLookup
from ...access.policies import ROW_PRIVILEGES
from ...access.restrictions import ServerRestrictions
from ...common.findings import Finding, join_names
from ...common.grouping import group_by, select
from ...model.changes import Grant, Revoke
from ...model.relation_history import RelationHistory
from ...model.row_sources import RowSources
from ...planner.decision import Decision
from ...planner.diff.privileges.bound_entries import NEVER, NO_PRIVILEGES
from .bypasses import get_table_name
from .offered_entries import Coverage, format_entry
from .openings import Sides, name_roles


class Exchange(NamedTuple):
    """The tables with row security on which a role loses a privilege, and those without it on which it gains one."""

    grantee: int
    privilege: str
    lost: list[LocatedObject]
    gained: list[LocatedObject]


def list_exchanges(decision: Decision, sides: Sides, links: RowSources) -> list[Exchange]:
    """Return a plan's exchanges, without the roles that the policies do not restrict."""
    revokes = [each for each in select(decision.plan.changes, Revoke) if not each.option_only]
    secured = [(each, item.oid) for each in revokes for item in each.target.objects if item.oid in links.row_security]
    if not secured:
        return []
    lookup = ObjectLookup(sides.after)
    server = ServerRestrictions(sides.after, lookup, links)
    exchanges: dict[tuple[int, str], Exchange] = {}
    for revoke, oid in secured:
        table = lookup.find_relation(oid) if revoke.target.kind == "table" else None
        role = sides.after.roles.collect([revoke.grantee.oid])
        for privilege in revoke.privileges.intersection(ROW_PRIVILEGES):
            if table and role & ~server.find_unrestricted(table, privilege):
                key = (revoke.grantee.oid, privilege)
                exchanges.setdefault(key, Exchange(*key, [], [])).lost.append(table)

    for grant in (each for each in select(decision.plan.changes, Grant) if each.target.kind == "table"):
        for privilege, item in product(grant.privileges, grant.target.objects):
            exchange = exchanges.get((grant.grantee.oid, privilege))
            is_unsecured = item.oid not in links.row_security and item.oid not in links.disabled
            if exchange and is_unsecured and (table := lookup.find_relation(item.oid)):
                exchange.gained.append(table)
    return [each for each in exchanges.values() if each.gained]


def find_unsecured_copies(
    exchanges: list[Exchange], histories: Mapping[int, RelationHistory], decision: Decision
) -> Iterator[Finding]:
    """Yield a guard for each gained table that has all columns of a lost one, unless an entry has ``allow_bypass``."""
    privileges = defaultdict(set)
    for grantee, privilege, lost, gained in exchanges:
        by_columns = {frozenset(histories[each.item.oid].columns): each for each in lost if each.item.oid in histories}
        for table in (each for each in gained if each.item.oid in histories):
            names = histories[table.item.oid].columns.keys()
            old = next((each for columns, each in by_columns.items() if columns and columns <= names), None)
            declared = decision.differences.comparison.declarations.find_on_table(get_table_name(table))
            wanted = declared.grantees.get(grantee, NO_PRIVILEGES)
            if old and privilege not in wanted.accepted:
                ends = wanted.ends.get(privilege)
                role = decision.after.ref(grantee).name
                privileges[old.label, get_table_name(table), ends, role].add(privilege)

    for (old_name, new, ends, gains), same in group_by(
        privileges, lambda key: (*key[:3], frozenset(privileges[key]))
    ).items():
        roles, ordered = sorted(key[3] for key in same), tuple(filter(gains.__contains__, ROW_PRIVILEGES))
        message = (
            f"{name_roles(roles)} would lose {join_names(ordered)} on {old_name}, which has row security, "
            f"and gain that on {new}, which has its columns but no row security"
        )
        entry = format_entry(Coverage(new.schema, ordered, ends=ends or NEVER), roles, [new.name], allow_bypass=True)
        # An entry for the whole table would widen a grant on some columns.
        accepting = f"add to grants: {entry}" if entry and ends else "approve the plan as check mode shows."
        hint = f"Enable row security on the new table, and create its policies. To accept it instead, {accepting}"
        yield Finding(message=message, hint=hint, code="unsafe_plan", roles=tuple(roles), objects=(str(new),))
