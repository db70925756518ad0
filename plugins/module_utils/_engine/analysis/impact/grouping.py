# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Merge privilege changes into as few lines as possible, without adding or dropping any combination."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from functools import cache
from typing import NamedTuple

from ...common.privileges import KINDS, PUBLIC, is_system_schema, sort_privileges
from ...model.objects import ObjectList
from ...model.snapshot import Snapshot
from .lines import ATTRIBUTE, MEMBERSHIP, Form, PrivilegeLine, SchemaObjects

#: "All except" is written only if it replaces at least this many names for each exception.
_NAMES_PER_EXCEPTION = 5

_KIND_RANKS = {kind: rank for rank, kind in enumerate((ATTRIBUTE, MEMBERSHIP, *KINDS))}

#: A schema and an object name. Either can be empty.
_Object = tuple[str, str]


class Fact(NamedTuple):
    """A change of every listed privilege, on every listed object of one schema, for every listed role.

    Attributes:
        form: The kind of change.
        roles: The role names, with ``public`` for PUBLIC.
        privileges: The privileges.
        schema: The schema of the objects, or an empty string.
        names: The object names. Role attributes and future objects have a single empty name.
        qualifier: The column, or the creator of future objects, or an empty string.
    """

    form: Form
    roles: frozenset[str]
    privileges: frozenset[str]
    schema: str
    names: tuple[str, ...]
    qualifier: str = ""


class Inventory:
    """The names of all objects in each schema, for determining whether a line covers all of them.

    Args:
        state: A snapshot that has either all objects of a schema or none of them, except for system schemas.
    """

    def __init__(self, state: Snapshot) -> None:
        self._members: dict[tuple[str, str], list[ObjectList]] = defaultdict(list)
        for group in state.groups:
            if group.column is not None or group.schema is None:
                continue
            schema = state.schemas[group.schema].name
            if not is_system_schema(schema):
                self._members[group.kind, schema].append(group.members)
        self._counts = {key: sum(members.count for members in found) for key, found in self._members.items()}

    def find_exceptions(self, kind: str, schema: str, names: set[str]) -> tuple[str, ...] | None:
        """Return the schema's objects that are not among ``names``, or None if there are more than a few."""
        missing = self._counts.get((kind, schema), 0) - len(names)
        if missing < 0 or missing * _NAMES_PER_EXCEPTION > len(names):
            return None
        existing = {item.label for members in self._members[kind, schema] for item in members.objects()}
        if not names <= existing:
            return None
        return tuple(sorted(existing - names))


def merge_facts(facts: Iterable[Fact], inventory: Inventory | None = None) -> list[PrivilegeLine]:
    """Return sorted lines that cover exactly the facts. The order of the facts does not affect the result.

    Args:
        facts: The changes.
        inventory: Allows lines to say "all tables". Without it, they name every object.
    """
    qualifiers: dict[tuple[Form, frozenset[str], frozenset[str]], dict[_Object, set[str]]] = {}
    for fact in facts:
        by_object = qualifiers.setdefault((fact.form, fact.roles, fact.privileges), {})
        for name in fact.names:
            by_object.setdefault((fact.schema, name), set()).add(fact.qualifier)

    roles: dict[tuple[Form, bool, frozenset[str], frozenset[str], frozenset[_Object]], list[frozenset[str]]] = {}
    for (form, holders, privileges), by_object in qualifiers.items():
        for shared, objects in _group_by_qualifiers(by_object).items():
            # PUBLIC keeps a line of its own, so that it stands out.
            roles.setdefault((form, PUBLIC in holders, privileges, shared, frozenset(objects)), []).append(holders)

    # Thousands of lines can share a large set of roles.
    sort_roles = cache(_sort_roles)
    lines = []
    for (form, _public, privileges, shared, covered), names in roles.items():
        sorted_qualifiers = tuple(sorted(shared))
        line = PrivilegeLine(
            form,
            roles=sort_roles(*names),
            privileges=sort_privileges(privileges, form.kind),
            objects=_split_by_schema(form, covered, inventory),
            columns=() if form.future else sorted_qualifiers,
            creators=sorted_qualifiers if form.future else (),
        )
        lines.append(line)
    return sorted(lines, key=_get_position)


def _sort_roles(*sets: frozenset[str]) -> tuple[str, ...]:
    return tuple(sorted(frozenset().union(*sets), key=lambda name: (name != PUBLIC, name)))


def _group_by_qualifiers(by_object: dict[_Object, set[str]]) -> dict[frozenset[str], list[_Object]]:
    """Group objects with the same columns or creators. A change to a whole object stays apart from its columns."""
    grouped: dict[frozenset[str], list[_Object]] = defaultdict(list)
    whole: frozenset[str] = frozenset()
    for item, found in by_object.items():
        if "" in found:
            grouped[whole].append(item)
            found = found - {""}
        if found:
            grouped[frozenset(found)].append(item)
    return grouped


def _split_by_schema(form: Form, objects: Iterable[_Object], inventory: Inventory | None) -> tuple[SchemaObjects, ...]:
    if form.kind == ATTRIBUTE:
        return ()
    by_schema: dict[str, set[str]] = defaultdict(set)
    for schema, name in objects:
        by_schema[schema].add(name)
    result = []
    for schema, names in sorted(by_schema.items()):
        if form.future:
            result.append(SchemaObjects(schema, ()))
            continue
        excepted = None
        if inventory is not None and not form.database:
            excepted = inventory.find_exceptions(form.kind, schema, names)
        result.append(SchemaObjects(schema, tuple(sorted(names)), excepted))
    return tuple(result)


def _get_position(line: PrivilegeLine) -> tuple[object, ...]:
    """Put PUBLIC and role attributes first, and keep the lines of the same roles together."""
    form = line.form
    objects = [(item.schema, item.names) for item in line.objects]
    rank = _KIND_RANKS.get(form.kind, len(_KIND_RANKS))
    prominence = (line.roles[0] != PUBLIC, form.kind != ATTRIBUTE)
    return (*prominence, line.roles, rank, form, objects, line.privileges, line.columns, line.creators)
