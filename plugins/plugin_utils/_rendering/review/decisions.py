# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read a reviewer's decisions from a CSV file, in any of the dialects in which spreadsheets save it."""

from __future__ import annotations

import codecs
import csv
import datetime
import io
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from itertools import chain, repeat

from ....module_utils._engine.common.text_checks import is_evaluated
from .spreadsheet import CONTINUED, KEY_COLUMNS, identify_cells

KEEP = "keep"
REVOKE = "revoke"
UNTIL = "until"

_REQUIRED_COLUMNS = frozenset({"number", "decision", "reviewer", *KEY_COLUMNS})

_DELIMITERS = ",;\t"

#: A spreadsheet may save the number 7 as 7.0.
_ROW_NUMBER = re.compile(r"(\d{1,9})(?:\..*)?", re.DOTALL)

_ISO_DATE = re.compile(r"(\d{4})-(\d\d?)-(\d\d?)")

#: A spreadsheet saves dates in the format of its locale, sometimes with a two-digit year.
_LOCAL_DATE = re.compile(r"(?P<first>\d\d?)(?P<separator>[./])(?P<second>\d\d?)(?P=separator)(?P<year>\d\d|\d{4})")


@dataclass(frozen=True)
class Decision:
    """A reviewer's decision about one row.

    Attributes:
        number: The row's number.
        action: KEEP, REVOKE or UNTIL.
        reviewer: The name of the person who decided.
        until: For UNTIL, the last day of access in ISO format. Otherwise None.
        key: The key from ``identify_cells``, which identifies the access that the row described.
    """

    number: int
    action: str
    reviewer: str
    until: str | None
    key: tuple[str, ...]


def read_decisions(content: bytes, today: str) -> tuple[list[Decision], list[str]]:
    """Parse an edited review file. Rows without a decision are skipped.

    Args:
        content: The file's untrusted content.
        today: The server's date in ISO format. Earlier dates are rejected.

    Returns:
        The valid decisions, and a message for each error in the file.
    """
    records = _parse_csv(_decode(content))
    decisions: list[Decision] = []
    errors: list[str] = []
    try:
        header = [name.strip().lower() for name in next(records, [])]
        if not _REQUIRED_COLUMNS.issubset(header):
            return [], ["required columns are missing. Open the original file with the spreadsheet's text import."]
        for record in records:
            # Some spreadsheets omit empty cells at the end of a row.
            cells = dict(zip(header, chain(map(str.strip, record), repeat(""))))
            if not cells["decision"]:
                continue
            parsed = _parse_decision(cells, today)
            if isinstance(parsed, Decision):
                decisions.append(parsed)
            else:
                errors.append(f"row {cells['number']}: {parsed}")
    except csv.Error as error:
        errors.append(f"the file is not valid CSV: {error}")
    return decisions, errors


def _decode(content: bytes) -> str:
    if content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return content.decode("utf-16", "replace")
    try:
        return content.decode("utf-8-sig")
    except UnicodeDecodeError:
        return content.decode("cp1252", "replace")


def _parse_csv(text: str) -> Iterator[list[str]]:
    """Return the records from the header onward. A line such as ``sep=;`` can precede the header."""
    lines = list(io.StringIO(text, newline=""))
    for index, line in enumerate(lines):
        if "decision" in line.lower():
            return csv.reader(lines[index:], delimiter=max(_DELIMITERS, key=line.count))
    return iter(())


def _parse_decision(cells: Mapping[str, str], today: str) -> Decision | str:
    """Return the decision in a row, or the reason why it is invalid."""
    number = _ROW_NUMBER.fullmatch(cells["number"])
    if number is None:
        return "invalid row number"
    if cells["id"] == CONTINUED:
        return "a decision on a continuation line has no effect. Enter it on the first line of the row."

    action = cells["decision"].lower()
    until = None
    if action not in (KEEP, REVOKE):
        until = _parse_date(action.removeprefix("until "))
        if until is None:
            return f'decision "{cells["decision"]}" is not keep, revoke or a date such as 2027-03-31'
        action = UNTIL

    reviewer = cells["reviewer"]
    if not reviewer:
        return "reviewer is missing"
    # The name is copied into the manifest, where Ansible could evaluate it.
    if is_evaluated(reviewer):
        return "reviewer must not contain a Jinja2 expression"
    if until is not None and until < today:
        return f"date {until} is in the past"
    return Decision(int(number[1]), action, reviewer, until, identify_cells(cells))


def _parse_date(text: str) -> str | None:
    """Return a date in ISO format, or None if it is invalid or its day and month could be swapped."""
    iso = _ISO_DATE.fullmatch(text)
    if iso is not None:
        return _format_date(*map(int, iso.groups()))

    local = _LOCAL_DATE.fullmatch(text)
    if local is None:
        return None
    year = int(local["year"])
    if len(local["year"]) == 2:
        year += 2000
    first = int(local["first"])
    second = int(local["second"])
    if local["separator"] == "/":
        if second > 12:
            return _format_date(year, month=first, day=second)
        if first <= 12 and local["first"] != local["second"]:
            return None
    return _format_date(year, month=second, day=first)


def _format_date(year: int, month: int, day: int) -> str | None:
    try:
        return datetime.date(year, month, day).isoformat()
    except ValueError:
        return None
