# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A plan that drops, disables or demotes the owner of a subscription stops at a guard. The rows come from a real publisher."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest
import yaml

from tests.support.harness import Cluster, Database, Result, Runner, paste, start_another_server
from tests.support.interference import holder
from tests.support.playbooks import read_fences
from tests.support.reviews import REVIEWER
from tests.support.servers import PASSWORD
from tests.support.state_store import EXPIRED_ONLY, PAST, SOON, AdminLogin, pass_expiries, wait_until

SETTINGS = """
wal_level = logical
max_wal_senders = 4
wal_retrieve_retry_interval = 100ms
"""
ORDERS = "CREATE SCHEMA sales; CREATE TABLE sales.orders (id serial PRIMARY KEY)"

RETIRE = {"retirements": [{"role": "dana", "reassign_owned_to": "shop_owner", "terminate_sessions": True}]}
DISABLE = {"roles": [{"name": "dana", "login": False}]}
DEMOTE = {"roles": [{"name": "dana", "login": True, "superuser": False}]}
OFFBOARDING: dict[str, dict[str, Any]] = {"retire": RETIRE, "disable": DISABLE}

#: The role and the object of the guard.
GUARD = ("dana", "subscription orders_feed")


@pytest.fixture
def db(server: Cluster, runner: Runner) -> Iterator[Database]:
    """Return a database in which a subscription of dana, who is no superuser, receives the orders from ``source``."""
    with start_another_server(server.version, SETTINGS) as cluster:
        db = Database(cluster, runner)
        db.sql(f"CREATE DATABASE source {cluster.template}")
        with db.connect(dbname="source") as source:
            source.execute(f"{ORDERS}; CREATE PUBLICATION orders FOR TABLE sales.orders")
            source.execute("SELECT pg_create_logical_replication_slot('orders_feed', 'pgoutput')")
        address = f"host=127.0.0.1 port={db.server.port} dbname=source user=postgres password={PASSWORD}"
        db.sql(
            "CREATE ROLE shop_owner; CREATE ROLE erin LOGIN; CREATE ROLE dana LOGIN SUPERUSER IN ROLE shop_owner",
            f"ALTER DATABASE {db.name} OWNER TO shop_owner; SET ROLE shop_owner; {ORDERS}",
            f"""SET ROLE dana; CREATE SUBSCRIPTION orders_feed CONNECTION '{address}' PUBLICATION orders
            WITH (create_slot = false, copy_data = false); RESET ROLE; ALTER ROLE dana NOSUPERUSER""",
        )
        assert replicates(db)
        yield db
        db.disconnect()


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    login = admin_login("erin")
    if login:
        db.sql("GRANT dana, shop_owner, pg_signal_backend, pg_read_all_stats TO adm WITH ADMIN OPTION")
        db.sql("REVOKE shop_owner FROM dana; GRANT shop_owner TO dana GRANTED BY adm")
    return login


def replicates(db: Database) -> bool:
    """Return whether a new row arrives. The worker is restarted first, because it needs LOGIN only to start."""
    db.sql("SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_subscription")
    start = len(db.server.log)
    with db.connect(dbname="source") as source:
        [(order,)] = source.execute("INSERT INTO sales.orders DEFAULT VALUES RETURNING id")

    def has_arrived() -> bool:
        return bool(db.query("SELECT FROM sales.orders WHERE id = %s", order))

    def is_refused() -> bool:
        log = db.server.log[start:]
        return any(error in log for error in ("not permitted to log in", "permission denied", "cannot SET ROLE"))

    wait_until(lambda: has_arrived() or is_refused())
    return has_arrived()


def list_guards(result: Result) -> list[tuple[str | None, str | None]]:
    return [(guard.get("role"), guard.get("object")) for guard in result.find_findings("unsafe_plan")]


def make_superuser(db: Database) -> None:
    db.sql("ALTER ROLE dana SUPERUSER; REVOKE shop_owner FROM dana")


def check_guard(db: Database, manifest: dict[str, Any], **options: Any) -> None:
    """Check that one guard protects the subscription, and that the approved plan does stop it."""
    plan = db.reconcile(manifest, check=True, **options)
    (line,) = [line for line in plan.summary if "guard:" in line]
    assert plan.stopped_by_guard and "orders_feed" in line and db.name in line
    assert list_guards(db.fails(manifest, "unsafe_plan", check_too=False, **options)) == [GUARD]
    assert replicates(db)

    applied = db.reconcile(manifest, approve=plan.plan_digest, **options)
    assert not applied.failed, applied.text
    assert not replicates(db)


@pytest.mark.each_version
@pytest.mark.parametrize("task", ["same database", "other database", "cluster"])
@pytest.mark.parametrize(
    # PostgreSQL 15 reassigns a subscription only to a superuser.
    "way",
    ["disable", pytest.param("retire", marks=pytest.mark.versions(min=16))],
)
def test_offboarding_stops_at_one_guard(db: Database, admin: dict[str, Any], way: str, task: str) -> None:
    tasks: dict[str, dict[str, Any]] = {
        "same database": {},
        "other database": {"login_db": "postgres"},
        "cluster": {"login_db": "postgres", "databases": {db.name: {"schemas": [{"name": "new"}]}, "source": {}}},
    }
    check_guard(db, OFFBOARDING[way], **admin, **tasks[task])


