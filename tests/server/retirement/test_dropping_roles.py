# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Detect dependencies that block DROP ROLE before any change, and suggest a remedy."""

from __future__ import annotations

import time
from typing import Any

import pytest

from tests.support.harness import Database, paste


def retire(role: str = "old", **options: Any) -> dict[str, Any]:
    return {"roles": [{"name": "new"}], "retirements": [{"role": role, **options}]}


@pytest.fixture
def old(db: Database) -> Database:
    db.sql("CREATE ROLE old", "CREATE ROLE new")
    return db


@pytest.fixture
def elsewhere(old: Database) -> str:
    """Return the name of another database in which `old` owns objects and default privileges, and has a privilege."""
    name = old.cluster.create_database()
    other = old.connect(dbname=name)
    other.execute("CREATE SCHEMA s AUTHORIZATION old; CREATE TABLE s.t (a int); ALTER TABLE s.t OWNER TO old")
    other.execute("CREATE TABLE public.u (a int); GRANT SELECT ON public.u TO old")
    other.execute("ALTER DEFAULT PRIVILEGES FOR ROLE old GRANT SELECT ON TABLES TO new")
    other.execute("CREATE FOREIGN DATA WRAPPER w; CREATE SERVER sv FOREIGN DATA WRAPPER w")
    other.execute("CREATE USER MAPPING FOR old SERVER sv")
    return name


# ---- other databases


@pytest.mark.smoke
def test_objects_in_other_databases_block_a_drop(old: Database, elsewhere: str) -> None:
    words = ("owner of 1 default ACL", "owner of 2 objects", "privileges for 1 object", "1 user mapping")
    failed = old.fails(retire(), "drop_blocked", f'5 objects in database "{elsewhere}"', *words)
    (problem,) = failed.problems
    assert (problem["role"], problem["object"], problem["path"]) == ("old", elsewhere, "retirements[0]")
    assert problem["hint"] == (
        "Retire the role with reassign_owned_to, or first remove its dependencies in that database. Without"
        f' reassign_owned_to, drop_owned: true would drop its objects: 2 objects in database "{elsewhere}".'
    )


@pytest.mark.versions(min=16)
@pytest.mark.parametrize("retired", ["person", "team"])
def test_admin_drops_a_role_whose_membership_a_superuser_granted(db: Database, retired: str) -> None:
    db.sql("CREATE ROLE team; CREATE ROLE person LOGIN IN ROLE team")
    admin = db.create_admin("team", "person")
    kept = {"name": "team"} if retired == "person" else {"name": "person", "login": True, "member_of": []}
    result = db.converge({"roles": [kept], "retirements": [{"role": retired}]}, **admin)
    assert result.sql == [f'DROP ROLE "{retired}"']


def test_owned_database_is_not_located_in_the_connected_one(old: Database) -> None:
    name = old.cluster.create_database()
    old.sql(f"ALTER DATABASE {name} OWNER TO old")
    old.fails(retire(), "drop_blocked", f"because of 1 object in the cluster: owner of database {name}")


@pytest.mark.smoke
def test_hint_asks_only_for_a_new_owner_if_ownership_is_the_only_blocker(old: Database) -> None:
    name = old.cluster.create_database()
    old.connect(dbname=name).execute("CREATE SCHEMA s AUTHORIZATION old")
    failed = old.fails(retire(), "drop_blocked", f'1 object in database "{name}": owner of 1 object')
    assert (
        "Retire the role with reassign_owned_to, or first remove its dependencies in that database. "
        in failed.problems[0]["hint"]
    )


def test_database_that_disallows_connections_blocks_a_drop(old: Database, elsewhere: str) -> None:
    old.sql(f"ALTER DATABASE {elsewhere} ALLOW_CONNECTIONS false")
    want = retire(reassign_owned_to="new", drop_owned=True)
    failed = old.fails(want, "drop_blocked", f'database "{elsewhere}", which does not allow connections')
    assert "Allow connections to that database" in failed.problems[0]["hint"]


# ---- default privileges


