# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the schemas that belong to extensions, and the roles in their initial privileges."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace

from ..common.driver import Connection
from ..db.queries import Reader, fetch, read
from ..model.snapshot import Snapshot

# A schema that the extension's script creates is a member. One that the control file names is created just before the
# extension and is not a member (CreateExtensionInternal in extension.c), so only that file tells it from a schema that
# the user chose. Reading the control files is slow, and CASE avoids it unless an extension may have such a schema.
_SCHEMAS = """
SELECT objid::int8, e.extname::text FROM pg_depend JOIN pg_extension AS e ON e.oid = refobjid
WHERE classid = 'pg_namespace'::regclass AND refclassid = 'pg_extension'::regclass AND deptype = 'e'
UNION
SELECT n.oid::int8, e.extname::text FROM pg_extension AS e JOIN pg_namespace AS n ON n.oid = e.extnamespace
WHERE CASE WHEN NOT e.extrelocatable AND n.nspname NOT IN ('pg_catalog', 'public')
           THEN (e.extname, n.nspname) IN (SELECT name, schema FROM pg_available_extension_versions()) END
"""

_INITIAL_PRIVILEGES = """
SELECT DISTINCT r.role::int8, e.extname::text
FROM pg_init_privs AS i
JOIN pg_depend AS d ON d.classid = i.classoid AND d.objid = i.objoid AND d.objsubid = 0 AND d.deptype = 'e'
JOIN pg_extension AS e ON d.refclassid = 'pg_extension'::regclass AND e.oid = d.refobjid
CROSS JOIN LATERAL aclexplode(i.initprivs) AS a
CROSS JOIN LATERAL (VALUES (a.grantee), (a.grantor)) AS r (role)
WHERE r.role = ANY(%s::oid[]) AND e.extowner <> ALL(%s::oid[])
"""


def add_extension_schemas(connection: Connection, snapshot: Snapshot) -> Snapshot:
    """Return the snapshot with ``extension_schemas``, in one round trip."""
    return replace(snapshot, extension_schemas=read(connection, query_extension_schemas()))


def query_extension_schemas() -> Reader[dict[int, str]]:
    """Return the value of ``Snapshot.extension_schemas``."""
    (rows,) = yield [(_SCHEMAS, ())]
    return dict(rows)


def read_extensions_naming(
    connection: Connection, roles: Collection[int], destroyed: Collection[int]
) -> list[tuple[int, str]]:
    """Return pairs of a role and an extension whose initial privileges have that role as a grantee or a grantor.

    Args:
        connection: A connection with an open transaction.
        roles: The OIDs of the roles.
        destroyed: The roles whose objects will be dropped. The extensions that they own are omitted.
    """
    (rows,) = fetch(connection, [(_INITIAL_PRIVILEGES, (sorted(roles), sorted(destroyed)))])
    return rows
