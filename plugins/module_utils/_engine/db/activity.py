# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Track the current phase of a task for progress reports."""

from __future__ import annotations

#: The description of each phase.
_PHASES = {
    "connect": "connecting",
    "begin": "starting a transaction",
    "lock": "waiting for another run to finish",
    "inspect": "reading the catalogs",
    "other_databases": "working on retired roles in other databases",
    "plan": "planning",
    "access": "evaluating effective access",
    "explain": "tracing privileges to their sources",
    "guard": "validating the plan",
    "scripts": "composing the SQL scripts",
    "lock_budget": "waiting for the task's other databases to release their locks",
    "apply": "applying the plan",
    "verify": "verifying the plan",
    "commit": "committing",
    "synchronous_commit": "committing, which waits for a synchronous standby",
    "export": "building the manifest",
    "result": "preparing the result",
}


class Activity:
    """The current phase of a task. Updating it involves no I/O, and another thread may describe it at any time.

    Attributes:
        phase: A key of ``_PHASES``.
    """

    def __init__(self) -> None:
        self.phase = "connect"
        self._position = ""
        self._followed: Activity | None = None
        self._database = ""
        self._done = 0
        self._total = 0

    def follow(self, other: Activity | None, position: str) -> None:
        """Describe another thread's activity, if any, at a position among the databases such as ``3 of 500``."""
        self._followed = other
        self._position = position

    def enter_database(self, name: str, phase: str) -> None:
        """Start working in a database. The name is printed as it is, and is empty if it is not known yet."""
        self.expect_statements(0)
        self._database = name
        self.phase = phase

    def expect_statements(self, total: int) -> None:
        """Start counting the statements of a plan. Zero means that no plan is being applied."""
        self._done = 0
        self._total = total

    def count_statement(self) -> None:
        """Record that the server has completed a statement of the plan."""
        self._done += 1

    def describe(self) -> str:
        """Return a line such as ``shop: applying the plan, 120 of 4,000 statements done``."""
        current = self._followed or self
        text = _PHASES.get(current.phase, current.phase)
        if current._database:
            text = f"{current._database}: {text}"
        if self._position:
            text += f" (database {self._position})"
        total = current._total
        if total:
            noun = "statement" if total == 1 else "statements"
            text += f", {current._done:,} of {total:,} {noun} done"
        return text
