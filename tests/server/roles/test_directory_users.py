# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check how users removed from the directory are handled, and that an incomplete member list revokes nothing."""

from __future__ import annotations

from functools import partial
from typing import Any

import psycopg
import pytest
import yaml

from tests.support import patches
from tests.support.harness import Database, Result
from tests.support.state_store import PAST, SOON, AdminLogin, create_shop, is_alive, pass_expiries


def build_manifest(*names: str, more: str = "", terminate: bool = False) -> str:
    """Return a manifest as generated from the directory, in which all users are editors."""
    listed = ", ".join(names)
    return f"""
roles: [{{name: staff}}, {{name: editor}}]
memberships:
  - {{role: staff, members: [{listed}], manage_logins: true, terminate_sessions: {str(terminate).lower()}}}
  - {{role: editor, members: [{listed}]}}
{more}"""


@pytest.mark.smoke
@pytest.mark.each_version
def test_removed_user_loses_login_and_all_memberships(db: Database) -> None:
    db.sql("CREATE ROLE other")
    db.converge(build_manifest("alice", "bob", more="  - {role: other, members: [bob]}"))
    db.sql("ALTER ROLE bob CREATEDB")
    result = db.converge(build_manifest("alice"))
    assert not db.query("SELECT FROM pg_auth_members WHERE member = 'bob'::regrole")
    # Everything else is kept in case the user returns.
    assert db.query("SELECT rolcanlogin, rolcreatedb FROM pg_roles WHERE rolname = 'bob'") == [(False, True)]
    assert result.summary[1:4] == ["  ~ login bob", "      - membership in editor, other, staff", "      - LOGIN"]
    assert db.reconcile(build_manifest("alice", "bob")).error_code == "unsafe_plan"
    db.converge(build_manifest("alice", "bob"), approve=True)
    assert db.value("SELECT rolcanlogin FROM pg_roles WHERE rolname = 'bob'")


@pytest.mark.smoke
def test_sessions_of_a_removed_user_can_be_terminated(db: Database) -> None:
    db.reconcile(build_manifest("alice", "bob"))
    bob = db.connect("bob")
    assert not db.reconcile(build_manifest("alice")).failed
    bob.execute("SELECT 1")
    db.reconcile(build_manifest("alice", "bob"), approve=True)
    assert not db.reconcile(build_manifest("alice", terminate=True)).failed
    with pytest.raises(psycopg.OperationalError):
        bob.execute("SELECT 1")


def test_removed_user_loses_login_despite_its_entry(db: Database) -> None:
    db.reconcile(build_manifest("alice", "bob"))
    result = db.reconcile(build_manifest("alice").replace("roles: [", "roles: [{name: bob, login: true}, "))
    assert not result.failed, result
    assert any('role "bob" has left the directory' in text for text in result.warnings)
    assert not db.value("SELECT rolcanlogin FROM pg_roles WHERE rolname = 'bob'")
    assert not db.query("SELECT FROM pg_auth_members WHERE member = 'bob'::regrole")


def test_additive_mode_disables_no_login(db: Database) -> None:
    db.reconcile(build_manifest("alice", "bob"))
    for mode in ("additive", "expired_only"):
        assert db.reconcile(build_manifest("alice"), reconciliation_mode=mode).sql == []


@pytest.mark.parametrize(
    ("left", "message"),
    [(0, 'role "staff" would lose all of its 40 members'), (20, 'role "staff" would lose 20 of its 40 members')],
)
def test_incomplete_list_revokes_nothing(db: Database, left: int, message: str) -> None:
    names = [f"p{number}" for number in range(40)]
    assert not db.reconcile(build_manifest(*names)).failed
    refused = db.fails(build_manifest(*names[:left]), "plan_too_large", message, check_too=False)
    assert 'role "editor" would lose' in refused.text
    assert not db.reconcile(build_manifest(*names[:31])).failed
    assert not db.reconcile(build_manifest(*names[:left]), approve=True).failed


