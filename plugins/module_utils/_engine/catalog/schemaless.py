# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the objects that do not belong to a schema, such as languages and parameters, and their privileges."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, NamedTuple

from ..db.queries import EXPLODED, AclDecoder, Query, Reader
from ..model.objects import Object, ObjectGroup, ObjectList


class SchemalessCatalog(NamedTuple):
    """The system catalog of an object type that does not belong to a schema.

    Attributes:
        table: The name of the catalog.
        name: The column that identifies an object.
        owner: The owner column.
        acl: The ACL column.
        type_code: The first argument of acldefault().
    """

    table: str
    name: str
    owner: str
    acl: str
    type_code: str

    @property
    def class_name(self) -> str:
        """The catalog by which pg_depend and pg_shdepend refer to these objects."""
        if self.table == "pg_largeobject_metadata":
            return "pg_largeobject"
        return self.table


#: By object type. Parameters are omitted, because their catalog has no owner column and lists only some of them.
SCHEMALESS_CATALOGS = {
    "language": SchemalessCatalog("pg_language", "lanname", "lanowner", "lanacl", "l"),
    "foreign_data_wrapper": SchemalessCatalog("pg_foreign_data_wrapper", "fdwname", "fdwowner", "fdwacl", "F"),
    "foreign_server": SchemalessCatalog("pg_foreign_server", "srvname", "srvowner", "srvacl", "S"),
    "tablespace": SchemalessCatalog("pg_tablespace", "spcname", "spcowner", "spcacl", "t"),
    "large_object": SchemalessCatalog("pg_largeobject_metadata", "oid", "lomowner", "lomacl", "L"),
}

_SCHEMALESS_OBJECTS = """
SELECT '{kind}', o.oid::int8, o.{name}::text, o.{owner}::int8, o.{acl} IS NOT NULL, {exploded}, x.objid IS NOT NULL
FROM {catalog} AS o
LEFT JOIN pg_depend AS x ON x.objid = o.oid AND x.classid = '{class_}'::regclass AND x.deptype = 'e'
     AND x.refclassid = 'pg_extension'::regclass
WHERE {condition}
ORDER BY 3
"""

# A parameter has a row only while some role has a privilege on it, and is owned by the bootstrap superuser (acldefault
# in acl.c). A custom parameter, whose name contains a dot, exists as soon as a statement names it.
# pg_settings hides some parameters from ordinary roles. pg_settings_get_flags() does not, but it also accepts former
# names (map_old_guc_names in guc.c).
_PARAMETERS = """
SELECT 'parameter', coalesce(p.oid::int8, -n.position), n.name, 10::int8, p.paracl IS NOT NULL, {exploded}, false
FROM unnest(%s::text[]) WITH ORDINALITY AS n(name, position)
LEFT JOIN pg_parameter_acl AS p ON p.parname = n.name
WHERE p.oid IS NOT NULL OR n.name LIKE '%%.%%'
   OR EXISTS (SELECT FROM pg_settings AS s WHERE lower(s.name) = n.name)
   OR 'NO_SHOW_ALL' <> ALL (pg_settings_get_flags(n.name))
      AND n.name NOT IN ('sort_mem', 'vacuum_mem', 'ssl_ecdh_curve')
""".format(exploded=EXPLODED.format(acl="coalesce(p.paracl, acldefault('p', 10))"))

_ALL_PARAMETERS = """
SELECT 'parameter', oid::int8, parname, 10::int8, true, {exploded}, false FROM pg_parameter_acl ORDER BY 3
""".format(exploded=EXPLODED.format(acl="paracl"))

UNTRUSTED_LANGUAGES = "SELECT lanname FROM pg_language WHERE NOT lanpltrusted"


def query_schemaless_objects(names: Mapping[str, Sequence[str]]) -> Reader[tuple[tuple[ObjectGroup, ...], set[str]]]:
    """Look up objects that do not belong to a schema.

    Args:
        names: The names to look up, by object type.

    Returns:
        One group for each object found, and the names of the untrusted languages. Both are empty without ``names``.
    """
    if not names:
        return (), set()
    queries: list[Query] = []
    for kind, wanted in names.items():
        if kind == "parameter":
            query = _PARAMETERS
        elif kind == "large_object":
            query = _compose_schemaless_query(kind, "o.oid = ANY(%s::oid[])")
        else:
            query = _compose_schemaless_query(kind, f"o.{SCHEMALESS_CATALOGS[kind].name} = ANY(%s::name[])")
        queries.append((query, (list(wanted),)))
    queries.append((UNTRUSTED_LANGUAGES, ()))

    *results, untrusted = yield queries
    return _decode_schemaless(results), {name for (name,) in untrusted}


def query_all_schemaless_objects() -> Reader[tuple[ObjectGroup, ...]]:
    """Return all objects outside schemas that accept grants.

    Large objects, and parameters without an ACL, are omitted.
    """
    conditions = dict.fromkeys(SCHEMALESS_CATALOGS, "true")
    conditions["language"] = "o.lanpltrusted"
    del conditions["large_object"]
    return _query_schemaless_where(conditions)


def query_schemaless_objects_with_acl(*, needed: bool = True) -> Reader[tuple[ObjectGroup, ...]]:
    """Return all objects outside schemas that have an explicit ACL, including large objects, if ``needed``."""
    if not needed:
        return ()
    conditions = {}
    for kind, catalog in SCHEMALESS_CATALOGS.items():
        conditions[kind] = f"o.{catalog.acl} IS NOT NULL"
    return (yield from _query_schemaless_where(conditions))


def _query_schemaless_where(conditions: Mapping[str, str]) -> Reader[tuple[ObjectGroup, ...]]:
    """Return the objects that satisfy the SQL condition for their type, and all parameters that have an ACL."""
    queries: list[Query] = []
    for kind, condition in conditions.items():
        queries.append((_compose_schemaless_query(kind, condition), ()))
    queries.append((_ALL_PARAMETERS, ()))
    results = yield queries
    return _decode_schemaless(results)


def _compose_schemaless_query(kind: str, condition: str) -> str:
    catalog = SCHEMALESS_CATALOGS[kind]
    effective_acl = f"coalesce(o.{catalog.acl}, acldefault('{catalog.type_code}', o.{catalog.owner}))"
    return _SCHEMALESS_OBJECTS.format(
        kind=kind,
        catalog=catalog.table,
        class_=catalog.class_name,
        name=catalog.name,
        owner=catalog.owner,
        exploded=EXPLODED.format(acl=effective_acl),
        acl=catalog.acl,
        condition=condition,
    )


def _decode_schemaless(results: Iterable[Sequence[tuple[Any, ...]]]) -> tuple[ObjectGroup, ...]:
    decode_acl = AclDecoder()
    groups = []
    for rows in results:
        for kind, oid, name, owner, explicit, acl, extension in rows:
            members = ObjectList.of([Object(oid, name)])
            groups.append(ObjectGroup(kind, None, owner, decode_acl(acl, explicit), members, extension))
    return tuple(groups)
