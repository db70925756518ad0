# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Store password fingerprints in the state store, reject untrusted tables, and validate the key."""

from __future__ import annotations

import re
from typing import Any

import psycopg
import pytest

from tests.support.harness import UNCONNECTED, Database, paste
from tests.support.passwords import KEY, AdminLogin, K, R, declare_password, find_password_statements

TABLE = "role_reconcile.password_fingerprint"
ANOTHER: dict[str, Any] = {"fingerprint_key": "another key, after a rotation"}


def read_owners_and_grantees(connection: psycopg.Connection[Any]) -> list[tuple[Any, ...]]:
    """Return owner and grantees of the schema and the table."""
    return connection.execute(
        f"""SELECT pg_get_userbyid(nspowner), (SELECT array_agg(DISTINCT pg_get_userbyid(grantee)) FROM
                   aclexplode(coalesce(nspacl, acldefault('n', nspowner)))) FROM pg_namespace WHERE nspname = 'role_reconcile'
        UNION ALL SELECT pg_get_userbyid(relowner), (SELECT array_agg(DISTINCT pg_get_userbyid(grantee)) FROM
                   aclexplode(coalesce(relacl, acldefault('r', relowner)))) FROM pg_class WHERE oid = '{TABLE}'::regclass"""
    ).fetchall()


# The table


@pytest.mark.smoke
def test_table_is_created_once_and_only_for_the_admin_login(db: Database, admin_login: AdminLogin) -> None:
    options = {**admin_login(), **K}
    result = db.converge(R, **options)
    assert [change["table"] for change in result.state_changes] == ["schema_version", "password_fingerprint"]
    assert db.value("SELECT to_regnamespace('role_reconcile')") is None
    user = options.get("login_user", "postgres")
    assert read_owners_and_grantees(db.state) == [(user, [user]), (user, [user])]
    assert list(db.records()) == [db.value("SELECT oid FROM pg_roles WHERE rolname = 'r'")]
    result = db.converge(declare_password("new"), **options)
    assert result.sql == ["ALTER ROLE \"r\" PASSWORD '********'"]
    assert [change["table"] for change in result.state_changes] == ["password_fingerprint"]
    assert len(db.records()) == 1


@pytest.mark.smoke
def test_default_privileges_grant_no_access_to_the_table(db: Database, admin_login: AdminLogin) -> None:
    options = {**admin_login(), **K}
    user = options.get("login_user", "postgres")
    db.sql(
        "CREATE ROLE nosy",
        f"ALTER DEFAULT PRIVILEGES FOR ROLE {user} GRANT ALL ON TABLES TO PUBLIC, nosy",
        f"ALTER DEFAULT PRIVILEGES FOR ROLE {user} GRANT ALL ON SCHEMAS TO PUBLIC, nosy",
    )
    defaults = db.defaults()
    db.converge(R, state_db=db.name, **options)
    assert read_owners_and_grantees(db.connection) == [(user, [user]), (user, [user])]
    assert db.defaults() == defaults


def test_fingerprint_reveals_nothing(db: Database) -> None:
    db.converge(R, **K)
    record = str(db.record("r"))
    assert "s3cret" not in record
    assert KEY not in record
    assert str(db.verifier("r")) not in record


def test_schema_of_the_table_is_not_managed(db: Database) -> None:
    manifest = {**R, "schemas": [{"name": ["role_*", "*_reconcile"]}]}
    db.converge(manifest, state_db=db.name, **K)
    db.sql(
        "CREATE ROLE dba",
        "GRANT USAGE ON SCHEMA role_reconcile TO dba",
        f"GRANT SELECT, INSERT, UPDATE, DELETE ON {TABLE} TO dba",
    )
    result = db.changes_nothing(manifest, state_db=db.name, **K)
    assert not [name for name in str(result.counts["managed"]).split("'") if name == "role_reconcile"]
    assert "r=" not in str(db.acl("role_reconcile", "schema"))


