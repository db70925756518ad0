# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Checks that the parts of a manifest fit together: cycles, contradictions, undeclared names."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping

from ..common import privileges
from ..common.formatting import show_value
from ..common.patterns import is_pattern, matches
from ..model.policy import GrantEntry
from ..validation.report import Report
from .declarations import Declarations


def check_memberships(declared: Declarations) -> None:
    """Report memberships that PostgreSQL refuses."""
    groups: dict[str, list[str]] = {}
    for (group, member), edge in declared.edges.items():
        if "pg_database_owner" in (group, member):
            verb = "has no members but the database's owner" if group == "pg_database_owner" else "cannot be a member"
            message = f"pg_database_owner {verb}: PostgreSQL refuses the membership"
            declared.report.add(edge.source, message, role=member)
        elif group == member:
            declared.report.add(edge.source, f"{show_value(group)} cannot be a member of itself", role=member)
        else:
            groups.setdefault(member, []).append(group)
    for cycle in _find_cycles(groups):
        printed = " -> ".join((*cycle, cycle[0]))
        message = f"the memberships form a cycle, each role a member of the next: {printed}"
        declared.report.add(declared.edges[cycle[0], cycle[-1]].source, message, role=cycle[-1])


def _find_cycles(groups: Mapping[str, list[str]]) -> Iterator[tuple[str, ...]]:
    """The cycles that a walk from every role meets, each role on at most one path at a time."""
    done: set[str] = set()
    for start in groups:
        if start in done:
            continue
        path: list[str] = [start]
        positions: dict[str, int] = {start: 0}
        walks: list[Iterator[str]] = [iter(groups[start])]
        while walks:
            following = next(walks[-1], None)
            if following is None:
                walks.pop()
                last = path.pop()
                del positions[last]
                done.add(last)
            elif following in positions:
                yield tuple(path[positions[following] :])
            elif following not in done and following in groups:
                positions[following] = len(path)
                path.append(following)
                walks.append(iter(groups[following]))


# ---- rules ---------------------------------------------------------------------------------------------------------


def _list_takers(rules: Iterable[GrantEntry]) -> Mapping[str, list[GrantEntry]]:
    """Return by role the rules that take something from it."""
    taken: dict[str, list[GrantEntry]] = defaultdict(list)
    for rule in rules:
        for role in () if rule.present else rule.roles:
            taken[role].append(rule)
    return taken


def find_idle_rules(rules: Iterable[GrantEntry]) -> dict[str, str]:
    """Return the lines that give nothing, each with one that takes all of it."""
    rules = list(rules)
    taken = _list_takers(rules)
    given: dict[str, set[str]] = defaultdict(set)
    idle: dict[str, str] = {}
    for rule in rules if taken else ():
        for role in rule.roles if rule.present else ():
            # What takes only the existing objects leaves the later ones.
            covering = (other for other in taken[role] if _covers(other, rule))
            others = [other for other in covering if other.covers_future or not rule.covers_future]
            rest = rule.privileges.difference(*(other.privileges for other in others))
            if others and (not rest or any(privileges.ALL in other.privileges for other in others)):
                idle.setdefault(rule.source, others[0].source)
            else:
                given[rule.source].add(role)
    return {source: other for source, other in idle.items() if source not in given}


def check_future(report: Report, rules: Iterable[GrantEntry]) -> None:
    """Report lines that must say what becomes of later objects, because another line takes a part of the existing."""
    rules = list(rules)
    taken = _list_takers(rule for rule in rules if not rule.without_implied)
    for rule in rules if taken else ():
        if not rule.present or not rule.covers_future or rule.future is not None:
            continue
        for other in (other for role in rule.roles for other in taken[role]):
            common = rule.privileges & other.privileges or privileges.ALL in rule.privileges | other.privileges
            if (
                common
                and set(other.kinds) & set(rule.kinds)
                and _meet(rule.schema, other.schema)
                and not _covers(other, rule)
            ):
                path = rule.source.partition(" for ")[0]
                report.add(
                    f"{path}.future", f"is required, because {other.source} takes a part: {explain_future(rule.kind)}"
                )
                break


def check_schema_patterns(report: Report, rules: Iterable[GrantEntry], schemas: Collection[str]) -> None:
    """Report patterns for schemas that can match nothing. ``schemas``: the names and patterns under ``schemas``."""
    if any(map(is_pattern, schemas)):
        return
    for rule in rules:
        about, key = (rule.name, "name") if rule.kind == "schema" else (rule.schema, "schema")
        if about is not None and is_pattern(about) and not any(matches(name, about) for name in schemas):
            hint = f"Add {{name: {show_value(about)}}} there. Then the manifest is complete for these schemas."
            message = f"{show_value(about)} matches no schema under schemas, and a pattern is only about these"
            report.add(f"{rule.source}.object.{key}", message, hint=hint)


def _meet(one: str | None, other: str | None) -> bool:
    return _reaches(one, other) or _reaches(other, one)


def explain_future(kind: str) -> str:
    """Return what to write for ``future``."""
    return f"true (later {kind}s are open at once, also one with such a name) or false (they wait for the next run)"


def _covers(taken: GrantEntry, given: GrantEntry) -> bool:
    """Return whether one rule is about everything that another one is about."""
    return (
        set(given.kinds) <= set(taken.kinds)
        and _reaches(taken.schema, given.schema)
        and _reaches(taken.name, given.name)
        and set(taken.excepted) <= set(given.excepted)
        and (not taken.columns or (bool(given.columns) and set(given.columns) <= set(taken.columns)))
    )


def _reaches(pattern: str | None, name: str | None) -> bool:
    return pattern == name or (pattern is not None and name is not None and matches(name, pattern))


# ---- names ---------------------------------------------------------------------------------------------------------


def check_retirements(declared: Declarations) -> None:
    """Report retired roles that are declared or named elsewhere."""
    for name, retirement in declared.retirements.items():
        role = declared.roles.get(name)
        if role is not None and role.additive:
            message = (
                f"is retired here and carries privilege_reconciliation in {role.source}: a role cannot be kept from"
                " losing privileges and be retired"
            )
        elif role is not None:
            message = f"is retired here and declared in {role.source}: it can only be one"
        else:
            continue
        declared.report.add(f"{retirement.source}.role", f"the role {show_value(name)} {message}", role=name)
    for name, path in dict.fromkeys(declared.named_roles):
        # Of a declared one the entry says enough.
        if name in declared.retirements and name not in declared.roles:
            message = f"the role {show_value(name)} is named here and retired in {declared.retirements[name].source}"
            declared.report.add(path, message, role=name)
