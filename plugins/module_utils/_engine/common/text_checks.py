# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Checks for the strings in a manifest: names, patterns, timestamps and durations.

Each check returns the value to use, or raises ``InvalidValue``. Option specs refer to checks by their keys in
``CHECKS``.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from datetime import datetime, timedelta, timezone
from typing import Any, Callable

from . import privileges
from .durations import parse_duration
from .formatting import describe_non_string, show_value
from .patterns import is_pattern
from .secrets import is_connection_string
from .timestamps import INFINITY, LATEST_EXPIRY, Timestamp

#: PostgreSQL truncates longer names (NAMEDATALEN - 1).
NAME_BYTES = 63

#: A pattern matches names, so a much longer string must be a mistake.
MAX_PATTERN_LENGTH = 1000

#: The start of a Jinja2 expression or statement. Manifest files are not templated, so it would be taken literally.
TEMPLATE = re.compile(r"\{\{|\{%")

#: The markers that make Ansible template a string. After a ``#jinja2:`` header, any character can start a template.
_EVALUATED = re.compile(r"\{[{%#]|\A#jinja2:")

_TIMESTAMP = re.compile(
    r"(?P<year>\d{4})-(?P<month>\d{2})-(?P<day>\d{2})[Tt ]"
    r"(?P<hour>\d{2}):(?P<minute>\d{2})(?::(?P<second>\d{2})(?:[.,](?P<fraction>\d{1,6}))?)?\s?"
    r"(?P<zone>[Zz]|(?P<sign>[+-])(?P<zone_hours>\d{2})(?::?(?P<zone_minutes>\d{2}))?)?",
    re.ASCII,
)
_DATE = re.compile(r"\d{4}-\d{2}-\d{2}", re.ASCII)

_TIMESTAMP_HINT = 'Use ISO 8601 with a time zone, such as "2027-01-31T23:59:59+01:00", or "infinity".'


class InvalidValue(Exception):
    """A value failed a check.

    Attributes:
        message: The fact, worded to follow the value's path.
        hint: How to fix the value.
    """

    def __init__(self, message: str, hint: str | None = None) -> None:
        super().__init__(message)
        self.message = message
        self.hint = hint


def is_evaluated(text: str) -> bool:
    """Return whether any supported release of Ansible would treat a string in an inline manifest as a template."""
    return _EVALUATED.search(text) is not None


def check_string(value: Any, *, secret: bool = False) -> str:
    """Return a string, or raise InvalidValue for any other type. With ``secret``, the message omits the value."""
    if isinstance(value, str):
        return value
    message = describe_non_string(value, secret=secret)
    if value is None or isinstance(value, (Mapping, list, tuple)):
        raise InvalidValue(message)
    if secret:
        # YAML reads 0123 as 83, and no output would show that the string filter had kept the wrong digits.
        raise InvalidValue(message, "Quote it where it is defined.")
    raise InvalidValue(message, "Quote it, or use | string in a template.")


def check_key(key: str) -> str:
    """Return a name that is the key of a dict, or raise InvalidValue if it contains a template."""
    if TEMPLATE.search(key):
        hint = 'Template the whole dict instead, as in "{{ {my_name: my_value} }}".'
        raise InvalidValue(f"{show_value(key)} contains a template, but Ansible does not template keys", hint)
    return key


def check_text(text: str) -> str:
    """Return a string unchanged, or raise InvalidValue if PostgreSQL cannot store it."""
    if "\0" in text:
        raise InvalidValue("must not contain a NUL character")
    try:
        text.encode("utf-8")
    except UnicodeEncodeError:
        raise InvalidValue("is not valid Unicode") from None
    return text


def _check_not_empty(text: str) -> str:
    if not text:
        raise InvalidValue("must not be empty")
    return check_text(text)


def check_name(text: str) -> str:
    """Return an identifier unchanged, or raise InvalidValue if it is empty or PostgreSQL would truncate it."""
    _check_not_empty(text)
    size = len(text.encode("utf-8"))
    if size > NAME_BYTES:
        raise InvalidValue(f"{show_value(text)} is {size} bytes long, but PostgreSQL allows at most {NAME_BYTES}")
    return text


def _check_database(text: str) -> str:
    if is_connection_string(text):
        raise InvalidValue("must be a database name, not a connection string", "Give only the name of the database.")
    return check_name(text)


def check_declared_role(text: str) -> str:
    """Return a role name unchanged, or raise InvalidValue if it is invalid or reserved. ``pg_`` is allowed."""
    if text.lower() in ("public", "none"):
        raise InvalidValue(f"role name {show_value(text)} is reserved")
    return check_name(text)


def _check_role(text: str) -> str:
    # A pattern would extend the entry to roles that anyone with CREATEROLE creates in the future.
    if re.fullmatch(r"[\w.-]*\*[\w.*-]*", text):
        raise InvalidValue(
            f"{show_value(text)} is a pattern, which is not allowed for roles", "List the roles by name."
        )
    if text.lower() == "public":
        raise InvalidValue(f"{show_value(text)} is the pseudo-role PUBLIC, which can only be a grantee")
    return check_declared_role(text)


def _check_grantee(text: str) -> str:
    if text.lower() == "public":
        return privileges.PUBLIC
    return _check_role(text)


def _check_schema(text: str) -> str:
    if text == "*":
        raise InvalidValue('"*" is not allowed as a schema name in this file format', "Write one entry per schema.")
    return check_name(text)