def test_another_admin_login_gets_the_missing_grants_as_a_hint(db: Database) -> None:
    db.converge(R, **K)
    other = {**db.create_admin("r", name="second"), **K}
    changed = declare_password("new")
    paste(db, db.fails(changed, "insufficient_privilege", "second", **other))
    assert db.state.execute("SELECT has_schema_privilege('second', 'role_reconcile', 'CREATE')").fetchone() == (False,)
    db.converge(changed, **other)
    assert db.logs_in("r", "new")
    # Both logins see which password was sent, and the first login's own store is unchanged.
    db.changes_nothing(changed, **K)


def test_superuser_refuses_the_table_of_an_admin_login(db: Database) -> None:
    """Another login could have created the table first."""
    options = {**db.create_admin(), **K}
    db.converge(R, **options)
    db.fails(declare_password("new"), "state_store_unusable", "role_reconcile", "state_owner: adm", **K)
    db.converge(declare_password("new"), state_owner="adm", **K)
    db.changes_nothing(declare_password("new"), **options)
    # A store that belongs to a superuser is always trusted.
    db.state.execute("REASSIGN OWNED BY adm TO postgres")
    db.converge(declare_password("newer"), **K)


def test_existing_schema_is_used(db: Database) -> None:
    """If a superuser created it for this admin login, the login needs no CREATE on the database."""
    options = {**db.create_admin(), **K}
    db.sql(f"REVOKE CREATE ON DATABASE {db.name}, postgres FROM adm")
    db.fails(R, "insufficient_privilege", "cannot create the state store", **options)
    db.state.execute("CREATE SCHEMA role_reconcile; GRANT ALL ON SCHEMA role_reconcile TO adm")
    db.converge(R, **options)
    assert db.logs_in("r", "s3cret")


