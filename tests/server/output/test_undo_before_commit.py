# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""An undo script is on the controller's disk before its plan is committed, wherever the engine runs."""

from __future__ import annotations

from functools import partial
from pathlib import Path
from typing import Any

import pytest
from psycopg.conninfo import make_conninfo

from tests.support import patches, preludes
from tests.support.harness import Database, Result
from tests.support.other_databases import RETIRE
from tests.support.output_files import OutputFiles
from tests.support.scripts import read_not_undone
from tests.support.state_store import SOON, AdminLogin, create_shop, declare, has, pass_expiries

EACH_EXECUTOR = pytest.mark.parametrize("local", [False, True], ids=["module", "worker"])

TABLES = "CREATE SCHEMA s; CREATE TABLE s.t (a int)"
READS = {"privileges": "SELECT", "object": {"type": "table", "schema": "s", "name": "*"}}
READER: dict[str, Any] = {"roles": [{"name": "app"}], "schemas": [{"name": "s"}], "grants": [{"role": "app", **READS}]}


@pytest.fixture
def table(db: Database) -> Database:
    db.sql(TABLES, "CREATE ROLE old")
    return db


@pytest.fixture
def expired(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    """Grant a privilege whose expiry has passed, and return the options of the admin login."""
    admin = create_shop(db, admin_login)
    assert db.reconcile(declare("privilege", SOON), **admin).changed
    pass_expiries(db)
    return admin


def apply_with_interference(db: Database, output: OutputFiles, manifest: Any, *statements: str) -> Result:
    conninfo = make_conninfo(**db.cluster.address(db.name))
    patch = partial(patches.run_sql_between_module_calls, conninfo, list(statements))
    return db.reconcile(manifest, output_dir=output.output_dir, patch=patch)


@EACH_EXECUTOR
def test_script_is_on_disk_before_the_commit(table: Database, output: OutputFiles, local: bool) -> None:
    patch = partial(patches.exit_before_commit, 9)
    assert table.run_module(READER, patch=patch, output_dir=output.output_dir, local=local) == ("", "", 9)
    assert 'DROP ROLE "app";' in output.undo.read_text()
    assert output.undo.name.endswith("-unconfirmed.sql")
    assert "app" not in table.roles()


def test_script_is_confirmed_although_no_result_is_rendered(table: Database, output: OutputFiles) -> None:
    patch = partial(patches.exit_before_rendering, 9)
    assert table.run_module(READER, patch=patch, output_dir=output.output_dir, local=True) == ("", "", 9)
    assert output.undo.name.endswith("-applied.sql") and "app" in table.roles()


def test_run_without_changes_needs_no_second_call(table: Database, output: OutputFiles) -> None:
    assert apply_with_interference(table, output, READER).apply_calls == 1
    result = apply_with_interference(table, output, READER)
    assert (result.apply_calls, result.failed, result.changed) == (0, False, False)


@pytest.mark.parametrize(
    "patch",
    [partial(patches.inject_fault_in_part, "SIGTERM", "inspect", 0, ""), patches.send_sigterm_after_check_mode],
    ids=["inspection", "result"],
)
def test_signal_during_the_first_plan_stops_the_task(table: Database, output: OutputFiles, patch: Any) -> None:
    result = table.reconcile(READER, output_dir=output.output_dir, patch=patch)
    assert (result.failed, table.roles()) == (True, {"old"})


def test_plan_that_changes_between_the_calls_is_retried(table: Database, output: OutputFiles) -> None:
    result = apply_with_interference(table, output, READER, "GRANT INSERT ON s.t TO old")
    assert not result.failed, result
    assert result.apply_calls == 2
    table.runs(output.undo)
    assert table.acl("s.t") == {f"postgres={table.full}/postgres", "old=a/postgres"}


def test_plan_that_keeps_changing_fails_after_three_attempts(table: Database, output: OutputFiles) -> None:
    grants = [f"GRANT {privilege} ON s.t TO old" for privilege in ("INSERT", "UPDATE", "DELETE")]
    result = apply_with_interference(table, output, READER, *grants)
    assert result.error_code == "concurrent_update", result
    assert result.apply_calls == 3
    assert "app" not in table.roles()
    assert output.list_undo_scripts() == []


def test_script_of_an_earlier_attempt_still_counts_as_saved(table: Database, output: OutputFiles) -> None:
    """Both plans have the same digest, but they restore different comments."""
    comments = [f"COMMENT ON ROLE old IS '{text}'" for text in ("first", "second")]
    table.sql(comments[0])
    manifest = {"roles": [{"name": "old", "comment": "new"}]}
    result = apply_with_interference(table, output, manifest, comments[1], comments[0])
    assert not result.failed, result
    assert result.apply_calls == 2
    assert "'first'" in output.undo.read_text()


@EACH_EXECUTOR
def test_refused_plan_leaves_no_script(table: Database, output: OutputFiles, local: bool) -> None:
    table.sql("GRANT SELECT ON s.t TO old")
    result = table.reconcile(READER, max_revokes=0, output_dir=output.output_dir, local=local)
    assert result.error_code == "plan_too_large", result
    assert output.plan.exists()
    assert output.list_undo_scripts() == []


@EACH_EXECUTOR
def test_failed_apply_keeps_the_script_of_an_earlier_one(table: Database, output: OutputFiles, local: bool) -> None:
    table.add_event_trigger("RAISE EXCEPTION 'grants are frozen'")
    table.reconcile(READER, check=True, output_dir=output.output_dir)
    output.undo.write_text("-- an earlier apply")
    result = table.reconcile(READER, output_dir=output.output_dir, local=local)
    assert result.error_code == "server_error", result
    assert output.undo.read_text() == "-- an earlier apply"


@EACH_EXECUTOR
@pytest.mark.parametrize("fault", ["no directory", "full disk"])
def test_unwritable_directory_still_revokes_expired_access(
    db: Database, expired: dict[str, Any], tmp_path: Path, fault: str, local: bool
) -> None:
    options = {**expired, "output_dir": str(tmp_path / "output"), "local": local}
    if fault == "full disk":
        options["prelude"] = preludes.simulate_full_disk
    else:
        (tmp_path / "output").touch()
    result = db.reconcile({"roles": [{"name": "app"}]}, **options)
    assert (result.error_code, result.cause) == ("partially_applied", "manifest_invalid"), result
    assert result.problems[0]["path"] == "output_dir"
    assert not has(db, "privilege")
    assert "app" not in db.roles()


def test_due_expiries_do_not_invalidate_the_saved_script(
    db: Database, expired: dict[str, Any], output: OutputFiles
) -> None:
    """The plan grants the expired privilege again, so it depends on the expiry that check mode only assumes."""
    result = db.reconcile(declare("privilege", None), output_dir=output.output_dir, **expired)
    assert not result.failed, result
    assert result.sql[0].startswith("REVOKE")
    assert has(db, "privilege")
    db.runs(output.undo)
    assert not has(db, "privilege")


SHARED_CHANGES: dict[str, dict[str, Any]] = {
    "new roles": {
        "roles": [{"name": "app"}, {"name": "owner"}],
        "schemas": [{"name": "s"}, {"name": "fresh", "owner": "owner"}],
        "grants": [{"role": "app", **READS}],
        "default_privileges": [
            {"owner": "owner", "grant": [{"role": "app", "privileges": ["SELECT"], "on_type": "table"}]}
        ],
    },
    "old and new roles": {
        "roles": [{"name": "x"}, {"name": "zed", "database_config": {"work_mem": "1MB"}}, {"name": "app"}],
        "schemas": [{"name": "s"}, {"name": "fresh", "owner": "zed"}],
        "grants": [{"role": "zed", **READS}, {"role": "app", **READS, "privileges": "INSERT"}],
        "default_privileges": [
            {"owner": owner, "grant": [{"role": role, "privileges": [privilege], "on_type": "table"}]}
            for owner in ("x", "zed", "app")
            for role, privilege in (("new_owner", "DELETE"), ("zed", "SELECT"), ("app", "INSERT"))
            if role != owner
        ],
    },
    "retirement and owner": {
        "roles": [{"name": "app"}, {"name": "new_owner"}],
        "schemas": [{"name": "s", "owner": "app"}],
        "retirements": [RETIRE],
    },
    "retirement": {**READER, "roles": [{"name": "app"}, {"name": "new_owner"}], "retirements": [RETIRE]},
}
RETIRED_OBJECTS = {
    "grants": "GRANT SELECT, INSERT ON s.t TO old; GRANT UPDATE ON s.t TO x",
    "tables": "CREATE TABLE s.u (a int); ALTER TABLE s.u OWNER TO old; GRANT UPDATE ON s.u TO x",
    "schema": "ALTER SCHEMA s OWNER TO old; GRANT USAGE ON SCHEMA s TO x",
}


@pytest.mark.slow
@EACH_EXECUTOR
@pytest.mark.parametrize(
    ("change", "objects"),
    [
        ("new roles", "grants"),
        ("old and new roles", "grants"),
        ("retirement", "grants"),
        ("retirement", "tables"),
        ("retirement", "schema"),
        ("retirement and owner", "schema"),
    ],
)
def test_each_of_several_databases_has_its_script(
    table: Database, tmp_path: Path, change: str, objects: str, local: bool
) -> None:
    """Check mode can only predict the state that the cluster part leaves for the databases."""
    second = f"{table.name}_b"
    table.sql(
        "CREATE ROLE x; CREATE ROLE new_owner",
        f"CREATE DATABASE {second} {table.cluster.template}",
        RETIRED_OBJECTS[objects],
    )
    with table.connect(dbname=second) as connection:
        connection.execute(f"{TABLES}; {RETIRED_OBJECTS[objects]}")
    options: dict[str, Any] = {"databases": {table.name: {}, second: {}}, "login_db": None, "local": local}

    checked = table.reconcile(SHARED_CHANGES[change], check=True, output_dir=str(tmp_path / "check"), **options)
    assert not checked.failed, checked
    options["approve"] = checked.plan_digest
    result = table.reconcile(SHARED_CHANGES[change], output_dir=str(tmp_path / "apply"), **options)
    assert not result.failed, result
    for database in (table.name, second):
        predicted = read_statements(OutputFiles(tmp_path / "check", database).undo)
        assert read_statements(OutputFiles(tmp_path / "apply", database).undo) == predicted
        assert result["databases"][database]["sql"] == checked["databases"][database]["sql"]


def read_statements(script: Path) -> list[str]:
    return [line for line in script.read_text().splitlines() if not line.startswith("--")]


def test_later_database_is_not_applied_without_its_script(table: Database, output: OutputFiles) -> None:
    second = f"{table.name}_b"
    table.sql(f"CREATE DATABASE {second} {table.cluster.template}")
    with table.connect(dbname=second) as connection:
        connection.execute(TABLES)
    conninfo = make_conninfo(**table.cluster.address(second))
    patch = partial(patches.run_sql_between_module_calls, conninfo, ["GRANT INSERT ON s.t TO old"])
    databases: dict[str, Any] = {table.name: {}, second: {}}
    result = table.reconcile(READER, databases=databases, login_db=None, output_dir=output.output_dir, patch=patch)
    assert (result.error_code, result.cause) == ("partially_applied", "concurrent_update"), result
    assert result.sql == result.cluster["sql"] + result["databases"][table.name]["sql"]
    assert {path.name.partition("-")[0] for path in output.directory.glob("*-undo-*")} == {"@cluster", table.name}


def test_script_drops_the_other_new_roles_besides_a_state_reader(db: Database, output: OutputFiles) -> None:
    manifest = {"roles": [{"name": "reviewer", "state_reader": True}, {"name": "other"}]}
    assert db.reconcile(manifest, output_dir=output.output_dir).changed
    (limitation,) = [text for text in read_not_undone(output.undo) if "role " in text]
    assert limitation.startswith("role reviewer remains")
    db.runs(output.undo)
    assert db.roles() == {"reviewer"}
