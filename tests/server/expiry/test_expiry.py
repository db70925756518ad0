# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Expiry changes are plan changes, and only a recorded expiry is enforced without approval."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from tests.support.harness import Database
from tests.support.output_files import OutputFiles
from tests.support.state_store import (
    EXPIRED_ONLY,
    LATER,
    PAST,
    SOON,
    AdminLogin,
    create_shop,
    declare,
    grant_temporary_access,
    has,
    is_alive,
    pass_expiries,
    select_entry,
)
from tests.support.summaries import list_lines, read_blocks

EACH_KIND = pytest.mark.parametrize("kind", ["privilege", "membership", "login"])


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    return create_shop(db, admin_login)


@EACH_KIND
def test_every_change_to_an_expiry_needs_approval(db: Database, admin: dict[str, Any], kind: str) -> None:
    db.converge(declare(kind, None), **admin)
    for until, verb in ((SOON, "expire"), (LATER, "extend"), (SOON, "shorten"), (None, "make")):
        other = db.reconcile(declare(kind, "2092-01-01"), check=True, **admin)
        db.fails(declare(kind, until), "not_approved", approve=other.plan_digest, check_too=False, **admin)
        result = db.converge(declare(kind, until), approve=True, diff=True, **admin)
        done = {"expire": "set an expiry on", "extend": "extended", "shorten": "shortened", "make": "made"}[verb]
        assert any(line.startswith(f"~ the run {done} ") and " ann" in line for line in list_lines(result)), result
        (block,) = [own for heading, own in read_blocks(result.summary).items() if heading.startswith("~ login ann")]
        assert any("209" in entry for entry in block)
        assert verb in result.diff[0]["after"]
    assert result.next_expiry is None
    pass_expiries(db)
    assert not db.reconcile({}, **EXPIRED_ONLY, **admin).changed


@pytest.mark.smoke
def test_approved_grant_cannot_lose_its_expiry(db: Database, admin: dict[str, Any]) -> None:
    db.converge(declare("membership", SOON), **admin)
    approved = db.reconcile(declare("privilege", SOON), check=True, **admin)
    db.fails(declare("privilege", None), "not_approved", approve=approved.plan_digest, **admin)


@EACH_KIND
@pytest.mark.parametrize("until", [PAST, SOON])
def test_unrecorded_expiry_is_an_ordinary_revoke(db: Database, admin: dict[str, Any], kind: str, until: str) -> None:
    db.converge(declare(kind, None), **admin)
    manifest = {"roles": [{"name": "ann", "external": True}], **declare(kind, until)}
    for mode in ("additive", "expired_only"):
        assert not db.reconcile(manifest, reconciliation_mode=mode, **admin).changed
    db.fails(manifest, "not_approved", plan={}, check_too=False, **admin)
    if kind != "login":
        db.fails(manifest, "plan_too_large", max_revokes=0, max_member_removals=0, check_too=False, **admin)
    session = db.connect("ann")
    db.fails(manifest, "unsafe_plan", "ann", check_too=False, **admin)
    assert is_alive(session)

    db.converge(manifest, approve=True, **admin)
    assert has(db, kind) is (until == SOON)
    assert is_alive(session) is ((kind, until) != ("login", PAST))


@EACH_KIND
def test_recorded_expiry_ignores_an_unapproved_edit(db: Database, admin: dict[str, Any], kind: str) -> None:
    db.converge(declare(kind, SOON), approve=True, **admin)
    assert not db.reconcile({}, **admin).changed, "deleting the entry keeps its expiry"
    pass_expiries(db)
    result = db.reconcile(declare(kind, None), plan={}, max_revokes=0, max_member_removals=0, **admin)
    assert (result.error_code, result.cause, result.changed) == ("partially_applied", "not_approved", True)
    assert len(result.sql) == 1
    assert not has(db, kind)


def test_guard_refuses_in_the_same_way_after_an_expiry(db: Database, admin: dict[str, Any]) -> None:
    db.converge(declare("membership", SOON), **admin)
    db.sql("CREATE ROLE old LOGIN; SET ROLE owner; GRANT USAGE ON SCHEMA s TO old; RESET ROLE")
    manifest = {"schemas": [{"name": "s"}], "ignore_roles": ["ann", "ben", "editors"]}
    before = db.fails(manifest, "unsafe_plan", check_too=False, **admin)
    pass_expiries(db)
    result = db.reconcile(manifest, **admin)
    assert (result.error_code, result.changed, len(result.sql)) == ("unsafe_plan", True, 1), result
    assert result.msg.splitlines()[:-1] == before.msg.splitlines()
    assert not has(db, "membership")


