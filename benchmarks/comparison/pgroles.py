# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""pgroles: a Rust program that reads profiles, schemas and memberships from a YAML manifest."""

from __future__ import annotations

from pathlib import Path
from typing import Any
from urllib.parse import quote

from benchmarks.cluster import DATABASE, Cluster, Command
from benchmarks.comparison.scenario import PROFILES, Scenario
from benchmarks.plays import write_yaml

_FILE = "pgroles.yaml"

#: Exit code of a diff with changes.
_CHANGES = 2


def build_manifest(scenario: Scenario) -> dict[str, Any]:
    """Return the pgroles manifest for the scenario."""
    members: dict[str, list[dict[str, str]]] = {}
    for number, login in enumerate(scenario.logins):
        for group in scenario.get_groups(number):
            members.setdefault(group, []).append({"name": login})
    return {
        "profiles": {
            name: {
                "grants": [
                    {"privileges": ["USAGE"], "object": {"type": "schema"}},
                    *(
                        {"privileges": privileges, "object": {"type": kind, "name": "*"}}
                        for kind, privileges in by_kind.items()
                    ),
                ]
            }
            for name, by_kind in PROFILES.items()
        },
        "schemas": [{"name": schema, "profiles": list(PROFILES)} for schema in scenario.schema_names],
        "roles": [{"name": login, "login": True} for login in scenario.logins],
        "memberships": [{"role": group, "members": logins} for group, logins in sorted(members.items())],
    }


def write_commands(cluster: Cluster, scenario: Scenario, program: Path) -> tuple[Command, Command]:
    """Write the manifest, and return the commands that plan and apply it."""
    write_yaml(cluster.work / _FILE, build_manifest(scenario))
    host = quote(cluster.host, safe="")
    variables = {"DATABASE_URL": f"postgres://postgres@localhost:{cluster.port}/{DATABASE}?host={host}"}
    plan = Command([str(program), "diff", "--file", _FILE], variables, exit_codes=(0, _CHANGES))
    return plan, Command([str(program), "apply", "--file", _FILE], variables)
