# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Expand schema patterns, such as ``tenant_*``, into the schemas that they match."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import chain

from ...common.expansion import ENTRIES_PER_ROLE, SPLIT_HINT, Expansion, Tally
from ...common.failure import as_failure
from ...common.findings import Finding, join_names
from ...common.patterns import is_pattern, matches, matches_any
from ...common.privileges import is_system_schema
from ...common.text_checks import fill_pattern
from ...model.desired_state import DesiredState
from ...model.not_read import require
from ...model.policy import DefaultPrivilegeEntry, DesiredRole, DesiredSchema, GrantEntry, Policy, fill_settings
from ...model.snapshot import Snapshot
from .scope import belongs_to_provider


def expand_schema_patterns(policy: Policy, snapshot: Snapshot) -> DesiredState:
    """Return the desired state in which each schema pattern is replaced with the schemas that it matches.

    Raises:
        Failure: A profile would generate a role that another entry or another schema already defines, or the
            result would exceed the limits.
    """
    desired = DesiredState.from_policy(policy)
    if not has_schema_patterns(desired):
        return desired
    existing = set()
    for schema in snapshot.schemas.values():
        if not is_system_schema(schema.name) and schema.oid not in require(snapshot.extension_schemas):
            existing.add(schema.name)
    declared = {name for name in desired.schemas if not is_pattern(name)}
    return _PatternExpander(desired, sorted(existing | declared)).expand(snapshot)


def has_schema_patterns(policy: Policy) -> bool:
    """Return whether a policy refers to schemas with a pattern."""
    return any(is_pattern(name) for name in _list_schema_names(policy))


def _list_schema_names(policy: Policy) -> Iterator[str | None]:
    """Yield every schema name or pattern in the policy."""
    yield from policy.schemas
    for entry in (*policy.grants, *policy.name_consents):
        yield _get_schema_name(entry)
    for default in policy.default_privileges:
        yield default.schema


def _get_schema_name(entry: GrantEntry) -> str | None:
    if entry.kind == "schema":
        return entry.name
    return entry.schema


