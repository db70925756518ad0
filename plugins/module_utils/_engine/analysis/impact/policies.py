# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Describe the row security policies that start or stop applying to roles."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from ...access.compare_policies import compare_permissive_policies, compare_restrictive_policies
from ...access.role_sets import AFTER_SET_ROLE
from ...common.display_names import join_roles, quote_name
from .creators import CreatorFilter
from .effective import list_effective_facts
from .grouping import Inventory, merge_facts
from .lines import EventLine, PrivilegeLine, Tenses
from .wording import list_remarks, name_objects

#: The verbs of a sentence, and the words of an entry.
_STARTS = Tenses("will become subject to", "became subject to"), "newly subject to"
_STOPS = Tenses("will no longer be subject to", "ceased to be subject to"), "no longer subject to"
_AVOIDS = Tenses("will be able to avoid", "can now avoid"), "can avoid"


def list_policy_lines(creators: CreatorFilter, inventory: Inventory) -> Iterator[EventLine]:
    """Yield the lines about policies. A line is a gain if its roles may reach more rows, and otherwise a loss."""
    for restrictive, comparison in ((False, compare_permissive_policies), (True, compare_restrictive_policies)):
        facts = list_effective_facts(creators.compare(comparison), creators.after.roles)
        for line in merge_facts(facts, inventory):
            yield _describe(line, restrictive=restrictive)


def _describe(line: PrivilegeLine, *, restrictive: bool) -> EventLine:
    """Word a line whose privileges are the names of policies."""
    verbs, words = _STARTS if line.lost == restrictive else _STOPS
    if restrictive and not line.lost and line.form.how == AFTER_SET_ROLE:
        verbs, words = _AVOIDS
    noun = "row security policy" if len(line.privileges) == 1 else "row security policies"
    if restrictive:
        noun = f"restrictive {noun}"
    names = ", ".join(map(quote_name, line.privileges))
    policies = " ".join([noun, names, "on", name_objects(line), *list_remarks(replace(line, privileges=()))])
    tables = tuple(f"{item.schema}.{name}" for item in line.objects for name in item.names)
    predicate = Tenses(f"{verbs.planned} {policies}", f"{verbs.applied} {policies}")
    event = EventLine(line.action, join_roles(line.roles), predicate, line.roles, "table", tables, line.lost)
    return replace(event, entry=f"{words} {policies}", blocks=line.roles)
