# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Keep an entry that accepts a column with a hidden name from granting what its role has anyway."""

from __future__ import annotations

from collections.abc import Sequence, Set
from dataclasses import replace

from ....common.privileges import PUBLIC_OID
from ....model.acl_lookup import AclLookup
from ....model.changes import Change, Grant
from ....model.memberships import Memberships
from ....model.policy import Policy
from ....model.prediction.predict import predict
from ....model.snapshot import Snapshot
from .bound_entries import BoundEntries


def omit_needless_grants(
    changes: Sequence[Change], members: Sequence[Change], policy: Policy, snapshot: Snapshot, entries: BoundEntries
) -> list[Change]:
    """Return the changes without those grants of such entries that the role, a group or PUBLIC has already.

    That is SELECT on the table or column, or USAGE on its schema, once the other changes are made, including those to
    ``members``. An entry with ``until`` does grant, because an expiry is recorded only for a privilege that exists.
    """
    consents = {entry.source for entry in policy.grants if entry.accepts_names and entry.until is None}
    consents -= {entry.source for entry in policy.grants if not entry.accepts_names}

    def is_for_consent(grant: Grant) -> bool:
        implying = entries.schema_usage.get((grant.target.objects[0].name, grant.grantee.oid), ())
        sources = {*grant.sources, *(implying if grant.target.kind == "schema" else ())}
        return bool(sources) and sources <= consents and not grant.with_grant_option

    candidates = {id(each): each for each in changes if consents and isinstance(each, Grant) and is_for_consent(each)}
    if not candidates:
        return list(changes)
    acls = AclLookup(predict(snapshot, [each for each in changes if id(each) not in candidates]))
    memberships = Memberships(predict(snapshot, members))

    kept = []
    for change in changes:
        if (grant := candidates.get(id(change))) is None:
            kept.append(change)
            continue
        holders = {PUBLIC_OID, *memberships.find_inherited(grant.grantee.oid)}
        lacking = tuple(item for item in grant.target.objects if not _is_covered(grant, item.oid, holders, acls))
        if lacking:
            kept.append(replace(grant, target=grant.target._replace(objects=lacking)))
    return kept


def _is_covered(grant: Grant, oid: int, holders: Set[int], acls: AclLookup) -> bool:
    sources = [acls.of(grant.target.kind, oid, column) for column in {None, *grant.target.columns}]
    return any(grant.privileges.issubset(acl.of(holder)) for acl in sources for holder in holders)
