# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Determine whose privileges PostgreSQL checks for code that other code calls."""

from __future__ import annotations

from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.usage.code_index import Context

VIEW_OWNER, DEFINER = 16400, 16401
CALLER = None


def list_checked_roles(outer: Context, inner: Context) -> set[int | None]:
    return {context.owner for context in outer.enter(inner)}


def test_code_under_a_view_can_need_the_privileges_of_the_caller() -> None:
    assert list_checked_roles(Context(owner=VIEW_OWNER), Context()) == {VIEW_OWNER, CALLER}


def test_code_under_a_security_definer_function_needs_only_those_of_its_owner() -> None:
    assert list_checked_roles(Context(owner=DEFINER, user=DEFINER), Context()) == {DEFINER}
