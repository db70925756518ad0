# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Guard against removing LOGIN from a role because the task lacks its entry in ``passwords``."""

from __future__ import annotations

from ...common.findings import Finding
from ...common.grouping import select
from ...model.changes import AlterRole, Plan

_HINT = (
    "Add its password to the passwords option or set login: true to keep it. "
    "To remove it, set login: false, or approve the plan as check mode shows."
)


def find_omitted_logins(plan: Plan) -> list[Finding]:
    """Return a guard finding for each role that loses LOGIN although the manifest does not set ``login: false``.

    Sessions and privileges do not matter, because the role may be in use in any database of the cluster.
    """
    problems = []
    for change in select(plan.changes, AlterRole):
        if change.removes_login_by_omission:
            name = change.role.name
            message = f'role "{name}" will lose LOGIN, because it has neither login: true nor an entry in passwords'
            problems.append(Finding(path=change.source, role=name, message=message, hint=_HINT, code="unsafe_plan"))
    return problems
