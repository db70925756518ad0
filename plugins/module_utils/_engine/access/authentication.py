# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the logins that ``pg_hba.conf`` treats differently because their memberships change."""

from __future__ import annotations

from collections.abc import Iterable, Sequence, Set
from typing import NamedTuple

from ..model.memberships import Memberships
from ..model.snapshot import HbaRule, Snapshot

#: Groups whose members authenticate with tokens or tickets on cloud services, which do not expose pg_hba.conf.
_MANAGED_SERVICE_GROUPS = ("rds_iam", "rds_ad", "cloudsqliamuser", "alloydbiamuser")


class AuthenticationChange(NamedTuple):
    """The membership change that makes a login authenticate differently.

    Attributes:
        joined: Whether the login joins a group that pg_hba.conf names.
        groups: The groups that it joins or, if it joins none, those that it leaves.
    """

    joined: bool
    groups: tuple[str, ...]


def find_authentication_changes(
    rules: Sequence[HbaRule] | None, before: Snapshot, after: Snapshot, logins: Iterable[str]
) -> dict[str, AuthenticationChange]:
    """Return the logins that will authenticate differently, by name.

    Args:
        rules: The records of pg_hba.conf. If they are None, only the known groups of cloud services count.
        before: The snapshot before the plan.
        after: The snapshot after the plan.
        logins: The names of the logins to examine.
    """
    hba_groups = _list_hba_groups(rules)
    if not hba_groups:
        return {}
    memberships_before = Memberships(before)
    memberships_after = Memberships(after)
    database = before.server.database

    changes = {}
    for login in logins:
        old_groups = _find_groups(before, memberships_before, login)
        new_groups = _find_groups(after, memberships_after, login)
        changed = hba_groups & (old_groups ^ new_groups)
        if not changed:
            continue
        if rules is not None:
            old_methods = _find_methods(rules, login, old_groups, database)
            if old_methods == _find_methods(rules, login, new_groups, database):
                continue
        joined = changed & new_groups
        changes[login] = AuthenticationChange(bool(joined), tuple(sorted(joined or changed)))
    return changes


def _list_hba_groups(rules: Sequence[HbaRule] | None) -> set[str]:
    if rules is None:
        return set(_MANAGED_SERVICE_GROUPS)
    groups = set()
    for rule in rules:
        for name in rule.users:
            if name.startswith("+"):
                groups.add(name[1:])
    return groups


def _find_groups(state: Snapshot, memberships: Memberships, login: str) -> set[str]:
    """Return the login and all of its groups, regardless of membership options (is_member_of_role_nosuper)."""
    role = state.role_oid(login)
    if role is None:
        return set()
    return {state.ref(oid).name for oid in memberships.find_groups(role)}


def _find_methods(rules: Iterable[HbaRule], login: str, groups: Set[str], database: str) -> set[tuple[str, ...]]:
    """Return the authentication methods that apply to a login. The first matching record for each client wins."""
    database_names = {"all", database}
    if login == database:
        database_names.add("sameuser")
    if database in groups:
        database_names.add("samerole")
    user_names = {"all", login}
    for group in groups:
        user_names.add(f"+{group}")

    methods: dict[tuple[str | None, ...], tuple[str, ...]] = {}
    for rule in rules:
        if rule.databases & database_names and rule.users & user_names:
            methods.setdefault(rule.client, rule.method)
    return set(methods.values())
