# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Store the results in benchmarks.json, and show them in benchmarks.md."""

from __future__ import annotations

import itertools
import json
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

from layout import ROOT

from benchmarks.comparison.tools import COLLECTION, COMMUNITY, PING_PLAY
from benchmarks.shapes import SHAPES

#: The directory of the published results. Its page also provides the text around the results in other directories.
PUBLISHED = ROOT / "docs" / "contributing"

#: The results of one part of the benchmark, by shape or by size.
Part = dict[str, dict[str, Any]]

#: The `setup` of a run, and each `Part` that it has measured.
Results = dict[str, Any]

_RESULTS, _PAGE = "benchmarks.json", "benchmarks.md"
_BEGIN, _END = "<!-- begin: results -->\n", "<!-- end: results -->\n"

_SHAPE_RUNS = ("plan", "first apply", "no-op", "one change")
_TOOL_RUNS = ("plan", "first apply", "no-op")

#: What the size of a shape counts, unless its name says so.
_UNITS = {
    "revokes": "revoked memberships, with CREATEROLE",
    "acls": "distinct ACLs",
    "module": "tables, as a module",
    "reports": "tables, as a module with `output_dir`",
}

#: CPU time may grow this much faster than the size of a shape, and still count as linear.
_LINEAR = 1.2

#: Linux counts CPU time in steps of 0.01 seconds, so a ratio to fewer seconds than this would be mostly noise.
_MEASURABLE = 0.05


def read_results(directory: Path) -> Results:
    return dict(json.loads((directory / _RESULTS).read_text()))


def save_results(directory: Path, results: Results) -> None:
    """Write the results of a run and their page."""
    page = render_page(results)
    directory.mkdir(parents=True, exist_ok=True)
    (directory / _RESULTS).write_text(json.dumps(results, indent=1) + "\n")
    (directory / _PAGE).write_text(page)


def parse_name(name: str) -> tuple[str, list[int], int]:
    """Return the kind, the size and the latency of a shape such as `logins:500@40`. A size like `20x50` has no kind."""
    workload, _at, latency = name.partition("@")
    kind, _colon, size = workload.rpartition(":")
    return kind, [int(number) for number in size.split("x")], int(latency or 0)


def _rank(name: str) -> list[int]:
    kind, numbers, latency = parse_name(name)
    return [list(SHAPES).index(kind), latency, *numbers]


def render_page(results: Results) -> str:
    """Return the published page with these results between its markers."""
    jobs, tools = results.get("jobs", {}), results.get("tools", {})
    shapes = dict(sorted(results.get("shapes", {}).items(), key=lambda item: _rank(item[0])))
    blocks = [_describe_setup(results["setup"]) if results else "No results have been published yet."]
    if tools:
        blocks += _describe_tools(tools, results["setup"]["tools"])
    if jobs:
        blocks += _describe_jobs(jobs)
    if shapes:
        blocks += _describe_shapes(shapes)
    losses = [*_list_faster_tools(tools), *_list_lock_limits(shapes), *_list_superlinear_growth(shapes)]
    if losses:
        blocks += ["## Performance limitations", "\n".join(f"- {loss}" for loss in losses)]
    published = (PUBLISHED / _PAGE).read_text()
    before = published[: published.index(_BEGIN)]
    after = published[published.index(_END) :]
    return before + _BEGIN + "\n" + "\n\n".join(blocks) + "\n\n" + after


def _describe_setup(setup: dict[str, Any]) -> str:
    text = "Measured on {date} at commit {commit}, on {machine}, using {versions}. The run took {minutes} min."
    if setup.get("comparison_rounds", 1) > setup["rounds"]:
        text += " The comparison with other tools is the median of {comparison_rounds} rounds."
        subject = "Each other figure"
    else:
        subject = "Each figure"
    if setup["rounds"] == 1:
        return f"{text.format_map(setup)} {subject} is a single measurement."
    return f"{text.format_map(setup)} {subject} is the median of {setup['rounds']} rounds."


def _describe_jobs(sizes: Part) -> list[str]:
    rows = []
    for job in next(iter(sizes.values())):
        costs = [result[job] for result in sizes.values()]
        rows.append([job, *(f"{_format_number(cost['wall'])} s, {cost['memory']:,.0f} MB" for cost in costs)])
    return [
        "## Jobs",
        "Elapsed time, and the peak memory usage of the largest client process:",
        _format_table(["Job", *map(_format_job_size, sizes)], rows),
    ]


def _format_job_size(name: str) -> str:
    _kind, (tables, databases), latency = parse_name(name)
    return f"{databases:,} databases with {tables:,} tables each" + (f", at {latency} ms" if latency else "")


def _describe_shapes(shapes: Part) -> list[str]:
    rows = []
    for name, result in shapes.items():
        runs = result["runs"]
        elapsed = [_format_number(runs[run]["wall"]) for run in ("ping", *_SHAPE_RUNS)]
        memory = max(runs[run]["memory"] for run in _SHAPE_RUNS)
        rows.append([_format_name(name), *elapsed, f"{memory:,.0f} MB"])
    return [
        "## Workloads",
        "Elapsed time in seconds, and the peak memory usage of the largest client process in any run:",
        _format_table(["Shape", "Ping", *_SHAPE_RUNS, "Memory"], rows),
    ]


