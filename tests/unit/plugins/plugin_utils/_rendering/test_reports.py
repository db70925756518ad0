# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test writing a database's report files over whatever earlier runs and reviewers left in the directory."""

from __future__ import annotations

import csv
import io
import os
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.reports import (
    WrittenReports,
    write_reports,
)
from ansible_collections.pg_access.reconcile.tests.support.unit.reports import report_of
from ansible_collections.pg_access.reconcile.tests.support.unit.world import World

pytest.importorskip("psycopg")

MANIFEST = {"schemas": [{"name": "s"}], "roles": [{"name": "app", "privilege_reconciliation": "additive"}]}


@pytest.fixture
def world() -> World:
    world = World()
    world.role("app")
    world.schema("s", "postgres", ("app", "USAGE", "postgres"))
    world.objects("table", "s", ["t1", "t2", "t3", "t4", "t5"], "postgres", ("app", "SELECT", "postgres"))
    return world


@pytest.fixture
def report(world: World) -> dict[str, Any]:
    return report_of(world, MANIFEST)


def test_file_names_start_with_the_escaped_database(report: dict[str, Any], tmp_path: Path) -> None:
    assert write_reports(str(tmp_path), "../x", report, "db1") == WrittenReports()
    suffixes = ["-backlog.yml", "-review.csv", "-review.json", ".html"]
    assert sorted(os.listdir(tmp_path)) == [f"..%2Fx{suffix}" for suffix in suffixes]


def test_backlog_names_every_object_and_is_removed_when_empty(report: dict[str, Any], tmp_path: Path) -> None:
    write_reports(str(tmp_path), "db", report, "db1")
    assert "name: [t1, t2, t3, t4, t5]" in (tmp_path / "db-backlog.yml").read_text(encoding="utf-8")
    write_reports(str(tmp_path), "db", {**report, "backlog": None}, "db1")
    assert not (tmp_path / "db-backlog.yml").exists()


def test_backlog_declares_privileges_only_in_usable_schemas(world: World) -> None:
    """The privileges of all three schemas share an entry."""
    world.schema("s2", "postgres", ("app", "USAGE", "postgres"))
    world.schema("closed", "postgres")
    for schema in ("s2", "closed"):
        world.objects("table", schema, ["t1", "t2", "t3", "t4", "t5"], "postgres", ("app", "SELECT", "postgres"))
    report = report_of(world, {**MANIFEST, "schemas": [{"name": ["s", "s2", "closed"]}]})
    (entry,) = [entry for entry in report["backlog"]["grants"] if entry["object"]["type"] == "table"]
    assert entry["object"]["schema"] == ["s", "s2"]


def test_masking_does_not_break_the_report(world: World, tmp_path: Path) -> None:
    report = report_of(world, MANIFEST, leaks=lambda text: text == "t2" or "0" in text)
    assert write_reports(str(tmp_path), "db", report, "db1") == WrittenReports()
    for path in tmp_path.iterdir():
        assert "t1" in path.read_text(encoding="utf-8") and not re.search(r"\bt2\b", path.read_text(encoding="utf-8"))


def test_unwritable_file_is_a_warning(report: dict[str, Any], tmp_path: Path) -> None:
    (tmp_path / "db.html").mkdir()
    assert write_reports(str(tmp_path), "db", report, "db1").warnings == [
        f'could not write file "{tmp_path}/db.html": Is a directory'
    ]
    assert (tmp_path / "db-review.csv").exists()


def test_bug_in_one_file_does_not_prevent_the_others(report: dict[str, Any], tmp_path: Path) -> None:
    del report["access"]["matrix"]
    (bug,) = write_reports(str(tmp_path), "db", report, "db1").bugs
    assert "KeyError" in bug.message
    assert sorted(os.listdir(tmp_path)) == ["db-backlog.yml", "db-review.csv", "db-review.json"]


