# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Check that a request for temporary access is allowed, and that the access can be fully revoked later."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta

from ...common.display_names import join_roles
from ...common.durations import format_duration
from ...common.findings import Finding, join_names
from ...common.grouping import group_by
from ...common.patterns import matches_any
from ...common.privileges import ACCESS_ATTRIBUTES, is_predefined
from ...common.timestamps import format_timestamp
from ...model.changes import Change, describe_changes
from ...model.desired_state import TemporaryMembership
from ...model.effects import (
    Effect,
    MembershipEffect,
    PrivilegeEffect,
    PropertyEffect,
    RetirementEffect,
    RoleEffect,
    SchemaEffect,
)
from ...model.memberships import Memberships
from ...model.policy import Policy, TemporaryAccessPolicy
from ...model.records import StoreStatus
from ...model.roles import Role
from ...model.snapshot import Snapshot
from ...model.temporary_access import AccessRequest, GroupHoldings, HeldPrivilege, classify_object
from ..diff.roles.memberships import is_eligible

#: The only reserved roles that temporary access can include. Their members cannot obstruct a revocation, because they
#: can neither take conflicting locks, nor terminate the run, nor use up its connections.
_ALLOWED_RESERVED_ROLES = frozenset(
    {
        "pg_checkpoint",
        "pg_monitor",
        "pg_read_all_data",
        "pg_read_all_settings",
        "pg_read_all_stats",
        "pg_signal_autovacuum_worker",
        "pg_stat_scan_tables",
    }
)

#: The only privileges that temporary access can include, by ``HeldPrivilege.kind``, and never with the grant option.
#: Others can leave something behind that keeps working, such as a trigger, a foreign key or a role setting. Add one
#: only together with a case in test_allowed_privileges_end_with_the_membership.
_ALLOWED_PRIVILEGES = {
    "database": {"CONNECT", "CREATE"},
    "function": {"EXECUTE"},
    "schema": {"USAGE", "CREATE"},
    "sequence": {"USAGE", "SELECT", "UPDATE"},
    "system_table": {"SELECT"},
    "table": {"SELECT", "INSERT", "UPDATE", "DELETE", "TRUNCATE"},
    "tablespace": {"CREATE"},
}

#: The role attributes that can leave something behind after SET ROLE. With LOGIN, that is a new password for the role.
_LASTING_ATTRIBUTES = tuple(name for name in ACCESS_ATTRIBUTES if name != "bypassrls")


@dataclass(frozen=True)
class RequestContext:
    """The facts about a request that are not in the snapshot.

    Attributes:
        store: The status of the state store.
        recorded_policy: The policy that an apply has recorded for the group, if any.
        is_temporary_member: Whether the member already has a temporary membership in the group.
        series_start: The first grant of the series that a new expiry would continue, if any.
        holdings: The objects and privileges of the group and of its groups.
    """

    store: StoreStatus
    recorded_policy: TemporaryAccessPolicy | None
    is_temporary_member: bool
    series_start: datetime | None
    holdings: GroupHoldings


def check_request(
    request: AccessRequest, manifest: Policy, state: Snapshot, context: RequestContext
) -> Iterator[Finding]:
    """Yield a problem for each reason to deny a request.

    Args:
        request: The requested membership.
        manifest: The compiled manifest, which defines who is eligible and for how long.
        state: A snapshot with the cluster's roles and memberships.
        context: The facts about the request that the snapshot lacks.
    """
    entry = manifest.roles.get(request.group)
    if entry is None or entry.temporary_access is None or not entry.temporary_access.eligible:
        yield _report_unavailable_group(request, manifest)
        return
    group = state.role_oid(request.group)
    member = state.role_oid(request.member)
    if group is None:
        yield _report_missing_role("group", request.group)
    if member is None:
        yield _report_missing_role("member", request.member)
    if group is None or member is None:
        return

    memberships = Memberships(state)

    def check_policy(policy: TemporaryAccessPolicy) -> list[Finding]:
        problems = list(_check_eligibility(request, policy, state, memberships, member))
        problems += _check_duration(request, policy.max_duration, context.series_start, state.server.clock)
        return problems

    # Both policies must allow the request, so an edit that has not been applied can only restrict access.
    if problems := check_policy(entry.temporary_access):
        yield from problems
    elif context.recorded_policy is None or check_policy(context.recorded_policy):
        yield _report_unrecorded_policy(request, context.store)
    is_member = any(row.group == group and row.member == member for row in state.memberships)
    if is_member and not context.is_temporary_member:
        message = f'role "{request.member}" is already a permanent member of "{request.group}"'
        yield Finding(path="member", role=request.member, message=message)
    yield from _check_approver(request)
    yield from _check_database(manifest, state)
    yield from check_group(request.group, state, memberships.find_groups(group), context.holdings)


