# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Check the databases that a manifest names. No plan creates a database or changes its owner."""

from __future__ import annotations

from ...common.problems import Problem
from ...model.policy import Policy
from ...model.snapshot import Snapshot


def check_databases(policy: Policy, state: Snapshot) -> list[Problem]:
    """Return a problem for each manifest of another database, and for each missing database or wrong owner."""
    problems: dict[str, Problem] = {}
    owners = {database.name: state.ref(database.owner).name for database in state.databases.values()}
    for entry in policy.databases:
        name, owner, code = entry.name, owners.get(entry.name), "manifest_invalid"
        if entry.connected and name != state.server.database:
            path, message = entry.source, f'this is for the database "{name}", not for "{state.server.database}"'
            hint = "Set login_db to it, or give each run only the files of its database."
        elif owner is None:
            path = entry.source if entry.connected else f"{entry.source}.name"
            message, code = f'database "{name}" does not exist', "object_missing"
            hint = "Create it first: this collection creates no databases."
        elif entry.owner not in (None, owner):
            path, message = f"{entry.source}.owner", f'database "{name}" belongs to {owner}, not to {entry.owner}'
            hint = "Change its owner first: this collection does not do that."
        else:
            continue
        role = entry.owner if owner else None
        problem = Problem(path=path, role=role, object=name, message=message, hint=hint, code=code)
        problems.setdefault(message, problem)  # many parts of a manifest can name the same database
    return list(problems.values())
