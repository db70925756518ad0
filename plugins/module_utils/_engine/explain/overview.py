# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Explain why roles have what they have after a plan, in PostgreSQL's own terms (aclmask in acl.c).

A role has what is granted to it, to the groups that it inherits, and to PUBLIC, and what PostgreSQL's predefined roles
bring. An owner counts by its entries in the ACL, as PostgreSQL counts.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from ..access.grants import PREDEFINED_PRIVILEGES, PREDEFINED_SINCE
from ..common.privileges import ALL, COVERS, KINDS, PUBLIC, PUBLIC_OID, is_system_schema
from ..common.problems import INSUFFICIENT_PRIVILEGE, Problem
from ..model.acl import Entry
from ..model.changes import Plan
from ..model.desired_state import DesiredState
from ..model.memberships import MembershipChain
from ..model.snapshot import PUBLIC_REF, Object, Snapshot
from ..planner.checks.permissions.authority import Authority
from ..planner.decision import Decision
from ..planner.diff.privileges.bound_entries import Lookups
from ..planner.diff.roles.retirements import Leaving
from ..planner.projection.access import PlannedAccess
from .inheritance import WORDS, Ways
from .matrix import MatrixCell, read_matrix
from .model import (
    BY_PUBLIC,
    DIRECT,
    EVERYTHING,
    GAINED,
    GROUP,
    LOST,
    OWNER,
    OWNS,
    PREDEFINED,
    ROLE,
    SUPERUSER,
    UNCHANGED,
    Explanation,
    HeldPrivilege,
)
from .objects import ComparedObjects, compare_acls
from .reasons import Reason, Reasons
from .usability import mark_unusable

_NO_OBJECT = Object(0, "")

#: The privileges on a parent table that reach the rows of its children. INSERT does so only for partitions.
_THROUGH_PARENT = frozenset({"SELECT", "UPDATE", "DELETE", "TRUNCATE", OWNS})

#: The most memberships, and the most ways, that a survey makes answers of. A chain of groups has as many as its members
#: times its length.
MAX_CHAINS = 60_000


class ComparedRole(NamedTuple):
    """A role that the user asked for: its OID before and after the plan, None if it does not exist then."""

    name: str
    before: int | None
    after: int | None


def find_asked_roles(
    names: Sequence[str], before: Snapshot, after: Snapshot, plan: Plan
) -> tuple[list[ComparedRole], list[Problem]]:
    """Return the roles that the user asked for, each once, and a problem for each that does not exist."""
    found: dict[str, ComparedRole] = {}
    problems: list[Problem] = []
    gone = Leaving.of(plan.changes).roles
    for number, name in enumerate(names):
        if name.lower() == PUBLIC:
            found[PUBLIC_REF.name] = ComparedRole(PUBLIC_REF.name, PUBLIC_OID, PUBLIC_OID)
            continue
        old, new = before.role_oid(name), after.role_oid(name)
        if old is None and new is None:
            problems.append(
                Problem(
                    path=f"explain[{number}]",
                    role=name,
                    message=f'role "{name}" does not exist, and the plan does not create it',
                    hint="Correct the name, or leave it out.",
                    code="object_missing",
                )
            )
        else:
            found[name] = ComparedRole(name, old, None if new in gone else new)
    return list(found.values()), problems


