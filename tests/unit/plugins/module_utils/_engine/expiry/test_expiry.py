# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test that expiry changes need approval, count as revokes, and take effect only once recorded."""

from __future__ import annotations

from dataclasses import replace

from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.analysis.guards.limits import (
    check_max_revokes,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.timestamps import from_microseconds
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.expiry.due import find_due
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.changes import Plan
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.options import (
    Guards,
    Options,
    Planning,
    PolicyOptions,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.records import (
    ROLE,
    Expiry,
    Records,
    Subject,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.state_changes import SetExpiry
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.output.outcome import Outcome
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.diff.privileges.bound_entries import (
    Lookups,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.sql.digest import compute_digest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.reconcile.goals import ApplyManifest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.reconcile.inspect.objects import Inspection
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.reconcile.validate.approval import (
    check_approval,
)
from ansible_collections.pg_access.reconcile.tests.support.unit.world import World, declared, rule

APP = Subject(ROLE, "app")


def plan_expiry_of_existing_grant(mode: str) -> Plan:
    world = World()
    world.schema("s", "postgres", ("app", "USAGE", "postgres"))
    world.table("s", "t", "postgres", ("app", "SELECT", "postgres"))
    manifest = {"roles": declared("app"), "grants": [rule("app", "SELECT", "table", "s", "t", until="2999-01-01")]}
    decision = world.outcome(manifest, mode=mode)
    inspection = Inspection(world.state, decision.desired, world.scope(decision.desired), Lookups())
    return ApplyManifest(decision.desired, 0).plan_state(decision, inspection, Planning(PolicyOptions(mode)))


def test_an_expiry_on_existing_access_counts_as_a_revoke() -> None:
    plan = plan_expiry_of_existing_grant("authoritative")
    assert plan.state_changes and not plan.changes
    assert [problem.code for problem in check_max_revokes(plan, 0)] == ["plan_too_large"]
    assert not check_max_revokes(plan, 1)


def test_additive_mode_adds_no_expiry_to_existing_access() -> None:
    plan = plan_expiry_of_existing_grant("additive")
    assert not plan.state_changes
    assert [item.reason for item in plan.skipped] == ["mode"]


def test_only_the_approved_expiry_is_accepted() -> None:
    state = World().state
    planned = SetExpiry(APP, until=from_microseconds(2_000_000), before=from_microseconds(1_000_000))
    approval = {"digest": compute_digest(state.server, PolicyOptions(), [], state_changes=[planned])}

    def check(change: SetExpiry, *approved: dict[str, str]) -> list[str]:
        run = Outcome(state, Plan(state_changes=(change,)))
        return [problem.code for problem in check_approval(run, Options(guards=Guards(approved)))]

    assert check(planned, approval) == []
    assert check(planned) == ["not_approved"]
    for other in (
        replace(planned, until=from_microseconds(3_000_000)),
        replace(planned, until=None),
        replace(planned, subject=Subject(ROLE, "other")),
    ):
        assert check(other, approval) == ["not_approved"]


def test_an_expiry_is_due_once_and_only_after_its_grant_has_committed() -> None:
    due = Expiry("id", APP, until=from_microseconds(10))
    others = (replace(due, until=from_microseconds(11)), replace(due, revoked=True), replace(due, in_flight=True))
    assert find_due(Records(expiries=(due, *others)), from_microseconds(10)) == [due]
