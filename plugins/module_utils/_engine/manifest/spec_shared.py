# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Options that several sections of a manifest share."""

from __future__ import annotations

from ..validation.options import Option, Options

#: The value of ``config`` with which a role keeps its settings.
UNCHANGED = "unchanged"

CONFIG: Option = {
    "type": "dict",
    "settings": True,
    "or_word": UNCHANGED,
    "in_effect": "V(unchanged), or V({}) with O(complete)",
    "description": [
        "Session defaults for the role, as set by C(ALTER ROLE ... SET). Parameters that are not listed are reset, so"
        " V({}) resets all of them. A setting for the connected database that masks one of them is reported"
        " in RV(skipped_changes).",
        "Write a list-valued parameter such as C(search_path) as one comma-separated string.",
        "V(unchanged) instead of a dictionary lets the role keep its settings, including those for single databases.",
    ],
}

EXPIRY_OPTIONS: Options = {
    "until": {
        "type": "str",
        "check": "expiry",
        "in_effect": "no expiry",
        "description": [
            "The expiry, as a timestamp with a UTC offset, such as V(2026-12-22T18:00+01:00), or as a date, which"
            " means the end of that day in UTC. Once an apply has recorded it, the first run after that time revokes"
            " the access.",
        ],
    },
    "reason": {
        "may_be_blank": True,
        "type": "str",
        "check": "comment",
        "in_effect": "none",
        "description": ["The justification for the entry, for readers of the manifest and of the access review."],
    },
}


def flag(description: str) -> Option:
    """Return a boolean option that is false when omitted."""
    return {"type": "bool", "in_effect": "V(false)", "description": [description]}
