# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run the demo from the checkout, as `make demo` does, and check what a new user sees."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.paths import CHECKOUT

MAX_LINES = 125


@pytest.fixture(scope="module")
def output() -> str:
    """Return the demo's standard output and standard error. The demo fails if one of its own verifications does."""
    process = subprocess.run(
        [CHECKOUT / "demo" / "run"],
        env={**os.environ, "DEMO_PYTHON": sys.executable},
        check=False,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        encoding="utf-8",
    )
    assert process.returncode == 0, process.stdout
    return process.stdout


def test_demo_warns_only_about_its_guard(output: str) -> None:
    (warning,) = re.findall(r"^.*(?:warning|deprecat).*$", output, re.IGNORECASE | re.MULTILINE)
    assert "undeclared roles will lose access" in warning


def test_demo_is_short(output: str) -> None:
    assert len(output.splitlines()) <= MAX_LINES


def test_demo_shows_the_plan_the_apply_and_an_empty_run(output: str) -> None:
    headers = re.findall(r"Plan for|Applied to|no changes", output)
    assert headers == ["Plan for", "Applied to", "no changes", "no changes", "Plan for", "Applied to"]


def test_backlog_reaches_zero(output: str) -> None:
    assert re.findall(r"pgloader_pg keeps (\d+) undeclared", output) == ["50", "50", "50", "14"]
    assert "Exactly 14 privileges were revoked. The backlog is 0." in output


def test_report_outlives_the_demo(output: str) -> None:
    report = Path(output.splitlines()[-1].strip())
    assert "Access report for shop" in report.read_text(encoding="utf-8")
