# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read everything that the policy is compared with."""

from __future__ import annotations

from collections.abc import Mapping, Sequence, Set
from dataclasses import replace
from typing import NamedTuple

from ..catalog.cluster import read_cluster, read_settings
from ..catalog.dependencies import read_role_dependencies
from ..catalog.objects import (
    read_objects,
    read_relations_by_column,
    read_routine_types,
    read_schemaless_objects,
    read_serial_sequences,
)
from ..catalog.uninspected import read_uninspected
from ..common.driver import Connection, psycopg
from ..common.failure import Failure, as_failure
from ..common.privileges import ALL, KINDS, NAMED_KINDS
from ..common.problems import Problem
from ..common.signatures import list_argument_types, split_signature
from ..model.desired_state import DesiredState
from ..model.options import RunOptions
from ..model.policy import Policy
from ..model.snapshot import Snapshot
from ..planner.diff.privileges.bound_entries import Lookups, qualify_type
from ..planner.diff.roles.attributes import find_declared_roles
from ..planner.diff.roles.retirements import candidates
from ..planner.diff.roles.settings import list_needed_settings
from ..planner.diff.scope import Scope, fill_schema_patterns, scope_of


class Inspected(NamedTuple):
    """The state of the database, what the run manages in it, the policy with the schemas that its patterns match, and
    the server's answers about the rules' names.
    """

    state: Snapshot
    scope: Scope
    policy: DesiredState
    lookups: Lookups


def read_roles(connection: Connection, policy: Policy, options: RunOptions) -> Snapshot:
    """Return a state without objects, with the databases and password verifiers that the policy needs."""
    verifiers_of = sorted(policy.roles) if options.passwords.update == "on_drift" else []
    state = read_cluster(connection, _list_databases(policy), verifiers_of)
    check_cluster(state.server.system_identifier, options.expected_system_identifier)
    return state


def _list_databases(policy: Policy) -> set[str]:
    names = {rule.name for rule in policy.grants if rule.kind == "database" and rule.name is not None}
    return names | {entry.name for entry in policy.databases}


def inspect(connection: Connection, policy: Policy, options: RunOptions) -> Inspected:
    """Read the roles and objects for a policy that involves neither expiries nor directory users. Raises Failure."""
    state = read_roles(connection, policy, options)
    return inspect_objects(connection, fill_schema_patterns(policy, state), state, options)


def inspect_objects(connection: Connection, policy: DesiredState, state: Snapshot, options: RunOptions) -> Inspected:
    """Add the objects that a resolved policy concerns to the state from ``read_roles``. Raises Failure.

    This takes one round trip. Rules on objects outside schemas, on routines, on columns and with INSERT take one more
    each, and so do settings and roles that are to be dropped.
    """
    databases = _list_databases(policy)
    if not databases <= {database.name for database in state.databases.values()}:
        state = replace(state, databases=read_cluster(connection, databases).databases)
    scope = scope_of(policy, state.server.database)
    inspected = [schema.oid for schema in state.schemas.values() if schema.name in scope.inspected]
    groups, default_acls, triggers = read_objects(connection, inspected)
    named, untrusted = read_schemaless_objects(connection, _names_outside_schemas(policy, state.server.version))
    settings = list_needed_settings(policy, state)
    state = replace(
        state,
        groups=groups,
        named=named,
        default_acls=default_acls,
        triggers=triggers,
        settings=read_settings(connection, settings) if settings else {},
    )
    leaving = candidates(policy, state) if options.policy_options.mode == "authoritative" else {}
    if leaving:
        destroyed = [state.role_oid(entry.name) for entry in policy.retirements.values() if entry.destroys]
        belongings = read_role_dependencies(connection, leaving, [oid for oid in destroyed if oid is not None])
        state = replace(state, role_dependencies=belongings)

    lookups = _look_up_routines(connection, policy, state)
    lookups = replace(
        lookups,
        columns=_look_up_columns(connection, policy, state),
        untrusted=untrusted,
        serials=_look_up_serials(connection, policy, state),
    )
    return Inspected(state, scope, policy, lookups)


def add_uninspected(connection: Connection, inspected: Inspected) -> Inspected:
    """Add the other objects on which declared roles have privileges, so that the plan reports those privileges."""
    state = inspected.state
    roles = find_declared_roles(inspected.policy, state)
    uninspected = read_uninspected(connection, state, roles, inspected.scope.inspected)
    return inspected._replace(state=replace(state, uninspected=uninspected))


