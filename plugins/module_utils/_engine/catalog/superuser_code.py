# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read which functions and views use the privileges of their owner."""

from __future__ import annotations

from collections.abc import Collection

from ..common.driver import Connection
from ..db.queries import EXPLODED, AclDecoder, fetch
from ..model.code_use import OwnerCode, ViewSource
from ..model.object_id import ObjectId
from .rules import CHECKS_INVOKER, SOURCES

_DEFINERS = "SELECT oid::int8 FROM pg_proc WHERE oid = ANY(%s::oid[]) AND prosecdef"

_VIEWS = f"""
WITH views AS MATERIALIZED (
    SELECT c.oid, {SOURCES} AS used
    FROM pg_class AS c JOIN pg_rewrite AS r ON r.ev_class = c.oid AND r.ev_type = '1'
    WHERE c.oid = ANY(%s::oid[]) AND NOT {CHECKS_INVOKER}
)
SELECT v.oid::int8, t.oid::int8, t.relrowsecurity,
       {EXPLODED.format(acl="coalesce(t.relacl, acldefault('r', t.relowner))")}
FROM views AS v
CROSS JOIN LATERAL (SELECT DISTINCT unnest(v.used)) AS u(oid)
JOIN pg_class AS t ON t.oid = u.oid
WHERE t.oid <> v.oid
"""


def read_owner_code(connection: Connection, objects: Collection[ObjectId]) -> OwnerCode:
    """Return which of these functions and views use the privileges of their owner, in one round trip."""
    functions = [oid for catalog, oid in objects if catalog == "pg_proc"]
    relations = [oid for catalog, oid in objects if catalog == "pg_class"]
    definers, rows = fetch(connection, [(_DEFINERS, (functions,)), (_VIEWS, (relations,))])
    decode_acl = AclDecoder()
    views: dict[ObjectId, list[ViewSource]] = {}
    for view, relation, row_security, acl in rows:
        views.setdefault(ObjectId.relation(view), []).append(ViewSource(relation, row_security, decode_acl(acl)))
    return OwnerCode(frozenset(ObjectId.function(oid) for (oid,) in definers), views)
