# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Which schemas and shared objects a manifest manages, and which schemas its patterns mean."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from ...common.failure import as_failure
from ...common.patterns import is_pattern, matches
from ...common.privileges import is_system_schema
from ...common.problems import Problem
from ...common.text_checks import fill_pattern
from ...model.desired_state import DesiredState
from ...model.policy import DefaultPrivilegeEntry, DesiredRole, GrantEntry, Policy, fill_settings
from ...model.snapshot import Snapshot


@dataclass(frozen=True)
class Scope:
    """The managed ``schemas``, and ``shared`` objects by kind and name, each with what makes it managed.

    ``inspected``: the schemas whose objects the run reads, including those that rules name without making them managed.
    ``spares_public``: the managed schemas where PUBLIC keeps what it has.
    """

    schemas: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    shared: Mapping[tuple[str, str], tuple[str, ...]] = field(default_factory=dict)
    inspected: frozenset[str] = frozenset()
    spares_public: frozenset[str] = frozenset()

    def summary(self) -> Mapping[str, tuple[str, ...]]:
        """Return every managed schema and shared object with its sources, for the result."""
        managed = {f"schema {name}": sources for name, sources in self.schemas.items()}
        managed.update((f"{kind.replace('_', ' ')} {name}", sources) for (kind, name), sources in self.shared.items())
        return dict(sorted(managed.items()))


def compute_scope(policy: Policy, database: str) -> Scope:
    """Return the scope of a policy without patterns for schemas. ``database``: the connected one."""
    managed: dict[str, list[str]] = defaultdict(list)
    shared: dict[tuple[str, str], list[str]] = defaultdict(list)
    for desired in policy.schemas.values():
        managed[desired.name].append(desired.source)
    for kind, name, source in policy.claims:
        if kind != "schema":
            shared[kind, name or database].append(source)
        elif name is not None and not is_system_schema(name):
            managed[name].append(source)
    return Scope(
        schemas={name: _shorten(sources) for name, sources in sorted(managed.items())},
        shared={key: _shorten(sources) for key, sources in sorted(shared.items())},
        inspected=frozenset(managed) | {rule.schema for rule in policy.grants if rule.schema is not None},
        spares_public=frozenset(
            name for name in managed if name not in policy.schemas or policy.schemas[name].spares_public
        ),
    )


def _shorten(sources: list[str], most: int = 3) -> tuple[str, ...]:
    """Return the first sources and a count. Three of a thousand rules are enough to explain a schema."""
    unique = list(dict.fromkeys(sources))
    rest = len(unique) - most
    return (*unique[:most], f"and {rest} more") if rest > 0 else tuple(unique)


# ---- patterns for schemas -------------------------------------------------------------------------------------------


def expand_schema_patterns(policy: Policy, state: Snapshot) -> DesiredState:
    """Return the policy with the schemas that its patterns match instead of the patterns.

    Raises Failure if two schemas would make the same role.
    """
    policy = DesiredState.from_policy(policy)
    if not any(map(is_pattern, _list_schemas(policy))):
        return policy
    there = [schema.name for schema in state.schemas.values() if not is_system_schema(schema.name)]
    known = sorted({*there, *(name for name in policy.schemas if not is_pattern(name))})
    return _Filling(policy, known).fill(state)


def _list_schemas(policy: Policy) -> Iterator[str | None]:
    """Return the names of schemas and the patterns for some, wherever the policy has them."""
    yield from policy.schemas
    for rule in policy.grants:
        yield rule.name if rule.kind == "schema" else rule.schema
    for default in policy.default_privileges:
        yield default.schema


