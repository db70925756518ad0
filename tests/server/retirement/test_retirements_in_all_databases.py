# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Retire roles in every database of a cluster, terminate their sessions, and report what a failed run committed."""

from __future__ import annotations

import os
import signal
import time
from functools import partial
from typing import Any

import psycopg
import pytest
from psycopg import sql

from tests.support import patches
from tests.support.harness import Database, Result, list_suggested
from tests.support.interference import ACQUIRE_RUN_LOCK, run_while_locked, through_proxy
from tests.support.other_databases import MANIFEST, RETIRE, Others, Session, create_objects
from tests.support.output_files import OutputFiles

#: The statements for MANIFEST in the connected database.
HERE = ['REASSIGN OWNED BY "old" TO "new_owner"', 'DROP OWNED BY "old"', 'DROP ROLE "old"']

ENDING = [*HERE[:-1], 'DROP ROLE "old" /* terminates the sessions of old */']

#: The comment on DROP OWNED in a database with objects of every type.
SWEPT = " /* deletes policies: mine on public.kept; destroys: user mapping for old on server srv */"


def expect_statements(session: Session, *, swept: bool = True) -> list[str]:
    """Return the statements for MANIFEST in a database with objects of every type."""
    where = f'/* in database "{session.info.dbname}" */ '
    remark = SWEPT if swept else ""
    return [f'{where}REASSIGN OWNED BY "old" TO "new_owner"', f'{where}DROP OWNED BY "old"{remark}']


def get_owner(session: Session, table: str = "s.t") -> str:
    row = session.execute("SELECT pg_get_userbyid(relowner) FROM pg_class WHERE oid = %s::regclass", [table]).fetchone()
    assert row
    return str(row[0])


def refuse_statements(session: Session, tag: str = "DROP OWNED", sqlstate: str = "P0001") -> None:
    """Make one kind of statement fail in this database."""
    session.execute(
        f"""CREATE FUNCTION public.refuse() RETURNS event_trigger LANGUAGE plpgsql AS
            $$BEGIN RAISE EXCEPTION 'not today' USING ERRCODE = '{sqlstate}', DETAIL = 'it is Friday'; END$$;
            CREATE EVENT TRIGGER refuse ON ddl_command_start WHEN TAG IN ('{tag}') EXECUTE FUNCTION public.refuse()"""
    )


def allow_statements(session: Session) -> None:
    session.execute("DROP EVENT TRIGGER refuse; DROP FUNCTION public.refuse()")


def check_nothing_remains(db: Database) -> None:
    """Check that the module has no session or transaction lock left."""
    query = "SELECT query FROM pg_stat_activity WHERE application_name = 'pg_access.reconcile'"
    # A backend takes a moment to exit after its client disconnects.
    deadline = time.monotonic() + 5
    while db.query(query):
        assert time.monotonic() < deadline, db.query(query)
        time.sleep(0.01)
    assert db.query("SELECT 1 FROM pg_locks WHERE locktype = 'advisory'") == []


# ---- successful runs -------------------------------------------------------------------------------------------------


@pytest.mark.smoke
def test_other_databases_are_processed_first(db: Database, others: Others) -> None:
    other = others("_b")
    create_objects(other)
    create_objects(db.connection)
    others("_nothing_there")
    result = db.converge(MANIFEST)
    assert result.sql == [
        *expect_statements(other),
        *HERE[:1],
        f"{HERE[1]}{SWEPT}",
        HERE[2],
    ]
    assert result.counts["roles"]["dropped"] == 1
    where = f"      - in database {db.name}_b:"
    reassigned = "its objects, reassigned to new_owner: table s.t, large object 4711, schema s"
    assert any(line.startswith(f"{where} {reassigned}") for line in result.summary), result.summary
    revoked = "all privileges revoked (DROP OWNED): column a of table public.kept, table public.kept"
    assert any(line.startswith(f"{where} {revoked}") for line in result.summary), result.summary
    assert any(f'in database "{db.name}_b" drops row-level security policies: mine on' in w for w in result.warnings)
    for session in (other, db.connection):
        assert get_owner(session) == "new_owner"
        acl = session.execute("SELECT relacl::text FROM pg_class WHERE oid = 'public.kept'::regclass").fetchone()
        assert acl
        assert "old" not in acl[0]
        assert session.execute("SELECT polname FROM pg_policy").fetchall() == [("shared",)]
        assert session.execute("SELECT defaclacl::text FROM pg_default_acl").fetchall() == []
        assert session.execute("SELECT FROM pg_user_mapping").fetchall() == []
        assert session.execute("SELECT pg_get_userbyid(lomowner) FROM pg_largeobject_metadata").fetchall() == [
            ("new_owner",)
        ]
    check_nothing_remains(db)


def test_two_roles_are_retired_in_three_databases(db: Database, others: Others) -> None:
    db.sql('CREATE ROLE "Old 2"', "GRANT new_owner TO old")
    sessions = [others("_b"), others("_c"), others("_d")]
    create_objects(sessions[0])
    sessions[1].execute("CREATE TABLE mine (); ALTER TABLE mine OWNER TO old")
    sessions[1].execute('CREATE TABLE theirs (); ALTER TABLE theirs OWNER TO "Old 2"')
    sessions[2].execute('GRANT CREATE ON SCHEMA public TO "Old 2"')
    manifest = {**MANIFEST, "retirements": [RETIRE, {**RETIRE, "role": "Old 2"}]}
    result = db.converge(manifest, approve=True)
    c, d = f'/* in database "{db.name}_c" */ ', f'/* in database "{db.name}_d" */ '
    assert result.sql[:6] == [
        *expect_statements(sessions[0]),
        f'{c}REASSIGN OWNED BY "old", "Old 2" TO "new_owner"',
        f'{c}DROP OWNED BY "old"',
        f'{c}DROP OWNED BY "Old 2"',
        f'{d}DROP OWNED BY "Old 2"',
    ]
    assert [get_owner(sessions[1], table) for table in ("mine", "theirs")] == ["new_owner", "new_owner"]
    assert db.roles() == {"new_owner", "friend"}


