# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Select the cases of a tier, and seed Hypothesis from the test ID. tests/server/conftest.py selects the versions."""

from __future__ import annotations

import hashlib
import os
import sys
from collections import defaultdict
from typing import Any

import pytest


def derive_number(test_id: str) -> int:
    """Return a 64-bit number that depends only on the test ID."""
    digest = hashlib.sha256(test_id.encode()).digest()
    return int.from_bytes(digest[:8], "big")


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--tier",
        choices=("smoke", "rest", "all"),
        help="select the tests of make test, make test-rest or make test-all",
    )
    parser.addoption("--sample", action="store_true", help="limit the cases of each test as CI does, without a tier")


# Runs last, so that it never picks a case that the PostgreSQL version rules out.
@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """In CI, keep one case of each slow test, and of each server test without ``always``, on each of its versions."""
    if config.getoption("--tier") in (None, "all") and not config.getoption("--sample"):
        return

    cases_by_test: dict[tuple[str, int | None], list[pytest.Item]] = defaultdict(list)
    deselected = set()
    for item in items:
        slow = list(item.iter_markers("slow"))
        version = item.callspec.params.get("server") if hasattr(item, "callspec") else None
        if not all(mark.kwargs.get("ci", True) for mark in slow):
            deselected.add(item)
        elif slow or (version and not item.get_closest_marker("always")):
            cases_by_test[item.nodeid.partition("[")[0], version].append(item)

    for cases in cases_by_test.values():
        cases.sort(key=lambda case: derive_number(case.nodeid))
        deselected.update(cases[1:])
    config.hook.pytest_deselected(items=list(deselected))
    items[:] = [item for item in items if item not in deselected]


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_call(item: pytest.Item) -> None:
    """Seed Hypothesis with the test ID, except in long runs, which are meant to try new examples."""
    if "long" in (os.environ.get("PROPERTIES"), os.environ.get("FUZZ")):
        return
    # Hypothesis is not installed for the unit tests.
    hypothesis = sys.modules.get("hypothesis")
    test: Any = getattr(item, "obj", None)
    if hypothesis and hypothesis.is_hypothesis_test(test):
        hypothesis.seed(derive_number(item.nodeid))(test)
