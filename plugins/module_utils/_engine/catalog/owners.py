# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the objects that do not belong to the declared owner of their schema.

No query opens a relation, so locks on tables do not delay them.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence, Set
from typing import Any, NamedTuple

from ..common.driver import Connection
from ..common.grouping import group_by
from ..common.owned_kinds import OWNED_KINDS
from ..db.queries import Query, fetch
from ..model.dependencies import OwnedCode
from ..model.inheritance import TIMESCALEDB_SCHEMA
from ..model.snapshot import Caller, Object, StrayObjects
from .owner_code import compose_code_query, decode_code


class ExpectedOwner(NamedTuple):
    """The declared owner of a schema.

    Attributes:
        schema: The schema's OID.
        owner: The role's OID, or 0 if it does not exist yet.
        alias: The OID of another role whose objects count as the owner's, or 0.
        enforced: Whether the run can transfer the objects of other roles.
    """

    schema: int
    owner: int
    alias: int
    enforced: bool


class _Catalog(NamedTuple):
    """The SQL expressions that describe the objects of one catalog, whose alias is ``o``."""

    kind: str
    name: str
    schema: str
    owner: str
    arguments: str = "NULL::text"
    overloaded: str = "false"
    condition: str = "true"


_OWNED_BY_COLUMN = (
    "d.classid = 'pg_class'::regclass AND d.refclassid = 'pg_class'::regclass AND d.deptype IN ('a', 'i')"
)

_ACCESS_METHOD = "(SELECT amname::text FROM pg_am AS a WHERE a.oid = o.{})"

_CATALOGS = {
    "pg_class": _Catalog(
        "CASE relkind WHEN 'v' THEN 'view' WHEN 'm' THEN 'materialized_view' WHEN 'S' THEN 'sequence' ELSE 'table' END",
        "relname",
        "relnamespace",
        "relowner",
        condition=f"""relkind IN ('r', 'p', 'f', 'v', 'm', 'S')
        AND (relkind <> 'S' OR NOT EXISTS (SELECT FROM pg_depend AS d WHERE d.objid = o.oid AND {_OWNED_BY_COLUMN}))""",
    ),
    # The constructors of a range type are internal to it, and belong to the bootstrap superuser.
    "pg_proc": _Catalog(
        "'function'",
        "proname",
        "pronamespace",
        "proowner",
        arguments="oidvectortypes(proargtypes)",
        overloaded="""EXISTS (SELECT FROM pg_proc AS p
            WHERE p.proname = o.proname AND p.pronamespace = o.pronamespace AND p.oid <> o.oid)""",
        condition="""NOT EXISTS (SELECT FROM pg_depend AS d
            WHERE d.classid = 'pg_proc'::regclass AND d.objid = o.oid AND d.deptype = 'i')""",
    ),
    # Array types and the row types of relations follow another object. So does a multirange type in PostgreSQL 17 and
    # later (AlterTypeOwnerInternal in typecmds.c). Before that, it is not even a member of its range type's extension.
    "pg_type": _Catalog(
        "'type'",
        "typname",
        "typnamespace",
        "typowner",
        condition="""(typelem = 0 OR typsubscript <> 'array_subscript_handler'::regproc)
        AND (typrelid = 0 OR typrelid IN (SELECT oid FROM pg_class WHERE relkind = 'c'))
        AND (typtype <> 'm' OR current_setting('server_version_num')::int4 < 170000 AND NOT EXISTS (
            SELECT FROM pg_range JOIN pg_depend AS d ON d.classid = 'pg_type'::regclass AND d.objid = rngtypid
            WHERE rngmultitypid = o.oid AND d.deptype = 'e'))""",
    ),
    "pg_statistic_ext": _Catalog("'statistics_object'", "stxname", "stxnamespace", "stxowner"),
    "pg_collation": _Catalog("'collation'", "collname", "collnamespace", "collowner"),
    "pg_conversion": _Catalog("'conversion'", "conname", "connamespace", "conowner"),
    "pg_operator": _Catalog(
        "'operator'",
        "oprname",
        "oprnamespace",
        "oprowner",
        "coalesce(format_type(nullif(oprleft, 0), NULL), 'NONE') || ', ' || format_type(oprright, NULL)",
    ),
    "pg_opclass": _Catalog(
        "'operator_class'", "opcname", "opcnamespace", "opcowner", _ACCESS_METHOD.format("opcmethod")
    ),
    "pg_opfamily": _Catalog(
        "'operator_family'", "opfname", "opfnamespace", "opfowner", _ACCESS_METHOD.format("opfmethod")
    ),
    "pg_ts_config": _Catalog("'text_search_configuration'", "cfgname", "cfgnamespace", "cfgowner"),
    "pg_ts_dict": _Catalog("'text_search_dictionary'", "dictname", "dictnamespace", "dictowner"),
}

