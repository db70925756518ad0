# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the code that PostgreSQL runs with the privileges of its owner.

When such code is reassigned, its users gain indirect access to the new owner's privileges. The query takes 3 s for
10,000 functions, 5,000 views and 5,000 tables with triggers.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any

from ..common.driver import Connection
from ..db.queries import fetch
from ..model.dependencies import OwnedCode

# The foreign key actions that write to the referencing table: CASCADE, SET NULL and SET DEFAULT.
_WRITES = "('c', 'n', 'd')"

# The events that foreign key actions cause on a table, as bits of pg_trigger.tgtype: 8 for DELETE, 16 for UPDATE.
_EVENTS = f"""
    SELECT coalesce(bit_or(CASE WHEN confdeltype = 'c' THEN 8 WHEN confdeltype IN {_WRITES} THEN 16 ELSE 0 END
                           | CASE WHEN confupdtype IN {_WRITES} THEN 16 ELSE 0 END), 0) AS events
    FROM pg_constraint
    WHERE conrelid = c.oid AND contype = 'f'
"""

_INVOKER = """EXISTS (
    SELECT FROM pg_options_to_table(c.reloptions) WHERE option_name = 'security_invoker' AND option_value::bool
)"""

# Whether roles other than the owner can refresh a materialized view.
_MAINTAINED = """EXISTS (
    SELECT FROM aclexplode(c.relacl) AS e WHERE e.privilege_type = 'MAINTAIN' AND e.grantee <> c.relowner
)"""

# Whether a built-in function can run a query or has another side effect, as query_to_xml() and lo_export() do.
_POWERFUL = """((p.provolatile = 'v' OR p.proparallel <> 's')
    AND p.proname NOT IN ('clock_timestamp', 'gen_random_uuid', 'nextval', 'random', 'uuidv4', 'uuidv7'))"""

