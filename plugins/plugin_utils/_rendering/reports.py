# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Write the HTML report and the review files of one database."""

from __future__ import annotations

import json
import os
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any

from ...module_utils._engine.common.failure import Failure, internal_failure
from ...module_utils._engine.common.findings import add_line_numbers
from ...module_utils._engine.common.yaml_text import to_yaml
from ...module_utils._engine.report.review_terms import ReviewRow
from .files import escape_file_name, write
from .html.document import render_html
from .spreadsheet import format_history, format_review

#: The version of the JSON file, as in docs/review.schema.json.
_REVIEW_FORMAT = 1

_BACKLOG_HEADER = "# These entries declare the backlog. Copy those that a role needs into the manifest.\n"


@dataclass
class WrittenReports:
    """The messages for the user about the files.

    Attributes:
        warnings: Files that could not be written or removed, without the database's address.
        bugs: The internal errors that prevented a file from being generated.
    """

    warnings: list[str] = field(default_factory=list)
    bugs: list[Failure] = field(default_factory=list)


def write_reports(directory: str, database: str, report: Mapping[str, Any], host: str) -> WrittenReports:
    """Write the HTML report and the review files of one database.

    The plan may already be committed, so this never raises, and a problem with one file does not affect the others.

    Args:
        directory: An existing directory.
        database: The name of the database, with which each file name starts.
        report: The return value of ``build_report``.
        host: The inventory host.
    """
    prefix = os.path.join(directory, escape_file_name(database))
    written = WrittenReports()
    with _isolating_errors(written):
        write("output_dir", f"{prefix}.html", render_html(report, host))
    with _isolating_errors(written):
        if report["temporary_access"]:
            write("output_dir", f"{prefix}-temporary-access.csv", format_history(report["temporary_access"]))
    with _isolating_errors(written):
        backlog_path = f"{prefix}-backlog.yml"
        if report["backlog"] is None:
            written.warnings += _remove_stale_file(backlog_path)
        else:
            write("output_dir", backlog_path, _BACKLOG_HEADER + to_yaml(report["backlog"]))
    with _isolating_errors(written):
        _write_review(prefix, report["review"])
    return written


@contextmanager
def _isolating_errors(written: WrittenReports) -> Iterator[None]:
    try:
        yield
    except Failure as failure:
        written.warnings.append(failure.message)
    except Exception as bug:
        written.bugs.append(internal_failure(bug, "A file in output_dir is missing or out of date. "))


def _remove_stale_file(path: str) -> list[str]:
    """Remove a regular file that an earlier run left, and return a warning if that fails."""
    if os.path.islink(path) or not os.path.isfile(path):
        return []
    try:
        os.unlink(path)
    except OSError as error:
        return [f'could not remove file "{path}": {error.strerror}']
    return []


def _write_review(prefix: str, review: Mapping[str, Any]) -> None:
    data = {key: review[key] for key in ("database", "system_identifier", "time", "rows")}
    write("output_dir", f"{prefix}-review.json", json.dumps({"format": _REVIEW_FORMAT, **data}, indent=1) + "\n")
    write("output_dir", f"{prefix}-review.csv", format_review(_annotate_entry(row, review) for row in review["rows"]))


def _annotate_entry(row: ReviewRow, review: Mapping[str, Any]) -> ReviewRow:
    """Return a copy of a row whose manifest entry includes its line number and its last day."""
    entry = row["entry"] or ""
    if entry in review["last_days"]:
        entry = f"{entry}, until {review['last_days'][entry]}"
    return {**row, "entry": add_line_numbers(entry, review["line_numbers"])}
