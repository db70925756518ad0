# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The plan summary lists every change, and the console, the result, the plan file and the report agree on it."""

from __future__ import annotations

import html
import json
import re
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.support import patches
from tests.support.harness import Database
from tests.support.output_files import OutputFiles
from tests.support.playbooks import play
from tests.support.summaries import grant, list_lines, write_playbook

Login = Callable[..., dict[str, Any]]


@pytest.mark.smoke
def test_summary_names_privileges_in_the_right_tense(db: Database, admin_login: Login) -> None:
    db.sql("CREATE ROLE o; CREATE ROLE intern LOGIN; CREATE SCHEMA s AUTHORIZATION o")
    db.sql("SET ROLE o; CREATE TABLE s.t (a int); GRANT USAGE ON SCHEMA s TO intern; GRANT SELECT ON s.t TO intern")
    db.sql("RESET ROLE")
    login = admin_login()
    if login:
        db.sql("GRANT o TO adm")
    manifest = {
        "schemas": [{"name": "s"}],
        "roles": [{"name": "app", "login": True}],
        "grants": [grant("app", ["SELECT", "INSERT"], "s", "t")],
    }
    plan = db.reconcile(manifest, check=True, **login)
    where = f"{db.name} on localhost as {login.get('login_user', 'postgres')}"
    assert plan.summary[0] == f"Plan for {where}: 5 statements to run"
    assert list_lines(plan) == [
        "! intern (undeclared) will lose USAGE on schema s",
        "! intern (undeclared) will lose SELECT on s.t",
        "+ login app will be created",
        "+ app will gain USAGE on schema s",
        "+ app will gain SELECT, INSERT on s.t",
        "guard: undeclared roles will lose access: intern",
    ]
    assert plan.summary[-1] == f"  -e pg_access_approve={plan.plan_digest}"

    applied = db.converge(manifest, approve=True, **login)
    assert applied.summary[0] == f"Applied to {where}: 5 statements"
    assert {"! intern (undeclared) lost SELECT on s.t", "+ login app was created"} <= set(list_lines(applied))
    assert list_lines(applied)[-2] == "+ app gained SELECT, INSERT on s.t"
    assert applied.needs_attention == ["approved despite guard: undeclared roles will lose access: intern"]
    assert db.reconcile(manifest, **login).summary == [f"{where}: no changes"]


@pytest.mark.smoke
def test_every_grantee_is_named(db: Database) -> None:
    """A grantee is hidden neither by its other gains nor by another role with the same privilege."""
    db.sql("CREATE SCHEMA hr; CREATE TABLE hr.pay (a int); CREATE TABLE hr.staff (a int); CREATE ROLE contractors")
    db.sql(*(f"CREATE ROLE g{number}; CREATE ROLE u{number} LOGIN" for number in range(8)))
    manifest = {
        "memberships": [{"role": f"g{number}", "members": f"u{number}"} for number in range(8)],
        "grants": [grant("PUBLIC", "SELECT", "hr", "pay"), grant(["u0", "contractors"], "UPDATE", "hr", "staff")],
    }
    lines = list_lines(db.reconcile(manifest, check=True))
    assert "+ PUBLIC will gain SELECT on hr.pay" in lines[:2]
    assert "+ contractors, u0 will gain UPDATE on hr.staff" in lines
    assert {f"+ u{number} will gain membership in g{number}" for number in range(8)} <= set(lines)


def test_statements_without_effect_are_listed(db: Database) -> None:
    db.sql(
        "CREATE ROLE app LOGIN; CREATE ROLE old; CREATE SCHEMA s; CREATE TABLE s.t (a int); GRANT DELETE ON s.t TO old"
    )
    connect = {"role": "app", "privileges": "CONNECT", "object": {"type": "database"}, "with_grant_option": True}
    assert list_lines(db.reconcile({"schemas": [{"name": "s"}], "grants": [connect]}, check=True)) == [
        "- DELETE on s.t will be revoked from old",
        f"+ app will gain the grant option for CONNECT on database {db.name}",
        f"~ app will be granted CONNECT on database {db.name} (already held through PUBLIC)",
    ]


