# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Render plan lines as the items of ``access_changes`` and as the text of the summary."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from typing import Any, NamedTuple

from ..access.changes import ONLY_COLUMNS, WITHOUT_SET_ROLE
from ..access.role_sets import AFTER_SET_ROLE
from ..analysis.impact.lines import ATTRIBUTE, Action, EventLine, Form, PlanLine, PrivilegeLine
from ..analysis.impact.wording import describe, get_sign, join_schemas, list_phrases
from ..common.escaping import escape_invisible
from ..common.findings import MAX_LISTED_NAMES, truncate_text
from ..common.grouping import group_by
from ..common.privileges import PUBLIC
from .tenants import FoldedLine, fold_tenants

#: The maximum length of each part of a sentence, in a line that does not fit into the result.
_LONGEST_PHRASE = 200

#: The overhead of a summary line in characters: its sign, indentation, quotes and comma.
_OVERHEAD = 8

_SET_ROLE = {AFTER_SET_ROLE: "needed", WITHOUT_SET_ROLE: "changed"}


class Row(NamedTuple):
    """A rendered line of the summary. Its ``sign`` is empty unless it is about a change or a remaining difference."""

    sign: str
    text: str

    def __str__(self) -> str:
        if self.sign:
            return f"  {self.sign} {self.text}"
        return f"  {self.text}"


class Body(NamedTuple):
    """The rendered plan lines.

    Attributes:
        changes: The rows about changes.
        findings: The rows about guards and about what would make an apply fail.
        notice: The warning that rows were shortened or omitted, or None if the plan is complete.
    """

    changes: list[Row]
    findings: list[Row]
    notice: str | None = None

    @property
    def size(self) -> int:
        """The number of characters that the rows add to a result."""
        return _measure(row.text for row in (*self.changes, *self.findings))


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
        "only_columns": form.how == ONLY_COLUMNS,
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
    shortened["text"] = truncate_text(item["text"], 5 * _LONGEST_PHRASE)
    return shortened


def _spell_role(name: str) -> str:
    """Return PUBLIC for the pseudo-role, and distinguish a role that has the same name."""
    return {PUBLIC: "PUBLIC", "PUBLIC": '"PUBLIC"'}.get(name, name)


def render(lines: Sequence[PlanLine], schemas: Collection[str], *, applied: bool, limit: int | None = None) -> Body:
    """Return the text for sorted plan lines.

    Args:
        lines: The lines.
        schemas: The names of the database's schemas, for recognizing tenants.
        applied: Whether to use the past tense.
        limit: The maximum total length in characters. Beyond it, the least important lines are shortened or omitted.
    """
    folded = fold_tenants(lines, schemas)
    phrases = [_list_phrases(item, applied) for item in folded]
    full = [escape_invisible(" ".join(parts)) for parts in phrases]
    shown = dict(enumerate(full))
    if limit is not None and _measure(full) > limit:
        shown = _choose_lines([item.line for item in folded], full, phrases, limit)

    changes = []
    findings = []
    for position, text in sorted(shown.items()):
        line = folded[position].line
        if _is_finding(line):
            findings.append(Row("", text))
        else:
            changes.append(Row(get_sign(line), text))
    complete = sum(text == full[position] for position, text in shown.items())
    if complete == len(full):
        return Body(changes, findings)
    notice = f"INCOMPLETE: showing {complete:,} of {len(full):,} lines"
    if complete < len(shown):
        notice += f", and parts of {len(shown) - complete:,} more"
    return Body(changes, findings, f"{notice}. Set output_dir for the full plan.")


def rank_importance(lines: Sequence[PlanLine]) -> list[int]:
    """Return a rank for each line. Truncation keeps the lines with the lowest ranks."""
    ranks = []
    reported: set[Action] = set()
    for line in lines:
        if _is_finding(line):
            # Further findings mostly repeat the losses, and must not displace them.
            rank = 3 if line.action in reported else 0
            reported.add(line.action)
        elif line.action is Action.REMAIN:
            rank = 5
        elif PUBLIC in line.roles:
            rank = 0
        elif isinstance(line, PrivilegeLine) and line.form.kind == ATTRIBUTE:
            rank = 1
        elif line.lost:
            rank = 2
        else:
            rank = 4
        ranks.append(rank)
    return ranks


def _is_finding(line: PlanLine) -> bool:
    return line.action in (Action.GUARD, Action.FAILURE)


def _list_phrases(item: FoldedLine, applied: bool) -> list[str]:
    phrases = list_phrases(item.line, applied=applied)
    if item.schemas:
        phrases.insert(0, f"for each {{schema}} in {join_schemas(item.schemas)}:")
    return phrases


def _measure(texts: Iterable[str]) -> int:
    return sum(len(text) + _OVERHEAD for text in texts)


def _choose_lines(lines: Sequence[PlanLine], full: list[str], phrases: list[list[str]], room: int) -> dict[int, str]:
    """Return the texts that fit, by position.

    Every line of a rank first gets its short form. Its full form may then use only half of the remaining room, so that
    long lists of names cannot displace the lines of later ranks.
    """
    shown: dict[int, str] = {}
    ranks = rank_importance(lines)
    positions_by_rank = group_by(range(len(lines)), lambda position: ranks[position])
    by_rank = [positions_by_rank[rank] for rank in sorted(positions_by_rank)]
    for positions in by_rank:
        for position in positions:
            short = escape_invisible(" ".join(_cut(phrase) for phrase in phrases[position]))
            if _measure([short]) > room:
                return shown
            shown[position] = short
            room -= _measure([short])
        room -= _expand(shown, positions, full, room // 2)
    for positions in by_rank:
        room -= _expand(shown, positions, full, room)
    return shown


def _expand(shown: dict[int, str], positions: list[int], full: list[str], room: int) -> int:
    """Replace short forms with full ones where they fit. Return the number of characters that this adds."""
    used = 0
    for position in positions:
        growth = len(full[position]) - len(shown[position])
        if used + growth <= room:
            shown[position] = full[position]
            used += growth
    return used


def _cut(phrase: str) -> str:
    if len(phrase) <= _LONGEST_PHRASE:
        return phrase
    return f"{phrase[:_LONGEST_PHRASE]}[...]"
