# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test what each database learns if the commit that it shares with another one fails."""

from __future__ import annotations

import time
from concurrent.futures import ThreadPoolExecutor
from unittest.mock import Mock

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.failure import Cause, Failure
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.server import Identity
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.state_changes import ReleasePassword
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.store.store import Store
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.store.writes import PendingWrite

pytest.importorskip("psycopg")

RECORDS = ("first", "second")


class FailingStore(Store):
    """Fails each transaction that has a certain record, and lists the records of every transaction."""

    def __init__(self, record: str, failure: Failure) -> None:
        super().__init__(Mock(), Identity("7000", "app", 5, 1), "postgres", None)
        self.failing_record = record
        self.failure = failure
        self.transactions: list[list[str]] = []

    def _prepare(self, write: PendingWrite, statements: list[str]) -> None:
        records = [record for record in RECORDS if record in str(statements)]
        self.transactions.append(records)
        if self.failing_record in records:
            raise self.failure

    def try_to_write(self, record: str) -> bool:
        try:
            self.prepare(PendingWrite([ReleasePassword("app", (record,))], 42, {}, {}, {}))
        except Failure:
            return False
        return True

    def write_both(self) -> dict[str, bool]:
        """Write the first record while another thread waits with the second, and return which calls succeed."""
        with ThreadPoolExecutor(1) as pool:
            with self._session.lock:
                waiting = pool.submit(self.try_to_write, "second")
                while not (self._session.preparing or waiting.done()):
                    time.sleep(0.001)
                is_written = self.try_to_write("first")
            return {"first": is_written, "second": waiting.result()}


@pytest.mark.parametrize("rejected", RECORDS)
def test_rejected_statement_fails_only_its_own_database(rejected: str) -> None:
    store = FailingStore(rejected, Failure("sql_error", "duplicate key", sqlstate="23505"))
    assert store.write_both() == {record: record != rejected for record in RECORDS}
    assert store.transactions == [["first", "second"], ["first"], ["second"]]


@pytest.mark.parametrize(
    "failure",
    [
        Failure("outcome_unknown", "there is no response to COMMIT"),
        Failure("connection_failed", "the session was terminated", cause=Cause.LOST, sqlstate="57P01"),
    ],
    ids=["no response", "terminated"],
)
def test_commit_with_an_unknown_outcome_is_not_repeated(failure: Failure) -> None:
    store = FailingStore("first", failure)
    assert store.write_both() == {"first": False, "second": False}
    assert store.transactions == [["first", "second"]]
