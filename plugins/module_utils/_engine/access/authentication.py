# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the logins that ``pg_hba.conf`` or a cloud service treats differently because their memberships change."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence, Set
from functools import lru_cache
from ipaddress import ip_address, ip_network
from itertools import product
from typing import Any, NamedTuple, Optional

from ..common.services import IAM_GROUP_MARKER, MARKER_GROUPS
from ..model.memberships import Memberships
from ..model.server import HbaRule
from ..model.snapshot import Snapshot

#: The database keywords that match the databases named like a login's groups.
_SAME_ROLE = frozenset({"samerole", "samegroup"})

#: The database keyword for physical replication, which no other keyword or name matches.
_REPLICATION = "replication"

#: The connection types that match a Unix socket, and TCP with SSL, with GSSAPI encryption, and with neither.
_TRANSPORTS = (
    {"local"},
    {"host", "hostssl", "hostnogssenc"},
    {"host", "hostgssenc", "hostnossl"},
    {"host", "hostnossl", "hostnogssenc"},
)

#: An authentication method with its options, or None if the connection is rejected.
_Method = Optional[tuple[str, ...]]


class AuthenticationChange(NamedTuple):
    """The membership change that makes a login authenticate differently.

    Attributes:
        joined: Whether the login joins a group on which authentication depends.
        groups: The groups that it joins or, if it joins none, those that it leaves.
        locks_out: Whether a way to log in that works today stops working, although the role keeps LOGIN.
    """

    joined: bool
    groups: tuple[str, ...]
    locks_out: bool


def find_authentication_changes(
    rules: Sequence[HbaRule], databases: Collection[str], before: Snapshot, after: Snapshot
) -> dict[str, AuthenticationChange]:
    """Return the existing logins and IAM groups that will authenticate differently, by name.

    Args:
        rules: The records of pg_hba.conf. If they are unknown, only the groups of cloud services count.
        databases: The names of all databases, because a membership applies to the whole cluster.
        before: The snapshot before the plan.
        after: The snapshot after the plan.
    """
    deciding = list_deciding_groups(rules, databases)
    if all(after.role_oid(name) is None and before.role_oid(name) is None for name in deciding):
        return {}
    memberships_before = Memberships(before)
    memberships_after = Memberships(after)
    marker = before.role_oid(IAM_GROUP_MARKER)
    iam_groups = {row.member for row in before.memberships if row.group == marker}

    changes = {}
    for role in before.roles.values():
        if role.oid not in after.roles or not (role.login or role.oid in iam_groups):
            continue
        old_groups = {before.ref(oid).name for oid in memberships_before.find_groups(role.oid)}
        new_groups = {after.ref(oid).name for oid in memberships_after.find_groups(role.oid)}
        moved = old_groups ^ new_groups
        changed = MARKER_GROUPS & moved
        locks_out = bool(changed)
        if not changed and role.login and deciding & moved:
            targets = [*databases, _REPLICATION] if role.replication or role.superuser else databases
            if replaced := _find_replaced_methods(rules, targets, role.name, old_groups, new_groups):
                changed = deciding & moved
                locks_out = replaced != {None}
        if changed:
            joined = changed & new_groups
            loses_login = role.login and not after.roles[role.oid].login
            groups = tuple(sorted(joined or changed))
            changes[role.name] = AuthenticationChange(bool(joined), groups, locks_out and not loses_login)
    return changes


def has_group_rules(rules: Iterable[HbaRule]) -> bool:
    """Return whether any of these records depends on the groups of a login."""
    return any(rule.databases & _SAME_ROLE or any(name.startswith("+") for name in rule.users) for rule in rules)


def list_deciding_groups(rules: Iterable[HbaRule], databases: Collection[str]) -> frozenset[str]:
    """Return the names of the roles in which a membership can change how a login authenticates."""
    return list_hba_groups(rules, databases) | MARKER_GROUPS


def list_hba_groups(rules: Iterable[HbaRule], databases: Collection[str]) -> frozenset[str]:
    """Return the names of the roles whose members the records treat specially."""
    groups: set[str] = set()
    for rule in rules:
        groups.update(name[1:] for name in rule.users if name.startswith("+"))
        if rule.databases & _SAME_ROLE:
            groups.update(databases)
    return frozenset(groups)


def _find_replaced_methods(
    rules: Sequence[HbaRule], databases: Iterable[str], login: str, old_groups: Set[str], new_groups: Set[str]
) -> set[_Method]:
    """Return the current methods of the connections that will be treated differently once a login's groups change."""
    old_rules = _select_for_login(rules, login, old_groups)
    new_rules = _select_for_login(rules, login, new_groups)
    replaced: set[_Method] = set()
    for database in databases:
        replaced |= _compare_rules(
            _select_for_database(old_rules, database, login, old_groups),
            _select_for_database(new_rules, database, login, new_groups),
        )
    return replaced


def _select_for_login(rules: Iterable[HbaRule], login: str, groups: Set[str]) -> list[HbaRule]:
    """Membership options do not matter, and neither does SUPERUSER (is_member_of_role_nosuper in acl.c)."""
    names = {"all", login, *(f"+{group}" for group in groups)}
    return [rule for rule in rules if rule.users & names]


def _select_for_database(rules: Iterable[HbaRule], database: str, login: str, groups: Set[str]) -> tuple[HbaRule, ...]:
    names = {database}
    if database != _REPLICATION:
        names.add("all")
    if database == login:
        names.add("sameuser")
    if database in groups:
        names |= _SAME_ROLE
    return tuple(rule for rule in rules if rule.databases & names)


@lru_cache(maxsize=1000)  # Most logins and databases match the same rules.
def _compare_rules(old: tuple[HbaRule, ...], new: tuple[HbaRule, ...]) -> frozenset[_Method]:
    """Return the methods that ``old`` has for the clients that ``new`` treats differently.

    Networks are nested or disjoint, so one client from each network of a rule represents all. A host name, ``samehost``
    or ``samenet`` can match a client in any of them.
    """
    addresses = {rule.client[1:] for rule in (*old, *new)}
    networks = {(address, mask): _parse_network(address, mask) for address, mask in addresses if address and mask}
    everywhere = {("all", None), (None, None)}  # A local record has no address.
    by_network = []
    for inner in (ip_network("0.0.0.0/0"), ip_network("::/0"), *networks.values()):
        same_family = [(address, outer) for address, outer in networks.items() if outer.version == inner.version]
        by_network.append(everywhere | {address for address, outer in same_family if inner.subnet_of(outer)})
    by_name = [set(), *({address} for address in addresses - networks.keys())]

    replaced = set()
    for types, in_network, with_name in product(_TRANSPORTS, by_network, by_name):
        matched = in_network | with_name
        method = _find_method(old, types, matched)
        if method != _find_method(new, types, matched):
            replaced.add(method)
    return frozenset(replaced)


def _parse_network(address: str, netmask: str) -> Any:
    prefix_length = bin(int(ip_address(netmask))).count("1")
    return ip_network(f"{address.partition('%')[0]}/{prefix_length}", strict=False)


def _find_method(rules: Iterable[HbaRule], types: Set[str], addresses: Set[tuple[str | None, ...]]) -> _Method:
    """Return the method of the first record that has one of these connection types and addresses."""
    for rule in rules:
        if rule.client[0] in types and rule.client[1:] in addresses:
            return None if rule.method[0] == "reject" else rule.method
    return None
