# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Option specs."""

from __future__ import annotations

from typing import Any

Option = dict[str, Any]

Options = dict[str, Option]

#: What another tool's file has and nothing is read from.
IGNORED: Option = {"type": "any"}

_ANSIBLE_KEYS = frozenset({"type", "elements", "required", "choices", "aliases", "no_log", "default"})


def to_argument_spec(options: Options) -> dict[str, Any]:
    """Options as AnsibleModule wants them: without the keys that only this collection reads."""
    result: dict[str, Any] = {}
    for name, option in options.items():
        plain = {key: value for key, value in option.items() if key in _ANSIBLE_KEYS}
        if "options" in option:
            plain["options"] = to_argument_spec(option["options"])
        result[name] = plain
    return result
