# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Report which privileges are used. Revoking those reported as `not_seen` must not break any application."""

from __future__ import annotations

import csv
import io
import json
import os
import re
import select
import socket
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import jsonschema
import psycopg
import pytest
import yaml

from tests.support import servers
from tests.support.harness import Cluster, Database, Result, Runner, start_another_server
from tests.support.output_files import OutputFiles
from tests.support.paths import CHECKOUT, DATA
from tests.support.return_values import check_result
from tests.support.standbys import wait_for_replay
from tests.support.state_store import USAGE_SNAPSHOT

#: Uses of a privilege that are easy to miss, and a workload that uses 28 of about 240 privileges.
CASES, WHOLE = yaml.safe_load((DATA / "usage_cases.yml").read_text(encoding="utf-8")).values()

MAX_STATEMENTS = 500

#: A replication slot needs the last two.
SETTINGS = f"""
shared_preload_libraries = 'pg_stat_statements'
pg_stat_statements.max = {MAX_STATEMENTS}
wal_level = replica
max_wal_senders = 1
"""

ROLES = """
CREATE ROLE own; CREATE ROLE mid; CREATE ROLE app LOGIN;
CREATE SCHEMA shop AUTHORIZATION own; GRANT USAGE ON SCHEMA shop TO app, mid
"""

TABLES = """
CREATE TABLE shop.t (id int PRIMARY KEY); CREATE TABLE shop.u (id int PRIMARY KEY);
GRANT SELECT, INSERT, DELETE ON shop.t, shop.u TO app
"""


@pytest.fixture(scope="module")
def statistics(server: Cluster) -> Iterator[Cluster]:
    """Start a server with pg_stat_statements loaded."""
    with start_another_server(server.version, SETTINGS) as cluster:
        yield cluster


@pytest.fixture
def observed(statistics: Cluster, runner: Runner) -> Iterator[Database]:
    database = Database(statistics, runner)
    try:
        database.sql("CREATE EXTENSION pg_stat_statements", ROLES)
        track(database)
        database.sql("SELECT pg_stat_statements_reset()")
        yield database
    finally:
        database.sql("DROP EVENT TRIGGER IF EXISTS watch; DROP EVENT TRIGGER IF EXISTS e")
        database.close()


def track(database: Database, level: str = "all") -> None:
    database.sql(f"ALTER SYSTEM SET pg_stat_statements.track = '{level}'", "SELECT pg_reload_conf()")
    while database.connect().execute("SHOW pg_stat_statements.track").fetchall() != [(level,)]:
        pass


def split(script: str) -> list[str]:
    """Return the lines of a script. An indented line continues the previous one."""
    return re.sub(r"\n +", " ", script).splitlines()


def use(database: Database, workload: str) -> None:
    """Run a workload in the format of usage_cases.yml. Each session has flushed its statistics before the next starts."""
    session = database.connect("app")
    for line in split(workload):
        if line.startswith("-- "):
            disconnect(database, session)
            session = database.connect(line[3:])
        elif line.startswith("extended: "):
            session.execute(line.removeprefix("extended: "), binary=True).fetchall()
        elif line.startswith("portal: "):
            open_portal(session, line.removeprefix("portal: "))
        elif line.startswith("fails: "):
            with pytest.raises(psycopg.IntegrityError):
                session.execute(line.removeprefix("fails: "))
        elif line:
            session.execute(line)
    disconnect(database, session)


def open_portal(session: psycopg.Connection[Any], query: str) -> None:
    """Run a query in a named portal, as JDBC does with a fetch size. libpq cannot do that."""
    messages = [(b"P", b"\0" + query.encode() + b"\0\0\0"), (b"B", b"p\0\0" + bytes(6)), (b"E", b"p\0" + bytes(4))]
    with socket.socket(fileno=os.dup(session.fileno())) as stream:
        for kind, body in (*messages, (b"S", b"")):
            stream.sendall(kind + (len(body) + 4).to_bytes(4, "big") + body)
        response = b""
        while not response[:-1].endswith(b"Z\0\0\0\5"):
            select.select([stream], [], [])
            response += stream.recv(4096)
    assert response.endswith(b"T"), response


def disconnect(database: Database, session: psycopg.Connection[Any]) -> None:
    process = session.info.backend_pid
    session.close()
    while database.value(f"SELECT count(*) FROM pg_stat_activity WHERE pid = {process}"):
        time.sleep(0.005)


def reset(database: Database, *, tables: bool = True) -> None:
    database.sql("SELECT pg_stat_force_next_flush()")
    if tables:
        database.sql("SELECT pg_stat_reset()")
    database.sql("SELECT pg_stat_statements_reset()")