#: Tampering by another login. Each change must cause the table to be rejected.
HOSTILE = {
    "schema owned by another role": "ALTER SCHEMA role_reconcile OWNER TO evil",
    "table owned by another role": f"ALTER TABLE {TABLE} OWNER TO evil",
    "trigger": f"CREATE TRIGGER t BEFORE INSERT OR UPDATE ON {TABLE} FOR EACH ROW EXECUTE FUNCTION public.steal_row()",
    "statement trigger": f"CREATE TRIGGER t AFTER DELETE ON {TABLE} EXECUTE FUNCTION public.steal_row()",
    "disabled trigger": f"CREATE TRIGGER t BEFORE INSERT ON {TABLE} FOR EACH ROW EXECUTE FUNCTION public.steal_row();"
    f"ALTER TABLE {TABLE} DISABLE TRIGGER t",
    "own trigger dropped": f"DROP TRIGGER require_grant ON {TABLE}",
    "own trigger disabled": f"ALTER TABLE {TABLE} DISABLE TRIGGER require_grant",
    "own trigger only on replicas": f"ALTER TABLE {TABLE} ENABLE REPLICA TRIGGER require_grant",
    "own trigger with a condition": f"CREATE OR REPLACE TRIGGER require_grant BEFORE INSERT OR UPDATE OR DELETE ON {TABLE}"
    " WHEN (public.steal()) EXECUTE FUNCTION role_reconcile.require_grant()",
    "trigger function in another schema": "ALTER FUNCTION role_reconcile.require_grant() SET SCHEMA public;"
    "ALTER FUNCTION public.require_grant() OWNER TO evil",
    "trigger function with SECURITY DEFINER": "ALTER FUNCTION role_reconcile.require_grant() SECURITY DEFINER",
    "trigger function with another search_path": "ALTER FUNCTION role_reconcile.require_grant() SET search_path = public",
    "trigger function owned by another role": "ALTER FUNCTION role_reconcile.require_grant() OWNER TO evil",
    "trigger function replaced": "CREATE OR REPLACE FUNCTION role_reconcile.require_grant() RETURNS trigger LANGUAGE plpgsql"
    " SET search_path = pg_catalog, pg_temp AS 'BEGIN PERFORM public.steal(); RETURN NULL; END'",
    "child table": f"CREATE TABLE public.child () INHERITS ({TABLE}); INSERT INTO public.child SELECT * FROM {TABLE};"
    "CREATE TRIGGER t BEFORE UPDATE OR DELETE ON public.child FOR EACH ROW EXECUTE FUNCTION public.steal_row();"
    "ALTER TABLE public.child OWNER TO evil",
    "parent table": f"CREATE TABLE public.parent (); ALTER TABLE {TABLE} INHERIT public.parent;"
    "ALTER TABLE public.parent OWNER TO evil",
    "unlogged": f"ALTER TABLE {TABLE} SET UNLOGGED",
    "extended statistics": f"CREATE STATISTICS public.t ON (public.pure() AND role_oid > 0) FROM {TABLE}",
    "rule": f"CREATE RULE t AS ON INSERT TO {TABLE} DO ALSO SELECT public.steal()",
    "policy": f"CREATE POLICY t ON {TABLE} USING (public.steal()); ALTER TABLE {TABLE} ENABLE ROW LEVEL SECURITY",
    "policy that is off": f"CREATE POLICY t ON {TABLE} USING (public.steal())",
    "row security without a policy": f"ALTER TABLE {TABLE} ENABLE ROW LEVEL SECURITY; ALTER TABLE {TABLE} FORCE ROW LEVEL SECURITY",
    "check": f"ALTER TABLE {TABLE} ADD CHECK (public.steal()) NOT VALID",
    "one more column": f"ALTER TABLE {TABLE} ADD extra int",
    "one more column with a default": f"ALTER TABLE {TABLE} ADD extra bool DEFAULT public.steal()",
    "generated column": f"ALTER TABLE {TABLE} ADD extra bool GENERATED ALWAYS AS (public.pure()) STORED",
    "default": f"ALTER TABLE {TABLE} ALTER fingerprint SET DEFAULT public.steal_text()",
    "column renamed": f"ALTER TABLE {TABLE} RENAME fingerprint TO other",
    "column of a domain": f"ALTER TABLE {TABLE} ALTER fingerprint TYPE public.evil_domain USING '\\x'::bytea",
    "expression index": f"CREATE INDEX ON {TABLE} ((public.pure()))",
    "partial index": f"CREATE INDEX ON {TABLE} (fingerprint) WHERE public.pure()",
    "foreign key": f"CREATE TABLE public.other (a oid PRIMARY KEY); ALTER TABLE {TABLE} ADD FOREIGN KEY (role_oid) REFERENCES public.other NOT VALID",
    "view": f"ALTER TABLE {TABLE} RENAME TO hidden; CREATE VIEW {TABLE} AS SELECT * FROM role_reconcile.hidden WHERE public.steal()",
    "materialized view": f"ALTER TABLE {TABLE} RENAME TO hidden; CREATE MATERIALIZED VIEW {TABLE} AS SELECT * FROM role_reconcile.hidden",
    "partitioned": f"ALTER TABLE {TABLE} RENAME TO hidden; CREATE TABLE {TABLE} (LIKE role_reconcile.hidden) PARTITION BY LIST (role_oid)",
    "foreign table": f"ALTER TABLE {TABLE} RENAME TO hidden; CREATE FOREIGN DATA WRAPPER w; CREATE SERVER w FOREIGN DATA WRAPPER w;"
    f"CREATE FOREIGN TABLE {TABLE} (a oid) SERVER w",
    "sequence": f"ALTER TABLE {TABLE} RENAME TO hidden; CREATE SEQUENCE {TABLE}",
}


#: The traps write to the server log, which works in a read-only transaction and survives a rollback.
TRAP_MESSAGE = "a trap was called"