@pytest.mark.parametrize("options", [{}, {"databases": {"*": {}}, "login_db": None}], ids=["database", "cluster"])
def test_other_guard_delays_removals_only_if_the_list_looks_incomplete(db: Database, options: dict[str, Any]) -> None:
    db.sql("CREATE ROLE webshop LOGIN")
    assert not db.reconcile(build_manifest("a", "b", "c"), **options).failed
    stopped = db.reconcile(build_manifest("webshop"), **options)
    assert ({item["code"] for item in stopped.problems}, stopped.changed) == ({"plan_too_large", "unsafe_plan"}, False)
    db.fails(build_manifest("a", "b", "webshop"), "not_approved", plan="sha256:" + "0" * 64, **options)
    assert db.reconcile(build_manifest("a", "b", "webshop"), **options).failed
    assert [db.attribute(name, "rolcanlogin") for name in "abc"] == [True, True, False]


def test_existing_role_becomes_a_directory_user_only_with_approval(db: Database) -> None:
    """A directory account can have the same name as an application login or an owner role."""
    db.sql("CREATE ROLE webshop LOGIN; CREATE ROLE owner; CREATE TABLE t (); ALTER TABLE t OWNER TO owner")
    db.reconcile(build_manifest("alice"))
    refused = db.fails(
        build_manifest("alice", "webshop", "owner"),
        "unsafe_plan",
        'roles "owner", "webshop" already exist',
        check_too=False,
    )
    assert "approve the plan" in refused.text
    assert not db.value("SELECT rolcanlogin FROM pg_roles WHERE rolname = 'owner'")
    db.sql("ALTER ROLE webshop CREATEDB")
    assert not db.reconcile(build_manifest("alice", "webshop"), approve=True).failed
    assert db.value("SELECT rolcreatedb FROM pg_roles WHERE rolname = 'webshop'")


def test_application_mistaken_for_a_directory_user_keeps_its_login(db: Database) -> None:
    names = ("alice", "bob", "carol", "webshop")
    db.sql("CREATE ROLE other")
    db.reconcile(build_manifest(*names))
    db.sql("GRANT other TO webshop")
    excepted = build_manifest(*names[:3]).replace("manage_logins: true", "manage_logins: true, except: webshop")
    # Member lists from two directories.
    db.converge(excepted + "  - {role: staff, members: [alice], manage_logins: true}", approve=True)
    assert db.query("SELECT roleid::regrole::text FROM pg_auth_members WHERE member = 'webshop'::regrole") == [
        ("other",)
    ]
    assert db.value("SELECT rolcanlogin FROM pg_roles WHERE rolname = 'webshop'")


def test_earlier_login_expiry_does_not_disable_a_directory_user(db: Database) -> None:
    """The user was a contractor for a few months and has since been added to the directory."""
    contract = "roles: [{name: alice, login: true, until: '2090-01-01', reason: A project}]"
    assert not db.reconcile(contract).failed
    pass_expiries(db)
    assert not db.reconcile(build_manifest("alice"), approve=True).failed
    assert db.value("SELECT rolcanlogin FROM pg_roles WHERE rolname = 'alice'")


def test_removed_user_is_not_treated_as_an_undeclared_role(db: Database) -> None:
    db.sql("CREATE ROLE staff; CREATE ROLE webshop LOGIN; GRANT staff TO webshop; CREATE ROLE other")
    ignoring = 'ignore_roles: "*"'
    db.reconcile(build_manifest("alice", "bob", more=ignoring))
    db.sql("GRANT other TO bob")
    db.converge(build_manifest("alice", more=ignoring))
    assert not db.query("SELECT FROM pg_auth_members WHERE member = 'bob'::regrole")
    logins = {name for (name,) in db.query("SELECT rolname FROM pg_roles WHERE rolcanlogin AND oid > 16383")}
    assert logins == {"alice", "webshop"}


