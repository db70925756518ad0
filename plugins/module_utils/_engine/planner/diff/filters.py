# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Decide which differences a run leaves alone. ``find_reason`` returns the reason as the result has it (``withheld``).

``docs/what-changes.md`` explains the reasons to users.
"""

from __future__ import annotations

from collections.abc import Iterable, Set
from dataclasses import dataclass, replace

from ...common.patterns import matches_any
from ...common.privileges import BOOTSTRAP_OID, KINDS, PUBLIC_OID, SHARED_KINDS, is_predefined, is_provider
from ...model.changes import (
    AlterRole,
    AlterSchemaOwner,
    Change,
    DropRole,
    Grant,
    GrantDefault,
    RemoveMember,
    Revoke,
    RevokeDefault,
    RoleChange,
    SetConfig,
    SetPassword,
    SkippedChange,
    Target,
)
from ...model.desired_state import DesiredState
from ...model.options import EXPIRY_MODE, PolicyOptions
from ...model.policy import Policy
from ...model.snapshot import RoleRef, Snapshot

UNMANAGED_PRIVILEGE = "unmanaged_privilege"


@dataclass(frozen=True)
class FilterContext:
    """What the reasons depend on. ``leaving``: the roles that the plan drops, by OID."""

    policy: DesiredState
    state: Snapshot
    options: PolicyOptions
    leaving: Set[int] = frozenset()


def find_reason(change: Change, context: FilterContext) -> str | None:
    """Return why the run does not make this change, or None if it makes it. The first reason that applies counts."""
    if context.options.mode == EXPIRY_MODE:
        return _keep_own_login(change, context) if change.entry_expired else "mode"
    reason = None
    if isinstance(change, (Revoke, RevokeDefault)):
        reason = _keep_privileges(change, context)
    elif isinstance(change, RemoveMember):
        reason = _keep_member(change, context)
    elif isinstance(change, RoleChange):
        reason = _keep_attributes(change, context)
    elif isinstance(change, Grant) and change.target.extension:
        reason = "extension"  # a rule with a wildcard does not reach it
    return reason or _check_mode(change, context.options)


def _keep_own_login(change: Change, context: FilterContext) -> str | None:
    """Return why something stays although its time is over: only the run's own login needs it."""
    roles = {role.oid for role in change.list_named_roles()[:1] if role is not None}
    if isinstance(change, RemoveMember):
        roles = {change.member.oid}
    return "self_protection" if roles & context.state.running_as else None


def _check_mode(change: Change, options: PolicyOptions) -> str | None:
    if options.mode == "expired_only":
        return "mode"
    if options.mode == "additive" and not (change.only_adds or change.created):
        return "mode"
    moves = isinstance(change, AlterSchemaOwner) and not options.adopt_schema_owners
    if options.mode == "adopt" and (moves or isinstance(change, DropRole)):
        return "mode"
    return None


def _keep_privileges(change: Revoke | RevokeDefault, context: FilterContext) -> str | None:
    grantee, policy, state = change.grantee, context.policy, context.state
    if grantee.oid != PUBLIC_OID and grantee.oid not in state.roles:
        return "dangling_grantee"
    if change.explicit:  # the manifest says state: absent, or with_grant_option: false
        return None
    if isinstance(change, Revoke) and change.exclusive:
        return _find_origin(grantee) if grantee.name not in policy.roles else None
    if grantee.name == state.server.audit_role:
        return "audit_role"
    reserved = _find_origin(grantee)
    if reserved is not None and grantee.name not in policy.roles:
        return reserved
    if isinstance(change, RevokeDefault):
        return _keep_default_privileges(change)
    if change.target.extension:
        return "extension"
    if _is_shared(change.target, state.server.database) and grantee.name not in policy.roles:
        # All databases see the object, and the manifest of another one can declare the role.
        return "shared_object"
    return None


def _keep_default_privileges(change: RevokeDefault) -> str | None:
    """Return why a default privilege is outside the manifest's scope, or None if it is not."""
    if not change.claimed:
        return "unmanaged_default"
    if change.kind not in KINDS:
        return "unknown_kind"
    return None


def skip_unmanaged(change: Revoke, database: str) -> SkippedChange:
    """Return an undeclared privilege on an unmanaged object as skipped. ``database``: the connected one."""
    return SkippedChange(change, "shared_object" if _is_shared(change.target, database) else UNMANAGED_PRIVILEGE)


def _is_shared(target: Target, database: str) -> bool:
    """Return whether the manifest of another database can manage the objects just as well."""
    if target.kind == "database":
        return target.objects[0].name != database
    return target.kind in SHARED_KINDS


