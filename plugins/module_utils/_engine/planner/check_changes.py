# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Turn the differences between manifest and database into executable changes, and find what prevents them."""

from __future__ import annotations

from dataclasses import replace

from ..common.findings import Finding
from ..model.desired_state import DesiredState
from ..model.options import PolicyOptions
from .checks.acl_size import check_acl_sizes, may_have_large_acl
from .checks.feasibility import CheckedChanges, check_feasibility
from .decision import Differences
from .diff.roles.membership_cycles import prevent_cycles
from .diff.roles.membership_grantors import choose_grantors


def check_changes(differences: Differences, policy: DesiredState, options: PolicyOptions) -> CheckedChanges:
    """Complete the changes with grantors and prerequisites, and validate them.

    Args:
        differences: The changes that remain after the filters.
        policy: The desired state.
        options: Supplies the reconciliation mode.
    """
    members = choose_grantors(differences.members, differences.with_roles, differences.retiring.roles)
    members, cycles = prevent_cycles(members, differences.with_roles)
    differences = replace(
        differences, members=tuple(members), membership_problems=(*differences.membership_problems, *cycles)
    )

    warnings: list[Finding] = []
    if may_have_large_acl(differences.privileges, differences.prepared):
        sizes = check_acl_sizes(differences.privileges, differences.prepared)
        warnings += sizes.warnings
        object_problems = (*differences.object_problems, *sizes.problems)
        differences = replace(differences, privileges=tuple(sizes.changes), object_problems=object_problems)

    if differences.nothing_to_check:
        checked = CheckedChanges((), differences.problems)
    else:
        checked = check_feasibility(differences, policy, options)
    warnings += checked.warnings

    return checked._replace(warnings=tuple(warnings))
