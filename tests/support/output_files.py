# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Find the files that a task has written to ``output_dir``."""

from __future__ import annotations

from pathlib import Path

from tests.support.task_program import HOST


class OutputFiles:
    """The files of one database.

    Attributes:
        output_dir: The value for the ``output_dir`` option.
        directory: The inventory host's subdirectory.
    """

    def __init__(self, output_dir: Path | str, database: str) -> None:
        self.output_dir = str(output_dir)
        self.directory = Path(output_dir, HOST)
        self._database = database

    def get(self, suffix: str) -> Path:
        """Return the path of the file whose name is the database's, followed by the suffix."""
        return self.directory / f"{self._database}{suffix}"

    @property
    def plan(self) -> Path:
        """The plan script."""
        return self.get(".sql")

    @property
    def undo(self) -> Path:
        """The undo script, of which there must be exactly one."""
        (script,) = self.list_undo_scripts()
        return script

    def list_undo_scripts(self) -> list[Path]:
        """Return all undo scripts, including their temporary files."""
        return sorted(self.directory.glob(f"{self._database}-undo-*"))