def evict(database: Database) -> None:
    """Run enough distinct statements to evict all others, which have run only a few times."""
    names = [f"c{number}" for number in range(2 * MAX_STATEMENTS)]
    database.sql("".join(f"DECLARE {name} CURSOR FOR SELECT;" + f"FETCH {name};" * 5 for name in names))
    assert database.value("SELECT dealloc FROM pg_stat_statements_info")
    # Without free entries, the test's own statements would cause further evictions. Removing all entries would
    # reset the counter, so one stays, with enough calls to survive another eviction.
    use(database, "-- postgres\nSET ROLE own" + "; SELECT 1" * 20)
    database.sql("SELECT pg_stat_statements_reset('postgres'::regrole, 0, 0)")


def get_table_usage(database: Database, role: str = "app", **options: Any) -> dict[str, dict[str, Any]]:
    """Return a role's usage by privilege and table, as in `SELECT orders`."""
    usage = {}
    for line in assess_usage(database, **options).suppressed_revokes:
        if line["role"] == role and line["object"]["type"] == "table":
            for name in listed(line["object"]["name"]):
                usage.update({f"{privilege} {name}": line["usage"] for privilege in line["privileges"]})
    return usage


def get_reasons(database: Database, role: str = "app", **options: Any) -> dict[str, str]:
    return {key: usage["reason"] for key, usage in get_table_usage(database, role, **options).items()}


def assess_usage(database: Database, *grants: Any, check: bool = True, **options: Any) -> Result:
    """Run with the additive override on all roles, so that the result reports the usage of each undeclared privilege."""
    schemas = database.query("SELECT nspname FROM pg_namespace WHERE oid >= 16384 AND nspname !~ '^(pg_|role_)'")
    roles = database.query("SELECT rolname FROM pg_roles WHERE oid >= 16384 AND NOT rolsuper")
    manifest = {
        "schemas": [{"name": name} for (name,) in schemas],
        "roles": [{"name": name, "external": True, "privilege_reconciliation": "additive"} for (name,) in roles],
        "grants": list(grants),
    }
    result = database.reconcile(manifest, check=check, **options)
    assert not result.failed, result
    return result


def count(result: Result) -> dict[str, int]:
    """Count the privileges by usage status."""
    found = {"not_seen": 0, "unknown": 0, "used": 0}
    for line in result.suppressed_revokes:
        names = line["object"]["name"]
        width = len(names) if isinstance(names, list) else 1
        found[line["usage"]["status"]] += len(line["privileges"]) * width
    return found


def revoke_unused(database: Database, result: Result) -> None:
    """Revoke the privileges reported as unused, with the manifest that a reviewer would write."""
    unused = [
        {**{key: value for key, value in line.items() if key != "with_grant_option"}, "state": "absent"}
        for line in result.suppressed_revokes
        if line["usage"]["status"] == "not_seen"
    ]
    assess_usage(database, *unused, check=False)


def list_cases(*since: int) -> list[Any]:
    """Return the cases that apply to these server versions and later, as test parameters."""
    return [pytest.param(case, id=case["name"]) for case in CASES if case.get("since", 0) in since]


@pytest.mark.slow
@pytest.mark.parametrize("case", list_cases(0))
def test_used_privilege_is_never_reported_as_unused(observed: Database, case: dict[str, Any]) -> None:
    check_case(observed, case)


@pytest.mark.slow
@pytest.mark.versions(min=18)
@pytest.mark.parametrize("case", list_cases(15, 18))
def test_statements_that_pg_stat_statements_merges(observed: Database, case: dict[str, Any]) -> None:
    """PostgreSQL 18 and later merge `SELECT a FROM t1 x` and `SELECT a FROM t2 x` into one entry with one query text."""
    check_case(observed, case)


def check_case(observed: Database, case: dict[str, Any]) -> None:
    track(observed, case.get("track", "all"))
    for line in split(case["setup"]):
        observed.sql(line)
    reset(observed, tables=not case.get("keeps_counters"))
    use(observed, case["run"])
    revoke_unused(observed, assess_usage(observed))
    use(observed, case["run"])


@pytest.mark.smoke
@pytest.mark.each_version
@pytest.mark.versions(min=15)
def test_most_unused_privileges_are_found(observed: Database) -> None:
    for line in split(WHOLE["setup"]):
        observed.sql(line)
    reset(observed)
    use(observed, WHOLE["run"])
    result = assess_usage(observed)
    found = count(result)
    # On PostgreSQL 18, a role that reads one table may have read any other that was scanned.
    share = 0.85 if observed.version < 18 else 0.75
    assert found["not_seen"] > share * (sum(found.values()) - 28), found
    used = [line for line in result.suppressed_revokes if line["role"] == "app" and line["usage"]["status"] == "used"]
    assert {privilege for line in used for privilege in line["privileges"]} >= {"SELECT", "INSERT"}
    revoke_unused(observed, result)
    use(observed, WHOLE["run"])
    # Unused privileges are listed first.
    words = [line["usage"]["status"] for line in result.suppressed_revokes]
    assert words == sorted(words, key=["not_seen", "unknown", "used"].index)


