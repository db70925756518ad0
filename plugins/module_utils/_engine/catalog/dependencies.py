# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read what depends on roles that a run may drop, in one round trip.

Everything starts from index scans of pg_shdepend. A role that owns 10,000 tables, or has a privilege on each, takes
0.2 s; 500 roles without anything take 0.04 s. Following what DROP OWNED would destroy through pg_depend takes 0.7 s for
10,000 tables with keys, and counting the indexes that REASSIGN OWNED locks 0.2 s.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence, Set
from typing import Any

from ..common.driver import Connection
from ..common.privileges import DEFAULT_ACL_KINDS
from ..common.problems import NAMED
from ..db.queries import EXPLODED, SESSION, Acls, Query, fetch
from ..model.acl import Acl
from ..model.dependencies import AclGroup, DefaultAclKey, Dependency, RoleDependencies, ServerSubscription, Wrapper
from .owner_code import code_of, code_query

#: ACL, owner and catalog of the objects that pg_shdepend knows by these catalogs.
_ACLS = {
    "pg_class": ("relacl", "relowner", "pg_class"),
    "pg_proc": ("proacl", "proowner", "pg_proc"),
    "pg_type": ("typacl", "typowner", "pg_type"),
    "pg_namespace": ("nspacl", "nspowner", "pg_namespace"),
    "pg_database": ("datacl", "datdba", "pg_database"),
    "pg_tablespace": ("spcacl", "spcowner", "pg_tablespace"),
    "pg_language": ("lanacl", "lanowner", "pg_language"),
    "pg_foreign_data_wrapper": ("fdwacl", "fdwowner", "pg_foreign_data_wrapper"),
    "pg_foreign_server": ("srvacl", "srvowner", "pg_foreign_server"),
    "pg_largeobject": ("lomacl", "lomowner", "pg_largeobject_metadata"),
    "pg_default_acl": ("defaclacl", "defaclrole", "pg_default_acl"),
    "pg_parameter_acl": ("paracl", "10::oid", "pg_parameter_acl"),
}

#: Objects whose new owner needs CREATE on their schema unless a superuser runs REASSIGN OWNED, which does not ask for
#: that of relations and types (AlterObjectOwner_internal in alter.c).
_SCHEMAS = {
    "pg_proc": "pronamespace",
    "pg_operator": "oprnamespace",
    "pg_opclass": "opcnamespace",
    "pg_opfamily": "opfnamespace",
    "pg_collation": "collnamespace",
    "pg_conversion": "connamespace",
    "pg_statistic_ext": "stxnamespace",
    "pg_ts_dict": "dictnamespace",
    "pg_ts_config": "cfgnamespace",
}

# Only objects of this database and shared ones are ``visible``. A subscription is a shared object, but from PostgreSQL
# 19 on REASSIGN OWNED changes its owner in its own database only.
_DEPENDENCIES = """
WITH RECURSIVE all_dependencies AS (
    SELECT refobjid AS role, deptype::text, classid, objid, objsubid,
           CASE WHEN current_setting('server_version_num')::int4 < 190000 THEN dbid
                ELSE coalesce(s.subdbid, dbid) END AS dbid
    FROM pg_shdepend
    LEFT JOIN pg_subscription AS s ON classid = 'pg_subscription'::regclass AND s.oid = objid
    WHERE refclassid = 'pg_authid'::regclass AND refobjid = ANY(%s::oid[])
), dependencies AS (
    SELECT *, dbid IN (0, (SELECT oid FROM pg_database WHERE datname = current_database())) AS visible
    FROM all_dependencies
), owned AS (
    SELECT role, classid, objid FROM dependencies WHERE visible AND deptype = 'o'
)"""

_GROUPED = f"""{_DEPENDENCIES}, numbered AS (
    SELECT *, row_number() OVER (PARTITION BY role, deptype, classid, dbid ORDER BY objid, objsubid) AS number
    FROM dependencies
)
SELECT role::int8, deptype, classid::regclass::text, datname, count(*),
       json_agg(json_build_array(objid::int8, objsubid) ORDER BY number) FILTER (WHERE visible),
       array_agg(pg_describe_object(classid, objid, objsubid) ORDER BY number) FILTER (WHERE visible)
FROM numbered
LEFT JOIN pg_database AS d ON d.oid = dbid
GROUP BY role, deptype, classid, datname
ORDER BY 1, 4 NULLS FIRST, 2, 3
"""

