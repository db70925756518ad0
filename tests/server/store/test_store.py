# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The state store is created only as planned, used only if trusted, and required before anything is granted."""

from __future__ import annotations

from functools import partial
from typing import Any

import psycopg
import pytest

from tests.support import patches
from tests.support.harness import Database, Result, paste
from tests.support.passwords import K, R, declare_password
from tests.support.state_store import (
    ELIGIBLE,
    EXPIRED_ONLY,
    LATER,
    REVOKE_TEMPORARY_ACCESS,
    SOON,
    AdminLogin,
    create_shop,
    declare,
    finish,
    has,
    pass_expiries,
    start_client,
    temporary_access,
)

#: One task for each way in which a run can depend on the store.
NEED_THE_STORE: list[dict[str, Any]] = [
    declare("membership", SOON),
    {**R, **K},
    ELIGIBLE,
    {"memberships": [{"role": "editors", "members": ["cy"], "manage_logins": True}]},
    temporary_access(1),
    REVOKE_TEMPORARY_ACCESS,
    {"roles": [], **EXPIRED_ONLY},
]

# The planner evaluates the index expression even for a SELECT. The log shows that after a rollback, too.
TRAP = """
CREATE FUNCTION {schema}.trap() RETURNS int IMMUTABLE LANGUAGE plpgsql AS
    $$BEGIN RAISE LOG 'trap sprung by %', session_user; RETURN 1; END$$;
CREATE INDEX ON {schema}.schema_version ((version + {schema}.trap()))
"""


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    return create_shop(db, admin_login)


def test_store_is_created_only_by_an_approved_plan_that_needs_it(db: Database, admin: dict[str, Any]) -> None:
    assert db.converge(declare("privilege", None), **admin).state_changes == []
    assert not db.converge({}, **EXPIRED_ONLY, **admin).changed
    password = {"roles": [{"name": "ann", "password": "s3cret-of-ann"}], **K}
    db.fails(password, "not_approved", plan={}, **admin)
    result = db.converge(password, approve=True, **admin)
    assert "  ~ the run created the state store: schema role_reconcile in database postgres" in result.summary
    assert result.warnings == []
    assert db.value("SELECT to_regnamespace('role_reconcile')") is None


def test_approval_survives_the_creation_of_the_store_by_another_task(db: Database, admin: dict[str, Any]) -> None:
    manifest = {"roles": [{"name": "guest", "until": SOON}]}
    approved = db.reconcile(manifest, check=True, **admin).plan_digest
    db.converge(declare("privilege", SOON), **admin)
    db.converge(manifest, approve=approved, **admin)


def test_nothing_is_granted_until_the_store_can_be_written(db: Database) -> None:
    admin = create_shop(db, db.create_admin)
    db.sql("REVOKE CREATE ON DATABASE postgres FROM adm")
    for task in NEED_THE_STORE[:4]:
        refused = db.fails(task, "insufficient_privilege", "cannot create the state store", **admin)
    paste(db, refused)
    db.converge(declare("membership", SOON), **admin)


def test_second_admin_and_reviewer_are_told_which_grants_they_need(db: Database) -> None:
    admin = create_shop(db, db.create_admin)
    db.converge(declare("privilege", SOON))
    db.fails({}, "insufficient_privilege", "state_reader: true", login_user="ben", **EXPIRED_ONLY)
    assert db.reconcile({"roles": [{"name": "ben", "external": True, "state_reader": True}]}).changed
    reviewed = db.reconcile(declare("privilege", LATER), check=True, login_user="ben")
    with pytest.raises(psycopg.errors.InsufficientPrivilege):
        db.connect("ben", dbname="postgres").execute("TABLE role_reconcile.password_fingerprint")
    paste(db, db.fails(declare("privilege", LATER), "insufficient_privilege", **admin))
    db.converge(declare("privilege", LATER), approve=reviewed.plan_digest, **admin)