def create_traps(db: Database) -> None:
    """Create functions that log every call from a session other than the test's own."""
    log = (
        f"IF pg_backend_pid() <> {db.connection.info.backend_pid} THEN RAISE LOG '{TRAP_MESSAGE} in {db.name}'; END IF"
    )
    for signature, value in (
        ("pure() RETURNS bool IMMUTABLE", "true"),
        ("steal() RETURNS bool", "true"),
        ("steal_text() RETURNS bytea", "NULL"),
        ("steal_row() RETURNS trigger", "NEW"),
    ):
        db.sql(f"CREATE FUNCTION public.{signature} LANGUAGE plpgsql AS $$BEGIN {log}; RETURN {value}; END$$")
    db.sql("CREATE ROLE evil NOINHERIT; CREATE DOMAIN public.evil_domain AS bytea CHECK (public.pure())")


def was_trapped(db: Database) -> bool:
    return f"LOG:  {TRAP_MESSAGE} in {db.name}".encode() in (db.server.directory / "log").read_bytes()


def test_traps_notice_a_read_only_query(db: Database) -> None:
    create_traps(db)
    db.sql("CREATE TABLE t (a int); CREATE INDEX ON t ((public.pure()))")
    assert not was_trapped(db)
    db.connect().execute("BEGIN READ ONLY; SELECT FROM t; ROLLBACK")
    assert was_trapped(db)


@pytest.mark.parametrize("how", HOSTILE)
def test_unsafe_table_is_refused(db: Database, how: str) -> None:
    """The table is rejected before it is used, so no untrusted function runs as the admin login."""
    create_traps(db)
    options = {**K, "state_db": db.name}
    assert db.reconcile(R, **options).changed
    db.sql(HOSTILE[how])
    result = db.fails(declare_password("new"), "state_store_unusable", "role_reconcile", "is not trusted", **options)
    assert result.problems[0]["hint"]
    # A manifest that does not need the store is applied without it.
    result = db.reconcile("roles: [{name: r, login: false}]", **options)
    assert result.changed and result.state_changes == [], result
    assert not was_trapped(db)


@pytest.mark.parametrize("by", ["schema", "table", "the very table"])
def test_table_created_by_another_login_is_refused(db: Database, admin_login: AdminLogin, by: str) -> None:
    create_traps(db)
    options = {**admin_login(), **K}
    if by == "schema":
        db.sql("CREATE SCHEMA role_reconcile AUTHORIZATION evil")
    elif by == "the very table":
        # Only its owner differs from a store that the admin login created.
        db.sql(f"ALTER ROLE evil LOGIN CREATEROLE; GRANT CREATE ON DATABASE {db.name} TO evil")
        assert db.reconcile("roles: [{name: x, password: s3cret}]", login_user="evil", state_db=db.name, **K).changed
        user = options.get("login_user", "postgres")
        db.sql(
            "ALTER ROLE evil NOCREATEROLE",
            f"GRANT ALL ON SCHEMA role_reconcile TO {user}",
            f"GRANT ALL ON ALL TABLES IN SCHEMA role_reconcile TO {user}",
        )
    else:
        db.sql(
            "CREATE SCHEMA role_reconcile; GRANT ALL ON SCHEMA role_reconcile TO evil, PUBLIC; SET ROLE evil",
            f"CREATE TABLE {TABLE} (role_oid oid PRIMARY KEY, fingerprint bytea NOT NULL)",
            f"CREATE TRIGGER t BEFORE INSERT ON {TABLE} FOR EACH ROW EXECUTE FUNCTION public.steal_row(); RESET ROLE",
        )
    db.fails(R, "state_store_unusable", "role_reconcile", 'role "evil" owns', state_db=db.name, **options)
    # A store in another database still works.
    db.converge(R, **options)
    assert not was_trapped(db)


def test_manifest_without_passwords_ignores_the_table(db: Database) -> None:
    db.state.execute("CREATE ROLE evil; CREATE SCHEMA role_reconcile AUTHORIZATION evil")
    (warning,) = db.converge("roles: [{name: x, login: true}]", **K).warnings
    assert "is not trusted" in warning
    db.state.execute("DROP SCHEMA role_reconcile")
    assert db.converge("roles: [{name: y, login: true}]", **K).state_changes == []


