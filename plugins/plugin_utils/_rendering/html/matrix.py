# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Prepare the access matrix: each role's privileges in each schema, before and after the plan."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Optional

from ....module_utils._engine.access.role_sets import list_bits
from ....module_utils._engine.common.privileges import KINDS, LETTERS, is_system_schema
from ....module_utils._engine.explain.model import EVERYTHING, GAINED, LOST, UNCHANGED
from .access import AccessReport

_MAX_ROWS = 300
_MAX_TABLES = 20

#: As many columns as fit on a wide screen or a sheet of paper.
_MAX_COLUMNS = 10

#: The notation for privileges on all objects of a kind, on some of them, and only after SET ROLE.
_EXTENT_FORMATS = {"all": "{}", "some": "({})", "set_role": "[{}]"}

_KIND_ORDER = (EVERYTHING, *KINDS)

#: The extent of each privilege, by kind of object.
Cell = dict[str, dict[str, str]]

#: The cells by role and schema. The schema is None for objects outside schemas.
Cells = dict[str, dict[Optional[str], Cell]]


@dataclass(frozen=True)
class Letters:
    """Privileges in the notation of an ACL, such as ``(rw)``, and whether they are GAINED, LOST or UNCHANGED."""

    text: str
    plan: str


@dataclass(frozen=True)
class MatrixTable:
    """The part of the matrix for a range of schemas.

    Attributes:
        schemas: The columns. None stands for objects outside schemas.
        rows: Each role's cells, one for each column. A cell has the letters by kind of object.
        omitted_roles: The number of further roles with privileges in these schemas.
    """

    schemas: Sequence[str | None]
    rows: dict[str, list[dict[str, list[Letters]]]]
    omitted_roles: int


@dataclass(frozen=True)
class Matrix:
    """The access matrix, split into tables that fit on a screen.

    Attributes:
        tables: The tables. Empty if only predefined roles have privileges.
        omitted_schemas: The number of schemas that did not fit into these tables.
        legend: The letter for each privilege that occurs.
        changed: Whether the plan changes any cell.
    """

    tables: list[MatrixTable]
    omitted_schemas: int
    legend: dict[str, str]
    changed: bool


def build_matrix(report: AccessReport) -> Matrix:
    """Return the access matrix of a report."""
    before = read_cells(report, before=True)
    after = read_cells(report)

    schemas_by_role: dict[str, set[str | None]] = {}
    for role in report.roles:
        name = role["name"]
        schemas_by_role[name] = before.get(name, {}).keys() | after.get(name, {}).keys()
    schemas = sorted(set().union(*schemas_by_role.values()), key=_rank_schema)
    shown_schemas = schemas[: _MAX_TABLES * _MAX_COLUMNS]

    tables = []
    for start in range(0, len(shown_schemas), _MAX_COLUMNS):
        columns = shown_schemas[start : start + _MAX_COLUMNS]
        roles = [name for name, used in schemas_by_role.items() if not used.isdisjoint(columns)]
        tables.append(_build_table(columns, roles, before, after))

    privileges = _find_privileges(before) | _find_privileges(after)
    legend = {privilege: letter for privilege, letter in LETTERS.items() if privilege in privileges}
    return Matrix(tables, len(schemas) - len(shown_schemas), legend, changed=before != after)


def read_cells(report: AccessReport, *, before: bool = False) -> Cells:
    """Return the nonempty cells after the plan, or before it. Privileges of PUBLIC appear only in its own row."""
    key = "role_sets_before" if before else "role_sets_after"
    shown_roles = {role["name"] for role in report.roles}
    names = report.data["matrix_roles"]
    cells: Cells = defaultdict(lambda: defaultdict(lambda: defaultdict(dict)))
    for item in report.data["matrix"]:
        for extent in _EXTENT_FORMATS:
            for number in list_bits(int(item[key][extent], 16)):
                role = names[number]
                if role in shown_roles:
                    cells[role][item["schema"]][item["kind"]][item["privilege"]] = extent
    return cells


def _rank_schema(name: str | None) -> tuple[int, str]:
    """Start with the objects outside schemas, and end with the system schemas."""
    if name is None:
        return 0, ""
    if is_system_schema(name):
        return 2, name
    return 1, name


def _rank_kind(kind: str) -> int:
    if kind in _KIND_ORDER:
        return _KIND_ORDER.index(kind)
    return len(_KIND_ORDER)


def _find_privileges(cells: Cells) -> set[str]:
    privileges: set[str] = set()
    for row in cells.values():
        for cell in row.values():
            privileges.update(*cell.values())
    return privileges


def _build_table(schemas: Sequence[str | None], roles: Sequence[str], before: Cells, after: Cells) -> MatrixTable:
    rows = {}
    for role in roles[:_MAX_ROWS]:
        old_row = before.get(role, {})
        new_row = after.get(role, {})
        rows[role] = [_compare_cells(old_row.get(schema, {}), new_row.get(schema, {})) for schema in schemas]
    return MatrixTable(schemas, rows, omitted_roles=max(len(roles) - _MAX_ROWS, 0))


def _compare_cells(before: Cell, after: Cell) -> dict[str, list[Letters]]:
    letters = {}
    for kind in sorted({**before, **after}, key=_rank_kind):
        letters[kind] = _list_letters(before.get(kind, {}), after.get(kind, {}))
    return letters


def _list_letters(before: Mapping[str, str], after: Mapping[str, str]) -> list[Letters]:
    """Abbreviate the privileges on one kind of object, given the extent of each before and after the plan."""
    texts: dict[tuple[str, str], str] = defaultdict(str)
    # Privileges without a letter, such as a superuser's ALL, are spelled out after the others.
    for privilege in {**LETTERS, **after, **before}:
        letter = LETTERS.get(privilege, privilege)
        old_extent = before.get(privilege)
        new_extent = after.get(privilege)
        if new_extent is not None and new_extent == old_extent:
            texts[new_extent, UNCHANGED] += letter
            continue
        if new_extent is not None:
            texts[new_extent, GAINED] += letter
        if old_extent is not None:
            texts[old_extent, LOST] += letter

    letters = []
    for extent, notation in _EXTENT_FORMATS.items():
        for plan in (UNCHANGED, GAINED, LOST):
            if (extent, plan) in texts:
                letters.append(Letters(notation.format(texts[extent, plan]), plan))
    return letters