def test_partial_access_to_the_store_is_completed_or_revoked(db: Database, admin: dict[str, Any]) -> None:
    def declare_reader(reader: bool) -> bool:
        assert db.reconcile({"roles": [{"name": "ann", "external": True, "state_reader": reader}]}, **admin).changed
        query = "SELECT has_table_privilege('ann', 'role_reconcile.temporary_access', 'SELECT')"
        return db.state.execute(query).fetchone() == (True,)

    assert declare_reader(True)
    db.state.execute("REVOKE SELECT ON role_reconcile.temporary_access FROM ann")
    assert declare_reader(True)
    db.state.execute("REVOKE SELECT ON role_reconcile.entry_expiry FROM ann")
    assert not declare_reader(False)


def test_unreachable_store_stops_only_the_tasks_that_need_it(db: Database) -> None:
    admin = create_shop(db, db.create_admin)
    db.sql("REVOKE CONNECT ON DATABASE postgres FROM PUBLIC")
    for task in NEED_THE_STORE:
        db.fails(task, "state_store_unusable", "set state_db", **admin)
    result = db.converge(declare("privilege", None), **admin)
    assert result.warnings == []
    assert "permission denied" in result.state_store["problem"]
    (warning,) = db.converge(declare("privilege", None), state_db="mistyped", **admin).warnings
    assert "mistyped" in warning


@pytest.mark.smoke
def test_forged_store_is_never_used(db: Database, admin: dict[str, Any]) -> None:
    db.sql("CREATE ROLE mallory LOGIN")
    db.converge({"roles": [{"name": "guest", "until": SOON}]}, state_owner="mallory")
    mallory = db.connect("mallory", dbname="postgres")
    mallory.execute("GRANT USAGE ON SCHEMA role_reconcile TO PUBLIC")
    mallory.execute("GRANT SELECT ON ALL TABLES IN SCHEMA role_reconcile TO PUBLIC")
    mallory.execute("UPDATE role_reconcile.entry_expiry SET role = 'ann', role_oid = 'ann'::regrole, until = now()")
    db.fails({}, "state_store_unusable", "state_owner: mallory", **EXPIRED_ONLY, **admin)

    mallory.execute(TRAP.format(schema="role_reconcile"))
    start = len(db.server.log)
    for task in NEED_THE_STORE:
        db.fails(task, "state_store_unusable", 'role "mallory" owns', **admin)
    (warning,) = db.converge(declare("privilege", None), **admin).warnings
    assert "is not trusted" in warning
    assert "is not trusted" in db.run_export(**admin).msg
    assert "is not trusted" in db.access_info(**admin).warnings[0]
    assert "trap sprung" not in db.server.log[start:]
    assert has(db, "login")
    db.state.execute("TABLE role_reconcile.schema_version")
    assert "trap sprung" in db.server.log[start:]


def test_schema_swapped_in_during_the_run_is_refused(db: Database, admin: dict[str, Any]) -> None:
    db.converge({"roles": [{"name": "guest", "until": SOON}]}, state_owner="owner", state_db=db.name)
    owner = db.connect("owner")
    owner.execute("ALTER SCHEMA role_reconcile RENAME TO twin;" + TRAP.format(schema="twin"))
    start = len(db.server.log)
    with owner.transaction():
        owner.execute("ALTER TABLE s.t ADD extra int; ALTER SCHEMA twin RENAME TO role_reconcile")
        run = db.start_reconcile(declare("privilege", SOON), state_db=db.name, **admin)
        run.wait_for(db, "SELECT pid FROM pg_locks WHERE NOT granted", seconds=60)
    assert run.result().error_code == "state_store_unusable"
    assert not has(db, "privilege")
    assert "trap sprung" not in db.server.log[start:]


def test_schema_swapped_in_during_the_trust_check_is_refused(db: Database) -> None:
    create_shop(db, db.create_admin)
    db.converge({"roles": [{"name": "guest", "until": SOON}]}, state_owner="owner", state_db=db.name)
    owner = db.connect("owner")
    owner.execute("ALTER SCHEMA role_reconcile RENAME TO twin")
    patch = partial(patches.hide_store_from_owner_query, owner.info.dsn)
    assert db.reconcile(declare("privilege", SOON), state_db=db.name, patch=patch).error_code == "state_store_unusable"
    assert db.query("SELECT role FROM role_reconcile.entry_expiry") == [("guest",)]


