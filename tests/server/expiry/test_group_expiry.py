# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A group's ``until`` ends its declared memberships, except those of the admin login."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import psycopg
import pytest

from tests.support.harness import Database
from tests.support.state_store import (
    EXPIRED_ONLY,
    LATER,
    PAST,
    SOON,
    AdminLogin,
    create_shop,
    has,
    is_alive,
    pass_expiries,
    select_entry,
)
from tests.support.summaries import read_blocks


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    return create_shop(db, admin_login)


def declare_group(until: str | None, members: Any = "ann", **more: Any) -> dict[str, Any]:
    group = {"name": "editors", **({"until": until} if until else {}), **more}
    return {"roles": [group], "memberships": [{"role": "editors", "members": members}]}


@pytest.mark.smoke
@pytest.mark.each_version
def test_scheduled_run_removes_the_members(db: Database, admin: dict[str, Any]) -> None:
    db.converge(declare_group(SOON), approve=True, **admin)
    session = db.connect("ann")
    session.execute("SET ROLE editors")
    pass_expiries(db)
    assert db.converge({}, **EXPIRED_ONLY, **admin).changed
    assert not has(db, "membership") and not is_alive(session)
    db.changes_nothing(declare_group(PAST), **admin)


@pytest.mark.versions(min=16)
def test_idle_session_is_spared_only_without_the_set_option(db: Database, admin: dict[str, Any]) -> None:
    db.converge(declare_group(SOON, ["ann", {"name": "ben", "set": False}]), approve=True, **admin)
    with_option, idle, busy = db.connect("ann"), db.connect("ben"), db.connect("ben")
    busy.execute("BEGIN")
    pass_expiries(db)
    db.converge({}, **EXPIRED_ONLY, **admin)
    assert [is_alive(session) for session in (with_option, idle, busy)] == [False, True, False]
    with pytest.raises(psycopg.errors.InsufficientPrivilege):
        idle.execute("UPDATE s.t SET note = ''")


@pytest.mark.versions(min=16)
@pytest.mark.parametrize("link", ["editors TO team", "team TO ann"])
def test_nested_member_without_the_set_option_causes_no_warning(db: Database, admin: dict[str, Any], link: str) -> None:
    team = {"name": "team", "set": link != "editors TO team"}
    db.sql(f"CREATE ROLE team; GRANT team TO ann WITH SET {link != 'team TO ann'}")
    result = db.converge(declare_group(SOON, [team]), approve=True, **admin)
    assert result.changed and result.find_findings("sessions_outlast_expiry") == []
    with pytest.raises(psycopg.errors.InsufficientPrivilege):
        db.connect("ann").execute("SET ROLE editors")


@pytest.mark.each_version
def test_admin_login_that_can_act_as_a_member_causes_no_warning(db: Database) -> None:
    admin = create_shop(db, db.create_admin)
    db.sql("GRANT ann TO adm")
    db.converge(declare_group(LATER), approve=True, **admin)
    for options in (admin, {"state_owner": "adm"}):
        result = db.reconcile(declare_group(SOON), check=True, **options)
        assert result.changed and result.find_findings("sessions_outlast_expiry") == [], result


@pytest.mark.slow
@pytest.mark.each_version
def test_member_of_an_expired_superuser_cannot_become_it(db: Database) -> None:
    roles = [{"name": "dba", "superuser": True, "until": SOON}, {"name": "ines", "login": True, "member_of": "dba"}]
    db.converge({"roles": roles}, approve=True)
    db.connect("ines").execute("SET ROLE dba")
    pass_expiries(db)
    db.converge({}, **EXPIRED_ONLY)
    with pytest.raises(psycopg.errors.InsufficientPrivilege):
        db.connect("ines").execute("SET ROLE dba")


def test_past_date_is_an_ordinary_revocation(db: Database, admin: dict[str, Any]) -> None:
    db.converge(declare_group(None), **admin)
    db.changes_nothing(declare_group(PAST), reconciliation_mode="additive", **admin)
    db.converge(declare_group(PAST), approve=True, **admin)
    assert not has(db, "membership")


