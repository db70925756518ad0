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
from ...common.grouping import group_by, select
from ...common.owned_kinds import OWNED_KINDS
from ...model.changes import AlterOwner, Change
from ...model.snapshot import Object, Snapshot
from .grouping import Inventory
from .lines import Action, EventLine, SchemaObjects, Tenses
from .wording import name_existing_objects

#: The labels of objects, by schema name.
_Names = dict[str, set[str]]


class _Owners(NamedTuple):
    """The names of the current owner and of the declared one."""

    old: str
    new: str


def list_transfers(changes: Sequence[Change], before: Snapshot) -> list[EventLine]:
    """Return the lines about a plan's transfers of objects. ``before`` is the snapshot before the plan."""
    transfers = select(changes, AlterOwner)
    if not transfers:
        return []
    inventory = Inventory(before)
    lines = []
    for owners, same in _group_by_owners(transfers):
        roles = f"from {quote_role(owners.old)} to {quote_role(owners.new)}"
        for kind, names in _index_objects(same):
            lock = " (takes ACCESS EXCLUSIVE locks)" if OWNED_KINDS[kind].catalog == "pg_class" else ""
            predicate = Tenses(f"owner will change {roles}{lock}", f"owner changed {roles}")
            lines.append(_make_line(Action.ALTER, kind, names, predicate, owners, inventory))
        lines += _list_row_security(same, owners, inventory)
    return lines


def list_stray_objects(skipped: Sequence[AlterOwner], before: Snapshot) -> list[EventLine]:
    """Return the lines about the objects of skipped transfers."""
    if not skipped:
        return []
    inventory = Inventory(before)
    lines = []
    for owners, same in _group_by_owners(skipped):
        text = f"owner is {quote_role(owners.old)}, not {quote_role(owners.new)}"
        for kind, names in _index_objects(same):
            lines.append(_make_line(Action.REMAIN, kind, names, Tenses(text, text), owners, inventory))
    return lines


def _group_by_owners(changes: Iterable[AlterOwner]) -> list[tuple[_Owners, list[AlterOwner]]]:
    groups = group_by(changes, lambda change: _Owners(change.before.name, change.owner.name))
    return [(owners, groups[owners]) for owners in sorted(groups)]


def _index_objects(changes: Iterable[AlterOwner]) -> list[tuple[str, _Names]]:
    by_kind: dict[str, _Names] = defaultdict(lambda: defaultdict(set))
    for change in changes:
        for kind, item in change.list_objects():
            by_kind[change.get_statement_kind(kind, item)][change.schema].add(item.label)
    return [(kind, by_kind[kind]) for kind in OWNED_KINDS if kind in by_kind]


def _list_row_security(changes: Sequence[AlterOwner], owners: _Owners, inventory: Inventory) -> Iterator[EventLine]:
    """Yield the line about row security, if a table has it."""
    old = quote_role(owners.old)
    new = quote_role(owners.new)
    tables = {change.schema: _collect_labels(change.row_security) for change in changes if change.row_security}
    if tables:
        exempt = f"{new} instead of {old} as the owner"
        predicate = Tenses(f"row security will exempt {exempt}", f"row security now exempts {exempt}")
        yield _make_line(Action.ALTER, "table", tables, predicate, owners, inventory)


def _collect_labels(objects: Iterable[Object]) -> set[str]:
    return {item.label for item in objects}


def _make_line(
    action: Action, kind: str, names: _Names, predicate: Tenses, owners: _Owners, inventory: Inventory
) -> EventLine:
    objects = []
    qualified = []
    for schema in sorted(names):
        labels = tuple(sorted(names[schema]))
        objects.append(SchemaObjects(schema, labels, inventory.find_exceptions(kind, schema, names[schema])))
        qualified += [f"{schema}.{label}" for label in labels]
    return EventLine(action, f"{name_existing_objects(kind, objects)}:", predicate, owners, kind, tuple(qualified))
