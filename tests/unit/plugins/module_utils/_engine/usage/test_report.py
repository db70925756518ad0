# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test the usage of logins, transactions that can hide a query, and the wording of usage."""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime, timedelta, timezone

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.timestamps import EPOCH
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.snapshot import (
    Membership,
    Role,
    Server,
    Snapshot,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.usage.model import (
    Coverage,
    ServerStatistics,
    TrackedStatement,
    UsageEvidence,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.usage.report import UsageReport
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.usage.status import (
    Period,
    Usage,
    format_usage,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.usage.transactions import Transactions

NOW = datetime(2026, 12, 26, tzinfo=timezone.utc)
EARLIER = NOW - timedelta(days=2)

ADMIN, APP, GROUP = 10, 20001, 20002
STATE = Snapshot(
    server=Server(18, "18.6", "shop", 1, "1", in_recovery=False, session_user=ADMIN, current_user=ADMIN, clock=NOW),
    roles={
        ADMIN: Role(ADMIN, "postgres", superuser=True),
        APP: Role(APP, "app", login=True),
        GROUP: Role(GROUP, "team"),
    },
    memberships=(Membership(GROUP, APP, ADMIN, admin=False, inherit=False, set=True),),
    schemas={},
    databases={},
)
EVIDENCE = UsageEvidence(coverage=Coverage(EARLIER), servers=[ServerStatistics()])


@pytest.mark.parametrize(
    ("evidence", "reason"),
    [
        (EVIDENCE, "no_activity"),
        (replace(EVIDENCE, statements=[TrackedStatement("BEGIN", APP, 1)]), "activity"),
        (replace(EVIDENCE, statements=[TrackedStatement("SELECT $1", GROUP, 1)]), "no_activity"),
        (replace(EVIDENCE, statements=[TrackedStatement("SET ROLE team", GROUP, 1)]), "set_role"),
        (replace(EVIDENCE, coverage=Coverage(None, (Period(EPOCH, EARLIER),))), "evicted"),
        (replace(EVIDENCE, has_unqueried_standbys=True), "standby"),
        (UsageEvidence("not installed"), "unavailable"),
    ],
)
def test_whether_a_login_was_seen(evidence: UsageEvidence, reason: str) -> None:
    assert UsageReport(evidence, STATE).describe_login("app").reason == reason


def test_login_may_have_used_a_privilege_after_set_role() -> None:
    statements = [TrackedStatement("SET ROLE team", GROUP, 1), TrackedStatement("DELETE FROM s.t", GROUP, 1)]
    usage = UsageReport(replace(EVIDENCE, statements=statements), STATE).describe(
        APP, "table", "s", ["t", "u"], "DELETE"
    )
    assert (usage["t"].reason, usage["u"].reason) == ("set_role", "no_activity")


def test_role_that_the_plan_creates_has_unknown_usage() -> None:
    report = UsageReport(EVIDENCE, STATE)
    assert report.describe_login("new").reason == "new_role"
    assert report.describe(-1, "table", "s", ["t"], "SELECT")["t"].reason == "new_role"


@pytest.mark.parametrize(
    ("commands", "activities"),
    [
        ("BEGIN|COMMIT|start transaction|END", set()),
        ("BEGIN|COMMIT AND CHAIN|COMMIT", set()),
        ("BEGIN|ROLLBACK", {"read"}),
        ("BEGIN|ROLLBACK TO SAVEPOINT s|COMMIT", {"read"}),
        ("BEGIN|ROLLBACK TO SAVEPOINT s", {"read", "planned"}),
        ("BEGIN|COMMIT AND CHAIN", {"read", "planned"}),
    ],
)
def test_transactions_that_can_hide_a_query(commands: str, activities: set[str]) -> None:
    transactions = Transactions()
    for text in commands.split("|"):
        transactions.add(TrackedStatement(text, APP, 1))
    assert {spot.activity for spot in transactions.find_blind_spots(switched_to=False)} == activities


def test_not_seen_is_described_as_evidence() -> None:
    usage = Usage("no_activity", since=NOW, earlier_periods=(Period(EARLIER, NOW),))
    assert format_usage(usage.to_data()) == (
        "not seen since 2026-12-26 00:00 UTC, nor from 2026-12-24 00:00 UTC to 2026-12-26 00:00 UTC (evidence, not proof)"
    )
