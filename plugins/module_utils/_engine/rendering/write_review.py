# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Write the files for a review, and read back what the reviewer decided."""

from __future__ import annotations

import hashlib
import json
import os
from collections.abc import Mapping, Sequence
from typing import Any

from ..common.problems import add_lines, visible
from ..common.read_file import read_whole
from ..common.timestamps import instant
from ..common.yaml_text import to_yaml
from ..model.options import RunOptions
from ..model.policy import Policy
from ..planner.diff.filters import is_ignored
from ..result.backlog import write_rules
from ..result.run_result import RunResult
from .decisions import decide, read_decisions
from .files import write
from .report_data import without_leaks
from .review import FORMAT, Item, find_reach, list_review, write_loans, write_table

_FILES = ("review.csv", "review.json", "decisions.yml", "backlog.yml")
_LOANS = "loans.csv"

_BACKLOG = """# This takes what was not used since {since} UTC, and declares the rest.
# Is that long enough for jobs that run rarely?
"""


def write_review(
    run: RunResult, kept: list[dict[str, Any]], options: RunOptions, policy: Policy, history: Sequence[Any] = ()
) -> list[str]:
    """Write the files beside the page. Return lines for the summary. Raises Failure.

    A table that was changed stays as it is, and what follows from its decisions is written. ``kept``: the lines in
    ``suppressed_revokes``. ``run`` has a survey. ``history``: what was lent, see ``read_history``.
    """
    base = str(options.page_file)[: -len(".html")]
    if history:
        write("output_dir", f"{base}-{_LOANS}", write_loans(without_leaks(history, options)))
    table, data, answer, rules = (f"{base}-{name}" for name in _FILES)
    if run.survey is None:
        raise ValueError("the run has no survey")
    state = run.state if options.check_mode else run.survey.after
    changes = run.plan.changes if options.check_mode else ()
    found = list_review(run.survey, run.usage, state, changes, planned=options.check_mode)
    items: list[Item] = without_leaks(found, options)
    if kept:
        since = run.usage.since if run.usage else None
        head = _BACKLOG.format(since=since[:16]) if since else ""
        write("output_dir", rules, head + to_yaml(without_leaks(write_rules(kept, find_reach(state)), options)))
    elif os.path.isfile(rules) and not os.path.islink(rules):
        os.unlink(rules)
    content = read_whole(table)[0] if os.path.isfile(table) else b""
    reviewed = _read_reviewed(data)
    days = {rule: instant(end - 1)[:10] for rule, end in run.ends.items()}
    if not content or (reviewed is not None and reviewed.get("table") == _hash(content)):
        ends = {rule: f"{rule}, until {day}" for rule, day in days.items()}
        lines = policy.lines
        named = [{**item, "rule": add_lines(ends.get(item["rule"], item["rule"] or ""), lines)} for item in items]
        text, server = write_table(named), run.state.server
        about = {"format": FORMAT, "database": server.database, "system_identifier": server.system_identifier}
        about.update(time=instant(server.clock or 0), usage_since=run.usage.since if run.usage else None)
        about.update(table=_hash(text.encode("utf-8", "backslashreplace")))
        write("output_dir", data, json.dumps({**about, "lines": items}, indent=1) + "\n")
        write("output_dir", table, text)
        return []
    return _answer(run, content, reviewed, (table, answer), items, days, policy)


def _answer(
    run: RunResult,
    content: bytes,
    reviewed: Mapping[str, Any] | None,
    paths: tuple[str, str],
    items: list[Item],
    days: Mapping[str, str],
    policy: Policy,
) -> list[str]:
    """Write what follows from the decisions in a table. ``paths``: those of the table and of the answer."""
    table, answer = map(os.path.basename, paths)
    server = run.state.server
    if reviewed is None or (reviewed["database"], reviewed["system_identifier"]) != (
        server.database,
        server.system_identifier,
    ):
        return [f"  * {table} was changed, but the JSON file that belongs to it is missing"]
    decisions, wrong = read_decisions(content, instant(run.state.server.clock or 0)[:10])
    if any(rule.startswith(f"{answer}: ") for rule in policy.lines):
        return [f"  * {answer} is not written, because the manifest has a file of this name: rename that"]
    additive = {name for name, role in policy.roles.items() if role.additive}
    decided = decide(
        decisions,
        reviewed["lines"],
        items,
        days,
        lambda name: name != "PUBLIC" and is_ignored(name, policy),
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
            text += f"\n# {title}\n" + "".join(f"# - {visible(add_lines(note, policy.lines))}\n" for note in found)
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
