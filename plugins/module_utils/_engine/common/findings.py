# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Problems as data, so that a task can report all of them at once, and helpers for the text of messages."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from .abbreviations import note_abbreviation
from .escaping import escape_invisible
from .remedies import Remedy

MANIFEST_INVALID = "manifest_invalid"
INSUFFICIENT_PRIVILEGE = "insufficient_privilege"


#: The maximum length of a path, role name or object name in a result, in characters.
MAX_NAME_LENGTH = 500

#: The maximum length of any other string in a result, in characters.
MAX_TEXT_LENGTH = 10_000

#: A list in a message shows this many names and counts the rest.
MAX_LISTED_NAMES = 20

#: A manifest path within a message, such as ``access.yml: grants[3].object``. The lookbehinds keep a long word from
#: being scanned again from each of its characters.
_ENTRY_PATH = re.compile(
    r"""
    (?: (?<![^\s:(]) [^\s:(]+ :[ ] )?  # a file name
    (?<![a-z_]) [a-z_]+ \[\d+\]        # an entry in a section
    [\w\[\].]*                         # a key within the entry
    """,
    re.VERBOSE,
)


@dataclass(frozen=True)
class Finding:
    """One reason why a task cannot proceed.

    Attributes:
        path: The manifest entry or option, such as ``grants[3].object.type``. For an entry in a file, the path starts
            with the file's name: ``access.yml: grants[3].object.type``.
        file: The full path of that file.
        role: The role concerned.
        object: The object concerned.
        message: A statement of fact that is understandable without the hint.
        hint: How to fix the problem.
        code: The documented error code.
        line: The line number in ``file``.
        brief: Replaces the message in a plan summary, which already lists the details. Problems with the same
            ``brief`` share a line.
        roles: The roles concerned, if there can be several.
    """

    path: str | None = None
    file: str | None = None
    role: str | None = None
    object: str | None = None
    message: str = ""
    hint: str | Remedy | None = None
    code: str = MANIFEST_INVALID
    line: int | None = None
    brief: str | None = None
    roles: tuple[str, ...] = ()

    @property
    def remedy(self) -> Remedy:
        """The hint as a remedy. If it is only a sentence, the remedy has no prerequisites."""
        if isinstance(self.hint, Remedy):
            return self.hint
        return Remedy(advice=self.hint or "")

    @property
    def text(self) -> str:
        """The location, the message and the hint on one line, for a list of problems."""
        location = self.path
        if self.line:
            location = f"{self.path} (line {self.line})"
        text = self.message
        if location:
            text = f"{location}: {text}"
        if not self.hint:
            return text
        if not text.endswith((".", "?")):
            text += "."
        return f"{text} Hint: {self.full_hint}"

    @property
    def full_hint(self) -> str:
        """The hint, preceded by the roles that can run its statements. It is empty if there is no hint."""
        runners = self.remedy.runners
        if not runners:
            return str(self.remedy)
        if len(set(runners)) == 1:
            runners = runners[:1]
        return f"Run as {', then as '.join(runners)}: {self.hint}"

    def as_dict(self) -> dict[str, Any]:
        """Return the problem as an item of the ``problems`` return value."""
        hint = None if self.hint is None else escape_invisible(str(self.hint))
        return {
            "path": truncate_text(self.path, MAX_NAME_LENGTH),
            "file": self.file,
            "line": self.line,
            "role": truncate_text(self.role, MAX_NAME_LENGTH),
            "object": truncate_text(self.object, MAX_NAME_LENGTH),
            "message": truncate_text(escape_invisible(self.message), MAX_TEXT_LENGTH),
            "hint": truncate_text(hint, MAX_TEXT_LENGTH),
        }


class ManifestInvalid(Exception):
    """The manifest or an option is invalid.

    Attributes:
        problems: Every problem that was found, without duplicates.
        code: The error code of the task's failure.
    """

    code = MANIFEST_INVALID

    def __init__(self, problems: Sequence[Finding]) -> None:
        self.problems: tuple[Finding, ...] = tuple(dict.fromkeys(problems))
        super().__init__(self.problems[0].text)


def find_line(path: str | None, lines: Mapping[str, int]) -> int | None:
    """Return the line number of a manifest path, or of the nearest enclosing entry that has one."""
    while path:
        if path in lines:
            return lines[path]
        parent_length = max(path.rfind("."), path.rfind("["), 0)
        path = path[:parent_length]
    return None


def add_line_numbers(text: str, lines: Mapping[str, int]) -> str:
    """Return a message with ``(line N)`` after each manifest path in it. ``lines`` maps paths to line numbers."""
    if not lines:
        return text

    def annotate(match: re.Match[str]) -> str:
        path = match.group()
        line = find_line(path, lines)
        if line is None:
            return path
        return f"{path} (line {line})"

    return _ENTRY_PATH.sub(annotate, text)


def join_names(
    names: Sequence[str], count: int | None = None, *, most: int = MAX_LISTED_NAMES, comma: str = ", "
) -> str:
    """Join the first names of a list, and count the rest: ``a, b and 3 more``.

    Args:
        names: The names, or at least the first of them.
        count: The total number of names, if ``names`` is incomplete.
        most: The maximum number of names to show.
        comma: The separator.
    """
    if count is None:
        count = len(names)
    shown = names[:most]
    text = comma.join(shown)
    omitted = count - len(shown)
    if omitted <= 0:
        return text
    text += f" and {omitted} more"
    if len(names) == count:
        note_abbreviation(text, [comma.join(names)])
    return text


def truncate_text(text: str | None, longest: int) -> str | None:
    """Truncate a string to ``longest`` characters plus an ellipsis. None and shorter strings are unchanged."""
    if text is None or len(text) <= longest:
        return text
    return f"{text[:longest]}..."