@pytest.mark.versions(min=16)
def test_removed_user_is_disabled_even_if_a_membership_remains(db: Database) -> None:
    """A superuser granted the membership, so the admin login cannot revoke it."""
    admin = db.create_admin()
    names = ("alice", "bob", "carol", "dave", "erin")
    assert not db.reconcile(build_manifest(*names), **admin).failed
    db.sql("GRANT editor TO bob")
    result = db.reconcile(build_manifest("alice", "carol", "dave", "erin"), **admin)
    assert result.error_code == "partially_applied"
    assert "all other changes were applied" in result.text
    assert result.committed_databases == [db.name]
    assert (
        'cannot revoke the membership of "bob" in "editor" without the privileges of its grantor "postgres"'
        in result.text
    )
    assert 'ALTER ROLE "bob" NOLOGIN' in result.sql
    # The remaining membership does not block later runs either.
    assert db.reconcile(build_manifest("alice", "carol", "dave"), **admin).failed
    logins = {name for (name,) in db.query("SELECT rolname FROM pg_roles WHERE rolcanlogin AND oid > 16383")}
    assert logins == {"adm", "alice", "carol", "dave"}


@pytest.mark.parametrize("cluster", [False, True])
def test_conflicting_names_do_not_block_a_removal(db: Database, admin_login: AdminLogin, cluster: bool) -> None:
    admin = admin_login()
    db.sql("CREATE ROLE rdsadmin LOGIN SUPERUSER; CREATE ROLE root SUPERUSER")
    own: dict[str, Any] = {
        "roles": [{"name": "reader"}, {"name": "alice", "login": True}],
        "memberships": [
            {"role": "reader", "members": "editor"},
            {"role": "editor", "members": {"name": "alice", "admin": True}},
        ],
        "retirements": [{"role": "gone"}],
    }

    def synchronize(*names: str) -> Result:
        listed = yaml.safe_load(build_manifest(*names))
        manifest: Any = [own, listed]
        if cluster:
            manifest = [{**own, "retirements": []}, listed]
            databases = {db.name: {"retirements": own["retirements"]}, "postgres": {}}
            return db.reconcile(manifest, databases=databases, login_db=None, **admin)
        return db.reconcile(manifest, **admin)

    assert not synchronize("alice", "bob", "carol", "dave").failed
    conflicting = {"anon", "rdsadmin", "pg_monitor", "gone", "reader", "staff", *(["root"] if admin else [])}
    result = synchronize("alice", "bob", "carol", *conflicting)
    assert not result.failed, result
    assert db.attribute("dave", "rolcanlogin") is False
    assert db.members("staff") - {"adm"} == {"alice", "bob", "carol"}
    assert not db.query("SELECT FROM pg_roles WHERE rolname IN ('anon', 'gone')")
    warned = [(each["code"], each["roles"][0]) for each in result.findings if each["code"].startswith("directory_")]
    expected = [("directory_overridden", "alice"), *(("directory_user_omitted", name) for name in conflicting)]
    assert sorted(warned) == sorted(expected)
    assert not synchronize("alice", "bob", "carol", *conflicting).changed


def test_omitted_user_keeps_its_declared_memberships(db: Database, admin_login: AdminLogin) -> None:
    roles = [{"name": "base"}, {"name": "staff", "member_of": "base"}]
    directory = {"role": "staff", "members": ["ann", "staff"], "manage_logins": True}
    db.converge({"roles": roles, "memberships": [directory]}, **admin_login())
    assert db.members("base") - {"adm"} == {"staff"}


def test_group_in_the_list_keeps_its_members(db: Database) -> None:
    db.sql("CREATE ROLE team; CREATE ROLE alice LOGIN; GRANT team TO alice")
    db.reconcile(build_manifest("alice"), approve=True)
    db.sql("GRANT staff TO team")
    assert not db.reconcile(build_manifest("alice"), approve=True).failed
    assert db.value("SELECT pg_has_role('alice', 'team', 'member')")