@pytest.mark.slow(ci=False)
@EACH_KIND
def test_check_mode_predicts_a_late_extension(db: Database, admin: dict[str, Any], kind: str) -> None:
    db.converge(declare(kind, SOON), approve=True, **admin)
    pass_expiries(db)
    trial = db.reconcile(declare(kind, LATER), check=True, trial_apply=True, plan={}, **admin)
    result = db.converge(declare(kind, LATER), approve=True, **admin)
    assert len(result.sql) == 2
    assert (trial.sql, trial.plan_digest) == (result.sql, result.plan_digest)
    assert has(db, kind)


def test_overlapping_entry_needs_approval_to_outlast_an_expiry(db: Database, admin: dict[str, Any]) -> None:
    expiring = select_entry("ann", "*", SOON)
    db.converge({"grants": [expiring]}, **admin)
    overlapping = {"grants": [expiring, select_entry("ann", "t"), select_entry("ann", "u", columns="id")]}
    db.fails({"grants": overlapping["grants"][:2]}, "not_approved", plan={}, **admin)
    db.converge(overlapping, approve=True, **admin)
    pass_expiries(db)
    db.converge({}, **EXPIRED_ONLY, **admin)
    assert has(db, "privilege")
    assert not db.value("SELECT has_table_privilege('ann', 's.u', 'SELECT')")
    assert db.column_acl("s.u", "id") == {"ann=r/owner"}


def test_making_temporary_access_permanent_needs_approval(db: Database, admin: dict[str, Any]) -> None:
    grant_temporary_access(db, admin)
    for until in (None, SOON):
        db.fails(declare("membership", until), "not_approved", plan={}, **admin)
    result = db.converge(declare("membership", None), approve=True, **admin)
    assert result.summary[1].startswith("  ~ the run converted temporary membership in editors for ann")
    pass_expiries(db)
    assert not db.reconcile({}, **EXPIRED_ONLY, **admin).changed


def test_additive_mode_grants_and_extends_with_an_expiry(db: Database, admin: dict[str, Any]) -> None:
    for until in (SOON, LATER):
        manifest = {"roles": [{"name": "guest", "login": True, "until": until}], **declare("privilege", until)}
        db.converge(manifest, reconciliation_mode="additive", max_revokes=0, **admin)
    assert db.attribute("guest", "rolvaliduntil").year == 2095
    pass_expiries(db, SOON)
    assert not db.reconcile({}, **EXPIRED_ONLY, **admin).changed
    pass_expiries(db, LATER)
    assert len(db.converge({}, reconciliation_mode="additive", **admin).sql) == 2


def test_admin_login_cannot_be_given_an_expiry(db: Database) -> None:
    db.sql("CREATE ROLE dba LOGIN SUPERUSER")
    manifest = {"roles": [{"name": "dba", "login": True, "superuser": True, "until": SOON}]}
    db.fails(manifest, "self_protection", "once the new expiry passes", login_user="dba")


@pytest.mark.slow
@pytest.mark.each_version
def test_every_object_type_expires_after_a_rename(db: Database) -> None:
    create_shop(db, lambda *_roles: {})
    db.sql(
        "CREATE SEQUENCE s.q; CREATE TYPE s.e AS ENUM (); CREATE VIEW s.v AS SELECT 1; SELECT lo_create(4711)",
        "CREATE FUNCTION s.f(s.e) RETURNS int RETURN 1; CREATE FUNCTION s.f() RETURNS int RETURN 1",
        "CREATE FOREIGN DATA WRAPPER w; CREATE SERVER x FOREIGN DATA WRAPPER w; CREATE ROLE guest",
        "GRANT USAGE ON SCHEMA s TO PUBLIC; GRANT SELECT ON s.u TO guest",
    )
    in_schema = {"table": "t", "view": "v", "sequence": "q", "type": "e", "function": "f(e)"}
    outside = {
        "schema": "s",
        "database": db.name,
        "language": "sql",
        "foreign_data_wrapper": "w",
        "foreign_server": "x",
    }
    outside.update(tablespace="pg_default", large_object="4711", parameter="work_mem")
    objects = [{"type": kind, "schema": "s", "name": name} for kind, name in in_schema.items()]
    objects += [{"type": kind, "name": name} for kind, name in outside.items()]
    grants = [{"role": "guest", "privileges": "ALL", "object": target, "until": SOON} for target in objects]
    db.converge({"grants": [*grants, select_entry("PUBLIC", "t", SOON, columns="note")]})
    db.sql(
        'ALTER TABLE s.t RENAME TO "*"; ALTER TYPE s.e RENAME TO e2; ALTER SEQUENCE s.q SET SCHEMA public',
        'ALTER TABLE s."*" RENAME note TO remark',
        'ALTER SERVER x RENAME TO y; ALTER SCHEMA s RENAME TO "p*"; ALTER ROLE guest RENAME TO visitor',
    )
    pass_expiries(db)
    db.converge({}, **EXPIRED_ONLY)
    held = "SELECT pg_describe_object(classid, objid, objsubid) FROM pg_shdepend WHERE refobjid = 'visitor'::regrole"
    assert db.query(held) == [('table "p*".u',)]
    assert not db.column_acl('"p*"."*"', "remark")


