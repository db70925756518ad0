# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Match objects against the selectors of an assertion."""

from __future__ import annotations

from collections.abc import Container, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from ...access.effective import EffectiveAccess
from ...access.grants import GroupKey
from ...access.object_lookup import LocatedObject
from ...common.findings import Finding
from ...common.grouping import group_by
from ...common.near_misses import OTHER_OBJECT, ExistingNames
from ...common.patterns import NameIndex, is_pattern, matches, matches_any
from ...common.privileges import ASSERTED_PRIVILEGES, COVERS, KINDS, is_system_schema
from ...model.inheritance import TableName
from ...model.objects import Object
from ...model.policy import Assertion, ObjectSelector


def find_covered_kinds(verb: str, selectors: Iterable[ObjectSelector]) -> set[str]:
    """Return the kinds of object to which a verb applies, given the selectors of its assertion."""
    kinds = set(ASSERTED_PRIVILEGES[verb])
    # CREATE on the database allows only new schemas, which does not concern the schemas or objects that are named.
    if verb == "write" and not any(map(_selects_database, selectors)):
        kinds.remove("database")
    return kinds


def _selects_database(selector: ObjectSelector) -> bool:
    return selector.type == "database" or (selector.type, selector.schema, selector.name) == (None, None, None)


def covers(selectors: Iterable[ObjectSelector], located: LocatedObject) -> bool:
    """Return whether any of the selectors covers an object."""
    kind, schema, _column = located.key
    for selector in selectors:
        if covers_kind(selector, kind, schema) and _covers_name(selector, kind, located.item):
            return True
    return False


def covers_kind(selector: ObjectSelector, kind: str, schema: str | None) -> bool:
    """Return whether a selector can cover objects of a kind in a schema, regardless of their names."""
    if selector.type is not None and kind not in COVERS[selector.type]:
        return False
    if selector.schema is None:
        return True
    if schema is None:
        return kind in ("schema", "database")
    return matches(schema, selector.schema)


def _covers_name(selector: ObjectSelector, kind: str, item: Object) -> bool:
    if kind == "schema":
        pattern = selector.name if selector.schema is None else selector.schema
        return pattern is None or matches(item.name, pattern)
    if matches_any(item.name, selector.excepted):
        return False
    return selector.name is None or matches(item.name, selector.name) or item.label == selector.name


class _Listing(NamedTuple):
    """The objects of one kind and schema, and their positions by name and by signature."""

    objects: Sequence[LocatedObject]
    positions: dict[str, list[int]]
    names: NameIndex


class ObjectIndex:
    """The objects outside the system schemas, for selections whose cost does not depend on the other objects.

    Attributes:
        access: The effective access that has the objects.
    """

    def __init__(self, access: EffectiveAccess) -> None:
        self.access = access
        keys = [key for key in access.objects if key.column is None and not is_system_schema(key.schema or "")]
        self._order = {key: position for position, key in enumerate(keys)}
        self._keys = group_by(keys, lambda key: key.schema)
        self._schemas = NameIndex(access.schemas)
        self._listings: dict[GroupKey, _Listing] = {}
        self._names: dict[tuple[str | None, frozenset[str | None]], ExistingNames] = {}

    def select(self, selectors: Sequence[ObjectSelector], kinds: Container[str]) -> list[LocatedObject]:
        """Return the objects of these kinds that the selectors cover. ``except`` also covers a table's descendants."""
        selected = {}
        for selector in selectors:
            for key in self._list_keys(selector, kinds):
                for position, located in self._match(selector, key):
                    if not self.has_excepted_ancestor(selector, located):
                        selected[self._order[key], position] = located
        database = GroupKey("database")
        if "database" in kinds and any(covers_kind(selector, "database", None) for selector in selectors):
            selected = {place: located for place, located in selected.items() if located.key != database}
            for position, located in enumerate(self._list(database).objects):
                if located.item.oid == self.access.state.server.database_oid:
                    selected[self._order[database], position] = located
        return [selected[place] for place in sorted(selected)]

    def has_schema(self, pattern: str) -> bool:
        """Return whether a name or pattern matches any schema."""
        return bool(self._schemas.select(pattern))

    def has_named(self, selector: ObjectSelector, kinds: Container[str]) -> bool:
        """Return whether a selector's name matches an object of these kinds."""
        # A selector without a type also covers the schema and the database, which are not the object that it names.
        skips_containers = selector.type is None and selector.schema is not None
        keys = [key for key in self._list_keys(selector, kinds) if key.schema is not None or not skips_containers]
        return any(self._match(selector, key) for key in keys)

    def get_names(self, schema: str | None, types: frozenset[str | None]) -> ExistingNames:
        """Return the names and signatures that selectors with this schema and one of these types could match."""
        if (schema, types) not in self._names:
            keys = {key for each in types for key in self._list_keys(ObjectSelector(each, schema), KINDS)}
            # A selector with a schema also covers that schema and the database, but does not name them.
            names = [name for key in keys if key.schema or not schema for name in self._list(key).positions]
            self._names[schema, types] = ExistingNames("object", names, [schema] if schema else self.access.schemas)
        return self._names[schema, types]

    def _list_keys(self, selector: ObjectSelector, kinds: Container[str]) -> Iterator[GroupKey]:
        for schema in (None, *self._schemas.select("*" if selector.schema is None else selector.schema)):
            for key in self._keys.get(schema, ()):
                if key.kind in kinds and covers_kind(selector, key.kind, schema):
                    yield key

    def _list(self, key: GroupKey) -> _Listing:
        if key not in self._listings:
            groups = self.access.objects[key]
            objects = [LocatedObject(key, group, item) for group in groups for item in group.members.objects()]
            positions: dict[str, list[int]] = {}
            for position, located in enumerate(objects):
                for name in dict.fromkeys((located.item.name, located.item.label)):
                    positions.setdefault(name, []).append(position)
            self._listings[key] = _Listing(objects, positions, NameIndex(positions))
        return self._listings[key]

    def _match(self, selector: ObjectSelector, key: GroupKey) -> list[tuple[int, LocatedObject]]:
        """Return the objects under a key whose names a selector covers, each after its position."""
        objects, positions, names = self._list(key)
        pattern = selector.schema if key.kind == "schema" and selector.schema is not None else selector.name
        candidates: Iterable[int] = range(len(objects))
        if pattern is not None:
            candidates = {position for name in names.select(pattern) for position in positions[name]}
        return [(each, objects[each]) for each in candidates if _covers_name(selector, key.kind, objects[each].item)]

    def has_excepted_ancestor(self, selector: ObjectSelector, located: LocatedObject) -> bool:
        """Return whether a selector's ``except`` matches a table from which an object inherits."""
        if located.key.kind != "table" or not selector.excepted:
            return False
        ancestors = self.access.state.inheritance.find_ancestors(TableName(str(located.key.schema), located.item.name))
        return any(matches_any(ancestor.table.name, selector.excepted) for ancestor in ancestors)


