# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test the measurements and the checks on what is measured, without asserting anything about speed."""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from layout import ROOT

from benchmarks import bench, report, shapes
from benchmarks.cluster import MORE_LOCKS, Cluster, Command, Cost, Failed, start_cluster
from benchmarks.comparison import tools
from benchmarks.comparison.scenario import Scenario
from benchmarks.plays import PING, RECONCILE, as_module, measure_play, write_play
from tests.support import servers

VERSION = servers.DEFAULT


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    with start_cluster(VERSION, []) as started:
        yield started


def run_python(cluster: Cluster, code: str) -> tuple[Cost, str]:
    return cluster.measure(Command([sys.executable, "-c", code]))


def test_memory_is_that_of_the_program(cluster: Cluster) -> None:
    ballast = b"x" * (200 << 20)
    small, _output = run_python(cluster, "pass")
    large, _output = run_python(cluster, "x = b'x' * (100 << 20)")
    assert small.memory < 100 < large.memory < len(ballast) >> 20


def test_cpu_time_of_a_finished_backend_counts_for_the_server(cluster: Cluster) -> None:
    work = "DO $$ BEGIN FOR i IN 1..2000000 LOOP PERFORM i; END LOOP; END $$"
    cost, _output = cluster.measure(Command([str(servers.install_psql()), "--command", work]))
    assert cost.server > 5 * cost.client > 0


def test_each_round_trip_is_counted_and_delayed() -> None:
    with start_cluster(VERSION, [], latency=100) as distant:
        cost, output = distant.measure(Command([str(servers.install_psql()), "-At", *["--command", "SELECT 7"] * 4]))
    assert output.split() == ["7"] * 4
    # The TCP handshake and the login come first.
    assert cost.round_trips == 6
    assert cost.wall > 0.6


def test_round_trips_that_overlap_count_once() -> None:
    code = """
import psycopg
connections = [psycopg.connect(autocommit=True, gssencmode="disable").pgconn for _ in range(2)]
for connection in connections:
    connection.enter_pipeline_mode()
    for _ in range(3):
        connection.send_query_params(b"SELECT 1", None)
        connection.pipeline_sync()
for connection in connections:
    assert connection.get_result().ntuples == 1
"""
    with start_cluster(VERSION, [], latency=500) as distant:
        cost, _output = run_python(distant, code)
    assert cost.round_trips == 5


def test_module_runs_with_the_other_interpreter(cluster: Cluster) -> None:
    play = as_module(write_play(cluster.work / "site.yml", [{RECONCILE: {"manifest": {"roles": []}}}]), cluster.work)
    measure_play(cluster, play, changed_hosts=0)
    (cluster.work / "host-python").write_text("#!/bin/sh\necho broken interpreter\n")
    with pytest.raises(Failed, match="broken interpreter"):
        measure_play(cluster, play, changed_hosts=0)


def test_failing_program_raises(cluster: Cluster) -> None:
    with pytest.raises(Failed, match="code 1:\nno such thing"):
        run_python(cluster, "raise SystemExit('no such thing')")


