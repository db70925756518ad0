# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Have the server resolve the routines, columns and serial sequences that grant entries refer to."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence, Set

from ...catalog.columns import query_relations_by_column, query_serial_sequences
from ...catalog.signatures import read_routine_types
from ...common.driver import Connection, psycopg
from ...common.failure import as_failure
from ...common.findings import Finding
from ...common.privileges import ALL
from ...common.signatures import list_argument_types, split_signature
from ...db.queries import Reader
from ...model.policy import GrantEntry, Policy
from ...model.snapshot import Snapshot
from ...planner.diff.privileges.bound_entries import Lookups
from ...planner.diff.privileges.name_resolution import qualify_type


def query_columns(policy: Policy, snapshot: Snapshot) -> Reader[Mapping[str, frozenset[int]]]:
    """Return the OIDs of the relations that have each column."""
    columns: set[str] = set()
    schemas = set()
    for entry in policy.grants:
        if entry.columns:
            columns.update(entry.columns)
            schemas.add(entry.schema)
    return query_relations_by_column(find_schema_oids(snapshot, schemas), sorted(columns))


def add_columns(
    columns: Mapping[str, frozenset[int]], all_columns: Mapping[int, Sequence[str]]
) -> Mapping[str, frozenset[int]]:
    """Return the result of ``query_columns``, with all columns of further relations."""
    relations = defaultdict(set, {name: set(oids) for name, oids in columns.items()})
    for oid, names in all_columns.items():
        for name in names:
            relations[name].add(oid)
    return {name: frozenset(oids) for name, oids in relations.items()}


def query_serials(policy: Policy, snapshot: Snapshot) -> Reader[Mapping[int, tuple[int, ...]]]:
    """Return the sequences in the column defaults of the tables on which INSERT may be granted."""
    schemas = set()
    for entry in policy.grants:
        grants_insert = entry.present and "table" in entry.kinds and entry.privileges & {"INSERT", ALL}
        if grants_insert and not entry.without_implied:
            schemas.add(entry.schema)
    return query_serial_sequences(find_schema_oids(snapshot, schemas))


def find_schema_oids(snapshot: Snapshot, names: Set[str | None]) -> list[int]:
    """Return the sorted OIDs of the named schemas that exist."""
    return sorted(schema.oid for schema in snapshot.schemas.values() if schema.name in names)


def look_up_routines(connection: Connection, policy: Policy, snapshot: Snapshot) -> Lookups:
    """Resolve the routines that entries name with their argument types, in at most one round trip.

    Raises:
        Failure: The server cannot parse an argument type of a routine.
    """
    names: set[str] = set()
    schemas: set[str | None] = set()
    signatures = []
    # Each type name, with the schema to try if it is unqualified: a type may be in the routine's own schema.
    types: dict[str, str | None] = {}
    for entry in policy.grants:
        signature = str(entry.name)
        if entry.kind != "function" or not entry.schema or not signature.endswith(")"):
            continue
        signatures.append(signature)
        schemas.add(entry.schema)
        names.update(name for name, _arguments in split_signature(signature))
        for type_name in list_argument_types([signature]):
            types.setdefault(qualify_type(type_name, entry.schema) or type_name, entry.schema)
    if not signatures:
        return Lookups()
    types.update(dict.fromkeys(list_argument_types(signatures)))

    try:
        routines, type_oids = read_routine_types(connection, find_schema_oids(snapshot, schemas), sorted(names), types)
    except psycopg.Error as error:
        if error.sqlstate is None or connection.closed:
            raise
        raise as_failure(_find_invalid_types(connection, policy, error)) from None
    argument_types = {oid: arguments for oid, _schema, _name, arguments in routines}
    return Lookups(argument_types, type_oids)


def _find_invalid_types(connection: Connection, policy: Policy, error: psycopg.Error) -> list[Finding]:
    """Find the entries that caused an error in the combined query, by trying each argument type separately."""
    problems = []
    for entry in policy.grants:
        if entry.kind == "function":
            problem = _check_argument_types(connection, entry)
            if problem is not None:
                problems.append(problem)
    return problems or [Finding(message=str(error.diag.message_primary), code="object_missing")]


def _check_argument_types(connection: Connection, entry: GrantEntry) -> Finding | None:
    routine = f"{entry.schema}.{entry.name}"
    for type_name in list_argument_types([str(entry.name)]):
        try:
            read_routine_types(connection, [], [], {type_name: None})
        except psycopg.Error as error:
            return Finding(
                path=f"{entry.source}.object.name",
                role=entry.role,
                object=routine,
                message=f"invalid argument type {type_name} in {routine}: {error.diag.message_primary}",
                hint="Write types as in SQL, with double quotes around mixed case and special characters.",
                code="object_missing",
            )
    return None
