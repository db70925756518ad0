#!/usr/bin/env python
# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run the checks of the collection in parallel. The summary shows each failure and how to run it again.

Each part creates what it needs under `.build/` and writes to `.build/logs/<part>.log`.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor, as_completed
from dataclasses import dataclass, field
from pathlib import Path
from typing import TextIO
from xml.etree import ElementTree

import companions
import environments
import pythons
import tree
import website
from environments import Core
from layout import BUILD, NAME, NAMESPACE, ROOT, hold_lock

sys.path.insert(0, str(ROOT / "tests" / "support"))

import servers

#: Seconds after which a part is stopped.
PART_SECONDS = 60 * 60

#: Lines of output, and of each failed test, in the summary.
TAIL = 30
LINES = 6


class Failed(Exception):
    """A command of a part failed. Its output is in the log."""


@dataclass
class Job:
    """A running part: its log, its counts, and how it runs commands."""

    name: str
    log: TextIO
    live: bool
    options: argparse.Namespace
    passed: int = 0
    skipped: int = 0
    #: The message of each failed test, and the command that runs it again.
    failures: list[str] = field(default_factory=list)
    skip_reasons: list[str] = field(default_factory=list)
    processor_seconds: float = 0
    #: The output of the last command.
    output: list[str] = field(default_factory=list)

    def run(
        self,
        *command: str | Path,
        cwd: Path = ROOT,
        env: Mapping[str, str] | None = None,
    ) -> None:
        words = [str(word) for word in command]
        self.say(f"$ {shlex.join(words)}")
        process = subprocess.Popen(
            words,
            cwd=cwd,
            env={**build_environment(), **(env or {})},
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            errors="replace",
            start_new_session=True,
        )
        self.output = []
        RUNNING.add(process)
        late = threading.Timer(PART_SECONDS, stop, [process])
        late.start()
        try:
            for line in process.stdout or ():
                self.output.append(line.rstrip("\n"))
                self.say(self.output[-1])
            _pid, status, usage = os.wait4(process.pid, 0)
            process.returncode = os.waitstatus_to_exitcode(status)
            self.processor_seconds += usage.ru_utime + usage.ru_stime
        finally:
            late.cancel()
            RUNNING.discard(process)
        if process.returncode != 0:
            raise Failed(f"{Path(words[0]).name} ended with {process.returncode}")

    def say(self, line: str) -> None:
        self.log.write(line + "\n")
        self.log.flush()
        if self.live:
            print(line, flush=True)

    def skip(self, reason: str) -> None:
        """Skip something that this machine cannot do. The summary shows the reason."""
        self.say(f"skipped: {reason}")
        self.skipped += 1
        self.skip_reasons.append(reason)

    def get_tools(self) -> Path:
        """Return the `bin` folder of the environment for contributors."""
        return environments.create_environment("dev", find_python(), group="dev", log=self.log)

    def run_pytest(self, *words: str | Path, tools: Path | None = None, env: Mapping[str, str] | None = None) -> None:
        program = (tools or self.get_tools()) / "pytest"
        report = BUILD / "results" / f"{self.name}.xml"
        report.parent.mkdir(exist_ok=True)
        report.unlink(missing_ok=True)
        try:
            self.run(program, "-q", f"--junitxml={report}", *words, env=env)
        finally:
            if report.is_file():
                self._count_tests(report, program)

    def _count_tests(self, report: Path, program: Path) -> None:
        for case in ElementTree.parse(report).getroot().iter("testcase"):
            problem = next((case.find(kind) for kind in ("failure", "error") if case.find(kind) is not None), None)
            if problem is not None:
                file = case.get("classname", "").replace(".", "/") + ".py"
                again = shlex.join((str(program.relative_to(ROOT)), f"{file}::{case.get('name')}"))
                output = [line for line in (problem.text or "").splitlines() if line.startswith("E ")][:LINES]
                self.failures.append("\n".join((*output, f"  again: {again}")))
            elif case.find("skipped") is not None:
                self.skipped += 1
            else:
                self.passed += 1


