# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Evaluate a manifest's assertions without a server, against a database that has only what the manifest declares."""

from __future__ import annotations

import itertools
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.findings import (
    ManifestInvalid,
    add_line_numbers,
    find_line,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.privileges import (
    BOOTSTRAP_OID,
    is_predefined,
    is_system_schema,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.signatures import (
    list_argument_types,
    split_signature,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.versions import SUPPORTED_SERVERS
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.acl import default_acl
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.code_use import CodeUse
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.objects import (
    DatabaseRow,
    Object,
    ObjectGroup,
    ObjectList,
    Schema,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.options import PolicyOptions
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.policy import GrantEntry, Policy
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.roles import Role
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.server import Server, Setting
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.settings import fold_name
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.snapshot import Snapshot
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.diff.privileges.bound_entries import (
    Lookups,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.diff.schema_patterns import (
    expand_schema_patterns,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.diff.scope import compute_scope
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.plan import make_plan
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._loading.compile import (
    compile_cluster,
    compile_policy,
)

from ..module_utils._engine.access.planned import PlannedAccess
from ..module_utils._engine.analysis.assertions.evaluate import find_violations
from ..module_utils._engine.common.near_misses import check_pasting
from ..module_utils._engine.common.patterns import is_pattern, matches_any
from ..module_utils._engine.common.secrets import Secrets
from ..module_utils._engine.model.object_links import ObjectLinks
from ..module_utils._engine.tasks.cluster_manifest import ClusterManifest

_DATABASE = "the database"
_DATABASE_OID = 1
_VERSION = SUPPORTED_SERVERS[-1]


class Evaluation(NamedTuple):
    """The result of an offline check.

    Attributes:
        failures: A message for each violation that a manifest's own entries cause.
        assertions: The number of evaluated assertions.
        unevaluated: The number of assertions with ``must``, which need a server.
    """

    failures: list[str]
    assertions: int
    unevaluated: int


def evaluate_assertions(
    manifest: list[Any], databases: Mapping[str, list[Any]] | None = None, excluded: Sequence[str] = ()
) -> Evaluation:
    """Evaluate the assertions of a manifest.

    Args:
        manifest: The parts from ``read_manifest_files``.
        databases: For a cluster, the parts for each database name or pattern. A pattern counts as one database.
        excluded: The patterns of the databases to leave out.

    Raises:
        ManifestInvalid: The manifest is invalid, or cannot be planned.
    """
    if not databases:
        policy = compile_policy({"manifest": manifest})
        return Evaluation(_evaluate(policy), len(policy.assertions), len(policy.requirements))
    policies = compile_cluster({"manifest": manifest, "databases": databases}, Secrets())
    cluster = ClusterManifest(policies)
    messages = []
    for key in cluster.keys:
        if not matches_any(key, excluded):
            messages += [f'database "{key}": {message}' for message in _evaluate(cluster.combine(key))]
    evaluated = sum(len(each.assertions) for each in policies.values())
    unevaluated = sum(len(each.requirements) for each in policies.values())
    return Evaluation(list(dict.fromkeys(messages)), evaluated, unevaluated)


def _evaluate(policy: Policy) -> list[str]:
    names = [(path, name) for path, name in _list_names(policy) if name and name not in policy.exported_names]
    if pasted := [problem for path, name in dict.fromkeys(names) for problem in check_pasting(path, name)]:
        lines = policy.line_numbers
        raise ManifestInvalid([replace(problem, line=find_line(problem.path, lines)) for problem in pasted])

    catalog = _SyntheticCatalog(policy)
    snapshot = catalog.snapshot
    policy = expand_schema_patterns(policy, snapshot)
    policy = replace(policy, grants=_omit_unknown_exceptions(policy.grants, snapshot))
    decision = make_plan(policy, snapshot, compute_scope(policy, _DATABASE), catalog.lookups, PolicyOptions())
    if decision.problems:
        raise ManifestInvalid(decision.problems)

    messages = []
    for violation in find_violations(policy, PlannedAccess(snapshot, decision.plan.changes).after, ObjectLinks()):
        # A violation without roles concerns row security, which only a server knows about.
        if violation.roles:
            location = add_line_numbers(violation.assertion.source, policy.line_numbers)
            messages.append(f"{location}: {violation.message}")
    return messages


def _list_names(policy: Policy) -> Iterator[tuple[str, str | None]]:
    """Yield every name and pattern in a policy after its source location. Some of the names are None."""
    yield from ((path, name) for name, path in policy.named_roles.items())
    yield from ((path, name) for (_key, name), path in policy.ignore_sources.items())
    yield from ((each.source, each.name) for each in policy.retirements.values())
    yield from ((each.source, each.schema) for each in policy.default_privileges)
    for name, group in policy.directory_groups.items():
        yield from itertools.product([policy.member_lists[name]], group.excepted)
    for schema in policy.schemas.values():
        yield from itertools.product([schema.source], (schema.name, *schema.keep_owner))
    for grant in policy.grants:
        yield from itertools.product([grant.source], (grant.schema, grant.name, *grant.excepted, *grant.columns))
    for assertion in policy.all_assertions:
        for selector in (*assertion.objects, *assertion.allow):
            yield from itertools.product([assertion.source], (selector.schema, selector.name, *selector.excepted))


def _omit_unknown_exceptions(grants: Iterable[GrantEntry], snapshot: Snapshot) -> tuple[GrantEntry, ...]:
    """Return the entries without the names under ``except`` that the snapshot lacks. A server may well have them."""
    known: set[tuple[str, str | None, str]] = set()
    for group in snapshot.groups:
        if group.schema is not None:
            schema = snapshot.schemas[group.schema].name
            known.update((group.kind, schema, item.name) for item in group.members.objects())

    def is_known(grant: GrantEntry, name: str) -> bool:
        return is_pattern(name) or any((kind, grant.schema, name) in known for kind in grant.kinds)

    return tuple(
        replace(grant, excepted=tuple(name for name in grant.excepted if is_known(grant, name))) for grant in grants
    )


class _SyntheticCatalog:
    """A database with every role and object that a policy names, and only default ACLs.

    A pattern is represented by one object that has the pattern as its name.

    Attributes:
        snapshot: The catalog contents.
        lookups: The columns and argument types that the policy mentions.
    """

    def __init__(self, policy: Policy) -> None:
        self._policy = policy
        self._oids = itertools.count(200_000)
        self._schemas: dict[str, Schema] = {}
        self._object_oids: dict[str, int] = {}
        self._type_oids: dict[str, int] = {}
        self._argument_types: dict[int, tuple[int, ...]] = {}

        roles = _make_roles(policy)
        role_oids = {role.name: oid for oid, role in roles.items()}
        self._add_schemas(role_oids)
        groups = self._make_object_groups()
        self.lookups = Lookups(self._argument_types, self._type_oids, self._find_tables_by_column())
        self.snapshot = Snapshot(
            server=Server(_VERSION, str(_VERSION), _DATABASE, _DATABASE_OID, "", False, BOOTSTRAP_OID, BOOTSTRAP_OID),
            roles=roles,
            memberships=(),
            schemas={schema.oid: schema for schema in self._schemas.values()},
            databases=_make_databases(policy, role_oids),
            groups=tuple(group for group in groups if group.schema is not None),
            named=tuple(group for group in groups if group.schema is None),
            settings=_make_settings(policy),
            extension_schemas={},
            code_use=CodeUse(),
            column_names={},
        )

    def _add_schemas(self, role_oids: Mapping[str, int]) -> None:
        for schema in self._policy.schemas.values():
            self._add_schema(schema.name, role_oids.get(schema.owner or "postgres", BOOTSTRAP_OID))
        for grant in self._policy.grants:
            self._add_schema(grant.name if grant.kind == "schema" else grant.schema)
        for entry in self._policy.default_privileges:
            self._add_schema(entry.schema)
        for assertion in self._policy.assertions:
            for selector in assertion.objects:
                self._add_schema(selector.schema)

    def _add_schema(self, name: str | None, owner: int = BOOTSTRAP_OID) -> None:
        if name is not None and name not in self._schemas:
            self._schemas[name] = Schema(next(self._oids), name, owner, default_acl("schema", owner, _VERSION))

    def _make_object_groups(self) -> list[ObjectGroup]:
        groups = []
        for (kind, schema), names in sorted(_collect_object_names(self._policy).items(), key=str):
            if schema is None or not is_system_schema(schema):
                groups.append(self._make_object_group(kind, schema, names))
        return groups

    def _make_object_group(self, kind: str, schema: str | None, names: Iterable[str]) -> ObjectGroup:
        schema_oid = None
        owner = BOOTSTRAP_OID
        if schema is not None:
            schema_oid = self._schemas[schema].oid
            owner = self._schemas[schema].owner
        objects = []
        for name in sorted(names):
            oid = next(self._oids)
            self._object_oids[f"{schema}.{name}"] = oid
            if kind == "function":
                objects.append(self._make_function(oid, name))
            else:
                objects.append(Object(oid, name, None))
        return ObjectGroup(kind, schema_oid, owner, default_acl(kind, owner, _VERSION), ObjectList.of(objects))

    def _make_function(self, oid: int, label: str) -> Object:
        signature = next(split_signature(label), None)
        if signature is None:
            return Object(oid, label, "")
        for type_name in list_argument_types([label]):
            self._type_oids.setdefault(type_name, next(self._oids))
        name, argument_types = signature
        self._argument_types[oid] = tuple(self._type_oids[type_name] for type_name in argument_types)
        return Object(oid, name, ", ".join(argument_types))

    def _find_tables_by_column(self) -> dict[str, frozenset[int]]:
        tables_by_column: dict[str, set[int]] = {}
        for grant in self._policy.grants:
            oid = self._object_oids.get(f"{grant.schema}.{grant.name}")
            for column in grant.columns:
                tables = tables_by_column.setdefault(column, set())
                if oid is not None:
                    tables.add(oid)
        return {column: frozenset(tables) for column, tables in tables_by_column.items()}


def _make_roles(policy: Policy) -> dict[int, Role]:
    roles = {BOOTSTRAP_OID: Role(BOOTSTRAP_OID, "postgres", superuser=True, login=True)}
    names = {*policy.named_roles, *policy.roles, *policy.retirements} - {"postgres"}
    for oid, name in enumerate(sorted(names), 100_000):
        desired = policy.roles.get(name)
        # Assume the worst about a role that the manifest does not manage: it can log in.
        is_unmanaged = desired is None or desired.external
        attributes: dict[str, Any] = {"login": is_unmanaged and not is_predefined(name)}
        if desired is not None:
            attributes.update(desired.attributes)
        roles[oid] = Role(oid, name, **attributes)
    return roles


def _make_databases(policy: Policy, role_oids: Mapping[str, int]) -> dict[int, DatabaseRow]:
    other_names = set()
    for grant in policy.grants:
        if grant.kind == "database" and grant.name is not None:
            other_names.add(grant.name)
    acl = default_acl("database", BOOTSTRAP_OID, _VERSION)
    databases = {}
    for oid, name in enumerate([_DATABASE, *sorted(other_names)], _DATABASE_OID):
        databases[oid] = DatabaseRow(oid, name, BOOTSTRAP_OID, acl)
    if policy.database_owner is not None:
        owner = role_oids[policy.database_owner.role]
        acl = default_acl("database", owner, _VERSION)
        databases[_DATABASE_OID] = DatabaseRow(_DATABASE_OID, _DATABASE, owner, acl)
    return databases


def _make_settings(policy: Policy) -> dict[str, Setting]:
    settings = {}
    for role in policy.roles.values():
        for name in (*(role.config or ()), *(role.database_config or ())):
            settings[fold_name(name)] = Setting(name, "user")
    return settings


def _collect_object_names(policy: Policy) -> dict[tuple[str, str | None], set[str]]:
    """Return the names of the objects other than schemas and databases in a policy, by kind and schema."""
    names: dict[tuple[str, str | None], set[str]] = {}
    for grant in policy.grants:
        if grant.kind not in ("schema", "database") and grant.name is not None:
            names.setdefault((grant.kind, grant.schema), set()).add(grant.name)
    for assertion in policy.assertions:
        for selector in assertion.objects:
            if selector.schema is not None:
                names.setdefault(("table", selector.schema), set()).add(selector.name or "*")
    return names