def test_objects_are_abbreviated_only_without_loss(db: Database) -> None:
    db.sql("CREATE ROLE a; CREATE ROLE b; CREATE ROLE c; CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO a, b, c")
    db.sql(*(f"CREATE TABLE s.t{number:02} (x int, y int)" for number in range(60)))
    db.sql("CREATE MATERIALIZED VIEW s.m AS SELECT 1 AS x")
    half = [f"t{number:02}" for number in range(30)]
    all_but_one = grant("b", "INSERT", "s", future=False)
    all_but_one["object"].update({"type": "base_table", "except": "t07"})
    grants = [grant("a", "SELECT", "s", future=False), all_but_one, grant("c", "DELETE", "s", half)]
    result = db.reconcile({"grants": [*grants, grant("c", "UPDATE", "s", "t00", columns=["x"])]}, check=True)
    assert list_lines(result) == [
        "+ a will gain SELECT on all 60 tables in s",
        "+ a will gain SELECT on materialized view s.m",
        "+ b will gain INSERT on all 60 tables in s except s.t07",
        "+ c will gain UPDATE on column x of s.t00",
        f"+ c will gain DELETE on {', '.join(f's.{name}' for name in half)}",
    ]
    types = [(item["type"], len(item["objects"])) for item in result.access_changes[:3]]
    assert types == [("table", 60), ("materialized_view", 1), ("table", 59)]


def test_columns_of_a_table_share_a_line(db: Database) -> None:
    columns = [f"c{number:02}" for number in range(20)]
    db.sql(f"CREATE ROLE web LOGIN; CREATE SCHEMA s; CREATE TABLE s.t (id int, {' int, '.join(columns)} int)")
    db.sql(f"GRANT USAGE ON SCHEMA s TO web; GRANT SELECT ({', '.join(columns)}) ON s.t TO web")
    result = db.reconcile("{schemas: [{name: s}], roles: [{name: web, login: true}]}", check=True)
    assert list_lines(result)[1:] == [f"- web will lose SELECT on columns {', '.join(columns)} of s.t"]


def test_tenants_share_lines_and_an_outlier_gets_its_own(db: Database) -> None:
    tenants = [f"t{number}" for number in range(1, 13)]
    db.sql(*(f"CREATE SCHEMA {name}; CREATE TABLE {name}.orders (); CREATE ROLE {name}_app" for name in tenants))
    manifest = {
        "roles": [{"name": f"{name}_reader"} for name in tenants],
        "memberships": [{"role": f"{name}_reader", "members": f"{name}_app"} for name in tenants],
        "grants": [grant(f"{name}_reader", "SELECT", name, future=False) for name in tenants],
    }
    manifest["grants"].append(grant("t3_app", "DELETE", "t4", "orders"))
    result = db.reconcile(manifest, check=True)
    assert result.summary[1:-1] == [
        "  ~ role {schema}_app (gains more in the blocks of its groups), "
        "for each {schema} in t1, t2, t4, t5, t6, t7, t8, t9, t10, t11, t12",
        "      + membership in {schema}_reader",
        "  + role {schema}_reader (new; members: {schema}_app), for each {schema} in t1 through t12",
        "      + USAGE on schema {schema}",
        "      + SELECT on all tables in {schema}",
        "  ~ role t3_app (gains more in the blocks of its groups)",
        "      + USAGE on schema t4",
        "      + DELETE on t4.orders",
        "      + membership in t3_reader",
    ]
    assert sum("t7_reader" in item["roles"] for item in result.access_changes) == 3


@pytest.mark.smoke
def test_names_cannot_pose_as_part_of_the_plan(db: Database) -> None:
    db.sql('CREATE ROLE "PUBLIC"; CREATE ROLE "a"", b"; CREATE TABLE "t(), public.u()" ()')
    db.sql("""GRANT SELECT ON "t(), public.u()" TO "PUBLIC", "a"", b" """)
    assert db.reconcile("schemas: [{name: public}]", check=True).summary[1:-1] == [
        '  ~ roles "PUBLIC", "a"", b" (undeclared)',
        '      - SELECT on public."t(), public.u()"',
    ]


