# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test messages that exceed the timeout unless they are scanned in linear time."""

from __future__ import annotations

from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.findings import (
    add_line_numbers,
)

from tests.support.fuzz.caller import limit_time

#: The timeout for an input, in seconds.
TIMEOUT = 20


def test_message_with_a_long_word() -> None:
    message = f"routine f({'a' * 200_000}) does not exist"
    with limit_time(TIMEOUT):
        annotated = add_line_numbers(f"grants[0]: {message}", {"grants[0]": 3})
    assert annotated == f"grants[0] (line 3): {message}"