# The following run with their owner's privileges: SECURITY DEFINER routines, the access of views and rules to other
# relations, functions that PostgreSQL calls implicitly as a table's owner, and subscriptions. Functions that only the
# owner's own statements call are reported under the name of their table.
#
# This query must not call a function that opens a relation, such as pg_relation_is_updatable(), because a lock on that
# relation would block every run. It uses index lookups for each object, because joining the owned objects with the
# called ones could be quadratic.
#
# - Firing a trigger, calling an aggregate and analyzing a range type do not require EXECUTE on the underlying function.
# - The relations behind a view are taken from its parse tree, because pg_depend omits system catalogs. An alias can
#   produce a false match. Nested views with the same owner are followed. A foreign table is accessed with the owner's
#   user mapping, and a superuser's mapping needs no password.
# - A foreign key action writes to the referencing table as its owner, which fires triggers (tgtype: 4 INSERT, 8 DELETE,
#   16 UPDATE) and rules, checks domains and evaluates partition keys. Keys are compared as the owner of either table,
#   which can call a cast. A logical replication worker fires the triggers that are enabled for replicas. TRIGGER on
#   such a table is therefore enough to inject code, and so is REFERENCES on any table for a login that can create
#   tables.
# - pg_depend omits built-in functions, so they are taken from the parse trees of all but immutable expressions.
# - Autovacuum evaluates index expressions, extended statistics and the difference functions of range types. So does an
#   index that the owner of a partitioned table creates. A function's owner can replace it, and a domain's owner can add
#   a check constraint.
# - A subscription that runs as its owner fires the triggers of all tables that it writes to.
_CODE = f"""{{owned}}, relations AS MATERIALIZED (
    SELECT role, c.* FROM owned JOIN pg_class AS c ON c.oid = objid WHERE classid = 'pg_class'::regclass
), uses AS MATERIALIZED (
    SELECT role, c.oid, substring(part FROM '^[0-9]+ ')::oid AS used, w.ev_type <> '1' AS rule
    FROM relations AS c
    JOIN pg_rewrite AS w ON w.ev_class = c.oid
    CROSS JOIN unnest((string_to_array(w.ev_action::text, ':relid '))[2:]) AS part
    WHERE c.relhasrules AND NOT {_INVOKER}
), exposed AS (
    SELECT u.role, u.oid, privilege
    FROM uses AS u
    JOIN pg_class AS t ON t.oid = u.used
    CROSS JOIN unnest(ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE', 'MAINTAIN']) AS privilege
    WHERE u.rule OR t.relkind = 'f' OR NOT has_table_privilege(u.role, t.oid, 'SELECT')
       OR t.relrowsecurity AND (t.relforcerowsecurity OR NOT pg_has_role(u.role, t.relowner, 'USAGE'))
       OR CASE WHEN privilege IN ('INSERT', 'UPDATE', 'DELETE')
               THEN NOT has_table_privilege(u.role, t.oid, privilege) END
    UNION
    SELECT u.role, u.oid, l.privilege
    FROM exposed AS l
    JOIN uses AS u ON u.role = l.role AND u.used = l.oid
), code AS (
    SELECT role, CASE WHEN p.prosecdef THEN 'function' ELSE '' END AS kind, p.pronamespace AS nsp,
           ARRAY['EXECUTE'] AS opens, p.oid, p.oid::regprocedure::text AS name,
           (p.prosecdef, p.proconfig, p.probin, p.prosrc, p.prosqlbody)::text AS body,
           CASE WHEN p.prosecdef THEN ARRAY(
               SELECT json_build_array(e.grantee::int8, e.privilege_type, e.grantor::int8)::text
               FROM aclexplode(coalesce(p.proacl, acldefault('f', p.proowner))) AS e
               UNION
               SELECT json_build_array(0, 'EXECUTE', 0)::text
               FROM pg_depend AS d
               LEFT JOIN pg_proc AS a ON d.classid = 'pg_proc'::regclass AND a.oid = d.objid
               WHERE d.refclassid = 'pg_proc'::regclass AND d.refobjid = p.oid
                 AND (d.classid IN ('pg_trigger'::regclass, 'pg_type'::regclass) OR a.prokind = 'a')
               ORDER BY 1
           ) END AS users
    FROM owned
    JOIN pg_proc AS p ON p.oid = objid
    WHERE classid = 'pg_proc'::regclass
    UNION ALL
    SELECT c.role, CASE c.relkind WHEN 'v' THEN 'view' WHEN 'm' THEN 'materialized view' ELSE 'rules of table' END,
           c.relnamespace, coalesce(b.opens, '{{}}'), c.oid, c.oid::regclass::text, r.rules,
           CASE WHEN c.relkind <> 'm' OR {_MAINTAINED} THEN ARRAY(
               SELECT json_build_array(e.grantee::int8, e.privilege_type, e.grantor::int8)::text
               FROM aclexplode(c.relacl) AS e
               UNION
               SELECT json_build_array(e.grantee::int8, 'column ' || e.privilege_type, e.grantor::int8)::text
               FROM pg_attribute AS a CROSS JOIN aclexplode(a.attacl) AS e
               WHERE a.attrelid = c.oid
               UNION
               SELECT json_build_array(0, 'DELETE', 0)::text
               FROM pg_constraint
               WHERE conrelid = c.oid AND contype = 'f' AND (confdeltype IN {_WRITES} OR confupdtype IN {_WRITES})
               ORDER BY 1
           ) END
    FROM relations AS c
    CROSS JOIN LATERAL (
        SELECT string_agg((w.ev_type, w.ev_enabled, w.ev_qual, w.ev_action)::text, '' ORDER BY w.oid) AS rules
        FROM pg_rewrite AS w WHERE w.ev_class = c.oid
    ) AS r
    LEFT JOIN (
        SELECT role, oid, array_agg(privilege ORDER BY privilege) AS opens FROM exposed GROUP BY role, oid
    ) AS b ON b.role = c.role AND b.oid = c.oid
    WHERE c.relhasrules AND r.rules IS NOT NULL AND NOT {_INVOKER}
    UNION ALL
    SELECT DISTINCT role, f.kind, c.relnamespace, ARRAY['EXECUTE'], f.oid, f.name, f.body,
           ARRAY[json_build_array(CASE WHEN f.owner IN (SELECT role FROM owned) THEN 0 ELSE f.owner::int8 END,
                                  'EXECUTE', 0)::text]
    FROM relations AS c
    CROSS JOIN LATERAL ({_EVENTS}) AS k
    CROSS JOIN LATERAL (SELECT EXISTS (SELECT FROM pg_subscription_rel WHERE srrelid = c.oid) AS replicated) AS s
    CROSS JOIN LATERAL (
        SELECT d.classid, d.oid
        FROM (
            SELECT 'pg_class'::regclass AS classid, indexrelid AS oid, NULL::pg_node_tree AS tree
            FROM pg_index WHERE indrelid = c.oid
            UNION ALL SELECT 'pg_statistic_ext'::regclass, oid, NULL FROM pg_statistic_ext WHERE stxrelid = c.oid
            UNION ALL SELECT 'pg_class'::regclass, c.oid, NULL WHERE c.relkind = 'p' AND (events <> 0 OR replicated)
            UNION ALL
            SELECT 'pg_trigger'::regclass, oid, tgqual FROM pg_trigger
            WHERE tgrelid = c.oid AND NOT tgisinternal
              -- an update can move a row to another partition
              AND (tgtype & CASE WHEN c.relispartition AND events & 16 <> 0 THEN 28 ELSE events END <> 0
                   AND tgenabled <> 'D' OR replicated AND tgenabled IN ('R', 'A'))
            UNION ALL
            SELECT 'pg_constraint'::regclass, oid, conbin FROM pg_constraint
            WHERE conrelid = c.oid AND contype = 'c' AND (events & 16 <> 0 OR replicated)
            UNION ALL
            SELECT 'pg_attrdef'::regclass, f.oid, f.adbin
            FROM pg_attrdef AS f
            JOIN pg_attribute AS a ON a.attrelid = f.adrelid AND a.attnum = f.adnum
            WHERE f.adrelid = c.oid
              AND (replicated OR events & 16 <> 0 AND a.attgenerated <> ''
                   OR EXISTS (SELECT FROM pg_constraint
                              WHERE conrelid = c.oid AND contype = 'f' AND f.adnum = ANY(conkey)
                                AND 'd' IN (confdeltype, confupdtype)))
            UNION ALL
            SELECT 'pg_rewrite'::regclass, oid, ev_action FROM pg_rewrite
            WHERE ev_class = c.oid AND c.relkind = 'm' AND {_MAINTAINED}
        ) AS part
        CROSS JOIN LATERAL (
            SELECT refclassid AS classid, refobjid AS oid FROM pg_depend
            WHERE classid = part.classid AND objid = part.oid AND objsubid = 0 AND deptype = 'n'
            UNION ALL
            SELECT 'pg_proc'::regclass, found[1]::oid FROM regexp_matches(tree::text, 'funcid ([0-9]+) ', 'g') AS found
        ) AS d
        UNION ALL
        SELECT 'pg_type'::regclass, a.atttypid
        FROM pg_constraint AS f
        JOIN pg_attribute AS a ON a.attrelid = c.oid AND a.attnum = ANY(f.conkey)
        WHERE f.conrelid = c.oid AND f.contype = 'f' AND events & 16 <> 0
        UNION ALL
        SELECT 'pg_proc'::regclass, r.rngsubdiff
        FROM pg_range AS r
        JOIN pg_attribute AS a ON a.attrelid = c.oid AND a.attnum > 0
        JOIN pg_type AS t ON t.oid = a.atttypid
        WHERE r.rngsubdiff >= 16384
          AND (r.rngtypid IN (t.oid, t.typbasetype) OR r.rngmultitypid IN (t.oid, t.typbasetype))
        UNION ALL
        SELECT 'pg_proc'::regclass, s.castfunc
        FROM (SELECT DISTINCT objid FROM pg_depend
              WHERE refclassid = 'pg_class'::regclass AND refobjid = c.oid AND classid = 'pg_constraint'::regclass) AS n
        JOIN pg_constraint AS f ON f.oid = n.objid AND f.contype = 'f'
        JOIN pg_attribute AS a ON a.attrelid = f.conrelid AND a.attnum = ANY(f.conkey)
                               OR a.attrelid = f.confrelid AND a.attnum = ANY(f.confkey)
        JOIN pg_cast AS s ON a.atttypid IN (s.castsource, s.casttarget)
        WHERE a.atttypid >= 16384 AND s.castfunc >= 16384 AND s.castcontext <> 'e'
    ) AS d
    CROSS JOIN LATERAL (
        SELECT 'automatically called function' AS kind, p.oid, p.proowner AS owner,
               p.oid::regprocedure::text AS name,
               (p.prosecdef, p.proconfig, p.probin, p.prosrc, p.prosqlbody)::text AS body
        FROM pg_proc AS p
        WHERE p.oid = CASE d.classid WHEN 'pg_proc'::regclass THEN d.oid
                                     WHEN 'pg_operator'::regclass
                                     THEN (SELECT oprcode FROM pg_operator AS o WHERE o.oid = d.oid) END
          AND (p.oid >= 16384 OR {_POWERFUL})
        UNION ALL
        SELECT 'automatically checked domain', t.oid, t.typowner, t.oid::regtype::text,
               (SELECT string_agg(conbin::text, '' ORDER BY oid) FROM pg_constraint WHERE contypid = t.oid)
        FROM pg_type AS t
        WHERE d.classid = 'pg_type'::regclass AND t.oid = d.oid AND t.typtype = 'd' AND t.oid >= 16384
    ) AS f
    WHERE c.relkind IN ('r', 'p', 'm')
    UNION ALL
    SELECT role, 'table', c.relnamespace, ARRAY['TRIGGER', 'REFERENCES'], c.oid, c.oid::regclass::text, '', u.users
    FROM relations AS c
    CROSS JOIN LATERAL ({_EVENTS}) AS k
    CROSS JOIN LATERAL (
        SELECT array_agg(DISTINCT json_build_array(e.grantee::int8, e.privilege_type, e.grantor::int8)::text) AS users
        FROM (SELECT c.relacl AS acl
              UNION ALL SELECT attacl FROM pg_attribute WHERE attrelid = c.oid AND attacl IS NOT NULL) AS a
        CROSS JOIN aclexplode(a.acl) AS e
        WHERE e.grantee <> c.relowner
          AND (e.privilege_type = 'REFERENCES' OR e.privilege_type = 'TRIGGER' AND events <> 0)
    ) AS u
    WHERE c.relkind IN ('r', 'p') AND u.users IS NOT NULL
    UNION ALL
    SELECT role, 'partition', c.relnamespace, ARRAY['INDEX'], c.oid, c.oid::regclass::text, '',
           ARRAY[json_build_array(p.relowner::int8, 'INDEX', 0)::text]
    FROM relations AS c
    JOIN pg_inherits AS i ON i.inhrelid = c.oid
    JOIN pg_class AS p ON p.oid = i.inhparent
         AND (p.relowner <> role OR p.oid NOT IN (SELECT oid FROM relations))
    WHERE c.relispartition AND c.relkind IN ('r', 'p')
    UNION ALL
    SELECT role, 'functions called by table', c.relnamespace, '{{}}', c.oid, c.oid::regclass::text, f.body, NULL
    FROM relations AS c
    CROSS JOIN LATERAL (
        SELECT string_agg((d.classid, d.objid, p.oid, p.prosrc)::text, '' ORDER BY d.classid, d.objid, p.oid) AS body
        FROM (
            SELECT 'pg_trigger'::regclass AS classid, oid FROM pg_trigger WHERE tgrelid = c.oid AND NOT tgisinternal
            UNION ALL SELECT 'pg_attrdef'::regclass, oid FROM pg_attrdef WHERE adrelid = c.oid
            UNION ALL SELECT 'pg_policy'::regclass, oid FROM pg_policy WHERE polrelid = c.oid
            UNION ALL SELECT 'pg_constraint'::regclass, oid FROM pg_constraint WHERE conrelid = c.oid
            UNION ALL SELECT 'pg_class'::regclass, indexrelid FROM pg_index WHERE indrelid = c.oid
            UNION ALL SELECT 'pg_statistic_ext'::regclass, oid FROM pg_statistic_ext WHERE stxrelid = c.oid
        ) AS part
        JOIN pg_depend AS d ON d.classid = part.classid AND d.objid = part.oid AND d.deptype = 'n'
        LEFT JOIN pg_operator AS o ON d.refclassid = 'pg_operator'::regclass AND o.oid = d.refobjid
        JOIN pg_proc AS p ON p.oid = coalesce(o.oprcode, d.refobjid)
        WHERE d.refclassid IN ('pg_proc'::regclass, 'pg_operator'::regclass)
          AND NOT EXISTS (SELECT FROM pg_depend AS e
                          WHERE e.classid = d.refclassid AND e.objid = d.refobjid AND e.deptype = 'e')
    ) AS f
    WHERE c.relkind IN ('r', 'p', 'f', 'm') AND f.body IS NOT NULL
    UNION ALL
    SELECT role, 'subscription', NULL, ARRAY['EXECUTE'], s.oid, quote_ident(s.subname), '',
           CASE WHEN s.subrunasowner THEN ARRAY(
               SELECT DISTINCT json_build_array(c.relowner::int8, 'EXECUTE', 0)::text
               FROM pg_subscription_rel JOIN pg_class AS c ON c.oid = srrelid
               WHERE srsubid = s.oid AND c.relowner <> role
               ORDER BY 1
           ) END
    FROM owned
    JOIN pg_subscription AS s ON s.oid = objid
    WHERE classid = 'pg_subscription'::regclass
)
SELECT role::int8, kind, quote_ident(nspname), opens,
       CASE WHEN users IS NOT NULL THEN (SELECT coalesce(json_agg(u::json), '[]') FROM unnest(users) AS u) END,
       json_agg(json_build_array(c.oid::int8, name,
                                 encode(sha256(convert_to(body, getdatabaseencoding())), 'hex')))
FROM code AS c
LEFT JOIN pg_namespace AS n ON n.oid = nsp
GROUP BY role, kind, nspname, opens, users
"""