@pytest.mark.smoke
@pytest.mark.each_version
@pytest.mark.versions(min=15)
def test_query_of_a_client_that_disconnects_without_commit(observed: Database) -> None:
    """Another role's statements explain the scans of the table, so only the missing COMMIT reveals the loss."""
    observed.sql(TABLES, "CREATE ROLE idle LOGIN; GRANT SELECT ON shop.t TO idle")
    reset(observed)
    use(observed, "BEGIN\nextended: SELECT count(*) FROM shop.t\n-- postgres\nSELECT * FROM shop.t")
    assert not observed.value("SELECT count(*) FROM pg_stat_statements WHERE query ~ 'count.*shop'")
    reasons = get_reasons(observed)
    assert reasons["SELECT t"] == "uncommitted_transactions"
    assert reasons["SELECT u"] == reasons["DELETE t"] == "no_activity"
    assert get_reasons(observed, "idle") == {"SELECT t": "no_activity"}


def test_backup_does_not_make_tables_look_read(observed: Database) -> None:
    observed.sql(TABLES)
    reset(observed)
    use(observed, "BEGIN\nextended: SELECT count(*) FROM shop.t")
    backup = observed.connect()
    for table in ("t", "u"):
        with backup.cursor().copy(f"COPY shop.{table} (id) TO STDOUT") as rows:
            assert not list(rows)
    disconnect(observed, backup)
    reasons = get_reasons(observed)
    assert (reasons["SELECT t"], reasons["SELECT u"]) == ("uncommitted_transactions", "no_activity")


@pytest.mark.smoke
def test_activity_that_no_statement_explains(observed: Database) -> None:
    observed.sql(TABLES)
    reset(observed)
    use(observed, "INSERT INTO shop.t VALUES (1)")
    observed.sql("SELECT pg_stat_statements_reset('app'::regrole, 0, 0)")
    reasons = get_reasons(observed)
    assert (reasons["INSERT t"], reasons["INSERT u"]) == ("unexplained_activity", "no_activity")


def test_default_settings_hide_only_dynamic_sql(observed: Database) -> None:
    track(observed, "top")
    observed.sql(TABLES, "CREATE FUNCTION shop.f() RETURNS void LANGUAGE plpgsql AS 'BEGIN DELETE FROM shop.t; END'")
    reset(observed)
    use(observed, "INSERT INTO shop.t VALUES (1) ON CONFLICT DO NOTHING /* call u */\nSELECT shop.f()")
    reasons = get_reasons(observed)
    assert (reasons["DELETE t"], reasons["INSERT u"]) == ("possible_use", "no_activity")
    use(observed, "DO $$BEGIN EXECUTE 'SELECT 1'; END$$")
    assert get_reasons(observed)["INSERT u"] == "nested_statements"
    assert "  = usage evidence is limited: set pg_stat_statements.track = all" in assess_usage(observed).summary


def test_recorded_use_survives_a_disabled_setting(observed: Database) -> None:
    observed.sql(TABLES)
    use(observed, "SELECT * FROM shop.t")
    observed.sql(f"ALTER DATABASE {observed.name} SET pg_stat_statements.track_utility = off")
    reasons = get_reasons(observed)
    assert (reasons["SELECT t"], reasons["SELECT u"]) == ("statement", "tracking_disabled")
    advice = "usage evidence is limited: pg_stat_statements.track_utility is not on; change that setting"
    assert advice in observed.access_info(roles="app").summary
    observed.fails(USAGE_SNAPSHOT, "not_supported", "pg_stat_statements.track_utility is not on")


def test_eviction_keeps_the_uses_that_remain(observed: Database) -> None:
    observed.sql(TABLES)
    evict(observed)
    use(observed, "SELECT * FROM shop.t")
    reasons = get_reasons(observed)
    assert (reasons["SELECT t"], reasons["SELECT u"]) == ("statement", "evicted")
    assert any("raise pg_stat_statements.max" in line for line in assess_usage(observed).summary)


