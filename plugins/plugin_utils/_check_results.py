# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Turn results of ``pg_role_reconcile`` in check mode into a verdict and a comment for a pull request."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any

from ..module_utils._engine.common.escaping import escape_commands, escape_invisible
from ..module_utils._engine.common.finding_codes import CODES
from ..module_utils._engine.common.findings import Finding
from ..module_utils._engine.output.rows import shorten
from ._controller.plans import DIGEST

#: GitHub accepts 65,536 characters. These limits are in bytes, and leave room for the headings.
_COMMENT_SIZE = 64_000
_SECTION_SIZE = 10_000
_LONGEST_LINE = 1_000

_FAILING_CODES = [code for code, consequence in CODES.items() if consequence.fails_pull_request]
_GUARD_CODE = "apply_would_stop"


def describe_failed_check(result: Mapping[str, Any], drift: bool = False) -> str:
    """Return why a check fails, or an empty string if it passes.

    The task has already printed its plan and its warnings, so this repeats neither.

    Args:
        result: The task's result.
        drift: Whether every difference from the manifest fails the check.
    """
    if _has_failed(result):
        return "\n".join(_list_problems(result))
    found = {CODES[item["code"]] for item in result["findings"]}
    failing = [each for each in CODES.values() if each in found and each.fails_drift]
    if not drift:
        failing = [each for each in failing if each.fails_pull_request]
    reasons = [each.reason for each in failing]
    if drift and result["has_drift"]:
        reasons.append("drift found")
    lines = [f"{'; '.join(reasons)} (see the output above)"] if reasons else []
    lines += [f"Hint: {each.resolution}" for each in failing]
    if drift and result["has_drift"]:
        lines.append("Hint: To keep a difference, declare it in the manifest. To reverse it, plan and apply.")
    # Otherwise, deleting the key would narrow the check unnoticed.
    if drift and result.get("complete", False) is None:
        lines += [
            "the manifest does not state whether it describes the whole cluster",
            "Hint: Add complete: true to a native manifest, or complete: false if others manage part of the cluster.",
        ]
    return "\n".join(lines)


def _has_failed(result: Mapping[str, Any]) -> bool:
    # The playbooks use failed_when, which overwrites "failed".
    return "error_code" in result or "summary" not in result


def _list_problems(result: Mapping[str, Any]) -> list[str]:
    """Return the lines of the task's error or, if it has a plan, the findings that fail a pull request."""
    if _has_failed(result):
        return list(map(escape_invisible, str(result.get("msg", "there is no plan")).splitlines()))
    return _list_warnings(result, _FAILING_CODES)


def _list_warnings(result: Mapping[str, Any], codes: Collection[str]) -> list[str]:
    return [_format_finding(item) for item in result.get("findings", ()) if item["code"] in codes]


def _format_finding(item: Mapping[str, Any]) -> str:
    """Return an item of ``findings`` on one line, as a warning shows it."""
    text = Finding(item["path"], message=item["message"], hint=item["hint"]).text
    return f"{item['address']}: {text}" if item["address"] else text


def format_comment(results: Mapping[str, Mapping[str, Any]]) -> str:
    """Return a Markdown comment for the results of all inventory hosts. It says so wherever it is incomplete."""
    problems = []
    guards = []
    warnings = []
    plans = []
    scopes = []
    sql = []
    for host, result in results.items():
        label = f"[{host}] " if len(results) > 1 else ""
        problems += [label + problem for problem in _list_problems(result)]
        guards += [label + guard for guard in _list_warnings(result, [_GUARD_CODE])]
        for item in result.get("findings", ()):
            if item["severity"] == "warning" and item["code"] not in (*_FAILING_CODES, _GUARD_CODE):
                warnings.append(label + _format_finding(item))
        if "suggested_sql" in result:
            sql += [f"-- {label}Suggested SQL", *result["suggested_sql"].split("\n")]
        if "summary" in result:
            plans.append(result)
            scopes.append(label + result["scope"])

    top = "### Database access\n" + _format_section("The check failed", problems, _SECTION_SIZE)
    bottom = _format_section("Warnings", warnings, _SECTION_SIZE) + _format_section("Scope", scopes, _SECTION_SIZE // 2)
    if _measure(_indent(sql)) > _SECTION_SIZE:
        sql = ["-- It is too long for a comment. Take it from the end of the job's log."]
    last = _format_section("Suggested SQL", sql, _SECTION_SIZE)
    summaries = [line for plan in plans for line in plan["summary"]]
    # A single plan that fits already begins with its guards and its dangerous changes, and ends with the -e option.
    if len(plans) > 1 or _measure([top, *_indent(summaries), bottom, last]) > _COMMENT_SIZE:
        top += _format_section("An apply would stop at a guard", guards, _SECTION_SIZE)
        top += _format_section("Needs attention", _list_attention(plans), _SECTION_SIZE)
        digests = [plan["plan_digest"] for plan in plans if plan["stopped_by_guard"] and plan["plan_digest"]]
        if digests:
            option = f"-e pg_access_approve={','.join(filter(DIGEST.fullmatch, digests))}"
            bottom += _format_section("To apply despite the guards, add", [option], _SECTION_SIZE)
    return top + _format_section("Plan", summaries, _COMMENT_SIZE - _measure([top, bottom, last])) + bottom + last


def _list_attention(plans: Iterable[Mapping[str, Any]]) -> list[str]:
    lines = []
    for plan in plans:
        if plan["needs_attention"]:
            lines += [plan["summary"][0], *(f"  ! {text}" for text in plan["needs_attention"])]
    return lines


def _format_section(title: str, lines: Sequence[str], size: int) -> str:
    if not lines:
        return ""
    shown = _indent(lines)
    if _measure(shown) > size:
        title += " (INCOMPLETE: see the job's log)"
        shown = []
        for line in _indent(shorten(line, _LONGEST_LINE) for line in lines):
            size -= _measure([line])
            if size < 0:
                break
            shown.append(line)
    return f"\n**{title}**\n\n{''.join(shown)}"


def _indent(lines: Iterable[str]) -> list[str]:
    """Return an indented code block. It has no closing fence, so no name can break out of it."""
    return [f"    {escape_commands(escape_invisible(line))}\n" for line in lines]


def _measure(texts: Iterable[str]) -> int:
    return sum(len(text.encode()) for text in texts)
