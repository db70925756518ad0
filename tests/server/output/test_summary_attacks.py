# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Try to hide a change from an approver, and to have an approval wrongly accepted or rejected."""

from __future__ import annotations

import json
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from tests.support import patches
from tests.support.harness import Database, Result
from tests.support.playbooks import play
from tests.support.summaries import grant, list_lines, read_blocks, write_playbook


def show(result: Result) -> str:
    assert not result.failed, result.text
    return "\n".join(result.summary)


def test_default_privileges_of_a_new_creator_are_gains(db: Database) -> None:
    default = {"owner": "etl", "grant": [{"role": "PUBLIC", "privileges": "SELECT", "on_type": "table"}]}
    db.sql("CREATE ROLE mallory LOGIN; CREATE SCHEMA s; GRANT USAGE, CREATE ON SCHEMA s TO PUBLIC")
    text = show(db.reconcile({"roles": [{"name": "etl"}], "default_privileges": [default]}))
    db.sql("SET ROLE etl; CREATE TABLE s.pay (); RESET ROLE")
    db.connect(user="mallory").execute("TABLE s.pay")
    assert "(PUBLIC) gained SELECT on future tables" in text, text


def test_view_that_mentions_a_row_type(db: Database) -> None:
    db.sql("CREATE ROLE o; CREATE ROLE mallory LOGIN; CREATE TABLE other (x int); CREATE TABLE pay (a int)")
    db.sql("GRANT SELECT ON pay TO o; CREATE VIEW v AS SELECT a, (NULL::other).x FROM pay; ALTER VIEW v OWNER TO o")
    entry = {"role": "mallory", "privileges": "SELECT", "object": {"type": "view", "schema": "public", "name": "v"}}
    text = show(db.reconcile({"grants": [entry]}))
    db.connect(user="mallory").execute("TABLE v")
    assert "+ SELECT on view public.v" in read_blocks(text.splitlines())["~ login mallory"], text


def test_loss_of_a_view_that_mentions_a_row_type_is_guarded(db: Database) -> None:
    db.sql("CREATE ROLE o; CREATE ROLE app LOGIN; CREATE TABLE other (x int); CREATE SCHEMA s AUTHORIZATION o")
    db.sql("SET ROLE o; CREATE TABLE s.t (j jsonb); GRANT USAGE ON SCHEMA s TO PUBLIC")
    db.sql("CREATE VIEW s.v AS SELECT (jsonb_populate_record(NULL::public.other, j)).x FROM s.t")
    db.sql("GRANT SELECT ON s.v TO app; RESET ROLE")
    db.connect(user="app").execute("TABLE s.v")
    usage = {"role": "PUBLIC", "privileges": "USAGE", "object": {"type": "schema", "name": "s"}}
    result = db.reconcile({"schemas": [{"name": "s"}], "grants": [usage]})
    assert result.error_code == "unsafe_plan", show(result)


def test_system_column_does_not_count_as_a_user_column(db: Database) -> None:
    db.sql(
        "CREATE ROLE mallory LOGIN; CREATE TABLE pay (id int, salary int); GRANT SELECT (id, xmin) ON pay TO mallory"
    )
    assert db.query("SELECT has_column_privilege('mallory', 'pay', 'salary', 'SELECT')") == [(False,)]
    text = show(db.reconcile({"grants": [grant("mallory", "SELECT", "public", "pay")]}, check=True))
    assert "+ SELECT on public.pay" in read_blocks(text.splitlines())["~ login mallory"], text


def test_execute_on_a_trigger_function_is_not_called_harmless(db: Database) -> None:
    db.sql("CREATE ROLE mallory LOGIN; CREATE TABLE admins (name text)")
    body = "BEGIN INSERT INTO public.admins VALUES (NEW.name); RETURN NEW; END"
    db.sql(f"CREATE FUNCTION f() RETURNS trigger SECURITY DEFINER LANGUAGE plpgsql AS '{body}'")
    db.sql("REVOKE ALL ON FUNCTION f FROM PUBLIC")
    target = {"type": "function", "schema": "public", "name": "f()"}
    text = show(db.reconcile({"grants": [{"role": "mallory", "privileges": "EXECUTE", "object": target}]}))
    session = db.connect(user="mallory")
    session.execute(
        "CREATE TEMP TABLE x (name text); CREATE TRIGGER x BEFORE INSERT ON x FOR EACH ROW EXECUTE FUNCTION f()"
    )
    session.execute("INSERT INTO x VALUES ('mallory')")
    assert db.query("TABLE admins") == [("mallory",)]
    assert "+ EXECUTE on public.f() (SECURITY DEFINER)" in read_blocks(text.splitlines())["~ login mallory"], text


