# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compute medians, ranges, and ratios within one round from the measurements."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from statistics import median
from typing import Any

from benchmarks.names import COLLECTION
from benchmarks.store import Round, build_key


@dataclass(frozen=True)
class Figure:
    """Median, minimum and maximum of a tool's rounds, in seconds."""

    middle: float
    low: float
    high: float
    rounds: int
    #: Peak memory in bytes.
    memory: int = 0
    #: The timeout in seconds, if the tool exceeded it.
    late: float = 0.0
    #: The number of items, if the time was extrapolated from a sample.
    items: int = 0


@dataclass(frozen=True)
class Failure:
    """The reason for a missing figure."""

    text: str


class Figures:
    def __init__(self, data: dict[str, Any]) -> None:
        self.data = data
        self.facts: dict[str, Any] = data["facts"]

    def get_rounds(self, version: int, size: str, work: str) -> list[Round]:
        rounds: list[Round] = self.data["rounds"].get(build_key(version, size, work), [])
        return rounds

    def get(self, version: int, size: str, work: str, tool: str) -> Figure | Failure | None:
        """Return None if the tool was not measured."""
        rounds = [measured for name in _get_workloads(work, tool) for measured in self.get_rounds(version, size, name)]
        samples = [measured[tool] for measured in rounds if tool in measured]
        if not samples:
            return None
        failed = next((sample["failed"] for sample in samples if "failed" in sample), None)
        if failed:
            return Failure(failed)
        seconds = [sample["seconds"] for sample in samples]
        return Figure(
            median(seconds),
            min(seconds),
            max(seconds),
            len(seconds),
            max(sample["memory"] for sample in samples),
            max(sample.get("late", 0.0) for sample in samples),
            max(sample.get("items", 0) for sample in samples),
        )

    def get_median(self, version: int, size: str, work: str, tool: str) -> float | None:
        """Return the median, or None if the tool failed or timed out."""
        figure = self.get(version, size, work, tool)
        return figure.middle if isinstance(figure, Figure) and not figure.late else None

    def compute_per_round(
        self, version: int, size: str, work: str, tools: tuple[str, ...], compute: Callable[..., float]
    ) -> float | None:
        """Compute a value from these tools' times in each round, and return the median."""
        values = [
            compute(*(measured[tool]["seconds"] for tool in tools))
            for measured in self.get_rounds(version, size, work)
            if all("seconds" in measured.get(tool, {}) for tool in tools)
        ]
        return median(values) if values else None

    def compare(self, version: int, size: str, work: str, other: str) -> float | None:
        """Return the ratio of a tool's time to the collection's, which is a lower bound if the tool timed out."""
        for name in _get_workloads(work, other):
            factor = self.compute_per_round(version, size, name, (COLLECTION, other), lambda own, its: its / own)
            if factor is not None:
                return factor
        return None


def _get_workloads(work: str, tool: str) -> tuple[str, ...]:
    return (work, f"{work} beside {tool}", f"{work} far psql")