def _describe_tools(comparisons: Part, versions: dict[str, str]) -> list[str]:
    tools: dict[str, None] = {}
    for result in comparisons.values():
        tools.update(dict.fromkeys(tool for tool in result["seconds"] if tool != PING_PLAY))
    rows = []
    for (size, result), run in itertools.product(comparisons.items(), _TOOL_RUNS):
        rows.append([_format_name(size), run, *(_format_timing(result["seconds"], tool, run) for tool in tools)])
    pings = [result["seconds"][PING_PLAY]["no-op"] for result in comparisons.values()]
    notes = f"A play that only runs `ping` took {_format_number(min(pings))} to {_format_number(max(pings))} seconds."
    table = _format_table(["Size", "Run", *_add_versions(tools, versions)], rows)
    return [
        "## Comparison with other tools",
        "Elapsed time in seconds and, in parentheses, relative to this collection:",
        table,
        notes,
        *_describe_round_trips(comparisons, [tool for tool in tools if tool != COMMUNITY], versions),
    ]


def _add_versions(tools: Iterable[str], versions: dict[str, str]) -> list[str]:
    return [f"{tool} {versions[tool]}" if tool in versions else tool for tool in tools]


def _describe_round_trips(comparisons: Part, tools: Sequence[str], versions: dict[str, str]) -> list[str]:
    rows = []
    for (size, result), run in itertools.product(comparisons.items(), _TOOL_RUNS):
        if "round_trips" in result:
            counts = [result["round_trips"].get(tool, {}).get(run) for tool in tools]
            rows.append([_format_name(size), run, *(f"{count:,.0f}" if count else "" for count in counts)])
    if not rows:
        return []
    return [
        "The round trips that each program waits for, including TCP handshakes and logins. Concurrent ones count once:",
        _format_table(["Size", "Run", *_add_versions(tools, versions)], rows),
    ]


def _format_timing(seconds: dict[str, dict[str, float]], tool: str, run: str) -> str:
    if run not in seconds.get(tool, {}):
        return ""
    elapsed = _format_number(seconds[tool][run])
    if tool == COLLECTION:
        return elapsed
    cell = f"{elapsed} ({_format_number(seconds[tool][run] / seconds[COLLECTION][run])})"
    if tool == COMMUNITY:
        return f"about {cell}"
    return cell


def _list_faster_tools(comparisons: Part) -> list[str]:
    wins: dict[str, list[str]] = {}
    for size, result in comparisons.items():
        own = result["seconds"][COLLECTION]
        for tool, seconds in result["seconds"].items():
            runs = [run for run in seconds if seconds[run] < own[run]]
            if runs and tool != PING_PLAY:
                wins.setdefault(tool, []).append(f"{_format_name(size)} ({', '.join(runs)})")
    return [f"This collection is slower than {tool} at {', '.join(sizes)}." for tool, sizes in wins.items()]


def _list_lock_limits(shapes: Part) -> list[str]:
    losses = []
    for name, result in shapes.items():
        if result["locks"]:
            losses.append(
                f"The first apply for {_format_name(name)} overflows the default lock table, so this shape was"
                f" measured with `max_locks_per_transaction = {result['locks']}`."
            )
    return losses


def _list_superlinear_growth(shapes: Part) -> list[str]:
    """Compare the largest size of each kind of shape with the smallest at the same latency."""
    losses = []
    for _kind, group in itertools.groupby(shapes, key=lambda name: _rank(name)[:2]):
        names = list(group)
        small, large = names[0], names[-1]
        limit = _LINEAR * _rank(large)[-1] / _rank(small)[-1]
        for run, side in itertools.product(_SHAPE_RUNS, ("client", "server")):
            growth = shapes[large]["runs"][run][side] / max(shapes[small]["runs"][run][side], _MEASURABLE)
            if growth > limit:
                losses.append(
                    f"The {side} uses {growth:.0f} times as much CPU time for {_format_name(large)} as for"
                    f" {_format_name(small)} ({run})."
                )
    return losses


def _format_name(name: str) -> str:
    """Return `5,000 logins at 40 ms` for `logins:5000@40`."""
    kind, numbers, latency = parse_name(name)
    text = f"{numbers[0]:,} {_UNITS.get(kind, kind)}" if kind else "x".join(map(str, numbers[:2]))
    if len(numbers) > 2:
        text += f" in {numbers[2]} databases" if numbers[2] > 1 else " in 1 database, with `databases`,"
    return f"{text} at {latency} ms" if latency else text.rstrip(",")


def _format_number(value: float) -> str:
    if value < 1:
        return f"{value:.2f}"
    if value < 10:
        return f"{value:.1f}"
    return f"{value:,.0f}"


def _format_table(header: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    titles = [title.capitalize() if title in _SHAPE_RUNS else title for title in header]
    lines = [titles, ["---"] * len(header), *rows]
    return "\n".join(f"| {' | '.join(cells)} |" for cells in lines)
