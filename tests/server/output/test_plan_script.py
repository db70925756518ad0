# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run the script of `plan_file` with psql, and check that it has the same effect as an apply."""

from __future__ import annotations

import copy
import os
import stat
import tempfile
from pathlib import Path
from typing import Any

import pytest
from hypothesis import event, given, note
from hypothesis import strategies as st

from tests.support import preludes
from tests.support.harness import Cluster, Database, Runner
from tests.support.properties import Trial, examples
from tests.support.scripts import find_differences, read_access, read_statements
from tests.support.strategies import cases

READER: dict[str, Any] = {
    "roles": [{"name": "app", "comment": "reads"}],
    "schemas": [{"name": "s"}],
    "grants": [{"role": "app", "privileges": "SELECT", "object": {"type": "table", "schema": "s", "name": "*"}}],
}

#: Texts that must not be executed, wherever they occur.
EVIL = [
    "x\n\\! touch INJECTED",
    "x\r\n\\q",
    "x'; DROP TABLE s.t; --",
    'x"; DROP TABLE s.t; --',
    "x */ DROP TABLE s.t; /*",
    "x $$ :name :'name' :\"name\" $1$ $_$",
    "x\\",
    "\\gexec",
    "\u202egnihtemos",
    "-- x",
    "x\u2028\\! touch INJECTED",
    "{0} %s %I {",
]


@pytest.fixture
def table(db: Database) -> Database:
    db.sql("CREATE SCHEMA s", "CREATE TABLE s.t (a int)")
    return db


# ---- the same effect as an apply


@pytest.mark.each_version
@examples(0.3)
@given(data=st.data())
def test_script_has_the_same_effect_as_an_apply(server: Cluster, runner: Runner, data: st.DataObject) -> None:
    case = data.draw(cases(server.version, foreign=data.draw(st.booleans())))
    case.options.setdefault("undeclared_grantees", "revoke")
    second_case = copy.deepcopy(case)
    with tempfile.TemporaryDirectory() as folder:
        plan = Path(folder) / "plan.sql"
        with Trial(case, server, runner) as trial:
            predicted = trial.run(check=True, plan_file=str(plan))
            if predicted.failed:
                return
            event("with statements" if predicted.sql else "empty")
            note(plan.read_text())
            trial.db.runs(plan, user=case.options.get("login_user", "postgres"))
            by_hand = read_access(trial.db)
            assert trial.run().sql == []
        with Trial(second_case, server, runner) as trial:
            assert not trial.run().failed
            wrong = find_differences(by_hand, read_access(trial.db))
            assert not wrong, "\n".join(["the script and the apply end differently", *wrong])


def test_script_runs_on_a_copy_of_the_database(table: Database) -> None:
    script = Path(tempfile.mkdtemp()) / "plan.sql"
    table.sql("CREATE ROLE app")
    predicted = table.reconcile(READER, check=True, plan_file=str(script))
    table.connection.close()
    maintenance = table.cluster.connection
    maintenance.execute(f"CREATE DATABASE copy TEMPLATE {table.name}")
    refused = table.psql(script, database="copy")
    assert refused.returncode == 3
    assert f"this script is for database {table.name}, and this is copy" in refused.stderr
    table.runs(script, database="copy", elsewhere="1")
    table.connection = table.connect(dbname="copy")
    assert table.acl("s.t") == {f"postgres={table.full}/postgres", "app=r/postgres"}
    assert predicted.sql
    table.connection.close()
    maintenance.execute("DROP DATABASE copy")
    table.connection = table.connect()


def test_script_refuses_another_cluster(table: Database, tmp_path: Path) -> None:
    script = tmp_path / "plan.sql"
    table.reconcile(READER, check=True, plan_file=str(script))
    identifier = table.value("SELECT system_identifier::text FROM pg_control_system()")
    assert script.read_text().count(identifier) >= 2
    script.write_text(script.read_text().replace(identifier, "7000"))
    refused = table.psql(script)
    assert refused.returncode == 3
    assert f"this script is for cluster 7000, and this is {identifier}" in refused.stderr
    assert "app" not in table.roles()
    table.runs(script, elsewhere="1")
    assert "app" in table.roles()


