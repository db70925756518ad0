# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check what docs/reference/messages.md promises for every result."""

from __future__ import annotations

import functools
import re

from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.error_codes import ERROR_CODES

from tests.support import plan_coverage
from tests.support.harness.results import Result, list_kept
from tests.support.paths import CHECKOUT

#: The documented values of ``skipped_changes[].reason``.
REASONS = frozenset(
    {
        "mode", "external", "audit_role", "extension", "unmanaged_membership", "unmanaged_default", "predefined",
        "provider", "shared_object", "dangling_grantee", "automatic_membership", "unknown_kind", "unmanaged_password",
        "self_protection", "unmanaged_privilege", "object_missing", "database_setting", "other_owner", "additive_owner", "global_default", "ignored_owner",
        "privileged_owner", "secret_setting", "new_partition", "public_has_it", "directory",
    }
)  # fmt: skip


#: The sections of ``counts`` that count changes, with their keys.
_COUNTS = {
    "roles": {"created", "altered", "dropped"},
    "passwords": {"set"},
    "memberships": {"added", "altered", "removed"},
    "databases": {"created"},
    "schemas": {"created", "owner_changed"},
    "objects": {"owner_changed"},
    "grants": {"granted", "revoked"},
    "default_privileges": {"granted", "revoked"},
}


_REQUIRED_KEYS = (
    "changed", "sql", "suppressed_revokes", "suppressed_revoke_count", "skipped_changes", "summary", "counts",
    "plan_digest", "server",
)  # fmt: skip


def check_shape(result: Result, *, check: bool, diff: bool) -> None:
    """Assert the invariants of a result of pg_role_reconcile, whatever the test is about.

    Args:
        result: A success or a failure, for one database or several.
        check: Whether the task ran in check mode.
        diff: Whether the task ran in diff mode.
    """
    _check_codes(result)
    if result.failed:
        _check_failure(result)
    elif "databases" in result:
        _check_totals(result)
        for part in (result.get("cluster", {}), *result["databases"].values()):
            if "summary" in part:
                check_shape(Result(part), check=check, diff=False)
    elif result["missing_databases"]:
        _check_missing_database(result, check=check)
    else:
        _check_plan(result)
        _check_header(result)
        _check_counts(result)
        _check_skipped_changes(result)
        _check_optional_output(result, diff=diff)


def check_common_shape(result: Result) -> None:
    """Assert the invariants of a result of pg_access_info or pg_temporary_access."""
    _check_codes(result)
    if result.failed:
        _check_failure(result)
        return
    assert result.summary, result
    assert result.server["database"], result
    has_changes = bool(result.sql or result.get("state_changes") or result.get("missing_databases"))
    has_changes |= any(item["action"] == "terminate" for item in result.get("access_changes", ()))
    assert result["changed"] == has_changes, "changed contradicts the plan"
    _check_privileges(result)
    if "sql" in result:
        plan_coverage.check_statements_are_listed(result)
        _check_header(result)


@functools.cache
def _read_codes() -> set[str]:
    page = (CHECKOUT / "docs" / "reference/messages.md").read_text(encoding="utf-8")
    return set(re.findall(r"^\| `(\w+)` \|", page.partition("## Return values")[0], re.M))


def _check_codes(result: Result) -> None:
    assert {item["code"] for item in result.findings} <= _read_codes(), result.findings


def _check_failure(result: Result) -> None:
    assert result.get("msg"), result
    assert result.error_code in ERROR_CODES, result
    if result.error_code != "partially_applied" and "\nNote: Before this error, " not in result.msg:
        assert result.sql == [], result
        assert not result.changed, result
    assert isinstance(result.problems, list), result
    for problem in result.problems:
        assert problem.get("message"), result
        assert problem["code"] in ERROR_CODES, result


def _check_missing_database(result: Result, *, check: bool) -> None:
    assert check, "an apply succeeded without its database"
    assert (result.changed, result.sql, result.plan_digest) == (True, [], ""), result
    assert result.keys() >= set(_REQUIRED_KEYS), result


