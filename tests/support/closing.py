# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Helpers for tests of closed access, which try the access with real logins."""

from __future__ import annotations

import re
from typing import Any

import psycopg
import yaml
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._check_results import describe_failed_check

from tests.support.harness import Database, Result


def can(db: Database, login: str, *statements: str) -> bool:
    """Return whether a login may run the statements, which are rolled back."""
    with db.connect(login) as session, session.transaction(force_rollback=True):
        try:
            for statement in statements:
                session.execute(statement)
        except psycopg.errors.InsufficientPrivilege:
            return False
    return True


def as_owner(db: Database, *statements: str) -> None:
    """Run statements as the owner of the shop."""
    db.sql("SET ROLE owner", *statements, "RESET ROLE")


def secure(db: Database, *statements: str) -> None:
    """Let each role use only the rows of s.t that have its name, and run further statements as the owner."""
    policy = "ALTER TABLE s.t ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON s.t USING (note = current_user)"
    as_owner(db, policy, *statements)


def is_green(db: Database, manifest: dict[str, Any], admin: dict[str, Any], *, drift: bool = True) -> bool:
    """Return whether the drift check passes or, without ``drift``, the pull request check."""
    return not describe_failed_check(db.reconcile(manifest, check=True, **admin), drift=drift)


def find_guards(db: Database, manifest: dict[str, Any], admin: dict[str, Any]) -> list[dict[str, Any]]:
    """Check that an apply stops at a guard and changes nothing, as check mode predicts, and return the guards."""
    before = db.snapshot()
    assert db.reconcile(manifest, check=True, **admin).stopped_by_guard
    result = db.reconcile(manifest, **admin)
    assert result.error_code == "unsafe_plan", result
    assert db.snapshot() == before
    return result.find_findings("unsafe_plan")


def list_offered(findings: list[dict[str, Any]], position: int = 0) -> list[dict[str, Any]]:
    """Return the first entry that the hint of each finding offers, or that at another position."""
    offers = [re.findall(r"add to [^{}]*: (\{.*?\})(?:\. To |$)", finding["hint"] or "") for finding in findings]
    return [yaml.safe_load(entries[position]) for entries in offers if entries]


def add_entries(manifest: dict[str, Any], entries: list[dict[str, Any]]) -> dict[str, Any]:
    """Return a manifest with further entries under grants."""
    return {**manifest, "grants": [*manifest["grants"], *entries]}


def list_guarded(db: Database, manifest: dict[str, Any], admin: dict[str, Any]) -> list[str]:
    """Apply a manifest despite any guard, and return the objects that the guard and then the drift check name.

    The entries in the hints must lift the guard, and make the drift check pass.
    """
    result = db.reconcile(manifest, **admin)
    guards = result.find_findings("unsafe_plan")
    guarded = sorted({name for finding in guards for name in finding["objects"]})
    assert result.failed == bool(guarded), result
    if guards:
        accepted = db.reconcile({**manifest, "grants": manifest["grants"] + list_offered(guards)}, check=True, **admin)
        assert not (accepted.failed or accepted.stopped_by_guard), accepted
    db.converge(manifest, approve=True, **admin)
    warnings = db.changes_nothing(manifest, **admin).find_findings("restriction_bypassed")
    assert sorted({name for each in warnings for name in each["objects"]}) == guarded
    assert (is_green(db, manifest, admin), is_green(db, manifest, admin, drift=False)) == (not guarded, True)
    if warnings:
        assert is_green(db, {**manifest, "grants": manifest["grants"] + list_offered(warnings)}, admin)
    return guarded


def find_open(db: Database, manifest: Any, admin: dict[str, Any]) -> list[dict[str, Any]]:
    """Check that an apply fails after its commit, as do both checks, and return what they report as open."""
    plan = db.reconcile(manifest, check=True, **admin)
    assert not plan.failed, plan
    assert any("an apply commits the rest and then fails" in line for line in plan.needs_attention), plan.summary
    applied = db.reconcile(manifest, approve=plan.plan_digest, **admin)
    assert applied.error_code == ("partially_applied" if plan.changed else "access_open"), applied
    again: Result = db.reconcile(manifest, check=True, **admin)
    assert not again.changed
    assert "a restriction in the manifest is not in effect" in describe_failed_check(again)
    assert "a restriction in the manifest is not in effect" in describe_failed_check(again, drift=True)
    return again.find_findings("access_open")


def apply_despite_public(db: Database, manifest: Any) -> Result:
    """Apply the whole plan of a manifest that fails only for absent privileges that PUBLIC has."""
    assert all(
        "through PUBLIC" in finding["message"]
        for finding in db.reconcile(manifest, check=True).find_findings("access_open")
    )
    result = db.reconcile(manifest)
    assert {problem["code"] for problem in result.problems} == {"access_open"}, result
    assert not db.reconcile(manifest, check=True).changed
    return result
