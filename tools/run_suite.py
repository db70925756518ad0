#!/usr/bin/env python
# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run nox sessions in parallel, print their progress, and summarize the results.

Arguments go to nox. JOBS sets the number of concurrent sessions, by default one per CPU. Each session writes to
`.build/logs/<session>.log`. The last line of output is "N passed, N failed, N skipped".
"""

from __future__ import annotations

import argparse
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import threading
import time
from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

from layout import LOGS, RESULTS, VENVS
from run_nox import install_nox

PROGRESS_INTERVAL_SECONDS = 20

#: The number of lines that the summary quotes from a failed session's log, and from a failed test's error.
LOG_EXCERPT_LINES = 30
ERROR_EXCERPT_LINES = 6


@dataclass
class Failure:
    """A failed test, or a failed session without one.

    Attributes:
        excerpt: The relevant lines of output.
        rerun: The shell command that repeats it.
    """

    excerpt: list[str]
    rerun: str


@dataclass
class SessionResult:
    """The outcome of one nox session. A session that does not run pytest counts as a single test."""

    name: str
    seconds: float
    passed: int = 0
    failures: list[Failure] = field(default_factory=list)
    skip_reasons: list[str] = field(default_factory=list)


def read_lines(path: Path) -> list[str]:
    """Return the lines of a file, or none if it does not exist."""
    if not path.is_file():
        return []
    return path.read_text(encoding="utf-8", errors="replace").splitlines()


def describe_progress(log: Path) -> str:
    """Return the program that a session is running, with pytest's percentage if there is one."""
    progress = "starting"
    for line in read_lines(log):
        if command := re.match(r"nox > (\S+)", line):
            program = Path(command[1]).name
            progress = program
        elif percentage := re.search(r"\[ *(\d+%)\]$", line):
            progress = percentage[1]
    return f"{log.stem} ({progress})"


def print_progress(finished: threading.Event) -> None:
    """Print a line about the running sessions at regular intervals, until `finished` is set."""
    started = time.monotonic()
    while not finished.wait(PROGRESS_INTERVAL_SECONDS):
        running = []
        for marker in sorted(RESULTS.glob("*.running")):
            running.append(describe_progress(LOGS / f"{marker.stem}.log"))
        minutes, seconds = divmod(int(time.monotonic() - started), 60)
        print(f"[{minutes:2}:{seconds:02}] running: {', '.join(running) or 'setup'}", flush=True)


def check_tags(arguments: list[str]) -> None:
    """Exit if no session has one of the values of `--tags`. nox ignores such a value if another one matches."""
    parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    parser.add_argument("-t", "--tags", nargs="*", default=[])
    options, _others = parser.parse_known_args(arguments)
    if not options.tags:
        return

    listing = subprocess.run([*install_nox(), "--list", "--json"], check=True, stdout=subprocess.PIPE, text=True)
    known = set()
    for session in json.loads(listing.stdout):
        known.update(session["tags"])
    for tag in options.tags:
        if tag not in known:
            raise SystemExit(f'unknown part "{tag}"\nHint: The parts are {", ".join(sorted(known))}.')


def run_nox(arguments: list[str]) -> int:
    """Run nox with progress lines, and return its exit status."""
    command = install_nox() + arguments
    finished = threading.Event()
    threading.Thread(target=print_progress, args=[finished], daemon=True).start()
    # On a terminal, nox would draw its status board over the progress lines, so its output goes through a pipe.
    variables = {**os.environ, "LOG_TO_FILES": "1"}
    with subprocess.Popen(command, env=variables, stdout=subprocess.PIPE, text=True, errors="replace") as process:
        try:
            for line in process.stdout or ():
                print(line, end="", flush=True)
        finally:
            finished.set()
    return process.returncode


