# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the attributes of one LDAP entry, as the various directory servers write them."""

from __future__ import annotations

import base64
import re
import struct
from collections.abc import Mapping, Sequence
from datetime import datetime, timezone
from typing import Any, NamedTuple

#: An entry as ``community.general.ldap_search`` returns it.
Entry = Mapping[str, Any]

#: The values of an entry's attributes, keyed by lowercase attribute name.
Attributes = Mapping[str, Sequence[str]]

#: The attributes that hold a user's login, in order of precedence.
_LOGIN_ATTRIBUTES = ("samaccountname", "uid", "userid")

#: The group attributes that list members by DN. ``memberUid`` lists them by login.
MEMBER_DN_ATTRIBUTES = ("member", "uniquemember")

_USER_CLASSES = {"person", "organizationalperson", "inetorgperson", "user", "account", "posixaccount"}
_GROUP_CLASSES = {"group", "groupofnames", "groupofuniquenames", "groupofmembers", "posixgroup"}

#: The ACCOUNTDISABLE flag in Active Directory's userAccountControl.
_ACCOUNT_DISABLE = 0x2

#: The value of OpenLDAP's pwdAccountLockedTime for a permanent lock.
_LOCKED_PERMANENTLY = "000001010000Z"

#: Active Directory counts 100-nanosecond intervals since 1601.
_TICKS_PER_SECOND = 10_000_000
_SECONDS_FROM_1601_TO_1970 = 11_644_473_600

SECONDS_PER_DAY = 86_400

#: Directories write "never" as zero or as a date far in the future. This Unix time is around the year 9000.
_NEVER = 222e9

#: The name under which Active Directory returns part of a long attribute. An asterisk marks the last part.
_RANGE = re.compile(r"(.+);range=(\d+)-(\d+|\*)")


class Sid(NamedTuple):
    """A security identifier in Active Directory: that of a domain, and a number that is unique only within it."""

    domain: str
    rid: str


def read_attributes(entry: Entry) -> Attributes:
    """Return the attributes of an entry as lists, in which the ranges of an attribute are joined."""
    attributes: dict[str, list[str]] = {}
    for name, value in entry.items():
        # ldap_search returns a single value without a list.
        values = value if isinstance(value, list) else [value]
        attributes.setdefault(name.lower().partition(";range=")[0], []).extend(map(str, values))
    return attributes


def has_truncated_members(entry: Entry) -> bool:
    """Return whether a group's entry has ranges of members that do not add up to the whole list."""
    ranges = [_RANGE.fullmatch(name.lower()) for name in entry]
    ends = {int(match[2]): match[3] for match in ranges if match and match[1] in MEMBER_DN_ATTRIBUTES}
    if not ends:
        return False
    start = 0
    while start in ends:
        end = ends.pop(start)
        if end == "*":
            return False
        start = int(end) + 1
    return True


def get_sid(attributes: Attributes) -> Sid | None:
    """Return an entry's objectSid, given in Base64 or as S-1-..., or None if it is missing or damaged."""
    text = _get_first(attributes, "objectsid", "")
    if not re.fullmatch(r"S-1(-\d+){2,}", text):
        try:
            raw = base64.b64decode(text, validate=True)
            # The revision and the number of parts, a big-endian authority, and the parts in little-endian order.
            parts = struct.unpack(f"<{raw[1]}I", raw[8:])
        except (ValueError, IndexError, struct.error):
            return None
        text = "-".join(map(str, ("S", raw[0], int.from_bytes(raw[2:8], "big"), *parts)))
    domain, _hyphen, rid = text.rpartition("-")
    return Sid(domain, rid)


def _get_first(attributes: Attributes, name: str, default: str) -> str:
    values = attributes.get(name)
    if not values:
        return default
    return values[0]


def is_group(attributes: Attributes) -> bool:
    """Return whether an entry is a group. Its other attributes decide only if its object classes do not."""
    classes = set(map(str.lower, attributes.get("objectclass", ())))
    if classes & _GROUP_CLASSES:
        return True
    if classes & _USER_CLASSES:
        return False
    has_members = any(attributes.get(name) for name in (*MEMBER_DN_ATTRIBUTES, "memberuid"))
    return has_members or get_login(attributes) is None


def get_login(attributes: Attributes) -> str | None:
    """Return the first value of an entry's first login attribute, in lowercase."""
    for name in _LOGIN_ATTRIBUTES:
        if attributes.get(name):
            return attributes[name][0].lower()
    return None


def is_disabled(attributes: Attributes) -> bool:
    """Return whether an account is disabled in Active Directory, 389 Directory Server, FreeIPA or OpenLDAP."""
    account_control = int(_get_first(attributes, "useraccountcontrol", "0"))
    if account_control & _ACCOUNT_DISABLE:
        return True
    if _get_first(attributes, "nsaccountlock", "").lower() == "true":
        return True
    return attributes.get("pwdaccountlockedtime") == [_LOCKED_PERMANENTLY]


def get_expiry(attributes: Attributes) -> int | None:
    """Return the earliest Active Directory, shadowAccount or Kerberos expiry as a Unix time, or None for never."""
    ticks = int(_get_first(attributes, "accountexpires", "0"))
    days = int(_get_first(attributes, "shadowexpire", "0"))
    expiries = [ticks / _TICKS_PER_SECOND - _SECONDS_FROM_1601_TO_1970, days * SECONDS_PER_DAY]
    for text in attributes.get("krbprincipalexpiration", ()):
        # Some servers append fractional seconds.
        expiry = datetime.strptime(text[:14], "%Y%m%d%H%M%S").replace(tzinfo=timezone.utc)
        expiries.append(expiry.timestamp())

    finite = [int(seconds) for seconds in expiries if 0 < seconds < _NEVER]
    return min(finite, default=None)


def normalize_dn(dn: str) -> str:
    """Return a DN in a canonical form that ignores case, insignificant spaces and the style of escapes."""
    rdns = re.findall(r"(?:\\.|[^\\,])+", dn)
    return ",".join(map(_normalize_rdn, rdns))


def _normalize_rdn(rdn: str) -> str:
    name, _separator, value = rdn.partition("=")
    value = re.sub(r"(?:\\[0-9A-Fa-f]{2})+|\\(.)", _unescape, value.strip())
    value = " ".join(value.split())
    normalized = f"{name.strip()}={value}".lower()
    # Escape again, so that a comma in a value cannot be mistaken for a separator.
    return normalized.replace("\\", "\\\\").replace(",", "\\,")


def _unescape(match: re.Match[str]) -> str:
    """Decode one escaped character, or a run of hexadecimal escapes in UTF-8."""
    if match[1]:
        return match[1]
    return bytes.fromhex(match[0].replace("\\", "")).decode("utf-8", "replace")
