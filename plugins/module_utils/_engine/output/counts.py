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
    Change,
    Plan,
    Revoke,
    RevokeDefault,
    count_privileges,
    describe_changes,
)
from ..model.effects import (
    DatabaseEffect,
    MembershipEffect,
    PrivilegeEffect,
    PropertyEffect,
    RoleEffect,
    SchemaEffect,
    TransferEffect,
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
    effects = describe_changes(changes)
    created = {effect.role for effect in select(effects, RoleEffect) if effect.created}
    dropped = {effect.role for effect in select(effects, RoleEffect) if not effect.created}
    properties = select(effects, PropertyEffect)
    altered = {effect.role for effect in properties if effect.key != ("password",)}
    schemas = select(effects, SchemaEffect)
    transferred = [objects for effect in select(effects, TransferEffect) for objects in effect.objects.values()]
    privileges = [effect for effect in select(effects, PrivilegeEffect) if not effect.compensating]
    return {
        "roles": {"created": len(created), "altered": len(altered - created), "dropped": len(dropped)},
        "passwords": {"set": sum(effect.key == ("password",) for effect in properties)},
        "memberships": _count_memberships(select(effects, MembershipEffect)),
        "databases": {"created": len(select(effects, DatabaseEffect))},
        "schemas": {
            "created": sum(effect.before is None for effect in schemas),
            "owner_changed": sum(effect.before is not None for effect in schemas),
        },
        "objects": {"owner_changed": sum(map(len, transferred))},
        "grants": _sum_privileges([effect for effect in privileges if not effect.creator]),
        "default_privileges": _sum_privileges([effect for effect in privileges if effect.creator]),
    }


def _count_memberships(effects: Sequence[MembershipEffect]) -> dict[str, int]:
    added = {(effect.group, effect.role) for effect in effects if effect.whole and effect.granted}
    removed = {(effect.group, effect.role) for effect in effects if effect.whole and not effect.granted}
    altered = {(effect.group, effect.role) for effect in effects if effect.options and not effect.whole}
    return {"added": len(added), "altered": len(altered - added), "removed": len(removed)}


def _sum_privileges(effects: Sequence[PrivilegeEffect]) -> dict[str, int]:
    return {
        "granted": sum(effect.total for effect in effects if effect.granted),
        "revoked": sum(effect.total for effect in effects if not effect.granted),
    }