@pytest.mark.each_version
def test_demotion_stops_at_the_guard(db: Database) -> None:
    make_superuser(db)
    check_guard(db, DEMOTE)


@pytest.mark.versions(min=16)
@pytest.mark.parametrize("connects_elsewhere", [False, True])
def test_new_owner_without_access_to_the_tables_is_reported_once(db: Database, connects_elsewhere: bool) -> None:
    db.sql("CREATE TABLE own (); ALTER TABLE own OWNER TO dana")
    manifest = {"retirements": [{"role": "dana", "reassign_owned_to": "erin", "terminate_sessions": True}]}
    check_guard(db, manifest, login_db="postgres" if connects_elsewhere else db.name)


@pytest.mark.versions(min=16)
def test_retirement_of_the_tables_owner_is_guarded_too(db: Database) -> None:
    manifest = {"retirements": [{"role": "shop_owner", "reassign_owned_to": "erin"}]}
    assert (None, "subscription orders_feed") in list_guards(db.reconcile(manifest))
    assert not db.reconcile(manifest, approve=True).failed
    assert not replicates(db)


@pytest.mark.versions(min=16)
@pytest.mark.parametrize("cluster_task", [False, True])
def test_retirement_next_to_a_transfer_of_the_tables_is_reported_once(db: Database, cluster_task: bool) -> None:
    db.sql("ALTER TABLE sales.orders OWNER TO postgres")
    transfer = {"schemas": [{"name": "sales", "owner": "shop_owner", "enforce_owner": True}]}
    options: dict[str, Any] = {"databases": {db.name: transfer, "source": {}}} if cluster_task else transfer
    assert list_guards(db.reconcile(RETIRE, **options)) == [GUARD]


@pytest.mark.versions(min=16)
def test_cluster_task_guards_the_tables_of_a_retired_owner_without_login(db: Database) -> None:
    db.sql("ALTER ROLE dana NOLOGIN; ALTER TABLE sales.orders OWNER TO erin")
    manifest = {"retirements": [{"role": "dana", "reassign_owned_to": "erin", "terminate_sessions": True}]}
    transfer = {"schemas": [{"name": "sales", "owner": "shop_owner", "enforce_owner": True}]}
    result = db.reconcile(manifest, databases={db.name: transfer, "source": {}})
    assert (None, "subscription orders_feed") in list_guards(result)


@pytest.mark.parametrize(
    "entry",
    [{"login": True}, {"superuser": True}, {"login": True, "superuser": True, "until": PAST}],
    ids=["superuser omitted", "login omitted", "expiry never recorded"],
)
def test_implicit_loss_is_guarded(db: Database, entry: dict[str, Any]) -> None:
    make_superuser(db)
    manifest = {"roles": [{"name": "dana", **entry}]}
    assert GUARD in list_guards(db.reconcile(manifest))
    assert replicates(db)
    assert not db.reconcile(manifest, approve=True).failed
    assert not replicates(db)


def test_other_changes_need_no_approval(db: Database, admin: dict[str, Any]) -> None:
    dana = {"name": "dana", "login": True, "comment": "Runs orders_feed"}
    assert db.converge({"roles": [dana, {"name": "erin", "login": False}]}, **admin).changed
    assert db.converge({"retirements": [{"role": "erin"}]}, **admin).changed
    assert replicates(db)


@pytest.mark.versions(min=16)
def test_owner_that_was_disabled_by_hand_is_retired_without_approval(db: Database, admin: dict[str, Any]) -> None:
    db.sql("ALTER ROLE dana NOLOGIN")
    assert not replicates(db)
    assert not db.reconcile(RETIRE, **admin).failed
    assert "dana" not in db.roles()


@pytest.mark.parametrize("cluster_task", [False, True])
def test_suggested_sql_quotes_the_guard(db: Database, cluster_task: bool) -> None:
    make_superuser(db)
    db.sql('ALTER SUBSCRIPTION orders_feed RENAME TO "orders_feed\nDROP ROLE erin; --"')
    databases: dict[str, Any] | None = {db.name: {}, "source": {}} if cluster_task else None
    plan = db.reconcile(DEMOTE, check=True, databases=databases, **db.create_admin())
    assert any("WARNING" in line and "orders_feed" in line for line in plan.suggested_sql.splitlines())
    paste(db, plan)
    assert not replicates(db) and "erin" in db.roles()


def test_reviewers_digest_lifts_the_guard(db: Database, admin: dict[str, Any]) -> None:
    db.sql(f"CREATE ROLE {REVIEWER} LOGIN")
    reviewed = db.reconcile(DISABLE, check=True, login_user=REVIEWER, plan_for=admin.get("login_user", "postgres"))
    assert list_guards(reviewed) == [GUARD]
    assert reviewed.plan_digest == db.reconcile(DISABLE, check=True, **admin).plan_digest
    assert not db.reconcile(DISABLE, approve=reviewed.plan_digest, **admin).failed
    assert not replicates(db)


