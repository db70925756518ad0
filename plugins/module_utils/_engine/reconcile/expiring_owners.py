# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Name the views and SECURITY DEFINER routines that run with privileges whose expiry a plan records or enforces."""

from __future__ import annotations

from ..catalog.owner_code import read_owner_code
from ..common.driver import Connection
from ..common.findings import Finding, join_names
from ..common.grouping import select
from ..model.changes import Grant
from ..model.object_id import ObjectId
from ..model.state_changes import CloseExpiry, SetExpiry
from .proposal import Proposal


def warn_about_expiring_owners(connection: Connection, proposal: Proposal) -> list[Finding]:
    """Return a warning for each role with a new or a due expiry that owns such objects, if other roles can use them."""
    state = proposal.decision.after
    changes = (*proposal.inspection.preceding.state_changes, *proposal.plan.state_changes)
    subjects = [change.subject for change in select(changes, SetExpiry) if change.until is not None]
    subjects += [change.record.subject for change in select(changes, CloseExpiry)]
    oids = {state.role_oid(subject.role) for subject in subjects}
    owners = sorted(oid for oid in oids if oid is not None and oid > 0 and not state.roles[oid].superuser)
    if not owners or not proposal.decision.desired.part.has_local_objects:
        return []

    granted = {
        ObjectId.of(grant.target.kind, item.oid)
        for grant in select(proposal.plan.changes, Grant)
        if grant.target.kind in ("view", "function")
        for item in grant.target.objects
    }
    by_owner: dict[str, list[str]] = {}
    for code in read_owner_code(connection, owners):
        if code.is_used or code.object_id in granted:
            by_owner.setdefault(code.owner, []).append(code.name)
    hint = "Give them another owner, with owner and enforce_owner under schemas."
    return [
        Finding.warning(
            "expiring_owner",
            f'objects that run with the privileges of "{owner}" may fail after its expiry: {join_names(names)}',
            roles=[owner],
            objects=names,
            hint=hint,
        )
        for owner, names in by_owner.items()
    ]