# The objects whose catalog row this transaction has updated, by changing their owner or their privileges. This
# requires that no savepoint is open while the plan runs, because a subtransaction has an ID of its own.
_CHANGED = """
WITH RECURSIVE new_owners AS (
    SELECT oid FROM pg_roles WHERE rolname = ANY(%s)
), owned AS (
    SELECT proowner AS role, 'pg_proc'::regclass AS classid, oid AS objid
    FROM pg_proc WHERE proowner IN (SELECT oid FROM new_owners) AND xmin = pg_current_xact_id()::xid
    UNION ALL
    SELECT relowner, 'pg_class'::regclass, oid
    FROM pg_class WHERE relowner IN (SELECT oid FROM new_owners) AND xmin = pg_current_xact_id()::xid
)"""

# The same for some schemas, except for the listed objects.
_CHANGED_IN_SCHEMAS = """
WITH RECURSIVE changed AS (
    SELECT proowner AS role, 'pg_proc'::regclass AS classid, oid AS objid, pronamespace AS nsp
    FROM pg_proc WHERE xmin = pg_current_xact_id()::xid
    UNION ALL
    SELECT relowner, 'pg_class'::regclass, oid, relnamespace FROM pg_class WHERE xmin = pg_current_xact_id()::xid
), owned AS (
    SELECT role, classid, objid FROM changed JOIN pg_namespace AS n ON n.oid = nsp AND n.nspowner = role
    WHERE n.nspname IN (SELECT unnest(%s::name[])) AND objid NOT IN (SELECT unnest(%s::oid[]))
)"""