def test_default_privileges_block_a_drop(old: Database) -> None:
    old.sql("CREATE ROLE o; CREATE ROLE x; CREATE SCHEMA s")
    old.sql("ALTER DEFAULT PRIVILEGES FOR ROLE o GRANT SELECT ON TABLES TO old, x")
    old.sql("ALTER DEFAULT PRIVILEGES FOR ROLE o IN SCHEMA s GRANT SELECT ON TABLES TO old, x")
    old.sql("ALTER DEFAULT PRIVILEGES FOR ROLE old GRANT SELECT ON TABLES TO x")
    old.sql("ALTER DEFAULT PRIVILEGES FOR ROLE old REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC")
    before = old.defaults()
    for options in ({}, {"reassign_owned_to": "new", "drop_owned": False}):
        failed = old.fails(
            retire(**options),
            "drop_blocked",
            "owner of default privileges on new relations belonging to role old",
            "owner of default privileges on new functions belonging to role old",
            "privileges for default privileges on new relations belonging to role o in schema s",
            "drop_owned: true",
        )
        assert len(failed.problems) == 1
    assert old.converge(retire(drop_owned=True)).sql == ['DROP OWNED BY "old"', 'DROP ROLE "old"']
    left = {key: {entry for entry in entries if not entry.startswith("old=")} for key, entries in before.items()}
    assert old.defaults() == {key: entries for key, entries in left.items() if key[0] == "o"}


def test_privileges_that_the_plan_revokes_do_not_block_a_drop(old: Database) -> None:
    old.sql(
        "CREATE SCHEMA s AUTHORIZATION new; ALTER DEFAULT PRIVILEGES FOR ROLE new IN SCHEMA s GRANT SELECT ON TABLES TO old"
    )
    result = old.converge({**retire(), "schemas": [{"name": "s", "owner": "new"}]})
    assert len(result.sql) == 2
    assert result.sql[1] == 'DROP ROLE "old"'


# ---- sessions


def test_open_sessions_block_a_drop(old: Database) -> None:
    old.sql("ALTER ROLE old LOGIN")
    session = old.connect("old", application_name="order service")
    words = (f"session {session.info.backend_pid} in database {old.name}, application order service",)
    for options in ({}, {"drop_owned": True}, {"reassign_owned_to": "new"}):
        old.fails(retire(**options), "drop_blocked", "1 open session", *words, "terminate_sessions: true")
    assert session.execute("SELECT 1").fetchone() == (1,)
    other = old.connect("old", dbname="postgres")
    old.fails(retire(), "drop_blocked", "2 open sessions", "in database postgres", *words)
    for connection in (session, other):
        connection.close()
    for _attempt in range(100):
        if not old.query("SELECT FROM pg_stat_activity WHERE usename = 'old'"):
            break
        time.sleep(0.02)
    old.converge(retire())


@pytest.mark.parametrize("right", [False, True])
def test_terminating_sessions_needs_pg_signal_backend(old: Database, right: bool) -> None:
    options = old.create_admin("old", "new")
    want = retire(terminate_sessions=True)
    failed = old.fails(want, "insufficient_privilege", "pg_signal_backend", **options)
    assert 'GRANT "pg_signal_backend" TO "adm"' in failed.suggested_sql
    if right:
        paste(old, failed)
        assert old.converge(want, **options).sql == ['DROP ROLE "old" /* terminates the sessions of old */']


@pytest.mark.each_version
def test_pg_signal_backend_must_be_inherited(old: Database) -> None:
    options = old.create_admin("old", "new")
    if old.version >= 16:
        old.sql("GRANT pg_signal_backend TO adm WITH INHERIT FALSE")
    else:
        old.sql("GRANT pg_signal_backend TO adm", "ALTER ROLE adm NOINHERIT")
    old.fails(retire(terminate_sessions=True), "insufficient_privilege", "pg_signal_backend", **options)


# ---- sessions of dropped roles


@pytest.mark.parametrize("privileged", [True, False])
def test_sessions_of_dropped_roles_cause_a_warning(db: Database, privileged: bool) -> None:
    options = {} if privileged else db.create_admin()
    db.sql("CREATE ROLE gone LOGIN", "CREATE ROLE away LOGIN")
    first = db.connect("gone", application_name="order service")
    label = f"session {first.info.backend_pid} in database {db.name}, application order service"
    alive = {"roles": [{"name": "app"}]}
    db.converge(alive, **options)
    assert not [warning for warning in db.reconcile(alive, **options).warnings if "no longer exist" in warning]
    db.sql("DROP ROLE gone")
    for check in (True, False):
        warnings = db.reconcile(alive, check=check, **options).warnings
        about_sessions = [warning for warning in warnings if "no longer exist" in warning]
        assert [text.split(": ", 1)[1] for text in about_sessions] == [
            f"1 session belongs to a role that no longer exists: {label}"
        ]
    second = db.connect("away", dbname="postgres")
    db.sql("DROP ROLE away")
    (text,) = [text for text in db.reconcile(alive, **options).warnings if "no longer exist" in text]
    assert "2 sessions belong to roles that no longer exist: " in text
    assert f"session {second.info.backend_pid} in database postgres" in text