@dataclass(frozen=True)
class Part:
    name: str
    #: The approximate duration. The longest parts start first.
    seconds: int
    check: Callable[[Job], None]


@dataclass(frozen=True)
class Result:
    name: str
    seconds: float
    job: Job
    reason: str = ""


RUNNING: set[subprocess.Popen[str]] = set()


def stop(process: subprocess.Popen[str]) -> None:
    """Stop a command and all processes that it started."""
    try:
        os.killpg(process.pid, signal.SIGTERM)
        time.sleep(20)
        os.killpg(process.pid, signal.SIGKILL)
    except ProcessLookupError:
        pass


def build_environment() -> dict[str, str]:
    """Return the environment without variables that lead tools to another project, collection or server."""
    dropped = ("ANSIBLE_", "GIT_", "PG", "PYTEST_")
    kept = {name: value for name, value in os.environ.items() if not name.startswith(dropped)}
    for name in ("MAKEFLAGS", "MAKELEVEL", "PYTHONDONTWRITEBYTECODE", "PYTHONHOME", "PYTHONPATH", "VIRTUAL_ENV"):
        kept.pop(name, None)
    return {**kept, "LC_ALL": "C.UTF-8", "NO_COLOR": "1"}


def find_python() -> Path:
    python = pythons.find_newest(low=(3, 10))
    if python is None:
        raise Failed("no Python 3.10 or later that has venv and ensurepip was found")
    return python


def list_cores() -> list[tuple[Core, Path]]:
    """Return the releases of ansible-core for which this machine has a Python, oldest first."""
    pairs = (
        (core, pythons.find_newest(low=core.oldest_python, high=core.newest_python))
        for core in environments.list_cores()
    )
    return [(core, python) for core, python in pairs if python]


def get_core_tools(job: Job, core: Core, python: Path) -> Path:
    """Return the `bin` folder of an environment with a release of ansible-core."""
    # The contributors' environment has the newest release.
    if core is list_cores()[-1][0]:
        return job.get_tools()
    return environments.create_environment(f"core-{core.minor}", python, group="tests", core=core, log=job.log)


def run_ansible_test(job: Job, tools: Path, command: str, *words: str | Path) -> None:
    """Run ansible-test in a tree of its own, because it changes files."""
    variables = {
        "HOME": str(environments.create_home_for_ansible_test(job.name, tools / "python")),
        "PATH": pythons.build_path([tools]),
    }
    job.run(tools / "ansible-test", command, "--color", "no", *words, cwd=tree.refresh(job.name), env=variables)


def prepare_servers(job: Job, *versions: int) -> None:
    job.run(job.get_tools() / "python", "tests/support/servers.py", "prepare", *map(str, versions))


# ---- parts


#: Tests pass options with `**`, and import names from where the tested code imports them.
RELAXED = (
    *(f"--disable-error-code={code}" for code in ("arg-type", "call-overload", "unused-ignore")),
    "--implicit-reexport",
)