ODD = [' "quoted" */ DROP', "/* nested\nline\r\t", "\u00fcn\u00ef\\x '{0}' 100% $1", "dbname=postgres host=nowhere"]


def test_roles_and_databases_with_odd_names_work(db: Database, others: Others) -> None:
    names = [db.role_name(name) for name in ODD]
    role = f"r{''.join(names)[:58]}r"
    sessions = [others(name) for name in names]
    db.connection.execute(sql.SQL("ALTER ROLE old RENAME TO {}").format(sql.Identifier(role)))
    db.connection.execute(sql.SQL("ALTER ROLE new_owner RENAME TO {}").format(sql.Identifier(ODD[0])))
    for session in sessions:
        create_objects(session, role)
    manifest = {
        "roles": [{"name": ODD[0]}],
        "retirements": [{**RETIRE, "role": role, "reassign_owned_to": ODD[0]}],
    }
    result = db.converge(manifest, approve=True)
    assert [get_owner(session) for session in sessions] == [ODD[0]] * 4
    # Each line is a valid statement, and its comment contains the exact name of the database.
    there = [statement for statement in result.sql if statement.startswith("/*")]
    assert len(there) == 8
    for statement in there:
        with pytest.raises(psycopg.Error) as refused:
            db.connection.execute(statement.encode())
        assert refused.value.sqlstate == "42704", statement  # the role no longer exists
    named = {text.removeprefix("/* in database ").rpartition(" */ REASSIGN")[0] for text in there} - {""}
    columns = [db.connection.execute(f"SELECT 1 AS {words}".encode()).description for words in named]
    assert {match[0].name for match in columns if match} == {db.name + name for name in names}


def test_connection_options_do_not_redirect_to_another_database(db: Database, others: Others, tmp_path: Any) -> None:
    others("_b").execute("CREATE SCHEMA s AUTHORIZATION old")
    services = tmp_path / "services"
    services.write_text(f"[here]\ndbname={db.name}\n")
    environment = {"PGSERVICEFILE": str(services), "PGSERVICE": "here", "PGDATABASE": "postgres"}
    db.sql("GRANT new_owner TO old")
    options = {"environment": environment, "connect_params": {"dbname": db.name}, "login_db": "postgres"}
    result = db.reconcile({"retirements": [RETIRE]}, **options)
    assert not result.failed, result
    assert result.server["database"] == db.name
    assert "old" not in db.roles()


def test_databases_of_a_retired_role_are_reassigned_to_the_new_owner(db: Database, others: Others) -> None:
    """A database gets its new owner only once, wherever the statement runs."""
    others("_b")
    other = others("_c")
    create_objects(other)
    db.sql(f'ALTER DATABASE "{db.name}_b" OWNER TO old', f'ALTER DATABASE "{db.name}_c" OWNER TO old')
    db.converge(MANIFEST, approve=True)
    owners = "SELECT pg_get_userbyid(datdba) FROM pg_database WHERE datname = ANY(%s)"
    assert db.query(owners, [f"{db.name}_b", f"{db.name}_c"]) == [("new_owner",), ("new_owner",)]


def test_owner_of_a_database_is_retired_from_the_connected_one(db: Database, others: Others) -> None:
    others("_b")
    db.sql(f'ALTER DATABASE "{db.name}_b" OWNER TO old')
    result = db.converge(MANIFEST, approve=True)
    assert result.sql == HERE
    assert db.value("SELECT pg_get_userbyid(datdba) FROM pg_database WHERE datname = %s", f"{db.name}_b") == "new_owner"


def test_dropped_objects_are_listed_if_there_is_no_new_owner(db: Database, others: Others) -> None:
    other = others("_b")
    create_objects(other)
    for number in range(25):
        other.execute(f"CREATE TABLE public.t{number:02} (); ALTER TABLE public.t{number:02} OWNER TO old")
    manifest = {"retirements": [{"role": "old", "drop_owned": True}]}
    (warning,) = [problem["message"] for problem in db.reconcile(manifest).problems]
    result = db.converge(manifest, approve=True)
    (statement,) = [text for text in result.sql if "in database" in text]
    for text in (statement, warning):
        assert f"{db.name}_b" in text
        assert "table public.t00" in text or "table t00" in text
    # 25 tables, the schema, table, large object and user mapping. Default privileges are not objects.
    assert "and 9 more" in statement
    assert "and 10 more" in warning  # The guard counts the policy too.
    assert other.execute("SELECT relname FROM pg_class WHERE relkind = 'r' AND oid >= 16384").fetchall() == [("kept",)]
    assert other.execute("SELECT FROM pg_largeobject_metadata").fetchall() == []


@pytest.mark.each_version
def test_subscription_in_another_database_is_reassigned_to_the_new_owner(db: Database, others: Others) -> None:
    """In PostgreSQL 19 and later, REASSIGN OWNED must run in that database."""
    other = others("_b")
    name = f"{db.name}_sub"
    other.execute(
        f"CREATE SUBSCRIPTION {name} CONNECTION 'dbname=x' PUBLICATION p WITH (connect = false, slot_name = NONE)"
    )
    other.execute(f"ALTER ROLE old SUPERUSER; ALTER SUBSCRIPTION {name} OWNER TO old; ALTER ROLE new_owner SUPERUSER")
    try:
        manifest = {**MANIFEST, "roles": [{"name": "new_owner", "superuser": True}]}
        assert f"subscription {name}" in str(db.converge(manifest).summary)
        assert db.value("SELECT subowner::regrole::text FROM pg_subscription") == "new_owner"
    finally:
        other.execute(f"DROP SUBSCRIPTION {name}")


