# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Write the measurements as Markdown, an SVG chart and a JSON file.

The Markdown file is docs/contributing/benchmarks.md. Only the sections between markers are generated.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

from benchmarks import paths
from benchmarks.figures import Failure, Figure, Figures
from benchmarks.names import AS_SENT, COLLECTION, PSQL, PYTHON, name_delayed
from benchmarks.plot import Line, Panel, draw
from benchmarks.sizes import DELAYS, GRANTS, HUGE, Settings, parse_size
from benchmarks.targets import Target, check_targets, convert_to_data

PAGE = paths.ROOT / "docs" / "contributing" / "benchmarks.md"

OWN = "this collection"

_MARKS = re.compile(r"(<!-- begin: ([a-z-]+) -->\n).*?(<!-- end: \2 -->)", re.DOTALL)


def write_report(data: dict[str, Any], settings: Settings, directory: Path) -> str:
    """Write all three files to the directory, and return a summary for the terminal."""
    figures = Figures(data)
    versions, sizes = list(settings.versions), list(settings.sizes)
    tools = list(figures.facts.get("tools", {}))
    reached = check_targets(figures, versions, sizes, tools)
    page = Page(figures, versions, sizes, tools, reached)
    directory.mkdir(parents=True, exist_ok=True)
    (directory / PAGE.name).write_text(fill_sections(PAGE.read_text(), page.write_sections()))
    (directory / "benchmarks.svg").write_text(draw(page.draw_panels(), "Seconds by number of tables"))
    (directory / "benchmarks.json").write_text(json.dumps(page.summarize(), indent=1, sort_keys=True) + "\n")
    verdicts = [f"{format_verdict(target):<12} {target.asked}: {target.reached}" for target in reached]
    missed = sum(target.met is False for target in reached)
    open_ = sum(target.met is None for target in reached)
    shown_directory = directory.relative_to(paths.ROOT) if directory.is_relative_to(paths.ROOT) else directory
    last = f"{len(reached) - missed - open_} reached, {missed} missed, {open_} not measured: see {shown_directory}/{PAGE.name}"
    return "\n".join([*verdicts, last])


def fill_sections(page: str, sections: dict[str, str]) -> str:
    """Replace the sections between markers, or raise ValueError if the markers do not match the sections."""
    names = [match[2] for match in _MARKS.finditer(page)]
    if sorted(names) != sorted(sections):
        raise ValueError(f"the page has places for {sorted(names)}, not for {sorted(sections)}")
    return _MARKS.sub(lambda match: f"{match[1]}{sections[match[2]]}\n{match[3]}", page)


def format_table(header: Iterable[str], rows: Iterable[Iterable[str]]) -> str:
    titles = list(header)
    lines = [titles, ["---"] * len(titles), *(list(row) for row in rows)]
    return "\n".join(f"| {' | '.join(cells)} |" for cells in lines)


def format_verdict(target: Target) -> str:
    return "not measured" if target.met is None else "yes" if target.met else "no"


def format_seconds(value: float) -> str:
    if value >= 100:
        return f"{value:,.0f} s"
    return f"{value:.1f} s" if value >= 10 else f"{value:.2f} s"


def format_figure(figure: Figure | Failure | None, times: float | None = None) -> str:
    """Return a table cell with the median, the range, and the ratio to the collection's time."""
    if figure is None:
        return ""
    if isinstance(figure, Failure):
        return f"failed: {figure.text.replace('|', '/')}"
    if figure.late:
        return (
            f"timed out after {figure.late / 60:.0f} min"
            if figure.late >= 60
            else f"timed out after {figure.late:.0f} s"
        )
    text = format_seconds(figure.middle)
    if figure.rounds > 1:
        text += f" ({figure.low:.2f}-{figure.high:.2f})"
    if figure.items:
        text += f", scaled from {figure.items} items"
    if times is not None:
        text += f", {times:.3g} times"
    return text


