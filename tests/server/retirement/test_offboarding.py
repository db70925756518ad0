# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test that one plan removes an engineer who owns tables in several databases."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._check_results import describe_failed_check

from tests.support.harness import Database, Result, paste
from tests.support.summaries import grant
from tests.support.tenants import Tenants

OWNERS = {"reassign_owned_to": "keeper", "databases": {"t_b": {"reassign_owned_to": "other"}}}
MEMBERSHIPS = "SELECT m::text FROM pg_auth_members AS m ORDER BY 1"


def retire(**keys: Any) -> dict[str, Any]:
    return {"retirements": [{"role": "bob", **keys}]}


def list_owners(tenants: Tenants) -> list[str]:
    query = "SELECT tableowner::text FROM pg_tables WHERE tablename = 't'"
    return [tenants.db.connect(dbname=name).execute(query).fetchall()[0][0] for name in tenants.names]


def prepare(db: Database, admin: dict[str, Any]) -> Tenants:
    """Give bob a table in each database. A CREATEROLE admin has created him, but does not have his privileges."""
    tenants = Tenants(db, admin)
    tenants.execute("t_a", "CREATE ROLE bob LOGIN; CREATE ROLE keeper; CREATE ROLE other")
    if admin:
        tenants.execute("t_a", "GRANT keeper, other TO adm")
    for name in tenants.names:
        db.connect(dbname=name).execute("ALTER TABLE s.t OWNER TO bob")
    return tenants


@pytest.mark.slow
@pytest.mark.each_version
@pytest.mark.parametrize("admin", ["superuser", "createrole"])
def test_new_owner_differs_by_database_and_trips_no_guard(db: Database, admin: str) -> None:
    tenants = prepare(db, db.create_admin() if admin == "createrole" else {})
    result = tenants.converge(retire(**OWNERS), {"t_*": {}})
    assert list_owners(tenants) == ["keeper", "other", "keeper"]
    assert "bob" not in db.roles()
    transfers = [item for item in result.cluster["access_changes"] if item["dangerous"] and item["action"] == "alter"]
    assert sorted(item["roles"][1] for item in transfers) == ["keeper", "keeper", "other"]
    for name, owner in zip(tenants.names, list_owners(tenants)):
        named = {role for item in result.databases[name]["access_changes"] for role in item["roles"]}
        assert named & {"keeper", "other"} == {owner}


def test_connected_database_can_be_the_exception(db: Database) -> None:
    tenants = prepare(db, db.create_admin())
    result = db.reconcile(retire(**OWNERS), login_db="t_b", **tenants.admin)
    assert any("other" in item["roles"] for item in result.access_changes if item["action"] == "privileged")
    assert list_owners(tenants) == ["keeper", "other", "keeper"]


@pytest.mark.each_version
@pytest.mark.parametrize("can_set_role", [False, pytest.param(True, marks=pytest.mark.versions(min=16))])
def test_membership_in_the_leaver_is_never_committed(db: Database, can_set_role: bool) -> None:
    tenants = prepare(db, db.create_admin())
    if can_set_role:
        tenants.execute("t_a", "GRANT bob TO adm WITH INHERIT FALSE, SET TRUE")
    db.connect(dbname="t_c").execute(
        "CREATE FUNCTION no() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN RAISE ''no''; END';"
        "CREATE EVENT TRIGGER no ON ddl_command_start EXECUTE FUNCTION no()"
    )
    before = db.query(MEMBERSHIPS)
    assert tenants.run(retire(**OWNERS), {"t_*": {}}).error_code == "partially_applied"
    assert list_owners(tenants) == ["keeper", "other", "bob"]
    assert db.query(MEMBERSHIPS) == before


