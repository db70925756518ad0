# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test statement texts and messages that exceed the timeout unless they are scanned in linear time."""

from __future__ import annotations

from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.findings import (
    add_line_numbers,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.usage.statement_text import (
    Reference,
    find_references,
)

from tests.support.fuzz.caller import limit_time

#: The timeout for an input, in seconds.
TIMEOUT = 20


def test_statement_with_many_merge_commands() -> None:
    merges = [f"c{number} AS (MERGE INTO t USING u ON true WHEN MATCHED THEN DELETE)" for number in range(6000)]
    with limit_time(TIMEOUT):
        references = set(find_references(f"WITH {', '.join(merges)} SELECT 1"))
    assert references == {Reference("DELETE", None, "t"), Reference("SELECT", None, "u")}


def test_message_with_a_long_word() -> None:
    message = f"routine f({'a' * 200_000}) does not exist"
    with limit_time(TIMEOUT):
        annotated = add_line_numbers(f"grants[0]: {message}", {"grants[0]": 3})
    assert annotated == f"grants[0] (line 3): {message}"
