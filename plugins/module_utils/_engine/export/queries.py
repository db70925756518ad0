# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read what only an export needs: initial ACLs, untrusted languages, and what a manifest cannot declare."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Optional

from ..catalog.objects import UNTRUSTED_LANGUAGES, read_serial_sequences
from ..common.driver import Connection
from ..db.queries import EXPLODED, Acls, Query, fetch
from ..model.acl import Acl

# A few hundred rows of PostgreSQL's own, and those of extensions.
_INITIAL = """
SELECT i.classoid::regclass::text, i.objoid::int8, a.attname::text, {exploded}
FROM pg_init_privs AS i
LEFT JOIN pg_attribute AS a ON i.classoid = 'pg_class'::regclass AND i.objsubid <> 0 AND a.attrelid = i.objoid
     AND a.attnum = i.objsubid AND NOT a.attisdropped
WHERE i.objsubid = 0 OR a.attnum IS NOT NULL
""".format(exploded=EXPLODED.format(acl="i.initprivs"))

_EXTENSION_SCHEMAS = """
SELECT objid::int8 FROM pg_depend
WHERE classid = 'pg_namespace'::regclass AND refclassid = 'pg_extension'::regclass AND deptype = 'e'
"""

_DATABASE_SETTINGS = """
SELECT s.setrole::int8, d.datname, ARRAY(SELECT left(item, 100000) FROM unnest(s.setconfig) AS item)
FROM pg_db_role_setting AS s
JOIN pg_database AS d ON d.oid = s.setdatabase
WHERE s.setrole <> 0
ORDER BY d.datname
"""

_MAY_SEE_PASSWORDS = "SELECT has_column_privilege('pg_authid', 'rolpassword', 'SELECT')"
_PASSWORDS = "SELECT oid::int8 FROM pg_authid WHERE rolpassword IS NOT NULL"

# Row types of tables and the like: PostgreSQL keeps an ACL for some of them, and no rule of a manifest names them.
_UNCOVERED = """
SELECT n.nspname, t.typname,
       CASE WHEN t.typtype = 'm' THEN 'multirange' WHEN t.typrelid <> 0 THEN 'row type' ELSE 'array' END,
       t.typowner::int8, {exploded}
FROM pg_type AS t
JOIN pg_namespace AS n ON n.oid = t.typnamespace
WHERE t.typacl IS NOT NULL
  AND NOT (t.typtype IN ('b', 'c', 'd', 'e', 'r')
           AND (t.typelem = 0 OR t.typsubscript <> 'array_subscript_handler'::regproc)
           AND (t.typrelid = 0 OR t.typrelid IN (SELECT oid FROM pg_class WHERE relkind = 'c')))
ORDER BY n.nspname, t.typname
""".format(exploded=EXPLODED.format(acl="t.typacl"))

# The TOAST tables of temporary tables end with their session. Columns cost one scan of pg_attribute.
_TOAST = """
SELECT c.relname, NULL::name, c.relowner::int8, {table}
FROM pg_class AS c
WHERE c.relkind = 't' AND c.relacl IS NOT NULL AND c.relpersistence <> 't'
UNION ALL
SELECT c.relname, a.attname, c.relowner::int8, {column}
FROM pg_attribute AS a
JOIN pg_class AS c ON c.oid = a.attrelid
WHERE c.relkind = 't' AND a.attacl IS NOT NULL AND NOT a.attisdropped AND c.relpersistence <> 't'
""".format(table=EXPLODED.format(acl="c.relacl"), column=EXPLODED.format(acl="a.attacl"))

#: An object with an initial ACL: its catalog, its OID, and the column.
Initial = tuple[str, int, Optional[str]]


@dataclass(frozen=True)
class Extras:
    """What only an export asks the catalog.

    ``initial``: the ACLs that initdb or an extension's script left (pg_init_privs). ``extension_schemas``: OIDs of
    schemas that belong to an extension. ``database_settings``: role OID, database, names of settings. ``passwords``:
    the roles that have one; nothing where the admin login may not see that. ``uncovered``: types with an ACL that no
    rule can name: schema, type, what it is, its owner's OID and its ACL. ``toast``: TOAST tables with an ACL: name,
    column, owner's OID and ACL. ``untrusted``: languages that take no grants. ``serials``: the sequences behind serial
    columns, by table.
    """

    initial: Mapping[Initial, Acl] = field(default_factory=dict)
    extension_schemas: frozenset[int] = frozenset()
    database_settings: tuple[tuple[int, str, tuple[str, ...]], ...] = ()
    passwords: frozenset[int] = frozenset()
    uncovered: tuple[tuple[str, str, str, int, Acl], ...] = ()
    toast: tuple[tuple[str, str | None, int, Acl], ...] = ()
    untrusted: frozenset[str] = frozenset()
    serials: Mapping[int, tuple[int, ...]] = field(default_factory=dict)


def read_extras(connection: Connection, schemas: Sequence[int]) -> Extras:
    """Read it in two round trips, or in three if the admin login can see which roles have a password."""
    queries: list[Query] = [
        (_INITIAL, ()),
        (_EXTENSION_SCHEMAS, ()),
        (UNTRUSTED_LANGUAGES, ()),
        (_DATABASE_SETTINGS, ()),
        (_UNCOVERED, ()),
        (_TOAST, ()),
        (_MAY_SEE_PASSWORDS, ()),
    ]
    initial, of_extensions, untrusted, settings, uncovered, toast, may_see = fetch(connection, queries)
    passwords: frozenset[int] = frozenset()
    if may_see[0][0]:
        passwords = frozenset(row[0] for row in fetch(connection, [(_PASSWORDS, ())])[0])
    acls = Acls()
    return Extras(
        initial={(catalog, oid, column): acls(exploded) for catalog, oid, column, exploded in initial},
        extension_schemas=frozenset(row[0] for row in of_extensions),
        database_settings=tuple(
            (role, database, tuple(sorted(item.split("=", 1)[0] for item in config or ())))
            for role, database, config in settings
        ),
        passwords=passwords,
        uncovered=tuple((schema, name, what, owner, acls(acl)) for schema, name, what, owner, acl in uncovered),
        toast=tuple((name, column, owner, acls(acl)) for name, column, owner, acl in toast),
        untrusted=frozenset(row[0] for row in untrusted),
        serials=read_serial_sequences(connection, schemas),
    )