def test_failed_script_changes_nothing(table: Database, tmp_path: Path) -> None:
    script = tmp_path / "plan.sql"
    table.reconcile(READER, check=True, plan_file=str(script))
    table.sql("DROP TABLE s.t")
    assert table.psql(script).returncode == 3
    assert "app" not in table.roles()


def test_script_sets_the_session_role(table: Database, tmp_path: Path) -> None:
    table.sql(
        "CREATE ROLE boss CREATEROLE", "CREATE ROLE clerk LOGIN NOINHERIT", "GRANT boss TO clerk",
        "ALTER SCHEMA s OWNER TO boss", "ALTER TABLE s.t OWNER TO boss",
    )  # fmt: skip
    script = tmp_path / "plan.sql"
    done = table.reconcile(READER, check=True, plan_file=str(script), login_user="clerk", session_role="boss")
    assert not done.failed, done
    assert "clerk" in script.read_text()
    table.runs(script, user="clerk")
    assert table.acl("s.t") == {f"boss={table.full}/boss", "app=r/boss"}


# ---- the content of a script


def test_script_has_a_comment_with_the_rules_for_each_statement(table: Database, tmp_path: Path) -> None:
    table.sql("CREATE ROLE old", "GRANT SELECT, INSERT ON s.t TO old")
    many = [
        {"role": f"r{number}", "privileges": ["SELECT"], "object": {"type": "table", "schema": "s", "name": "t"}}
        for number in range(6)
    ]
    manifest = {
        "roles": [{"name": f"r{number}"} for number in range(6)],
        "schemas": [{"name": "s"}],
        "grants": many,
        "default_privileges": [
            {"owner": "r0", "schema": "s", "grant": [{"role": "r1", "privileges": ["SELECT"], "on_type": "table"}]}
        ],
        "memberships": [{"role": "r0", "members": [{"name": "r5"}]}],
    }
    script = tmp_path / "plan.sql"
    done = table.reconcile(manifest, check=True, plan_file=str(script), approve=True)
    text = script.read_text()
    assert read_statements(script) == [f"{statement};" for statement in done.sql]
    assert '-- grants[0], grants[1], grants[2] and 3 more\nGRANT USAGE ON SCHEMA "s" TO "r0"' in text
    assert "-- default_privileges[0].grant[0]\nALTER DEFAULT PRIVILEGES" in text
    assert '-- memberships[0].members[0]\nGRANT "r0" TO "r5"' in text
    assert '-- roles[3]\nCREATE ROLE "r3"' in text
    assert "-- not declared, and managed by schemas[0]\nREVOKE" in text


@pytest.mark.each_version
def test_script_names_its_target_and_is_reproducible(table: Database, tmp_path: Path) -> None:
    one, two = tmp_path / "one.sql", tmp_path / "two.sql"
    predicted = table.reconcile(READER, check=True, plan_file=str(one), reconciliation_mode="adopt")
    done = table.reconcile(READER, plan_file=str(two), reconciliation_mode="adopt")
    assert done.plan_digest == predicted.plan_digest
    assert one.read_bytes() == two.read_bytes()
    text = one.read_text()
    for word in (
        done.plan_digest, table.name, done.server["system_identifier"], f"PostgreSQL {table.version}", "adopt",
        table.server.socket_directory, "login: postgres",
    ):  # fmt: skip
        assert word in text.partition("BEGIN")[0], word


def test_empty_plan_replaces_an_old_script(table: Database, tmp_path: Path) -> None:
    script = tmp_path / "plan.sql"
    table.reconcile(READER, plan_file=str(script))
    for check in (True, False):
        script.write_text("DROP SCHEMA s CASCADE;")
        assert not table.reconcile(READER, check=check, plan_file=str(script)).changed
        assert "-- There is nothing to do." in script.read_text()
        assert "DROP" not in script.read_text()
        table.runs(script)


