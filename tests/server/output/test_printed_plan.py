# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test what an approver sees: the dangerous changes, the block of each role, and the differences that remain."""

from __future__ import annotations

from typing import Any

import pytest
import yaml

from tests.support.harness import Database
from tests.support.output_files import OutputFiles
from tests.support.state_store import LATER, PAST, SOON, AdminLogin, pass_expiries
from tests.support.summaries import grant, list_attention, read_blocks
from tests.support.tenants import Tenants

APP = {"name": "app", "login": True}
READS = grant("app", "SELECT", "s", "t")


@pytest.fixture(autouse=True)
def shop(db: Database) -> None:
    db.sql("CREATE ROLE o; CREATE ROLE team; CREATE ROLE app LOGIN; CREATE SCHEMA s AUTHORIZATION o")
    db.sql("SET ROLE o; CREATE TABLE s.t (); GRANT USAGE ON SCHEMA s TO team; GRANT SELECT ON s.t TO team; RESET ROLE")


def test_gains_are_stated_once_and_losses_for_each_role(db: Database, admin_login: AdminLogin) -> None:
    db.sql("CREATE ROLE ann LOGIN IN ROLE team; CREATE ROLE bob LOGIN IN ROLE team; GRANT DELETE ON s.t TO team")
    login = admin_login()
    if login:
        db.sql("GRANT o TO adm")
        if db.version >= 16:
            db.sql("GRANT team TO adm WITH ADMIN TRUE, INHERIT FALSE, SET FALSE")
    manifest = {
        "schemas": [{"name": "s"}],
        "roles": [{"name": "team"}, *({"name": name, "external": True} for name in ("ann", "bob"))],
        "memberships": [{"role": "team", "members": ["ann", "app", "bob"]}],
        "grants": [grant("team", ["SELECT", "INSERT"], "s", "t")],
    }
    plan = db.reconcile(manifest, check=True, **login)
    assert plan.summary[1:-1] == [
        "  ~ logins ann, bob (gains more in the blocks of its groups)",
        "      - DELETE on s.t",
        "  ~ role team (members: ann, app, bob)",
        "      - DELETE on s.t",
        "      + INSERT on s.t",
        "  ~ login app (gains more in the blocks of its groups)",
        "      + membership in team",
        "          + USAGE on schema s",
        "          + SELECT on s.t",
    ]
    inserting = {item["cause"]: item["roles"] for item in plan.access_changes if item["privileges"] == ["INSERT"]}
    assert inserting == {None: ["team"], "group": ["ann", "app", "bob"]}
    assert db.converge(manifest, **login).summary[1:] == plan.summary[1:]


def test_block_points_to_the_gains_of_its_groups(db: Database) -> None:
    db.sql("GRANT team TO app; GRANT TRUNCATE ON s.t TO app")
    plan = db.reconcile(
        {"roles": [APP], "schemas": [{"name": "s"}], "grants": [grant("team", ["SELECT", "UPDATE"], "s", "t")]},
        check=True,
    )
    blocks = read_blocks(plan.summary)
    assert blocks["~ login app (gains more in the blocks of its groups)"] == ["- TRUNCATE on s.t"]
    assert blocks["~ role team (members: app)"] == ["+ UPDATE on s.t"]


def test_block_in_the_cluster_part_points_to_gains_in_the_databases(db: Database) -> None:
    roles = [{"name": "readers"}, {**APP, "member_of": "readers"}, {"name": "idle", "login": True}]
    plan = Tenants(db, {}).run({"roles": roles}, check=True)
    assert list(read_blocks(plan.summary))[:2] == [
        "~ login app (gains more in the blocks of its groups)",
        "+ login idle (new)",
    ]


@pytest.mark.parametrize("obstacle", ["NOLOGIN", "CONNECTION LIMIT 0", f"VALID UNTIL '{PAST}'"])
def test_login_that_can_log_in_again_is_shown_with_its_access(db: Database, obstacle: str) -> None:
    db.sql(f"GRANT team TO app; ALTER ROLE app {obstacle}")
    unlocked = {**APP, "connection_limit": -1, "password_valid_until": "infinity"}
    plan = db.reconcile({"roles": [unlocked], "grants": [grant("app", "INSERT", "s", "t")]}, check=True)
    entries = read_blocks(plan.summary)["~ login app"]
    assert entries[-3:] == ["    + USAGE on schema s", "    + SELECT on s.t", "    + membership in team"]
    assert "+ INSERT on s.t" in entries
    assert list_attention(plan) == (["app will be able to log in: LOGIN"] if obstacle == "NOLOGIN" else [])
    assert [item["cause"] for item in plan.access_changes if item["privileges"] == ["SELECT"]] == ["login"]


