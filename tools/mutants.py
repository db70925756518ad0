#!/usr/bin/env python
# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Seed the faults of `mutants.yml` into the code, one at a time, and show which test finds each of them.

The tests run with the same Python as this script. Server tests need `python tests/support/servers.py prepare`, or
PG_SERVERS_DIR.
"""

from __future__ import annotations

import argparse
import ast
import json
import os
import queue
import runpy
import subprocess
import sys
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path
from typing import NamedTuple

import tree
import yaml
from layout import ROOT

FAULTS = Path(__file__).with_suffix(".yml")

#: The folders of the files in the list.
FOLDERS = (Path("plugins/module_utils/_engine"), Path("plugins"))

SUITES = ("tests/unit", "tests/server")

#: The number of faults to try at the same time, each in its own copy.
AT_ONCE = 2

#: Seconds after which tests count as failed: those that a fault names, and a whole suite.
NAMED, WHOLE = 300, 2400


class Fault(NamedTuple):
    """An entry of the list. ``function`` can also be a class or a constant. All ``tests`` are in one suite."""

    path: Path
    title: str
    function: str
    old: str
    new: str
    tests: tuple[str, ...]

    def seed_fault(self) -> str:
        """Return the content of the file with the fault. Raises ValueError if the entry no longer fits the code."""
        text = (ROOT / self.path).read_text(encoding="utf-8")
        lines = text.splitlines(keepends=True)
        first, last = _find_lines(self.function, text)
        code = "".join(lines[first:last])
        if code.count(self.old) != 1:
            raise ValueError(f"{self.function} has this {code.count(self.old)} times, not once: {self.old}")
        return "".join([*lines[:first], code.replace(self.old, self.new), *lines[last:]])


def _find_lines(name: str, text: str) -> tuple[int, int]:
    """Return the lines of a function, class or constant as a slice. Methods are named ``Class.method``."""
    body, lines = ast.parse(text).body, (0, 0)
    for part in name.split("."):
        nodes = [node for node in body if part in _list_names(node)]
        if len(nodes) != 1:
            raise ValueError(f"{name} is defined {len(nodes)} times, not once")
        body, lines = getattr(nodes[0], "body", []), (nodes[0].lineno - 1, nodes[0].end_lineno or 0)
    return lines


def _list_names(node: ast.stmt) -> list[str]:
    """Return the names that a statement defines."""
    if isinstance(node, (ast.FunctionDef, ast.ClassDef)):
        return [node.name]
    targets = node.targets if isinstance(node, ast.Assign) else [getattr(node, "target", None)]
    return [target.id for target in targets if isinstance(target, ast.Name)]


def read_faults(chosen: str) -> list[Fault]:
    """Return the faults with this text in their title or file. Raises SystemExit if an entry does not fit the code."""
    faults: list[Fault] = []
    wrong: list[str] = []
    for file, entries in yaml.safe_load(FAULTS.read_text(encoding="utf-8")).items():
        path = next((folder / file for folder in FOLDERS if (ROOT / folder / file).is_file()), FOLDERS[0] / file)
        for entry in entries:
            tests = tuple(entry.get("tests", "").split())
            fault = Fault(path, entry["fault"], entry["in"], entry["replace"], entry["with"], tests)
            try:
                ast.parse(fault.seed_fault())
            except (OSError, SyntaxError, ValueError) as error:
                wrong.append(f"{file}: {fault.title}\n    {error}")
            if chosen.lower() in f"{file} {fault.title}".lower():
                faults.append(fault)
    if wrong:
        raise SystemExit("\n".join([f"These entries of {FAULTS.name} no longer fit the code:", *wrong]))
    return faults


class Copy:
    """A copy of the checkout in which faults are seeded."""

    def __init__(self, number: int) -> None:
        self._folder = tree.refresh(f"mutants-{number}")
        servers = runpy.run_path(str(ROOT / "tests" / "support" / "servers.py"))["choose_servers_directory"]()
        self._environment = {
            **os.environ,
            "PYTHONPATH": str(self._folder.parents[2]),
            "PG_SERVERS_DIR": str(servers),
            # Plugins take longer to load than most tests to run.
            "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
        }

    def check(self, faults: Sequence[Fault]) -> None:
        """Raise SystemExit if a test that these faults name fails without any fault."""
        named = dict.fromkeys(test for fault in faults for test in fault.tests)
        for folder in SUITES:
            test = self._find_failure([test for test in named if test.startswith(folder)], WHOLE)
            if test:
                raise SystemExit(f"Fails without any fault: {test}")

    def judge(self, fault: Fault, whole: bool) -> str:
        """Return the test that finds the fault, or an empty string."""
        file = self._folder / fault.path
        sound = file.read_text(encoding="utf-8")
        file.write_text(fault.seed_fault(), encoding="utf-8")
        try:
            test = "" if whole else self._find_failure(fault.tests, NAMED)
            if test:
                return test
            test = next(filter(None, (self._find_failure([folder], WHOLE) for folder in SUITES)), "")
        finally:
            file.write_text(sound, encoding="utf-8")
        if test.startswith("tests/") and self._find_failure([test], NAMED):
            print(f"Finds nothing, because it fails without any fault: {test}", flush=True)
            return ""
        return test

    def _find_failure(self, tests: Sequence[str], seconds: int) -> str:
        """Return the first of these tests that fails, or an empty string. All are in one suite."""
        if not tests:
            return ""
        # The same options as in `make test`, because that has to find the faults.
        words = ["--share", "--slow"] if tests[0].startswith("tests/server") else []
        command = [sys.executable, "-m", "pytest", "-q", "-x", "--cache-clear", *words, *tests]
        process = subprocess.Popen(
            command, cwd=self._folder, env=self._environment, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
        )
        try:
            process.wait(seconds)
        except subprocess.TimeoutExpired:
            # SIGTERM, so that pytest stops its servers.
            process.terminate()
            process.wait()
            return f"hangs for {seconds} seconds"
        failed = self._folder / ".build" / "cache" / "pytest" / "v" / "cache" / "lastfailed"
        return next(iter(json.loads(failed.read_text(encoding="utf-8"))), "") if failed.is_file() else ""


def main() -> int:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("chosen", nargs="?", default="", help="only faults with this in their title or file name")
    parser.add_argument("--whole", action="store_true", help="run all tests for each fault, not those that it names")
    parser.add_argument("--check", action="store_true", help="only see whether the entries fit the code")
    options = parser.parse_args()
    faults = read_faults(options.chosen)
    if options.check:
        return 0
    copies: queue.SimpleQueue[Copy] = queue.SimpleQueue()
    for number in range(AT_ONCE):
        copies.put(Copy(number))
    if not options.whole:
        copy = copies.get()
        copy.check(faults)
        copies.put(copy)

    def judge(fault: Fault) -> tuple[Fault, str, float]:
        copy, began = copies.get(), time.monotonic()
        try:
            return fault, copy.judge(fault, options.whole), time.monotonic() - began
        finally:
            copies.put(copy)

    missed: list[Fault] = []
    pool = ThreadPoolExecutor(AT_ONCE)
    for done in as_completed([pool.submit(judge, fault) for fault in faults]):
        fault, test, seconds = done.result()
        print(f"{seconds:4.0f} s  {fault.title}\n        {test or 'NO TEST FINDS THIS'}", flush=True)
        if not test:
            missed.append(fault)
    print(f"\n{len(faults) - len(missed)} of {len(faults)} faults found")
    for fault in missed:
        print(f"no test finds: {fault.title} ({fault.path}: {fault.function})")
    return 1 if missed else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        # Do not wait for the threads, which would continue with the next fault.
        os._exit(130)
