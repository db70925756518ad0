#!/usr/bin/env python
# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Inject the bugs in `mutants.yml` into the code, one at a time, and check that the tests catch each of them.

For each mutant, only the tests that it names run, up to the first failure. They run once without any mutant first. The
tests use this script's Python.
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
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import pytest
import tree
import yaml
from layout import ROOT

CATALOG = Path(__file__).with_suffix(".yml")

#: The file names in the catalog are relative to the first of these directories that has them.
SOURCE_DIRECTORIES = (Path("plugins/module_utils/_engine"), Path("plugins"))

SUITES = ("tests/unit", "tests/server")

#: The number of mutants that are tested concurrently, each in its own tree.
WORKERS = 2

NAMED_TESTS_TIMEOUT_SECONDS = 300
SUITE_TIMEOUT_SECONDS = 2400


class PytestError(Exception):
    """pytest could not run the tests, so the result says nothing about a mutant."""


@dataclass(frozen=True)
class Mutant:
    """An entry of the catalog.

    Attributes:
        path: The source file, relative to the checkout.
        title: The bug, as a user would experience it.
        definition: The function, class, constant or `Class.method` to change.
        original: Text that occurs exactly once in that definition.
        replacement: The text that causes the bug.
        tests: The IDs of the tests that should catch it.
    """

    path: Path
    title: str
    definition: str
    original: str
    replacement: str
    tests: tuple[str, ...]

    def mutate(self, root: Path) -> str:
        """Return the source file under `root` with the bug injected.

        Raises:
            ValueError: The entry no longer matches the code.
        """
        source = (root / self.path).read_text(encoding="utf-8")
        lines = source.splitlines(keepends=True)
        span = _find_definition(self.definition, source)
        code = "".join(lines[span])
        occurrences = code.count(self.original)
        if occurrences != 1:
            raise ValueError(f"{self.definition} contains this text {occurrences} times, not once: {self.original}")
        lines[span] = [code.replace(self.original, self.replacement)]
        return "".join(lines)


def _find_definition(qualified_name: str, source: str) -> slice:
    """Return the lines that define a function, class, constant or `Class.method`."""
    statements = ast.parse(source).body
    for name in qualified_name.split("."):
        matches = [statement for statement in statements if _defines(statement, name)]
        if len(matches) != 1:
            raise ValueError(f"{qualified_name} is defined {len(matches)} times, not once")
        definition = matches[0]
        statements = getattr(definition, "body", [])
    return slice(definition.lineno - 1, definition.end_lineno)


def _defines(statement: ast.stmt, name: str) -> bool:
    if isinstance(statement, (ast.FunctionDef, ast.ClassDef)):
        return statement.name == name
    if isinstance(statement, ast.AnnAssign):
        return ast.unparse(statement.target) == name
    if isinstance(statement, ast.Assign):
        return name in map(ast.unparse, statement.targets)
    return False


def _locate_source(file_name: str) -> Path:
    for directory in SOURCE_DIRECTORIES:
        if (ROOT / directory / file_name).is_file():
            return directory / file_name
    return SOURCE_DIRECTORIES[0] / file_name


def read_catalog() -> list[Mutant]:
    mutants = []
    for file_name, entries in yaml.safe_load(CATALOG.read_text(encoding="utf-8")).items():
        path = _locate_source(file_name)
        for entry in entries:
            tests = tuple(entry.get("tests", "").split())
            mutants.append(Mutant(path, entry["fault"], entry["in"], entry["replace"], entry["with"], tests))
    return mutants


@cache
def _read_test_file(path: str) -> str:
    return (ROOT / path).read_text(encoding="utf-8")


def find_stale_entries(mutants: Sequence[Mutant]) -> list[str]:
    """Return a message for each mutant that no longer applies, or that names a missing test."""
    problems = []
    for mutant in mutants:
        try:
            ast.parse(mutant.mutate(ROOT))
            for test in mutant.tests:
                path, _separator, function = test.partition("[")[0].partition("::")
                source = _read_test_file(path)
                if function and f"def {function}(" not in source:
                    raise ValueError(f'test "{test}" does not exist')
        except (OSError, SyntaxError, ValueError) as error:
            problems.append(f"{mutant.path}: {mutant.title}\n    {error}")
    return problems


