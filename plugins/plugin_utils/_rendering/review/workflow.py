# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Start a review, or turn the decisions in an edited review spreadsheet into manifest changes."""

from __future__ import annotations

import hashlib
import json
import os
from collections.abc import Mapping, Sequence
from typing import Any

from ....module_utils._engine.common.findings import add_line_numbers
from ....module_utils._engine.common.read_file import read_regular_file
from ....module_utils._engine.common.yaml_text import to_yaml
from ....module_utils._engine.result.report.review_terms import ReviewRow
from ..files import encode, write
from ..templating import format_count, render
from .decisions import read_decisions
from .proposal import ManifestFacts, Proposal, propose_changes
from .rows import is_valid_row
from .spreadsheet import format_review

#: The version of the JSON file, as in docs/review.schema.json.
_FORMAT = 1


class UnreadableFileError(Exception):
    """A review file exists, but cannot be read or does not have the expected content."""

    def __init__(self, path: str, reason: str | None) -> None:
        super().__init__(f'could not read file "{path}": {reason}')


def update_review(prefix: str, review: Mapping[str, Any]) -> list[str]:
    """Write the review's CSV and JSON files or, if the CSV file has been edited, the resulting decisions file.

    An edited CSV file is never replaced. The JSON file holds its original hash, and the rows that the reviewer saw.

    Args:
        prefix: The path of the files, up to and including the database's name.
        review: The ``review`` part of the report.

    Returns:
        Lines to append to the plan summary.

    Raises:
        Failure: A file could not be written.
        UnreadableFileError: The CSV file, or the JSON file that goes with it, is unusable.
    """
    csv_path = f"{prefix}-review.csv"
    json_path = f"{prefix}-review.json"
    content = _read_if_present(csv_path)
    if not content:
        _start_review(csv_path, json_path, review)
        return []

    saved = _read_saved_review(json_path)
    if saved is not None and saved.get("table") == _hash(content):
        _start_review(csv_path, json_path, review)
        return []

    csv_name = os.path.basename(csv_path)
    if saved is None or not _is_same_database(saved, review):
        return [f"  {csv_name} was not processed: {os.path.basename(json_path)} is missing or is for another database"]
    if not all(map(is_valid_row, saved["rows"])):
        raise UnreadableFileError(json_path, "it contains an invalid row")
    return [_write_decisions(f"{prefix}-decisions.yml", csv_name, content, saved["rows"], review)]


def _read_if_present(path: str) -> bytes:
    if not os.path.isfile(path):
        return b""
    try:
        content, _attributes = read_regular_file(path)
    except OSError as error:
        raise UnreadableFileError(path, error.strerror) from None
    return content


def _read_saved_review(path: str) -> Mapping[str, Any] | None:
    """Return the content of a review's JSON file, or None if there is none."""
    content = _read_if_present(path)
    if not content:
        return None
    try:
        saved = json.loads(content)
    except (ValueError, RecursionError):
        raise UnreadableFileError(path, "it is not valid JSON") from None
    if not isinstance(saved, dict) or saved.get("format") != _FORMAT or not isinstance(saved.get("rows"), list):
        raise UnreadableFileError(path, f"it is not a review in format {_FORMAT}")
    return saved


def _is_same_database(saved: Mapping[str, Any], review: Mapping[str, Any]) -> bool:
    return all(saved.get(key) == review[key] for key in ("database", "system_identifier"))


def _hash(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()


def _start_review(csv_path: str, json_path: str, review: Mapping[str, Any]) -> None:
    spreadsheet = format_review(_annotate_entry(row, review) for row in review["rows"])
    saved = {
        "format": _FORMAT,
        "database": review["database"],
        "system_identifier": review["system_identifier"],
        "time": review["time"],
        "usage_since": review["usage_since"],
        "table": _hash(encode(spreadsheet)),
        "rows": review["rows"],
    }
    write("output_dir", json_path, json.dumps(saved, indent=1) + "\n")
    write("output_dir", csv_path, spreadsheet)


def _annotate_entry(row: ReviewRow, review: Mapping[str, Any]) -> ReviewRow:
    """Return a copy of a row whose manifest entry includes its line number and its last day."""
    entry = row["entry"] or ""
    if entry in review["last_days"]:
        entry = f"{entry}, until {review['last_days'][entry]}"
    return {**row, "entry": add_line_numbers(entry, review["line_numbers"])}


def _write_decisions(
    path: str, csv_name: str, content: bytes, reviewed_rows: Sequence[ReviewRow], review: Mapping[str, Any]
) -> str:
    """Write the manifest changes for the decisions in an edited spreadsheet, and return a summary line."""
    name = os.path.basename(path)
    if any(entry.startswith(f"{name}: ") for entry in review["line_numbers"]):
        return f"  {name} was not written: the manifest includes a file with that name. Rename that file."

    decisions, errors = read_decisions(content, today=review["time"][:10])
    facts = ManifestFacts(review["last_days"], set(review["ignored_roles"]), set(review["additive_roles"]))
    proposal = propose_changes(decisions, reviewed_rows, review["rows"], facts)
    proposal.unresolved = errors + proposal.unresolved
    write("output_dir", path, _render_decisions(csv_name, proposal, review["line_numbers"]))

    counts = format_count(len(decisions), "decision")
    if proposal.unresolved:
        counts += f" and {format_count(len(proposal.unresolved), 'problem')}"
    return f"  {csv_name} has {counts} (see {name})"


def _render_decisions(csv_name: str, proposal: Proposal, line_numbers: Mapping[str, int]) -> str:
    return render(
        "decisions.yml.j2",
        csv_name=csv_name,
        proposal=proposal,
        new_entries=to_yaml(proposal.new_entries),
        add_line_numbers=lambda text: add_line_numbers(text, line_numbers),
    )