def test_drop_owned_is_omitted_if_there_is_nothing_to_drop(db: Database, others: Others) -> None:
    other = others("_b")
    other.execute("CREATE TABLE mine (); ALTER TABLE mine OWNER TO old")
    manifest = {**MANIFEST, "retirements": [{**RETIRE, "drop_owned": False}]}
    result = db.converge(manifest, approve=True)
    assert result.sql == [*expect_statements(other)[:1], HERE[0], HERE[2]]
    assert get_owner(other, "mine") == "new_owner"


def test_privileges_in_another_database_need_drop_owned(db: Database, others: Others) -> None:
    other = others("_b")
    create_objects(other)
    manifest = {**MANIFEST, "retirements": [{**RETIRE, "drop_owned": False}]}
    db.fails(manifest, "drop_blocked", f"{db.name}_b", "drop_owned")
    assert get_owner(other) == "old"


# ---- problems that are reported before changes -----------------------------------------------------------------------


def test_inaccessible_databases_are_reported(db: Database, others: Others) -> None:
    sessions = [others("_closed"), others("_denied"), others("_full"), others("_open")]
    for session in sessions:
        create_objects(session)
    admin = db.create_admin("old", "new_owner")
    db.sql("GRANT old, new_owner TO adm", "GRANT pg_signal_backend TO adm")
    for session in sessions[:3]:
        session.close()
    db.sql(
        f'ALTER DATABASE "{db.name}_closed" ALLOW_CONNECTIONS false',
        f'REVOKE CONNECT ON DATABASE "{db.name}_denied" FROM PUBLIC',
        f'ALTER DATABASE "{db.name}_full" CONNECTION LIMIT 0',
    )
    result = db.fails(MANIFEST, "drop_blocked", **admin)
    for suffix in ("_closed", "_denied", "_full"):
        assert [p for p in result.problems if f'database "{db.name}{suffix}"' in p["message"]], suffix
    assert "permission denied for database" in result.text
    assert "too many connections for database" in result.text
    assert get_owner(sessions[3]) == "old"


@pytest.mark.smoke
def test_connection_to_another_server_is_refused(db: Database, others: Others) -> None:
    create_objects(others("_b"))
    patch = patches.randomize_server_identity
    result = db.reconcile(MANIFEST, patch=patch)
    assert result.error_code == "drop_blocked"
    assert "another server" in result.msg


def test_new_owner_in_another_database_must_exist(db: Database, others: Others) -> None:
    other = others("_b")
    other.execute("CREATE TABLE mine (); ALTER TABLE mine OWNER TO old")
    manifest = {"roles": [{"name": "new"}], "retirements": [{**RETIRE, "reassign_owned_to": "new"}]}
    result = db.fails(manifest, "object_missing", "new", f"{db.name}_b")
    assert result.problems[0]["path"] == "retirements[0].reassign_owned_to"
    # The role no longer owns anything there, so the run can create the new owner first.
    other.execute("ALTER TABLE mine OWNER TO new_owner; GRANT SELECT ON mine TO old")
    db.converge(manifest)


@pytest.mark.versions(min=16)
def test_admin_is_not_told_to_join_a_new_owner_that_does_not_exist(db: Database, others: Others) -> None:
    others("_b").execute("CREATE SCHEMA mine AUTHORIZATION old")
    admin = db.create_admin("old")
    db.sql(f"ALTER ROLE adm SET createrole_self_grant = 'set, inherit'; GRANT CREATE ON DATABASE {db.name}_b TO adm")
    manifest = {"roles": [{"name": "new"}], "retirements": [{**RETIRE, "reassign_owned_to": "new"}]}
    result = db.reconcile(manifest, check=True, **admin)
    assert [problem["code"] for problem in result.problems] == ["object_missing"], result.msg
    assert db.reconcile({"roles": manifest["roles"]}, **admin).changed
    assert not db.reconcile(manifest, **admin).failed and "old" not in db.roles()


def test_grants_of_the_role_in_another_database_stop_the_run(db: Database, others: Others) -> None:
    other = others("_b")
    other.execute("CREATE TABLE public.t (); GRANT SELECT ON public.t TO old WITH GRANT OPTION")
    other.execute("SET ROLE old; GRANT SELECT ON public.t TO friend; RESET ROLE")
    result = db.fails(MANIFEST, "dependent_privileges", f"{db.name}_b", "SELECT on table public.t", "friend")
    assert [problem["role"] for problem in result.problems] == ["friend"]
    other.execute("GRANT SELECT ON public.t TO friend")
    other.execute("SET ROLE old; REVOKE SELECT ON public.t FROM friend; RESET ROLE")
    db.converge(MANIFEST)


def test_grants_on_transferred_objects_are_kept(db: Database, others: Others) -> None:
    other = others("_b")
    create_objects(other)
    other.execute("GRANT SELECT ON s.t TO friend; GRANT USAGE ON SCHEMA s TO friend")
    db.converge(MANIFEST)
    acl = other.execute("SELECT relacl::text FROM pg_class WHERE oid = 's.t'::regclass").fetchone()
    assert acl
    assert "friend=r/new_owner" in acl[0]


def test_trial_apply_is_refused(db: Database, others: Others) -> None:
    other = others("_b")
    create_objects(other)
    result = db.reconcile(MANIFEST, check=True, trial_apply=True)
    assert result.error_code == "not_supported"
    assert f"{db.name}_b" in result.msg
    assert result.problems[0]["path"] == "trial_apply"
    assert get_owner(other) == "old"
    assert db.reconcile(MANIFEST, check=True).changed


def test_approved_plan_covers_other_databases(db: Database, others: Others) -> None:
    other = others("_b")
    create_objects(other)
    digest = db.reconcile(MANIFEST, check=True).plan_digest
    other.execute("CREATE POLICY more ON public.kept TO old")
    refused = db.fails(MANIFEST, "not_approved", approve=digest)
    assert get_owner(other) == "old"
    assert "more on public.kept" in "\n".join(refused.planned_sql)
    other.execute("DROP POLICY more ON public.kept")
    assert db.reconcile(MANIFEST, approve=digest).plan_digest == digest
    assert db.reconcile(MANIFEST, approve=digest).changed is False


