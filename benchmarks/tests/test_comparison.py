# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Interpret each competing tool's files as that tool would, and compare them with the scenario's final state.

The benchmark itself verifies the tools' behavior by comparing the catalogs after each run.
"""

from __future__ import annotations

from collections import defaultdict

import pytest

from benchmarks.comparison import community_postgresql, endstate, ldap2pg, pgroles
from benchmarks.comparison.scenario import FUNCTIONS, PROFILES, VIEWS, Scenario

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


def check(state: EndStateBuilder, scenario: Scenario) -> None:
    assert endstate.describe_differences(endstate.compute(scenario), state.build()) == []


@pytest.mark.parametrize("scenario", SIZES, ids=str)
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


@pytest.mark.parametrize("scenario", SIZES, ids=str)
def test_ldap2pg(scenario: Scenario) -> None:
    configuration, state = ldap2pg.build_configuration(scenario), EndStateBuilder(scenario)
    assert configuration["postgres"]["databases_query"] == ["bench"]
    assert set(configuration["postgres"]["schemas_query"]) == state.schemas
    kinds = {
        "ALL TABLES IN SCHEMA": ("table", "view"),
        ldap2pg.PLAIN_TABLES: ("table",),
        "ALL SEQUENCES IN SCHEMA": ("sequence",),
        "ALL FUNCTIONS IN SCHEMA": ("function",),
        "SCHEMA": ("schema",),
    }
    for rule in configuration["rules"]:
        for role in rule.get("roles", []):
            for name in role.get("names") or [role["name"]]:
                state.add_role(name, "LOGIN" if role["options"] == "LOGIN" else "")
                for group in role.get("parents", []):
                    state.add_member(group, name)
        for grant in rule.get("grant", []):
            assert grant["database"] == "__all__"
            for privilege in configuration["privileges"][grant["privilege"]]:
                for kind in kinds[privilege["on"]]:
                    state.add_grant(grant["role"], [privilege["type"]], kind, grant["schema"])
    check(state, scenario)


@pytest.mark.parametrize("scenario", SIZES, ids=str)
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


@pytest.mark.parametrize("scenario", [Scenario(10, 10), Scenario(20, 50), Scenario(100, 100)], ids=str)
def test_sample_has_the_proportions_of_the_whole(scenario: Scenario) -> None:
    whole = community_postgresql.list_items(scenario)
    part = whole.take_sample(community_postgresql.SAMPLE)
    assert part.count == community_postgresql.SAMPLE
    for kind in ("groups", "logins", "memberships", "privileges"):
        exact = part.count * len(getattr(whole, kind)) / whole.count
        assert abs(len(getattr(part, kind)) - exact) < 1
    roles = {*part.groups, *part.logins}
    for membership in part.memberships:
        assert membership["members"]
        assert {membership["group"], *membership["members"]} <= roles
    for item in part.privileges:
        assert item["roles"]
        assert set(item["roles"].split(",")) <= roles


def test_profiles_suit_the_other_tools() -> None:
    """Two tools' files assume that SELECT on tables implies SELECT on views, and that views have no other grants."""
    for by_kind in PROFILES.values():
        assert set(by_kind["view"]) <= set(by_kind["table"])
        assert by_kind["view"] == ["SELECT"]
