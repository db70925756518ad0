# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the links between objects that assertions follow: views, rules, triggers, foreign keys and inheritance.

Owners and ACLs come from the access model instead, because a plan can change them.
"""

from __future__ import annotations

from itertools import starmap

from ..common.driver import Connection
from ..db.queries import Query, query_rows, read_together
from ..model.object_links import (
    DATA_READERS,
    FILE_WRITERS,
    Cascade,
    ObjectLinks,
    RelationDependency,
    SystemGrant,
    TriggerCall,
)
from .rules import MENTIONS, query_rules

_DEFINERS = "SELECT oid::int8 FROM pg_proc WHERE prosecdef AND oid >= 16384"

# The users of an aggregate need no EXECUTE on its support functions.
_AGGREGATES = """
SELECT a.aggfnoid::oid::int8, p.oid::int8
FROM pg_aggregate AS a
JOIN pg_proc AS p
  ON p.oid IN (a.aggtransfn, a.aggfinalfn, a.aggcombinefn, a.aggmtransfn, a.aggminvtransfn, a.aggmfinalfn)
WHERE a.aggfnoid >= 16384 AND p.oid >= 16384
"""

_TRIGGERS = """
SELECT tgrelid::int8, tgfoid::int8, bit_or(CASE WHEN tgenabled = 'D' THEN 0 ELSE tgtype END)::int4
FROM pg_trigger
WHERE NOT tgisinternal
GROUP BY tgrelid, tgfoid
"""

#: The statements that fire a trigger, with their bits in pg_trigger.tgtype.
_TRIGGER_EVENTS = {"INSERT": 4, "UPDATE": 16, "DELETE": 8, "TRUNCATE": 32}

_EVENT_TRIGGERS = "SELECT DISTINCT evtfoid::int8 FROM pg_event_trigger WHERE evtenabled <> 'D'"

_CASCADES = """
SELECT DISTINCT confrelid::int8, e.event, conrelid::int8,
       CASE WHEN e.event = 'DELETE' AND e.action = 'c' THEN 'DELETE' ELSE 'UPDATE' END
FROM pg_constraint
CROSS JOIN LATERAL (VALUES ('DELETE', confdeltype), ('UPDATE', confupdtype)) AS e(event, action)
WHERE contype = 'f' AND e.action IN ('c', 'n', 'd')
"""

_INHERITANCE = "SELECT inhparent::int8, inhrelid::int8 FROM pg_inherits"

_MENTIONS = f"""
SELECT DISTINCT c.oid::int8, d.refobjid::int8
FROM pg_class AS c JOIN pg_rewrite AS r ON r.ev_class = c.oid JOIN pg_depend AS d ON {MENTIONS}
WHERE c.relkind = 'm' AND d.refobjid <> c.oid
"""

# The functions and types that a relation depends on, including through operators, domains, arrays and composite types.
# Extension members without an owner in pg_shdepend belong to the bootstrap superuser and are trusted.
_DEPENDENCIES = """
WITH RECURSIVE trusted AS MATERIALIZED (
    SELECT classid, objid FROM pg_depend WHERE deptype = 'e'
    EXCEPT
    SELECT classid, objid FROM pg_shdepend
    WHERE deptype = 'o' AND dbid = (SELECT oid FROM pg_database WHERE datname = current_database())
), edge(classid, objid, refclassid, refobjid) AS MATERIALIZED (
    SELECT classid, objid, refclassid, refobjid
    FROM pg_depend AS d
    WHERE refclassid IN ('pg_proc'::regclass, 'pg_type'::regclass, 'pg_operator'::regclass) AND refobjid >= 16384
      AND NOT EXISTS (SELECT FROM trusted AS t WHERE t.classid = d.refclassid AND t.objid = d.refobjid)
    UNION ALL
    SELECT 'pg_type'::regclass, contypid, 'pg_constraint'::regclass, oid FROM pg_constraint WHERE contypid >= 16384
    UNION ALL
    SELECT 'pg_type'::regclass, reltype, 'pg_class'::regclass, oid FROM pg_class WHERE reltype >= 16384
), part(relation, classid, objid) AS (
    SELECT oid, 'pg_class'::regclass, oid FROM pg_class WHERE relkind IN ('r', 'p', 'f', 'v', 'm')
    UNION ALL SELECT indrelid, 'pg_class'::regclass, indexrelid FROM pg_index
    UNION ALL SELECT tgrelid, 'pg_trigger'::regclass, oid FROM pg_trigger WHERE NOT tgisinternal
    UNION ALL SELECT conrelid, 'pg_constraint'::regclass, oid FROM pg_constraint
    UNION ALL SELECT adrelid, 'pg_attrdef'::regclass, oid FROM pg_attrdef
    UNION ALL SELECT polrelid, 'pg_policy'::regclass, oid FROM pg_policy
    UNION ALL SELECT ev_class, 'pg_rewrite'::regclass, oid FROM pg_rewrite
    UNION ALL SELECT stxrelid, 'pg_statistic_ext'::regclass, oid FROM pg_statistic_ext
), used(relation, classid, objid) AS (
    SELECT relation, refclassid, refobjid FROM part JOIN edge USING (classid, objid) WHERE relation >= 16384
    UNION
    SELECT relation, refclassid, refobjid FROM used JOIN edge USING (classid, objid)
)
SELECT relation::int8, CASE classid WHEN 'pg_proc'::regclass THEN 'function' ELSE 'type' END, objid::int8
FROM used
WHERE classid IN ('pg_proc'::regclass, 'pg_type'::regclass)
"""


_SYSTEM_GRANTS = """
SELECT DISTINCT o.name, o.arguments, e.privilege_type, e.grantee::int8
FROM (
    SELECT proname, oidvectortypes(proargtypes), pronamespace, proowner, proacl FROM pg_proc
    UNION ALL
    SELECT relname, NULL, relnamespace, relowner, relacl FROM pg_class
) AS o(name, arguments, schema, owner, acl)
CROSS JOIN aclexplode(o.acl) AS e
WHERE o.name = ANY(%s::name[]) AND o.schema = 'pg_catalog'::regnamespace
  AND e.grantee <> o.owner AND e.privilege_type IN ('SELECT', 'EXECUTE')