def explain_access(
    questions: Sequence[str], before: Snapshot, outcome: Decision, lookups: Lookups, access: PlannedAccess | None
) -> tuple[tuple[Explanation, ...], list[Problem]]:
    """Return what roles have, and who has something on objects, with a problem for each that does not exist.

    ``questions``: names of roles, and objects such as ``table shop.orders``. A plan with problems is not explained.
    ``access``: the effective access around the plan, if the caller has computed it.
    """
    policy, plan, after = outcome.policy, outcome.plan, outcome.after
    objects = {text: place for text in questions for place in [find_place(text)] if place and not after.role_oid(text)}
    asked, problems = find_asked_roles([text for text in questions if text not in objects], before, after, plan)
    # Each object is looked at once, however many roles are asked for.
    found = compare_acls(before, after, plan, outcome.authority or Authority(after))
    chosen = {text: _select(found, place) for text, place in objects.items()}
    for text in (text for text, matching in chosen.items() if not matching):
        kinds, _schema, name = objects[text]
        alike = [one.schema for one in found if one.kind in kinds and any(item.name == name for item in one.objects)]
        hint = f"Did you mean {text.partition(' ')[0]} {alike[0]}.{name}?" if alike and alike[0] else None
        message = f"there is no {text}"
        problems.append(Problem(path="explain", object=text, message=message, hint=hint, code="object_missing"))
    if problems or any(problem.code != INSUFFICIENT_PRIVILEGE for problem in outcome.problems):
        return (), problems
    answers = _Explanation(policy, before, after, plan, lookups).of(asked, found) if asked else []
    access = access or PlannedAccess(before, outcome)
    answers = mark_unusable(answers, access)
    everybody = sorted(role.name for role in after.roles.values() if not role.name.startswith("pg_"))
    roles = find_asked_roles([PUBLIC, *everybody], before, after, plan)[0] if chosen else []
    for text, matching in chosen.items():
        every = _Explanation(policy, before, after, plan, lookups).of(roles, matching)
        relevant = [item for item in every if item.held.kind in (*objects[text][0], EVERYTHING)]
        answers += mark_unusable(relevant, access, matching)
        for parent, privileges in _find_ancestors(before, matching, found):
            every = _Explanation(policy, before, after, plan, lookups).of(roles, [parent])
            relevant = [item for item in every if item.held.kind == "table" and item.held.privilege in privileges]
            child = text.partition(" ")[2]
            answers += mark_unusable((_attribute_to(parent, item, child) for item in relevant), access)
    return tuple(answers), []


def _find_ancestors(
    state: Snapshot, tables: Sequence[ComparedObjects], found: Sequence[ComparedObjects]
) -> Iterator[tuple[ComparedObjects, frozenset[str]]]:
    """Return each ancestor of the tables, with the privileges on it that reach their rows.

    PostgreSQL checks privileges and row security only for the table that a statement names.
    """
    pending = [item.oid for group in tables if group.kind == "table" for item in group.objects]
    ancestors: dict[int, bool] = {}
    for oid in pending:
        for parent, is_partition in state.code_use.parents.get(oid, ()):
            if parent not in ancestors:
                ancestors[parent] = is_partition
                pending.append(parent)
    for group in found:
        for item in group.objects if ancestors and group.kind == "table" else ():
            if item.oid in ancestors:
                privileges = _THROUGH_PARENT | {"INSERT"} if ancestors[item.oid] else _THROUGH_PARENT
                yield replace(group, objects=[item]), privileges


def _attribute_to(parent: ComparedObjects, item: Explanation, child: str) -> Explanation:
    """Return an answer about a parent table. It names the table even if a predefined role reaches all tables."""
    answer = item.held._replace(schema=parent.schema)
    return item._replace(held=answer, objects=tuple(parent.objects), whole=False, child=child)


def find_place(text: str) -> tuple[tuple[str, ...], str | None, str] | None:
    """Return the kinds, schema and name of an object such as ``table shop.orders``, or None if the text is none."""
    word, _space, name = text.partition(" ")
    kinds = COVERS.get(word)
    if kinds is None or not name:
        return None
    schema, dot, label = name.partition(".")
    return (kinds, schema, label) if KINDS[kinds[0]].in_schema and dot else (kinds, None, name)


def _select(found: Iterable[ComparedObjects], place: tuple[tuple[str, ...], str | None, str]) -> list[ComparedObjects]:
    """Return the objects of a place."""
    kinds, schema, name = place
    chosen = []
    for compared in found:
        if compared.kind in kinds and compared.schema == schema:
            objects = [item for item in compared.objects if name in (item.label, item.name)]
            chosen += [replace(compared, objects=objects)] if objects else []
    return chosen


