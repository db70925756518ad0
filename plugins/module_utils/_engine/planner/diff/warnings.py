# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compose warnings about a plan: lost LOGIN, access by omission, expiries, code that changes its owner.

The texts are documented in ``docs/messages.md``, so that callbacks can filter them. A check run warns like the
run after it.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from datetime import datetime, timedelta

from ...common.privileges import PUBLIC
from ...common.problems import join_names
from ...common.timestamps import format_timestamp
from ...model.changes import (
    AlterRole,
    Change,
    CreateRole,
    CreateSchema,
    DropOwned,
    DropRole,
    ReassignOwned,
    SkippedChange,
)
from ...model.policy import Policy
from ...model.snapshot import Snapshot

#: How long before its declared expiry a role is warned about.
EXPIRY_NOTICE = timedelta(days=14)

#: From this many grantees on, an object is warned of, and revokes on it run before grants.
LARGE_ACL_GRANTEES = 1500

#: How many warnings of one kind are given singly: a result has to stay small.
MOST = 20


def limit_warnings(texts: Sequence[str], others: str) -> list[str]:
    """Return the first twenty warnings of one kind, and how many ``others`` there are."""
    rest = len(texts) - MOST
    return [*texts[:MOST], f"{rest} more {others}"] if rest > 0 else list(texts)


def may_have_large_acl(changes: Sequence[Change], state: Snapshot) -> bool:
    """Return whether an object could have that many grantees. This is quick, and false for most databases."""
    groups = (*state.groups, *state.named)
    return len(changes) >= LARGE_ACL_GRANTEES // 2 or any(
        len(group.acl.entries) >= LARGE_ACL_GRANTEES // 2 for group in groups
    )


def find_suspicious_new_schema(policy: Policy, changes: Sequence[Change], state: Snapshot) -> str | None:
    """Return the first schema that the plan creates although no rule with ``*`` matches anything, as in a wrong
    database.

    A new application brings its own roles, so it does not count.
    """
    rules = [rule for rule in policy.grants if rule.name == "*" and rule.schema is not None and rule.present]
    schemas = {rule.schema for rule in rules}
    made = next((item.name for item in changes if isinstance(item, CreateSchema) and item.name in schemas), None)
    if made is None or any(role != PUBLIC and state.role_oid(role) is None for rule in rules for role in rule.roles):
        return None
    there = {(group.kind, state.schemas[group.schema].name) for group in state.groups if group.schema is not None}
    return None if any((kind, rule.schema) in there for rule in rules for kind in rule.kinds) else made


def login_lost(changes: Sequence[Change]) -> list[str]:
    """Return a warning for each role that loses LOGIN."""
    warnings: list[str] = []
    for change in changes:
        if (
            isinstance(change, AlterRole)
            and change.attributes.get("login") is False
            and not (change.entry_expired or change.removed_user)
        ):
            why = "the manifest says login: false"
            if "login" in change.omitted and change.login_key != "login":
                why = f"its file gives it no {change.login_key} (with one it keeps it)"
            elif "login" in change.omitted:
                why = "the manifest does not say login: true (login: false says that it is meant)"
            warnings.append(f"role {change.role.name} loses LOGIN: {why}")
    return warnings


def without_password(changes: Sequence[Change], policy: Policy) -> list[str]:
    """Return a warning for each new role whose file says where its password is."""
    created = {change.role.name for change in changes if isinstance(change, CreateRole)}
    missing = [role.name for role in policy.roles.values() if role.has_password_source and role.password is None]
    return [f"role {name} gets no password: the option passwords has none" for name in missing if name in created]


def access_raised(changes: Sequence[Change]) -> list[str]:
    """Return a warning for each role that gets more access because the manifest leaves an attribute out."""
    warnings: list[str] = []
    for change in changes:
        if not isinstance(change, AlterRole):
            continue
        raised: list[str] = []
        if "valid_until" in change.omitted and change.before["valid_until"] != "infinity":
            raised.append("its expiry is lifted (password_valid_until)")
        if "connection_limit" in change.omitted and change.before["connection_limit"] != -1:
            raised.append("its connection limit is lifted (connection_limit)")
        if "inherit" in change.omitted:
            raised.append("INHERIT is switched on (inherit)")
        if raised:
            warnings.append(
                f"role {change.role.name}: {', '.join(raised)}, because the manifest does not say otherwise"
            )
    return warnings


