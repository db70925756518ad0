# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compare a plan with the approved one, and say what has changed since."""

from __future__ import annotations

from typing import Any, Iterable, List, Mapping, Sequence

from ..common.problems import Problem, join_names, visible
from ..manifest.options import RunOptions
from ..model.state_changes import CreateStore
from ..report.result import list_all_changes
from ..report.run_result import RunResult
from ..report.summary import describe_changes
from ..sql.digest import digest, list_state_to_approve, list_to_approve
from ..sql.statement import Statement

#: More differences are only counted.
_MOST_LINES = 12


def check_approval(
    options: RunOptions, run: RunResult, statements: Sequence[Statement], sql: Sequence[str]
) -> List[Problem]:
    """Return a problem if the run needs an approval and has none for this plan.

    An approved plan has the ``digest`` and, unless they were too long, the statements (``sql``) and who loses and gains
    what (``access``). One without a digest is the plan that this run has made before its first change.
    """
    approved, wanted = options.approved, list_to_approve(sql, statements)
    state_changes = run.plan.state_changes
    if approved is None or not (wanted or run.access or list_state_to_approve(state_changes)):
        return []
    database = run.state.server.database
    if not approved:
        hint = "Run with --check, read the plan, and run again."
        return [_refuse(f"There is no approved plan for {database}", hint)]
    # The plans of several databases can each include creating the store, which only the first apply then does.
    creation = CreateStore(run.records.status.database, run.records.status.publications)
    for candidate in (state_changes, (creation, *state_changes)):
        if "digest" in approved:
            actual = digest(run.server, options.policy_options, sql, statements, run.access, candidate)
            matches = approved["digest"] == actual
        else:
            matches = approved["sql"] == wanted and approved["state"] == list_state_to_approve(candidate)
        if matches:
            return []
    changes = {**list_all_changes([run]), "sql": sql}
    access = [visible(line) for line in describe_changes(changes) if line[0] in "!-+*"]
    lines = _compare(approved, "access", access) or _compare(approved, "sql", wanted)
    what = join_names(lines, most=_MOST_LINES, comma="; ") or "its options, or the objects that its statements reach"
    hint = "Run with --check, and read the new plan."
    return [_refuse(f"The plan for {database} has changed since it was approved: {what}", hint)]


def _refuse(message: str, hint: str) -> Problem:
    return Problem(path="plan", message=message, hint=hint, code="not_approved")


def _compare(approved: Mapping[str, Any], name: str, now: Iterable[str]) -> List[str]:
    """Return what is new, and what is no longer there."""
    before = approved.get(name)
    if not isinstance(before, list):
        return []
    new = [text for text in now if text not in before]
    gone = [text for text in before if text not in now]
    return [*(f"new: {visible(text)}" for text in new), *(f"gone: {visible(str(text))}" for text in gone)]
