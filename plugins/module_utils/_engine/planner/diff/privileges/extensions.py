# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Recognize the privileges that an extension's own script has granted, which are not differences."""

from __future__ import annotations

from collections.abc import Iterator, Set
from dataclasses import replace

from ....common.grouping import group_by
from ....common.privileges import KINDS
from ....model.changes import Plan, Revoke, SkippedChange
from ....model.initial_privileges import InitialPrivilege
from ....model.snapshot import Object


def skips_extension_revokes(plan: Plan) -> bool:
    """Return whether ``omit_initial_privileges`` could change the plan."""
    return any(isinstance(item.change, Revoke) and item.change.target.extension for item in plan.skipped)


def omit_initial_privileges(plan: Plan, initial: Set[InitialPrivilege]) -> Plan:
    """Return the plan without the skipped revokes of privileges that ``pg_init_privs`` records for an extension."""
    skipped = []
    for item in plan.skipped:
        if isinstance(item.change, Revoke) and item.change.target.extension:
            skipped += [SkippedChange(part, item.reason) for part in _subtract(item.change, initial)]
        else:
            skipped.append(item)
    return replace(plan, skipped=tuple(skipped))


def _subtract(change: Revoke, initial: Set[InitialPrivilege]) -> Iterator[Revoke]:
    target = change.target

    def find_granted_later(item: Object) -> frozenset[str]:
        return frozenset(
            privilege
            for privilege in change.privileges
            for column in target.columns or (None,)
            if InitialPrivilege(KINDS[target.kind].catalog, item.oid, column, change.grantee.oid, privilege)
            not in initial
        )

    for privileges, objects in group_by(target.objects, find_granted_later).items():
        if privileges:
            yield replace(change, target=target._replace(objects=tuple(objects)), privileges=privileges)
