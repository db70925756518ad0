# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check what docs/messages.md promises for every result."""

from __future__ import annotations

import functools
import re

from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.error_codes import ERROR_CODES

from tests.support import plan_coverage
from tests.support.harness.results import Result, list_kept
from tests.support.paths import CHECKOUT

REASONS = frozenset(
    {
        "mode", "external", "audit_role", "extension", "unmanaged_membership", "unmanaged_default", "predefined",
        "provider", "shared_object", "dangling_grantee", "automatic_membership", "unknown_kind", "unmanaged_password",
        "self_protection", "unmanaged_privilege",
    }
)  # fmt: skip


SUMMARY = {
    "roles": {"created", "altered", "dropped"},
    "passwords": {"set"},
    "memberships": {"added", "altered", "removed"},
    "schemas": {"created", "owner_changed"},
    "grants": {"granted", "revoked"},
    "default_privileges": {"granted", "revoked"},
}


@functools.cache
def _warning_patterns() -> list[re.Pattern[str]]:
    """Return patterns for the warnings in docs/messages.md, where words in capitals stand for names and numbers."""
    page = (CHECKOUT / "docs" / "messages.md").read_text(encoding="utf-8")
    section = page.partition("## Warnings")[2].partition("\n## ")[0]
    texts = [text for row in re.findall(r"^\| (`.*?) \|", section, re.M) for text in re.findall(r"`([^`]+)`", row)]
    patterns = [re.compile(r"\d+ more ")]
    for text in texts:
        escaped = re.escape(text).replace(r"\.\.\.", ".*")
        pattern = re.sub(r"\b[A-Z]{4,}\b(?<!LOGIN)(?<!INHERIT)(?<!COMMIT)|\bN\b", ".+", escaped)
        patterns.append(re.compile(pattern, re.S))
    return patterns


def is_documented_warning(text: str) -> bool:
    return any(pattern.match(text) for pattern in _warning_patterns())


def check_shape(result: Result, *, check: bool, diff: bool) -> None:
    """Check what docs/messages.md promises for every result, whatever the test is about."""
    for text in result.warnings:
        # Warnings begin with where the run is. A database name can contain anything.
        starts = [match.end() for match in re.finditer(r"@.+?:\d+: ", text)]
        assert not starts or any(is_documented_warning(text[start:]) for start in starts), text
    if result.failed:
        assert result.get("msg"), result
        assert result.error_code in ERROR_CODES, result
        assert result.sql == [] or result.error_code == "partially_applied", result
        assert not result.changed or result.error_code == "partially_applied", result
        assert isinstance(result.problems, list), result
        for problem in result.problems:
            assert problem.get("message"), result
            assert set(problem) <= {"path", "file", "line", "role", "object", "message", "hint"}, result
        return
    if "databases" in result:
        for each in result["databases"].values():
            check_shape(Result(each), check=check, diff=False)
        return
    for key in ("changed", "sql", "suppressed_revokes", "suppressed_revoke_count", "skipped_changes", "summary", "counts",
                "plan_digest", "server", "timings"):  # fmt: skip
        assert key in result, f"{key} is missing"
    assert isinstance(result.changed, bool)
    assert result.changed == bool(result.sql or result.state_changes), "changed says one thing, sql the other"
    assert all(isinstance(statement, str) and statement.strip() for statement in result.sql)
    assert re.fullmatch(r"sha256:[0-9a-f]{64}", result.plan_digest)
    for section, keys in SUMMARY.items():
        assert set(result.counts[section]) == keys, section
        assert all(
            isinstance(value, int) and not isinstance(value, bool) for value in result.counts[section].values()
        ), result.counts
    assert "managed" in result.counts
    if not result.get("truncated"):
        plan_coverage.check_statements_are_listed(result)
    assert set(result.server) >= {"version", "database", "system_identifier", "in_recovery", "executor"}
    for change in result.skipped_changes:
        assert change.get("reason") in REASONS, change
        assert set(change) >= {"change", "role", "object", "privileges", "sql", "reason"}, change
    # A privilege that several roles granted is counted for each of them.
    assert result.suppressed_revoke_count >= len(list_kept(result)) or result.get("truncated")
    assert bool(result.suppressed_revoke_count) == bool(result.suppressed_revokes)
    assert sum(result.counts["suppressed_revokes"].values()) == result.suppressed_revoke_count
    for access in result.get("explain", ()):
        assert access["plan"] in ("unchanged", "gained", "lost"), access
        assert result.changed or access["plan"] == "unchanged", access
        assert (
            access["count"] == len(access["objects"]) or access["object"]["name"] == "*" or result.get("truncated")
        ), access
        assert access["set_role"] is None or access["set_role"] in access["via"], access
    counted = sum(sum(result.counts[section].values()) for section in SUMMARY)
    assert bool(counted) == bool(result.sql), f"the summary counts {counted} changes"
    if diff:
        assert isinstance(result.get("diff"), list)
    else:
        assert not result.get("diff")
    facts = (result.get("ansible_facts") or {}).get("pg_role_reconcile")
    if facts is not None:
        assert facts == {name: result[name] for name in facts}


def check_prediction(predicted: Result, result: Result) -> None:
    """Check that a check run foresaw a failure. Missing rights are only a warning there, because others may apply."""
    if result.error_code == "insufficient_privilege" and not predicted.failed:
        assert "an apply would fail here" in " ".join(predicted.warnings), predicted
    else:
        assert predicted.failed and predicted.problems, predicted
        assert all(problem in result.problems for problem in predicted.problems), predicted