def test_check_mode_writes_nothing_in_any_database(db: Database, others: Others) -> None:
    other = others("_b")
    create_objects(other)
    other.execute(f"ALTER DATABASE \"{db.name}_b\" SET log_statement = 'all'")
    log = db.server.directory / "log"
    start = log.stat().st_size
    assert db.reconcile(MANIFEST, check=True).changed
    sent = log.read_bytes()[start:].decode(errors="replace")
    assert f"@{db.name}_b LOG:" in sent
    assert "READ ONLY" in sent
    for word in ("READ WRITE", "REASSIGN OWNED", "DROP OWNED", "COMMIT", "pg_advisory"):
        assert f"@{db.name}_b LOG:  statement: {word}" not in sent
    check_nothing_remains(db)


@pytest.mark.slow
@pytest.mark.each_version
def test_admin_without_superuser_retires_roles_everywhere(db: Database, others: Others) -> None:
    other = others("_b")
    other.execute(
        "CREATE SCHEMA s; CREATE TABLE s.t (); ALTER TABLE s.t OWNER TO old; GRANT USAGE ON SCHEMA s TO new_owner"
    )
    other.execute("CREATE FUNCTION s.f() RETURNS int LANGUAGE sql AS 'SELECT 1'; ALTER FUNCTION s.f() OWNER TO old")
    admin = db.create_admin("old", "new_owner")
    manifest = {**MANIFEST, "retirements": [{**RETIRE, "terminate_sessions": True}]}
    missing = db.fails(manifest, "insufficient_privilege", "old", "new_owner", **admin)
    assert list_suggested(missing)
    inherit = " WITH INHERIT TRUE, SET TRUE" if db.version >= 16 else ""
    db.sql(f"GRANT old, new_owner TO adm{inherit}", "GRANT pg_signal_backend TO adm")
    # Unless a superuser runs it, REASSIGN OWNED requires the new owner to have CREATE on the schema.
    db.fails(manifest, "insufficient_privilege", f"{db.name}_b", "schema s", **admin)
    assert get_owner(other) == "old"
    other.execute("GRANT CREATE ON SCHEMA s TO new_owner")
    session = db.connect(user="old", dbname=f"{db.name}_b")
    result = db.converge(manifest, approve=True, **admin)
    assert result.sql == [*expect_statements(other, swept=False), *ENDING]
    assert get_owner(other) == "new_owner"
    with pytest.raises(psycopg.OperationalError):
        session.execute("SELECT 1")


# ---- failures --------------------------------------------------------------------------------------------------------


def test_failure_in_the_first_database_changes_nothing(db: Database, others: Others) -> None:
    first, second = others("_b"), others("_c")
    create_objects(first)
    create_objects(second)
    refuse_statements(first)
    result = db.fails(MANIFEST, "server_error", f"{db.name}_b", "not today", check_too=False)
    assert result.sqlstate == "P0001"
    assert get_owner(first) == get_owner(second) == "old"
    allow_statements(first)
    assert db.reconcile(MANIFEST).sql == [*expect_statements(first), *expect_statements(second), *HERE]


def check_partial_result(result: Result, db: Database, *, cause: str) -> None:
    """Check that the result reports the first database, `_b`, as the only completed one."""
    assert result.failed
    assert result.changed
    assert result.error_code == "partially_applied"
    assert result.committed_databases == [f"{db.name}_b"]
    assert result.cause == cause
    assert f'changes in database "{db.name}_b" were committed' in result.msg
    assert result.planned_sql[: len(result.sql)] == result.sql
    assert all(f'/* in database "{db.name}_b" */' in statement for statement in result.sql)
    assert result.problems
    check_nothing_remains(db)


def test_failure_in_a_later_database_reports_completed_ones(db: Database, others: Others) -> None:
    first, second = others("_b"), others("_c")
    create_objects(first)
    create_objects(second)
    create_objects(db.connection)
    refuse_statements(second)
    before = db.reconcile(MANIFEST, check=True)
    result = db.reconcile(MANIFEST)
    check_partial_result(result, db, cause="server_error")
    assert result.sql == expect_statements(first)
    assert result.planned_sql == before.sql
    assert result.sqlstate == "P0001"
    assert result.detail == "it is Friday"
    assert result.statement == expect_statements(second)[1]
    assert f'database "{db.name}_c": not today' in result.msg
    assert [get_owner(session) for session in (first, second, db.connection)] == ["new_owner", "old", "old"]
    allow_statements(second)
    assert db.reconcile(MANIFEST).sql == before.sql[2:]
    assert db.reconcile(MANIFEST).changed is False


def test_failure_in_the_connected_database_reports_completed_ones(db: Database, others: Others) -> None:
    first = others("_b")
    create_objects(first)
    create_objects(db.connection)
    refuse_statements(db.connection)
    manifest = {**MANIFEST, "roles": [*MANIFEST["roles"], {"name": "app"}]}
    result = db.reconcile(manifest)
    check_partial_result(result, db, cause="server_error")
    assert "not today" in result.msg
    assert "app" not in db.roles()
    assert (get_owner(first), get_owner(db.connection)) == ("new_owner", "old")
    allow_statements(db.connection)
    assert db.reconcile(manifest).sql == result.planned_sql[2:]


def test_internal_error_reports_completed_databases(db: Database, others: Others) -> None:
    first = others("_b")
    create_objects(first)
    patch = partial(patches.raise_in_step, "commit", TypeError)
    result = db.reconcile(MANIFEST, patch=patch)
    check_partial_result(result, db, cause="internal_error")
    assert "internal error: TypeError" in result.msg
    assert "othing was applied" not in result.msg
    assert "old" in db.roles()