# ---- the admin login


@pytest.mark.each_version
@pytest.mark.parametrize("reassign", [True, pytest.param(False, marks=pytest.mark.versions(min=16))])
def test_all_missing_privileges_for_a_drop_are_reported_at_once(old: Database, reassign: bool) -> None:
    old.sql("CREATE TABLE public.t (a int); ALTER TABLE public.t OWNER TO old", "CREATE ROLE adm LOGIN CREATEROLE")
    before = old.edges()
    want = retire(drop_owned=True, **({"reassign_owned_to": "new"} if reassign else {}))
    failed = old.fails(want, "insufficient_privilege", login_user="adm")
    assert old.edges() == before
    paste(old, failed)
    old.converge(want, login_user="adm", approve=True)
    assert "old" not in old.roles()


def test_dropping_a_role_needs_createrole(old: Database) -> None:
    old.sql("CREATE ROLE adm LOGIN")
    failed = old.fails(retire(), "insufficient_privilege", "without CREATEROLE", login_user="adm")
    paste(old, failed)
    assert "old" not in old.roles() and not old.attribute("adm", "rolcreaterole")


@pytest.mark.versions(min=16)
def test_losing_admin_option_on_a_dropped_role_needs_no_approval(old: Database) -> None:
    """The login that created a role has ADMIN OPTION on it, which is useless once the role is dropped."""
    old.create_admin("old")
    result = old.converge(retire())
    assert [change["roles"] for change in result.access_changes] == [["old"]]


def test_only_a_superuser_drops_a_superuser(old: Database) -> None:
    options = old.create_admin("old", "new")
    old.sql("ALTER ROLE old SUPERUSER")
    paste(old, old.fails(retire(), "insufficient_privilege", "the superuser role", **options))
    assert "old" not in old.roles()


@pytest.mark.each_version
def test_grants_that_drop_owned_cannot_revoke_are_reported(old: Database) -> None:
    """PostgreSQL only warns that DROP OWNED had no effect, and then refuses DROP ROLE."""
    options = old.create_admin("old", "new")
    old.sql("GRANT old TO adm" + (" WITH INHERIT TRUE" if old.version >= 16 else ""), "CREATE ROLE o")
    old.sql("CREATE TABLE public.t (a int); ALTER TABLE public.t OWNER TO o; GRANT SELECT ON public.t TO old")
    failed = old.fails(retire(drop_owned=True), "insufficient_privilege", "table public.t", 'objects of "o"', **options)
    paste(old, failed)
    old.converge(retire(drop_owned=True), **options)


# ---- missing roles


@pytest.mark.parametrize("options", [{}, {"reassign_owned_to": "new", "drop_owned": True, "terminate_sessions": True}])
def test_retiring_a_missing_role_changes_nothing(db: Database, options: dict[str, Any]) -> None:
    db.sql("CREATE ROLE new")
    result = db.changes_nothing(retire(**options))
    assert result.changed is False
    assert not [warning for warning in result.warnings if "old" in warning]


# ---- roles that are never dropped


@pytest.mark.parametrize("who", ["login", "session_role", "bootstrap"])
def test_admin_login_and_bootstrap_superuser_are_never_dropped(db: Database, who: str) -> None:
    db.sql("CREATE ROLE boss LOGIN SUPERUSER; CREATE ROLE acting SUPERUSER; CREATE ROLE stale")
    role = {"login": "boss", "session_role": "acting", "bootstrap": "postgres"}[who]
    want = {"roles": [], "retirements": [{"role": "stale"}, {"role": role, "drop_owned": True}]}
    failed = db.fails(
        want, "self_protection", role, "cannot be dropped because it is", login_user="boss", session_role="acting"
    )
    assert [problem["path"] for problem in failed.problems] == ["retirements[1]"]


def test_admin_login_gets_no_hint_to_drop_itself(db: Database) -> None:
    options = db.create_admin()
    db.sql("CREATE TABLE public.t (a int); GRANT SELECT ON public.t TO adm")
    failed = db.fails({"roles": [], "retirements": [{"role": "adm", "drop_owned": True}]}, "self_protection", **options)
    assert len(failed.problems) == 1


# ---- locks


