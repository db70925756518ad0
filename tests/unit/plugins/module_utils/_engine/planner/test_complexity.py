# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test the cost per item of very large plans, measured in function calls rather than seconds."""

from __future__ import annotations

import sys
import tracemalloc
from collections.abc import Sequence
from dataclasses import replace
from types import SimpleNamespace
from typing import Any, Callable

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.access import compare_defaults
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.access.compare_access import compare_access
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.access.planned import PlannedAccess
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.access.role_sets import IMMEDIATE, RoleGraph
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.analysis.impact.impact import (
    RoleMarks,
    assess_impact,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.analysis.impact.lines import PrivilegeLine
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.catalog.cluster import _complete_verifiers
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.db.queries import AclDecoder
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.explain.questions import explain_access
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.changes import (
    Change,
    Grant,
    Plan,
    RemoveMember,
    Revoke,
    SkippedChange,
    Target,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.desired_state import DesiredState
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.objects import Object
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.options import PolicyOptions
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.roles import RoleRef
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.output.outcome import Outcome
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.output.return_values import (
    build_return_values,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.checks.feasibility import (
    _find_invalid_names,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.checks.permissions.authority import (
    Authority,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.checks.permissions.memberships import (
    authorize_members,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.diff.filters import (
    FilterContext,
    apply_filters,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.diff.privileges.bound_entries import (
    BoundEntry,
    Lookups,
    combine_entries,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.sql.order import compose_statements
from ansible_collections.pg_access.reconcile.tests.support.unit.arguments import read_policy
from ansible_collections.pg_access.reconcile.tests.support.unit.reports import report_of
from ansible_collections.pg_access.reconcile.tests.support.unit.world import World, declared, rule

pytest.importorskip("psycopg")

OWNER = RoleRef(3, "owner")
ROLES = [RoleRef(100 + number, f"role_{number:02}") for number in range(40)]


def revokes(number: int) -> tuple[Revoke, ...]:
    """Return revokes on distinct tables, each with several other grantees, so that no two ACLs are equal."""
    found: list[Revoke] = []
    for at in range(number // 4):
        target = Target("table", "s", (Object(1000 + at, f"a_table_{at:05}"),), OWNER)
        for step in range(4):
            role = ROLES[(at * (step + 3) + step) % len(ROLES)]
            found.append(Revoke(target, role, frozenset(("SELECT", "UPDATE")), OWNER))
    return tuple(found)


def grants(number: int) -> tuple[Grant, ...]:
    return tuple(Grant(change.target, change.grantee, change.privileges) for change in revokes(number))


def run_of(
    suppressed: Sequence[Revoke] = (), skipped_items: Sequence[SkippedChange] = (), changes: Sequence[Change] = ()
) -> Outcome:
    state = World().state
    behind = tuple(compose_statements(changes, {}, 17))
    plan = Plan(tuple(changes), suppressed=tuple(suppressed), skipped=tuple(skipped_items))
    return Outcome(state, plan, tuple(item.text for item in behind), behind)


def result(run: Outcome) -> Any:
    return build_return_values([run])


def calls(work: Callable[[], object]) -> int:
    """Return the number of function calls, including calls to built-ins."""
    count = 0

    def called(_frame: Any, event: str, _what: Any) -> None:
        nonlocal count
        count += event in ("call", "c_call")

    before = sys.getprofile()
    sys.setprofile(called)
    try:
        work()
    finally:
        sys.setprofile(before)
    return count


def calls_per_item(work: Callable[[int], Callable[[], object]], fewer: int = 4_000) -> float:
    """Return the number of calls per additional item, excluding fixed overhead."""
    few, many = calls(work(fewer)), calls(work(2 * fewer))
    return (many - few) / fewer


def result_with(number: int, **what: Any) -> Callable[[], object]:
    run = run_of(**{name: make(number) for name, make in what.items()})
    return lambda: result(run)


def skipped_changes(number: int) -> list[SkippedChange]:
    return [SkippedChange(change, "mode") for change in revokes(number)]


def composed(number: int, make: Callable[[int], Sequence[Change]]) -> Callable[[], object]:
    changes = make(number)
    return lambda: compose_statements(changes, {}, 17)


def filtered(number: int) -> Callable[[], object]:
    world = World()
    context = FilterContext(
        DesiredState.from_policy(read_policy({"roles": [{"name": "a"}]})), world.state, PolicyOptions()
    )
    grantee = world.ref("postgres")
    changes = [replace(change, grantee=grantee) for change in revokes(number)]
    return lambda: apply_filters(changes, context)


def exportable_names(number: int) -> Callable[[], object]:
    changes = revokes(number)
    return lambda: _find_invalid_names(changes)


@pytest.mark.parametrize(
    # Each limit lies between the current and the former cost, such as 25 and 856 calls per backlog item.
    ("work", "most"),
    [
        pytest.param(lambda number: result_with(number, suppressed=revokes), 100, id="a result with a backlog"),
        pytest.param(
            lambda number: result_with(number, skipped_items=skipped_changes), 100, id="a result with skipped changes"
        ),
        pytest.param(lambda number: result_with(number, changes=revokes), 60, id="a result with revokes"),
        pytest.param(lambda number: result_with(number, changes=grants), 60, id="a result with grants"),
        pytest.param(lambda number: composed(number, revokes), 40, id="statements of revokes"),
        pytest.param(lambda number: composed(number, grants), 40, id="statements of grants"),
        pytest.param(filtered, 50, id="the filters"),
        pytest.param(exportable_names, 20, id="exportable names"),
    ],
)
def test_cost_per_additional_item_is_low(work: Any, most: int) -> None:
    assert calls_per_item(work) <= most


# Growth with the number of tenants


def build_tenants(number: int) -> World:
    """Create a schema, a group and a login for each tenant. The group can read present and future tables."""
    world = World()
    for at in range(number):
        schema, group = f"s{at}", f"s{at}_ro"
        world.role(f"s{at}_app", login=True)
        world.member(f"s{at}_app", group)
        world.schema(schema, "owner", (group, "USAGE", "owner"))
        world.table(schema, "t", "owner", (group, "SELECT", "owner"))
        world.default("owner", schema, "table", (group, "SELECT", "owner"))
    return world


def describe_tenants(number: int) -> dict[str, Any]:
    roles = []
    entries = []
    for at in range(number):
        roles += declared(f"s{at}_ro") + declared(f"s{at}_app", login=True, member_of=f"s{at}_ro")
        entries.append(rule(f"s{at}_ro", "SELECT", "table", f"s{at}", "*", future=True))
    return {"roles": roles, "grants": entries}


def planning(number: int) -> Callable[[], object]:
    world = build_tenants(number)
    return lambda: world.plan(describe_tenants(number))


def guarding(number: int) -> Callable[[], object]:
    manifest = describe_tenants(number)
    manifest["grants"] = [rule(f"s{at}_ro", "USAGE", "schema", None, f"s{at}", state="absent") for at in range(number)]
    return build_tenants(number).losses(manifest).find_guards


def compiling(number: int) -> Callable[[], object]:
    """Compile a manifest in which one role has a grant and a revoke in the schema of each tenant."""
    entries = []
    for at in range(number):
        entries.append(
            {"role": "a", "privileges": "SELECT", "object": {"type": "table", "schema": f"s{at}", "name": "*"}}
        )
        entries.append(rule("a", "UPDATE", "table", f"s{at}", "t", state="absent"))
    return lambda: read_policy({"roles": declared("a"), "grants": entries})


@pytest.mark.parametrize("work", [compiling, planning, guarding])
def test_work_grows_linearly_with_the_tenants(work: Callable[[int], Callable[[], object]]) -> None:
    assert calls(work(200)) <= 5.2 * calls(work(40))


def revoking(number: int, loses_authority: bool) -> Callable[[], object]:
    """Empty a group whose members the admin login has created. Halfway through, it can lose its ADMIN OPTION."""
    world = World(admin_login="adm")
    admin, staff, boss = world.role("adm", createrole=True), world.role("staff"), world.role("boss")
    world.member("adm", "boss", admin=True)
    world.member("boss", "staff", admin=True)
    changes = []
    for at in range(number):
        member = world.role(f"u{at}")
        world.member("adm", member.name, admin=True, inherit=False)
        world.member(member.name, "staff", by="adm")
        changes.append(RemoveMember(staff, member, admin, late=2 * at))
    expected = []
    if loses_authority:
        expected = changes[number // 2 :]
        changes.append(RemoveMember(boss, admin, world.ref("postgres"), names_grantor=False, late=number - 1))
    state = world.state

    def authorize() -> None:
        assert [each.change for each in authorize_members(changes, state, Authority(state)).denied] == expected

    return authorize


@pytest.mark.parametrize("loses_authority", [False, True])
def test_revoking_memberships_is_not_quadratic(loses_authority: bool) -> None:
    assert calls(revoking(200, loses_authority)) <= 7 * calls(revoking(40, loses_authority))


def test_one_change_does_not_compare_the_default_privileges_of_other_tenants(monkeypatch: pytest.MonkeyPatch) -> None:
    world = build_tenants(20)
    manifest = describe_tenants(20)
    manifest["grants"].append(rule("s7_ro", "UPDATE", "table", "s7", "*", future=True))
    compared = set()
    find_users = compare_defaults.FuturePrivileges.find_users

    def record(self: Any, scope: Any, privilege: str) -> Any:
        compared.add(scope.schema)
        return find_users(self, scope, privilege)

    monkeypatch.setattr(compare_defaults.FuturePrivileges, "find_users", record)
    access = PlannedAccess(world.state, world.outcome(manifest).plan.changes)
    assert [change.key.schema for change in access.changes if change.creator] == ["s7"]
    assert compared == {"s7", None}


def test_members_of_a_shared_group_are_not_repeated_for_each_tenant() -> None:
    world = World()
    schemas = [f"s{at}" for at in range(60)]
    analysts = [f"u{at}" for at in range(60)]
    roles = declared("readers") + declared(*analysts, member_of="readers")
    entries = []
    expected = set()
    for schema in schemas:
        world.table(schema, "t", "owner")
        roles += declared(f"{schema}_ro")
        entries += [rule(group, "SELECT", "table", schema, "t") for group in ("readers", f"{schema}_ro")]
        expected |= {(role, schema) for role in ("readers", f"{schema}_ro", *analysts)}
    decision = world.outcome({"roles": roles, "grants": entries})
    access = PlannedAccess(world.state, decision.plan.changes)
    impact = assess_impact(decision.plan.changes, (access.before, access.after), access.changes, RoleMarks(), {}, {})

    lines = [line for line in impact.lines if isinstance(line, PrivilegeLine) and line.form.kind == "table"]
    assert {(role, item.schema) for line in lines for role in line.roles for item in line.objects} == expected
    assert sum(len(line.roles) for line in lines) == 1 + len(analysts) + len(schemas)


def count_lines_to_report_removals(members: int) -> int:
    """Return the number of lines that the report's explanations execute. A loop need not call any function."""
    world = World()
    world.role("team")
    for number in range(members):
        world.role(f"user_{number}", login=True)
        world.member(f"user_{number}", "team")
    executed = 0

    def trace(frame: Any, _event: str, _argument: Any) -> Any:
        nonlocal executed
        executed += 1
        return trace if "explain" in frame.f_code.co_filename else None

    previous = sys.gettrace()
    sys.settrace(trace)
    try:
        report_of(world, {"roles": [{"name": "team"}]})
    finally:
        sys.settrace(previous)
    return executed


def test_report_does_not_compare_removed_memberships_with_each_other() -> None:
    assert count_lines_to_report_removals(400) < 4.2 * count_lines_to_report_removals(100)


def build_team(members: int, tables: int) -> World:
    """Create a group with logins, which can read a different column of each table."""
    world = World()
    world.role("team")
    world.schema("s", "owner", ("team", "USAGE", "owner"))
    logins = [f"user_{at}" for at in range(members)]
    for name in logins:
        world.role(name, login=True)
        world.member(name, "team")
    for at in range(tables):
        table = world.table("s", f"t{at}", "owner")
        world.column("s", table, f"c{at}", "owner", ("team", "SELECT", "owner"))
    return world


def explaining(members: int, tables: int) -> Callable[[], object]:
    world = build_team(members, tables)
    state, decision = world.state, world.outcome({})
    return lambda: explain_access(None, None, state, decision, Lookups(), limit=10)


def test_shortened_answer_does_not_explain_each_grant_for_each_member() -> None:
    assert calls(explaining(160, 160)) < 4.5 * calls(explaining(40, 40))


def test_objects_with_equal_acls_are_compared_once_despite_separate_statements() -> None:
    def comparing(tables: int) -> Callable[[], object]:
        world = World()
        world.role("team")
        objects = world.objects("table", "s", [f"t{at}" for at in range(tables)], "o")
        targets = [world.target("table", "s", [table], "o", "a", "b") for table in objects]
        changes = [world.grant(target, "team", "SELECT") for target in targets]
        access = PlannedAccess(world.state, changes)
        return lambda: compare_access(access.before, access.after)

    assert calls_per_item(comparing, 50) < 400


def test_report_without_a_leak_is_searched_once() -> None:
    searched: list[str] = []
    report_of(build_team(5, 5), {}, leaks=lambda text: bool(searched.append(text)))
    assert len(searched) == 1


def test_keys_in_the_role_graph_do_not_collide() -> None:
    """Each collision costs a comparison in every lookup, and single roles have only 61 distinct hash values."""
    graph = RoleGraph(build_tenants(100).state)
    for role in graph.bits.values():
        graph.reach(IMMEDIATE, role)
        graph.find_acting(role)
    tables: list[Any] = [*graph._reaching, *graph._becoming, graph._reach_cache, graph._acting_cache]
    for table in tables:
        assert len(set(map(hash, table))) == len(table)


def test_memory_of_the_role_graph_follows_the_number_of_logins() -> None:
    def measure(members: int) -> int:
        state = build_team(members, 0).state
        tracemalloc.start()
        try:
            graph = RoleGraph(state)
            for role in graph.bits.values():
                graph.find_users(role)
            return tracemalloc.get_traced_memory()[1]
        finally:
            tracemalloc.stop()

    assert measure(4000) < 12 * measure(400)


def test_equal_entries_share_their_combined_privileges() -> None:
    common = BoundEntry((1, 2), frozenset({"SELECT"}), "grants[0]")
    on_first = combine_entries([common])
    on_second = combine_entries([common, BoundEntry((2,), frozenset({"UPDATE"}), "grants[1]")])
    assert on_first[1] is on_first[2] is on_second[1]
    assert on_second[2].granted == {"SELECT", "UPDATE"}
    assert on_first[2].granted == {"SELECT"}


def test_different_acls_share_their_equal_entries() -> None:
    decode = AclDecoder()
    first = decode('[[1, "SELECT", 10, false]]')
    second = decode('[[1, "SELECT", 10, true], [2, "SELECT", 10, false]]')
    assert next(iter(first.entries)) is next(iter(second.entries))
    assert list(second.entries.values()) == [True, False]


class CountedName(str):
    """A name whose comparisons count as function calls."""

    __slots__ = ()
    __hash__ = str.__hash__

    def __eq__(self, other: object) -> bool:
        return super().__eq__(other)


def test_selecting_the_verifiers_compares_each_login_once() -> None:
    roles = build_tenants(100).state.roles
    logins = [CountedName(role.name) for role in roles.values() if role.login]
    by_name = [([role.oid for role in roles.values() if role.login], [None] * len(logins))]
    unused: Any = SimpleNamespace()
    assert calls(lambda: _complete_verifiers(unused, by_name, roles, logins)) < 3 * len(logins)
