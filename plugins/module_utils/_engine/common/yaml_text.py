# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Write a manifest as YAML that is deterministic and parses back to exactly the same data.

PyYAML is not used, because it cannot write comments and a managed host need not have it. Any string that YAML could
parse as another type, such as ``on``, ``1e3`` or ``2027-01-31``, is quoted.
"""

from __future__ import annotations

import re
import textwrap
from collections.abc import Mapping
from typing import Any

from .escaping import is_visible

#: The limit of ansible-lint's rule ``yaml[line-length]``.
MAX_LINE_LENGTH = 160

_INDENT = "  "

#: A word with its trailing space, or a single space.
_WORD = re.compile(r"[^ ]+ ?| ")

#: A string that needs no quotes, even in flow style.
_PLAIN = re.compile(r"[A-Za-z_][\w.-]*(?: [A-Z]+)?", re.ASCII)

#: The words that YAML 1.1 reads as booleans or null.
_RESERVED_WORDS = frozenset({"y", "n", "yes", "no", "on", "off", "true", "false", "null"})

_SHORT_ESCAPES = {'"': '\\"', "\\": "\\\\", "\n": "\\n", "\t": "\\t", "\r": "\\r"}


class CommentedEntry(dict[str, Any]):
    """A manifest entry that can carry a YAML comment."""

    comment: str | None = None


def to_yaml(manifest: Mapping[str, Any]) -> str:
    """Return a manifest as YAML with a final newline, and with no line longer than ``MAX_LINE_LENGTH``.

    An entry takes one line if it fits. Otherwise it is written in block style, down to the values that fit.
    """
    lines = []
    for section, value in manifest.items():
        if _is_entry_list(value):
            lines.append(f"{section}:")
            for entry in value:
                lines += _format_entry(entry)
        else:
            lines += _format_pair(section, value, "")
    return "\n".join(lines) + "\n"


def _is_entry_list(value: Any) -> bool:
    return isinstance(value, list) and any(isinstance(item, Mapping) for item in value)


def _format_entry(entry: Any) -> list[str]:
    """Return the lines of an entry. Its comment follows it if both fit on one line, and otherwise precedes it."""
    lines = _format_item(entry, _INDENT)
    if not isinstance(entry, CommentedEntry) or not entry.comment:
        return lines
    commented = f"{lines[0]}  # {entry.comment}"
    if len(lines) == 1 and len(commented) <= MAX_LINE_LENGTH:
        return [commented]
    prefix = f"{_INDENT}# "
    return textwrap.wrap(entry.comment, MAX_LINE_LENGTH, initial_indent=prefix, subsequent_indent=prefix) + lines


def _format_item(value: Any, indent: str, indicator: str = "-") -> list[str]:
    """Return the lines of a list item or, with another indicator, of an explicit key or its value."""
    line = f"{indent}{indicator} {format_value(value)}"
    if len(line) <= MAX_LINE_LENGTH:
        return [line]
    first, *others = _format_block(value, indent + _INDENT)
    return [f"{indent}{indicator} {first.lstrip(' ')}", *others]


def _format_pair(key: Any, value: Any, indent: str) -> list[str]:
    """Return the lines of a key and its value."""
    start = f"{indent}{format_value(key)}:"
    line = f"{start} {format_value(value)}"
    if len(line) <= MAX_LINE_LENGTH:
        return [line]
    if len(start) > MAX_LINE_LENGTH:
        # Only an explicit key can span lines.
        return _format_item(key, indent, "?") + _format_item(value, indent, ":")
    return [start, *_format_block(value, indent + _INDENT)]


def _format_block(value: Any, indent: str) -> list[str]:
    """Return a value in block style."""
    if isinstance(value, str):
        return _wrap_string(value, indent)
    lines = []
    if isinstance(value, Mapping):
        for key, item in value.items():
            lines += _format_pair(key, item, indent)
    elif isinstance(value, (list, tuple)):
        for item in value:
            lines += _format_item(item, indent)
    return lines or [indent + format_value(value)]


def _wrap_string(text: str, indent: str) -> list[str]:
    """Return a double-quoted scalar with escaped line breaks, which add nothing to its value.

    A line ends after a space where possible, and never inside an escape sequence.
    """
    # Each line also needs room for a backslash or the closing quote.
    width = MAX_LINE_LENGTH - len(indent) - 1
    lines = []
    line = '"'
    for word in _WORD.findall(text):
        characters = [_escape(char) for char in word]
        escaped = "".join(characters)
        pieces = [escaped] if len(escaped) < width else characters
        for piece in pieces:
            if len(line) + len(piece) <= width:
                line += piece
                continue
            lines.append(f"{indent}{line}\\")
            # A parser would take a leading space for indentation.
            line = f"\\{piece}" if piece.startswith(" ") else piece
    return [*lines, f'{indent}{line}"']


def format_value(value: Any) -> str:
    """Return a value in flow style, on a single line, with quotes only where YAML needs them."""
    if isinstance(value, Mapping):
        pairs = []
        for key, item in value.items():
            pairs.append(f"{format_value(key)}: {format_value(item)}")
        return "{" + ", ".join(pairs) + "}"
    if isinstance(value, (list, tuple)):
        items = [format_value(item) for item in value]
        return "[" + ", ".join(items) + "]"
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, int):
        return str(value)
    return _format_string(str(value))


def _format_string(text: str) -> str:
    if _PLAIN.fullmatch(text) and text.lower() not in _RESERVED_WORDS:
        return text
    return quote_string(text)


def quote_string(text: str) -> str:
    """Return a string as a double-quoted YAML scalar, with every invisible character escaped."""
    return '"' + "".join(map(_escape, text)) + '"'


def _escape(char: str) -> str:
    if char in _SHORT_ESCAPES:
        return _SHORT_ESCAPES[char]
    if is_visible(char):
        return char
    code_point = ord(char)
    if code_point < 0x100:
        return f"\\x{code_point:02X}"
    if code_point < 0x10000:
        return f"\\u{code_point:04X}"
    return f"\\U{code_point:08X}"
