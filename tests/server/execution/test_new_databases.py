# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test ``database_owner``: a task creates a missing database, and only reports another owner."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import Any

import psycopg
import pytest
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._check_results import describe_failed_check
from psycopg.conninfo import make_conninfo

from tests.support import patches
from tests.support.harness import Cluster, Database, Result, Runner, paste, start_another_server
from tests.support.new_service import BILLING, ON_DATABASE, NewService
from tests.support.playbooks import play
from tests.support.scripts import read_not_undone
from tests.support.state_store import EXPIRED_ONLY, AdminLogin
from tests.support.summaries import grant, write_playbook

CREATE = 'CREATE DATABASE "billing" OWNER "billing_owner"'
CAN_CONNECT = "SELECT has_database_privilege(%s, 'billing', 'CONNECT')"
CREATING_PAST_TIMEOUT = """
SELECT pid FROM pg_stat_activity
WHERE state = 'active' AND starts_with(query, 'CREATE DATABASE') AND query_start < clock_timestamp() - interval '1.2s'
"""


@pytest.fixture
def service(db: Database, admin_login: AdminLogin) -> NewService:
    return NewService(db, admin_login())


@pytest.fixture
def own_server(server: Cluster, runner: Runner) -> Iterator[NewService]:
    """The service on a server whose template the test may change."""
    with start_another_server(server.version) as cluster:
        db = Database(cluster, runner)
        yield NewService(db, db.create_admin())


def list_gains(result: Result, role: str) -> set[tuple[str, str, str]]:
    gains: set[tuple[str, str, str]] = set()
    for item in result.databases["billing"]["access_changes"]:
        if item["action"] == "gain" and role in item["roles"]:
            gains.update((word, item["type"], name) for word in item["privileges"] for name in item["objects"])
    return gains


def with_grants(*grants: dict[str, Any]) -> dict[str, Any]:
    return {**BILLING, "grants": [*BILLING["grants"], *grants]}


@pytest.mark.smoke
@pytest.mark.each_version
def test_one_plan_creates_the_owner_the_database_and_the_access(service: NewService) -> None:
    db = service.db
    # Closing an existing database to this login would trip a guard.
    db.sql("CREATE ROLE monitor LOGIN IN ROLE pg_monitor; CREATE ROLE stranger LOGIN")
    result = service.converge(max_revokes=0)
    assert result.databases["billing"]["sql"][0] == CREATE
    assert result.databases["billing"]["counts"]["databases"] == {"created": 1}
    assert list_gains(result, "app") >= {("CONNECT", "database", "billing"), ("USAGE", "schema", "s")}
    assert list_gains(result, "PUBLIC") == {("USAGE", "schema", "public")}
    assert [each["roles"] for each in result.find_findings("cannot_connect")] == [["monitor"]]
    assert service.owner == "billing_owner"
    assert [db.value(CAN_CONNECT, role) for role in ("app", "monitor")] == [True, False]
    db.connect(dbname="billing").execute("SET ROLE billing_owner; CREATE TABLE s.t ()")
    db.connect("app", dbname="billing").execute("TABLE s.t")


def test_plan_shows_what_public_gets_in_a_database_without_entries(service: NewService) -> None:
    planned = service.run({"database_owner": "billing_owner"}, check=True, diff=True)
    assert list_gains(planned, "PUBLIC") == {
        ("CONNECT", "database", "billing"),
        ("TEMPORARY", "database", "billing"),
        ("USAGE", "schema", "public"),
    }
    assert ["PUBLIC" in text and "CONNECT" in text for text in planned.needs_attention] == [True]
    assert "{name: billing, owner: billing_owner}" in planned.diff[-1]["after"]
    assert service.converge({"database_owner": "billing_owner"}).databases["billing"]["sql"] == [CREATE]


@pytest.mark.slow(ci=False)
def test_existing_roles_and_several_databases_share_a_plan(service: NewService) -> None:
    service.converge()
    databases = dict.fromkeys(("billing", 'Büro "1"', "third"), BILLING)
    result = service.converge(databases=databases)
    assert [name for name, part in result.databases.items() if part["changed"]] == ['Büro "1"', "third"]
    assert not result.cluster["changed"]


