# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Match objects against the selectors of an assertion."""

from __future__ import annotations

from collections.abc import Container, Iterable, Iterator
from dataclasses import replace

from ...access.effective import EffectiveAccess
from ...access.object_lookup import LocatedObject
from ...common.findings import Finding
from ...common.grouping import group_by
from ...common.near_misses import OTHER_OBJECT, ExistingNames
from ...common.patterns import is_pattern, matches, matches_any
from ...common.privileges import ASSERTED_PRIVILEGES, COVERS, KINDS, is_system_schema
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


def list_missing_objects(assertion: Assertion, access: EffectiveAccess) -> Iterator[tuple[ObjectSelector, str]]:
    """Yield each selector whose name matches nothing, or nothing that the verb applies to, with a message."""
    for selector in () if assertion.if_exists else assertion.objects:
        if message := _describe_mismatch(assertion.verb, selector, access):
            yield selector, message


def find_slips(assertion: Assertion, access: EffectiveAccess) -> list[Finding]:
    """Return a problem for each near miss or pasted name among an assertion's schemas, objects and exceptions."""
    problems = []
    all_schemas = ExistingNames("schema", access.schemas)
    system = set(filter(is_system_schema, access.schemas))
    for key, selectors in (("object", assertion.objects), ("allow", assertion.allow)):
        path = f"{assertion.source}.{key}"
        schemas = sorted({each.schema for each in selectors if each.schema is not None})
        problems += all_schemas.check(path, schemas, OTHER_OBJECT, system, ())
        for schema, own in group_by(selectors, lambda each: each.schema).items():
            names = sorted({each.name for each in own if each.name is not None} - {"*"})
            excepted = sorted({name for each in own for name in each.excepted})
            if names or excepted:
                existing = ExistingNames("object", _list_names(own, access), [schema] if schema else access.schemas)
                problems += existing.check(path, names, OTHER_OBJECT, (), ())
                problems += existing.check(path, excepted, OTHER_OBJECT, (), ())
    return problems


def _list_names(selectors: Iterable[ObjectSelector], access: EffectiveAccess) -> Iterator[str]:
    """Yield the names and signatures of the objects that selectors could cover, regardless of their own names."""
    places = {ObjectSelector(each.type, each.schema) for each in selectors}
    for key, groups in access.objects.items():
        if key.column is not None or is_system_schema(key.schema or ""):
            continue
        # A selector with a schema also covers that schema and the database, but does not name them.
        if any(covers_kind(each, key.kind, key.schema) and (key.schema or not each.schema) for each in places):
            for group in groups:
                for item in group.members.objects():
                    yield from (item.name, item.label)


def widen(selector: ObjectSelector, access: EffectiveAccess) -> tuple[ObjectSelector, ...]:
    """Return selectors for all that a missing object could have become, if it or its schema was renamed or moved."""
    in_any_schema = replace(selector, schema=None)
    if selector.schema is None:
        return (replace(selector, name=None),)
    if any(matches(name, selector.schema) for name in access.schemas):
        return replace(selector, name=None), in_any_schema
    return (in_any_schema,)


def _describe_mismatch(verb: str, selector: ObjectSelector, access: EffectiveAccess) -> str | None:
    """Return why a selector covers no object, or None if it covers one. Patterns never count."""
    # A pattern can be meant for future objects.
    if selector.schema is not None and not any(matches(name, selector.schema) for name in access.schemas):
        return None if is_pattern(selector.schema) else f'schema "{selector.schema}" does not exist'
    if selector.name is None or is_pattern(selector.name):
        return None
    if _covers_any_object(selector, find_covered_kinds(verb, [selector]), access):
        return None
    name = f"{selector.schema}.{selector.name}" if selector.schema else selector.name
    if _covers_any_object(selector, KINDS, access):
        return f'"{name}" matches no object that {verb} applies to'
    if selector.type == "database":
        return f'database "{name}" is not the one that this manifest describes'
    return f'{selector.type or "object"} "{name}" does not exist'


def _covers_any_object(selector: ObjectSelector, kinds: Container[str], access: EffectiveAccess) -> bool:
    for key, groups in access.objects.items():
        if key.kind not in kinds or is_system_schema(key.schema or ""):
            continue
        # A selector without a type also covers the schema and the database, which are not the object that it names.
        is_container = selector.type is None and selector.schema is not None and key.schema is None
        if is_container or not covers_kind(selector, key.kind, key.schema):
            continue
        for group in groups:
            if any(_covers_name(selector, key.kind, item) for item in group.members.objects()):
                return True
    return False
