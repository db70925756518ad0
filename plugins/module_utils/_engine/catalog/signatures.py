# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Look up the routines and argument types that the signatures in a manifest name."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from ..common.driver import Connection
from ..db.queries import Query, fetch

_ROUTINE_TYPES = """
SELECT p.oid::int8, p.pronamespace::int8, p.proname, p.proargtypes::oid[]::int8[]
FROM pg_proc AS p
WHERE p.pronamespace = ANY(%s::oid[]) AND p.proname = ANY(%s)
"""

# PostgreSQL refuses to look up a type in a schema on which the login lacks USAGE. Such a type is looked up by name in
# pg_type instead, so that a reviewer finds the same types as the admin login.
_TYPE_OIDS = """
SELECT t.position,
       CASE WHEN h.oid IS NOT NULL
            THEN (SELECT CASE WHEN t.name ~ '[]]$' THEN y.typarray ELSE y.oid END::int8 FROM pg_type AS y
                  WHERE y.typnamespace = h.oid AND y.typname = p.parts[2]::name)
            WHEN t.schema IS NULL
                 OR (SELECT has_schema_privilege(n.oid, 'USAGE') FROM pg_namespace AS n WHERE n.nspname = t.schema)
            THEN to_regtype(t.name)::oid::int8 END
FROM unnest(%s::text[], %s::text[]) WITH ORDINALITY AS t(name, schema, position)
CROSS JOIN LATERAL (SELECT CASE WHEN strpos(t.name, '.') > 0 THEN parse_ident(t.name, false) END AS parts) AS p
LEFT JOIN pg_namespace AS h ON cardinality(p.parts) = 2 AND h.nspname = p.parts[1]::name
     AND NOT has_schema_privilege(h.oid, 'USAGE')
"""


class RoutineSignature(NamedTuple):
    """A routine, with the OIDs of its schema and of its input argument types."""

    oid: int
    schema: int
    name: str
    argument_types: tuple[int, ...]


def read_routine_types(
    connection: Connection, schemas: Sequence[int], names: Sequence[str], types: Mapping[str, str | None]
) -> tuple[list[RoutineSignature], Mapping[str, int | None]]:
    """Look up routines and type names, in one round trip.

    Args:
        connection: A connection with an open transaction.
        schemas: The OIDs of the schemas to search for routines.
        names: The routine names.
        types: The type names to resolve, each with the schema on which the lookup needs USAGE, or None.

    Returns:
        The matching routines, and the OID for each type name, which is None if the type was not found.

    Raises:
        psycopg.Error: A type name is syntactically invalid. The transaction remains usable.
    """
    type_names = sorted(types)
    type_schemas = [types[name] for name in type_names]
    queries: list[Query] = [(_ROUTINE_TYPES, (list(schemas), list(names))), (_TYPE_OIDS, (type_names, type_schemas))]
    routine_rows, type_rows = fetch(connection, queries, recover=True)

    routines = []
    for oid, schema, name, argument_types in routine_rows:
        routines.append(RoutineSignature(oid, schema, name, tuple(argument_types)))
    type_oids = {}
    for position, oid in type_rows:
        type_oids[type_names[position - 1]] = oid
    return routines, type_oids
