# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Measure how many unused privileges are reported as `not_seen` after real clients have run.

The privileges that a client needs are found by revoking and rerunning. The program fails if one of them is reported as
`not_seen`, or if a client fails once everything `not_seen` is revoked. It requires a JDK.

Run it with ``make bench-usage``. Its arguments are the PostgreSQL versions, by default 17 and 18.
"""

from __future__ import annotations

import os
import subprocess
import sys
import time
from collections.abc import Collection, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple

import companions
from layout import BUILD

from tests.support import servers
from tests.support.harness import Database, Runner, start_another_server

HERE = Path(__file__).parent
CLASSES = BUILD / "bench" / "usage"

MAX_STATEMENTS = 1000
SETTINGS = f"shared_preload_libraries = 'pg_stat_statements'\npg_stat_statements.max = {MAX_STATEMENTS}\n"

LOGINS = ("web", "bench", "backup", "monitor", "reports", "legacy")

#: How clients report a missing privilege. Without USAGE, a schema in the search path is skipped.
DENIALS = ("permission denied", "does not exist", "may lack SELECT privilege")


class Privilege(NamedTuple):
    """One privilege of a login on one object."""

    role: str
    privilege: str
    target: str


@dataclass(frozen=True)
class Condition:
    """The circumstances of a measurement.

    Attributes:
        label: The row's label in the table.
        track: The value of ``pg_stat_statements.track``.
        resets_tables: Whether the table statistics start together with the statement statistics.
        takes_snapshot: Whether a usage snapshot follows the workload.
        evicts: Whether statements are evicted at the end.
    """

    label: str
    track: str = "top"
    resets_tables: bool = True
    takes_snapshot: bool = False
    evicts: bool = False


CONDITIONS = (
    Condition("`track = all`", track="all"),
    Condition("`track = top` (the default)"),
    Condition("`track = top`, with older table statistics", resets_tables=False),
    Condition("after an eviction, with an earlier snapshot", takes_snapshot=True, evicts=True),
    Condition("after an eviction, without snapshots", evicts=True),
)


class Shop:
    """The sample database and its clients."""

    def __init__(self, database: Database, driver: Path) -> None:
        self.database = database
        programs = servers.find_binaries(database.version)
        assert programs is not None
        url = f"jdbc:postgresql://127.0.0.1:{database.server.port}/{database.name}?user=reports&password={servers.PASSWORD}"
        self._clients = {
            "web": [sys.executable, str(HERE / "web.py")],
            "bench": [str(programs / "pgbench"), "--no-vacuum", "--transactions=20", "--protocol=prepared"],
            "backup": [str(programs / "pg_dump"), "--schema=shop", "--schema=bench"],
            "monitor": [sys.executable, str(HERE / "monitor.py")],
            "reports": ["java", "-XX:TieredStopAtLevel=1", "-cp", f"{driver}:{CLASSES}", "Reports", url],
        }
        database.sql("CREATE SCHEMA bench")
        initialize = [str(programs / "pgbench"), "--initialize", "--quiet"]
        self._run("postgres", initialize, PGOPTIONS="-c search_path=bench").check_returncode()
        database.sql((HERE / "shop.sql").read_text(encoding="utf-8"), "RESET search_path")
        database.sql(f"ALTER ROLE reports PASSWORD '{servers.PASSWORD}'")

    def run_client(self, role: str) -> bool:
        """Run a login's client, and return whether it had the privileges that it needs."""
        if role not in self._clients:
            return True
        process = self._run(role, self._clients[role])
        if process.returncode and not any(text in process.stderr for text in DENIALS):
            raise RuntimeError(process.stderr)
        return process.returncode == 0

    def run_workload(self) -> None:
        for role in LOGINS:
            assert self.run_client(role), f"the client of {role} failed"
        while self.database.value("SELECT count(*) FROM pg_stat_activity WHERE usename <> 'postgres'"):
            time.sleep(0.01)

    def report_usage(self) -> dict[Privilege, str]:
        """Return the status of each privilege of the logins."""
        roles = [{"name": name, "external": True, "privilege_reconciliation": "additive"} for name in LOGINS]
        result = self.database.reconcile({"schemas": [{"name": "shop"}, {"name": "bench"}], "roles": roles}, check=True)
        assert not result.failed, result
        statuses = {}
        for entry in result.suppressed_revokes:
            for target in _list_targets(entry["object"]):
                for privilege in entry["privileges"]:
                    statuses[Privilege(entry["role"], privilege, target)] = entry["usage"]["status"]
        return statuses

    @contextmanager
    def revoke(self, privileges: Collection[Privilege]) -> Iterator[None]:
        self.database.sql(*(f"REVOKE {held.privilege} ON {held.target} FROM {held.role}" for held in privileges))
        yield
        self.database.sql(*(f"GRANT {held.privilege} ON {held.target} TO {held.role}" for held in privileges))

    def find_needed(self, role: str, privileges: list[Privilege]) -> set[Privilege]:
        """Return the privileges without which a login's client fails, by bisection."""
        with self.revoke(privileges):
            if self.run_client(role):
                return set()
        if len(privileges) == 1:
            return set(privileges)
        middle = len(privileges) // 2
        return self.find_needed(role, privileges[:middle]) | self.find_needed(role, privileges[middle:])

    def _run(self, role: str, command: list[str], **more: str) -> subprocess.CompletedProcess[str]:
        variables = {**self.database.server.variables, "PGUSER": role, "PGDATABASE": self.database.name, **more}
        return subprocess.run(command, env={**os.environ, **variables}, capture_output=True, text=True, check=False)


