# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Parse and format durations such as ``30m``, ``2h`` and ``7d``."""

from __future__ import annotations

import re
from datetime import timedelta

MAX_DURATION = timedelta(days=365)

_UNITS = {"d": timedelta(days=1), "h": timedelta(hours=1), "m": timedelta(minutes=1)}

# Six digits cover MAX_DURATION in minutes, and cannot overflow a timedelta.
_DURATION = re.compile(r"([0-9]{1,6})([dhm])")


def parse_duration(text: str) -> timedelta:
    """Return the duration written as an integer followed by ``m``, ``h`` or ``d``. A day is 24 hours.

    Raises:
        ValueError: The syntax is wrong, or the duration is zero or exceeds ``MAX_DURATION``. The message is
            worded to follow the name of an option, and does not quote the input.
    """
    match = _DURATION.fullmatch(text)
    if match is None:
        raise ValueError("must be a duration with a unit, such as 30m, 2h or 7d")
    number, unit = match.groups()
    duration = int(number) * _UNITS[unit]
    if not duration or duration > MAX_DURATION:
        raise ValueError(f"must be between 1m and {format_duration(MAX_DURATION)}")
    return duration


def format_duration(duration: timedelta) -> str:
    """Return a duration in the largest unit that represents it exactly, after rounding down to minutes."""
    minutes = duration // _UNITS["m"]
    hours, extra_minutes = divmod(minutes, 60)
    if extra_minutes or not hours:
        return f"{minutes}m"
    days, extra_hours = divmod(hours, 24)
    if extra_hours:
        return f"{hours}h"
    return f"{days}d"
