# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Save the plans from check mode, so that a later run applies exactly the approved ones.

A plan file and the AWX artifact both map each inventory host to its plans. A plan's key is the name of its database
or ``CLUSTER``, followed by a number if several tasks or servers share that name.
"""

from __future__ import annotations

import fcntl
import json
import os
import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any

from ...module_utils._engine.model.parts import CLUSTER

#: The maximum length of an artifact with details, in characters. AWX repeats the artifact in every later job.
MAX_ARTIFACT_LENGTH = 100_000

#: The keys of a saved plan that only explain why it is stale, in the order in which an artifact omits them.
_DETAILS = ("access_changes", "sql")

DIGEST = re.compile("sha256:[0-9a-f]{64}")

SavedPlan = dict[str, Any]


class RunCounter:
    """Counts events across the worker processes of one playbook run.

    Args:
        path: A file that belongs to this run alone.
    """

    def __init__(self, path: str) -> None:
        self._path = path

    def count(self, *event: str) -> int:
        """Record an event, and return the number of times that it has occurred, including this one."""
        key = json.dumps(event)
        with _edit(self._path) as counts:
            number: int = counts.get(key, 0) + 1
            counts[key] = number
        return number

    def number(self, group: str, member: list[str]) -> int:
        """Return a member's 1-based position among the distinct members of a group, in order of appearance."""
        return self.collect(group, [member]).index(member) + 1

    def collect(self, group: str, additions: Iterable[Any]) -> list[Any]:
        """Add members to a group, and return all its distinct members in order of appearance."""
        with _edit(self._path) as content:
            members: list[Any] = content.setdefault(f"members of {group}", [])
            members += [member for member in additions if member not in members]
        return members


def make_plans(result: Mapping[str, Any], task: str = "") -> list[SavedPlan]:
    """Return the plan in a result, or none if it is incomplete. ``task`` is the task's file name and line."""
    if result.get("missing_databases") or not result["plan_digest"]:
        return []
    plan = {
        "task": task,
        "database": _get_name(result),
        "system_identifier": result["server"]["system_identifier"],
        "digest": result["plan_digest"],
        "changed": result["changed"],
        "access": list(result["summary"]),
    }
    if result.get("stopped_by_guard"):
        plan["stopped_by_guard"] = True
    if "reviewer" in result["server"]:
        plan["reviewer"] = result["server"]["reviewer"]
        if not result["state_store"]["exists"]:
            plan["may_create_store"] = result["state_store"]["database"]
    if result.get("truncated"):
        plan["omitted"] = list(_DETAILS)
    else:
        plan.update((name, result[name]) for name in _DETAILS if name in result)
    if "cluster" in result:
        parts = {CLUSTER: result["cluster"], **result["databases"]}
        plan["parts"] = {name: part["plan_digest"] for name, part in parts.items()}
    return [plan]


def _get_name(result: Mapping[str, Any]) -> str:
    return CLUSTER if "cluster" in result else str(result["server"]["database"])


def make_artifact(host: str, plans: Iterable[SavedPlan], run: RunCounter) -> dict[str, dict[str, SavedPlan]]:
    """Return a task's part of the AWX artifact. Each plan keeps its digest and summary, and lists omitted keys."""
    keyed = {}
    for plan in plans:
        number = run.count("artifact", host, plan["database"])
        keyed[number_name(plan["database"], number)] = dict(plan)
    for name in _DETAILS:
        if len(json.dumps(keyed)) <= MAX_ARTIFACT_LENGTH:
            break
        for plan in keyed.values():
            if name in plan:
                del plan[name]
                plan["omitted"] = [*plan.get("omitted", ()), name]
    return {host: keyed}


def check_writable(path: str) -> None:
    """Raise OSError if a file cannot be changed or created. A run that cannot remove an approval must not begin."""
    target = path if os.path.exists(path) else os.path.dirname(path)
    if not os.access(target, os.W_OK):
        raise OSError(f"{path} cannot be written")


def read_plan(path: str, host: str) -> dict[str, SavedPlan]:
    """Return a host's plans from a plan file, by key. A missing file has none.

    Raises:
        OSError: The file could not be read.
        ValueError: It is not a plan file.
    """
    try:
        with open(path, "rb") as file:
            fcntl.flock(file, fcntl.LOCK_SH)
            return find_plan(json.loads(file.read() or "{}"), host)
    except FileNotFoundError:
        return {}
    except ValueError:
        raise ValueError(f"{path} has no plan in it. Delete it, and run with --check.") from None


