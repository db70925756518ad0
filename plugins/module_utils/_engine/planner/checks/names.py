# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Refuse the slips among those names in a manifest that would otherwise match nothing without an error."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from functools import cache
from itertools import filterfalse

from ...common.findings import Finding
from ...common.grouping import group_by
from ...common.near_misses import OTHER_OBJECT, ExistingNames
from ...common.patterns import is_pattern, matches
from ...common.privileges import KINDS, is_predefined, is_system_schema
from ...common.signatures import split_signature
from ...model.desired_state import DesiredState
from ...model.objects import ObjectGroup
from ...model.policy import GrantEntry, Policy
from ...model.snapshot import Snapshot

_OTHER_ROLE = "If a different role is meant, declare the existing one too, or add its exact name to ignore_roles."
_OTHER_SCHEMA = "If a different schema is meant, list the existing one in schemas or ignore_schemas."


def check_names(
    policy: Policy, desired: DesiredState, snapshot: Snapshot, columns: Mapping[int, Sequence[str]]
) -> list[Finding]:
    """Return a problem for each near miss or pasted name in the transaction's part, except in assertions.

    Args:
        policy: The manifest, with its schema patterns.
        desired: The resolved manifest.
        snapshot: The roles, the schemas, and the objects in the inspected schemas.
        columns: ``Lookups.all_columns``.
    """
    problems: list[Finding] = []
    if desired.part.has_roles:
        problems += _check_roles(desired, snapshot)
    if desired.part.has_local_objects:
        problems += _check_schemas(policy, snapshot)
        problems += _check_objects(desired, snapshot, columns)
    return list(dict.fromkeys(problems))


def list_declared_roles(policy: Policy) -> set[str]:
    """Return the roles whose exact names a manifest spells out, so that a similar name differs on purpose."""
    own = (name for name, role in policy.roles.items() if not role.login_only)
    return {*own, *policy.retirements, *filterfalse(is_pattern, policy.ignore_roles)}


def _check_roles(desired: DesiredState, snapshot: Snapshot) -> Iterator[Finding]:
    names = [role.name for role in snapshot.roles.values()]
    existing = ExistingNames("role", names)
    declared = list_declared_roles(desired).union(filter(is_predefined, names))
    exported = desired.exported_names
    for role in desired.roles.values():
        # A missing external role is an error anyway, and a directory's names must not stop the plan.
        if not (role.external or role.login_only):
            yield from existing.check(role.source, [role.name], _OTHER_ROLE, declared, exported)
    for retirement in desired.retirements.values():
        advice = "If its own role has been dropped, delete the entry."
        yield from existing.check(retirement.source, [retirement.name], advice, declared, ())
    for name, group in desired.directory_groups.items():
        path = f"{desired.member_lists[name]}.except"
        yield from existing.check(path, group.excepted, OTHER_OBJECT, declared, ())
    for path, patterns in _group_by_source("ignore_roles", desired.ignore_roles, desired).items():
        yield from existing.check(path, patterns, OTHER_OBJECT, declared, exported)


def _group_by_source(key: str, patterns: Sequence[str], policy: Policy) -> dict[str, list[str]]:
    return group_by(patterns, lambda pattern: policy.ignore_sources.get((key, pattern), key))


def _check_schemas(policy: Policy, snapshot: Snapshot) -> Iterator[Finding]:
    names = [schema.name for schema in snapshot.schemas.values()]
    system = set(filter(is_system_schema, names))
    declared = system.union(policy.schemas, policy.ignore_schemas) - {"*"}
    exact = set(filterfalse(is_pattern, declared))
    exported = policy.exported_names
    existing = ExistingNames("schema", names)
    for schema in policy.schemas.values():
        others = declared if is_pattern(schema.name) else exact
        yield from existing.check(schema.source, [schema.name], _OTHER_SCHEMA, others, exported)
    for path, patterns in _group_by_source("ignore_schemas", policy.ignore_schemas, policy).items():
        yield from existing.check(path, patterns, OTHER_OBJECT, exact, exported)

    # Any other missing schema in an entry is an error anyway.
    known = ExistingNames("schema", [*names, *(name for name in policy.schemas if not is_pattern(name))])
    written: dict[str, set[str]] = {}
    for entry in policy.grants:
        name = entry.name if entry.kind == "schema" else entry.schema
        if name is not None and (entry.if_exists or is_pattern(name)):
            written.setdefault(entry.source, set()).add(name)
    for default in policy.default_privileges:
        if is_pattern(default.schema):
            written.setdefault(default.source, set()).add(str(default.schema))
    for path, schemas in written.items():
        yield from known.check(path, sorted(schemas), OTHER_OBJECT, system, exported)


