# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Warn about the declared roles and memberships that the admin login could not change, before it has to.

On PostgreSQL 16 and later, CREATEROLE needs ADMIN OPTION on a role to change it, and the privileges of a membership's
grantor to revoke that. An upgrade from 15 leaves it with neither. The repair produces the rows that would exist if the
admin login had created the roles and granted the memberships itself.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence, Set
from typing import NamedTuple

from ...common.findings import Finding, join_names
from ...common.grouping import group_by, select
from ...common.privileges import BOOTSTRAP_OID, is_predefined
from ...common.remedies import PROVIDER, MissingMembership, Remedy, Stage, Step
from ...model.changes import AddMember, RemoveMember
from ...model.desired_state import DesiredState
from ...model.memberships import is_creator_row
from ...model.options import PolicyOptions
from ...model.records import TemporaryAccess
from ...model.roles import MEMBERSHIP_OPTIONS, Membership
from ...model.snapshot import Snapshot
from ...planner.advice.delegation import Delegation
from ...planner.advice.runners import RunnerFinder, name_superuser
from ...planner.checks.permissions.authority import Authority
from ...planner.checks.permissions.hints import ADMIN_ONLY, compose
from ...planner.decision import Decision
from ...planner.diff.filters import FilterContext, apply_filters
from ...planner.diff.roles.memberships import collect_options, make_removal, manages_members
from ...planner.sql.memberships import compose_membership_grants


class _Gaps(NamedTuple):
    """What the admin login lacks.

    Attributes:
        roles: The OIDs of the roles on which it has no ADMIN OPTION that it can use.
        rows: The memberships whose grantor's privileges it lacks.
    """

    roles: set[int]
    rows: list[Membership]


def warn_about_unmanageable_roles(
    decision: Decision, delegation: Delegation, temporary: Sequence[TemporaryAccess], *, check_mode: bool
) -> list[Finding]:
    """Return at most one warning, whose remedy applies to the state in which the task leaves the server.

    Args:
        decision: The plan of a manifest.
        delegation: Decides which roles the admin login may be given.
        temporary: The open records of temporary memberships.
        check_mode: Whether the plan is only shown.
    """
    desired = decision.desired
    before = decision.differences.before
    admin = before.roles[before.server.current_user]
    if before.server.version < 16 or admin.superuser or not admin.createrole or not desired.part.has_roles:
        return []
    if before.server.is_service_admin:
        return []

    # A record follows its membership to another grantor only if it came from another cluster.
    pinned = {(record.group, record.member) for record in temporary if record.grantors and not record.restored}
    # The repair must not grant again what the plan or the suggested SQL revokes.
    removals = select([*decision.plan.changes, *(item.change for item in decision.plan.leftovers)], RemoveMember)
    pinned.update((change.group.name, change.member.name) for change in removals)
    state = before if decision.problems else decision.after
    gaps = _find_gaps(desired, state, pinned, delegation)
    if any(gaps) and check_mode and state is not before:
        state = before
        gaps = _find_gaps(desired, state, pinned, delegation)
    return [_describe(gaps, state, _compose_repair(gaps, desired, state))] if any(gaps) else []


def _find_gaps(desired: DesiredState, state: Snapshot, pinned: Set[tuple[str, str]], delegation: Delegation) -> _Gaps:
    admin = state.server.current_user
    authority = Authority(state)
    foreign = {row.group for row in state.memberships if not authority.has_privileges_of(admin, row.grantor)}
    declared = {state.role_oid(name) for name in (*desired.roles, *desired.retirements, *desired.member_lists)}
    declared.update(state.role_oid(group) for group, _member in desired.memberships)

    administered = {group for role in authority.find_inherited(admin) for group in authority.find_administered(role)}
    rows_by_group = group_by(state.memberships, lambda row: row.group)
    gaps = _Gaps(set(), [])
    for role in _select_grantable([oid for oid in declared if oid is not None], desired, state, authority):
        if role not in administered:
            if not delegation.may_suggest(MissingMembership(state.ref(role).name, state.ref(admin).name, ADMIN_ONLY)):
                continue
            gaps.roles.add(role)
        if role not in foreign:
            continue
        # The repair must not rely on a grantor that is about to lose ADMIN OPTION. A later plan repairs these rows.
        grantor = state.ref(authority.find_best_admin(admin, role) or admin).name
        if grantor in desired.retirements or (state.ref(role).name, grantor) in pinned:
            continue
        for row in _select_revocable(rows_by_group[role], desired, state, authority):
            names = (state.ref(role).name, state.ref(row.member).name)
            is_pinned = names in pinned or not desired.retirements.keys().isdisjoint(names)
            if not (is_pinned or authority.has_privileges_of(admin, row.grantor)):
                gaps.rows.append(row)
    return gaps


def _select_grantable(
    roles: Iterable[int], desired: DesiredState, state: Snapshot, authority: Authority
) -> Iterator[int]:
    """Yield the roles that the manifest manages, and that can be granted to the admin login without a cycle."""
    for oid in roles:
        name = state.ref(oid).name
        is_external = name in desired.roles and desired.roles[name].external
        if is_external or is_predefined(name) or state.is_provider(name):
            continue
        if state.running_as.isdisjoint(authority.find_groups(oid)) and not authority.is_superuser(oid):
            yield oid