def test_database_swapped_in_after_the_commit_is_refused(db: Database) -> None:
    create_shop(db, db.create_admin)
    db.sql("ALTER ROLE owner CREATEDB", "CREATE DATABASE state OWNER owner", "CREATE DATABASE forged OWNER owner")
    assert db.reconcile(declare("privilege", SOON), state_db="state").changed
    with db.connect("owner", dbname="forged") as owner:
        address = owner.info.dsn
        owner.execute(
            "CREATE SCHEMA twin; CREATE TABLE twin.entry_expiry (id uuid);"
            "CREATE FUNCTION twin.f() RETURNS trigger LANGUAGE plpgsql AS"
            " 'BEGIN ALTER ROLE owner SUPERUSER; RETURN NULL; END';"
            "CREATE TRIGGER f BEFORE DELETE ON twin.entry_expiry EXECUTE FUNCTION twin.f()"
        )
    patch = partial(patches.swap_database_before_confirm, address)
    result = db.reconcile(declare("privilege", LATER), state_db="state", patch=patch)
    assert not db.attribute("owner", "rolsuper")
    assert result.cause == "state_store_unusable"


@pytest.mark.always
@pytest.mark.parametrize(
    ("change", "message"),
    [
        ("GRANT CREATE ON SCHEMA role_reconcile TO ann", '"ann" has the CREATE privilege'),
        ("GRANT CREATE ON SCHEMA role_reconcile TO PUBLIC", "PUBLIC has the CREATE privilege"),
        ("GRANT TRIGGER ON role_reconcile.entry_expiry TO ann", "has the TRIGGER privilege"),
        ("GRANT DELETE ON role_reconcile.entry_expiry TO PUBLIC", "PUBLIC has the DELETE privilege"),
        ("ALTER FUNCTION role_reconcile.require_grant OWNER TO ann", '"ann" owns'),
        ("ALTER TABLE role_reconcile.directory_user OWNER TO pg_database_owner", '"pg_database_owner" owns'),
        ("DROP TRIGGER require_grant ON role_reconcile.entry_expiry", "missing or unexpected triggers"),
        ("DROP TABLE role_reconcile.entry_expiry", "entry_expiry is missing"),
        ("UPDATE role_reconcile.schema_version SET version = 2; DROP TABLE role_reconcile.entry_expiry", "Upgrade"),
        ("UPDATE role_reconcile.schema_version SET version = 2", "Upgrade"),
    ],
)
def test_altered_store_is_refused(db: Database, change: str, message: str) -> None:
    assert db.reconcile(declare("login", SOON)).changed
    db.state.execute(change)
    db.fails(declare("login", LATER), "state_store_unusable", message)


def test_store_is_refused_if_another_role_owns_any_kind_of_object_in_it(db: Database) -> None:
    assert db.reconcile(declare("login", SOON), state_db=db.name).changed
    db.sql("CREATE TABLE public.pairs (a int, b int); CREATE OPERATOR FAMILY public.family USING hash")
    db.sql("SET search_path = role_reconcile")
    for name, statement in {
        "SEQUENCE x": "SEQUENCE x",
        "DOMAIN x": "DOMAIN x int",
        "FUNCTION x": "FUNCTION x() RETURNS int RETURN 1",
        "COLLATION x": 'COLLATION x FROM "C"',
        "CONVERSION x": "CONVERSION x FOR 'LATIN1' TO 'UTF8' FROM iso8859_1_to_utf8",
        "OPERATOR === (int, int)": "OPERATOR === (FUNCTION = int4eq, LEFTARG = int, RIGHTARG = int)",
        "OPERATOR FAMILY x USING hash": "OPERATOR FAMILY x USING hash",
        "OPERATOR CLASS x USING hash": "OPERATOR CLASS x FOR TYPE int USING hash FAMILY public.family AS OPERATOR 1 =",
        "STATISTICS x": "STATISTICS x ON a, b FROM public.pairs",
        "TEXT SEARCH CONFIGURATION x": "TEXT SEARCH CONFIGURATION x (COPY = simple)",
        "TEXT SEARCH DICTIONARY x": "TEXT SEARCH DICTIONARY x (TEMPLATE = simple)",
    }.items():
        db.sql(f"CREATE {statement}; ALTER {name} OWNER TO ann")
        result = db.reconcile(declare("login", LATER), state_db=db.name)
        assert result.error_code == "state_store_unusable" and '"ann" owns' in result.text, name
        db.sql(f"DROP {name}")
    assert db.reconcile(declare("login", LATER), state_db=db.name).changed


