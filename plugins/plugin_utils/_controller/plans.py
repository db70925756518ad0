# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Save the plans from check mode, so that a later run applies exactly the approved ones.

A plan file and the AWX artifact both map each inventory host to its plans. A plan's key is the name of its database,
followed by a number if several tasks or servers share that name.
"""

from __future__ import annotations

import fcntl
import json
import os
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any

#: The most characters that an artifact may have before the details are omitted. AWX repeats it in every later job.
MOST_CHARACTERS = 100_000

#: The keys of a saved plan that only explain why it is stale, in the order in which an artifact omits them.
_DETAILS = ("access_changes", "sql")

Plan = dict[str, Any]


class RunCounter:
    """Counts events across the worker processes of one playbook run.

    Args:
        path: A file that belongs to this run alone.
    """

    def __init__(self, path: str) -> None:
        self._path = path

    def count(self, *event: str) -> int:
        """Record an event, and return how often it has occurred, including this time."""
        key = json.dumps(event)
        with _edit(self._path) as counts:
            number: int = counts.get(key, 0) + 1
            counts[key] = number
        return number


def make_plans(result: Mapping[str, Any], task: str = "") -> list[Plan]:
    """Return the saved plan of each database in a result. ``task`` is the file name and line of the task."""
    if "databases" in result:
        return [_make_plan(name, each, task) for name, each in result["databases"].items()]
    return [_make_plan(result["server"]["database"], result, task)]


def _make_plan(database: str, result: Mapping[str, Any], task: str) -> Plan:
    plan = {
        "task": task,
        "database": database,
        "system_identifier": result["server"]["system_identifier"],
        "digest": result["plan_digest"],
        "changed": result["changed"],
        "access": [line.strip() for line in result["summary"]],
    }
    if result.get("truncated"):
        return {**plan, "omitted": list(_DETAILS)}
    return {**plan, **{name: result[name] for name in _DETAILS}}


def make_artifact(host: str, plans: Iterable[Plan], run: RunCounter) -> dict[str, dict[str, Plan]]:
    """Return a task's part of the AWX artifact. Each plan keeps its digest and summary, and says what it omits."""
    keyed = {}
    for plan in plans:
        keyed[_make_key(plan["database"], run.count("artifact", host, plan["database"]))] = dict(plan)
    for name in _DETAILS:
        if len(json.dumps(keyed)) <= MOST_CHARACTERS:
            break
        for plan in keyed.values():
            if name in plan:
                del plan[name]
                plan["omitted"] = [*plan.get("omitted", ()), name]
    return {host: keyed}


def check_writable(path: str) -> None:
    """Raise OSError if a file cannot be changed or created. A run that cannot remove an approval must not begin."""
    if not os.access(path if os.path.exists(path) else os.path.dirname(path), os.W_OK):
        raise OSError(f"{path} cannot be written")


def read_plan(path: str, host: str) -> dict[str, Plan]:
    """Return the plans for a host in a file, or none if there is no file. Raises ValueError for any other content."""
    try:
        with open(path, encoding="utf-8") as file:
            fcntl.flock(file, fcntl.LOCK_SH)
            return find_plan(json.loads(file.read() or "{}"), host)
    except FileNotFoundError:
        return {}
    except ValueError:
        raise ValueError(f"{path} has no plan in it. Delete it, and run with --check.") from None


def find_plan(saved: Any, host: str) -> dict[str, Plan]:
    """Return the plans for a host. AWX turns names that look like a number into one."""
    if not isinstance(saved, Mapping) or not all(isinstance(plans, Mapping) for plans in saved.values()):
        raise ValueError("it has no plans")
    found: Mapping[Any, Any] = next((plans for name, plans in saved.items() if str(name) == host), {})
    return {str(database): plan for database, plan in found.items()}


def save_plans(path: str, host: str, plans: Iterable[Plan], run: RunCounter) -> None:
    """Add plans to a file. They replace the plans that earlier playbook runs saved for the same host and database."""
    with _edit_plans(path, host) as saved:
        for plan in plans:
            if run.count("file", path, host, *_get_target(plan)) == 1:
                saved[:] = [other for other in saved if _get_target(other) != _get_target(plan)]
            # Checking a plan twice must not approve it twice.
            if not plan["changed"] or all(other.get("digest") != plan["digest"] for other in saved):
                saved.append(plan)


def remove_plans(path: str, host: str, applied: Iterable[Plan]) -> None:
    """Remove one saved plan for each applied one, because an approval counts once."""
    with _edit_plans(path, host) as saved:
        for plan in applied:
            candidates = [other for other in saved if _get_target(other) == _get_target(plan)]
            exact = [other for other in candidates if other.get("digest") == plan["digest"]]
            # If the changes were made by other means, the task's approval is obsolete although its digest differs.
            same_task = [other for other in candidates if other.get("task") == plan["task"]]
            if exact or same_task:
                saved.remove((exact or same_task)[0])


def _get_target(plan: Plan) -> tuple[str, str]:
    return plan["database"], plan.get("system_identifier", "")


def _make_key(database: str, number: int) -> str:
    return database if number == 1 else f"{database} ({number})"


@contextmanager
def _edit_plans(path: str, host: str) -> Iterator[list[Plan]]:
    """Provide the plans for a host as a list, and write it back."""
    with _edit(path) as content:
        plans = [{"database": key, **plan} for key, plan in content.get(host, {}).items() if isinstance(plan, dict)]
        yield plans
        numbers: Counter[str] = Counter()
        content[host] = {}
        for plan in plans:
            numbers[plan["database"]] += 1
            content[host][_make_key(plan["database"], numbers[plan["database"]])] = plan
        if not plans:
            del content[host]


@contextmanager
def _edit(path: str) -> Iterator[dict[str, Any]]:
    """Provide the content of a JSON file, and write it back. Tasks for other hosts can do so at the same time."""
    with open(path, "a+", encoding="utf-8") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        file.seek(0)
        content = json.loads(file.read() or "{}")
        yield content
        text = json.dumps(content, indent=1) + "\n"
        file.seek(0)
        file.truncate()
        file.write(text)
