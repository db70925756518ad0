# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test the page that is generated from the results."""

from __future__ import annotations

from typing import Any

from benchmarks.comparison.tools import COLLECTION, COMMUNITY, PING_PLAY, SQL
from benchmarks.report import PUBLISHED, read_results, render_page

SETUP: dict[str, Any] = {
    "date": "2026-01-02",
    "commit": "abc",
    "machine": "2 cores",
    "versions": "PostgreSQL 18.1",
    "minutes": 9,
    "rounds": 1,
    "tools": {"pgroles": "0.15.0"},
}


def build_shape(client: float = 1.5, locks: int | None = None) -> dict[str, Any]:
    cost = {"wall": 2.0, "client": client, "server": 0.25, "memory": 70.2}
    runs = dict.fromkeys(("plan", "first apply", "no-op", "one change"), cost)
    runs["ping"] = {**cost, "wall": 0.5}
    runs["plan"] = {**cost, "client": 1.0, "memory": 90.0}
    return {"locks": locks, "runs": runs}


def test_published_page_shows_the_published_results() -> None:
    assert render_page(read_results(PUBLISHED)) == (PUBLISHED / "benchmarks.md").read_text()


def test_shape_is_shown_with_the_setup() -> None:
    page = render_page({"setup": SETUP, "shapes": {"acls:5000": build_shape()}})
    assert "Measured on 2026-01-02 at commit abc, on 2 cores, using PostgreSQL 18.1. The run took 9 min." in page
    assert "| 5,000 distinct ACLs | 0.50 | 2.0 | 2.0 | 2.0 | 2.0 | 90 MB |" in page
    assert "## Performance limitations" not in page


def test_superlinear_growth_and_lock_limits_are_losses() -> None:
    shapes = {
        "tenants:10": build_shape(1),
        "tenants:100": build_shape(13),
        "logins:10": build_shape(1),
        "logins:100": build_shape(11.9, locks=2048),
    }
    losses = render_page({"setup": SETUP, "shapes": shapes}).partition("## Performance limitations")[2]
    assert "The client uses 13 times as much CPU time for 100 tenants as for 10 tenants (no-op)." in losses
    assert "as for 10 logins" not in losses
    assert "The first apply for 100 logins overflows the default lock table" in losses


def test_faster_tools_are_losses() -> None:
    seconds = {
        PING_PLAY: {"no-op": 0.5},
        COLLECTION: {"plan": 1.0, "first apply": 2.0, "no-op": 1.0},
        SQL: {"first apply": 3.0},
        "pgroles": {"plan": 0.25, "first apply": 4.0, "no-op": 0.5},
        COMMUNITY: {"first apply": 500.0, "no-op": 400.0},
    }
    page = render_page({"setup": SETUP, "tools": {"10x10": {"seconds": seconds}}})
    assert "| 10x10 | no-op | 1.0 |  | 0.50 (0.50) | about 400 (400) |" in page
    assert "| pgroles 0.15.0 |" in page
    assert [line for line in page.splitlines() if "slower" in line] == [
        "- This collection is slower than pgroles at 10x10 (plan, no-op)."
    ]