def test_review_names_every_login_in_cells_that_a_spreadsheet_can_hold(world: World, tmp_path: Path) -> None:
    logins = [f"={'x' * 50}{number:04}" for number in range(700)]
    for name in logins:
        world.role(name, login=True)
    world.database("app", "postgres", ("PUBLIC", "CONNECT", "postgres"))
    world.table("s", "tokens", "postgres", ("PUBLIC", "SELECT", "postgres"))
    write_reports(str(tmp_path), "db", report_of(world, MANIFEST), "db1")
    text = (tmp_path / "db-review.csv").read_text(encoding="utf-8-sig")
    lines = list(csv.DictReader(io.StringIO(text)))
    cells = [cell for line in lines for cell in line.values()]
    assert max(map(len, cells)) < 32_767 and not any(cell.startswith("=") for cell in cells)

    first = [line for line in lines if line["number"] == "1"]
    assert [line["id"] for line in first[1:]] == ["continued", "continued"]
    assert ", ".join(line["logins"].lstrip("'") for line in first) == ", ".join(logins)
    (tokens,) = [line for line in lines if line["object"] == "table s.tokens"]
    assert tokens["logins"] == "the same logins as in row number 1"
    assert {line["role"].lstrip("'") for line in lines if line["source"] == "login"} == {*logins, "postgres"}


def test_rendering_does_not_import_the_driver() -> None:
    program = f"import sys, {write_reports.__module__}; sys.exit('psycopg' in sys.modules)"
    environment = {**os.environ, "PYTHONPATH": os.pathsep.join(filter(None, sys.path))}
    subprocess.run([sys.executable, "-c", program], env=environment, check=True)


@pytest.mark.parametrize(("state", "change"), [("present", "grant"), ("absent", "revoke")])
def test_entry_for_a_missing_object_is_listed_with_its_change(state: str, change: str) -> None:
    world = World()
    world.schema("s", "o")
    target = {"type": "table", "schema": "s", "name": "new"}
    entry = {"role": "o", "privileges": "SELECT", "object": target, "state": state, "if_exists": True}
    (item,) = report_of(world, {"grants": [entry]})["access"]["skipped_changes"]
    assert (item["change"], item["reason"], item["sql"]) == (change, "object_missing", "")


@pytest.mark.parametrize(
    ("reason", "cell"),
    [
        ("SOW-4711", "SOW-4711"),
        ("Decision 12", "Decision 12"),
        ("two\nlines\n", "two lines"),
        ("=1+1", "'=1+1"),
        (" @SUM(A1)", "'@SUM(A1)"),
        ('a;"=1+1', "a;\"'=1+1"),
        *((text, f"'{text}") for text in ("0042", "1e5", "DEC-12", "2027-01-05", "3/4", "TRUE", "-5", "10%")),
    ],
)
def test_reason_stays_text_in_a_spreadsheet(world: World, tmp_path: Path, reason: str, cell: str) -> None:
    report = report_of(world, {"roles": [{"name": "app", "reason": reason}]})
    write_reports(str(tmp_path), "db", report, "db1")
    rows = csv.DictReader(io.StringIO((tmp_path / "db-review.csv").read_text(encoding="utf-8-sig")))
    assert {row["role reason"] for row in rows if row["role"] == "app"} == {cell}


@pytest.mark.parametrize("data", [None, '{"format": 1, "rows": []}', "[]", "{"])
@pytest.mark.parametrize("name", ["review", "temporary-access"])
def test_annotated_spreadsheet_is_kept(report: dict[str, Any], tmp_path: Path, name: str, data: str | None) -> None:
    report["temporary_access"] = [["team", "ann", "", "", None, "INC-1", None, None]]
    write_reports(str(tmp_path), "db", report, "db1")
    path = tmp_path / f"db-{name}.csv"
    generated = path.read_bytes()
    annotated = generated + b"gepr\xfcft"
    path.write_bytes(annotated)
    if data is not None:
        (tmp_path / "db-review.json").write_text(data, encoding="utf-8")
    (warning,) = write_reports(str(tmp_path), "db", report, "db1").warnings
    (kept,) = tmp_path.glob(f"db-{name}-*.csv")
    assert (kept.read_bytes(), path.read_bytes()) == (annotated, generated) and kept.name in warning


def test_unedited_spreadsheet_is_replaced(world: World, report: dict[str, Any], tmp_path: Path) -> None:
    write_reports(str(tmp_path), "db", report, "db1")
    names = set(os.listdir(tmp_path))
    world.table("s", "t6", "postgres", ("app", "SELECT", "postgres"))
    assert write_reports(str(tmp_path), "db", report_of(world, MANIFEST), "db1") == WrittenReports()
    assert set(os.listdir(tmp_path)) == names and "t6" in (tmp_path / "db-review.csv").read_text(encoding="utf-8")