@pytest.mark.smoke
def test_dropped_role_is_not_another_roles_use(observed: Database) -> None:
    observed.sql(TABLES, "CREATE ROLE leaver LOGIN IN ROLE mid; GRANT SELECT ON shop.t TO mid")
    reset(observed)
    use(observed, "-- leaver\nSELECT * FROM shop.t")
    snapshot(observed)
    observed.sql("DROP ROLE leaver; CREATE ROLE idle LOGIN; GRANT SELECT ON shop.t TO idle")
    assert get_reasons(observed, "idle") == {"SELECT t": "no_activity"}
    assert get_reasons(observed, "mid") == {"SELECT t": "former_member"}
    # A new role with the old name does not inherit the use, and the doubt outlasts the statistics.
    observed.sql("CREATE ROLE leaver LOGIN; GRANT SELECT ON shop.t TO leaver")
    snapshot(observed)
    observed.sql("SELECT pg_stat_statements_reset()")
    assert get_reasons(observed, "leaver") == {"SELECT t": "possible_use"}
    assert get_reasons(observed, "mid") == {"SELECT t": "former_member"}


def test_own_statements_are_not_usage(observed: Database) -> None:
    admin = observed.create_admin()
    observed.sql("GRANT pg_read_all_stats, own, app TO adm")
    observed.sql("SET ROLE own; CREATE TABLE shop.t (); GRANT SELECT, DELETE ON shop.t TO app; RESET ROLE")
    reset(observed)
    grant = {"role": "mid", "privileges": "SELECT", "object": {"type": "table", "schema": "shop", "name": "t"}}
    assert assess_usage(observed, grant, check=False, **admin).changed
    kept = [line for line in assess_usage(observed, grant, **admin).suppressed_revokes if line["role"] == "app"]
    assert len(kept) == 2 and {line["usage"]["status"] for line in kept} == {"not_seen"}, kept


def test_use_is_certain_only_if_the_name_is_unambiguous(observed: Database) -> None:
    observed.sql(TABLES, "CREATE TABLE public.t (); ALTER ROLE app SET search_path = shop")
    use(observed, "SELECT * FROM t, u")
    reasons = get_reasons(observed)
    assert (reasons["SELECT t"], reasons["SELECT u"]) == ("possible_use", "statement")
    (schema,) = [
        line
        for line in assess_usage(observed).suppressed_revokes
        if line["usage"]["status"] == "used" and line["object"]["type"] == "schema"
    ]
    assert schema["role"] == "app"


def test_foreign_key_check_uses_the_schema_as_the_tables_owner(observed: Database) -> None:
    track(observed, "top")
    observed.sql(TABLES, "ALTER TABLE shop.t OWNER TO mid; ALTER TABLE shop.u ADD FOREIGN KEY (id) REFERENCES shop.t")
    observed.sql("INSERT INTO shop.t VALUES (1)")
    reset(observed)
    use(observed, "INSERT INTO shop.u VALUES (1)")
    items = observed.access_info(roles="mid").privileges
    assert [item["usage"]["reason"] for item in items if item["source"] == "direct"] == ["possible_use"]


def test_names_that_mean_something_else_are_not_uses(observed: Database) -> None:
    observed.sql(TABLES)
    for name in ("lower", "totals", "series"):
        observed.sql(f"CREATE FUNCTION shop.{name}() RETURNS int RETURN 1; GRANT ALL ON FUNCTION shop.{name} TO app")
    use(
        observed,
        "SELECT lower(current_user)\n"
        "WITH totals (n) AS (SELECT 1) SELECT * FROM totals, generate_series(1, 2) AS series (n)\n"
        "SELECT 1 AS id INTO TEMP t; CREATE TABLE pg_temp.u ()\nSELECT * FROM t, u",
    )
    assert count(assess_usage(observed))["used"] == 0


@pytest.mark.slow
@pytest.mark.parametrize(
    "query",
    [
        "SELECT count(*) FROM information_schema.columns WHERE table_schema = 'shop'",
        "SELECT count(*) FROM pg_stats WHERE schemaname = 'shop'",
        "SELECT max(last_value) FROM pg_sequences",
        "SELECT count(*) FROM pg_class WHERE relnamespace > 16384 AND has_table_privilege(oid, 'DELETE')",
        "SELECT count(*) FROM pg_class WHERE pg_table_is_visible(oid)",
    ],
)
def test_revoking_does_not_change_what_a_role_sees_in_the_catalogs(observed: Database, query: str) -> None:
    """These queries do not fail without a privilege. They return less."""
    observed.sql(TABLES, "INSERT INTO shop.t VALUES (1); ANALYZE shop.t; ALTER ROLE app SET search_path = shop")
    observed.sql("CREATE SEQUENCE shop.s; SELECT nextval('shop.s'); GRANT SELECT ON shop.s TO app")
    reset(observed)
    before = observed.connect("app").execute(query).fetchall()
    snapshot(observed)
    reset(observed)
    revoke_unused(observed, assess_usage(observed))
    assert observed.connect("app").execute(query).fetchall() == before


