# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Sum up a plan for people: who loses and gains access, and what overrides keep."""

from __future__ import annotations

from typing import Any, Collection, Dict, Iterator, List, Mapping, Sequence

from ..common.problems import join_names, visible

#: More lines of one kind are only counted.
_MOST_LOSSES, _MOST_LINES = 15, 5

#: A line has no more names than this.
_MOST_NAMES = 5


def summarize(result: Mapping[str, Any], address: str, *, lends: bool = False) -> List[str]:
    """Return the lines about one database: losses first. A database with nothing to do has one line.

    ``address``: host or socket, and port. ``lends``: the loan in the result is what the run changes.
    """
    host = "localhost" if address.startswith("/") else address.replace(":5432", "")
    server, number = result["server"], len(result["sql"])
    done = _count(number, "statement") + (" to run" if result["check_mode"] else " run") if number else "nothing to do"
    if result["changed"] and not number:
        done = _count(len(result["state_changes"]), "state change")
        done += " to record" if result["check_mode"] else " recorded"
    lines = [f"{server['database']} on {host} as {server['executor']}: {done}"]
    lines += [f"  {line}" for line in describe_changes(result)]
    kept: Dict[str, int] = result["counts"]["suppressed_revokes"]
    if kept:
        ranked = sorted(kept.items(), key=lambda item: (-item[1], item[0]))
        names = [f"{role} keeps {_count(count, 'undeclared privilege')}" for role, count in ranked]
        lines.append(f"  = {join_names(names, most=_MOST_NAMES)}{_count_unused(result)}")
    for loan in () if lends else result["lent"]:
        reason = f" ({loan['reason']})" if loan["reason"] else ""
        lines.append(f"  = {loan['to']} has borrowed {loan['group']} until {loan['until']}{reason}")
    if result["left_alone"]:
        reasons = ", ".join(sorted({change["reason"] for change in result["left_alone"]}))
        lines.append(f"  = {_count(len(result['left_alone']), 'other difference')} left alone ({reasons})")
    if result["ended"]:
        lines.append(f"  = ended, can be removed: {join_names(result['ended'], most=_MOST_NAMES)}")
    if result["changed"]:
        lines.append(f"  plan {result['plan_digest']}")
    return list(map(visible, lines))


def _count_unused(result: Mapping[str, Any]) -> str:
    """Return how many of the kept privileges were not seen in use, and since when."""
    unused = [line for line in result["suppressed_revokes"] if line["usage"].startswith("not_seen")]
    if not unused or result.get("truncated"):
        return ""
    number = sum(
        len(line["privileges"]) * _width(line["object"]["name"]) * _width(line.get("columns", "")) for line in unused
    )
    return f": {number} {unused[0]['usage'].replace('not_seen', 'not seen')}"


def _width(names: Any) -> int:
    return len(names) if isinstance(names, list) else 1


def _mark(change: Mapping[str, Any]) -> str:
    """Return the text of an access change with its sign. ``!`` means that an undeclared role loses access."""
    return f"{'+' if not change['lost'] else '!' if change['undeclared'] else '-'} {change['text']}"


def describe_changes(result: Mapping[str, Any]) -> List[str]:
    """Return the lines about what changes: each begins with a sign, or counts further ones."""
    # A statement can change nothing that a role can really do, such as a REVOKE in a schema without USAGE.
    lines = [*_list_changes(result)] or _limit([f"* {text}" for text in result["sql"]], _MOST_LINES, "statements")
    return [*lines, *(f"* {change['text']}" for change in result["state_changes"])]


def _list_changes(result: Mapping[str, Any]) -> Iterator[str]:
    roles = result["altered_roles"]
    known = {item["role"] for item in roles if item["created"] or item["dropped"]}
    changes = [change for change in result["access_changes"] if not _is_login_of(change, known)]
    lost = [_mark(change) for change in changes if change["lost"]]
    yield from _limit(sorted(lost, key=lambda text: text[0] != "!"), _MOST_LOSSES, "losses")
    new = {item["role"] for item in roles if item["created"]}
    logins = {
        role for change in result["access_changes"] if change["privileges"] == ["LOGIN"] for role in change["roles"]
    }
    for title, names in (
        ("- dropped", [item["role"] for item in roles if item["dropped"]]),
        ("- password removed", [item["role"] for item in roles if item["password"] == "removed"]),
        ("+ new schema", result["new_schemas"]),
        ("+ new login", sorted(new & logins)),
        ("+ new role", sorted(new - logins)),
        ("* new password", [item["role"] for item in roles if item["password"] == "set"]),
    ):
        if names:
            yield f"{title}: {join_names(names, most=_MOST_NAMES)}"
    yield from _limit([f"- {text}" for text in result["other_losses"]], _MOST_LOSSES, "losses")
    yield from _limit([_mark(change) for change in changes if not change["lost"]], _MOST_LINES, "gains")
    altered = [item for item in roles if item["altered"]]
    lines = [f"* {item['role']}: {join_names(item['altered'], most=_MOST_NAMES)}" for item in altered]
    yield from _limit(lines, _MOST_LINES, "altered roles")


def _is_login_of(change: Mapping[str, Any], roles: Collection[str]) -> bool:
    """Return whether roles that another line names can only log in, or no longer log in."""
    return change["privileges"] == ["LOGIN"] and set(change["roles"]) <= set(roles)


def _limit(lines: Sequence[str], most: int, noun: str) -> List[str]:
    rest = len(lines) - most
    return [*lines[:most], *([f"and {rest} more {noun}"] if rest > 0 else [])]


def _count(number: int, noun: str) -> str:
    return f"{number} {noun}{'' if number == 1 else 's'}"
