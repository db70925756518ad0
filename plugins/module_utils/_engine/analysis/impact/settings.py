# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Determine which changes to role settings need attention, and which previous values the summary may show."""

from __future__ import annotations

from collections.abc import Callable, Sequence, Set
from typing import NamedTuple

from ...common.grouping import select
from ...model.changes import Change, SetConfig, SetSecurityLabel
from ...model.settings import fold_name, may_hold_secret
from ...model.snapshot import Snapshot

#: Timeouts, resource limits and planner settings. They affect neither access, nor logging, nor which code runs.
_HARMLESS = frozenset(
    {
        "effective_cache_size",
        "hash_mem_multiplier",
        "idle_in_transaction_session_timeout",
        "idle_session_timeout",
        "jit",
        "lock_timeout",
        "maintenance_work_mem",
        "max_parallel_workers_per_gather",
        "random_page_cost",
        "statement_timeout",
        "temp_buffers",
        "temp_file_limit",
        "transaction_timeout",
        "work_mem",
    }
)

#: A new role has no application yet whose statements these could redirect, or whose results they could change.
_HARMLESS_FOR_NEW_ROLES = frozenset({"application_name", "default_transaction_read_only", "search_path", "timezone"})

#: Longer previous values are not shown, because a login can give itself a setting of any length.
_LONGEST_VALUE = 200


class SettingFacts(NamedTuple):
    """What the summary needs to know about a plan's settings.

    Attributes:
        new_roles: The roles that the plan creates, in any of its parts.
        public: The previous values that cannot be secrets, each after its parameter or label provider.
    """

    new_roles: Set[str] = frozenset()
    public: Set[tuple[str, str]] = frozenset()

    def is_harmless(self, role: str, parameter: str, value: object) -> bool:
        """Return whether setting or resetting a parameter is routine."""
        name = fold_name(parameter)
        if name in _HARMLESS:
            return True
        if name == "role":
            return role in self.new_roles and value in self.new_roles
        return role in self.new_roles and name in _HARMLESS_FOR_NEW_ROLES


def examine_settings(
    changes: Sequence[Change], before: Snapshot, after: Snapshot, leaks: Callable[[str], bool]
) -> SettingFacts:
    """Return the facts about a plan. ``leaks`` returns whether a string contains one of the task's secrets."""
    public = set()
    previous = [(each.name, each.before) for each in select(changes, SetConfig) if not may_hold_secret(each.name)]
    previous += [(each.provider, each.before) for each in select(changes, SetSecurityLabel)]
    for name, old in previous:
        if old is not None and len(old) <= _LONGEST_VALUE and not leaks(old):
            public.add((name, old))
    new_roles = frozenset(role.name for oid, role in after.roles.items() if oid not in before.roles)
    return SettingFacts(new_roles, public)
