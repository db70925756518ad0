# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that state: absent, exclusive, inherit: false and an assertion's names hold for effective access."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.support.closing import as_owner, can, find_open, is_green
from tests.support.harness import Database
from tests.support.repository import Repository
from tests.support.state_store import (
    AdminLogin,
    create_shop,
    grant_temporary_access,
    select_entry,
)

ABSENT = select_entry("ann", "t", state="absent")
NO_USAGE = {**ABSENT, "privileges": "USAGE", "object": {"type": "schema", "name": "s"}}
MANAGED: dict[str, Any] = {"schemas": [{"name": "s"}], "ignore_roles": ["ann", "ben", "editors"]}
TEAM: list[dict[str, Any]] = [{"name": "editors"}, {"name": "ann", "login": True, "member_of": "editors"}]
READ = "SELECT id FROM s.t"


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    return create_shop(db, admin_login)


@pytest.mark.smoke
@pytest.mark.parametrize(
    ("setup", "path"),
    [
        ("GRANT SELECT ON s.t TO PUBLIC", "table s.t through PUBLIC"),
        ("GRANT SELECT ON s.t TO editors; GRANT editors TO ann", 'table s.t through "editors"'),
        ("GRANT SELECT (id) ON s.t TO editors; GRANT editors TO ann", 'table s.t (id) through "editors"'),
        ("GRANT pg_read_all_data TO editors; GRANT editors TO ann", 'through "editors" > "pg_read_all_data"'),
        ("GRANT owner TO ann", 'through "owner", as the owner'),
        ("ALTER TABLE s.t OWNER TO ann", "table s.t, as the owner"),
        ("ALTER ROLE ann SUPERUSER", "table s.t, as a superuser"),
    ],
    ids=["PUBLIC", "group", "column of a group", "predefined role", "member of the owner", "owner", "superuser"],
)
def test_open_access_fails_after_the_rest_is_committed(
    db: Database, admin: dict[str, Any], setup: str, path: str
) -> None:
    db.sql(setup)
    (finding,) = find_open(db, {"grants": [ABSENT, select_entry("ben", "u")]}, admin)
    assert (finding["path"], finding["roles"]) == ("grants[0]", ["ann"])
    assert finding["message"].endswith(f"{path}, despite state: absent")
    assert can(db, "ann", READ)
    assert can(db, "ben", "TABLE s.u")


@pytest.mark.each_version
def test_access_after_set_role_counts(db: Database, admin: dict[str, Any]) -> None:
    db.sql("ALTER ROLE ann NOINHERIT; GRANT SELECT ON s.t TO editors; GRANT editors TO ann")
    (finding,) = find_open(db, {"grants": [ABSENT]}, admin)
    assert 'through "editors" after SET ROLE' in finding["message"]
    assert can(db, "ann", "SET ROLE editors", READ)


def test_each_edit_in_a_hint_turns_the_checks_green(db: Database, admin: dict[str, Any]) -> None:
    db.converge({"roles": [TEAM[1]]}, **admin)
    db.sql("GRANT SELECT ON s.t TO PUBLIC, editors")
    assert len(find_open(db, {"grants": [ABSENT]}, admin)) == 2
    manifest = {"roles": [{**TEAM[1], "member_of": []}], "grants": [{**ABSENT, "role": ["ann", "PUBLIC"]}]}
    db.converge(manifest, approve=True, **admin)
    assert is_green(db, manifest, admin)
    assert not can(db, "ann", READ)


@pytest.mark.smoke
def test_plan_that_opens_the_access_is_refused(db: Database, admin: dict[str, Any]) -> None:
    manifest = {"schemas": [{"name": "s"}], "roles": TEAM, "grants": [select_entry("editors", "*"), ABSENT]}
    db.fails(manifest, "access_open", 'would have SELECT on table s.t through "editors"', approve=True, **admin)

    own = {"schemas": manifest["schemas"], "grants": manifest["grants"]}
    assert Repository(db, admin).run({"roles": TEAM, "complete": False}, own).error_code == "access_open"
    assert "ann" not in db.members("editors")


def test_usage_that_makes_a_function_callable_is_refused(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, "CREATE FUNCTION s.f() RETURNS int LANGUAGE sql AS 'SELECT 1'; REVOKE USAGE ON SCHEMA s FROM ann")
    closed = {**ABSENT, "privileges": "EXECUTE", "object": {"type": "function", "schema": "s", "name": "f"}}
    assert is_green(db, {"grants": [closed]}, admin)
    db.fails({"grants": [closed, select_entry("ann", "u")]}, "access_open", "s.f() through PUBLIC", **admin)


