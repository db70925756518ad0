# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""pgroles: a Rust program that reads profiles, schemas and memberships from a YAML manifest."""

from __future__ import annotations

import shutil
from pathlib import Path
from typing import Any
from urllib.parse import quote

import yaml

from benchmarks.rivals.fetching import Unavailable, run
from benchmarks.rivals.protocol import Command, Rival, Target
from benchmarks.scenario import PROFILES, Scenario

_CRATE, _VERSION = "pgroles-cli", "0.15.0"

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


class PgRoles(Rival):
    name = "pgroles"
    note = ""

    def __init__(self) -> None:
        self.why = ""
        self._program = Path()

    def install(self, directory: Path) -> str | None:
        root = directory / "pgroles"
        self._program = root / "bin" / "pgroles"
        try:
            if not self._program.exists():
                # There are hundreds of crates. If the compilation is interrupted, the next one continues.
                target = root / "target"
                run(
                    "The compilation of pgroles",
                    *("cargo", "install", _CRATE, "--version", _VERSION, "--locked", "--quiet"),
                    *("--jobs", "2", "--root", root, "--target-dir", target),
                )
                shutil.rmtree(target)
            return run("The question for the version of pgroles", self._program, "--version").split()[-1]
        except Unavailable as failure:
            self.why = f"{failure}."
            return None

    def write(self, scenario: Scenario, target: Target) -> None:
        (target.work / _FILE).write_text(yaml.safe_dump(build_manifest(scenario), sort_keys=False))

    def plan(self, scenario: Scenario, target: Target) -> Command:
        return self._build_command(target, "diff", exit_codes=frozenset({0, _CHANGES}))

    def apply(self, scenario: Scenario, target: Target) -> Command:
        return self._build_command(target, "apply")

    def _build_command(self, target: Target, verb: str, **options: Any) -> Command:
        url = f"postgres://{target.user}@localhost:{target.port}/{target.database}?host={quote(target.host, safe='')}"
        variables = {"DATABASE_URL": url, "NO_COLOR": "1"}
        return Command([str(self._program), verb, "--file", _FILE], variables, target.work, **options)