def lint(job: Job) -> None:
    """Run everything that reads the code. All steps run, to show all problems at once."""
    tools = job.get_tools()
    collection = tree.refresh(job.name)
    mypy = ("mypy", "--config-file", str(ROOT / "pyproject.toml"))
    package = f"ansible_collections.{NAMESPACE}.{NAME}"
    folders = ("support", "server", "fuzz", "bench", "awx", "browser", "runner", "packaging", "site")
    steps: list[tuple[tuple[str, ...], Path]] = [
        (("ruff", "check", "."), ROOT),
        (("ruff", "format", "--check", "."), ROOT),
        (("python", "tools/generate.py", "--check"), ROOT),
        (("python", "tools/mutants.py", "--check"), ROOT),
        (("antsibull-changelog", "lint"), collection),
        (("shellcheck", ".ci/run"), ROOT),
        # The modules import each other by their path in the tree.
        ((*mypy, "-p", f"{package}.plugins"), collection.parents[2]),
        ((*mypy, "tools"), ROOT),
        ((*mypy, *RELAXED, "-p", f"{package}.tests.unit"), collection.parents[2]),
        # Without Ansible's folders, mypy cannot find the collection.
        *(((*mypy, *RELAXED, "--ignore-missing-imports", f"tests/{folder}"), ROOT) for folder in folders),
        (("ansible-lint", "--offline", "--strict", "--nocolor"), collection),
    ]
    variables = {
        "HOME": str(environments.create_home(job.name, tools / "python")),
        "PATH": pythons.build_path([tools]),
        "ANSIBLE_COLLECTIONS_PATH": str(collection.parents[2]),
    }
    failed = []
    for (program, *words), folder in steps:
        try:
            job.run(tools / program, *words, cwd=folder, env=variables)
        except Failed as failure:
            failed.append(str(failure))
            job.failures.append("\n".join((*job.output[-TAIL:], "  again: make lint")))
    if failed:
        raise Failed("; ".join(failed))


#: Only in `make test-all`: other tools check the same in less time, or they repeat the check for each Python.
SLOW_SANITY = ("changelog", "compile", "import", "pep8", "pylint")


def check_sanity(job: Job) -> None:
    """Run Ansible's own checks. The oldest supported Python imports the modules."""
    skipped = [word for name in SLOW_SANITY for word in ("--skip-test", name)]
    run_ansible_test(job, job.get_tools(), "sanity", "--venv", *skipped)
    if (3, 9) in pythons.find_all():
        run_ansible_test(job, job.get_tools(), "sanity", "--venv", "--test", "import", "--python", "3.9")
    else:
        job.skip("modules with Python 3.9, which is not installed")


def create_sanity_check(core: Core, python: Path) -> Callable[[Job], None]:
    return lambda job: run_ansible_test(job, get_core_tools(job, core, python), "sanity", "--venv")


def run_unit_tests(job: Job) -> None:
    # If this is the only part, it can use all processors.
    job.run_pytest("tests/unit", *(["-n", "auto"] if job.live else []))


#: Tests that depend on ansible-core: plugins on the controller, the ways to run the task, and hidden passwords.
EDGE = (
    "tests/unit/plugins/action",
    "tests/unit/plugins/plugin_utils",
    "tests/server/execution/test_controller_and_host.py",
    "tests/server/passwords/test_secrets.py::test_playbook_shows_and_keeps_no_password",
)


def create_edge_check(core: Core, python: Path) -> Callable[[Job], None]:
    def check(job: Job) -> None:
        prepare_servers(job, servers.SUPPORTED[-1])
        job.run_pytest(*EDGE, tools=get_core_tools(job, core, python))

    return check


def create_server_check(version: int, *words: str) -> Callable[[Job], None]:
    def check(job: Job) -> None:
        # Exports of one version are applied to another one.
        prepare_servers(job, *sorted({version, servers.SUPPORTED[0], servers.SUPPORTED[-1]}))
        job.run_pytest("tests/server", "--pg", str(version), *words)

    return check


#: The integration targets of `make test`. `make test-all` runs every target.
CI_TARGETS = ("pg_role_export", "pg_role_reconcile", "playbooks")


def run_playbooks(job: Job, *targets: str) -> None:
    """Run playbooks as users write them. Paths are in a file, because ansible-test does not pass variables."""
    prepare_servers(job, servers.SUPPORTED[-1])
    tools = job.get_tools()
    collection = tree.refresh(job.name)
    companions.link_collections(collection.parents[1], companions.fetch_collections(tools / "python", job.log))
    config = {"setup_postgresql_servers": str(servers.choose_servers_directory())}
    try:
        config["setup_playbooks_pass"] = str(companions.fetch_pass(job.log))
    except companions.Unavailable as error:
        job.skip(f"community.general.passwordstore: {error}")
    (collection / tree.INTEGRATION_CONFIG).write_text(json.dumps(config), encoding="utf-8")
    run_ansible_test(job, tools, "integration", "-v", *targets)