def test_other_manifest_entries_for_a_removed_user(db: Database) -> None:
    names = ("alice", "bob", "carol", "dave", "erin", "frank")
    db.reconcile(build_manifest(*names))
    more = "ignore_roles: [bob]\nretirements: [{role: carol, drop_owned: true}]"
    db.converge(build_manifest("alice", "dave", "erin", "frank", more=more))
    logins = {name for (name,) in db.query("SELECT rolname FROM pg_roles WHERE rolcanlogin AND oid > 16383")}
    assert logins == {"alice", "bob", "dave", "erin", "frank"}


def test_removing_a_third_of_all_users_at_once_is_refused(db: Database) -> None:
    names = [f"p{number}" for number in range(12)]
    db.reconcile(build_manifest(*names))
    assert 'role "staff" would lose 4 of its 12 members' in db.reconcile(build_manifest(*names[4:])).text
    assert not db.reconcile(build_manifest(*names[3:])).failed


def test_directory_users_in_several_databases(db: Database) -> None:
    other = f"{db.name}_crm"
    db.sql(f"CREATE DATABASE {other}")
    names = ("alice", "bob", "carol", "webshop")
    assert not db.reconcile(build_manifest(*names), databases={db.name: {}}, login_db=None).failed
    staff = {"role": "staff", "manage_logins": True}
    databases = {
        db.name: {"memberships": [{**staff, "members": ["alice", "carol"], "except": "webshop"}]},
        other: {"memberships": [{**staff, "members": ["alice"]}], "ignore_roles": "*"},
    }
    planned = db.reconcile(databases=databases, login_db=None, check=True)
    result = db.reconcile(databases=databases, login_db=None)
    assert not result.failed, result
    assert result.sql == planned.sql
    assert result.databases[db.name]["next_expiry"] is None
    logins = {name for (name,) in db.query("SELECT rolname FROM pg_roles WHERE rolcanlogin AND oid > 16383")}
    assert logins == {"alice", "carol", "webshop"}
    assert db.reconcile(databases=databases, login_db=None).sql == []


def test_members_that_were_never_listed_are_not_disabled(db: Database) -> None:
    """The group may predate the member list."""
    db.sql("CREATE ROLE staff; CREATE ROLE editor; CREATE ROLE webshop LOGIN; GRANT staff TO webshop")
    assert db.reconcile(build_manifest("alice"), reconciliation_mode="expired_only").sql == []
    assert not db.reconcile(build_manifest("alice"), reconciliation_mode="additive").failed
    refused = db.fails(
        build_manifest("alice"), "unsafe_plan", 'would lose LOGIN and all memberships: "webshop"', check_too=False
    )
    assert "remove them from the group first" in refused.text
    assert not db.reconcile(build_manifest("alice"), approve=True).failed
    assert not db.value("SELECT rolcanlogin FROM pg_roles WHERE rolname = 'webshop'")


def test_disabled_role_with_attributes_is_not_a_directory_user(db: Database) -> None:
    db.sql("CREATE ROLE old SUPERUSER NOLOGIN")
    assert 'role "old" already exists' in db.reconcile(build_manifest("alice", "old")).text


def test_users_can_move_between_lists(db: Database) -> None:
    lists = (
        "roles: [{{name: a}}, {{name: b}}]\nmemberships:\n"
        "  - {{role: a, members: [{}], manage_logins: true}}\n"
        "  - {{role: b, members: [{}], manage_logins: true}}"
    )
    assert not db.reconcile(lists.format("alice, bob", "carol")).failed
    assert not db.reconcile(lists.format("bob", "alice, carol")).failed
    assert db.value("SELECT rolcanlogin FROM pg_roles WHERE rolname = 'alice'")


