# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""What a text in a manifest may be, and how messages print values."""

from __future__ import annotations

import re
from collections.abc import Mapping
from datetime import datetime, timedelta, timezone
from typing import Any, Callable

from . import privileges
from .durations import parse_duration
from .formatting import show_value
from .patterns import is_pattern
from .timestamps import INFINITY, LATEST_EXPIRY, Timestamp

#: PostgreSQL truncates longer names (NAMEDATALEN - 1).
NAME_BYTES = 63

#: A pattern has to match names, so a longer one is something else.
PATTERN_CHARACTERS = 1000

#: What begins a template. Files are not templated, so one in them was never filled in.
TEMPLATE = re.compile(r"\{\{|\{%")

#: What makes Ansible evaluate a text. After a first line with ``#jinja2:`` any character can begin a template.
_EVALUATED = re.compile(r"\{[{%#]|\A#jinja2:")


class InvalidValue(Exception):
    """A text that is not what it should be."""


def is_evaluated(text: str) -> bool:
    """Whether Ansible evaluates this text where it reads a manifest, in any supported release."""
    return _EVALUATED.search(text) is not None


def check_text(text: str) -> str:
    """Return a text that PostgreSQL can hold."""
    if "\0" in text:
        raise InvalidValue("must not contain a NUL character")
    try:
        text.encode("utf-8")
    except UnicodeEncodeError:
        raise InvalidValue("is not valid Unicode text") from None
    return text


def check_name(text: str) -> str:
    """Return a name that PostgreSQL can hold."""
    size = len(_not_empty(text).encode("utf-8"))
    if size > NAME_BYTES:
        raise InvalidValue(f"{show_value(text)} is {size} bytes long, and PostgreSQL's names have at most {NAME_BYTES}")
    return text


def _not_empty(text: str) -> str:
    if not text:
        raise InvalidValue("must not be empty")
    return check_text(text)


def check_declared_role(text: str) -> str:
    """Return a name that a role can have."""
    if text.lower() in ("public", "none"):
        raise InvalidValue(f"{show_value(text)} is a reserved word, no role can have this name")
    return check_name(text)


def _role(text: str) -> str:
    if re.fullmatch(r"[\w.-]*\*[\w.*-]*", text):
        raise InvalidValue(
            f"{show_value(text)} is a pattern, and a new role with such a name would get this, too: write names"
        )
    if text.lower() == "public":
        raise InvalidValue(f"{show_value(text)} is the pseudo-role PUBLIC, which can only be a grantee")
    return check_declared_role(text)


def _grantee(text: str) -> str:
    if text.lower() == "public":
        return privileges.PUBLIC
    return _role(text)


def _schema(text: str) -> str:
    if text == "*":
        raise InvalidValue("'*' is only for an object's name, a rule reaches one schema")
    return check_name(text)


def _schema_pattern(text: str) -> str:
    return _pattern(text) if is_pattern(text) else check_name(text)


def _declared_schema(text: str) -> str:
    if text == privileges.STORE_SCHEMA:
        raise InvalidValue(f"{show_value(text)} is where this collection keeps its notes, and it is not managed")
    if privileges.is_system_schema(text) and not is_pattern(text):
        raise InvalidValue(
            f"{show_value(text)} is reserved for PostgreSQL's own schemas: lines may name objects in it, no more"
        )
    return _schema_pattern(text)


def _column(text: str) -> str:
    if text == "*":
        raise InvalidValue(
            "'*' is only for an object's name: write the columns, or leave them out for the whole object"
        )
    return check_name(text)


def _pattern(text: str) -> str:
    if len(text) > PATTERN_CHARACTERS:
        raise InvalidValue(f"{show_value(text)} has {len(text)} characters, a pattern has at most {PATTERN_CHARACTERS}")
    return _not_empty(text)


def _role_pattern(text: str) -> str:
    check_text(text)
    for word in re.findall(r"\{(\w*)\}", text):
        if word not in ("schema", "profile"):
            raise InvalidValue(f"{show_value(text)} contains {{{word}}}; only {{schema}} and {{profile}} are replaced")
    if "{profile}" not in text:
        raise InvalidValue(f"{show_value(text)} must contain {{profile}}")
    return text


