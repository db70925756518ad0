# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Write the HTML report and the review files of one database."""

from __future__ import annotations

import hashlib
import json
import os
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from ...module_utils._engine.common.failure import Failure, internal_failure
from ...module_utils._engine.common.findings import add_line_numbers
from ...module_utils._engine.common.yaml_text import to_yaml
from ...module_utils._engine.report.review_terms import ReviewRow
from .files import encode, escape_file_name, write
from .html.document import render_html
from .spreadsheet import format_hidden_data, format_history, format_review

#: The version of the JSON file, as in docs/review.schema.json.
_REVIEW_FORMAT = 1

_BACKLOG_HEADER = "# These entries declare the backlog. Copy those that a role needs into the manifest.\n"


@dataclass
class WrittenReports:
    """The messages for the user about the files.

    Attributes:
        warnings: Files that could not be written or removed, or that were renamed, without the database's address.
        bugs: The internal errors that prevented a file from being generated.
    """

    warnings: list[str] = field(default_factory=list)
    bugs: list[Failure] = field(default_factory=list)


def write_reports(directory: str, database: str, report: Mapping[str, Any], host: str) -> WrittenReports:
    """Write the HTML report and the review files of one database.

    The plan may already be committed, so this never raises, and a problem with one file does not affect the others.
    A spreadsheet that may have been annotated is renamed rather than replaced.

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
    spreadsheets = _Spreadsheets(prefix, written.warnings)
    with _isolating_errors(written):
        if report["temporary_access"]:
            spreadsheets.write("temporary-access", format_history(report["temporary_access"]))
    with _isolating_errors(written):
        if report["hidden_data"]["items"]:
            spreadsheets.write(
                "hidden-data", format_hidden_data(report["hidden_data"], report["review"]["line_numbers"])
            )
        else:
            spreadsheets.remove("hidden-data")
    with _isolating_errors(written):
        backlog_path = f"{prefix}-backlog.yml"
        if report["backlog"] is None:
            written.warnings += _remove_stale_file(backlog_path)
        else:
            write("output_dir", backlog_path, _BACKLOG_HEADER + to_yaml(report["backlog"]))
    with _isolating_errors(written):
        review = report["review"]
        spreadsheets.write("review", format_review(_annotate_entry(row, review) for row in review["rows"]))
    with _isolating_errors(written):
        _write_review_data(prefix, report["review"], spreadsheets.checksums)
    return written


class _Spreadsheets:
    """Writes the CSV files of one database, and keeps any previous one that differs from what a run wrote.

    Args:
        prefix: The path with which the database's files start.
        warnings: Receives a message for each file that is kept under another name.

    Attributes:
        checksums: The checksum of each file as a run last wrote it, by name. The review's JSON file stores them.
    """

    def __init__(self, prefix: str, warnings: list[str]) -> None:
        self._prefix = prefix
        self._warnings = warnings
        self.checksums = _read_checksums(f"{prefix}-review.json")

    def write(self, name: str, text: str) -> None:
        """Create or replace the file ``<prefix>-<name>.csv``.

        Raises:
            Failure: The file could not be written, or the previous one could not be kept.
        """
        path = f"{self._prefix}-{name}.csv"
        checksum = hashlib.sha256(encode(text)).hexdigest()
        if _is_regular_file(path):
            self._keep_if_edited(path, (checksum, self.checksums.get(name)))
        write("output_dir", path, text)
        self.checksums[name] = checksum

    def remove(self, name: str) -> None:
        """Remove a file that an earlier run wrote, so that nobody takes it for part of this review.

        Raises:
            Failure: The file has been edited, and could not be kept under another name.
        """
        path = f"{self._prefix}-{name}.csv"
        if _is_regular_file(path):
            self._keep_if_edited(path, (self.checksums.get(name),))
        self._warnings += _remove_stale_file(path)
        self.checksums.pop(name, None)

    def _keep_if_edited(self, path: str, unedited: Sequence[str | None]) -> None:
        try:
            checksum = hashlib.sha256(Path(path).read_bytes()).hexdigest()
            if checksum in unedited:
                return
            modified = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(os.path.getmtime(path)))
            kept = f"{path.removesuffix('.csv')}-{modified}-{checksum[:12]}.csv"
            os.rename(path, kept)
        except OSError as error:
            raise Failure("manifest_invalid", f'could not write file "{path}": {error.strerror}') from None
        self._warnings.append(f'file "{path}" may have been edited, so it was renamed to "{os.path.basename(kept)}"')


def _read_checksums(path: str) -> dict[str, str]:
    """Return the checksums in a review's JSON file. Without them, every spreadsheet counts as edited."""
    try:
        return dict(json.loads(Path(path).read_bytes())["csv_checksums"]) if _is_regular_file(path) else {}
    except (OSError, ValueError, LookupError, TypeError):
        return {}


def _is_regular_file(path: str) -> bool:
    return os.path.isfile(path) and not os.path.islink(path)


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
    if not _is_regular_file(path):
        return []
    try:
        os.unlink(path)
    except OSError as error:
        return [f'could not remove file "{path}": {error.strerror}']
    return []


def _write_review_data(prefix: str, review: Mapping[str, Any], checksums: Mapping[str, str]) -> None:
    data = {key: review[key] for key in ("database", "system_identifier", "time", "rows")}
    text = json.dumps({"format": _REVIEW_FORMAT, "csv_checksums": checksums, **data}, indent=1)
    write("output_dir", f"{prefix}-review.json", text + "\n")


def _annotate_entry(row: ReviewRow, review: Mapping[str, Any]) -> ReviewRow:
    """Return a copy of a row whose manifest entry includes its line number and its last day."""
    entry = row["entry"] or ""
    if entry in review["last_days"]:
        entry = f"{entry}, until {review['last_days'][entry]}"
    return {**row, "entry": add_line_numbers(entry, review["line_numbers"])}