def _check_objects(
    desired: DesiredState, snapshot: Snapshot, columns: Mapping[int, Sequence[str]]
) -> Iterator[Finding]:
    in_schemas = [group for group in snapshot.groups if group.column is None and group.schema is not None]
    groups = group_by(in_schemas, lambda group: snapshot.schemas[group.schema or 0].name)

    @cache
    def find_existing(schema: str, kinds: frozenset[str]) -> ExistingNames:
        names = (item.name for each in groups.get(schema, ()) if each.kind in kinds for item in each.members.objects())
        return ExistingNames("object", names, [schema])

    exported = desired.exported_names
    entries = [entry for entry in desired.grants if entry.schema is not None and not entry.expired]
    by_schema = group_by(entries, lambda entry: entry.schema)
    named = {schema: {str(entry.name) for entry in own} - {"*"} for schema, own in by_schema.items()}
    for (source, schema), own in group_by(entries, lambda entry: (entry.source, str(entry.schema))).items():
        first = own[0]
        may_be_missing = first.if_exists or first.schema_pattern is not None
        optional = [entry for entry in own if entry.name != "*" and (may_be_missing or is_pattern(entry.name))]
        if optional or first.excepted:
            existing = find_existing(schema, frozenset(kind for entry in own for kind in entry.kinds))
            names = list(dict.fromkeys(_get_bare_name(entry, existing) for entry in optional))
            # That another entry grants an object is no reason to doubt that this one was meant to close it.
            declared = {str(entry.name) for entry in own} if first.closes else named[schema]
            yield from existing.check(f"{source}.object.name", names, OTHER_OBJECT, declared, exported)
            yield from existing.check(f"{source}.object.except", first.excepted, OTHER_OBJECT, (), ())
        if first.closes and first.columns:
            in_tables = ExistingNames("column", _list_columns(own, groups.get(schema, ()), columns))
            yield from in_tables.check(f"{source}.columns", first.columns, OTHER_OBJECT, (), exported)

    strays = group_by(snapshot.stray_objects, lambda stray: snapshot.schemas[stray.schema].name)
    for declaration in desired.schemas.values():
        # The objects that keep_owner does name are not among the strays, so a name may well match one of them.
        if declaration.keep_owner and declaration.name in strays:
            found = [item.name for each in strays[declaration.name] for own in each.objects.values() for item in own]
            others = find_existing(declaration.name, frozenset(KINDS))
            missing = [name for name in declaration.keep_owner if not others.has(name)]
            path = f"{declaration.source}.keep_owner"
            yield from ExistingNames("object", found, [declaration.name]).check(
                path, missing, OTHER_OBJECT, (), missing
            )


def _get_bare_name(entry: GrantEntry, existing: ExistingNames) -> str:
    """Return an entry's name or pattern without argument types. A signature can have several interpretations."""
    name = str(entry.name)
    if entry.kind != "function" or existing.has(name):
        return name
    readings = [bare for bare, _arguments in split_signature(name)] or [name]
    return next(filter(existing.has, readings), readings[0])


def _list_columns(
    entries: Collection[GrantEntry], groups: Collection[ObjectGroup], columns: Mapping[int, Sequence[str]]
) -> Iterator[str]:
    """Yield the known columns of the tables that the records of one entry name."""
    for group in groups:
        for item in group.members.objects() if KINDS[group.kind].column_privileges else ():
            if item.oid in columns and any(matches(item.name, str(entry.name)) for entry in entries):
                yield from columns[item.oid]