@pytest.mark.slow(ci=False)
@pytest.mark.parametrize("options", [{"reassign_owned_to": "new"}, {"drop_owned": True}])
def test_drop_waits_three_seconds_for_a_lock(old: Database, options: dict[str, Any]) -> None:
    old.sql("CREATE SCHEMA s; CREATE TABLE s.t (a int); ALTER TABLE s.t OWNER TO old")
    other = old.connect(autocommit=False, application_name="long report")
    other.execute("SELECT * FROM s.t")
    start = time.monotonic()
    words = ("long report", str(other.info.backend_pid))
    failed = old.fails(retire(**options), "lock_timeout", *words, check_too=False, approve=True)
    assert 2.5 < time.monotonic() - start < 20
    assert failed.statement.startswith('LOCK TABLE ONLY "s"."t"')
    other.commit()
    old.converge(retire(**options), approve=True)


# ---- large objects and temporary tables


def test_privileges_on_large_objects_block_a_drop(old: Database) -> None:
    old.sql("SELECT lo_create(4242)", "GRANT SELECT ON LARGE OBJECT 4242 TO old")
    for options in ({}, {"reassign_owned_to": "new", "drop_owned": False}):
        old.fails(retire(**options), "drop_blocked", "privileges for large object 4242", "drop_owned: true")
    old.converge(retire(drop_owned=True))


@pytest.mark.parametrize("tie", ["GRANT SELECT ON tmp TO old", "ALTER TABLE tmp OWNER TO old"])
def test_temporary_tables_of_other_sessions_block_a_drop(old: Database, tie: str) -> None:
    other = old.connect()
    other.execute("CREATE TEMP TABLE tmp (a int)")
    other.execute(tie)
    schema = old.value("SELECT relnamespace::regnamespace::text FROM pg_class WHERE relname = 'tmp'")
    words = "privileges for" if "GRANT" in tie else "owner of"
    old.fails(retire(), "drop_blocked", f"{words} table {schema}.tmp")
    result = old.converge(retire(drop_owned=True), approve=True)
    assert not [statement for statement in result.sql if "tmp" in statement and "GRANT" in statement]
    assert old.query("SELECT 1 FROM pg_class WHERE relname = 'tmp'") == ([(1,)] if "GRANT" in tie else [])


# ---- objects that DROP OWNED would destroy


def test_dependent_objects_of_others_block_drop_owned(old: Database) -> None:
    old.sql("CREATE SCHEMA s AUTHORIZATION old; CREATE TABLE s.theirs (a int)")
    old.sql("CREATE TABLE public.t (a int PRIMARY KEY); ALTER TABLE public.t OWNER TO old")
    old.sql("CREATE VIEW public.v AS SELECT * FROM public.t; CREATE TABLE public.u (a int REFERENCES public.t)")
    failed = old.fails(
        retire(drop_owned=True),
        "drop_blocked",
        "view public.v depends on table public.t",
        "constraint u_a_fkey on table public.u depends on",
        "table s.theirs depends on schema s",
    )
    assert len(failed.problems) == 1
    old.converge(retire(drop_owned=True, reassign_owned_to="new"), approve=True)


def test_event_triggers_need_a_superuser_as_new_owner(old: Database) -> None:
    old.sql(
        "CREATE FUNCTION public.f() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END'", "ALTER ROLE old SUPERUSER"
    )
    old.sql("CREATE EVENT TRIGGER e ON sql_drop EXECUTE FUNCTION public.f()", "ALTER EVENT TRIGGER e OWNER TO old")
    old.fails(retire(reassign_owned_to="new"), "drop_blocked", 'role "new" cannot own event trigger e')
    want = {**retire(reassign_owned_to="new"), "roles": [{"name": "new", "superuser": True}]}
    old.converge(want)


def test_long_lists_name_the_first_objects_and_count_the_rest(old: Database) -> None:
    old.sql("SET client_min_messages = warning", "CREATE SCHEMA s")
    old.sql("DO $$ BEGIN FOR i IN 1..60 LOOP EXECUTE format('CREATE TABLE s.t%s (a int)', i); END LOOP; END $$")
    old.sql("GRANT SELECT ON ALL TABLES IN SCHEMA s TO old")
    failed = old.fails(retire(), "drop_blocked", "and 40 more")
    assert len(failed.msg) < 2000
    assert len(old.reconcile(retire(drop_owned=True)).sql) == 2


def test_owned_database_needs_a_new_owner(old: Database) -> None:
    name = old.cluster.create_database()
    old.sql(f"ALTER DATABASE {name} OWNER TO old")
    old.fails(retire(drop_owned=True), "drop_blocked", f"owner of database {name}", "reassign_owned_to")
    old.converge(retire(reassign_owned_to="new"), approve=True)
    assert old.value("SELECT datdba::regrole::text FROM pg_database WHERE datname = %s", name) == "new"