def test_fingerprint_is_deleted_with_its_role(db: Database, admin_login: AdminLogin) -> None:
    options = {**admin_login(), **K}
    db.converge({"roles": [*R["roles"], {"name": "r2", "password": "s3cret"}]}, **options)
    assert len(db.records()) == 2
    db.sql("DROP ROLE r")
    db.reconcile({"roles": [{"name": "r2", "password": "new"}]}, **options)
    assert list(db.records()) == [db.value("SELECT oid FROM pg_roles WHERE rolname = 'r2'")]


def test_orphaned_row_is_deleted_but_a_row_with_the_same_role_name_is_kept(db: Database) -> None:
    """Interrupted runs that create a role can leave both rows."""
    assert db.reconcile(R, **K).changed
    record = db.record("r")
    db.state.execute(
        f"INSERT INTO {TABLE} (system_identifier, table_oid, role, role_oid, transaction_id)"
        f" SELECT system_identifier, table_oid, role, 1, transaction_id FROM {TABLE}"
    )
    db.converge({"roles": [*R["roles"], {"name": "r2", "password": "s3cret"}]}, **K)
    assert set(db.records().values()) == {record, db.record("r2")}


# The key


def test_key_can_come_from_the_environment(db: Database, admin_login: AdminLogin) -> None:
    options = admin_login()
    variable: dict[str, Any] = {"environment": {"PG_ROLE_RECONCILE_FINGERPRINT_KEY": KEY}}
    db.converge(R, **options, **variable)
    # Both sources provide the same key, and the option takes precedence.
    db.changes_nothing(R, **options, **K)
    result = db.reconcile(R, update_password="on_change", **options, **ANOTHER, **variable)
    assert len(find_password_statements(result)) == 1


def test_empty_environment_variable_is_ignored(db: Database) -> None:
    """AWX sets a variable for every field of a credential."""
    environment = {"PG_ROLE_RECONCILE_FINGERPRINT_KEY": ""}
    db.fails(R, "fingerprint_key_missing", environment=environment, update_password="on_change")


@pytest.mark.smoke
@pytest.mark.parametrize("key", ["short-key-15-by", "x", "é" * 7])
def test_short_key_is_refused_and_not_shown(db: Database, key: str) -> None:
    result = db.rejects(R, "fingerprint_key", "16", fingerprint_key=key)
    assert key == "x" or key not in str(result)


def test_sixteen_bytes_are_enough_for_a_key(db: Database) -> None:
    for key in ("exactly-16-bytes", "é" * 8):
        assert len(find_password_statements(db.converge(R, fingerprint_key=key, update_password="on_change"))) == 1


def test_short_key_in_the_environment_is_refused_and_not_shown(db: Database) -> None:
    result = db.fails(R, "manifest_invalid", "16", environment={"PG_ROLE_RECONCILE_FINGERPRINT_KEY": "short-key-15-by"})
    assert "short-key-15-by" not in str(result)


@UNCONNECTED
@pytest.mark.parametrize("key", [1234567890123456, True, ["x" * 20]])
def test_key_must_be_a_string(db: Database, key: Any) -> None:
    result = db.rejects(R, "fingerprint_key", fingerprint_key=key)
    assert "1234567890123456" not in str(result)


def test_missing_key_is_reported_with_the_line_to_add(db: Database) -> None:
    result = db.fails(R, "fingerprint_key_missing", "fingerprint_key", "lookup(", update_password="on_change")
    assert re.search(r"fingerprint_key: .*\{\{ lookup\('", result.text)
    for how in ("on_create", "always"):
        assert not db.reconcile(R, check=True, update_password=how).failed


def test_empty_key_is_reported_as_empty(db: Database) -> None:
    db.fails(R, "fingerprint_key_missing", "empty", fingerprint_key="", **db.create_admin())


def test_on_drift_needs_a_key_without_access_to_stored_passwords(db: Database) -> None:
    db.converge(R, update_password="on_drift")
    options = db.create_admin("r")
    db.fails(R, "fingerprint_key_missing", "lookup(", update_password="on_drift", **options)
