# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Render plan lines as the items of ``access_changes`` and as the text of the summary."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

from ..access.changes import ONLY_COLUMNS, WITHOUT_SET_ROLE
from ..access.role_sets import AFTER_SET_ROLE
from ..analysis.impact.lines import Action, EventLine, Form, PlanLine, PrivilegeLine
from ..analysis.impact.wording import describe
from ..common.escaping import escape_invisible
from ..common.findings import MAX_LISTED_NAMES, truncate_text
from ..common.grouping import select
from ..common.privileges import PUBLIC
from .attention import list_attention
from .blocks import BlockContext, list_blocks
from .entries import get_sign
from .outcome import Outcome
from .rows import ATTENTION, BLANK, STOPPED, Row, put_guards_first, shorten

#: The maximum length of a sentence in a result that is too large.
_LONGEST_TEXT = 1_000

_SET_ROLE = {AFTER_SET_ROLE: "needed", WITHOUT_SET_ROLE: "changed"}


class Body(NamedTuple):
    """The rendered plan lines.

    Attributes:
        rows: The dangerous changes, the blocks, and the changes that belong to no role.
        failures: The rows about what would stop an apply, which come first.
        notice: The warning that rows were shortened or omitted, or None if the plan is complete.
    """

    rows: list[Row]
    failures: list[Row]
    notice: str | None = None

    @property
    def size(self) -> int:
        """The number of characters that the rows add to a result."""
        return _measure([*self.rows, *self.failures])


def make_item(line: PlanLine, *, applied: bool) -> dict[str, Any]:
    """Return a line as an item of ``access_changes``. All items have the same keys."""
    if isinstance(line, EventLine):
        privileges = PrivilegeLine(Form(line.action, line.kind, database=line.database), line.roles, ())
        objects = list(line.objects)
    else:
        privileges = line
        objects = _list_qualified_names(line)
    form = privileges.form
    roles = [_spell_role(name) for name in line.roles]
    schemas = [item.schema or "*" for item in privileges.objects if item.schema or form.future]
    return {
        "text": escape_invisible(describe(line, applied=applied)),
        "action": line.action.value,
        "lost": line.lost,
        "dangerous": line.dangerous,
        "cause": form.cause.value or None,
        "redundant": form.redundant,
        "roles": roles,
        "role_count": len(roles),
        "connected": sorted(map(_spell_role, privileges.connected)),
        "undeclared": roles if form.undeclared else [],
        "privileges": list(privileges.privileges),
        "grant_option": form.grant_option,
        "set_role": _SET_ROLE.get(form.how),
        "type": form.kind or None,
        "schemas": schemas,
        "objects": objects,
        "object_count": len(objects),
        "columns": list(privileges.columns),
        "only_columns": form.narrowed or form.how == ONLY_COLUMNS,
        "no_policy": form.no_policy,
        "future_objects_of": list(privileges.creators),
        "database": form.database or None,
    }


def _list_qualified_names(line: PrivilegeLine) -> list[str]:
    names = []
    for item in line.objects:
        for name in item.names:
            if item.schema:
                names.append(f"{item.schema}.{name}")
            else:
                names.append(name)
    return names


def shorten_item(item: dict[str, Any]) -> dict[str, Any]:
    """Return an item with only the beginning of its text and of its lists. Its counts remain exact."""
    shortened = dict(item)
    for key, value in item.items():
        if isinstance(value, list):
            shortened[key] = value[:MAX_LISTED_NAMES]
    shortened["text"] = truncate_text(item["text"], _LONGEST_TEXT)
    return shortened


def _spell_role(name: str) -> str:
    """Return PUBLIC for the pseudo-role, and distinguish a role that has the same name."""
    return {PUBLIC: "PUBLIC", "PUBLIC": '"PUBLIC"'}.get(name, name)


def render(lines: Sequence[PlanLine], outcomes: Sequence[Outcome], *, applied: bool, limit: int | None = None) -> Body:
    """Return the text for the sorted plan lines of one database.

    Args:
        lines: The lines.
        outcomes: The transactions that they come from.
        applied: Whether to use the past tense.
        limit: The maximum length in characters, beyond which the last rows are omitted. Without a limit, even harmless
            changes are named instead of counted.
    """
    if not lines:
        return Body([], [])
    rows = list_attention(lines, applied=applied)
    if rows:
        rows = [ATTENTION, *put_guards_first(rows), BLANK]
    rows += list_blocks(lines, _make_context(outcomes, complete=limit is None))
    failures = []
    for line in select(lines, EventLine):
        if line.action is Action.FAILURE:
            failures.append(Row("", describe(line)))
        elif not (line.blocks or line.dangerous):
            rows.append(Row(get_sign(line), describe(line, applied=applied)))
    verdict = outcomes[-1].verdict
    if verdict.guards and not (verdict.guards_approved or applied):
        failures.append(STOPPED)

    return limit_rows(rows, failures, limit)


def limit_rows(rows: list[Row], failures: list[Row], limit: int | None) -> Body:
    """Return a body of at most ``limit`` characters, in which the last rows are omitted if necessary."""
    body = Body(rows, failures)
    if limit is None or body.size <= limit:
        return body
    shown_failures = _fit(failures, limit // 4)
    shown = _fit(rows, limit - _measure(shown_failures))
    complete = sum(row == original for row, original in (*zip(shown, rows), *zip(shown_failures, failures)))
    notice = (
        f"INCOMPLETE: showing {complete:,} of {len(rows) + len(failures):,} lines. Set output_dir for the full plan."
    )
    return Body(shown, shown_failures, notice)


def _make_context(outcomes: Sequence[Outcome], *, complete: bool) -> BlockContext:
    logins: set[str] = set()
    schemas: set[str] = set()
    members: dict[str, frozenset[str]] = {}
    inventory = None
    for outcome in outcomes:
        members.update(outcome.impact.members)
        inventory = outcome.impact.inventory or inventory
        for state in filter(None, (outcome.snapshot, outcome.prepared)):
            logins.update(role.name for role in state.roles.values() if role.login)
            schemas.update(schema.name for schema in state.schemas.values())
    return BlockContext(logins, members, outcomes[-1].impact.inheriting, schemas, inventory, complete)


def _fit(rows: Iterable[Row], room: int) -> list[Row]:
    """Return the first rows that fit. Each is shortened, so that one long list cannot displace the others."""
    shown = []
    for row in rows:
        short = row._replace(text=shorten(row.text, _LONGEST_TEXT))
        room -= _measure([short])
        if room < 0:
            break
        shown.append(short)
    return shown


def _measure(rows: Iterable[Row]) -> int:
    return sum(len(f'"{row}", ') for row in rows)