@pytest.mark.slow
@pytest.mark.each_version
def test_plan_shows_who_will_lose_what_and_changes_no_option(db: Database, admin: dict[str, Any]) -> None:
    db.sql("ALTER ROLE ben NOINHERIT")
    db.converge(declare_group(None, ["ann", "ben"]), **admin)
    before = db.edges("editors")
    manifest = declare_group(SOON, ["ann", "ben"])
    db.fails(manifest, "unsafe_plan", max_member_removals=1, check_too=False, **admin)
    result = db.converge(manifest, approve=True, **admin)
    assert db.edges("editors") == before
    blocks = read_blocks(result.summary)
    for member in ("ann", "ben"):
        lines = [line for heading, own in blocks.items() if member in heading for line in own]
        assert any("editors" in line and "2090" in line for line in lines), result.summary


def test_earlier_expiry_applies_and_the_group_can_be_extended(db: Database, admin: dict[str, Any]) -> None:
    members = [{"name": "ann", "until": SOON}, "ben"]
    db.converge(declare_group("2092-01-01", members), approve=True, **admin)
    db.converge(declare_group(LATER, members), approve=True, **admin)
    pass_expiries(db, through="2093-01-01")
    result = db.converge({}, **EXPIRED_ONLY, **admin)
    assert db.members("editors") - {"adm"} == {"ben"} and result.next_expiry
    db.converge(declare_group(None, "ben"), approve=True, **admin)
    pass_expiries(db)
    db.changes_nothing({}, **EXPIRED_ONLY, **admin)


def test_deleting_the_entry_of_the_group_keeps_the_expiry(db: Database, admin: dict[str, Any]) -> None:
    db.converge(declare_group(SOON), approve=True, **admin)
    remainder = {"memberships": declare_group(SOON)["memberships"]}
    assert not db.converge(remainder, **admin).changed
    pass_expiries(db)
    db.converge({}, **EXPIRED_ONLY, **admin)
    db.changes_nothing(remainder, **admin)
    assert not has(db, "membership")


@pytest.mark.each_version
@pytest.mark.parametrize("option", [False, True])
def test_admin_login_can_still_grant_on_the_tables_of_an_expired_owner(db: Database, option: bool) -> None:
    admin = db.create_admin()
    db.sql("GRANT pg_signal_backend, pg_read_all_stats TO adm")

    def declare_owner(until: str) -> dict[str, Any]:
        return {
            "roles": [{"name": "owner", "login": True, "until": until}, {"name": "ann", "login": True}],
            "memberships": [{"role": "owner", "members": ["ann", {"name": "adm", "admin": option}]}],
            "schemas": [{"name": "s", "owner": "owner"}],
        }

    assert db.reconcile(declare_owner(SOON), approve=True, **admin).changed
    db.connect("owner").execute("CREATE TABLE s.t ()")
    pass_expiries(db)
    result = db.converge({}, **EXPIRED_ONLY, **admin)
    assert db.members("owner") == {"adm"} and not result.find_findings("expiry_not_enforced")
    db.converge({**declare_owner(PAST), "grants": [select_entry("ann", "t")]}, **admin)
    db.connect("ann").execute("TABLE s.t")


@pytest.mark.slow
@pytest.mark.each_version
def test_superuser_does_not_end_the_membership_of_the_usual_admin_login(db: Database) -> None:
    admin = create_shop(db, db.create_admin)
    db.sql("DROP OWNED BY editors")
    manifest = declare_group(SOON, ["ann", "adm"])
    db.converge(manifest, approve=True, **admin)
    assert not db.converge(manifest, state_owner="adm").changed
    assert db.run_export(state_owner="adm").find_findings("expiries_differ") == []
    pass_expiries(db)
    db.converge({}, **EXPIRED_ONLY, state_owner="adm")
    db.changes_nothing(declare_group(PAST, ["ann", "adm"]), state_owner="adm")
    assert db.members("editors") == {"adm"}


