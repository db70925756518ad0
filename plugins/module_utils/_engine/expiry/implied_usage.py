# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Decide which implied USAGE on a schema or a sequence belongs to the entries that expire."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import cached_property

from ..common.grouping import select
from ..common.privileges import PUBLIC_OID
from ..model.acl_lookup import AclLookup
from ..model.changes import Change, Revoke
from ..model.objects import Object, ObjectGroup
from ..model.records import Subject
from ..model.state_changes import SetExpiry
from ..planner.checks.permissions.authority import Authority
from ..planner.checks.permissions.privileges import authorize_privileges
from ..planner.decision import Decision
from ..planner.diff.filters import is_ignored
from ..planner.diff.privileges.bound_entries import NO_PRIVILEGES
from ..planner.diff.privileges.defaults import find_allowed
from ..planner.diff.roles.retirements import find_owners
from ..planner.diff.scope import Scope


class ImpliedUsage:
    """Answers questions about the USAGE privileges before and after a plan."""

    def __init__(self, decision: Decision, scope: Scope) -> None:
        self._decision = decision
        self._scope = scope
        self._after = AclLookup(decision.after)

    def is_granted(self, group: ObjectGroup, item: Object, grantee: int) -> bool:
        """Return whether a role has USAGE after the plan. It gets none while PUBLIC has it."""
        return "USAGE" in self._after.of(group.kind, item.oid).of(grantee)

    def is_kept_as_owner(self, subject: Subject, grantee: int) -> bool:
        """Return whether a subject is USAGE on a schema in which its role owns objects, which no expiry revokes."""
        return subject.kind == "schema" and subject.privilege == "USAGE" and grantee in self._owners[subject.name]

    def ends_with_entries(self, group: ObjectGroup, subject: Subject, grantee: int, *, is_limited: bool) -> bool:
        """Return whether a USAGE that a role already has expires with the entries that imply it.

        It does if the next apply would revoke it anyway, or if ``is_limited`` says that the plan gives these entries'
        existing privileges their first expiry.
        """
        if grantee == PUBLIC_OID:
            return False
        desired = self._decision.desired
        role = desired.roles.get(subject.role)
        if subject.kind == "sequence" and (role is None or role.until is None):
            defaults = self._decision.differences.comparison.defaults
            layers = find_allowed(defaults, group.owner, subject.schema, subject.kind)
            if any("USAGE" in layer.get(grantee, NO_PRIVILEGES).granted for layer in layers):
                return False
        keeps_undeclared = (role is not None and role.additive) or is_ignored(subject.role, desired)
        return is_limited or ((subject.schema or subject.name) in self._scope.schemas and not keeps_undeclared)

    def select_revocable(self, changes: Sequence[tuple[SetExpiry, list[Change]]]) -> list[SetExpiry]:
        """Return the changes whose revocations the admin login can make. Someone else has granted the others."""
        revokes = [[replace(each, run_as=None) for each in select(own, Revoke)] for _change, own in changes]
        denied: set[Change] = set()
        if any(revokes):
            state = self._decision.after
            _allowed, problems = authorize_privileges(
                [each for own in revokes for each in own], state, Authority(state)
            )
            denied.update(problem.change for problem in problems)
        return [change for (change, _own), own in zip(changes, revokes) if denied.isdisjoint(own)]

    @cached_property
    def _owners(self) -> dict[str, set[int]]:
        return find_owners(self._decision.after.groups, self._decision.after)