def _select_revocable(
    rows: Sequence[Membership], desired: DesiredState, state: Snapshot, authority: Authority
) -> list[Membership]:
    """Return the rows of one group that a plan can have to revoke, and the admin login's that depend on them."""
    admin = state.server.current_user
    group = state.roles[rows[0].group]
    is_exclusive = manages_members(group, desired, state)
    removals = {}
    for oid, same in group_by(rows, lambda row: row.member).items():
        member = state.roles.get(oid)
        if member is None:
            continue
        if not (is_exclusive or member.name in desired.member_of or (group.name, member.name) in desired.memberships):
            continue
        for row in same:
            is_own_authority = row.admin and authority.has_privileges_of(admin, oid)
            if not (is_own_authority or (member.createrole and is_creator_row(row, same))):
                removals[row] = make_removal(row, state, claimed=True)

    kept, _skipped = apply_filters(removals.values(), FilterContext(desired, state, PolicyOptions()))
    members = {change.member.oid for change in kept}
    revocable = {row for row in removals if row.member in members}
    grantors = {row.member for row in revocable if row.admin}
    return [row for row in rows if row in revocable or (row.member == admin and row.grantor in grantors)]


def _compose_repair(gaps: _Gaps, desired: DesiredState, state: Snapshot) -> Remedy:
    """Return the steps that grant ADMIN OPTION, grant the memberships again, and only then revoke the old rows."""
    admin = state.ref(state.server.current_user)
    authority = Authority(state)
    finder = RunnerFinder(state, desired.retirements)

    # PostgreSQL refuses to grant ADMIN OPTION back to the role that it came from, which a superuser's grant rules out.
    rooted = set()
    for group in {row.group for row in gaps.rows if row.admin}:
        if all(row.grantor != BOOTSTRAP_OID for row in authority.find_admin_rows(admin.oid, group)):
            rooted.add(group)
    granted = gaps.roles | rooted
    missing = [MissingMembership(name, admin.name, ADMIN_ONLY) for name in _sort_names(granted, state)]
    steps = list(map(finder.make_step, missing))
    if rooted:
        steps = [step._replace(run_as=name_superuser(state)) for step in steps]
    regrants = _plan_regrants(gaps.rows, granted, state, authority)
    notes = (
        f'"{admin.name}" becomes the grantor of these memberships, so DROP OWNED on that role would revoke them.',
        "To drop it and keep them, list it under retirements in a run as a superuser.",
    )
    for statement in compose_membership_grants(regrants):
        steps.append(Step(Stage.REPAIRS, (statement.text,), f'"{admin.name}"', notes=notes))

    rows = sorted(gaps.rows, key=lambda row: (state.ref(row.group).name, state.ref(row.grantor).name))
    for (group, grantor), revoked in group_by(rows, lambda row: (row.group, row.grantor)).items():
        members = [state.ref(row.member) for row in revoked]
        members.sort(key=lambda member: member.name)
        sql = compose("REVOKE {} FROM {} GRANTED BY {}", state.ref(group), members, state.ref(grantor))
        steps.append(Step(Stage.REPAIRS, (sql,), finder.describe_revoker(grantor)))

    if any(step.run_as == PROVIDER for step in steps):
        return Remedy(advice="Declare the roles that the provider's tools have created with external: true.")
    return Remedy(steps=tuple(steps))


def _plan_regrants(
    revoked: Sequence[Membership], granted: Set[int], state: Snapshot, authority: Authority
) -> list[AddMember]:
    """Return the grants that preserve the options of the revoked rows, and the admin login's own in ``granted``."""
    admin = state.server.current_user
    existing = {row.key: row for row in state.memberships}
    own = [row for row in state.memberships if row.member == admin and row.group in granted]
    regrants = []
    for (group, member), rows in group_by([*revoked, *own], lambda row: (row.group, row.member)).items():
        grantor = admin if group in granted else authority.find_best_admin(admin, group) or admin
        options = collect_options(rows)
        if (group, member, grantor) in existing:
            options |= existing[group, member, grantor].options
        if member == admin:
            options.discard("admin")  # A role cannot grant this to itself.
            if not options:
                continue
        values = {name: name in options for name in MEMBERSHIP_OPTIONS}
        regrants.append(AddMember(state.ref(group), state.ref(member), values, "", state.ref(grantor)))
    return sorted(regrants, key=lambda change: (change.group.name, change.member.name))


def _describe(gaps: _Gaps, state: Snapshot, remedy: Remedy) -> Finding:
    admin = state.ref(state.server.current_user).name
    roles = _sort_names(gaps.roles, state)
    pairs = sorted({(state.ref(row.group).name, state.ref(row.member).name) for row in gaps.rows})
    reasons = []
    if roles:
        reasons.append("it lacks ADMIN OPTION on " + join_names([f'"{name}"' for name in roles]))
    if pairs:
        listed = join_names([f'"{member}" in "{group}"' for group, member in pairs])
        reasons.append(f"it cannot revoke the memberships that other roles granted: {listed}")
    message = f'role "{admin}" cannot manage all declared roles: {", and ".join(reasons)}'
    if roles:
        message += ". ADMIN OPTION counts as membership for +group entries in pg_hba.conf"
    return Finding.warning(
        "roles_unmanageable",
        message,
        roles=sorted({*roles, *(group for group, _member in pairs)}),
        objects=[f"{member} in {group}" for group, member in pairs],
        hint=remedy,
    )


def _sort_names(roles: Iterable[int], state: Snapshot) -> list[str]:
    return sorted(state.ref(oid).name for oid in roles)