_BRANCH = """
    SELECT '{catalog}'::regclass AS classid, o.oid, e.nsp, o.{owner} AS owner, e.enforced, {kind} AS kind,
           o.{name} AS name, {arguments} AS arguments, {overloaded} AS overloaded
    FROM {catalog} AS o
    JOIN expected AS e ON e.nsp = o.{schema} AND o.{owner} NOT IN (e.owner, e.alias)
    WHERE {condition}
      AND NOT EXISTS (SELECT FROM pg_depend AS x
                      WHERE x.classid = '{catalog}'::regclass AND x.objid = o.oid AND x.deptype = 'e')
"""

_BRANCHES = "UNION ALL".join(_BRANCH.format(catalog=name, **parts._asdict()) for name, parts in _CATALOGS.items())

_FOLLOWING_SEQUENCE = "following sequence"
_AGGREGATE = "continuous aggregate"
_ROW_SECURITY = "row security"

# Changing the owner locks a table with its indexes, its TOAST table and the TOAST index (ATExecChangeOwner in
# tablecmds.c). Any other object takes at most one lock.
_STRAY_OBJECTS = f"""
WITH expected AS (
    SELECT * FROM unnest(%s::oid[], %s::oid[], %s::oid[], %s::bool[]) AS e(nsp, owner, alias, enforced)
), stray AS ({_BRANCHES}), relations AS (
    SELECT s.*, c.reltoastrelid, c.relrowsecurity AND NOT c.relforcerowsecurity AS bypassed
    FROM stray AS s JOIN pg_class AS c ON c.oid = s.oid
    WHERE s.enforced AND s.classid = 'pg_class'::regclass
), items AS (
    SELECT nsp, owner, kind, json_build_array(oid::int8, name, arguments, overloaded) AS item, enforced::int4 AS locks
    FROM stray
    UNION ALL
    SELECT nsp, owner, '{_FOLLOWING_SEQUENCE}', json_build_array(c.oid::int8, c.relname), 1
    FROM relations AS r
    JOIN pg_depend AS d ON d.refobjid = r.oid AND {_OWNED_BY_COLUMN}
    JOIN pg_class AS c ON c.oid = d.objid AND c.relkind = 'S'
    UNION ALL
    SELECT nsp, owner, '{_AGGREGATE}', json_build_array(oid::int8, name), 0
    FROM relations AS r
    WHERE kind = 'view' AND EXISTS (
        SELECT FROM pg_rewrite AS w
        JOIN pg_depend AS d ON d.classid = 'pg_rewrite'::regclass AND d.objid = w.oid
        JOIN pg_class AS c ON d.refclassid = 'pg_class'::regclass AND c.oid = d.refobjid
        JOIN pg_namespace AS n ON n.oid = c.relnamespace
        WHERE w.ev_class = r.oid AND n.nspname = '{TIMESCALEDB_SCHEMA}'
          AND starts_with(c.relname, '_materialized_hypertable_'))
    UNION ALL
    SELECT nsp, owner, '{_ROW_SECURITY}', CASE WHEN bypassed THEN json_build_array(oid::int8, name) END,
           (SELECT count(*) FROM pg_index WHERE indrelid = r.oid) + CASE WHEN reltoastrelid = 0 THEN 0 ELSE 2 END
    FROM relations AS r
)
SELECT nsp::int8, (SELECT quote_ident(nspname) FROM pg_namespace AS n WHERE n.oid = nsp), owner::int8, kind,
       coalesce(json_agg(item) FILTER (WHERE item IS NOT NULL), '[]'), sum(locks)::int8
FROM items
GROUP BY nsp, owner, kind
"""

_LISTED_OBJECTS = """
WITH RECURSIVE owned AS (
    SELECT role, catalog::regclass AS classid, objid
    FROM unnest(%s::oid[], %s::text[], %s::oid[]) AS o(role, catalog, objid)
)"""

# A function that a table calls runs as the roles that write to the table, and as its owner during maintenance.
_CALLERS = """
SELECT DISTINCT p.pronamespace::int8, p.proowner::int8, p.oid::regprocedure::text,
       coalesce('event trigger ' || quote_ident(e.evtname), c.oid::regclass::text), c.oid::int8,
       coalesce(e.evtowner, c.relowner)::int8
FROM pg_proc AS p
JOIN pg_depend AS d ON d.refclassid = 'pg_proc'::regclass AND d.refobjid = p.oid AND d.deptype = 'n'
LEFT JOIN pg_event_trigger AS e ON d.classid = 'pg_event_trigger'::regclass AND e.oid = d.objid
LEFT JOIN pg_class AS c ON c.relkind <> 'v' AND c.oid = CASE d.classid
    WHEN 'pg_class'::regclass THEN coalesce((SELECT indrelid FROM pg_index WHERE indexrelid = d.objid), d.objid)
    WHEN 'pg_attrdef'::regclass THEN (SELECT adrelid FROM pg_attrdef WHERE oid = d.objid)
    WHEN 'pg_constraint'::regclass THEN (SELECT conrelid FROM pg_constraint WHERE oid = d.objid)
    WHEN 'pg_policy'::regclass THEN (SELECT polrelid FROM pg_policy WHERE oid = d.objid)
    WHEN 'pg_rewrite'::regclass THEN (SELECT ev_class FROM pg_rewrite WHERE oid = d.objid)
    WHEN 'pg_statistic_ext'::regclass THEN (SELECT stxrelid FROM pg_statistic_ext WHERE oid = d.objid)
    WHEN 'pg_trigger'::regclass THEN (SELECT tgrelid FROM pg_trigger WHERE oid = d.objid)
END
WHERE p.oid IN (SELECT unnest(%s::oid[])) AND (e.oid IS NOT NULL OR c.oid IS NOT NULL)
"""


