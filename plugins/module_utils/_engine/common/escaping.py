# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Escape the characters that a reader cannot see, in messages and in SQL identifiers."""

from __future__ import annotations

import re

#: Characters that Python considers printable, but that most fonts draw as nothing.
_BLANK = re.compile("[\u034f\u115f\u1160\u17b4\u17b5\u180b-\u180f\u2800\u3164\ufe00-\ufe0f\uffa0\U000e0100-\U000e01ef]")

_JOINERS = "\u200c\u200d"
_SHORT_ESCAPES = {"\n": "\\n", "\r": "\\r", "\t": "\\t"}


def is_visible(text: str) -> bool:
    """Return whether a reader can see every character of a string."""
    if not text.isprintable():
        return False
    return text.isascii() or not _BLANK.search(text)


def escape_invisible(text: str) -> str:
    """Return a string on one line, with every invisible character escaped.

    A name can contain characters that control a terminal, end a line or reverse the direction of the surrounding text,
    as well as bytes that are not valid UTF-8.
    """
    if is_visible(text):
        return text
    pieces = []
    previous = " "
    for char in text:
        if _is_harmless(char, previous):
            pieces.append(char)
        else:
            pieces.append(_escape(char))
        previous = char
    return "".join(pieces)


def require_visible(line: str) -> str:
    """Return a statement or a line of a script, after checking that its names have been escaped.

    Raises:
        ValueError: It contains a line break, or a character that could control a terminal or hide text. That is a bug.
    """
    if not is_visible(line) and not all(is_visible(char) or char in _JOINERS for char in line):
        # The line could contain a secret.
        raise ValueError("a line of output contains a control character")
    return line


def _is_harmless(char: str, previous: str) -> bool:
    # Joiners shape emoji and the letters of scripts from Hebrew upward.
    is_needed_joiner = char in _JOINERS and previous > "\u0590"
    return is_visible(char) or is_needed_joiner


def _escape(char: str) -> str:
    if char in _SHORT_ESCAPES:
        return _SHORT_ESCAPES[char]
    code_point = ord(char)
    if code_point < 0x10000:
        return f"\\u{code_point:04x}"
    return f"\\U{code_point:08x}"


def escape_names(text: str) -> str:
    """Return SQL with Unicode escapes for the invisible characters in its quoted identifiers.

    Every name in a statement passes through here, including those that the server has quoted, as format_type() does.

    Args:
        text: Names, keywords and punctuation, but no string literals or comments.

    Raises:
        UnicodeEncodeError: A name is not valid UTF-8.
    """
    if is_visible(text):
        return text
    return re.sub('"(?:[^"]|"")*"', lambda match: escape_name(match[0]), text.encode().decode())


def escape_name(quoted: str, also: str = "") -> str:
    """Return a quoted identifier with Unicode escapes for invisible characters and for those in ``also``."""
    if is_visible(quoted) and set(also).isdisjoint(quoted):
        return quoted
    escaped = "U&"
    for char in quoted.replace("\\", "\\\\"):
        if is_visible(char) and char not in also:
            escaped += char
        else:
            escaped += _escape_character(char)
    return escaped


def _escape_character(char: str) -> str:
    code_point = ord(char)
    if code_point < 0x10000:
        return f"\\{code_point:04X}"
    return f"\\+{code_point:06X}"
