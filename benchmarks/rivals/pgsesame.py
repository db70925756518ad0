# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""pgsesame: one YAML file with the permissions of each principal."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import yaml

from benchmarks.rivals.fetching import Unavailable, create_environment, read_version
from benchmarks.rivals.protocol import Command, Rival, Target
from benchmarks.scenario import PROFILES, Scenario

#: Pinned, because this is an alpha release whose format may change.
_PACKAGE = "pgsesame == 0.4.2"

_FILE = "permissions.yaml"

#: Exit code of a plan with changes.
_CHANGES = 2


def build_specification(scenario: Scenario) -> dict[str, Any]:
    """Return the specification, with patterns for all objects of a kind in a schema."""
    principals: dict[str, Any] = {}
    for schema in scenario.schema_names:
        for profile, by_kind in PROFILES.items():
            privileges: dict[str, dict[str, list[str]]] = {"schemas": {"usage": [schema]}}
            for kind, names in by_kind.items():
                privileges[f"{kind}s"] = {name.lower(): [f"{schema}.*"] for name in names}
            principals[f"{schema}-{profile}"] = {"type": "role", "privileges": privileges}
    for number, login in enumerate(scenario.logins):
        principals[login] = {"type": "user", "member_of": scenario.get_groups(number)}
    return {"version": 1, "engine": "postgres", "principals": principals}


class PgSesame(Rival):
    name = "pgsesame"
    note = ""

    def __init__(self) -> None:
        self.why = ""
        self._programs = Path()

    def install(self, directory: Path) -> str | None:
        try:
            self._programs = create_environment(directory / "pgsesame", [_PACKAGE])
            return read_version(self._programs, "pgsesame")
        except Unavailable as failure:
            self.why = f"{failure}."
            return None

    def write(self, scenario: Scenario, target: Target) -> None:
        (target.work / _FILE).write_text(yaml.safe_dump(build_specification(scenario), sort_keys=False))

    def plan(self, scenario: Scenario, target: Target) -> Command:
        return self._build_command(target, "plan", exit_codes=frozenset({0, _CHANGES}))

    def apply(self, scenario: Scenario, target: Target) -> Command:
        return self._build_command(target, "apply")

    def _build_command(self, target: Target, verb: str, **more: Any) -> Command:
        # Without a DSN, it uses libpq's variables. Its own HOME has no saved targets.
        variables = {**target.variables, "HOME": str(target.work), "NO_COLOR": "1"}
        return Command([str(self._programs / "sesame"), verb, _FILE], variables, target.work, **more)
