# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compare the ``state_reader`` keys of a manifest with the privileges on the state store."""

from __future__ import annotations

from dataclasses import replace

from ...common.findings import INSUFFICIENT_PRIVILEGE, Finding
from ...model.memberships import Memberships
from ...model.records import StoreStatus
from ...model.snapshot import Snapshot
from ...model.state_changes import SetStateReader
from ..decision import Decision


def plan_state_readers(decision: Decision, status: StoreStatus, mode: str) -> Decision:
    """Return the decision with the changes to the store's readers, and a problem if the admin login cannot make them.

    Additive mode only grants.
    """
    desired = decision.desired
    if mode == "expired_only" or not desired.part.has_roles or status.read_problem is not None:
        return decision
    changes = []
    for name, role in sorted(desired.roles.items()):
        oid = decision.after.role_oid(name)
        # A REVOKE would apply to an owner's own privileges too.
        if role.state_reader is None or oid is None or name in status.owners:
            continue
        if mode == "additive" and not role.state_reader:
            continue
        if "state_reader" in role.omitted_keys and oid not in status.readers:
            continue  # A backup role has other privileges on the store, which no entry can declare.
        if oid in status.partial_readers or role.state_reader != (oid in status.readers):
            changes.append(SetStateReader(name, granted=role.state_reader))
    if not changes:
        return decision
    plan = replace(decision.plan, state_changes=(*decision.plan.state_changes, *changes))
    return replace(decision, plan=plan, problems=(*decision.problems, *_check_ownership(status, decision.after)))


def _check_ownership(status: StoreStatus, after: Snapshot) -> list[Finding]:
    """Return a problem unless the admin login acts as the store's owner. Otherwise, GRANT would only warn."""
    admin = after.roles[after.server.current_user]
    inherited = {after.ref(oid).name for oid in Memberships(after).find_inherited(admin.oid)}
    others = sorted(status.owners - inherited)
    if admin.superuser or not others:
        return []
    message = f'role "{admin.name}" cannot change the readers of the state store, which belongs to "{others[0]}"'
    hint = f'Apply the state_reader key once as "{others[0]}".'
    return [Finding(role=admin.name, message=message, hint=hint, code=INSUFFICIENT_PRIVILEGE)]
