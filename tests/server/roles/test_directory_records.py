# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check what a manifest may do to the users and memberships of a directory that its task does not read."""

from __future__ import annotations

import re
from typing import Any

import pytest
import yaml

from tests.support.directories import Firm, list_waiting
from tests.support.harness import Database
from tests.support.paths import CHECKOUT
from tests.support.state_store import PAST, SOON, AdminLogin, pass_expiries

OLAF = {"name": "olaf", "login": True, "connection_limit": 5}


@pytest.fixture
def firm(db: Database, admin_login: AdminLogin) -> Firm:
    return Firm(db, admin_login)


@pytest.mark.each_version
@pytest.mark.parametrize("is_approved", [False, True], ids=["scheduled", "approved"])
def test_leaver_with_an_exported_entry_stays_disabled(firm: Firm, is_approved: bool) -> None:
    firm.shared["roles"] += [dict(OLAF), {"name": "audit"}]
    firm.shared["memberships"] = [{"role": ["desk", "staff", "audit"], "members": "olaf"}]
    firm.approve()
    firm.teams["desk"].remove("olaf")
    result = firm.approve() if is_approved else firm.synchronize()
    assert result.find_findings("removed_user_declared") and not result.find_findings("login_lost")
    assert not firm.can_log_in("olaf") and firm.list_groups("olaf") == {"audit"}
    assert not firm.sync(check=True, plan={}).changed

    stopped = firm.apply()
    assert stopped.error_code == "unsafe_plan" and "was removed from the directory" in stopped.text
    firm.shared["roles"][2]["login"] = False
    assert firm.check_drift() == ""
    assert list_waiting(firm.synchronize()) == []


def test_leaver_is_restored_only_with_an_approval(firm: Firm) -> None:
    firm.shared["roles"].append(dict(OLAF))
    firm.approve()
    for restore in ("by the directory", "by the entry"):
        firm.teams["desk"].remove("olaf")
        firm.synchronize()
        if restore == "by the entry":
            assert not firm.apply(approve=True).failed
        else:
            firm.teams["desk"].append("olaf")
            assert firm.sync().error_code == "unsafe_plan" and not firm.can_log_in("olaf")
            firm.synchronize(pg_access_approve=[firm.sync(check=True).plan_digest])
        assert firm.can_log_in("olaf") and not firm.sync().changed
    # It is an ordinary login now, which a team can switch off and on.
    for login in (False, True):
        firm.shared["roles"][2]["login"] = login
        assert not firm.apply().failed and firm.can_log_in("olaf") is login


def test_leaver_who_is_disabled_despite_a_guard_stays_so(firm: Firm) -> None:
    firm.shared["roles"].append(dict(OLAF))
    firm.approve()
    firm.db.sql("CREATE ROLE webshop LOGIN")
    firm.shared["roles"][2]["connection_limit"] = 50
    firm.teams["desk"] = ["ines", "webshop"]
    assert firm.sync(plan=firm.sync(check=True, plan={}).plan_digest).sql == ['ALTER ROLE "olaf" NOLOGIN']
    assert "was removed from the directory" in firm.apply().text


def test_external_entry_does_not_keep_a_leaver(firm: Firm) -> None:
    firm.shared["roles"].append({"name": "olaf", "external": True})
    firm.teams["desk"].remove("olaf")
    firm.synchronize()
    assert not firm.can_log_in("olaf") and firm.check_drift() == ""
    firm.teams["desk"].append("olaf")
    firm.approve()
    assert firm.can_log_in("olaf")


def test_declared_member_of_the_users_group_is_no_leaver(firm: Firm) -> None:
    firm.shared["roles"].append({"name": "till", "login": True, "member_of": ["staff", "desk"]})
    firm.approve()
    firm.shared["roles"][2]["member_of"] = []
    assert not firm.synchronize().changed
    firm.approve()
    assert firm.can_log_in("till") and firm.list_groups("till") == set()


def test_summary_counts_the_memberships_that_are_left_to_a_directory(db: Database, admin_login: AdminLogin) -> None:
    firm = Firm(db, admin_login, cluster=True)
    firm.shared["complete"] = True
    firm.own = {**firm.own, "ignore_schemas": "public"}
    firm.options["exclude_databases"] = ["postgres"]
    result = firm.apply(check=True)
    assert any("skipped: 6 memberships left to a directory, in desk, pay, staff" in line for line in result.summary)
    skipped = [
        (each["role"], each["object"]["name"]) for each in result.skipped_changes if each["reason"] == "directory"
    ]
    assert len(skipped) == 6 and ("olaf", "desk") in skipped
    assert not any("olaf" in finding["roles"] for finding in result.findings) and "olaf" not in str(result.sql)


def test_large_directory_has_one_skipped_change_for_each_group(firm: Firm) -> None:
    firm.teams["pay"] += [f"p{number}" for number in range(300)]
    assert not firm.sync().failed
    result = firm.apply()
    assert [each["sql"].partition("/*")[2] for each in result.skipped_changes] == [" and 1 more */", " and 300 more */"]
    assert not result.get("truncated") and any("303 memberships left" in line for line in result.summary)


