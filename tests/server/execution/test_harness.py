# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check the harness itself: the isolation of tests, its snapshots, the tiers and the rule for skipped tests."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.harness import Cluster, Database, Runner
from tests.support.paths import CHECKOUT


def test_harness_removes_everything_after_a_test(server: Cluster, runner: Runner) -> None:
    process = server.server.process
    db = Database(server, runner)
    db.sql(
        'CREATE ROLE "Odd ""role" LOGIN CREATEDB; CREATE ROLE g; GRANT g TO "Odd ""role" WITH ADMIN OPTION',
        "COMMENT ON ROLE g IS 'x'; ALTER ROLE g SET work_mem = '8MB'; ALTER ROLE postgres SET work_mem = '8MB'",
        "GRANT CREATE ON TABLESPACE pg_default TO g; GRANT CONNECT ON DATABASE postgres TO g",
        "CREATE SCHEMA s AUTHORIZATION g; CREATE TABLE s.t (a int); GRANT SELECT ON s.t TO PUBLIC",
    )
    db.connect(user='Odd "role').execute("CREATE DATABASE other")
    db.sql("GRANT SET ON PARAMETER log_statement TO g")
    db.close()
    baseline = server.baseline
    assert server.state() == baseline
    # The server was not replaced, which would be the last resort.
    assert server.server.process is process


@pytest.mark.parametrize(
    "statement",
    [
        "GRANT SELECT ON s.t TO r",
        "GRANT SELECT (a) ON s.t TO r",
        "REVOKE SELECT ON s.t FROM postgres",
        "REVOKE EXECUTE ON FUNCTION s.f() FROM PUBLIC",
        "GRANT EXECUTE ON FUNCTION pg_ls_dir(text) TO r",
        "ALTER SCHEMA s OWNER TO r",
        "GRANT r TO r2",
        "GRANT pg_monitor TO r2",
        "ALTER ROLE r CONNECTION LIMIT 3",
        "ALTER ROLE r PASSWORD 'x'",
        "COMMENT ON ROLE r IS 'x'",
        "ALTER ROLE r SET work_mem = '8MB'",
        "ALTER DEFAULT PRIVILEGES FOR ROLE r GRANT SELECT ON TABLES TO r2",
        "ALTER DEFAULT PRIVILEGES FOR ROLE r IN SCHEMA s GRANT SELECT ON TABLES TO r2",
        "GRANT USAGE ON TYPE s.e TO r",
        "CREATE ROLE r3",
        "CREATE SCHEMA s2",
    ],
)
def test_snapshot_detects_the_change(db: Database, statement: str) -> None:
    db.sql(
        "CREATE ROLE r; CREATE ROLE r2; CREATE SCHEMA s; CREATE TABLE s.t (a int); CREATE TYPE s.e AS ENUM ('a')",
        "CREATE FUNCTION s.f() RETURNS int LANGUAGE sql AS 'SELECT 1'",
    )
    before = db.snapshot()
    assert db.snapshot() == before
    db.sql(statement)
    assert db.snapshot() != before


def test_statements_of_other_sessions_are_recorded(db: Database) -> None:
    with db.statements() as sent:
        other = db.connect()
        other.execute("SELECT 1")
        other.execute("SELECT %s::int", [2])
        other.close()
    assert sent == ["SELECT 1", "SELECT $1::int"]


def run_pytest(*arguments: str, **variables: str) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "pytest", "-q", *arguments]
    environment = {**os.environ, "PG": "", **variables}
    return subprocess.run(command, cwd=CHECKOUT, env=environment, check=False, capture_output=True, text=True)


@pytest.mark.parametrize(
    "source",
    [
        "def test_it(): pytest.skip('no sshd')",
        "@pytest.mark.skipif(True, reason='no sshd')\ndef test_it(): pass",
        "pytest.importorskip('missing', reason='no sshd')",
    ],
    ids=["call", "mark", "import"],
)
def test_skip_fails_only_in_ci(tmp_path: Path, source: str) -> None:
    (tmp_path / "test_skipping.py").write_text(f"import pytest\n{source}\n", encoding="utf-8")
    (tmp_path / "test_passing.py").write_text("def test_it(): pass\n", encoding="utf-8")
    arguments = ("-c", "pyproject.toml", "-p", "tests.conftest", str(tmp_path))
    assert run_pytest(*arguments, CI="").returncode == 0
    in_ci = run_pytest(*arguments, CI="true")
    assert in_ci.returncode != 0
    assert "no sshd" in in_ci.stdout


@pytest.mark.slow(ci=False)
def test_ci_runs_every_server_test_and_repeats_none() -> None:
    def collect(*arguments: str) -> set[str]:
        process = run_pytest("--collect-only", "tests/server", *arguments)
        assert process.returncode == 0, process.stdout
        return {line for line in process.stdout.splitlines() if "::" in line}

    def name_functions(cases: set[str]) -> set[str]:
        return {case.partition("[")[0] for case in cases}

    smoke = collect("--tier", "smoke")
    rest = collect("--tier", "rest")
    assert smoke & rest == set()
    assert name_functions(smoke | rest) == name_functions(collect("--tier", "all", "-m", "not slow(ci=False)"))
    topics = {path.parent.name for path in (CHECKOUT / "tests/server").glob("*/test_*.py")}
    assert {case.split("/")[2] for case in smoke} == topics
