# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Format the parts of an access review as CSV files that are safe to open in a spreadsheet."""

from __future__ import annotations

import csv
import io
import json
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import zip_longest
from typing import Any
from zlib import crc32

from ...module_utils._engine.common.escaping import escape_invisible
from ...module_utils._engine.common.findings import add_line_numbers
from ...module_utils._engine.explain.model import EVERYTHING
from ...module_utils._engine.report.review_terms import CLUSTER, FUTURE_PREFIX, ReviewRow
from .html.wording import StatusWording, describe_all_tables, name_restriction
from .templating import format_time

#: A new column goes at the end, because spreadsheets and programs refer to the others by position.
COLUMNS = (
    "number",
    "role",
    "logins",
    "privileges",
    "object",
    "source",
    "entry",
    "until",
    "id",
    "reason",
    "role reason",
    "accepted bypass",
)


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

_HIDDEN_COLUMNS = (
    "number",
    "table",
    "column",
    "restriction",
    "hidden from",
    "logins",
    "route",
    "role",
    "through",
    "bypass",
    "entry",
    "reason",
)

#: In the file of hidden data, a longer list appears once, and later rows refer to it.
_MAX_REPEATED_LENGTH = 1000

#: The ``id`` of a line that continues the long cells of the row above it.
CONTINUED = "continued"

#: Excel truncates a cell at 32,767 UTF-16 code units, and a character can take two of them.
_MAX_CELL_LENGTH = 16_000

#: Without a byte order mark, Excel does not recognize UTF-8.
_BYTE_ORDER_MARK = "\ufeff"

#: Row IDs contain no digits, because a spreadsheet would convert 1e5 to a number.
_DIGITS_TO_LETTERS = str.maketrans("0123456789", "ghijklmnop")

#: The start of a formula. Depending on its locale, a spreadsheet may also split cells at any of these delimiters.
_FORMULA = re.compile(r"""(^\s*|[;,\t]"*)([=+\-@\t\r\uff1d\uff0b\uff0d\uff20])""")

_MONTH = (
    "jan(?:uary)?|feb(?:ruary)?|mar(?:ch)?|apr(?:il)?|may|june?|july?|aug(?:ust)?"
    "|sep(?:t|tember)?|oct(?:ober)?|nov(?:ember)?|dec(?:ember)?"
)

#: The text that a spreadsheet could convert to a number, a date or a boolean, such as the tickets 0042 and DEC-12.
_VALUE = re.compile(rf"true|false|(?=.*\d)(?:[\W\d]|(?<=\d)[et]|[ap]m|{_MONTH})+", re.IGNORECASE)

_WORDING = StatusWording(reasons={})


def format_review(rows: Iterable[ReviewRow]) -> str:
    """Return the content of the review's CSV file."""
    records = []
    for row in rows:
        for cells in _make_lines(row):
            records.append([cells[column] for column in COLUMNS])
    return _format_csv(COLUMNS, records)


def format_history(memberships: Iterable[Sequence[str | None]]) -> str:
    """Return the content of the CSV file that lists temporary memberships, given the rows of ``Store.read_history``."""
    records = []
    for membership in memberships:
        cells = {column: value or "" for column, value in zip(_HISTORY_COLUMNS, membership)}
        cells["reason"] = _format_reason(cells["reason"])
        records.append(list(map(_escape_cell, cells.values())))
    return _format_csv(_HISTORY_COLUMNS, records)


def format_hidden_data(hidden: Mapping[str, Any], line_numbers: Mapping[str, int]) -> str:
    """Return the content of the CSV file with a row for each route to hidden data. See ``review_hidden_data``."""
    first_rows: dict[tuple[str, str], int] = {}
    records = []
    for number, cells in enumerate(_list_hidden_cells(hidden, line_numbers), 1):
        for column in ("hidden from", "logins", "through", "entry"):
            if len(cells[column]) > _MAX_REPEATED_LENGTH:
                first = first_rows.setdefault((column, cells[column]), number)
                if first != number:
                    cells[column] = f"the same as in row number {first}"
        cells["number"] = str(number)
        parts = [_split_cell(escape_invisible(cells[column])) for column in _HIDDEN_COLUMNS]
        # The lines that continue a long cell repeat the short ones, so that a filter finds them too.
        for line in range(max(map(len, parts))):
            texts = (each[0] if len(each) == 1 else "".join(each[line : line + 1]) for each in parts)
            records.append(list(map(_escape_cell, texts)))
    return _format_csv(_HIDDEN_COLUMNS, records)