# Equal ACLs are exploded once. aclitem has no order, so grouping must hash, which it cannot with a sorted aggregate.
_ACL_GROUPS = f"""{_DEPENDENCIES}, acls AS ({{acls}})
SELECT catalog, owner::int8, {EXPLODED.format(acl="g.acl")}, objects
FROM (
    SELECT catalog, owner, acl, json_agg(json_build_array(objid::int8, objsubid, attname)) AS objects
    FROM acls
    GROUP BY catalog, owner, acl
) AS g
"""
_ACLS_OF_OBJECTS = """
SELECT '{name}' AS catalog, {owner} AS owner, {acl} AS acl, objid, 0 AS objsubid, NULL::name AS attname
FROM (SELECT DISTINCT objid FROM dependencies
      WHERE visible AND deptype = 'a' AND classid = '{name}'::regclass AND objsubid = 0) AS d
JOIN {catalog} AS o ON o.oid = objid
"""
_ACLS_OF_COLUMNS = """
SELECT 'pg_class', relowner, attacl, objid, objsubid, attname
FROM (SELECT DISTINCT objid, objsubid FROM dependencies
      WHERE visible AND deptype = 'a' AND classid = 'pg_class'::regclass AND objsubid > 0) AS d
JOIN pg_class AS c ON c.oid = objid
JOIN pg_attribute ON attrelid = objid AND attnum = objsubid
"""

_DEFAULT_ACLS = f"""{_DEPENDENCIES}
SELECT DISTINCT a.oid::int8, defaclrole::int8, nspname, defaclobjtype::text
FROM dependencies
JOIN pg_default_acl AS a ON a.oid = objid
LEFT JOIN pg_namespace AS n ON n.oid = defaclnamespace
WHERE visible AND classid = 'pg_default_acl'::regclass
"""

# The last column: whether the policy names only these roles.
_POLICIES = f"""{_DEPENDENCIES}
SELECT role::int8, relowner::int8, quote_ident(polname) || ' on ' || polrelid::regclass, p.polroles <@ %s::oid[]
FROM dependencies
JOIN pg_policy AS p ON p.oid = objid
JOIN pg_class AS c ON c.oid = polrelid
WHERE visible AND deptype = 'r' AND classid = 'pg_policy'::regclass
ORDER BY 1, 3
"""

_DESCRIPTION = "pg_describe_object(classid, objid, 0)"


def _owned(columns: str, catalog: str, condition: str = "true", join: str = "") -> str:
    """Compose a query for the rows of one catalog (``o``) that roles own."""
    return f"""
SELECT DISTINCT role::int8, {columns}
FROM owned JOIN {catalog} AS o ON o.oid = objid {join}
WHERE classid = '{catalog}'::regclass AND {condition}
"""


_WRAPPERS = _DEPENDENCIES + _owned(
    "fdwname, " + EXPLODED.format(acl="coalesce(w.fdwacl, acldefault('F', w.fdwowner))"),
    "pg_foreign_server",
    join="JOIN pg_foreign_data_wrapper AS w ON w.oid = srvfdw",
)

# Without a user mapping for its owner or PUBLIC a subscription cannot connect (GetUserMapping in foreign.c).
_SERVER_SUBSCRIPTIONS = _DEPENDENCIES + _owned(
    "quote_ident(subname), srvname, ARRAY(SELECT umuser::int8 FROM pg_user_mappings AS m WHERE m.srvid = f.oid)",
    "pg_subscription",
    join="JOIN pg_foreign_server AS f ON f.oid = subserver",
)

# A new owner's table is locked with its indexes, its TOAST table and that one's index (ATExecChangeOwner in
# tablecmds.c), a composite type with its relation. Other objects are not locked.
_REASSIGN_LOCKS = f"""{_DEPENDENCIES}
SELECT role::int8, sum(locks)::int8
FROM owned
CROSS JOIN LATERAL (
    SELECT 1 + (SELECT count(*) FROM pg_index WHERE indrelid = c.oid)
             + CASE WHEN reltoastrelid = 0 THEN 0 ELSE 2 END AS locks
    FROM pg_class AS c WHERE classid = 'pg_class'::regclass AND c.oid = objid
    UNION ALL
    SELECT 1 FROM pg_type AS t WHERE classid = 'pg_type'::regclass AND t.oid = objid AND typrelid <> 0
) AS o
GROUP BY role
"""