@pytest.mark.versions(min=16)
@pytest.mark.parametrize("options", ["", "set", "set, inherit"])
def test_membership_of_a_creator_is_omitted(db: Database, options: str) -> None:
    login = db.create_admin("team")
    db.sql(f"ALTER ROLE adm SET createrole_self_grant = '{options}'")
    plan = db.converge({"roles": [{"name": "frank", "login": True, "member_of": "team"}]}, **login)
    assert list(read_blocks(plan.summary)) == ["+ login frank (new)"]

    def list_readers(**selection: Any) -> set[str]:
        return {item["role"] for item in db.access_info(tables="s.t", **selection).privileges}

    assert list_readers() == {"frank", "o", "postgres", "team", *(["adm"] if options else [])}
    assert list_readers(roles="adm") == ({"adm"} if options else set())

    # Any other membership of the creator counts.
    db.sql("GRANT o TO adm")
    plan = db.reconcile({"grants": [{"role": "o", "privileges": "CREATE", "object": {"type": "database"}}]}, check=True)
    assert "~ role o (members: adm)" in read_blocks(plan.summary)


@pytest.mark.versions(min=16)
@pytest.mark.parametrize("options", ["", "set"])
def test_membership_that_a_creator_granted_to_itself_is_shown(db: Database, options: str) -> None:
    login = db.create_admin("team")
    db.sql(f"ALTER ROLE adm SET createrole_self_grant = '{options}'; SET ROLE adm; GRANT team TO adm; RESET ROLE")
    for runner in ({}, login):
        assert "adm" in {item["role"] for item in db.access_info(tables="s.t", **runner).privileges}
    plan = db.reconcile({"grants": [grant("team", "DELETE", "s", "t")]}, check=True)
    assert "~ role team (members: adm)" in read_blocks(plan.summary)


def test_statement_that_a_loss_outweighs_is_not_a_gain(db: Database) -> None:
    db.sql("GRANT team TO app")
    usage = {"role": "app", "privileges": "USAGE", "object": {"type": "schema", "name": "s"}, "state": "absent"}
    plan = db.reconcile({"roles": [{**APP, "member_of": []}], "grants": [READS, usage]}, check=True)
    entries = read_blocks(plan.summary)["~ login app"]
    assert [entry[0] for entry in entries if "SELECT" in entry] == ["-", "~"], entries


def test_expired_access_that_is_granted_again_is_not_a_loss(db: Database) -> None:
    def declare(until: str) -> dict[str, Any]:
        return {"memberships": [{"role": "team", "members": [{"name": "app", "until": until}]}]}

    db.converge(declare(SOON))
    pass_expiries(db)
    entries = read_blocks(db.reconcile(declare(LATER), check=True).summary)["~ login app"]
    assert sorted(entry.split()[0] for entry in entries if "SELECT" in entry) == ["+", "~"], entries


def test_direct_grant_is_not_hidden_by_the_same_gain_of_a_group(db: Database) -> None:
    db.sql("GRANT team TO app; GRANT USAGE ON SCHEMA s TO app")
    plan = db.reconcile({"grants": [grant(["team", "app"], "DELETE", "s", "t")]}, check=True)
    assert read_blocks(plan.summary)["~ login app (gains more in the blocks of its groups)"] == ["+ DELETE on s.t"]


