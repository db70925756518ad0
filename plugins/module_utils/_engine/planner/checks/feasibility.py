# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Decide whether the differences can be removed: rights, grantors, dependents, self-protection, and what blocks drops.

Rights are checked in the state in which each statement runs, so ``judge`` follows the order of the plan.
"""

from __future__ import annotations

from collections.abc import Iterable

from ...common.grouping import select
from ...common.problems import Problem, escape_invisible
from ...model.changes import AddMember, Change, DropRole, Grant, RemoveMember, Revoke, SetConfig, Target
from ...model.desired_state import DesiredState
from ...model.options import PolicyOptions
from ...model.snapshot import RoleRef, Snapshot
from ..decision import Differences
from ..diff.filters import Context, names_ignored_role
from ..diff.privileges.columns import keep_columns, merge_columns
from ..diff.warnings import few
from .drop_blockers import find_drop_blockers
from .guards.self_protection import check_protected_roles, find_unusable_settings
from .new_owners import annotate_reassignments, check_new_owners
from .other_databases import add_other_databases, check_other_databases
from .permissions.authority import Authority
from .permissions.defaults import authorize_defaults
from .permissions.grantors import settle
from .permissions.hints import reconcile_hints
from .permissions.memberships import authorize_members
from .permissions.privileges import authorize_privileges, describe_target
from .permissions.retirements import check_retirement_permissions
from .permissions.roles import check_roles
from .permissions.schemas import authorize_schemas
from .permissions.settings import check_settings


def judge(
    found: Differences, policy: DesiredState, options: PolicyOptions
) -> tuple[tuple[Change, ...], tuple[Problem, ...], Authority, tuple[str, ...]]:
    """Return the changes that remove the differences, with all that they need; the problems that prevent them; who can
    act as whom when the plan grants and revokes; and warnings.
    """
    roles, after = found.roles, found.after
    drops = select(found.retired, DropRole)
    # The first problem gives the failure its code, and the others can follow from this one.
    withheld = () if options.mode == "additive" else found.skipped
    arms = check_protected_roles(roles, withheld, found.before, found.with_roles, drops)
    problems = [*arms, *found.wrong_roles]
    authority = Authority(found.with_roles, first=found.before)
    forbidden = check_roles(roles, found.before, authority)
    # A role that the plan disarms lacks the rights only because of that.
    problems += [problem for problem in forbidden if problem.role not in {arm.role for arm in arms}]
    problems += found.wrong_members
    problems += _find_ignored_roles(found.members, Context(policy, found.with_roles, options))
    members, forbidden, authority = authorize_members(found.members, found.with_roles, authority)
    problems += forbidden
    schemas, forbidden = authorize_schemas(found.schemas, found.with_roles, authority)
    problems += [*forbidden, *found.wrong_objects]

    authority = authority.after(found.privileges, after)
    privileges, stuck = settle(found.privileges, found.onward, after, authority)
    problems += stuck or _find_ignored_roles(privileges, Context(policy, after, options))
    privileges, forbidden = authorize_privileges(keep_columns(privileges, after), after, authority)
    problems += forbidden
    privileges, forbidden, left_out = authorize_defaults(privileges, after, authority)
    problems += forbidden
    problems += check_settings(roles, found.before)
    problems += find_unusable_settings(roles, after)

    changes = (*roles, *members, *schemas, *merge_columns(privileges), *found.retired)
    changes = add_other_databases(annotate_reassignments(changes, after, authority), after)
    blocked = [
        *find_drop_blockers(changes, after),
        *check_retirement_permissions(changes, after, authority),
        *check_new_owners(changes),
    ]
    problems += [*blocked, *check_other_databases(changes, after, found.before, blocked)]
    problems += _find_invalid_names(changes)
    return changes, tuple(reconcile_hints(problems)), authority, _describe_left_out(left_out, after)


def _describe_left_out(owners: Iterable[RoleRef], state: Snapshot) -> tuple[str, ...]:
    """Return a warning for each role whose default privileges stay as they are."""
    login = state.ref(state.server.current_user).name
    texts = [f"{login} may not change default privileges of {owner.name}: its later objects wait" for owner in owners]
    return tuple(few([f"{text} for the next run" for text in texts], "roles with such default privileges"))


def _find_invalid_names(changes: Iterable[Change]) -> list[Problem]:
    """Return a problem for each name that is not UTF-8, because no statement can spell it. Databases with other
    encodings can leave such names of roles in a cluster.
    """
    names: set[str] = set()
    targets: dict[int, Target] = {}  # many grantees get the same objects
    for change in changes:
        if isinstance(change, SetConfig):
            names.add(change.name)
        for value in vars(change).values():
            kind = type(value)
            if kind is RoleRef:
                names.add(value.name)
            elif kind is Target:
                targets[id(value.objects)] = value
    for target in targets.values():
        names.update((target.schema or "", *(item.name for item in target.objects)))
    return [
        Problem(
            object=escape_invisible(name),
            message=f"the name {escape_invisible(name)} is not valid UTF-8, so no statement can spell it",
            hint="Rename it. To leave a role alone, add it to ignore_roles.",
            code="not_supported",
        )
        for name in sorted(names)
        if name.encode(errors="ignore").decode() != name
    ]


def _find_ignored_roles(changes: Iterable[Change], context: Context) -> list[Problem]:
    """Return a problem for each change that follows from others and would have to name an ignored role."""
    found: dict[tuple[str, str], Problem] = {}
    for change in changes:
        if not names_ignored_role(change, context):
            continue
        if isinstance(change, (Grant, Revoke)):
            role, label = change.grantee.name, describe_target(change.target)
            privileges = ", ".join(sorted(change.privileges))
            message = f"{role} got {privileges} on {label} from a role that loses the grant option"
            hint = "Declare the grant option of that role"
        elif isinstance(change, (AddMember, RemoveMember)):
            role, label = change.member.name, f"role {change.group.name}"
            grantor = f" by {change.grantor.name}" if change.grantor else ""
            message = f"the membership of {role} in {change.group.name}{grantor} has to be granted or revoked"
            hint = "Declare admin: true for its grantor"
        else:
            continue
        problem = Problem(
            role=role,
            object=label,
            message=f"{message}, but ignore_roles forbids to name one of these roles",
            hint=f"{hint}, or remove the role from ignore_roles.",
            code="dependent_privileges",
        )
        found.setdefault((role, label), problem)
    return list(found.values())
