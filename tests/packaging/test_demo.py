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

MAX_LINES = 300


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
    (warning,) = re.findall(r"^.*(?:warning\b|deprecat).*$", output, re.IGNORECASE | re.MULTILINE)
    assert "undeclared roles will lose access" in warning


def test_demo_is_short(output: str) -> None:
    assert len(output.splitlines()) <= MAX_LINES


def test_only_the_guard_stands_under_needs_attention(output: str) -> None:
    sections = re.findall(r"Needs attention:\n(.*?)\n\n", output, re.DOTALL)
    assert [len(section.splitlines()) for section in sections] == [1, 1]


def test_demo_shows_a_diff_and_the_facts(output: str) -> None:
    assert re.search(r"--check --diff$.*^  --- before", output, re.DOTALL | re.MULTILINE)
    assert 'sql: ALTER ROLE "dashboard" NOCREATEDB' in output
    assert 'suppressed_revokes: {"role": "pgloader_pg"' in output


def test_demo_ends_with_drift_and_its_correction(output: str) -> None:
    ending = output.partition("GRANT UPDATE ON inventory.products TO dashboard")[2]
    assert re.findall(r"failed=(\d)", ending) == ["1", "0", "0"]
    check = ending.partition("failed=1")[0]
    assert "1 statement" in check and "- UPDATE on inventory.products" in check
    assert 'sql: REVOKE UPDATE ON TABLE "inventory"."products" FROM "dashboard"' in ending


def test_backlog_reaches_zero(output: str) -> None:
    assert re.findall(r"pgloader_pg keeps (\d+) undeclared", output) == ["50", "50", "14"]
    assert "Exactly 14 privileges were revoked. The backlog is 0." in output


def test_report_outlives_the_demo(output: str) -> None:
    report = Path(output.splitlines()[-1].strip())
    assert "Access report for shop" in report.read_text(encoding="utf-8")
