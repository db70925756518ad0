# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Word the lines of one role as the entries of its block."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import cache, partial

from ..access.changes import MEMBER
from ..access.grants import OWNS, TABLE_KINDS
from ..access.role_sets import AFTER_SET_ROLE
from ..analysis.impact.grouping import Inventory
from ..analysis.impact.lines import (
    ATTRIBUTE,
    MEMBERSHIP,
    Action,
    Cause,
    EventLine,
    Form,
    PlanLine,
    PrivilegeLine,
    SchemaObjects,
)
from ..analysis.impact.wording import join_schemas, list_remarks, name_existing_objects, name_objects, name_privileges
from ..common.display_names import format_count, quote_name
from ..common.grouping import group_by, select
from ..common.privileges import KINDS, sort_privileges
from .offsets import mark_offsets
from .rows import Row
from .tenants import fold_schemas

_KINDS = (ATTRIBUTE, *KINDS, MEMBERSHIP)
_SIGNS = "-+~"

#: If an entry is longer, the schemas with the same changes move to sections, which name each of them once.
_LONGEST_ENTRY = 250


def list_entries(
    lines: Sequence[PlanLine], inventory: Inventory | None, *, complete: bool = False, counted: bool = True
) -> list[Row]:
    """Return the entries for the lines of one role: its losses, its gains, other changes, and reopened access.

    Args:
        lines: The lines.
        inventory: Allows entries to say "all tables".
        complete: Whether to name harmless changes instead of counting them, and objects instead of folding schemas.
        counted: See ``name_existing_objects``. Without it, no entry has a placeholder for a schema.
    """
    privileges = mark_offsets(select(lines, PrivilegeLine), inventory)
    reopened = [line for line in privileges if line.form.cause is Cause.LOGIN]
    others: list[PlanLine] = [
        *select(lines, EventLine),
        *(line for line in privileges if line.form.cause is not Cause.LOGIN),
    ]
    rows = _list_rows(others, inventory, complete=complete, counted=counted)
    if reopened:
        rows.append(
            Row("+", "can log in again (after login: false, it needs a new password), with its existing access:", 1)
        )
        rows += _list_rows(reopened, inventory, complete=complete, counted=counted)
    return rows


def _list_rows(lines: Sequence[PlanLine], inventory: Inventory | None, *, complete: bool, counted: bool) -> list[Row]:
    word = partial(_word_entries, inventory=inventory, complete=complete, counted=counted)
    rows = word(lines)
    if complete or not counted or all(len(row.text) <= _LONGEST_ENTRY for row in rows):
        return rows
    sections, others = fold_schemas(lines, word)
    if not sections:
        return rows
    parts = [*sections, *([row] for row in word(others))]
    return [row for part in sorted(parts, key=lambda part: _rank(part[0])) for row in part]


def _rank(row: Row) -> tuple[int, int]:
    # Memberships are the last gains, so the access that comes with them follows directly.
    return _SIGNS.index(row.sign), row.depth


def _word_entries(
    lines: Sequence[PlanLine], inventory: Inventory | None, *, complete: bool, counted: bool
) -> list[Row]:
    named = [line for line in select(lines, PrivilegeLine) if complete or not line.form.harmless]
    harmless = [line for line in select(lines, PrivilegeLine) if line.form.harmless and not complete]

    rows = [
        Row(get_sign(line), _locate(line.entry, line.database), 1) for line in select(lines, EventLine) if line.entry
    ]
    merged = _merge_lines(named, inventory)
    memberships = [line for line in merged if line.form.kind == MEMBERSHIP]
    rows += _word_lines([line for line in memberships if line.lost], counted=counted)
    rows += _word_lines([line for line in merged if line.form.kind != MEMBERSHIP], counted=counted, folded=not complete)
    rows += _count_functions([line for line in harmless if line.form.ordinary])
    rows += _word_lines([line for line in memberships if not line.lost], counted=counted)
    rows += _count_columns(_merge_lines([line for line in harmless if line.form.remainder], inventory), counted=counted)
    rows += _count_revokes([line for line in harmless if line.action is Action.REVOKE])
    return sorted(rows, key=_rank)


def get_sign(line: PlanLine) -> str:
    """Return ``-`` for a loss, ``+`` for a gain, and ``~`` for any other change."""
    if isinstance(line, PrivilegeLine) and line.form.offset:
        return "~"
    if isinstance(line, PrivilegeLine) and line.form.adds:
        return "+"
    if line.lost or (isinstance(line, PrivilegeLine) and line.form.until):
        return "-"
    return "+" if line.action in (Action.CREATE, Action.GAIN) else "~"


def _merge_lines(lines: Iterable[PrivilegeLine], inventory: Inventory | None) -> list[PrivilegeLine]:
    """Merge the lines that were separate only because other roles share some of them."""
    merged = []
    for (form, columns, creators, _apart), same in group_by(lines, _get_merge_key).items():
        by_schema: dict[str, list[tuple[tuple[str, ...], SchemaObjects]]] = defaultdict(list)
        for line in same:
            for item in line.objects:
                by_schema[item.schema].append((line.privileges, item))
        objects: dict[tuple[str, ...], list[SchemaObjects]] = {} if by_schema else {same[0].privileges: []}
        for schema in sorted(by_schema):
            for privileges, item in _merge_objects(form, by_schema[schema], inventory):
                objects.setdefault(privileges, []).append(item)
        for privileges, items in objects.items():
            merged.append(PrivilegeLine(form, (), privileges, tuple(items), columns, creators))
    return sorted(merged, key=_get_position)


