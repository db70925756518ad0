# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Interpret each competing tool's files as that tool would, and compare them with the scenario's final state.

The benchmark itself verifies the tools' behavior by comparing the catalogs after each run.
"""

from __future__ import annotations

import sys
from collections import defaultdict
from pathlib import Path
from typing import Any

import pytest
import yaml

from benchmarks import endstate
from benchmarks.rivals import (
    Command,
    Rival,
    Target,
    community_postgresql,
    create_rivals,
    fetching,
    ldap2pg,
    pgroles,
    pgsesame,
)
from benchmarks.scenario import FUNCTIONS, PROFILES, VIEWS, Scenario

SCENARIO = Scenario(7, 12)
SIZES = [Scenario(4, 11), SCENARIO, Scenario(100, 10)]


class EndStateBuilder:
    """Collects roles, memberships and privileges as the rows of an end state."""

    def __init__(self, scenario: Scenario) -> None:
        self.rows: set[endstate.Row] = set()
        self.schemas = set(scenario.schema_names)
        self._privileges: dict[tuple[str, str, str], dict[str, set[str]]] = defaultdict(lambda: defaultdict(set))
        self._names = {
            "schema": [""],
            "table": [f"t{number}" for number in range(1, scenario.tables + 1)],
            "sequence": [f"t{number}_id_seq" for number in range(1, scenario.tables + 1)],
            "view": [f"v{number}" for number in range(1, VIEWS + 1)],
            "function": [f"f{number}(a integer, b text)" for number in range(1, FUNCTIONS + 1)],
        }

    def add_role(self, name: str, attributes: str = "") -> None:
        self.rows.add(("role", name, attributes))

    def add_member(self, group: str, member: str) -> None:
        self.rows.add(("membership", group, member, ""))

    def add_grant(
        self, role: str, privileges: list[str], kind: str, schema: str, names: list[str] | None = None
    ) -> None:
        """Add privileges on these objects, or on all objects of the kind in the schema."""
        assert schema in self.schemas
        for name in self._names[kind] if names is None else names:
            assert name in self._names[kind]
            self._privileges[kind, schema, name][role].update(privileges)

    def build(self) -> endstate.EndState:
        for (kind, schema, name), by_role in self._privileges.items():
            entries = " ".join(f"{role}={','.join(sorted(names))}" for role, names in sorted(by_role.items()))
            self.rows.add((kind, schema, name, entries))
        return frozenset(self.rows)


def build_target(directory: Path) -> Target:
    return Target("/run/pg", 5433, "postgres", "bench", 18, directory)


def check(state: EndStateBuilder, scenario: Scenario) -> None:
    assert endstate.describe_differences(endstate.compute(scenario), state.build()) == []


@pytest.mark.parametrize("scenario", SIZES, ids=lambda scenario: scenario.name)
def test_pgsesame(scenario: Scenario) -> None:
    state = EndStateBuilder(scenario)
    for name, principal in pgsesame.build_specification(scenario)["principals"].items():
        state.add_role(name, "LOGIN" if principal["type"] == "user" else "")
        for group in principal.get("member_of", []):
            state.add_member(group, name)
        for kind, by_privilege in principal.get("privileges", {}).items():
            for privilege, patterns in by_privilege.items():
                for pattern in patterns:
                    schema, *star = pattern.split(".")
                    assert star == ([] if kind == "schemas" else ["*"])
                    state.add_grant(name, [privilege.upper()], kind[:-1], schema)
    check(state, scenario)


@pytest.mark.parametrize("scenario", SIZES, ids=lambda scenario: scenario.name)
def test_pgroles(scenario: Scenario) -> None:
    manifest, state = pgroles.build_manifest(scenario), EndStateBuilder(scenario)
    for role in manifest["roles"]:
        state.add_role(role["name"], "LOGIN" if role["login"] else "")
    for schema in manifest["schemas"]:
        for profile in schema["profiles"]:
            role = f"{schema['name']}-{profile}"
            state.add_role(role)
            for grant in manifest["profiles"][profile]["grants"]:
                state.add_grant(role, grant["privileges"], grant["object"]["type"], schema["name"])
    for membership in manifest["memberships"]:
        for member in membership["members"]:
            state.add_member(membership["role"], member["name"])
    check(state, scenario)


@pytest.mark.parametrize("scenario", SIZES, ids=lambda scenario: scenario.name)
def test_ldap2pg(scenario: Scenario) -> None:
    configuration, state = ldap2pg.build_configuration(scenario, "bench"), EndStateBuilder(scenario)
    assert configuration["postgres"]["databases_query"] == ["bench"]
    assert set(configuration["postgres"]["schemas_query"]) == state.schemas
    kinds = {
        "tables": ("table", "view"),
        "sequences": ("sequence",),
        "functions": ("function",),
        "schemas": ("schema",),
    }
    for rule in configuration["sync_map"]:
        for role in rule.get("roles", []):
            for name in role.get("names") or [role["name"]]:
                state.add_role(name, "LOGIN" if role["options"] == "LOGIN" else "")
                for group in role.get("parents", []):
                    state.add_member(group, name)
        for grant in rule.get("grant", []):
            assert grant["database"] == "bench"
            for name in configuration["privileges"][grant["privilege"]]:
                # __select_on_all_tables__, __usage_on_schemas__ or delete_on_plain_tables
                verb, words = name.strip("_").split("_on_")
                kind = words.removeprefix("all_").removeprefix("plain_")
                affected = ("table",) if words == "plain_tables" else kinds[kind]
                for each in affected:
                    state.add_grant(grant["role"], [verb.upper()], each, grant["schema"])
    check(state, scenario)


def test_ldap2pg_custom_privileges_match_their_names() -> None:
    privileges = {
        name: rule
        for name, rule in ldap2pg.build_configuration(SCENARIO, "bench")["privileges"].items()
        if isinstance(rule, dict)
    }
    assert set(privileges) == {f"{verb}_on_plain_tables" for verb in ("insert", "update", "delete")}
    for name, rule in privileges.items():
        verb = name.split("_")[0].upper()
        # The tool inserts quoted names, too.
        filled = rule["grant"].format(database='"d"', schema='"s000"', owner='"o"', role='"s000-app"')
        assert f"GRANT {verb} ON TABLE ' ||" in filled
        assert "' TO \"s000-app\"'" in filled
        assert "'\"s000\"'::regnamespace" in filled
        assert f"privilege_type = '{verb}'" in rule["inspect"]
        assert f"REVOKE {verb} ON TABLE ' ||" in rule["revoke"].format(database="", schema="", owner="", role="")


@pytest.mark.parametrize("scenario", SIZES, ids=lambda scenario: scenario.name)
def test_community_postgresql(scenario: Scenario) -> None:
    items, state = community_postgresql.list_items(scenario), EndStateBuilder(scenario)
    assert items.count == 18 * scenario.schemas
    for name in items.groups:
        state.add_role(name)
    for name in items.logins:
        state.add_role(name, "LOGIN")
    for membership in items.memberships:
        for member in membership["members"]:
            state.add_member(membership["group"], member)
    for item in items.privileges:
        # In GRANT, "table" includes views.
        kinds = ["table", "view"] if (item["type"], item["objs"]) == ("table", "ALL_IN_SCHEMA") else [item["type"]]
        for role in item["roles"].split(","):
            for kind in kinds:
                names = None if item["objs"] == "ALL_IN_SCHEMA" or kind == "schema" else item["objs"].split(",")
                schema = item["objs"] if kind == "schema" else item["schema"]
                state.add_grant(role, item["privs"].split(","), kind, schema, names)
    check(state, scenario)


@pytest.mark.parametrize(
    "scenario", [Scenario(4, 11), Scenario(20, 50), Scenario(100, 100)], ids=lambda scenario: scenario.name
)
def test_sample_has_the_proportions_of_the_whole(scenario: Scenario) -> None:
    whole = community_postgresql.list_items(scenario)
    part = whole.take_sample(60)
    assert part.count == 60
    for kind in ("groups", "logins", "memberships", "privileges"):
        exact = 60 * len(getattr(whole, kind)) / whole.count
        assert abs(len(getattr(part, kind)) - exact) < 1
    roles = {*part.groups, *part.logins}
    for membership in part.memberships:
        assert membership["members"]
        assert {membership["group"], *membership["members"]} <= roles
    for item in part.privileges:
        assert item["roles"]
        assert set(item["roles"].split(",")) <= roles


def test_playbook_of_all_items(tmp_path: Path) -> None:
    rival = community_postgresql.CommunityPostgresql(sample=None)
    rival.write(SCENARIO, build_target(tmp_path))
    (play,) = yaml.safe_load((tmp_path / "roles.yml").read_text())
    items = community_postgresql.list_items(SCENARIO)
    assert [task["loop"] for task in play["tasks"]] == [items.groups, items.logins, items.memberships, items.privileges]
    assert play["module_defaults"]["community.postgresql.postgresql_privs"] == {
        "login_unix_socket": "/run/pg",
        "login_port": 5433,
        "login_user": "postgres",
        "login_db": "bench",
    }
    command = rival.apply(SCENARIO, build_target(tmp_path))
    assert (command.scale, command.items, command.check_end_state) == (1.0, 0, True)


def test_only_the_time_for_items_is_scaled(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    rival = community_postgresql.CommunityPostgresql()
    monkeypatch.setattr(rival, "_measure_start", lambda command: 2.0)
    rival.write(SCENARIO, build_target(tmp_path))
    command = rival.apply(SCENARIO, build_target(tmp_path))
    assert (command.scale, command.fixed, command.items, command.check_end_state) == (126 / 60, 2.0, 60, False)
    assert command.scale_seconds(12.0) == pytest.approx(2 + 10 * 126 / 60)
    assert command.scale_seconds(1.5) == 2.0
    # A scenario smaller than the sample runs completely.
    rival.write(Scenario(2, 5), build_target(tmp_path))
    small = rival.apply(Scenario(2, 5), build_target(tmp_path))
    assert (small.scale, small.items, small.check_end_state) == (1.0, 36, True)


def test_unscaled_seconds_stay_as_measured() -> None:
    assert Command(["x"], {}, Path()).scale_seconds(1.25) == 1.25


@pytest.mark.parametrize(
    "rival", [rival for rival in create_rivals() if rival.name != "community.postgresql"], ids=lambda rival: rival.name
)
def test_commands_read_the_written_file(rival: Rival, tmp_path: Path) -> None:
    rival.write(SCENARIO, build_target(tmp_path))
    (file,) = tmp_path.iterdir()
    assert isinstance(yaml.safe_load(file.read_text()), dict)
    plan = rival.plan(SCENARIO, build_target(tmp_path))
    assert plan is not None
    for command in (rival.idle(SCENARIO, build_target(tmp_path)), plan, rival.apply(SCENARIO, build_target(tmp_path))):
        assert file.name in command.arguments
        assert command.cwd == tmp_path
        assert command.check_end_state
        assert "/run/pg" in " ".join(command.environment.values()).replace("%2F", "/")
        assert "5433" in " ".join(command.environment.values())
    assert plan.arguments != rival.apply(SCENARIO, build_target(tmp_path)).arguments


@pytest.mark.parametrize("rival", create_rivals(), ids=lambda rival: rival.name)
def test_failed_installation_gives_the_reason(
    rival: Rival, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    program = tmp_path / "fails"
    program.write_text("#!/bin/sh\necho no answer from registry.example >&2\nexit 7\n")
    program.chmod(0o755)
    (tmp_path / "cargo").symlink_to(program)
    monkeypatch.setattr(sys, "executable", str(program))
    monkeypatch.setenv("PATH", str(tmp_path))
    assert rival.install(tmp_path / "cache") is None
    assert rival.why.startswith("The ")
    assert "failed with exit code 7." in rival.why
    assert "registry.example" not in rival.why
    assert "registry.example" in capsys.readouterr().err


def test_installed_packages_are_not_fetched_again(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    commands: list[tuple[str, ...]] = []

    def run(purpose: str, *command: str | Path, **options: Any) -> str:
        commands.append(tuple(str(word) for word in command))
        (tmp_path / "tool").mkdir(exist_ok=True)
        return ""

    monkeypatch.setattr(fetching, "run", run)
    for _again in range(2):
        assert (
            fetching.create_environment(tmp_path / "tool", ["a", "b"], ["--no-deps", "c"]) == tmp_path / "tool" / "bin"
        )
    assert [command[-2:] for command in commands[1:]] == [("a", "b"), ("--no-deps", "c")]
    fetching.create_environment(tmp_path / "tool", ["a"])
    assert commands[-1][-1] == "a"


def test_profiles_suit_the_other_tools() -> None:
    """Two tools' files assume that SELECT on tables implies SELECT on views, and that views have no other grants."""
    for by_kind in PROFILES.values():
        assert set(by_kind["view"]) <= set(by_kind["table"])
        assert by_kind["view"] == ["SELECT"]
