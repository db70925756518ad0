# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Name the logins and databases that a task for a cluster does not account for, which "no changes" would hide."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from ..common.display_names import quote_name, quote_role
from ..common.findings import Finding, join_names
from ..common.patterns import matches_any
from ..common.privileges import BOOTSTRAP_OID, is_provider_here
from ..model.desired_state import DesiredState
from ..model.records import DirectoryUser
from ..model.snapshot import Snapshot

#: These names appear nowhere else in the summary, so a note lists more of them than other messages do.
_MAX_NAMES = 200


def note_undeclared_logins(desired: DesiredState, state: Snapshot, recorded: Iterable[DirectoryUser]) -> list[Finding]:
    """Return a note about the logins that nothing accounts for, beginning with the superusers.

    Naming a login as a grantee or a member is not enough, because that leaves its attributes unmanaged.

    Args:
        desired: The desired state, whose roles include the external ones and the manifest's directory users.
        state: The snapshot before the plan.
        recorded: The directory users in the state store, which another task may synchronize.
    """
    known = {*desired.roles, *desired.retirements, *(user.member for user in recorded if not user.removed)}
    built_in = {BOOTSTRAP_OID, *state.running_as}
    present = {role.name for role in state.roles.values()}
    undeclared = []
    for role in state.roles.values():
        if not role.login or role.name in known or role.oid in built_in:
            continue
        if not (is_provider_here(role.name, present) or matches_any(role.name, desired.ignore_roles)):
            undeclared.append(role)
    if not undeclared:
        return []

    undeclared.sort(key=lambda role: (not role.superuser, role.name))
    labels = [quote_role(role.name) + (" (superuser)" if role.superuser else "") for role in undeclared]
    message = (
        f"undeclared logins: {join_names(labels, most=_MAX_NAMES)}. Add each to roles, retirements or ignore_roles."
    )
    return [Finding.info("logins_undeclared", message, roles=[role.name for role in undeclared])]


def note_undeclared_databases(names: Sequence[str]) -> list[Finding]:
    """Return a note about these databases, or nothing if there are none."""
    if not names:
        return []
    listed = join_names(list(map(quote_name, names)), most=_MAX_NAMES)
    message = f"undeclared databases: {listed}. Add each to databases or exclude_databases."
    return [Finding.info("databases_undeclared", message, objects=names)]
