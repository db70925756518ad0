# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test effective access and changes to it.

tests/server/access/test_access.py compares the model with a real server.
"""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.access.changes import WITHOUT_SET_ROLE
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.access.compare_access import compare_access
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.access.effective import EffectiveAccess
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.access.role_sets import (
    AFTER_SELF_GRANT,
    list_bits,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.analysis.impact.impact import (
    RoleMarks,
    assess_impact,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.analysis.impact.wording import describe
from ansible_collections.pg_access.reconcile.tests.support.unit.world import World

#: Whether access is lost, the roles, their privileges, the number of objects, and the column.
AccessChange = tuple[bool, tuple[str, ...], tuple[str, ...], int, Any]


def build_shop(
    *, connect: str = "PUBLIC", member: bool = True, inherit: bool = True, direct: bool = False, column: bool = False
) -> World:
    """Create two tables on which ops has SELECT, and make ann a member of ops."""
    world = World()
    for name in ("ann", "bob"):
        world.role(name, login=True)
    world.role("ops")
    world.database("app", "postgres", (connect, "CONNECT", "postgres"))
    world.schema("s", "postgres", ("PUBLIC", "USAGE", "postgres"))
    own = [("ann", "SELECT", "postgres")] if direct else []
    table, _other = world.objects("table", "s", ["a", "b"], "postgres", ("ops", "SELECT", "postgres"), *own)
    if column:
        world.column("s", table, "price", "postgres", ("ann", "SELECT", "postgres"))
    if member:
        world.member("ann", "ops", inherit=inherit)
    return world


def list_changes(before: World, after: World) -> list[AccessChange]:
    """Return the differences in effective access to objects."""
    old = EffectiveAccess(before.state)
    new = EffectiveAccess(after.state, old.roles.names)
    return [
        (
            change.lost,
            tuple(new.roles.names[bit] for bit in list_bits(change.roles)),
            change.privileges,
            change.object_count,
            change.key[2],
        )
        for change in compare_access(old, new)
        if change.key[0] != "role"
    ]


def test_revoking_connect_from_public_affects_roles_that_rely_on_it() -> None:
    changes = list_changes(build_shop(), build_shop(connect="ann"))
    assert changes == [(True, ("PUBLIC", "bob", "ops"), ("CONNECT",), 1, None)]


def test_revoked_membership_is_a_loss_of_access() -> None:
    assert list_changes(build_shop(), build_shop(member=False)) == [(True, ("ann",), ("SELECT",), 2, None)]


def test_access_through_another_path_is_not_lost() -> None:
    assert list_changes(build_shop(direct=True), build_shop(direct=True, member=False)) == []
    assert list_changes(build_shop(column=True), build_shop()) == []


def test_column_privilege_counts_only_without_a_table_privilege() -> None:
    changes = list_changes(build_shop(member=False, column=True), build_shop(member=False))
    assert changes == [(True, ("ann",), ("SELECT",), 1, "price")]


def test_access_that_now_requires_set_role_is_reported() -> None:
    old = EffectiveAccess(build_shop().state)
    changes = compare_access(old, EffectiveAccess(build_shop(inherit=False).state, old.roles.names))
    assert {(change.privileges, change.lost, change.qualifier) for change in changes} == {
        (("MEMBER",), True, WITHOUT_SET_ROLE),
        (("SELECT",), True, WITHOUT_SET_ROLE),
    }


def test_identical_states_have_no_access_changes() -> None:
    assert list_changes(build_shop(column=True), build_shop(column=True)) == []


def test_executing_server_programs_is_equivalent_to_superuser() -> None:
    world = build_shop()
    world.member("bob", "pg_execute_server_program")
    roles = EffectiveAccess(world.state).roles
    assert roles.superusers[AFTER_SELF_GRANT] & roles.bits[world.oid("bob")]
    assert not roles.superusers[AFTER_SELF_GRANT] & roles.bits[world.oid("ann")]


def build_office(**options: Any) -> World:
    """Create a database that many logins access through different paths."""
    lost = options.get("without", "")
    world = World()
    for name in ("ann", "bob", "etl", "exporter"):
        world.role(name, login=True, superuser=name == options.get("superuser"))
    world.role("readers")
    world.role("loaders")
    connect = [(name, "CONNECT", "postgres") for name in ("ann", "bob")]
    world.database("app", "postgres", *connect, *([] if lost == "connect" else [("PUBLIC", "CONNECT", "postgres")]))
    world.schema("sales", "postgres", ("PUBLIC", "USAGE", "postgres"))
    world.schema("billing", "postgres", *([] if lost == "usage" else [("readers", "USAGE", "postgres")]))
    world.objects("table", "sales", ["orders", "lines"], "postgres", ("readers", "SELECT", "postgres"))
    words = ("SELECT", "INSERT", "UPDATE", "DELETE")
    world.objects("table", "billing", ["bills"], "postgres", *(("readers", word, "postgres") for word in words))
    public_grants = [("PUBLIC", "EXECUTE", "postgres")] if options.get("public") else []
    world.objects("function", "sales", ["total"], "postgres", *public_grants, arguments="integer")
    if lost != "membership":
        world.member("ann", "readers")
        world.member("bob", "readers", inherit=lost != "inherit", set=lost != "set")
    return world


def describe_changes(old: World, new: World) -> list[str]:
    before = EffectiveAccess(old.state)
    after = EffectiveAccess(new.state, before.roles.names)
    return [
        describe(line)
        for line in assess_impact((), (before, after), compare_access(before, after), RoleMarks(), {}, {}).lines
    ]


@pytest.mark.parametrize(
    ("after", "lines"),
    [
        (
            {"without": "connect"},
            ["PUBLIC will lose CONNECT on database app", "etl, exporter will lose CONNECT on database app"],
        ),
        (
            {"without": "membership"},
            [
                "ann, bob will lose membership in readers",
                "ann, bob will lose USAGE on schema billing",
                "ann, bob will lose SELECT, INSERT, UPDATE, DELETE on billing.bills",
                "ann, bob will lose SELECT on sales.lines, sales.orders",
            ],
        ),
        (
            {"without": "usage"},
            [
                "ann, bob, readers will lose USAGE on schema billing",
                "ann, bob, readers will lose SELECT, INSERT, UPDATE, DELETE on billing.bills",
            ],
        ),
        (
            {"without": "inherit"},
            [
                "bob will lose membership in readers (except through SET ROLE)",
                "bob will lose USAGE on schema billing (except through SET ROLE)",
                "bob will lose SELECT, INSERT, UPDATE, DELETE on billing.bills (except through SET ROLE)",
                "bob will lose SELECT on sales.lines, sales.orders (except through SET ROLE)",
            ],
        ),
        ({"without": "set"}, ["bob will lose the SET option on readers"]),
        ({"superuser": "etl"}, ["etl will gain SUPERUSER"]),
        ({"public": True}, ["PUBLIC will gain EXECUTE on sales.total(integer)"]),
        ({}, []),
    ],
)
def test_changes_are_described_in_words(after: Any, lines: list[str]) -> None:
    assert describe_changes(build_office(), build_office(**after)) == lines
    regained = describe_changes(build_office(**after), build_office())
    assert bool(regained) == bool(lines)
    assert {" will gain " in line for line in regained} == {" will lose " in line for line in lines}


def test_roles_with_different_losses_never_share_a_line() -> None:
    old, new = World(), World()
    for world in (old, new):
        world.database("app", "postgres", ("PUBLIC", "CONNECT", "postgres"))
        for number in range(12):
            world.role(f"login{number:02}", login=True)
        for number in range(12):
            held = [(f"login{number:02}", "SELECT", "postgres")] if world is old else []
            world.schema(f"s{number}", "postgres", ("PUBLIC", "USAGE", "postgres"))
            world.table(f"s{number}", "t", "postgres", *held)
    assert describe_changes(old, new) == [f"login{number:02} will lose SELECT on s{number}.t" for number in range(12)]
