# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Check the databases that a manifest names. A plan never changes the owner of a database."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from ...common.display_names import quote_name, quote_role
from ...common.findings import Finding
from ...model.policy import ExpectedDatabase, Policy
from ...model.snapshot import Snapshot


def check_databases(policy: Policy, snapshot: Snapshot) -> list[Finding]:
    """Return a problem for each database that is missing, has the wrong owner, or should be the connected one."""
    owners = {database.name: snapshot.ref(database.owner).name for database in snapshot.databases.values()}
    problems: dict[str, Finding] = {}
    for entry in policy.databases:
        problem = _check_database(entry, owners, snapshot.server.database)
        if problem is not None:
            # Several parts of a manifest can name the same database.
            problems.setdefault(problem.message, problem)
    return list(problems.values())


def note_other_owner(policy: Policy, after: Snapshot) -> list[Finding]:
    """Return a note if the database does not belong to its declared owner after the plan."""
    declared = policy.database_owner
    owner = after.ref(after.database.owner).name
    if declared is None or declared.role == owner:
        return []
    name = after.server.database
    message = (
        f"database {quote_name(name)} belongs to {quote_role(owner)}, not {quote_role(declared.role)}."
        " Correct database_owner, or change the owner with ALTER DATABASE."
        " The current owner then loses its privileges on it, so grant those that it needs in the same transaction."
    )
    return [Finding.info("database_owner_differs", message, roles=[owner, declared.role], objects=[name])]


def _check_database(entry: ExpectedDatabase, owners: Mapping[str, str], connected: str) -> Finding | None:
    owner = owners.get(entry.name)
    problem = Finding(path=entry.source, role=entry.owner if owner else None, object=entry.name)
    if entry.connected and entry.name != connected:
        return replace(
            problem,
            message=f'manifest is for database "{entry.name}", not "{connected}"',
            hint="Set login_db to that database, or pass each run only the files for its own database.",
        )
    if owner is None:
        return replace(
            problem,
            path=entry.source if entry.connected else f"{entry.source}.name",
            message=f'database "{entry.name}" does not exist',
            hint="Create it first.",
            code="object_missing",
        )
    if entry.owner is not None and entry.owner != owner:
        return replace(
            problem,
            path=f"{entry.source}.owner",
            message=f'database "{entry.name}" is owned by "{owner}", not "{entry.owner}"',
            hint="Change its owner first. This collection does not alter databases.",
        )
    return None
