# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Recognize a value that did not arrive, such as an unset variable or a list whose last item was deleted."""

from __future__ import annotations

from typing import Any

from .options import Option


def is_blank(value: Any) -> bool:
    """Return whether a value is null or an empty string."""
    return value is None or value == ""


def describe_blank(value: Any, option: Option) -> tuple[str, str]:
    """Return the message and the hint for a blank value of an option that does not have ``may_be_blank``."""
    if option.get("nonempty"):
        return "must not be empty", "List at least one item. Without this key, more may be covered."
    message = "has no value" if value is None else "must not be empty"
    is_list = option["type"] == "list"
    if is_list or (option["type"] == "dict" and "options" not in option):
        fill, empty = ("List its items", "[]") if is_list else ("Write its keys", "{}")
        if option.get("required"):
            return message, f"{fill}, or write {empty} if it has none."
        return message, f"{fill}, or omit the key to get the default. Write {empty} only if it must have none."
    if option.get("required"):
        return message, "Give it a value."
    return message, "Give it a value, or omit it to get the default."