def create_folder_check(path: str, *versions: int) -> Callable[[Job], None]:
    """Return a part that runs the tests of a folder, with servers."""

    def check(job: Job) -> None:
        if versions:
            prepare_servers(job, *versions)
        job.run_pytest(path, *([] if job.options.all else ["--share"]))

    return check


def create_comparison(fetch: Callable[[TextIO], Path], script: str) -> Callable[[Job], None]:
    """Return a part that lets another tool apply its files. The collection then has nothing to do."""

    def check(job: Job) -> None:
        prepare_servers(job, 18)
        try:
            program = fetch(job.log)
        except companions.Unavailable as error:
            job.skip(f"{job.name}: {error}")
            return
        path = {"PYTHONPATH": os.pathsep.join((str(tree.link_checkout()), str(ROOT / "tools")))}
        job.run(job.get_tools() / "python", "-m", f"tests.support.{script.removesuffix('.py')}", program, env=path)

    return check


def build_docs(job: Job) -> None:
    """Build the documentation as HTML in `.build/docs/html`, without any warning. Check its links and its look."""
    tools = job.get_tools()
    collection = tree.refresh(job.name)
    variables = {
        "HOME": str(environments.create_home(job.name, tools / "python")),
        "PATH": pythons.build_path([tools]),
        "ANSIBLE_COLLECTIONS_PATH": str(collection.parents[2]),
    }
    job.run(tools / "antsibull-docs", "lint-collection-docs", "--plugin-docs", ".", cwd=collection, env=variables)
    output = BUILD / "docs"
    reference = output / "source" / "reference"
    shutil.rmtree(output, ignore_errors=True)
    website.write_pages(collection, output / "source", read_repository(collection))
    reference.mkdir()
    job.run(
        *(tools / "antsibull-docs", "collection", "--use-current", "--squash-hierarchy", "--fail-on-error"),
        *("--dest-dir", reference, f"{NAMESPACE}.{NAME}"),
        cwd=collection,
        env=variables,
    )
    website.trim_reference(reference)
    job.run(
        *(tools / "sphinx-build", "-W", "--keep-going", "-n", "-q", "-b", "html", output / "source", output / "html"),
        cwd=output,
        env=variables,
    )
    job.run_pytest("tests/site")


def read_repository(collection: Path) -> str:
    """Return the address of the repository in galaxy.yml."""
    match = re.search(r"^repository: (\S+)$", (collection / "galaxy.yml").read_text(encoding="utf-8"), re.M)
    if not match:
        raise Failed("galaxy.yml names no repository")
    return match[1]


def build_archive(job: Job, output: Path = BUILD / "dist") -> Path:
    """Build the collection's archive as the only file of a folder."""
    tools = job.get_tools()
    with hold_lock("build"):
        shutil.rmtree(output, ignore_errors=True)
        variables = {"HOME": str(environments.create_home("build", tools / "python"))}
        words = ("collection", "build", "--output-path", output)
        job.run(tools / "ansible-galaxy", *words, cwd=tree.refresh("build"), env=variables)
        return next(output.glob("*.tar.gz"))


def check_package(job: Job) -> None:
    """Test the archive, check it as Ansible Galaxy does, and run the demo from the installed collection."""
    job.run_pytest("tests/packaging")
    archive = build_archive(job, BUILD / "archives")
    tools = job.get_tools()
    home = environments.create_home(job.name, tools / "python")
    config = home / "galaxy-importer.cfg"
    config.write_text("[galaxy-importer]\nRUN_ANSIBLE_TEST=false\nLOG_LEVEL_MAIN=INFO\n", encoding="utf-8")
    variables = {"HOME": str(home), "PATH": pythons.build_path([tools]), "GALAXY_IMPORTER_CONFIG": str(config)}
    job.run(tools / "python", "-m", "galaxy_importer.main", archive, cwd=home, env=variables)
    run_installed_demo(job, archive)


