# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Evaluate the manifest's assertions against effective access."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

from ..access.effective import EffectiveAccess
from ..access.grants import OWNS
from ..access.role_sets import AFTER_SELF_GRANT, IMMEDIATE, PUBLIC_BIT, RoleSet, list_bits
from ..common.patterns import matches, matches_any
from ..common.privileges import ALL, COVERS, PUBLIC
from ..common.problems import add_line_numbers
from ..model.memberships import MembershipChain, Memberships
from ..model.policy import Assertion, GrantEntry, Policy
from .links import ObjectLinks
from .objects import EVERY_ROLE, Located, covers_kind, covers_name
from .steps import Step, StepFinder

#: The most roles, and the most objects, in one message. Longer lists are continued in further messages.
NAMES_PER_MESSAGE = 25


@dataclass(frozen=True)
class Violation:
    """A fact that contradicts an assertion. It holds for each of the roles on each of the objects.

    Attributes:
        guarantee: The assertion.
        roles: Role names. There are none if the fact is about tables alone.
        predicate: Such as "has UPDATE on" or "has REPLICATION".
        objects: Object names.
        detail: The rest of the sentence: the membership chain, the reason and the manifest entry.
        new: Whether the plan introduces it.
    """

    guarantee: Assertion
    roles: tuple[str, ...]
    predicate: str
    objects: tuple[str, ...] = ()
    detail: str = ""
    new: bool = False

    @property
    def message(self) -> str:
        """The complete statement, with every role and object."""
        names = ", ".join(f'"{name}"' for name in self.roles)
        subject = f"each of the roles {names}" if len(self.roles) > 1 else names and f"role {names}"
        fact = " ".join(filter(None, (subject, self.predicate, ", ".join(self.objects))))
        return f"assertion failed: {fact}{self.detail}; expected: {self.guarantee}"

    def split(self, size: int) -> Iterator[Violation]:
        """Yield the same facts in parts with at most ``size`` roles and ``size`` objects."""
        for first_role in range(0, len(self.roles) or 1, size):
            roles = self.roles[first_role : first_role + size]
            for first_object in range(0, len(self.objects) or 1, size):
                yield replace(self, roles=roles, objects=self.objects[first_object : first_object + size])


class _Route(NamedTuple):
    """What violations must have in common to share a message. ``entry`` is the manifest entry that grants it."""

    roles: RoleSet
    holder: RoleSet
    reason: str
    entry: str | None
    new: bool


def find_violations(
    policy: Policy, access: EffectiveAccess, ways: ObjectLinks, before: EffectiveAccess | None = None
) -> list[Violation]:
    """Return all violations of the policy's assertions. Without ``before``, all of them count as new.

    ``access`` and ``before`` must have the objects of all schemas.
    """
    evaluator = _Evaluator(policy, access, ways, before)
    return [violation for guarantee in policy.assertions for violation in evaluator.evaluate(guarantee)]


def find_unknown(policy: Policy, access: EffectiveAccess) -> Iterator[str]:
    """Yield a warning for each assertion that names a missing object, which may be misspelled."""
    for guarantee in policy.assertions:
        for place in guarantee.objects:
            kinds = COVERS[place.type] if place.type is not None else ()
            groups = [
                alike
                for key, found in access.objects.items()
                if key[0] in kinds and covers_kind(place, key[0], key[1])
                for alike in found
            ]
            missing = None
            if place.schema is not None and not any(matches(name, place.schema) for name in access.schemas):
                missing = f"schema {place.schema}"
            elif place.name is not None and not any(
                covers_name(place, kinds[0], item) for alike in groups for item in alike.members.objects()
            ):
                missing = f"{place.type} {f'{place.schema}.' if place.schema else ''}{place.name}"
            if missing is not None and "*" not in missing:
                yield f"{guarantee.source} is about nothing: there is no {missing}"


