# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Explain why a statement is in the plan, for the comments in psql scripts and for the HTML report."""

from __future__ import annotations

import re
from collections.abc import Iterable

from ..common.findings import join_names
from ..model.changes import Change

#: The number of manifest entries that a reason names. Any others are counted.
_MAX_ENTRIES = 3


def list_reasons(changes: Iterable[Change], *, brief: bool = True) -> tuple[str, ...]:
    """Return the distinct reasons for some changes, each followed by the manifest entries that cause it.

    With ``brief``, only the first few entries are named.
    """
    paths_by_reason: dict[str, list[str]] = {}
    for change in changes:
        reason, sources = change.explain()
        paths_by_reason.setdefault(reason, []).extend(filter(None, sources))

    descriptions = []
    for reason, paths in paths_by_reason.items():
        ordered = sorted(dict.fromkeys(paths), key=_pad_numbers)
        if ordered:
            most = _MAX_ENTRIES if brief else len(ordered)
            descriptions.append(reason + join_names(ordered, most=most))
        else:
            descriptions.append(reason.rstrip(": "))
    return tuple(filter(None, descriptions))


def _pad_numbers(path: str) -> str:
    """Return a sort key that puts ``grants[10]`` after ``grants[9]``."""
    return re.sub(r"\d+", lambda number: number[0].zfill(9), path)