class Page:
    def __init__(
        self, figures: Figures, versions: list[int], sizes: list[str], tools: list[str], reached: list[Target]
    ) -> None:
        self.figures = figures
        self.versions = versions
        self.sizes = sizes
        self.tools = tools
        self.reached = reached

    @property
    def measured_sizes(self) -> list[str]:
        """Return the sizes at which other tools are measured."""
        return [size for size in self.sizes if parse_size(size).size < HUGE]

    def write_sections(self) -> dict[str, str]:
        return {
            "reached": format_table(
                ("target", "result", "met"),
                ((target.asked, target.reached, format_verdict(target)) for target in self.reached),
            ),
            "picture": "![Run time by number of tables, for an idle run and an initial apply](benchmarks.svg)\n\n"
            "The complete results are in [benchmarks.json](benchmarks.json).",
            "idle": self.write_workload("idle", [(OWN, COLLECTION), ("as a module", AS_SENT)], self.list_floors()),
            "apply": self.write_workload("apply", [(OWN, COLLECTION)], [("handwritten SQL", PSQL)]),
            "plan": self.write_workload("plan", [(OWN, COLLECTION)], []),
            "drift": self.write_drift(),
            "far": self.write_delays(),
            "wire": self.write_wire(),
            "memory": self.write_memory(),
            "results": self.write_results(),
            "locks": self.write_locks(),
            "tools": self.write_about(),
        }

    @staticmethod
    def list_floors() -> list[tuple[str, str]]:
        return [("Python imports", PYTHON), ("catalog queries in psql", PSQL)]

    def list_rows(self) -> Iterable[tuple[int, str]]:
        return ((version, size) for version in self.versions for size in self.sizes)

    def format_label(self, version: int, size: str) -> list[str]:
        locks = self.figures.facts.get(f"locks {version}/{size}")
        return [f"{version}{' (1)' if locks else ''}", size]

    def format_cell(self, version: int, size: str, work: str, tool: str, *, beside: bool = False) -> str:
        times = self.figures.compare(version, size, work, tool) if beside else None
        return format_figure(self.figures.get(version, size, work, tool), times)

    def write_workload(self, work: str, own: list[tuple[str, str]], floors: list[tuple[str, str]]) -> str:
        """Return a table with all sizes and tools. Tools without any measurement have no column."""
        tried = [tool for tool in self.tools if any(self.figures.get(v, s, work, tool) for v, s in self.list_rows())]
        titles = ["PostgreSQL", "size", *(name for name, _tool in (*own, *floors)), *tried]
        rows = [
            [
                *self.format_label(version, size),
                *(self.format_cell(version, size, work, tool) for _name, tool in (*own, *floors)),
                *(self.format_cell(version, size, work, tool, beside=True) for tool in tried),
            ]
            for version, size in self.list_rows()
        ]
        return format_table(titles, rows)

    def write_drift(self) -> str:
        rows = [
            [
                *self.format_label(v, s),
                *(self.format_cell(v, s, work, COLLECTION) for work in ("drift plan", "drift apply")),
            ]
            for v, s in self.list_rows()
            if s in self.measured_sizes
        ]
        return format_table(("PostgreSQL", "size", "plan", "apply"), rows)

    def write_delays(self) -> str:
        titles = ["PostgreSQL", "size"]
        columns: list[tuple[str, str]] = []
        for work in ("idle", "apply"):
            columns += [(work, COLLECTION), *((work, name_delayed(COLLECTION, delay)) for delay in DELAYS)]
            titles += [work, *(f"{work}, {delay} ms" for delay in DELAYS)]
        columns += [("apply", name_delayed(PSQL, delay)) for delay in DELAYS]
        titles += [f"handwritten SQL, {delay} ms" for delay in DELAYS]
        rows = [
            [*self.format_label(v, s), *(self.format_cell(v, s, work, tool) for work, tool in columns)]
            for v, s in self.list_rows()
            if s in self.measured_sizes
        ]
        return format_table(titles, rows)

    def write_wire(self) -> str:
        def value(version: int, size: str, work: str, fact: str) -> str:
            return str(self.figures.facts.get(f"wire {work} {version}/{size}", {}).get(fact, ""))

        titles = ["PostgreSQL", "size", "inspection round trips"]
        titles += [f"{work}: round trips, statements" for work in ("idle", "plan", "apply")]
        rows = []
        for version, size in self.list_rows():
            cells = [
                ", ".join(
                    filter(None, (value(version, size, work, "round_trips"), value(version, size, work, "statements")))
                )
                for work in ("idle", "plan", "apply")
            ]
            rows.append([*self.format_label(version, size), value(version, size, "plan", "inspection"), *cells])
        return format_table(titles, rows)

    def write_memory(self) -> str:
        columns = [
            ("idle", COLLECTION),
            ("idle", AS_SENT),
            ("idle", PYTHON),
            ("plan", COLLECTION),
            ("apply", COLLECTION),
        ]

        def cell(figure: Figure | Failure | None) -> str:
            return f"{figure.memory / 1e6:.0f} MB" if isinstance(figure, Figure) else ""

        rows = [
            [*self.format_label(v, s), *(cell(self.figures.get(v, s, *column)) for column in columns)]
            for v, s in self.list_rows()
        ]
        return format_table(
            ("PostgreSQL", "size", "idle", "idle, as a module", "Python imports", "plan", "apply"), rows
        )

    def write_results(self) -> str:
        results: list[tuple[list[str], dict[str, Any] | None]] = [
            (
                [str(max(self.versions)), GRANTS.name],
                self.figures.facts.get(f"result {GRANTS.name}"),
            )
        ]
        for version, size in self.list_rows():
            planned = self.figures.facts.get(f"wire plan {version}/{size}")
            results.append((self.format_label(version, size), planned["result"] if planned else None))
        rows = [
            [
                *label,
                f"{result['counts']['grants']:,}",
                f"{result['statements']:,}",
                f"{result['characters']:,}",
                "yes" if result["truncated"] else "no",
                "yes" if result["counts_exact"] else "no",
                f"{result['script_characters']:,}",
                format_seconds(result["seconds_with_files"]),
            ]
            for label, result in results
            if result
        ]
        titles = (
            "PostgreSQL", "size", "grants", "statements", "result size (characters)", "truncated", "counts exact",
            "script size (characters)", "plan with `output_dir`",
        )  # fmt: skip
        return format_table(titles, rows)

    def write_locks(self) -> str:
        lines = []
        for version, size in self.list_rows():
            refused = self.figures.facts.get(f"too many locks {version}/{size}")
            if refused:
                message = re.sub(r"\s+", " ", refused["msg"])
                lines.append(
                    f"PostgreSQL {version}, {size}, with the default of 64: `{refused['error_code']}` after "
                    f"{format_seconds(refused['seconds'])}, {message}"
                    if refused["failed"]
                    else f"PostgreSQL {version}, {size}: applied with the default of 64"
                )
            planned = self.figures.facts.get(f"wire plan {version}/{size}")
            forms = planned["result"]["forms"] if planned else {}
            if version >= 18 and forms.get("all in schema"):
                lines.append(
                    f"PostgreSQL {version}, {size}: {forms['all in schema']:,} of the plan's "
                    f"{sum(forms.values()):,} GRANTs use `ALL ... IN SCHEMA`, which locks no object"
                )
        return "\n".join(f"- {line.rstrip('.')}." for line in lines)

    def write_about(self) -> str:
        machine, versions = self.figures.facts.get("machine", {}), self.figures.facts.get("versions", {})
        servers = {v: self.figures.facts.get(f"server {v}") for v in self.versions}
        lines = [
            f"- Machine: {machine.get('cores')} cores of {machine.get('processor')}, {machine.get('memory', 0) / 1e9:.0f} GB of "
            f"memory, {machine.get('system')}; initial load average {machine.get('load')}.",
            f"- Servers: {', '.join(f'PostgreSQL {text}' for text in servers.values() if text)}.",
            f"- {', '.join(f'{name} {text}' for name, text in versions.items())}.",
        ]
        for tool, facts in self.figures.facts.get("tools", {}).items():
            line = f"{tool} {facts['version']}." if facts["version"] else f"{tool}: not available. {facts['why']}"
            lines.append(f"- {line} {facts.get('note', '')}".rstrip())
        return "\n".join(lines)

    def draw_panels(self) -> list[Panel]:
        version = max(self.versions)

        def build_line(name: str, work: str, compute: Callable[[str], float | None], floor: bool = False) -> Line:
            points = [(parse_size(size).size, value) for size in self.sizes if (value := compute(size)) is not None]
            return Line(name, tuple(points), floor)

        def build_tool_line(name: str, work: str, key: str, floor: bool = False) -> Line:
            return build_line(name, work, lambda size: self.figures.get_median(version, size, work, key), floor)

        def add_floors(size: str) -> float | None:
            parts = [self.figures.get_median(version, size, "idle", key) for _name, key in self.list_floors()]
            return None if None in parts else sum(part for part in parts if part is not None)

        idle = [build_tool_line(OWN, "idle", COLLECTION), *(build_tool_line(name, "idle", name) for name in self.tools)]
        apply = [
            build_tool_line(OWN, "apply", COLLECTION),
            *(build_tool_line(name, "apply", name) for name in self.tools),
        ]
        return [
            Panel(
                f"Idle run, PostgreSQL {version}",
                (*idle, build_line("imports + psql", "idle", add_floors, floor=True)),
            ),
            Panel(
                f"Initial apply, PostgreSQL {version}",
                (*apply, build_tool_line("handwritten SQL", "apply", PSQL, floor=True)),
            ),
        ]

    def summarize(self) -> dict[str, Any]:
        """Return the content of docs/contributing/benchmarks.json."""
        facts = self.figures.facts
        measured: dict[str, Any] = {}
        for round_key, rounds in self.figures.data["rounds"].items():
            version, size, work = round_key.split("/", 2)
            kind = re.sub(r" (beside|far) .*", "", work)
            for tool in dict.fromkeys(tool for each in rounds for tool in each):
                figure = self.figures.get(int(version), size, kind, tool)
                entry: dict[str, Any] = {"failed": figure.text} if isinstance(figure, Failure) else {}
                if isinstance(figure, Figure):
                    entry = {
                        "median": round(figure.middle, 3),
                        "least": round(figure.low, 3),
                        "most": round(figure.high, 3),
                        "rounds": figure.rounds,
                        "memory": figure.memory,
                    }
                    entry |= {name: value for name, value in (("late", figure.late), ("items", figure.items)) if value}
                    times = self.figures.compare(int(version), size, kind, tool)
                    if times is not None and tool != COLLECTION:
                        entry["times_the_collection"] = round(times, 3)
                measured.setdefault(version, {}).setdefault(size, {}).setdefault(kind, {})[tool] = entry
        return {
            "machine": facts.get("machine"),
            "versions": facts.get("versions"),
            "servers": {str(v): facts.get(f"server {v}") for v in self.versions},
            "tools": facts.get("tools"),
            "sizes": {size: {"tables": parse_size(size).size} for size in self.sizes},
            "max_locks_per_transaction": {f"{v}/{s}": facts.get(f"locks {v}/{s}") or 64 for v, s in self.list_rows()},
            "seconds": measured,
            "wire": {
                name[5:]: {key: value for key, value in fact.items() if key != "queries"}
                for name, fact in facts.items()
                if name.startswith("wire ")
            },
            "results": {name[7:]: fact for name, fact in facts.items() if name.startswith("result ")},
            "too_many_locks": {name[15:]: fact for name, fact in facts.items() if name.startswith("too many locks ")},
            "must_reach": convert_to_data(self.reached),
        }