class Sandbox:
    """A copy of the checkout in which one mutant at a time is tested.

    Args:
        name: The name of its tree.
        pg_version: The PostgreSQL version for server tests. By default, named tests run as in `make test-all`.
    """

    def __init__(self, name: str, pg_version: str | None) -> None:
        self._root = tree.refresh(name)
        self._pg_version = pg_version
        servers = runpy.run_path(str(ROOT / "tests" / "support" / "servers.py"))
        self._variables = {
            **os.environ,
            "PYTHONPATH": str(self._root.parents[2]),
            "PG_SERVERS_DIR": str(servers["choose_servers_directory"]()),
            # Loading the plugins takes longer than most tests.
            "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
        }
        # Without bytecode, every run would compile the collection and the tests again. PG is the default for --pg.
        for variable in ("PYTHONDONTWRITEBYTECODE", "PG"):
            self._variables.pop(variable, None)

    def find_killer(self, mutant: Mutant, *, search: bool) -> str | None:
        """Return the first test that fails with the mutant, or None if the mutant survives.

        With `search`, both suites run if the named tests miss it.
        """
        file = self._root / mutant.path
        original = file.read_text(encoding="utf-8")
        file.write_text(mutant.mutate(self._root), encoding="utf-8")
        try:
            if failures := self.run_tests(mutant.tests, NAMED_TESTS_TIMEOUT_SECONDS, "--exitfirst"):
                return failures[0]
            if search:
                failures = self.run_tests(SUITES, SUITE_TIMEOUT_SECONDS, "--exitfirst")
        finally:
            file.write_text(original, encoding="utf-8")

        if not failures:
            return None
        # Only the named tests are known to pass without a mutant.
        if self.run_tests(failures[:1], NAMED_TESTS_TIMEOUT_SECONDS):
            raise PytestError(f"{failures[0]} also fails without the mutant")
        return failures[0]

    def run_tests(self, tests: Sequence[str], timeout: int, *options: str) -> list[str]:
        """Run tests, unit tests first, and return the IDs of the failures in the first suite that has any."""
        for suite in SUITES:
            selected = [test for test in tests if test.startswith(suite)]
            if selected and (failures := self._run_suite(suite, [*options, *selected], timeout)):
                return failures
        return []

    def _run_suite(self, suite: str, arguments: list[str], timeout: int) -> list[str]:
        # Each attempt is a set of pytest options. If no test supports the requested version, the next one is used.
        attempts: list[list[str]] = [[]]
        if suite == "tests/server":
            # A bug may show on only some versions, but the whole suite takes too long on all of them.
            attempts = [[] if suite in arguments else ["--tier", "all"]]
            if self._pg_version:
                attempts.insert(0, ["--pg", self._pg_version])

        for selection in attempts:
            try:
                process = self._run_pytest(selection + arguments, timeout)
            except subprocess.TimeoutExpired:
                raise PytestError(f"pytest timed out after {timeout} seconds") from None
            if process.returncode == pytest.ExitCode.OK:
                return []
            if process.returncode == pytest.ExitCode.TESTS_FAILED:
                last_failed = self._root / ".build" / "cache" / "pytest" / "v" / "cache" / "lastfailed"
                return list(json.loads(last_failed.read_text(encoding="utf-8")))
            if process.returncode != pytest.ExitCode.NO_TESTS_COLLECTED:
                break
        raise PytestError(f"pytest exited with status {process.returncode}\n{process.stdout[-2000:]}")

    def _run_pytest(self, arguments: list[str], timeout: int) -> subprocess.CompletedProcess[str]:
        command = [sys.executable, "-m", "pytest", "-q", "--tb=line", "--cache-clear", *arguments]
        # A file instead of a pipe, which an orphaned child process could hold open.
        log = self._root.parents[2] / "pytest.log"
        with log.open("w") as output:
            process = subprocess.Popen(command, cwd=self._root, env=self._variables, stdout=output, stderr=output)
        try:
            process.wait(timeout)
        finally:
            # SIGTERM rather than SIGKILL, so that pytest stops its servers.
            process.terminate()
            process.wait()
        return subprocess.CompletedProcess(command, process.returncode, log.read_text(errors="replace"))


