# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Select the objects that an assertion covers, and find the relations through which a statement reaches them."""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Iterable, Iterator, Sequence
from enum import Enum, auto
from typing import NamedTuple

from ..access.effective import EffectiveAccess
from ..access.grants import AccessGroup, GroupKey
from ..access.role_sets import AFTER_SELF_GRANT, RoleSet
from ..common.patterns import matches, matches_any
from ..common.privileges import COVERS, is_system_schema
from ..model.policy import ObjectSelector
from ..model.snapshot import Object
from .links import ObjectLinks, RuleUse

TABLES = ("table", "view", "materialized_view")
RELATIONS = (*TABLES, "sequence")
ROW_WRITES = ("INSERT", "UPDATE", "DELETE")

#: The role set that contains every role.
EVERY_ROLE: RoleSet = -1

#: The bits of pg_relation_is_updatable().
_UPDATABLE = {"UPDATE": 4, "INSERT": 8, "DELETE": 16}


class Located(NamedTuple):
    """An object or one of its columns, with the group that has its owner and ACL."""

    key: GroupKey
    group: AccessGroup
    item: Object

    @property
    def label(self) -> str:
        """The object's name in messages."""
        kind, schema, _column = self.key
        if schema is None:
            return f"{kind.replace('_', ' ')} {self.item.label}"
        return f"{schema}.{self.item.label}"


class Operation(NamedTuple):
    """A statement type, such as SELECT, on the relation with an OID."""

    relation: int
    action: str


class _Check(Enum):
    """Whose privileges PostgreSQL checks when one operation causes another."""

    NONE = auto()
    OWNER = auto()
    INVOKER = auto()
    #: A materialized view keeps its rows even if its query no longer works.
    STORED = auto()


class _Link(NamedTuple):
    cause: Operation
    check: _Check
    relationship: str


class Cause(NamedTuple):
    """An operation that causes another one.

    Attributes:
        operation: The causing operation.
        reason: How its relation leads to the next one, such as "a view of hr.pay".
        sufficient: Whether a privilege on this relation is enough. It is not for a security_invoker view.
    """

    operation: Operation
    reason: str
    sufficient: bool