def test_removed_user_is_disabled_while_other_changes_await_approval(db: Database) -> None:
    db.reconcile(build_manifest("alice", "bob", "carol", "dave"))
    db.sql("CREATE ROLE webshop LOGIN; CREATE ROLE stranger LOGIN IN ROLE staff")
    # An incomplete list disables no login.
    assert db.reconcile(build_manifest("alice", "webshop")).sql == []
    planned = db.reconcile(build_manifest("alice", "carol", "dave", "webshop"), check=True)
    assert any(text.endswith("still disable the logins of removed directory users: bob") for text in planned.warnings)
    assert db.reconcile(build_manifest("alice", "carol", "dave", "webshop"), plan={}).error_code == "not_approved"
    result = db.reconcile(build_manifest("alice", "carol", "dave", "webshop"))
    assert (result.error_code, result.changed, result.sql) == ("unsafe_plan", True, ['ALTER ROLE "bob" NOLOGIN'])
    assert 'role "webshop" already exists' in result.text
    assert result.msg.endswith("directory user removals were applied.")
    assert not db.reconcile(build_manifest("alice", "carol", "dave"), approve=True).failed
    assert not db.query("SELECT FROM pg_auth_members WHERE member = 'bob'::regrole")


def test_connected_user_can_change_teams(db: Database) -> None:
    db.sql("CREATE ROLE team; CREATE TABLE t (); GRANT SELECT ON t TO team")
    team = "  - {role: team, members: [%s], exclusive: true}"
    db.reconcile(build_manifest("alice", "bob", more=team % "bob"))
    db.connect("bob")
    db.sql("CREATE SCHEMA s; CREATE TABLE s.t (); GRANT USAGE ON SCHEMA s TO editor; GRANT SELECT ON s.t TO editor")
    assert (
        db.reconcile(build_manifest("alice", "bob", more=team % "alice" + "\nschemas: [{name: s}]")).error_code
        == "unsafe_plan"
    )
    assert not db.reconcile(build_manifest("alice", "bob", more=team % "alice")).failed


def test_plan_for_approval_reports_possible_problems(db: Database) -> None:
    db.sql("CREATE ROLE dba LOGIN SUPERUSER")
    db.reconcile(build_manifest("alice", "bob", "carol"))
    plan = db.reconcile(build_manifest("dba"), check=True, plan={})
    findings = "\n".join(line["text"] for line in plan.access_changes if line["action"] == "guard")
    assert 'role "dba" already exists' in findings
    assert 'role "staff" would lose all of its 3 members' in findings


@pytest.mark.versions(min=16)
def test_admin_who_created_the_roles_does_not_count_as_their_member(db: Database) -> None:
    admin = db.create_admin()
    all_users = build_manifest("alice", "bob", "carol")
    db.reconcile(all_users, **admin)
    no_editors = all_users.replace("editor, members: [alice, bob, carol]", "editor, members: []")
    assert 'role "editor" would lose all of its 3 members' in db.reconcile(no_editors, **admin).text
    assert not db.reconcile(build_manifest("alice", "carol"), **admin).failed
    assert not db.reconcile(all_users, approve=True, **admin).failed


def test_expiry_of_a_directory_user_follows_the_server_clock(db: Database) -> None:
    listed = build_manifest("alice", "{name: bob, until: 'END'}", "{name: carol, until: '2020-01-01'}")
    over = listed.replace("END", "2020-01-01")
    query = "SELECT rolname, rolcanlogin FROM pg_roles WHERE rolname IN ('bob', 'carol')"
    db.converge(listed.replace("END", "2999-01-01"))
    assert db.query(query) == [("bob", True)]
    db.converge(over)
    assert db.query(query) == [("bob", False)]
    assert not db.query("SELECT FROM pg_auth_members WHERE member = 'bob'::regrole")
    granted = "grants: [{role: carol, privileges: USAGE, object: {type: schema, name: public}}]"
    assert 'role "carol" does not exist' in db.reconcile(over + granted).text
    # An application can have the name of an expired account.
    db.sql("CREATE ROLE carol LOGIN IN ROLE pg_monitor")
    assert db.reconcile(over + "  - {role: pg_monitor, members: carol, exclusive: true}").sql == []