@pytest.mark.parametrize(
    ("setup", "keys", "code"),
    [
        ("SELECT", {**OWNERS, "databases": {"t_typo": {"reassign_owned_to": "other"}}}, "object_missing"),
        ("SELECT", {**OWNERS, "databases": {"t_b": {"reassign_owned_to": "typo"}}}, "object_missing"),
        ("SELECT", {"databases": OWNERS["databases"]}, "manifest_invalid"),
        ("ALTER DATABASE t_c OWNER TO bob", OWNERS, "drop_blocked"),
        ("ALTER ROLE other BYPASSRLS", OWNERS, "drop_blocked"),
        pytest.param("ALTER ROLE other CREATEROLE", OWNERS, "drop_blocked", marks=pytest.mark.versions(max=15)),
        pytest.param("ALTER ROLE other CREATEROLE", OWNERS, "unsafe_plan", marks=pytest.mark.versions(min=16)),
        ("GRANT keeper TO other WITH ADMIN OPTION", OWNERS, "unsafe_plan"),
        ("CREATE FUNCTION f() RETURNS int RETURN 1; ALTER FUNCTION f OWNER TO bob", OWNERS, "unsafe_plan"),
    ],
)
def test_doubtful_transfer_changes_nothing(db: Database, setup: str, keys: dict[str, Any], code: str) -> None:
    tenants = prepare(db, {})
    db.sql(setup)
    assert tenants.run(retire(**keys), {"t_*": {}}).error_code == code
    assert list_owners(tenants) == ["bob"] * 3


#: Bob has a table that a wildcard matches, a routine and a grant option in t_a, and owns a schema in the others.
LEAVER = {
    "t_a": """CREATE SCHEMA s AUTHORIZATION shop; GRANT USAGE, CREATE ON SCHEMA s TO bob;
              CREATE SCHEMA r AUTHORIZATION reports; CREATE TABLE r.t (); ALTER TABLE r.t OWNER TO reports;
              SET ROLE shop; CREATE TABLE s.t (); GRANT SELECT ON s.t TO bob WITH GRANT OPTION;
              SET ROLE bob; CREATE TABLE s.own (); CREATE FUNCTION s.f() RETURNS int RETURN 1""",
    "t_b": "CREATE SCHEMA s AUTHORIZATION bob; SET ROLE bob; CREATE TABLE s.t (); GRANT SELECT ON s.t TO carl",
    "t_c": """CREATE SCHEMA s AUTHORIZATION bob; SET ROLE bob; CREATE TABLE s.t ();
              ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO app""",
}
STAYING = [{"name": name} for name in ("keeper", "shop", "reports", "app", "carl")]
DATABASES = {
    "t_*": {"schemas": [{"name": "s"}], "grants": [grant("app", "SELECT", "s")]},
    "t_a": {"grants": [grant("app", "SELECT", "r")]},
}


def inherit_cluster(db: Database) -> dict[str, Any]:
    """Create a cluster as a superuser, and return the options of a CREATEROLE login that has no other privileges."""
    db.sql("CREATE ROLE bob LOGIN", *(f"CREATE ROLE {role['name']}" for role in STAYING))
    for name, statements in LEAVER.items():
        db.sql(f"CREATE DATABASE {name} {db.cluster.template}")
        with db.connect(dbname=name) as connection:
            connection.execute(statements)
    return {"databases": DATABASES, "login_db": None, **db.create_admin()}


def offboard(db: Database, options: dict[str, Any], **more: Any) -> Result:
    manifest = {"roles": STAYING, **retire(reassign_owned_to="keeper", terminate_sessions=True)}
    return db.reconcile(manifest, **options, **more)


def finish_offboarding(db: Database, options: dict[str, Any]) -> None:
    planned = offboard(db, options, check=True)
    assert describe_failed_check(planned) == "", planned.summary
    applied = offboard(db, options, approve=planned.plan_digest)
    assert not applied.failed, applied.msg
    assert "bob" not in db.roles()


@pytest.mark.slow
@pytest.mark.each_version
def test_one_check_prints_all_the_sql_that_the_admin_login_needs(db: Database) -> None:
    options = inherit_cluster(db)
    db.connect("bob", dbname="t_a")
    result = offboard(db, options, check=True)
    assert describe_failed_check(result)
    paste(db, result)
    assert result.suggested_sql.count('"reports" TO') == 1
    finish_offboarding(db, options)


@pytest.mark.slow(ci=False)
def test_failed_apply_prints_the_sql_for_the_databases_too(db: Database) -> None:
    options = inherit_cluster(db)
    result = offboard(db, options)
    assert (result.error_code, result.changed) == ("insufficient_privilege", False)
    paste(db, result)
    finish_offboarding(db, options)


def test_sql_is_in_one_place_if_only_databases_lack_privileges(db: Database) -> None:
    options = inherit_cluster(db)
    result = db.reconcile({"roles": STAYING}, check=True, **options)
    assert len(result.find_findings("database_unplanned")) == len(LEAVER)
    paste(db, result)
    assert describe_failed_check(db.reconcile({"roles": STAYING}, check=True, **options)) == ""