def _report_unavailable_group(request: AccessRequest, manifest: Policy) -> Finding:
    available = [
        f'"{name}"' for name, role in manifest.roles.items() if role.temporary_access and role.temporary_access.eligible
    ]
    hint = "Add temporary_access to the role's entry."
    if available:
        hint = f"It allows temporary access to {join_names(sorted(available))}."
    message = f'the manifest does not allow temporary access to role "{request.group}"'
    return Finding(path="group", role=request.group, message=message, hint=hint)


def _report_unrecorded_policy(request: AccessRequest, store: StoreStatus) -> Finding:
    policy = f'the temporary_access policy of role "{request.group}"'
    if not store.exists:
        message = f'database "{store.database}" has no state store, which must record {policy}'
        hint = "Set state_db to the value that your applies use, or apply the manifest first."
        return Finding(path="state_db", role=request.group, message=message, hint=hint, code="not_approved")
    message = f'{policy} has not been applied, according to the state store in database "{store.database}"'
    hint = "Apply the manifest first, with the same state_db."
    return Finding(path="manifest", role=request.group, message=message, hint=hint, code="not_approved")


def _report_missing_role(option: str, name: str) -> Finding:
    hint = "Apply the manifest first, or correct the name."
    return Finding(path=option, role=name, message=f'role "{name}" does not exist', hint=hint, code="object_missing")


def _check_eligibility(
    request: AccessRequest, policy: TemporaryAccessPolicy, state: Snapshot, memberships: Memberships, member: int
) -> Iterator[Finding]:
    if not state.roles[member].login:
        yield Finding(path="member", role=request.member, message=f'role "{request.member}" cannot log in')
    elif not is_eligible(memberships, state, member, policy):
        eligible = join_names([f'"{name}"' for name in policy.eligible])
        message = f'role "{request.member}" is not eligible for temporary access to "{request.group}"'
        hint = f"Only these roles and their members are eligible: {eligible}."
        yield Finding(path="member", role=request.member, message=message, hint=hint)


def _check_duration(
    request: AccessRequest, max_duration: timedelta, series_start: datetime | None, now: datetime
) -> Iterator[Finding]:
    """Yield a problem if the access would exceed ``max_duration``, counted from the first grant of its series."""
    remaining = (series_start or now) + max_duration - now
    if request.duration <= remaining:
        return
    message = f'temporary access to "{request.group}" is limited to {format_duration(max_duration)}'
    if series_start is not None:
        message += f', and role "{request.member}" has had it since {format_timestamp(series_start)}'
    hint = "Request it again one hour after it has been revoked."
    if remaining >= timedelta(minutes=1):
        hint = f"Request {format_duration(remaining)} or less."
    yield Finding(path="duration", role=request.member, message=message, hint=hint)


def _check_approver(request: AccessRequest) -> Iterator[Finding]:
    if not request.approved_by:
        return
    beneficiaries = {request.member.lower()}
    if request.requested_by:
        beneficiaries.add(request.requested_by.lower())
    if request.approved_by.lower() in beneficiaries:
        message = f'"{request.approved_by}" cannot approve their own request'
        yield Finding(path="approved_by", message=message, hint="Ask another person to approve it.")


def _check_database(manifest: Policy, state: Snapshot) -> Iterator[Finding]:
    """Yield a problem if the assertions would hold only because the task is connected to an unrelated database."""
    if not manifest.assertions or not manifest.schemas:
        return
    patterns = list(manifest.schemas)
    if any(matches_any(schema.name, patterns) for schema in state.schemas.values()):
        return
    database = state.server.database
    message = f'database "{database}" has none of the manifest\'s schemas, so the assertions cannot be evaluated'
    yield Finding(path="login_db", message=message, hint="Connect to the database that the manifest describes.")


def check_group(group: str, state: Snapshot, granted: Collection[int], holdings: GroupHoldings) -> Iterator[Finding]:
    """Yield a problem for each role with which a temporary member of a group could make its access permanent.

    ``granted`` has the OIDs of the group and of its own groups.
    """
    administrators = {row.member for row in state.memberships if row.admin}
    privileges = group_by(holdings.privileges, lambda held: held.role)
    owned: Counter[int] = Counter()
    for (owner, _database), count in holdings.owned.items():
        owned[owner] += count
    for oid in granted:
        role = state.roles[oid]
        is_reserved = is_predefined(role.name) or state.is_provider(role.name)
        if is_reserved and role.name not in _ALLOWED_RESERVED_ROLES:
            message = f'temporary access cannot include role "{role.name}", whose members might obstruct the revocation'
            hint = "Revoke that role from the group, and grant privileges on objects instead."
            yield Finding(path="group", role=group, message=message, hint=hint)
            continue
        risks = _list_risks(role, owned[oid], state.server.version, has_admin_option=oid in administrators)
        if risks:
            message = f'role "{role.name}" {join_names(risks)}, so a temporary member could keep access indefinitely'
            hint = "Remove that from the role, or use another group."
            yield Finding(path="group", role=group, message=message, hint=hint)
        # An owner has every privilege on its objects, and revoking those would not help.
        if owned[oid]:
            continue
        if refused := _list_refused_privileges(privileges.get(oid, ()), state.server.version):
            message = f'role "{role.name}" has {join_names(refused)}, which temporary access cannot include'
            hint = "Revoke each such privilege on all objects, and do not declare it or ALL for the role."
            yield Finding(path="group", role=group, message=message, hint=hint)


