# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Format input values and manifest paths for validation messages."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import date
from typing import Any

from .escaping import escape_invisible

#: A message shows this many characters of a value.
_MAX_SHOWN_LENGTH = 70

#: A key that needs no quotes in a path.
_PLAIN_KEY = re.compile(r"[\w$@+-]{1,70}")


@dataclass(frozen=True)
class RawNumber:
    """A YAML number other than a plain decimal integer, such as ``010`` or ``1.10``, in its original spelling."""

    text: str


def show_value(value: Any) -> str:
    """Return a value as messages print it: in YAML's spelling, shortened, and in double quotes if it is a string."""
    if isinstance(value, str):
        # JSON's escapes are one of the spellings in which secrets are recognized and masked.
        quoted = json.dumps(_shorten(value), ensure_ascii=False)
        return escape_invisible(quoted)
    if value is None or isinstance(value, bool):
        return json.dumps(value)
    if isinstance(value, date):
        return value.isoformat()
    if isinstance(value, RawNumber):
        return _shorten(value.text)
    return _shorten(str(value))


def _shorten(text: str) -> str:
    if len(text) > _MAX_SHOWN_LENGTH:
        return text[:_MAX_SHOWN_LENGTH] + "..."
    return text


def describe_value(value: Any, *, secret: bool = False) -> str:
    """Return a phrase such as ``a list`` or ``the number 5``. With ``secret``, it names only the type."""
    if value is None:
        return "null"
    if isinstance(value, Mapping):
        return "a dict"
    if isinstance(value, (list, tuple)):
        return "a list"
    if isinstance(value, bool):
        type_name = "boolean"
    elif isinstance(value, (int, float, RawNumber)):
        type_name = "number"
    elif isinstance(value, date):
        type_name = "date"
    else:
        type_name = "string"
    if secret:
        return f"a {type_name}"
    return f"the {type_name} {show_value(value)}"


def join_path(path: str, key: object) -> str:
    """Return the path of a key in the dict at ``path``, which is empty or ends in ``": "`` at the top level."""
    name = str(key)
    if not isinstance(key, str) or not _PLAIN_KEY.fullmatch(key):
        name = show_value(key)
    if not path or path.endswith(": "):
        return f"{path}{name}"
    return f"{path}.{name}"


def describe_non_string(value: Any, *, secret: bool = False) -> str:
    """Return the message for a value that should be a string. With ``secret``, it does not show the value."""
    return f"must be a string, not {describe_value(value, secret=secret)}"