def _check_plan(result: Result) -> None:
    for key in _REQUIRED_KEYS:
        assert key in result, f"{key} is missing"
    assert isinstance(result.changed, bool)
    terminates = any(item["action"] == "terminate" for item in result.access_changes)
    assert result.changed == bool(result.sql or result.state_changes or terminates), "changed contradicts the plan"
    for statement in result.sql:
        assert isinstance(statement, str) and statement.strip()
    assert re.fullmatch(r"sha256:[0-9a-f]{64}", result.plan_digest)
    assert set(result.server) >= {"version", "database", "system_identifier", "in_recovery", "executor"}
    if not result.get("truncated"):
        plan_coverage.check_statements_are_listed(result)


def _check_totals(result: Result) -> None:
    parts = [part for part in (result.get("cluster"), *result["databases"].values()) if part]
    assert result.changed == any(part["changed"] for part in parts), "changed contradicts the parts"
    # Without a cluster part, the summary consists of those of the databases, each with its own header.
    if "cluster" in result:
        _check_header(result)


def _check_header(result: Result) -> None:
    """Many readers stop at the first line, so it must agree with ``changed`` and count all statements."""
    header = result.summary[0]
    announces_changes = header.startswith(("Plan for ", "Applied to ")) or bool(result.get("missing_databases"))
    assert announces_changes == result.changed, f"changed contradicts the header: {header}"
    assert not (result.changed and header.endswith(": no changes")), f"changed contradicts the header: {header}"
    if not result.get("truncated"):
        counted = re.search(r": (\d+) statements?( to run)?$", header)
        assert (int(counted[1]) if counted else 0) == len(result.sql), f"sql contradicts {header}"


def _check_counts(result: Result) -> None:
    assert "managed" in result.counts
    total = 0
    for section, keys in _COUNTS.items():
        assert set(result.counts[section]) == keys, section
        for count in result.counts[section].values():
            assert isinstance(count, int) and not isinstance(count, bool), result.counts
            total += count
    assert bool(total) == bool(result.sql), f"counts reports {total} changes"


def _check_skipped_changes(result: Result) -> None:
    for change in result.skipped_changes:
        assert change.get("reason") in REASONS, change
        assert set(change) >= {"change", "role", "object", "privileges", "sql", "reason"}, change
    if not result.get("truncated"):
        # A privilege with several grantors is counted once for each of them.
        assert result.suppressed_revoke_count >= len(list_kept(result))
    assert bool(result.suppressed_revoke_count) == bool(result.suppressed_revokes)
    assert sum(result.counts["suppressed_revokes"].values()) == result.suppressed_revoke_count


def _check_privileges(result: Result) -> None:
    for access in result.get("privileges", ()):
        if access["object"].get("name") != "*" and not result.get("truncated"):
            assert access["count"] == len(access["objects"]), access
        if access["set_role"] is not None:
            assert access["set_role"] in access["via"], access


def _check_optional_output(result: Result, *, diff: bool) -> None:
    if diff:
        assert isinstance(result.get("diff"), list)
    else:
        assert not result.get("diff")
    facts = result.get("ansible_facts") or {}
    for name, value in facts.get("pg_role_reconcile", {}).items():
        assert value == result[name], name


def check_prediction(predicted: Result, result: Result) -> None:
    """Assert that check mode predicted the failure of an apply.

    Missing privileges are only a warning in check mode, because another login may apply the plan. So are leftovers.
    """
    if "summary" in result and result.find_findings("leftover"):
        assert (result.sql, result.find_findings("leftover")) == (predicted.sql, predicted.find_findings("leftover"))
    elif result.error_code == "insufficient_privilege" and not predicted.failed:
        assert "an apply would fail here" in " ".join(predicted.warnings), predicted
    else:
        assert predicted.failed and predicted.problems, predicted
        assert all(problem in result.problems for problem in predicted.problems), predicted