def count_tests(result: SessionResult, junit_report: Path) -> None:
    """Add the tests in a JUnit report to the result. The suite's name is the path of the pytest that ran it."""
    for suite in ElementTree.parse(junit_report).iter("testsuite"):  # noqa: S314
        for case in suite.iter("testcase"):
            problems = case.findall("failure") + case.findall("error")
            skip = case.find("skipped")
            if problems:
                result.failures.append(describe_failed_test(case, problems[0], pytest=suite.attrib["name"]))
            elif skip is not None:
                result.skip_reasons.append(skip.get("message", ""))
            else:
                result.passed += 1


def describe_failed_test(case: ElementTree.Element, problem: ElementTree.Element, pytest: str) -> Failure:
    lines = (problem.text or "").splitlines()
    error_lines = [line for line in lines if line.startswith("E ")] or lines
    module = case.get("classname")
    if module:
        test_id = f"{module.replace('.', '/')}.py::{case.attrib['name']}"
    else:
        # A collection error is named after its module.
        test_id = f"{case.attrib['name'].replace('.', '/')}.py"
    return Failure(error_lines[:ERROR_EXCERPT_LINES], shlex.join([pytest, test_id]))


def read_result(session: dict[str, Any]) -> SessionResult:
    """Combine a session's entry in nox's report with the files that the session wrote."""
    name = session["name"]
    result = SessionResult(name, session["duration"])
    result.skip_reasons += read_lines(RESULTS / f"{name}.skipped")
    junit_report = RESULTS / f"{name}.xml"
    if junit_report.is_file():
        count_tests(result, junit_report)

    only_installs = (VENVS / name).is_dir()
    if session["result"] == "success":
        if not (junit_report.is_file() or only_installs or result.skip_reasons):
            result.passed = 1
    elif not result.failures:
        excerpt = read_lines(LOGS / f"{name}.log")[-LOG_EXCERPT_LINES:]
        if session["reason"]:
            excerpt.append(session["reason"])
        rerun = f"python3 tools/run_nox.py -s {name}"
        if os.environ.get("TIER") == "all":
            rerun = f"TIER=all {rerun}"
        result.failures.append(Failure(excerpt, rerun))
    return result


def format_summary(results: list[SessionResult]) -> list[str]:
    """Return the failures, a table of the sessions, the reasons for skips, the commands to rerun, and the totals."""
    details = []
    table = []
    reruns = []
    skip_reasons: Counter[str] = Counter()
    for result in results:
        for failure in result.failures:
            details += [f"--- {result.name} failed: {failure.rerun}", *failure.excerpt, ""]
            reruns.append(f"rerun: {failure.rerun}")
        counts = f"{result.passed:5} passed {len(result.failures):3} failed {len(result.skip_reasons):3} skipped"
        table.append(f"{result.name:14} {counts} {result.seconds:5.0f} s")
        skip_reasons.update(result.skip_reasons)

    skips = [f"{count} skipped: {reason}" for reason, count in skip_reasons.items()]
    passed = sum(result.passed for result in results)
    totals = f"{passed} passed, {len(reruns)} failed, {sum(skip_reasons.values())} skipped"
    return [*details, *table, *skips, *reruns, totals]


def main() -> int:
    os.umask(0o022)
    check_tags(sys.argv[1:])
    shutil.rmtree(RESULTS, ignore_errors=True)
    RESULTS.mkdir(parents=True)
    # The logs of the other tiers stay.
    LOGS.mkdir(exist_ok=True)
    summary_log = LOGS / f"summary-{os.environ.get('TIER', 'smoke')}.log"
    summary_log.unlink(missing_ok=True)

    report = RESULTS / "nox.json"
    status = run_nox(["--parallel", os.environ.get("JOBS") or "auto", "--report", str(report), *sys.argv[1:]])
    if not report.is_file():
        return status

    sessions = json.loads(report.read_text(encoding="utf-8"))["sessions"]
    results = [read_result(session) for session in sessions]
    summary = "\n".join(format_summary(results))
    summary_log.write_text(summary + "\n", encoding="utf-8")
    print(f"\n{summary}")
    return status


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
