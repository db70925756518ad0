# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Format the review and the history of temporary access as CSV files that are safe to open in a spreadsheet."""

from __future__ import annotations

import csv
import io
import json
import re
from collections.abc import Iterable, Mapping, Sequence
from zlib import crc32

from ....module_utils._engine.common.problems import escape_invisible, join_names
from ....module_utils._engine.result.report.review_terms import ReviewRow
from .rows import describe_target, describe_usage

#: The reviewer fills in ``decision`` and ``reviewer``.
COLUMNS = ("number", "role", "logins", "privileges", "object", "source", "entry", "usage", "decision", "reviewer", "id")

#: The columns that identify a row. Long lists of names are abbreviated, so ``id`` tells such rows apart.
KEY_COLUMNS = ("role", "privileges", "object", "id")

_HISTORY_COLUMNS = (
    "group",
    "member",
    "granted at (UTC)",
    "until (UTC)",
    "revoked at (UTC)",
    "reason",
    "requested by",
    "approved by",
)

#: The number of names in a cell. Any others are counted; the JSON file has all of them.
_MAX_NAMES = 10

#: Without a byte order mark, Excel does not recognize UTF-8.
_BYTE_ORDER_MARK = "\ufeff"

#: Row IDs contain no digits, because a spreadsheet would convert 1e5 to a number.
_DIGITS_TO_LETTERS = str.maketrans("0123456789", "ghijklmnop")

#: The start of a formula. Depending on its locale, a spreadsheet may also split cells at any of these delimiters.
_FORMULA = re.compile(r"(^|[;,\t])([=+\-@\t\r])")


def format_review(rows: Iterable[ReviewRow]) -> str:
    """Return the content of the review's CSV file."""
    records = []
    for row in rows:
        cells = _make_cells(row)
        records.append([cells[column] for column in COLUMNS])
    return _format_csv(COLUMNS, records)


def format_history(memberships: Iterable[Sequence[str | None]]) -> str:
    """Return the content of the CSV file that lists temporary memberships, given the rows of ``Store.read_history``."""
    records = []
    for membership in memberships:
        records.append([_escape_cell(value or "") for value in membership])
    return _format_csv(_HISTORY_COLUMNS, records)


def identify_row(row: ReviewRow) -> tuple[str, ...]:
    """Return the key by which a row is recognized in an edited file."""
    return identify_cells(_make_cells(row))


def identify_cells(cells: Mapping[str, str]) -> tuple[str, ...]:
    """Return the key of a row from its cells, ignoring the apostrophes and spaces that spreadsheets add or remove."""
    return tuple(re.sub(r"['\s]+", "", cells[column]) for column in KEY_COLUMNS)


def _format_csv(header: Sequence[str], records: Iterable[Sequence[str]]) -> str:
    stream = io.StringIO()
    writer = csv.writer(stream)
    writer.writerow(header)
    writer.writerows(records)
    return _BYTE_ORDER_MARK + stream.getvalue()


def _make_cells(row: ReviewRow) -> dict[str, str]:
    """Return the escaped cells of a row by column."""
    cells = {
        "number": str(row["number"]),
        "role": row["role"],
        "logins": join_names(row["logins"], most=_MAX_NAMES),
        "privileges": ", ".join(row["privileges"]),
        "object": _describe_objects(row),
        "source": row["source"],
        "entry": row["entry"] or row["status"].replace("_", " "),
        "usage": describe_usage(row),
        "decision": "",
        "reviewer": "",
        "id": _compute_id(row),
    }
    if row.get("with_grant_option"):
        cells["privileges"] += " WITH GRANT OPTION"
    if not row["effective"]:
        cells["usage"] = "no effect without USAGE on the schema"
    return {column: _escape_cell(text) for column, text in cells.items()}


def _describe_objects(row: ReviewRow) -> str:
    target = row["object"]
    count = len(target["name"])
    if row["all"] and count > _MAX_NAMES:
        names = f"* ({count})"
    else:
        names = join_names(target["name"], most=_MAX_NAMES)
    description = describe_target(target["type"], target.get("schema"), names)
    if row.get("columns"):
        description += f" ({join_names(row['columns'], most=_MAX_NAMES)})"
    return description


def _compute_id(row: ReviewRow) -> str:
    """Return a checksum of the access that a row describes, including the names that its cells omit."""
    keys = ("role", "privileges", "object", "columns", "source", "with_grant_option")
    content = json.dumps(list(map(row.get, keys)), sort_keys=True)
    return f"{crc32(content.encode('ascii')):08x}".translate(_DIGITS_TO_LETTERS)


def _escape_cell(text: str) -> str:
    """Prevent a spreadsheet from evaluating any part of a cell as a formula."""
    return _FORMULA.sub(r"\1'\2", escape_invisible(text))
