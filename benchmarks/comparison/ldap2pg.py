# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""ldap2pg 6: roles and grants from YAML rules, which need no LDAP server if they name the roles.

Its built-in ACLs cover all objects of a kind in a schema. Covering tables but not views requires a custom ACL: a query
for existing grants, and statements that grant and revoke.
"""

from __future__ import annotations

from pathlib import Path
from typing import Any

from benchmarks.cluster import Cluster, Command
from benchmarks.comparison.scenario import PROFILES, Scenario
from benchmarks.plays import write_yaml

_FILE = "ldap2pg.yml"

#: The built-in ACL for each kind of object. That for views includes the tables.
_ACLS = {"view": "ALL TABLES IN SCHEMA", "sequence": "ALL SEQUENCES IN SCHEMA", "function": "ALL FUNCTIONS IN SCHEMA"}

PLAIN_TABLES = "PLAIN TABLES"

_INSPECT = """
WITH relations AS (
  SELECT nspname, relowner, relacl, count(*) OVER (PARTITION BY nspname) AS tables
  FROM pg_class JOIN pg_namespace AS nsp ON nsp.oid = relnamespace
  WHERE relkind IN ('r', 'p') AND nspname <> 'information_schema' AND nspname !~ '^pg_'
)
SELECT privilege_type, nspname, rolname, count(*) < min(tables) AS partial
FROM relations CROSS JOIN aclexplode(relacl) AS entry JOIN pg_roles AS role ON role.oid = grantee
WHERE privilege_type = ANY($1) AND grantee <> relowner
GROUP BY 1, 2, 3"""


def _write_statement(verb: str, preposition: str) -> str:
    """Return one statement for all tables of a schema. ldap2pg fills in quoted names."""
    return (
        "DO $do$ BEGIN EXECUTE (\n"
        f"  SELECT '{verb} <privilege> ON TABLE ' || string_agg(oid::regclass::text, ', ')"
        f" || ' {preposition} <grantee>'\n"
        "  FROM pg_class WHERE relkind IN ('r', 'p') AND relnamespace = '<schema>'::regnamespace\n"
        "); END $do$"
    )


def build_configuration(scenario: Scenario) -> dict[str, Any]:
    """Return the configuration, with one privilege profile for each profile and one rule for each role."""
    privileges = {}
    for profile, by_kind in PROFILES.items():
        privileges[profile] = [{"type": "USAGE", "on": "SCHEMA"}] + [
            {"type": keyword, "on": _ACLS.get(kind, PLAIN_TABLES)}
            for kind, keywords in by_kind.items()
            for keyword in keywords
            if kind != "table" or keyword not in by_kind.get("view", ())
        ]
    plain_tables = {
        "scope": "database",
        "inspect": _INSPECT,
        "grant": _write_statement("GRANT", "TO"),
        "revoke": _write_statement("REVOKE", "FROM"),
    }
    return {
        "version": 6,
        "postgres": {
            "databases_query": scenario.database_names,
            "schemas_query": scenario.schema_names,
            "managed_roles_query": [*scenario.profile_roles, *scenario.logins],
        },
        "acls": {PLAIN_TABLES: plain_tables},
        "privileges": privileges,
        "rules": [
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
    return Command(arguments), Command([*arguments, "--real"])
