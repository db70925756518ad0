# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The planner's results: the differences between a manifest and a database, and the plan that resolves them."""

from __future__ import annotations

from dataclasses import dataclass

from ..common.findings import Finding
from ..model.changes import AlterRole, Change, Leftover, Plan, Revoke, RevokeDefault, RoleChange, SkippedChange
from ..model.desired_state import DesiredState
from ..model.prediction.retirements import RetiringRoles
from ..model.snapshot import Snapshot
from .checks.permissions.authority import Authority
from .checks.permissions.hints import DeniedChange
from .diff.privileges.objects import PrivilegeComparison


@dataclass(frozen=True)
class Differences:
    """The changes that pass the filters, before they are checked against the admin login's permissions.

    Attributes:
        desired: The desired state, including the default privileges that wildcard entries imply.
        before: The initial snapshot.
        with_roles: The snapshot after the plan's role changes.
        prepared: ``with_roles`` after the changes in ``schemas``, without the objects that DROP OWNED removes.
            Privileges are compared with it. It has neither the membership changes nor the privilege changes.
        retiring: The roles that the plan drops.
        roles: The changes to roles and their attributes, settings, comments and passwords.
        members: The changes to memberships.
        schemas: The schemas to create, and the schemas and objects to transfer to a new owner.
        privileges: The changes to privileges and default privileges.
        retired: The changes that retire roles.
        comparison: The comparison of privileges, before filtering.
        suppressed: The revocations that a role's ``privilege_reconciliation: additive`` prevents.
        skipped: The changes that are not made for any other reason.
        skipped_drops: The ``skipped`` changes that would drop a role.
        leftovers: The removals that are not made because the admin login cannot make them.
        role_problems: The problems with the manifest's roles and databases.
        membership_problems: The problems with its memberships.
        object_problems: The problems with the schemas and objects that it names.
    """

    desired: DesiredState
    before: Snapshot
    with_roles: Snapshot
    prepared: Snapshot
    retiring: RetiringRoles
    roles: tuple[RoleChange, ...]
    members: tuple[Change, ...]
    schemas: tuple[Change, ...]
    privileges: tuple[Change, ...]
    retired: tuple[RoleChange, ...]
    comparison: PrivilegeComparison
    suppressed: tuple[Revoke | RevokeDefault, ...]
    skipped: tuple[SkippedChange, ...]
    skipped_drops: tuple[SkippedChange, ...]
    leftovers: tuple[Leftover, ...]
    role_problems: tuple[Finding, ...]
    membership_problems: tuple[Finding, ...]
    object_problems: tuple[Finding, ...]

    @property
    def changes(self) -> tuple[Change, ...]:
        """All changes to make."""
        return (*self.roles, *self.members, *self.schemas, *self.privileges, *self.retired)

    @property
    def nothing_to_check(self) -> bool:
        """Whether the permission checks and the admin login's self-protection can be bypassed."""
        if self.changes:
            return False
        # A skipped attribute change may concern the admin login.
        return not any(isinstance(item.change, AlterRole) for item in self.skipped)

    @property
    def problems(self) -> tuple[Finding, ...]:
        """All problems with the manifest."""
        return self.role_problems + self.membership_problems + self.object_problems


@dataclass(frozen=True)
class Decision:
    """A plan, with the problems that prevent it from being applied.

    Attributes:
        plan: The changes to make and to report.
        problems: The reasons to fail before the first statement.
        prepared: See ``Differences.prepared``.
        after: The snapshot after all changes.
        authority: The roles that can act as grantors while the plan runs, or None if nothing had to be checked.
        differences: The differences from which the plan was made.
        denied: The changes that cause some of the problems.
    """

    plan: Plan
    problems: tuple[Finding, ...]
    prepared: Snapshot
    after: Snapshot
    authority: Authority | None
    differences: Differences
    denied: tuple[DeniedChange, ...] = ()

    @property
    def desired(self) -> DesiredState:
        """The desired state, including the default privileges that wildcard entries imply."""
        return self.differences.desired
