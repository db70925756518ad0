# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Guard against membership changes that lock out a login by changing how it authenticates."""

from __future__ import annotations

from collections.abc import Mapping

from ...access.authentication import AuthenticationChange
from ...common.display_names import join_roles
from ...common.findings import Finding
from ...common.grouping import group_by


def find_authentication_guards(changes: Mapping[str, AuthenticationChange]) -> list[Finding]:
    """Return a guard finding for each set of logins that the same change locks out.

    Sessions and privileges do not matter, because a login may be in use in any database of the cluster.
    """
    locked_out = sorted(name for name, change in changes.items() if change.locks_out)
    problems = []
    for change, names in group_by(locked_out, changes.__getitem__).items():
        groups = join_roles(change.groups)
        if change.joined:
            cause = f"joining {groups}"
            hint = "If the clients are ready for that, approve the plan as check mode shows."
        else:
            cause = f"leaving {groups}"
            hint = "Declare the memberships that the plan revokes, or approve the plan as check mode shows."
        message = f"{join_roles(names)} may be locked out, because {cause} changes how a login authenticates"
        role = names[0] if len(names) == 1 else None
        problems.append(Finding(role=role, roles=tuple(names), message=message, hint=hint, code="unsafe_plan"))
    return problems