def test_superuser_can_create_the_admin_login_of_an_expiring_group(db: Database) -> None:
    manifest = declare_group(SOON, {"name": "adm", "admin": True})
    manifest["roles"].append({"name": "adm", "login": True, "createrole": True})
    db.converge(manifest, approve=True)
    assert db.members("editors") == {"adm"}


def test_member_cannot_get_the_means_to_delay_the_expiry(db: Database, admin: dict[str, Any]) -> None:
    result = db.fails(declare_group(SOON, {"name": "ann", "admin": True}), "manifest_invalid", **admin)
    assert [problem["role"] for problem in result.problems] == ["ann"]

    # This is what the hint says.
    db.converge(declare_group(SOON, {"name": "ann"}), approve=True, **admin)
    with pytest.raises(psycopg.errors.InsufficientPrivilege):
        db.connect("ann").execute("GRANT editors TO ben")

    # The refused manifest does not delay the recorded expiry either.
    pass_expiries(db)
    assert db.reconcile(declare_group(SOON, {"name": "ann", "admin": True}), **admin).failed
    assert not has(db, "membership")


@pytest.mark.parametrize("until", [SOON, PAST])
@pytest.mark.parametrize("scope", ["login_db", "databases"])
def test_summary_names_the_admin_login_that_stays(db: Database, until: str, scope: str) -> None:
    admin = create_shop(db, db.create_admin)
    if scope == "databases":
        admin["databases"] = {db.name: {}, "postgres": {}}
    result = db.reconcile(declare_group(until, ["ann", "adm"]), approve=True, **admin)
    (note,) = result.find_findings("admin_login_stays")
    assert (note["roles"], note["objects"]) == (["adm"], ["role editors"])
    assert any(note["message"] in line for line in result.summary), result.summary
    db.connect("adm").execute("SET ROLE editors")
    result = db.reconcile(declare_group(None, ["ann", "adm"]), approve=True, **admin)
    assert result.changed and not result.find_findings("admin_login_stays"), result


def declare_interns(until: str, staff: list[str], interns: list[str]) -> dict[str, Any]:
    lists = {"staff": staff, "interns": interns}
    memberships = [{"role": group, "members": users, "manage_logins": True} for group, users in lists.items()]
    return {"roles": [{"name": "staff"}, {"name": "interns", "until": until}], "memberships": memberships}


def test_directory_users_count_as_removed_from_an_expired_group(db: Database, admin_login: AdminLogin) -> None:
    users = (["ines", "omar", "uma"], ["ines", "kim"])
    admin = create_shop(db, admin_login)
    db.converge(declare_interns(SOON, *users), **admin)
    pass_expiries(db)
    db.converge({}, **EXPIRED_ONLY, **admin)
    assert db.members("interns") - {"adm"} == set()
    db.converge(declare_interns(PAST, *users), **admin)
    assert (db.attribute("ines", "rolcanlogin"), db.attribute("kim", "rolcanlogin")) == (True, False)


@pytest.mark.parametrize("scope", ["login_db", "databases"])
@pytest.mark.parametrize("has_other_group", [False, True])
def test_new_user_of_an_expired_directory_group_does_not_block_a_removal(
    db: Database, admin: dict[str, Any], scope: str, has_other_group: bool
) -> None:
    if scope == "databases":
        admin = {**admin, "databases": {db.name: {}, "postgres": {}}}
    assert db.reconcile(declare_interns(SOON, ["ines", "omar", "uma", "leaver"], ["kim"]), **admin).changed
    pass_expiries(db)
    manifest = declare_interns(PAST, ["ines", "omar", "uma", "joiner"], ["kim", "newbie", "joiner"])
    if has_other_group:
        manifest["memberships"].append({"role": "editors", "members": ["ines", "newbie"]})
    result = db.reconcile(manifest, approve=True, **admin)
    assert not result.failed, result
    logins = {name: db.attribute(name, "rolcanlogin") for name in ("leaver", "kim", "joiner")}
    assert logins == {"leaver": False, "kim": False, "joiner": True} and "newbie" not in db.roles()
    omitted = {role for finding in result.find_findings("directory_user_omitted") for role in finding["roles"]}
    assert omitted == ({"newbie"} if has_other_group else set())
    assert db.reconcile(manifest, **admin).changed is False


