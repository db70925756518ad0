# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Make a manifest of the people and groups in an LDAP directory."""

from __future__ import annotations

import difflib
import re
import time
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from datetime import datetime, timezone
from typing import Any

from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.privileges import is_predefined
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.text_checks import (
    CHECKS,
    InvalidValue,
    is_evaluated,
)

#: Attributes with the login name of a person. The first one that an entry has counts.
LOGINS = ("samaccountname", "uid", "userid")

#: Group attributes that list members by DN. ``memberUid`` lists them by login.
MEMBER_DNS = ("member", "uniquemember")

#: Object classes of users.
USERS = {"person", "organizationalperson", "inetorgperson", "user", "account", "posixaccount"}

#: What a group is, by its objectClass.
GROUPS = {"group", "groupofnames", "groupofuniquenames", "groupofmembers", "posixgroup"}

#: The flag of a disabled account in Active Directory (ACCOUNTDISABLE in userAccountControl).
_DISABLED = 0x2

#: Active Directory counts 100 ns since 1601. This many seconds later, 1970 begins.
_SINCE_1601 = 11_644_473_600

#: An account that expired so many seconds ago is left out, even if this clock is wrong.
_LONG_AGO = 7 * 86_400

Entry = Mapping[str, Any]


class BadAnswer(Exception):
    """The directory's answer lacks something, so no list of members can be made of it."""


def make_manifest(
    entries: Sequence[Entry],
    groups: Mapping[str, str],
    everybody: str,
    ignore: str | Sequence[str] = (),
    terminate_sessions: bool = False,
    warn: Callable[[str], None] = lambda message: None,
) -> dict[str, Any]:
    """Return the roles and memberships of the people in some groups, also through other groups.

    ``entries``: what ``community.general.ldap_search`` returns for people and groups. ``groups``: PostgreSQL's group by
    the name (cn) or DN of each group in the directory. ``everybody``: a group for all these people. ``ignore``: logins
    to leave out. A user whose entry is ambiguous or invalid is omitted and reported to ``warn``. Raises BadAnswer.
    """
    if not isinstance(entries, list) or not all(isinstance(entry, Mapping) and "dn" in entry for entry in entries):
        raise BadAnswer("this is no list of entries. Pass the results of community.general.ldap_search")
    directory = _Directory(entries)
    ignored = [login.lower() for login in ([ignore] if isinstance(ignore, str) else ignore)]
    members: dict[str, set[str]] = defaultdict(set)
    for name, role in groups.items():
        logins = directory.find_logins(directory.find_group(name))
        members[role] |= logins - set(ignored)
    group_roles = {everybody, *members}
    for login in sorted(set().union(*members.values())):
        problem = directory.find_problem(login) or _find_name_problem(login, group_roles)
        if problem:
            warn(f"login {login!r} gets no access: {problem}. Hint: Correct the entry in the LDAP directory.")
            for logins in members.values():
                logins.discard(login)
    people = {
        "role": everybody,
        "members": directory.list_members({login for logins in members.values() for login in logins}),
        "manage_logins": True,
        "terminate_sessions": terminate_sessions,
        "except": ignored,
    }
    lists = [
        {"role": role, "members": directory.list_members(members[role]), "exclusive": True} for role in sorted(members)
    ]
    return {"roles": [{"name": everybody}], "memberships": [people, *lists]}


def _find_name_problem(login: str, group_roles: Collection[str]) -> str | None:
    """Return why a directory user cannot have this role name, or None."""
    if login in group_roles or is_predefined(login):
        return "the name is reserved for a group"
    if is_evaluated(login):
        return "the name contains template syntax"
    try:
        CHECKS["role"](login)
    except InvalidValue:
        return "it is not a valid role name"
    return None


def _is_group(values: Mapping[str, Sequence[str]]) -> bool:
    """Return whether an entry is a group. Its attributes decide only if its object classes do not."""
    classes = {name.lower() for name in values.get("objectclass", ())}
    if classes & GROUPS:
        return True
    if classes & USERS:
        return False
    has_members = any(values.get(name) for name in (*MEMBER_DNS, "memberuid"))
    return has_members or _get_login(values) is None


def _get_login(values: Mapping[str, Sequence[str]]) -> str | None:
    """Return the first value of an entry's first login attribute, in lowercase."""
    for name in LOGINS:
        if values.get(name):
            return values[name][0].lower()
    return None


