# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A plan names the row security policies that start or stop applying to a role."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.harness import Database, Result
from tests.support.reviews import plan_with_reviewer
from tests.support.state_store import AdminLogin
from tests.support.summaries import list_lines, read_blocks

BLUE = "row security policy blue_rows on stats.metering"
RECENT = "restrictive row security policy recent on stats.metering"


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    db.sql(
        "CREATE ROLE team_red; CREATE ROLE team_blue; CREATE ROLE staff; CREATE ROLE ines LOGIN IN ROLE team_red",
        "CREATE SCHEMA stats; CREATE TABLE stats.metering (tenant text, recent boolean)",
        "INSERT INTO stats.metering VALUES ('red', true), ('red', false), ('blue', true)",
        "ALTER TABLE stats.metering ENABLE ROW LEVEL SECURITY",
        "CREATE POLICY red_rows ON stats.metering TO team_red USING (tenant = 'red')",
        "CREATE POLICY blue_rows ON stats.metering TO team_blue USING (tenant = 'blue')",
        "GRANT USAGE ON SCHEMA stats TO team_red, team_blue; GRANT SELECT ON stats.metering TO team_red, team_blue",
    )
    return admin_login("team_red", "team_blue", "staff", "ines")


def join(group: str, member: str) -> dict[str, Any]:
    return {"memberships": [{"role": group, "members": member}]}


def leave(group: str) -> dict[str, Any]:
    return {"memberships": [{"role": group, "members": [], "exclusive": True}]}


def list_policy_lines(result: Result) -> list[str]:
    return [line for line in list_lines(result) if "row security polic" in line]


def count_rows(db: Database, role: str = "ines") -> int:
    with db.connect(user="ines") as session:
        session.execute(f"SET ROLE {role}")
        return len(session.execute("TABLE stats.metering").fetchall())


def test_membership_names_the_policy_that_it_brings(db: Database, admin: dict[str, Any]) -> None:
    db.sql(
        "CREATE POLICY both_teams ON stats.metering TO team_red, team_blue USING (false)",
        "CREATE POLICY everyone ON stats.metering USING (false)",
        "CREATE TABLE stats.disabled (); CREATE POLICY unused ON stats.disabled TO team_blue USING (true)",
    )
    plan = plan_with_reviewer(db, join("team_blue", "ines"), admin)
    assert read_blocks(plan.summary)["~ login ines"] == [f"+ newly subject to {BLUE}", "+ membership in team_blue"]
    assert list_policy_lines(plan) == [f"+ ines will become subject to {BLUE}"]
    assert count_rows(db) == 2
    assert list_policy_lines(db.converge(join("team_blue", "ines"), **admin)) == [f"+ ines became subject to {BLUE}"]
    assert count_rows(db) == 3
    plan = db.reconcile(leave("team_blue"), check=True, **admin)
    assert list_policy_lines(plan) == [f"- ines will no longer be subject to {BLUE}"]


def test_policy_reaches_the_members_of_a_nested_group(db: Database, admin: dict[str, Any]) -> None:
    db.sql(
        "GRANT staff TO ines; CREATE ROLE bo LOGIN IN ROLE staff, team_blue",
        "CREATE ROLE exempt LOGIN BYPASSRLS IN ROLE staff; CREATE ROLE nora LOGIN NOINHERIT IN ROLE staff",
    )
    assert list_policy_lines(plan_with_reviewer(db, join("team_blue", "staff"), admin)) == [
        f"+ ines, staff will become subject to {BLUE}",
        f"+ nora will become subject to {BLUE} (through SET ROLE)",
    ]


def test_policies_and_tables_share_a_line(db: Database, admin: dict[str, Any]) -> None:
    for table in (f"stats.t{number}" for number in range(6)):
        db.sql(
            f"CREATE TABLE {table} (); ALTER TABLE {table} ENABLE ROW LEVEL SECURITY",
            f"CREATE POLICY a ON {table} TO staff USING (true); CREATE POLICY b ON {table} TO staff USING (true)",
        )
    assert list_policy_lines(db.reconcile(join("staff", "ines"), check=True, **admin)) == [
        "+ ines will become subject to row security policies a, b on all 7 tables in stats except stats.metering"
    ]


