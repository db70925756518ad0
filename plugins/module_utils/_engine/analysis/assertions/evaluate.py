# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Evaluate the manifest's assertions against effective access."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

from ...access.effective import EffectiveAccess
from ...access.grants import OWNS
from ...access.object_lookup import LocatedObject
from ...access.role_sets import EVERY_ROLE, PUBLIC_BIT, RoleSet, split_roles
from ...common.findings import add_line_numbers
from ...common.patterns import matches, matches_any
from ...common.privileges import ALL, PUBLIC
from ...model.object_links import ObjectLinks
from ...model.policy import Assertion, GrantEntry, Policy
from ..chains import ChainDescriptions
from .baseline import Baseline
from .paths import PrivilegePath
from .search import PathFinder
from .subjects import find_allowed, find_subjects

#: The maximum number of roles, and of objects, in one message. Longer lists are continued in further messages.
NAMES_PER_MESSAGE = 25


@dataclass(frozen=True)
class Violation:
    """A fact that contradicts an assertion. It holds for each of the roles on each of the objects.

    Attributes:
        assertion: The failed assertion.
        roles: Role names. There are none if the fact is about tables alone.
        predicate: Such as "has UPDATE on" or "has REPLICATION".
        objects: Object names.
        detail: The rest of the sentence: the membership chain, the reason and the manifest entry.
        new: Whether the plan introduces it.
    """

    assertion: Assertion
    roles: tuple[str, ...]
    predicate: str
    objects: tuple[str, ...] = ()
    detail: str = ""
    new: bool = False

    @property
    def message(self) -> str:
        """The complete message, with every role and object."""
        return f"assertion failed: {self.fact}; expected: {self.assertion}"

    @property
    def fact(self) -> str:
        """The violation as a sentence."""
        fact = self.predicate
        names = ", ".join(f'"{name}"' for name in self.roles)
        if len(self.roles) > 1:
            fact = f"each of the roles {names} {fact}"
        elif self.roles:
            fact = f"role {names} {fact}"
        if self.objects:
            fact = f"{fact} {', '.join(self.objects)}"
        return fact + self.detail

    def split(self, size: int) -> Iterator[Violation]:
        """Yield the same facts in parts with at most ``size`` roles and ``size`` objects."""
        for roles in _split_names(self.roles, size):
            for objects in _split_names(self.objects, size):
                yield replace(self, roles=roles, objects=objects)


class _Context(NamedTuple):
    """The attributes that violations must have in common to share a message.

    Attributes:
        roles: The violating roles.
        holder: The role that holds the privilege.
        reason: Why the privilege matters, as a suffix for the message.
        entry: The path of the manifest entry that grants the privilege, if any.
        new: Whether the plan introduces the violation.
    """

    roles: RoleSet
    holder: RoleSet
    reason: str
    entry: str | None
    new: bool


#: By context and object label, the distinct claims in order. The label is empty for claims without an object.
_Claims = Mapping[tuple[_Context, str], Iterable[str]]


def find_violations(
    policy: Policy, access: EffectiveAccess, links: ObjectLinks, before: Baseline | None = None
) -> list[Violation]:
    """Return all violations of a policy's assertions.

    Args:
        policy: The policy.
        access: The access after the plan, including the objects of all schemas.
        links: The links between the objects.
        before: The access before the plan. Without it, all violations count as new.
    """
    evaluator = _Evaluator(policy, access, links, before)
    violations: list[Violation] = []
    for assertion in policy.assertions:
        violations.extend(evaluator.evaluate(assertion))
    return violations


