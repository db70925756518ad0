# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test membership changes: multiple grantors, options, automatic memberships, dependent grants and cycles."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.changes import AddMember, RemoveMember
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.desired_state import DesiredState
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.memberships import (
    Memberships,
    find_admins,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.diff.roles.membership_cycles import (
    prevent_cycles,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.diff.roles.membership_grantors import (
    choose_grantors,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.diff.roles.memberships import (
    check_options,
    compare_memberships,
)
from ansible_collections.pg_access.reconcile.tests.support.unit.arguments import read_policy
from ansible_collections.pg_access.reconcile.tests.support.unit.world import World, declared


def make_manifest(*members: Any, roles: tuple[str, ...] = ("m",), **stanza: Any) -> dict[str, Any]:
    """Return a manifest in which group g has these members."""
    items = [{"name": member} if isinstance(member, str) else member for member in members]
    others = sorted({item["name"] for item in items} - {"g", *roles})
    return {
        "roles": declared("g", *roles, *others),
        "memberships": [{"role": "g", "members": items, **stanza}],
    }


def changes(world: World, raw: dict[str, Any]) -> list[Any]:
    policy = read_policy(raw)
    for name in policy.roles:
        world.ref(name)
    return compare_memberships(DesiredState.from_policy(policy), world.state)


def granted(world: World, raw: dict[str, Any]) -> list[AddMember]:
    """Return the planned grants with their grantors."""
    found = choose_grantors(changes(world, raw), world.state)
    return [change for change in found if isinstance(change, AddMember)]


def revoked(world: World, member: str, group: str = "g", by: str = "postgres", **keys: Any) -> RemoveMember:
    return RemoveMember(world.ref(group), world.ref(member), world.ref(by), **keys)


@pytest.mark.parametrize(("version", "options"), [(15, {}), (16, {"admin": False, "inherit": True, "set": True})])
def test_new_membership_specifies_every_supported_option(version: int, options: dict[str, bool]) -> None:
    world = World(version)
    (change,) = changes(world, make_manifest("m"))
    assert isinstance(change, AddMember)
    assert change.options == options
    assert not change.exists
    assert change.source == "memberships[0].members[0]"


@pytest.mark.parametrize("version", [15, 16])
def test_existing_membership_needs_no_change(version: int) -> None:
    world = World(version)
    world.member("m", "g")
    assert changes(world, make_manifest("m")) == []


def test_an_omitted_option_keeps_its_value() -> None:
    world = World()
    world.member("m", "g", inherit=False, set=False)
    assert changes(world, make_manifest("m")) == []


def test_an_option_of_any_row_counts() -> None:
    world = World()
    world.member("m", "g", inherit=False)
    world.member("m", "g", by="boss")
    assert changes(world, make_manifest({"name": "m", "inherit": True})) == []


def test_a_missing_option_is_added_to_the_admin_logins_own_row() -> None:
    world = World()
    world.member("m", "g", inherit=False)
    (change,) = granted(world, make_manifest({"name": "m", "inherit": True}))
    assert (change.options, change.exists, change.grantor) == ({"inherit": True}, True, None)


def test_additional_row_grants_only_the_missing_options() -> None:
    world = World()
    world.member("m", "g", by="boss", inherit=False, set=False)
    (change,) = granted(world, make_manifest({"name": "m", "inherit": True}))
    assert change.options == {"admin": False, "inherit": True, "set": False}
    assert change.gained == {"inherit"}


def test_an_option_is_revoked_from_every_row_that_has_it() -> None:
    world = World()
    world.member("m", "g", admin=True)
    world.member("m", "g", by="boss", admin=True)
    world.member("m", "g", by="other")
    found = changes(world, make_manifest("m"))
    assert {(change.option, change.grantor.name) for change in found} == {("admin", "postgres"), ("admin", "boss")}


@pytest.mark.parametrize(("has", "wanted"), [(True, False), (False, True)])
def test_before_16_admin_option_is_granted_and_revoked(has: bool, wanted: bool) -> None:
    world = World(15)
    world.member("m", "g", admin=has)
    (change,) = changes(world, make_manifest({"name": "m", "admin": wanted}))
    if wanted:
        assert isinstance(change, AddMember)
        assert (change.options, change.exists) == ({"admin": True}, True)
    else:
        assert isinstance(change, RemoveMember)
        assert (change.option, change.grantor) == ("admin", None)


def test_every_row_of_an_undeclared_member_is_revoked_by_its_grantor() -> None:
    world = World()
    world.member("other", "g")
    world.member("other", "g", by="boss")
    found = changes(world, make_manifest())
    assert [(change.grantor.name, change.claimed) for change in found] == [("postgres", True), ("boss", True)]


def test_members_of_an_unmanaged_group_are_only_reported() -> None:
    world = World()
    world.member("m", "legacy")
    (change,) = changes(world, {"roles": declared("m")})
    assert isinstance(change, RemoveMember)
    assert not change.claimed


def test_an_external_group_keeps_other_members_unless_it_is_exclusive() -> None:
    world = World()
    world.member("other", "g")
    raw = make_manifest(roles=())
    raw["roles"] = declared("g", external=True)
    (change,) = changes(world, raw)
    assert not change.claimed
    # Without a member list, the group's members are not managed.
    assert changes(world, {"roles": raw["roles"]}) == []
    raw["memberships"][0]["exclusive"] = True
    (change,) = changes(world, raw)
    assert change.claimed


@pytest.mark.parametrize("group", ["legacy", "pg_monitor", "ext", "declared"])
def test_member_of_lists_all_groups_of_a_role(group: str) -> None:
    world = World()
    world.member("m", group)
    world.member("m", "g")
    roles = [
        *declared("declared", "g"),
        *declared("ext", external=True),
        {"name": "m", "member_of": ["g"]},
    ]
    (change,) = changes(world, {"roles": roles})
    assert isinstance(change, RemoveMember)
    assert (change.group.name, change.claimed) == (group, True)
    assert change.source == ("roles[0]" if group == "declared" else "roles[3].member_of")


def test_an_empty_member_of_removes_all_memberships() -> None:
    world = World()
    world.member("m", "legacy")
    (change,) = changes(world, {"roles": [{"name": "m", "member_of": []}]})
    assert change.claimed


@pytest.mark.parametrize("external", [False, True])
def test_a_declared_group_has_only_the_members_that_are_listed(external: bool) -> None:
    world = World()
    world.member("m", "g")
    world.member("other", "g")
    raw: dict[str, Any] = {
        "roles": declared("g", external=external),
        "memberships": [{"role": "g", "members": "m", "exclusive": True}],
    }
    (change,) = changes(world, raw)
    assert (change.member.name, change.claimed, change.source) == ("other", True, "memberships[0]")
    raw["memberships"][0]["members"] = []
    assert {change.member.name: change.claimed for change in changes(world, raw)} == {"m": True, "other": True}


def test_member_of_and_memberships_add_up() -> None:
    world = World()
    for name in ("a", "b"):
        world.member(name, "g")
    stanza = {"role": "g", "members": "a", "exclusive": True}
    assert changes(world, {"roles": [{"name": "b", "member_of": "g"}], "memberships": [stanza]}) == []


def test_member_of_does_not_concern_other_assumed_roles() -> None:
    world = World()
    world.member("m", "theirs")
    world.member("x", "theirs")
    raw = {"roles": [{"name": "m", "member_of": []}]}
    assert [(change.member.name, change.claimed) for change in changes(world, raw)] == [("m", True)]


def test_memberships_between_undeclared_roles_are_ignored() -> None:
    world = World()
    world.member("x", "y")
    world.member("pg_monitor", "pg_read_all_stats")
    assert changes(world, {"roles": declared("m")}) == []


# Membership chains


@pytest.mark.parametrize(("version", "inherits"), [(15, False), (16, True)])
def test_before_16_a_noinherit_owner_of_the_database_does_not_inherit_its_role(version: int, inherits: bool) -> None:
    world = World(version)
    world.role("dba", inherit=False)
    world.database("app", "dba")
    database_owner = world.oid("pg_database_owner")
    memberships = Memberships(world.state)
    assert (database_owner in memberships.find_inherited(world.oid("dba"))) is inherits
    assert database_owner in memberships.find_settable(world.oid("dba"))


def test_member_with_admin_option_can_grant_itself_the_role() -> None:
    world = World()
    world.member("m", "a", admin=True, inherit=False, set=False)
    world.member("a", "b", admin=True)
    world.member("m", "c", inherit=False)
    world.member("c", "d")
    memberships, member = Memberships(world.state), world.oid("m")
    assert memberships.find_inherited(member) == {member}
    assert memberships.find_self_grantable(member) == {world.oid("a"), world.oid("b")}
    group = world.oid("c")
    assert memberships.find_chains(member) == {
        member: ((), None), group: ((group,), group), world.oid("d"): ((group, world.oid("d")), group)
    }  # fmt: skip


def test_admins_have_a_distance_from_the_bootstrap_superuser() -> None:
    world = World()
    world.member("a", "g", admin=True)
    world.member("b", "g", by="a", admin=True)
    world.member("c", "g", by="b")
    group = world.oid("g")
    admins = {(group, world.oid(name)): distance for distance, name in enumerate(["postgres", "a", "b"])}
    assert find_admins(world.state.memberships) == admins


# Memberships that PostgreSQL 16 and later create automatically


def creator(**attributes: Any) -> World:
    """Return a server on which m created g."""
    world = World()
    world.role("m", **attributes)
    world.member("m", "g", admin=True, inherit=False, set=False)
    return world


def test_creator_membership_needs_no_change() -> None:
    assert changes(creator(createrole=True), make_manifest()) == []


def test_the_creators_membership_is_removed_if_it_can_no_longer_create_roles() -> None:
    (change,) = changes(creator(), make_manifest())
    assert isinstance(change, RemoveMember)
    assert change.claimed and not change.automatic


def test_self_grant_of_the_creator_needs_no_change() -> None:
    world = creator(createrole=True)
    world.member("m", "g", by="m")
    assert changes(world, make_manifest()) == []


def test_declared_creator_gets_a_second_self_granted_row() -> None:
    (change,) = granted(creator(createrole=True), make_manifest("m"))
    assert change.grantor is not None
    assert change.grantor.name == "m"
    assert change.options == {"admin": False, "inherit": True, "set": True}


def test_missing_option_is_added_to_the_self_granted_row_of_the_creator() -> None:
    world = creator(createrole=True)
    world.member("m", "g", by="m", inherit=False)
    (change,) = granted(world, make_manifest({"name": "m", "inherit": True}))
    assert (change.grantor, change.options) == (world.ref("m"), {"inherit": True})


def test_a_declared_admin_gets_the_options_that_a_creator_lacks() -> None:
    (change,) = granted(creator(createrole=True), make_manifest({"name": "m", "admin": True}))
    assert change.options == {"admin": False, "inherit": True, "set": True}
    options = {"admin": True, "inherit": False, "set": False}
    assert changes(creator(createrole=True), make_manifest({"name": "m", **options})) == []


# Options that the server does not support


@pytest.mark.parametrize(
    ("member", "inherit", "wrong"),
    [
        ({"name": "m", "set": False}, True, True),
        ({"name": "m", "set": True}, True, False),
        ({"name": "m", "inherit": False}, True, True),
        ({"name": "m", "inherit": False}, False, False),
        ({"name": "m", "inherit": True}, True, False),
    ],
)
def test_before_16_options_must_agree_with_the_role(member: dict[str, Any], inherit: bool, wrong: bool) -> None:
    world, newer = World(15), World(16)
    for server in (world, newer):
        server.role("m", inherit=inherit)
    policy = read_policy(make_manifest(member))
    assert [problem.code for problem in check_options(policy, world.state)] == ["unsupported_version"] * wrong
    assert check_options(policy, newer.state) == []


# Dependents


def test_members_granted_by_a_removed_admin_are_regranted_first() -> None:
    world = World()
    world.member("boss", "g", admin=True)
    world.member("m", "g", by="boss", inherit=False)
    removal = revoked(world, "boss")
    found = choose_grantors([removal], world.state)
    (again,) = [change for change in found if isinstance(change, AddMember)]
    assert (again.member.name, again.exists) == ("m", True)
    assert again.options == {"admin": False, "inherit": False, "set": True}
    assert [(c.member.name, c.depth) for c in found if isinstance(c, RemoveMember)] == [("boss", 0), ("m", 1)]


def test_grantor_chain_is_revoked_dependents_first() -> None:
    world = World()
    world.member("a", "g", admin=True)
    world.member("b", "g", by="a", admin=True)
    world.member("c", "g", by="b")
    gone = [revoked(world, "a"), revoked(world, "b", by="a"), revoked(world, "c", by="b")]
    found: list[Any] = choose_grantors(gone, world.state)
    assert {c.member.name: c.depth for c in found} == {"a": 0, "b": 1, "c": 2}


def test_a_role_that_loses_only_admin_option_cannot_remain_grantor() -> None:
    world = World()
    world.member("boss", "g", admin=True)
    world.member("m", "g", by="boss")
    found = choose_grantors([revoked(world, "boss", option="admin")], world.state)
    assert [c.member.name for c in found if isinstance(c, AddMember)] == ["m"]


def test_a_role_remains_grantor_while_another_row_gives_it_admin_option() -> None:
    world = World()
    world.member("boss", "g", admin=True)
    world.member("chief", "g", admin=True)
    world.member("boss", "g", by="chief", admin=True)
    world.member("m", "g", by="boss")
    assert choose_grantors([revoked(world, "boss")], world.state) == [revoked(world, "boss")]


def test_admin_remains_grantor_when_its_own_grantor_is_removed() -> None:
    world = World()
    world.member("a", "g", admin=True)
    world.member("b", "g", by="a", admin=True)
    world.member("c", "g", by="b")
    found = choose_grantors([revoked(world, "a")], world.state)
    assert [c.member.name for c in found if isinstance(c, AddMember)] == ["b"]
    assert [c.member.name for c in found if isinstance(c, RemoveMember)] == ["a", "b"]


def test_self_grant_is_revoked_with_the_membership() -> None:
    world = World()
    world.member("m", "g", admin=True)
    world.member("m", "g", by="m")
    found = choose_grantors([revoked(world, "m")], world.state)
    assert not [change for change in found if isinstance(change, AddMember)]
    assert [c.grantor for c in found if isinstance(c, RemoveMember)] == [world.ref("postgres"), world.ref("m")]


def test_self_grant_is_revoked_with_the_admin_option() -> None:
    world = World()
    world.member("m", "g", admin=True, inherit=False)
    world.member("m", "g", by="m")
    found = choose_grantors(changes(world, make_manifest({"name": "m", "inherit": False})), world.state)
    assert not [change for change in found if isinstance(change, AddMember)]
    (row,) = [c for c in found if isinstance(c, RemoveMember) and c.option is None]
    assert (row.grantor, row.replaced, row.lowered) == (world.ref("m"), True, frozenset({"inherit"}))


def test_no_option_is_revoked_from_a_row_that_is_removed() -> None:
    world = World()
    world.member("boss", "g", admin=True)
    world.member("m", "g", by="boss")
    lowering = revoked(world, "m", by="boss", option="set")
    found: list[Any] = choose_grantors([revoked(world, "boss"), lowering], world.state)
    assert lowering not in found
    (again,) = [change for change in found if isinstance(change, AddMember)]
    assert again.options["set"] is False


def test_before_16_no_membership_depends_on_its_grantor() -> None:
    world = World(15)
    world.member("boss", "g", admin=True)
    world.member("m", "g", by="boss")
    removal = RemoveMember(world.ref("g"), world.ref("boss"), None)
    assert choose_grantors([removal], world.state) == [removal]


def test_member_with_another_row_is_not_added_again() -> None:
    world = World()
    world.member("boss", "g", admin=True)
    world.member("m", "g")
    world.member("m", "g", by="boss")
    found = choose_grantors([revoked(world, "boss")], world.state)
    assert not [change for change in found if isinstance(change, AddMember)]
    assert {c.member.name: c.replaced for c in found if isinstance(c, RemoveMember)} == {"boss": False, "m": True}


def test_creator_row_is_unchanged_when_another_admin_is_removed() -> None:
    world = creator(createrole=True)
    world.member("boss", "g", admin=True)
    world.member("m", "g", by="boss")
    (again,) = [c for c in choose_grantors([revoked(world, "boss")], world.state) if isinstance(c, AddMember)]
    assert (again.grantor, again.options) == (world.ref("m"), {"admin": False, "inherit": True, "set": True})


def test_option_lost_with_its_row_is_reported() -> None:
    world = World()
    world.member("boss", "g", admin=True)
    world.member("m", "g", inherit=True, set=False)
    world.member("m", "g", by="boss")
    lowering = revoked(world, "m", by="boss", option="set")
    found = choose_grantors([revoked(world, "boss"), lowering], world.state)
    (row,) = [c for c in found if isinstance(c, RemoveMember) and c.member.name == "m"]
    assert (row.option, row.replaced, row.lowered) == (None, True, frozenset({"set"}))
    assert not [change for change in found if isinstance(change, AddMember)]


# Non-superuser admin logins


def admins(*names: str) -> list[dict[str, Any]]:
    """Return member entries with the ADMIN option."""
    return [{"name": name, "admin": True} for name in names]


def admin(*groups: str) -> World:
    """Return a server whose admin login inherits these groups."""
    world = World(admin_login="ex")
    for group in groups:
        world.member("ex", group)
    return world


def test_admin_login_with_admin_option_is_the_grantor() -> None:
    world = admin("boss")
    world.member("ex", "g", admin=True)
    world.member("boss", "g", admin=True)
    (change,) = granted(world, make_manifest("m", *admins("ex", "boss")))
    assert change.grantor is None


def test_an_admin_login_that_inherits_admin_option_names_the_nearest_grantor() -> None:
    world = admin("near")
    world.member("near", "far")
    world.member("far", "g", admin=True)
    assert [c.grantor for c in granted(world, make_manifest("m", *admins("far")))] == [world.ref("far")]
    world.member("near", "g", admin=True)
    assert [c.grantor for c in granted(world, make_manifest("m", *admins("far", "near")))] == [world.ref("near")]


def test_group_that_is_not_inherited_cannot_be_the_grantor() -> None:
    world = World(admin_login="ex")
    world.member("ex", "boss", inherit=False)
    world.member("boss", "g", admin=True)
    (change,) = granted(world, make_manifest("m", *admins("boss")))
    assert change.grantor is None


def test_inherited_bootstrap_superuser_is_the_grantor() -> None:
    world = admin("old", "postgres")
    world.member("old", "g", admin=True)
    world.member("m", "g", by="old")
    found = choose_grantors([], world.state, {world.oid("old")})
    assert [(c.member.name, c.grantor) for c in found if isinstance(c, AddMember)] == [("m", world.ref("postgres"))]


def test_role_that_loses_admin_option_cannot_be_the_grantor() -> None:
    world = admin("a", "boss")
    world.member("boss", "g", admin=True)
    world.member("a", "g", by="boss", admin=True)
    world.member("x", "g", by="a")
    found = choose_grantors(changes(world, make_manifest("m", "x", *admins("boss"))), world.state)
    adds = {c.member.name: c.grantor for c in found if isinstance(c, AddMember)}
    assert adds == {"m": world.ref("boss"), "x": world.ref("boss")}


def test_admin_option_is_not_granted_back_to_ones_grantor() -> None:
    world = admin("boss")
    world.member("boss", "g", admin=True)
    world.member("adm", "g", by="boss", admin=True)
    world.member("m", "g", by="adm", admin=True)
    world.member("ex", "g", by="m", admin=True)
    (again,) = granted(world, make_manifest(*admins("boss", "m", "ex")))
    assert (again.member.name, again.grantor, again.options["admin"]) == ("m", world.ref("boss"), True)


def test_the_creator_of_a_role_has_admin_option_on_it() -> None:
    world = World(admin_login="cr")
    world.role("cr", createrole=True, login=True)
    raw: dict[str, Any] = {
        "roles": [*declared("k", "m"), *declared("cr", external=True)],
        "memberships": [{"role": "k", "members": [*admins("cr"), "m"]}],
    }
    assert world.sql(raw)[-1:] == ['GRANT "k" TO "cr", "m" WITH ADMIN FALSE, INHERIT TRUE, SET TRUE']
    raw["memberships"][0]["members"] = "cr"
    assert world.sql(raw)[-1:] == ['GRANT "k" TO "cr" WITH ADMIN FALSE, INHERIT TRUE, SET TRUE']


def test_groups_that_the_admin_login_inherits_lose_members_last() -> None:
    world = admin("near")
    world.member("near", "far", by="far2", admin=True)
    world.member("far", "g", admin=True)
    world.member("x", "g", by="far")
    removals = [revoked(world, "near", "far", by="far2"), revoked(world, "x", by="far")]
    found = choose_grantors(removals, world.state)
    assert [c.late for c in found if isinstance(c, RemoveMember)] == [2, 1]


def test_no_statement_names_an_ignored_role() -> None:
    world = World()
    world.member("boss", "g", admin=True)
    world.member("hidden", "g", by="boss")
    plan = world.outcome({"roles": declared("g"), "ignore_roles": "hidden"}).plan
    ((_change, problem),) = plan.leftovers
    assert plan.changes == ()
    assert (problem.role, problem.code) == ("hidden", "dependent_privileges")


# Cycles


def added(world: World, member: str, group: str) -> AddMember:
    return AddMember(world.ref(group), world.ref(member), {}, "here")


def test_a_membership_that_would_close_a_cycle_is_revoked_first() -> None:
    world = World()
    world.member("a", "b")
    found, problems = prevent_cycles([added(world, "b", "a"), revoked(world, "a", "b")], world.state)
    assert not problems
    assert [change.early for change in found if isinstance(change, RemoveMember)] == [True]


def test_memberships_that_depend_on_an_early_removal_are_revoked_before_it() -> None:
    world = World()
    world.member("a", "b", admin=True)
    world.member("c", "b", by="a")
    raw = {
        "roles": declared("a", "b", "c"),
        "memberships": [{"role": "a", "members": "b"}, {"role": "b", "members": "c"}],
    }
    assert world.sql(raw) == [
        'GRANT "b" TO "c" WITH ADMIN FALSE, INHERIT TRUE, SET TRUE',
        'REVOKE "b" FROM "c" GRANTED BY "a"',
        'REVOKE "b" FROM "a" GRANTED BY "postgres"',
        'GRANT "a" TO "b" WITH ADMIN FALSE, INHERIT TRUE, SET TRUE',
    ]


def test_other_removals_come_last() -> None:
    world = World()
    world.member("x", "y")
    found, _problems = prevent_cycles([added(world, "b", "a"), revoked(world, "x", "y")], world.state)
    assert [change.early for change in found if isinstance(change, RemoveMember)] == [False]


def test_a_remaining_cycle_is_a_problem_that_names_its_roles() -> None:
    world = World()
    world.member("a", "b")
    world.member("b", "c")
    _found, (problem,) = prevent_cycles([added(world, "c", "a")], world.state)
    assert problem.path == "here"
    assert problem.message.endswith("a -> c -> b -> a")


def test_a_membership_with_another_row_still_closes_a_cycle() -> None:
    world = World()
    world.member("a", "b")
    world.member("a", "b", by="boss")
    _found, problems = prevent_cycles([added(world, "b", "a"), revoked(world, "a", "b")], world.state)
    assert len(problems) == 1
