# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Which steps the suggested SQL leaves to a later run, and what it asks for instead."""

from __future__ import annotations

from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.remedies import (
    Outstanding,
    Stage,
    Step,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.output import suggested_sql


def test_removal_waits_for_the_additions_of_another_role() -> None:
    steps = [Step(Stage.ADDITIONS, ("GRANT a TO b",), '"ann"'), Step(Stage.REMOVALS, ("REVOKE c FROM b",), '"bob"')]
    script = suggested_sql.format_suggested_sql(steps, [], suggested_sql.Cluster(), lambda _text: False)
    assert "GRANT a TO b" in script and "REVOKE" not in script


def test_instruction_is_printed_once_and_without_a_request_to_apply() -> None:
    steps = [Step(Stage.REMOVALS, ("REVOKE c FROM b",), '"bob"')]
    outstanding = [Outstanding(), *[Outstanding(instructions=("Fix the errors.",))] * 2]
    script = suggested_sql.format_suggested_sql(steps, outstanding, suggested_sql.Cluster(), lambda _text: False)
    assert script.splitlines()[1:] == ["-- Fix the errors."]