@pytest.mark.each_version
@pytest.mark.parametrize(
    ("key", "sections"),
    [
        ("exclusive", {"memberships": [{"role": "desk", "members": "ines", "exclusive": True}]}),
        ("member_of", {"roles": [{"name": "desk"}, {"name": "pay"}, {"name": "olaf", "login": True, "member_of": []}]}),
    ],
)
def test_contradiction_is_drift_and_is_revoked_after_an_approval(
    firm: Firm, key: str, sections: dict[str, Any]
) -> None:
    firm.shared.update(sections)
    assert "drift found" in firm.check_drift()
    stopped = firm.apply()
    assert stopped.error_code == "unsafe_plan" and '"olaf" in "desk"' in stopped.text
    assert f"If its sync still runs, remove {key}" in stopped.text
    assert not firm.apply(approve=True).failed
    assert firm.can_read("ines", "orders") and not firm.can_read("olaf", "orders") and firm.check_drift() == ""

    # Without its record, the same membership is undeclared like any other.
    firm.shared = {"roles": [{"name": "desk"}, {"name": "pay"}, {"name": "olaf", "login": True}]}
    with firm.db.connect(firm.options.get("login_user", "postgres")) as session:
        session.execute("GRANT desk TO olaf")
    assert not firm.apply().failed
    assert firm.can_read("ines", "orders") and not firm.can_read("olaf", "orders")


def test_two_directories_can_share_a_group(firm: Firm) -> None:
    other = [
        {"role": "guests", "members": "kim", "manage_logins": True},
        {"role": "desk", "members": "kim", "exclusive": True},
    ]
    firm.db.converge({"roles": [{"name": "guests"}], "memberships": other}, **firm.options)
    assert not firm.approve().changed and not firm.synchronize().changed
    assert firm.db.members("desk") >= {"ines", "kim"}


@pytest.mark.parametrize("role", ["desk", "olaf"])
def test_expiry_leaves_no_change_for_the_next_check(firm: Firm, role: str) -> None:
    firm.shared["roles"].append(dict(OLAF))
    (entry,) = (each for each in firm.shared["roles"] if each["name"] == role)
    entry["until"] = SOON
    firm.approve()
    pass_expiries(firm.db)
    entry["until"] = PAST
    assert firm.db.reconcile({}, reconciliation_mode="expired_only", **firm.options).changed
    assert not firm.sync(check=True, plan={}).changed and not firm.synchronize().changed

    # The directory does not excuse a membership that has expired.
    with firm.db.connect(firm.options.get("login_user", "postgres")) as session:
        session.execute("GRANT desk TO olaf")
    assert not firm.apply(approve=True).failed and "desk" not in firm.list_groups("olaf")


def test_plan_that_leaves_the_directory_shows_what_a_leaver_regains(firm: Firm) -> None:
    firm.shared["roles"].append({**OLAF, "login": False})
    firm.shared["memberships"] = [{"role": "desk", "members": "olaf"}]
    firm.teams["desk"].remove("olaf")
    firm.synchronize()
    firm.shared["memberships"].append({"role": ["staff", "desk", "pay"], "manage_logins": False})
    result = firm.apply(approve=True)
    assert any("deleted the records of directory users in staff: ines, olaf, petr" in line for line in result.summary)
    assert firm.list_groups("olaf") == {"desk"} and firm.check_drift() == ""


@pytest.mark.smoke
def test_manifest_alone_decides_after_leaving_the_directory(firm: Firm) -> None:
    guide = (CHECKOUT / "docs" / "how-to/ldap.md").read_text(encoding="utf-8")
    shown = re.search(r"^```yaml\n(# leave.yml\n.*?)^```", guide, re.M | re.S)
    assert shown
    names = {"oncall": "desk", "shop_editor": "pay", "alice": "ines", "bob": "olaf"}
    sections = yaml.safe_load(re.sub("|".join(names), lambda found: names[found[0]], shown[1]))
    firm.shared = {"roles": [*firm.shared["roles"], *sections["roles"]], "memberships": sections["memberships"]}
    assert "remove manage_logins: false" in firm.apply().text
    assert not firm.apply(approve=True).failed
    assert firm.db.state.execute("SELECT count(*) FROM role_reconcile.directory_user").fetchone() == (0,)
    assert firm.list_groups("ines") == {"desk", "staff"} and firm.list_groups("petr") == set()

    firm.shared["memberships"] = []
    assert firm.check_drift() == "" and firm.apply().skipped_changes == []
    next(role for role in firm.shared["roles"] if role["name"] == "ines")["member_of"] = "staff"
    assert not firm.apply().failed and firm.list_groups("ines") == {"staff"}


def test_entry_that_only_disables_a_user_leaves_its_memberships_to_the_directory(firm: Firm) -> None:
    firm.shared["roles"].append({"name": "olaf", "login": False})
    assert not firm.apply().failed
    assert not firm.can_log_in("olaf") and firm.list_groups("olaf") == {"desk", "staff"}