def test_creator_of_a_new_member_is_not_named(db: Database, admin: dict[str, Any]) -> None:
    if admin and db.version >= 16:
        db.sql("ALTER ROLE adm SET createrole_self_grant = 'inherit, set'")
    manifest = {"roles": [{"name": "new", "login": True}], **join("team_blue", "new")}
    assert list_policy_lines(db.reconcile(manifest, check=True, **admin)) == [f"+ new will become subject to {BLUE}"]


def test_losing_a_restrictive_policy_is_a_gain(db: Database, admin: dict[str, Any]) -> None:
    db.sql("CREATE POLICY recent ON stats.metering AS RESTRICTIVE TO staff USING (recent)")
    joined = db.converge(join("staff", "ines"), **admin)
    assert list_policy_lines(joined) == [f"- ines became subject to {RECENT}"]
    assert count_rows(db) == 1
    left = db.converge(leave("staff"), approve=True, **admin)
    assert f"      + no longer subject to {RECENT}" in left.summary
    assert count_rows(db) == 2


def test_restrictive_policy_is_not_named_if_the_table_is_lost_too(db: Database, admin: dict[str, Any]) -> None:
    db.sql("CREATE POLICY recent ON stats.metering AS RESTRICTIVE TO team_blue USING (recent)")
    db.sql("REVOKE team_red FROM ines")
    db.converge(join("team_blue", "ines"), **admin)
    plan = db.reconcile(leave("team_blue"), check=True, **admin)
    assert list_policy_lines(plan) == [f"- ines will no longer be subject to {BLUE}"]


def test_set_role_can_avoid_a_restrictive_policy(db: Database, admin: dict[str, Any]) -> None:
    db.sql("CREATE POLICY recent ON stats.metering AS RESTRICTIVE TO team_red USING (recent)")
    db.sql("CREATE POLICY everyone ON stats.metering USING (true)")
    plan = plan_with_reviewer(db, join("team_blue", "ines"), admin)
    assert f"+ ines will be able to avoid {RECENT} (through SET ROLE)" in list_policy_lines(plan)
    db.converge(join("team_blue", "ines"), **admin)
    assert (count_rows(db), count_rows(db, "team_blue")) == (2, 3)


@pytest.mark.parametrize("on_cluster", [False, True])
def test_temporary_access_names_the_policy(db: Database, admin: dict[str, Any], on_cluster: bool) -> None:
    db.sql("REVOKE ALL ON stats.metering FROM team_blue; REVOKE ALL ON SCHEMA stats FROM team_blue")
    policy = {"eligible": "ines", "max_duration": "8h"}
    manifest = {"roles": [{"name": "team_blue", "external": True, "temporary_access": policy}]}
    db.converge(manifest, **admin)
    if admin:
        db.sql("GRANT pg_signal_backend, pg_read_all_stats TO adm")
    options: dict[str, Any] = {"databases": {db.name: {}, "postgres": {}}, "login_db": None} if on_cluster else {}
    result = db.temporary_access(
        manifest, group="team_blue", member="ines", duration="1h", reason="INC-1", **admin, **options
    )
    assert not result.failed, result
    assert result.summary.count(f"      + newly subject to {BLUE}") == 1


def test_policy_is_named_once_with_the_databases_option(db: Database, admin: dict[str, Any]) -> None:
    options = {"databases": {db.name: {}, "postgres": {}}, "login_db": db.name}
    plan = plan_with_reviewer(db, join("team_blue", "ines"), admin, **options)
    applied = db.reconcile(join("team_blue", "ines"), **admin, **options)
    for result in (plan, applied):
        assert result.summary.count(f"      + newly subject to {BLUE}") == 1
        assert result.databases[db.name]["summary"][0].endswith("changes to shared roles affect this database")