def test_expiries_in_several_databases(db: Database, admin: dict[str, Any]) -> None:
    other = f"{db.name}_crm"
    db.sql(f"CREATE DATABASE {other} OWNER owner {db.cluster.template}")
    db.connect("owner", dbname=other).execute("CREATE SCHEMA s; CREATE TABLE s.t (id int)")
    for until in (SOON, LATER):
        databases = dict.fromkeys((db.name, other), declare("privilege", until))
        options = {"databases": databases, "login_db": None, **admin}
        planned = db.reconcile(declare("membership", until), check=True, plan={}, **options)
        plan = {"@cluster": {"digest": planned.plan_digest}}
        result = db.reconcile(declare("membership", until), plan=plan, **options)
        assert not result.failed, result
        assert (result.sql, result.state_changes) == (planned.sql, planned.state_changes)
        pass_expiries(db)
    result = db.converge({"roles": [{"name": "ben", "login": True}]}, **admin)
    (warning,) = [text for text in result.warnings if " late (due " not in text]
    assert warning.endswith(f"remain in other databases: {other}")
    assert len(db.reconcile({}, login_db=other, **EXPIRED_ONLY, **admin).find_statements("REVOKE SELECT")) == 1


def test_plan_script_grants_nothing_without_its_expiry(db: Database, admin: dict[str, Any], tmp_path: Path) -> None:
    db.reconcile(declare("privilege", SOON), check=True, output_dir=str(tmp_path), **admin)
    script = OutputFiles(tmp_path, db.name).plan
    assert "expire SELECT on table s.t for ann" in script.read_text()
    db.runs(script)
    assert not has(db, "privilege")


def test_repeated_runs_do_not_add_a_group_expiry_silently(db: Database, admin: dict[str, Any]) -> None:
    manifest = {"grants": [select_entry("editors", "t")], **declare("membership", None)}
    db.converge(manifest, **admin)
    expiring = {**manifest, "roles": [{"name": "editors", "until": SOON}, {"name": "ann", "external": True}]}
    assert not db.converge(expiring, reconciliation_mode="additive", **admin).changed
    db.converge({**expiring, "grants": []}, **admin)
    db.fails(expiring, "plan_too_large", max_revokes=0, check_too=False, **admin)


def test_expiring_group_gets_no_future_tables(db: Database, admin: dict[str, Any]) -> None:
    db.converge({"roles": [{"name": "project", "until": SOON}], "grants": [select_entry("project", "*")]}, **admin)
    assert db.defaults() == {}


def test_new_membership_expires_although_additive_mode_skips_the_role(db: Database, admin: dict[str, Any]) -> None:
    db.converge({**declare("login", SOON), **declare("membership", None)}, reconciliation_mode="additive", **admin)
    pass_expiries(db)
    db.converge({}, **EXPIRED_ONLY, **admin)
    assert (has(db, "login"), has(db, "membership")) == (True, False)


def test_login_expires_although_it_granted_its_group_onward(db: Database, admin: dict[str, Any]) -> None:
    memberships = [{"role": "editors", "members": [{"name": "ann", "admin": True}]}]
    db.converge({**declare("login", SOON), "memberships": memberships}, approve=True, **admin)
    db.connect("ann").execute("GRANT editors TO ben")
    pass_expiries(db)
    db.reconcile({}, **EXPIRED_ONLY, **admin)
    assert not has(db, "login")


def test_check_mode_predicts_a_retirement_that_an_expiry_unblocks(db: Database, admin: dict[str, Any]) -> None:
    db.converge({**declare("login", SOON), **declare("privilege", None)}, approve=True, **admin)
    db.sql("REVOKE USAGE ON SCHEMA s FROM ann")
    db.connect("ann")
    pass_expiries(db)
    assert db.converge({"retirements": [{"role": "ann"}]}, approve=True, **admin).sql[-1] == 'DROP ROLE "ann"'