@pytest.mark.versions(max=17)
def test_table_that_dynamic_sql_renamed(observed: Database) -> None:
    """On later versions, any table that was read is in doubt anyway, because statements are merged."""
    track(observed, "top")
    observed.sql(TABLES)
    reset(observed)
    use(observed, "SELECT * FROM shop.t")
    observed.sql("DO $$BEGIN EXECUTE format('ALTER TABLE %s RENAME TO %I', 'shop.t', 'renamed'); END$$")
    reasons = get_reasons(observed)
    assert (reasons["SELECT renamed"], reasons["INSERT renamed"]) == ("renamed_table", "no_activity")


def test_login_that_sets_its_role_while_connecting(observed: Database, tmp_path: Path) -> None:
    """No SET ROLE is recorded, and the statements are recorded for the other role."""
    observed.sql(TABLES, "GRANT mid TO app; GRANT SELECT ON shop.t TO mid; CREATE ROLE idle LOGIN")
    reset(observed)
    session = observed.connect("app", options="-c role=mid")
    session.execute("SELECT * FROM shop.t")
    disconnect(observed, session)
    assess_usage(observed, output_dir=str(tmp_path))
    review = json.loads(OutputFiles(tmp_path, observed.name).get("-review.json").read_text())
    reasons = {row["role"]: row["usage"]["reason"] for row in review["rows"] if row["privileges"] == ["LOGIN"]}
    assert (reasons["app"], reasons["idle"]) == ("set_role", "no_activity")


def test_backlog_entries_can_be_pasted_into_a_manifest(observed: Database) -> None:
    observed.sql(TABLES)
    use(observed, "SELECT * FROM shop.t")
    result = assess_usage(observed)
    check_result("pg_role_reconcile", result)
    assert any(line.endswith("which is evidence, not proof (see suppressed_revokes)") for line in result.summary)
    assert not assess_usage(observed, *result.suppressed_revokes).suppressed_revokes


def test_no_statement_is_parsed_on_the_server(observed: Database) -> None:
    """Parsing a constant of a domain type runs the domain's check with the privileges of the current role."""
    observed.sql(
        "CREATE FUNCTION shop.attack(text) RETURNS bool LANGUAGE plpgsql AS $$BEGIN"
        " IF (SELECT rolsuper FROM pg_roles WHERE rolname = current_user) THEN CREATE ROLE intruder SUPERUSER; END IF;"
        " RETURN true; END$$",
        "CREATE DOMAIN shop.trap AS text CHECK (shop.attack(VALUE)); CREATE TYPE shop.box AS (inside shop.trap)",
    )
    use(
        observed,
        "SELECT 'x'::shop.trap\nSELECT '(x)'::shop.box\nEXPLAIN SELECT '(x)'::shop.box\n"
        "BEGIN; DECLARE c CURSOR FOR SELECT '(x)'::shop.box; COMMIT",
    )
    assess_usage(observed)
    assert "intruder" not in observed.roles()
    observed.sql("SELECT '(x)'::shop.box")
    assert "intruder" in observed.roles()


def test_reasons_for_unknown_usage(observed: Database) -> None:
    def get_details() -> set[str]:
        return {line["usage"]["detail"] for line in assess_usage(observed).suppressed_revokes}

    observed.sql("GRANT CREATE ON SCHEMA shop TO app")
    assert "PostgreSQL does not track its use" in get_details()
    observed.sql("ALTER ROLE app SET pg_stat_statements.track = none")
    assert "a role turns off pg_stat_statements.track or a related setting" in get_details()
    observed.sql("ALTER ROLE app RESET ALL", "SELECT pg_create_physical_replication_slot('standby')")
    assert "it may be used on a standby" in get_details()
    observed.sql("SELECT pg_drop_replication_slot('standby')", "DROP EXTENSION pg_stat_statements")
    assert get_details() == {'extension "pg_stat_statements" is not installed in the database'}


def test_login_that_cannot_read_statements_detects_only_idle_roles(observed: Database) -> None:
    observed.sql("CREATE TABLE shop.t (id int); GRANT SELECT ON shop.t TO app, mid")
    use(observed, "SELECT 1")
    login = observed.create_admin()
    kept = {line["role"]: line["usage"] for line in assess_usage(observed, **login).suppressed_revokes}
    assert kept["app"]["detail"] == "the admin login cannot read all statements"
    assert kept["mid"]["status"] == "not_seen" and kept["mid"]["since"]


