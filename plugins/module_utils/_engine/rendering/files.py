# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Write scripts into files that only their owner can read: completely, or not at all."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass, replace
from typing import Any

from ..common.driver import Connection
from ..common.problems import Problem
from ..model.options import PolicyOptions, RunOptions
from ..model.snapshot import Snapshot
from ..model.statement import Statement
from ..planner.decision import Decision
from ..planner.undo.compose import compose_undo
from .psql_script import Frame, write_plan_script, write_undo_script


@dataclass(frozen=True)
class Scripts:
    """The files that ``plan_file`` and ``undo_file`` ask for."""

    connection: Connection
    settings: RunOptions
    decision: Decision
    options: PolicyOptions
    state: Snapshot
    statements: Sequence[Statement]
    digest: str
    #: The descriptions of the plan's state changes.
    state_lines: Sequence[str] = ()

    def write_plan(self, refused: Sequence[Problem] = ()) -> None:
        """Write the plan, even if it is empty. ``refused``: why a run of it stops. Raises Failure."""
        from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.files import write  # noqa: PLC0415

        if self.settings.plan_file:
            script = write_plan_script(
                self._frame(), self.statements, refused, self.decision.plan.state_changes, self.state_lines
            )
            write("output_dir", self.settings.plan_file, script)

    def write_undo(self) -> None:
        """Write what undoes a plan that is not applied here. Raises Failure."""
        with self.undo() as draft:
            if draft is not None:
                draft.place()

    @contextmanager
    def undo(self) -> Iterator[Any]:
        """Return what undoes the plan as a draft, which is deleted unless it is placed. Raises Failure.

        Each plan has a file of its own, so that a check run does not replace what undoes an apply.
        """
        if not self.settings.undo_file or not self.statements:
            yield None
            return
        from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.files import Draft  # noqa: PLC0415

        path = self.settings.undo_file.replace("{plan}", self.digest.partition(":")[2][:12])
        decision, role = self.decision, self.settings.session_role
        undo = compose_undo(decision.plan, self.state, decision.after, decision.authority, session_role=role)
        unchanged = [f"this change to the state store stays: {text}" for text in self.state_lines]
        undo = replace(undo, limitations=(*undo.limitations, *unchanged))
        script = write_undo_script(replace(self._frame(), leaks=self.settings.leaks), undo)
        with closing(Draft("output_dir", path, script)) as draft:
            yield draft

    def _frame(self) -> Frame:
        ascii_only = self.connection.info.parameter_status("server_encoding") == "SQL_ASCII"
        return Frame(self.state, self.options, self.digest, self.settings, "SQL_ASCII" if ascii_only else "UTF8")