@pytest.mark.versions(min=16)
@pytest.mark.parametrize("kind", ["privilege", "membership"])
def test_expiry_that_the_admin_could_not_enforce_is_refused(db: Database, kind: str) -> None:
    admin = create_shop(db, db.create_admin)
    db.sql("REVOKE owner FROM adm; GRANT SELECT ON s.t TO ann; GRANT editors TO ann WITH SET FALSE")
    db.fails(declare(kind, SOON), "insufficient_privilege", **admin)


def test_undo_script_does_not_restore_temporary_access(db: Database, admin: dict[str, Any], tmp_path: Path) -> None:
    grant_temporary_access(db, admin)
    db.converge({"roles": [{"name": "editors"}]}, approve=True, output_dir=str(tmp_path), **admin)
    script = OutputFiles(tmp_path, db.name).undo
    db.runs(script)
    assert not has(db, "membership")


def test_unreachable_database_delays_no_expiry_in_the_others(db: Database, admin: dict[str, Any]) -> None:
    db.converge({**declare("privilege", SOON), **declare("membership", SOON)}, **admin)
    pass_expiries(db)
    result = db.reconcile(databases={"missing": {}, db.name: {}}, login_db=None, **admin)
    assert (result.error_code, len(result.sql)) == ("partially_applied", 2)


def test_last_possible_date(db: Database) -> None:
    assert db.converge(declare("login", "9999-12-31")).next_expiry == "9999-12-31 23:59:59+00"


def test_expiring_role_cannot_get_a_grant_option(db: Database, admin: dict[str, Any]) -> None:
    """Its onward grants would block the revoke."""
    manifest = {**declare("login", SOON), "grants": [select_entry("ann", "t", with_grant_option=True)]}
    db.fails(manifest, "manifest_invalid", "with_grant_option", **admin)


@pytest.mark.versions(min=16)
def test_temporary_record_spares_the_membership_of_another_grantor(db: Database) -> None:
    admin = create_shop(db, db.create_admin)
    grant_temporary_access(db, admin)
    db.sql("GRANT editors TO ann; REVOKE editors FROM ann GRANTED BY adm")
    pass_expiries(db)
    assert db.converge({}, state_owner="adm", **EXPIRED_ONLY).sql == []


def test_temporary_access_expires_after_its_grantor_is_retired(db: Database) -> None:
    admin = create_shop(db, db.create_admin)
    grant_temporary_access(db, admin)
    db.sql("REASSIGN OWNED BY adm TO postgres")
    db.state.execute("REASSIGN OWNED BY adm TO postgres")
    assert not db.reconcile({"retirements": [{"role": "adm", "drop_owned": True}]}, approve=True).failed
    pass_expiries(db)
    db.converge({}, **EXPIRED_ONLY)
    assert not has(db, "membership")


@pytest.mark.slow(ci=False)
@pytest.mark.parametrize("obstacle", ["ALTER TABLE {} ADD extra int", "ALTER TABLE {} OWNER TO postgres; COMMIT"])
def test_many_obstacles_do_not_keep_other_access_from_expiring(db: Database, obstacle: str) -> None:
    admin = create_shop(db, db.create_admin)
    tables = [f"s.t{number}" for number in range(200 if "ADD" in obstacle else 8)]
    roles = [f"r{number}" for number in range(2 if "ADD" in obstacle else 100)]
    db.connect("owner").execute(";".join(f"CREATE TABLE {table} ()" for table in tables))
    manifest = {
        "roles": [{"name": role} for role in roles],
        "grants": [select_entry(role, "*", SOON) for role in roles],
    }
    assert db.reconcile(manifest, **admin).changed
    pass_expiries(db)
    db.connect(autocommit=False).execute(";".join(obstacle.format(table) for table in tables[::2]))
    assert db.reconcile({}, **EXPIRED_ONLY, **admin).error_code == "partially_applied"
    remaining = db.query("SELECT oid::regclass::text FROM pg_class WHERE relacl::text ~ ',r\\d+='")
    assert {table for (table,) in remaining} == set(tables[::2])


