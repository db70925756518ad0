# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test how visits and their observers share the connections of a task."""

from __future__ import annotations

from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.db.capacity import Slots


def count_admitted(slots: Slots, *, needs_observer: bool) -> int:
    return sum(slots.begin_visit(0, needs_observer=needs_observer) for _visit in range(10))


def test_visits_leave_one_connection_for_an_observer() -> None:
    assert count_admitted(Slots(visits=8, total=6), needs_observer=False) == 5


def test_visits_that_wait_for_locks_leave_a_connection_for_each_observer() -> None:
    assert count_admitted(Slots(visits=8, total=6), needs_observer=True) == 3


def test_observers_count_against_further_visits() -> None:
    slots = Slots(visits=8, total=6)
    with slots.observing(lambda: False), slots.observing(lambda: False):
        assert count_admitted(slots, needs_observer=False) == 3
    assert count_admitted(slots, needs_observer=False) == 2
