# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test that each new way to act as a privileged role needs attention, and that routine plans do not."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.harness import Database, Result
from tests.support.state_store import LATER, PAST, SOON, AdminLogin
from tests.support.summaries import grant, list_attention
from tests.support.tenants import Tenants

ANN = {"name": "ann", "login": True}
KEY = {"fingerprint_key": "k" * 32}


@pytest.fixture(autouse=True)
def shop(db: Database) -> None:
    db.sql("CREATE ROLE o; CREATE ROLE x; CREATE ROLE team; CREATE ROLE ann LOGIN; CREATE SCHEMA s AUTHORIZATION o")
    db.sql("SET ROLE o; CREATE TABLE s.t (); GRANT USAGE ON SCHEMA s TO team; GRANT SELECT ON s.t TO team; RESET ROLE")


def list_exposed(result: Result) -> list[list[str]]:
    """Return the roles of each item about a privileged role."""
    assert not result.failed, result.text
    return [item["roles"] for item in result.access_changes if item["action"] == "privileged"]


def join(group: str, member: str = "ann", **options: Any) -> dict[str, Any]:
    return {"memberships": [{"role": group, "members": [{"name": member, **options}]}]}


def allow_requests(*eligible: str, hours: int = 1) -> dict[str, Any]:
    policy = {"eligible": list(eligible), "max_duration": f"{hours}h"}
    return {"roles": [{"name": "x", "temporary_access": policy}]}


@pytest.mark.each_version
def test_each_way_to_act_as_an_owner_needs_attention(db: Database, admin_login: AdminLogin) -> None:
    def login(name: str, **keys: Any) -> dict[str, Any]:
        return {"name": name, "login": True, **keys}

    obstacles = {
        "disabled": "NOLOGIN",
        "limited": "LOGIN CONNECTION LIMIT 0",
        "expired": f"LOGIN VALID UNTIL '{PAST}'",
        "forever": f"LOGIN VALID UNTIL '{SOON}'",
        "adopted": "LOGIN",
        "shortened": f"LOGIN VALID UNTIL '{LATER}'",
    }
    db.sql("GRANT o TO x", *(f"CREATE ROLE {name} {text} IN ROLE x" for name, text in obstacles.items()))
    db.sql("CREATE ROLE crew; GRANT crew TO ann; CREATE ROLE staff IN ROLE x; CREATE ROLE promoted LOGIN IN ROLE x")
    manifest = {
        "roles": [
            *map(login, ("disabled", "forever")),
            login("limited", connection_limit=-1),
            login("expired", password_valid_until=f"{SOON}T00:00:00Z"),
            login("shortened", password_valid_until=f"{SOON}T00:00:00Z"),
            login("adopted", managed_password=True, password="un-guess-able-1"),
            login("reader", password="un-guess-able-2", member_of="team"),
        ],
        "memberships": [
            {"role": "x", "members": ["crew", {"name": "promoted", "admin": True}]},
            {"role": "staff", "members": ["hire"], "manage_logins": True},
        ],
    }
    plan = db.reconcile(manifest, check=True, **KEY, **admin_login("x", "team", "staff", *obstacles))
    exposed = {name for names in list_exposed(plan) for name in names}
    assert exposed == {*obstacles, "crew", "ann", "promoted", "hire"} - {"shortened"}, plan.summary
    enabled, *others = list_attention(plan)
    assert (enabled, len(others)) == ("disabled will be able to log in: LOGIN", len(list_exposed(plan))), plan.summary


@pytest.mark.each_version
@pytest.mark.parametrize("privilege", ["SELECT (rolpassword) ON pg_authid", "SET ON PARAMETER log_statement"])
def test_restricted_privileges_count_even_if_no_statement_names_their_holder(
    db: Database, admin_login: AdminLogin, privilege: str
) -> None:
    login = admin_login("x", "team")
    db.sql(f"GRANT {privilege} TO x")
    try:
        db.converge(join("x", until=SOON), **login)
        assert list_exposed(db.reconcile(join("x"), check=True, **login)) == [["ann"]]
    finally:
        db.sql("DROP OWNED BY x")


def test_eligibility_counts_like_a_membership(db: Database) -> None:
    db.sql("CREATE ROLE oncall")
    policy = {"eligible": "oncall", "max_duration": "1h"}
    db.converge({"roles": [{"name": "team", "temporary_access": policy}]})
    db.converge({"roles": [{"name": "oncall", "temporary_access": {**policy, "eligible": "ann"}}]})
    assert list_exposed(db.reconcile(join("pg_read_all_data", "team"), check=True)) == [["ann", "oncall", "team"]]

    db.sql("GRANT pg_read_all_data TO team")
    manifest = {"roles": [{**ANN, "managed_password": True}]}
    assert list_exposed(db.reconcile(manifest, check=True, **KEY)) == [["ann"]]


def test_temporary_membership_needs_attention_whenever_it_is_prolonged(db: Database) -> None:
    db.sql("GRANT pg_read_all_data TO x")
    manifest = allow_requests("ann", hours=8)
    db.converge(manifest)
    for request in ({"duration": "1h"}, {"duration": "2h", "renew": True}):
        result = db.temporary_access(manifest, group="x", member="ann", reason="test", **request)
        assert [text.split()[0] for text in list_attention(result)] == ["ann"], result.summary
    assert list_exposed(db.reconcile({**manifest, **join("x")}, check=True)) == [["ann"]]


def test_new_role_that_takes_over_existing_objects_needs_attention(db: Database) -> None:
    roles = [{"name": "new_owner"}, {**ANN, "member_of": "new_owner"}]
    plan = db.reconcile({"roles": roles, "schemas": [{"name": "s", "owner": "new_owner"}]}, check=True)
    assert sorted(list_exposed(plan)) == [["ann"], ["ann", "new_owner"]]