def test_environment_of_the_shell_is_ignored(cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PGOPTIONS", "-c jit=off")
    monkeypatch.setenv("ANSIBLE_FORKS", "1")
    _cost, output = run_python(cluster, "import os; print(os.getenv('PGOPTIONS'), os.getenv('ANSIBLE_FORKS'))")
    assert output == "None None\n"


def test_play_without_the_expected_changes_is_rejected(cluster: Cluster) -> None:
    with pytest.raises(Failed, match="changed 0 hosts instead of 1"):
        measure_play(cluster, write_play(cluster.work / "ping.yml", [PING]), changed_hosts=1)


def test_tool_that_grants_too_little_is_rejected(monkeypatch: pytest.MonkeyPatch) -> None:
    commands = {"lazy": {"first apply": Command(["true"])}}
    monkeypatch.setattr(tools, "_write_commands", lambda *_arguments: commands)
    with pytest.raises(Failed, match="lazy did not produce the expected privileges"):
        tools.compare_tools(Scenario(1, 1), {}, VERSION, rounds=1)


def test_no_two_tables_have_the_same_readers() -> None:
    shape = shapes.build_acls(105)
    readers: dict[tuple[str, str], set[str]] = {}
    for schema, names in shape.tables.items():
        readers.update({(schema, name): set() for name in names})
    for grant in shape.manifest["grants"]:
        if grant["object"]["name"] != "*":
            for name in grant["object"]["name"]:
                readers[grant["object"]["schema"], name].add(grant["role"])
    assert len(set(map(frozenset, readers.values()))) == 105


def test_shape_that_overflows_the_lock_table_is_measured_with_more_locks(monkeypatch: pytest.MonkeyPatch) -> None:
    tiny_lock_table = "max_locks_per_transaction = 10\nmax_connections = 10\n"
    monkeypatch.setattr("benchmarks.cluster._SETTINGS", tiny_lock_table)
    _costs, locks = shapes.measure_shape(shapes.build_acls(2500), VERSION, rounds=1)
    assert locks == MORE_LOCKS


@pytest.mark.parametrize(
    ("name", "value"),
    [("BENCH_SHAPES", "tenant:5"), ("BENCH_SIZES", "10"), ("BENCH_TOOLS", "other"), ("BENCH_PG", "16,18")],
)
def test_invalid_variable_is_rejected(name: str, value: str) -> None:
    with pytest.raises(SystemExit, match=f'invalid value "{value}" in {name}'):
        bench.read_settings({name: value})


@pytest.mark.parametrize(
    ("part", "rounds", "fails", "is_published"),
    # make exports variables that are not set as empty strings.
    [("all", "", False, True), ("all", "", True, False), ("all", "3", False, False), ("jobs", "", False, False)],
)
def test_only_a_complete_default_run_is_published(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, part: str, rounds: str, fails: bool, is_published: bool
) -> None:
    def measure(*_arguments: object) -> bool:
        report.save_results(tmp_path, {})
        return not fails

    monkeypatch.setattr(bench, "prepare", lambda *_arguments: {})
    monkeypatch.setattr(bench, "measure", measure)
    monkeypatch.setattr(bench, "PUBLISHED", tmp_path / "docs")
    monkeypatch.setenv("BENCH_ROUNDS", rounds)
    monkeypatch.setattr(sys, "argv", ["bench", part, "--to", str(tmp_path)])
    assert bench.main() == int(fails)
    assert (tmp_path / "docs").exists() == is_published


def test_every_shape_and_job_runs(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    names = [f"{kind}:2" for kind in shapes.SHAPES]
    variables = {"PG": str(VERSION), "JOBS": "4x2", "SHAPES": ",".join(names), "SIZES": "1x2@1,1x2x3", "TOOLS": "none"}
    for name, value in variables.items():
        monkeypatch.setenv(f"BENCH_{name}", value)
    monkeypatch.setattr(sys, "argv", ["bench", "--to", str(tmp_path)])
    assert bench.main() == 0
    text = (tmp_path / "benchmarks.json").read_text()
    results = json.loads(text)
    assert list(results["shapes"]) == names
    assert set(results["tools"]["1x2@1"]["seconds"]) == {tools.PING_PLAY, tools.COLLECTION, tools.SQL}
    assert set(results["tools"]["1x2x3"]["seconds"]) == {tools.PING_PLAY, tools.COLLECTION}
    assert str(ROOT) not in text
    page = (tmp_path / "benchmarks.md").read_text()
    assert "| 2 hosts |" in page and page.count("| 1x2 at 1 ms | first apply |") == 2
    assert "| 1x2 in 3 databases | no-op |" in page
    assert "| Job | 2 databases with 4 tables each |" in page and "| expiry job, everything due |" in page