@pytest.mark.parametrize(
    ("setup", "manifest", "words"),
    [
        ("", {"roles": [{**APP, "member_of": "pg_read_server_files"}]}, "app will be able to read files"),
        ("GRANT pg_write_all_data TO team", {"roles": [{**APP, "member_of": "team"}]}, "app will be able to modify"),
        ("ALTER ROLE team SUPERUSER", {"roles": [{**APP, "member_of": "team"}]}, "app will be able to do anything"),
        ("GRANT SELECT ON pg_statistic TO team", {"roles": [{**APP, "member_of": "team"}]}, "pg_statistic"),
        (
            "ALTER ROLE app SUPERUSER NOLOGIN",
            {"roles": [{**APP, "superuser": True}]},
            "app will be able to do anything",
        ),
        ("ALTER ROLE app NOLOGIN; GRANT pg_read_all_data TO app", {"roles": [APP]}, "app will be able to read every"),
        ("ALTER ROLE app BYPASSRLS CONNECTION LIMIT 0", {"roles": [{**APP, "bypassrls": True}]}, "bypass row security"),
        (
            "GRANT pg_read_server_files TO team; GRANT team TO app",
            {"memberships": [{"role": "team", "members": [{"name": "app", "admin": True}]}]},
            "read files on the server: ADMIN OPTION on team",
        ),
        ("", {"roles": [{**APP, "replication": True}]}, "REPLICATION"),
        ("GRANT USAGE ON SCHEMA s TO PUBLIC", {"grants": [{**READS, "role": "PUBLIC"}]}, "(PUBLIC) will gain SELECT"),
        ("", {"retirements": [{"role": "o", "drop_owned": True}]}, "table s.t"),
        ("", {"retirements": [{"role": "app", "terminate_sessions": True}]}, "sessions of app"),
    ],
)
def test_dangerous_change_comes_first(db: Database, setup: str, manifest: dict[str, Any], words: str) -> None:
    db.sql(setup)
    plan = db.reconcile(manifest, check=True)
    assert words in "".join(plan.summary[2:7]), plan.summary
    assert words in "".join(plan.needs_attention) and plan.needs_attention == list_attention(plan)
    assert any(item["dangerous"] for item in plan.access_changes)


def test_definer_function_is_named_and_ordinary_ones_are_counted(db: Database, output: OutputFiles) -> None:
    db.sql(*(f"CREATE FUNCTION s.f{number}() RETURNS int RETURN 1" for number in range(4)))
    routine = db.reconcile({"grants": [READS]}, check=True)
    assert routine.needs_attention == []

    db.sql("ALTER FUNCTION s.f2 SECURITY DEFINER")
    plan = db.reconcile({"grants": [READS]}, check=True, output_dir=output.output_dir)
    assert [item["objects"] for item in plan.access_changes if item["dangerous"]] == [["s.f2()"]]
    assert plan.needs_attention == ["app will be able to run SECURITY DEFINER code as postgres: EXECUTE on s.f2()"]
    assert read_blocks(plan.summary)["~ login app"][-1] == "+ EXECUTE on 3 functions in s that PUBLIC may execute"
    assert "EXECUTE on s.f0(), s.f1(), s.f3()" in output.get(".html").read_text()
    assert plan.plan_digest != routine.plan_digest


@pytest.mark.parametrize("expiring", ["nothing", "member", "group", "grant"])
def test_revoke_is_counted_only_if_the_other_source_lasts(db: Database, expiring: str) -> None:
    db.sql("GRANT team TO app; GRANT SELECT ON s.t TO app")
    until = {expiring: {"until": "2090-01-01 00:00+00"}}
    manifest = {
        "schemas": [{"name": "s"}],
        "roles": [{"name": "team", **until.get("group", {})}, {"name": "app", "external": True}],
        "memberships": [{"role": "team", "members": [{"name": "app", **until.get("member", {})}]}],
        "grants": [grant("team", "SELECT", "s", "t", **until.get("grant", {}))],
    }
    expected = "- revoke of SELECT on s.t (still held through team, but only until 2090-01-01 00:00:00+00)"
    if expiring == "nothing":
        expected = "~ 1 direct privilege revoked, but still held through team"
    entries = read_blocks(db.reconcile(manifest, check=True).summary)["~ login app"]
    assert [entry for entry in entries if "still held" in entry] == [expected]


def test_grant_to_a_temporary_member_says_when_its_access_would_have_expired(db: Database) -> None:
    manifest = {"roles": [APP, {"name": "team", "temporary_access": {"eligible": "app", "max_duration": "8h"}}]}
    db.converge(manifest)
    db.temporary_access(manifest, group="team", member="app", duration="8h", reason="test")
    plan = db.reconcile({**manifest, "grants": [READS]}, check=True)
    entry = f"+ grant of SELECT on s.t (already held through team, but only until {plan.next_expiry})"
    assert entry in read_blocks(plan.summary)["~ login app"]


