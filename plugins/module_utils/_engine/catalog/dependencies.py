# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the objects that depend on roles which a run may drop.

All queries start from index scans of pg_shdepend. A role that owns 10,000 tables, or has a privilege on each, takes
0.2 s, and 500 roles without dependencies take 0.04 s. For 10,000 tables with keys, following the effects of DROP OWNED
through pg_depend takes 0.7 s, and counting the indexes that REASSIGN OWNED locks takes 0.2 s.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence, Set
from typing import Any

from ..common.driver import Connection
from ..common.findings import MAX_LISTED_NAMES
from ..common.privileges import DEFAULT_ACL_KINDS
from ..db.queries import EXPLODED, AclDecoder, Query, fetch
from ..model.acl import Acl
from ..model.changes import DropOwned
from ..model.dependencies import (
    AclGroup,
    DefaultAclKey,
    Dependency,
    DependentObject,
    OpenSession,
    RestrictedView,
    RoleDependencies,
    ServerSubscription,
    Wrapper,
    group_by_role,
)
from ..model.quoting import to_text
from .databases import IS_INVALID
from .rules import MENTIONS, SECURITY_INVOKER

#: For each catalog that pg_shdepend refers to: the ACL column, the owner column, and the catalog that has them.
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

#: The schema column of each catalog whose objects require the new owner to have CREATE on the schema, unless a
#: superuser runs REASSIGN OWNED (AlterObjectOwner_internal in alter.c). Relations and types are exempt.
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

# Only shared objects and those in the connected database are visible. A subscription is a shared object, but in
# PostgreSQL 19 and later, REASSIGN OWNED changes its owner only when run in the subscription's database.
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

_GROUPED = f"""{_DEPENDENCIES}, labeled AS MATERIALIZED (
    SELECT *, CASE WHEN visible THEN pg_describe_object(classid, objid, objsubid) END COLLATE "C" AS label
    FROM dependencies
)
SELECT role::int8, deptype, classid::regclass::text, datname, count(*),
       json_agg(json_build_array(objid::int8, objsubid) ORDER BY label, objid) FILTER (WHERE visible),
       array_agg(label ORDER BY label, objid) FILTER (WHERE visible)
FROM labeled
LEFT JOIN pg_database AS d ON d.oid = dbid
GROUP BY role, deptype, classid, datname
ORDER BY 1, 4 NULLS FIRST, 2, 3
"""

# Identical ACLs are expanded only once. aclitem has no sort order, so the grouping must use hashing, which rules out
# ordered aggregates.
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

# The last column is true if the policy applies to no other roles.
_POLICIES = f"""{_DEPENDENCIES}
SELECT role::int8, relowner::int8, quote_ident(polname) || ' on ' || polrelid::regclass, p.polroles <@ %s::oid[]
FROM dependencies
JOIN pg_policy AS p ON p.oid = objid
JOIN pg_class AS c ON c.oid = polrelid
WHERE visible AND deptype = 'r' AND classid = 'pg_policy'::regclass
ORDER BY 1, 3
"""

_DROP_CHECK = """
SELECT 1 / (count(*) = 0)::int4 FROM pg_shdepend
WHERE refclassid = 'pg_authid'::regclass AND refobjid = {role}::oid AND deptype IN ('o', 'r')
  AND dbid = (SELECT oid FROM pg_database WHERE datname = current_database())
  AND classid <> 'pg_default_acl'::regclass AND objid <> ALL('{{{known}}}'::oid[])
"""

_DESCRIPTION = "pg_describe_object(classid, objid, 0)"

# A dependency on a database itself, such as CONNECT, has no dbid.
_DATABASES_USING = f"""
SELECT datname FROM pg_database
WHERE NOT {IS_INVALID} AND oid IN (
    SELECT CASE WHEN classid = 'pg_database'::regclass THEN objid ELSE dbid END FROM pg_shdepend
    WHERE refclassid = 'pg_authid'::regclass AND refobjid = ANY(%s::oid[])
)
ORDER BY 1
"""


def _select_owned(columns: str, catalog: str, condition: str = "true", join: str = "") -> str:
    """Compose a query for the objects in one catalog that the roles own. The catalog has the alias ``o``."""
    return f"""
SELECT DISTINCT role::int8, {columns}
FROM owned JOIN {catalog} AS o ON o.oid = objid {join}
WHERE classid = '{catalog}'::regclass AND {condition}
"""


