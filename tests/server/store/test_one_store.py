# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A task that would do harm without the cluster's state store looks for it in the other databases."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from tests.support import patches
from tests.support.harness import Database, paste
from tests.support.other_databases import Others
from tests.support.services import RDS, Imitation
from tests.support.state_store import SOON, AdminLogin, create_shop, declare, has, pass_expiries

pytestmark = pytest.mark.each_version


@pytest.mark.parametrize("place", ["another database", "the managed database"])
def test_second_store_is_not_created(db: Database, others: Others, admin_login: AdminLogin, place: str) -> None:
    admin = create_shop(db, admin_login)
    state_db = others("_state").info.dbname if place == "another database" else db.name
    db.sql(f"GRANT CREATE ON DATABASE {state_db} TO PUBLIC")
    assert db.reconcile(declare("privilege", SOON), state_db=state_db, **admin).changed

    db.fails(declare("membership", SOON), "state_store_unusable", state_db, **admin)
    db.fails({}, "state_store_unusable", state_db, databases={db.name: declare("privilege", SOON)}, **admin)
    refused = db.run_export(**admin)
    assert refused.error_code == "state_store_unusable" and state_db in refused.msg

    assert not db.reconcile(declare("membership", SOON), state_db=state_db, **admin).failed
    assert has(db, "membership")
    assert "until" in db.run_export(state_db=state_db, **admin)["yaml"]


def test_look_alike_of_a_database_owner_does_not_block_the_store(db: Database, admin_login: AdminLogin) -> None:
    admin = create_shop(db, admin_login)
    db.sql("SET ROLE owner; CREATE SCHEMA role_reconcile; CREATE TABLE role_reconcile.schema_version (); RESET ROLE")
    assert db.reconcile(declare("privilege", SOON), **admin).changed


def test_database_that_cannot_be_searched_is_named(db: Database, others: Others) -> None:
    admin = create_shop(db, db.create_admin)
    closed = others("_closed").info.dbname
    db.sql(f"REVOKE CONNECT ON DATABASE {closed} FROM PUBLIC")
    for result in (db.run_export(**admin), db.reconcile(declare("privilege", SOON), **admin)):
        assert not result.failed
        assert [each["objects"] for each in result.findings if each["code"] == "state_store_unchecked"] == [[closed]]
    assert db.run_export(state_db=closed, **admin).error_code == "state_store_unusable"


def test_connection_limit_does_not_shorten_the_search(db: Database, others: Others) -> None:
    admin = create_shop(db, db.create_admin)
    for suffix in ("_a", "_b", "_c"):
        others(suffix)
    # The managed database, state_db, and one other.
    db.sql(f"ALTER ROLE {admin['login_user']} CONNECTION LIMIT 3")
    result = db.reconcile(declare("privilege", SOON), check=True, **admin)
    assert result.changed and "state_store_unchecked" not in [each["code"] for each in result.findings], result


def test_store_is_found_before_any_commit_at_a_connection_limit(db: Database, others: Others) -> None:
    admin = create_shop(db, db.create_admin)
    state_db = others("_state").info.dbname
    db.sql(f"GRANT CREATE ON DATABASE {state_db} TO PUBLIC")
    assert db.reconcile({"roles": [{"name": "guest", "until": SOON}]}, state_db=state_db, **admin).changed
    db.sql("ALTER ROLE adm CONNECTION LIMIT 3")
    databases = {db.name: declare("privilege", SOON)}
    refused = db.fails({"roles": [{"name": "intern"}]}, "state_store_unusable", state_db, databases=databases, **admin)
    assert "intern" not in db.roles() and "drop" not in refused.msg.lower()


@pytest.mark.parametrize("obstacle", ["CONNECTION LIMIT 0", "SET local_preload_libraries = 'absent'"])
def test_database_that_always_refuses_does_not_block_the_store(db: Database, others: Others, obstacle: str) -> None:
    admin = create_shop(db, db.create_admin)
    closed = others("_closed").info.dbname
    db.sql(f"ALTER DATABASE {closed} {obstacle}")
    result = db.reconcile(declare("privilege", SOON), check=True, **admin)
    assert [each["objects"] for each in result.find_findings("state_store_unchecked")] == [[closed]]


@pytest.mark.slow
def test_search_that_cannot_look_fails(db: Database, others: Others) -> None:
    admin = create_shop(db, db.create_admin)
    busy = others("_busy").info.dbname
    db.sql(f"ALTER DATABASE {busy} CONNECTION LIMIT 1")
    db.fails(
        declare("privilege", SOON),
        "state_store_unusable",
        f"could not look for a state store in database {busy}",
        **admin,
    )
    db.fails({}, "state_store_unusable", busy, reconciliation_mode="expired_only", **admin)
    assert db.run_export(**admin).error_code == "state_store_unusable"
    db.sql(f"REVOKE CONNECT ON DATABASE {busy} FROM PUBLIC")
    assert db.reconcile(declare("privilege", SOON), **admin).changed and has(db, "privilege")


def test_export_needs_to_read_the_store(db: Database) -> None:
    create_shop(db, lambda *_roles: {})
    db.reconcile(declare("privilege", SOON))
    refused = db.run_export(login_user="ben")
    assert refused.failed and "permanent" in refused.msg
    db.reconcile({"roles": [{"name": "ben", "login": True, "state_reader": True}]})
    assert "until" in db.run_export(login_user="ben")["yaml"]


