# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Escape the characters that a reader cannot see, and the commands that a CI runner would find in a job's log."""

from __future__ import annotations

import re
from typing import Any

from .nested import iter_leaves, replace_leaves

#: Characters that Python considers printable, but that most fonts draw as nothing.
_BLANK = re.compile("[\u034f\u115f\u1160\u17b4\u17b5\u180b-\u180f\u2800\u3164\ufe00-\ufe0f\uffa0\U000e0100-\U000e01ef]")

#: The first character of a command to the runner of GitHub Actions or Azure Pipelines. They accept ``##[`` and
#: ``##vso[`` anywhere, but ``::`` only at the start of a line. Ansible can wrap a line before any word, or within a
#: long one, where only the names of GitHub's commands tell them from SQL casts. The IPv6 address ::1 does not match.
_COMMAND = re.compile(
    r"#(?=#(?:vso)?\[)"
    r"|(?<!\S):(?=:(?![\d/]))"
    r"|:(?=:(?:[a-z]+-[a-z]|(?:debug|echo|endgroup|error|group|notice|warning)\b))",
    re.IGNORECASE,
)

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


def has_command(text: str) -> bool:
    """Return whether a CI runner could take part of a string for a command."""
    return ("::" in text or "##" in text) and _COMMAND.search(text) is not None


def needs_escapes(text: str) -> bool:
    """Return whether a string has invisible characters or commands."""
    return not is_visible(text) or has_command(text)


def escape_commands(text: str) -> str:
    """Return a string with the first character of each command escaped, as in JSON, YAML and SQL's E'...'."""
    return _COMMAND.sub(lambda match: _escape(match[0]), text)


def escape_all_commands(value: Any) -> Any:
    """Return a nested value with the commands in all of its keys and strings escaped."""
    replacements = {text: escape_commands(text) for text in iter_leaves(value, keys=True) if has_command(text)}
    return replace_leaves(value, replacements) if replacements else value


def escape_messages(result: dict[str, Any]) -> dict[str, Any]:
    """Return a task's result without commands in the values that exist to be printed. Its data keeps the true names."""
    messages = {name: result[name] for name in ("msg", "warnings", "diff", "scope") if name in result}
    return {**result, **escape_all_commands(messages)}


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
    """Return SQL with Unicode escapes for the invisible characters and the commands in its quoted identifiers.

    Every name in a statement passes through here, including those that the server has quoted, as format_type() does.

    Args:
        text: Names, keywords and punctuation, but no string literals or comments.

    Raises:
        UnicodeEncodeError: A name is not valid UTF-8.
    """
    if not needs_escapes(text):
        return text
    return re.sub('"(?:[^"]|"")*"', lambda match: escape_name(match[0]), text.encode().decode())


def escape_name(quoted: str, also: str = "") -> str:
    """Return a quoted identifier with Unicode escapes for invisible characters, commands and those in ``also``."""
    if not needs_escapes(quoted) and set(also).isdisjoint(quoted):
        return quoted
    escaped = "U&"
    for char in quoted.replace("\\", "\\\\"):
        if is_visible(char) and char not in also:
            escaped += char
        else:
            escaped += _escape_character(char)
    return _COMMAND.sub(lambda match: _escape_character(match[0]), escaped)


def _escape_character(char: str) -> str:
    code_point = ord(char)
    if code_point < 0x10000:
        return f"\\{code_point:04X}"
    return f"\\+{code_point:06X}"
