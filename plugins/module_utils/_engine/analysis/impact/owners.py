# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Describe objects that get a new owner, and those that keep the wrong one."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from ...common.display_names import quote_role
from ...common.grouping import group_by
from ...common.owned_kinds import OWNED_KINDS
from ...model.effects import (
    TransferEffect,
)
from ...model.objects import Object
from ...model.snapshot import Snapshot
from .grouping import Inventory
from .lines import Action, EventLine, SchemaObjects, Tenses
from .wording import name_existing_objects

#: The labels of objects, by schema name.
_Names = dict[str, set[str]]


class _Owners(NamedTuple):
    """The names of the current owner and of the declared one."""

    old: str
    new: str


def list_transfers(transfers: Sequence[TransferEffect], before: Snapshot) -> list[EventLine]:
    """Return the lines about a plan's transfers of objects. ``before`` is the snapshot before the plan."""
    if not transfers:
        return []
    inventory = Inventory(before)
    lines = []
    for owners, same in _group_by_owners(transfers):
        old = quote_role(owners.old)
        roles = f"from {old} to {quote_role(owners.new)}"
        for kind, names in _index_objects(same):
            lock = " (takes ACCESS EXCLUSIVE locks)" if OWNED_KINDS[kind].catalog == "pg_class" else ""
            predicate = Tenses(f"owner will change {roles}{lock}", f"owner changed {roles}")
            objects = _name_objects(kind, names, inventory)
            entry = f"replaces {old} as the owner of {objects}{lock}"
            lines.append(_make_line(kind, names, objects, predicate, entry, owners))
        lines += _list_row_security(same, owners, inventory)
    return lines


def describe_stray_objects(skipped: Sequence[TransferEffect], inventory: Inventory) -> Iterator[str]:
    """Yield a sentence about the objects of skipped transfers, for each kind and pair of owners."""
    for owners, same in _group_by_owners(skipped):
        for kind, names in _index_objects(same):
            objects = _name_objects(kind, names, inventory)
            yield f"{quote_role(owners.old)}, not {quote_role(owners.new)}, owns {objects}"


def _group_by_owners(effects: Iterable[TransferEffect]) -> list[tuple[_Owners, list[TransferEffect]]]:
    groups = group_by(effects, lambda effect: _Owners(effect.before, effect.owner))
    return [(owners, groups[owners]) for owners in sorted(groups)]


def _index_objects(effects: Iterable[TransferEffect]) -> list[tuple[str, _Names]]:
    by_kind: dict[str, _Names] = defaultdict(lambda: defaultdict(set))
    for effect in effects:
        for kind, objects in (*effect.objects.items(), ("sequence", effect.sequences)):
            for item in objects:
                by_kind[kind][effect.schema].add(item.label)
    return [(kind, by_kind[kind]) for kind in OWNED_KINDS if kind in by_kind]


def _list_row_security(effects: Sequence[TransferEffect], owners: _Owners, inventory: Inventory) -> Iterator[EventLine]:
    """Yield the line about row security, if a table has it."""
    old = quote_role(owners.old)
    new = quote_role(owners.new)
    tables = {effect.schema: _collect_labels(effect.row_security) for effect in effects if effect.row_security}
    if tables:
        exempt = f"{new} instead of {old} as the owner"
        predicate = Tenses(f"row security will exempt {exempt}", f"row security now exempts {exempt}")
        objects = _name_objects("table", tables, inventory)
        entry = f"exempt from row security on {objects}, instead of {old}"
        yield _make_line("table", tables, objects, predicate, entry, owners)


def _collect_labels(objects: Iterable[Object]) -> set[str]:
    return {item.label for item in objects}


def _name_objects(kind: str, names: _Names, inventory: Inventory) -> str:
    objects = []
    for schema, labels in sorted(names.items()):
        objects.append(SchemaObjects(schema, tuple(sorted(labels)), inventory.find_exceptions(kind, schema, labels)))
    return name_existing_objects(kind, objects)


def _make_line(kind: str, names: _Names, objects: str, predicate: Tenses, entry: str, owners: _Owners) -> EventLine:
    qualified = tuple(f"{schema}.{label}" for schema in sorted(names) for label in sorted(names[schema]))
    return EventLine(Action.ALTER, f"{objects}:", predicate, owners, kind, qualified, entry=entry, blocks=(owners.new,))