@pytest.mark.parametrize("place", ["nowhere", "pattern", "manifest"])
def test_only_an_exact_name_with_its_own_owner_is_created(db: Database, place: str) -> None:
    owner: dict[str, Any] = {"database_owner": "postgres"}
    manifest = owner if place == "manifest" else {"roles": []}
    databases = {"billing": {"grants": []}, "b*": owner if place == "pattern" else {"grants": []}}
    run = partial(db.reconcile, manifest, databases=databases, login_db=None)
    assert run(check=True).missing_databases == ["billing"]
    assert run().error_code == "connection_failed"
    assert NewService(db, {}).owner is None


@pytest.mark.parametrize(
    ("databases", "code"),
    [
        ({"billing": {"database_owner": "typo"}}, "object_missing"),
        ({"billing": {"database_owner": "pg_monitor"}}, "manifest_invalid"),
        ({"billing": {"database_owner": "PUBLIC"}}, "manifest_invalid"),
        ({"billing": BILLING, "b*": {"database_owner": "app"}}, "manifest_invalid"),
        ({"billing": {"database_owner": "old", "retirements": [{"role": "old"}]}}, "manifest_invalid"),
        ({"b" * 64: BILLING}, "unsafe_plan"),
        ({"bill\ning": BILLING}, "unsafe_plan"),
        ({"postgresql://a/b": BILLING}, "unsafe_plan"),
    ],
)
def test_invalid_declaration_changes_nothing(db: Database, databases: Any, code: str) -> None:
    before = (db.snapshot(), db.query("SELECT datname FROM pg_database"))
    assert NewService(db, {}).run(databases=databases).error_code == code
    assert (db.snapshot(), db.query("SELECT datname FROM pg_database")) == before


def test_expiry_job_neither_creates_nor_needs_the_database(service: NewService) -> None:
    result = service.run(**EXPIRED_ONLY)
    assert (result.failed, result.changed, service.owner) == (False, False, None)


@pytest.mark.parametrize("whole_cluster", [True, False])
def test_other_owner_is_drift(db: Database, whole_cluster: bool) -> None:
    db.sql("CREATE ROLE wanted")
    manifest = {"database_owner": "wanted"}
    options = {"databases": {db.name: manifest}, "exclude_databases": ["postgres"]} if whole_cluster else {}
    run = partial(db.reconcile, {"complete": False} if whole_cluster else manifest, **options)
    assert run().sql == []
    result = run(check=True)
    assert not describe_failed_check(result) and describe_failed_check(result, drift=True)
    (finding,) = result.find_findings("database_owner_differs")
    assert [finding["message"] in line for line in result.needs_attention] == [True]
    assert sum(finding["message"] in line for line in result.summary) == 1
    db.sql(f"ALTER DATABASE {db.name} OWNER TO wanted")
    assert not describe_failed_check(run(check=True), drift=True)


@pytest.mark.parametrize(
    ("owner", "exported", "omitted"), [("postgres", True, 0), ("v-1", False, 0), ("pg_monitor", False, 1)]
)
def test_export_has_the_owner_if_a_manifest_can_name_it(db: Database, owner: str, exported: bool, omitted: int) -> None:
    db.sql(f'CREATE ROLE "v-1"; ALTER DATABASE {db.name} OWNER TO "{owner}"')
    part = db.run_export(databases=[db.name], ignore_roles=["v-*"]).databases[db.name]
    assert part["manifest"].get("database_owner") == (owner if exported else None)
    assert sum(each["kind"] == "owner" for each in part["not_exported"]) == omitted


def test_owner_is_compared_after_a_retirement(db: Database) -> None:
    db.sql(f"CREATE ROLE old; CREATE ROLE new; ALTER DATABASE {db.name} OWNER TO old")
    manifest = {"database_owner": "new", "retirements": [{"role": "old", "reassign_owned_to": "new"}]}
    result = db.reconcile({"roles": []}, databases={db.name: manifest}, check=True)
    assert result.changed and result.find_findings("database_owner_differs") == []


@pytest.mark.each_version
def test_missing_privileges_stop_the_apply_and_their_hints_work(db: Database) -> None:
    db.sql("CREATE ROLE billing_owner")
    admin = db.create_admin("billing_owner")
    manifest = {"roles": [{"name": "app"}]}
    billing = {"database_owner": "billing_owner", "schemas": BILLING["schemas"]}
    run = partial(db.reconcile, manifest, databases={"billing": billing}, **admin)
    planned = run(check=True)
    assert describe_failed_check(planned)
    assert run().failed and "app" not in db.roles()
    paste(db, planned)
    assert CREATE in run().sql