class _Evaluator:
    def __init__(
        self, policy: Policy, access: EffectiveAccess, ways: ObjectLinks, before: EffectiveAccess | None
    ) -> None:
        self._policy = policy
        self._access = access
        self._roles = access.roles
        self._ways = ways
        self._before = before
        self._finder = StepFinder(access, ways)
        self._earlier_finder: StepFinder | None = None
        self._memberships = Memberships(access.state)
        self._chains: dict[str, dict[int, MembershipChain]] = {}
        self._rules: dict[tuple[str, str | None], list[GrantEntry]] = defaultdict(list)
        for rule in policy.grants:
            for role in rule.roles if rule.present else ():
                self._rules[role, rule.schema].append(rule)

    def evaluate(self, guarantee: Assertion) -> Iterator[Violation]:
        """Yield the violations of one assertion."""
        if guarantee.verb == "row_security":
            yield from self._find_unsecured(guarantee)
        steps = self._finder.find_steps(guarantee)
        restricted = ~self._find_allowed(guarantee)
        subjects = _Subjects.of(guarantee, self._access)
        if not any(subjects.using(step) & restricted for step in steps):
            return

        claims: dict[tuple[_Route, str], dict[str, None]] = defaultdict(dict)
        for step, old in zip(steps, self._find_existing(guarantee, steps)):
            violating = subjects.using(step) & restricted
            for new, roles in ((True, violating & ~old), (False, violating & old)):
                if roles:
                    reason = "".join(f", {text}" for text in (step.reason, step.code) if text)
                    route = _Route(roles, step.holder, reason, self._find_entry(step), new)
                    claims[route, step.target.label if step.target else ""][_describe_claim(step)] = None

        objects: dict[tuple[_Route, str], list[str]] = defaultdict(list)
        for (route, label), texts in claims.items():
            for predicate in _merge_privileges(list(texts)) if label else texts:
                objects[route, predicate] += [label] if label else []
        for (route, predicate), labels in objects.items():
            entry = f", see {add_line_numbers(route.entry, self._policy.line_numbers)}" if route.entry else ""
            names = tuple(sorted(labels))
            for chain, members in self._group_by_chain(route.roles, route.holder).items():
                yield Violation(guarantee, tuple(members), predicate, names, chain + route.reason + entry, route.new)

    def _find_allowed(self, guarantee: Assertion) -> RoleSet:
        """Return the roles that the assertion exempts."""
        superusers = self._roles.superusers[IMMEDIATE]
        about_superusers = guarantee.verb == "superuser"
        allowed = 0 if about_superusers or guarantee.role is not None else superusers
        for oid in filter(None, map(self._access.state.role_oid, guarantee.only)):
            role = self._roles.bits[oid]
            allowed |= role
            # Listing a superuser does not allow its members to become one.
            if not (about_superusers and role & superusers):
                allowed |= self._roles.find_members(role)
        return allowed

    def _find_existing(self, guarantee: Assertion, steps: Sequence[Step]) -> list[RoleSet]:
        """Return for each step the roles that already had the same access before the plan."""
        if self._before is None:
            return [0] * len(steps)
        if self._before is self._access:
            return [EVERY_ROLE] * len(steps)
        if self._earlier_finder is None:
            self._earlier_finder = StepFinder(self._before, self._ways)
        subjects = _Subjects.of(guarantee, self._before)
        # Who had each path, and who of them was subject to the assertion.
        had: dict[_Identity, RoleSet] = defaultdict(int)
        used: dict[_Identity, RoleSet] = defaultdict(int)
        for step in self._earlier_finder.find_steps(guarantee):
            identity = _identify(step)[0]
            had[identity] |= step.roles
            used[identity] |= subjects.using(step)

        # Superusers and their members had all access, although the steps do not list it.
        superusers: RoleSet = 0
        for number in list_bits(self._before.roles.superusers[IMMEDIATE]):
            superusers |= self._before.roles.find_reaching(AFTER_SELF_GRANT, 1 << number)
        existing: list[RoleSet] = []
        gaining: RoleSet = 0
        for step in steps:
            had_it, used_it = superusers, superusers & subjects.anywhere
            for identity in _identify(step):
                had_it |= had.get(identity, 0)
                used_it |= used.get(identity, 0)
            gaining |= step.roles & ~had_it
            existing.append(used_it)
        gaining = _add_delegates(gaining, steps)
        return [0 if step.runs_as & gaining else roles for step, roles in zip(steps, existing)]

    def _find_unsecured(self, guarantee: Assertion) -> Iterator[Violation]:
        """Yield the covered tables on which row security is disabled or not forced."""
        children = {child for _parent, child in self._ways.inheritance}
        graph = self._finder.graph
        tables: dict[str, list[str]] = defaultdict(list)
        for table in graph.select(guarantee.objects, ["table"]):
            holders = [roles for found in graph.with_columns(table) for roles in found.group.holders.values()]
            # The parent's policies apply to a partition unless it is queried directly.
            if table.item.oid in children and not any(roles & ~table.group.owner for roles in holders):
                continue
            if table.item.oid not in self._ways.secured:
                tables["row security is not enabled on"].append(table.label)
            elif not self._ways.secured[table.item.oid]:
                tables["row security is not forced on"].append(table.label)
        for predicate, labels in tables.items():
            yield Violation(guarantee, (), predicate, tuple(sorted(labels)))

    def _group_by_chain(self, roles: RoleSet, holder: RoleSet) -> dict[str, list[str]]:
        groups: dict[str, list[str]] = defaultdict(list)
        for number in list_bits(roles):
            name = self._roles.names[number]
            chain = "" if holder in (0, 1 << number) else self._describe_chain(name, holder)
            groups[chain].append(name)
        return groups

    def _describe_chain(self, member: str, holder: RoleSet) -> str:
        if holder == PUBLIC_BIT:
            return " through PUBLIC"
        state = self._access.state
        if member not in self._chains:
            self._chains[member] = self._memberships.find_chains(state.role_oid(member) or 0)
        name = self._roles.names[holder.bit_length() - 1]
        way = self._chains[member].get(state.role_oid(name) or 0)
        if way is None:
            return f' through "{name}" (reachable with ADMIN OPTION)'
        chain = " > ".join(f'"{state.ref(group).name}"' for group in way.path)
        return f" through {chain}" if way.set_role is None else f" through {chain} after SET ROLE"

    def _find_entry(self, step: Step) -> str | None:
        """Return the path of the manifest entry that grants a step's privilege, if there is one."""
        if step.target is None or step.claim == OWNS:
            return None
        role = PUBLIC if step.holder == PUBLIC_BIT else self._roles.names[step.holder.bit_length() - 1]
        rules = self._rules.get((role, step.target.key[1]), ())
        return next((rule.source for rule in rules if _grants(rule, step.claim, step.target)), None)


