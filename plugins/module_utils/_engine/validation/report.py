# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Collect problems."""

from __future__ import annotations

from ..common import privileges
from ..common.problems import MANIFEST_INVALID, Problem, find_line

#: How many problems a manifest can have. More are never read.
_MOST_PROBLEMS = 10000


class Report:
    """Collects what is wrong with a manifest. ``files``: the whole name of each file, by what its paths begin with."""

    def __init__(self) -> None:
        self.problems: list[Problem] = []
        self.files: dict[str, str] = {}
        #: The lines of what files hold, by path.
        self.lines: dict[str, int] = {}

    def add(
        self,
        path: str,
        message: str,
        *,
        role: str | None = None,
        hint: str | None = None,
        code: str = MANIFEST_INVALID,
    ) -> None:
        """Add a problem."""
        if len(self.problems) > _MOST_PROBLEMS:
            return
        if len(self.problems) == _MOST_PROBLEMS:
            message = f"there are more problems than these {_MOST_PROBLEMS}: correct them first"
        who = None if role == privileges.PUBLIC else role
        shown = path[:-2] if path.endswith(": ") else path
        line = find_line(path, self.lines)
        self.problems.append(Problem(shown, self.file_of(path), who, None, message, hint, code, line=line))

    def file_of(self, path: str) -> str | None:
        """Return the whole name of the file that a path lies in, None for an option."""
        return next((file for prefix, file in self.files.items() if path.startswith(prefix)), None)