def test_concurrent_update_in_the_connected_database_is_retried(db: Database, others: Others) -> None:
    create_objects(others("_b"))
    db.sql("CREATE ROLE app")
    manifest = {**MANIFEST, "roles": [*MANIFEST["roles"], {"name": "app", "login": True}]}
    predicted = db.reconcile(manifest, check=True)
    other = db.connect(autocommit=False)
    # This only locks the row, so the plan stays the same.
    other.execute("ALTER ROLE app CONNECTION LIMIT -1")
    with db.statements() as sent:
        result = run_while_locked(db, other, manifest, approve=predicted.plan_digest)
    assert len([text for text in sent if text.startswith("BEGIN ISOLATION LEVEL READ COMMITTED READ WRITE")]) == 2
    assert result.sql == predicted.sql
    assert result.plan_digest == predicted.plan_digest
    assert result.counts == predicted.counts
    assert db.reconcile(manifest).changed is False


def test_repeated_concurrent_updates_report_completed_databases(db: Database, others: Others) -> None:
    first = others("_b")
    create_objects(first)
    refuse_statements(db.connection, sqlstate="40001")
    result = db.reconcile(MANIFEST)
    check_partial_result(result, db, cause="concurrent_update")
    assert result.sql == expect_statements(first)
    assert (result.sqlstate, result.detail) == ("40001", "it is Friday")


def test_new_objects_in_another_database_need_a_new_approval(db: Database, others: Others) -> None:
    """The plan lists the objects that it drops, so new objects make it stale."""
    other = others("_b")
    other.execute("CREATE TABLE mine (); ALTER TABLE mine OWNER TO old")
    manifest = {"retirements": [{"role": "old", "drop_owned": True}]}
    digest = db.reconcile(manifest, check=True).plan_digest
    waiting = db.connect(dbname=f"{db.name}_b", autocommit=False)
    waiting.execute(ACQUIRE_RUN_LOCK)
    waiting.execute("CREATE TABLE later (); ALTER TABLE later OWNER TO old")
    run = db.start_reconcile(manifest, approve=digest)
    wait_for_lock(db, run)
    waiting.commit()
    result = run.result()
    assert result.error_code == "not_approved", result
    assert "later" in "\n".join(result.planned_sql)
    assert get_owner(other, "mine") == get_owner(other, "later") == "old"


def wait_for_lock(db: Database, run: Any) -> None:
    for _attempt in range(600):
        if db.query("SELECT 1 FROM pg_locks WHERE NOT granted"):
            return
        assert run.running(), f"it did not wait: {run.result()}"
        time.sleep(0.02)
    raise AssertionError("it did not wait")


def test_run_waits_for_the_advisory_lock_in_other_databases(db: Database, others: Others) -> None:
    first, second = others("_b"), others("_c")
    create_objects(first)
    create_objects(second)
    holder = db.connect(dbname=f"{db.name}_c", autocommit=False, application_name="nightly run")
    holder.execute(ACQUIRE_RUN_LOCK)
    result = db.reconcile(MANIFEST, lock_timeout=1)
    check_partial_result_of_a_wait(result, db)
    run = db.start_reconcile(MANIFEST)
    wait_for_lock(db, run)
    holder.commit()
    assert run.result().sql == [*expect_statements(second), *HERE]


def check_partial_result_of_a_wait(result: Result, db: Database) -> None:
    assert result.error_code == "partially_applied", result
    assert result.cause == "lock_timeout"
    assert result.committed_databases == [f"{db.name}_b"]
    assert "nightly run" in result.msg


def test_locked_table_in_another_database_is_reported_with_its_session(db: Database, others: Others) -> None:
    other = others("_b")
    create_objects(other)
    holder = db.connect(dbname=f"{db.name}_b", autocommit=False, application_name="report")
    holder.execute("LOCK TABLE s.t IN EXCLUSIVE MODE")
    result = db.fails(MANIFEST, "lock_timeout", f"{db.name}_b", "report", check_too=False)
    assert result.statement.startswith('LOCK TABLE ONLY "s"."t"')


def test_two_runs_that_wait_for_each_other_do_not_hang(db: Database, others: Others) -> None:
    """The server cannot detect this deadlock, so the run limits its wait."""
    other = others("_b")
    db.sql("CREATE ROLE old2")
    for session in (other, db.connection):
        session.execute(
            "CREATE TABLE t (); ALTER TABLE t OWNER TO old; CREATE TABLE t2 (); ALTER TABLE t2 OWNER TO old2"
        )
    names = {"old": db.name, "old2": f"{db.name}_b"}
    manifests = {role: {**MANIFEST, "retirements": [{**RETIRE, "role": role}]} for role in names}
    runs = [
        db.start_reconcile(manifests[role], login_db=name, lock_timeout=1, approve=True) for role, name in names.items()
    ]
    results = [run.result() for run in runs]
    assert {result.error_code for result in results} <= {None, "lock_timeout"}, results
    for role, name in names.items():
        assert not db.reconcile(manifests[role], login_db=name, approve=True).failed
    assert db.roles() == {"new_owner", "friend"}
    assert [get_owner(session, table) for session in (other, db.connection) for table in ("t", "t2")] == [
        "new_owner"
    ] * 4


def test_next_run_finishes_after_a_kill_between_two_databases(db: Database, others: Others) -> None:
    first, second = others("_b"), others("_c")
    create_objects(first)
    create_objects(second)
    create_objects(db.connection)
    holder = db.connect(dbname=f"{db.name}_c", autocommit=False)
    holder.execute(ACQUIRE_RUN_LOCK)
    run = db.start_reconcile(MANIFEST)
    wait_for_lock(db, run)
    run.program.kill()
    run.program.wait()
    holder.commit()
    assert (get_owner(first), get_owner(second), get_owner(db.connection)) == ("new_owner", "old", "old")
    for _attempt in range(100):
        if not db.query("SELECT FROM pg_stat_activity WHERE application_name = 'pg_access.reconcile'"):
            break
        time.sleep(0.05)
    check_nothing_remains(db)
    assert db.reconcile(MANIFEST).sql[:2] == expect_statements(second)
    assert db.reconcile(MANIFEST).changed is False


