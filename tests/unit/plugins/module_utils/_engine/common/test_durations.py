# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test the parsing and formatting of durations."""

from __future__ import annotations

from datetime import timedelta

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.durations import (
    format_duration,
    parse_duration,
)


@pytest.mark.parametrize(("text", "minutes"), [("1m", 1), ("90m", 90), ("2h", 120), ("36h", 2160), ("365d", 525_600)])
def test_round_trip(text: str, minutes: int) -> None:
    assert parse_duration(text) == timedelta(minutes=minutes)
    assert format_duration(timedelta(minutes=minutes)) == text


@pytest.mark.parametrize("text", ["", "2", "h", "2H", "2 h", "1.5h", "-1h", "1h30m", "2h\n", "9" * 30 + "d"])
def test_invalid_syntax_is_rejected(text: str) -> None:
    with pytest.raises(ValueError, match="must be a duration with a unit"):
        parse_duration(text)


@pytest.mark.parametrize("text", ["0m", "366d", "8761h"])
def test_out_of_range_duration_is_rejected(text: str) -> None:
    with pytest.raises(ValueError, match="must be between 1m and 365d"):
        parse_duration(text)
