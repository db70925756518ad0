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
    #: An empty folder for the tool's files.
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
    """A run of a tool to measure."""

    arguments: list[str]
    #: Added to the environment of the benchmark.
    environment: dict[str, str]
    cwd: Path
    #: If only a part is run: the whole divided by that part.
    scale: float = 1.0
    #: Seconds of a run that do not depend on the number of items, such as the start of the tool. They are not scaled.
    fixed: float = 0.0
    #: The number of items of the measured run, if it is scaled; otherwise 0.
    items: int = 0
    #: False if only a part is run.
    check_end_state: bool = True
    #: Exit codes of a successful run.
    exit_codes: frozenset[int] = frozenset({0})

    def scale_seconds(self, measured: float) -> float:
        """Convert measured seconds to those in the tables."""
        return self.fixed + max(0.0, measured - self.fixed) * self.scale


class Rival(Protocol):
    """A tool that can bring an empty database into the end state of a scenario."""

    #: As in the tables.
    name: str
    #: The reason why `install` returned None, as a sentence.
    why: str
    #: What readers have to know about the numbers, as a sentence. Can be empty.
    note: str

    def install(self, folder: Path) -> str | None:
        """Install the tool into the folder, unless it is there. Returns its version, or None if that fails."""

    def write(self, scenario: Scenario, target: Target) -> None:
        """Write the tool's files for this scenario. Called after `install` and before the commands."""

    def idle(self, scenario: Scenario, target: Target) -> Command:
        """Return a run that has nothing to do."""
        return self.apply(scenario, target)

    def plan(self, scenario: Scenario, target: Target) -> Command | None:
        """Return a run that plans from an empty state, or None if the tool has no such run."""

    def apply(self, scenario: Scenario, target: Target) -> Command:
        """Return a run from an empty state to the end state."""
