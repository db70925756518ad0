# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The usage of a privilege or a login: a status, a reason and timestamps."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from datetime import datetime
from typing import Any, NamedTuple

from ..common.timestamps import format_timestamp

USED = "used"
NOT_SEEN = "not_seen"
UNKNOWN = "unknown"

#: Unused privileges come first, because they are the easiest to revoke.
STATUS_ORDER = (NOT_SEEN, UNKNOWN, USED)

#: The status and the usual detail for each reason. The guide on unused privileges lists the reasons too.
REASONS: Mapping[str, tuple[str, str]] = {
    "statement": (USED, "a recorded statement required it"),
    "grantor": (USED, "the role has granted it to other roles"),
    "activity": (USED, "the role has run statements or has a session"),
    "no_activity": (NOT_SEEN, "evidence, not proof: PostgreSQL does not record every use"),
    "unavailable": (UNKNOWN, "usage statistics were not read"),
    "untracked_privilege": (UNKNOWN, "PostgreSQL does not track its use"),
    "future_objects": (UNKNOWN, "it applies to future objects"),
    "new_role": (UNKNOWN, "the role did not exist before this run"),
    "standby": (UNKNOWN, "it may be used on a standby"),
    "subscription": (UNKNOWN, "a subscription may use it"),
    "hidden_statements": (UNKNOWN, "the admin login cannot read all statements"),
    "tracking_disabled": (UNKNOWN, "a role turns off pg_stat_statements.track or a related setting"),
    "nested_statements": (UNKNOWN, "dynamic SQL may use it, and pg_stat_statements.track is not all"),
    "parallel_function": (UNKNOWN, "dynamic SQL in a parallel worker may use it"),
    "uncommitted_transactions": (UNKNOWN, "the role ends transactions without COMMIT, which can hide their queries"),
    "failed_statements": (UNKNOWN, "table statistics show writes that may include failed statements of the role"),
    "former_member": (UNKNOWN, "a dropped role or a former member may have used it"),
    "set_role": (UNKNOWN, "its statements may have been recorded for another role"),
    "evicted": (UNKNOWN, "statements were evicted because pg_stat_statements.max is too low"),
    "possible_use": (UNKNOWN, "a statement mentions it or an object that uses it"),
    "column_privilege": (UNKNOWN, "a statement used the table, but not necessarily these columns"),
    "introspection": (UNKNOWN, "the role queries catalog views or functions whose results depend on it"),
    "renamed_table": (UNKNOWN, "a statement names a table that no longer exists, and may have been renamed"),
    "merged_statements": (UNKNOWN, "pg_stat_statements may have merged a statement that uses it with another one"),
    "unexplained_activity": (UNKNOWN, "table statistics show activity that no recorded statement explains"),
}

#: The change that would yield more evidence, by reason.
_ADVICE = {
    "nested_statements": "set pg_stat_statements.track = all",
    "renamed_table": "set pg_stat_statements.track = all",
    "evicted": "raise pg_stat_statements.max, and take usage snapshots",
    "hidden_statements": "grant pg_read_all_stats to the admin login",
    "standby": "set the standbys option",
}

_MINUTE_LENGTH = len("2026-12-24 10:42")


class Period(NamedTuple):
    """A period in which all statements were observed."""

    since: datetime
    until: datetime


class Usage(NamedTuple):
    """Whether a privilege or a login is used.

    Attributes:
        reason: A key of ``REASONS``, which determines the status.
        detail: A description of the reason, if it differs from the usual one.
        last_seen: For USED, when a use was last noticed. This is known only if there are snapshots.
        since: For NOT_SEEN, the start of the latest fully observed period.
        until: The end of that period, or None if it continues.
        earlier_periods: For NOT_SEEN, the fully observed periods before that one, oldest first.
    """

    reason: str
    detail: str | None = None
    last_seen: datetime | None = None
    since: datetime | None = None
    until: datetime | None = None
    earlier_periods: tuple[Period, ...] = ()

    @property
    def status(self) -> str:
        """USED, NOT_SEEN or UNKNOWN."""
        return REASONS[self.reason][0]

    def to_data(self) -> dict[str, Any]:
        """Return the value of ``usage`` in results, review files and report data."""
        periods = []
        for period in self.earlier_periods:
            periods.append({"since": _format_time(period.since), "until": _format_time(period.until)})
        return {
            "status": self.status,
            "reason": self.reason,
            "detail": self.detail or REASONS[self.reason][1],
            "last_seen": _format_time(self.last_seen),
            "since": _format_time(self.since),
            "until": _format_time(self.until),
            "earlier_periods": periods,
        }


#: The usage of a column privilege if the same privilege was used on the table.
COLUMN_USAGE = Usage("column_privilege")


def format_usage(usage: Mapping[str, Any] | None) -> str:
    """Return a value from ``Usage.to_data`` as a human-readable phrase, or an empty string for None."""
    if usage is None:
        return ""
    if usage["status"] == UNKNOWN:
        return f"unknown: {usage['detail']}"
    if usage["status"] == NOT_SEEN:
        return f"not seen {format_period(usage)} (evidence, not proof)"
    if usage["last_seen"]:
        return f"used, last seen {_format_minute(usage['last_seen'])}"
    return f"used: {usage['detail']}"


def list_advice(usages: Iterable[Mapping[str, Any] | None]) -> list[str]:
    """Return a line for each setting that limits the evidence in some values from ``Usage.to_data``."""
    lines = set()
    for usage in filter(None, usages):
        reason = "evicted" if usage["until"] else usage["reason"]
        if reason == "tracking_disabled":
            lines.add(f"usage evidence is limited: {usage['detail']}; change that setting")
        elif reason in _ADVICE:
            lines.add(f"usage evidence is limited: {_ADVICE[reason]}")
    return sorted(lines)


def format_period(usage: Mapping[str, Any]) -> str:
    """Return the periods that a NOT_SEEN value covers, as in ``since 2026-10-03 02:00 UTC``."""
    text = f"since {_format_minute(usage['since'])}"
    if usage["until"]:
        text = f"from {_format_minute(usage['since'])} to {_format_minute(usage['until'])}"
    earlier = usage["earlier_periods"]
    if len(earlier) == 1:
        text += f", nor from {_format_minute(earlier[0]['since'])} to {_format_minute(earlier[0]['until'])}"
    elif earlier:
        text += f", nor in {len(earlier)} earlier periods starting {_format_minute(earlier[0]['since'])}"
    return text


def _format_time(time: datetime | None) -> str | None:
    if time is None:
        return None
    return format_timestamp(time.replace(microsecond=0))


def _format_minute(timestamp: str) -> str:
    return f"{timestamp[:_MINUTE_LENGTH]} UTC"
