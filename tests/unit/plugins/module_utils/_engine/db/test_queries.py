# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test that all queries go through one function, which resolves names in pg_catalog in every database."""

from __future__ import annotations

import re
from pathlib import Path
from unittest.mock import Mock

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.db import queries

psycopg = pytest.importorskip("psycopg")

ENGINE = Path(queries.__file__).parents[1]


def test_only_fetch_sends_queries() -> None:
    """Every other statement is either transaction control or part of the plan."""
    harmless = re.compile(r'\.execute\("(COMMIT|(SAVEPOINT|RELEASE|ROLLBACK)( TO)?( \w+)?)"\)')
    found = [
        f"{path.relative_to(ENGINE)}: {line.strip()}"
        for path in sorted(ENGINE.rglob("*.py"))
        if path.name not in ("batch.py",)
        for line in path.read_text(encoding="utf-8").splitlines()
        if re.search(r"\.(execute\w*|copy|send_query\w*)\(", line) and not harmless.search(line)
    ]
    assert found == []


def test_a_query_outside_a_transaction_is_refused() -> None:
    idle = Mock()
    idle.info.transaction_status = psycopg.pq.TransactionStatus.IDLE
    with pytest.raises(RuntimeError):
        queries.fetch(idle, [("SELECT 1", ())])
