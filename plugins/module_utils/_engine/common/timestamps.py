# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Write points in time as text."""

from __future__ import annotations

import datetime
from typing import Union

#: A point in time in microseconds since 1970-01-01 00:00 UTC, or the word ``infinity``.
Instant = Union[int, str]
INFINITY = "infinity"

SECOND = 1_000_000
HOUR = 3600 * SECOND

#: 9999-12-31 23:59:59 UTC, the last second that ``instant`` can write as SQL.
LATEST = 253402300799 * SECOND


def format_timestamp(value: Instant) -> str:
    """Return a point in time as text that PostgreSQL reads alike under any DateStyle and TimeZone."""
    if isinstance(value, str):
        return value
    try:
        moment = datetime.datetime(1970, 1, 1) + datetime.timedelta(microseconds=value)
    except OverflowError:
        # It comes from the catalog and is only shown to people, never sent to the server.
        return "after the year 9999" if value > 0 else "before the year 1"
    return moment.isoformat(sep=" ") + "+00"


def is_representable(value: object) -> bool:
    """Return whether ``instant`` can write a value as SQL. The catalog can hold points in time that only the server
    can.
    """
    if isinstance(value, bool) or not isinstance(value, int):
        return True
    return -62135596800_000_000 <= value < 253402300800_000_000