def test_summary_counts_all_directory_users(db: Database) -> None:
    result = db.reconcile(build_manifest(*(f"person_{number:04}" for number in range(2500))), check=True)
    assert result.truncated
    assert int(result.summary[0].split()[-4]) > 2500
    assert result.summary[1] == f"  + logins {', '.join(f'person_{number:04}' for number in range(2500))} (new)"
    assert "  + roles editor, staff (new)" in result.summary


def test_summary_stays_complete_if_the_statements_are_truncated(db: Database) -> None:
    names = [f"s.table_{number}" for number in range(60)]
    db.sql("CREATE ROLE old; CREATE SCHEMA s", *(f"CREATE TABLE {name} ()" for name in names))
    db.sql(f"GRANT SELECT ON {', '.join(names[1:])} TO old")
    result = db.reconcile("schemas: [{name: s}]", check=True, patch=partial(patches.limit_result_size, 2000))
    assert result.truncated
    assert result.summary[1:3] == ["  ~ role old", "      - SELECT on all 60 tables in s except s.table_0"]


@pytest.mark.parametrize("terminating", ["analysts", "oncall"])
def test_any_group_of_a_leaver_can_terminate_its_sessions(
    db: Database, admin_login: AdminLogin, terminating: str
) -> None:
    admin = create_shop(db, admin_login)

    def list_users(**users: list[str]) -> dict[str, Any]:
        memberships = [
            {"role": group, "members": names, "manage_logins": True, "terminate_sessions": group == terminating}
            for group, names in users.items()
        ]
        return {"roles": [{"name": group} for group in users], "memberships": memberships}

    staying = ["omar", "uma"]
    db.converge(list_users(analysts=["ines", *staying], oncall=["ines", *staying], other=["kim", *staying]), **admin)
    sessions = [db.connect("ines"), db.connect("kim")]
    db.converge(list_users(analysts=staying, oncall=staying, other=staying), **admin)
    assert list(map(is_alive, sessions)) == [False, True]


@pytest.mark.slow
@pytest.mark.each_version
@pytest.mark.parametrize("roles", [[], [{"name": "staff"}]], ids=["undeclared group", "declared group"])
def test_past_expiry_disables_a_declared_member_but_not_an_excepted_one(
    db: Database, admin_login: AdminLogin, roles: list[Any]
) -> None:
    db.sql("CREATE ROLE staff; CREATE ROLE other; CREATE ROLE contractor LOGIN; CREATE ROLE robot LOGIN")
    admin = admin_login("staff", "other", "contractor", "robot")

    def list_members(until: str) -> dict[str, Any]:
        expiring = [{"name": name, "until": until} for name in ("contractor", "robot")]
        directory = {"role": "staff", "members": ["ines", *expiring], "manage_logins": True, "except": "robot"}
        memberships = [directory, {"role": "other", "members": expiring}]
        return {"roles": [*roles, {"name": "contractor", "login": True}], "memberships": memberships}

    db.converge(list_members(SOON), approve=True, **admin)
    db.connect("contractor").execute("SET ROLE staff")
    db.converge(list_members(PAST), approve=True, **admin)
    assert (db.members("staff") - {"adm"}, db.members("other") - {"adm"}) == ({"ines"}, set())
    assert not db.attribute("contractor", "rolcanlogin") and db.attribute("robot", "rolcanlogin")
    db.sql("DROP ROLE robot")
    db.changes_nothing(list_members(PAST), **admin)