def list_missing_objects(assertion: Assertion, index: ObjectIndex) -> Iterator[tuple[ObjectSelector, str]]:
    """Yield each selector whose name matches nothing, or nothing that the verb applies to, with a message."""
    for selector in () if assertion.if_exists else assertion.objects:
        is_found = index.has_named(selector, find_covered_kinds(assertion.verb, [selector]))
        if message := describe_mismatch(assertion.verb, selector, index, is_found=is_found):
            yield selector, message


def find_slips(assertions: Iterable[Assertion], index: ObjectIndex) -> list[Finding]:
    """Return a problem for each near miss or pasted name among the schemas, objects and exceptions of assertions."""
    problems = []
    all_schemas = ExistingNames("schema", index.access.schemas)
    system = set(filter(is_system_schema, index.access.schemas))
    for assertion in assertions:
        for key, selectors in (("object", assertion.objects), ("allow", assertion.allow)):
            path = f"{assertion.source}.{key}"
            schemas = sorted({each.schema for each in selectors if each.schema is not None})
            problems += all_schemas.check(path, schemas, OTHER_OBJECT, system, ())
            for schema, own in group_by(selectors, lambda each: each.schema).items():
                names = sorted({each.name for each in own if each.name is not None} - {"*"})
                excepted = sorted({name for each in own for name in each.excepted})
                if names or excepted:
                    existing = index.get_names(schema, frozenset(each.type for each in own))
                    problems += existing.check(path, names, OTHER_OBJECT, (), ())
                    problems += existing.check(path, excepted, OTHER_OBJECT, (), ())
    return problems


def widen(selector: ObjectSelector, index: ObjectIndex) -> tuple[ObjectSelector, ...]:
    """Return selectors for all that a missing object could have become, if it or its schema was renamed or moved."""
    in_any_schema = replace(selector, schema=None)
    if selector.schema is None:
        return (replace(selector, name=None),)
    if index.has_schema(selector.schema):
        return replace(selector, name=None), in_any_schema
    return (in_any_schema,)


def describe_mismatch(verb: str, selector: ObjectSelector, index: ObjectIndex, *, is_found: bool) -> str | None:
    """Return why a selector covers no object, or None if its name ``is_found``. Patterns never count."""
    # A pattern can be meant for future objects.
    if selector.schema is not None and not index.has_schema(selector.schema):
        return None if is_pattern(selector.schema) else f'schema "{selector.schema}" does not exist'
    if is_found or selector.name is None or is_pattern(selector.name):
        return None
    name = f"{selector.schema}.{selector.name}" if selector.schema else selector.name
    if index.has_named(selector, KINDS):
        return f'"{name}" matches no object that {verb} applies to'
    if selector.type == "database":
        return f'database "{name}" is not the one that this manifest describes'
    return f'{selector.type or "object"} "{name}" does not exist'


def is_literal(name: str | None) -> bool:
    """Return whether a selector's key has a name without wildcards."""
    return name is not None and not is_pattern(name)