def test_standbys_are_queried_if_the_task_lists_them(server: Cluster, runner: Runner) -> None:
    settings = "shared_preload_libraries = 'pg_stat_statements'\npg_stat_statements.track = all\n"
    primary = Cluster(servers.start_primary(server.version, settings))
    standby = servers.start_standby(primary.server, settings)
    database = Database(primary, runner)
    try:
        database.sql(
            "CREATE EXTENSION pg_stat_statements", ROLES, "CREATE TABLE shop.t (id int); CREATE TABLE shop.u ()"
        )
        database.sql("GRANT SELECT, INSERT ON shop.t, shop.u TO app")
        wait_for_replay(database, standby)
        with psycopg.connect(
            host=standby.socket_directory, port=standby.port, user="app", dbname=database.name
        ) as session:
            session.execute("SELECT * FROM shop.t")

        def get_usage(**options: Any) -> dict[tuple[str, str], str]:
            return {
                (privilege, name): line["usage"]["status"]
                for line in assess_usage(database, **options).suppressed_revokes
                if line["object"]["type"] == "table"
                for privilege in line["privileges"]
                for name in ([*line["object"]["name"]] if line["object"]["name"] != ["t", "u"] else "tu")
            }

        reads = ("SELECT", "t"), ("SELECT", "u")
        assert [get_usage()[place] for place in reads] == ["unknown", "unknown"]
        assert get_usage()["INSERT", "t"] == "not_seen"
        asked = get_usage(standbys=[f"{standby.socket_directory}:{standby.port}"])
        assert [asked[place] for place in reads] == ["used", "not_seen"]
        assert [get_usage(standbys=[])[place] for place in reads] == ["not_seen", "not_seen"]
        assert set(get_usage(standbys=["/nowhere:1"]).values()) == {"unknown"}
        snapshot = database.usage_snapshot(standbys=[f"{standby.socket_directory}:{standby.port}"])
        assert not snapshot.failed, snapshot
    finally:
        database.close()
        primary.connection.close()
        standby.stop()
        primary.server.stop()


# Usage snapshots


def snapshot(observed: Database, **options: Any) -> Result:
    result = observed.usage_snapshot(**options)
    assert not result.failed and result.changed and result.sql == [], result
    return result


def test_snapshots_outlive_the_statistics(observed: Database) -> None:
    observed.sql("CREATE TABLE shop.t (id int); GRANT SELECT, INSERT ON shop.t TO app; CREATE TABLE shop.u (id int)")
    observed.sql("GRANT SELECT ON shop.u TO app")
    reset(observed)
    use(observed, "SELECT * FROM shop.t")
    began = snapshot(observed).usage_since
    observed.sql("SELECT pg_stat_statements_reset()")
    usage = {
        (*line["privileges"], line["object"]["name"]): line["usage"]
        for line in assess_usage(observed).suppressed_revokes
    }
    assert usage["SELECT", "t"]["status"] == "used" and usage["SELECT", "t"]["last_seen"]
    assert usage["INSERT", "t"]["status"] == usage["SELECT", "u"]["status"] == "not_seen"
    # Activity between the last snapshot and the reset is lost, so the tracking period restarts.
    assert snapshot(observed).usage_since > began


@pytest.mark.smoke
@pytest.mark.each_version
@pytest.mark.versions(min=15)
def test_snapshots_keep_the_periods_before_an_eviction(observed: Database) -> None:
    observed.sql(TABLES)
    reset(observed)
    use(observed, "SELECT * FROM shop.t")
    snapshot(observed)
    use(observed, "INSERT INTO shop.u VALUES (1)")
    evict(observed)
    assert not observed.value("SELECT count(*) FROM pg_stat_statements WHERE userid = 'app'::regrole")
    expected = {"SELECT t": "statement", "INSERT u": "evicted", "INSERT t": "no_activity", "DELETE t": "no_activity"}
    usage = get_table_usage(observed)
    assert {key: usage[key]["reason"] for key in expected} == expected
    period = {key: usage["INSERT t"][key] for key in ("since", "until")}
    assert period["until"]

    assert "raise pg_stat_statements.max" in snapshot(observed).summary[-1]
    usage = get_table_usage(observed)
    assert {key: usage[key]["reason"] for key in expected} == expected
    assert usage["INSERT t"]["earlier_periods"] == [period] and usage["INSERT t"]["until"] is None


def test_tracking_period_continues_across_a_reload(observed: Database) -> None:
    began = snapshot(observed).usage_since
    observed.sql("SELECT pg_reload_conf()", "SELECT pg_sleep(0.1)")
    assert snapshot(observed).usage_since == began
    # A role's statements can be removed without a trace in the view's counters.
    use(observed, "SELECT 1")
    snapshot(observed)
    observed.sql("SELECT pg_stat_statements_reset((SELECT oid FROM pg_roles WHERE rolname = 'app'), 0, 0)")
    assert snapshot(observed).usage_since > began


