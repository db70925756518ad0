# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""community.postgresql: a typical playbook with one loop for each kind of item.

The module runs once per item, which is slow, so only a sample is measured. The sample has the same proportion of each
kind as the full playbook.
"""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import Any

from benchmarks.cluster import DATABASE, Cluster
from benchmarks.comparison.scenario import PROFILES, Scenario
from benchmarks.plays import measure_play, write_play

#: The number of measured items.
SAMPLE = 30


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


def build_tasks(items: Items, cluster: Cluster) -> list[dict[str, Any]]:
    """Return one looping task for each kind of item."""
    login = {"login_host": cluster.host, "login_port": cluster.port}

    def build_task(module: str, loop: list[Any], **options: str) -> dict[str, Any]:
        return {f"community.postgresql.{module}": {**login, "login_db": DATABASE, **options}, "loop": loop}

    return [
        build_task("postgresql_user", items.groups, name="{{ item }}", role_attr_flags="NOLOGIN"),
        build_task("postgresql_user", items.logins, name="{{ item }}", role_attr_flags="LOGIN"),
        build_task(
            "postgresql_membership", items.memberships, groups="{{ item.group }}", target_roles="{{ item.members }}"
        ),
        build_task(
            "postgresql_privs",
            items.privileges,
            type="{{ item.type }}",
            schema="{{ item.schema | default(omit) }}",
            objs="{{ item.objs }}",
            privs="{{ item.privs }}",
            roles="{{ item.roles }}",
        ),
    ]


def estimate(cluster: Cluster, scenario: Scenario, collections: Path, startup: float) -> dict[str, float]:
    """Run a sample of the items twice, and return the estimated seconds of a first apply and a no-op for all of them.

    There is no plan, because check mode fails at the first membership in a role that does not exist yet.

    Args:
        cluster: A server without the scenario's roles.
        scenario: The intended state.
        collections: The `ansible_collections` directory that contains community.postgresql.
        startup: The seconds that any play takes, which are not extrapolated.
    """
    items = list_items(scenario)
    sample = items.take_sample(min(SAMPLE, items.count))
    play = write_play(cluster.work / "community.yml", build_tasks(sample, cluster), collections=collections.parent)
    seconds = {}
    for run, changed_hosts in (("first apply", 1), ("no-op", 0)):
        measured = measure_play(cluster, play, changed_hosts=changed_hosts).wall
        seconds[run] = round(startup + (measured - startup) * items.count / sample.count, 1)
    return seconds
