# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Warn about the restrictions in a manifest that leave a role the privilege that they seem to take away."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence

from ...common.findings import Finding, join_names
from ...common.grouping import group_by
from ...model.acl_lookup import select_groups
from ...model.objects import ObjectGroup
from ...model.policy import GrantEntry
from ...model.snapshot import Snapshot
from ...planner.decision import Decision
from ...planner.diff.privileges.binding import expand_privileges, find_grantee
from ...planner.diff.privileges.bound_entries import NO_PRIVILEGES
from ...planner.diff.privileges.objects import get_schema_name
from ...planner.diff.privileges.restricted_grantees import matches_name
from .openings import name_roles

_CODE = "restriction_ineffective"


def warn_about_excepted_owners(decision: Decision) -> Iterator[Finding]:
    """Yield a warning for each entry whose ``except`` matches objects that one of its roles owns after a plan."""
    owned: dict[tuple[str, int], set[str]] = defaultdict(set)
    for group, schema, subset in decision.differences.comparison.compared:
        owner = decision.differences.retiring.get_final_owner(group.owner)
        wanted = subset.declared.grantees.get(owner, NO_PRIVILEGES)
        for privilege, source in wanted.reclaimed.items() if group.column is None else ():
            # An entry with state: absent reports its own failure, and an owner can revoke its own privileges.
            if privilege not in wanted.granted | wanted.absent and privilege in group.acl.of(group.owner):
                owned[source, owner].update(
                    f"{schema}.{item.label}" for item in subset.objects or group.members.objects()
                )
    for (source, owner), labels in owned.items():
        role, objects = decision.after.ref(owner).name, sorted(labels)
        message = f"except has no effect on {join_names(objects)}, which {name_roles([role])} owns"
        hint = "Give the objects another owner, with enforce_owner under schemas, or take the role out of this entry."
        yield Finding.warning(_CODE, message, roles=[role], objects=objects, path=source, hint=hint)


def warn_about_unreached_schemas(decision: Decision, others: Sequence[ObjectGroup]) -> Iterator[Finding]:
    """Yield a warning for each entry with ``state: absent`` whose schema pattern leaves a grant in an unlisted schema.

    Args:
        decision: The plan.
        others: The objects in those of these schemas that the plan has not read.
    """
    state = decision.after
    groups = [*select_groups(state, "schema"), *state.groups, *others] if decision.desired.unreached_entries else []
    by_schema = group_by(groups, lambda group: get_schema_name(group, state))
    left: dict[tuple[str, str], set[str]] = defaultdict(set)
    for entry in decision.desired.unreached_entries:
        for role in entry.roles:
            if any(_grants(group, entry, role, state) for group in by_schema.get(entry.schema, ())):
                left[entry.source, role].add(entry.schema or str(entry.name))
    for (source, role), names in left.items():
        schemas = sorted(names)
        message = (
            f"state: absent has no effect on {join_names(schemas)}, where {name_roles([role])} keeps the privilege, "
            "because a schema pattern matches only listed schemas"
        )
        hint = "Add these schemas to the entry by name or, to leave them alone, replace its pattern with names."
        yield Finding.warning(_CODE, message, roles=[role], objects=schemas, path=source, hint=hint)


def _grants(group: ObjectGroup, entry: GrantEntry, role: str, state: Snapshot) -> bool:
    """Return whether a group has a grant to a role that an entry would revoke."""
    grantee = find_grantee(role, state)
    if grantee is None or grantee == group.owner or group.kind not in entry.kinds or group.extension:
        return False
    privileges = expand_privileges(entry.privileges, entry.kind, state.server.version)
    has_column = not entry.columns or group.column is None or group.column in entry.columns
    is_held = has_column and not privileges.isdisjoint(group.acl.of(grantee))
    return is_held and any(matches_name(entry, item.name) for item in group.members.objects())