_WRAPPERS = _DEPENDENCIES + _select_owned(
    "fdwname, " + EXPLODED.format(acl="coalesce(w.fdwacl, acldefault('F', w.fdwowner))"),
    "pg_foreign_server",
    join="JOIN pg_foreign_data_wrapper AS w ON w.oid = srvfdw",
)

# Without a user mapping for its owner or PUBLIC a subscription cannot connect (GetUserMapping in foreign.c).
_SERVER_SUBSCRIPTIONS = _DEPENDENCIES + _select_owned(
    "quote_ident(subname), srvname, ARRAY(SELECT umuser::int8 FROM pg_user_mappings AS m WHERE m.srvid = f.oid)",
    "pg_subscription",
    join="JOIN pg_foreign_server AS f ON f.oid = subserver",
)

# No other owner can show more of a source than one that reads all its rows. A foreign table's rows depend on the
# owner's user mapping. REFRESH runs as the owner, and so do the views and functions that it calls.
_RESTRICTED_VIEWS = f"""{_DEPENDENCIES}, affected AS (
    SELECT r.oid FROM owned JOIN pg_rewrite AS r ON r.ev_class = objid WHERE classid = 'pg_class'::regclass
    UNION
    SELECT d.objid FROM owned JOIN pg_depend AS d ON d.refclassid = owned.classid AND d.refobjid = owned.objid
    WHERE owned.classid = 'pg_class'::regclass AND d.classid = 'pg_rewrite'::regclass
), views AS (
    SELECT r.oid, c.oid AS view, c.relkind, c.relowner
    FROM affected JOIN pg_rewrite AS r USING (oid) JOIN pg_class AS c ON c.oid = r.ev_class
    WHERE r.ev_type = '1' AND NOT {SECURITY_INVOKER}
)
SELECT view::regclass::text, r.relowner::int8, s.relowner::int8
FROM views AS r
JOIN pg_depend AS d ON {MENTIONS} AND d.refobjid <> view
JOIN pg_class AS s ON s.oid = d.refobjid AND s.relkind IN ('r', 'p', 'v', 'm', 'f')
JOIN pg_roles AS o ON o.oid = r.relowner
WHERE s.relkind = 'f' OR (s.relkind = 'v' AND r.relkind = 'm')
   OR NOT CASE d.refobjsubid WHEN 0 THEN has_table_privilege(o.oid, s.oid, 'SELECT')
               ELSE has_column_privilege(o.oid, s.oid, d.refobjsubid::int2, 'SELECT') END
   OR (s.relrowsecurity AND NOT (o.rolsuper OR o.rolbypassrls)
       AND (s.relforcerowsecurity OR NOT pg_has_role(o.oid, s.relowner, 'USAGE')))
UNION
SELECT view::regclass::text, relowner::int8, 0
FROM views AS r
JOIN pg_depend AS d ON d.classid = 'pg_rewrite'::regclass AND d.objid = r.oid AND d.refclassid = 'pg_proc'::regclass
WHERE relkind = 'm'
"""

# Changing the owner locks a table with its indexes, its TOAST table and the TOAST index (ATExecChangeOwner in
# tablecmds.c), and a composite type with its relation. Other objects are not locked.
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
SELECT usesysid::int8, count(*),
       (array_agg(json_build_array(pid, datname, application_name) ORDER BY pid))[:{MAX_LISTED_NAMES}]
FROM pg_stat_activity
WHERE usesysid = ANY(%s::oid[]) AND pid <> pg_backend_pid()
GROUP BY usesysid
"""

_CLOSED_DATABASES = f"SELECT datname FROM pg_database WHERE NOT datallowconn OR {IS_INVALID}"

# The objects that make DROP OWNED without CASCADE fail: those that depend on a dropped object, and extensions that
# contain one. Automatic and internal dependencies (deptype other than n) are followed, and an internal object is
# reported as the object it belongs to (findDependentObjects and reportDependentObjects in dependency.c). Partitions
# that another role owns would be dropped with their table, so they are reported too, with a NULL objsubid.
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
           SELECT json_build_array(
               label, depends_on,
               (SELECT pg_get_userbyid(relowner) FROM pg_class WHERE oid = objid AND objsubid IS NULL)
           )
           FROM dependents AS d, pg_describe_object(classid, objid, coalesce(objsubid, 0)) AS label,
                pg_describe_object(onclass, onobj, 0) AS depends_on
           WHERE d.role = g.role
           ORDER BY label COLLATE "C", depends_on COLLATE "C" LIMIT {MAX_LISTED_NAMES}
       )
FROM destroyed AS g
GROUP BY role
"""


