# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that a sync without an approved plan changes only what its directory decides."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from tests.support.directories import Firm, list_waiting, select
from tests.support.harness import Database
from tests.support.state_store import SOON, AdminLogin, pass_expiries

KEY = {"fingerprint_key": "an-invented-key-of-sufficient-length-0123456789"}
LATER = "2095-01-01"


@pytest.fixture
def firm(db: Database, admin_login: AdminLogin) -> Firm:
    return Firm(db, admin_login)


@pytest.fixture(params=["login_db", "databases"])
def any_firm(db: Database, admin_login: AdminLogin, request: pytest.FixtureRequest) -> Firm:
    return Firm(db, admin_login, cluster=request.param == "databases")


@pytest.mark.smoke
def test_merged_edit_waits_for_an_apply(any_firm: Firm) -> None:
    firm = any_firm
    assert list_waiting(firm.synchronize()) == []
    firm.own["grants"][1] = select("desk", "wages")
    firm.shared["roles"] += [{"name": "probe", "login": True}, {"name": "ines", "login": True, "connection_limit": 3}]
    firm.shared["memberships"] += [{"role": "pay", "members": "ines"}]
    firm.teams["desk"] = ["ines", "uma"]
    result = firm.synchronize()
    assert firm.can_read("uma", "orders") and not firm.can_log_in("olaf")
    assert firm.can_read("petr", "wages") and not firm.can_read("ines", "wages")
    assert "probe" not in firm.db.roles() and firm.db.attribute("ines", "rolconnlimit") == -1
    assert list_waiting(result) == [f"{len(firm.approve().sql)} other changes wait for an apply"]
    assert firm.can_read("uma", "wages") and list_waiting(firm.synchronize()) == []


def test_manifest_cannot_pass_for_the_directory(firm: Firm) -> None:
    firm.shared["memberships"] = [{"role": "temps", "members": ["kim", "lee"], "manage_logins": True}]
    firm.shared["roles"].append({"name": "temps"})
    firm.approve()
    firm.shared["memberships"] = [
        {"role": "temps", "members": ["kim", "mole"], "manage_logins": True},
        {"role": ["staff", "pay"], "members": "mole"},
    ]
    assert not firm.synchronize().changed
    # Nor does a guard let it disable anybody else.
    firm.db.sql("CREATE ROLE webshop LOGIN")
    firm.teams["desk"] = ["ines", "webshop"]
    assert firm.sync().sql == ['ALTER ROLE "olaf" NOLOGIN']


#: Sections that would stop an apply. The first of each pair has the roles, and the second the objects.
OBSTACLES: dict[str, tuple[dict[str, Any], dict[str, Any]]] = {
    "missing table": ({}, {"grants": [select("desk", "typo")]}),
    "missing role": ({}, {"grants": [select("typo", "orders")]}),
    "stale exception": ({}, {"grants": [{**select("pay", "*", future=False), "object": {"type": "table", "schema": "firm", "name": "*", "except": "cards"}}]}),
    "closing entries": ({}, {"grants": [select("desk", "orders"), select("ines", "orders", state="absent"), select("pay", "orders", exclusive=True)]}),
    "assertion without its table": ({}, {"assertions": [{"role": "desk", "may_not": "read", "object": {"schema": "firm", "name": "typo"}}]}),
    "guard": ({}, {"grants": []}),
    "near miss": ({"roles": [{"name": "desk"}, {"name": "Pay"}]}, {}),
    "retirement": ({"retirements": [{"role": "charts", "drop_owned": True}]}, {}),
}  # fmt: skip


@pytest.mark.parametrize(
    "obstacle",
    [
        name if name in ("stale exception", "closing entries") else pytest.param(name, marks=pytest.mark.slow(ci=False))
        for name in OBSTACLES
    ],
)
def test_obstacle_to_the_rest_does_not_delay_it(any_firm: Firm, obstacle: str) -> None:
    firm = any_firm
    firm.db.sql("CREATE ROLE charts LOGIN; GRANT USAGE ON SCHEMA firm TO charts; GRANT SELECT ON firm.orders TO charts")
    firm.shared.update(OBSTACLES[obstacle][0])
    firm.own.update(OBSTACLES[obstacle][1])
    firm.teams = {"desk": ["ines", "uma"], "pay": ["ines", "petr"]}
    result = firm.sync(max_revokes=0)
    assert not result.failed and list_waiting(result), result
    assert firm.can_read("uma", "orders") and firm.can_read("ines", "wages") and not firm.can_log_in("olaf")
    assert firm.can_read("charts", "orders") and not firm.can_read("petr", "orders")