class ObjectGraph:
    """The objects of one state, and the operations that cause each other."""

    def __init__(self, access: EffectiveAccess, ways: ObjectLinks) -> None:
        self._access = access
        self.relations: dict[int, Located] = {}
        self.functions: dict[int, Located] = {}
        self.columns: dict[int, list[Located]] = defaultdict(list)
        types: dict[int, Located] = {}
        indexes = {**dict.fromkeys(RELATIONS, self.relations), "function": self.functions, "type": types}
        for found in self._list_objects(indexes):
            kind, _schema, column = found.key
            if column is None:
                indexes[kind][found.item.oid] = found
            else:
                self.columns[found.item.oid].append(found)

        #: By relation, the functions and types on which it depends.
        self.dependencies: dict[int, list[Located]] = defaultdict(list)
        for relation, kind, oid in ways.dependencies:
            if relation in self.relations and oid in indexes[kind]:
                self.dependencies[relation].append(indexes[kind][oid])

        self._updatable = {use.view: use.updatable[1] for use in access.state.code_use.views}
        #: By table, the tables from which it inherits directly.
        self.parents: dict[int, list[Located]] = defaultdict(list)
        self._children: dict[int, list[int]] = defaultdict(list)
        self._links: dict[Operation, list[_Link]] = defaultdict(list)
        self._add_links(ways)

    def _list_objects(self, kinds: Iterable[str]) -> Iterator[Located]:
        for key, groups in self._access.objects.items():
            if key[0] in kinds:
                yield from (Located(key, group, item) for group in groups for item in group.members.objects())

    def _add_links(self, ways: ObjectLinks) -> None:
        for rule in ways.rules:
            if rule.relation in self.relations:
                self._add_rule(rule)
        for key in ways.cascades:
            effect, cause = Operation(key.referencing, key.action), Operation(key.referenced, key.event)
            self._link(effect, cause, _Check.NONE, "which cascades to")
        for parent, child in ways.inheritance:
            if parent not in self.relations:
                continue
            self.parents[child].append(self.relations[parent])
            self._children[parent].append(child)
            for action in ("SELECT", *ROW_WRITES, "TRUNCATE"):
                self._link(Operation(child, action), Operation(parent, action), _Check.NONE, "the parent of")
            # An UPDATE can move a row to another partition.
            for action in ("INSERT", "DELETE"):
                self._link(Operation(child, action), Operation(parent, "UPDATE"), _Check.NONE, "the parent of")

    def _add_rule(self, rule: RuleUse) -> None:
        cause = Operation(rule.relation, rule.event)
        if rule.event != "SELECT":
            # pg_depend does not say what the rule does with the relation.
            for action in ("SELECT", *ROW_WRITES):
                self._link(Operation(rule.used, action), cause, _Check.OWNER, "which has a rule that uses")
        elif self.relations[rule.relation].key[0] == "materialized_view":
            self._link(Operation(rule.used, "SELECT"), cause, _Check.STORED, "a materialized view of")
        else:
            check = _Check.INVOKER if rule.security_invoker else _Check.OWNER
            updatable = self._updatable.get(rule.relation, -1)
            writes = [action for action, bit in _UPDATABLE.items() if updatable & bit]
            for action in ("SELECT", *writes):
                self._link(Operation(rule.used, action), Operation(rule.relation, action), check, "a view of")

    def _link(self, effect: Operation, cause: Operation, check: _Check, relationship: str) -> None:
        if effect.relation in self.relations and cause.relation in self.relations:
            self._links[effect].append(_Link(cause, check, relationship))

    def select(self, places: Sequence[ObjectSelector], kinds: Iterable[str]) -> list[Located]:
        """Return the objects of these kinds that the places cover, without columns and system schemas."""
        selected: list[Located] = []
        database = self._access.state.server.database_oid
        for found in self._list_objects(kinds):
            kind, schema, column = found.key
            if column is not None or (schema is not None and is_system_schema(schema)):
                continue
            if kind == "database":
                covered = found.item.oid == database and any(covers_kind(place, kind, None) for place in places)
            else:
                covered = covers(places, found)
            if covered:
                selected.append(found)
        return selected

    def find_descendants(self, tables: Iterable[int]) -> Iterator[tuple[Located, Located]]:
        """Yield every other table that holds rows of these tables, together with its parent."""
        pending = list(tables)
        seen = set(pending)
        for parent in pending:
            for child in self._children.get(parent, ()):
                if child not in seen and child in self.relations:
                    seen.add(child)
                    pending.append(child)
                    yield self.relations[child], self.relations[parent]

    def find_causes(self, effects: Iterable[Operation], allow: Sequence[ObjectSelector] = ()) -> list[Cause]:
        """Return the other operations that cause one of ``effects``, without passing a relation in ``allow``."""
        # By operation, the roles for which it has the effect, provided that they have the privilege for it.
        works_for = dict.fromkeys(effects, EVERY_ROLE)
        causes: dict[Operation, Cause] = {}
        pending = deque(works_for)
        while pending:
            effect = pending.popleft()
            for link in self._links.get(effect, ()):
                known = works_for.get(link.cause)
                if known == EVERY_ROLE or covers(allow, self.relations[link.cause.relation]):
                    continue
                roles = self._follow(link, effect, works_for[effect]) | (known or 0)
                if roles == known:
                    continue
                # An operation that works for no role is still followed, because a materialized view may be next.
                works_for[link.cause] = roles
                pending.append(link.cause)
                if roles:
                    reason = f"{link.relationship} {self.relations[effect.relation].label}"
                    causes[link.cause] = Cause(link.cause, reason, sufficient=roles == EVERY_ROLE)
        return list(causes.values())

    def _follow(self, link: _Link, effect: Operation, works_for: RoleSet) -> RoleSet:
        """Return the roles for which the link's cause works, given those for which its effect works."""
        if link.check is _Check.STORED:
            return EVERY_ROLE
        if link.check is _Check.NONE:
            return works_for
        privileged: RoleSet = 0
        for found in self.with_columns(self.relations[effect.relation]):
            privileged |= self._access.find_granted(AFTER_SELF_GRANT, found.group, effect.action)
        if link.check is _Check.INVOKER:
            return privileged & works_for
        owner = self.relations[link.cause.relation].group.owner
        return EVERY_ROLE if owner & privileged & works_for else 0

    def with_columns(self, found: Located) -> list[Located]:
        """Return an object, followed by its columns that have an ACL."""
        columns = self.columns.get(found.item.oid, ()) if found.key[0] in RELATIONS else ()
        return [found, *columns]


def covers(places: Iterable[ObjectSelector], found: Located) -> bool:
    """Return whether one of the places covers an object."""
    kind, schema, _column = found.key
    return any(covers_kind(place, kind, schema) and covers_name(place, kind, found.item) for place in places)


def covers_kind(place: ObjectSelector, kind: str, schema: str | None) -> bool:
    """Return whether a place can cover objects of a kind in a schema, whatever their names."""
    if place.type is not None and kind not in COVERS[place.type]:
        return False
    if place.schema is None:
        return True
    if schema is None:
        return kind in ("schema", "database")
    return matches(schema, place.schema)


def covers_name(place: ObjectSelector, kind: str, item: Object) -> bool:
    """Return whether a place covers an object's name. See also ``covers_kind``."""
    if kind == "schema":
        pattern = place.schema if place.schema is not None else place.name
        return pattern is None or matches(item.name, pattern)
    named = place.name is None or matches(item.name, place.name) or item.label == place.name
    return named and not matches_any(item.name, place.excepted)