class _Evaluator:
    def __init__(self, policy: Policy, access: EffectiveAccess, links: ObjectLinks, before: Baseline | None) -> None:
        self._policy = policy
        self._access = access
        self._links = links
        self._finder = PathFinder(access, links)
        self._plan_is_empty = before is not None and before.access is access
        self._baseline = before
        self._chains = ChainDescriptions(access)
        self._entries: dict[tuple[str, str | None], list[GrantEntry]] = defaultdict(list)
        for entry in policy.grants:
            if entry.present:
                for role in entry.roles:
                    self._entries[role, entry.schema].append(entry)

    def evaluate(self, assertion: Assertion) -> Iterator[Violation]:
        """Yield the violations of one assertion."""
        if assertion.verb == "row_security":
            yield from self._find_unsecured_tables(assertion)

        paths = self._finder.find_paths(assertion)
        allowed = find_allowed(assertion, self._access)
        subjects = find_subjects(assertion, self._access)
        violators = [subjects.find_users(path) & ~allowed for path in paths]
        if not any(violators):
            return

        # The inner dictionaries serve as ordered sets.
        claims: dict[tuple[_Context, str], dict[str, None]] = defaultdict(dict)
        for path, violating, existing in zip(paths, violators, self._find_existing(assertion, paths)):
            for new, roles in ((True, violating & ~existing), (False, violating & existing)):
                if roles:
                    context = _Context(roles, path.holder, _describe_reason(path), self._find_entry(path), new)
                    label = path.target.label if path.target else ""
                    claims[context, label][_describe_claim(path)] = None
        yield from self._list_violations(assertion, claims)

    def _find_existing(self, assertion: Assertion, paths: Sequence[PrivilegePath]) -> list[RoleSet]:
        """Return, for each path, the roles that already had the same access before the plan."""
        if self._baseline is None:
            return [0] * len(paths)
        if self._plan_is_empty:
            return [EVERY_ROLE] * len(paths)
        return self._baseline.find_existing(assertion, paths)

    def _list_violations(self, assertion: Assertion, claims: _Claims) -> Iterator[Violation]:
        for (context, predicate), labels in _group_by_predicate(claims).items():
            detail = context.reason
            if context.entry:
                detail += f", see {add_line_numbers(context.entry, self._policy.line_numbers)}"
            objects = tuple(sorted(labels))
            for chain, names in self._chains.group(context.roles, context.holder).items():
                yield Violation(assertion, tuple(names), predicate, objects, chain + detail, context.new)

    def _find_unsecured_tables(self, assertion: Assertion) -> Iterator[Violation]:
        """Yield the covered tables on which row security is disabled or not forced."""
        children = {child for _parent, child in self._links.inheritance}
        by_predicate: dict[str, list[str]] = defaultdict(list)
        for table in self._finder.graph.select_for_row_security(assertion.objects):
            oid = table.item.oid
            # The parent's policies apply to a partition unless it is queried directly.
            if oid in children and not self._has_other_holders(table):
                continue
            if oid not in self._links.secured:
                by_predicate["row security is not enabled on"].append(table.label)
            elif not self._links.secured[oid]:
                by_predicate["row security is not forced on"].append(table.label)
        for predicate, labels in by_predicate.items():
            yield Violation(assertion, (), predicate, tuple(sorted(labels)))

    def _has_other_holders(self, table: LocatedObject) -> bool:
        """Return whether a role other than the owner holds a privilege on a table or one of its columns."""
        irrelevant = table.group.owner
        # pg_read_all_data and similar roles hold privileges on every table, which matters only if they have members.
        for predefined in self._access.predefined["table"].values():
            for role in split_roles(predefined):
                if self._access.roles.find_members(role) == role:
                    irrelevant |= role
        for target in self._finder.graph.list_with_columns(table):
            for holders in target.group.holders.values():
                if holders & ~irrelevant:
                    return True
        return False

    def _find_entry(self, path: PrivilegePath) -> str | None:
        """Return the location of the manifest entry that grants a path's privilege, if there is one."""
        if path.target is None or path.claim == OWNS:
            return None
        role = PUBLIC if path.holder == PUBLIC_BIT else self._access.roles.get_name(path.holder)
        for entry in self._entries.get((role, path.target.key.schema), ()):
            if _grants_privilege(entry, path.claim, path.target):
                return entry.source
        return None


def _split_names(names: tuple[str, ...], size: int) -> list[tuple[str, ...]]:
    """Split names into batches. There is always at least one batch."""
    if not names:
        return [()]
    return [names[start : start + size] for start in range(0, len(names), size)]


def _describe_reason(path: PrivilegePath) -> str:
    description = ""
    if path.reason:
        description += f", {path.reason}"
    if path.code:
        description += f", {path.code}"
    return description


def _describe_claim(path: PrivilegePath) -> str:
    if path.target is None or path.target.key.column is None:
        return path.claim
    return f"{path.claim} ({path.target.key.column})"


def _group_by_predicate(claims: _Claims) -> dict[tuple[_Context, str], list[str]]:
    """Return the labels of the objects, keyed by context and predicate."""
    objects: dict[tuple[_Context, str], list[str]] = {}
    for (context, label), on_object in claims.items():
        if not label:
            for predicate in on_object:
                objects.setdefault((context, predicate), [])
            continue
        for predicate in _list_predicates(list(on_object)):
            objects.setdefault((context, predicate), []).append(label)
    return objects


def _list_predicates(claims: Sequence[str]) -> list[str]:
    """Return the predicates for one holder's claims on one object."""
    predicates = []
    if OWNS in claims:
        predicates.append("owns")
    privileges = [claim for claim in claims if claim != OWNS]
    if privileges:
        predicates.append(f"has {', '.join(privileges)} on")
    return predicates


def _grants_privilege(entry: GrantEntry, privilege: str, target: LocatedObject) -> bool:
    kind, _schema, column = target.key
    if kind not in entry.kinds or not entry.privileges & {privilege, ALL}:
        return False
    if column and column not in entry.columns:
        return False
    if not column and entry.columns:
        return False
    if matches_any(target.item.name, entry.excepted):
        return False
    if entry.name is None:
        return True
    name_without_arguments = entry.name.partition("(")[0]
    return matches(target.item.name, name_without_arguments)