def test_connect_remains_through_public(db: Database, admin: dict[str, Any]) -> None:
    closed = {**ABSENT, "privileges": "CONNECT", "object": {"type": "database"}}
    assert [each["objects"] for each in find_open(db, {"grants": [closed]}, admin)] == [[f"database {db.name}"]]


def test_open_database_does_not_hold_up_an_offboarding(db: Database, admin: dict[str, Any]) -> None:
    db.sql("GRANT SELECT ON s.t TO PUBLIC")
    shared = {"roles": [{"name": "ben", "login": False}], "complete": False}
    result = Repository(db, admin).run(shared, {"grants": [ABSENT]})
    assert (result.error_code, db.attribute("ben", "rolcanlogin")) == ("partially_applied", False)
    assert f'in database "{db.name}", role "ann" has SELECT' in result.msg


@pytest.mark.parametrize("purpose", ["unmanaged schema", "override", "default privilege"])
def test_entry_that_keeps_a_direct_grant_away_may_leave_a_declared_group(
    db: Database, admin: dict[str, Any], purpose: str
) -> None:
    db.sql("GRANT SELECT ON s.t TO ann")
    default = {"owner": "owner", "schema": "s", "grant": [{"role": "ann", "privileges": "SELECT", "on_type": "table"}]}
    purposes: dict[str, Any] = {
        "unmanaged schema": {},
        "override": {**MANAGED, "roles": [TEAM[0], {**TEAM[1], "privilege_reconciliation": "additive"}]},
        "default privilege": {**MANAGED, "default_privileges": [default]},
    }
    manifest = {"roles": TEAM, "grants": [select_entry("editors", "t"), ABSENT], **purposes[purpose]}
    assert db.converge(manifest, **admin).find_findings("access_accepted")
    assert is_green(db, manifest, admin)
    assert can(db, "ann", READ)

    # An entry that overrides the role's own grant is meant to close the table.
    manifest["grants"].append(select_entry("ann", "*", future=False))
    assert find_open(db, manifest, admin)


def test_temporary_access_is_not_drift(db: Database, admin: dict[str, Any]) -> None:
    db.sql("GRANT SELECT ON s.t TO editors")
    grant_temporary_access(db, admin)
    assert not db.reconcile({"grants": [ABSENT]}, check=True, **admin).find_findings("access_open")


def test_additive_mode_postpones_a_revoke_without_failing(db: Database, admin: dict[str, Any]) -> None:
    db.sql("GRANT SELECT ON s.t TO ann")
    assert db.converge({"grants": [ABSENT]}, reconciliation_mode="additive", **admin).find_skipped(reason="mode")


@pytest.mark.parametrize("default", ["IN SCHEMA s GRANT SELECT ON TABLES TO editors", "GRANT SELECT ON TABLES TO ann"])
@pytest.mark.parametrize("key", ["absent", "exclusive"])
def test_default_privilege_does_not_open_future_tables(
    db: Database, admin: dict[str, Any], default: str, key: str
) -> None:
    db.sql("GRANT editors TO ann", f"ALTER DEFAULT PRIVILEGES FOR ROLE owner {default}")
    entry = select_entry("ann", "*", state="absent") if key == "absent" else select_entry("ben", "*", exclusive=True)
    manifest: dict[str, Any] = {"grants": [entry]}
    if key == "absent" or "SCHEMA" not in default:
        (finding,) = find_open(db, manifest, admin)
        manifest["default_privileges"] = [yaml.safe_load(finding["hint"].partition(": ")[2].partition(". To")[0])]
    db.converge(manifest, approve=True, **admin)
    assert is_green(db, manifest, admin)
    as_owner(db, "CREATE TABLE s.later ()")
    assert not can(db, "ann", "TABLE s.later")


def test_exclusive_removes_the_default_privileges_of_an_ignored_role(db: Database, admin: dict[str, Any]) -> None:
    db.sql("ALTER DEFAULT PRIVILEGES FOR ROLE owner IN SCHEMA s GRANT SELECT, INSERT ON TABLES TO ann")
    db.converge({**MANAGED, "grants": [select_entry("ben", "*", exclusive=True)]}, approve=True, **admin)
    as_owner(db, "CREATE TABLE s.later ()")
    assert (can(db, "ann", "TABLE s.later"), can(db, "ann", "INSERT INTO s.later DEFAULT VALUES")) == (False, True)


def test_exclusive_does_not_hold_for_a_reader_of_all_data(db: Database, admin: dict[str, Any]) -> None:
    reserved = select_entry("editors", "t", exclusive=True)
    db.converge({"grants": [reserved]}, **admin)
    db.sql("GRANT pg_read_all_data TO ann")
    (finding,) = find_open(db, {"grants": [reserved]}, admin)
    assert (
        finding["message"] == 'role "ann" has SELECT on table s.t through "pg_read_all_data", despite exclusive: true'
    )
    db.converge({"grants": [{**reserved, "role": ["editors", "ann"]}]}, **admin)