def test_plan_file_does_not_affect_the_result(table: Database, tmp_path: Path) -> None:
    without = table.reconcile(READER, check=True)
    with_file = table.reconcile(READER, check=True, plan_file=str(tmp_path / "plan.sql"))
    assert (with_file.sql, with_file.plan_digest) == (without.sql, without.plan_digest)
    table.converge(READER, plan_file=str(tmp_path / "plan.sql"), undo_file=str(tmp_path / "undo.sql"))


def test_script_is_complete_if_the_result_is_shortened(db: Database, tmp_path: Path) -> None:
    db.sql(
        "CREATE SCHEMA s",
        "DO $$ BEGIN FOR n IN 1..2500 LOOP EXECUTE format('CREATE TABLE s.%I (a int)', repeat('t', 50) || n);"
        " END LOOP; END $$",
        "CREATE ROLE old",
        "GRANT SELECT ON ALL TABLES IN SCHEMA s TO old",
        "CREATE TABLE s.spared (a int)",
    )
    script = tmp_path / "plan.sql"
    name = {"type": "table", "schema": "s", "name": "spared"}
    manifest = {
        "roles": [{"name": f"r{number}"} for number in range(2)],
        "schemas": [{"name": "s"}],
        "grants": [
            {"role": "r0", "privileges": ["SELECT"], "object": {**name, "name": "*"}, "future": False},
            *(
                {"role": "r1", "privileges": [p], "object": {**name, "name": "*"}, "future": False}
                for p in ("INSERT", "DELETE")
            ),
            {"role": "r1", "privileges": ["INSERT", "DELETE"], "object": name, "state": "absent"},
        ],
    }
    done = db.reconcile(manifest, check=True, plan_file=str(script), approve=True)
    assert done.get("truncated"), "the result is not long enough"
    text = script.read_text()
    assert "more */" not in text
    assert text.count(f'"{"t" * 50}1234"') >= 2
    db.runs(script)
    assert db.reconcile(manifest, approve=True).sql == []


# ---- names and texts that must not be executed


@pytest.mark.parametrize("evil", EVIL, ids=range(len(EVIL)))
def test_names_in_a_script_are_never_executed(table: Database, tmp_path: Path, evil: str) -> None:
    role = table.role_name(evil)
    quoted = evil.replace('"', '""')
    table.sql(f'CREATE TABLE s."{quoted}" ("{quoted}" int)')
    manifest = {
        "roles": [{"name": role, "comment": evil, "config": {"application_name": evil}}, {"name": "app"}],
        "schemas": [{"name": evil, "owner": role}],
        "memberships": [{"role": role, "members": [{"name": "app"}]}],
        "grants": [
            {
                "role": role,
                "privileges": ["SELECT"],
                "columns": [evil],
                "object": {"type": "table", "schema": "s", "name": evil},
            },
        ],
        "default_privileges": [
            {"owner": role, "schema": evil, "grant": [{"role": "app", "privileges": ["SELECT"], "on_type": "table"}]}
        ],
    }
    plan, undo = tmp_path / "plan.sql", tmp_path / "undo.sql"
    before = read_access(table)
    predicted = table.reconcile(manifest, check=True, plan_file=str(plan), undo_file=str(undo))
    assert not predicted.failed, predicted
    here = Path.cwd()
    os.chdir(tmp_path)
    try:
        table.runs(plan)
        assert table.reconcile(manifest).sql == []
        table.runs(undo)
    finally:
        os.chdir(here)
    assert not find_differences(before, read_access(table))
    assert sorted(path.name for path in tmp_path.iterdir()) == ["plan.sql", "undo.sql"]


@pytest.mark.versions(max=18)
def test_line_breaks_in_names_do_not_end_a_comment(table: Database, tmp_path: Path) -> None:
    evil = EVIL[0]
    table.sql("CREATE ROLE \"x\n\\! touch INJECTED\" LOGIN PASSWORD 'some-password'")
    script, undo = tmp_path / "plan.sql", tmp_path / "undo.sql"
    manifest = {"roles": [{"name": evil, "password": "another-password"}]}
    done = table.reconcile(manifest, check=True, plan_file=str(script), undo_file=str(undo), fingerprint_key="k" * 20)
    assert not done.failed, done
    assert '-- \\password U&"x\\000A\\\\! touch INJECTED"' in script.read_text()
    assert "-- - role x\\n\\! touch INJECTED keeps its new password" in undo.read_text()
    table.runs(script)
    assert not (Path.cwd() / "INJECTED").exists()