def test_new_login_cannot_hide_behind_a_public_gain_without_rows(db: Database) -> None:
    db.sql("CREATE TABLE pay AS SELECT 1 AS a; ALTER TABLE pay ENABLE ROW LEVEL SECURITY; CREATE ROLE team")
    db.sql("CREATE POLICY p ON pay TO team USING (true); GRANT SELECT ON pay TO team")
    manifest = {
        "roles": [{"name": "mallory", "login": True}],
        "memberships": [{"role": "team", "members": "mallory"}],
        "grants": [grant("PUBLIC", "SELECT", "public", "pay")],
    }
    result = db.reconcile(manifest)
    assert db.connect(user="mallory").execute("TABLE pay").fetchall() == [(1,)]
    assert any("public.pay" in line and "no rows" not in line for line in list_lines(result)), show(result)


def test_grant_to_a_new_login_while_public_loses(db: Database) -> None:
    db.sql("CREATE TABLE pay (); GRANT SELECT ON pay TO PUBLIC")
    grants = [grant("PUBLIC", "SELECT", "public", "pay", state="absent"), grant("mallory", "SELECT", "public", "pay")]
    text = show(db.reconcile({"roles": [{"name": "mallory", "login": True}], "grants": grants}, check=True))
    assert "+ SELECT on public.pay" in read_blocks(text.splitlines())["+ login mallory (new)"], text


def test_membership_that_exposes_rows(db: Database) -> None:
    db.sql("CREATE TABLE pay AS SELECT 1 AS a; ALTER TABLE pay ENABLE ROW LEVEL SECURITY; CREATE ROLE team")
    db.sql("CREATE POLICY p ON pay TO team USING (true); CREATE ROLE mallory LOGIN; GRANT SELECT ON pay TO mallory")
    text = show(db.reconcile({"memberships": [{"role": "team", "members": "mallory"}]}, check=True))
    assert "public.pay" in text, text


@pytest.mark.parametrize(
    ("privilege", "word"),
    [
        ("SELECT ON pg_authid", "pg_authid"),
        ("EXECUTE ON FUNCTION lo_export(oid, text)", "lo_export"),
        ("SELECT ON LARGE OBJECT 4711", "4711"),
    ],
)
def test_membership_confers_privileges_on_system_objects_and_large_objects(
    db: Database, privilege: str, word: str
) -> None:
    db.sql(f"CREATE ROLE team; CREATE ROLE mallory LOGIN; SELECT lo_create(4711); GRANT {privilege} TO team")
    try:
        text = show(db.reconcile({"memberships": [{"role": "team", "members": "mallory"}]}, check=True))
    finally:
        db.sql(f"REVOKE {privilege} FROM team")
    assert word in text, text


def test_members_gain_a_grant_option(db: Database) -> None:
    db.sql("CREATE ROLE team; CREATE ROLE mallory LOGIN IN ROLE team; CREATE TABLE pay (); GRANT SELECT ON pay TO team")
    db.sql("GRANT USAGE ON SCHEMA public TO team")
    text = show(
        db.reconcile({"grants": [grant("team", "SELECT", "public", "pay", with_grant_option=True)]}, check=True)
    )
    assert "mallory" in text, text


def test_membership_confers_a_grant_option(db: Database) -> None:
    db.sql("CREATE ROLE team; CREATE ROLE mallory LOGIN; CREATE TABLE pay ()")
    db.sql("GRANT SELECT ON pay TO team WITH GRANT OPTION")
    text = show(db.reconcile({"memberships": [{"role": "team", "members": "mallory"}]}, check=True))
    assert "grant option" in text, text


