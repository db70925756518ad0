# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the views and SECURITY DEFINER routines that run with the privileges of their owners."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from ..common.driver import Connection
from ..db.queries import fetch
from ..model.object_id import ObjectId
from .rules import SECURITY_INVOKER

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


class OwnerCode(NamedTuple):
    """A view or a routine.

    Attributes:
        owner: The name of its owner.
        object_id: Its identity.
        name: Its qualified name.
        is_used: Whether another role has a privilege on it, or a view or a trigger uses it.
    """

    owner: str
    object_id: ObjectId
    name: str
    is_used: bool


def read_owner_code(connection: Connection, owners: Sequence[int]) -> list[OwnerCode]:
    """Return the code that runs as the roles with these OIDs, ordered by owner and name."""
    (rows,) = fetch(connection, [(_CODE, (list(owners),))])
    return [OwnerCode(owner, ObjectId.of(kind, oid), name, is_used) for owner, kind, oid, name, is_used in rows]
