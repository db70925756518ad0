# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the roles and objects that a desired state is compared with."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace

from ...catalog.built_in import add_initial_state
from ...catalog.cluster import check_cluster, query_settings, read_cluster
from ...catalog.columns import query_all_columns, query_generated_columns
from ...catalog.default_acls import query_default_acls
from ...catalog.dependencies import read_role_dependencies
from ...catalog.extensions import add_extension_schemas
from ...catalog.inheritance import query_inheritance
from ...catalog.objects import query_foreign_tables, query_has_user_objects, query_objects
from ...catalog.owners import ExpectedOwner, query_stray_objects, read_foreign_views, read_subscribed_tables
from ...catalog.row_sources import query_row_sources
from ...catalog.schemaless import query_schemaless_objects, query_schemaless_objects_with_acl
from ...catalog.triggers import query_triggers
from ...common.driver import Connection
from ...common.privileges import COVERS, NAMED_KINDS, SHARED_KINDS
from ...db.queries import read, read_together
from ...model.acl_lookup import merge_schemaless
from ...model.changes import Change, Plan
from ...model.desired_state import DesiredState
from ...model.memberships import DATABASE_OWNER
from ...model.not_read import NOT_READ
from ...model.options import EXPIRY_MODE, Options
from ...model.policy import PGROLES, DefaultPrivilegeEntry, GrantEntry, Policy
from ...model.records import Records
from ...model.row_sources import RowSources
from ...model.snapshot import Snapshot
from ...planner.diff.privileges.bound_entries import Lookups
from ...planner.diff.privileges.hidden_columns import list_closed_columns
from ...planner.diff.roles.retirements import find_retired_roles
from ...planner.diff.roles.settings import list_needed_settings
from ...planner.diff.schema_patterns import has_schema_patterns
from ...planner.diff.scope import Scope, compute_scope, extend_to_cluster
from .lookups import add_columns, find_schema_oids, look_up_routines, query_columns, query_serials


@dataclass(frozen=True)
class Inspection:
    """The planner's input, as read from the server.

    Attributes:
        snapshot: The cluster's roles, and the objects that the desired state concerns.
        desired: The policy, resolved for this database.
        scope: The schemas and objects that the desired state manages.
        lookups: How the server resolves the routines, columns and sequences in the grant entries.
        row_sources: The ways to the rows of tables, if the manifest could grant one around a restriction.
        records: The state store's records.
        assumed: The uncommitted grants and revokes that ``snapshot`` simulates.
        preceding: The cluster part of the task's plan, if ``snapshot`` is a prediction of the state after it.
        current: In that case, the snapshot before it.
    """

    snapshot: Snapshot
    desired: DesiredState
    scope: Scope
    lookups: Lookups
    row_sources: RowSources = field(default_factory=RowSources)
    records: Records = field(default_factory=Records)
    assumed: Sequence[Change] = ()
    preceding: Plan = field(default_factory=Plan)
    current: Snapshot | None = None


def read_roles(connection: Connection, policy: Policy, options: Options) -> Snapshot:
    """Return a snapshot with roles and schemas, and with the databases and password verifiers that a policy needs.

    Raises:
        Failure: The cluster does not have the expected system identifier.
    """
    verifier_roles = []
    if options.planning.passwords.update == "on_drift":
        verifier_roles = sorted(policy.roles)
    snapshot = read_cluster(connection, _list_databases(policy), verifier_roles)
    check_cluster(snapshot.server.system_identifier, options.guards.expected_system_identifier)
    if policy.complete:
        snapshot = add_initial_state(connection, snapshot)
    elif has_schema_patterns(policy):
        snapshot = add_extension_schemas(connection, snapshot)
    return snapshot


