# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Name the views and SECURITY DEFINER routines that run with privileges whose expiry a plan records or enforces."""

from __future__ import annotations

from ..catalog.rules import SECURITY_INVOKER
from ..common.driver import Connection
from ..common.findings import Finding, join_names
from ..common.grouping import select
from ..db.queries import fetch
from ..model.changes import Grant
from ..model.object_id import ObjectId
from ..model.state_changes import CloseExpiry, SetExpiry
from .proposal import Proposal

_HAS_GRANTEE = "EXISTS (SELECT FROM aclexplode({acl}) WHERE grantee <> {owner})"

_CODE = f"""
WITH owners AS (SELECT unnest(%s::oid[]) AS oid)
SELECT pg_get_userbyid(relowner)::text, 'view', oid::int8, oid::regclass::text COLLATE "C",
       {_HAS_GRANTEE.format(acl="relacl", owner="relowner")}
       OR EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attacl IS NOT NULL)
       OR EXISTS (SELECT FROM pg_depend AS d JOIN pg_rewrite AS r ON r.oid = d.objid
                  WHERE d.classid = 'pg_rewrite'::regclass AND d.refclassid = 'pg_class'::regclass
                    AND d.refobjid = c.oid AND r.ev_class <> c.oid)
FROM pg_class AS c WHERE relkind = 'v' AND relowner IN (TABLE owners) AND NOT {SECURITY_INVOKER}
UNION ALL
SELECT pg_get_userbyid(proowner), 'function', oid::int8, oid::regprocedure::text,
       proacl IS NULL OR {_HAS_GRANTEE.format(acl="proacl", owner="proowner")}
       OR EXISTS (SELECT FROM pg_trigger WHERE tgfoid = p.oid)
FROM pg_proc AS p WHERE prosecdef AND proowner IN (TABLE owners)
ORDER BY 1, 4
"""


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
    (rows,) = fetch(connection, [(_CODE, (owners,))])
    by_owner: dict[str, list[str]] = {}
    for owner, kind, oid, name, is_used in rows:
        if is_used or ObjectId.of(kind, oid) in granted:
            by_owner.setdefault(owner, []).append(name)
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