def test_exclusive_column_does_not_hold_beside_a_whole_table(db: Database, admin: dict[str, Any]) -> None:
    as_owner(db, "CREATE SCHEMA p; GRANT USAGE ON SCHEMA p TO ann; CREATE TABLE p.child () INHERITS (s.t)")
    db.sql("GRANT SELECT ON s.t, p.child TO ann, ben, postgres")
    grants = [select_entry("editors", "t", columns="note", exclusive=True), select_entry("ben", "t")]
    (finding,) = find_open(db, {"grants": grants}, admin)
    assert (finding["roles"], finding["objects"]) == (["ann"], ["table p.child (note)", "table s.t (note)"])

    grants += [select_entry("ann", "t"), select_entry("ann", "t", columns="note", state="absent")]
    db.converge({"grants": grants}, **admin)
    for table in ("s.t", "p.child"):
        assert [can(db, "ann", f"SELECT {column} FROM {table}") for column in ("id", "note")] == [True, False]


@pytest.mark.versions(min=16)
@pytest.mark.parametrize("member_of", [{"member_of": "editors"}, {}], ids=["declared", "undeclared"])
def test_role_that_still_inherits_fails(db: Database, admin: dict[str, Any], member_of: dict[str, str]) -> None:
    ann = {"name": "ann", "login": True}
    db.converge({"roles": [{**ann, "member_of": "editors"}], "grants": [select_entry("editors", "t")]}, **admin)
    (finding,) = find_open(db, {"roles": [{**ann, "inherit": False, **member_of}]}, admin)
    assert finding["message"] == 'role "ann" inherits from "editors", despite inherit: false'
    assert can(db, "ann", READ)

    manifest = {"roles": [{**ann, "inherit": False, "member_of": [{"name": "editors", "inherit": False}]}]}
    db.converge(manifest, approve=True, **admin)
    assert not can(db, "ann", READ)


@pytest.mark.versions(min=16)
def test_membership_that_inherits_through_another_group_is_refused(db: Database, tmp_path: Path) -> None:
    def declare(**options: bool) -> dict[str, Any]:
        web = {"name": "web", "member_of": [{"name": "office", "inherit": False}, {"name": "staff", **options}]}
        return {"roles": [{"name": "office"}, {"name": "staff", "member_of": "office"}, web]}

    db.fails(declare(), "access_open", 'role "web" would inherit from "office" through "staff"')
    db.converge(declare(inherit=True))
    db.export(tmp_path)


@pytest.mark.parametrize(
    "migration", ["ALTER TABLE s.t RENAME TO renamed", "ALTER TABLE s.t SET SCHEMA p", "ALTER SCHEMA s RENAME TO q"]
)
def test_assertion_does_not_outlive_its_object(db: Database, admin: dict[str, Any], migration: str) -> None:
    assertion = {"role": "ann", "may_not": "read", "object": {"type": "table", "schema": "s", "name": "t"}}
    as_owner(db, "CREATE SCHEMA p", migration)
    (finding,) = find_open(db, {"assertions": [assertion], "roles": [{"name": "ben", "login": False}]}, admin)
    assert (finding["path"], db.attribute("ben", "rolcanlogin")) == ("assertions[0]", False)

    grant = select_entry("ann", "*", future=False)
    grant["object"]["schema"] = ["p", "q" if "TO q" in migration else "s"]
    db.fails({"assertions": [assertion], "grants": [grant]}, "access_open", "does not exist", **admin)
    assert db.converge({"assertions": [{**assertion, "if_exists": True}], "grants": [grant]}, **admin).warnings == []


@pytest.mark.parametrize(
    ("setup", "path"), [("GRANT editors TO ann", 'through "editors"'), ("ALTER ROLE ann SUPERUSER", "as a superuser")]
)
def test_entry_that_cancels_an_implied_usage_has_a_note_for_other_access(
    db: Database, admin: dict[str, Any], setup: str, path: str
) -> None:
    db.sql(setup)
    (note,) = db.converge({"grants": [select_entry("ann", "t"), NO_USAGE]}, **admin).find_findings("access_accepted")
    assert path in note["message"]
    assert find_open(db, {"grants": [NO_USAGE]}, admin)


def test_owner_of_the_schema_has_no_implied_usage_to_cancel(db: Database) -> None:
    create_shop(db, lambda *_roles: {})
    db.sql("ALTER SCHEMA s OWNER TO ann")
    (finding,) = find_open(db, {"grants": [select_entry("ann", "t"), NO_USAGE]}, {})
    assert "as the owner" in finding["message"]


