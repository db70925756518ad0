# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the schemas that belong to extensions."""

from __future__ import annotations

from dataclasses import replace

from ..common.driver import Connection
from ..db.queries import fetch
from ..model.snapshot import Snapshot

# A schema that the extension's script creates is a member. One that the control file names is created just before the
# extension and is not a member (CreateExtensionInternal in extension.c), so only that file tells it from a schema that
# the user chose. Reading the control files is slow, and CASE avoids it unless an extension may have such a schema.
_SCHEMAS = """
SELECT objid::int8 FROM pg_depend
WHERE classid = 'pg_namespace'::regclass AND refclassid = 'pg_extension'::regclass AND deptype = 'e'
UNION
SELECT n.oid::int8 FROM pg_extension AS e JOIN pg_namespace AS n ON n.oid = e.extnamespace
WHERE CASE WHEN NOT e.extrelocatable AND n.nspname NOT IN ('pg_catalog', 'public')
           THEN (e.extname, n.nspname) IN (SELECT name, schema FROM pg_available_extension_versions()) END
"""


def add_extension_schemas(connection: Connection, snapshot: Snapshot) -> Snapshot:
    """Return the snapshot with ``extension_schemas``, in one round trip."""
    (rows,) = fetch(connection, [(_SCHEMAS, ())])
    return replace(snapshot, extension_schemas=frozenset(oid for (oid,) in rows))
