# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Determine the scope of a manifest: the access that it revokes, and the access that it has to account for."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from ...common.patterns import matches_any
from ...common.privileges import (
    BOOTSTRAP_OID,
    PUBLIC,
    STORE_SCHEMA,
    is_predefined,
    is_system_schema,
)
from ...common.services import ADMIN_GROUPS, CUSTOMER_GROUPS
from ...model.desired_state import DesiredState
from ...model.not_read import require
from ...model.objects import Schema
from ...model.policy import DesiredRole, Policy
from ...model.snapshot import Snapshot

#: The source location of whatever only the ``complete`` key makes managed.
COMPLETE = ("complete",)

#: A few source locations are enough to explain why an object is managed, even if a thousand entries name it.
_MAX_SOURCES = 3


@dataclass(frozen=True)
class Scope:
    """The objects on which undeclared privileges are revoked, and the schemas that a run must read.

    Attributes:
        schemas: The source locations that make each schema managed, by name.
        shared: The same for objects outside schemas, by kind and name.
        inspected: The managed schemas, those that entries name without making them managed and, once the catalog
            has been read, those that hold partitions or inheritance children of their tables.
        spares_public: The managed schemas in which PUBLIC keeps its undeclared privileges.
        spares_foreign_tables: Those of them whose foreign tables are unmanaged. As in pgroles, that ends with an entry
            of the type ``foreign_table`` for a role.
        complete: Whether the manifest must account for all access. Otherwise, the attributes below are empty.
        unlisted: The managed schemas that no entry lists.
        built_in: The schemas of PostgreSQL and of extensions. They are not managed, but must be accounted for.
        ignored: The schemas that need not be accounted for.
        roles: The names of the roles that lose their undeclared privileges outside managed schemas too.
        exempt: The names of the roles whose access need not be accounted for, except in listed schemas.
    """

    schemas: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    shared: Mapping[tuple[str, str], tuple[str, ...]] = field(default_factory=dict)
    inspected: frozenset[str] = frozenset()
    spares_public: frozenset[str] = frozenset()
    spares_foreign_tables: frozenset[str] = frozenset()
    complete: bool = False
    unlisted: frozenset[str] = frozenset()
    built_in: frozenset[str] = frozenset()
    ignored: frozenset[str] = frozenset()
    roles: frozenset[str] = frozenset()
    exempt: frozenset[str] = frozenset()

    def accounts_for(self, schema: str | None) -> bool:
        """Return whether undeclared access to a schema, or for None to the objects outside schemas, is drift."""
        return self.complete and schema not in self.ignored

    def exempts(self, role: str, schema: str | None) -> bool:
        """Return whether a role keeps its undeclared privileges in a schema, or outside schemas, without drift."""
        return role in self.exempt and (schema in self.unlisted or schema not in self.schemas)

    def describe(self) -> Mapping[str, tuple[str, ...]]:
        """Return the source locations of each managed object, sorted by a label such as ``schema sales``."""
        managed = {}
        for name, sources in self.schemas.items():
            managed[f"schema {name}"] = sources
        for (kind, name), sources in self.shared.items():
            kind_label = kind.replace("_", " ")
            managed[f"{kind_label} {name}"] = sources
        return dict(sorted(managed.items()))


def compute_scope(policy: Policy, connected_database: str) -> Scope:
    """Return the scope of a policy whose schema patterns have been expanded."""
    managed: dict[str, list[str]] = defaultdict(list)
    shared: dict[tuple[str, str], list[str]] = defaultdict(list)
    for schema in policy.schemas.values():
        managed[schema.name].append(schema.source)
    for kind, name, source in policy.claims:
        if kind != "schema":
            shared[kind, name or connected_database].append(source)
        elif name is not None and not is_system_schema(name):
            managed[name].append(source)

    spares_public = set()
    for name in managed:
        if name not in policy.schemas or policy.schemas[name].spares_public:
            spares_public.add(name)
    with_foreign_tables = {each.schema for each in policy.grants if each.only_foreign_tables and each.role != PUBLIC}

    return Scope(
        schemas={name: _abbreviate(sources) for name, sources in sorted(managed.items())},
        shared={key: _abbreviate(sources) for key, sources in sorted(shared.items())},
        inspected=frozenset({*managed, *_list_named_schemas(policy)}),
        spares_public=frozenset(spares_public),
        spares_foreign_tables=frozenset(spares_public - with_foreign_tables),
    )


