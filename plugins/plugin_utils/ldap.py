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
from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime, timezone
from typing import Any

#: Attributes with the login name of a person. The first one that an entry has counts.
LOGINS = ("samaccountname", "uid", "userid")

#: Attributes of a group that name its members: by their DN, or by their login.
MEMBERS = ("member", "uniquemember", "memberuid")

#: What a group is, by its objectClass.
GROUPS = {"group", "groupofnames", "groupofuniquenames", "groupofmembers", "posixgroup"}

#: The flag of a disabled account in Active Directory (ACCOUNTDISABLE in userAccountControl).
_DISABLED = 0x2

#: Active Directory counts 100 ns since 1601. This many seconds later, 1970 begins.
_SINCE_1601 = 11_644_473_600

#: An account that expired so many seconds ago is left out, even if this clock is wrong. Its login can have a new owner.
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
) -> dict[str, Any]:
    """Return the roles and memberships of the people in some groups, also through other groups.

    ``entries``: what ``community.general.ldap_search`` returns for people and groups. ``groups``: PostgreSQL's group by
    the name (cn) or DN of each group in the directory. ``everybody``: a group for all these people. ``ignore``: logins
    to leave out. Raises BadAnswer.
    """
    if not isinstance(entries, list) or not all(isinstance(entry, Mapping) and "dn" in entry for entry in entries):
        raise BadAnswer("this is no list of entries. Pass the results of community.general.ldap_search")
    directory = _Directory(entries)
    ignored = [login.lower() for login in ([ignore] if isinstance(ignore, str) else ignore)]
    members: dict[str, set[str]] = defaultdict(set)
    for name, role in groups.items():
        members[role] |= directory.find_people(directory.find_group(name)) - set(ignored)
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


class _Directory:
    """The answer of a directory. DNs are compared without the spellings that mean the same."""

    def __init__(self, entries: Sequence[Entry]) -> None:
        self._ends: dict[str, int | None] = {}
        self._logins: dict[str, str] = {}
        self._by_login: dict[str, str] = {}
        self._groups: dict[str, list[str]] = defaultdict(list)
        self._names: dict[str, set[str]] = defaultdict(set)
        others: dict[str, set[str]] = defaultdict(set)
        has_groups = any(name.lower() == "memberof" for entry in entries for name in entry)
        for entry in entries:
            values = {name.lower(): _listed(value) for name, value in entry.items()}
            dn = normalize(str(entry["dn"]))
            if not has_groups and any(name.startswith("member;range=") for name in values):
                raise BadAnswer(f"{entry['dn']} has more members than the directory returns. Also ask for memberOf")
            listed = [member for name in MEMBERS for member in values.get(name, ())]
            logins = [login.lower() for name in LOGINS for login in values.get(name, ())]
            end = find_end(values)
            if not logins or listed or GROUPS & {name.lower() for name in values.get("objectclass", ())}:
                self._groups[dn] += listed
                for name in values.get("cn", ()):
                    self._names[name.lower()].add(dn)
            # Those with a dollar belong to computers.
            elif not (is_disabled(values) or (end and end < time.time() - _LONG_AGO) or logins[0].endswith("$")):
                self._ends[logins[0]] = end
                if self._by_login.setdefault(logins[0], dn) != dn:
                    raise BadAnswer(f"two people have the login {logins[0]}: {self._by_login[logins[0]]} and {dn}")
                for login in logins[1:]:
                    others[login].add(dn)
                if self._logins.setdefault(dn, logins[0]) != logins[0]:
                    raise BadAnswer(f"{dn} is there twice, with the logins {self._logins[dn]} and {logins[0]}")
            for group in values.get("memberof", ()):
                self._groups[normalize(group)].append(str(entry["dn"]))
        if not self._logins:
            raise BadAnswer("there are no people in the directory's answer")
        # Groups can list a person by another login, if it is only theirs.
        self._by_login = {**{login: dn for login, (dn, *more) in others.items() if not more}, **self._by_login}

    def list_members(self, logins: Iterable[str]) -> list[Any]:
        """Return people as members in a manifest. Those who expire have an end, so that the server's clock decides."""
        return [
            {"name": name, "until": datetime.fromtimestamp(end, timezone.utc).isoformat()} if end else name
            for name, end in sorted((login, self._ends[login]) for login in logins)
        ]

    def find_group(self, name: str) -> str:
        """Return the DN of a group. Raises BadAnswer."""
        dn = normalize(name)
        found = [dn] if "=" in name and dn in self._groups else sorted(self._names.get(name.lower(), ()))
        if len(found) == 1:
            return found[0]
        if found:
            raise BadAnswer(f"several groups are called {name}: {'; '.join(found)}. Write the DN")
        near = difflib.get_close_matches(name.lower(), self._names, 1)
        hint = f" Did you mean {near[0]}?" if near else ""
        raise BadAnswer(f"there is no group {name} in the directory's answer.{hint}")

    def find_people(self, group: str) -> set[str]:
        """Return the logins of all who are in a group, also through other groups."""
        found: set[str] = set()
        seen, pending = {group}, [group]
        while pending:
            for member in self._groups.get(pending.pop(), ()):
                dn = self._by_login.get(member.lower()) or normalize(member)
                if dn in self._logins:
                    found.add(self._logins[dn])
                elif dn not in seen:
                    seen.add(dn)
                    pending.append(dn)
        return found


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
    return f"{name.strip()}={' '.join(value.split())}".lower().replace(",", "\\,")
