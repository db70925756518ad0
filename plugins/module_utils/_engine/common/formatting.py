# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Format values."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import date
from typing import Any

#: How much of a value a message shows.
_SHOWN = 70


@dataclass(frozen=True)
class RawNumber:
    """A YAML number that is not written in plain decimal, as it was written."""

    text: str


def show_value(value: Any) -> str:
    """A value as messages print it."""
    if isinstance(value, bool):
        return "true" if value else "false"
    if value is None:
        return "null"
    if isinstance(value, date):
        return value.isoformat()
    text = value if isinstance(value, str) else value.text if isinstance(value, RawNumber) else str(value)
    if len(text) > _SHOWN:
        text = text[:_SHOWN] + "..."
    return repr(text) if isinstance(value, str) else text


def describe_value(value: Any, *, secret: bool = False) -> str:
    """What a value is, in words, and the value itself where it is short and no secret."""
    if value is None:
        return "null"
    if isinstance(value, Mapping):
        return "a dict"
    if isinstance(value, (list, tuple)):
        return "a list"
    if isinstance(value, bool):
        kind = "boolean"
    elif isinstance(value, (int, float, RawNumber)):
        kind = "number"
    elif isinstance(value, date):
        kind = "date"
    else:
        kind = "text"
    if secret:
        return "text" if kind == "text" else f"a {kind}"
    return f"the {kind} {show_value(value)}"


def join_path(path: str, key: object) -> str:
    """Return the path of a key in a dict. The path of a whole file ends with a colon and a space."""
    name = key if isinstance(key, str) and re.fullmatch(r"[\w$@+-]{1,70}", key) else show_value(key)
    return f"{path}{name}" if not path or path.endswith(": ") else f"{path}.{name}"


def describe_non_string(raw: Any, *, secret: bool = False) -> str:
    """Return what is wrong with a value that should be text."""
    whole = isinstance(raw, (Mapping, list, tuple)) or raw is None
    advice = "" if whole else ": quote it, or use | string in a template"
    return f"must be text, not {describe_value(raw, secret=secret)}{advice}"
