# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test each guard, refusal, attention rule and kind of drift by the routes in tests/data/safety_rules.yml."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._check_results import describe_failed_check

from tests.support.harness import Database, Result
from tests.support.safety_rules import Case, Scene, read_cases

CASES = list(read_cases())
VERSIONS = {"all": [], "from 16": [pytest.mark.versions(min=16)], "before 16": [pytest.mark.versions(max=15)]}


def list_reports(case: Case, result: Result) -> list[dict[str, Any]]:
    """Return the findings or items that the case's rule can produce, and check that the result agrees with them."""
    if case.section == "refusals":
        assert result.error_code in (case.code, None), result.text
        return result.problems
    assert not result.failed, result.text
    assert not result.find_findings("database_unplanned"), result.summary
    if case.section == "drift":
        notes = result.find_findings("access_undeclared") + result.find_findings("roles_undeclared")
        assert not result.changed, result.summary
        assert bool(describe_failed_check(result, drift=True)) == bool(notes), result.summary
        return notes
    assert result.changed or result.skipped_changes, "the case tests nothing"
    if case.section == "guards":
        guards = result.find_findings("unsafe_plan") + result.find_findings("plan_too_large")
        if case.request is None:
            assert result.stopped_by_guard == any(guard["path"] != "max_revokes" for guard in guards), result.summary
        return guards
    parts = [result["cluster"], *result["databases"].values()] if "cluster" in result else [result]
    items = [item for part in parts for item in part["access_changes"]]
    if case.section == "removals":
        return [item for item in items if item["lost"] or item["action"] in ("alter", "revoke")]
    dangerous = [item for item in items if item["dangerous"] and item["action"] == case.action]
    assert result.needs_attention or not dangerous, result.summary
    return dangerous


def check_plan(case: Case, result: Result) -> None:
    reports = list_reports(case, result)
    shown = "\n".join(item.get("message") or item["text"] for item in reports)
    if case.names is None:
        assert not reports, shown
        return
    assert reports, "\n".join(result.summary)
    # The admin login is a member of many roles.
    names = {name for item in reports for name in item["roles"]} - ({"adm"} - set(case.names))
    assert names == set(case.names), shown
    assert case.says in shown


def check_case(db: Database, case: Case) -> None:
    scene = Scene(db, case, case.admins[0])
    for task in case.tasks:
        check_plan(case, scene.run(task, check=True))


def each_case(versions: str) -> pytest.MarkDecorator:
    cases = [pytest.param(case, id=case.id) for case in CASES if case.versions == versions]
    return pytest.mark.parametrize("case", cases)


@pytest.mark.always
@each_case("all")
def test_rule(db: Database, case: Case) -> None:
    check_case(db, case)


@pytest.mark.always
@pytest.mark.versions(min=16)
@each_case("from 16")
def test_rule_from_16(db: Database, case: Case) -> None:
    check_case(db, case)


@pytest.mark.always
@pytest.mark.versions(max=15)
@each_case("before 16")
def test_rule_before_16(db: Database, case: Case) -> None:
    check_case(db, case)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("case", "admin"),
    [
        pytest.param(case, admin, id=f"{case.id}-{admin}", marks=VERSIONS[case.versions])
        for case in CASES
        if case.section in ("guards", "refusals")
        for admin in case.admins
    ],
)
def test_apply_stops_as_planned(db: Database, case: Case, admin: str) -> None:
    scene = Scene(db, case, admin)
    # A superuser typically manages one database, and the starter has a CREATEROLE login and ``databases``.
    task = case.tasks[0 if admin == "superuser" else -1]
    planned = scene.run(task, check=True)
    check_plan(case, planned)
    before = db.snapshot()
    result = scene.run(task)
    if not any(item["severity"] == "error" for item in planned.findings):
        assert not result.failed, result.text
        return
    assert result.error_code in {item["code"] for item in planned.findings}, result
    assert db.snapshot() == before
    if not planned.failed and case.request is None:
        approved = scene.run(task, approve=planned.plan_digest)
        assert approved.changed == ("max_revokes" not in case.options), approved.text
