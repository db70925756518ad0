# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compare the row security policies that apply to each role before and after a plan.

A plan never edits a policy, but it changes the memberships through which one applies. The ``privileges`` of the changes
are the names of policies, and ``lost`` says whether the roles can reach fewer rows.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from ..common.privileges import PUBLIC_OID
from ..model.code_use import RowPolicy
from .changes import AccessChange, ChangeCollector, Transition, find_ignored
from .effective import EffectiveAccess
from .object_lookup import LocatedObject
from .policies import list_policy_clauses
from .role_sets import AFTER_SET_ROLE, IMMEDIATE, RoleSet, Users


class _SecuredTable(NamedTuple):
    """A table with row security, some of its policies, and the roles that bypass them after the plan."""

    table: LocatedObject
    policies: list[RowPolicy]
    exempt: RoleSet


def compare_permissive_policies(before: EffectiveAccess, after: EffectiveAccess) -> Iterator[AccessChange]:
    """Yield a gain for each permissive policy that starts applying to roles, and a loss for each that stops."""
    for table, policies, exempt in _list_tables(after, permissive=True):
        ignored = _find_unaffected(before, after) | exempt
        collector = ChangeCollector()
        for policy in policies:
            subjects = Transition(_find_subjects(before, policy, exempt), _find_subjects(after, policy, exempt))
            if subjects.changed:
                collector.add(policy.name, subjects, ignored)
        yield from collector.list_changes(table.key, (table.item.label,), 1)


def compare_restrictive_policies(before: EffectiveAccess, after: EffectiveAccess) -> Iterator[AccessChange]:
    """Yield a loss for each restrictive policy that starts applying to roles, and a gain for each that they escape.

    A role escapes a policy only if it can then use the table without it. With AFTER_SET_ROLE, it does so as another
    role, even if the policy still applies to the role itself.
    """
    for table, policies, exempt in _list_tables(after, permissive=False):
        affected = ~(_find_unaffected(before, after) | exempt)
        for policy in policies:
            old = _find_subjects(before, policy, exempt)
            new = _find_subjects(after, policy, exempt)
            was_free = _find_unrestricted(before, table, policy, old.immediate | exempt)
            is_free = _find_unrestricted(after, table, policy, new.immediate | exempt)
            released = old.immediate & is_free.immediate
            avoiding = old.after_set_role & is_free.after_set_role & ~was_free.after_set_role & ~is_free.immediate
            for lost, level, roles in (
                (True, IMMEDIATE, new.immediate & ~old.immediate),
                (True, AFTER_SET_ROLE, new.after_set_role & ~new.immediate & ~old.after_set_role),
                (False, IMMEDIATE, released),
                (False, AFTER_SET_ROLE, avoiding),
            ):
                if roles & affected:
                    yield AccessChange(lost, level, roles & affected, (policy.name,), table.key, 1, (table.item.label,))


def _list_tables(access: EffectiveAccess, *, permissive: bool) -> Iterator[_SecuredTable]:
    """Yield the tables with their policies of one kind, except those for PUBLIC, which apply regardless of groups."""
    for oid, security in access.code_use.row_security.items():
        policies = [
            policy for policy in security.policies if policy.permissive == permissive and PUBLIC_OID not in policy.roles
        ]
        table = access.lookup.find_relation(oid) if policies else None
        if table is not None:
            yield _SecuredTable(table, policies, access.roles.find_bypassing(table.group.owner, forced=security.forced))


def _find_unaffected(before: EffectiveAccess, after: EffectiveAccess) -> RoleSet:
    return find_ignored(before, after) | ~after.roles.all


def _find_subjects(access: EffectiveAccess, policy: RowPolicy, exempt: RoleSet) -> Users:
    """Return the roles that a policy applies to, and those that can SET ROLE to one of them."""
    subjects = 0
    for clause in list_policy_clauses(access.roles, [policy], exempt):
        subjects |= clause.subjects
    return Users(subjects, access.roles.find_acting(subjects))


def _find_unrestricted(access: EffectiveAccess, table: LocatedObject, policy: RowPolicy, excluded: RoleSet) -> Users:
    """Return the roles, other than ``excluded``, with a privilege for one of a policy's commands, and their members."""
    holders = 0
    located = access.lookup.find_relation(table.item.oid)
    if located is not None:
        for command in {clause.command for clause in list_policy_clauses(access.roles, [policy], 0)}:
            holders |= access.lookup.find_permitted(IMMEDIATE, located, command)
    holders &= ~excluded
    return Users(holders, access.roles.find_acting(holders))