def read_role_dependencies(
    connection: Connection, roles: Iterable[int], destroyed: Iterable[int] = ()
) -> RoleDependencies:
    """Return the objects, privileges and sessions that depend on some roles, in one round trip.

    Args:
        connection: A connection with an open transaction.
        roles: The OIDs of the roles.
        destroyed: The roles whose objects will be dropped rather than reassigned. Indirect dependencies are read only
            for these.
    """
    oids = sorted(roles)
    version = connection.info.server_version // 10000
    queries = _compose_queries(oids, sorted(destroyed), version)
    rows = defaultdict(list, zip(queries, fetch(connection, list(queries.values()))))

    exclusive_policies = []
    policy_owners = []
    for role, table_owner, label, is_exclusive in rows["policies"]:
        policy_owners.append((role, (table_owner, label)))
        if is_exclusive:
            exclusive_policies.append((role, label))

    session_counts = {}
    first_sessions = {}
    for role, count, sessions in rows["sessions"]:
        session_counts[role] = count
        first_sessions[role] = tuple(OpenSession(*row) for row in sessions)

    dependents = {}
    drop_locks = {}
    for role, lock_count, dependent_count, first_dependents in rows["dependents"]:
        dependents[role] = (dependent_count, tuple(DependentObject(*row) for row in first_dependents))
        drop_locks[role] = lock_count

    decode_acl = AclDecoder()
    wrappers = []
    for role, name, acl in rows["wrappers"]:
        wrappers.append(Wrapper(role, name, decode_acl(acl)))
    subscriptions = []
    for role, name, server, mapped_roles in rows["server_subscriptions"]:
        subscriptions.append(ServerSubscription(role, name, server, frozenset(mapped_roles)))

    return RoleDependencies(
        dependencies=_decode_dependencies(rows["dependencies"]),
        acls=_decode_acl_groups(rows["acls"], set(oids)),
        default_acls=_decode_default_acls(rows["default_acls"]),
        policies=_group_by_role(exclusive_policies),
        policy_owners=_group_by_role(policy_owners),
        sessions=session_counts,
        first_sessions=first_sessions,
        closed_databases=frozenset(name for (name,) in rows["closed_databases"]),
        schemas=_group_by_role(rows["schemas"]),
        superuser_objects=_group_by_role(rows["superuser_objects"]),
        wrappers=tuple(wrappers),
        server_subscriptions=tuple(subscriptions),
        restricted_views=tuple(sorted(RestrictedView(*row) for row in rows["restricted_views"])),
        dependents=dependents,
        reassign_locks=dict(rows["reassign_locks"]),
        drop_locks=drop_locks,
    )


def _compose_queries(roles: list[int], destroyed: list[int], version: int) -> dict[str, Query]:
    queries: dict[str, Query] = {
        "dependencies": (_GROUPED, (roles,)),
        "acls": (_compose_acl_query(), (roles,)),
        "default_acls": (_DEFAULT_ACLS, (roles,)),
        "policies": (_POLICIES, (roles, roles)),
        "sessions": (_SESSIONS, (roles,)),
        "closed_databases": (_CLOSED_DATABASES, ()),
        "schemas": (_compose_schema_query(), (roles,)),
        "superuser_objects": (_compose_superuser_objects_query(version), (roles,)),
        "wrappers": (_WRAPPERS, (roles,)),
        "restricted_views": (_RESTRICTED_VIEWS, (roles,)),
        "reassign_locks": (_REASSIGN_LOCKS, (roles,)),
    }
    if version >= 19:
        queries["server_subscriptions"] = (_SERVER_SUBSCRIPTIONS, (roles,))
    if destroyed:
        queries["dependents"] = (_DEPENDENTS, (destroyed,))
    return queries