def _check_schema_pattern(text: str) -> str:
    if is_pattern(text):
        return _check_pattern(text)
    return check_name(text)


def _check_declared_schema(text: str) -> str:
    if text == privileges.STORE_SCHEMA:
        raise InvalidValue(f"schema {show_value(text)} is reserved for the state store and cannot be managed")
    if privileges.is_system_schema(text) and not is_pattern(text):
        raise InvalidValue(
            f"schema {show_value(text)} is reserved for PostgreSQL and cannot be managed",
            "Remove it from schemas, and name its objects under grants.",
        )
    return _check_schema_pattern(text)


def _check_column(text: str) -> str:
    if text == "*":
        hint = "List the columns, or omit columns to cover the whole object."
        raise InvalidValue('"*" is not allowed as a column name', hint)
    return check_name(text)


def _check_pattern(text: str) -> str:
    if len(text) > MAX_PATTERN_LENGTH:
        message = f"pattern {show_value(text)} has {len(text)} characters, but the limit is {MAX_PATTERN_LENGTH}"
        raise InvalidValue(message)
    return _check_not_empty(text)


def _check_role_pattern(text: str) -> str:
    check_text(text)
    for placeholder in re.findall(r"\{\w*\}", text):
        if placeholder not in ("{schema}", "{profile}"):
            message = f"{show_value(text)} contains the unknown placeholder {placeholder}"
            raise InvalidValue(message, "Use only {schema} and {profile}.")
    if "{profile}" not in text:
        raise InvalidValue(f"{show_value(text)} must contain {{profile}}")
    return text


def fill_pattern(pattern: str, schema: str, profile: str) -> str:
    """Return a role pattern or setting with ``{schema}`` and ``{profile}`` replaced."""
    # One pass, because a schema can be named "{profile}".
    values = {"{schema}": schema, "{profile}": profile}
    return re.sub(r"\{(?:schema|profile)\}", lambda match: values[match.group()], pattern)


def _parse_timestamp(text: str) -> Timestamp:
    """Convert ``infinity``, or an ISO 8601 timestamp with a time zone, to a timestamp in UTC."""
    if text.lower() == INFINITY:
        return INFINITY
    match = _TIMESTAMP.fullmatch(text)
    if match is None:
        raise InvalidValue(f"{show_value(text)} is not a valid timestamp", _TIMESTAMP_HINT)
    if match["zone"] is None:
        raise InvalidValue(f"{show_value(text)} has no time zone", _TIMESTAMP_HINT)

    parts = match.groupdict(default="0")
    try:
        local_time = datetime(
            int(parts["year"]),
            int(parts["month"]),
            int(parts["day"]),
            int(parts["hour"]),
            int(parts["minute"]),
            int(parts["second"]),
            int(parts["fraction"].ljust(6, "0")),
            tzinfo=timezone.utc,
        )
    except ValueError as error:
        raise InvalidValue(f"{show_value(text)} is not a valid timestamp: {error}") from None

    zone_hours = int(parts["zone_hours"])
    zone_minutes = int(parts["zone_minutes"])
    if zone_hours > 15 or zone_minutes > 59:
        raise InvalidValue(f"{show_value(text)} has a time zone offset that is out of range")
    offset = timedelta(hours=zone_hours, minutes=zone_minutes)
    if parts["sign"] == "-":
        offset = -offset
    try:
        return local_time - offset
    except OverflowError:
        raise InvalidValue(f"{show_value(text)} is outside the years 1 to 9999 in UTC") from None


def _parse_expiry(text: str) -> datetime:
    """Convert a finite timestamp or a date to an expiry. A date stands for the end of that day in UTC."""
    invalid = InvalidValue(
        f"{show_value(text)} is not a valid date or timestamp",
        "Use a value such as 2027-03-31 or 2026-12-22T18:00+01:00.",
    )
    duration = timedelta()
    if _DATE.fullmatch(text):
        text += "T00:00Z"
        duration = timedelta(days=1)
    try:
        start = _parse_timestamp(text)
    except InvalidValue:
        raise invalid from None
    if not isinstance(start, datetime):
        raise invalid
    # Limit the start first, because the last day of the year 9999 ends outside the range of datetime.
    return min(start, LATEST_EXPIRY - duration) + duration


def check_duration(text: str) -> str:
    """Return a string unchanged, or raise InvalidValue if ``parse_duration`` rejects it."""
    try:
        parse_duration(text)
    except ValueError as error:
        raise InvalidValue(str(error)) from None
    return text


#: The checks, keyed by the value of ``check`` in an option spec.
CHECKS: Mapping[str, Callable[[str], Any]] = {
    "name": check_name,
    "database": _check_database,
    "role": _check_role,
    "declared_role": check_declared_role,
    "grantee": _check_grantee,
    "schema": _check_schema,
    "schema_pattern": _check_schema_pattern,
    "declared_schema": _check_declared_schema,
    # A routine's signature can be longer than a name, so the length is checked once the object type is known.
    "object_name": _check_not_empty,
    "column": _check_column,
    "comment": check_text,
    "profile_name": check_name,
    "pattern": _check_pattern,
    "role_pattern": _check_role_pattern,
    "timestamp": _parse_timestamp,
    "expiry": _parse_expiry,
    "duration": check_duration,
}
