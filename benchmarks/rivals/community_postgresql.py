# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""community.postgresql: a typical playbook with one loop for each kind of item.

The module runs once per item, which is slow, so only a sample is measured. The sample has the same proportion of each
kind as the full playbook.
"""

from __future__ import annotations

import os
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml

from benchmarks.rivals.fetching import Unavailable, create_environment, read_version, run
from benchmarks.rivals.protocol import Command, Rival, Target
from benchmarks.scenario import PROFILES, Scenario

#: The number of measured items.
SAMPLE = 60

_PLAYBOOK, _EMPTY = "roles.yml", "empty.yml"

_MODULES = "community.postgresql"


@dataclass(frozen=True)
class Items:
    """The items of the playbook's loops."""

    groups: list[str]
    logins: list[str]
    memberships: list[dict[str, Any]]
    privileges: list[dict[str, str]]

    @property
    def count(self) -> int:
        return len(self.groups) + len(self.logins) + len(self.memberships) + len(self.privileges)

    def take_sample(self, size: int) -> Items:
        """Return the first items of each kind, `size` in total, excluding roles outside the sample."""
        groups, logins, memberships, privileges = _split(
            [len(self.groups), len(self.logins), len(self.memberships), len(self.privileges)], size
        )
        chosen = {*self.groups[:groups], *self.logins[:logins]}
        return Items(
            self.groups[:groups],
            self.logins[:logins],
            [
                {**item, "members": [member for member in item["members"] if member in chosen]}
                for item in self.memberships[:memberships]
            ],
            [
                {**item, "roles": ",".join(role for role in item["roles"].split(",") if role in chosen)}
                for item in self.privileges[:privileges]
            ],
        )


