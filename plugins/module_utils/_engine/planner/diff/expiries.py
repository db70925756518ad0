# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find what has ended by the server's clock: lines, memberships and roles with ``until``."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import dataclass, field, replace
from datetime import datetime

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
    policy: DesiredState, state: Snapshot, now: datetime, expired_roles: Collection[str] = ()
) -> DesiredState:
    """Return the policy with each entry whose ``until`` has passed turned into an ordinary revocation.

    Args:
        policy: The policy, without schema patterns.
        state: The cluster's roles.
        now: The server's time.
        expired_roles: Undeclared roles that have expired. Entries that name them grant nothing.
    """
    if policy.first_expiry is None and not expired_roles:
        return policy
    expiries = _Expiries(now)

    roles: dict[str, DesiredRole] = {}
    member_of = dict(policy.member_of)
    for name, role in policy.roles.items():
        over = expiries.check(role.until, role.source)
        roles[name] = role
        if over:
            known = state.roles.get(state.role_oid(name) or 0)
            # It had this end, too.
            expiry = {"valid_until": known.valid_until} if known else {}
            roles[name] = replace(role, attributes={**role.attributes, **expiry, "login": False}, expired=True)
            member_of[name] = role.source
    gone = {name for name, role in roles.items() if role.expired}.union(expired_roles)
    edges: dict[tuple[str, str], DesiredMembership] = {}
    ended_edges: set[tuple[str, str]] = set()
    for key, edge in policy.memberships.items():
        if expiries.check(edge.until, edge.source) or edge.member in gone:
            ended_edges.add(key)
        elif edge.until is not None and state.server.version >= 16:
            # After SET ROLE a member could make code that outlives the end.
            edges[key] = replace(edge, set=False)
        else:
            edges[key] = edge

    rules = tuple(part for rule in policy.grants for part in _expire_rule(rule, gone, expiries))
    assertions = tuple(_expire_exceptions(guarantee, expiries) for guarantee in policy.assertions)
    warnings = [
        f'role "{name}" has expired, so the entries that name it grant nothing' for name in sorted(expired_roles)
    ]
    return replace(
        policy,
        roles=roles,
        member_of=member_of,
        memberships=edges,
        grants=rules,
        default_privileges=tuple(rule for rule in policy.default_privileges if rule.role not in gone),
        assertions=assertions,
        expired_memberships=frozenset(ended_edges),
        expired_entries=tuple(dict.fromkeys(expiries.passed)),
        warnings=(*policy.warnings, *warnings),
        upcoming_expiries=expiries.upcoming,
    )


def _expire_rule(rule: GrantEntry, gone: Collection[str], expiries: _Expiries) -> Iterator[GrantEntry]:
    """Yield the rule, as a revocation if it has expired. The part for expired roles (``gone``) always is one."""
    if expiries.check(rule.until, rule.source):
        yield replace(rule, expired=True, present=False)
        return
    leaving = tuple(role for role in rule.roles if role in gone and rule.present)
    staying = tuple(role for role in rule.roles if role not in leaving)
    if leaving:
        yield replace(rule, roles=leaving, expired=True, present=False, with_grant_option=False)
    if staying or not rule.roles:
        yield replace(rule, roles=staying)


def _expire_exceptions(guarantee: Assertion, expiries: _Expiries) -> Assertion:
    """Return the assertion without the exceptions that have expired."""
    over = {name for name, until in guarantee.expiries if expiries.check(until, guarantee.source)}
    return replace(guarantee, only=tuple(name for name in guarantee.only if name not in over))
