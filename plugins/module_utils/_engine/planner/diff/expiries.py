# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Turn grants, memberships and roles whose ``until`` has passed into revocations."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence, Set
from dataclasses import dataclass, field, replace
from datetime import datetime

from ...common.findings import Finding
from ...model.desired_state import DesiredState
from ...model.policy import Assertion, DesiredMembership, DesiredRole, GrantEntry
from ...model.snapshot import Snapshot


@dataclass
class _Expiries:
    """The expiries of a policy's entries, split at the current time.

    Attributes:
        now: The server's time.
        passed: The source locations of the entries that have expired.
        upcoming: The earliest expiry of each other entry, by source location.
    """

    now: datetime
    passed: list[str] = field(default_factory=list)
    upcoming: dict[str, datetime] = field(default_factory=dict)

    def check(self, until: datetime | None, source: str) -> bool:
        """Record an entry's expiry, if it has one, and return whether it has passed."""
        if until is None:
            return False
        if until > self.now:
            self.upcoming[source] = min(until, self.upcoming.get(source, until))
            return False
        self.passed.append(source)
        return True


def resolve_expiries(
    desired: DesiredState, snapshot: Snapshot, now: datetime, expired_roles: Collection[str] = ()
) -> DesiredState:
    """Return the desired state with each entry whose ``until`` has passed turned into an ordinary revocation.

    Args:
        desired: The desired state, with its schema patterns expanded.
        snapshot: The cluster's roles.
        now: The server's time.
        expired_roles: Undeclared roles that have expired. Entries that name them grant nothing.
    """
    if desired.first_expiry is None and not expired_roles:
        return desired
    expiries = _Expiries(now)

    roles = dict(desired.roles)
    member_of = dict(desired.member_of)
    for name, role in desired.roles.items():
        if expiries.check(role.until, role.source):
            roles[name] = _expire_role(role, snapshot)
            member_of[name] = role.source
    all_expired_roles = {name for name, role in roles.items() if role.expired}
    all_expired_roles.update(expired_roles)

    memberships, expired_memberships = _expire_memberships(desired, snapshot, all_expired_roles, expiries)
    grants: list[GrantEntry] = []
    expiring_roles = {name for name, role in roles.items() if role.until is not None}
    for entry in desired.grants:
        grants += _expire_grant(entry, all_expired_roles, expiring_roles, expiries)
    defaults = tuple(
        replace(entry, present=False, with_grant_option=None, expired=True)
        if entry.present and entry.role in all_expired_roles
        else entry
        for entry in desired.default_privileges
    )
    removable = _list_removable(desired, expiries.passed, all_expired_roles)
    assertions = tuple(_expire_exemptions(assertion, expiries) for assertion in desired.assertions)

    warnings = [*desired.warnings, *_note_remaining_admin_logins(desired, memberships)]
    for name in sorted(expired_roles):
        warnings.append(
            Finding.warning(
                "role_expired", f'role "{name}" has expired, so the entries that name it grant nothing', roles=[name]
            )
        )
    return replace(
        desired,
        roles=roles,
        member_of=member_of,
        memberships=memberships,
        grants=tuple(grants),
        default_privileges=defaults,
        assertions=assertions,
        expired_roles=frozenset(all_expired_roles),
        expired_memberships=frozenset(expired_memberships),
        expired_entries=removable,
        warnings=tuple(warnings),
        upcoming_expiries=expiries.upcoming,
    )


def _list_removable(desired: DesiredState, passed: Sequence[str], expired_roles: Set[str]) -> tuple[str, ...]:
    """Return the source locations of the expired entries, except those of roles that other entries grant access."""
    expired = set(passed)
    in_use = {name for name, role in desired.roles.items() if role.generated}
    in_use.update(entry.role for entry in desired.default_privileges if entry.present)
    in_use.update(
        name for entry in desired.grants if entry.present and entry.source not in expired for name in entry.roles
    )
    for (group, member), entry in desired.memberships.items():
        # A role's own member_of goes with its entry.
        own = desired.roles[member].source if member in expired_roles and member in desired.roles else None
        if entry.source not in expired and not (own and entry.source.startswith(own)):
            in_use.update((group, member))
    kept = {desired.roles[name].source for name in in_use & expired_roles if name in desired.roles}
    return tuple(source for source in dict.fromkeys(passed) if source not in kept)