class MutationRun:
    """Tests mutants concurrently, with one sandbox per worker."""

    def __init__(self, pg_version: str | None, *, search: bool) -> None:
        self._search = search
        self._broken_tests: list[str] = []
        self._idle: queue.SimpleQueue[Sandbox] = queue.SimpleQueue()
        for number in range(WORKERS):
            self._idle.put(Sandbox(f"mutants-{number}", pg_version))

    def run_baseline(self, tests: Sequence[str]) -> None:
        """Run tests of one suite without a mutant, and remember those that fail."""
        sandbox = self._idle.get()
        try:
            self._broken_tests += sandbox.run_tests(tests, SUITE_TIMEOUT_SECONDS)
        finally:
            self._idle.put(sandbox)

    def test(self, mutant: Mutant) -> bool:
        """Test a mutant, print the result, and return whether it was killed."""
        sandbox = self._idle.get()
        started = time.monotonic()
        try:
            killer = sandbox.find_killer(mutant, search=self._search)
        except PytestError as error:
            killer = None
            verdict = f"INCONCLUSIVE: {error}"
        else:
            verdict = self._describe_verdict(mutant, killer)
        finally:
            self._idle.put(sandbox)
        print(f"{time.monotonic() - started:4.0f} s  {mutant.title}\n        {verdict}", flush=True)
        return killer is not None and killer not in self._broken_tests

    def _describe_verdict(self, mutant: Mutant, killer: str | None) -> str:
        if killer in self._broken_tests:
            return f"INCONCLUSIVE: {killer} also fails without the mutant"
        if killer:
            return f"killed by {killer}"
        if not mutant.tests and not self._search:
            return "INCONCLUSIVE: the entry names no tests"
        return "SURVIVED"


def select_mutants(mutants: list[Mutant], patterns: list[str]) -> list[Mutant]:
    """Return the mutants whose path or title contains one of the patterns, ignoring case. No pattern selects all."""
    if not patterns:
        return mutants
    selected = []
    for mutant in mutants:
        description = f"{mutant.path} {mutant.title}".lower()
        if any(pattern.lower() in description for pattern in patterns):
            selected.append(mutant)
    return selected


def list_named_tests(mutants: list[Mutant], suite: str) -> list[str]:
    tests: set[str] = set()
    for mutant in mutants:
        tests.update(test for test in mutant.tests if test.startswith(suite))
    return sorted(tests)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description="Inject bugs and check that the tests catch them.")
    parser.add_argument("patterns", nargs="*", help="test only mutants with one of these in their path or title")
    parser.add_argument("--pg", help="run server tests on this PostgreSQL version if they support it")
    parser.add_argument("--search", action="store_true", help="run all tests if the named ones miss a mutant (slow)")
    parser.add_argument("--check", action="store_true", help="only check that the entries match the code and tests")
    return parser.parse_args()


def main() -> int:
    arguments = parse_arguments()
    mutants = select_mutants(read_catalog(), arguments.patterns)
    if not mutants:
        raise SystemExit("no mutant matches the patterns")
    if problems := find_stale_entries(mutants):
        raise SystemExit("\n".join([f"{CATALOG.name} has stale entries:", *problems]))
    if arguments.check:
        return 0

    run = MutationRun(arguments.pg, search=arguments.search)
    pool = ThreadPoolExecutor(WORKERS)
    print(f"Running the tests of {len(mutants)} mutants on the unchanged code", flush=True)
    try:
        list(pool.map(run.run_baseline, [list_named_tests(mutants, suite) for suite in SUITES]))
    except PytestError as error:
        raise SystemExit(str(error)) from error

    outcomes = list(pool.map(run.test, mutants))
    print()
    for mutant, killed in zip(mutants, outcomes):
        if not killed:
            print(f"not killed: {mutant.title} ({mutant.path}: {mutant.definition})")
    print(f"{sum(outcomes)} of {len(mutants)} mutants killed")
    return 0 if all(outcomes) else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        # Exit without joining the workers, which would go on to the next mutant.
        os._exit(130)