def _keep_member(change: RemoveMember, context: FilterContext) -> str | None:
    if change.claimed:
        if BOOTSTRAP_OID in (change.member.oid, change.group.oid):
            return "predefined"
        reserved = _find_origin(change.member) or ("provider" if is_provider(change.group.name) else None)
        if reserved is not None:
            return reserved
    if change.automatic:
        return "automatic_membership"
    if not change.claimed:
        return "unmanaged_membership"
    return "self_protection" if change.member.oid in context.state.running_as else None


def _keep_attributes(change: RoleChange, context: FilterContext) -> str | None:
    """Attributes, settings, the comment and the password."""
    if change.external:
        return "external"
    if isinstance(change, SetConfig) and not change.known:
        return "unknown_kind"  # the server refuses to reset it
    if change.role.oid in context.state.running_as:
        # These would take rights from the admin login that the manifest does not even mention.
        if (
            (isinstance(change, AlterRole) and change.omitted)
            or (isinstance(change, SetPassword) and change.clear)
            or (isinstance(change, SetConfig) and change.value is None and change.name == "createrole_self_grant")
        ):
            return "self_protection"
    return "unmanaged_password" if isinstance(change, SetPassword) and not change.managed else None


def _find_origin(role: RoleRef) -> str | None:
    """Return ``predefined`` for PostgreSQL's own roles, and ``provider`` for those of a managed service."""
    if is_predefined(role.name):
        return "predefined"
    return "provider" if is_provider(role.name) else None


def is_undeclared(role: RoleRef, policy: Policy) -> bool:
    """Return whether the manifest does not name the role."""
    return role.oid != PUBLIC_OID and role.name not in policy.named_roles


def is_ignored(name: str, policy: Policy, *, leaving: bool = False) -> bool:
    """Return whether ``ignore_roles`` matches the role. Then neither statements nor results name it.

    A role that the manifest names is never ignored. ``leaving``: the question is about a person who leaves. Their list
    has named them, so ``*``, which means all others, keeps neither them nor their groups.
    """
    patterns = [pattern for pattern in policy.ignore_roles if not (leaving and pattern == "*")]
    return matches_any(name, patterns) and name not in policy.named_roles and name not in policy.retirements


def names_ignored_role(change: Change, context: FilterContext) -> bool:
    """Return whether an ignored role would gain or lose something. PUBLIC is no role, and no pattern matches it."""
    policy = context.policy
    if not policy.ignore_roles or (isinstance(change, Revoke) and change.exclusive):
        return False
    if isinstance(change, RemoveMember) and change.member.name in policy.removed_users:
        return is_ignored(change.group.name, policy, leaving=True)
    # Who granted something does not count. Later objects of ignored roles get what lines give, and nothing is revoked
    # there.
    roles = change.list_named_roles()[: 1 if isinstance(change, (Grant, Revoke)) else 2]
    if isinstance(change, GrantDefault) or (isinstance(change, RevokeDefault) and change.explicit):
        roles = (change.grantee,)
    return any(role and role.oid != PUBLIC_OID and is_ignored(role.name, policy) for role in roles)


def apply_filters(changes: Iterable[Change], context: FilterContext) -> tuple[list[Change], list[SkippedChange]]:
    """Split changes into those that the run makes and those that it does not make, with the reason for each."""
    kept: list[Change] = []
    withheld: list[SkippedChange] = []
    for change in changes:
        if names_ignored_role(change, context):
            continue
        reason = find_reason(change, context)
        if reason is not None:
            withheld.append(SkippedChange(change, reason))
        elif context.options.mode == EXPIRY_MODE and isinstance(change, (RemoveMember, Revoke)):
            kept.append(replace(change, record_expired=True))
        else:
            kept.append(change)
    return kept, withheld


def wait_for_owner(
    changes: Iterable[Change], moves: Iterable[SkippedChange]
) -> tuple[list[Change], list[SkippedChange]]:
    """Withhold default privileges of a schema's declared owner, if the mode leaves the schema to another owner."""
    pending = {(move.change.name, move.change.owner) for move in moves if isinstance(move.change, AlterSchemaOwner)}
    kept: list[Change] = []
    withheld: list[SkippedChange] = []
    for change in changes:
        if isinstance(change, GrantDefault) and (change.schema, change.owner) in pending:
            withheld.append(SkippedChange(change, "mode"))
        else:
            kept.append(change)
    return kept, withheld


def suppress_revokes(changes: Iterable[Change], policy: Policy) -> tuple[list[Change], list[Revoke | RevokeDefault]]:
    """Take out the undeclared revokes that ``privilege_reconciliation: additive`` of their grantee prevents."""
    additive = {name for name, desired in policy.roles.items() if desired.additive}
    kept: list[Change] = []
    suppressed: list[Revoke | RevokeDefault] = []
    for change in changes:
        if isinstance(change, (Revoke, RevokeDefault)) and not change.explicit and change.grantee.name in additive:
            suppressed.append(change)
        else:
            kept.append(change)
    return kept, suppressed