_SESSIONS = f"""
SELECT usesysid::int8, count(*), (array_agg({SESSION} ORDER BY pid))[:{NAMED}]
FROM pg_stat_activity
WHERE usesysid = ANY(%s::oid[]) AND pid <> pg_backend_pid()
GROUP BY usesysid
"""

# -2 marks a database that was being dropped when the server stopped (from the minor releases of August 2023 on).
_CLOSED_DATABASES = "SELECT datname FROM pg_database WHERE NOT datallowconn OR datconnlimit = -2"

# What DROP OWNED, which has no CASCADE here, would refuse to destroy: other objects depend on it, or an extension needs
# it. Objects that go with another one (deptype not n) are followed. An inner part of an object stands for that object
# (findDependentObjects and reportDependentObjects in dependency.c). Partitions go with their table even if another role
# owns them, so they are dependents too. Those have no objsubid.
_DEPENDENTS = f"""
WITH RECURSIVE destroyed AS (
    SELECT refobjid AS role, classid, objid
    FROM pg_shdepend
    WHERE refclassid = 'pg_authid'::regclass AND refobjid = ANY(%s::oid[]) AND deptype = 'o'
      AND dbid = (SELECT oid FROM pg_database WHERE datname = current_database())
    UNION
    SELECT g.role, d.classid, d.objid
    FROM destroyed AS g
    JOIN pg_depend AS d ON d.refclassid = g.classid AND d.refobjid = g.objid AND d.objsubid = 0 AND d.deptype <> 'n'
), needed AS (
    SELECT g.role, coalesce(w.refclassid, d.classid) AS classid, coalesce(w.refobjid, d.objid) AS objid,
           CASE WHEN w.refobjid IS NULL THEN d.objsubid ELSE 0 END AS objsubid,
           g.classid AS onclass, g.objid AS onobj
    FROM destroyed AS g
    JOIN pg_depend AS d ON d.refclassid = g.classid AND d.refobjid = g.objid AND d.deptype = 'n'
    LEFT JOIN pg_depend AS w ON w.classid = d.classid AND w.objid = d.objid AND w.objsubid = 0 AND w.deptype = 'i'
    UNION
    SELECT g.role, d.refclassid, d.refobjid, 0, g.classid, g.objid
    FROM destroyed AS g
    JOIN pg_depend AS d ON d.classid = g.classid AND d.objid = g.objid AND d.objsubid = 0 AND d.deptype IN ('e', 'i')
    UNION
    SELECT g.role, g.classid, g.objid, NULL, g.classid, i.inhparent
    FROM destroyed AS g
    JOIN pg_class AS c ON c.oid = g.objid AND c.relispartition AND c.relkind IN ('r', 'p', 'f') AND c.relowner <> g.role
    JOIN pg_inherits AS i ON i.inhrelid = c.oid
    WHERE g.classid = 'pg_class'::regclass
), dependents AS (
    SELECT *
    FROM needed AS n
    WHERE objsubid IS NULL
       OR NOT EXISTS (SELECT FROM destroyed AS g WHERE g.role = n.role AND g.classid = n.classid AND g.objid = n.objid)
)
SELECT role::int8, count(*) FILTER (WHERE classid NOT IN ('pg_default_acl'::regclass, 'pg_user_mapping'::regclass)),
       (SELECT count(*) FROM dependents AS d WHERE d.role = g.role),
       ARRAY(
           SELECT pg_describe_object(classid, objid, coalesce(objsubid, 0))
                  || coalesce(' of ' || (SELECT quote_ident(pg_get_userbyid(relowner)) FROM pg_class
                                         WHERE oid = objid AND objsubid IS NULL) || ' is a partition of ',
                              ' depends on ')
                  || pg_describe_object(onclass, onobj, 0)
           FROM (SELECT * FROM dependents AS d WHERE d.role = g.role ORDER BY objid, onobj LIMIT {NAMED}) AS d
       )
FROM destroyed AS g
GROUP BY role
"""