def expiring(policy: Policy, state: Snapshot) -> list[str]:
    """Return a warning for each role whose declared expiry is over or near, by the server's clock."""
    now = state.server.clock
    warnings: list[str] = []
    for desired in policy.roles.values():
        # What ends by `until` is in `ended` and `next_expiry`.
        until = desired.attributes.get("valid_until") if desired.until is None and not desired.expired else None
        if not isinstance(until, datetime) or until > now + EXPIRY_NOTICE:
            continue
        when = "is in the past" if until <= now else "is less than 14 days away"
        warnings.append(f"role {desired.name}: password_valid_until {format_timestamp(until)} {when}")
    return warnings


def warn_about_drop_owned(changes: Iterable[object]) -> list[str]:
    """Return warnings about what DROP OWNED deletes beside privileges."""
    warnings: list[str] = []
    for change in changes:
        if isinstance(change, DropOwned):
            where = f" in database {change.database}" if change.database is not None else ""
            name = change.role.name
            if change.policies:
                policies = join_names(change.policies)
                warnings.append(f"DROP OWNED BY {name}{where} deletes row-level security policies: {policies}")
            if change.destroyed_count:
                objects = join_names(change.destroyed, change.destroyed_count)
                warnings.append(f"DROP OWNED BY {name}{where} destroys what no role inherits: {objects}")
    return warnings


def self_appointed(policy: Policy, state: Snapshot) -> list[str]:
    """Return warnings about undeclared roles that can make themselves members of declared ones (PostgreSQL 16)."""
    found: dict[str, list[str]] = {}
    for row in state.memberships:
        group, member = state.roles.get(row.group), state.roles.get(row.member)
        if group is None or member is None or not row.automatic or not member.createrole or member.superuser:
            continue
        declared = group.name in policy.exclusive_groups or group.name in policy.roles
        if declared and member.name not in policy.roles and member.oid not in state.running_as:
            found.setdefault(member.name, []).append(group.name)
    return limit_warnings(
        [
            f"{member} is not declared and can make itself a member of {join_names(sorted(groups))}, because "
            "it created them"
            for member, groups in sorted(found.items())
        ],
        "undeclared roles can join groups that they created",
    )


def left_to_superusers(changes: Iterable[object], state: Snapshot) -> list[str]:
    """Return a warning if only a superuser can manage some roles after the plan, because it drops the last role with
    ADMIN OPTION on them (PostgreSQL 16).
    """
    dropped = {change.role.oid for change in changes if isinstance(change, DropRole)}
    login = state.ref(state.server.current_user)
    if not dropped or state.server.version < 16 or state.roles[login.oid].superuser:
        return []
    admins: dict[int, set[int]] = {}
    for row in state.memberships:
        if row.admin:
            admins.setdefault(row.group, set()).add(row.member)
    names = sorted(
        state.ref(group).name for group, members in admins.items() if members <= dropped and group not in dropped
    )
    if not names:
        return []
    what = join_names(names)
    return [f"after this only a superuser can manage {what}: give {login.name} ADMIN OPTION on that first"]


def code_handed_over(changes: Iterable[object]) -> list[str]:
    """Return a warning for code of retired roles that other roles can then run with the rights of the new owner."""
    warnings: list[str] = []
    for change in changes:
        if isinstance(change, ReassignOwned):
            code = [str(item) for item in change.code if item.users or (item.users is None and change.escalation)]
            if code:
                where = f" in database {change.database}" if change.database is not None else ""
                who = (
                    f"{change.new_owner.name}, which {change.escalation}"
                    if change.escalation
                    else change.new_owner.name
                )
                what = join_names(code, comma="; ")
                warnings.append(f"code of {change.role.name}{where} can run with the rights of {who}: {what}")
    return warnings


def held_retirements(held: Sequence[SkippedChange]) -> list[str]:
    """Return a warning for each retired role that the mode does not drop."""
    names = sorted(item.change.role.name for item in held if isinstance(item.change, DropRole))
    return [f"role {name} is to be retired, and the reconciliation mode holds that back" for name in names]
