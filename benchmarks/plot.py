# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Plot time against the number of tables as a log-log SVG chart, with one panel per workload.

Colors follow the reader's light or dark preference, and the chart has its own background so that it is readable
anywhere. The panels are stacked vertically to keep the text legible on narrow screens.
"""

from __future__ import annotations

import math
from collections.abc import Iterable
from dataclasses import dataclass
from xml.sax.saxutils import escape

WIDTH, PANEL, TOP, BOTTOM = 600, 280, 48, 50
LEFT, RIGHT = 70, 190
GAP = 17

#: Colorblind-safe pairs for light and dark mode.
_COLOURS = (
    ("#0072b2", "#56b4e9"), ("#d55e00", "#f0883e"), ("#007a5e", "#2fd0a2"), ("#a8437a", "#e08abf"), ("#7a6a00", "#e6d44a"),
)  # fmt: skip
_GREY = ("#6b7280", "#9aa3af")


@dataclass(frozen=True)
class Line:
    """A tool's times by number of tables. A floor is a lower bound, drawn for reference."""

    name: str
    points: tuple[tuple[int, float], ...]
    floor: bool = False


@dataclass(frozen=True)
class Panel:
    title: str
    lines: tuple[Line, ...]


def find_decades(values: Iterable[float]) -> tuple[int, int]:
    """Return the exponents of the powers of ten that enclose the values."""
    logs = [math.log10(value) for value in values]
    low, high = math.floor(min(logs)), math.ceil(max(logs))
    return low, max(high, low + 1)


def spread_labels(positions: list[float], gap: float, low: float, high: float) -> list[float]:
    """Move positions apart, in the same order, with at least `gap` between them and within the limits."""
    order = sorted(range(len(positions)), key=lambda number: positions[number])
    spread: list[float] = []
    for number in order:
        spread.append(max(positions[number], spread[-1] + gap if spread else low))
    limit = high
    for index in reversed(range(len(spread))):
        spread[index] = min(spread[index], limit)
        limit = spread[index] - gap
    result = [0.0] * len(positions)
    for number, position in zip(order, spread):
        result[number] = position
    return result


def _format_number(value: float) -> str:
    return f"{value:,.0f}" if value >= 1 else f"{value:g}"


def _write_style(count: int) -> str:
    def write_rules(shade: int) -> str:
        ground, text, grid = (("#ffffff", "#1f2933", "#d9dee5"), ("#161b22", "#e6edf3", "#333b46"))[shade]
        lines = "".join(
            f".c{number}{{stroke:{pair[shade]}}}.t{number}{{fill:{pair[shade]}}}"
            for number, pair in enumerate(_COLOURS[:count])
        )
        grey = _GREY[shade]
        return (
            f".ground{{fill:{ground}}}text{{fill:{text}}}.grid{{stroke:{grid}}}{lines}"
            f".floor{{stroke:{grey}}}.tfloor{{fill:{grey}}}"
        )

    return (
        "text{font:15px system-ui,sans-serif}.title{font-weight:600;font-size:17px}"
        ".line{fill:none;stroke-width:2}.main{stroke-width:4}.floor{stroke-dasharray:5 4}.grid{stroke-width:1}"
        f"{write_rules(0)}@media (prefers-color-scheme: dark){{{write_rules(1)}}}"
    )


def draw(panels: list[Panel], title: str) -> str:
    """Draw the chart. The first line that is not a floor is emphasized."""
    names = list(dict.fromkeys(line.name for panel in panels for line in panel.lines if not line.floor))
    height = len(panels) * (PANEL + TOP + BOTTOM)
    elements = [
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}" role="img" aria-labelledby="title">',
        f'<title id="title">{escape(title)}</title>',
        f"<style>{_write_style(len(names))}</style>",
        f'<rect class="ground" width="{WIDTH}" height="{height}" rx="8"/>',
    ]
    for number, panel in enumerate(panels):
        if any(line.points for line in panel.lines):
            elements += _draw_panel(panel, names, number * (PANEL + TOP + BOTTOM) + TOP)
    return "\n".join([*elements, "</svg>", ""])


def _draw_panel(panel: Panel, names: list[str], top: int) -> list[str]:
    low_x, high_x = find_decades(x for line in panel.lines for x, _y in line.points)
    low_y, high_y = find_decades(y for line in panel.lines for _x, y in line.points)

    def find_x(value: float) -> float:
        return LEFT + (math.log10(value) - low_x) / (high_x - low_x) * (WIDTH - LEFT - RIGHT)

    def find_y(value: float) -> float:
        return top + (high_y - math.log10(value)) / (high_y - low_y) * PANEL

    parts = [f'<text class="title" x="16" y="{top - 18}">{escape(panel.title)}</text>']
    for power in range(low_y, high_y + 1):
        y = find_y(10.0**power)
        parts.append(f'<line class="grid" x1="{LEFT}" x2="{WIDTH - RIGHT}" y1="{y:.1f}" y2="{y:.1f}"/>')
        parts.append(f'<text x="{LEFT - 8}" y="{y + 5:.1f}" text-anchor="end">{_format_number(10.0**power)} s</text>')
    for power in range(low_x, high_x + 1):
        x = find_x(10.0**power)
        parts.append(f'<line class="grid" x1="{x:.1f}" x2="{x:.1f}" y1="{top}" y2="{top + PANEL}"/>')
        parts.append(
            f'<text x="{x:.1f}" y="{top + PANEL + 19}" text-anchor="middle">{_format_number(10.0**power)}</text>'
        )
    parts.append(
        f'<text x="{(LEFT + WIDTH - RIGHT) / 2:.0f}" y="{top + PANEL + 38}" text-anchor="middle">tables</text>'
    )
    drawn = [line for line in panel.lines if line.points]
    labels = spread_labels([find_y(line.points[-1][1]) for line in drawn], GAP, top + 4, top + PANEL)
    for line, label in zip(drawn, labels):
        index = names.index(line.name) if not line.floor else 0
        stroke, fill = ("floor", "tfloor") if line.floor else (f"c{index}", f"t{index}")
        thick = " main" if not line.floor and index == 0 else ""
        points = " ".join(f"{find_x(x):.1f},{find_y(y):.1f}" for x, y in line.points)
        parts.append(f'<polyline class="line{thick} {stroke}" points="{points}"/>')
        parts += [
            f'<circle class="{fill}" cx="{find_x(x):.1f}" cy="{find_y(y):.1f}" r="{4 if thick else 3}"/>'
            for x, y in line.points
        ]
        end = find_x(line.points[-1][0])
        parts.append(
            f'<line class="grid" x1="{end + 5:.1f}" y1="{find_y(line.points[-1][1]):.1f}" x2="{WIDTH - RIGHT + 8}" y2="{label:.1f}"/>'
        )
        parts.append(f'<text class="{fill}" x="{WIDTH - RIGHT + 11}" y="{label + 5:.1f}">{escape(line.name)}</text>')
    return parts
