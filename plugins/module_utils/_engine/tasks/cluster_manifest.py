# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Derive the policy of each part of a plan from the manifests of a task with the ``databases`` option."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace

from ..common.findings import Finding, ManifestInvalid
from ..common.patterns import is_pattern, matches, matches_any
from ..common.privileges import PUBLIC, SHARED_KINDS
from ..model.parts import CLUSTER
from ..model.policy import DatabaseOwner, DesiredRole, DesiredSchema, GrantEntry, Policy
from ..validation.database_owner import merge_database_owners
from ..validation.grants import check_grants
from ..validation.report import Report


class ClusterManifest:
    """The compiled manifests of a cluster. Methods raise ManifestInvalid for entries that contradict each other.

    Args:
        policies: The policies by key. ``CLUSTER`` has the ``manifest`` option, and the roles and memberships of all
            manifests. Each key of ``databases`` has the remaining entries of its manifest, in which a role is either a
            profile's template or only supplies ``database_config``.

    Attributes:
        keys: The names and patterns in ``databases``.
    """

    def __init__(self, policies: Mapping[str, Policy]) -> None:
        self._policies = policies
        self.keys = [key for key in policies if key != CLUSTER]
        self._patterns = list(filter(is_pattern, self.keys))
        self._on_databases: dict[str, list[GrantEntry]] = {}
        self._lines: dict[str, int] = {}
        reasons: dict[str, str] = {}
        for policy in policies.values():
            self._lines.update(policy.line_numbers)
            reasons.update(policy.reasons)
            for entry in policy.grants:
                if entry.kind == "database" and entry.name is not None:
                    self._on_databases.setdefault(entry.name, []).append(entry)
        self._shared = replace(
            policies[CLUSTER],
            ignore_sources={key: path for each in policies.values() for key, path in each.ignore_sources.items()},
            exported_names=frozenset(name for each in policies.values() for name in each.exported_names),
            line_numbers=self._lines,
            reasons=reasons,
        )

    def combine(self, database: str) -> Policy:
        """Return everything that applies to a database, including the roles and the shared objects."""
        keys = [pattern for pattern in self._patterns if matches(database, pattern)]
        if database in self._policies:
            keys.append(database)
        report = Report()
        report.lines = self._lines
        policy = self._shared
        for key in keys:
            policy = _add_entries(policy, self._policies[key], report)
        policy = check_grants(policy, report)
        if report.problems:
            raise ManifestInvalid(report.problems)
        return policy

    def get_own_owner(self, database: str) -> DatabaseOwner | None:
        """Return the ``database_owner`` under a database's exact name. A pattern never causes it to be created."""
        return self._policies.get(database, Policy()).database_owner

    def for_database(self, database: str) -> Policy:
        """Return the policy of a database's part. It has the entries for the database itself from all manifests."""
        policy = self.combine(database)
        on_database = dict.fromkeys(self._on_databases.get(database, ()))
        local = [entry for entry in policy.grants if entry.kind != "database" or entry.name is None]
        grantees = {role: entry.source for entry in on_database for role in entry.roles if role != PUBLIC}
        return replace(
            policy,
            roles={
                name: replace(role, password=None) if role.password else role for name, role in policy.roles.items()
            },
            grants=(*local, *on_database),
            named_roles={**grantees, **policy.named_roles},
        )

    def for_cluster(
        self, databases: Collection[str], excluded: Sequence[str], generated: Iterable[DesiredRole]
    ) -> Policy:
        """Return the policy of the cluster part.

        Args:
            databases: The databases that have parts of their own.
            excluded: The patterns of the databases whose privileges must not change.
            generated: The roles that profiles generate for the schemas that match patterns.
        """

        def is_included(kind: str, name: str | None) -> bool:
            if kind == "database":
                return name is not None and name not in databases and not matches_any(name, excluded)
            return kind in SHARED_KINDS

        shared = self._shared
        roles = {
            name: replace(role, database_config=None) for name, role in shared.roles.items() if not role.is_template
        }
        named_roles: dict[str, str] = {}
        for policy in self._policies.values():
            for name, source in policy.named_roles.items():
                if name not in policy.roles or not policy.roles[name].is_template:
                    named_roles.setdefault(name, source)
        for role in generated:
            first = roles.setdefault(role.name, role)
            named_roles[role.name] = role.source
            if first != role:
                raise ManifestInvalid([describe_generated_twice(role, first)])

        policies = self._policies.values()
        grants = [entry for each in policies for entry in each.grants if is_included(entry.kind, entry.name)]
        on_superusers = tuple(entry for each in policies for entry in each.assertions if entry.verb == "superuser")
        return replace(
            shared,
            roles=roles,
            named_roles=named_roles,
            api_roles=frozenset(name for each in policies for name in each.api_roles),
            declared_elsewhere=frozenset(),
            schemas={},
            grants=tuple(dict.fromkeys(grants)),
            default_privileges=(),
            claims=tuple(claim for each in policies for claim in each.claims if is_included(*claim[:2])),
            # Assertions are evaluated in each database. Without any, a new superuser must still be noticed.
            assertions=() if databases else on_superusers,
            requirements=(),
            ignore_roles=tuple(dict.fromkeys(pattern for each in policies for pattern in each.ignore_roles)),
            formats={prefix: name for each in policies for prefix, name in each.formats.items()},
            databases=(),
            database_owner=None,
        )