def _split(counts: list[int], size: int) -> list[int]:
    """Divide `size` in proportion to `counts`, using the largest remainder method."""
    total = sum(counts)
    shares = [size * count // total for count in counts]
    by_remainder = sorted(range(len(counts)), key=lambda index: -(size * counts[index] % total))
    for index in by_remainder[: size - sum(shares)]:
        shares[index] += 1
    return shares


def list_items(scenario: Scenario) -> Items:
    """Return as few items as the modules' options permit: roles that get the same privileges share an item.

    ALL_IN_SCHEMA for tables includes views, so privileges only for tables need the names of the tables.
    """
    members: dict[str, list[str]] = {role: [] for role in scenario.profile_roles}
    for number, login in enumerate(scenario.logins):
        for group in scenario.get_groups(number):
            members[group].append(login)
    tables = ",".join(f"t{number}" for number in range(1, scenario.tables + 1))
    privileges = []
    for schema in scenario.schema_names:
        reader, editor, app = (f"{schema}-{profile}" for profile in PROFILES)
        for kind, objects, names, roles in (
            ("schema", schema, "USAGE", [reader, editor, app]),
            ("table", "ALL_IN_SCHEMA", "SELECT", [reader, editor, app]),
            ("table", tables, "INSERT,UPDATE", [editor, app]),
            ("table", tables, "DELETE", [editor]),
            ("sequence", "ALL_IN_SCHEMA", "USAGE", [editor, app]),
            ("sequence", "ALL_IN_SCHEMA", "SELECT", [editor]),
            ("function", "ALL_IN_SCHEMA", "EXECUTE", [reader, editor, app]),
        ):
            item = {"type": kind, "objs": objects, "privs": names, "roles": ",".join(roles)}
            privileges.append(item if kind == "schema" else {**item, "schema": schema})
    return Items(
        scenario.profile_roles,
        scenario.logins,
        [{"group": group, "members": logins} for group, logins in members.items() if logins],
        privileges,
    )


def build_playbook(items: Items, target: Target, python: str) -> list[dict[str, Any]]:
    """Return the play, which runs on the controller and gathers no facts."""
    connection = {
        "login_unix_socket": target.host,
        "login_port": target.port,
        "login_user": target.user,
        "login_db": target.database,
    }

    def build_task(title: str, module: str, loop: list[Any], **options: str) -> dict[str, Any]:
        # Set a label, as users do, to keep the output short.
        return {
            "name": title,
            f"{_MODULES}.{module}": options,
            "loop": loop,
            "loop_control": {"label": "{{ item.objs | default(item.group) | default(item) | truncate(40) }}"},
        }

    return [
        {
            "name": "Roles and privileges",
            "hosts": "localhost",
            "connection": "local",
            "gather_facts": False,
            "vars": {"ansible_python_interpreter": python},
            "module_defaults": {
                f"{_MODULES}.{module}": connection
                for module in ("postgresql_user", "postgresql_membership", "postgresql_privs")
            },
            "tasks": [
                build_task("Groups", "postgresql_user", items.groups, name="{{ item }}", role_attr_flags="NOLOGIN"),
                build_task("Logins", "postgresql_user", items.logins, name="{{ item }}", role_attr_flags="LOGIN"),
                build_task(
                    "Memberships",
                    "postgresql_membership",
                    items.memberships,
                    groups="{{ item.group }}",
                    target_roles="{{ item.members }}",
                ),
                build_task(
                    "Privileges",
                    "postgresql_privs",
                    items.privileges,
                    type="{{ item.type }}",
                    schema="{{ item.schema | default(omit) }}",
                    objs="{{ item.objs }}",
                    privs="{{ item.privs }}",
                    roles="{{ item.roles }}",
                ),
            ],
        }
    ]


class CommunityPostgresql(Rival):
    name = "community.postgresql"
    note = ""

    def __init__(self, sample: int | None = SAMPLE) -> None:
        """`sample` is the number of items to run, or None for all."""
        self.sample = sample
        self.why = ""
        self._programs = Path()
        self._start = 0.0
        if sample is not None:
            self.note = f"Timed on {sample} representative items and extrapolated."

    def install(self, directory: Path) -> str | None:
        try:
            # The package `ansible` contains all collections. This one only needs ansible-core.
            self._programs = create_environment(
                directory / "community.postgresql", ["ansible-core", "psycopg[binary]"], ["--no-deps", "ansible"]
            )
            script = (
                "import importlib.util, json, pathlib\n"
                "place = pathlib.Path(importlib.util.find_spec('ansible_collections').submodule_search_locations[0])\n"
                "manifest = json.loads((place / 'community' / 'postgresql' / 'MANIFEST.json').read_text())\n"
                "print(manifest['collection_info']['version'])"
            )
            purpose = "The question for the collection's version"
            version = run(purpose, self._programs / "python", "-c", script).strip()
            core = read_version(self._programs, "ansible-core")
        except Unavailable as failure:
            self.why = f"{failure}."
            return None
        return f"{version} (ansible-core {core})"

    def write(self, scenario: Scenario, target: Target) -> None:
        items = list_items(scenario)
        play = build_playbook(self._choose_items(items), target, str(self._programs / "python"))
        (target.work / _PLAYBOOK).write_text(yaml.safe_dump(play, sort_keys=False))
        for task in play[0]["tasks"]:
            task["loop"] = []
        (target.work / _EMPTY).write_text(yaml.safe_dump(play, sort_keys=False))
        if self.sample is not None:
            self._start = self._measure_start(self._build_command(target, _EMPTY))

    def plan(self, scenario: Scenario, target: Target) -> None:
        """Return None: check mode fails at the first membership in a role that does not exist yet."""

    def apply(self, scenario: Scenario, target: Target) -> Command:
        if self.sample is None:
            return self._build_command(target, _PLAYBOOK)
        items = list_items(scenario)
        part = self._choose_items(items).count
        return self._build_command(
            target,
            _PLAYBOOK,
            scale=items.count / part,
            fixed=self._start,
            items=part,
            check_end_state=part == items.count,
        )

    def _choose_items(self, items: Items) -> Items:
        return items if self.sample is None else items.take_sample(min(self.sample, items.count))

    def _build_command(self, target: Target, playbook_file: str, **options: Any) -> Command:
        variables = {
            "HOME": str(target.work),
            "ANSIBLE_HOME": str(target.work / "ansible"),
            "ANSIBLE_PIPELINING": "1",
            "ANSIBLE_NOCOLOR": "1",
            "ANSIBLE_LOCALHOST_WARNING": "0",
            "ANSIBLE_INVENTORY_UNPARSED_WARNING": "0",
            "LC_ALL": "C.UTF-8",
        }
        return Command([str(self._programs / "ansible-playbook"), playbook_file], variables, target.work, **options)

    def _measure_start(self, command: Command) -> float:
        """Return the duration of a run without items, in seconds."""
        start = time.monotonic()
        run(
            "A playbook without items",
            *command.arguments,
            cwd=command.cwd,
            environment={**os.environ, **command.environment},
        )
        return time.monotonic() - start