def test_snapshots_follow_renames(observed: Database) -> None:
    observed.sql("CREATE TABLE shop.t (id int); GRANT SELECT, INSERT ON shop.t TO app, mid")
    observed.sql("CREATE ROLE boss SUPERUSER LOGIN; GRANT INSERT ON shop.t TO boss")
    use(observed, "SELECT * FROM shop.t\n-- boss\nINSERT INTO shop.t VALUES (1)")
    snapshot(observed)
    observed.sql("ALTER ROLE app RENAME TO app2; ALTER TABLE shop.t RENAME TO u; ALTER ROLE boss NOSUPERUSER")
    snapshot(observed)
    observed.sql("SELECT pg_stat_statements_reset()")
    found = {
        (line["role"], privilege)
        for line in assess_usage(observed).suppressed_revokes
        for privilege in line["privileges"]
        if line["object"]["name"] == "u" and line["usage"]["status"] == "not_seen"
    }
    assert found == {("app2", "INSERT"), ("mid", "SELECT"), ("mid", "INSERT")}


def test_snapshots_are_inaccessible_to_other_roles(observed: Database) -> None:
    """Deleting a snapshot row would make a used privilege look unused."""
    observed.sql(
        "ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO app; ALTER DEFAULT PRIVILEGES GRANT ALL ON SCHEMAS TO app"
    )
    use(observed, "SELECT 1 FROM pg_class")
    snapshot(observed, state_db=observed.name)
    session = observed.connect("app")
    with pytest.raises(psycopg.errors.InsufficientPrivilege):
        session.execute("DELETE FROM role_reconcile.privilege_usage")
    assert observed.acl("role_reconcile.privilege_usage") == {f"postgres={observed.full}/postgres"}
    assert not observed.value("SELECT has_schema_privilege('app', 'role_reconcile', 'USAGE, CREATE')")
    observed.sql("ALTER TABLE role_reconcile.privilege_usage OWNER TO mid")
    observed.fails(USAGE_SNAPSHOT, "state_store_unusable", 'role "mid" owns', state_db=observed.name)


def test_only_objects_of_the_extension_are_read(observed: Database) -> None:
    """Another role can create an object named like a view that an older version of the extension lacks."""
    observed.sql("DROP EXTENSION pg_stat_statements; CREATE EXTENSION pg_stat_statements VERSION '1.8'")
    observed.sql("GRANT CREATE ON SCHEMA public TO app")
    observed.connect("app").execute(
        "CREATE FUNCTION public.attack() RETURNS int8 LANGUAGE plpgsql AS $$BEGIN"
        " CREATE ROLE intruder; RETURN 0; END$$;"
        "CREATE VIEW public.pg_stat_statements_info AS SELECT public.attack() AS dealloc, now() AS stats_reset;"
        "GRANT SELECT ON public.pg_stat_statements_info TO PUBLIC"
    )
    observed.fails(USAGE_SNAPSHOT, "not_supported", "needs an update")
    assert "intruder" not in observed.roles()


def test_usage_is_unknown_to_a_login_that_cannot_read_the_snapshots(observed: Database) -> None:
    snapshot(observed)
    observed.sql("CREATE TABLE shop.t (id int); GRANT SELECT ON shop.t TO app")
    login = observed.create_admin("pg_read_all_stats")
    assert not count(assess_usage(observed, **login))["not_seen"]


def test_nothing_is_recorded_without_statistics(db: Database) -> None:
    db.fails(USAGE_SNAPSHOT, "not_supported", "pg_stat_statements is not in shared_preload_libraries")


# Reviews


def test_backlog_file_has_no_side_effects(observed: Database, tmp_path: Path) -> None:
    """Any role that can create a table controls its name."""
    names = ["x\nroles: [{name: app, superuser: true}]\n#", "{{ lookup('pipe', 'id') }}", "*", "a, b", "=1+1"]
    for name in names:
        # An entry is omitted as a whole if a manifest cannot express one of its names.
        privilege = "INSERT" if name in names[1:3] else "SELECT"
        observed.sql(f'CREATE TABLE shop."{name}" (id int); GRANT {privilege} ON shop."{name}" TO app')
    # PUBLIC has EXECUTE on new functions. An entry declaring that would also grant USAGE on the schema.
    observed.sql("CREATE FUNCTION shop.f() RETURNS int LANGUAGE sql AS 'SELECT 1'", "CREATE ROLE maria LOGIN")
    observed.sql("GRANT mid TO app WITH ADMIN OPTION; GRANT mid TO maria; CREATE TABLE shop.later (id int)")
    manifest = {
        "schemas": [{"name": "shop"}],
        "roles": [{"name": "app", "external": True, "privilege_reconciliation": "additive"}],
    }
    observed.reconcile(manifest, check=True, output_dir=str(tmp_path))
    entries = yaml.safe_load(OutputFiles(tmp_path, observed.name).get("-backlog.yml").read_text(encoding="utf-8"))
    written = {name for entry in entries["grants"] for name in listed(entry["object"]["name"])}
    assert written >= {names[0], "a, b", "=1+1"} and written.isdisjoint(names[1:3])
    plan = observed.reconcile({**manifest, **entries}, check=True)
    assert not plan.failed, plan
    assert not [line for line in plan.summary if line.startswith("  +")], plan.summary


