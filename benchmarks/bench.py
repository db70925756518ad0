# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""`make bench`: measure whole plays and other tools, and write the page that shows the results.

Each result is saved as soon as it is measured, and replaces only the earlier result of the same name. With the default
settings, the results go to docs/contributing. With any of the BENCH_* variables, they go to .build/bench.
"""

from __future__ import annotations

import argparse
import datetime
import os
import platform
import re
import subprocess
import sys
from collections.abc import Mapping
from dataclasses import dataclass
from importlib import metadata
from pathlib import Path

import companions
from layout import BUILD, ROOT

from benchmarks.cluster import Failed
from benchmarks.comparison.scenario import Scenario
from benchmarks.comparison.tools import OTHER_TOOLS, compare_tools, install_tool
from benchmarks.report import PUBLISHED, parse_name, save_result, write_page
from benchmarks.shapes import SHAPES, measure_shape
from tests.support import servers

_DEFAULTS = {
    "BENCH_PG": "18",
    "BENCH_ROUNDS": "3",
    "BENCH_SHAPES": (
        "tenants:200,tenants:2000,logins:500,logins:5000,acls:1000,acls:5000,acls:10000,tables:50000,"
        "revokes:300,revokes:3000,databases:50,services:20,services:20@40,hosts:50,passwords:500,module:20,reports:20"
    ),
    "BENCH_SIZES": "10x10,10x10@40,2x10x20@40,100x100",
    "BENCH_TOOLS": ",".join(OTHER_TOOLS),
}

_NUMBER = r"[1-9]\d*"
_LATENCY = f"(@{_NUMBER})?"

#: The syntax of each variable's items.
_SYNTAX = {
    "BENCH_PG": "|".join(map(str, servers.SUPPORTED)),
    "BENCH_ROUNDS": _NUMBER,
    "BENCH_SHAPES": f"({'|'.join(SHAPES)}):{_NUMBER}{_LATENCY}",
    "BENCH_SIZES": f"{_NUMBER}x{_NUMBER}(x{_NUMBER})?{_LATENCY}",
    "BENCH_TOOLS": "|".join(map(re.escape, ("none", *OTHER_TOOLS))),
}

_LISTS = ("BENCH_SHAPES", "BENCH_SIZES", "BENCH_TOOLS")


@dataclass(frozen=True)
class Settings:
    """The values of the BENCH_* variables."""

    version: int
    rounds: int
    shapes: list[str]
    sizes: list[str]
    tools: list[str]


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
        sizes=values["BENCH_SIZES"],
        tools=[tool for tool in values["BENCH_TOOLS"] if tool != "none"],
    )


def choose_directory(settings: Settings) -> Path:
    """Return the directory for the results. Only those of the default settings are published."""
    if settings == read_settings({}):
        return PUBLISHED
    return BUILD / "bench"


def describe_setup(settings: Settings) -> dict[str, str]:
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
    }


def _run(*command: str) -> str:
    return subprocess.run(command, cwd=ROOT, check=True, capture_output=True, text=True).stdout.strip()


def _announce(step: str) -> None:
    print(f"{datetime.datetime.now():%H:%M:%S} {step}", flush=True)


def run_shapes(settings: Settings, directory: Path) -> None:
    setup = describe_setup(settings)
    for name in settings.shapes:
        _announce(f"measuring {name}")
        kind, (size,), latency = parse_name(name)
        costs, locks = measure_shape(SHAPES[kind](size), settings.version, settings.rounds, latency)
        runs = {run: cost._asdict() for run, cost in costs.items()}
        save_result(
            directory, "shapes", name, {"setup": setup, "rounds": settings.rounds, "locks": locks, "runs": runs}
        )


def run_comparisons(settings: Settings, directory: Path) -> None:
    setup = describe_setup(settings)
    installed = {}
    for tool in settings.tools:
        _announce(f"installing {tool} if necessary")
        installed[tool] = install_tool(tool)
    versions = {tool: installation.version for tool, installation in installed.items()}
    for size in settings.sizes:
        _announce(f"comparing tools at {size}")
        _kind, numbers, latency = parse_name(size)
        seconds, round_trips = compare_tools(Scenario(*numbers), installed, settings.version, settings.rounds, latency)
        result = {"setup": setup, "rounds": settings.rounds, "versions": versions, "seconds": seconds}
        if latency:
            result["round_trips"] = round_trips
        save_result(directory, "tools", size, result)


def _compile_plugins() -> None:
    """Fill the bytecode cache, so that the first play does not pay for it."""
    _run(sys.executable, "-m", "compileall", "-q", "plugins")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parts = ("all", "shapes", "tools", "page")
    parser.add_argument("part", nargs="?", choices=parts, default="all", help="page only rewrites the page")
    parser.add_argument("--to", type=Path, help="another directory for the results")
    options = parser.parse_args()
    settings = read_settings(os.environ)
    directory = options.to or choose_directory(settings)
    servers.stop_on_signals()
    try:
        if options.part != "page":
            servers.prepare([settings.version])
            _compile_plugins()
        if options.part in ("all", "shapes"):
            run_shapes(settings, directory)
        if options.part in ("all", "tools"):
            run_comparisons(settings, directory)
    except (Failed, companions.Unavailable, servers.ServerError) as error:
        # A failed task prints its whole plan after the reason.
        print(str(error)[:5000], file=sys.stderr)
        return 1
    _announce(f"wrote {write_page(directory)}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
