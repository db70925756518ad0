# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Describe what is wrong, as data: a run reports all problems that it finds, not only the first."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

MANIFEST_INVALID = "manifest_invalid"
MISSING_LIBRARY = "missing_library"
INSUFFICIENT_PRIVILEGE = "insufficient_privilege"

#: The most characters of a path, or of a role's or an object's name, in a result.
MAX_NAME_LENGTH = 500

#: The most characters of another text in a result.
MAX_TEXT_LENGTH = 10_000

#: Lists in messages name this many objects and count the rest.
MAX_LISTED_NAMES = 20


@dataclass(frozen=True)
class Problem:
    """One problem. ``message`` can be understood without ``hint``.

    ``path`` leads to the entry in the manifest, as in ``grants[3].object.type``. In a file it begins with the file's
    name (``access.yml: grants[3].object.type``), ``file`` is the full path of that file, and ``line`` a line in it.
    ``declare`` has sections of the manifest, each with an entry that keeps what the hint grants. ``brief`` replaces
    the message in a plan summary, which already lists the details. Problems with the same ``brief`` share a line.
    """

    path: str | None = None
    file: str | None = None
    role: str | None = None
    object: str | None = None
    message: str = ""
    hint: str | None = None
    code: str = MANIFEST_INVALID
    declare: tuple[tuple[str, str], ...] = ()
    line: int | None = None
    brief: str | None = None
    #: The roles concerned, if there can be several.
    roles: tuple[str, ...] = ()

    @property
    def text(self) -> str:
        """Path, message and hint as one line."""
        place = f"{self.path} (line {self.line})" if self.line else self.path
        text = f"{place}: {self.message}" if place else self.message
        return f"{text} ({self.hint})" if self.hint else text

    def as_dict(self) -> dict[str, Any]:
        """Return the problem as the module's result has it in ``problems``."""
        return {
            "path": truncate_text(self.path, MAX_NAME_LENGTH),
            "file": self.file,
            "line": self.line,
            "role": truncate_text(self.role, MAX_NAME_LENGTH),
            "object": truncate_text(self.object, MAX_NAME_LENGTH),
            "message": truncate_text(escape_invisible(self.message), MAX_TEXT_LENGTH),
            "hint": None if self.hint is None else truncate_text(escape_invisible(self.hint), MAX_TEXT_LENGTH),
        }


def find_line(path: str | None, lines: Mapping[str, int]) -> int | None:
    """Return the line of a path in a manifest, or of the nearest entry around it."""
    while path:
        if path in lines:
            return lines[path]
        path = path[: max(path.rfind("."), path.rfind("["))] if "." in path or "[" in path else ""
    return None


def add_line_numbers(text: str, lines: Mapping[str, int]) -> str:
    """Return a text with the line of each entry of a manifest that it names."""

    def write(match: re.Match[str]) -> str:
        line = find_line(match[0], lines)
        return match[0] if line is None else f"{match[0]} (line {line})"

    return re.sub(r"(?:[^\s:(]+: )?[a-z_]+\[\d+\][\w\[\].]*", write, text) if lines else text


class ManifestInvalid(Exception):
    """The manifest cannot be used. ``problems`` has everything that is wrong with it."""

    def __init__(self, problems: Sequence[Problem]) -> None:
        self.problems: tuple[Problem, ...] = tuple(dict.fromkeys(problems))
        super().__init__(self.problems[0].text)

    @property
    def code(self) -> str:
        """The ``error_code`` of the whole failure."""
        codes = {problem.code for problem in self.problems}
        return MISSING_LIBRARY if MISSING_LIBRARY in codes else MANIFEST_INVALID


#: Characters that Python calls printable and that most fonts leave out or draw as nothing.
_BLANK = re.compile("[\u034f\u115f\u1160\u17b4\u17b5\u180b-\u180f\u2800\u3164\ufe00-\ufe0f\uffa0\U000e0100-\U000e01ef]")


def is_visible(text: str) -> bool:
    """Return whether a reader sees each character of a text."""
    return text.isprintable() and (text.isascii() or not _BLANK.search(text))


def escape_invisible(text: str) -> str:
    """Return a text on one line with all invisible characters escaped.

    A name can hold characters that control a terminal, end a line or reverse the direction of the text around it. It
    can also hold bytes that are not UTF-8.
    """
    if is_visible(text):
        return text
    return "".join(char if _shows(char, before) else _escaped(char) for before, char in zip(f" {text}", text))


def _shows(char: str, before: str) -> bool:
    # Joiners shape emoji and the letters of some scripts.
    return is_visible(char) or (char in "\u200c\u200d" and before > "\u0590")


def _escaped(char: str) -> str:
    number = ord(char)
    known = {"\n": "\\n", "\r": "\\r", "\t": "\\t"}.get(char)
    return known or (f"\\u{number:04x}" if number < 0x10000 else f"\\U{number:08x}")


def join_names(
    names: Sequence[str], count: int | None = None, *, most: int = MAX_LISTED_NAMES, comma: str = ", "
) -> str:
    """Join the first names, and say how many are left out. ``count``: of how many, if ``names`` does not have all."""
    shown = names[:most]
    rest = (len(names) if count is None else count) - len(shown)
    return comma.join(shown) + (f" and {rest} more" if rest > 0 else "")


def truncate_text(text: str | None, longest: int) -> str | None:
    """Return a text that fits into a result. Only unusual input makes one so long."""
    return text if text is None or len(text) <= longest else f"{text[:longest]}..."