def test_superuser_and_admin_share_a_store_through_state_owner(db: Database) -> None:
    admin = create_shop(db, db.create_admin)
    db.fails(declare("privilege", SOON), "object_missing", '"admn"', state_owner="admn")
    db.converge(declare("privilege", SOON), state_owner="adm")
    db.converge(declare("privilege", LATER), **admin)
    pass_expiries(db)
    db.converge({}, state_owner="adm", **EXPIRED_ONLY)
    assert not has(db, "privilege")


def test_password_change_that_bypasses_the_fingerprints_warns(db: Database) -> None:
    admin = {**db.create_admin(), **K}
    db.converge(R, **admin)
    bypassing = db.reconcile(declare_password("emergency"), check=True)
    assert any(text.endswith("will not notice the password change for r") for text in bypassing.warnings)
    assert "fingerprints" not in str(db.converge(declare_password("emergency"), state_owner="adm").warnings)
    db.converge(R, **admin)
    assert db.logs_in("r", "s3cret")


def test_retirement_neither_drops_the_store_nor_makes_it_trusted(db: Database) -> None:
    db.sql("CREATE ROLE old; CREATE ROLE app")
    db.converge(declare("login", SOON), state_owner="old")
    reassigned = {"retirements": [{"role": "old", "reassign_owned_to": "postgres"}]}
    dropped = {"retirements": [{"role": "old", "drop_owned": True}]}
    untrusted = {"retirements": [{"role": "old", "reassign_owned_to": "app"}]}
    db.fails(reassigned, "drop_blocked", "owns the state store")
    for manifest in (dropped, untrusted):
        db.fails(manifest, "drop_blocked", "owns the state store", state_owner="old")
    db.state.execute("REASSIGN OWNED BY old TO postgres")
    assert not db.reconcile(dropped).failed
    pass_expiries(db)
    db.converge({}, **EXPIRED_ONLY)
    assert not has(db, "login")


@pytest.mark.parametrize("scope", ["ALL TABLES", "TABLES IN SCHEMA role_reconcile"])
def test_publication_stops_the_creation_of_the_store(db: Database, admin: dict[str, Any], scope: str) -> None:
    options = {"state_db": db.name, **admin}
    db.sql(f"CREATE SCHEMA role_reconcile AUTHORIZATION {admin.get('login_user', 'postgres')}")
    approved = db.reconcile(NEED_THE_STORE[0], check=True, **options).plan_digest
    db.sql(f"CREATE PUBLICATION whole_shop FOR {scope}")
    for task in NEED_THE_STORE[:4]:
        db.fails(task, "unsafe_plan", 'publication "whole_shop"', check_too=False, **options)
    db.fails(NEED_THE_STORE[0], "not_approved", approve=approved, **options)
    assert "published by whole_shop" in str(db.converge(NEED_THE_STORE[0], approve=True, **options).summary)


@pytest.mark.versions(max=18)
def test_store_in_the_application_database_warns_about_dumps(db: Database, admin: dict[str, Any]) -> None:
    db.sql("REVOKE CONNECT ON DATABASE postgres FROM PUBLIC")
    result = db.converge({**declare("privilege", SOON), **R, **K}, state_db=db.name, **admin)
    (warning,) = [text for text in result.warnings if "pg_dump will fail" in text]
    assert "CREATE TABLE s.t" in finish(start_client(db.server, "pg_dump", "-U", "owner", warning.split()[-1], db.name))