"""

# A foreign table cannot have row security, so it counts as secured.
_SECURED = "SELECT oid::int8, relforcerowsecurity OR relkind = 'f' FROM pg_class WHERE relrowsecurity OR relkind = 'f'"


def read_object_links(connection: Connection) -> ObjectLinks:
    """Read the links in one round trip. Rows are sorted, so that messages do not depend on a query plan."""
    queries: dict[str, Query] = {
        "definers": (_DEFINERS, ()),
        "aggregates": (_AGGREGATES, ()),
        "triggers": (_TRIGGERS, ()),
        "event_triggers": (_EVENT_TRIGGERS, ()),
        "cascades": (_CASCADES, ()),
        "inheritance": (_INHERITANCE, ()),
        "mentions": (_MENTIONS, ()),
        "dependencies": (_DEPENDENCIES, ()),
        "secured": (_SECURED, ()),
        "system_grants": (_SYSTEM_GRANTS, ([*DATA_READERS, *FILE_WRITERS],)),
    }
    results, rules = read_together(connection, query_rows(list(queries.values())), query_rules())
    rows = {name: sorted(result) for name, result in zip(queries, results)}
    return ObjectLinks(
        definers=frozenset(oid for (oid,) in rows["definers"]),
        aggregates=tuple(rows["aggregates"]),
        triggers=tuple(starmap(_decode_trigger, rows["triggers"])),
        event_triggers=frozenset(oid for (oid,) in rows["event_triggers"]),
        cascades=tuple(starmap(Cascade, rows["cascades"])),
        inheritance=tuple(rows["inheritance"]),
        rules=rules,
        mentions=tuple(rows["mentions"]),
        dependencies=tuple(starmap(RelationDependency, rows["dependencies"])),
        system_grants=tuple(starmap(SystemGrant, rows["system_grants"])),
        secured=dict(rows["secured"]),
    )


def _decode_trigger(relation: int, function: int, trigger_type: int) -> TriggerCall:
    events = tuple(event for event, bit in _TRIGGER_EVENTS.items() if trigger_type & bit)
    return TriggerCall(relation, function, events)
