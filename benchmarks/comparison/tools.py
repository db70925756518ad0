# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Measure each tool on one scenario."""

from __future__ import annotations

import json
import os
import shutil
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import companions

from benchmarks.cluster import DATABASE, MORE_LOCKS, Cluster, Command, Cost, Failed, compute_median, start_cluster
from benchmarks.comparison import community_postgresql, endstate, ldap2pg, pgroles
from benchmarks.comparison.scenario import Scenario
from benchmarks.plays import PING, RECONCILE, in_check_mode, measure_play, write_play, write_yaml
from tests.support import servers

COLLECTION = "this collection"
PING_PLAY = "ping play"
SQL = "handwritten SQL"
COMMUNITY = "community.postgresql"

#: The tools that can be selected. The collection and the SQL script are always measured.
OTHER_TOOLS = ("pgroles", "ldap2pg", COMMUNITY)

#: A figure for each run, by tool.
Figures = dict[str, dict[str, float]]


@dataclass(frozen=True)
class Installation:
    """The program of a tool, or the `ansible_collections` directory of a collection, and its version."""

    path: Path
    version: str


def install_tool(name: str) -> Installation:
    """Install one of `OTHER_TOOLS` if necessary.

    Raises:
        companions.Unavailable: The tool cannot be installed on this machine.
    """
    if name == COMMUNITY:
        directory = companions.fetch_community_postgresql(Path(sys.executable), sys.stderr)
        manifest = json.loads((directory / "community/postgresql/MANIFEST.json").read_text())
        return Installation(directory, manifest["collection_info"]["version"])
    program = _find_program(name)
    return Installation(program, companions.read_version(program))


def _find_program(name: str) -> Path:
    """Return the program that BENCH_PGROLES or BENCH_LDAP2PG names, or else the tool's default one."""
    variable = f"BENCH_{name.upper()}"
    hint = f"Hint: Set {variable} to the path of {name}, or leave it out of BENCH_TOOLS."
    chosen = os.environ.get(variable)
    if name == "pgroles" and not chosen:
        try:
            return companions.fetch_pgroles(sys.stderr)
        except companions.Unavailable as error:
            raise companions.Unavailable(f"{error}\n{hint}") from error
    # No package registry has ldap2pg 6.
    program = shutil.which(chosen or name)
    if program is None:
        raise companions.Unavailable(f'could not find the program "{chosen or name}"\n{hint}')
    return Path(program).absolute()


def compare_tools(
    scenario: Scenario, installed: dict[str, Installation], version: int, rounds: int, latency: int = 0
) -> tuple[Figures, Figures]:
    """Measure the tools alternately on a new server, and return their median times and round trips.

    With a number of databases, only ldap2pg is compared, because the others connect to one database at a time.
    community.postgresql is skipped with latency, because even its sample would take minutes.

    Raises:
        Failed: A tool failed, or did not produce the scenario's privileges.
    """
    copies = scenario.database_names[1:]
    if scenario.databases:
        installed = {name: installed[name] for name in installed if name == "ldap2pg"}
    # Most of the tools name every table in a single transaction.
    with start_cluster(version, scenario.create_objects(), copies=copies, locks=MORE_LOCKS, latency=latency) as cluster:
        ping = write_play(cluster.work / "ping.yml", [PING])
        commands = _write_commands(cluster, scenario, installed)
        samples: dict[str, dict[str, list[Cost]]] = {PING_PLAY: {"no-op": []}}
        for _round in range(rounds):
            samples[PING_PLAY]["no-op"].append(measure_play(cluster, ping, changed_hosts=0))
            for tool, runs in commands.items():
                for run, cost in _measure_tool(cluster, scenario, tool, runs).items():
                    samples.setdefault(tool, {}).setdefault(run, []).append(cost)
        timings: Figures = {}
        round_trips: Figures = {}
        for tool, costs in samples.items():
            timings[tool] = {run: compute_median(costs[run]).wall for run in costs}
            round_trips[tool] = {run: compute_median(costs[run]).round_trips for run in costs}
        if COMMUNITY in installed and not latency:
            _drop_roles(cluster, scenario)
            startup = timings[PING_PLAY]["no-op"]
            timings[COMMUNITY] = community_postgresql.estimate(cluster, scenario, installed[COMMUNITY].path, startup)
    return timings, round_trips


def _write_commands(
    cluster: Cluster, scenario: Scenario, installed: dict[str, Installation]
) -> dict[str, dict[str, Command]]:
    """Write the tools' files, and return each tool's commands by run, in the order in which they must run."""
    write_yaml(cluster.work / "access.yml", scenario.build_manifest())
    options: dict[str, Any] = {"login_db": DATABASE, "manifest": ["access.yml"]}
    if scenario.databases:
        # A task with a single exact name would take the same path as one with login_db.
        options = {"databases": {f"{DATABASE}*": ["access.yml"]}}
    play = write_play(cluster.work / "site.yml", [{RECONCILE: options}])
    commands = {COLLECTION: {"plan": in_check_mode(play), "first apply": play, "no-op": play}}
    if not scenario.databases:
        # psql sends statements that are separated by \; in one round trip.
        (cluster.work / "apply.sql").write_text("\\;\n".join(scenario.write_shortest_sql()) + ";\n")
        psql = Command([str(servers.install_psql()), "--quiet", "--set", "ON_ERROR_STOP=1", "--file", "apply.sql"])
        commands[SQL] = {"first apply": psql}
    for name, write_commands in (("pgroles", pgroles.write_commands), ("ldap2pg", ldap2pg.write_commands)):
        if name in installed:
            plan, apply = write_commands(cluster, scenario, installed[name].path)
            commands[name] = {"plan": plan, "first apply": apply, "no-op": apply}
    return commands


def _measure_tool(cluster: Cluster, scenario: Scenario, tool: str, runs: dict[str, Command]) -> dict[str, Cost]:
    _drop_roles(cluster, scenario)
    costs = {}
    for run, command in runs.items():
        costs[run], _output = cluster.measure(command)
        if run == "first apply":
            expected = endstate.compute(scenario)
            for database in scenario.database_names:
                with cluster.connect(database) as connection:
                    differences = endstate.describe_differences(expected, endstate.read(connection))
                if differences:
                    raise Failed("\n".join([f"{tool} did not produce the expected privileges:", *differences]))
                cluster.vacuum(database)
    return costs


def _drop_roles(cluster: Cluster, scenario: Scenario) -> None:
    """Return the databases to their initial state."""
    with cluster.connect() as connection:
        rows = connection.execute("SELECT quote_ident(rolname) FROM pg_roles WHERE rolname !~ '^(pg_|postgres$)'")
        names = ", ".join(name for (name,) in rows)
    if names:
        for database in scenario.database_names:
            cluster.execute([f"DROP OWNED BY {names}"], database)
        cluster.execute([f"DROP ROLE {names}"])
    for database in scenario.database_names:
        cluster.vacuum(database, full=True)
