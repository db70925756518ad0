# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test signal handling in each phase of a run."""

from __future__ import annotations

import os
import signal
from collections.abc import Iterator

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.failure import Failure
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.db.signals import Interrupted, Signals

NUMBERS = (signal.SIGTERM, signal.SIGINT, signal.SIGHUP)


@pytest.fixture(autouse=True)
def as_before() -> Iterator[None]:
    before = {number: signal.getsignal(number) for number in NUMBERS}
    yield
    for number, handler in before.items():
        signal.signal(number, handler)


@pytest.fixture
def signals() -> Signals:
    for number in NUMBERS:
        signal.signal(number, signal.SIG_DFL)
    listening = Signals()
    listening.listen()
    return listening


@pytest.mark.parametrize("number", NUMBERS)
def test_a_signal_interrupts_the_run(signals: Signals, number: int) -> None:
    with pytest.raises(Interrupted) as caught:
        os.kill(os.getpid(), number)
        signal.pause()
    assert caught.value.failure.code == "connection_failed"
    assert signal.Signals(number).name in caught.value.failure.message
    # A second signal terminates the process.
    assert {signal.getsignal(each) for each in NUMBERS} == {signal.SIG_DFL}


def test_signal_is_deferred_during_commit(signals: Signals) -> None:
    signals.defer()
    os.kill(os.getpid(), signal.SIGTERM)
    lost = Failure("connection_failed", "The connection was lost")
    assert signals.find_cause(lost) is lost


def test_nothing_is_committed_after_a_swallowed_signal(signals: Signals) -> None:
    try:
        os.kill(os.getpid(), signal.SIGTERM)
        signal.pause()
    except Interrupted:
        pass  # as a library might
    with pytest.raises(Interrupted):
        signals.defer()


def test_exception_wrapped_by_a_library_is_reported_as_the_signal(signals: Signals) -> None:
    with pytest.raises(Interrupted):
        os.kill(os.getpid(), signal.SIGINT)
        signal.pause()
    assert "SIGINT" in signals.find_cause(Failure("connection_failed", "The connection was lost")).message
    other = Failure("partially_applied", "Some databases are done")
    assert signals.find_cause(other) is other


def test_ignored_signal_stays_ignored() -> None:
    signal.signal(signal.SIGHUP, signal.SIG_IGN)
    Signals().listen()
    assert signal.getsignal(signal.SIGHUP) is signal.SIG_IGN


def test_signal_after_completion_has_no_effect(signals: Signals) -> None:
    signals.ignore()
    for number in NUMBERS:
        os.kill(os.getpid(), number)
