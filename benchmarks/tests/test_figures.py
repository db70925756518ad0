# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check medians and ratios, and the verdicts on the targets."""

from __future__ import annotations

from typing import Any

from benchmarks.figures import Failure, Figure, Figures
from benchmarks.names import COLLECTION, PSQL, PYTHON, name_delayed
from benchmarks.targets import Target, check_targets
from benchmarks.tests.samples import build_sample


def build_figures(rounds: dict[str, list[dict[str, Any]]], **facts: Any) -> Figures:
    return Figures({"rounds": rounds, "facts": facts})


def test_ratios_compare_within_a_round() -> None:
    rounds = [{COLLECTION: build_sample(own), PSQL: build_sample(floor)} for own, floor in ((1, 1), (30, 10), (4, 2))]
    figures = build_figures({"18/100x100/apply": rounds})
    assert figures.compute_per_round(18, "100x100", "apply", (COLLECTION, PSQL), lambda own, floor: own / floor) == 2
    assert figures.get(18, "100x100", "apply", COLLECTION) == Figure(4, 1, 30, 3, 1)
    assert (
        figures.compute_per_round(18, "100x100", "apply", (COLLECTION, PYTHON), lambda own, floor: own / floor) is None
    )


def test_tools_are_compared_with_the_run_just_before() -> None:
    figures = build_figures(
        {
            "18/10x10/idle": [{COLLECTION: build_sample(1)}],
            "18/10x10/idle beside pgsesame": [{COLLECTION: build_sample(2), "pgsesame": build_sample(20, late=600)}],
            "18/10x10/plan beside pgsesame": [{"pgsesame": {"failed": "it broke"}}],
        }
    )
    assert figures.compare(18, "10x10", "idle", "pgsesame") == 10
    assert figures.get_median(18, "10x10", "idle", COLLECTION) == 1
    # The tool timed out, so there is no time to show.
    assert figures.get_median(18, "10x10", "idle", "pgsesame") is None
    assert figures.get(18, "10x10", "plan", "pgsesame") == Failure("it broke")
    assert figures.get(18, "10x10", "apply", "pgsesame") is None


def check(figures: Figures, tools: list[str] | None = None) -> dict[str, Target]:
    targets = check_targets(figures, [16, 18], ["10x10", "100x100", "100x1000"], tools or [])
    return {target.asked: target for target in targets}


def find_target(targets: dict[str, Target], beginning: str) -> Target:
    (target,) = (target for asked, target in targets.items() if asked.startswith(beginning))
    return target


def test_missing_measurements_yield_no_verdict() -> None:
    assert {target.met for target in check(build_figures({}), ["pgsesame"]).values()} == {None}


def test_target_applies_to_every_version() -> None:
    def build_rounds(own: float) -> list[dict[str, Any]]:
        near = {COLLECTION: build_sample(own), PYTHON: build_sample(0.5), PSQL: build_sample(0.1)}
        return [{**near, name_delayed(COLLECTION, 20): build_sample(own + 1)}]

    figures = build_figures({"16/100x100/idle": build_rounds(0.9), "18/100x100/idle": build_rounds(1.2)})
    target = find_target(check(figures), "idle at 100x100: at most 0.4 s")
    assert (target.reached, target.met) == ("0.30 s more on 16, 0.60 s more on 18", False)
    figures = build_figures({"16/100x100/idle": build_rounds(0.9), "18/100x100/idle": build_rounds(1.0)})
    assert find_target(check(figures), "idle at 100x100: at most 0.4 s").met


def test_sizes_are_compared_by_median() -> None:
    figures = build_figures(
        {
            "18/100x100/idle": [{COLLECTION: build_sample(1)}],
            "18/100x100/plan": [{COLLECTION: build_sample(2.1)}],
            "18/100x1000/idle": [{COLLECTION: build_sample(2.4, memory=190_000_000)}],
        }
    )
    assert find_target(check(figures), "idle at 100x1000").met
    assert not find_target(check(figures), "plan at 100x100").met
    assert find_target(check(figures), "peak memory").reached == "190 MB on 18"


def test_growing_number_of_round_trips_misses_the_target() -> None:
    def build_wire(trips: int) -> dict[str, Any]:
        return {"round_trips": trips, "inspection": 3}

    facts = {"wire apply 18/10x10": build_wire(16), "wire apply 18/100x100": build_wire(16)}
    assert find_target(check(build_figures({}, **facts)), "apply: round trips").met
    facts["wire apply 18/100x100"] = build_wire(17)
    assert find_target(check(build_figures({}, **facts)), "apply: round trips").met is False
    facts["wire idle 18/100x1000"] = {"round_trips": 20, "inspection": 13}
    assert find_target(check(build_figures({}, **facts)), "inspection").reached == "13 on 18"
    assert find_target(check(build_figures({}, **facts)), "inspection").met is False


def test_each_tool_has_its_own_factor() -> None:
    def build_rounds(tool: str, seconds: float) -> dict[str, list[dict[str, Any]]]:
        return {f"18/100x100/idle beside {tool}": [{COLLECTION: build_sample(1), tool: build_sample(seconds)}]}

    figures = build_figures(
        {**build_rounds("pgsesame", 7.5), **build_rounds("pgroles", 1.5), **build_rounds("community.postgresql", 400)}
    )
    targets = check(figures, ["pgsesame", "pgroles", "community.postgresql", "ldap2pg"])
    assert [
        find_target(targets, f"idle: {text}").met for text in ("at least 8", "faster than pgroles", "at least 300")
    ] == [
        False,
        True,
        True,
    ]
    assert find_target(targets, "idle: faster than ldap2pg").met is None


def test_results_have_to_be_small_and_exact() -> None:
    result = {"counts": {"grants": 31000}, "characters": 400_000, "counts_exact": True}

    def check_result(**more: Any) -> bool | None:
        return find_target(
            check(build_figures({}, **{"result 26x100": {**result, **more}})), "result size at 26x100"
        ).met

    assert check_result()
    assert check_result(script_ends_right=True)
    assert not check_result(characters=500_000)
    assert not check_result(counts_exact=False)