class RoleChain(NamedTuple):
    """A role that has what another one holds. ``via``: the groups on the way, that one last. ``set_role``: the group
    that has to be set first, or None. ``plan``: what the plan does to the way.
    """

    role: str
    via: tuple[str, ...]
    set_role: str | None
    plan: str


class MembershipOption(NamedTuple):
    """One option of a membership, and why it is there. Roles are names."""

    group: str
    member: str
    option: str
    status: str
    entry: str | None
    plan: str


class AccessOverview(NamedTuple):
    """What all roles hold themselves, their memberships, and the ways to what others hold.

    Together that is what an explanation of each role says, but it does not grow with roles times privileges.

    ``after`` has the roles as the plan leaves them. What PUBLIC holds is in ``held`` once, and no way leads there.
    ``names``: the roles by their bits in ``matrix``. ``left_out``: how many items of ``held`` and ``ways`` there was no
    room for. Those are the ones that lead farthest.
    """

    roles: tuple[ComparedRole, ...]
    after: Snapshot
    privileges: tuple[Explanation, ...]
    chains: tuple[RoleChain, ...]
    memberships: tuple[MembershipOption, ...]
    names: tuple[str, ...]
    matrix: tuple[MatrixCell, ...]
    omitted: Mapping[str, int] = {}


def build_overview(policy: DesiredState, access: PlannedAccess, outcome: Decision, lookups: Lookups) -> AccessOverview:
    """Return the access of all roles. PostgreSQL's own roles are left out if they have no members and hold nothing.

    This takes 0.3 s with 10,000 tables and 120 roles, after the 0.3 s of with_everything().
    """
    before, plan, after = access.before.state, outcome.plan, outcome.after
    names = sorted({role.name for state in (before, after) for role in state.roles.values()})
    asked, _problems = find_asked_roles([PUBLIC, *names], before, after, plan)
    made = _Explanation(policy, before, after, plan, lookups)
    found = compare_acls(before, after, plan, outcome.authority or Authority(after))
    made.farthest = _farthest(len(path) for role in asked for path in made.groups_of(role).values())
    held = made.of(asked, found, alone=True)
    left_out = {"held": made.left_out}
    made.left_out = 0
    made.farthest = _farthest(len(way.path) for role in asked for way in made.reached_by(role).values())
    ways = [way for role in asked for way in made.ways_of(role)]
    left_out["ways"] = made.left_out
    used = {item.held.role for item in held if item.held.source != PREDEFINED} | {way.via[-1] for way in ways}
    roles = [role for role in asked if role.name in used or not role.name.startswith("pg_")]
    kept = {role.name for role in roles}
    edges = tuple(edge for role in asked for edge in made.edges_of(role))
    shown = tuple(item for item in held if item.held.role in kept)
    numbers = tuple(access.after.roles.names)
    return AccessOverview(tuple(roles), after, shown, tuple(ways), edges, numbers, read_matrix(access), left_out)


def _farthest(lengths: Iterable[int]) -> int:
    """Return the longest way for which there is room, but at least 1."""
    counts = Counter(lengths)
    total = 0
    for length in sorted(counts):
        total += counts[length]
        if total > MAX_CHAINS:
            return max(length - 1, 1)
    return max(counts, default=1)


class _Names(dict[int, str]):
    """The names of roles, each looked up once, because long ways have the same groups again and again."""

    def __init__(self, before: Snapshot, after: Snapshot) -> None:
        super().__init__()
        self._before, self._after = before, after

    def __missing__(self, oid: int) -> str:
        state = self._before if oid in self._before.roles else self._after
        name = self[oid] = state.ref(oid).name
        return name


