# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Report the SECURITY DEFINER routines that lead to closed data, with the entries that close or accept them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import datetime
from typing import NamedTuple

from ...access.grants import Grants
from ...access.object_lookup import LocatedObject
from ...access.role_sets import IMMEDIATE, PUBLIC_BIT, RoleSet, split_roles
from ...common.findings import Finding, join_names
from ...common.grouping import group_by
from ...common.names import can_be_named
from ...common.privileges import is_predefined
from ...model.policy import GrantEntry, Policy
from ...model.roles import PUBLIC_REF
from .bypass_findings import describe_access, name_restriction
from .bypasses import Bypass, list_names
from .offered_entries import MAX_ENTRY_NAMES, Coverage, Placement
from .openings import Sides, Status


class _Subject(NamedTuple):
    """What the routines of one finding have in common.

    Attributes:
        status: Whether the plan opens them.
        holder: The role that has EXECUTE, or PUBLIC.
        ends: When that expires.
        grantees: The roles for an entry that accepts them.
        callers: The other roles that need EXECUTE once PUBLIC has lost it.
    """

    status: Status
    holder: str
    ends: datetime
    grantees: tuple[str, ...]
    callers: tuple[str, ...]


def report_definers(bypasses: Iterable[Bypass], sides: Sides, policy: Policy) -> Iterator[Finding]:
    """Yield a finding for each entry that would accept some routines. It is an error if the plan opens them."""
    routines: dict[int, LocatedObject] = {}
    by_routine: dict[int, list[Bypass]] = defaultdict(list)
    for bypass in (each for each in bypasses if each.status is not Status.ACCEPTED):
        for oid, ways in group_by(bypass.ways, lambda way: way.relation.item.oid).items():
            routines[oid] = ways[0].relation
            by_routine[oid].append(bypass._replace(ways=ways))

    by_schema: dict[tuple[_Subject, str], dict[str, list[Bypass]]] = defaultdict(dict)
    for oid, found in by_routine.items():
        routine, after = routines[oid], sides.after
        restricted = after.roles.collect(after.state.role_oid(name) or 0 for each in found for name in each.roles)
        for key, same in group_by(found, lambda each: (each.status, each.holder, each.ends)).items():
            others = (
                _find_other_callers(routine, found[0].reaching, restricted, after) if key[1] == PUBLIC_REF.name else 0
            )
            grantees = tuple(sorted({name for each in same for name in each.grantees}))
            subject = _Subject(*key, grantees, tuple(sorted(list_names(after.roles, others))))
            by_schema[subject, str(routine.key.schema)][routine.item.label] = same

    by_pattern = group_by((entry for entry in policy.grants if entry.is_absent), lambda entry: entry.schema_pattern)
    for (subject, names), keys in group_by(by_schema, lambda key: (key[0], tuple(sorted(by_schema[key])))).items():
        same = [bypass for key in keys for each in by_schema[key].values() for bypass in each]
        schemas = _abbreviate(sorted(schema for _subject, schema in keys), by_pattern)
        yield _describe(subject, same, _advise(subject, schemas, names))


def _abbreviate(schemas: list[str], by_pattern: Mapping[str | None, Sequence[GrantEntry]]) -> list[str]:
    """Return a closing entry's pattern if it stands for exactly these tenants, so that it covers the next one too."""
    for pattern, entries in by_pattern.items() if len(schemas) > 1 else ():
        if pattern and {entry.schema for entry in entries} == set(schemas):
            return [pattern]
    return list(filter(can_be_named, schemas))


def _find_other_callers(routine: LocatedObject, reaching: RoleSet, restricted: RoleSet, after: Grants) -> RoleSet:
    """Return roles that cover the unrestricted logins which call a routine through PUBLIC, and groups if possible."""
    graph = after.roles
    keeping = graph.reach(IMMEDIATE, (routine.group.holders["EXECUTE"] & ~PUBLIC_BIT) | routine.group.owner)
    remaining = reaching & graph.logins & ~(restricted | keeping | graph.unreported)
    chosen = 0
    for group in split_roles(after.schemas[str(routine.key.schema)].holders.get("USAGE", 0) & ~PUBLIC_BIT & ~keeping):
        if not (graph.find_members(group) & restricted or is_predefined(graph.get_name(group))):
            chosen |= group
    return chosen | (remaining & ~graph.reach(IMMEDIATE, chosen))


def _describe(subject: _Subject, bypasses: Sequence[Bypass], hint: str) -> Finding:
    roles = sorted({name for each in bypasses for name in each.roles})
    objects = sorted({way.relation.label for each in bypasses for way in each.ways})
    restrictions = sorted(
        name_restriction(*kind, (way.table.label for each in same for way in each.ways))
        for kind, same in group_by(bypasses, lambda each: (each.limit, each.hidden)).items()
    )
    access = f"call SECURITY DEFINER {join_names(objects)}, whose owner is not bound by {join_names(restrictions)}"
    return describe_access(subject.status, roles, access, objects, hint)


def _advise(subject: _Subject, schemas: Sequence[str], names: Sequence[str]) -> str:
    placement = Placement(tuple(schemas))
    coverage = Coverage("", ("EXECUTE",), type="function")
    revoking = placement.offer(coverage, [subject.holder], names, state="absent")
    granting = placement.offer(coverage, subject.callers, names) if subject.callers else None
    closing = f"revoke EXECUTE from {subject.holder}"
    if len(subject.callers) > MAX_ENTRY_NAMES:
        closing += f", and grant it to a group of its {len(subject.callers)} other callers"
    elif revoking:
        closing += f". For that, {revoking}" + (
            f". To keep it for the other roles that can call it, as far as they need it, also {granting}"
            if granting
            else ""
        )
    accepting = placement.offer(coverage._replace(ends=subject.ends), subject.grantees, names, allow_bypass=True)
    return (
        f"If it could return that data, give it an owner that cannot read it, or {closing}. "
        f"To accept it, which takes an apply, {accepting or 'set allow_bypass on an entry that grants it.'}"
    )