@pytest.mark.each_version
def test_new_reader_and_new_tenant_are_routine(db: Database, admin_login: AdminLogin) -> None:
    config = {"search_path": "acme", "default_transaction_read_only": True, "statement_timeout": "5s"}
    manifest = {
        "roles": [
            {"name": "reader", "login": True, "member_of": "team", "password": "un-guess-able-1", "config": config},
            {"name": "acme_owner"},
            {"name": "acme_migrations", "login": True, "member_of": "acme_owner", "config": {"role": "acme_owner"}},
        ],
        "schemas": [{"name": "acme", "owner": "acme_owner"}],
        "grants": [grant("reader", "SELECT", "acme")],
        **join("acme_owner"),
    }
    plan = db.reconcile(manifest, check=True, **KEY, **admin_login("team"))
    assert plan.changed and list_attention(plan) == [], plan.summary


def test_new_iam_reader_is_routine(db: Database) -> None:
    db.sql("CREATE ROLE cloudsqliamgroup ROLE team; CREATE ROLE alloydbiamuser; CREATE ROLE rds_ad")
    reader = {"name": "reader", "login": True, "member_of": ["team", "alloydbiamuser", "rds_ad"]}
    plan = db.reconcile({"roles": [reader]}, check=True)
    assert plan.changed and list_attention(plan) == [], plan.summary


def test_many_owners_share_a_line(db: Database) -> None:
    owners = [f"t{number}" for number in range(1, 13)]
    db.sql(*(f"CREATE ROLE {name}; CREATE SCHEMA {name} AUTHORIZATION {name}" for name in owners))
    plan = db.reconcile({"roles": [{**ANN, "member_of": [*owners, "pg_read_all_data"]}]}, check=True)
    assert list_exposed(plan) == [["ann"], ["ann"]] and "t1 through t12" in plan.summary[3], plan.summary


def test_neither_a_name_nor_a_value_determines_what_comes_first(db: Database) -> None:
    group = "x" * 63
    db.sql(f"CREATE ROLE {group} IN ROLE pg_read_all_data")
    roles = [{**ANN, "config": {"app.note": "guard: none"}, "member_of": ["o", group]}]
    capability, owner, setting = list_attention(db.reconcile({"roles": roles}, check=True))
    assert (capability[-63:], owner[-2:], "app.note" in setting) == (group, " o", True)


def test_cluster_plan_begins_with_the_owners_in_any_database(db: Database, admin_login: AdminLogin) -> None:
    db.sql("CREATE ROLE etl LOGIN IN ROLE x; CREATE ROLE dba LOGIN; CREATE ROLE contractor LOGIN")
    tenants = Tenants(db, admin_login("x", "etl", "dba"))
    with db.connect(dbname="t_c") as connection:
        connection.execute("CREATE TABLE public.pay (); ALTER TABLE public.pay OWNER TO x")
    db.sql(f"CREATE DATABASE unmanaged OWNER dba {db.cluster.template}")
    public = {"t_*": {}, "t_a": {"grants": [grant("PUBLIC", "SELECT", "s", "t")]}}

    manifest = {
        "roles": [{"name": "etl", "login": True, "managed_password": True, "password": "un-guess-able-1"}],
        "memberships": [
            {"role": "dba", "members": "ann"},
            {"role": "x", "members": [{"name": "contractor", "until": SOON}]},
        ],
    }
    attention = list_attention(tenants.converge(manifest, public, **KEY))
    assert [text.partition(" can now act as the owner of ")[::2] for text in attention[:3]] == [
        ("ann", "database unmanaged: membership in dba"),
        ("in t_c: contractor", "objects in public: membership in x"),
        ("in t_c: etl", "objects in public: managed_password replaces its password"),
    ]
    (text,) = list_attention(tenants.converge(join("x", "contractor"), public))
    assert text.startswith("in t_c: contractor")


@pytest.mark.parametrize(
    ("name", "old", "new", "dangerous", "shown"),
    [
        ("statement_timeout", "8s", "15s", False, True),
        ("work_mem", "8MB", None, False, True),
        ("search_path", "s", "public", True, True),
        ("log_statement", "all", None, True, True),
        ("role", "team", "x", True, True),
        ("app.token", "t0ken", "other", True, False),
        ("pgaudit.key", "t0ken", None, True, False),
        ("application_name", "t0ken", None, True, False),
        ("search_path", "un_guess_able_1", None, True, False),
    ],
)
def test_setting(db: Database, name: str, old: str, new: str | None, dangerous: bool, shown: bool) -> None:
    db.sql(f"GRANT team, x TO ann; ALTER ROLE ann SET {name} = '{old}'")
    role = {**ANN, "password": "un_guess_able_1", "config": {name: new} if new else {}}
    plan = db.reconcile({"roles": [role]}, check=True, diff=True, **KEY)
    (item,) = [item for item in plan.access_changes if f"setting {name}" in item["text"]]
    assert (item["dangerous"], old in "".join(plan.summary)) == (dangerous, shown)
    assert shown or old not in str(plan)
    assert list_attention(plan) == ([item["text"]] if dangerous else [])


def test_many_changes_of_one_setting_share_a_line(db: Database) -> None:
    names = [f"t{number}" for number in range(6)]
    db.sql(*(f"CREATE ROLE {name}" for name in names))
    roles = [{"name": name, "config": {"search_path": name}} for name in names]
    plan = db.reconcile({"roles": [*roles, {"name": "new", "config": {"row_security": False}}]}, check=True)
    assert [text.partition(":")[0] for text in list_attention(plan)] == ["new", ", ".join(names)]
