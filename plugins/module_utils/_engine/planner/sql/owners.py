# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compose the statements that change the owners of objects. Each statement can name only one object."""

from __future__ import annotations

from collections.abc import Iterator

from ...common.driver import sql
from ...common.escaping import escape_names
from ...common.owned_kinds import OWNED_KINDS
from ...model.changes import AlterOwner, Target
from ...model.objects import Object
from ...model.quoting import quote, to_text
from ...model.statement import ByKind, Section, Statement, sort_by_role
from .privileges import Inventory, quote_object


def compose_transfers(changes: ByKind, _inventory: Inventory) -> list[Section]:
    """Return the ALTER ... OWNER TO statements of a plan."""
    return sort_by_role(Section(change.run_as, list(_compose_change(change))) for change in changes[AlterOwner])


def _compose_change(change: AlterOwner) -> Iterator[Statement]:
    owner = to_text(quote(change.owner))
    for target in change.targets:
        for item in target.objects:
            keyword = OWNED_KINDS[change.get_statement_kind(target.kind, item)].keyword
            yield Statement(f"ALTER {keyword} {_format_name(target, item)} OWNER TO {owner}", (change,))


def _format_name(target: Target, item: Object) -> str:
    schema = str(target.schema)
    if target.kind == "operator":
        # The name of an operator cannot be quoted, and consists only of operator characters.
        return f"{to_text(quote(schema))}.{item.name} ({escape_names(str(item.arguments))})"
    if target.kind in ("operator_class", "operator_family"):
        return f"{to_text(sql.Identifier(schema, item.name))} USING {to_text(quote(item.arguments))}"
    return quote_object(OWNED_KINDS[target.kind].keyword, schema, item)