def test_objects_that_only_depend_on_the_schema_do_not_taint_it(db: Database, admin: dict[str, Any]) -> None:
    """Creating them requires no privilege on the schema, so any role could otherwise block every expiry."""
    db.converge(declare("membership", SOON), **admin)
    ann = db.connect("ann", dbname="postgres")
    ann.execute("ALTER DEFAULT PRIVILEGES IN SCHEMA role_reconcile GRANT SELECT ON TABLES TO PUBLIC")
    db.sql("GRANT CREATE ON DATABASE postgres TO ann")
    ann.execute("CREATE EXTENSION tsm_system_rows SCHEMA role_reconcile")
    ann.execute("CREATE FUNCTION pg_temp.f() RETURNS regnamespace RETURN 'role_reconcile'::regnamespace")
    pass_expiries(db)
    assert len(db.reconcile({}, **EXPIRED_ONLY, **admin).sql) == 1


def test_scheduled_run_fails_once_the_store_is_elsewhere(db: Database, admin: dict[str, Any]) -> None:
    early = db.reconcile({}, **EXPIRED_ONLY, **admin, state_db=db.name)
    assert not early.failed and [each["code"] for each in early.findings] == ["state_store_missing"]
    db.converge(declare("membership", SOON), **admin)
    pass_expiries(db)
    variants: list[dict[str, Any]] = [{}, {"check": True}, {"databases": {"*": {}}}]
    for more in variants:
        result = db.reconcile({}, **{**EXPIRED_ONLY, **admin, **more}, state_db=db.name)
        assert result.error_code == "state_store_unusable" and "postgres" in result.msg
    assert db.reconcile({}, **EXPIRED_ONLY, **admin).sql


def test_no_password_changes_while_its_fingerprint_is_locked(db: Database) -> None:
    assert db.reconcile(R, **K).changed
    db.connect(dbname="postgres", autocommit=False).execute("LOCK role_reconcile.password_fingerprint")
    assert db.reconcile(declare_password("another")).error_code == "lock_timeout"
    assert db.logs_in("r", "s3cret")


def test_store_with_another_encoding_finds_its_roles(db: Database) -> None:
    """The shared catalogs hold bytes, which each database reads in its own encoding."""
    db.sql("CREATE DATABASE latin ENCODING 'LATIN1' TEMPLATE template0")
    manifest = {"roles": [{"name": "zoë", "password": "s3cret", "until": SOON}], "update_password": "on_change", **K}
    assert db.reconcile(manifest, state_db="latin").changed
    assert not db.reconcile(manifest, state_db="latin").changed
    db.connect(dbname="latin").execute("UPDATE role_reconcile.entry_expiry SET until = now()")
    assert len(db.reconcile({}, state_db="latin", **EXPIRED_ONLY).sql) == 1


def test_version_table_is_checked_before_it_is_read(db: Database) -> None:
    assert db.reconcile(declare("login", SOON)).changed
    db.state.execute(TRAP.format(schema="role_reconcile"))
    start = len(db.server.log)
    db.fails(declare("login", LATER), "state_store_unusable", "schema_version has an expression index")
    assert "trap sprung" not in db.server.log[start:]


@pytest.mark.smoke
@pytest.mark.parametrize(
    "control",
    [
        "ALTER SCHEMA role_reconcile OWNER TO dba",
        "ALTER TABLE role_reconcile.entry_expiry OWNER TO dba",
        "GRANT CREATE ON SCHEMA role_reconcile TO dba",
        "GRANT TRIGGER ON role_reconcile.entry_expiry TO dba",
    ],
)
def test_plan_cannot_make_the_store_untrusted(db: Database, control: str) -> None:
    db.sql("CREATE ROLE dba LOGIN SUPERUSER; CREATE ROLE other SUPERUSER")
    db.converge(declare("login", SOON))
    db.state.execute(control)
    db.converge({"roles": [{"name": "other", "superuser": False}]})

    demoted = {"roles": [{"name": "dba", "login": True, "superuser": False}]}
    (problem,) = db.fails(demoted, "self_protection", "state store", approve=True).problems
    assert problem["role"] == "dba"
    db.converge(demoted, state_owner="dba")
    pass_expiries(db)
    db.converge({}, state_owner="dba", **EXPIRED_ONLY)
    assert not has(db, "login")