class _Filling:
    """Puts names in the place of patterns."""

    def __init__(self, policy: DesiredState, known: Sequence[str]) -> None:
        self._policy = policy
        self._schemas = {name: desired for name, desired in policy.schemas.items() if not is_pattern(name)}
        self._matched: dict[str, list[str]] = {}
        self._warnings: list[str] = []
        for pattern, desired in policy.schemas.items():
            if is_pattern(pattern):
                self._matched[pattern] = [name for name in known if matches(name, pattern)]
                for name in self._matched[pattern]:
                    self._schemas.setdefault(name, replace(desired, name=name, owner=None, create_owner=None))
                if not self._matched[pattern] and pattern.strip("*"):
                    self._warnings.append(f"{desired.source}: no schema matches {pattern}")
        #: What the roles of profiles are called, by the name with the pattern in it, and by schema.
        self._made: dict[str, dict[str, str]] = {}

    def fill(self, state: Snapshot) -> DesiredState:
        """Return the policy without patterns."""
        policy = self._policy
        roles = self._fill_roles()
        rules = tuple(filled for rule in policy.grants for filled in self._fill_rule(rule))
        defaults = tuple(filled for rule in policy.default_privileges for filled in self._fill_default(rule))
        named = {name: path for name, path in policy.named_roles.items() if name not in self._made}
        named.update((name, roles[name].source) for names in self._made.values() for name in names.values())
        warnings = (*policy.warnings, *dict.fromkeys(self._warnings), *self._find_other_owners(state))
        return replace(
            policy,
            roles=roles,
            schemas=self._schemas,
            grants=rules,
            default_privileges=defaults,
            named_roles=named,
            warnings=warnings,
        )

    def _fill_roles(self) -> dict[str, DesiredRole]:
        roles: dict[str, DesiredRole] = {}
        for name, role in self._policy.roles.items():
            if role.schema is None or not is_pattern(role.schema):
                roles[name] = role
        for name, role in self._policy.roles.items():
            if name in roles:
                continue
            schema, profile, naming = str(role.schema), str(role.profile), str(role.role_pattern)
            made = self._made[name] = {each: fill_pattern(naming, each, profile) for each in self._matched[schema]}
            for each, new in made.items():
                if new in roles:
                    message = (
                        f"the profile {profile} makes the role {new} for {each}, and {roles[new].source} declares it"
                    )
                    raise as_failure([Problem(path=role.source, role=new, message=message)])
                config = role.config and fill_settings(role.config, each, profile)
                roles[new] = replace(role, name=new, schema=each, config=config)
        return roles

    def _fill_rule(self, rule: GrantEntry) -> Iterator[GrantEntry]:
        pattern = rule.name if rule.kind == "schema" else rule.schema
        if not is_pattern(pattern):
            yield rule
            return
        for name in self._find(str(pattern), rule.source):
            roles = tuple(self._made[role][name] if role in self._made else role for role in rule.roles)
            if rule.kind == "schema":
                yield replace(rule, roles=roles, name=name)
            else:
                yield replace(rule, roles=roles, schema=name, from_schema_pattern=True)

    def _fill_default(self, rule: DefaultPrivilegeEntry) -> Iterable[DefaultPrivilegeEntry]:
        if not is_pattern(rule.schema):
            return [rule]
        return [replace(rule, schema=name) for name in self._find(str(rule.schema), rule.source)]

    def _find(self, pattern: str, source: str) -> list[str]:
        """Return the managed schemas that a line means."""
        if pattern not in self._matched:
            self._matched[pattern] = [name for name in sorted(self._schemas) if matches(name, pattern)]
        if not self._matched[pattern]:
            self._warnings.append(f"{source}: no schema under schemas matches {pattern}")
        return self._matched[pattern]

    def _find_other_owners(self, state: Snapshot) -> Iterator[str]:
        """Return a warning for each pattern with an owner who does not own all of its schemas."""
        for pattern, desired in self._policy.schemas.items():
            if desired.owner is None or not is_pattern(pattern):
                continue
            found = [(name, state.schema_named(name)) for name in self._matched[pattern]]
            others = [name for name, schema in found if schema and state.ref(schema.owner).name != desired.owner]
            if others:
                more = f" and {len(others) - 3} more" if len(others) > 3 else ""
                yield f"{', '.join(others[:3])}{more} do not belong to {desired.owner}, and {pattern} changes no owner"
