# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Sample reports: simulated servers and manifests, passed through the planner without a connection."""

from __future__ import annotations

from typing import Any, Callable

from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.access.planned import PlannedAccess
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.analysis.guards.access_loss import (
    AccessLossGuard,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.analysis.impact.impact import assess_impact
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.address import Address
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.privileges import PUBLIC_OID
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.explain.overview import build_overview
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.initial_privileges import (
    InitialPrivilege,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.options import PolicyOptions
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.output.layout import render
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.output.outcome import Outcome
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.output.plan_lines import collect_lines
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.diff.privileges.bound_entries import (
    Lookups,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.sql.order import compose_statements
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.sql.privileges import count_inventory
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.report.build import build_report
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.tasks.protocol import ReportData
from ansible_collections.pg_access.reconcile.tests.support.unit.world import World, declared, rule

#: Hostile names: markup, quotes, a direction override, symbols, and the maximum length.
MARKUP = "<script>alert(1)</script>"
QUOTES = "\"'`&amp;--><!--"
TURNING = "\u202egnp.exe"
HEBREW = "\u05e7\u05d1\u05d5\u05e6\u05d4"
EMOJI = "\U0001f468\u200d\U0001f4bb ops"
LONGEST = "w" * 63
HOSTILE = (
    MARKUP,
    QUOTES,
    TURNING,
    HEBREW,
    EMOJI,
    LONGEST,
    "{{ 7 * 7 }}",
    "two\nlines",
    "</title></style>",
    "</script><!--",
    "__proto__",
)


def report_of(
    world: World,
    raw: dict[str, Any],
    *,
    database: str = "",
    leaks: Callable[[str], bool] = lambda _text: False,
) -> dict[str, Any]:
    """Return the result of ``build_report`` for a server and a manifest, in check mode."""
    policy = world.policy(raw)
    chosen = PolicyOptions()
    state = world.state
    outcome = world.outcome(raw)
    assert not outcome.problems, [problem.text for problem in outcome.problems]
    composed = compose_statements(outcome.plan.changes, count_inventory(state), state.server.version, session_role=None)
    access = PlannedAccess(state, outcome.plan.changes)
    losses = AccessLossGuard(access, outcome.plan, policy, {}, {})
    run = Outcome(
        state,
        outcome.plan,
        tuple(statement.text for statement in composed),
        findings=outcome.plan.findings,
        impact=assess_impact(
            outcome.plan.changes, (access.before, access.after), access.changes, losses.get_marks(), {}, {}
        ),
        statements=tuple(composed),
    )
    name = database or state.server.database
    rows = render(collect_lines([run]), [run], applied=False).rows
    initial = {
        InitialPrivilege("pg_namespace", schema.oid, None, PUBLIC_OID, "USAGE")
        for schema in state.schemas.values()
        if schema.name in ("pg_catalog", "information_schema")
    }
    content = build_report(
        run,
        policy,
        build_overview(state, access, outcome, Lookups(), initial),
        mode=chosen.mode,
        check_mode=True,
        address=Address(name, "db.example.com", 5432),
        leaks=leaks,
        summary_rows=rows,
    )
    report: dict[str, Any] = ReportData.pack(name, "", content).unpack()
    report["access"]["database"] = name
    return report


def shop() -> dict[str, Any]:
    """Return a typical report: teams, logins, profiles, a legacy login with an override, and an undeclared intern."""
    world = World()
    world.database("app", "postgres", ("PUBLIC", "CONNECT", "postgres"))
    world.role("shop_owner")
    for name in ("anna", "ben", "carla", "app", "dashboard", "intern_2019", "pgloader_pg"):
        world.role(name, login=True)
    world.role("pg_read_all_data")
    world.member("intern_2019", "shop_owner")
    world.member("dashboard", "pg_read_all_data")
    for schema, tables in (
        ("inventory", ["items", "orders", "stock"]),
        ("sales", ["customers", "invoices"]),
        ("audit", ["log"]),
    ):
        world.schema(
            schema, "shop_owner", ("pgloader_pg", "USAGE", "shop_owner"), ("intern_2019", "USAGE", "shop_owner")
        )
        world.objects(
            "table", schema, tables, "shop_owner",
            ("pgloader_pg", "SELECT", "shop_owner"), ("pgloader_pg", "DELETE", "shop_owner"),
            ("intern_2019", "SELECT", "shop_owner"), ("shop_owner", "SELECT", "shop_owner"),
        )  # fmt: skip
    world.objects(
        "function", "sales", ["total"], "shop_owner", ("PUBLIC", "EXECUTE", "shop_owner"), arguments="integer"
    )
    every = {"type": "table", "name": "*"}
    reader: list[Any] = [{"privileges": "SELECT", "object": every}]
    editor = [*reader, {"privileges": ["INSERT", "UPDATE", "DELETE"], "object": every}]
    return report_of(
        world,
        {
            "profiles": {"reader": {"grants": reader}, "editor": {"grants": editor}},
            "schemas": [{"name": ["inventory", "sales", "audit"], "profiles": ["reader", "editor"]}],
            "roles": [
                *declared("shop_owner", "sales_team", "stock_team"),
                *declared("anna", "ben", "carla", "app", "dashboard", login=True),
                {"name": "pgloader_pg", "login": True, "privilege_reconciliation": "additive"},
                {"name": "intern_2019", "login": True},
            ],
            "memberships": [
                {"role": "sales_editor", "members": "sales_team"},
                {"role": "inventory_reader", "members": ["sales_team", "dashboard"]},
                {"role": "inventory_editor", "members": ["stock_team", "app"]},
                {"role": "sales_team", "members": ["anna", "ben"]},
                {"role": "stock_team", "members": ["carla", {"name": "ben", "inherit": False}]},
                {"role": "shop_owner", "exclusive": True},
            ],
        },
        database="shop",
    )


def hostile() -> dict[str, Any]:
    """Return a report with markup in every name."""
    world = World()
    world.database("app", "postgres", ("PUBLIC", "CONNECT", "postgres"))
    for name in HOSTILE:
        world.role(name, login=True, comment=f"<b>{name}</b>")
        world.schema(name[:60], name)
        world.table(name[:60], name, name, (MARKUP, "SELECT", name))
    world.member(QUOTES, MARKUP)
    world.member(LONGEST, MARKUP)
    return report_of(
        world,
        {
            "roles": [*declared(*(name for name in HOSTILE if name != "two\nlines"), login=True)],
            "schemas": [{"name": MARKUP, "owner": MARKUP}],
            "grants": [rule(HEBREW, "SELECT", "table", name[:60], "*") for name in (MARKUP, TURNING, EMOJI)],
        },
        database=MARKUP,
    )


def chain() -> dict[str, Any]:
    """Return a report with deeply nested groups, and with long names in wide scripts that differ only at the end."""
    world = World()
    levels = [f"level_{number}" for number in range(8)]
    alike = [f"department_of_finance_and_controlling_reader_{number}" for number in range(10)]
    wide = [f"{word * 30}{number}" for number, word in enumerate(("\u0416", "W", "\u5de5", "\u0645"))]
    for name in (*levels, *alike, *wide):
        world.role(name)
    for group, member in zip(levels, levels[1:]):
        world.member(member, group)
    for name in (*alike, *wide):
        world.member(name, "level_0")
        world.member("level_1", name)
    return report_of(world, {"roles": declared("someone")}, database="chain")


def large(logins: int = 5_000, schemas: int = 100, tables: int = 20) -> dict[str, Any]:
    """Return a report with many logins in different combinations of teams, which nest many more groups."""
    world = World()
    world.database("app", "postgres", ("PUBLIC", "CONNECT", "postgres"))
    world.role("legacy", login=True)
    names = [f"schema_{number:03}" for number in range(schemas)]
    teams = [f"team_{number:02}" for number in range(50)]
    for number, schema in enumerate(names):
        reader = f"{schema}_reader"
        world.schema(schema, "owner", ("legacy", "USAGE", "owner"), (reader, "USAGE", "owner"))
        held = (("legacy", "SELECT", "owner"), ("legacy", "UPDATE", "owner"), (reader, "SELECT", "owner"))
        world.objects("table", schema, [f"table_{table:02}" for table in range(tables)], "owner", *held)
        world.member(teams[number % len(teams)] if number else "employees", reader)
    for number in range(logins):
        login = f"user_{number:04}"
        world.role(login, login=True)
        groups = {"employees", teams[number % 50], teams[number // 100 % 50]}
        for group in groups:
            world.member(login, group)
    legacy = {"name": "legacy", "login": True, "privilege_reconciliation": "additive"}
    grants = [rule(f"{name}_reader", "SELECT", "table", name, "*") for name in names]
    manifest = {"schemas": [{"name": names}], "roles": [legacy], "grants": grants}
    return report_of(world, manifest, database="warehouse")


def medium() -> dict[str, Any]:
    """Return a report that is just large enough for its lists to be collapsed and its matrix to be split."""
    return large(logins=60, schemas=8, tables=12)
