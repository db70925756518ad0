# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Expiry changes are plan changes, and only a recorded expiry is enforced without approval."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
from harness import Database
from state_support import (
    EXPIRED_ONLY,
    LATER,
    PAST,
    SOON,
    AdminLogin,
    create_shop,
    declare,
    has,
    is_alive,
    pass_expiries,
    select_entry,
    temporary_access,
)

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
        assert any(line.startswith(f"  * {verb} ") and " ann" in line for line in result.summary), result.summary
        assert verb in result.diff[0]["after"]
    assert result.next_end is None
    pass_expiries(db)
    assert not db.reconcile({}, **EXPIRED_ONLY, **admin).changed


def test_approved_grant_cannot_lose_its_expiry(db: Database, admin: dict[str, Any]) -> None:
    db.converge(declare("membership", SOON), **admin)
    approved = db.reconcile(declare("privilege", SOON), check=True, **admin)
    db.fails(declare("privilege", None), "not_approved", approve=approved.plan_digest, **admin)


@EACH_KIND
@pytest.mark.parametrize("until", [PAST, SOON])
def test_unrecorded_expiry_is_an_ordinary_revoke(db: Database, admin: dict[str, Any], kind: str, until: str) -> None:
    db.converge(declare(kind, None), **admin)
    manifest = declare(kind, until)
    for mode in ("additive", "ends_only"):
        assert not db.reconcile(manifest, reconciliation_mode=mode, **admin).changed
    db.fails(manifest, "not_approved", plan={}, check_too=False, **admin)
    if kind != "login":
        db.fails(manifest, "plan_too_large", max_revokes=0, max_leaving=0, check_too=False, **admin)
    session = db.connect("ann")
    db.fails(manifest, "guard", "ann", check_too=False, **admin)
    assert is_alive(session)

    db.converge(manifest, approve=True, **admin)
    assert has(db, kind) is (until == SOON)
    assert is_alive(session) is ((kind, until) != ("login", PAST))


@EACH_KIND
def test_recorded_expiry_ignores_an_unapproved_edit(db: Database, admin: dict[str, Any], kind: str) -> None:
    db.converge(declare(kind, SOON), approve=True, **admin)
    assert not db.reconcile({}, **admin).changed, "deleting the entry keeps its expiry"
    pass_expiries(db)
    result = db.reconcile(declare(kind, None), plan={}, max_revokes=0, max_leaving=0, **admin)
    assert (result.error_code, result.cause, result.changed) == ("partially_applied", "not_approved", True)
    assert len(result.sql) == 1
    assert not has(db, kind)


@EACH_KIND
def test_check_mode_predicts_a_late_extension(db: Database, admin: dict[str, Any], kind: str) -> None:
    db.converge(declare(kind, SOON), approve=True, **admin)
    pass_expiries(db)
    trial = db.reconcile(declare(kind, LATER), check=True, rehearse=True, plan={}, **admin)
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
    assert db.reconcile(temporary_access(1), **admin).changed
    for until in (None, SOON):
        db.fails(declare("membership", until), "not_approved", plan={}, **admin)
    result = db.converge(declare("membership", None), approve=True, **admin)
    assert result.summary[1].startswith("  * convert temporary membership in editors for ann")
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
    outside.update(tablespace="pg_default", large_object="4711")
    if db.version >= 15:
        outside["parameter"] = "work_mem"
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
        plan = {name: {"digest": each["plan_digest"]} for name, each in planned.databases.items()}
        result = db.reconcile(declare("membership", until), plan=plan, **options)
        assert not result.failed, result
        assert (result.sql, result.state_changes) == (planned.sql, planned.state_changes)
        pass_expiries(db)
    (warning,) = db.converge({}, **EXPIRED_ONLY, **admin).warnings
    assert warning.endswith(f"await a run there: {other}")
    assert len(db.reconcile({}, login_db=other, **EXPIRED_ONLY, **admin).sql) == 1


def test_plan_script_grants_nothing_without_its_expiry(db: Database, admin: dict[str, Any], tmp_path: Path) -> None:
    db.reconcile(declare("privilege", SOON), check=True, output_dir=str(tmp_path), **admin)
    script = tmp_path / f"{db.name}.sql"
    assert "expire SELECT on table s.t for ann" in script.read_text()
    db.runs(script)
    assert not has(db, "privilege")