def find_lasting_access_guards(
    changes: Sequence[Change], state: Snapshot, active: Iterable[TemporaryMembership]
) -> list[Finding]:
    """Return a guard for each role through which the changes would let active temporary members keep access.

    Their requests were checked against the group as it was then. ``state`` is the snapshot before the changes.
    """
    members: dict[str, set[str]] = defaultdict(set)
    memberships = Memberships(state)
    for membership in active:
        if (group := state.role_oid(membership.group)) is not None:
            for oid in memberships.find_groups(group):
                members[state.ref(oid).name].add(membership.member)
    if not members:
        return []

    gains: dict[str, set[str]] = defaultdict(set)
    for effect in describe_changes(changes):
        role, descriptions = _describe_lasting_gain(effect, state.server.version)
        if role in members and descriptions:
            gains[role].update(descriptions)
    hint = "Revoke the temporary access first, or wait until it has expired."
    guards = []
    for role, gained in sorted(gains.items()):
        names = sorted(members[role])
        message = (
            f'role "{role}" will gain {join_names(sorted(gained))}, '
            f"with which temporary members could keep access: {join_roles(names)}"
        )
        guards.append(Finding(role=role, roles=(role, *names), message=message, hint=hint, code="unsafe_plan"))
    return guards


def _describe_lasting_gain(effect: Effect, version: int) -> tuple[str, list[str]]:
    """Return the role that an effect concerns, and those of its gains that are not known to end with a membership."""
    if isinstance(effect, RoleEffect):
        return effect.role, []
    if isinstance(effect, PrivilegeEffect):
        if not effect.granted or effect.transient or effect.compensating:
            return effect.role, []
        kind = classify_object(effect.kind, effect.schema)
        name = ".".join(filter(None, (effect.schema, effect.names[0]))) if effect.names else None
        held = [HeldPrivilege(0, privilege, effect.grant_option, kind, name) for privilege in effect.privileges]
        return effect.role, _list_refused_privileges(held, version)
    if isinstance(effect, MembershipEffect):
        is_new = effect.granted and not effect.regranted
        return effect.role, [f'membership in "{effect.group}"'] if is_new else []
    if isinstance(effect, PropertyEffect):
        is_lasting = version < 16 and effect.key[0] in _LASTING_ATTRIBUTES and effect.after
        return effect.role, [effect.key[0].upper()] if is_lasting else []
    # Every other effect gives objects to a role. There is no harmless default, through which a new kind could pass.
    if isinstance(effect, SchemaEffect):
        owner = effect.owner.name if effect.owner else ""
    elif isinstance(effect, RetirementEffect):
        owner = effect.new_owner
    else:
        owner = effect.owner
    return owner, ["ownership of objects"]


def _list_refused_privileges(privileges: Iterable[HeldPrivilege], version: int) -> list[str]:
    """Describe each privilege that is not on the allow list, with one of its objects."""
    refused: dict[tuple[object, ...], str] = {}
    for held in privileges:
        is_allowed = held.privilege in _ALLOWED_PRIVILEGES.get(held.kind, ()) and not held.grantable
        # Before PostgreSQL 16, every member can SET ROLE to the group and create a function that keeps its privileges.
        if version < 16 and held.privilege == "CREATE" and held.kind != "tablespace":
            is_allowed = False
        if not is_allowed:
            key = (held.privilege, held.grantable, held.kind, held.name is None)
            refused.setdefault(key, _describe_privilege(held))
    return sorted(refused.values())


def _describe_privilege(held: HeldPrivilege) -> str:
    noun = held.kind.replace("_", " ")
    target = f"future {noun}s" if held.name is None else f"{noun} {held.name}".lstrip()
    option = " with grant option" if held.grantable else ""
    location = f' in database "{held.database}"' if held.database else ""
    return f"{held.privilege}{option} on {target}{location}"


def _list_risks(role: Role, owned: int, version: int, *, has_admin_option: bool) -> list[str]:
    risks = []
    if owned == 1:
        risks.append("owns 1 object")
    elif owned:
        risks.append(f"owns {owned} objects")
    if has_admin_option:
        risks.append("has ADMIN OPTION on a role")
    # Before PostgreSQL 16, every member can SET ROLE to the group, and thereby use its role attributes.
    if version < 16:
        risks += [f"has {name.upper()}" for name in _LASTING_ATTRIBUTES if getattr(role, name)]
    return risks
