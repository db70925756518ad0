# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Make the plan: what differs between the policy and the state, without what the run must leave alone.

``find_differences`` reads from top to bottom in the order in which the changes are made. Each step works on the state
that the steps before it will have made.
"""

from __future__ import annotations

from dataclasses import replace

from ..common.grouping import select
from ..common.problems import INSUFFICIENT_PRIVILEGE, Problem
from ..model.acl import Acl
from ..model.changes import Change, CreateRole, DropRole, Grant, Plan, RemoveMember, Revoke, RevokeDefault
from ..model.desired_state import DesiredState
from ..model.options import EXPIRY_MODE, PasswordOptions, PolicyOptions
from ..model.snapshot import Snapshot
from .check_changes import check_changes
from .checks.passwords import check_passwords
from .decision import Decision, Differences
from .diff import warnings as warn
from .diff.databases import check_databases
from .diff.filters import FilterContext, apply_filters, suppress_revokes, wait_for_owner
from .diff.privileges.acl_changes import apply_change
from .diff.privileges.bound_entries import Lookups, bind_entries
from .diff.privileges.columns import merge_columns
from .diff.privileges.defaults import default_changes
from .diff.privileges.future_objects import CreatorFinder, add_later_rules, list_future_rules
from .diff.privileges.objects import privilege_changes
from .diff.privileges.unmanaged import find_unmanaged_privileges
from .diff.roles.attributes import apply_role_changes, find_missing_roles, find_refused_names, find_role_changes
from .diff.roles.memberships import apply_membership_changes, check_options, compare_memberships
from .diff.roles.passwords import find_password_changes
from .diff.roles.retirements import RetiringRoles, exclude_dropped_objects, explain_missing, find_retirement_changes
from .diff.roles.settings import find_wrong_settings
from .diff.schemas import apply_schema_changes, find_schema_changes
from .diff.scope import Scope
from .diff.warnings import limit_warnings


def make_plan(
    policy: DesiredState,
    state: Snapshot,
    scope: Scope,
    lookups: Lookups,
    options: PolicyOptions,
    passwords: PasswordOptions | None = None,
) -> Decision:
    """Return the changes that make the state match the policy, and the problems that prevent them."""
    passwords = passwords or PasswordOptions()
    differences = find_differences(policy, state, scope, lookups, options, passwords)
    after, withheld = differences.after, differences.skipped
    changes: tuple[Change, ...] = ()
    problems, authority = differences.problems, None
    unended: tuple[Problem, ...] = ()
    warnings = limit_warnings(differences.warnings, "objects with an owner for whom state: absent does nothing")
    if not differences.nothing_to_check or after.triggers or warn.may_have_large_acl((), after):
        changes, problems, authority, others = check_changes(differences, policy, scope, options)
        if problems and (options.mode == EXPIRY_MODE or policy.directory_groups):
            # What this login cannot take does not hold up what it can take.
            left = {
                (problem.role, problem.object): problem
                for problem in problems
                if problem.code == INSUFFICIENT_PRIVILEGE
            }
            members = tuple(
                change
                for change in differences.members
                if not isinstance(change, RemoveMember) or (change.member.name, f"role {change.group.name}") not in left
            )
            if len(members) < len(differences.members):
                unended = tuple(left.values())
                possible = replace(differences, members=members)
                changes, problems, authority, others = check_changes(possible, policy, scope, options)
        warnings += others
    warnings += [
        *limit_warnings(warn.login_lost(changes), "roles lose LOGIN"),
        *limit_warnings(warn.without_password(changes, policy), "new roles get no password"),
        *warn.self_appointed(policy, after),
        *warn.left_to_superusers(changes, state),
        *limit_warnings(warn.access_raised(changes), "roles gain what the manifest does not say"),
        *limit_warnings(warn.expiring(policy, state), "roles with a password_valid_until that is over or near"),
        *warn.warn_about_drop_owned(changes),
        *warn.code_handed_over(changes),
        *warn.held_retirements(differences.skipped_drops),
        *limit_warnings(differences.desired.warnings, "lines do nothing"),
    ]
    plan = Plan(
        changes=changes,
        suppressed=tuple(merge_columns(differences.suppressed)),
        skipped=withheld,
        warnings=tuple(warnings),
        managed=scope.summary(),
        unneeded_overrides=_find_unneeded_overrides(policy, differences),
    )
    return Decision(plan, problems, after, authority, differences.desired, unended)


def find_differences(
    policy: DesiredState,
    state: Snapshot,
    scope: Scope,
    lookups: Lookups,
    options: PolicyOptions,
    passwords: PasswordOptions,
) -> Differences:
    """Compare the policy with the state, and separate what the run must leave alone."""
    role_problems = [
        *find_missing_roles(policy, state),
        *find_refused_names(policy, state),
        *find_wrong_settings(policy, state),
        *check_databases(policy, state),
    ]

    # Roles: attributes, settings, comments and passwords.
    wanted: list[Change] = list(find_role_changes(policy, state))
    created = [change.role for change in wanted if isinstance(change, CreateRole)]
    wanted += find_password_changes(policy, state, passwords, created)
    roles, withheld = apply_filters(wanted, FilterContext(policy, state, options))
    role_problems += check_passwords(roles, policy, state, passwords)
    with_roles = apply_role_changes(state, roles)

    # Roles to drop. They come last in the plan, but what ends with them needs no changes of its own.
    retirements = find_retirement_changes(policy, with_roles)
    drops, skipped_drops = apply_filters(select(retirements, DropRole), FilterContext(policy, with_roles, options))
    withheld += skipped_drops
    dropped = {change.role for change in drops if isinstance(change, DropRole)}
    retired = [change for change in retirements if change.role in dropped]
    leaving = RetiringRoles.from_changes(retired)

    # Memberships.
    membership_problems = check_options(policy, with_roles)
    members, skipped = apply_filters(
        compare_memberships(policy, with_roles), FilterContext(policy, with_roles, options)
    )
    withheld += [item for item in skipped if not _ends_with_role(item.change, leaving)]

    # Schemas.
    schemas, moves = apply_filters(find_schema_changes(policy, with_roles), FilterContext(policy, with_roles, options))
    withheld += moves
    with_schemas = apply_schema_changes(with_roles, schemas)
    after, destroyed = exclude_dropped_objects(policy, with_schemas, leaving)

    # Privileges and default privileges.
    context = FilterContext(policy, after, options, leaving.roles)
    with_members = apply_membership_changes(after, members)
    if list_future_rules(policy):
        with_creators = _grant_on_schemas(policy, with_members, scope, lookups, leaving, context)
        policy = add_later_rules(policy, CreatorFinder(policy, with_creators, leaving))
    rules, missing = bind_entries(policy, after, lookups)
    missing = explain_missing(missing, lambda: bind_entries(policy, with_schemas, lookups)[1], after, leaving)
    objects, onward, warnings, idle = privilege_changes(
        policy, after, scope, rules, lookups, leaving, only_adds=options.mode == "additive"
    )
    policy = replace(policy, warnings=(*policy.warnings, *idle))
    defaults, refused = default_changes(policy, after, scope)
    refused = explain_missing(refused, lambda: default_changes(policy, with_schemas, scope)[1], after, leaving)
    privileges, skipped = apply_filters([*objects, *defaults], FilterContext(policy, after, options, leaving.roles))
    withheld += [item for item in skipped if not _ends_with_role(item.change, leaving)]
    privileges, waiting = wait_for_owner(privileges, moves)
    withheld += waiting
    withheld += find_unmanaged_privileges(policy, after, scope, rules, leaving)
    privileges, suppressed = suppress_revokes(privileges, policy)
    return Differences(
        desired=policy,
        before=state,
        with_roles=with_roles,
        after=after,
        retiring=leaving,
        roles=tuple(roles),
        members=tuple(members),
        schemas=tuple(schemas),
        privileges=tuple(privileges),
        retired=tuple(retired),
        with_other_grantors=tuple(onward),
        suppressed=tuple(suppressed),
        skipped=tuple(withheld),
        skipped_drops=tuple(skipped_drops),
        warnings=tuple(warnings),
        role_problems=tuple(role_problems),
        membership_problems=tuple(membership_problems),
        object_problems=(*destroyed, *missing, *refused),
    )


def _grant_on_schemas(
    policy: DesiredState,
    state: Snapshot,
    scope: Scope,
    lookups: Lookups,
    leaving: RetiringRoles,
    context: FilterContext,
) -> Snapshot:
    """Return the state with the privileges that the plan leaves on schemas: they say who can create objects there."""
    policy = replace(
        policy, grants=tuple(rule for rule in policy.grants if rule.kind == "schema"), default_privileges=()
    )
    rules, _missing = bind_entries(policy, state, lookups)
    only_adds = context.options.mode == "additive"
    found = privilege_changes(policy, state, scope, rules, lookups, leaving, only_adds=only_adds, only_schemas=True)
    changes, _suppressed = suppress_revokes(apply_filters(found.changes, context)[0], policy)
    acls = {schema.oid: dict(schema.acl.entries) for schema in state.schemas.values()}
    for change in changes:
        if isinstance(change, (Grant, Revoke)):
            for schema in change.target.objects:
                apply_change(acls[schema.oid], change)
    return state.with_schemas([replace(state.schemas[oid], acl=Acl(entries)) for oid, entries in acls.items()])


def _ends_with_role(change: Change, leaving: RetiringRoles) -> bool:
    """Return whether DROP ROLE or DROP OWNED makes a change that would otherwise only be reported."""
    if isinstance(change, RemoveMember):
        return bool({change.group.oid, change.member.oid} & leaving.roles)
    return isinstance(change, (Revoke, RevokeDefault)) and change.grantee.oid in leaving.with_drop_owned


def _find_unneeded_overrides(policy: DesiredState, differences: Differences) -> tuple[str, ...]:
    """Return the roles with ``privilege_reconciliation: additive`` that would lose nothing without it."""
    skipped = [item.change for item in differences.skipped if item.reason in ("mode", "unknown_kind")]
    revokes = [change for change in skipped if isinstance(change, (Revoke, RevokeDefault))]
    keeping = {change.grantee.name for change in (*differences.suppressed, *revokes)}
    return tuple(name for name, role in policy.roles.items() if role.additive and name not in keeping)