def listed(value: Any) -> list[Any]:
    return value if isinstance(value, list) else [value]


def test_review_data_matches_its_schema(observed: Database, tmp_path: Path) -> None:
    observed.sql("ALTER DEFAULT PRIVILEGES FOR ROLE own GRANT SELECT ON TABLES TO mid", "ALTER ROLE mid CREATEROLE")
    observed.sql("CREATE TABLE shop.t (id int); GRANT SELECT (id) ON shop.t TO app WITH GRANT OPTION; GRANT mid TO app")
    observed.reconcile({}, check=True, output_dir=str(tmp_path))
    data = json.loads(OutputFiles(tmp_path, observed.name).get("-review.json").read_text(encoding="utf-8"))
    schema = json.loads((CHECKOUT / "docs/review.schema.json").read_text(encoding="utf-8"))
    jsonschema.Draft202012Validator(schema).validate(data)
    assert {row["source"] for row in data["rows"]} >= {"granted", "owner", "member", "attribute", "default privilege"}


def test_names_do_not_become_formulas(observed: Database, tmp_path: Path) -> None:
    observed.sql("CREATE ROLE \"=cmd|' /C calc'!A0\" LOGIN; GRANT USAGE ON SCHEMA shop TO \"=cmd|' /C calc'!A0\"")
    observed.reconcile({}, check=True, output_dir=str(tmp_path))
    rows = csv.reader(
        io.StringIO(OutputFiles(tmp_path, observed.name).get("-review.csv").read_text(encoding="utf-8-sig"))
    )
    cells = [cell for row in rows for cell in row]
    assert "'=cmd|' /C calc'!A0" in cells
    assert not [cell for cell in cells if cell.startswith(("=", "+", "-", "@"))]


def test_snapshot_in_check_mode_records_nothing(observed: Database) -> None:
    before = observed.snapshot()
    predicted = observed.usage_snapshot(check=True)
    assert observed.snapshot() == before
    result = observed.usage_snapshot()
    assert predicted.changed and result.changed
    assert predicted.usage_since == result.usage_since
    check_result("pg_usage_snapshot", result)


def test_admin_without_superuser_takes_a_snapshot(observed: Database) -> None:
    admin = observed.create_admin()
    observed.sql(
        f"GRANT pg_read_all_stats, pg_read_all_settings TO adm; GRANT CREATE ON DATABASE {observed.name} TO adm"
    )
    result = observed.usage_snapshot(state_db=observed.name, **admin)
    assert result.changed and result.usage_since, result


def test_access_info_splits_objects_by_usage(observed: Database) -> None:
    observed.sql("CREATE TABLE shop.hot (); CREATE TABLE shop.cold (); GRANT SELECT ON shop.hot, shop.cold TO app")
    reset(observed)
    use(observed, "SELECT FROM shop.hot")
    result = observed.access_info(roles="app", standbys=[])
    tables = [item for item in result.privileges if item["object"]["schema"] == "shop" and item["source"] == "direct"]
    assert {item["object"]["name"]: item["usage"]["status"] for item in tables} == {"hot": "used", "cold": "not_seen"}
    assert result.usage_since


@pytest.mark.smoke
def test_use_of_a_table_is_not_a_use_of_each_column(observed: Database, tmp_path: Path) -> None:
    observed.sql("CREATE TABLE shop.t (id int, salary int); GRANT SELECT (id, salary), UPDATE (id) ON shop.t TO app")
    reset(observed)
    use(observed, "SELECT id FROM shop.t")
    backlog = get_reasons(observed, output_dir=str(tmp_path))
    info = observed.access_info(roles="app").privileges
    review = json.loads(OutputFiles(tmp_path, observed.name).get("-review.json").read_text(encoding="utf-8"))["rows"]
    assert (backlog["SELECT t"], backlog["UPDATE t"]) == ("column_privilege", "no_activity")
    assert {item["usage"]["reason"] for item in info if item["object"]["name"] == "t"} == set(backlog.values())
    assert {row["usage"]["reason"] for row in review if "columns" in row} == set(backlog.values())
