# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run the benchmark at its smallest size, without asserting anything about speed."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from benchmarks import measure, paths


def test_quick_run(tmp_path: Path) -> None:
    process = subprocess.run(
        [sys.executable, "-m", "benchmarks.bench", "--quick", "--to", str(tmp_path)],
        cwd=paths.ROOT,
        env={**os.environ, "PYTHONPATH": "tools"},
        check=False,
        capture_output=True,
        text=True,
        timeout=900,
    )
    assert process.returncode == 0, process.stdout + process.stderr
    results = json.loads((tmp_path / "benchmarks.json").read_text())
    works = results["seconds"]["18"]["10x10"]
    assert set(works) == {"idle", "plan", "apply", "drift plan", "drift apply"}
    assert {"collection", "collection as sent", "collection 5 ms", "collection 20 ms", "psql", "python"} == set(
        works["idle"]
    )
    # The delay works: the run has more round trips than this.
    wire = results["wire"]
    assert wire["plan 18/10x10"]["round_trips"] >= 5
    assert wire["plan 18/10x10"]["result"]["counts_exact"]
    assert wire["idle 18/10x10"]["inspection"] <= 12 and wire["idle 18/10x10"]["planned"] == 0
    assert wire["apply 18/10x10"]["planned"] == wire["plan 18/10x10"]["planned"] > 100
    text = "".join(path.read_text() for path in tmp_path.glob("benchmarks.*"))
    # The file is published, so it describes only the machine's capacity.
    assert str(paths.ROOT) not in text and str(Path.home()) + "/" not in text


def run_python(code: str, **options: float) -> measure.Run:
    return measure.run([sys.executable, "-c", code], {}, Path("/"), **options)


def test_time_and_memory_are_measured() -> None:
    small, large = run_python("pass"), run_python("x = b'x' * 100_000_000; import time; time.sleep(0.3)")
    assert 90_000_000 < large.memory - small.memory < 120_000_000
    assert large.seconds > 0.3 > large.processor
    # The peak is that of the program, not of this process.
    ballast = b"x" * 200_000_000
    assert run_python("pass").memory < 100_000_000 < len(ballast)


def test_slow_program_is_stopped() -> None:
    run = run_python("import time; time.sleep(60)", limit=0.5)
    assert run.late and run.seconds < 30


def test_failing_program_raises() -> None:
    with pytest.raises(measure.Failed, match="no such thing"):
        run_python("raise SystemExit('no such thing')")


def test_environment_of_the_shell_is_ignored(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PGHOST", "elsewhere")
    monkeypatch.setenv("ANSIBLE_PIPELINING", "1")
    assert (
        run_python("import os; print(os.environ.get('PGHOST'), os.environ.get('ANSIBLE_PIPELINING'))").output
        == "None None\n"
    )