@pytest.mark.parametrize("statement", ["ALTER ROLE ann LOGIN", "GRANT editors TO ann"])
def test_new_expiry_of_a_reinstated_role_is_a_revoke(db: Database, admin: dict[str, Any], statement: str) -> None:
    """The record of the enforced expiry must not make the new one look like an extension."""
    assert db.reconcile(declare("login", SOON), approve=True, **admin).changed
    pass_expiries(db)
    assert db.reconcile({}, **EXPIRED_ONLY, **admin).changed
    db.connect(admin.get("login_user", "postgres")).execute(statement)
    assert db.reconcile(declare("login", SOON), reconciliation_mode="additive", **admin).state_changes == []
    db.converge(declare("login", SOON), approve=True, **admin)


def test_expiry_follows_a_schema_that_its_plan_created(db: Database, admin: dict[str, Any]) -> None:
    grant = {"role": "ann", "privileges": "CREATE", "object": {"type": "schema", "name": "new"}, "until": SOON}
    db.converge({"schemas": [{"name": "new"}], "grants": [grant]}, **admin)
    db.sql("ALTER SCHEMA new RENAME TO renamed")
    pass_expiries(db)
    db.converge({}, **EXPIRED_ONLY, **admin)
    assert not db.value("SELECT has_schema_privilege('ann', 'renamed', 'CREATE')")


def test_expiry_follows_a_recreated_table(db: Database, admin: dict[str, Any]) -> None:
    assert db.reconcile({"grants": [select_entry("ann", "u", SOON)]}, **admin).changed
    db.connect("owner").execute("DROP TABLE s.u; CREATE TABLE s.u (); GRANT SELECT ON s.u TO ann")
    db.converge({"grants": [select_entry("ann", "u", SOON)]}, **admin)
    db.sql("ALTER TABLE s.u RENAME TO renamed")
    pass_expiries(db)
    assert db.reconcile({}, **EXPIRED_ONLY, **admin).changed
    assert not db.value("SELECT has_table_privilege('ann', 's.renamed', 'SELECT')")


@pytest.mark.versions(min=16)
def test_temporary_access_expires_after_its_grantor_is_reinstated(db: Database) -> None:
    """A plan that removes the grantor from the group grants the temporary membership again, as another role."""
    admin = create_shop(db, db.create_admin)
    grant_temporary_access(db, admin)
    demoted = {"roles": [{"name": "adm", "login": True, "member_of": []}]}
    assert db.reconcile(demoted, state_owner="adm", approve=True).changed
    assert has(db, "membership")
    db.sql("GRANT editors TO adm WITH ADMIN OPTION")
    pass_expiries(db)
    db.converge({}, state_owner="adm", **EXPIRED_ONLY)
    assert not has(db, "membership")


@pytest.mark.smoke
def test_expired_role_gets_no_default_privileges(db: Database, admin: dict[str, Any]) -> None:
    grants = [{"role": name, "privileges": "SELECT", "on_type": "table"} for name in ("ann", "ben")]
    manifest = {
        "roles": [{"name": "ann", "login": True, "until": PAST}],
        "default_privileges": [{"owner": "owner", "schema": "s", "grant": grants}],
    }
    db.converge(manifest, approve=True, **admin)
    assert db.defaults() == {("owner", "s", "r"): {"ben=r/owner"}}


@pytest.mark.smoke
def test_grant_expires_with_its_role(db: Database, admin: dict[str, Any]) -> None:
    db.converge({"roles": [{"name": "team", "until": SOON}], "grants": [select_entry("team", "t", LATER)]}, **admin)
    assert db.value("SELECT has_table_privilege('team', 's.t', 'SELECT')")
    pass_expiries(db, SOON)
    assert db.reconcile(**EXPIRED_ONLY, **admin).changed
    assert not db.value("SELECT has_table_privilege('team', 's.t', 'SELECT')")


@pytest.mark.parametrize("expiring", ["grant", "role"])
def test_expiry_removes_an_existing_grant_option(db: Database, admin: dict[str, Any], expiring: str) -> None:
    """With the option, the grantee could block the revocation by granting the privilege to another role."""
    db.sql("GRANT SELECT ON s.t TO editors, ben WITH GRANT OPTION")
    manifests = {
        "grant": {"grants": [select_entry("editors", "t", SOON), select_entry("ben", "t")]},
        "role": {
            "roles": [{"name": "editors", "until": SOON}],
            "grants": [{**select_entry("editors", "t"), "role": ["editors", "ben"]}],
        },
    }
    db.converge(manifests[expiring], **admin)
    assert db.acl("s.t") == {f"owner={db.full}/owner", "editors=rw/owner", "ben=r*/owner"}
    pass_expiries(db)
    db.converge({}, **EXPIRED_ONLY, **admin)
    assert not db.value("SELECT has_table_privilege('editors', 's.t', 'SELECT')")