def close_state_db(db: Database) -> None:
    db.sql("REVOKE CONNECT ON DATABASE postgres FROM PUBLIC, adm")


@pytest.mark.slow
@pytest.mark.parametrize("creator", ["the admin login", "the bootstrap superuser"])
def test_apply_fails_after_its_plan_if_the_store_refuses_the_login(db: Database, creator: str) -> None:
    admin = create_shop(db, db.create_admin)
    if creator == "the bootstrap superuser":
        db.converge({"roles": [{"name": "guest", "until": SOON}]})
        paste(db, db.fails(declare("privilege", SOON), "insufficient_privilege", **admin))
    db.converge(declare("privilege", SOON), **admin)
    pass_expiries(db)
    close_state_db(db)

    manifest = {"roles": [{"name": "urgent"}]}
    assert "apply_would_fail" in [each["code"] for each in db.reconcile(manifest, check=True, **admin).findings]
    for task in (db.reconcile(manifest, **admin), db.reconcile(manifest, databases={db.name: {}}, **admin)):
        assert task.failed and "were not evaluated" in task.msg and "Let the login connect" in task.msg, task
    assert "urgent" in db.roles() and has(db, "privilege")
    assert "were not evaluated" in db.access_info(**admin).warnings[0]

    reviewed = db.reconcile(manifest, check=True, login_user="ben", plan_for="adm")
    assert [each["code"] for each in reviewed.findings].count("state_store_unreadable") == 1
    assert not any("were not evaluated" in text and "would fail" in text for text in reviewed.warnings)

    db.sql("GRANT CONNECT ON DATABASE postgres TO adm")
    assert not db.reconcile(manifest, **admin).failed and not has(db, "privilege")


def test_application_in_state_db_is_not_taken_for_a_store(db: Database) -> None:
    admin = create_shop(db, db.create_admin)
    tables = "".join(f"CREATE TABLE app.t{number} ();" for number in range(8))
    db.state.execute(
        f"""CREATE SCHEMA app AUTHORIZATION owner; SET ROLE owner; {tables} CREATE FUNCTION app.f() RETURNS int RETURN 1;
        GRANT USAGE ON SCHEMA app TO adm; GRANT SELECT ON ALL TABLES IN SCHEMA app TO adm; RESET ROLE"""
    )
    close_state_db(db)
    try:
        assert db.converge(declare("privilege", None), **admin).warnings == []
    finally:
        db.state.execute("DROP SCHEMA app CASCADE")


def test_administrators_tables_in_state_db_are_not_taken_for_a_store(db: Database) -> None:
    admin = create_shop(db, db.create_admin)
    tables = "".join(f"CREATE TABLE public.t{number} (id serial);" for number in range(4))
    db.state.execute(
        f"CREATE ROLE dba SUPERUSER; SET ROLE dba; {tables} CREATE FUNCTION public.f() RETURNS int RETURN 1; RESET ROLE"
    )
    close_state_db(db)
    try:
        assert db.converge(declare("privilege", None), **admin).warnings == []
    finally:
        db.state.execute("DROP OWNED BY dba")


def test_export_fails_if_the_store_is_lost_midway(db: Database) -> None:
    db.converge({"roles": [{"name": "guest", "until": SOON}]})
    lost = db.run_export(patch=patches.lose_store_after_first_read)
    assert lost.error_code == "state_store_unusable" and "permanent" in lost.msg, lost


def test_export_fails_if_a_store_cannot_be_ruled_out(db: Database) -> None:
    """The shared catalogs have no trace of the objects of the bootstrap superuser."""
    admin = create_shop(db, db.create_admin)
    db.converge(declare("privilege", SOON))
    close_state_db(db)
    refused = db.run_export(**admin)
    assert refused.error_code == "state_store_unusable" and "permanent" in refused.msg


def test_export_on_a_managed_service_needs_no_state_db(service: Callable[[Imitation], Database]) -> None:
    db = service(RDS)
    db.sql("CREATE ROLE ben LOGIN; REVOKE CONNECT ON DATABASE postgres FROM PUBLIC")
    assert not db.run_export(login_user="ben").failed


def test_superuser_is_warned_if_state_db_refuses_it(db: Database) -> None:
    db.converge({"roles": [{"name": "guest", "until": SOON}]})
    db.sql("ALTER DATABASE postgres ALLOW_CONNECTIONS false")
    try:
        (warning,) = db.converge({"roles": [{"name": "ann"}]}).warnings
    finally:
        db.sql("ALTER DATABASE postgres ALLOW_CONNECTIONS true")
    assert "were not evaluated" in warning


@pytest.mark.parametrize("change", ["privilege = 'LATER ' || privilege", "kind = 'later'"])
def test_record_of_a_later_release_stays_open(db: Database, change: str) -> None:
    create_shop(db, lambda *_roles: {})
    db.converge(declare("privilege", SOON))
    with db.connect(dbname="postgres") as store:
        store.execute(f"UPDATE role_reconcile.entry_expiry SET {change}")
        count = "SELECT count(*) FROM role_reconcile.entry_expiry WHERE revoked_at IS NULL"
        recorded = store.execute(count).fetchone()
        assert not db.reconcile({}, reconciliation_mode="expired_only").failed
        pass_expiries(db)
        result = db.reconcile({}, reconciliation_mode="expired_only")
        assert result.failed and "same version of the collection" in result.msg
        assert store.execute(count).fetchone() == recorded != (0,)