def fill_pattern(pattern: str, schema: str, profile: str) -> str:
    """Return a pattern with the names of a schema and a profile: what the generated role is called."""
    # In one pass: a schema may be called {profile}.
    words = {"{schema}": schema, "{profile}": profile}
    return re.sub(r"\{(?:schema|profile)\}", lambda match: words[match.group()], pattern)


_INSTANT = re.compile(
    r"(\d{4})-(\d{2})-(\d{2})[Tt ](\d{2}):(\d{2})(?::(\d{2})(?:[.,](\d{1,6}))?)?"
    r"\s?(?:([Zz])|([+-])(\d{2})(?::?(\d{2}))?)?",
    re.ASCII,
)


def _instant(text: str) -> Timestamp:
    if text.lower() == INFINITY:
        return INFINITY
    match = _INSTANT.fullmatch(text)
    form = "write ISO 8601 with a time zone, such as '2027-01-31T23:59:59+01:00', or 'infinity'"
    if match is None:
        raise InvalidValue(f"{show_value(text)} is not a point in time: {form}")
    fraction, zulu, sign, zone_hour, zone_minute = match.groups()[6:]
    if not zulu and not sign:
        raise InvalidValue(f"{show_value(text)} has no time zone: {form}")
    try:
        year, month, day, hour, minute, second = (int(part or 0) for part in match.groups()[:6])
        seconds = datetime(year, month, day, hour, minute, second, tzinfo=timezone.utc)
    except ValueError as exc:
        raise InvalidValue(f"{show_value(text)} is not a point in time ({exc})") from None
    if int(zone_hour or 0) > 15 or int(zone_minute or 0) > 59:
        raise InvalidValue(f"{show_value(text)} has an impossible time zone")
    offset = timedelta(hours=int(zone_hour or 0), minutes=int(zone_minute or 0))
    try:
        moment = seconds + (offset if sign == "-" else -offset)
    except OverflowError:
        raise InvalidValue(f"{show_value(text)} lies outside the years 1 to 9999 in UTC") from None
    return moment.replace(microsecond=int((fraction or "").ljust(6, "0")))


def _end(text: str) -> datetime:
    """Return when something ends. A day lasts until its end in UTC."""
    day = re.fullmatch(r"(\d{4}-\d{2}-\d{2})", text, re.ASCII)
    try:
        moment = _instant(f"{text}T00:00Z" if day else text)
    except InvalidValue:
        moment = INFINITY
    if not isinstance(moment, datetime):
        raise InvalidValue(
            f"{show_value(text)} is no date or time: write one such as 2026-12-22T18:00+01:00 or 2027-03-31"
        )
    if day:
        # The last day of the year 9999 ends outside the range of datetime.
        return min(moment, LATEST_EXPIRY - timedelta(days=1)) + timedelta(days=1)
    return min(moment, LATEST_EXPIRY)


def check_duration(text: str) -> str:
    """Return the text if it is a valid duration, or raise ``Refused``."""
    try:
        parse_duration(text)
    except ValueError as error:
        raise InvalidValue(str(error)) from None
    return text


#: What a text may be, by the spec's ``judge``: returns the value to use, or raises with what is wrong.
CHECKS: Mapping[str, Callable[[str], Any]] = {
    "duration": check_duration,
    "name": check_name,
    "role": _role,
    "declared_role": check_declared_role,
    "grantee": _grantee,
    "schema": _schema,
    "schema_pattern": _schema_pattern,
    "declared_schema": _declared_schema,
    # A routine's signature may be longer than a name, so the length is judged where the type is known.
    "object_name": _not_empty,
    "column": _column,
    "comment": check_text,
    # What it is taken for depends on the role's other fields.
    "password": str,
    "profile_name": check_name,
    "pattern": _pattern,
    "role_pattern": _role_pattern,
    "instant": _instant,
    "end": _end,
}