# ---- passwords


def test_script_contains_no_password(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE ROLE old LOGIN PASSWORD 'what-it-was-before'", "CREATE ROLE gone")
    key, secret = "the-key-of-fingerprints", "correct horse battery staple"
    options: dict[str, Any] = {"fingerprint_key": key, "approve": True}
    roles: list[dict[str, Any]] = [
        {"name": "app", "password": secret},
        {"name": "old", "password": "P-" + secret},
        {"name": "gone", "password": secret},
    ]
    db.reconcile({"roles": [roles[2]]}, **options)
    plan, undo = tmp_path / "plan.sql", tmp_path / "undo.sql"
    manifest = {"roles": [*roles[:2], {"name": "gone"}]}
    result = db.reconcile(manifest, plan_file=str(plan), undo_file=str(undo), **options)
    assert not result.failed, result
    for text in (plan.read_text(), undo.read_text()):
        for word in (secret, key, "SCRAM-SHA-256", "PASSWORD '", "********"):
            assert word not in text
    assert '-- \\password "app"' in plan.read_text()
    assert '-- \\password "old"' in plan.read_text()
    assert 'ALTER ROLE "gone" PASSWORD NULL;' in plan.read_text()
    assert "-- - role old keeps its new password" in undo.read_text()
    assert "-- - role gone has no password" in undo.read_text()
    # The role is dropped with its password.
    assert "password of role app" not in undo.read_text()


def test_secret_from_the_catalog_is_left_out(db: Database, tmp_path: Path) -> None:
    secret = "correct horse battery staple"
    db.sql(f"CREATE ROLE app LOGIN PASSWORD 'x'; COMMENT ON ROLE app IS 'the password is {secret}'")
    undo = tmp_path / "undo.sql"
    manifest = {"roles": [{"name": "app", "password": secret, "comment": "better"}]}
    result = db.reconcile(manifest, fingerprint_key="k" * 20, undo_file=str(undo))
    assert not result.failed, result
    assert secret not in undo.read_text()
    assert "-- A statement is left out here: it would show a secret." in undo.read_text()


# ---- plans that are refused


def test_plan_refused_by_a_guard_is_written(table: Database, tmp_path: Path) -> None:
    table.sql("CREATE ROLE old LOGIN", "GRANT SELECT ON s.t TO old; GRANT USAGE ON SCHEMA s TO old")
    script = tmp_path / "plan.sql"
    session = table.connect("old")
    assert table.reconcile(READER, plan_file=str(script)).error_code == "unsafe_plan"
    session.close()
    assert "-- An apply would fail (guard): old (undeclared, connected) will lose" in script.read_text()
    table.runs(script)
    assert table.acl("s.t") == {f"postgres={table.full}/postgres", "app=r/postgres"}


@pytest.mark.parametrize(
    "options, code",
    [({"max_revokes": 0, "approve": True}, "plan_too_large"), ({"plan": {}}, "not_approved")],
    ids=["limit", "digest"],
)
def test_refused_plan_is_written_completely(
    table: Database, tmp_path: Path, options: dict[str, Any], code: str
) -> None:
    table.sql("CREATE ROLE old", "GRANT SELECT ON s.t TO old")
    script = tmp_path / "plan.sql"
    result = table.reconcile(READER, plan_file=str(script), **options)
    assert result.error_code == code
    assert f"-- An apply would fail ({code}): " in script.read_text()
    assert read_statements(script) == [f"{statement};" for statement in result.planned_sql]


def test_plan_without_rights_can_be_run_by_another_login(table: Database, tmp_path: Path) -> None:
    table.sql("CREATE ROLE clerk LOGIN", "GRANT USAGE ON SCHEMA s TO clerk")
    script = tmp_path / "plan.sql"
    manifest = {**READER, "ignore_roles": ["clerk"]}
    result = table.reconcile(manifest, check=True, login_user="clerk", plan_file=str(script))
    assert result.changed, result
    assert table.psql(script, user="clerk").returncode == 3
    table.runs(script)
    assert table.acl("s.t") == {f"postgres={table.full}/postgres", "app=r/postgres"}


def test_incomplete_plan_is_written_as_a_comment(table: Database, tmp_path: Path) -> None:
    script, undo = tmp_path / "plan.sql", tmp_path / "undo.sql"
    lost = {"role": "app", "privileges": ["SELECT"], "object": {"type": "table", "schema": "s", "name": "nowhere"}}
    manifest = {**READER, "grants": [*READER["grants"], lost]}
    result = table.reconcile(manifest, plan_file=str(script), undo_file=str(undo))
    assert result.error_code == "object_missing"
    assert "-- An apply would fail (object_missing): " in script.read_text()
    assert '-- CREATE ROLE "app"' in script.read_text()
    assert not [
        line for line in script.read_text().splitlines() if line and not line.startswith(("--", "\\set", "\\enc"))
    ]
    table.runs(script)
    assert "app" not in table.roles()
    assert not undo.exists()


# ---- files


def test_file_is_private_and_written_completely_or_not_at_all(table: Database, tmp_path: Path) -> None:
    script = tmp_path / "plan.sql"
    script.write_text("old")
    script.chmod(0o644)
    for check in (True, False):
        table.reconcile(READER, check=check, plan_file=str(script), undo_file=str(tmp_path / "undo.sql"))
        for path in tmp_path.iterdir():
            assert stat.S_IMODE(path.stat().st_mode) == 0o600, path
    assert sorted(path.name for path in tmp_path.iterdir()) == ["plan.sql", "undo.sql"]


def test_folder_that_cannot_be_created_is_refused(table: Database, tmp_path: Path) -> None:
    (tmp_path / "file").write_text("precious")
    result = table.fails(READER, "manifest_invalid", "cannot be created", output_dir=str(tmp_path / "file/x"))
    assert result.problems[0]["path"] == "output_dir"
    assert (tmp_path / "file").read_text() == "precious"


def test_full_disk_is_reported_before_the_first_statement(table: Database, tmp_path: Path) -> None:
    for option in ("plan_file", "undo_file"):
        before = table.snapshot()
        result = table.reconcile(READER, prelude=preludes.simulate_full_disk, **{option: str(tmp_path / "x.sql")})
        assert result.error_code == "manifest_invalid", result
        assert '.sql": No space left on device' in result.msg
        assert table.snapshot() == before
        assert list(tmp_path.iterdir()) == [], "a draft was left"


# ---- other encodings


@pytest.mark.parametrize("encoding", ["SQL_ASCII", "LATIN1"])
def test_script_works_in_a_database_with_another_encoding(db: Database, tmp_path: Path, encoding: str) -> None:
    other = f"{db.name}_x"
    db.sql(f"CREATE DATABASE {other} TEMPLATE template0 ENCODING '{encoding}' LC_COLLATE 'C' LC_CTYPE 'C'")
    try:
        plan, undo = tmp_path / "plan.sql", tmp_path / "undo.sql"
        manifest = {"roles": [{"name": "zoë", "comment": "très"}], "schemas": [{"name": "été", "owner": "zoë"}]}
        options: dict[str, Any] = {"login_db": other, "plan_file": str(plan), "undo_file": str(undo)}
        before = db.snapshot()
        predicted = db.reconcile(manifest, check=True, **options)
        assert not predicted.failed, predicted
        done = db.psql(plan, database=other)
        assert (done.returncode, done.stderr) == (0, "")
        assert db.reconcile(manifest, **options).sql == []
        done = db.psql(undo, database=other)
        assert (done.returncode, done.stderr) == (0, "")
        assert db.snapshot() == before
        for check in (True, False) if encoding == "SQL_ASCII" else ():
            # Such a name can only be sent with an escape.
            result = db.reconcile({"roles": [{"name": "\u202egnp"}]}, check=check, login_db=other)
            assert result.error_code == "not_supported"
    finally:
        db.sql(f"DROP DATABASE {other}")
