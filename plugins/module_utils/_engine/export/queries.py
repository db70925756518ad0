# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the catalog data that only an export needs, such as initial ACLs and privileges that no manifest can declare."""

from __future__ import annotations

from collections.abc import Mapping, Sequence, Set
from dataclasses import dataclass, field
from typing import NamedTuple

from ..catalog.built_in import INITIAL_ACLS
from ..catalog.columns import query_serial_sequences
from ..catalog.schemaless import UNTRUSTED_LANGUAGES
from ..common.driver import Connection
from ..db.queries import EXPLODED, AclDecoder, Query, fetch, fetch_optional, read
from ..model.acl import Acl
from ..model.object_id import ObjectId
from .bypasses import Bypasses

# This returns a few hundred rows for built-in objects, plus those of extensions.
_INITIAL = f"""
SELECT i.classoid::regclass::text, i.objoid::int8, a.attname::text, {EXPLODED.format(acl="i.initprivs")}
FROM {INITIAL_ACLS} AS i
LEFT JOIN pg_attribute AS a ON i.classoid = 'pg_class'::regclass AND i.objsubid <> 0 AND a.attrelid = i.objoid
     AND a.attnum = i.objsubid AND NOT a.attisdropped
WHERE i.objsubid = 0 OR a.attnum IS NOT NULL
"""

_DATABASE_SETTINGS = """
SELECT s.setrole::int8, d.datname, ARRAY(SELECT split_part(item, '=', 1) FROM unnest(s.setconfig) AS item)
FROM pg_db_role_setting AS s
JOIN pg_database AS d ON d.oid = s.setdatabase
WHERE s.setrole <> 0
ORDER BY d.datname
"""

# The tables whose inheritance children are not mere partitions: one of them has a column or a foreign key of its own.
_SUPERTYPES = """
SELECT DISTINCT i.inhparent::int8
FROM pg_inherits AS i
JOIN pg_class AS c ON c.oid = i.inhrelid AND c.relkind IN ('r', 'f') AND NOT c.relispartition
WHERE c.relpersistence <> 't' AND (
    EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND attinhcount = 0 AND NOT attisdropped)
    OR EXISTS (SELECT confrelid FROM pg_constraint WHERE conrelid = c.oid AND contype = 'f'
               EXCEPT SELECT confrelid FROM pg_constraint WHERE conrelid = i.inhparent AND contype = 'f'))
"""

_SECURITY_LABELS = """
SELECT provider FROM pg_seclabel
UNION SELECT provider FROM pg_shseclabel JOIN pg_database AS d ON (d.tableoid, d.oid) = (classoid, objoid)
      WHERE d.datname = current_database()
ORDER BY 1
"""

_MAY_SEE_PASSWORDS = "SELECT has_column_privilege('pg_authid', 'rolpassword', 'SELECT')"
_PASSWORDS = "SELECT oid::int8 FROM pg_authid WHERE rolpassword IS NOT NULL"

# Row, array and multirange types can have an ACL, but no manifest entry can name them.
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

# The TOAST tables of temporary tables are dropped with their session. Columns cost one scan of pg_attribute.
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


class InitialKey(NamedTuple):
    """The key of a row in pg_init_privs. ``column`` is None for the object itself."""

    catalog: str
    oid: int
    column: str | None


class DatabaseSettings(NamedTuple):
    """The names of the parameters that are set for a role in one database."""

    role: int
    database: str
    names: tuple[str, ...]


class UncoveredType(NamedTuple):
    """A type that has an ACL but that no manifest entry can name. ``category`` is, for example, "row type"."""

    schema: str
    name: str
    category: str
    owner: int
    acl: Acl


class ToastAcl(NamedTuple):
    """The ACL of a TOAST table, or of one of its columns."""

    table: str
    column: str | None
    owner: int
    acl: Acl


@dataclass(frozen=True)
class ExportCatalog:
    """The catalog data that only an export needs.

    Attributes:
        initial_acls: The ACLs that initdb or an extension's script created.
        database_settings: The settings of roles for other databases.
        with_password: The OIDs of the roles that have a password. It is empty if the admin login cannot see that.
        label_providers: The providers of the security labels on the database and its objects.
        uncovered_types: The ACLs of row, array and multirange types.
        toast_acls: The ACLs of TOAST tables.
        untrusted_languages: The names of the languages on which no privileges can be granted.
        supertypes: The OIDs of the tables whose inheritance children are tables in their own right, not partitions.
        serials: The sequences of serial columns, by table OID.
        superuser_code: The roles that gain a superuser's privileges through each view or function.
        bypasses: The ways around row security, and around the privileges on system catalogs.
    """

    initial_acls: Mapping[InitialKey, Acl] = field(default_factory=dict)
    database_settings: Sequence[DatabaseSettings] = ()
    with_password: frozenset[int] = frozenset()
    label_providers: Sequence[str] = ()
    uncovered_types: Sequence[UncoveredType] = ()
    toast_acls: Sequence[ToastAcl] = ()
    untrusted_languages: frozenset[str] = frozenset()
    supertypes: frozenset[int] = frozenset()
    serials: Mapping[int, tuple[int, ...]] = field(default_factory=dict)
    superuser_code: Mapping[ObjectId, Set[int]] = field(default_factory=dict)
    bypasses: Bypasses = field(default_factory=Bypasses)


def read_extras(connection: Connection, schemas: Sequence[int]) -> ExportCatalog:
    """Read the data in two round trips, or in three if the admin login can see which roles have a password.

    Args:
        connection: A connection in the export's transaction.
        schemas: The OIDs of the schemas in which to look for serial columns.
    """
    queries: dict[str, Query] = {
        "initial": (_INITIAL, ()),
        "untrusted": (UNTRUSTED_LANGUAGES, ()),
        "settings": (_DATABASE_SETTINGS, ()),
        "uncovered": (_UNCOVERED, ()),
        "labels": (_SECURITY_LABELS, ()),
        "toast": (_TOAST, ()),
        "supertypes": (_SUPERTYPES, ()),
        "may_see_passwords": (_MAY_SEE_PASSWORDS, ()),
    }
    rows = dict(zip(queries, fetch(connection, list(queries.values()))))
    with_password: frozenset[int] = frozenset()
    if rows["may_see_passwords"][0][0]:
        password_rows = fetch_optional(connection, (_PASSWORDS, ())) or ()
        with_password = frozenset(oid for (oid,) in password_rows)

    decode_acl = AclDecoder()
    initial_acls = {}
    for catalog, oid, column, acl in rows["initial"]:
        initial_acls[InitialKey(catalog, oid, column)] = decode_acl(acl)
    database_settings = []
    for role, database, names in rows["settings"]:
        database_settings.append(DatabaseSettings(role, database, tuple(sorted(names))))
    uncovered_types = []
    for schema, name, category, owner, acl in rows["uncovered"]:
        uncovered_types.append(UncoveredType(schema, name, category, owner, decode_acl(acl)))
    toast_acls = []
    for table, column, owner, acl in rows["toast"]:
        toast_acls.append(ToastAcl(table, column, owner, decode_acl(acl)))

    return ExportCatalog(
        initial_acls=initial_acls,
        database_settings=database_settings,
        with_password=with_password,
        uncovered_types=uncovered_types,
        label_providers=[row[0] for row in rows["labels"]],
        toast_acls=toast_acls,
        untrusted_languages=frozenset(row[0] for row in rows["untrusted"]),
        supertypes=frozenset(row[0] for row in rows["supertypes"]),
        serials=read(connection, query_serial_sequences(schemas)),
    )