def test_database_that_is_yet_to_be_created_waits(db: Database, admin_login: AdminLogin) -> None:
    firm = Firm(db, admin_login, cluster=True)
    firm.other_databases = {"annex": {"database_owner": "desk"}, "elsewhere": {}}
    firm.teams["pay"].append("uma")
    result = firm.sync()
    assert not result.failed and "could not count" in list_waiting(result)[-1], result
    assert firm.can_read("uma", "wages") and not db.query("SELECT FROM pg_database WHERE datname = 'annex'")


@pytest.mark.parametrize(
    "sections",
    [
        {"assertions": [{"role": "ines", "may_not": "read", "object": {"schema": "firm", "name": "wages"}}]},
        {"grants": [select("desk", "orders"), select("pay", "wages"), select("ines", "wages", state="absent")]},
    ],
    ids=["assertion", "closing entry"],
)
def test_restriction_still_stops_a_membership_that_violates_it(any_firm: Firm, sections: dict[str, Any]) -> None:
    firm = any_firm
    firm.own.update(sections)
    firm.teams["pay"].append("ines")
    assert firm.sync().error_code in ("assertion_failed", "unsafe_plan")
    assert not firm.can_read("ines", "wages")


def test_guard_of_the_directory_is_approved_without_the_rest(firm: Firm) -> None:
    firm.own["grants"].append(select("desk", "wages"))
    firm.teams = {"desk": ["uma"], "pay": []}
    assert firm.sync().error_code == "plan_too_large" and firm.can_log_in("olaf")
    firm.synchronize(pg_access_approve=[firm.sync(check=True).plan_digest])
    assert not firm.can_log_in("olaf") and not firm.can_read("uma", "wages")


@pytest.mark.slow
@pytest.mark.parametrize(("group", "hint"), [("audit", "Apply the manifest first"), ("dsek", "Correct ldap_groups")])
def test_missing_group_delays_everything_but_removals(firm: Firm, group: str, hint: str) -> None:
    firm.shared["roles"].append({"name": "audit"})
    firm.teams = {group: ["ines", "uma"], "pay": ["petr"]}
    assert hint in firm.sync(check=True).text
    result = firm.sync()
    assert result.failed and hint in result.text, result
    assert not firm.can_log_in("olaf") and firm.list_groups("ines") == {"desk", "staff"}
    assert firm.db.roles().isdisjoint({"uma", group})


@pytest.mark.parametrize("desk", [["ines", "olaf"], ["ines"]], ids=["alone", "with a removal"])
def test_failure_for_a_missing_group_reports_an_expiry(firm: Firm, desk: list[str]) -> None:
    firm.shared["roles"].append({"name": "temp", "login": True, "member_of": {"name": "pay", "until": SOON}})
    firm.approve()
    pass_expiries(firm.db)
    firm.teams.update(desk=desk, typo=["ines"])
    result = firm.sync()
    assert firm.list_groups("temp") == set()
    assert (result.error_code, result.cause) == ("partially_applied", "object_missing"), result
    assert result.committed_databases == [firm.db.name]
    assert result.find_statements('REVOKE "pay" FROM "temp"'), result
    assert ('ALTER ROLE "olaf" NOLOGIN' in result.sql) == ("olaf" not in desk)
    assert result.msg.endswith("directory user removals were applied.")


def test_first_sync_creates_only_the_group_of_all_users(firm: Firm) -> None:
    firm.db.sql("DROP ROLE ines, olaf, petr, staff")
    firm.synchronize()
    assert firm.list_groups("petr") == {"pay", "staff"}


def test_only_directory_users_leave_a_mapped_group(firm: Firm) -> None:
    firm.shared["roles"] += [{"name": "till", "login": True, "member_of": "pay"}, {"name": "audit"}]
    firm.shared["memberships"] = [{"role": "pay", "members": {"name": "olaf", "admin": True}}]
    firm.approve()
    firm.shared["roles"][2] = {"name": "till", "login": True}
    with firm.db.connect(firm.options.get("login_user", "postgres")) as session:
        session.execute("GRANT pay, audit TO ines")
    assert [sql.partition(" GRANTED")[0] for sql in firm.synchronize().sql] == ['REVOKE "pay" FROM "ines"']