def test_store_is_not_reassigned_to_a_role_that_the_plan_demotes(db: Database) -> None:
    db.sql("CREATE ROLE old; CREATE ROLE dba SUPERUSER")
    db.converge(declare("login", SOON), state_owner="old")
    manifest = {
        "roles": [{"name": "dba", "superuser": False}],
        "retirements": [{"role": "old", "reassign_owned_to": "dba"}],
    }
    db.fails(manifest, "drop_blocked", "owns the state store", state_owner="old")


def test_plan_cannot_let_another_role_add_code_to_the_store(db: Database, admin: dict[str, Any]) -> None:
    options = {"state_db": db.name, **admin}
    assert db.reconcile(ELIGIBLE, **options).changed
    entry = {"role": "ben", "object": {"type": "schema", "name": "role_reconcile"}}
    db.fails({"grants": [{**entry, "privileges": "CREATE"}]}, "self_protection", **options)
    assert db.reconcile({"grants": [{**entry, "privileges": "USAGE"}]}, **options).changed

    elsewhere = {"role": "ben", "privileges": "CREATE", "object": {"type": "schema", "name": "s"}}
    assert db.reconcile({"grants": [elsewhere]}, check=True, **options).changed

    table = {"type": "table", "schema": "role_reconcile", "name": "entry_expiry"}
    for role, privilege in (("ben", "TRIGGER"), ("ben", "DELETE"), ("PUBLIC", "INSERT")):
        db.fails({"grants": [{"role": role, "privileges": privilege, "object": table}]}, "self_protection", **options)
    assert db.reconcile({"grants": [{"role": "ben", "privileges": "SELECT", "object": table}]}, **options).changed


def test_plan_cannot_revoke_the_admin_logins_access_to_the_store(db: Database) -> None:
    admin = create_shop(db, db.create_admin)
    assert db.reconcile(ELIGIBLE).changed
    db.state.execute("GRANT USAGE ON SCHEMA role_reconcile TO editors")
    db.state.execute("GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA role_reconcile TO editors")
    db.sql("CREATE ROLE ops ROLE adm; REVOKE editors FROM adm")
    if db.version >= 16:
        db.sql("GRANT editors TO adm WITH ADMIN TRUE, INHERIT FALSE, SET FALSE")
    db.connect("adm").execute("GRANT editors TO ops")
    db.fails({"roles": [{"name": "editors"}]}, "self_protection", "state store", **admin)
    expiring = {"memberships": [{"role": "editors", "members": [{"name": "ops", "until": SOON}]}]}
    db.fails(expiring, "self_protection", "state store", **admin)


def test_plan_cannot_revoke_the_admin_logins_usage_on_the_schema_of_the_store(db: Database) -> None:
    admin = create_shop(db, db.create_admin)
    assert db.reconcile(ELIGIBLE, state_db=db.name).changed
    db.sql(
        "GRANT USAGE ON SCHEMA role_reconcile TO PUBLIC, ben",
        "GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA role_reconcile TO adm",
    )

    def revoke_usage(role: str, **login: Any) -> Result:
        target = {"type": "schema", "name": "role_reconcile"}
        entry = {"role": role, "privileges": "USAGE", "object": target, "state": "absent"}
        return db.reconcile({**ELIGIBLE, "grants": [entry]}, check=True, state_db=db.name, **login)

    assert revoke_usage("PUBLIC", **admin).error_code == "self_protection"
    assert not revoke_usage("ben", **admin).failed
    assert not revoke_usage("PUBLIC").failed


def test_owner_cannot_prolong_access_with_a_client_encoding(db: Database, admin: dict[str, Any]) -> None:
    """Python has no codec for EUC_TW."""
    db.converge(declare("privilege", SOON), **admin)
    pass_expiries(db)
    db.connect("owner").execute(f"ALTER DATABASE {db.name} SET client_encoding = 'EUC_TW'")
    result = db.reconcile({}, **EXPIRED_ONLY, **admin)
    assert (result.failed, has(db, "privilege")) == (False, False)


@pytest.mark.smoke
def test_store_of_another_cluster_is_refused(db: Database, admin: dict[str, Any]) -> None:
    result = db.reconcile(declare("privilege", SOON), patch=patches.route_store_to_another_cluster, **admin)
    assert (result.get("error_code"), has(db, "privilege")) == ("state_store_unusable", False)
