# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the manifest entry with which the admin login can give itself a privilege that a retirement needs.

Unlike the suggested SQL, an entry is reviewed and applied like any other change, and needs no psql session.
"""

from __future__ import annotations

from ...common.findings import Finding
from ...common.grouping import select
from ...common.remedies import MissingMembership, MissingPrivilege, MissingSelfGrant
from ...model.changes import DropOwned, DropRole, ReassignOwned
from ..checks.permissions.authority import Authority
from ..decision import Decision
from .delegation import Delegation


class ManifestEdits:
    """Describes the entries that resolve the problems of a plan's retirements."""

    def __init__(self, decision: Decision, delegation: Delegation) -> None:
        self._decision = decision
        self._delegation = delegation
        self._state = decision.differences.before
        self._authority = Authority(self._state)
        self._admin = self._state.ref(self._state.server.current_user)
        changes = decision.plan.changes
        self._retirements = {drop.source for drop in select(changes, DropRole)}
        self._in_other_databases = {
            change.source for change in changes if isinstance(change, (ReassignOwned, DropOwned)) and change.database
        }

    def describe(self, problem: Finding) -> str:
        """Return a sentence with the entry that resolves a problem, or an empty string if there is none."""
        remedy = problem.remedy
        if problem.path not in self._retirements or len(remedy.prerequisites) != 1:
            return ""
        (missing,) = remedy.prerequisites
        if isinstance(missing, MissingSelfGrant):
            return remedy.advice  # It is about a role that the plan creates.
        if not self._delegation.may_suggest(missing):
            return ""
        if isinstance(missing, MissingPrivilege) and remedy.database is None and self._can_grant(missing):
            target = f'{missing.kind.lower()} "{missing.name}"'
            return f'Declare {missing.privilege} on {target} for "{missing.grantee}" in grants.'
        if not isinstance(missing, MissingMembership) or not self._can_join(missing.group):
            return ""

        edit = f'Declare "{missing.member}" as a member of "{missing.group}" in memberships'
        if options := self._list_options(missing.group):
            edit += ", with " + " and ".join(f"{name}: true" for name in options)
        if problem.path in self._in_other_databases:
            # Those databases are changed before the plan grants any membership.
            edit += ", and apply that before you add the retirement"
        return f"{edit}."

    def _can_join(self, name: str) -> bool:
        group = self._state.role_oid(name)
        if group is None or name in self._decision.desired.retirements:
            return False
        if self._state.server.version < 16:
            return self._authority.can_add_members(self._admin.oid, group)
        return self._authority.find_best_admin(self._admin.oid, group) is not None

    def _list_options(self, group: str) -> list[str]:
        """Return the options that any problem needs, and ADMIN OPTION if an entry without it would revoke it."""
        if self._state.server.version < 16:
            return []
        options: set[str] = set()
        for problem in self._decision.problems:
            for missing in select(problem.remedy.prerequisites, MissingMembership):
                if missing.group == group:
                    options.update(name.lower() for name, value in missing.options if value == "TRUE")
        rows = self._authority.find_admin_rows(self._admin.oid, self._state.role_oid(group) or 0)
        if not all(row.automatic for row in rows):
            options.add("admin")
        return sorted(options)

    def _can_grant(self, missing: MissingPrivilege) -> bool:
        """Return whether the admin login acts as the object's owner, and an entry would not widen what is managed."""
        if f"{missing.kind.lower()} {missing.name}" not in self._decision.plan.managed:
            return False
        container = self._state.schema_named(missing.name) if missing.kind == "SCHEMA" else self._state.database
        return container is not None and self._authority.has_privileges_of(self._admin.oid, container.owner)
