# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compare a plan with the approved one, and explain how a stale plan differs."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from ..common.problems import Problem, escape_invisible, join_names
from ..model.options import RunOptions
from ..model.state_changes import CreateStore
from ..model.statement import Statement
from ..planner.sql.digest import compute_digest, list_state_to_approve, list_to_approve
from ..result.run_result import RunResult
from ..result.summary import collect_lines
from ..summary.lines import Action
from ..summary.output import make_item

#: The error message only counts further differences. The next check run shows the whole plan.
_MOST_DIFFERENCES = 12

_GONE = "gone: "

_FINDINGS = (Action.GUARD.value, Action.FAILURE.value)


def check_approval(
    options: RunOptions, run: RunResult, statements: Sequence[Statement], sql: Sequence[str]
) -> list[Problem]:
    """Return a problem if the run requires approval and this plan is not the approved one.

    Only the ``digest`` of a saved plan decides. Its ``access_changes`` and ``sql``, if present, explain a mismatch.
    A plan without a digest is the one that this run made before it changed the first of several databases.
    """
    approved, wanted = options.approved, list_to_approve(sql, statements)
    state_changes = run.plan.state_changes
    if approved is None or not (wanted or run.impact.digest or list_state_to_approve(state_changes)):
        return []
    database = run.state.server.database
    if not approved:
        hint = "Run with --check, read the plan, and run again."
        return [_refuse(f"There is no approved plan for {database}", hint)]
    # The plans of several databases can each include creating the store, which only the first apply then does.
    creation = CreateStore(run.records.status.database, run.records.status.publications)
    for candidate in (state_changes, (creation, *state_changes)):
        actual = compute_digest(run.server, options.policy_options, sql, statements, run.impact.digest, candidate)
        prepared = {"sql": wanted, "state": list_state_to_approve(candidate)}
        if any(plan.get("digest") == actual or plan == prepared for plan in approved):
            return []

    same_cluster = [plan for plan in approved if plan.get("system_identifier") == run.server.system_identifier]
    saved = (same_cluster or approved)[0]
    items = [make_item(line, applied=False) for line in collect_lines([run])]
    differences = _compare(saved.get("access_changes"), items) or _compare(saved.get("sql"), sql)
    what = join_names(differences, most=_MOST_DIFFERENCES, comma="; ")
    what = what or "its options, or the objects that its statements reach"
    hint = "Run with --check, and read the new plan."
    if differences and all(text.startswith(_GONE) for text in differences):
        hint += " If an earlier task has made these changes to shared roles, use one task with the databases option."
    return [_refuse(f"The plan for {database} has changed since it was approved: {what}", hint)]


def _refuse(message: str, hint: str) -> Problem:
    return Problem(path="plan", message=message, hint=hint, code="not_approved")


def _compare(saved: Any, current: Iterable[Any]) -> list[str]:
    """Return the statements or items that only the current plan has, then those that only the saved plan has."""
    if not isinstance(saved, list):
        return []
    before, now = _index(saved), _index(current)
    new = [f"new: {escape_invisible(text)}" for key, text in now.items() if key not in before]
    gone = [f"{_GONE}{escape_invisible(text)}" for key, text in before.items() if key not in now]
    return [*new, *gone]


def _index(entries: Iterable[Any]) -> dict[str, str]:
    """Return the text of each statement or item, by a key that does not depend on who is connected."""
    texts = {}
    for entry in entries:
        if not isinstance(entry, Mapping):
            texts[str(entry)] = str(entry)
        elif entry.get("action") not in _FINDINGS:
            # The details of other lines, such as a new expiry time, are only in their text.
            ignored = ("connected", "text") if entry.get("privileges") else ()
            data = {str(name): value for name, value in entry.items() if name not in ignored}
            texts[json.dumps(data, sort_keys=True, default=str)] = str(entry.get("text"))
    return texts
