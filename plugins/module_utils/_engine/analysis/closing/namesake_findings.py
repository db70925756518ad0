# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Report the columns that a role can read although their name is hidden from it, with the entries that settle it."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from datetime import datetime
from functools import cached_property
from typing import NamedTuple

from ...access.grants import Grants
from ...access.object_lookup import ObjectLookup
from ...access.restrictions import Limit
from ...access.role_sets import IMMEDIATE
from ...common.findings import Finding
from ...common.grouping import group_by
from ...common.names import can_be_named
from ...model.policy import GrantEntry, Policy
from ...model.roles import PUBLIC_REF
from ...planner.diff.privileges.binding import find_grantee
from .bypass_findings import describe_bypass
from .bypasses import Bypass, Way, get_table_name
from .offered_entries import EVERY_NAME, Coverage, Placement
from .openings import Status


class _Subject(NamedTuple):
    """What the columns of one finding have in common.

    Attributes:
        status: Whether the plan opens them.
        name: Their name.
        holder: The role that loses them if the name is hidden. It is empty in a profile, as are the ``grantees``.
        grantees: The roles of an entry that accepts them.
        ends: When the privilege expires.
        accepting: The placement of that entry.
        hiding: The placement of the entry that hides the name.
        is_declared: Whether hiding takes effect. An undeclared privilege on a whole table cannot be narrowed.
        is_hiding: Whether the name is hidden from the grantees themselves, so that a pattern grants them nothing.
        is_meant: Whether the access looks intended, so that the hint begins with accepting it.
    """

    status: Status
    name: str
    holder: str
    grantees: tuple[str, ...]
    ends: datetime
    accepting: Placement
    hiding: Placement
    is_declared: bool
    is_hiding: bool
    is_meant: bool


def separate_namesakes(bypasses: Iterable[Bypass]) -> tuple[list[Bypass], list[Bypass]]:
    """Return the bypasses that ``report_namesakes`` reports, and the others.

    The others include the views that show a namesake under another name, unless its table is reported anyway.
    """
    bypasses = list(bypasses)
    namesakes = [each for each in bypasses if each.limit is Limit.NAMESAKE and each.status is not Status.ACCEPTED]
    others = [each for each in bypasses if each.limit is not Limit.NAMESAKE or each.status is Status.ACCEPTED]
    tables = {(each.status, each.hidden, each.holder, way.relation.item.oid) for each in namesakes for way in each.ways}
    direct = []
    for each in namesakes:
        by_name: list[Way] = []
        renamed: list[Way] = []
        for way in each.ways:
            if way.relation.key.kind == "table" and each.hidden in way.columns:
                by_name.append(way)
            elif (each.status, each.hidden, each.holder, way.table.item.oid) not in tables:
                (by_name if way.columns == {each.hidden} else renamed).append(way)
        direct.append(each._replace(ways=by_name))
        others.append(each._replace(ways=renamed))
    return direct, others


def report_namesakes(bypasses: Iterable[Bypass], policy: Policy, after: Grants) -> Iterator[Finding]:
    """Yield a finding for each pair of entries that would hide or accept some columns."""
    subjects = _Subjects(policy, after)
    found = [(subjects.classify(bypass, way), bypass, way) for bypass in bypasses for way in bypass.ways]
    for subject, same in group_by(found, lambda each: each[0]).items():
        roles = sorted({name for _subject, bypass, _way in same for name in bypass.roles})
        objects = sorted({way.relation.label for _subject, _bypass, way in same})
        tables = [way.relation if way.relation.key.kind == "table" else way.table for _subject, _bypass, way in same]
        names = sorted({_choose_name(bypass, way) for _subject, bypass, way in same})
        labels = {each.label for each in tables}
        yield describe_bypass(
            subject.status, Limit.NAMESAKE, subject.name, roles, labels, objects, _advise(subject, names)
        )


def _choose_name(bypass: Bypass, way: Way) -> str:
    """Return the relation for the entry that accepts a way. If possible, it is the parent, to cover new partitions."""
    is_covered = get_table_name(way.table) in bypass.parents and way.table.key.schema == way.relation.key.schema
    return way.table.item.name if is_covered and way.relation.key.kind == "table" else way.relation.item.name


def _advise(subject: _Subject, names: Sequence[str]) -> str:
    coverage = Coverage("", ("SELECT",), (subject.name,))
    hiding = subject.hiding.offer(coverage, [subject.holder], EVERY_NAME, state="absent")
    accepting = subject.accepting.offer(
        coverage._replace(ends=subject.ends), subject.grantees, names, allow_bypass=True
    )
    first = "" if subject.is_declared else f'grant these tables to "{subject.holder}" in the manifest, and '
    everywhere = ' here, or with name: "*" in every table' if subject.is_hiding else ""
    offers = [
        hiding and f"To hide that name in every table there, {first}{hiding}",
        accepting and f"To accept it{everywhere}, {accepting}",
    ]
    return ". ".join(filter(None, reversed(offers) if subject.is_meant else offers))


class _Subjects:
    """Finds the entries through which roles have namesakes, and what else they may do with those tables."""

    def __init__(self, policy: Policy, after: Grants) -> None:
        self._policy = policy
        self._after = after
        self._lookup = ObjectLookup(after)
        self._hidden = {(role, name) for each in policy.grants for name in each.hidden_names for role in each.roles}

    def classify(self, bypass: Bypass, way: Way) -> _Subject:
        """Return the subject of one of a bypass's ways."""
        schema = str(way.relation.key.schema)
        granting = [each for source in bypass.sources for each in self._entries[source, schema][:1]]
        own = granting or self._hiding[bypass.holder, schema]
        accepting = hiding = Placement.beside(own[0]) if own else Placement((schema,) if can_be_named(schema) else ())
        if granting and not hiding.profile:
            hiding = hiding._replace(schemas=tuple(self._schemas[granting[0].source]))
        is_listed = any(bypass.hidden in each.columns for each in granting)
        return _Subject(
            bypass.status,
            bypass.hidden,
            "" if hiding.profile and granting else bypass.holder,
            () if accepting.profile else bypass.grantees,
            bypass.ends,
            accepting,
            hiding,
            is_declared=bool(granting or bypass.column),
            is_hiding=all((role, bypass.hidden) in self._hidden for role in bypass.grantees),
            is_meant=is_listed or bypass.holder == PUBLIC_REF.name or self._writes(bypass.roles, way),
        )

    def _writes(self, names: Iterable[str], way: Way) -> bool:
        roles = self._after.roles.collect(find_grantee(name, self._after.state) or 0 for name in names)
        return any(roles & self._lookup.find_permitted(IMMEDIATE, way.relation, each) for each in ("INSERT", "UPDATE"))

    @cached_property
    def _entries(self) -> dict[tuple[str, str | None], list[GrantEntry]]:
        """The entries by source location and schema."""
        return defaultdict(list, group_by(self._policy.grants, lambda entry: (entry.source, entry.schema)))

    @cached_property
    def _schemas(self) -> dict[str, dict[str, None]]:
        """The names and patterns of each entry's schemas, by its source location."""
        schemas: dict[str, dict[str, None]] = defaultdict(dict)
        for entry in self._policy.grants:
            schemas[entry.source][entry.schema_pattern or str(entry.schema)] = None
        return schemas

    @cached_property
    def _hiding(self) -> dict[tuple[str, str | None], list[GrantEntry]]:
        """The entries that hide columns, by role and schema."""
        entries = defaultdict(list)
        for entry in self._policy.grants:
            for role in entry.roles if entry.hidden_names else ():
                entries[role, entry.schema].append(entry)
        return entries