def test_role_properties_are_listed(db: Database) -> None:
    db.sql("CREATE ROLE bi LOGIN CREATEDB")
    role = {"name": "bi", "login": True, "connection_limit": 0, "comment": "c", "config": {"work_mem": "8MB"}}
    result = db.reconcile({"roles": [{**role, "password_valid_until": "2001-01-01 00:00+00"}]}, check=True)
    assert list_lines(result) == [
        "- bi will lose the ability to open connections (CONNECTION LIMIT 0)",
        "- bi will lose CREATEDB",
        "- bi: VALID UNTIL will change from infinity to 2001-01-01 00:00:00+00",
        "~ bi: CONNECTION LIMIT will change from -1 to 0",
        "~ bi: comment will be set",
        "~ bi: setting work_mem will be set to '8MB'",
    ]
    assert (result.access_changes[0]["lost"], result.access_changes[0]["roles"]) == (True, ["bi"])


def test_every_object_that_a_retirement_drops_is_named(db: Database) -> None:
    names = [f"t{number:02}" for number in range(30)]
    db.sql("CREATE ROLE etl", *(f"CREATE TABLE {name} (); ALTER TABLE {name} OWNER TO etl" for name in names))
    lines = list_lines(db.reconcile("retirements: [{role: etl, drop_owned: true}]", check=True))
    assert "- role etl will be dropped" in lines
    assert f"- objects owned by etl will be dropped: {', '.join(f'table public.{name}' for name in names)}" in lines


def test_gain_without_a_policy_says_that_no_rows_are_visible(db: Database) -> None:
    db.sql("CREATE ROLE bi; CREATE ROLE web; CREATE TABLE t (); ALTER TABLE t ENABLE ROW LEVEL SECURITY")
    db.sql("CREATE POLICY everything ON t TO web USING (true)")
    assert list_lines(db.reconcile({"grants": [grant(["bi", "web"], "SELECT", "public", "t")]}, check=True))[:2] == [
        "+ bi will gain SELECT on public.t (no rows: row security is enabled and no policy applies)",
        "+ web will gain SELECT on public.t",
    ]


def test_indirect_changes_are_marked(db: Database) -> None:
    db.sql("CREATE ROLE web; CREATE SCHEMA p; CREATE FUNCTION p.f() RETURNS bool LANGUAGE plpgsql AS 'BEGIN END'")
    db.sql("CREATE TABLE t (); ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON t USING (p.f())")
    db.sql("REVOKE ALL ON FUNCTION p.f FROM PUBLIC; GRANT ALL ON FUNCTION p.f TO web; GRANT SELECT ON t TO web")
    db.sql("GRANT USAGE ON SCHEMA p TO web")

    def revoke(privilege: str, **target: str) -> list[str]:
        entry = {"role": "web", "privileges": privilege, "object": target, "state": "absent"}
        return list_lines(db.reconcile({"roles": [{"name": "web"}], "grants": [entry]}, check=True))

    assert revoke("USAGE", type="schema", name="p") == [
        "- web will lose USAGE on schema p",
        "- web will lose EXECUTE on p.f() (only for calls by name)",
    ]
    assert revoke("EXECUTE", type="function", schema="p", name="f()") == [
        "- web will lose SELECT on public.t (indirectly: a privilege that it depends on changes)",
        "- web will lose EXECUTE on p.f()",
    ]