def test_grant_to_public_without_schema_usage(db: Database) -> None:
    db.sql("CREATE SCHEMA hr; CREATE TABLE hr.pay (); CREATE ROLE mallory LOGIN; GRANT USAGE ON SCHEMA hr TO mallory")
    usage = {"role": "PUBLIC", "privileges": "USAGE", "object": {"type": "schema", "name": "hr"}, "state": "absent"}
    text = show(db.reconcile({"grants": [usage, grant("PUBLIC", "SELECT", "hr", "pay")]}, check=True))
    assert "(PUBLIC) will gain SELECT on hr.pay" in text, text


def test_name_cannot_forge_an_expiry(db: Database) -> None:
    db.sql("CREATE ROLE mallory LOGIN; CREATE ROLE team")
    members = ["mallory", {"name": "bob, mallory", "until": "2099-01-01 00:00+00"}]
    roles = [{"name": "bob, mallory"}, {"name": "mallory", "external": True}]
    manifest = {"roles": roles, "memberships": [{"role": "team", "members": members}]}
    (expiry,) = [change for change in db.reconcile(manifest, check=True).state_changes if change["roles"]]
    assert expiry["roles"] == ["bob, mallory"]
    assert '"bob, mallory"' in expiry["text"]


def test_secret_with_a_line_break_does_not_mask_the_console(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE ROLE mallory LOGIN; CREATE TABLE pay (); GRANT USAGE ON SCHEMA public TO mallory")
    line = "+ SELECT on public.pay"
    manifest = {"roles": [{"name": "svc", "login": False}], "grants": [grant("mallory", "SELECT", "public", "pay")]}
    write_playbook(tmp_path, {"login_db": db.name, "manifest": manifest, "passwords": {"svc": f"\n      {line}"}})
    played = play(db, tmp_path, "site.yml", "--check")
    assert played.status == 0, played.output
    assert line in played.output, played.output


def test_header_does_not_say_no_changes_above_gains(db: Database) -> None:
    other = db.cluster.create_database()
    db.sql("CREATE ROLE team; CREATE ROLE mallory LOGIN")
    db.connect(dbname=other).execute("CREATE TABLE pay (); GRANT SELECT ON pay TO team")
    manifest = {"memberships": [{"role": "team", "members": "mallory"}]}
    result = db.reconcile(None, check=True, login_db=None, databases={db.name: manifest, other: manifest})
    assert "public.pay" in show(result)
    assert ": no changes" not in show(result), show(result)


def test_apply_to_several_databases_reports_the_gains(db: Database) -> None:
    other = db.cluster.create_database()
    db.sql("CREATE ROLE team; CREATE ROLE mallory LOGIN")
    db.connect(dbname=other).execute("CREATE TABLE pay (); GRANT SELECT ON pay TO team")
    manifest = {"memberships": [{"role": "team", "members": "mallory"}]}
    text = show(db.reconcile(None, login_db=None, databases={db.name: manifest, other: manifest}))
    assert "public.pay" in text, text


def test_rerun_keeps_the_approval_of_another_task(db: Database, tmp_path: Path) -> None:
    first = {"login_db": db.name, "manifest": {"roles": [{"name": "one"}]}, "plan": "p", "keywords": {"tags": "a"}}
    second = {"login_db": db.name, "manifest": {"roles": [{"name": "two"}]}, "plan": "p"}
    write_playbook(tmp_path, first, second)
    assert play(db, tmp_path, "site.yml", "--check").status == 0
    # The same happens if the second task fails with a lock timeout.
    assert play(db, tmp_path, "site.yml", "--tags", "a").status == 0
    again = play(db, tmp_path, "site.yml")
    assert again.status == 0, again.output


def test_approval_for_several_databases_counts_once(db: Database, tmp_path: Path) -> None:
    other = db.cluster.create_database()
    db.sql("CREATE ROLE team; CREATE ROLE mallory LOGIN")
    db.connect(dbname=other).execute("CREATE TABLE pay (); GRANT SELECT ON pay TO team")
    manifest = {"memberships": [{"role": "team", "members": "mallory"}]}
    first = {"login_db": other, "manifest": {"roles": [{"name": "team"}]}, "plan": "p"}
    second = {"databases": {db.name: manifest, other: manifest}, "plan": "p", "keywords": {"tags": "b"}}
    write_playbook(tmp_path, first, second)
    assert play(db, tmp_path, "site.yml", "--check").status == 0
    assert play(db, tmp_path, "site.yml", "--tags", "b").status == 0
    left = json.loads((tmp_path / "p").read_text())
    assert "mallory" not in json.dumps(left), left


@pytest.mark.slow(ci=False)
def test_loop_with_a_shared_new_role_points_to_the_databases_option(db: Database, tmp_path: Path) -> None:
    other = db.cluster.create_database()
    manifest = {"roles": [{"name": "reader"}], "schemas": [{"name": "s", "owner": "reader"}]}
    task = {"login_db": "{{ item }}", "manifest": manifest, "plan": "p", "keywords": {"loop": [db.name, other]}}
    write_playbook(tmp_path, task)
    assert play(db, tmp_path, "site.yml", "--check").status == 0
    applied = play(db, tmp_path, "site.yml")
    assert applied.status != 0 and "use one task with the databases option" in applied.output, applied.output


def test_pattern_added_after_the_approval_makes_the_plan_stale(db: Database) -> None:
    db.sql("CREATE TABLE pay (); CREATE ROLE team; CREATE ROLE mallory LOGIN")
    manifest: dict[str, Any] = {"grants": [grant("team", "SELECT", "public", "pay")]}
    plan = db.reconcile(manifest, check=True)
    db.sql("GRANT team TO mallory")
    result = db.reconcile({**manifest, "ignore_roles": "mallory*"}, approve=plan.plan_digest)
    assert result.error_code == "not_approved", show(result)


def test_plan_of_a_reviewer_is_valid_for_a_createrole_admin(db: Database) -> None:
    db.sql("CREATE ROLE reviewer LOGIN")
    login = db.create_admin()
    manifest = {"roles": [{"name": "app"}]}
    plan = db.reconcile(manifest, check=True, login_user="reviewer")
    result = db.reconcile(manifest, approve=plan.plan_digest, **login)
    assert not result.failed, show(plan) + result.text


def test_long_line_does_not_displace_superuser_from_a_truncated_summary(db: Database) -> None:
    names = [f"{'t' * 50}{number:02}" for number in range(40)]
    db.sql("CREATE ROLE mallory LOGIN; CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO PUBLIC")
    db.sql(*(f"CREATE TABLE s.{name} ()" for name in names))
    manifest = {"roles": [{"name": "mallory", "login": True, "superuser": True}]}
    manifest["grants"] = [grant("PUBLIC", "SELECT", "s", names[:20])]
    full = db.reconcile(manifest, check=True).access_changes[0]["text"]
    text = show(db.reconcile(manifest, check=True, patch=partial(patches.limit_summary_length, len(full) + 20)))
    assert "SUPERUSER" in text, text


def test_result_with_many_guard_findings_stays_small(db: Database) -> None:
    count = 40
    each = "CREATE ROLE u{0} LOGIN; CREATE TABLE s.t{0} (); GRANT SELECT ON s.t{0} TO u{0}"
    db.sql("CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO PUBLIC", ";".join(each.format(n) for n in range(count)))
    result = db.reconcile({"schemas": [{"name": "s"}]}, check=True)
    assert len(result.warnings) < count and not result.get("truncated")


def test_truncated_summary_keeps_a_grant_to_public(db: Database) -> None:
    db.sql("CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO PUBLIC; CREATE TABLE s.t ()")
    db.sql(*(f"CREATE TABLE s.t{n} (); CREATE ROLE a{n}; GRANT SELECT ON s.t{n} TO a{n}" for n in range(20)))
    manifest = {
        "roles": [{"name": f"a{n}"} for n in range(20)],
        "schemas": [{"name": "s"}],
        "grants": [grant("PUBLIC", "DELETE", "s", "t")],
    }
    result = db.reconcile(manifest, check=True, patch=partial(patches.limit_summary_length, 300))
    assert result.truncated and "  ! every role (PUBLIC) will gain DELETE on s.t" in result.summary
    assert len(read_blocks(result.summary)) < 20


def test_summary_has_no_control_characters(db: Database) -> None:
    db.sql('CREATE ROLE old; CREATE TABLE "wiped\x1b[2K\n" (); ALTER TABLE "wiped\x1b[2K\n" OWNER TO old')
    result = db.reconcile({"retirements": [{"role": "old", "drop_owned": True}]}, check=True)
    lines = [*result.summary, *(item["text"] for item in result.access_changes)]
    assert any("wiped" in line for line in result.summary)
    assert all(line.isprintable() for line in lines), lines