def run_installed_demo(job: Job, archive: Path) -> None:
    tools = environments.create_environment("demo", find_python(), group="demo", log=job.log)
    with tempfile.TemporaryDirectory(prefix="pg-access-installed-") as scratch:
        folder = Path(scratch)
        (folder / "home").mkdir()
        # Empty, because Python writes its bytecode for users, too.
        variables = {
            "HOME": str(folder / "home"),
            "PATH": pythons.build_path([tools]),
            "PYTHONDONTWRITEBYTECODE": "",
        }
        install = ("collection", "install", "--offline", "--collections-path", folder, archive)
        job.run(tools / "ansible-galaxy", *install, cwd=folder, env=variables)
        program = folder / "ansible_collections" / NAMESPACE / NAME / "demo" / "run"
        before = set(folder.rglob("*"))
        job.run(program, cwd=folder, env=variables)
        new = [path for path in set(folder.rglob("*")) - before if not path.is_relative_to(folder / "home")]
        if new:
            raise Failed(f"the demo writes to the folder of the collection: {', '.join(map(str, sorted(new)))}")


def list_parts(options: argparse.Namespace) -> list[Part]:
    """Return all parts of `make test` or `make test-all`."""
    newest = servers.SUPPORTED[-1]
    cores = list_cores()
    benchmark_tests = "tests/bench" if options.all else "tests/bench/test_round_trips.py"
    common = [
        Part("units", 50, run_unit_tests),
        Part("awx", 260, create_folder_check("tests/awx", newest)),
        Part("runner", 80, create_folder_check("tests/runner", newest)),
        Part("docs", 60, build_docs),
        Part("lint", 60, lint),
        Part("package", 130, check_package),
        Part("fuzz", 60, create_folder_check("tests/fuzz")),
        Part("bench", 60, create_folder_check(benchmark_tests, servers.SUPPORTED[0], newest)),
        Part("browser", 60, create_folder_check("tests/browser")),
    ]
    if options.all:
        return [
            *common,
            *(Part(f"server-{version}", 900, create_server_check(version)) for version in servers.VERSIONS),
            *(Part(f"sanity-{core.minor}", 300, create_sanity_check(core, python)) for core, python in cores),
            *(Part(f"edge-{core.minor}", 30, create_edge_check(core, python)) for core, python in cores),
            Part("playbooks", 900, lambda job: run_playbooks(job, *options.targets)),
            Part("pgroles", 400, create_comparison(companions.fetch_pgroles, "pgroles_recorded.py")),
            Part("ldap2pg", 60, create_comparison(companions.fetch_ldap2pg, "ldap2pg_recipe.py")),
        ]
    return [
        *common,
        *(Part(f"server-{version}", 300, create_server_check(version, "--share")) for version in servers.SUPPORTED),
        *(Part(f"edge-{core.minor}", 30, create_edge_check(core, python)) for core, python in cores[:1]),
        Part("sanity", 100, check_sanity),
        Part("playbooks", 60, lambda job: run_playbooks(job, *(options.targets or CI_TARGETS))),
    ]


def run_part(part: Part, options: argparse.Namespace, live: bool) -> Result:
    started = time.monotonic()
    logs = BUILD / "logs"
    logs.mkdir(parents=True, exist_ok=True)
    with (logs / f"{part.name}.log").open("w", encoding="utf-8") as log:
        job = Job(part.name, log, live, options)
        reason = ""
        try:
            part.check(job)
            job.passed = job.passed or 1
        except (Failed, servers.ServerError, subprocess.CalledProcessError, OSError) as failure:
            reason = str(failure)
            job.say(reason)
    return Result(part.name, time.monotonic() - started, job, reason)