@pytest.mark.each_version
def test_admin_that_does_not_inherit_acts_as_the_owner_and_keeps_connect(db: Database) -> None:
    service = NewService(db, db.create_admin())
    db.sql("ALTER ROLE adm SET createrole_self_grant = 'set'" if db.version >= 16 else "ALTER ROLE adm NOINHERIT")
    assert service.run().error_code == "self_protection"
    assert service.owner is None
    result = service.converge(with_grants({"role": "adm", "privileges": "CONNECT", "object": ON_DATABASE}))
    assert 'SET LOCAL ROLE "billing_owner"' in result.sql


@pytest.mark.versions(min=16)
def test_missing_membership_is_not_also_reported_as_a_lockout(db: Database) -> None:
    service = NewService(db, db.create_admin())
    db.sql("ALTER ROLE adm RESET createrole_self_grant")
    paste(db, service.run(check=True))
    assert CREATE in service.run().sql


def test_service_is_removed_in_three_steps(service: NewService) -> None:
    service.converge()
    db = service.db
    options = {"databases": {db.name: {"grants": []}}, "exclude_databases": ["billing"], **service.admin}
    assert not db.reconcile({"retirements": [{"role": "app", "reassign_owned_to": "billing_owner"}]}, **options).failed
    db.sql("DROP DATABASE billing WITH (FORCE)")
    assert not db.reconcile({"retirements": [{"role": "billing_owner"}]}, **options).failed
    assert db.roles() <= {"adm"}


def test_database_is_created_as_the_session_role_by_a_read_only_login(db: Database) -> None:
    db.sql("CREATE ROLE boss SUPERUSER; CREATE ROLE login LOGIN NOINHERIT IN ROLE boss")
    db.sql("ALTER ROLE login SET default_transaction_read_only = on")
    service = NewService(db, {})
    service.converge({"database_owner": "billing_owner"}, login_user="login", session_role="boss")
    assert service.owner == "billing_owner"


def test_creation_outlasts_the_statement_timeout_of_the_login(db: Database) -> None:
    db.sql("CREATE ROLE login LOGIN SUPERUSER; ALTER ROLE login SET statement_timeout = '1s'")
    service = NewService(db, {})
    options = service.build_options({"database_owner": "billing_owner"}, login_user="login")
    # CREATE DATABASE waits for this session.
    with db.connect(dbname="template1"):
        run = db.start_reconcile(**options)
        run.wait_for(db, CREATING_PAST_TIMEOUT, seconds=30)
    assert not run.result().failed
    assert service.owner == "billing_owner"
    assert not db.reconcile(**options).changed


def test_reviewer_makes_the_plan_of_the_admin_login(service: NewService) -> None:
    service.db.sql("CREATE ROLE reader LOGIN")
    reviewed = service.run(check=True, login_user="reader", plan_for=service.admin.get("login_user", "postgres"))
    applied = service.run(plan={"@cluster": {"digest": reviewed.plan_digest}})
    assert not applied.failed and applied.sql == reviewed.sql, applied


def test_trial_apply_says_that_it_does_not_create_the_database(service: NewService) -> None:
    result = service.run(check=True, trial_apply=True)
    assert [each["objects"] for each in result.find_findings("trial_incomplete")] == [["billing"]]
    assert CREATE in result.sql and service.owner is None


def test_assertions_apply_to_the_new_database(service: NewService) -> None:
    service.db.sql("CREATE ROLE stranger LOGIN")
    assertions = [{"only": ["billing_owner", "app", *service.admin.values()], "may": "connect"}]
    assert service.run({**BILLING, "grants": [], "assertions": assertions}).error_code == "assertion_failed"
    required = [{"role": "app", "must": "connect"}, {"role": "app", "must": "write", "object": {"name": "invoices"}}]
    assert not service.converge({**BILLING, "assertions": assertions + required}).find_findings("assertion_failed")


def test_group_cannot_become_an_owner_during_a_temporary_membership(service: NewService) -> None:
    db = service.db
    if service.admin:
        db.sql("GRANT pg_signal_backend, pg_read_all_stats TO adm")
    oncall = {"name": "oncall", "temporary_access": {"eligible": ["app"], "max_duration": "1h"}}
    service.roles.append(oncall)
    if service.admin and db.version < 16:
        service.memberships.append({"role": "oncall", "members": ["adm"]})
    manifest = service.build_options()["manifest"]
    assert db.reconcile(manifest, **service.admin).changed
    request = partial(db.temporary_access, manifest, group="oncall", member="app", **service.admin)
    assert request(duration="30m", reason="incident").changed
    refused = service.run({"database_owner": "oncall"})
    assert [each["roles"] for each in refused.find_findings("unsafe_plan")] == [["oncall", "app"]]
    assert service.owner is None
    assert request(state="absent").changed
    assert CREATE.replace("billing_owner", "oncall") in service.run({"database_owner": "oncall"}).sql


