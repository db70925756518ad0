# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Write scripts into files that only their owner can read: completely, or not at all."""

from __future__ import annotations

import os
import secrets
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass, replace

from ..common.driver import Connection
from ..common.failure import Failure
from ..common.problems import Problem
from ..model.options import PolicyOptions, RunOptions
from ..model.state import State
from ..model.statement import Statement
from ..planner.decision import Decision
from ..planner.undo.compose import compose_undo
from .psql_script import Frame, write_plan_script, write_undo_script


def find_fault(path: str) -> str | None:
    """Return why a file cannot be written, or None."""
    if not os.path.isabs(path) or "\0" in path:
        return "must be an absolute path on the host where the module runs"
    try:
        os.fsencode(path)
    except ValueError:
        return "is not valid Unicode text"
    folder = os.path.dirname(path)
    if os.path.islink(path):
        return "is a symbolic link: name the file itself"
    if os.path.lexists(path) and not os.path.isfile(path):
        return "exists and is not a file"
    if not os.path.isdir(folder) or not os.access(folder, os.W_OK | os.X_OK):
        return f"cannot be written: there is no folder {folder!r} to write to"
    return None


class Draft:
    """A file beside the one that it is going to replace."""

    def __init__(self, option: str, path: str, text: str) -> None:
        """Write the draft. Raises Failure."""
        self._option = option
        self._path = path
        #: The draft's own path.
        self.name = f"{path}.{os.getpid()}.{secrets.token_hex(4)}"
        try:
            # A link with this name is not followed.
            handle = os.open(self.name, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
            with os.fdopen(handle, "wb") as stream:
                stream.write(text.encode("utf-8", "backslashreplace"))
                stream.flush()
                os.fsync(stream.fileno())
        except OSError as exc:
            self.close()
            raise self._failure(exc) from None

    def place(self) -> None:
        """Replace the file with the draft. Raises Failure."""
        try:
            if os.path.islink(self._path):
                raise OSError(0, "it has become a symbolic link")
            os.replace(self.name, self._path)
            _sync(os.path.dirname(self._path))
        except OSError as exc:
            raise self._failure(exc) from None

    def close(self) -> None:
        """Delete the draft unless it has replaced the file."""
        with suppress(OSError):
            os.unlink(self.name)

    def _failure(self, exc: OSError) -> Failure:
        message = f"{self._path} cannot be written: {exc.strerror}"
        return Failure("manifest_invalid", message, problems=[Problem(path=self._option, message=message)])


def _sync(folder: str) -> None:
    """Make new names in a folder survive a crash, if the system can do that and the folder is readable."""
    with suppress(OSError):
        handle = os.open(folder, os.O_RDONLY)
        try:
            os.fsync(handle)
        finally:
            os.close(handle)


def write(option: str, path: str, text: str) -> None:
    """Write a whole file. Raises Failure."""
    with closing(Draft(option, path, text)) as draft:
        draft.place()


@dataclass(frozen=True)
class Scripts:
    """The files that ``plan_file`` and ``undo_file`` ask for."""

    connection: Connection
    settings: RunOptions
    decision: Decision
    options: PolicyOptions
    state: State
    statements: Sequence[Statement]
    digest: str
    #: The descriptions of the plan's state changes.
    state_lines: Sequence[str] = ()

    def write_plan(self, refused: Sequence[Problem] = ()) -> None:
        """Write the plan, even if it is empty. ``refused``: why a run of it stops. Raises Failure."""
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
    def undo(self) -> Iterator[Draft | None]:
        """Return what undoes the plan as a draft, which is deleted unless it is placed. Raises Failure.

        Each plan has a file of its own, so that a check run does not replace what undoes an apply.
        """
        if not self.settings.undo_file or not self.statements:
            yield None
            return
        path = self.settings.undo_file.replace("{plan}", self.digest.partition(":")[2][:12])
        decision, role = self.decision, self.settings.session_role
        undo = compose_undo(decision.plan, self.state, decision.after, decision.authority, session_role=role)
        unchanged = [f"this change to the state store stays: {text}" for text in self.state_lines]
        undo = replace(undo, left=(*undo.left, *unchanged))
        script = write_undo_script(replace(self._frame(), leaks=self.settings.leaks), undo)
        with closing(Draft("output_dir", path, script)) as draft:
            yield draft

    def _frame(self) -> Frame:
        ascii_only = self.connection.info.parameter_status("server_encoding") == "SQL_ASCII"
        return Frame(self.state, self.options, self.digest, self.settings, "SQL_ASCII" if ascii_only else "UTF8")
