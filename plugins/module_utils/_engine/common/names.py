# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Tell which names a manifest can hold."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from .patterns import is_pattern
from .signatures import split_signature
from .text_checks import CHECKS, InvalidValue, is_evaluated


def is_valid_in_manifest(text: str, judge: str) -> bool:
    """Whether a manifest can hold this text at a place that is judged so (``TEXTS``), and Ansible leaves it alone."""
    if is_evaluated(text):
        return False
    try:
        CHECKS[judge](text)
    except InvalidValue:
        return False
    return True


def can_be_named(name: str) -> bool:
    """Return whether a line can name this object or schema, and means nothing else by it."""
    return not is_pattern(name) and is_valid_in_manifest(name, "name")


def is_valid_label(label: str) -> bool:
    """Return whether a manifest can hold the name of a role, schema or object, or the signature of a routine."""
    return can_be_named(label) or is_valid_routine_label(label, label.partition("(")[0])


def is_valid_routine_label(label: str, name: str) -> bool:
    """Whether a rule can name this routine: its signature is read as just that name and its arguments."""
    if is_evaluated(label) or is_pattern(label) or ")" in name or name != name.strip() or name.startswith('"'):
        return False
    return (
        is_valid_in_manifest(name, "name") and next((read for read, _arguments in split_signature(label)), None) == name
    )


def describe_object(kind: str, schema: str | None, name: str | None, columns: Iterable[str] = ()) -> dict[str, Any]:
    """Return an object as it is in the result."""
    return {"type": kind, "schema": schema, "name": name, "columns": list(columns)}