def test_transfer_is_stated_once(db: Database) -> None:
    db.sql("ALTER TABLE s.t OWNER TO postgres")
    plan = db.reconcile(
        {"schemas": [{"name": "s", "owner": "o", "enforce_owner": True}], "grants": [{**READS, "role": "team"}]},
        check=True,
    )
    assert read_blocks(plan.summary) == {
        "~ role o": ["~ replaces postgres as the owner of s.t (takes ACCESS EXCLUSIVE locks)"]
    }


def test_gain_names_its_obstacle(db: Database) -> None:
    db.sql("CREATE FUNCTION s.mine() RETURNS bool RETURN true; REVOKE ALL ON FUNCTION s.mine FROM PUBLIC")
    db.sql("ALTER TABLE s.t ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON s.t USING (s.mine())")
    entries = read_blocks(db.converge({"grants": [READS]}).summary)["~ login app"]
    assert entries[-1] == "+ SELECT on s.t (statements can fail: no EXECUTE on s.mine(), which policy p calls)"


def test_new_login_does_not_gain_what_public_has(db: Database) -> None:
    db.sql("CREATE FUNCTION s.ok() RETURNS bool IMMUTABLE RETURN true; CREATE TABLE s.u (a int CHECK (s.ok()))")
    plan = db.reconcile({"roles": [{"name": "intern", "login": True}]}, check=True)
    assert [item["action"] for item in plan.access_changes] == ["create"]


def test_only_later_grants_on_an_extension_are_differences(db: Database) -> None:
    db.sql("CREATE EXTENSION pg_stat_statements")
    manifest = {"schemas": [{"name": "public"}]}
    clean = db.reconcile(manifest)
    assert (clean.skipped_changes, len(clean.summary)) == ([], 1)
    db.sql("GRANT UPDATE ON pg_stat_statements TO PUBLIC")
    blocks = read_blocks(db.reconcile(manifest).summary)
    assert list(blocks.values()) == [["= PUBLIC keeps UPDATE on view public.pg_stat_statements"]]


@pytest.mark.parametrize("grantee", ["app", "PUBLIC"])
def test_global_default_is_reported_with_the_entry_that_removes_it(db: Database, grantee: str) -> None:
    db.sql(f"ALTER DEFAULT PRIVILEGES FOR ROLE o GRANT ALL ON TABLES TO {grantee}")
    manifest = {"schemas": [{"name": "s"}], "grants": [{**READS, "role": "team"}]}
    result = db.reconcile(manifest)
    (note,) = result.find_findings("global_default")
    assert (note["roles"], note["objects"]) == ([grantee], ["s"])
    (line,) = result.summary[1:]
    db.converge({**manifest, "default_privileges": [yaml.safe_load(line.partition("default_privileges: ")[2])]})
    assert db.value("SELECT count(*) FROM pg_default_acl") == 0


@pytest.mark.parametrize(
    ("target", "unmatched"),
    [({"name": "x*"}, ["x*"]), ({"name": "*", "except": ["t", "cards"]}, ["cards"]), ({"name": "t*"}, [])],
)
def test_pattern_must_match_in_one_schema(db: Database, target: dict[str, Any], unmatched: list[str]) -> None:
    entry = {**READS, "object": {"type": "table", "schema": ["s", "public"], **target}, "future": False}
    findings = db.reconcile({"grants": [entry]}, check=True).find_findings("no_match")
    assert [name for finding in findings for name in finding["objects"]] == unmatched


@pytest.mark.parametrize(
    ("name", "words"), [("ALL_IN_SCHEMA", '"*"'), ("s.t", "without its schema"), ("a,b", "list"), ("new", "if_exists")]
)
def test_if_exists_is_suggested_only_for_a_plausible_name(db: Database, name: str, words: str) -> None:
    (problem,) = db.reconcile({"grants": [grant("app", "SELECT", "s", name)]}, check=True).problems
    assert words in problem["hint"] and ("if_exists" in problem["hint"]) == (name == "new")


def test_hint_for_a_missing_external_role(db: Database) -> None:
    (problem,) = db.reconcile({"roles": [{"name": "loader", "external": True}]}, check=True).problems
    assert "external" in problem["hint"]
