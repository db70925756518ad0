# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Evaluate a manifest's assertions without a server, against a database that has only what the manifest declares."""

from __future__ import annotations

import base64
from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import Any

from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.assertions.evaluate import find_violations
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.assertions.links import ObjectLinks
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.privileges import (
    BOOTSTRAP_OID,
    KINDS,
    is_predefined,
    is_system_schema,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.problems import (
    ManifestInvalid,
    add_line_numbers,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.secrets import Secrets
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.signatures import (
    list_argument_types,
    split_signature,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.versions import SUPPORTED_SERVERS
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.manifest.expand import expand
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.acl import default_acl
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.options import PolicyOptions
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.policy import Policy
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.settings import fold_name
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.snapshot import (
    Database,
    Object,
    ObjectGroup,
    ObjectList,
    Role,
    Schema,
    Server,
    Setting,
    Snapshot,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.diff.privileges.bound_entries import (
    Lookups,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.diff.scope import (
    compute_scope,
    expand_schema_patterns,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.plan import make_plan
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.projection.access import PlannedAccess
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._loading.sources import read_declarations

_DATABASE = "the database"


def evaluate_assertions(files: Mapping[str, str]) -> list[str]:
    """Return the violations that the manifest's own entries cause. Raises ManifestInvalid.

    ``files``: the texts of the files by their paths.
    """
    parts = [
        {"file": path, "content": base64.b64encode(text.encode("utf-8")).decode("ascii")}
        for path, text in files.items()
    ]
    declared = read_declarations({"manifest": parts}, Secrets())
    policy = expand(declared)
    if declared.report.problems:
        raise ManifestInvalid(declared.report.problems)
    state, lookups = _imagine(policy)
    policy = expand_schema_patterns(policy, state)
    decision = make_plan(policy, state, compute_scope(policy, _DATABASE), lookups, PolicyOptions())
    if decision.problems:
        raise ManifestInvalid(decision.problems)
    violations = find_violations(policy, PlannedAccess(state, decision).after, ObjectLinks())
    return [
        f"{add_line_numbers(violation.assertion.source, policy.line_numbers)}: {violation.message}"
        for violation in violations
        # Only a server knows whether a table has row security.
        if violation.roles
    ]


def _imagine(policy: Policy) -> tuple[Snapshot, Lookups]:
    """Return a server with everything that the manifest names, and no privileges. A pattern stands for an
    object of its own.
    """
    version = SUPPORTED_SERVERS[-1]
    names = sorted({*policy.named_roles, *policy.roles, *policy.retirements} - {"postgres"})
    oids = {"postgres": BOOTSTRAP_OID, **{name: number for number, name in enumerate(names, 100_000)}}
    roles = {BOOTSTRAP_OID: Role(BOOTSTRAP_OID, "postgres", superuser=True, login=True)}
    for name in names:
        desired = policy.roles.get(name)
        attributes: dict[str, Any] = dict(desired.attributes) if desired else {}
        may_log_in = (desired is None or desired.external) and not is_predefined(name)
        roles[oids[name]] = Role(oids[name], name, **{"login": may_log_in, **attributes})
    numbers = iter(range(200_000, 10_000_000))
    schemas: dict[str, Schema] = {}

    def add_schema(name: str | None, owner: str | None = None) -> None:
        if name is not None and name not in schemas:
            oid = oids.get(owner or "postgres", BOOTSTRAP_OID)
            schemas[name] = Schema(next(numbers), name, oid, default_acl("schema", oid, version))

    for desired_schema in policy.schemas.values():
        add_schema(desired_schema.name, desired_schema.owner)
    for rule in policy.grants:
        add_schema(rule.name if rule.kind == "schema" else rule.schema)
    for default in policy.default_privileges:
        add_schema(default.schema)
    for guarantee in policy.assertions:
        for place in guarantee.objects:
            add_schema(place.schema)
    databases = {rule.name for rule in policy.grants if rule.kind == "database" and rule.name is not None}
    groups, lookups = _imagine_objects(policy, schemas, version, numbers)
    server = Server(version, str(version), _DATABASE, 1, "", False, BOOTSTRAP_OID, BOOTSTRAP_OID)
    acl = default_acl("database", BOOTSTRAP_OID, version)
    found = {number: Database(number, name, BOOTSTRAP_OID, acl) for number, name in enumerate(sorted(databases), 2)}
    state = Snapshot(
        server=server,
        roles=roles,
        memberships=(),
        schemas={schema.oid: schema for schema in schemas.values()},
        databases={1: Database(1, _DATABASE, BOOTSTRAP_OID, acl), **found},
        groups=tuple(group for group in groups if group.schema is not None),
        named=tuple(group for group in groups if group.schema is None),
        settings={
            fold_name(name): Setting(name, "user") for role in policy.roles.values() for name in role.config or ()
        },
    )
    return state, lookups


def _imagine_objects(
    policy: Policy, schemas: Mapping[str, Schema], version: int, numbers: Iterator[int]
) -> tuple[list[ObjectGroup], Lookups]:
    """Return what the rules name, with the columns and argument types that they mention."""
    found, columns = _collect_names(policy)
    groups: list[ObjectGroup] = []
    oids: dict[str, int] = {}
    arguments: dict[int, tuple[int, ...]] = {}
    types: dict[str, int | None] = {}
    for (kind, schema), names in sorted(found.items(), key=str):
        if schema is not None and is_system_schema(schema):
            continue
        parent = None if schema is None else schemas[schema]
        owner = BOOTSTRAP_OID if parent is None else parent.owner
        items: list[Object] = []
        for name in sorted(names):
            oid = oids[f"{schema}.{name}"] = next(numbers)
            signature = next(iter(split_signature(name)), None) if kind == "function" and name.endswith(")") else None
            if signature is not None:
                for text in list_argument_types([name]):
                    types.setdefault(text, next(numbers))
                arguments[oid] = tuple(types[text] or 0 for text in signature[1] if text in types)
                items.append(Object(oid, signature[0], ", ".join(signature[1])))
            else:
                items.append(Object(oid, name, "" if kind == "function" else None))
        acl = default_acl(kind if kind in KINDS else "table", owner, version)
        groups.append(ObjectGroup(kind, None if parent is None else parent.oid, owner, acl, ObjectList.of(items)))
    having = {column: frozenset(oids[name] for name in tables if name in oids) for column, tables in columns.items()}
    return groups, Lookups(arguments, types, having)


def _collect_names(policy: Policy) -> tuple[dict[tuple[str, str | None], set[str]], dict[str, set[str]]]:
    """Return the object names in the policy by type and schema, and the qualified table names by column."""
    found: dict[tuple[str, str | None], set[str]] = defaultdict(set)
    columns: dict[str, set[str]] = defaultdict(set)
    for rule in policy.grants:
        if rule.kind not in ("schema", "database") and rule.name is not None:
            found[rule.kind, rule.schema].add(rule.name)
        for column in rule.columns:
            columns[column].add(f"{rule.schema}.{rule.name}")
    for guarantee in policy.assertions:
        for place in guarantee.objects:
            if place.schema is not None:
                found["table", place.schema].add(place.name or "*")
    return found, columns
