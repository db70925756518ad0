# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test which sessions a run may terminate."""

from __future__ import annotations

from dataclasses import replace

from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.changes import RemoveMember
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.roles import RoleRef
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.terminations import (
    find_terminable_blockers,
)


def test_a_blocker_is_terminated_only_for_its_own_temporary_access() -> None:
    ordinary = RemoveMember(RoleRef(1, "editors"), RoleRef(2, "alice"), None)
    temporary = replace(ordinary, temporary=True)
    assert list(find_terminable_blockers([temporary])) == [2]
    assert not find_terminable_blockers([ordinary])
    assert not find_terminable_blockers([temporary, replace(temporary, member=RoleRef(3, "bob"))])