def find_plan(saved: Any, host: str) -> dict[str, SavedPlan]:
    """Return a host's plans from the content of a plan file or an AWX artifact, by key.

    Raises:
        ValueError: The content does not map hosts to plans.
    """
    if not isinstance(saved, Mapping) or not all(isinstance(plans, Mapping) for plans in saved.values()):
        raise ValueError("it has no plans")
    # AWX converts a name that looks like a number into one.
    for name, plans in saved.items():
        if str(name) == host:
            return {str(key): plan for key, plan in plans.items()}
    return {}


def save_plans(path: str, host: str, plans: Iterable[SavedPlan], run: RunCounter) -> None:
    """Add plans to a file. They replace the plans that earlier playbook runs saved for the same host and database."""
    with _edit_plans(path, host) as saved:
        for plan in plans:
            target = _get_target(plan)
            is_first_in_run = run.count("file", path, host, *target) == 1
            if is_first_in_run:
                saved[:] = [other for other in saved if _get_target(other) != target]
            # Checking a plan twice must not approve it twice.
            is_duplicate = any(other.get("digest") == plan["digest"] for other in saved)
            if not (plan["changed"] and is_duplicate):
                saved.append(plan)


def remove_plans_of_missing_databases(path: str, host: str, result: Mapping[str, Any]) -> None:
    """Remove the earlier plans for the databases that a result reports as missing.

    They were made for a database that has since been dropped, and must not approve changes to its successor.
    """
    if result.get("missing_databases") and os.path.exists(path):
        with _edit_plans(path, host) as saved:
            saved[:] = [plan for plan in saved if not _may_be_for(plan, result)]


def _may_be_for(plan: SavedPlan, result: Mapping[str, Any]) -> bool:
    """Return whether a plan is for a result's database. An empty system identifier can be that of any cluster."""
    database, identifier = _get_target(plan)
    return database == _get_name(result) and result["server"]["system_identifier"] in (identifier, "")


def remove_plans(path: str, host: str, applied: Iterable[SavedPlan]) -> None:
    """Remove one saved plan for each applied one, because an approval can be used only once."""
    with _edit_plans(path, host) as saved:
        for plan in applied:
            approval = _find_approval(saved, plan)
            if approval is not None:
                saved.remove(approval)


def _find_approval(saved: Iterable[SavedPlan], applied: SavedPlan) -> SavedPlan | None:
    candidates = [plan for plan in saved if _get_target(plan) == _get_target(applied)]
    # If the changes were made by other means, the task's approval is obsolete although its digest differs.
    for key in ("digest", "task"):
        for plan in candidates:
            if plan.get(key) == applied[key]:
                return plan
    # A reviewer's plan can come from another playbook, and lacks the passwords and the store for their fingerprints.
    executed = set(applied.get("sql", ()))
    for plan in candidates:
        if "reviewer" in plan and applied["changed"] and executed.issuperset(plan.get("sql", ())):
            return plan
    return None


def _get_target(plan: SavedPlan) -> tuple[str, str]:
    return plan["database"], plan.get("system_identifier", "")


def number_name(database: str, number: int) -> str:
    """Return the name for the plan or the files of one of several databases with the same name."""
    if number == 1:
        return database
    return f"{database} ({number})"


@contextmanager
def _edit_plans(path: str, host: str) -> Iterator[list[SavedPlan]]:
    """Provide the plans for a host as a list, and write it back."""
    # An exception does reach the inner context manager, because this generator is a context manager too.
    # pylint: disable=unknown-option-value,contextmanager-generator-missing-cleanup
    with _edit(path) as content:
        plans = []
        for key, plan in content.get(host, {}).items():
            if isinstance(plan, dict):
                plans.append({"database": key, **plan})
        yield plans
        numbers: Counter[str] = Counter()
        content[host] = {}
        for plan in plans:
            database = plan["database"]
            numbers[database] += 1
            content[host][number_name(database, numbers[database])] = plan
        if not plans:
            del content[host]


@contextmanager
def _edit(path: str) -> Iterator[dict[str, Any]]:
    """Provide the content of a JSON file, and write it back. Tasks for other hosts can do so at the same time."""
    with open(path, "a+b") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        file.seek(0)
        content = json.loads(file.read() or "{}")
        yield content
        text = json.dumps(content, indent=1) + "\n"
        file.seek(0)
        file.truncate()
        file.write(text.encode())