def _list_targets(target: dict[str, str | list[str]]) -> Iterator[str]:
    kind = "table" if target["type"] == "view" else target["type"]
    schemas = target.get("schema", "")
    for schema in schemas if isinstance(schemas, list) else [schemas]:
        for name in target["name"] if isinstance(target["name"], list) else [target["name"]]:
            yield f"{kind} {schema}.{name}" if schema else f"{kind} {name}"


@contextmanager
def open_shop(version: int, track: str, runner: Runner, driver: Path) -> Iterator[Shop]:
    with start_another_server(version, f"{SETTINGS}pg_stat_statements.track = {track}\n") as cluster:
        database = Database(cluster, runner)
        try:
            yield Shop(database, driver)
        finally:
            database.close()


def measure(shop: Shop, condition: Condition) -> set[Privilege]:
    """Return the privileges that are reported as `not_seen`, after making sure that the workload runs without them."""
    database = shop.database
    database.sql("SELECT pg_stat_force_next_flush()")
    if condition.resets_tables:
        database.sql("SELECT pg_stat_reset()")
    database.sql("SELECT pg_stat_statements_reset()")
    shop.run_workload()
    if condition.takes_snapshot:
        assert not database.usage_snapshot().failed
    if condition.evicts:
        database.sql("".join(f"DECLARE c{number} CURSOR FOR SELECT;" for number in range(MAX_STATEMENTS)))
        assert database.value("SELECT dealloc FROM pg_stat_statements_info")

    not_seen = {held for held, status in shop.report_usage().items() if status == "not_seen"}
    with shop.revoke(not_seen):
        shop.run_workload()
    return not_seen


def main() -> None:
    versions = [int(argument) for argument in sys.argv[1:]] or [17, 18]
    servers.stop_on_signals()
    servers.prepare(versions)
    driver = companions.fetch_jdbc_driver(sys.stderr)
    subprocess.run(["javac", "-d", str(CLASSES), str(HERE / "Reports.java")], check=True)
    runner = Runner()
    try:
        with open_shop(versions[-1], "top", runner, driver) as shop:
            granted = sorted(shop.report_usage())
            needed: set[Privilege] = set()
            for role in LOGINS:
                needed |= shop.find_needed(role, [held for held in granted if held.role == role])
        unused = len(granted) - len(needed)
        print(f"Of {len(granted)} privileges, {len(needed)} are needed and {unused} are unused.\n")
        print(f"| Condition | {' | '.join(f'Found on {version}' for version in versions)} |")
        print(f"|---|{'---:|' * len(versions)}")
        for condition in CONDITIONS:
            cells = []
            for version in versions:
                with open_shop(version, condition.track, runner, driver) as shop:
                    not_seen = measure(shop, condition)
                assert not not_seen & needed, f"needed, but not seen: {sorted(not_seen & needed)}"
                cells.append(f"{len(not_seen)} ({len(not_seen) / unused:.0%})")
            print(f"| {condition.label} | {' | '.join(cells)} |", flush=True)
    finally:
        runner.close()


if __name__ == "__main__":
    main()