@pytest.mark.parametrize("inherit", ["NOINHERIT", "INHERIT"])
def test_role_reached_by_set_role_is_a_user(db: Database, inherit: str) -> None:
    """The gateway can read both tables as staff, so only the access of guest changes."""
    db.sql(f"CREATE ROLE guest; CREATE ROLE staff; CREATE ROLE gateway LOGIN {inherit} IN ROLE guest, staff")
    db.sql("CREATE SCHEMA api; CREATE TABLE api.wages (); CREATE TABLE api.news ()")
    db.sql("GRANT USAGE ON SCHEMA api TO guest, staff; GRANT SELECT ON api.wages, api.news TO staff")
    db.sql("GRANT SELECT ON api.news TO guest")
    gain = db.reconcile({"grants": [grant("guest", "SELECT", "api", "wages")]}, check=True)
    assert list_lines(gain) == ["+ guest will gain SELECT on api.wages"]

    manifest = {"schemas": [{"name": "api"}], "grants": [grant("staff", "SELECT", "api", future=False)]}
    db.fails(
        manifest,
        "unsafe_plan",
        "guest (undeclared) will lose SELECT on api.news",
        "gateway can SET ROLE to guest",
        check_too=False,
    )
    declared = {**manifest, "roles": [{"name": "guest", "external": True}]}
    db.connect(user="gateway")
    db.fails(declared, "unsafe_plan", "guest will lose SELECT on api.news", check_too=False)


def test_truncated_summary_says_so_and_keeps_the_most_important_lines(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO PUBLIC; CREATE ROLE zed; CREATE ROLE zoe CREATEDB")
    db.sql("CREATE TABLE s.pay ()")
    db.sql(*(f"CREATE TABLE s.t{number} (); CREATE ROLE a{number}" for number in range(40)))
    manifest = {
        "roles": [{"name": "zed", "bypassrls": True}, {"name": "zoe"}],
        "grants": [*(grant(f"a{n}", "SELECT", "s", f"t{n}") for n in range(40)), grant("PUBLIC", "DELETE", "s", "pay")],
    }
    patch = partial(patches.limit_summary_length, 300)
    result = db.reconcile(manifest, check=True, patch=patch, output_dir=str(tmp_path))
    assert re.fullmatch(r"INCOMPLETE: showing \d+ of 130 lines\. Set output_dir for the full plan\.", result.summary[1])
    assert result.summary[3:8] == [
        "  ! zed will be able to bypass row security: BYPASSRLS",
        "  ! every role (PUBLIC) will gain DELETE on s.pay",
        "",
        "  ~ role zoe",
        "      - CREATEDB",
    ]
    assert result.truncated and any("INCOMPLETE" in warning for warning in result.warnings)
    report = OutputFiles(tmp_path, db.name).get(".html").read_text()
    assert "INCOMPLETE" not in report
    for number in range(40):
        block = report.partition(f" role a{number}</li>")[2].partition('class="depth-0"')[0]
        assert f">+</span> SELECT on s.t{number}<" in block


@pytest.mark.parametrize("secret", ["+ SELECT on public.pay", "statements to run", "Plan digest: sha256"])
def test_secret_in_a_manifest_masks_no_line(db: Database, tmp_path: Path, secret: str) -> None:
    db.sql("CREATE ROLE mallory LOGIN; CREATE TABLE pay (a int)")
    (tmp_path / "a.yml").write_text(yaml.safe_dump({"grants": [grant("mallory", "SELECT", "public", "pay")]}))
    resources = [
        {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "s"}, "stringData": {"a": secret, "b": secret[2:]}},
        {
            "apiVersion": "postgresql.aboutbits.it/v1",
            "kind": "Role",
            "metadata": {"name": "harmless"},
            "spec": {"clusterRef": {"name": "main"}, "name": "harmless"},
        },
    ]
    (tmp_path / "b.yml").write_text(yaml.safe_dump_all(resources))
    output = tmp_path / "output"
    result = db.reconcile([str(tmp_path / "a.yml"), str(tmp_path / "b.yml")], check=True, output_dir=str(output))
    assert "      + SELECT on public.pay" in result.summary
    assert "********" not in json.dumps(result) + OutputFiles(output, db.name).get(".html").read_text()


