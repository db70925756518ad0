# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test role names that PostgreSQL rejects."""

from __future__ import annotations

import pytest
from ansible_collections.pg_access.reconcile.tests.support.unit.world import World

BROKEN = {"roles": [{"name": "two\nlines"}]}


@pytest.mark.parametrize("name", ["two\nlines", "two\rlines"])
def test_new_role_name_with_a_line_break_is_rejected_in_19_and_later(name: str) -> None:
    raw = {"roles": [{"name": name}]}
    (problem,) = World(19).outcome(raw).problems
    assert (problem.code, problem.path) == ("not_supported", "roles[0]")
    assert repr(name) in problem.message
    assert not World(18).outcome(raw).problems


def test_an_existing_role_with_a_line_break_in_its_name_is_managed_on_any_version() -> None:
    world = World(19)
    world.role("two\nlines", login=True)
    assert not world.outcome(BROKEN).problems