def test_lost_connection_between_two_databases_reports_completed_ones(db: Database, others: Others) -> None:
    first, second = others("_b"), others("_c")
    create_objects(first)
    create_objects(second)
    holder = db.connect(dbname=f"{db.name}_c", autocommit=False)
    holder.execute(ACQUIRE_RUN_LOCK)
    run = db.start_reconcile(MANIFEST)
    wait_for_lock(db, run)
    db.query(
        "SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
        " WHERE application_name = 'pg_access.reconcile' AND datname = %s",
        db.name,
    )
    holder.commit()
    result = run.result()
    assert result.error_code == "partially_applied", result
    assert result.cause == "connection_failed"
    # Only the main connection was lost. The run notices after it has finished the second database.
    assert result.committed_databases == [f"{db.name}_b", f"{db.name}_c"]
    assert "old" in db.roles()
    assert db.reconcile(MANIFEST).sql[-3:] == HERE


@pytest.mark.parametrize("deliver", [True, False])
def test_unacknowledged_commit_in_another_database_is_verified(db: Database, others: Others, deliver: bool) -> None:
    other = others("_b")
    create_objects(other)
    digest = db.reconcile(MANIFEST, check=True).plan_digest
    with through_proxy(db, deliver=deliver) as address:
        result = db.reconcile(MANIFEST, approve=digest, **address)
    if deliver:
        assert not result.failed, result
        assert any(f"database {db.name}_b: the connection was lost during COMMIT" in text for text in result.warnings)
        assert result.sql == [*expect_statements(other), *HERE]
    else:
        assert result.error_code == "connection_failed", result
        assert result.sql == []
        assert get_owner(other) == "old"


# ---- shared objects, and memberships granted by the role -------------------------------------------------------------


def create_shared_grants(db: Database) -> dict[str, Any]:
    """Have the role grant a membership and CONNECT to `friend`, which must keep both."""
    db.sql(
        "CREATE ROLE team",
        "GRANT team TO old WITH ADMIN OPTION",
        f"GRANT CONNECT ON DATABASE {db.name} TO old WITH GRANT OPTION",
    )
    db.sql("SET ROLE old", "GRANT team TO friend", f"GRANT CONNECT ON DATABASE {db.name} TO friend", "RESET ROLE")
    connect = {"role": "friend", "privileges": ["CONNECT"], "object": {"type": "database", "name": db.name}}
    return {
        **MANIFEST,
        "roles": [{"name": "new_owner"}, {"name": "friend"}, {"name": "team"}],
        "memberships": [{"role": "team", "members": [{"name": "friend"}]}],
        "grants": [connect],
    }  # fmt: skip


def read_access_of_friend(db: Database) -> tuple[bool, bool]:
    acl = db.acl(db.name, "database") or set()
    return "friend" in db.members("team"), any(entry.startswith("friend=") for entry in acl)


def test_grants_on_shared_objects_are_kept(db: Database, others: Others) -> None:
    create_objects(others("_b"))
    db.converge(create_shared_grants(db))
    assert read_access_of_friend(db) == (True, True)
    assert all("old" not in entry for entry in db.acl(db.name, "database") or ())


def test_grants_on_shared_objects_are_kept_after_a_failure(db: Database, others: Others) -> None:
    """DROP OWNED in the other database revokes them, so the run grants them again in the same transaction."""
    create_objects(others("_b"))
    manifest = create_shared_grants(db)
    refuse_statements(db.connection)
    result = db.reconcile(manifest)
    assert result.error_code == "partially_applied", result
    assert read_access_of_friend(db) == (True, True)
    allow_statements(db.connection)
    assert not db.reconcile(manifest).failed
    assert read_access_of_friend(db) == (True, True)
    assert db.reconcile(manifest).changed is False


# ---- sessions --------------------------------------------------------------------------------------------------------

TERMINATE = {**MANIFEST, "retirements": [{**RETIRE, "terminate_sessions": True}]}


def is_alive(session: Session) -> bool:
    try:
        session.execute("SELECT 1")
    except psycopg.OperationalError:
        return False
    return True


def test_sessions_are_terminated_after_the_commit(db: Database, others: Others) -> None:
    """This applies to every database, but only to the sessions of the retired role."""
    others("_b")
    sessions = [db.connect(user="old"), db.connect(user="old", dbname=f"{db.name}_b"), db.connect(user="old")]
    sessions[2].execute("BEGIN")
    sessions[2].execute("SELECT 1")
    processes = sorted(session.info.backend_pid for session in sessions)
    friend = db.connect(user="postgres")
    oid = db.value("SELECT oid FROM pg_roles WHERE rolname = 'old'")
    assert db.reconcile(TERMINATE, check=True).sql == ENDING
    assert is_alive(sessions[0])
    result = db.reconcile(TERMINATE)
    assert not result.failed, result
    assert result.sql == ENDING
    # The module returns only after the sessions have exited.
    assert db.query("SELECT pid FROM pg_stat_activity WHERE usesysid = %s", oid) == []
    assert [is_alive(session) for session in (*sessions, friend)] == [False, False, False, True]
    for process, warning in zip(processes, result.warnings, strict=True):
        assert f"terminated session {process} " in warning
    assert db.reconcile(TERMINATE).changed is False


def test_sessions_are_not_terminated_if_the_run_fails(db: Database, others: Others) -> None:
    session = db.connect(user="old")
    refuse_statements(db.connection)
    assert db.reconcile(TERMINATE).error_code == "server_error"
    assert is_alive(session)


def test_sessions_that_survive_termination_cause_a_warning(db: Database, others: Others) -> None:
    session = db.connect(user="old")
    pid = session.info.backend_pid
    patch = partial(patches.limit_termination_wait, 1)
    os.kill(pid, signal.SIGSTOP)
    try:
        result = db.reconcile(TERMINATE, patch=patch)
    finally:
        os.kill(pid, signal.SIGCONT)
    assert not result.failed, result
    assert any(f"session {pid} " in text and "did not exit within" in text for text in result.warnings)
    assert "old" not in db.roles()