# Removals that must not wait


@pytest.mark.parametrize("scheduled", [False, True])
def test_expiry_is_guarded_only_when_it_is_recorded(db: Database, admin: dict[str, Any], scheduled: bool) -> None:
    dana = {"name": "dana", "login": True, "until": SOON}
    assert GUARD in list_guards(db.reconcile({"roles": [dana]}, **admin))
    assert not db.reconcile({"roles": [dana]}, approve=True, **admin).failed
    assert replicates(db)

    pass_expiries(db)
    with holder(db, "LOCK pg_subscription"):
        result = db.reconcile(EXPIRED_ONLY if scheduled else {"roles": [{**dana, "until": PAST}]}, **admin)
    assert not result.failed, result.text
    assert not replicates(db)


def list_staff(*members: str) -> dict[str, Any]:
    return {"roles": [{"name": "staff"}], "memberships": [{"role": "staff", "manage_logins": True, "members": members}]}


def test_removed_directory_users_lose_login_without_waiting(db: Database, admin: dict[str, Any]) -> None:
    assert not db.reconcile(list_staff("ann", "dana", "erin"), approve=True, **admin).failed
    with holder(db, "LOCK pg_subscription"):
        result = db.reconcile(list_staff("ann"), **admin)
    assert not result.failed, result.text
    assert db.query("SELECT rolcanlogin FROM pg_roles WHERE rolname IN ('dana', 'erin')") == [(False,), (False,)]


def test_guard_for_a_login_from_outside_the_directory_delays_no_removal(db: Database, admin: dict[str, Any]) -> None:
    assert not db.reconcile(list_staff("ann", "ben"), **admin).failed
    db.connect(admin.get("login_user", "postgres")).execute("GRANT staff TO dana")
    assert GUARD in list_guards(db.reconcile(list_staff("ann"), **admin))
    assert not db.attribute("ben", "rolcanlogin")
    assert replicates(db)


def test_login_is_disabled_if_the_server_refuses_the_read(db: Database) -> None:
    db.sql("REVOKE SELECT ON pg_subscription FROM PUBLIC; REVOKE shop_owner FROM dana")
    assert not db.reconcile(DISABLE, **db.create_admin("dana")).failed
    assert not db.attribute("dana", "rolcanlogin")


def test_only_the_loss_of_an_attribute_costs_a_query(db: Database) -> None:
    def count_queries(**attributes: bool) -> int:
        with db.statements() as sent:
            assert db.reconcile({"roles": [{"name": "erin", **attributes}]}, check=True).changed
        return sum("FROM pg_subscription" in statement for statement in sent)

    assert (count_queries(login=True, createdb=True), count_queries(login=False)) == (0, 1)


# The hint and the guide


def read_guide(version: int) -> tuple[dict[str, Any], str]:
    """Return the entries that declare the new owner, and the SQL that gives it the subscription."""
    entries, statement, on_15 = [each.text for each in read_fences("how-to/remove-role.md") if "loader" in each.text]
    return yaml.safe_load(entries.replace("app_owner", "shop_owner")), on_15 if version < 16 else statement


def test_hint_names_a_superuser_only_where_one_is_needed(db: Database) -> None:
    (ordinary,) = db.reconcile(DISABLE).problems
    assert "to a declared login" in ordinary["hint"]
    make_superuser(db)
    (privileged,) = db.reconcile(DEMOTE).problems
    assert "to a superuser" in privileged["hint"]


@pytest.mark.slow
@pytest.mark.each_version
@pytest.mark.parametrize("way", ["retire", "disable", "demote"])
def test_another_superuser_keeps_the_rows_arriving(db: Database, way: str) -> None:
    make_superuser(db)
    db.sql("ALTER SUBSCRIPTION orders_feed OWNER TO postgres")
    assert replicates(db)
    assert db.converge(OFFBOARDING.get(way, DEMOTE)).changed
    assert replicates(db)


@pytest.mark.slow
@pytest.mark.each_version
@pytest.mark.parametrize("way", OFFBOARDING)
def test_ordinary_login_keeps_the_rows_arriving(db: Database, admin: dict[str, Any], way: str) -> None:
    db.sql("ALTER TABLE sales.orders OWNER TO dana")
    assert list_guards(db.reconcile(DISABLE, **admin)) == [GUARD]
    manifest, statement = read_guide(db.version)
    assert not db.reconcile(manifest, **admin).failed
    with db.connect("adm" if admin and db.version >= 16 else "postgres") as session:
        session.execute("GRANT loader TO CURRENT_USER; ALTER TABLE sales.orders OWNER TO shop_owner")
        session.execute(statement)
        session.execute("REVOKE loader FROM CURRENT_USER")
    assert replicates(db) and not db.attribute("loader", "rolsuper")

    for section, entries in OFFBOARDING[way].items():
        manifest.setdefault(section, []).extend(entries)
    assert db.converge(manifest, **admin).changed
    assert replicates(db)