def read_role_dependencies(
    connection: Connection, roles: Iterable[int], destroyed: Iterable[int] = ()
) -> RoleDependencies:
    """Read what depends on some roles, in one round trip.

    ``destroyed``: those whose objects DROP OWNED is to destroy. Only for these the objects' own dependents are read.
    """
    oids, destroyed = sorted(roles), sorted(destroyed)
    version = connection.info.server_version // 10000
    acls = [
        _ACLS_OF_OBJECTS.format(name=name, acl=acl, owner=owner, catalog=catalog)
        for name, (acl, owner, catalog) in _ACLS.items()
        if name != "pg_parameter_acl" or version >= 15
    ]
    schemas = [_owned(f"{schema}::int8", catalog) for catalog, schema in _SCHEMAS.items()]
    published = "puballtables"
    if version >= 15:
        published += " OR EXISTS (SELECT FROM pg_publication_namespace WHERE pnpubid = o.oid)"
    if version >= 19:
        published += " OR puballsequences"
    superuser_objects = [_owned(_DESCRIPTION, "pg_publication", f"({published})")]
    if version >= 16:
        superuser_objects.append(_owned(_DESCRIPTION, "pg_subscription", "NOT subpasswordrequired"))
    queries: dict[str, Query] = {
        "dependencies": (_GROUPED, (oids,)),
        "acls": (_ACL_GROUPS.format(acls="UNION ALL".join([*acls, _ACLS_OF_COLUMNS])), (oids,)),
        "default_acls": (_DEFAULT_ACLS, (oids,)),
        "policies": (_POLICIES, (oids, oids)),
        "sessions": (_SESSIONS, (oids,)),
        "closed_databases": (_CLOSED_DATABASES, ()),
        "schemas": (_DEPENDENCIES + "UNION ALL".join(schemas), (oids,)),
        "superuser_objects": (_DEPENDENCIES + "UNION ALL".join(superuser_objects), (oids,)),
        "wrappers": (_WRAPPERS, (oids,)),
        "reassign_locks": (_REASSIGN_LOCKS, (oids,)),
        "code": (code_query(_DEPENDENCIES, version), (oids,)),
    }
    if version >= 19:
        queries["server_subscriptions"] = (_SERVER_SUBSCRIPTIONS, (oids,))
    if destroyed:
        queries["dependents"] = (_DEPENDENTS, (destroyed,))
    rows = defaultdict(list, zip(queries, fetch(connection, list(queries.values()))))
    acl = Acls()
    return RoleDependencies(
        dependencies=tuple(
            Dependency(role, deptype, catalog, database, count, _tuples(objects), _labels(labels))
            for role, deptype, catalog, database, count, objects, labels in rows["dependencies"]
        ),
        acls=tuple(
            AclGroup(catalog, owner, _limit(acl(entries), set(oids)), _tuples(objects))
            for catalog, owner, entries, objects in rows["acls"]
        ),
        default_acls={
            oid: DefaultAclKey(owner, schema, DEFAULT_ACL_KINDS.get(letter, letter))
            for oid, owner, schema, letter in rows["default_acls"]
        },
        policies=_by_role((role, label) for role, _owner, label, exclusive in rows["policies"] if exclusive),
        policy_owners=_by_role((role, (owner, label)) for role, owner, label, _exclusive in rows["policies"]),
        sessions={role: count for role, count, _labels in rows["sessions"]},
        session_labels={role: tuple(labels) for role, _count, labels in rows["sessions"]},
        closed_databases=frozenset(name for (name,) in rows["closed_databases"]),
        schemas=_by_role(rows["schemas"]),
        superuser_objects=_by_role(rows["superuser_objects"]),
        wrappers=tuple(Wrapper(role, name, acl(entries)) for role, name, entries in rows["wrappers"]),
        server_subscriptions=tuple(
            ServerSubscription(role, name, server, frozenset(mapped))
            for role, name, server, mapped in rows["server_subscriptions"]
        ),
        dependents={role: (count, _labels(labels)) for role, _locks, count, labels in rows["dependents"]},
        reassign_locks=dict(rows["reassign_locks"]),
        drop_locks={role: locks for role, locks, _count, _labels in rows["dependents"]},
        code=code_of(rows["code"]),
    )


def _limit(acl: Acl, roles: Set[int]) -> Acl:
    """Return the entries that these roles have or granted."""
    return Acl({entry: option for entry, option in acl.entries.items() if roles & {entry.grantee, entry.grantor}})


def _tuples(items: Sequence[Sequence[Any]] | None) -> tuple[Any, ...]:
    return tuple(sorted(map(tuple, items or ())))


def _labels(labels: Sequence[str | None] | None) -> tuple[str, ...]:
    """Return descriptions, also of objects that another session has just dropped."""
    return tuple(label or "an object" for label in labels or ())


def _by_role(rows: Iterable[Sequence[Any]]) -> dict[int, tuple[Any, ...]]:
    groups: dict[int, list[Any]] = defaultdict(list)
    for role, value in rows:
        groups[role].append(value)
    return {role: tuple(values) for role, values in groups.items()}