def test_failure_to_terminate_sessions_causes_a_warning(db: Database, others: Others) -> None:
    session = db.connect(user="old")
    patch = patches.break_termination_query
    result = db.reconcile(TERMINATE, patch=patch)
    assert not result.failed, result
    (warning,) = result.warnings
    assert "could not terminate the sessions of old: division by zero" in warning
    assert "old" not in db.roles()
    session.close()


def test_sessions_are_terminated_after_an_unacknowledged_commit(db: Database, others: Others) -> None:
    session = db.connect(user="old")
    digest = db.reconcile(TERMINATE, check=True).plan_digest
    with through_proxy(db, deliver=True) as address:
        result = db.reconcile(TERMINATE, approve=digest, **address)
    assert not result.failed, result
    assert not is_alive(session)


# ---- scripts


def test_script_retires_roles_in_all_databases(db: Database, others: Others, output: OutputFiles) -> None:
    sessions = [others(db.role_name(name)) for name in (*ODD, "\\'q'")]
    for session in sessions:
        create_objects(session)
    db.sql("CREATE TABLE own (); ALTER TABLE own OWNER TO old")
    result = db.reconcile(MANIFEST, check=True, output_dir=output.output_dir)
    assert not result.failed, result
    done = db.psql(output.plan)
    assert (done.returncode, done.stderr) == (0, ""), f"{done.stderr}\n{output.plan.read_text(encoding='utf-8')}"
    assert "old" not in db.roles()
    assert db.changes_nothing(MANIFEST).sql == []
    left = output.undo.read_text(encoding="utf-8")
    assert left.count("belong to new_owner") == len(sessions) + 1


def test_script_for_another_cluster_stops_in_the_first_database(
    db: Database, others: Others, output: OutputFiles
) -> None:
    create_objects(others("_b"))
    db.reconcile(MANIFEST, check=True, output_dir=output.output_dir)
    cluster = db.value("SELECT system_identifier::text FROM pg_control_system()")
    output.plan.write_text(output.plan.read_text(encoding="utf-8").replace(cluster, "1"), encoding="utf-8")
    refused = db.psql(output.plan)
    assert refused.returncode == 3
    assert "this script is for cluster 1" in refused.stderr
    assert "old" in db.roles()


# ---- further problems


@pytest.mark.each_version
def test_missing_privileges_are_reported_for_each_database(db: Database, others: Others) -> None:
    session = others("_b")
    for session_ in (db.connection, session):
        session_.execute("CREATE SCHEMA s; CREATE FUNCTION s.f() RETURNS int LANGUAGE sql AS 'SELECT 1'")
        session_.execute("ALTER FUNCTION s.f() OWNER TO old")
    adm = db.create_admin("old", "new_owner")
    inherit = " WITH INHERIT TRUE, SET TRUE" if db.server.version >= 16 else ""
    db.sql(f"GRANT old, new_owner TO adm{inherit}")
    manifest = {**MANIFEST, "roles": [{"name": "new_owner", "external": True}]}
    result = db.fails(manifest, "insufficient_privilege", **adm)
    assert [problem["message"] for problem in result.problems] == [
        'role "new_owner" lacks CREATE on schema "s", which is required to reassign the objects of "old"',
        f'in database "{db.name}_b", role "new_owner" lacks CREATE on schema "s", which is required to reassign the objects of "old"',
    ]


@pytest.mark.slow(ci=False)
def test_blocking_session_in_another_database_is_reported(db: Database, others: Others) -> None:
    session = others("_b")
    session.execute("CREATE TABLE t (); ALTER TABLE t OWNER TO old")
    holder = db.connect(dbname=f"{db.name}_b", application_name="holder")
    holder.execute("BEGIN; SELECT * FROM t")
    result = db.fails(MANIFEST, "lock_timeout", check_too=False)
    assert f"session {holder.info.backend_pid} of postgres" in result.msg
    assert "holder" in result.msg
    assert result.msg.startswith(f'database "{db.name}_b": ')


def test_retirement_that_revokes_the_logins_connect_is_refused(db: Database, others: Others) -> None:
    others("_b").execute("CREATE TABLE t (); ALTER TABLE t OWNER TO old")
    db.sql("CREATE ROLE adm LOGIN; CREATE ROLE boss SUPERUSER; GRANT boss, old TO adm")
    db.sql(f"REVOKE CONNECT ON DATABASE {db.name} FROM PUBLIC; GRANT CONNECT ON DATABASE {db.name} TO old")
    manifest = {**MANIFEST, "roles": [{"name": "new_owner", "external": True}]}
    db.fails(manifest, "self_protection", login_user="adm", session_role="boss")


@pytest.mark.parametrize("superuser", [True, False], ids=["superuser", "admin"])
@pytest.mark.parametrize("database", ["connected", "other"])
def test_partitions_of_other_owners_are_never_destroyed(
    db: Database, others: Others, database: str, superuser: bool
) -> None:
    """The server would drop them with the partitioned table without a warning."""
    session = others("_b") if database == "other" else db.connection
    session.execute(
        """CREATE SCHEMA s; CREATE TABLE s.log (a int, b int GENERATED ALWAYS AS IDENTITY) PARTITION BY LIST (a);
           CREATE TABLE s.mine PARTITION OF s.log FOR VALUES IN (1);
           CREATE TABLE s.theirs PARTITION OF s.log FOR VALUES IN (2) PARTITION BY LIST (b);
           CREATE TABLE s.theirs_too PARTITION OF s.theirs DEFAULT; INSERT INTO s.log VALUES (2);
           ALTER TABLE s.log OWNER TO old; ALTER TABLE s.mine OWNER TO old;
           ALTER TABLE s.theirs OWNER TO friend; ALTER TABLE s.theirs_too OWNER TO friend"""
    )
    manifest = {"retirements": [{"role": "old", "drop_owned": True}]}
    admin_login = {} if superuser else db.create_admin()
    if not superuser:
        db.sql("GRANT old TO adm WITH ADMIN OPTION")
    result = db.fails(manifest, "drop_blocked", **admin_login)
    (problem,) = result.problems
    assert 'table s.theirs of role "friend" is a partition of' in problem["message"]
    assert 'table s.theirs_too of role "friend" is a partition of' in problem["message"]
    assert "s.mine" not in problem["message"]
    session.execute("ALTER TABLE s.log DETACH PARTITION s.theirs")
    db.converge(manifest, approve=True, **admin_login)
    assert session.execute("SELECT a FROM s.theirs").fetchall() == [(2,)]