class _PatternExpander:
    """Expands the patterns of one policy.

    A pattern in ``schemas`` matches any declared schema, and any existing one that does not belong to an extension.
    Other patterns match only managed schemas.
    """

    def __init__(self, desired: DesiredState, known_schemas: Sequence[str]) -> None:
        self._desired = desired
        self._schemas = {name: schema for name, schema in desired.schemas.items() if not is_pattern(name)}
        #: The schemas that each pattern matches.
        self._matches: dict[str, list[str]] = {}
        #: The names of the roles that profiles generate, by the role name that contains the pattern and by schema.
        self._generated: dict[str, dict[str, str]] = {}
        self._warnings: list[Finding] = []
        self._known_schemas = known_schemas
        for pattern, schema in desired.schemas.items():
            if is_pattern(pattern):
                self._add_matching_schemas(pattern, schema, known_schemas)

    def expand(self, snapshot: Snapshot) -> DesiredState:
        """Return the desired state without patterns."""
        desired = self._desired
        self._check_size()
        roles = self._expand_roles()
        grants: list[GrantEntry] = []
        for entry in desired.grants:
            grants += self._expand_grant(entry)
        defaults: list[DefaultPrivilegeEntry] = []
        for default in desired.default_privileges:
            defaults += self._expand_default(default)

        named_roles = {name: path for name, path in desired.named_roles.items() if name not in self._generated}
        for by_schema in self._generated.values():
            for name in by_schema.values():
                named_roles[name] = roles[name].source

        warnings = list(desired.warnings)
        warnings += dict.fromkeys(self._warnings)
        warnings += self._warn_about_other_owners(snapshot)
        return replace(
            desired,
            roles=roles,
            schemas=self._schemas,
            grants=tuple(grants),
            name_consents=tuple(each for entry in desired.name_consents for each in self._expand_grant(entry)),
            default_privileges=tuple(defaults),
            named_roles=named_roles,
            unreached_entries=tuple(self._list_unreached(snapshot)),
            warnings=tuple(warnings),
        )

    def _check_size(self) -> None:
        """Raise Failure if the patterns would expand the manifest beyond its limits."""
        desired = self._desired
        entries = (*desired.grants, *desired.name_consents)
        sizes = [(each.source, _get_schema_name(each), len(each.roles) * (len(each.columns) or 1)) for each in entries]
        sizes += [(each.source, each.schema, 1) for each in desired.default_privileges]
        expansions = (
            Expansion(source, len(self._match_managed(str(schema), source)) if is_pattern(schema) else 1, width)
            for source, schema, width in sizes
        )
        templates = (role for role in desired.roles.values() if role.is_template)
        roles = (Expansion(each.source, ENTRIES_PER_ROLE * len(self._matches[str(each.schema)])) for each in templates)
        if excess := Tally().add(chain(roles, expansions)):
            raise as_failure([Finding(path=excess.path, message=excess.message, hint=SPLIT_HINT)])

    def _add_matching_schemas(self, pattern: str, schema: DesiredSchema, known_schemas: Sequence[str]) -> None:
        names = [name for name in known_schemas if matches(name, pattern)]
        self._matches[pattern] = names
        self._warnings += self._warn_about_ignored(
            pattern, schema, [name for name in names if name not in self._desired.schemas]
        )
        for name in names:
            self._schemas.setdefault(name, replace(schema, name=name, owner=None, create_owner=None))
        if not names and pattern.strip("*"):
            self._warnings.append(Finding.warning("no_match", f'no schema matches "{pattern}"', path=schema.source))

    def _warn_about_ignored(self, pattern: str, schema: DesiredSchema, names: Sequence[str]) -> Iterator[Finding]:
        """Yield a warning if ``ignore_schemas`` overlaps a pattern. A wider item is meant for the remaining schemas."""
        for item in self._desired.ignore_schemas:
            if not matches(pattern, item) and (both := [name for name in names if matches(name, item)]):
                message = f'"{item}" in ignore_schemas has no effect on {join_names(both)}, which "{pattern}" manages'
                hint = "Under schemas, narrow the pattern, or list these schemas by name if they should be managed."
                yield Finding.warning("restriction_ineffective", message, objects=both, path=schema.source, hint=hint)

    def _list_unreached(self, snapshot: Snapshot) -> Iterator[GrantEntry]:
        """Yield each entry with ``state: absent`` for each unlisted schema that its schema pattern would match."""
        unlisted = [snapshot.schema_named(name) for name in self._known_schemas if name not in self._schemas]
        names = [each.name for each in unlisted if each and not belongs_to_provider(each, snapshot)]
        names = [name for name in names if not matches_any(name, self._desired.ignore_schemas)]
        for entry in self._desired.grants:
            pattern = _get_schema_name(entry)
            for name in names if entry.is_absent and is_pattern(pattern) else ():
                if matches(name, str(pattern)):
                    yield replace(entry, name=name) if entry.kind == "schema" else replace(entry, schema=name)

    def _expand_roles(self) -> dict[str, DesiredRole]:
        roles: dict[str, DesiredRole] = {}
        for name, role in self._desired.roles.items():
            if not role.is_template:
                roles[name] = role
        for name, role in self._desired.roles.items():
            if name not in roles:
                self._generated[name] = self._generate_roles(role, roles)
        return roles

    def _generate_roles(self, template: DesiredRole, roles: dict[str, DesiredRole]) -> dict[str, str]:
        """Add a profile's role for each matching schema to ``roles``, and return the new names by schema."""
        profile = str(template.profile)
        names = {}
        for schema in self._matches[str(template.schema)]:
            name = fill_pattern(str(template.role_pattern), schema, profile)
            if name in roles:
                message = (
                    f'profile "{profile}" generates role "{name}" for schema "{schema}", '
                    f"but {roles[name].source} already declares it"
                )
                raise as_failure([Finding(path=template.source, role=name, message=message)])
            config = template.config
            if config:
                config = fill_settings(config, schema, profile)
            roles[name] = replace(template, name=name, schema=schema, config=config)
            names[schema] = name
        return names

    def _expand_grant(self, entry: GrantEntry) -> Iterator[GrantEntry]:
        pattern = _get_schema_name(entry)
        if not is_pattern(pattern):
            yield entry
            return
        for schema in self._match_managed(str(pattern), entry.source):
            roles = tuple(self._get_role_name(role, schema) for role in entry.roles)
            if entry.kind == "schema":
                yield replace(entry, roles=roles, name=schema)
            else:
                yield replace(entry, roles=roles, schema=schema, schema_pattern=pattern)

    def _get_role_name(self, role: str, schema: str) -> str:
        if role in self._generated:
            return self._generated[role][schema]
        return role

    def _expand_default(self, entry: DefaultPrivilegeEntry) -> Iterator[DefaultPrivilegeEntry]:
        if not is_pattern(entry.schema):
            yield entry
            return
        for schema in self._match_managed(str(entry.schema), entry.source):
            yield replace(entry, schema=schema)

    def _match_managed(self, pattern: str, source: str) -> list[str]:
        """Return the managed schemas that an entry's pattern matches, and warn if there are none."""
        if pattern not in self._matches:
            self._matches[pattern] = [name for name in sorted(self._schemas) if matches(name, pattern)]
        if not self._matches[pattern]:
            self._warnings.append(Finding.warning("no_match", f'no managed schema matches "{pattern}"', path=source))
        return self._matches[pattern]

    def _warn_about_other_owners(self, snapshot: Snapshot) -> Iterator[Finding]:
        """Yield a warning for each pattern whose declared owner does not own all matching schemas."""
        for pattern, declared in self._desired.schemas.items():
            if declared.owner is None or not is_pattern(pattern):
                continue
            others = []
            for name in self._matches[pattern]:
                schema = snapshot.schema_named(name)
                if schema and snapshot.ref(schema.owner).name != declared.owner:
                    others.append(name)
            if others:
                yield (
                    Finding.warning(
                        "schemas_of_other_owner",
                        f'pattern "{pattern}" does not change ownership, and matches schemas that "{declared.owner}" '
                        f"does not own: {join_names(others)}",
                        objects=others,
                    )
                )