@pytest.mark.slow
@pytest.mark.parametrize(("grantor", "grantee"), [("bob", "app"), ("carl", "bob")])
def test_blocking_regrant_names_its_grantor(db: Database, grantor: str, grantee: str) -> None:
    options = inherit_cluster(db)
    db.connect(dbname="t_a").execute(
        f"""GRANT USAGE ON SCHEMA s TO carl; GRANT SELECT ON s.t TO carl WITH GRANT OPTION;
            SET ROLE {grantor}; GRANT SELECT ON s.t TO {grantee}"""
    )
    result = offboard(db, options, check=True)
    (blocker,) = [each for each in result.problems if each["code"] != "insufficient_privilege"]
    assert f'"{grantor}"' in blocker["message"] and blocker["message"] in result.msg
    db.connect(dbname="t_a").execute(
        f"SET ROLE shop; GRANT SELECT ON s.t TO app; SET ROLE {grantor}; REVOKE SELECT ON s.t FROM {grantee}"
    )
    paste(db, offboard(db, options, check=True))
    finish_offboarding(db, options)


def find_hints(result: Result) -> set[str]:
    return {item["hint"] for item in result.findings if item["code"] == "insufficient_privilege"}


@pytest.mark.slow
@pytest.mark.each_version
@pytest.mark.parametrize("elsewhere", [False, True], ids=["here", "other database"])
def test_hint_offers_the_membership_that_the_manifest_can_declare(db: Database, elsewhere: bool) -> None:
    db.sql("CREATE ROLE bob LOGIN; CREATE ROLE keeper; CREATE TABLE t (); ALTER TABLE t OWNER TO bob")
    admin = db.create_admin("bob")
    member = {"name": "adm"}
    options = ""
    if db.version >= 16:
        db.sql("GRANT keeper TO adm WITH ADMIN TRUE, INHERIT FALSE, SET TRUE")
        member.update(admin=True, inherit=True)
        options = ", with admin: true and inherit: true"
    if elsewhere:
        admin["login_db"] = "postgres"
        options += ", and apply that before you add the retirement"
    retirement = retire(reassign_owned_to="keeper")

    result = db.fails(retirement, "insufficient_privilege", **admin)
    edit = f'Declare "adm" as a member of "keeper" in memberships{options}.'
    assert find_hints(result) == {f"{edit} Otherwise, run the suggested SQL."}
    membership = {"memberships": [{"role": "keeper", "members": [member]}]}
    if elsewhere:
        db.converge(membership, approve=True, **admin)
    db.converge({**membership, **retirement}, approve=True, **admin)


def test_hint_offers_the_grant_that_the_manifest_can_declare(db: Database) -> None:
    db.sql("CREATE ROLE bob LOGIN; CREATE ROLE keeper")
    admin = db.create_admin("bob")
    db.sql("GRANT keeper TO adm; CREATE SCHEMA s AUTHORIZATION adm")
    db.sql("CREATE FUNCTION s.f() RETURNS int RETURN 1; ALTER FUNCTION s.f OWNER TO bob")
    manifest = {"schemas": [{"name": "s"}], **retire(reassign_owned_to="keeper")}
    (hint,) = find_hints(db.fails(manifest, "insufficient_privilege", **admin))
    assert hint.startswith('Declare CREATE on schema "s" for "keeper" in grants.')
    entry = {"role": "keeper", "privileges": "CREATE", "object": {"type": "schema", "name": "s"}}
    db.converge({**manifest, "grants": [entry]}, approve=True, **admin)


@pytest.mark.each_version
def test_hint_offers_no_membership_that_is_impossible_or_dangerous(db: Database) -> None:
    db.sql("CREATE ROLE bob LOGIN; CREATE ROLE keeper; CREATE TABLE t (); ALTER TABLE t OWNER TO bob")
    if db.version < 16:
        # There, CREATEROLE can join any ordinary role.
        db.sql("GRANT pg_read_server_files TO keeper")
    hints = find_hints(db.reconcile(retire(reassign_owned_to="keeper"), **db.create_admin("bob")))
    assert hints and "Declare" not in str(hints)
