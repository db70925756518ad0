# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Stop a plan that grants what seems to have been closed until a migration, and offer an entry for either outcome."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from ...common.findings import Finding, join_names
from ...common.grouping import group_by
from ...model.policy import GrantEntry
from ...planner.diff.privileges.bound_entries import NEVER
from .offered_entries import Coverage, Placement
from .openings import name_roles
from .standing import Member, Standing


class Reopening(NamedTuple):
    """An object or one of its columns, an entry that would grant it, and the sign that it was closed."""

    standing: Standing
    member: Member
    entry: GrantEntry
    reason: str
    column: str | None = None


def report_reopenings(reopenings: Iterable[Reopening]) -> Iterator[Finding]:
    """Yield a guard for each reason. The roles of a profile share one, as do the schemas of a pattern."""
    privileges = defaultdict(list)
    for standing, member, entry, reason, column in sorted(reopenings, key=lambda each: each.standing.privilege):
        coverage = Coverage("", (), (column,) if column else entry.columns, entry.until or NEVER, standing.type)
        role = standing.before.state.ref(standing.grantee).name
        privileges[Placement.beside(entry), coverage, reason, role, member].append(standing.privilege)

    subjects = group_by(privileges, lambda key: (*key[:3], key[0].profile or key[3], tuple(privileges[key])))
    for (placement, coverage, reason, _profile_or_role, gained), same in subjects.items():
        roles = sorted({role for *_subject, role, _member in same})
        names = sorted({member.item.label for *_subject, member in same})
        objects = tuple(sorted({f"{member.schema}.{member.item.label}" for *_subject, member in same}))
        columns = f" ({join_names(coverage.columns)})" if coverage.columns else ""
        message = (
            f"{name_roles(roles)} would gain {', '.join(gained)} on {join_names(objects)}{columns}, "
            f"which may have been closed until a migration: {reason}"
        )
        closing = placement.offer(coverage._replace(privileges=gained, ends=NEVER), roles, names, state="absent")
        naming = placement.offer(coverage._replace(privileges=gained), roles, names)
        naming = naming and f"also with a narrower pattern for a series of names, {naming}"
        hint = (
            f"To keep it closed, {closing or 'match it with a pattern under except'}. "
            f"To grant it, {naming or 'approve the plan as check mode shows.'}"
        )
        yield Finding(message=message, hint=hint, code="unsafe_plan", roles=tuple(roles), objects=objects)
