# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Check what is to become a plan: whether the changes may and can be made, and what they would leave behind."""

from __future__ import annotations

from dataclasses import replace
from typing import NamedTuple

from ..common.problems import Problem
from ..model.changes import Change
from ..model.desired_state import DesiredState
from ..model.options import PolicyOptions
from .checks.acl_size import make_room
from .checks.feasibility import judge
from .checks.permissions.authority import Authority
from .checks.triggers import find_triggers_left
from .decision import Differences
from .diff.roles.membership_cycles import prevent_cycles
from .diff.roles.membership_grantors import choose_grantors
from .diff.scope import Scope
from .diff.warnings import few, may_be_crowded


class Checked(NamedTuple):
    """The changes in their final form, and what prevents them. ``authority`` is that of ``Decision``."""

    changes: tuple[Change, ...]
    problems: tuple[Problem, ...]
    authority: Authority | None = None
    warnings: tuple[str, ...] = ()


def check_changes(differences: Differences, policy: DesiredState, scope: Scope, options: PolicyOptions) -> Checked:
    """Complete the changes, and find the problems that the plan would have."""
    with_roles, after = differences.with_roles, differences.after
    members, cycles = prevent_cycles(
        choose_grantors(differences.members, with_roles, differences.leaving.roles), with_roles
    )
    differences = replace(differences, members=tuple(members), wrong_members=(*differences.wrong_members, *cycles))
    warnings: list[str] = []
    if may_be_crowded(differences.privileges, after):
        privileges, crowded, too_many = make_room(differences.privileges, after)
        warnings += few(crowded, "objects with many grantees")
        wrong_objects = (*differences.wrong_objects, *too_many)
        differences = replace(differences, privileges=tuple(privileges), wrong_objects=wrong_objects)
    checked = Checked((), differences.problems)
    if not differences.nothing_to_judge:
        checked = Checked(*judge(differences, policy, options))
        warnings += checked.warnings
    if after.triggers:
        warnings += few(find_triggers_left(after, scope, checked.changes), "functions of roles without TRIGGER")
    return checked._replace(warnings=tuple(warnings))
