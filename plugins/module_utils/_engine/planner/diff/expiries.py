# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find what has ended by the server's clock: lines, memberships and roles with ``until``."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import replace

from ...model.policy import DesiredEdge, DesiredRole, Guarantee, Policy, Rule
from ...model.state import State


def apply_ends(policy: Policy, state: State, now: int, expired_roles: Collection[str] = ()) -> Policy:
    """Return the policy with each entry whose ``until`` has passed turned into an ordinary revocation.

    Args:
        policy: The policy, without schema patterns.
        state: The cluster's roles.
        now: The server's time, in microseconds since 1970 UTC.
        expired_roles: Undeclared roles that have expired. Entries that name them grant nothing.
    """
    if policy.first_end is None and not expired_roles:
        return policy
    ended: list[str] = []
    coming: dict[str, int] = {}

    def is_over(until: object, source: str) -> bool:
        if not isinstance(until, int):
            return False
        if until > now:
            coming[source] = min(until, coming.get(source, until))
            return False
        ended.append(source)
        return True

    roles: dict[str, DesiredRole] = {}
    member_of = dict(policy.member_of)
    for name, role in policy.roles.items():
        over = is_over(role.until, role.source)
        roles[name] = role
        if over:
            known = state.roles.get(state.role_oid(name) or 0)
            # It had this end, too.
            expiry = {"valid_until": known.valid_until} if known else {}
            roles[name] = replace(role, attributes={**role.attributes, **expiry, "login": False}, ended=True)
            member_of[name] = role.source
    gone = {name for name, role in roles.items() if role.ended}.union(expired_roles)
    edges: dict[tuple[str, str], DesiredEdge] = {}
    ended_edges: set[tuple[str, str]] = set()
    for key, edge in policy.edges.items():
        if is_over(edge.until, edge.source) or edge.member in gone:
            ended_edges.add(key)
        elif edge.until is not None and state.server.version >= 16:
            # After SET ROLE a member could make code that outlives the end.
            edges[key] = replace(edge, set=False)
        else:
            edges[key] = edge

    def end_rule(rule: Rule) -> Iterator[Rule]:
        if is_over(rule.until, rule.source):
            yield replace(rule, ended=True, present=False)
            return
        leaving = tuple(role for role in rule.roles if role in gone and rule.present)
        staying = tuple(role for role in rule.roles if role not in leaving)
        if leaving:
            yield replace(rule, roles=leaving, ended=True, present=False, with_grant_option=False)
        if staying or not rule.roles:
            yield replace(rule, roles=staying)

    def end_exceptions(guarantee: Guarantee) -> Guarantee:
        over = {name for name, until in guarantee.ends if is_over(until, guarantee.source)}
        return replace(guarantee, only=tuple(name for name in guarantee.only if name not in over))

    rules = tuple(part for rule in policy.rules for part in end_rule(rule))
    guarantees = tuple(map(end_exceptions, policy.guarantees))
    warnings = [
        f'role "{name}" has expired, so the entries that name it grant nothing' for name in sorted(expired_roles)
    ]
    return replace(
        policy,
        roles=roles,
        member_of=member_of,
        edges=edges,
        rules=rules,
        default_rules=tuple(rule for rule in policy.default_rules if rule.role not in gone),
        guarantees=guarantees,
        ended_edges=frozenset(ended_edges),
        ended=tuple(dict.fromkeys(ended)),
        warnings=(*policy.warnings, *warnings),
        ends=coming,
    )
