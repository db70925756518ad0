# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Count what plans change, for the ``counts`` return value."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any

from ..common.grouping import select
from ..model.changes import (
    AddMember,
    AlterOwner,
    AlterRole,
    AlterSchemaOwner,
    Change,
    CommentRole,
    CreateRole,
    CreateSchema,
    DropRole,
    Grant,
    GrantDefault,
    Plan,
    RemoveMember,
    Revoke,
    RevokeDefault,
    SetConfig,
    SetPassword,
    count_privileges,
)


def count_plan(plan: Plan, earlier: Sequence[Plan] = ()) -> dict[str, Any]:
    """Return the ``counts`` return value. A privilege counts once for each object.

    Args:
        plan: The main plan, which supplies the backlog and the managed schemas.
        earlier: Plans that were applied before it. Their changes are added.
    """
    counts: dict[str, Any] = _count_changes(plan.changes)
    for earlier_plan in earlier:
        for section, numbers in _count_changes(earlier_plan.changes).items():
            for name, number in numbers.items():
                counts[section][name] += number
    counts["suppressed_revokes"] = count_suppressed(plan.suppressed)
    counts["managed"] = {name: list(claims) for name, claims in plan.managed.items()}
    return counts


def count_suppressed(changes: Iterable[Revoke | RevokeDefault]) -> dict[str, int]:
    """Return how many undeclared privileges each role keeps because of its override, ordered by role name."""
    counts: dict[str, int] = {}
    for change in changes:
        role = change.grantee.name
        counts[role] = counts.get(role, 0) + count_privileges(change)
    return dict(sorted(counts.items()))


def _count_changes(changes: Sequence[Change]) -> dict[str, dict[str, int]]:
    return {
        "roles": _count_roles(changes),
        "passwords": {"set": len(select(changes, SetPassword))},
        "memberships": _count_memberships(changes),
        "schemas": {
            "created": len(select(changes, CreateSchema)),
            "owner_changed": len(select(changes, AlterSchemaOwner)),
        },
        "objects": {"owner_changed": sum(change.object_count for change in select(changes, AlterOwner))},
        "grants": {
            "granted": _sum_privileges(select(changes, Grant)),
            "revoked": _sum_privileges(select(changes, Revoke)),
        },
        "default_privileges": {
            "granted": _sum_privileges(select(changes, GrantDefault)),
            "revoked": _sum_privileges(select(changes, RevokeDefault)),
        },
    }


def _count_roles(changes: Sequence[Change]) -> dict[str, int]:
    created = {change.role.oid for change in select(changes, CreateRole)}
    altered = {change.role.oid for change in changes if isinstance(change, (AlterRole, CommentRole, SetConfig))}
    return {"created": len(created), "altered": len(altered - created), "dropped": len(select(changes, DropRole))}


def _count_memberships(changes: Sequence[Change]) -> dict[str, int]:
    added = set()
    altered = set()
    removed = set()
    for grant in select(changes, AddMember):
        membership = grant.group.oid, grant.member.oid
        if not grant.exists:
            added.add(membership)
        elif grant.raised:
            altered.add(membership)
    for revoke in select(changes, RemoveMember):
        membership = revoke.group.oid, revoke.member.oid
        if revoke.replaced:
            # Another grantor's row takes its place, so the member loses at most an option.
            if revoke.lowered:
                altered.add(membership)
        elif revoke.option:
            altered.add(membership)
        else:
            removed.add(membership)
    return {"added": len(added), "altered": len(altered - added), "removed": len(removed)}


def _sum_privileges(changes: Iterable[Grant | Revoke | GrantDefault | RevokeDefault]) -> int:
    return sum(count_privileges(change) for change in changes if not change.compensating)
