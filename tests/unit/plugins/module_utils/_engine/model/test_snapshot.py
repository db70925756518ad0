# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test the catalog snapshot: object groups and role lookups."""

from __future__ import annotations

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.privileges import PUBLIC_OID
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.acl import Acl
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.not_read import require
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.objects import (
    Object,
    ObjectList,
    Schema,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.roles import Membership, Role, RoleRef
from ansible_collections.pg_access.reconcile.tests.support.unit.world import World


def test_members_are_decoded_in_name_order() -> None:
    members = ObjectList(2, '[[5, "f", "integer"], [9, "b"]]')
    assert members.objects() == [Object(9, "b"), Object(5, "f", "integer")]
    assert [item.label for item in members.objects()] == ["b", "f(integer)"]


def test_members_may_be_names_by_oid() -> None:
    members = ObjectList(2, '{ "10" : "b", "9" : "\\"1\\" : \\u00e4" }')
    assert members.objects() == [Object(9, '"1" : \u00e4'), Object(10, "b")]


def test_members_without_objects_decode_nothing() -> None:
    assert ObjectList(0, "no JSON at all").objects() == []


def test_known_members_are_sorted_and_counted() -> None:
    members = ObjectList.of([Object(9, "b"), Object(5, "a")])
    assert (members.count, [item.oid for item in members.objects()]) == (2, [5, 9])


@pytest.mark.parametrize(
    ("row", "automatic"),
    [
        (Membership(1, 2, 10, True, False, False), True),
        (Membership(1, 2, 11, True, False, False), False),
        (Membership(1, 2, 10, False, False, False), False),
        (Membership(1, 2, 10, True, True, False), False),
        (Membership(1, 2, 10, True, False, True), False),
        (Membership(1, 2, 10, True), False),
    ],
)
def test_only_the_creator_membership_in_16_is_automatic(row: Membership, automatic: bool) -> None:
    assert row.automatic is automatic


def test_self_granted_membership_requires_per_grantor_rows() -> None:
    assert Membership(1, 2, 2, False, True, True).self_granted
    assert not Membership(1, 2, 3, False, True, True).self_granted
    assert not Membership(1, 2, 2, False).self_granted


def test_dropped_role_is_named_by_its_oid() -> None:
    assert World().state.ref(4711) == RoleRef(4711, "4711")
    assert World().state.ref(PUBLIC_OID) == RoleRef(0, "PUBLIC")


def test_names_are_looked_up_exactly() -> None:
    world = World()
    world.role("App")
    world.schema("Sales")
    state = world.state
    assert state.role_oid("App") == world.oid("App")
    assert state.role_oid("app") is None
    assert state.schema_named("sales") is None


def test_derived_snapshot_reflects_added_and_renamed_roles() -> None:
    world = World()
    world.schema("s")
    state = world.state
    assert state.role_oid("new") is None
    assert state.schema_named("t") is None
    later = state.with_roles([Role(-1, "new")]).with_schemas([Schema(-1, "t", 10, Acl())])
    assert later.role_oid("new") == -1
    assert later.role_oid("postgres") == 10
    assert later.schema_named("t") is not None
    assert later.schema_named("s") is not None
    assert state.role_oid("new") is None


def test_both_the_login_and_the_session_role_are_executors() -> None:
    world = World(admin_login="deploy", login="robot")
    assert world.state.running_as == {world.oid("deploy"), world.oid("robot")}


def test_part_that_was_not_read_does_not_pass_for_an_empty_one() -> None:
    state = World().state
    assert require(state.subscribed_tables) == ()
    with pytest.raises(RuntimeError, match="not read"):
        require(state.system_grantees)
    with pytest.raises(TypeError, match="not read"):
        list(state.system_grantees or ())
