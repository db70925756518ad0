# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The psql scripts that the controller writes to ``output_dir``."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass
from typing import Protocol

from ..common.failure import Failure

#: The status of an undo script: written in check mode, written before the commit, or known to belong to a commit.
PLANNED = "planned"
UNCONFIRMED = "unconfirmed"
APPLIED = "applied"


@dataclass(frozen=True)
class Script:
    """A plan script or an undo script.

    Attributes:
        database: The name of the database that the plan is for.
        text: The content of the file.
        undo_checksum: For an undo script, a hash that identifies what it undoes. None for a plan script.
        time: For an undo script, when it was composed, in a form that sorts.
        digest: For an undo script, the first digits of the plan digest.
        status: For an undo script, one of the values above.
    """

    database: str
    text: str
    undo_checksum: str | None = None
    time: str = ""
    digest: str = ""
    status: str = PLANNED

    @property
    def suffix(self) -> str:
        """The rest of the file name, after the database name."""
        if self.undo_checksum is None:
            return ".sql"
        return f"-undo-{self.time}-{self.digest}-{self.status}.sql"


class UndoLog(Protocol):
    """Ensures that no plan is committed before its undo script is on the controller's disk."""

    def saving(self, script: Script) -> AbstractContextManager[None]:
        """Return a context in which to run the plan. Once it has exited normally, the script is on disk.

        Raises:
            Failure: The script could not be saved, so the plan must not be committed.
        """

    def confirm(self, script: Script) -> None:
        """Mark a saved script as applied on disk, if possible. A canceled job has no later step that would."""


class SavedUndoScripts:
    """The undo log of a module on a managed host, which cannot reach the controller's disk.

    Args:
        checksums: The ``undo_checksum`` of each script that the controller saved before it started the module.

    Attributes:
        missing: The scripts whose plans were refused. The controller saves them and starts the module again.
    """

    def __init__(self, checksums: Collection[str] = ()) -> None:
        self._checksums = frozenset(checksums)
        self.missing: list[Script] = []

    @contextmanager
    def saving(self, script: Script) -> Iterator[None]:
        """Run the block only if the controller has saved the script.

        Raises:
            Failure: With ``concurrent_update``, if it has not. The script is then added to ``missing``.
        """
        if script.undo_checksum not in self._checksums:
            self.missing.append(script)
            message = f'database "{script.database}" changed after its undo script was saved'
            raise Failure("concurrent_update", message, hint="Run the task again.")
        yield

    def confirm(self, script: Script) -> None:
        """Do nothing. The controller confirms the scripts of the module's response."""