class _Directory:
    """An index of LDAP search results, in which a DN never matches a login."""

    def __init__(self, entries: Sequence[Entry]) -> None:
        # Inactive accounts are indexed too, so that another user cannot claim their login.
        self._logins_by_dn: dict[str, set[str]] = defaultdict(set)
        self._dns_by_login: dict[str, set[str]] = defaultdict(set)
        self._inactive_dns: set[str] = set()
        self._malformed_dns: set[str] = set()
        self._expiries: dict[str, int | None] = {}
        self._member_dns: dict[str, set[str]] = defaultdict(set)
        self._member_logins: dict[str, set[str]] = defaultdict(set)
        self._names: dict[str, set[str]] = defaultdict(set)
        has_groups = any(name.lower() == "memberof" for entry in entries for name in entry)
        for entry in entries:
            values = {name.lower(): _listed(value) for name, value in entry.items()}
            dn = normalize(str(entry["dn"]))
            if not has_groups and any(name.startswith("member;range=") for name in values):
                raise BadAnswer(f"{entry['dn']} has more members than the directory returns. Also ask for memberOf")
            if _is_group(values):
                self._add_group(dn, values)
            else:
                self._add_user(dn, values)
            for group in values.get("memberof", ()):
                self._member_dns[normalize(group)].add(dn)
        active_dns = self._logins_by_dn.keys() - self._inactive_dns - self._malformed_dns
        if not active_dns:
            raise BadAnswer("there are no people in the directory's answer")

    def _add_group(self, dn: str, values: Mapping[str, Sequence[str]]) -> None:
        for attribute in MEMBER_DNS:
            self._member_dns[dn].update(normalize(member) for member in values.get(attribute, ()))
        self._member_logins[dn].update(login.lower() for login in values.get("memberuid", ()))
        for name in values.get("cn", ()):
            self._names[name.lower()].add(dn)

    def _add_user(self, dn: str, values: Mapping[str, Sequence[str]]) -> None:
        login = _get_login(values)
        # A trailing dollar sign marks a computer account.
        if login is None or login.endswith("$"):
            return
        self._logins_by_dn[dn].add(login)
        self._dns_by_login[login].add(dn)
        try:
            expiry = find_end(values)
            disabled = is_disabled(values)
        except (ValueError, OverflowError):
            self._malformed_dns.add(dn)
            return
        self._expiries[login] = expiry
        long_expired = expiry is not None and expiry < time.time() - _LONG_AGO
        if disabled or long_expired:
            self._inactive_dns.add(dn)

    def find_problem(self, login: str) -> str | None:
        """Return why a login does not identify exactly one valid entry, or None."""
        dn, *duplicates = sorted(self._dns_by_login[login])
        if duplicates:
            others = ", ".join(map(repr, duplicates))
            return f"the login of {dn!r} is also used by {others}"
        if len(self._logins_by_dn[dn]) > 1:
            return f"{dn!r} appears more than once, with different logins"
        if dn in self._malformed_dns:
            return f"{dn!r} has an invalid expiry or account status"
        return None

    def list_members(self, logins: Iterable[str]) -> list[Any]:
        """Return people as members in a manifest. Those who expire have an end, so that the server's clock decides."""
        return [
            {"name": name, "until": datetime.fromtimestamp(end, timezone.utc).isoformat()} if end else name
            for name, end in sorted((login, self._expiries[login]) for login in logins)
        ]

    def find_group(self, name: str) -> str:
        """Return the DN of a group. Raises BadAnswer."""
        dn = normalize(name)
        found = [dn] if "=" in name and dn in self._member_dns else sorted(self._names.get(name.lower(), ()))
        if len(found) == 1:
            return found[0]
        if found:
            raise BadAnswer(f"several groups are called {name}: {'; '.join(found)}. Write the DN")
        near = difflib.get_close_matches(name.lower(), self._names, 1)
        hint = f" Did you mean {near[0]}?" if near else ""
        raise BadAnswer(f"there is no group {name} in the directory's answer.{hint}")

    def find_logins(self, group: str) -> set[str]:
        """Return the logins of a group's active users, including those in nested groups."""
        user_dns: set[str] = set()
        seen, pending = {group}, [group]
        while pending:
            current = pending.pop()
            for login in self._member_logins.get(current, ()):
                user_dns.update(self._dns_by_login.get(login, ()))
            for dn in self._member_dns.get(current, ()):
                if dn in self._logins_by_dn:
                    user_dns.add(dn)
                elif dn not in seen:
                    seen.add(dn)
                    pending.append(dn)
        return {login for dn in user_dns - self._inactive_dns for login in self._logins_by_dn[dn]}


def _listed(value: Any) -> list[str]:
    """Return the values of an attribute. The module returns a single one without a list."""
    return [str(item) for item in (value if isinstance(value, list) else [value])]


def is_disabled(values: Mapping[str, Sequence[str]]) -> bool:
    """Return whether an account is disabled: in Active Directory, 389 Directory Server and FreeIPA, or OpenLDAP."""
    control = (values.get("useraccountcontrol") or ["0"])[0]
    locked = (values.get("nsaccountlock") or [""])[0].lower()
    return bool(int(control) & _DISABLED) or locked == "true" or values.get("pwdaccountlockedtime") == ["000001010000Z"]


def find_end(values: Mapping[str, Sequence[str]]) -> int | None:
    """Return when an account expires, in seconds since 1970: in Active Directory, FreeIPA, or with shadowAccount."""
    ends = [
        int((values.get("accountexpires") or ["0"])[0]) / 10_000_000 - _SINCE_1601,
        int((values.get("shadowexpire") or ["0"])[0]) * 86_400,
    ]
    for text in values.get("krbprincipalexpiration", ()):
        # Some servers add a fraction of a second.
        ends.append(datetime.strptime(text[:14], "%Y%m%d%H%M%S").replace(tzinfo=timezone.utc).timestamp())
    # Zero means that it never ends, and so does a time after the year 9000.
    return min((int(end) for end in ends if 0 < end < 222e9), default=None)


def normalize(dn: str) -> str:
    """Return a DN in one spelling. Case, spaces around its parts, and ways to escape a character have no meaning."""
    return ",".join(map(_normalize_part, re.findall(r"(?:\\.|[^\\,])+", dn)))


def _normalize_part(part: str) -> str:
    def unescape(match: re.Match[str]) -> str:
        return match[1] or bytes.fromhex(match[0].replace("\\", "")).decode("utf-8", "replace")

    name, _equals, value = part.partition("=")
    value = re.sub(r"(?:\\[0-9A-Fa-f]{2})+|\\(.)", unescape, value.strip())
    # What separates parts stays recognizable.
    return f"{name.strip()}={' '.join(value.split())}".lower().replace("\\", "\\\\").replace(",", "\\,")