@pytest.mark.smoke
def test_all_outputs_include_the_summary_and_the_guard_findings(db: Database, tmp_path: Path) -> None:
    """A new schema owner breaks the foreign keys of the former one, which still owns the tables."""
    db.sql("CREATE ROLE old; CREATE SCHEMA s AUTHORIZATION old; SET ROLE old; CREATE TABLE s.p (id int PRIMARY KEY)")
    db.sql("CREATE TABLE s.c (p int REFERENCES s.p); RESET ROLE")
    manifest = {"schemas": [{"name": "s", "owner": "new"}], "roles": [{"name": "new"}, {"name": "old"}]}
    write_playbook(tmp_path, {"login_db": db.name, "manifest": manifest, "plan": "shop.plan", "output_dir": "out"})
    played = play(db, tmp_path, "site.yml", "--check", "-i", "db1,", "-c", "local", "-l", "db1")
    assert played.status == 0, played.output

    saved = json.loads((tmp_path / "shop.plan").read_text())["db1"][db.name]
    assert saved["access"][0].startswith(f"[db1] Plan for {db.name} on localhost")
    texts = [item["text"] for item in saved["access_changes"]]
    assert "old will lose USAGE, CREATE on schema s" in texts
    assert texts[-1].startswith("guard:") and "foreign key checks" in texts[-1]
    report = html.unescape((tmp_path / "out" / "db1" / f"{db.name}.html").read_text())
    assert f"  ! {texts[-1]}" in saved["access"]
    for line in saved["access"][1:]:
        assert line in played.output and line.lstrip(" !-+~=") in report


def test_plan_file_keeps_every_task_and_database(db: Database, tmp_path: Path) -> None:
    other = db.cluster.create_database()
    path = tmp_path / "all.plan"

    def write(schema: str) -> None:
        looped = {"login_db": "{{ item }}", "manifest": {"schemas": [{"name": schema}]}, "plan": "all.plan"}
        second = {"login_db": db.name, "manifest": {"roles": [{"name": "reader"}]}, "plan": "all.plan"}
        write_playbook(tmp_path, {**looped, "keywords": {"loop": [db.name, other]}}, second)

    for schema in ("rejected", "approved"):
        write(schema)
        assert play(db, tmp_path, "site.yml", "--check").status == 0
    assert sorted(json.loads(path.read_text())["localhost"]) == sorted([db.name, f"{db.name} (2)", other])
    assert "rejected" not in path.read_text()

    applied = play(db, tmp_path, "site.yml")
    assert applied.status == 0, applied.output
    assert db.roles() == {"reader"}
    for name in (db.name, other):
        db.connect(dbname=name).execute("SELECT 'approved'::regnamespace")
    assert json.loads(path.read_text()) == {}


@pytest.mark.parametrize(
    ("pattern", "change", "stale"),
    [
        ("v-*", 'CREATE ROLE "v-2" LOGIN IN ROLE reader; DROP ROLE "v-1"', False),
        ("v-*", 'DROP ROLE "v-1"', False),
        ("v-*", "CREATE ROLE other LOGIN IN ROLE reader", True),
        ("v-*", 'CREATE ROLE "v-group" IN ROLE reader', True),
        ("*", 'CREATE ROLE "v-2" LOGIN IN ROLE reader', True),
    ],
)
def test_short_lived_logins_do_not_make_a_plan_stale(db: Database, pattern: str, change: str, stale: bool) -> None:
    db.sql('CREATE SCHEMA s; CREATE TABLE s.t (); CREATE ROLE reader; CREATE ROLE "v-1" LOGIN IN ROLE reader')
    db.sql("GRANT USAGE ON SCHEMA s TO reader; GRANT DELETE ON s.t TO reader")
    manifest = {"ignore_roles": pattern, "schemas": [{"name": "s"}], "grants": [grant("reader", "SELECT", "s", "t")]}
    manifest["roles"] = [{"name": "reader", "external": True}]
    plan = db.reconcile(manifest, check=True)
    assert "  ~ role reader (members: v-1)" in plan.summary
    db.sql(change)
    assert db.reconcile(manifest, approve=plan.plan_digest).error_code == ("not_approved" if stale else None)