def test_joiner_gets_only_the_limits_of_its_entry(firm: Firm) -> None:
    firm.shared["roles"] += [
        {"name": "uma", "login": True, "createdb": True, "connection_limit": 2},
        {"name": "kim", "login": True, "until": SOON},
        {"name": "lee", "login": False},
    ]
    firm.teams["desk"] += ["uma", "kim", "lee"]
    assert not firm.sync().failed
    query = "SELECT rolname, rolcreatedb, rolconnlimit FROM pg_roles WHERE rolname IN ('uma', 'kim', 'lee')"
    assert firm.db.query(query) == [("uma", False, 2)]


def test_user_who_is_disabled_in_an_incident_stays_so_and_delays_nobody(firm: Firm) -> None:
    firm.db.sql("ALTER ROLE olaf NOLOGIN CONNECTION LIMIT 0")
    firm.teams["pay"].append("uma")
    assert [each["roles"] for each in firm.synchronize().find_findings("directory_user_locked")] == [["olaf"]]
    assert firm.can_log_in("uma") and not firm.approve().changed and not firm.can_log_in("olaf")
    firm.db.sql("ALTER ROLE olaf LOGIN CONNECTION LIMIT -1")
    assert firm.synchronize().findings == []


@pytest.mark.slow
def test_ignored_user_keeps_its_login_and_delays_nobody(any_firm: Firm) -> None:
    firm = any_firm
    firm.shared["roles"].append({"name": "olaf", "login": True})
    firm.ignored = ["olaf"]
    firm.teams["pay"].append("uma")
    assert list_waiting(firm.synchronize()) == []
    assert firm.can_log_in("olaf") and firm.list_groups("olaf") == set() and firm.can_log_in("uma")


def test_user_of_the_manifests_own_list_can_join_and_leave_the_directory(firm: Firm) -> None:
    firm.shared["roles"].append({"name": "temps"})
    firm.shared["memberships"] = [{"role": "temps", "members": "kim", "manage_logins": True}]
    firm.approve()
    for members, groups in ((["petr", "kim"], {"pay", "staff", "temps"}), (["petr"], {"temps"})):
        firm.teams["pay"] = members
        assert list_waiting(firm.synchronize()) == []
        assert firm.can_log_in("kim") and firm.list_groups("kim") == groups


def test_record_that_version_3_made_for_a_declared_member_is_closed(firm: Firm) -> None:
    firm.shared["memberships"] = [{"role": "staff", "members": "till"}]
    firm.approve()
    firm.shared["roles"].append({"name": "till", "login": True})
    assert list_waiting(firm.synchronize()) == []
    firm.shared["memberships"] = []
    assert not firm.synchronize().changed and firm.can_log_in("till")


def test_password_of_a_disabled_user_is_not_removed(firm: Firm) -> None:
    firm.shared["roles"].append({"name": "olaf", "login": True})
    options = {"passwords": {"olaf": "Alder-kiosk-3318"}, **KEY}
    firm.approve(**options)
    firm.db.sql("ALTER ROLE olaf NOLOGIN")
    assert not firm.synchronize(**options).changed


def test_entry_that_repeats_a_membership_decides_only_its_options(firm: Firm) -> None:
    firm.shared["memberships"] = [
        {"role": ["staff", "pay"], "members": {"name": "uma", "admin": True}},
        {"role": "desk", "members": {"name": "uma", "until": SOON}},
    ]
    firm.teams = {"desk": ["ines", "olaf", "uma"], "pay": ["petr", "uma"]}
    assert not firm.sync().failed and not firm.sync().changed
    assert firm.can_log_in("uma") and firm.list_groups("uma") == {"pay", "staff"}
    assert not firm.db.query("SELECT FROM pg_auth_members WHERE member = 'uma'::regrole AND admin_option")


def test_sync_that_stops_at_a_guard_keeps_a_leavers_password(firm: Firm) -> None:
    firm.shared["roles"].append({"name": "olaf", "login": True})
    options = {"passwords": {"olaf": "Alder-kiosk-3318"}, **KEY}
    firm.approve(**options)
    firm.db.sql("CREATE ROLE webshop LOGIN")
    firm.teams["desk"] = ["ines", "webshop"]
    assert "PASSWORD" not in str(firm.sync(check=True, **options).sql)
    assert firm.sync(**options).sql == ['ALTER ROLE "olaf" NOLOGIN']


def test_leaver_does_not_wait_for_its_retirement(firm: Firm) -> None:
    firm.shared["retirements"] = [{"role": "olaf"}, {"role": "petr"}]
    firm.teams["desk"].remove("olaf")
    assert not firm.sync().failed
    assert not firm.can_log_in("olaf") and firm.can_log_in("petr") and firm.can_read("petr", "wages")