def _list_hidden_cells(hidden: Mapping[str, Any], line_numbers: Mapping[str, int]) -> Iterator[dict[str, str]]:
    logins = [", ".join(names) for names in hidden["logins"]]
    for item in hidden["items"]:
        closures = item["closures"]
        sources = ", ".join(source for each in closures for source in each["sources"])
        cells = {
            **dict.fromkeys(_HIDDEN_COLUMNS, ""),
            "table": ", ".join(item["tables"]) or describe_all_tables(item["column"]),
            "column": item["column"],
            "restriction": "; ".join(name_restriction(each, item["column"]) for each in closures),
            "hidden from": "; ".join(
                ("all roles except " if each["is_exclusive"] else "") + ", ".join(each["roles"]) for each in closures
            ),
            "entry": add_line_numbers(sources, line_numbers),
            "reason": _format_reason("; ".join(filter(None, (each["reason"] for each in closures)))),
        }
        for row in item["rows"]:
            route = {"route": row["route"], "role": row["role"], "through": ", ".join(row["through"])}
            yield {**cells, **route, "logins": logins[row["logins"]], "bypass": row["consent"]}
        if item["has_shared_rows"]:
            yield {**cells, "logins": f"see {describe_all_tables(item['column'])}"}
        elif item["tables"] and not item["rows"]:
            yield cells


def _format_csv(header: Sequence[str], records: Iterable[Sequence[str]]) -> str:
    stream = io.StringIO()
    writer = csv.writer(stream)
    writer.writerow(header)
    writer.writerows(records)
    return _BYTE_ORDER_MARK + stream.getvalue()


def _make_lines(row: ReviewRow) -> list[dict[str, str]]:
    """Return the escaped cells of a row by column, followed by a line for each further part of its long cells."""
    parts = {column: _split_cell(escape_invisible(text)) for column, text in _make_cells(row).items()}
    lines = []
    for texts in zip_longest(*parts.values(), fillvalue=""):
        lines.append(dict(zip(parts, map(_escape_cell, texts))))
    for line in lines[1:]:
        line.update(number=lines[0]["number"], role=lines[0]["role"], id=CONTINUED)
    return lines


def _split_cell(text: str) -> list[str]:
    """Split a string between names into parts that fit in a cell."""
    parts = []
    start = 0
    while len(text) - start > _MAX_CELL_LENGTH:
        end = text.rfind(", ", start, start + _MAX_CELL_LENGTH)
        if end <= start:
            end = start + _MAX_CELL_LENGTH
        parts.append(text[start:end])
        start = end + len(", ") if text.startswith(", ", end) else end
    return [*parts, text[start:]]


def _make_cells(row: ReviewRow) -> dict[str, str]:
    cells = {
        "number": str(row["number"]),
        "role": row["role"],
        "logins": _describe_logins(row),
        "privileges": ", ".join(row["privileges"]),
        "object": _describe_objects(row),
        "source": row["source"],
        "entry": _WORDING.describe(row["status"], row["entry"]),
        "until": _describe_expiry(row),
        "id": _compute_id(row),
        "reason": _format_reason(row["reason"]),
        "role reason": _format_reason(row["role_reason"]),
        "accepted bypass": row.get("accepted_bypass", ""),
    }
    if row.get("with_grant_option"):
        cells["privileges"] += " WITH GRANT OPTION"
    if not row["effective"]:
        cells["privileges"] += " (no effect without USAGE on the schema)"
    return cells


def _format_reason(reason: str | None) -> str:
    """Return a reason on one line, with an apostrophe in front if a spreadsheet could take it for a value."""
    text = " ".join((reason or "").split())
    return f"'{text}" if _VALUE.fullmatch(text) else text


def _describe_logins(row: ReviewRow) -> str:
    if row["logins"] is None:
        return f"the same logins as in row number {row['logins_as_in_row']}"
    return ", ".join(row["logins"])


def _describe_expiry(row: ReviewRow) -> str:
    parts = []
    if row["until"]:
        parts.append(format_time(row["until"]))
    if row.get("valid_until"):
        parts.append(f"password valid until {format_time(row['valid_until'])}")
    return ", ".join(parts)


def _describe_objects(row: ReviewRow) -> str:
    target = row["object"]
    description = _describe_target(target["type"], target.get("schema"), ", ".join(target["name"]))
    if row.get("columns"):
        description += f" ({', '.join(row['columns'])})"
    return description


def _compute_id(row: ReviewRow) -> str:
    """Return a checksum of the access that a row describes."""
    keys = ("role", "privileges", "object", "columns", "source", "with_grant_option")
    content = json.dumps(list(map(row.get, keys)), sort_keys=True)
    return f"{crc32(content.encode('ascii')):08x}".translate(_DIGITS_TO_LETTERS)


def _escape_cell(text: str) -> str:
    """Prevent a spreadsheet from evaluating any part of a cell as a formula."""
    return _FORMULA.sub(r"\1'\2", escape_invisible(text))


def _describe_target(type_: str, schema: str | None, names: str) -> str:
    """Return a description of a row's objects, such as ``table sales.orders``."""
    if type_ == EVERYTHING:
        return "all objects"
    if type_ == CLUSTER:
        return "all databases"
    noun = type_.replace("_", " ")
    if type_.startswith(FUTURE_PREFIX):
        location = f"schema {schema}" if schema else "all schemas"
        return f"{noun}s in {location} (created by {names})"
    if schema:
        return f"{noun} {schema}.{names}"
    return f"{noun} {names}"
