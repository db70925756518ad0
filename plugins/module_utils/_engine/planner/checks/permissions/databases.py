# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Check that the admin login can create a database (createdb in dbcommands.c)."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from ....common.findings import Finding
from ....common.grouping import select
from ....common.remedies import MissingPrivilege, Remedy
from ....model.changes import CreateDatabase
from ....model.snapshot import Snapshot
from . import hints
from .authority import Authority


def check_database_creation(creation: CreateDatabase, state: Snapshot, problems: Iterable[Finding]) -> list[Finding]:
    """Return the problems of a new database's part, beginning with those of its creation.

    Args:
        creation: The creation.
        state: The snapshot after the cluster part and the creation.
        problems: The problems of the part's transaction. No hint may grant a privilege in the missing database.
    """
    denied = _list_denials(creation, state)
    result = list(denied)
    for problem in problems:
        if not select(problem.remedy.prerequisites, MissingPrivilege):
            result.append(problem)
        elif not denied:
            advice = "Let the admin login inherit the privileges of the owners, or create the database first."
            result.append(replace(problem, hint=Remedy(advice=advice, only_advice=True)))
    return result


def _list_denials(creation: CreateDatabase, state: Snapshot) -> list[Finding]:
    authority = Authority(state)
    admin = state.ref(state.server.current_user)
    if authority.is_superuser(admin.oid):
        return []
    owner = state.ref(state.database.owner)
    denials = []
    if not authority.has_attribute(admin.oid, "createdb"):
        denials.append(("it lacks CREATEDB", hints.suggest_attribute(admin, "createdb")))
    if not authority.can_set_role(admin.oid, owner.oid):
        hint = hints.suggest_membership(admin, owner, "set", state, authority)
        denials.append((f'it cannot SET ROLE to "{owner.name}"', hint))

    problems = []
    for reason, hint in denials:
        message = f'role "{admin.name}" cannot create database "{creation.name}": {reason}'
        problems.append(hints.report_denied(owner, f"database {creation.name}", message, hint, creation.source))
    return problems