class _Explanation:
    def __init__(self, policy: DesiredState, before: Snapshot, after: Snapshot, plan: Plan, lookups: Lookups) -> None:
        self._before = before
        self._after = after
        self._reasons = Reasons(policy, after, plan, lookups)
        self._old = Ways(before, Authority(before))
        self._new = Ways(after, Authority(after, plan.changes))
        self._found: dict[HeldPrivilege, list[Object]] = defaultdict(list)
        self._names = _Names(before, after)
        #: Answers about longer ways are only counted.
        self.farthest: int | None = None
        self.left_out = 0

    def of(
        self, asked: Iterable[ComparedRole], found: Sequence[ComparedObjects], *, alone: bool = False
    ) -> list[Explanation]:
        """Return the answers. ``alone``: without what comes from other roles and PUBLIC."""
        roles = list(asked)
        ways = [
            (role, _alone(role.before), _alone(role.after))
            if alone
            else (role, self._old.of(role.before), self._new.of(role.after))
            for role in roles
        ]
        # By role, whose ways lead to it: no object is looked at once for each role.
        reached: dict[int, list[int]] = defaultdict(list)
        for number, (role, old, new) in enumerate(ways):
            self._as_superuser(role)
            self._memberships(role)
            self._predefined(role, old, new)
            for oid in {**old, **new}:
                reached[oid].append(number)
        for compared in found:
            owners = (compared.owner, compared.heir)
            for number in sorted({number for oid in owners if oid is not None for number in reached.get(oid, ())}):
                self._ownership(compared, *ways[number])
            for column in sorted({*compared.before, *compared.after}, key=lambda name: (name is not None, name or "")):
                self._entries(compared, column, ways, reached)
        return self._in_order([role.name for role in roles], _counts(found))

    def ways_of(self, role: ComparedRole) -> Iterator[RoleChain]:
        """Return the ways to what other roles hold, except PUBLIC."""
        old, new = self._old.of(role.before), self._new.of(role.after)
        found = [
            RoleChain(role.name, self._path(way), self._set_role(way), plan)
            for holder in {**old, **new}
            if holder not in (PUBLIC_OID, role.before, role.after)
            for way, plan in _sides(old.get(holder), new.get(holder))
            if self._is_near(way)
        ]
        return iter(sorted(found, key=lambda way: (way.set_role is not None, len(way.via), way.via, way.plan)))

    def groups_of(self, role: ComparedRole) -> Mapping[tuple[int, str], tuple[int, ...]]:
        """Return the groups of a role after the plan, and the way to each."""
        return self._new.memberships(role.after)

    def reached_by(self, role: ComparedRole) -> Mapping[int, MembershipChain]:
        """Return whose privileges a role has after the plan, and the way to each."""
        return self._new.of(role.after)

    def _is_near(self, way: MembershipChain) -> bool:
        near = self.farthest is None or len(way.path) <= self.farthest
        self.left_out += not near
        return near

    def edges_of(self, role: ComparedRole) -> Iterator[MembershipOption]:
        """Return each option of a role's own memberships, by the names of the groups."""
        old, new = self._old.direct(role.before), self._new.direct(role.after)
        for name, group in sorted((self._name(group), group) for group in {*old, *new}):
            for word in WORDS:
                before, after = word in old.get(group, ()), word in new.get(group, ())
                if after:
                    reason = self._reasons.of_edge((group, role.after or 0))
                    yield MembershipOption(name, role.name, word, *reason, UNCHANGED if before else GAINED)
                elif before:
                    reason = self._reasons.of_lost_edge([(group, role.before or 0)])
                    yield MembershipOption(name, role.name, word, *reason, LOST)

    def _set_role(self, way: MembershipChain) -> str | None:
        return None if way.set_role is None else self._name(way.set_role)

    # ---- what ACLs say

    def _entries(
        self,
        compared: ComparedObjects,
        column: str | None,
        ways: Sequence[tuple[ComparedRole, Mapping[int, MembershipChain], Mapping[int, MembershipChain]]],
        reached: Mapping[int, Sequence[int]],
    ) -> None:
        was, is_ = compared.before.get(column, {}), compared.after.get(column, {})
        by_grantee: dict[int, list[Entry]] = defaultdict(list)
        for row in sorted({*was, *is_}):
            by_grantee[row[0]].append(row)
        concerned = [ways[at] for at in sorted({at for grantee in by_grantee for at in reached.get(grantee, ())})]
        if not concerned:
            return
        for objects, grantees in self._reasons.parts(compared, column):
            for role, old, new in concerned:
                for holder in sorted(by_grantee.keys() & {**old, **new}.keys()):
                    for row in by_grantee[holder]:
                        since = old.get(holder) if row in was else None
                        until = new.get(holder) if row in is_ else None
                        for way, plan in _sides(since, until):
                            if plan == LOST:
                                edges = self._old.edges(role.before or 0, way.path)
                                reason = self._reasons.of_loss(row, compared, column, edges)
                            else:
                                reason = self._reasons.of_entry(row, compared, column, grantees)
                            lost = plan == LOST
                            owner = compared.owner if lost else compared.heir
                            option = (was if lost else is_)[row] or row[0] == owner
                            answer = self._answer(role, compared, column, row[1], way, holder, owner, reason, plan)
                            grantor = self._name(row[2])
                            self._found[answer._replace(grant_option=option, grantor=grantor)].extend(objects)

    def _answer(
        self,
        role: ComparedRole,
        compared: ComparedObjects,
        column: str | None,
        privilege: str,
        way: MembershipChain,
        holder: int,
        owner: int | None,
        reason: Reason,
        plan: str,
    ) -> HeldPrivilege:
        how = GROUP if way.path else DIRECT
        if holder == owner:
            how = OWNER
        elif holder == PUBLIC_OID:
            how = BY_PUBLIC
        return self._made(role, (compared.kind, compared.schema, column), privilege, way, how, reason, plan)

    def _made(
        self,
        role: ComparedRole,
        place: tuple[str, str | None, str | None],
        privilege: str,
        way: MembershipChain,
        how: str,
        reason: Reason,
        plan: str,
    ) -> HeldPrivilege:
        return HeldPrivilege(
            role.name, *place, privilege, False, None, how, self._path(way), self._set_role(way), *reason, plan
        )

    def _name(self, oid: int) -> str:
        return self._names[oid]

    def _path(self, way: MembershipChain) -> tuple[str, ...]:
        return tuple(map(self._names.__getitem__, way.path))

    def _ownership(
        self,
        compared: ComparedObjects,
        role: ComparedRole,
        old: Mapping[int, MembershipChain],
        new: Mapping[int, MembershipChain],
    ) -> None:
        since = old.get(compared.owner) if compared.owner is not None else None
        until = new.get(compared.heir) if compared.heir is not None else None
        same = compared.owner == compared.heir
        for way, plan in _sides(since, until) if same else [*_sides(since, None), *_sides(None, until)]:
            if plan == LOST:
                edges = self._old.edges(role.before or 0, way.path)
                reason = self._reasons.of_lost_ownership(compared, edges)
            else:
                reason = self._reasons.of_ownership(compared)
            place = (compared.kind, compared.schema, None)
            self._found[self._made(role, place, OWNS, way, OWNER, reason, plan)].extend(compared.objects)

    # ---- what no ACL says

    def _as_superuser(self, role: ComparedRole) -> None:
        since, until = self._old.superuser(role.before), self._new.superuser(role.after)
        for way, plan in _sides(since, until):
            holder = self._name(way.path[-1]) if way.path else role.name
            reason = self._reasons.of_role(holder)
            self._add(self._made(role, (EVERYTHING, None, None), ALL, way, SUPERUSER, reason, plan))

    def _predefined(
        self, role: ComparedRole, old: Mapping[int, MembershipChain], new: Mapping[int, MembershipChain]
    ) -> None:
        version = self._after.server.version
        for name, rights in PREDEFINED_PRIVILEGES.items():
            oid = self._after.role_oid(name)
            if oid is None or PUBLIC_OID in (role.before, role.after):
                continue
            for way, plan in _sides(old.get(oid), new.get(oid)):
                before, after = role.before or 0, role.after or 0
                if plan == LOST:
                    reason = self._reasons.of_lost_edge(self._old.edges(before, way.path))
                else:
                    edge = self._new.last_edge(after, way.path) if way.path else None
                    reason = self._reasons.of_edge(edge) if edge else (PREDEFINED, None)
                for privilege, kinds in rights:
                    for kind in kinds:
                        since = max(KINDS[kind].privileges[privilege], PREDEFINED_SINCE.get(kind, 0))
                        if since <= version:
                            self._add(self._made(role, (kind, None, None), privilege, way, PREDEFINED, reason, plan))

    def _memberships(self, role: ComparedRole) -> None:
        old, new = self._old.memberships(role.before), self._new.memberships(role.after)
        for group, word in sorted({**old, **new}):
            since, until = old.get((group, word)), new.get((group, word))
            sides = _sides(
                None if since is None else MembershipChain(since), None if until is None else MembershipChain(until)
            )
            for way, plan in sides:
                if not self._is_near(way):
                    continue
                if plan == LOST:
                    reason = self._reasons.of_lost_edge(self._old.edges(role.before or 0, way.path))
                else:
                    reason = self._reasons.of_edge(self._new.last_edge(role.after or 0, way.path))
                how = GROUP if len(way.path) > 1 else DIRECT
                answer = self._made(role, (ROLE, None, None), word, way, how, reason, plan)
                # The group itself is the object.
                self._found[answer._replace(via=answer.via[:-1])].append(Object(group, self._name(group)))

    def _add(self, answer: HeldPrivilege) -> None:
        self._found[answer].append(_NO_OBJECT)

    # ---- order

    def _in_order(self, names: Sequence[str], counts: Mapping[tuple[str, str | None], int]) -> list[Explanation]:
        """Return what was found by role, kind, schema, objects and privilege. Columns of the same objects share an
        item.
        """
        columns: dict[tuple[HeldPrivilege, tuple[Object, ...]], set[str]] = defaultdict(set)
        for answer, objects in self._found.items():
            unique = tuple(sorted(set(objects), key=lambda item: (item.label, item.oid)))
            # What is on a relation is not put together with what is on columns of it.
            key = (answer if answer.column is None else answer._replace(column=""), unique)
            columns[key].update(() if answer.column is None else (answer.column,))
        rank = {name: number for number, name in enumerate(names)}
        kinds = {kind: number for number, kind in enumerate((EVERYTHING, ROLE, *KINDS))}
        result: list[Explanation] = []
        for (answer, named), found in columns.items():
            everywhere = named == (_NO_OBJECT,)
            count = 0 if is_system_schema(answer.schema or "") else counts.get((answer.kind, answer.schema), 0)
            whole = everywhere or (answer.schema is not None and not found and 1 < len(named) == count)
            shown = () if everywhere else named
            result.append(Explanation(answer._replace(column=None), shown, tuple(sorted(found)), whole))
        result.sort(
            key=lambda item: (
                rank[item.held.role],
                kinds[item.held.kind],
                item.held.schema or "",
                [one.label for one in item.objects],
                item.columns,
                _privilege_rank(item.held),
                tuple(str(value or "") for value in item.held),
            )
        )
        return result


def _counts(found: Sequence[ComparedObjects]) -> Mapping[tuple[str, str | None], int]:
    """Count the objects by kind and schema."""
    counts: dict[tuple[str, str | None], int] = defaultdict(int)
    for compared in found:
        counts[compared.kind, compared.schema] += len(compared.objects)
    return counts


def _alone(role: int | None) -> Mapping[int, MembershipChain]:
    return {} if role is None else {role: MembershipChain()}


def _privilege_rank(answer: HeldPrivilege) -> int:
    words = list(KINDS[answer.kind].privileges) if answer.kind in KINDS else []
    return words.index(answer.privilege) if answer.privilege in words else len(words)


def _sides(since: MembershipChain | None, until: MembershipChain | None) -> Iterator[tuple[MembershipChain, str]]:
    """Return the ways to a privilege before and after, and what the plan does to each. With and without SET ROLE are
    two ways.
    """
    if since is not None and until is not None and (since.set_role is None) == (until.set_role is None):
        yield until, UNCHANGED
        return
    if until is not None:
        yield until, GAINED
    if since is not None:
        yield since, LOST
