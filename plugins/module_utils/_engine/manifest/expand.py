# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Makes one policy of all that is declared: profiles become roles and rules, and everything has to fit together."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace
from itertools import chain
from typing import Any

from ..common import privileges
from ..common.formatting import show_value
from ..common.patterns import is_pattern
from ..common.suggestions import Suggester
from ..common.text_checks import InvalidValue, check_declared_role, fill_pattern
from ..model.policy import DefaultPrivilegeEntry, DesiredSchema, GrantEntry, Policy, fill_settings
from .declarations import Binding, Declarations
from .passwords import add_passwords
from .policy_checks import check_future, check_memberships, check_retirements, check_schema_patterns, find_idle_rules
from .spec import DEFAULT_ROLE_PATTERN


def expand(declared: Declarations, passwords: Any = None) -> Policy:
    """Return the policy; what does not fit together goes into the report. ``passwords``: the option of this name."""
    default_owner = declared.get_shared("default_owner")
    schemas = {
        name: replace(schema, create_owner=default_owner if schema.owner is None else schema.owner)
        for name, schema in declared.schemas.items()
    }
    defaults = [rule if rule.owner else replace(rule, owner=default_owner or "") for rule in declared.default_rules]
    profile_rules, profile_defaults = _bind_profiles(declared, schemas)
    if default_owner is None and "default_owner" not in declared.unreadable:
        for path, why in declared.ownerless.items():
            declared.report.add(path, f"is required: {why}")
    warnings = add_passwords(declared, passwords)
    check_retirements(declared)
    check_memberships(declared)
    defaults += profile_defaults
    rules = (*declared.rules, *profile_rules)
    check_future(declared.report, rules)
    check_schema_patterns(declared.report, declared.rules, schemas)
    idle = find_idle_rules(rules)
    warnings += [f"{source} gives nothing, because {other} takes it" for source, other in idle.items()]
    return Policy(
        roles=declared.roles,
        memberships=declared.edges,
        member_lists=declared.stanzas,
        exclusive_groups=frozenset(declared.exclusive),
        member_of=declared.member_of,
        directory_groups=declared.people,
        schemas=schemas,
        grants=tuple(rule for rule in rules if rule.source not in idle),
        default_privileges=tuple(defaults),
        claims=tuple(declared.claims),
        retirements=declared.retirements,
        assertions=tuple(declared.assertions),
        ignore_roles=declared.ignore_roles,
        databases=tuple(declared.databases),
        named_roles=_first(((role.name, role.source) for role in declared.roles.values()), declared.named_roles),
        named_as_nonmember=frozenset(name for name, path in declared.named_roles if ".members" not in path),
        line_numbers=declared.report.lines,
        warnings=tuple(warnings),
    )


def _first(*pairs: Iterable[tuple[str, str]]) -> dict[str, str]:
    """Names with the first path of each."""
    paths: dict[str, str] = {}
    for name, path in chain(*pairs):
        paths.setdefault(name, path)
    return paths


def _bind_profiles(
    declared: Declarations, schemas: Mapping[str, DesiredSchema]
) -> tuple[list[GrantEntry], list[DefaultPrivilegeEntry]]:
    """Add the roles that profiles generate, and return their rules."""
    rules: list[GrantEntry] = []
    defaults: list[DefaultPrivilegeEntry] = []
    known = Suggester(declared.profiles)
    for binding in declared.bindings:
        profile = declared.profiles.get(binding.profile)
        if profile is None:
            if "profiles" not in declared.unreadable:
                hint = known.hint(binding.profile)
                declared.report.add(binding.source, f"unknown profile {show_value(binding.profile)}{hint}")
            continue
        name = _name_role(declared, binding)
        if name is None:
            continue
        config = profile.role.config
        if config and not is_pattern(binding.schema):
            config = fill_settings(config, binding.schema, binding.profile)
        role = replace(profile.role, name=name, source=binding.source, schema=binding.schema, config=config)
        declared.add_role(replace(role, role_pattern=_find_pattern(declared, binding)))
        for rule in profile.rules:
            in_schema = privileges.KINDS[rule.kind].in_schema
            schema, target = (binding.schema, rule.name) if in_schema else (None, binding.schema)
            rules.append(replace(rule, roles=(name,), schema=schema, name=target, source=f"{rule.source} for {name}"))
        owner = schemas[binding.schema].create_owner
        if profile.default_rules and owner is None and binding.owner_path is not None:
            why = (
                f"the profile {show_value(binding.profile)} has default privileges, and they belong to the role that creates"
                " the objects"
            )
            declared.ownerless.setdefault(binding.owner_path, why)
        defaults += (
            replace(rule, role=name, source=f"{rule.source} for {name}", owner=owner or "", schema=binding.schema)
            for rule in profile.default_rules
        )
    return rules, defaults


def _find_pattern(declared: Declarations, binding: Binding) -> str:
    return binding.pattern or declared.get_shared("role_pattern") or DEFAULT_ROLE_PATTERN


def _name_role(declared: Declarations, binding: Binding) -> str | None:
    """The name of the role that a profile generates for a schema, None if no role can have it."""
    name = fill_pattern(_find_pattern(declared, binding), binding.schema, binding.profile)
    try:
        if privileges.is_predefined(name):
            raise InvalidValue(f"{show_value(name)} is reserved, names that begin with pg_ are PostgreSQL's own")
        return check_declared_role(name)
    except InvalidValue as exc:
        message = f"the role that the profile {show_value(binding.profile)} generates here cannot have its name: {exc}"
        declared.report.add(binding.source, message, role=name)
        return None