def test_name_that_login_db_would_store_in_another_encoding_is_refused(service: NewService) -> None:
    service.db.sql("CREATE DATABASE legacy ENCODING 'LATIN1' LOCALE 'C' TEMPLATE template0")
    result = service.run(databases={"büro": BILLING}, login_db="legacy")
    assert [(each["code"], each["object"]) for each in result.problems] == [("not_supported", "büro")]
    assert "billing_owner" not in service.db.roles()


@pytest.mark.slow(ci=False)
def test_named_objects_are_skipped_only_until_the_first_migration(service: NewService) -> None:
    billing = with_grants(grant("app", "INSERT", "s", "invoices"))
    skipped = service.converge(billing).databases["billing"]["skipped_changes"]
    assert [item["object"]["name"] for item in skipped if item["reason"] == "object_missing"] == ["invoices"]
    session = service.db.connect(dbname="billing")
    session.execute("CREATE TEMPORARY TABLE scratch (a text)")
    service.converge(billing)
    session.execute("SET ROLE billing_owner; CREATE TABLE s.bills ()")
    assert service.run(billing, check=True).find_findings("database_unplanned")
    session.execute("ALTER TABLE s.bills RENAME TO invoices")
    assert service.converge(billing).sql == ['GRANT INSERT ON TABLE "s"."invoices" TO "app"']


@pytest.mark.each_version
def test_contents_of_the_template_are_predicted_without_its_acl_and_settings(
    own_server: NewService, tmp_path: Path
) -> None:
    service, db = own_server, own_server.db
    with db.connect(dbname="template1") as template:
        template.execute(
            """
            SET ROLE adm; CREATE ROLE bi LOGIN; RESET ROLE;
            CREATE SCHEMA extra; GRANT USAGE ON SCHEMA extra TO bi;
            CREATE TABLE extra.t (a int PRIMARY KEY, b int REFERENCES extra.t); GRANT UPDATE (a) ON extra.t TO bi;
            CREATE VIEW extra.v AS TABLE extra.t; GRANT SELECT ON extra.v TO bi;
            CREATE FUNCTION extra.f() RETURNS int LANGUAGE sql AS 'SELECT 1';
            ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO bi;
            GRANT CREATE ON DATABASE template1 TO bi; ALTER ROLE bi IN DATABASE template1 SET work_mem = '5MB'
            """
        )
    service.roles.append({"name": "bi", "login": True, "database_config": {}})
    billing = {**BILLING, "assertions": [{"role": "app", "may_not": "write"}]}
    result = service.converge(billing, output_dir=str(tmp_path))
    assert list_gains(result, "bi") >= {("SELECT", "view", "extra.v"), ("UPDATE", "table", "extra.t")}
    assert result.warnings == []
    assert ("CREATE", "database", "billing") not in list_gains(result, "bi")
    assert (
        result.databases["billing"]["skipped_changes"] == service.run(billing).databases["billing"]["skipped_changes"]
    )


def test_change_to_the_template_makes_the_plan_stale(own_server: NewService) -> None:
    service, db = own_server, own_server.db
    digest = service.run(check=True).plan_digest
    with db.connect(dbname="template1") as template:
        template.execute("GRANT CREATE ON SCHEMA public TO PUBLIC")
    assert service.run(plan={"@cluster": {"digest": digest}}).error_code == "not_approved"

    # Within a run, the database is compared with its preview.
    conninfo = make_conninfo(**db.cluster.address("template1"))
    patch = partial(patches.execute_before_creation, conninfo, "CREATE SCHEMA x; GRANT USAGE ON SCHEMA x TO PUBLIC")
    result = service.run(patch=patch)
    assert (result.cause, result.committed_databases) == ("concurrent_update", ["@cluster", "billing"])
    assert db.value(CAN_CONNECT, "public")