def check_cluster(identifier: str, expected: str | None) -> None:
    """Raise Failure unless the cluster has the expected system identifier."""
    if expected is None or expected == identifier:
        return
    found = identifier or "one that may not be asked for its identifier"
    message = f"This is the cluster {found}, not {expected}"
    raise Failure("wrong_cluster", message, problems=[Problem(path="expected_system_identifier", message=message)])


def _names_outside_schemas(policy: Policy, version: int) -> Mapping[str, Sequence[str]]:
    """Return the names in rules on objects outside schemas, by kind. Schemas and databases are read anyway."""
    names: dict[str, set[str]] = {}
    for rule in policy.grants:
        if rule.kind in NAMED_KINDS and rule.name is not None and KINDS[rule.kind].since <= version:
            names.setdefault(rule.kind, set()).add(rule.name)
    return {kind: sorted(of_kind) for kind, of_kind in names.items()}


def _look_up_columns(connection: Connection, policy: Policy, state: Snapshot) -> Mapping[str, frozenset[int]]:
    """Return which relations have the columns that rules name."""
    names = {column for rule in policy.grants for column in rule.columns}
    if not names:
        return {}
    schemas = _find_schemas(state, {rule.schema for rule in policy.grants if rule.columns})
    return read_relations_by_column(connection, schemas, sorted(names))


def _look_up_serials(connection: Connection, policy: Policy, state: Snapshot) -> Mapping[int, tuple[int, ...]]:
    """Return the sequences that defaults of the tables use that a role may insert into."""
    schemas = {
        rule.schema
        for rule in policy.grants
        if rule.present and not rule.without_implied and "table" in rule.kinds and rule.privileges & {"INSERT", ALL}
    }
    return read_serial_sequences(connection, _find_schemas(state, schemas)) if schemas else {}


def _find_schemas(state: Snapshot, names: Set[str | None]) -> list[int]:
    """Return the OIDs of the schemas with these names that exist."""
    return sorted(schema.oid for schema in state.schemas.values() if schema.name in names)


def _look_up_routines(connection: Connection, policy: Policy, state: Snapshot) -> Lookups:
    """Ask the server about the routines that rules name with their input types."""
    signatures = [
        (str(rule.name), rule.schema)
        for rule in policy.grants
        if rule.kind == "function" and rule.schema and str(rule.name).endswith(")")
    ]
    if not signatures:
        return Lookups()
    names = sorted({name for text, _schema in signatures for name, _arguments in split_signature(text)})
    # An unqualified name can mean a type in the routine's own schema.
    types: dict[str, str | None] = {}
    for signature, schema in signatures:
        for text in list_argument_types([signature]):
            types.setdefault(qualify_type(text, schema) or text, schema)
    types.update(dict.fromkeys(list_argument_types(text for text, _schema in signatures)))
    try:
        schemas = _find_schemas(state, {schema for _text, schema in signatures})
        routines, type_oids = read_routine_types(connection, schemas, names, types)
    except psycopg.Error as exc:
        if exc.sqlstate is None or connection.closed:
            raise
        raise as_failure(_find_unreadable_types(connection, policy, exc)) from None
    return Lookups({oid: arguments for oid, _schema, _name, arguments in routines}, type_oids)


def _find_unreadable_types(connection: Connection, policy: Policy, error: psycopg.Error) -> list[Problem]:
    """Ask for each argument type alone, and return a problem for each rule with one that the server cannot read."""
    problems: list[Problem] = []
    for rule in policy.grants:
        for text in list_argument_types([str(rule.name)]) if rule.kind == "function" else ():
            try:
                read_routine_types(connection, [], [], {text: None})
            except psycopg.Error as exc:
                problem = Problem(
                    path=f"{rule.source}.object.name",
                    role=rule.role,
                    object=f"{rule.schema}.{rule.name}",
                    message=f"the argument type {text} of {rule.schema}.{rule.name} cannot be read: "
                    f"{exc.diag.message_primary}",
                    hint="Types are written as in SQL: mixed case and special characters in double quotes.",
                    code="object_missing",
                )
                problems.append(problem)
                break
    return problems or [Problem(message=str(error.diag.message_primary), code="object_missing")]
