# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The interface to other tools: install them, write their files for a scenario, and return the commands to measure."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path
from typing import Protocol

from benchmarks.scenario import Scenario


@dataclass(frozen=True)
class Target:
    """The database that a tool works on. Connections need no password."""

    #: The directory of the server's socket.
    host: str
    port: int
    user: str
    database: str
    #: The server's major version.
    version: int
    #: An empty directory for the tool's files.
    work: Path

    @property
    def variables(self) -> dict[str, str]:
        """Return the connection as libpq's variables."""
        return {
            "PGHOST": self.host,
            "PGPORT": str(self.port),
            "PGUSER": self.user,
            "PGDATABASE": self.database,
        }


@dataclass(frozen=True)
class Command:
    """A tool invocation to measure."""

    arguments: list[str]
    #: Added to the environment of the benchmark.
    environment: dict[str, str]
    cwd: Path
    #: The extrapolation factor, if only a sample is run.
    scale: float = 1.0
    #: Fixed overhead in seconds, such as the tool's startup time, which is not extrapolated.
    fixed: float = 0.0
    #: The number of items of the measured run, if it is scaled; otherwise 0.
    items: int = 0
    #: False if only a sample is run.
    check_end_state: bool = True
    #: Exit codes of a successful run.
    exit_codes: frozenset[int] = frozenset({0})

    def scale_seconds(self, measured: float) -> float:
        """Convert measured seconds to reported seconds."""
        return self.fixed + max(0.0, measured - self.fixed) * self.scale


class Rival(Protocol):
    """A tool that can bring an empty database to a scenario's final state."""

    #: The name shown in the tables.
    name: str
    #: The reason why `install` returned None, as a sentence.
    why: str
    #: An optional caveat about the measurements, as a sentence.
    note: str

    def install(self, directory: Path) -> str | None:
        """Install the tool into the directory if needed, and return its version, or None on failure."""

    def write(self, scenario: Scenario, target: Target) -> None:
        """Write the tool's files for this scenario. Called after `install` and before the commands."""

    def idle(self, scenario: Scenario, target: Target) -> Command:
        """Return the command for a run with no changes."""
        return self.apply(scenario, target)

    def plan(self, scenario: Scenario, target: Target) -> Command | None:
        """Return the command that plans from an empty state, or None if the tool cannot plan."""

    def apply(self, scenario: Scenario, target: Target) -> Command:
        """Return the command that applies the scenario to an empty state."""