def describe_failure(result: Result) -> list[str]:
    """Return the messages of a failed part, and the command that repeats it."""
    log = BUILD / "logs" / f"{result.name}.log"
    failures = result.job.failures
    if not failures:
        tail = log.read_text(encoding="utf-8", errors="replace").splitlines()[-TAIL:]
        failures = ["\n".join((*tail, f"  again: python3 tools/checks.py {result.name}"))]
    return [f"--- {result.name} failed; the log is {log.relative_to(ROOT)}", *failures, ""]


def format_version(version: pythons.Version) -> str:
    return ".".join(map(str, version))


def write_summary(results: Sequence[Result], seconds: float, live: bool) -> str:
    lines = []
    for result in results:
        if result.reason:
            lines += describe_failure(result)
    for result in sorted(results, key=lambda result: result.name):
        job = result.job
        verdict = "FAILED" if result.reason else "passed"
        counts = f"{job.passed:>5} passed {len(job.failures):>3} failed {job.skipped:>3} skipped"
        times = f"{result.seconds:>5.0f} s {job.processor_seconds:>5.0f} s of processor"
        lines.append(f"{result.name:<12} {verdict} {counts} {times}")
    lines += [f"skipped by {result.name}: {reason}" for result in results for reason in result.job.skip_reasons]
    for core in set(environments.list_cores()).difference(core for core, _python in list_cores()):
        wanted = f"Python {format_version(core.oldest_python)} to {format_version(core.newest_python)}"
        lines.append(f"skipped: ansible-core {core.minor}, for which this machine has no {wanted}")
    failed = sum(max(len(result.job.failures), int(bool(result.reason))) for result in results)
    passed, skipped = (sum(getattr(result.job, kind) for result in results) for kind in ("passed", "skipped"))
    lines += [f"{seconds:.0f} s in all", f"{passed} passed, {failed} failed, {skipped} skipped"]
    # Some machines show only the last lines.
    lines += [failure.splitlines()[-1].strip() for result in results for failure in result.job.failures]
    return "\n".join(lines)


def main() -> int:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("names", nargs="*", metavar="PART", help="names of parts, or their beginnings; all if omitted")
    parser.add_argument("--all", action="store_true", help="every test on every version, for a night")
    parser.add_argument("--list", action="store_true", help="list the parts and stop")
    parser.add_argument("--build", action="store_true", help="build the collection's archive and stop")
    parser.add_argument(
        "--jobs", type=int, default=int(os.environ.get("JOBS") or os.cpu_count() or 1), help="parts at a time"
    )
    parser.add_argument("--targets", nargs="*", default=[], help="integration targets, all if omitted")
    options = parser.parse_args()
    os.umask(0o022)
    all_parts = list_parts(options)
    if options.build:
        all_parts = [Part("build", 1, lambda job: print(build_archive(job)))]
    wanted = [part for part in all_parts if not options.names or part.name.startswith(tuple(options.names))]
    if options.list:
        print("\n".join(part.name for part in wanted))
        return 0
    unknown = [name for name in options.names if not any(part.name.startswith(name) for part in all_parts)]
    if unknown:
        parser.error(f"no such part: {', '.join(unknown)}; there are {', '.join(part.name for part in all_parts)}")
    started = time.monotonic()
    results: list[Result] = []
    live = len(wanted) == 1
    with ThreadPoolExecutor(options.jobs) as pool:
        order = sorted(wanted, key=lambda part: -part.seconds)
        futures = [pool.submit(run_part, part, options, live) for part in order]
        try:
            for future in as_completed(futures):
                results.append(future.result())
                verdict = "FAILED" if results[-1].reason else "passed"
                print(f"{results[-1].name}: {verdict} after {results[-1].seconds:.0f} s", flush=True)
        except KeyboardInterrupt:
            pool.shutdown(wait=False, cancel_futures=True)
            for process in list(RUNNING):
                stop(process)
            return 130
    print(write_summary(results, time.monotonic() - started, live))
    return 1 if any(result.reason for result in results) else 0


if __name__ == "__main__":
    sys.exit(main())
