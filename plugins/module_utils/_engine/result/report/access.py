# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Write the data for the page about everybody's access. It has what a result has no room for."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Callable

from ...common.problems import truncate_text
from ...common.secrets import MASK
from ...explain.items import describe_privilege
from ...explain.model import GAINED, LOST, ROLE, UNCHANGED, Explanation
from ...explain.overview import MAX_CHAINS, AccessOverview, ComparedRole, RoleChain
from ...model.options import PolicyOptions
from ...model.policy import Policy
from ...model.snapshot import Role
from ...summary.output import Row
from ..backlog import list_backlog
from ..reasons import list_reasons
from ..result import count_suppressed, list_warnings, summary
from ..run_result import RunResult
from ..skipped_changes import list_skipped_changes

#: What the filter on the controller has to know. Counts up when older data can no longer be read.
FORMAT = 4

#: The most items of each list; how many more there are is told. A page for people shows far less.
MOST = {
    "held": MAX_CHAINS,
    "ways": MAX_CHAINS,
    "memberships": 60_000,
    "statements": 5_000,
    "kept": 5_000,
    "withheld": 5_000,
}

#: The most characters of a statement: it may name 500 objects.
LONGEST_STATEMENT = 1_000

#: What a page looks up by name: no name of these is left out.
_NAMED = ("schema", "database")

_WORDS = ("superuser", "createdb", "createrole", "replication", "bypassrls", "login")

Item = dict[str, Any]


def collect_report(
    run: RunResult, options: PolicyOptions, policy: Policy, rows: Sequence[Row], *, check_mode: bool, where: str
) -> dict[str, Any]:
    """Return everything that a report says, in a stable order and without the time. ``run`` has a survey."""
    survey, plan, server = run.survey, run.plan, run.server
    if survey is None:
        raise ValueError("the run has no survey")
    held, number = _held(survey.privileges)
    kept = list_backlog(plan.suppressed, run.after or run.state, run.usage, brief=True)
    withheld = list_skipped_changes(plan.skipped, brief=True)
    lists: dict[str, list[Any]] = {
        "held": held,
        "ways": [list(way) for way in _ways(survey.chains)],
        "memberships": [list(edge) for edge in survey.memberships],
        "statements": _statements(run),
        "kept": kept,
        "withheld": [_plain(item) for item in withheld.first(MOST["withheld"])],
    }
    counts = {name: len(items) + survey.omitted.get(name, 0) for name, items in lists.items()}
    counts["held"] += number - len(held)
    counts["withheld"] = len(withheld)
    return {
        "format": FORMAT,
        "where": where,
        "server": {
            "version": server.full_version,
            "database": server.database,
            "executor": run.state.ref(server.current_user).name,
        },
        "check_mode": check_mode,
        "options": {"mode": options.mode},
        "summary": {name: value for name, value in summary(plan).items() if name != "managed"},
        "backlog": count_suppressed(plan.suppressed),
        "warnings": list_warnings(run, where),
        "plan_lines": [list(row) for row in rows],
        "roles": [_role(asked, run, survey, policy) for asked in survey.roles],
        # Sets of roles as hexadecimal numbers, with a bit for each name.
        "names": list(survey.names),
        "matrix": [[*cells[:3], *([f"{roles:x}" for roles in side] for side in cells[3:])] for cells in survey.matrix],
        **{name: items[: MOST[name]] for name, items in lists.items()},
        "counts": counts,
    }


def _role(asked: ComparedRole, run: RunResult, survey: AccessOverview, policy: Policy) -> Item:
    """Describe a role as the plan leaves it, or a dropped one as it was."""
    role: Role | None = None
    for state, oid in ((survey.after, asked.after), (run.state, asked.before)):
        if role is None and oid is not None:
            role = state.roles.get(oid)
    plan = UNCHANGED
    if asked.after is None:
        plan = LOST
    elif asked.before is None:
        plan = GAINED
    desired = policy.roles.get(asked.name)
    item: Item = {"name": asked.name, "plan": plan}
    if role is not None:
        item["attributes"] = [word.upper() for word in _WORDS if getattr(role, word)]
        item["comment"] = role.comment
    if desired is not None:
        item["entry"] = desired.source
        if desired.profile is not None:
            item.update(profile=desired.profile, schema=desired.schema)
        item.update({name: True for name in ("external", "additive") if getattr(desired, name)})
    return item


def _held(held: Iterable[Explanation]) -> tuple[list[Item], int]:
    """Return what roles hold, and the number of items. Items that differ only in the privilege are one. If there are
    too many, memberships in the farthest groups are left out first.
    """
    found: dict[tuple[Any, ...], tuple[Explanation, list[str]]] = {}
    for one in _apart(held):
        key = (one.held._replace(privilege=""), *one[1:])
        found.setdefault(key, (one, []))[1].append(one.held.privilege)
    together = list(found.values())
    if len(together) > MOST["held"]:
        together.sort(key=lambda item: len(item[0].held.via) if item[0].held.kind == ROLE else -1)
    items = []
    for one, privileges in together[: MOST["held"]]:
        item = describe_privilege(one, brief=one.held.kind not in _NAMED)
        del item["privilege"]
        items.append({**item, "privileges": privileges})
    return items, len(together)


def _ways(ways: Sequence[RoleChain]) -> list[RoleChain]:
    """Return the ways. If there are too many, the longest come last."""
    return sorted(ways, key=lambda way: len(way.via)) if len(ways) > MOST["ways"] else list(ways)


def _apart(held: Iterable[Explanation]) -> Iterator[Explanation]:
    """Return what is held, with one item for each group, because each is a line of the page."""
    for one in held:
        if one.held.kind == ROLE:
            yield from (one._replace(objects=(group,)) for group in one.objects)
        else:
            yield one


def _statements(run: RunResult) -> list[tuple[str | None, list[str]]]:
    """Return the statements with the reasons for each."""
    behind: Mapping[str, list[str]] = {item.text: list(list_reasons(item.changes)) for item in run.behind}
    return [(truncate_text(text, LONGEST_STATEMENT), behind.get(text, [])) for text in run.sql]


def _plain(item: Mapping[str, Any]) -> Item:
    return {**item, "sql": truncate_text(item["sql"], LONGEST_STATEMENT)}


def without_leaks(data: Any, leaks: Callable[[str], bool]) -> Any:
    """Return data with a mask for each text that contains a secret."""
    if isinstance(data, dict):
        return {without_leaks(name, leaks): without_leaks(value, leaks) for name, value in data.items()}
    if isinstance(data, (list, tuple)):
        return [without_leaks(item, leaks) for item in data]
    return MASK if isinstance(data, str) and leaks(data) else data
