# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find out how pg_hba.conf lets roles log in. It can treat the members of a role differently (``+role``)."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from ..common.driver import Connection
from ..db.queries import fetch
from ..model.memberships import Memberships
from ..model.snapshot import Snapshot

#: Members of these log in with tokens or tickets. Managed services do not show pg_hba.conf.
_KNOWN = ("rds_iam", "rds_ad", "cloudsqliamuser", "alloydbiamuser")

_READABLE = """
SELECT has_table_privilege('pg_hba_file_rules', 'SELECT') AND has_function_privilege('pg_hba_file_rules()', 'EXECUTE')
"""

_RULES = """
SELECT type, database, user_name, address, netmask, auth_method, options FROM pg_hba_file_rules
WHERE error IS NULL AND database <> '{replication}' ORDER BY %s
"""


class LoginRule(NamedTuple):
    """A line of pg_hba.conf. ``where``: connection type, address and netmask. ``how``: the method with its options."""

    databases: frozenset[str]
    users: frozenset[str]
    where: tuple[str | None, ...]
    how: tuple[str, ...]


class AuthenticationChange(NamedTuple):
    """The roles of pg_hba.conf that a login joins, or if it joins none, those that it leaves."""

    joined: bool
    groups: tuple[str, ...]


def read_hba_rules(connection: Connection) -> list[LoginRule] | None:
    """Return the lines of pg_hba.conf in their order, or None if the login cannot read them.

    This takes two round trips, so only ask if a plan changes memberships.
    """
    ((readable,),) = fetch(connection, [(_READABLE, ())])[0]
    if not readable:
        return None
    number = "rule_number" if connection.info.server_version >= 160000 else "line_number"
    (rows,) = fetch(connection, [(_RULES % number, ())])
    return [
        LoginRule(frozenset(databases), frozenset(users), (kind, address, netmask), (method, *(options or ())))
        for kind, databases, users, address, netmask, method, options in rows
    ]


def find_authentication_changes(
    rules: Sequence[LoginRule] | None, before: Snapshot, after: Snapshot, logins: Iterable[str]
) -> dict[str, AuthenticationChange]:
    """Return the logins that will log in differently, and why."""
    special = {name[1:] for rule in rules or () for name in rule.users if name.startswith("+")}
    special |= {name for name in _KNOWN if rules is None}
    sides = [(state, Memberships(state)) for state in (before, after)]
    found: dict[str, AuthenticationChange] = {}
    for login in logins if special else ():
        groups = [_find_groups(state, memberships, login) for state, memberships in sides]
        moved = special & (groups[0] ^ groups[1])
        ways = [_find_methods(rules or (), login, names, before.server.database) for names in groups]
        if moved and (rules is None or ways[0] != ways[1]):
            joined = moved & groups[1]
            found[login] = AuthenticationChange(bool(joined), tuple(sorted(joined or moved)))
    return found


def _find_groups(state: Snapshot, memberships: Memberships, login: str) -> frozenset[str]:
    """Return the role and all roles that it is a member of, whatever the options (is_member_of_role_nosuper)."""
    role = state.role_oid(login)
    return frozenset() if role is None else frozenset(state.ref(oid).name for oid in memberships.find_groups(role))


def _find_methods(rules: Iterable[LoginRule], login: str, groups: frozenset[str], database: str) -> frozenset[object]:
    """Return the methods by which a login can be asked to prove who it is. The first line for an address counts."""
    found: dict[tuple[str | None, ...], tuple[str, ...]] = {}
    for rule in rules:
        names = {
            "all",
            database,
            *(["sameuser"] if login == database else []),
            *(["samerole"] if database in groups else []),
        }
        users = {"all", login, *(f"+{group}" for group in groups)}
        if rule.databases & names and rule.users & users:
            found.setdefault(rule.where, rule.how)
    return frozenset(found.values())
