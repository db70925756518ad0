# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test manifest compilation: profile expansion, membership merging and cross-reference checks."""

from __future__ import annotations

import time
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.findings import (
    Finding,
    ManifestInvalid,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.privileges import COVERS
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.manifest.declarations import EntryCollector
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.manifest.expand import expand
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.policy import (
    DefaultPrivilegeEntry,
    DesiredMembership,
    DesiredRole,
    DesiredSchema,
    GrantEntry,
    Policy,
)
from ansible_collections.pg_access.reconcile.tests.support.unit.arguments import read_policy
from ansible_collections.pg_access.reconcile.tests.support.unit.declared import read
from ansible_collections.pg_access.reconcile.tests.support.unit.findings import list_texts
from ansible_collections.pg_access.reconcile.tests.support.unit.world import World, default

TABLES = COVERS["table"]
USAGE_ON_SCHEMA = {"privileges": "USAGE", "object": {"type": "schema"}}
SELECT_ON_TABLES = {"privileges": "SELECT", "object": {"type": "table", "name": "*"}}
READER = {"grants": [USAGE_ON_SCHEMA, SELECT_ON_TABLES]}


def roles(*names: str) -> list[dict[str, Any]]:
    return [{"name": name} for name in names]


def rule(role: str = "app", privileges: tuple[str, ...] = ("SELECT",), **keys: Any) -> dict[str, Any]:
    return {
        "role": role,
        "privileges": list(privileges),
        "object": {"type": "table", "schema": "s", "name": "t"},
        **keys,
    }


def problems(raw: dict[str, Any]) -> tuple[Finding, ...]:
    with pytest.raises(ManifestInvalid) as caught:
        read_policy(raw)
    return caught.value.problems


def only(raw: dict[str, Any]) -> Finding:
    found = problems(raw)
    assert len(found) == 1, [problem.text for problem in found]
    return found[0]


# The compiled policy


def test_empty_manifest_declares_nothing() -> None:
    assert expand(EntryCollector()) == Policy()


def test_profile_generates_a_role_for_each_schema() -> None:
    policy = read_policy(
        {
            "profiles": {"reader": {**READER, "login": False, "inherit": True}},
            "schemas": [{"name": ["a", "b"], "owner": "o", "profiles": "reader"}],
        }
    )
    assert policy.roles["a_reader"] == DesiredRole(
        name="a_reader",
        source="schemas[0].profiles",
        generated=True,
        attributes={"login": False, "inherit": True},
        profile="reader",
        schema="a",
        role_pattern="{schema}_{profile}",
    )
    usage, select = frozenset({"USAGE"}), frozenset({"SELECT"})
    path = "profiles.reader.grants"
    assert policy.grants == (
        GrantEntry(("a_reader",), usage, ("schema",), None, "a", f"{path}[0] for a_reader", profile="reader"),
        GrantEntry(("a_reader",), select, TABLES, "a", "*", f"{path}[1] for a_reader", profile="reader"),
        GrantEntry(("b_reader",), usage, ("schema",), None, "b", f"{path}[0] for b_reader", profile="reader"),
        GrantEntry(("b_reader",), select, TABLES, "b", "*", f"{path}[1] for b_reader", profile="reader"),
    )
    assert policy.schemas == {
        name: DesiredSchema(name, "schemas[0]", owner="o", create_owner="o", object_owner="o") for name in ("a", "b")
    }


def test_direct_grants_precede_profile_grants_in_order() -> None:
    policy = read_policy(
        {
            "roles": roles("app"),
            "profiles": {"r": {"grants": [USAGE_ON_SCHEMA]}},
            "schemas": [{"name": "s", "profiles": ["r"]}],
            "grants": [rule(), rule(privileges=("INSERT",), state="absent"), rule("PUBLIC")],
        }
    )
    assert [found.source for found in policy.grants] == [
        "grants[0]",
        "grants[1]",
        "grants[2]",
        "profiles.r.grants[0] for s_r",
    ]
    assert [found.present for found in policy.grants] == [True, False, True, True]
    assert policy.grants[2].roles == ("public",)


@pytest.mark.parametrize(
    "whole, own, name",
    [
        (None, None, "inv_editor"),
        ("{profile}_{schema}", None, "editor_inv"),
        ("{profile}_{schema}", "only {profile}", "only editor"),
        (None, "{schema}{schema}{profile}", "invinveditor"),
    ],
)
def test_role_pattern_of_a_schema_takes_precedence(whole: Any, own: Any, name: str) -> None:
    raw = {
        **({"role_pattern": whole} if whole else {}),
        "profiles": {"editor": {}},
        "schemas": [{"name": "inv", "profiles": ["editor"], **({"role_pattern": own} if own else {})}],
    }
    assert set(read_policy(raw).roles) == {name}


def test_placeholders_are_substituted_once() -> None:
    raw = {"profiles": {"{schema}": {}}, "schemas": [{"name": "{profile}", "profiles": ["{schema}"]}]}
    assert set(read_policy(raw).roles) == {"{profile}_{schema}"}


def test_declared_roles_have_only_the_specified_attributes() -> None:
    policy = read_policy(
        {
            "roles": [
                {"name": "a", "login": True, "connection_limit": 0, "comment": ""},
                {"name": "b", "external": True, "privilege_reconciliation": "additive"},
            ]
        }
    )
    assert policy.roles == {
        "a": DesiredRole("a", "roles[0]", comment="", attributes={"login": True, "connection_limit": 0}),
        "b": DesiredRole("b", "roles[1]", external=True, additive=True),
    }


def test_memberships_of_one_group_are_merged() -> None:
    policy = read_policy(
        {
            "roles": roles("g", "m", "n"),
            "memberships": [
                {"role": "g", "members": [{"name": "m", "admin": False}, {"name": "n", "set": False}]},
                {"role": "g", "members": [{"name": "m"}], "exclusive": True},
                {"role": "pg_monitor", "members": [{"name": "m"}]},
            ],
        }
    )
    assert policy.memberships == {
        ("g", "m"): DesiredMembership("g", "m", "memberships[0].members[0]"),
        ("g", "n"): DesiredMembership("g", "n", "memberships[0].members[1]", set=False),
        ("pg_monitor", "m"): DesiredMembership("pg_monitor", "m", "memberships[2].members[0]"),
    }
    assert policy.member_lists == {"g": "memberships[0]", "pg_monitor": "memberships[2]"}
    assert policy.exclusive_groups == {"g"}


def test_referenced_roles_keep_the_path_of_their_first_reference() -> None:
    policy = read_policy(
        {
            "roles": roles("app"),
            "grants": [rule("app"), rule("pg_monitor"), rule("other"), rule("PUBLIC")],
            "schemas": [{"name": "s", "owner": "azure_pg_admin"}],
        }
    )
    assert policy.named_roles == {
        "app": "roles[0]",
        "azure_pg_admin": "schemas[0].owner",
        "pg_monitor": "grants[1].role",
        "other": "grants[2].role",
    }


# Unknown names


@pytest.mark.parametrize(
    "raw, path",
    [
        ({"schemas": [{"name": "s", "owner": "ap"}]}, "schemas[0].owner"),
        ({"memberships": [{"role": "ap", "members": "app"}]}, "memberships[0].role"),
        ({"memberships": [{"role": "app", "members": ["app2", "ap"]}]}, "memberships[0].members[1]"),
        ({"roles": [{"name": "x", "member_of": "ap"}]}, "roles[0].member_of"),
        ({"grants": [rule("ap")]}, "grants[0].role"),
        ({"default_privileges": [default("ap", None, "type", "app", "ALL")]}, "default_privileges[0].owner"),
        ({"default_privileges": [default("app", None, "type", "ap", "ALL")]}, "default_privileges[0].grant[0].role"),
    ],
)
def test_referenced_role_must_exist(raw: dict[str, Any], path: str) -> None:
    world = World()
    world.role("app")
    world.role("app2")
    world.table("s", "t", "app")
    (problem,) = world.outcome(raw).problems
    assert (problem.code, problem.path, problem.role) == ("object_missing", path, "ap")
    assert 'Did you mean "app"?' in str(problem.hint)


def test_unknown_profile_gets_a_suggestion() -> None:
    problem = only({"profiles": {"editor": {}}, "schemas": [{"name": "s", "profiles": ["editr"]}]})
    assert problem.path == "schemas[0].profiles[0]"
    assert (problem.message, problem.hint) == ('unknown profile "editr"', 'Did you mean "editor"?')


def test_invalid_declarations_cause_no_unknown_name_errors() -> None:
    assert [problem.path for problem in problems({"roles": {"app": {}}, "grants": [rule("app")]})] == ["roles"]
    raw = {"profiles": [], "schemas": [{"name": "s", "profiles": ["x"]}], "grants": [rule("s_x")]}
    assert [problem.path for problem in problems(raw)] == ["profiles"]


def test_invalid_declaration_still_declares_its_name() -> None:
    raw = {
        "roles": [{"name": "app", "login": "yes"}],
        "profiles": {"p": {"login": 1}},
        "schemas": [{"name": "s", "owner": 5, "profiles": ["p"]}],
        "grants": [rule("app"), rule("s_p")],
    }
    assert {problem.path for problem in problems(raw)} == {"roles[0].login", "profiles.p.login", "schemas[0].owner"}


def test_syntax_and_reference_errors_are_reported_together() -> None:
    raw = {"roles": [{"name": "app", "lgin": True}], "schemas": [{"name": "s", "profiles": "x"}]}
    assert [problem.path for problem in problems(raw)] == ["roles[0].lgin", "schemas[0].profiles"]


# Generated roles


def test_generated_role_names_collide() -> None:
    raw = {
        "profiles": {"c": {}, "b_c": {}},
        "schemas": [{"name": "a_b", "profiles": ["c"]}, {"name": "a", "profiles": ["b_c"]}],
    }
    problem = only(raw)
    assert (problem.path, problem.role) == ("schemas[1].profiles[0]", "a_b_c")
    assert "schemas[0].profiles[0]" in problem.message
    assert "schemas[1].profiles[0]" in problem.message


def test_duplicate_profile_in_a_schema() -> None:
    raw = {"profiles": {"p": {}}, "schemas": [{"name": "s", "profiles": ["p", "p"]}]}
    assert only(raw).path == "schemas[0].profiles[1]"


def test_declared_role_collides_with_a_generated_role() -> None:
    raw = {"roles": roles("s_p"), "profiles": {"p": {}}, "schemas": [{"name": "s", "profiles": ["p"]}]}
    problem = only(raw)
    assert problem.path == "schemas[0].profiles[0]"
    assert "roles[0]" in problem.message


@pytest.mark.parametrize(
    "schema, profile, pattern, message",
    [
        ("s" * 40, "p" * 30, "{schema}_{profile}", "is 71 bytes long"),
        ("é" * 31, "p", "{schema}_{profile}", "is 64 bytes long"),
        ("s", "public", "{profile}", "is reserved"),
        ("s", "x", "pg_{profile}", 'starts with "pg_"'),
    ],
)
def test_invalid_generated_role_name(schema: str, profile: str, pattern: Any, message: str) -> None:
    raw = {"profiles": {profile: {}}, "schemas": [{"name": schema, "profiles": [profile], "role_pattern": pattern}]}
    problem = only(raw)
    assert problem.path == "schemas[0].profiles[0]"
    assert message in problem.message


def test_both_membership_notations_are_merged() -> None:
    policy = read_policy(
        {
            "roles": [
                {"name": "a", "member_of": ["g", {"name": "pg_monitor", "admin": True}]},
                {"name": "e", "external": True, "member_of": []},
            ],
            "memberships": [{"role": "g", "members": ["a", "c"]}, {"role": "e", "exclusive": True}],
        }
    )
    assert policy.memberships == {
        ("g", "a"): DesiredMembership("g", "a", "memberships[0].members[0]"),
        ("g", "c"): DesiredMembership("g", "c", "memberships[0].members[1]"),
        ("pg_monitor", "a"): DesiredMembership("pg_monitor", "a", "roles[0].member_of[1]", admin=True),
    }
    assert policy.exclusive_groups == {"e"}
    assert policy.member_of == {"a": "roles[0].member_of", "e": "roles[1].member_of"}
    assert policy.member_lists == {"g": "memberships[0]", "e": "memberships[1]"}


# Memberships


def member(group: str, name: str, **options: Any) -> dict[str, Any]:
    return {"role": group, "members": [{"name": name, **options}]}


def test_role_cannot_be_a_member_of_itself() -> None:
    problem = only({"roles": roles("a"), "memberships": [member("a", "a")]})
    assert (problem.path, problem.role) == ("memberships[0].members[0]", "a")
    assert problem.message == 'role "a" cannot be a member of itself'


def test_cycle_is_reported_with_its_roles() -> None:
    raw = {
        "roles": roles("a", "b", "c", "d"),
        "memberships": [member("a", "b"), member("b", "c"), member("c", "a"), member("d", "a"), member("c", "d")],
    }
    found = problems(raw)
    printed = [problem.message.rpartition(": ")[2] for problem in found]
    for line in printed:
        names = line.split(" -> ")
        assert names[0] == names[-1]
        edges = {(entry["role"], entry["members"][0]["name"]) for entry in raw["memberships"]}
        assert all((group, name) in edges for name, group in zip(names, names[1:]))
    assert any(len(line.split(" -> ")) == 4 for line in printed)
    assert all(str(problem.path).startswith("memberships[") for problem in found)


def test_two_paths_to_a_group_are_not_a_cycle() -> None:
    raw = {
        "roles": roles("a", "b", "c", "d"),
        "memberships": [member("a", "b"), member("a", "c"), member("b", "d"), member("c", "d")],
    }
    assert len(read_policy(raw).memberships) == 4


@pytest.mark.parametrize(
    "stanza, message",
    [
        (member("pg_database_owner", "a"), "cannot have explicit members"),
        (member("a", "pg_database_owner"), "cannot be a member"),
    ],
)
def test_pg_database_owner_cannot_be_a_group_or_a_member(stanza: dict[str, Any], message: str) -> None:
    problem = only({"roles": roles("a"), "memberships": [stanza]})
    assert problem.path == "memberships[0].members[0]"
    assert message in problem.message


@pytest.mark.parametrize(
    "one, other", [({"inherit": True}, {"inherit": False}), ({"admin": True}, {}), ({}, {"set": True})]
)
def test_one_membership_with_different_options(one: dict[str, Any], other: dict[str, Any]) -> None:
    raw = {"roles": roles("g", "m"), "memberships": [member("g", "m", **one), member("g", "m", **other)]}
    problem = only(raw)
    assert (problem.path, problem.role) == ("memberships[1].members[0]", "m")
    assert "memberships[0].members[0]" in problem.message


# Grants


ABSENT = {"state": "absent"}
STAR = {"object": {"type": "table", "schema": "s", "name": "*"}}


@pytest.mark.parametrize(
    "given, taken, idle",
    [
        (rule(), rule(**ABSENT), True),
        (rule(), rule(**STAR, **ABSENT), True),
        (rule(**STAR), rule(**STAR, **ABSENT), True),
        (rule(**STAR, future=True), rule(**ABSENT), False),
        (rule("PUBLIC"), rule("public", **ABSENT), True),
        (rule(), rule("other", **ABSENT), False),
        (rule(privileges=("INSERT",)), rule(privileges=("ALL",), **ABSENT), True),
        (rule(privileges=("ALL",)), rule(**ABSENT), False),
        (rule(columns=["a"]), rule(**ABSENT), True),
        (rule(), rule(columns=["a"], **ABSENT), False),
        (rule(columns=["a"]), rule(columns=["b", "a"], **ABSENT), True),
        (rule(columns=["a", "b"]), rule(columns=["b"], **ABSENT), False),
        (rule(), rule(object={"type": "view", "schema": "s", "name": "t"}, **ABSENT), False),
        (rule(object={"type": "view", "schema": "s", "name": "t"}), rule(**ABSENT), True),
        (rule(), rule(object={"type": "table", "schema": "x", "name": "t"}, **ABSENT), False),
        (rule(), rule(object={"type": "table", "schema": "s", "name": "*", "except": "t"}, **ABSENT), False),
        (
            rule(object={"type": "parameter", "name": "Work_Mem"}, privileges=("SET",)),
            rule(object={"type": "parameter", "name": "WORK_mem"}, privileges=("SET",), **ABSENT),
            True,
        ),
    ],
)
def test_entry_without_effect_causes_a_warning(given: dict[str, Any], taken: dict[str, Any], idle: bool) -> None:
    warnings = list_texts(read_policy({"grants": [taken, given]}).warnings)
    assert warnings == (("grants[1] has no effect, because grants[0] revokes the same privileges",) if idle else ())


def test_grants_keep_their_columns_and_grant_option() -> None:
    line = {"role": "app", "privileges": "ALL", "on_type": "large_object", "with_grant_option": True}
    policy = read_policy(
        {
            "profiles": {
                "p": {"grants": [{**SELECT_ON_TABLES, "columns": ["b", "a", "b"], "with_grant_option": True}]}
            },
            "schemas": [{"name": "s", "profiles": ["p"]}],
            "grants": [
                rule(columns=["z", "a"], privileges=("ALL",)),
                rule(object={"type": "parameter", "name": "Work_Mem"}, privileges=("SET",), with_grant_option=True),
            ],
            "default_privileges": [{"owner": "o", "grant": [line]}],
        }
    )
    four = frozenset({"SELECT", "INSERT", "UPDATE", "REFERENCES"})
    path, option = "profiles.p.grants[0] for s_p", {"with_grant_option": True}
    assert policy.grants == (
        GrantEntry(("app",), four, TABLES, "s", "t", "grants[0]", columns=("a", "z")),
        GrantEntry(("app",), frozenset({"SET"}), ("parameter",), None, "work_mem", "grants[1]", **option),
        GrantEntry(("s_p",), frozenset({"SELECT"}), TABLES, "s", "*", path, columns=("a", "b"), profile="p", **option),
    )
    assert policy.default_privileges == (
        DefaultPrivilegeEntry(
            "o", None, "large_object", "app", frozenset({"ALL"}), "default_privileges[0].grant[0]", **option
        ),
    )


def test_absent_entry_can_override_a_profile() -> None:
    raw = {
        "profiles": {"r": {"grants": [SELECT_ON_TABLES]}},
        "schemas": [{"name": "s", "profiles": ["r"]}],
        "grants": [rule("s_r", **STAR, **ABSENT)],
    }
    (warning,) = list_texts(read_policy(raw).warnings)
    assert warning == "profiles.r.grants[0] for s_r has no effect, because grants[0] revokes the same privileges"


@pytest.mark.parametrize("owner", [None, 5])
def test_default_privileges_need_an_owner(owner: Any) -> None:
    grant = {"role": "app", "privileges": "SELECT", "on_type": "table"}
    problem = only({"default_privileges": [{"owner": owner, "schema": "s", "grant": [grant]}]})
    assert problem.path == "default_privileges[0].owner"


# Scalability


def big(rules: int) -> dict[str, Any]:
    return {
        "roles": roles(*(f"role_{number}" for number in range(500))),
        "grants": [
            {
                "role": f"role_{number % 500}",
                "privileges": ["SELECT", "INSERT"],
                "object": {"type": "table", "schema": f"s{number % 50}", "name": f"t{number}"},
            }
            for number in range(rules)
        ],
    }


def seconds(raw: dict[str, Any]) -> float:
    start = time.process_time()
    read_policy(raw)
    return time.process_time() - start


def test_compile_time_is_linear_in_the_number_of_entries() -> None:
    """Ten times as many entries should take ten times as long, whereas quadratic code would take a hundred times."""
    few = min(seconds(big(1000)) for attempt in range(3))
    assert seconds(big(10000)) < 30 * few


def test_three_hundred_profile_roles_expand_quickly() -> None:
    raw = {
        "profiles": dict.fromkeys(("a", "b", "c"), READER),
        "schemas": [{"name": f"s{number}", "profiles": ["a", "b", "c"]} for number in range(100)],
    }
    start = time.process_time()
    policy = read_policy(raw)
    assert time.process_time() - start < 5
    assert (len(policy.roles), len(policy.grants)) == (300, 600)


def test_separate_load_and_expand_match_the_combined_call() -> None:
    raw = {"roles": roles("app"), "grants": [rule()]}
    assert expand(read(raw)) == read_policy(raw)


def test_membership_in_both_notations_with_different_options() -> None:
    raw = {"roles": [{"name": "m", "member_of": {"name": "g", "admin": True}}], "memberships": [member("g", "m")]}
    problem = only(raw)
    assert (problem.path, problem.role) == ("roles[0].member_of", "m")
    assert "memberships[0].members[0]" in problem.message


def test_cycle_is_detected_across_all_notations() -> None:
    raw = {
        "roles": [{"name": "a", "member_of": ["b"]}, {"name": "b", "member_of": "c"}],
        "memberships": [member("a", "c")],
    }
    problem = only(raw)
    assert "each role is a member of the next" in problem.message
    assert all(f"{name} -> " in problem.message for name in "abc")


def test_no_role_can_be_a_member_of_itself_or_pg_database_owner() -> None:
    problem = only({"roles": [{"name": "a", "member_of": "a"}]})
    assert (problem.path, problem.role) == ("roles[0].member_of", "a")
    problem = only({"roles": [{"name": "a", "member_of": ["pg_database_owner"]}]})
    assert problem.path == "roles[0].member_of[0]"
    assert "pg_database_owner" in problem.message
