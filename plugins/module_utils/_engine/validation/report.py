# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Collect the problems that validation finds."""

from __future__ import annotations

from ..common.findings import Finding, find_line
from ..common.privileges import PUBLIC

#: The maximum number of problems. Any further ones are dropped.
_MAX_PROBLEMS = 10_000


class Report:
    """The problems of a manifest or of a task's options, with their source locations.

    Attributes:
        problems: The problems, in the order in which they were found.
        files: The full path of each manifest file, by the prefix of its entries' paths.
        lines: The line number of each value in the files, by path.
    """

    def __init__(self) -> None:
        self.problems: list[Finding] = []
        self.files: dict[str, str] = {}
        self.lines: dict[str, int] = {}

    def add(
        self, path: str, message: str, hint: str | None = None, *, role: str | None = None, line_of: str | None = None
    ) -> None:
        """Add a problem.

        Args:
            path: The offending value, or a file's prefix for the file as a whole.
            message: The fact, worded to follow the path.
            hint: How to fix the problem, as a full sentence.
            role: The role concerned.
            line_of: The path of a value within ``path`` that supplies the line number, but must not be shown.
        """
        if len(self.problems) > _MAX_PROBLEMS:
            return
        if len(self.problems) == _MAX_PROBLEMS:
            message = f"validation stopped after {_MAX_PROBLEMS} problems"
            hint = "Fix these first."
        if role == PUBLIC:
            role = None
        problem = Finding(
            path=path.removesuffix(": "),
            file=self.find_file(path),
            line=find_line(line_of or path, self.lines),
            role=role,
            message=message,
            hint=hint,
        )
        self.problems.append(problem)

    def find_file(self, path: str) -> str | None:
        """Return the full path of the file that contains a value, or None if the value is in the task itself."""
        for prefix, file in self.files.items():
            if path.startswith(prefix):
                return file
        return None