def _compose_acl_query() -> str:
    branches = []
    for name, (acl, owner, catalog) in _ACLS.items():
        branches.append(_ACLS_OF_OBJECTS.format(name=name, acl=acl, owner=owner, catalog=catalog))
    branches.append(_ACLS_OF_COLUMNS)
    return _ACL_GROUPS.format(acls="UNION ALL".join(branches))


def _compose_schema_query() -> str:
    branches = []
    for catalog, schema_column in _SCHEMAS.items():
        branches.append(_select_owned(f"{schema_column}::int8", catalog))
    return _DEPENDENCIES + "UNION ALL".join(branches)


def _compose_superuser_objects_query(version: int) -> str:
    """Compose the query for the publications and subscriptions that only a superuser can reassign."""
    publishes_all = "puballtables OR EXISTS (SELECT FROM pg_publication_namespace WHERE pnpubid = o.oid)"
    if version >= 19:
        publishes_all += " OR puballsequences"
    branches = [_select_owned(_DESCRIPTION, "pg_publication", f"({publishes_all})")]
    if version >= 16:
        branches.append(_select_owned(_DESCRIPTION, "pg_subscription", "NOT subpasswordrequired"))
    return _DEPENDENCIES + "UNION ALL".join(branches)


def _decode_dependencies(rows: Iterable[Sequence[Any]]) -> tuple[Dependency, ...]:
    dependencies = []
    for role, deptype, catalog, database, count, objects, labels in rows:
        addresses = tuple((oid, column) for oid, column in objects or ())
        dependencies.append(Dependency(role, deptype, catalog, database, count, addresses, _decode_labels(labels)))
    return tuple(dependencies)


def _decode_acl_groups(rows: Iterable[Sequence[Any]], roles: Set[int]) -> tuple[AclGroup, ...]:
    """Decode ACLs, keeping only the entries in which one of the roles is the grantee or the grantor."""
    decode_acl = AclDecoder()
    groups = []
    for catalog, owner, acl, objects in rows:
        entries = {}
        for entry, grantable in decode_acl(acl).entries.items():
            if entry.grantee in roles or entry.grantor in roles:
                entries[entry] = grantable
        groups.append(AclGroup(catalog, owner, Acl(entries), _sort_rows(objects)))
    return tuple(groups)


def _decode_default_acls(rows: Iterable[Sequence[Any]]) -> dict[int, DefaultAclKey]:
    keys = {}
    for oid, owner, schema, type_code in rows:
        keys[oid] = DefaultAclKey(owner, schema, DEFAULT_ACL_KINDS.get(type_code, type_code))
    return keys


def _sort_rows(rows: Sequence[Sequence[Any]] | None) -> tuple[Any, ...]:
    return tuple(sorted(map(tuple, rows or ())))


def _decode_labels(labels: Sequence[str | None] | None) -> tuple[str, ...]:
    """Return the results of pg_describe_object(), with an empty string for an object that was dropped concurrently."""
    return tuple(label or "" for label in labels or ())


def _group_by_role(rows: Iterable[Sequence[Any]]) -> dict[int, tuple[Any, ...]]:
    groups: dict[int, list[Any]] = defaultdict(list)
    for role, value in rows:
        groups[role].append(value)
    return {role: tuple(values) for role, values in groups.items()}


def compose_drop_checks(drops: Iterable[DropOwned], dependencies: RoleDependencies) -> dict[str, str]:
    """Return the ``checks`` for ``run_plan`` with which DROP OWNED drops only what is in ``dependencies``."""
    by_role = group_by_role(dependencies.dependencies)
    checks = {}
    for drop in drops:
        known = ",".join(str(oid) for dependency in by_role[drop.role.oid] for oid, _column in dependency.objects)
        for statement in drop.to_sql():
            checks[to_text(statement)] = _DROP_CHECK.format(role=drop.role.oid, known=known)
    return checks


def read_databases_using(connection: Connection, roles: Collection[int]) -> list[str]:
    """Return the valid databases in or on which any of these roles has privileges or objects.

    ``pg_shdepend`` does not record those of predefined roles and of the bootstrap superuser.
    """
    (rows,) = fetch(connection, [(_DATABASES_USING, (sorted(roles),))])
    return [name for (name,) in rows]
