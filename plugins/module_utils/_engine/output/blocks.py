# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Arrange plan lines in one block for each role. Roles with identical blocks share one, and so do tenants."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import NamedTuple

from ..analysis.impact.grouping import Inventory
from ..analysis.impact.impact import list_inheriting
from ..analysis.impact.lines import DROPPED, NEW, Cause, EventLine, PlanLine, PrivilegeLine
from ..analysis.impact.wording import FEWEST_TENANTS, join_schemas
from ..common.display_names import join_roles, pluralize, quote_name
from ..common.grouping import group_by, select
from ..common.privileges import PUBLIC
from ..model.memberships import DATABASE_OWNER
from .entries import list_entries
from .rows import Row
from .tenants import PLACEHOLDER, find_schema_in, generalize


class BlockContext(NamedTuple):
    """What the blocks need to know about the database.

    Attributes:
        logins: The roles that can log in before or after the plan.
        members: See ``Impact``.
        inheriting: See ``Impact``.
        schemas: The names of all schemas, for recognizing tenants.
        inventory: See ``Impact``.
        complete: Whether to name harmless changes instead of counting them.
    """

    logins: Collection[str]
    members: Mapping[str, frozenset[str]]
    inheriting: frozenset[str]
    schemas: Collection[str]
    inventory: Inventory | None
    complete: bool


class _Block(NamedTuple):
    """A heading with its entries, the first role in that heading, and that role's lines."""

    rows: tuple[Row, ...]
    role: str
    lines: Sequence[PlanLine]


def list_blocks(lines: Sequence[PlanLine], context: BlockContext) -> list[Row]:
    """Return the rows of all blocks, beginning with the roles that lose access."""
    positions: dict[str, list[int]] = defaultdict(list)
    for position, line in enumerate(lines):
        for role in _list_block_roles(line):
            positions[role].append(position)

    inheriting = context.inheriting | list_inheriting(lines)
    sharing: dict[tuple[str, tuple[str, ...], tuple[Row, ...]], list[str]] = defaultdict(list)
    for own_positions, roles in group_by(positions, lambda role: tuple(positions[role])).items():
        own = [lines[position] for position in own_positions]
        entries = tuple(list_entries(own, context.inventory, complete=context.complete))
        for role in roles:
            noun = "login" if role in context.logins else "role"
            marks = _list_marks(role, own, context)
            if role in inheriting:
                # The block would otherwise look complete.
                marks += ("gains more in the blocks of its groups",)
            sharing["" if role == PUBLIC else noun, marks, entries].append(role)

    blocks = []
    for (noun, marks, entries), roles in sharing.items():
        roles.sort()
        own = [lines[position] for position in positions[roles[0]]]
        blocks.append(_Block((_make_heading(noun, roles, marks), *entries), roles[0], own))

    def get_position(block: _Block) -> tuple[object, ...]:
        loses = any(row.sign == "-" for row in block.rows)
        is_undeclared = any(line.form.undeclared for line in select(block.lines, PrivilegeLine))
        return not loses, block.role != PUBLIC, block.role not in context.logins, not is_undeclared, block.role

    return list(_fold_tenants(sorted(blocks, key=get_position), context))


def _list_block_roles(line: PlanLine) -> Sequence[str]:
    if isinstance(line, EventLine):
        return line.blocks
    # The group's block states these, or the line about the transfer.
    return () if line.form.cause in (Cause.GROUP, Cause.TRANSFER) else line.roles


def _list_marks(role: str, lines: Sequence[PlanLine], context: BlockContext) -> tuple[str, ...]:
    events = select(lines, EventLine)
    privileges = select(lines, PrivilegeLine)
    marks = [line.mark for line in events if line.mark]
    if role == DATABASE_OWNER:
        marks.append("whoever owns the database")
    if any(line.form.undeclared for line in privileges):
        marks.append("undeclared")
    if any(role in line.connected for line in privileges):
        marks.append("connected")
    gains = any(line.form.adds and line.form.cause is not Cause.LOGIN for line in privileges) or any(
        line.objects and not line.lost for line in events
    )
    if gains and context.members.get(role):
        marks.append(f"members: {join_roles(sorted(context.members[role]))}")
    return tuple(marks)


def _make_heading(noun: str, roles: Sequence[str], marks: Sequence[str]) -> Row:
    if not noun:
        return Row("~", "PUBLIC")
    text = f"{pluralize(noun, len(roles))} {join_roles(roles)}"
    if marks:
        text += f" ({'; '.join(marks)})"
    if DROPPED in marks:
        return Row("-", text)
    return Row("+" if NEW in marks else "~", text)


def _fold_tenants(blocks: Sequence[_Block], context: BlockContext) -> Iterator[Row]:
    """Yield the rows of the blocks. Those that differ only in a schema's name are printed once."""
    templates: dict[str, tuple[Row, ...]] = {}
    tenants: dict[tuple[Row, ...], list[str]] = defaultdict(list)
    for block in blocks:
        schema = find_schema_in(block.role, context.schemas)
        if not schema or quote_name(schema) != schema:
            continue
        rows = [block.rows[0], *list_entries(block.lines, context.inventory, complete=context.complete, counted=False)]
        if not any(PLACEHOLDER in row.text for row in rows):
            template = generalize(rows, schema)
            templates[block.role] = template
            tenants[template].append(schema)

    shown = set()
    for block in blocks:
        template = templates.get(block.role, ())
        if len(tenants[template]) < FEWEST_TENANTS:
            yield from block.rows
        elif template not in shown:
            shown.add(template)
            heading, *entries = template
            yield heading._replace(text=f"{heading.text}, for each {PLACEHOLDER} in {join_schemas(tenants[template])}")
            yield from entries
