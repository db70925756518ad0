# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check the generated Markdown, the chart and the measurement files."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import pytest

from benchmarks import store as store_module
from benchmarks.bench import is_complete
from benchmarks.figures import Failure, Figure, Figures
from benchmarks.names import COLLECTION, PSQL, PYTHON
from benchmarks.plot import Line, Panel, draw, find_decades, spread_labels
from benchmarks.report import PAGE, Page, fill_sections, format_figure, write_report
from benchmarks.scenario import Scenario
from benchmarks.sizes import SIZES, VERSIONS, Settings, choose_lock_limit, compute_summary, read_settings
from benchmarks.store import Store, build_key
from benchmarks.tests.samples import build_sample


def test_cell_shows_the_range() -> None:
    assert format_figure(Figure(1.234, 1.1, 1.3, 5)) == "1.23 s (1.10-1.30)"
    assert format_figure(Figure(12.34, 12.34, 12.34, 1), 9.87654) == "12.3 s, 9.88 times"
    assert format_figure(Figure(1234, 1234, 1234, 1, items=60)) == "1,234 s, scaled from 60 items"
    assert format_figure(Figure(600, 600, 600, 1, late=600.0), 30) == "timed out after 10 min"
    assert format_figure(Failure("a | b")) == "failed: a / b"
    assert format_figure(None) == ""


def test_sections_can_be_filled_repeatedly() -> None:
    page = "a\n<!-- begin: one -->\nold\n<!-- end: one -->\nb\n<!-- begin: two -->\n<!-- end: two -->\n"
    filled = fill_sections(page, {"one": "new", "two": "| x |"})
    assert (
        filled == "a\n<!-- begin: one -->\nnew\n<!-- end: one -->\nb\n<!-- begin: two -->\n| x |\n<!-- end: two -->\n"
    )
    assert fill_sections(filled, {"one": "new", "two": "| x |"}) == filled
    with pytest.raises(ValueError, match="one"):
        fill_sections(page, {"one": "new"})


def build_data() -> dict[str, Any]:
    rounds: dict[str, Any] = {}
    for number, size in enumerate(("10x10", "20x50"), start=1):
        floors = {PYTHON: build_sample(0.4), PSQL: build_sample(0.05 * number)}
        rounds[build_key(18, size, "idle")] = [{COLLECTION: build_sample(0.9 * number, 50_000_000), **floors}]
        rounds[build_key(18, size, "apply")] = [
            {COLLECTION: build_sample(1.5 * number), PSQL: build_sample(0.5 * number)}
        ]
        rounds[build_key(18, size, "idle beside pgsesame")] = [
            {COLLECTION: build_sample(1), "pgsesame": build_sample(5 * number)}
        ]
    return {"rounds": rounds, "facts": {"tools": {"pgsesame": {"version": "1.0", "why": ""}}, "machine": {"cores": 2}}}


def test_write_all_files(tmp_path: Path) -> None:
    summary = write_report(build_data(), Settings((18,), ("10x10", "20x50")), tmp_path)
    assert re.search(r"^\d+ reached, \d+ missed, \d+ not measured: see ", summary.splitlines()[-1])
    page = (tmp_path / PAGE.name).read_text()
    assert "| 18 | 10x10 | 0.90 s |  | 0.40 s | 0.05 s | 5.00 s, 5 times |" in page
    results = json.loads((tmp_path / "benchmarks.json").read_text())
    assert results["seconds"]["18"]["20x50"]["idle"]["pgsesame"]["times_the_collection"] == 10
    assert results["must_reach"]
    chart = ElementTree.parse(tmp_path / "benchmarks.svg").getroot()  # noqa: S314
    texts = ["".join(element.itertext()) for element in chart.iter("{http://www.w3.org/2000/svg}text")]
    assert {"this collection", "pgsesame", "handwritten SQL", "1 s", "tables"} <= set(texts)


def test_write_without_measurements(tmp_path: Path) -> None:
    write_report({"rounds": {}, "facts": {}}, Settings(), tmp_path)
    ElementTree.parse(tmp_path / "benchmarks.svg")  # noqa: S314


