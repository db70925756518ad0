# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""A manifest as YAML text: always the same for the same manifest, and read back as exactly that.

Written by hand, because the machine that the module runs on need not have PyYAML, and because a name has to stay one:
``on``, ``1e3`` and ``2027-01-31`` are quoted like every other.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from .problems import is_visible

#: What YAML reads as text without quotes, also in braces.
_PLAIN = re.compile(r"[A-Za-z_][\w.-]*(?: [A-Z]+)?", re.ASCII)

#: Words that YAML 1.1 reads as something else.
_WORDS = frozenset({"y", "n", "yes", "no", "on", "off", "true", "false", "null"})

#: Escapes of YAML that have a letter.
_ESCAPES = {'"': '\\"', "\\": "\\\\", "\n": "\\n", "\t": "\\t", "\r": "\\r"}


class Entry(dict[str, Any]):
    """An item of a manifest, with a comment for people."""

    comment: str | None = None


def to_yaml(manifest: Mapping[str, Any]) -> str:
    """Return the manifest's YAML text, each item on one line, with a newline at its end."""
    lines: list[str] = []
    for section, value in manifest.items():
        if isinstance(value, list) and any(isinstance(item, Mapping) for item in value):
            lines.append(f"{section}:")
            for item in value:
                comment = item.comment if isinstance(item, Entry) else None
                lines.append(f"  - {_write(item)}" + (f"  # {comment}" if comment else ""))
        else:
            lines.append(f"{section}: {_write(value)}")
    return "\n".join(lines) + "\n"


def _write(value: Any) -> str:
    if isinstance(value, Mapping):
        return "{" + ", ".join(f"{_write(name)}: {_write(inner)}" for name, inner in value.items()) + "}"
    if isinstance(value, (list, tuple)):
        return "[" + ", ".join(map(_write, value)) + "]"
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, int):
        return str(value)
    text = str(value)
    return text if _PLAIN.fullmatch(text) and text.lower() not in _WORDS else quote_string(text)


def quote_string(text: str) -> str:
    """A text in double quotes, in which YAML takes every character for itself."""
    return '"' + "".join(_character(char) for char in text) + '"'


def _character(char: str) -> str:
    if char in _ESCAPES:
        return _ESCAPES[char]
    if char == " " or is_visible(char):
        return char
    number = ord(char)
    if number < 0x100:
        return f"\\x{number:02X}"
    return f"\\u{number:04X}" if number < 0x10000 else f"\\U{number:08X}"
