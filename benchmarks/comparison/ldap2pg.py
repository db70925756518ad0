# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""ldap2pg: roles and grants from YAML rules, which need no LDAP server if they name the roles.

Its built-in privileges cover all objects of a kind in a schema. Covering tables but not views requires custom
privileges: a query for existing grants, and statements that grant and revoke.
"""

from __future__ import annotations

from pathlib import Path
from typing import Any

from benchmarks.cluster import Cluster, Command
from benchmarks.comparison.scenario import PROFILES, Scenario
from benchmarks.plays import write_yaml

_FILE = "ldap2pg.yml"

#: ldap2pg's names for the scenario's privileges. All others are custom.
_NAMES = {
    ("table", "SELECT"): "__select_on_all_tables__",
    ("sequence", "USAGE"): "__usage_on_all_sequences__",
    ("sequence", "SELECT"): "__select_on_all_sequences__",
    ("function", "EXECUTE"): "__execute_on_all_functions__",
}


def define_custom_privilege(privilege: str) -> dict[str, str]:
    """Define a privilege on all tables of a schema, but not on its views, with one statement for all tables.

    Each needs its own query: ldap2pg would revoke what the query finds for another privilege.
    """

    def write_statement(verb: str, preposition: str) -> str:
        return (
            "DO $do$ BEGIN EXECUTE (\n"
            f"  SELECT '{verb} {privilege} ON TABLE ' || string_agg(oid::regclass::text, ', ')"
            f" || ' {preposition} {{role}}'\n"
            "  FROM pg_class WHERE relkind IN ('r', 'p') AND relnamespace = '{schema}'::regnamespace\n"
            "); END $do$"
        )

    inspect = f"""
    WITH relations AS (
      SELECT nspname, relowner, relacl, count(*) OVER (PARTITION BY nspname) AS tables
      FROM pg_class JOIN pg_namespace AS nsp ON nsp.oid = relnamespace
      WHERE relkind IN ('r', 'p') AND nspname <> 'information_schema' AND nspname !~ '^pg_'
    )
    SELECT nspname, rolname, count(*) = min(tables) AS "full"
    FROM relations CROSS JOIN aclexplode(relacl) AS entry JOIN pg_roles AS role ON role.oid = grantee
    WHERE privilege_type = '{privilege}' AND grantee <> relowner
    GROUP BY nspname, rolname"""
    return {
        "type": "nspacl",
        "inspect": inspect,
        "grant": write_statement("GRANT", "TO"),
        "revoke": write_statement("REVOKE", "FROM"),
    }


def build_configuration(scenario: Scenario) -> dict[str, Any]:
    """Return the configuration, with one privilege alias for each profile and one rule for each role."""
    privileges: dict[str, Any] = {}
    for profile, by_kind in PROFILES.items():
        names = ["__usage_on_schemas__"]
        for kind, kind_privileges in by_kind.items():
            for keyword in kind_privileges:
                # "All tables" includes views.
                if kind == "view" and keyword in by_kind["table"]:
                    continue
                name = _NAMES.get((kind, keyword))
                if name is None:
                    name = f"{keyword.lower()}_on_plain_{kind}s"
                    privileges[name] = define_custom_privilege(keyword)
                names.append(name)
        privileges[profile] = names
    return {
        "version": 5,
        "postgres": {
            "databases_query": scenario.database_names,
            "schemas_query": scenario.schema_names,
        },
        "privileges": privileges,
        "sync_map": [
            {"roles": [{"names": scenario.profile_roles, "options": "NOLOGIN"}]},
            {
                "roles": [
                    {"name": login, "options": "LOGIN", "parents": scenario.get_groups(number)}
                    for number, login in enumerate(scenario.logins)
                ]
            },
            {
                "grant": [
                    {"privilege": profile, "database": "__all__", "schema": schema, "role": f"{schema}-{profile}"}
                    for schema in scenario.schema_names
                    for profile in PROFILES
                ]
            },
        ],
    }


def write_commands(cluster: Cluster, scenario: Scenario, program: Path) -> tuple[Command, Command]:
    """Write the configuration, and return the commands that plan and apply it."""
    write_yaml(cluster.work / _FILE, build_configuration(scenario))
    arguments = [str(program), "--config", _FILE]
    return Command([*arguments, "--dry"]), Command([*arguments, "--real"])
