# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Convert between ``datetime``, PostgreSQL's timestamps and their text form.

Every ``datetime`` in the engine is aware and in UTC. Queries return timestamps as microseconds since the epoch, which
depend on neither ``TimeZone`` nor ``DateStyle``.
"""

from __future__ import annotations

from datetime import datetime, timedelta, timezone
from typing import Union

EPOCH = datetime(1970, 1, 1, tzinfo=timezone.utc)

#: The latest expiry that a manifest can declare.
LATEST_EXPIRY = datetime(9999, 12, 31, 23, 59, 59, tzinfo=timezone.utc)

#: Any value of a ``timestamptz`` column: a ``datetime``, or one of the four strings below.
Timestamp = Union[datetime, str]

INFINITY = "infinity"
MINUS_INFINITY = "-infinity"

#: Placeholders for finite catalog values that ``datetime`` cannot hold. They can be displayed, but not used in SQL.
AFTER_RANGE = "after the year 9999"
BEFORE_RANGE = "before the year 1"

_MICROSECOND = timedelta(microseconds=1)
_MIN_MICROSECONDS = (datetime.min.replace(tzinfo=timezone.utc) - EPOCH) // _MICROSECOND
_MAX_MICROSECONDS = (datetime.max.replace(tzinfo=timezone.utc) - EPOCH) // _MICROSECOND


def to_microseconds(value: datetime) -> int:
    """Return the number of microseconds since the epoch."""
    return (value - EPOCH) // _MICROSECOND


def from_microseconds(microseconds: int) -> datetime:
    """Return the time that many microseconds after the epoch, limited to the range of ``datetime``."""
    limited = min(max(microseconds, _MIN_MICROSECONDS), _MAX_MICROSECONDS)
    return EPOCH + timedelta(microseconds=limited)


def parse_catalog_timestamp(text: str) -> Timestamp:
    """Convert ``infinity``, ``-infinity`` or a number of microseconds since the epoch to a timestamp."""
    if text in (INFINITY, MINUS_INFINITY):
        return text
    microseconds = int(text)
    if microseconds > _MAX_MICROSECONDS:
        return AFTER_RANGE
    if microseconds < _MIN_MICROSECONDS:
        return BEFORE_RANGE
    return from_microseconds(microseconds)


def format_timestamp(value: Timestamp) -> str:
    """Return a timestamp as text that PostgreSQL reads the same way under any ``DateStyle`` and ``TimeZone``."""
    if isinstance(value, str):
        return value
    naive = value.astimezone(timezone.utc).replace(tzinfo=None)
    return naive.isoformat(sep=" ") + "+00"


def format_iso_timestamp(timestamp: Timestamp) -> str | None:
    """Return a timestamp in ISO 8601 format and UTC, or None if it is outside the years 1 to 9999."""
    if not isinstance(timestamp, datetime):
        return None
    return timestamp.replace(tzinfo=None).isoformat() + "Z"


def is_representable(value: object) -> bool:
    """Return whether a value can be written as SQL, which is false only for the two placeholders."""
    return value not in (AFTER_RANGE, BEFORE_RANGE)


def is_past(value: object, now: datetime) -> bool:
    """Return whether a value is a timestamp at or before ``now``."""
    if isinstance(value, datetime):
        return value <= now
    return value in (MINUS_INFINITY, BEFORE_RANGE)