@pytest.mark.parametrize("role", ["pg_read_all_data", "pg_write_all_data"])
def test_export_holds_for_a_role_with_usage_on_every_schema(
    db: Database, admin: dict[str, Any], role: str, tmp_path: Path
) -> None:
    as_owner(db, f"CREATE FUNCTION s.f() RETURNS int RETURN 1; GRANT EXECUTE ON FUNCTION s.f() TO {role}")
    manifest = db.export(tmp_path)["manifest"]
    assert {**NO_USAGE, "role": role} in manifest["grants"]
    (note,) = db.changes_nothing(manifest, **admin).find_findings("access_accepted")
    assert note["message"].startswith(f'role "{role}" has USAGE on schema s')


def test_absent_usage_that_disables_a_declared_privilege_is_flagged(db: Database, admin: dict[str, Any]) -> None:
    manifest = {"grants": [select_entry("ann", "t"), NO_USAGE]}
    for severity in ("warning", "info"):
        (finding,) = db.converge(manifest, **admin).find_findings("privilege_unusable")
        assert (
            finding["message"] == 'the privileges of "ann" in grants[0] need USAGE on schema s, which grants[1] revokes'
        )
        assert finding["severity"] == severity
    assert not can(db, "ann", READ)


@pytest.mark.parametrize("other", ["pg_read_all_data", "editors", "postgres"])
def test_export_closes_no_table_that_is_open_in_another_way(db: Database, other: str, tmp_path: Path) -> None:
    create_shop(db, lambda *_roles: {})
    db.sql("ALTER DEFAULT PRIVILEGES FOR ROLE owner IN SCHEMA s GRANT SELECT ON TABLES TO ann")
    db.sql(f"GRANT SELECT ON s.t, s.u TO editors; ALTER ROLE ann NOINHERIT; GRANT {other} TO ann")
    assert "absent" not in db.export(tmp_path, roles=["ann", "owner"])["yaml"]


def test_override_is_not_called_unneeded_while_a_database_is_left_out(db: Database) -> None:
    create_shop(db, lambda *_roles: {})
    shared = {"roles": [{"name": "ann", "login": True, "privilege_reconciliation": "additive"}], "complete": False}
    databases = {"postgres": {"grants": []}, db.name: {"grants": [select_entry("ben", "renamed")]}}
    result = db.reconcile(shared, databases=databases, login_db=None, check=True)
    assert (len(result.find_findings("database_unplanned")), result.find_findings("override_unneeded")) == (1, [])


def test_declared_predefined_role_may_replace_a_direct_grant(db: Database) -> None:
    db.sql(
        "CREATE ROLE ann LOGIN IN ROLE pg_read_all_data; CREATE SCHEMA s; CREATE TABLE s.t (); GRANT SELECT ON s.t TO ann"
    )
    manifest = {"roles": [{"name": "pg_read_all_data", "external": True}], "grants": [ABSENT]}
    db.converge(manifest)
    assert is_green(db, manifest, {})


def test_export_stays_green_without_the_table_that_implied_a_usage(db: Database) -> None:
    db.sql("CREATE ROLE grp; CREATE ROLE bi LOGIN IN ROLE grp; CREATE SCHEMA s; CREATE TABLE s.t (id serial)")
    db.sql("GRANT USAGE ON SCHEMA s TO grp; GRANT USAGE ON s.t_id_seq TO grp; GRANT INSERT ON s.t TO bi")
    manifest = db.run_export()["manifest"]
    for migration in ("ALTER TABLE s.t ALTER id DROP DEFAULT", "DROP TABLE s.t"):
        db.sql(migration)
        assert is_green(db, manifest, {})


@pytest.mark.parametrize("role", ["bi LOGIN IN ROLE grp", "bi SUPERUSER"])
def test_export_with_wildcards_closes_no_unrelated_sequence(db: Database, role: str) -> None:
    db.sql(f"CREATE ROLE grp; CREATE ROLE {role}; CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO bi, grp")
    db.sql("ALTER DEFAULT PRIVILEGES IN SCHEMA s GRANT SELECT, INSERT ON TABLES TO bi")
    db.sql("CREATE TABLE s.t (id serial); CREATE SEQUENCE s.q; GRANT ALL ON s.q TO grp")
    assert is_green(db, db.run_export(wildcards=True)["manifest"], {})


def test_export_of_one_group_is_green_if_its_member_inherits_through_another(db: Database) -> None:
    db.sql("CREATE ROLE grp; CREATE ROLE team IN ROLE grp; CREATE ROLE bi LOGIN IN ROLE team")
    db.sql("GRANT grp TO bi" + (" WITH INHERIT FALSE" if db.version >= 16 else ""))
    assert is_green(db, db.run_export(roles=["grp"])["manifest"], {})
