# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Index a database's objects, and find the relations through which a statement reaches another relation."""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Iterable, Iterator, Sequence
from enum import Enum, auto
from itertools import product
from typing import NamedTuple

from ...access.effective import EffectiveAccess
from ...access.grants import RELATION_KINDS
from ...access.object_lookup import LocatedObject, list_objects
from ...access.role_sets import AFTER_SELF_GRANT, EVERY_ROLE, RoleSet
from ...access.view_access import UPDATABLE_BITS
from ...common.patterns import matches_any
from ...common.privileges import ASSERTED_PRIVILEGES, ROW_WRITES
from ...model.not_read import require
from ...model.object_links import ObjectLinks
from ...model.policy import ObjectSelector
from .selection import ObjectIndex, covers, is_literal


class Operation(NamedTuple):
    """A command, such as SELECT, on the relation with an OID."""

    relation: int
    action: str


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


class _Check(Enum):
    """The role whose privileges PostgreSQL checks when one operation causes another."""

    NONE = auto()
    OWNER = auto()
    INVOKER = auto()
    #: A materialized view keeps its rows even if its query no longer works.
    STORED = auto()


class _Link(NamedTuple):
    cause: Operation
    check: _Check
    relationship: str


class ObjectGraph:
    """The objects on one side of a plan, and the operations that cause each other.

    Attributes:
        index: The objects that assertions can select.
        relations: Tables, views, materialized views and sequences by OID.
        functions: Functions by OID.
        dependencies: By relation OID, the functions and types on which the relation depends.
        parents: By table OID, the tables from which the table inherits directly.
    """

    def __init__(self, access: EffectiveAccess, links: ObjectLinks) -> None:
        self._access = access
        self.index = ObjectIndex(access)
        self.relations: dict[int, LocatedObject] = {}
        self.functions: dict[int, LocatedObject] = {}
        self._types: dict[int, LocatedObject] = {}
        self._columns: dict[int, list[LocatedObject]] = defaultdict(list)
        for located in list_objects(access, (*RELATION_KINDS, "function", "type")):
            if located.key.column is None:
                self._get_index(located.key.kind)[located.item.oid] = located
            else:
                self._columns[located.item.oid].append(located)

        self.dependencies: dict[int, list[LocatedObject]] = defaultdict(list)
        for relation, kind, oid in links.dependencies:
            dependency = self._get_index(kind).get(oid)
            if relation in self.relations and dependency is not None:
                self.dependencies[relation].append(dependency)

        self.parents: dict[int, list[LocatedObject]] = defaultdict(list)
        self._children: dict[int, list[int]] = defaultdict(list)
        self._updatable = {view: needs.updatable for view, needs in access.code_use.view_needs.items()}
        self._links: dict[Operation, list[_Link]] = defaultdict(list)
        self._add_links(links)

    def select_for_row_security(self, selectors: Sequence[ObjectSelector]) -> list[LocatedObject]:
        """Return the tables that a row security assertion covers, including their descendants in any schema.

        An extension decides which of its tables have row security, so they are covered only by name.
        """
        state = self._access.state
        members: set[int] = set()
        for group in state.groups:
            if group.kind == "table" and group.extension:
                members.update(item.oid for item in group.members.objects())
        extensions = require(state.extension_schemas)
        extension_schemas = {schema.name for schema in state.schemas.values() if schema.oid in extensions}
        naming_tables = [selector for selector in selectors if is_literal(selector.name)]
        naming_schemas = [selector for selector in selectors if is_literal(selector.schema)]

        tables = []
        for table in self.index.select(selectors, ASSERTED_PRIVILEGES["row_security"]):
            if covers(naming_tables, table):
                tables.append(table)
            elif table.item.oid in members:
                continue
            elif table.key.schema not in extension_schemas or covers(naming_schemas, table):
                tables.append(table)
        for child, _parent in self.find_descendants([table.item.oid for table in tables]):
            is_excepted = any(matches_any(child.item.name, selector.excepted) for selector in selectors)
            if child.item.oid not in members and not is_excepted:
                tables.append(child)
        return tables

    def list_with_columns(self, located: LocatedObject) -> list[LocatedObject]:
        """Return an object, followed by its columns that have an ACL."""
        if located.key.kind not in RELATION_KINDS:
            return [located]
        return [located, *self._columns.get(located.item.oid, ())]

    def find_descendants(self, tables: Iterable[int]) -> Iterator[tuple[LocatedObject, LocatedObject]]:
        """Yield every other table that holds rows of these tables, together with its parent."""
        pending = deque(tables)
        visited = set(pending)
        while pending:
            parent = pending.popleft()
            for child in self._children.get(parent, ()):
                if child not in visited and child in self.relations:
                    visited.add(child)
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
        for target in self.list_with_columns(self.relations[effect.relation]):
            privileged |= self._access.find_granted(AFTER_SELF_GRANT, target.group, effect.action)
        if link.check is _Check.INVOKER:
            return privileged & works_for
        owner = self.relations[link.cause.relation].group.owner
        if owner & privileged & works_for:
            return EVERY_ROLE
        return 0

    def _get_index(self, kind: str) -> dict[int, LocatedObject]:
        if kind == "function":
            return self.functions
        if kind == "type":
            return self._types
        return self.relations

    def _add_links(self, links: ObjectLinks) -> None:
        self._add_rules(links)
        for foreign_key in links.cascades:
            effect = Operation(foreign_key.referencing, foreign_key.action)
            cause = Operation(foreign_key.referenced, foreign_key.event)
            self._add_link(effect, cause, _Check.NONE, "which cascades to")
        for parent, child in links.inheritance:
            if parent in self.relations:
                self._add_inheritance(parent, child)

    def _add_inheritance(self, parent: int, child: int) -> None:
        self.parents[child].append(self.relations[parent])
        self._children[parent].append(child)
        for action in ("SELECT", *ROW_WRITES, "TRUNCATE"):
            self._add_link(Operation(child, action), Operation(parent, action), _Check.NONE, "the parent of")
        # An UPDATE can move a row to another partition.
        for action in ("INSERT", "DELETE"):
            self._add_link(Operation(child, action), Operation(parent, "UPDATE"), _Check.NONE, "the parent of")

    def _add_rules(self, links: ObjectLinks) -> None:
        """Link each view or rule to the relations that it uses, for every action that it could take on them."""
        rules = links.rules
        sources = {(view, source) for view, its_sources in rules.sources.items() for source in its_sources}
        for view, source in sorted(sources.union(links.mentions)):
            if view in rules.materialized:
                effect, cause = Operation(source, "SELECT"), Operation(view, "SELECT")
                self._add_link(effect, cause, _Check.STORED, "a materialized view of")
            else:
                self._add_view(view, source, _Check.INVOKER if view in rules.invokers else _Check.OWNER)
        # A rule also gets the rows of its own relation, as OLD and NEW.
        uses = {
            (rule.relation, rule.command, used) for rule in rules.rules for used in (rule.use.relation, rule.relation)
        }
        for (relation, command, used), action in product(sorted(uses), ("SELECT", *ROW_WRITES)):
            self._add_link(
                Operation(used, action), Operation(relation, command), _Check.OWNER, "which has a rule that uses"
            )

    def _add_view(self, view: int, source: int, check: _Check) -> None:
        updatable = self._updatable.get(view)
        actions = ["SELECT"]
        for action, bit in UPDATABLE_BITS.items():
            if updatable is None or updatable & bit:
                actions.append(action)
        for action in actions:
            self._add_link(Operation(source, action), Operation(view, action), check, "a view of")

    def _add_link(self, effect: Operation, cause: Operation, check: _Check, relationship: str) -> None:
        if effect.relation in self.relations and cause.relation in self.relations:
            self._links[effect].append(_Link(cause, check, relationship))