def test_every_table_has_a_row_for_each_size() -> None:
    page = Page(Figures(build_data()), [16, 18], ["10x10"], [], [])
    for name in ("idle", "apply", "plan", "memory", "wire"):
        rows = page.write_sections()[name].splitlines()[2:]
        assert [row.split(" | ")[0] for row in rows] == ["| 16", "| 18"], name


def test_scale_encloses_values() -> None:
    assert find_decades([0.3, 20]) == (-1, 2)
    assert find_decades([10, 100]) == (1, 2)
    assert find_decades([10]) == (1, 2)


def test_labels_do_not_overlap() -> None:
    assert spread_labels([10, 11, 50], 15, 0, 100) == [10, 25, 50]
    assert spread_labels([99, 98], 15, 0, 100) == [100, 85]
    assert spread_labels([5.0], 15, 10, 100) == [10]


def test_special_characters_are_escaped() -> None:
    panels = [Panel("a < b", (Line("x & y", ((100, 1.0), (1000, 2.0))), Line("floor", (), floor=True)))]
    ElementTree.fromstring(draw(panels, "<t>"))  # noqa: S314


def test_run_continues_unless_the_code_changed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    path = tmp_path / "results.json"
    store = Store(path)
    store.add_round(build_key(18, "10x10", "idle"), {COLLECTION: build_sample(1)})
    store.set_fact("machine", {"cores": 2})
    next_store = Store(path)
    assert next_store.continued
    assert next_store.get_rounds("18/10x10/idle") == [{COLLECTION: build_sample(1)}]
    monkeypatch.setattr(store_module, "compute_signature", lambda: "other code")
    changed = Store(path)
    assert not changed.continued
    assert changed.get_rounds("18/10x10/idle") == [] and changed.get_fact("machine") is None
    assert Store(path, allow_stale=True).get_fact("machine") == {"cores": 2}


def test_only_complete_runs_are_published(tmp_path: Path) -> None:
    store, settings = Store(tmp_path / "results.json"), Settings()
    for version in VERSIONS:
        for size in SIZES:
            assert not is_complete(store, settings)
            store.set_fact(f"done {version}/{size}", settings.description)
    assert not is_complete(store, settings)
    store.set_fact("result 26x100", {})
    assert is_complete(store, settings)
    # Fewer rounds do not count as complete.
    assert not is_complete(store, Settings(rounds=1))


def test_read_settings() -> None:
    assert read_settings({}) == Settings() and Settings().whole
    assert read_settings({"BENCH_PG": "", "BENCH_SIZES": "", "BENCH_ROUNDS": "", "BENCH_TOOLS": ""}).whole
    settings = read_settings(
        {"BENCH_PG": "16", "BENCH_SIZES": "10x10, 20x50", "BENCH_ROUNDS": "2", "BENCH_TOOLS": "pgsesame"}
    )
    assert (settings.versions, settings.sizes, settings.rounds) == ((16,), ("10x10", "20x50"), 2)
    assert settings.wants("pgsesame") and not settings.wants("pgroles") and not settings.whole
    assert not read_settings({"BENCH_TOOLS": "none"}).wants("pgsesame")
    quick = read_settings({"BENCH_SIZES": "100x1000"}, quick=True)
    assert (quick.versions, quick.sizes, quick.rounds) == (VERSIONS[-1:], SIZES[:1], 1)
    assert not quick.whole and not quick.wants("pgsesame")
    with pytest.raises(SystemExit, match="10by10 is not a size"):
        read_settings({"BENCH_SIZES": "10by10"})


def test_lock_table_is_larger_only_if_needed() -> None:
    assert choose_lock_limit(18, Scenario(20, 50)) is None
    assert choose_lock_limit(18, Scenario(100, 100)) == 1024
    assert choose_lock_limit(17, Scenario(100, 1000)) is None


def test_expected_counts() -> None:
    scenario = Scenario(3, 3)
    # reader: 3 + 10 + 10; editor: 12 + 10 + 6 + 10; app: 9 + 10 + 3 + 10; each USAGE on the schema.
    assert compute_summary(scenario) == {"roles": 24, "memberships": 45, "grants": 3 * (23 + 38 + 32 + 3)}