def _get_merge_key(line: PrivilegeLine) -> tuple[Form, tuple[str, ...], tuple[str, ...], tuple[str, ...]]:
    shows_danger = line.form.kind == "function" and line.objects[0].schema != "pg_catalog"
    form = _simplify_form(line.form, shows_danger=shows_danger)
    has_own_wording = form.kind not in KINDS or OWNS in line.privileges
    return form, line.columns, line.creators, line.privileges if has_own_wording else ()


@cache  # Even a large plan has few distinct forms.
def _simplify_form(form: Form, *, shows_danger: bool) -> Form:
    """Return a form without the distinctions that an entry does not show."""
    action = form.action
    if form.kind in KINDS and not (form.redundant or form.offset or form.future or form.grant_option or form.database):
        # The ACLs prove that the role starts or stops holding these privileges, even if it cannot use them.
        action = {Action.GRANT: Action.GAIN, Action.REVOKE: Action.LOSE}.get(action, action)
    return form._replace(action=action, undeclared=False, ordinary=False, danger=form.danger if shows_danger else "")


def _merge_objects(
    form: Form, parts: Sequence[tuple[tuple[str, ...], SchemaObjects]], inventory: Inventory | None
) -> Iterator[tuple[tuple[str, ...], SchemaObjects]]:
    """Regroup privileges on the objects of one schema, so that each object appears once."""
    if len(parts) == 1:
        yield parts[0]
        return
    schema = parts[0][1].schema
    by_name: dict[str, frozenset[str]] = defaultdict(frozenset)
    for privileges, item in parts:
        for name in item.names or ("",):
            by_name[name] = by_name[name].union(privileges)
    for combined, names in group_by(sorted(by_name), by_name.__getitem__).items():
        item = SchemaObjects(schema, () if form.future else tuple(names))
        if inventory is not None and not (form.future or form.database):
            item = item._replace(excepted=inventory.find_exceptions(form.kind, schema, set(names)))
        yield sort_privileges(combined, form.kind), item


def _get_position(line: PrivilegeLine) -> tuple[object, ...]:
    form = line.form
    ranks = [_KINDS.index(kind) if kind in _KINDS else 0 for kind in (_get_family(form.kind), form.kind)]
    names = [(item.schema, item.names) for item in line.objects]
    details = (form, line.columns, names, line.privileges, line.creators)
    return ranks[0], line.privileges == (MEMBER,), form.future, ranks[1], details


def _get_family(kind: str) -> str:
    return "table" if kind in TABLE_KINDS else kind


def _word_lines(lines: Iterable[PrivilegeLine], *, counted: bool, folded: bool = True) -> Iterator[Row]:
    """Yield a row for each line. Tables, views and future objects with the same privileges share one."""
    objects: dict[tuple[Row, str, object], list[str]] = defaultdict(list)
    for line in lines:
        form = line.form
        privileges = name_privileges(line)
        if form.action in (Action.GRANT, Action.REVOKE) and form.kind != ATTRIBUTE:
            privileges = f"{form.action.value} of {privileges}"
        remarks = list_remarks(line)
        if form.danger:
            remarks.append("(SECURITY DEFINER)")
        start = Row(get_sign(line), _locate(privileges, form.database), _get_depth(form.cause))
        family = _get_family(form.kind)
        phrase = name_objects(line, counted=counted, folded=folded)
        objects[start, " ".join(remarks), (family, line.columns)].append(phrase)
    for (start, ending, _family), phrases in objects.items():
        yield start._replace(text=" ".join(filter(None, (start.text, "; ".join(phrases), ending))))


def _count_functions(lines: Sequence[PrivilegeLine]) -> Iterator[Row]:
    for (cause, set_role), same in group_by(
        lines, lambda line: (line.form.cause, line.form.how == AFTER_SET_ROLE)
    ).items():
        objects = [item for line in same for item in line.objects]
        functions = format_count(sum(len(item.names) for item in objects), "function")
        schemas = join_schemas(sorted({item.schema for item in objects}))
        remark = " (through SET ROLE)" if set_role else ""
        yield Row("+", f"EXECUTE on {functions} in {schemas} that PUBLIC may execute{remark}", _get_depth(cause))


def _count_columns(lines: Sequence[PrivilegeLine], *, counted: bool) -> Iterator[Row]:
    for line in lines:
        columns = format_count(len(line.columns), "other column")
        tables = name_existing_objects(line.form.kind, line.objects, counted=counted)
        yield Row("~", f"grant of {name_privileges(line)} {columns} of {tables} (already held)", 1)


def _count_revokes(lines: Sequence[PrivilegeLine]) -> Iterator[Row]:
    count = 0
    for line in lines:
        count += len(line.privileges) * sum(len(item.names) for item in line.objects) * (len(line.columns) or 1)
    if count:
        sources = ", ".join(sorted({line.form.source for line in lines}))
        yield Row("~", f"{format_count(count, 'direct privilege')} revoked, but still held {sources}", 1)


def _get_depth(cause: Cause) -> int:
    return 2 if cause in (Cause.MEMBERSHIP, Cause.LOGIN) else 1


def _locate(text: str, database: str) -> str:
    return f"in database {quote_name(database)}: {text}" if database else text
