# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""`make bench`: measure whole plays and other tools, and write the page that shows the results.

The results of a run are saved in .build/bench as soon as they are measured. Only a complete run with the default
settings then replaces those in docs/contributing, so the published figures always come from a single run.
"""

from __future__ import annotations

import argparse
import datetime
import math
import os
import platform
import re
import subprocess
import sys
import time
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from functools import partial
from importlib import metadata
from pathlib import Path
from typing import Any

import companions
from layout import BUILD, ROOT

from benchmarks.cluster import Failed
from benchmarks.comparison.scenario import Scenario
from benchmarks.comparison.tools import OTHER_TOOLS, Installation, compare_tools, install_tool
from benchmarks.jobs import measure_jobs
from benchmarks.report import PUBLISHED, Results, parse_name, read_results, save_results
from benchmarks.shapes import SHAPES, measure_shape
from tests.support import servers

_DEFAULTS = {
    "BENCH_PG": "18",
    "BENCH_ROUNDS": "1",
    "BENCH_SHAPES": "tenants:100,tenants:1000,logins:5000,tables:10000,services:20",
    "BENCH_JOBS": "200x3,2000x3,20x20@40",
    "BENCH_SIZES": "10x10,2x10@40,2x10x1@40,2x10x20@40",
    "BENCH_TOOLS": ",".join(OTHER_TOOLS),
}

_NUMBER = r"[1-9]\d*"
_LATENCY = f"(@{_NUMBER})?"

#: The syntax of each variable's items.
_SYNTAX = {
    "BENCH_PG": "|".join(map(str, servers.SUPPORTED)),
    "BENCH_ROUNDS": _NUMBER,
    "BENCH_SHAPES": f"({'|'.join(SHAPES)}):{_NUMBER}{_LATENCY}",
    "BENCH_JOBS": f"{_NUMBER}x{_NUMBER}{_LATENCY}",
    "BENCH_SIZES": f"{_NUMBER}x{_NUMBER}(x{_NUMBER})?{_LATENCY}",
    "BENCH_TOOLS": "|".join(map(re.escape, ("none", *OTHER_TOOLS))),
}

#: A ratio has the noise of two measurements, so a comparison with other tools takes at least this many rounds.
_COMPARISON_ROUNDS = 3

_PARTS = ("jobs", "tools", "shapes")

_LISTS = ("BENCH_SHAPES", "BENCH_JOBS", "BENCH_SIZES", "BENCH_TOOLS")


@dataclass(frozen=True)
class Settings:
    """The values of the BENCH_* variables."""

    version: int
    rounds: int
    shapes: list[str]
    jobs: list[str]
    sizes: list[str]
    tools: list[str]

    @property
    def comparison_rounds(self) -> int:
        return max(self.rounds, _COMPARISON_ROUNDS) if self.tools else self.rounds


def read_settings(variables: Mapping[str, str]) -> Settings:
    """Read the BENCH_* variables, and exit if one is invalid."""
    values = {}
    for name, default in _DEFAULTS.items():
        value = variables.get(name) or default
        values[name] = value.split(",") if name in _LISTS else [value]
        for item in values[name]:
            if not re.fullmatch(_SYNTAX[name], item):
                raise SystemExit(f'invalid value "{item}" in {name}\nHint: The default is "{default}".')
    return Settings(
        version=int(values["BENCH_PG"][0]),
        rounds=int(values["BENCH_ROUNDS"][0]),
        shapes=values["BENCH_SHAPES"],
        jobs=values["BENCH_JOBS"],
        sizes=values["BENCH_SIZES"],
        tools=[tool for tool in values["BENCH_TOOLS"] if tool != "none"],
    )


def describe_setup(settings: Settings) -> dict[str, Any]:
    """Return the circumstances of a measurement. They are published, so they include no host name or path."""
    commit = _run("git", "rev-parse", "--short=10", "HEAD")
    if _run("git", "status", "--porcelain", "--", "plugins", "benchmarks"):
        commit += " with uncommitted changes"
    model = re.search(r"^model name\s*: (.+)$", Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    processor = model[1] if model else platform.machine()
    gigabytes = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") / 2**30
    postgresql = _run(f"{servers.find_binaries(settings.version)}/postgres", "--version").split()[2]
    versions = [f"PostgreSQL {postgresql}", f"Python {platform.python_version()}"]
    versions += [f"{package} {metadata.version(package)}" for package in ("ansible-core", "psycopg")]
    return {
        "date": datetime.date.today().isoformat(),
        "commit": commit,
        "machine": f"{len(os.sched_getaffinity(0))} cores of {processor} with {gigabytes:.0f} GB of memory",
        "versions": ", ".join(versions),
        "rounds": settings.rounds,
        "comparison_rounds": settings.comparison_rounds,
    }


def _run(*command: str) -> str:
    return subprocess.run(command, cwd=ROOT, check=True, capture_output=True, text=True).stdout.strip()


def _announce(step: str) -> None:
    print(f"{datetime.datetime.now():%H:%M:%S} {step}", flush=True)


def _measure_shape(settings: Settings, name: str) -> dict[str, Any]:
    kind, (size,), latency = parse_name(name)
    costs, locks = measure_shape(SHAPES[kind](size), settings.version, settings.rounds, latency)
    return {"locks": locks, "runs": {run: cost._asdict() for run, cost in costs.items()}}


def _measure_jobs(settings: Settings, name: str) -> dict[str, Any]:
    _kind, (size, databases), latency = parse_name(name)
    costs = measure_jobs(size, databases, settings.version, settings.rounds, latency)
    return {job: cost._asdict() for job, cost in costs.items()}


def _compare_tools(settings: Settings, installed: dict[str, Installation], name: str) -> dict[str, Any]:
    _kind, numbers, latency = parse_name(name)
    rounds = settings.comparison_rounds
    seconds, round_trips = compare_tools(Scenario(*numbers), installed, settings.version, rounds, latency)
    return {"seconds": seconds, "round_trips": round_trips} if latency else {"seconds": seconds}


def prepare(settings: Settings, parts: Collection[str]) -> dict[str, Installation]:
    """Install the server and the other tools, and fill the bytecode cache, so that no play pays for that."""
    servers.prepare([settings.version])
    _run(sys.executable, "-m", "compileall", "-q", "plugins")
    installed = {}
    for tool in settings.tools if "tools" in parts else ():
        _announce(f"installing {tool} if necessary")
        installed[tool] = install_tool(tool)
    return installed


def measure(settings: Settings, parts: Collection[str], installed: dict[str, Installation], directory: Path) -> bool:
    """Replace the results in a directory. A failure does not stop the other measurements.

    Returns:
        Whether all measurements have succeeded.
    """
    setup = describe_setup(settings)
    setup["tools"] = {tool: installation.version for tool, installation in installed.items()}
    results: Results = {"setup": setup}
    steps = {
        "jobs": (settings.jobs, partial(_measure_jobs, settings)),
        "tools": (settings.sizes, partial(_compare_tools, settings, installed)),
        "shapes": (settings.shapes, partial(_measure_shape, settings)),
    }
    succeeded = True
    began = time.monotonic()
    for part in parts:
        names, measure_one = steps[part]
        for name in names:
            _announce(f"measuring {part} {name}")
            try:
                result = measure_one(name)
            except Failed as error:
                # A failed task prints its whole plan after the reason.
                print(str(error)[:5000], file=sys.stderr)
                succeeded = False
            else:
                results.setdefault(part, {})[name] = result
            setup["minutes"] = math.ceil((time.monotonic() - began) / 60)
            save_results(directory, results)
    return succeeded


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    choices = ("all", *_PARTS, "install", "page")
    explanation = "install measures nothing, and page rewrites the published page from its benchmarks.json"
    parser.add_argument("part", nargs="?", choices=choices, default="all", help=explanation)
    parser.add_argument("--to", type=Path, default=BUILD / "bench", help="another directory for the results")
    options = parser.parse_args()
    if options.part == "page":
        save_results(PUBLISHED, read_results(PUBLISHED))
        return 0

    settings = read_settings(os.environ)
    parts = [options.part] if options.part in _PARTS else _PARTS
    servers.stop_on_signals()
    try:
        installed = prepare(settings, parts)
        if options.part == "install":
            return 0
        succeeded = measure(settings, parts, installed, options.to)
    except (companions.Unavailable, servers.ServerError) as error:
        print(error, file=sys.stderr)
        return 1
    _announce(f"wrote the results to {options.to}")
    if succeeded and options.part == "all" and settings == read_settings({}):
        save_results(PUBLISHED, read_results(options.to))
        _announce(f"published them in {PUBLISHED}")
    return 0 if succeeded else 1


if __name__ == "__main__":
    sys.exit(main())