def _list_named_schemas(policy: Policy) -> Iterator[str]:
    """Yield the schemas whose objects the entries concern, whether or not they are managed."""
    has_expiries = bool(policy.expiries)
    for entry in policy.grants:
        if entry.schema is not None:
            yield entry.schema
        elif entry.kind == "schema" and (has_expiries or entry.expired) and not is_system_schema(str(entry.name)):
            yield str(entry.name)  # The owners of its objects keep their USAGE.
    for default in policy.default_privileges:
        role = policy.roles.get(default.role)
        if role is not None and role.until is not None and default.schema and not is_system_schema(default.schema):
            yield default.schema  # The expiry also revokes the privilege on its existing objects.


def extend_to_cluster(desired: DesiredState, scope: Scope, snapshot: Snapshot) -> tuple[DesiredState, Scope]:
    """Return the desired state and the scope of a manifest with ``complete: true``. Neither of them grants anything.

    Args:
        desired: The resolved manifest.
        scope: The result of ``compute_scope`` for it.
        snapshot: The roles and schemas, with the facts that ``add_initial_state`` reads.
    """
    providers = {role.name for role in snapshot.roles.values() if snapshot.is_provider(role.name)}
    # Someone else grants the admin login what it needs.
    exempt = (providers - CUSTOMER_GROUPS) | {snapshot.ref(oid).name for oid in (BOOTSTRAP_OID, *snapshot.running_as)}
    exact = {}
    for name, role in desired.roles.items():
        if not (role.login_only or is_predefined(name) or name in exempt or name in providers):
            exact[name] = _fill_omitted_keys(role)
    member_of = {name: role.source for name, role in exact.items() if not role.external}
    desired = replace(desired, roles={**desired.roles, **exact}, member_of={**member_of, **desired.member_of})

    unlisted, built_in, ignored = set(), set(), set()
    for schema in snapshot.schemas.values():
        name = schema.name
        if name in scope.schemas:
            continue
        # TimescaleDB copies privileges to its internal objects, and the chunks among them follow their parents.
        if name == STORE_SCHEMA or snapshot.is_timescaledb_schema(schema.oid) or not desired.part.has_local_objects:
            ignored.add(name)
        elif is_system_schema(name):
            built_in.add(name)
        elif belongs_to_provider(schema, snapshot) or matches_any(name, desired.ignore_schemas):
            ignored.add(name)
        elif schema.oid in require(snapshot.extension_schemas):
            built_in.add(name)
        else:
            unlisted.add(name)

    # The system schemas are large, and rarely have anything to compare.
    changed = {name for name, grantee in require(snapshot.system_grantees) if snapshot.ref(grantee).name not in exempt}
    inspected = {name for name in built_in if name in changed or not is_system_schema(name)}
    return desired, Scope(
        schemas={**scope.schemas, **dict.fromkeys(sorted(unlisted), COMPLETE)},
        shared=scope.shared,
        inspected=scope.inspected | unlisted | inspected,
        complete=True,
        unlisted=frozenset(unlisted),
        built_in=frozenset(built_in),
        ignored=frozenset(ignored),
        roles=frozenset(exact),
        exempt=frozenset(exempt),
    )


def belongs_to_provider(schema: Schema, snapshot: Snapshot) -> bool:
    """Return whether a cloud service manages a schema."""
    # Several services own public, which holds the application's tables.
    return schema.name != "public" and owns_for_provider(snapshot.ref(schema.owner).name, snapshot)


def owns_for_provider(owner: str, snapshot: Snapshot) -> bool:
    """Return whether a role's schemas and default privileges are a cloud service's, and not the customer's."""
    return snapshot.is_provider(owner) and owner not in CUSTOMER_GROUPS | ADMIN_GROUPS


def _fill_omitted_keys(role: DesiredRole) -> DesiredRole:
    """Return a role with an empty value for each omitted key that otherwise leaves something unmanaged."""
    empty: dict[str, Any] = {"state_reader": False}
    if not (role.external or role.keeps_settings):
        empty.update(config={}, database_config={})
    omitted = {key: value for key, value in empty.items() if getattr(role, key) is None}
    return replace(role, omitted_keys=frozenset(omitted), **omitted)


def _abbreviate(sources: list[str]) -> tuple[str, ...]:
    """Return the first distinct source locations, followed by the number of the others."""
    distinct = list(dict.fromkeys(sources))
    shown = distinct[:_MAX_SOURCES]
    if len(distinct) > _MAX_SOURCES:
        shown.append(f"and {len(distinct) - _MAX_SOURCES} more")
    return tuple(shown)
