# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Warn about temporary members that cannot connect. Requests and plans share these functions."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence

from ...access.grants import PREDEFINED_PRIVILEGES
from ...common.display_names import join_roles
from ...common.findings import Finding
from ...common.privileges import PUBLIC_OID, SHARED_KINDS, is_predefined
from ...common.yaml_text import format_value
from ...model.memberships import find_inheriting, index_inheriting
from ...model.objects import DatabaseRow
from ...model.snapshot import Snapshot
from ...model.temporary_access import GroupHoldings


def find_used_databases(
    state: Snapshot, granted: Collection[int], holdings: GroupHoldings, covered: Collection[str]
) -> set[str]:
    """Return the databases that a temporary member has to connect to.

    These are the ``covered`` databases of the task in which the ``granted`` roles have privileges. Others count only if
    there is no such database, because a restored copy is often closed to the member on purpose.
    """
    # Predefined roles have privileges on the system catalogs of every database.
    roles = {oid for oid in granted if not is_predefined(state.roles[oid].name)}
    used = {each.name for each in holdings.databases if each.role in roles and each.name and each.accepts_connections}
    if any(held.role in roles and not held.database and held.kind not in SHARED_KINDS for held in holdings.privileges):
        used.add(state.server.database)
    if any(state.roles[oid].name in PREDEFINED_PRIVILEGES for oid in granted):
        used.update(name for name in covered if name != "postgres")
    return used.intersection(covered) or used


def select_unable_to_connect(logins: Iterable[str], state: Snapshot, database: DatabaseRow) -> list[str]:
    """Return those logins that lack CONNECT on a database, sorted by name."""
    grantees = {entry.grantee for entry in database.acl.entries if entry.privilege == "CONNECT"}
    if PUBLIC_OID in grantees:
        return []
    able = find_inheriting(index_inheriting(state), grantees)
    names = {role.name for role in state.roles.values() if role.superuser or role.oid in able}
    return sorted(set(logins) - names)


def warn_about_connect(
    group: str, members: Sequence[str], state: Snapshot, databases: Iterable[DatabaseRow]
) -> list[Finding]:
    """Return a warning for each database that members cannot connect to. In ``state``, they have joined the group."""
    warnings = []
    for database in databases:
        unable = select_unable_to_connect(members, state, database)
        if not unable:
            continue
        grantees: str | list[str] = group
        # Before PostgreSQL 16, a login with NOINHERIT does not get the group's CONNECT.
        if state.server.version < 16 and any(not role.inherit and role.name in unable for role in state.roles.values()):
            grantees = unable
        entry = {"role": grantees, "privileges": "CONNECT", "object": {"type": "database", "name": database.name}}
        message = (
            f'{join_roles(unable)} cannot connect to database "{database.name}", '
            f'even with temporary access to "{group}"'
        )
        hint = f"Add {format_value(entry)} to grants, and apply it."
        warnings.append(
            Finding.warning(
                "member_cannot_connect", message, roles=[group, *unable], objects=[database.name], hint=hint
            )
        )
    return warnings