def test_existing_login_that_an_expired_directory_group_lists_keeps_its_other_groups(
    db: Database, admin: dict[str, Any]
) -> None:
    db.converge(declare_group(None, "ann"), **admin)
    manifest = declare_interns(PAST, ["ines"], ["ann"])
    manifest["roles"].append({"name": "editors"})
    manifest["memberships"].append({"role": "editors", "members": "ann"})
    result = db.converge(manifest, approve=True, **admin)
    assert has(db, "membership") and "ann" not in db.members("interns")
    assert result.find_findings("directory_user_omitted") == []


def test_new_declared_login_that_an_expired_directory_group_lists_joins_its_other_groups(
    db: Database, admin: dict[str, Any]
) -> None:
    manifest = declare_interns(PAST, ["ines"], ["kim"])
    manifest["roles"].append({"name": "kim", "login": True})
    manifest["memberships"].append({"role": "editors", "members": "kim"})
    result = db.converge(manifest, **admin)
    assert "kim" in db.members("editors") - db.members("interns")
    assert result.find_findings("directory_user_omitted") == []


def test_member_of_an_ordinary_expired_group_must_exist(db: Database, admin: dict[str, Any]) -> None:
    manifest = declare_interns(PAST, ["ines"], ["kim"])
    manifest["roles"].append({"name": "project", "until": PAST})
    manifest["memberships"].append({"role": "project", "members": "misspelled"})
    result = db.fails(manifest, "object_missing", **admin)
    assert [problem["role"] for problem in result.problems] == ["misspelled"]


def test_expired_directory_group_creates_no_user_on_a_new_cluster(db: Database, admin: dict[str, Any]) -> None:
    db.converge(declare_interns(PAST, ["ines"], ["kim"]), **admin)
    assert {"ines", "kim"} & set(db.roles()) == {"ines"}


@pytest.mark.parametrize("scope", ["login_db", "databases"])
@pytest.mark.parametrize(
    "other",
    [{"grants": [select_entry("kim", "t")]}, {"memberships": [{"role": "editors", "members": "kim"}]}],
    ids=["grant", "membership"],
)
def test_user_of_an_expired_directory_group_must_exist_for_another_manifest(
    db: Database, admin: dict[str, Any], scope: str, other: dict[str, Any]
) -> None:
    manifest = declare_interns(PAST, ["ines"], ["kim"])
    if scope == "databases":
        result = db.reconcile(manifest, databases={db.name: other, "postgres": {}}, **admin)
    else:
        parts: list[Any] = [manifest, other]
        result = db.reconcile(parts, **admin)
    assert result.error_code == "object_missing" and {each["role"] for each in result.problems} == {"kim"}, result


@pytest.mark.slow
@pytest.mark.each_version
def test_export_states_the_expiry_only_for_the_group(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE ROLE ann LOGIN")
    db.converge(declare_group(SOON))
    result = db.export(tmp_path)
    assert result["manifest"]["memberships"] == [{"role": "editors", "members": ["ann"]}] and result.warnings == []


def test_export_warns_that_a_member_added_by_hand_would_expire(db: Database, admin: dict[str, Any]) -> None:
    db.converge(declare_group(SOON), approve=True, **admin)
    db.sql("GRANT editors TO ben")
    (warning,) = db.run_export(**admin).find_findings("expiries_differ")
    assert '"ben"' in warning["message"]