def inspect_objects(connection: Connection, desired: DesiredState, snapshot: Snapshot, options: Options) -> Inspection:
    """Add the objects that a desired state concerns to a snapshot from ``read_roles``.

    For most manifests, this takes one round trip.

    Raises:
        Failure: The server cannot parse an argument type of a routine.
    """
    wanted_databases = _list_databases(desired)
    known_databases = {database.name for database in snapshot.databases.values()}
    if not wanted_databases <= known_databases:
        databases = read_cluster(connection, wanted_databases).databases
        snapshot = replace(snapshot, databases={**databases, **snapshot.databases})

    if desired.all_assertions and snapshot.extension_schemas is NOT_READ:
        snapshot = add_extension_schemas(connection, snapshot)

    scope = compute_scope(desired, snapshot.server.database)
    if desired.complete:
        desired, scope = extend_to_cluster(desired, scope, snapshot)
    schemas = find_schema_oids(snapshot, scope.inspected)
    expected_owners = _list_expected_owners(desired, snapshot)
    has_objects, with_acl, (all_columns, table_names), generated, row_sources, foreign_tables, *results = read_together(
        connection,
        query_has_user_objects(needed=desired.database_owner is not None),
        query_schemaless_objects_with_acl(needed=scope.complete),
        query_all_columns(list_closed_columns(desired)),
        query_generated_columns(list_closed_columns(desired)),
        query_row_sources(needed=_needs_row_sources(desired, options), restricts=_restricts_tables(desired)),
        query_foreign_tables(needed=PGROLES in desired.formats.values()),
        query_inheritance(),
        query_objects(schemas),
        query_default_acls(),
        query_triggers(schemas),
        query_schemaless_objects(_list_schemaless_names(desired)),
        query_settings(list_needed_settings(desired, snapshot), snapshot.server),
        query_stray_objects(expected_owners),
        query_columns(desired, snapshot),
        query_serials(desired, snapshot),
    )
    inheritance, groups, default_acls, triggers, (named, untrusted), settings, strays, columns, serials = results
    if has_objects is False or options.creations:
        desired = _await_first_migration(desired)
    inspected = inheritance.add_child_schemas(scope.inspected)
    child_schemas = find_schema_oids(snapshot, inspected - scope.inspected)
    child_groups, child_triggers = read_together(
        connection, query_objects(child_schemas), query_triggers(child_schemas)
    )
    snapshot = replace(
        snapshot,
        inheritance=inheritance,
        groups=groups + child_groups,
        named=merge_schemaless(named, with_acl),
        default_acls=default_acls,
        triggers=triggers + child_triggers,
        settings=settings,
        stray_objects=strays,
    )

    enforced = {expected.schema for expected in expected_owners if expected.enforced}
    if any(stray.schema in enforced for stray in strays):
        snapshot = replace(
            snapshot, subscribed_tables=read_subscribed_tables(connection), foreign_views=read_foreign_views(connection)
        )
    if options.planning.policy.mode == "authoritative":
        snapshot = _add_role_dependencies(connection, desired, snapshot)

    lookups = replace(
        look_up_routines(connection, desired, snapshot),
        columns=add_columns(columns, all_columns),
        all_columns=all_columns,
        table_names=table_names,
        generated=generated,
        serials=serials,
        untrusted=untrusted,
        foreign_tables=foreign_tables,
    )
    return Inspection(snapshot, desired, replace(scope, inspected=inspected), lookups, row_sources)


def read_row_sources(connection: Connection, inspection: Inspection) -> RowSources:
    """Return the links between relations, which are read unless the inspection has those of the views already."""
    return inspection.row_sources if inspection.row_sources.sources else read(connection, query_row_sources())


def _needs_row_sources(policy: Policy, options: Options) -> bool:
    """Return whether a run checks the ways around restrictions. An expiry does not, so that nothing can delay it."""
    entries: list[GrantEntry | DefaultPrivilegeEntry] = [*policy.grants, *policy.default_privileges]
    grants_tables = any(entry.present and entry.kind in COVERS["table"] for entry in entries)
    is_expiry = options.planning.policy.mode in (EXPIRY_MODE, "expired_only")
    return (grants_tables or bool(policy.hiding_sources)) and not is_expiry


def _restricts_tables(policy: Policy) -> bool:
    return bool(policy.closing_sources or list_closed_columns(policy))


def _await_first_migration(desired: DesiredState) -> DesiredState:
    """Skip the missing objects of a new or empty database. Nothing can create them before the database exists."""
    grants = [entry if entry.kind in SHARED_KINDS else replace(entry, if_exists=True) for entry in desired.grants]
    assertions = [replace(assertion, if_exists=True) for assertion in desired.assertions]
    requirements = [replace(requirement, if_exists=True) for requirement in desired.requirements]
    return replace(desired, grants=tuple(grants), assertions=tuple(assertions), requirements=tuple(requirements))


def _list_databases(policy: Policy) -> set[str]:
    names = {database.name for database in policy.databases}
    for entry in policy.grants:
        if entry.kind == "database" and entry.name is not None:
            names.add(entry.name)
    for retirement in policy.retirements.values():
        names.update(retirement.new_owners)
    return names


def _list_schemaless_names(policy: Policy) -> Mapping[str, Sequence[str]]:
    """Return the names of the objects outside schemas that grant entries refer to, by object type."""
    names: dict[str, set[str]] = {}
    for entry in policy.grants:
        if entry.kind in NAMED_KINDS and entry.name is not None:
            names.setdefault(entry.kind, set()).add(entry.name)
    return {kind: sorted(of_kind) for kind, of_kind in names.items()}


def _list_expected_owners(desired: DesiredState, snapshot: Snapshot) -> list[ExpectedOwner]:
    expected = []
    for declared in desired.schemas.values():
        schema = snapshot.schema_named(declared.name)
        if schema is None or declared.object_owner is None:
            continue
        owner = snapshot.role_oid(declared.object_owner) or 0
        # The database's owner creates its objects in "public" under its own name.
        alias = snapshot.database.owner if declared.object_owner == DATABASE_OWNER else 0
        expected.append(ExpectedOwner(schema.oid, owner, alias, declared.enforce_owner, declared.keep_owner))
    return expected


def _add_role_dependencies(connection: Connection, desired: DesiredState, snapshot: Snapshot) -> Snapshot:
    """Add the objects and privileges that would prevent dropping the retired roles."""
    retired = find_retired_roles(desired, snapshot)
    if not retired:
        return snapshot
    losing_objects = []
    for retirement in desired.retirements.values():
        oid = snapshot.role_oid(retirement.name)
        if retirement.destroys and oid is not None:
            losing_objects.append(oid)
    dependencies = read_role_dependencies(connection, retired, losing_objects)
    return replace(
        snapshot,
        role_dependencies=dependencies,
        subscribed_tables=read_subscribed_tables(connection),
        foreign_views=read_foreign_views(connection),
    )
