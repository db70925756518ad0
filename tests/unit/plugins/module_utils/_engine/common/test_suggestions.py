# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that a name is suggested only for a difference in case or a single typo."""

from __future__ import annotations

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.suggestions import Suggester

KNOWN = ["store_customer", "Orders", "events_2024", "shard_a", "shard_b", "t"]


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("orders", "Orders"),
        ("order", "Orders"),
        ("store_custommer", "store_customer"),
        ("store_custoner", "store_customer"),
        ("store_cusotmer", "store_customer"),
        ("event_2024", "events_2024"),
        ("store_coupon", None),
        ("store_costumer", None),
        ("events_2025", None),
        ("orders2", None),
        ("shard_c", None),
        ("u", None),
    ],
)
def test_only_an_unambiguous_typo_gets_a_suggestion(name: str, expected: str | None) -> None:
    assert Suggester(KNOWN).nearest(name) == expected