class _Row(NamedTuple):
    """The columns of ``_STRAY_OBJECTS``."""

    schema: int
    quoted_schema: str
    owner: int
    kind: str
    items: Sequence[Sequence[Any]]
    locks: int


def read_stray_objects(
    connection: Connection, expected: Sequence[ExpectedOwner], superusers: Set[int]
) -> tuple[StrayObjects, ...]:
    """Return the objects that do not have the expected owner, by schema and owner.

    This takes one round trip, and up to two more if objects can be transferred.

    Args:
        connection: A connection with an open transaction.
        expected: The schemas to examine, of which there must be at least one.
        superusers: The OIDs of all superusers.
    """
    (results,) = fetch(connection, [(_STRAY_OBJECTS, [list(column) for column in zip(*expected)])])
    rows = [_Row(*row) for row in results]
    by_schema_and_owner = group_by(rows, lambda row: (row.schema, row.owner))
    found = [_decode_objects(by_schema_and_owner[key]) for key in sorted(by_schema_and_owner)]

    enforced = {item.schema for item in expected if item.enforced}
    transferable = [stray for stray in found if stray.schema in enforced]
    code = _read_code(connection, transferable, superusers)
    callers = _read_callers(connection, transferable)
    quoted_names = {row.schema: row.quoted_schema for row in rows}
    strays = []
    for stray in found:
        its_code = tuple(code[stray.owner, quoted_names[stray.schema]])
        strays.append(stray._replace(code=its_code, callers=tuple(callers[stray.schema, stray.owner])))
    return tuple(strays)


def _decode_objects(rows: Sequence[_Row]) -> StrayObjects:
    by_kind = {}
    for row in rows:
        # Sorting by name keeps the plan independent of the order in which a restore created the objects.
        objects = [Object(*item) for item in row.items]
        by_kind[row.kind] = tuple(sorted(objects, key=lambda item: item.label))
    return StrayObjects(
        schema=rows[0].schema,
        owner=rows[0].owner,
        objects={kind: by_kind[kind] for kind in OWNED_KINDS if kind in by_kind},
        sequences=by_kind.get(_FOLLOWING_SEQUENCE, ()),
        aggregates=by_kind.get(_AGGREGATE, ()),
        row_security=by_kind.get(_ROW_SECURITY, ()),
        locks=sum(row.locks for row in rows),
    )


def _read_callers(connection: Connection, strays: Iterable[StrayObjects]) -> Mapping[tuple[int, int], list[Caller]]:
    """Return the callers of the functions among the objects by schema and owner. Other keys map to an empty list."""
    functions: list[int] = []
    for stray in strays:
        functions += [item.oid for item in stray.objects.get("function", ())]
    callers: dict[tuple[int, int], list[Caller]] = defaultdict(list)
    if functions:
        (rows,) = fetch(connection, [(_CALLERS, (functions,))])
        for schema, owner, *values in rows:
            callers[schema, owner].append(Caller(*values))
    return callers


def _read_code(
    connection: Connection, strays: Iterable[StrayObjects], superusers: Set[int]
) -> Mapping[tuple[int, str | None], list[OwnedCode]]:
    """Return the code among the objects by owner and quoted schema name. Other keys map to an empty list."""
    query = compose_code_query(_LISTED_OBJECTS, connection.info.server_version // 10000)
    queries: list[Query] = []
    # The query distrusts the functions of every owner in its list, so superusers get a list of their own.
    for part in group_by(strays, lambda stray: stray.owner in superusers).values():
        rows = []
        for stray in part:
            for kind, objects in stray.objects.items():
                rows += [(stray.owner, OWNED_KINDS[kind].catalog, item.oid) for item in objects]
        queries.append((query, [list(column) for column in zip(*rows)]))

    code: dict[tuple[int, str | None], list[OwnedCode]] = defaultdict(list)
    if queries:
        for result in fetch(connection, queries):
            for group in decode_code(result):
                code[group.role, group.schema].append(group)
    return code
