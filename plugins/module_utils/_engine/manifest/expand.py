# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Turn declarations into a policy: expand profiles into roles and grants, and run the checks across entries."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from ..common.expansion import ENTRIES_PER_ROLE, Expansion
from ..common.formatting import show_value
from ..common.patterns import is_pattern
from ..common.privileges import KINDS, is_predefined
from ..common.services import API_ROLES
from ..common.suggestions import Suggester
from ..common.text_checks import InvalidValue, check_declared_role, fill_pattern
from ..model.policy import DefaultPrivilegeEntry, DesiredRole, DesiredSchema, GrantEntry, Policy, fill_settings
from ..validation.grants import check_grants
from .declarations import Binding, EntryCollector, Profile
from .passwords import add_passwords
from .policy_checks import check_memberships, check_retirements, describe_reserved_role
from .spec import DEFAULT_ROLE_PATTERN


def expand(declared: EntryCollector, passwords: Any = None) -> Policy:
    """Return the policy for a complete set of declarations. It is valid only if their report has no problems.

    Args:
        declared: The declarations. They receive the generated roles, the passwords and any further problems.
        passwords: The unvalidated ``passwords`` option.
    """
    return check_grants(expand_profiles(declared, passwords), declared.report)


def expand_profiles(declared: EntryCollector, passwords: Any = None) -> Policy:
    """Like ``expand``, but without ``check_grants``, for entries that will be combined with others."""
    default_owner = declared.get_global("default_owner")
    schemas = {}
    for name, schema in declared.schemas.items():
        schemas[name] = replace(schema, create_owner=schema.owner or default_owner, object_owner=schema.owner)
    defaults = []
    for entry in declared.default_privileges:
        defaults.append(replace(entry, owner=entry.owner or default_owner or ""))
    grants = list(declared.grants)

    profile_names = Suggester(declared.profiles)
    bindings = declared.bindings if declared.admit(_measure_profiles(declared)) else []
    for binding in bindings:
        role = _generate_role(declared, binding, profile_names)
        if role is not None:
            declared.add_role(role)
            grants += _generate_grants(declared.profiles[binding.profile], binding, role.name)
            defaults += _generate_default_privileges(declared, binding, schemas[binding.schema], role.name)

    _check_missing_owners(declared)
    warnings = add_passwords(declared, passwords)
    check_retirements(declared)
    check_memberships(declared)
    return Policy(
        roles=declared.roles,
        memberships=declared.memberships,
        member_lists=declared.member_lists,
        exclusive_groups=frozenset(declared.exclusive_groups),
        member_of=declared.member_of,
        directory_groups=declared.directory_groups,
        released_groups=declared.released_groups,
        schemas=schemas,
        grants=tuple(grants),
        default_privileges=tuple(defaults),
        claims=tuple(declared.claims),
        retirements=declared.retirements,
        assertions=tuple(declared.assertions),
        requirements=tuple(declared.requirements),
        ignore_roles=declared.ignore_roles,
        ignore_schemas=declared.ignore_schemas,
        complete=declared.complete,
        databases=tuple(declared.databases),
        database_owner=declared.database_owner,
        named_roles=_find_first_references(declared),
        named_as_nonmember=frozenset(name for name, path in declared.named_roles if ".members" not in path),
        api_roles=_find_api_roles(grants, defaults),
        ignore_sources=declared.ignore_sources,
        exported_names=frozenset(declared.exported_names),
        line_numbers=declared.report.lines,
        reasons=declared.reasons,
        formats=declared.formats,
        warnings=(*declared.warnings, *warnings),
    )


def _measure_profiles(declared: EntryCollector) -> Iterator[Expansion]:
    """Yield what each use of a profile adds to the manifest."""
    for binding in declared.bindings:
        if profile := declared.profiles.get(binding.profile):
            yield Expansion(binding.source, ENTRIES_PER_ROLE + len(profile.grants) + len(profile.default_privileges))


def _find_api_roles(grants: list[GrantEntry], defaults: list[DefaultPrivilegeEntry]) -> frozenset[str]:
    """Return the API roles that are granted privileges. Revoking one privilege must not revoke all the others."""
    grantees = {entry.role for entry in defaults if entry.present}
    for grant in grants:
        if grant.present:
            grantees.update(grant.roles)
    return API_ROLES & grantees


def _find_first_references(declared: EntryCollector) -> dict[str, str]:
    """Return the path of each role's declaration, or else of the first reference to it."""
    paths = {name: role.source for name, role in declared.roles.items()}
    for name, path in (*declared.named_roles, *declared.directory_users):
        paths.setdefault(name, path)
    return paths


def _check_missing_owners(declared: EntryCollector) -> None:
    if declared.get_global("default_owner") is not None or "default_owner" in declared.incomplete_sections:
        return
    for path, reason in declared.missing_owners.items():
        declared.report.add(path, f"is required, because {reason}")


def _generate_role(declared: EntryCollector, binding: Binding, profile_names: Suggester) -> DesiredRole | None:
    """Return the role that a profile generates for a schema, or None if the profile or the role name is invalid."""
    profile = declared.profiles.get(binding.profile)
    if profile is None:
        if "profiles" not in declared.incomplete_sections:
            message = f"unknown profile {show_value(binding.profile)}"
            declared.report.add(binding.source, message, profile_names.suggest(binding.profile))
        return None

    role_pattern = binding.role_pattern or declared.get_global("role_pattern") or DEFAULT_ROLE_PATTERN
    name = fill_pattern(role_pattern, binding.schema, binding.profile)
    try:
        _check_generated_name(name)
    except InvalidValue as error:
        message = f"profile {show_value(binding.profile)} generates an invalid role name: {error.message}"
        declared.report.add(binding.source, message, role=name)
        return None

    config = profile.role.config
    # For a schema pattern, the planner fills in the settings once it knows the schemas.
    if config and not is_pattern(binding.schema):
        config = fill_settings(config, binding.schema, binding.profile)
    return replace(
        profile.role, name=name, source=binding.source, schema=binding.schema, config=config, role_pattern=role_pattern
    )


def _check_generated_name(name: str) -> None:
    if is_predefined(name):
        raise InvalidValue(describe_reserved_role(name))
    check_declared_role(name)


def _generate_grants(profile: Profile, binding: Binding, role: str) -> list[GrantEntry]:
    grants = []
    for template in profile.grants:
        grant = replace(template, roles=(role,), source=f"{template.source} for {role}", profile=binding.profile)
        if KINDS[grant.kind].in_schema:
            grants.append(replace(grant, schema=binding.schema))
        else:
            grants.append(replace(grant, schema=None, name=binding.schema))
    return grants


def _generate_default_privileges(
    declared: EntryCollector, binding: Binding, schema: DesiredSchema, role: str
) -> list[DefaultPrivilegeEntry]:
    """Return a profile's default privileges for one schema, whose owner is assumed to create the objects."""
    templates = declared.profiles[binding.profile].default_privileges
    owner = binding.fallback_owner or schema.create_owner
    if templates and owner is None and binding.missing_owner_path is not None:
        reason = (
            f"profile {show_value(binding.profile)} has default privileges, which belong to the role that creates the"
            " objects"
        )
        declared.missing_owners.setdefault(binding.missing_owner_path, reason)
    entries = []
    for template in templates:
        source = f"{template.source} for {role}"
        entries.append(replace(template, role=role, source=source, owner=owner or "", schema=schema.name))
    return entries
