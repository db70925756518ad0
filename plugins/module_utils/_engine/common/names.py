# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Decide which catalog names a manifest can express, and describe objects in results."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from .patterns import is_pattern
from .signatures import split_signature
from .text_checks import CHECKS, InvalidValue, is_evaluated


def is_valid_in_manifest(text: str, check: str) -> bool:
    """Return whether a string passes the named check in ``CHECKS``, and Ansible would not template it."""
    if is_evaluated(text):
        return False
    try:
        CHECKS[check](text)
    except InvalidValue:
        return False
    return True


def can_be_named(name: str) -> bool:
    """Return whether an entry with this object or schema name would refer to exactly that object or schema."""
    return not is_pattern(name) and is_valid_in_manifest(name, "name")


def is_valid_label(label: str) -> bool:
    """Return whether a manifest can express the name of a role, schema or object, or a routine's signature."""
    routine_name = label.partition("(")[0]
    return can_be_named(label) or is_valid_routine_label(label, routine_name)


def is_valid_routine_label(label: str, name: str) -> bool:
    """Return whether a manifest would read the signature ``label`` as the routine ``name`` with its arguments."""
    if is_evaluated(label) or is_pattern(label):
        return False
    if ")" in name or name != name.strip() or name.startswith('"'):
        return False
    if not is_valid_in_manifest(name, "name"):
        return False
    signature = next(split_signature(label), None)
    return signature is not None and signature[0] == name


def describe_object(kind: str, schema: str | None, name: str | None, columns: Iterable[str] = ()) -> dict[str, Any]:
    """Return the ``object`` of an item in a result: a dict with ``type``, ``schema``, ``name`` and ``columns``."""
    return {"type": kind, "schema": schema, "name": name, "columns": list(columns)}
