# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Write the files for a review, and read back what the reviewer decided."""

from __future__ import annotations

import hashlib
import json
import os
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.problems import (
    add_line_numbers,
    escape_invisible,
)

from ...module_utils._engine.common.failure import Failure
from ...module_utils._engine.common.read_file import read_whole
from ...module_utils._engine.common.yaml_text import to_yaml
from ...module_utils._engine.result.report.review import FORMAT, Item, write_loans, write_table
from .decisions import decide, read_decisions
from .files import escape_file_name, write
from .html.page import page

_FILES = ("review.csv", "review.json", "decisions.yml", "backlog.yml")
_LOANS = "temporary-access.csv"

_BACKLOG = """# This takes what was not used since {since} UTC, and declares the rest.
# Is that long enough for jobs that run rarely?
"""


@dataclass
class WrittenReports:
    """What the task tells the user about the files.

    Attributes:
        summary: Lines to append to the plan summary.
        warnings: Files that could not be written or read, without the database's address.
    """

    summary: list[str] = field(default_factory=list)
    warnings: list[str] = field(default_factory=list)


def write_reports(directory: str, database: str, report: Mapping[str, Any]) -> WrittenReports:
    """Write the HTML report and the review files of one database.

    The plan may already be committed, so a file that cannot be written causes only a warning.

    Args:
        directory: An existing directory.
        database: The name of the database, with which each file name starts.
        report: The return value of ``build_report``.
    """
    base = os.path.join(directory, escape_file_name(database))
    try:
        write("output_dir", f"{base}.html", render_html(report["access"]))
        return WrittenReports(summary=write_review(base, report))
    except Failure as failure:
        return WrittenReports(warnings=[failure.message])


def render_html(access: Mapping[str, Any]) -> str:
    return page(json.dumps(access))


def write_review(base: str, report: Mapping[str, Any]) -> list[str]:
    review = report["review"]
    if report["temporary_access"]:
        write("output_dir", f"{base}-{_LOANS}", write_loans(report["temporary_access"]))
    table, data, answer, rules = (f"{base}-{name}" for name in _FILES)
    items = review["rows"]
    if report["backlog"] is not None:
        since = review["usage_since"]
        head = _BACKLOG.format(since=since[:16]) if since else ""
        write("output_dir", rules, head + to_yaml(report["backlog"]))
    elif os.path.isfile(rules) and not os.path.islink(rules):
        os.unlink(rules)
    content = read_whole(table)[0] if os.path.isfile(table) else b""
    reviewed = _read_reviewed(data)
    days = review["last_days"]
    if not content or (reviewed is not None and reviewed.get("table") == _hash(content)):
        ends = {rule: f"{rule}, until {day}" for rule, day in days.items()}
        lines = review["line_numbers"]
        named = [
            {**item, "rule": add_line_numbers(ends.get(item["rule"], item["rule"] or ""), lines)} for item in items
        ]
        text = write_table(named)
        about = {name: review[name] for name in ("database", "system_identifier", "time", "usage_since")}
        about.update(format=FORMAT)
        about.update(table=_hash(text.encode("utf-8", "backslashreplace")))
        write("output_dir", data, json.dumps({**about, "lines": items}, indent=1) + "\n")
        write("output_dir", table, text)
        return []
    return _answer(review, content, reviewed, (table, answer), items, days)


def _answer(
    review: Mapping[str, Any],
    content: bytes,
    reviewed: Mapping[str, Any] | None,
    paths: tuple[str, str],
    items: list[Item],
    days: Mapping[str, str],
) -> list[str]:
    """Write what follows from the decisions in a table. ``paths``: those of the table and of the answer."""
    table, answer = map(os.path.basename, paths)
    if reviewed is None or (reviewed["database"], reviewed["system_identifier"]) != (
        review["database"],
        review["system_identifier"],
    ):
        return [f"  * {table} was changed, but the JSON file that belongs to it is missing"]
    decisions, wrong = read_decisions(content, review["time"][:10])
    if any(rule.startswith(f"{answer}: ") for rule in review["line_numbers"]):
        return [f"  * {answer} is not written, because the manifest has a file of this name: rename that"]
    additive = set(review["additive_roles"])
    decided = decide(
        decisions,
        reviewed["lines"],
        items,
        days,
        set(review["ignored_roles"]).__contains__,
        additive,
    )
    notes = (
        ("Change these lines of the manifest:", decided.changes),
        ("No line can say these, so see to them yourself:", decided.fixed),
        ("These no longer fit, because the database has changed since the review:", decided.unfit),
        ("Nothing follows from these:", [*wrong, *decided.unclear]),
    )
    text = f"# What follows from the decisions in {table}\n"
    if decided.manifest:
        text += f"\n# Copy these lines into the manifest.\n{to_yaml(decided.manifest)}"
    elif not any(found for _title, found in notes):
        text += "\n# All of them are in effect.\n"
    for title, found in notes:
        if found:
            text += f"\n# {title}\n" + "".join(
                f"# - {escape_invisible(add_line_numbers(note, review['line_numbers']))}\n" for note in found
            )
    write("output_dir", paths[1], text)
    count = f"{len(decisions)} decision{'' if len(decisions) == 1 else 's'}"
    unclear = len(wrong) + len(decided.unclear)
    return [f"  * {table} has {count}{f', and {unclear} unclear' if unclear else ''}: see {answer}"]


def _hash(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()


def _read_reviewed(path: str) -> Mapping[str, Any] | None:
    """Return what the reviewer saw, or None if the file is missing or not what a run wrote."""
    try:
        found = json.loads(read_whole(path)[0])
        return found if found["format"] == FORMAT and isinstance(found["lines"], list) else None
    except (OSError, ValueError, KeyError, TypeError):
        return None