def test_group_that_is_no_longer_mapped_loses_the_users(firm: Firm) -> None:
    firm.teams = {"desk": ["ines", "olaf", "petr"]}
    firm.synchronize()
    assert firm.list_groups("petr") == {"desk", "staff"}


def test_entry_decides_the_login_of_a_listed_user(firm: Firm) -> None:
    firm.shared["roles"].append({"name": "olaf", "login": False, "member_of": []})
    assert not firm.synchronize().changed
    assert not firm.apply().failed
    assert not firm.synchronize().changed
    assert not firm.can_log_in("olaf") and firm.list_groups("olaf") == set()


def test_memberships_follow_the_approved_expiry_of_their_group(firm: Firm) -> None:
    def list_expiries() -> set[tuple[str, int]]:
        query = "SELECT role, extract(year FROM until)::int FROM role_reconcile.entry_expiry WHERE object = 'desk'"
        return set(firm.db.state.execute(query))

    firm.shared["roles"][0]["until"] = SOON
    firm.approve()
    firm.shared["roles"][0]["until"] = LATER
    firm.teams["desk"].append("uma")
    firm.synchronize()
    assert list_expiries() == {(name, int(SOON[:4])) for name in firm.teams["desk"]}
    assert not firm.apply().failed
    firm.synchronize()
    assert list_expiries() == {(name, int(LATER[:4])) for name in firm.teams["desk"]}

    pass_expiries(firm.db)
    del firm.shared["roles"][0]["until"]
    assert not firm.sync().failed
    assert firm.list_groups("uma") == {"staff"}


def test_temporary_access_follows_the_approved_policy(firm: Firm) -> None:
    firm.shared["roles"][1]["temporary_access"] = {"eligible": "desk", "max_duration": "1h"}
    firm.approve()
    request = {"module": "pg_temporary_access", "group": "pay", "member": "ines", "duration": "1h", "reason": "INC-1"}
    assert firm.db.reconcile({**request, "manifest": firm.shared}, **firm.options).changed
    del firm.shared["roles"][1]["temporary_access"]
    assert not firm.synchronize().changed
    firm.shared["roles"].append({"name": "audit"})
    assert firm.db.reconcile({"roles": [{"name": "audit"}]}, **firm.options).changed
    firm.teams.update(desk=["olaf"], audit=["ines"])
    firm.synchronize()
    assert firm.list_groups("ines") == {"audit", "staff"}


def test_only_approved_passwords_are_rotated(firm: Firm) -> None:
    firm.shared["roles"] += [{"name": "till", "login": True, "managed_password": True}, {"name": "etl", "login": True}]
    firm.approve(passwords={"till": "Alder-kiosk-3318"}, **KEY)
    firm.shared["roles"][3]["managed_password"] = True
    result = firm.synchronize(passwords={"till": "Birch-quay-7741", "etl": "Cedar-pier-9902"}, **KEY)
    assert result.sql == ["ALTER ROLE \"till\" PASSWORD '********'"]
    assert list_waiting(result) == ["1 other change waits for an apply"]


def test_output_has_the_scripts_but_no_report(firm: Firm, tmp_path: Path) -> None:
    firm.teams["pay"].append("uma")
    assert not firm.sync(output_dir=str(tmp_path)).failed
    assert {path.suffix for path in tmp_path.rglob("*") if path.is_file() and not path.name.startswith(".")} == {".sql"}


def test_unapproved_edit_does_not_lift_the_expiry_of_a_user(firm: Firm) -> None:
    firm.shared["roles"].append({"name": "olaf", "login": True, "until": SOON})
    firm.approve()
    pass_expiries(firm.db)
    del firm.shared["roles"][2]["until"]
    assert not firm.sync().failed
    assert not firm.can_log_in("olaf") and firm.list_groups("olaf") == set()


@pytest.mark.versions(min=16)
def test_membership_that_an_entry_restricts_waits_for_an_apply(firm: Firm) -> None:
    firm.shared["memberships"] = [{"role": "pay", "members": {"name": "ines", "inherit": False}}]
    firm.teams["pay"].append("ines")
    result = firm.sync()
    assert not result.failed and list_waiting(result), result
    assert not firm.can_read("ines", "wages")


def test_sessions_of_a_leaver_can_be_terminated(firm: Firm) -> None:
    firm.terminates_sessions = True
    sessions = [firm.db.connect(name) for name in ("ines", "olaf")]
    firm.teams["desk"].remove("olaf")
    assert not firm.sync().failed
    query = "SELECT usename::text FROM pg_stat_activity WHERE pid = ANY(%s)"
    assert firm.db.query(query, [session.info.backend_pid for session in sessions]) == [("ines",)]