class _Subjects(NamedTuple):
    """The roles that an assertion applies to: ``here`` those that can connect, ``anywhere`` all of them."""

    here: RoleSet
    anywhere: RoleSet

    @classmethod
    def of(cls, guarantee: Assertion, access: EffectiveAccess) -> _Subjects:
        if guarantee.role is not None:
            oid = access.state.role_oid(guarantee.role)
            role = 0 if oid is None else access.roles.bits[oid]
            return cls(role, role)
        logins = access.roles.logins
        if guarantee.verb == "superuser":
            return cls(logins, logins)
        database = access.index(("database", None, None))[access.state.server.database_oid]
        return cls(logins & access.find_granted(AFTER_SELF_GRANT, database, "CONNECT"), logins)

    def using(self, step: Step) -> RoleSet:
        """Return those of the roles that can use a step."""
        return step.roles & (self.anywhere if step.cluster_wide else self.here)


class _Identity(NamedTuple):
    """What identifies a step across states."""

    claim: str
    code: str
    kind: str = ""
    label: str = ""
    column: str | None = None


def _identify(step: Step) -> list[_Identity]:
    """Return a step's identity, followed by those of the steps that include it: on the whole table, and as owner."""
    if step.target is None:
        return [_Identity(step.claim, step.code)]
    kind, _schema, column = step.target.key
    whole = _Identity(step.claim, step.code, kind, step.target.label)
    return [whole._replace(column=column), whole, whole._replace(claim=OWNS)]


def _add_delegates(roles: RoleSet, steps: Sequence[Step]) -> RoleSet:
    """Return the roles together with all that can act as one of them: those gain whatever these gain."""
    delegates: dict[RoleSet, RoleSet] = defaultdict(int)
    for step in steps:
        delegates[step.runs_as] |= step.roles
    pending = roles
    while pending:
        reached = 0
        for number in list_bits(pending):
            reached |= delegates.get(1 << number, 0)
        pending = reached & ~roles
        roles |= reached
    return roles


def _describe_claim(step: Step) -> str:
    column = step.target.key[2] if step.target else None
    return step.claim if column is None else f"{step.claim} ({column})"


def _merge_privileges(claims: Sequence[str]) -> list[str]:
    """Return the predicates for one holder's claims on one object."""
    privileges = [claim for claim in claims if claim != OWNS]
    predicates = ["owns"] if OWNS in claims else []
    if privileges:
        predicates.append(f"has {', '.join(privileges)} on")
    return predicates


def _grants(rule: GrantEntry, privilege: str, target: Located) -> bool:
    kind, _schema, column = target.key
    if kind not in rule.kinds or not rule.privileges & {privilege, ALL}:
        return False
    if (column not in rule.columns) if column else rule.columns:
        return False
    named = rule.name is None or matches(target.item.name, rule.name.partition("(")[0])
    return named and not matches_any(target.item.name, rule.excepted)