def _expire_role(role: DesiredRole, snapshot: Snapshot) -> DesiredRole:
    """Return the role without LOGIN. An existing role keeps its VALID UNTIL, which was set from the same expiry."""
    attributes = dict(role.attributes)
    oid = snapshot.role_oid(role.name)
    if oid is not None:
        attributes["valid_until"] = snapshot.roles[oid].valid_until
    attributes["login"] = False
    return replace(role, attributes=attributes, expired=True)


def _expire_memberships(
    desired: DesiredState, snapshot: Snapshot, expired_roles: Collection[str], expiries: _Expiries
) -> tuple[dict[tuple[str, str], DesiredMembership], set[tuple[str, str]]]:
    """Return the memberships that remain, and the group and member of those that have expired."""
    remaining = {}
    expired = set()
    for key, membership in desired.memberships.items():
        role_expired = any(name in expired_roles for name in desired.list_limiting_roles(membership))
        if expiries.check(membership.until, membership.source) or role_expired:
            expired.add(key)
        elif membership.until is not None and snapshot.server.version >= 16:
            # With SET ROLE, the member could create code that outlives the membership.
            remaining[key] = replace(membership, set=False)
        else:
            remaining[key] = membership
    return remaining, expired


def _note_remaining_admin_logins(desired: DesiredState, memberships: Iterable[tuple[str, str]]) -> Iterator[Finding]:
    """Yield a note for each membership that outlasts its group's expiry, because the member is an admin login."""
    for group, member in memberships:
        if member in desired.admin_logins and group in desired.roles and desired.roles[group].until is not None:
            message = f'the expiry of role "{group}" does not end the membership of the admin login "{member}"'
            yield Finding.info("admin_login_stays", message, roles=[member], objects=[f"role {group}"])


def _expire_grant(
    entry: GrantEntry, expired_roles: Collection[str], expiring_roles: Collection[str], expiries: _Expiries
) -> Iterator[GrantEntry]:
    """Yield the entry as a revocation if it has expired, and otherwise split by what becomes of its grantees.

    Grantees whose privileges will expire lose the grant option, with which they could block the revocation.
    """
    if expiries.check(entry.until, entry.source):
        yield replace(entry, expired=True, present=False)
        return
    expired = []
    expiring = []
    active = []
    for role in entry.roles:
        if entry.present and role in expired_roles:
            expired.append(role)
        elif entry.present and (entry.until is not None or role in expiring_roles):
            expiring.append(role)
        else:
            active.append(role)
    if expired:
        yield replace(entry, roles=tuple(expired), expired=True, present=False, with_grant_option=False)
    if expiring:
        # An explicit "true" stays, so that it is reported as an error.
        yield replace(entry, roles=tuple(expiring), with_grant_option=bool(entry.with_grant_option))
    if active or not entry.roles:
        yield replace(entry, roles=tuple(active))


def _expire_exemptions(assertion: Assertion, expiries: _Expiries) -> Assertion:
    """Return the assertion without the roles in ``only`` whose exemption has expired."""
    expired = set()
    for name, until in assertion.expiries:
        if expiries.check(until, assertion.source):
            expired.add(name)
    return replace(assertion, only=tuple(name for name in assertion.only if name not in expired))


def expire_assertions(assertions: Iterable[Assertion], now: datetime) -> tuple[Assertion, ...]:
    """Return the assertions without the exemptions that have expired at the server's time."""
    return tuple(_expire_exemptions(assertion, _Expiries(now)) for assertion in assertions)