def describe_generated_twice(role: DesiredRole, first: DesiredRole) -> Finding:
    """Return the problem for a role that two entries generate, which would give its members access to both schemas."""
    message = f'role "{role.name}" is also generated in {first.source}, and databases share their roles'
    return Finding(path=role.source, role=role.name, message=message, hint="Give one of them a different role_pattern.")


def _add_entries(policy: Policy, other: Policy, report: Report) -> Policy:
    roles = dict(policy.roles)
    for name, role in other.roles.items():
        first = roles.setdefault(name, role)
        if role.is_template:
            if role != first:
                report.problems.append(describe_generated_twice(role, first))
            continue
        settings = dict(first.database_config or {})
        for parameter, value in (role.database_config or {}).items():
            if settings.setdefault(parameter, value) != value:
                report.add(role.source, f'another manifest for this database sets "{parameter}" differently', role=name)
        roles[name] = replace(first, database_config=settings)

    schemas = dict(policy.schemas)
    for name, schema in other.schemas.items():
        schemas[name] = _merge_schemas(schemas.get(name, schema), schema, report)

    return replace(
        policy,
        roles=roles,
        schemas=schemas,
        grants=policy.grants + other.grants,
        default_privileges=policy.default_privileges + other.default_privileges,
        claims=policy.claims + other.claims,
        formats={**policy.formats, **other.formats},
        assertions=policy.assertions + other.assertions,
        requirements=policy.requirements + other.requirements,
        ignore_roles=policy.ignore_roles + other.ignore_roles,
        ignore_schemas=policy.ignore_schemas + other.ignore_schemas,
        databases=policy.databases + other.databases,
        database_owner=merge_database_owners(policy.database_owner, other.database_owner, report),
        named_roles={**other.named_roles, **policy.named_roles},
        api_roles=policy.api_roles | other.api_roles,
        declared_elsewhere=policy.declared_elsewhere & other.declared_elsewhere,
    )


def _merge_schemas(first: DesiredSchema, second: DesiredSchema, report: Report) -> DesiredSchema:
    ownerships = {(each.owner, each.enforce_owner, each.keep_owner) for each in (first, second) if each.owner}
    if len(ownerships) > 1:
        report.add(second.source, f'the ownership of schema "{first.name}" is declared differently in {first.source}')
    return second.merge(first) if second.owner else first.merge(second)
