# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Hold the differences between manifest and database, and the plan that removes them."""

from __future__ import annotations

from dataclasses import dataclass

from ..common.problems import Problem
from ..model.changes import AlterRole, Change, Plan, Revoke, RevokeDefault, RoleChange, SkippedChange
from ..model.desired_state import DesiredState
from ..model.snapshot import Snapshot
from .checks.permissions.authority import Authority
from .diff.privileges.objects import ObjectSet
from .diff.roles.retirements import RetiringRoles


@dataclass(frozen=True)
class Differences:
    """The changes that remain after the filters, and what they are based on.

    ``policy``: with what its lines mean for later objects.
    ``before``: the state, in check mode with the roles that other runs declare. ``with_roles``: the same with the
    plan's roles. ``after``: the same with the plan's schemas, and without what the plan destroys. ``onward``: objects
    on which others than the owner granted something. ``role_problems``, ``membership_problems``, ``object_problems``:
    problems in the manifest by what they are about.
    """

    desired: DesiredState
    before: Snapshot
    with_roles: Snapshot
    after: Snapshot
    retiring: RetiringRoles
    roles: tuple[Change, ...]
    members: tuple[Change, ...]
    schemas: tuple[Change, ...]
    privileges: tuple[Change, ...]
    retired: tuple[RoleChange, ...]
    with_other_grantors: tuple[ObjectSet, ...]
    suppressed: tuple[Revoke | RevokeDefault, ...]
    skipped: tuple[SkippedChange, ...]
    skipped_drops: tuple[SkippedChange, ...]
    warnings: tuple[str, ...]
    role_problems: tuple[Problem, ...]
    membership_problems: tuple[Problem, ...]
    object_problems: tuple[Problem, ...]

    @property
    def nothing_to_check(self) -> bool:
        """Whether no rights have to be checked. A withheld attribute can be that of the admin login."""
        if self.roles or self.members or self.schemas or self.privileges or self.retired:
            return False
        return not any(isinstance(item.change, AlterRole) for item in self.skipped)

    @property
    def problems(self) -> tuple[Problem, ...]:
        """All problems in the manifest."""
        return (*self.role_problems, *self.membership_problems, *self.object_problems)


@dataclass(frozen=True)
class Decision:
    """A plan, and the problems that stop it before its first statement.

    ``after``: the state with the plan's roles and schemas. ``authority``: who can act as whom when the plan grants and
    revokes; None if there were no rights to check. ``policy``: with what its lines mean for later objects.
    ``unended``: why some access stays that has ended, although the plan takes the rest.
    """

    plan: Plan
    problems: tuple[Problem, ...]
    after: Snapshot
    authority: Authority | None
    desired: DesiredState
    unrevoked: tuple[Problem, ...] = ()