@pytest.mark.parametrize(
    "obstacle",
    [
        ["REVOKE CONNECT ON DATABASE template1 FROM PUBLIC"],
        ["ALTER DATABASE template1 IS_TEMPLATE false"],
        ["CREATE DATABASE billing", "UPDATE pg_database SET datconnlimit = -2 WHERE datname = 'billing'"],
    ],
    ids=["unreadable template", "no template", "invalid database"],
)
def test_obstacle_stops_the_plan_before_any_change(own_server: NewService, obstacle: list[str]) -> None:
    service, db = own_server, own_server.db
    db.sql(*obstacle)
    assert [each["objects"] for each in service.run(check=True).find_findings("database_unplanned")] == [["billing"]]
    assert (service.run().error_code, db.roles()) == ("unsafe_plan", {"adm"})


@pytest.mark.parametrize("own_part", [False, True])
def test_changes_to_the_template_in_the_same_plan_are_predicted(own_server: NewService, own_part: bool) -> None:
    db = own_server.db
    with db.connect(dbname="template1") as template:
        template.execute("CREATE ROLE old; CREATE ROLE a; CREATE ROLE b; CREATE SCHEMA x AUTHORIZATION old")
    connect = {"role": "app", "privileges": "CONNECT", "object": {**ON_DATABASE, "name": "template1"}}
    retirement = {"role": "old", "reassign_owned_to": "a", "databases": {"template1": {"reassign_owned_to": "b"}}}
    databases = {"zoo": {"database_owner": "billing_owner", "grants": [connect], "retirements": [retirement]}}
    if own_part:
        databases["template1"] = {"schemas": [{"name": "later"}]}
    service = NewService(db, {})
    result = service.run(databases=databases, approve=True)
    assert not result.failed, result.msg
    gains = [item for item in result.databases["zoo"]["access_changes"] if "CONNECT" in item["privileges"]]
    assert "app" not in {role for item in gains for role in item["roles"]}
    schemas = db.connect(dbname="zoo").execute(
        "SELECT nspname, nspowner::regrole::text FROM pg_namespace WHERE oid > 16383"
    )
    assert schemas.fetchall() == [("x", "b")]


def test_dropped_database_is_created_again_despite_its_recorded_expiries(service: NewService) -> None:
    billing = with_grants({"role": "app", "privileges": "TEMPORARY", "object": ON_DATABASE, "until": "2099-01-01"})
    service.converge(billing)
    service.db.sql("DROP DATABASE billing WITH (FORCE)")
    assert service.converge(billing).sql[0] == CREATE


@pytest.mark.slow(ci=False)
def test_busy_template_fails_only_the_creation(db: Database) -> None:
    service = NewService(db, {})
    with db.connect(dbname="template1"):
        result = service.run()
    assert (result.committed_databases, result.sqlstate, service.owner) == (["@cluster"], "55006", None)
    assert service.converge().sql[0] == CREATE


def test_database_that_appears_after_the_preview_is_left_alone(db: Database) -> None:
    service = NewService(db, {})
    conninfo = make_conninfo(**db.cluster.address("postgres"))
    result = service.run(patch=partial(patches.execute_before_creation, conninfo, "CREATE DATABASE billing"))
    assert (result.cause, result.committed_databases) == ("concurrent_update", ["@cluster"])
    assert service.owner == "postgres" and db.value(CAN_CONNECT, "public")


def test_undo_scripts_leave_the_database_and_its_owner(service: NewService, tmp_path: Path) -> None:
    db = service.db
    options = service.build_options(output_dir="out")
    write_playbook(tmp_path, {name: value for name, value in options.items() if value is not None})
    assert play(db, tmp_path, "site.yml", "--check").status == 0
    (script,) = tmp_path.glob("out/*/billing.sql")
    assert CREATE in script.read_text(encoding="utf-8") and list(tmp_path.glob("out/*/billing.html"))
    assert play(db, tmp_path, "site.yml").status == 0

    user = service.admin.get("login_user", "postgres")
    for name, database in (("billing", "billing"), ("@cluster", "postgres")):
        (undo,) = tmp_path.glob(f"out/*/{name}-undo-*-applied.sql")
        assert any("database billing" in text for text in read_not_undone(undo))
        db.runs(undo, user=user, database=database)
    assert (service.owner, db.roles() - {"adm"}) == ("billing_owner", {"billing_owner"})
    with pytest.raises(psycopg.errors.InvalidSchemaName):
        db.connect(dbname="billing").execute("CREATE TABLE s.t ()")
