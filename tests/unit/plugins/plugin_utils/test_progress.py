# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that progress reports stay out of a task's way."""

from __future__ import annotations

import os
import queue
import re
import threading
from contextlib import closing

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.secrets import MASK
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.tasks.protocol import Request
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.tasks.task import Task
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._progress import ProgressPrinter, send_status


def test_short_task_prints_nothing() -> None:
    lines: list[str] = []
    with closing(ProgressPrinter(lines.append, interval=3600)) as printer:
        printer.start()
        send_status(printer.pipe, "shop: planning")
    assert lines == []


def test_latest_status_is_repeated_while_the_worker_is_silent() -> None:
    lines: queue.Queue[str] = queue.Queue()
    with closing(ProgressPrinter(lines.put, interval=0.001)) as printer:
        send_status(printer.pipe, "shop: reading the catalogs")
        send_status(printer.pipe, "shop: planning")
        printer.start()
        for _line in range(3):
            assert re.fullmatch(r"shop: planning \(\d+ s elapsed\)", lines.get(timeout=60))


def test_full_pipe_does_not_block_the_worker() -> None:
    with closing(ProgressPrinter(print)) as printer:
        assert not os.get_blocking(printer.pipe)
        for _line in range(5000):
            send_status(printer.pipe, "x" * 500)


def test_closed_pipe_does_not_fail_the_worker() -> None:
    reader, writer = os.pipe()
    os.close(reader)
    send_status(writer, "shop: planning")
    os.close(writer)


def test_closed_output_raises_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    errors: list[object] = []
    monkeypatch.setattr(threading, "excepthook", errors.append)
    attempted = threading.Event()

    def fail(_line: str) -> None:
        attempted.set()
        raise BrokenPipeError

    with closing(ProgressPrinter(fail, interval=0.001)) as printer:
        printer.start()
        assert attempted.wait(60)
    assert errors == []


def test_database_name_shows_neither_secrets_nor_control_characters() -> None:
    journal = Task(Request({}, secrets=("hush-hush",))).journal
    journal.enter_database("hush-hush\n\x1b", "plan")
    line = journal.activity.describe()
    assert line.startswith(MASK)
    assert line.isprintable()


def test_count_does_not_carry_over_to_the_next_database() -> None:
    journal = Task(Request({})).journal
    journal.enter_database("shop", "apply")
    journal.activity.expect_statements(4000)
    journal.activity.count_statement()
    assert journal.activity.describe() == "shop: applying the plan, 1 of 4,000 statements done"
    journal.enter_database("billing", "inspect")
    assert journal.activity.describe() == "billing: reading the catalogs"
