# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The benchmark's performance targets, and the results that are compared with them."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import asdict, dataclass
from typing import Any

from benchmarks.figures import Figure, Figures
from benchmarks.names import AS_SENT, COLLECTION, PSQL, PYTHON, name_delayed
from benchmarks.sizes import GRANTS

MAIN, HUGE_SIZE = "100x100", "100x1000"

#: The maximum result size in characters. AWX drops results of 700,000 characters.
LARGEST = 500_000


@dataclass(frozen=True)
class Target:
    """A target, its formatted result, and whether it was met (None if it was not measured)."""

    asked: str
    reached: str
    met: bool | None


def _format_by_version(
    figures: Figures, versions: list[int], compute: Callable[[int], float | None], template: str
) -> tuple[str, list[float]]:
    results = {version: compute(version) for version in versions}
    values = {version: value for version, value in results.items() if value is not None}
    return ", ".join(f"{template.format(value)} on {version}" for version, value in values.items()), list(
        values.values()
    )


def check_targets(figures: Figures, versions: list[int], sizes: list[str], tools: list[str]) -> list[Target]:
    results: list[Target] = []

    def add_target(
        asked: str, compute: Callable[[int], float | None], show: str, enough: Callable[[float], bool]
    ) -> None:
        text, values = _format_by_version(figures, versions, compute, show)
        results.append(Target(asked, text or "not measured", all(map(enough, values)) if values else None))

    add_target(
        f"idle at {MAIN}: at most 0.4 s more than Python imports and catalog queries combined",
        lambda v: figures.compute_per_round(
            v, MAIN, "idle", (COLLECTION, PYTHON, PSQL), lambda own, *floors: own - sum(floors)
        ),
        "{:.2f} s more",
        lambda value: value <= 0.4,
    )
    for tool in tools:
        results.append(_compare_with_tool(figures, versions, sizes, tool))
    add_target(
        f"idle at {HUGE_SIZE}: at most 2.5 times idle at {MAIN}",
        lambda v: _compute_ratio(figures, (v, HUGE_SIZE, "idle"), (v, MAIN, "idle")),
        "{:.2f} times",
        lambda value: value <= 2.5,
    )
    add_target(
        f"apply at {MAIN}: at most 1.25 times the handwritten SQL",
        lambda v: figures.compute_per_round(v, MAIN, "apply", (COLLECTION, PSQL), lambda own, floor: own / floor),
        "{:.2f} times",
        lambda value: value <= 1.25,
    )
    add_target(
        f"plan at {MAIN}: at most 2 times idle",
        lambda v: _compute_ratio(figures, (v, MAIN, "plan"), (v, MAIN, "idle")),
        "{:.2f} times",
        lambda value: value <= 2,
    )
    add_target(
        "inspection: at most 12 round trips at every size",
        lambda v: max(_list_facts(figures, v, sizes, "inspection"), default=None),
        "{:.0f}",
        lambda value: value <= 12,
    )
    grown = {
        version: trips
        for version in versions
        if len(
            trips := _list_facts(
                figures, version, [size for size in sizes if size != HUGE_SIZE], "round_trips", "apply"
            )
        )
        > 1
    }
    text = "; ".join(f"{', '.join(map(str, trips))} on {version}" for version, trips in grown.items())
    met = all(len(set(trips)) == 1 for trips in grown.values()) if grown else None
    results.append(Target("apply: round trips do not increase with plan size", text or "not measured", met))
    add_target(
        f"apply at {MAIN} with 20 ms of latency: at most 1.5 s slower",
        lambda v: figures.compute_per_round(
            v, MAIN, "apply", (COLLECTION, name_delayed(COLLECTION, 20)), lambda near, away: away - near
        ),
        "{:.2f} s slower",
        lambda value: value <= 1.5,
    )
    add_target(
        f"peak memory at {HUGE_SIZE}: at most 200 MB",
        lambda v: find_peak(figures, v),
        "{:.0f} MB",
        lambda value: value <= 200,
    )
    results.append(_check_result(figures, GRANTS.name, figures.facts.get(f"result {GRANTS.name}")))
    for version in versions:
        planned = figures.facts.get(f"wire plan {version}/{HUGE_SIZE}")
        if planned:
            results.append(_check_result(figures, f"{HUGE_SIZE} on {version}", planned["result"]))
    return results


def find_peak(figures: Figures, version: int) -> float | None:
    """Return the peak memory of the module at the largest size, in MB."""
    tools = [("idle", COLLECTION), ("idle", AS_SENT), ("plan", COLLECTION), ("apply", COLLECTION)]
    measured = [figures.get(version, HUGE_SIZE, work, tool) for work, tool in tools]
    return max((figure.memory / 1e6 for figure in measured if isinstance(figure, Figure)), default=None)


def _compare_with_tool(figures: Figures, versions: list[int], sizes: list[str], tool: str) -> Target:
    least = {"pgsesame": 8.0, "community.postgresql": 300.0}.get(tool, 1.0)
    # The fixed factors apply to one size, but competing tools must be slower at every size.
    compared_sizes = [MAIN] if least > 1 else [size for size in sizes if size != HUGE_SIZE]
    asked = f"at least {least:.0f} times faster" if least > 1 else "faster"
    factors = [
        (size, times)
        for version in versions
        for size in compared_sizes
        if (times := figures.compare(version, size, "idle", tool)) is not None
    ]
    text = ", ".join(f"{times:.3g} times at {size}" for size, times in factors)
    why = figures.facts.get("tools", {}).get(tool, {}).get("why")
    met = all(times >= least if least > 1 else times > 1 for _size, times in factors) if factors else None
    return Target(f"idle: {asked} than {tool} at {' and '.join(compared_sizes)}", text or why or "not measured", met)


def _compute_ratio(figures: Figures, first: tuple[int, str, str], second: tuple[int, str, str]) -> float | None:
    numerator, denominator = figures.get_median(*first, COLLECTION), figures.get_median(*second, COLLECTION)
    return None if numerator is None or not denominator else numerator / denominator


def _list_facts(figures: Figures, version: int, sizes: list[str], name: str, *works: str) -> list[int]:
    values = []
    for size in sizes:
        for work in works or ("idle", "plan", "apply"):
            fact = figures.facts.get(f"wire {work} {version}/{size}")
            if fact:
                values.append(int(fact[name]))
    return values


def _check_result(figures: Figures, plan: str, result: dict[str, Any] | None) -> Target:
    asked = f"result size at {plan}: under {LARGEST:,} characters, with exact counts and a complete script"
    if not result:
        return Target(asked, "not measured", None)
    text = f"{result['counts']['grants']:,} grants in {result['characters']:,} characters"
    exact = result["counts_exact"] and result.get("script_ends_right", True)
    return Target(asked, f"{text}, {'exact' if exact else 'not exact'}", exact and result["characters"] < LARGEST)


def convert_to_data(targets: list[Target]) -> list[dict[str, Any]]:
    return [asdict(target) for target in targets]
