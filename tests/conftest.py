# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Load the plugins that every suite uses, and apply the rule for skipped tests."""

from __future__ import annotations

from collections.abc import Generator
from typing import TypeVar

import pytest
import skips

# Enable pytest's assertion rewriting in the helpers too.
pytest.register_assert_rewrite("tests.support")

pytest_plugins = ["tests.support.selection"]

Report = TypeVar("Report", pytest.TestReport, pytest.CollectReport)


def _fail_forbidden_skip(report: Report) -> Report:
    if report.skipped and isinstance(report.longrepr, tuple):
        _path, _line, reason = report.longrepr
        if failure := skips.explain_forbidden_skip(reason.removeprefix("Skipped: ")):
            report.outcome = "failed"
            report.longrepr = failure
    return report


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport() -> Generator[None, pytest.TestReport, pytest.TestReport]:
    return _fail_forbidden_skip((yield))


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report() -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
    return _fail_forbidden_skip((yield))