@pytest.mark.parametrize("is_recorded", [False, True])
def test_listed_member_under_except_is_not_a_directory_user(
    db: Database, admin_login: AdminLogin, is_recorded: bool
) -> None:
    db.sql("CREATE ROLE staff; CREATE ROLE other; CREATE ROLE interns; GRANT other TO interns")
    admin = admin_login("staff", "other", "interns")

    def list_members(*names: str, **more: str) -> dict[str, Any]:
        return {"memberships": [{"role": "staff", "manage_logins": True, "members": ["ines", *names], **more}]}

    if is_recorded:
        db.converge(list_members("interns"), approve=True, **admin)
        db.sql("ALTER ROLE interns NOLOGIN")
    db.converge(list_members("interns", **{"except": "interns"}), **admin)
    assert "interns" in db.members("staff") and not db.attribute("interns", "rolcanlogin")
    assert db.reconcile(list_members("interns", "typo", **{"except": ["interns", "typo"]}), **admin).failed
    assert "typo" not in db.roles()
    db.converge(list_members(), **admin)
    assert "interns" in db.members("other")


@pytest.mark.slow
@pytest.mark.each_version
@pytest.mark.parametrize("complete", [False, True])
def test_task_without_the_directory_keeps_only_its_memberships(
    db: Database, admin_login: AdminLogin, complete: bool
) -> None:
    admin = admin_login()
    own = {"roles": [{"name": "editor"}, {"name": "auditor"}, {"name": "bob", "login": True, "connection_limit": 5}]}
    alone = {**own, "complete": complete}

    def synchronize(*editors: str) -> None:
        users = {"role": "staff", "members": ["alice", "bob", "carol"], "manage_logins": True}
        directory = {"roles": [{"name": "staff"}], "memberships": [users, {"role": "editor", "members": list(editors)}]}
        db.converge([own, directory], **admin)

    def plan_removals() -> list[str]:
        result = db.reconcile(alone, check=True, **admin, **({"databases": {db.name: {}}} if complete else {}))
        assert not result.failed and "roles_undeclared" not in [each["code"] for each in result.findings]
        return [
            statement.split(" GRANTED")[0]
            for statement in result.sql
            if '"editor"' in statement or '"auditor"' in statement
        ]

    synchronize("alice", "bob", "carol")
    assert plan_removals() == []
    synchronize("bob", "carol")
    assert plan_removals() == []
    with db.connect(admin.get("login_user", "postgres")) as session:
        session.execute("GRANT editor TO alice; GRANT auditor TO carol")
    assert plan_removals() == ['REVOKE "auditor" FROM "carol"', 'REVOKE "editor" FROM "alice"']


@pytest.mark.slow
@pytest.mark.each_version
def test_task_without_the_directory_agrees_with_the_sync(db: Database) -> None:
    own = {"roles": [{"name": "editor"}, {"name": "auditor"}], "memberships": [{"role": "auditor", "members": "bob"}]}

    def synchronize(*names: str) -> None:
        lists = [{"role": "staff", "members": names, "manage_logins": True}, {"role": "editor", "members": names}]
        db.converge([own, {"roles": [{"name": "staff"}], "memberships": lists}], approve=True)

    synchronize("alice", "bob")
    db.sql("GRANT editor TO alice WITH ADMIN OPTION")
    (statement,) = db.converge(own, approve=True).sql
    assert statement.startswith('REVOKE ADMIN OPTION FOR "editor" FROM "alice"')
    synchronize("alice")
    db.changes_nothing(own)
    db.converge({"roles": [{"name": "alice", "login": False, "member_of": []}]}, approve=True)
    assert not db.query("SELECT FROM pg_auth_members WHERE member = 'alice'::regrole")


def test_hint_for_a_directory_user_does_not_advise_an_entry(db: Database) -> None:
    db.converge(build_manifest("alice"))
    db.sql("ALTER ROLE alice CREATEDB")
    result = db.reconcile({"complete": True}, databases={db.name: {}}, check=True)
    assert "remove the attribute instead: alice" in result.find_findings("roles_undeclared")[0]["message"]
