# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Prepare the access matrix: each role's levels of access in each schema, before and after the plan."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import NamedTuple, Optional

from ....module_utils._engine.common.privileges import is_system_schema
from ....module_utils._engine.explain.model import (
    ALL_OBJECTS,
    GAINED,
    LEVELS,
    LOST,
    OTHER_LEVEL,
    OWNER_LEVEL,
    SUPERUSER_LEVEL,
    UNCHANGED,
)
from .access import PUBLIC, AccessReport

#: As many columns as fit on a sheet of paper in portrait orientation.
_MAX_COLUMNS = 6

#: By schema and role, the extent of each level. The schema is None for objects outside schemas.
Cells = dict[Optional[str], dict[str, dict[str, str]]]


class Label(NamedTuple):
    """A level of access with its extent, and whether it is GAINED, LOST or UNCHANGED."""

    level: str
    extent: str
    plan: str


class MatrixTable(NamedTuple):
    """The part of the matrix for a range of schemas.

    Attributes:
        schemas: The columns. None stands for objects outside schemas.
        rows: The cells of each role that has access in these schemas, one for each column.
    """

    schemas: Sequence[str | None]
    rows: Mapping[str, Sequence[Sequence[Label]]]


def build_matrix(report: AccessReport) -> list[MatrixTable]:
    """Return the access matrix of a report, split into tables that fit on a page."""
    before = read_cells(report, before=True)
    after = read_cells(report)
    schemas = sorted(before.keys() | after.keys(), key=_rank_schema)
    _repeat_superusers(before, schemas)
    _repeat_superusers(after, schemas)
    tables = []
    for start in range(0, len(schemas), _MAX_COLUMNS):
        tables.append(_build_table(schemas[start : start + _MAX_COLUMNS], before, after))
    return tables


def read_cells(report: AccessReport, *, before: bool = False) -> Cells:
    """Return the nonempty cells after the plan, or before it. Privileges of PUBLIC appear only in its own row."""
    side = "before" if before else "after"
    cells: Cells = defaultdict(lambda: defaultdict(dict))
    for item in report.data["matrix"]:
        for extent, roles in item[side].items():
            for role in roles:
                cells[item["schema"]][role][item["level"]] = extent
    return cells


def _repeat_superusers(cells: Cells, schemas: Sequence[str | None]) -> None:
    """Label the superusers in every column, where an empty cell would suggest that they have no access."""
    for role, extents in list(cells[None].items()):
        if SUPERUSER_LEVEL in extents:
            for schema in schemas:
                cells[schema][role][SUPERUSER_LEVEL] = extents[SUPERUSER_LEVEL]


def _rank_schema(name: str | None) -> tuple[int, str]:
    """Start with the objects outside schemas, and end with the system schemas."""
    if name is None:
        return 0, ""
    if is_system_schema(name):
        return 2, name
    return 1, name


def _build_table(schemas: Sequence[str | None], before: Cells, after: Cells) -> MatrixTable:
    roles: set[str] = set()
    for schema in schemas:
        roles.update(before[schema], after[schema])
    rows = {}
    for role in sorted(roles, key=lambda name: (name != PUBLIC, name)):
        rows[role] = [_compare(before[schema].get(role, {}), after[schema].get(role, {})) for schema in schemas]
    return MatrixTable(schemas, rows)


def _compare(before: Mapping[str, str], after: Mapping[str, str]) -> list[Label]:
    labels = []
    for level in LEVELS:
        old_extent = before.get(level)
        new_extent = after.get(level)
        if old_extent is not None and old_extent != new_extent and not _is_implied(level, before):
            labels.append(Label(level, old_extent, LOST))
        if new_extent is not None and not _is_implied(level, after):
            labels.append(Label(level, new_extent, UNCHANGED if old_extent == new_extent else GAINED))
    return labels


def _is_implied(level: str, extents: Mapping[str, str]) -> bool:
    """Return whether a level would add nothing to the other labels in its cell."""
    if level == OTHER_LEVEL:
        return len(extents) > 1
    return level not in (SUPERUSER_LEVEL, OWNER_LEVEL) and extents.get(OWNER_LEVEL) == ALL_OBJECTS