@pytest.mark.parametrize("how", [{"reassign_owned_to": "new_owner"}, {"drop_owned": True}])
def test_state_store_survives_its_owner(db: Database, others: Others, how: dict[str, Any]) -> None:
    """The superuser that created the store can be retired only if the new owner is also trusted."""
    db.sql("ALTER ROLE old SUPERUSER")
    roles = [{"name": "app", "login": True, "password": "correct horse"}, {"name": "new_owner"}]
    manifest: dict[str, Any] = {"roles": roles}
    key = {"fingerprint_key": "k" * 32}
    assert not db.reconcile(manifest, login_user="old", **key).failed
    records = db.records()
    manifest["retirements"] = [{"role": "old", **how}]
    db.fails(manifest, "drop_blocked", 'role "old" owns the state store', **key)
    manifest["retirements"] = [{"role": "old", **how, "reassign_owned_to": "postgres"}]
    db.converge(manifest, approve=True, **key)
    assert "old" not in db.roles()
    assert db.records() == records


# ---- shared objects --------------------------------------------------------------------------------------------------


def list_transferred(result: Result) -> list[str]:
    """Return the lines that need attention because they transfer shared objects from old to new_owner."""
    lines = [item for item in result.access_changes if item["dangerous"] and item["action"] == "alter"]
    shared = [item for item in lines if item["roles"] == ["old", "new_owner"] and not item["lost"]]
    return [item["text"].partition(":")[0] for item in shared]


@pytest.mark.each_version
def test_plan_names_the_shared_objects_that_it_transfers(db: Database, others: Others) -> None:
    create_objects(others("_b"))
    others("_payroll")
    db.sql("SET allow_in_place_tablespaces = on", "CREATE TABLESPACE fast LOCATION ''", "GRANT new_owner TO old")
    try:
        named = [f"database {db.name}_payroll", "tablespace fast"]
        for name in named:
            digest = db.reconcile(MANIFEST, check=True).plan_digest
            db.sql(f"ALTER {name} OWNER TO old")
            db.fails(MANIFEST, "not_approved", approve=digest, check_too=False)
        result = db.converge(MANIFEST, approve=True, diff=True)
        assert list_transferred(result) == [", ".join(named)]
        assert "tablespace fast" in str(result["diff"])
    finally:
        db.sql("DROP TABLESPACE fast")


def test_cluster_plan_names_a_transferred_database_that_it_does_not_manage(db: Database, others: Others) -> None:
    others("_payroll")
    options = db.create_admin()
    db.sql("ALTER ROLE adm CREATEDB; GRANT old, new_owner TO adm WITH ADMIN OPTION; GRANT new_owner TO old")
    options["databases"] = {db.name: {}}
    digest = db.reconcile(MANIFEST, check=True, **options).plan_digest
    db.sql(f"ALTER DATABASE {db.name}_payroll OWNER TO old")
    planned = db.reconcile(MANIFEST, check=True, **options)
    assert planned.plan_digest != digest
    assert len([text for text in planned.needs_attention if text.startswith(f"database {db.name}_payroll")]) == 1


def test_retry_keeps_the_shared_objects_that_another_database_has_transferred(db: Database, others: Others) -> None:
    create_objects(others("_b"))
    db.sql(
        f"ALTER DATABASE {db.name}_b OWNER TO old; CREATE SEQUENCE public.attempts",
        """CREATE FUNCTION public.refuse() RETURNS event_trigger LANGUAGE plpgsql AS
           $$BEGIN IF nextval('public.attempts') = 1 THEN RAISE USING ERRCODE = 'XX000'; END IF; END$$;
           CREATE EVENT TRIGGER refuse ON ddl_command_start WHEN TAG IN ('DROP OWNED') EXECUTE FUNCTION refuse()""",
    )
    result = db.reconcile(MANIFEST, approve=True)
    assert not result.failed, result
    assert db.value("SELECT last_value FROM attempts") == 2
    assert list_transferred(result) == [f"database {db.name}_b"]


@pytest.mark.parametrize("elsewhere", [False, True], ids=["here", "in another database"])
def test_database_that_the_role_acquires_during_the_run_is_not_transferred(
    db: Database, others: Others, elsewhere: bool
) -> None:
    other = others("_b")
    if elsewhere:
        create_objects(other)
    db.sql("CREATE ROLE app; GRANT new_owner TO old")
    manifest = {**MANIFEST, "roles": [*MANIFEST["roles"], {"name": "app", "login": True}]}
    digest = db.reconcile(manifest, check=True).plan_digest
    # Either lock stops the run after it has planned, and before its first REASSIGN OWNED.
    waiting = db.connect(dbname=f"{db.name}_b", autocommit=False)
    waiting.execute(ACQUIRE_RUN_LOCK if elsewhere else "ALTER ROLE app CONNECTION LIMIT -1")
    run = db.start_reconcile(manifest, approve=digest)
    wait_for_lock(db, run)
    db.sql(f"ALTER DATABASE {db.name}_b OWNER TO old")
    waiting.rollback()
    assert run.result().error_code == "not_approved"
    assert db.value("SELECT pg_get_userbyid(datdba) FROM pg_database WHERE datname = %s", f"{db.name}_b") == "old"


def test_failing_trigger_in_another_database_is_named(db: Database, others: Others) -> None:
    first = others("_b")
    create_objects(first)
    refuse_statements(first, sqlstate="42P01")
    db.fails(MANIFEST, "server_error", "not today", "event trigger refuse,", check_too=False)
