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
from collections.abc import Mapping
from typing import Any

from .problems import is_visible

#: A string that needs no quotes, even in flow style.
_PLAIN = re.compile(r"[A-Za-z_][\w.-]*(?: [A-Z]+)?", re.ASCII)

#: The words that YAML 1.1 reads as booleans or null.
_RESERVED_WORDS = frozenset({"y", "n", "yes", "no", "on", "off", "true", "false", "null"})

_SHORT_ESCAPES = {'"': '\\"', "\\": "\\\\", "\n": "\\n", "\t": "\\t", "\r": "\\r"}


class Entry(dict[str, Any]):
    """A manifest entry that can carry a YAML comment."""

    comment: str | None = None


def to_yaml(manifest: Mapping[str, Any]) -> str:
    """Return a manifest as YAML with one line per entry and a final newline."""
    lines = []
    for section, value in manifest.items():
        if _is_entry_list(value):
            lines.append(f"{section}:")
            lines += map(_format_entry, value)
        else:
            lines.append(f"{section}: {_format_value(value)}")
    return "\n".join(lines) + "\n"


def _is_entry_list(value: Any) -> bool:
    return isinstance(value, list) and any(isinstance(item, Mapping) for item in value)


def _format_entry(entry: Any) -> str:
    line = f"  - {_format_value(entry)}"
    if isinstance(entry, Entry) and entry.comment:
        line += f"  # {entry.comment}"
    return line


def _format_value(value: Any) -> str:
    """Return a value in flow style."""
    if isinstance(value, Mapping):
        pairs = [f"{_format_value(key)}: {_format_value(item)}" for key, item in value.items()]
        return "{" + ", ".join(pairs) + "}"
    if isinstance(value, (list, tuple)):
        return "[" + ", ".join(map(_format_value, value)) + "]"
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, int):
        return str(value)
    text = str(value)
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