def compose_code_query(owned: str, version: int) -> str:
    """Compose the query that finds such code among a set of objects. ``decode_code`` converts its rows.

    Args:
        owned: A WITH RECURSIVE clause that defines ``owned(role, classid, objid)``.
        version: The server's major version.
    """
    query = _CODE.replace("{owned}", owned)
    if version < 16:
        # Subscriptions always run as their owner.
        query = query.replace("s.subrunasowner", "true")
    return query


def read_reassigned_code(connection: Connection, new_owners: Iterable[str]) -> tuple[OwnedCode, ...]:
    """Return the code of these roles whose owner or privileges the current transaction has changed."""
    version = connection.info.server_version // 10000
    (rows,) = fetch(connection, [(compose_code_query(_CHANGED, version), (sorted(new_owners),))])
    return decode_code(rows)


def read_transferred_code(
    connection: Connection, schemas: Iterable[str], excluded: Iterable[int]
) -> tuple[OwnedCode, ...]:
    """Return the code in these schemas that belongs to the schema's owner and that this transaction has changed.

    Args:
        connection: The connection that has run the plan.
        schemas: The names of the schemas.
        excluded: The OIDs of the objects to omit.
    """
    query = compose_code_query(_CHANGED_IN_SCHEMAS, connection.info.server_version // 10000)
    (rows,) = fetch(connection, [(query, (sorted(schemas), sorted(excluded)))])
    return decode_code(rows)


def decode_code(rows: Iterable[Sequence[Any]]) -> tuple[OwnedCode, ...]:
    """Convert the rows of the query from ``compose_code_query``."""
    groups = []
    for role, kind, schema, privileges, entries, objects in rows:
        users = None
        if entries is not None:
            users = frozenset(map(tuple, entries))
        sorted_objects = tuple(sorted(map(tuple, objects)))
        groups.append(OwnedCode(role, kind, schema, frozenset(privileges), users, sorted_objects))
    return tuple(groups)
