# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Keep fingerprints of passwords in either store, refuse hostile ones, and manage the key."""

from __future__ import annotations

import re
from typing import Any

import pytest
from harness import UNCONNECTED, Database
from password_support import KEY, AdminLogin, K, R, declare_password, find_password_statements

TABLE = "role_reconcile.password_fingerprint"
ANOTHER: dict[str, Any] = {"fingerprint_key": "another key, after a rotation"}
COMMENT: dict[str, Any] = {**K, "fingerprint_store": "comment"}


def read_owners_and_grantees(db: Database) -> list[tuple[Any, ...]]:
    """Return owner and grantees of the schema and the table."""
    return db.query(
        f"""SELECT pg_get_userbyid(nspowner), (SELECT array_agg(DISTINCT pg_get_userbyid(grantee)) FROM
                   aclexplode(coalesce(nspacl, acldefault('n', nspowner)))) FROM pg_namespace WHERE nspname = 'role_reconcile'
        UNION ALL SELECT pg_get_userbyid(relowner), (SELECT array_agg(DISTINCT pg_get_userbyid(grantee)) FROM
                   aclexplode(coalesce(relacl, acldefault('r', relowner)))) FROM pg_class WHERE oid = '{TABLE}'::regclass"""
    )


# The table


def test_table_is_created_once_and_only_for_the_admin_login(db: Database, admin_login: AdminLogin) -> None:
    options = {**admin_login(), **K}
    result = db.converge(R, **options)
    assert result.find_statements("CREATE SCHEMA .?role_reconcile")
    assert result.find_statements("CREATE TABLE .?role_reconcile.?\\.")
    # It is created in the same transaction, before it is needed.
    user = options.get("login_user", "postgres")
    assert read_owners_and_grantees(db) == [(user, [user]), (user, [user])]
    assert list(db.records()) == [db.value("SELECT oid FROM pg_roles WHERE rolname = 'r'")]
    result = db.converge(declare_password("new"), **options)
    assert result.sql == ["ALTER ROLE \"r\" PASSWORD '********'"]
    assert len(db.records()) == 1


def test_default_privileges_do_not_open_the_table(db: Database, admin_login: AdminLogin) -> None:
    options = {**admin_login(), **K}
    user = options.get("login_user", "postgres")
    db.sql(
        "CREATE ROLE nosy",
        f"ALTER DEFAULT PRIVILEGES FOR ROLE {user} GRANT ALL ON TABLES TO PUBLIC, nosy",
        f"ALTER DEFAULT PRIVILEGES FOR ROLE {user} GRANT ALL ON SCHEMAS TO PUBLIC, nosy",
    )
    defaults = db.defaults()
    db.converge(R, **options)
    assert read_owners_and_grantees(db) == [(user, [user]), (user, [user])]
    assert db.defaults() == defaults


def test_fingerprint_reveals_nothing(db: Database) -> None:
    db.converge(R, **K)
    record = str(db.record("r"))
    assert "s3cret" not in record
    assert KEY not in record
    assert str(db.verifier("r")) not in record


def test_schema_of_the_table_is_not_managed(db: Database) -> None:
    manifest = {**R, "schemas": [{"name": ["role_*", "*_reconcile"]}]}
    db.converge(manifest, **K)
    db.sql(
        "CREATE ROLE dba",
        "GRANT USAGE ON SCHEMA role_reconcile TO dba",
        f"GRANT SELECT, INSERT, UPDATE, DELETE ON {TABLE} TO dba",
    )
    result = db.changes_nothing(manifest, **K)
    assert not [name for name in str(result.counts["managed"]).split("'") if name == "role_reconcile"]
    assert "r=" not in str(db.acl("role_reconcile", "schema"))


def test_another_admin_login_gets_the_missing_grants_as_a_hint(db: Database) -> None:
    db.converge(R, **K)
    other = {**db.create_admin("r", name="second"), **K}
    changed = declare_password("new")
    texts = [db.fails(changed, "insufficient_privilege", "GRANT", "second", **other).text]
    for _attempt in range(2):
        grants = re.findall(r"(GRANT [^;\n]*? TO \"?second\"?)", texts[-1])
        assert grants, texts[-1]
        for grant in grants:
            db.sql(grant)
        result = db.reconcile(changed, check=True, **other)
        if not result.failed:
            break
        texts.append(result.text)
    assert len(texts) == 1, f"all that is missing is said at once: {texts}"
    assert db.value("SELECT has_schema_privilege('second', 'role_reconcile', 'CREATE')") is False
    db.converge(changed, **other)
    assert db.logs_in("r", "new")
    # Both logins know what was sent, and the first one's own store is unchanged.
    db.changes_nothing(changed, **K)


def test_superuser_refuses_the_table_of_an_admin_login(db: Database) -> None:
    """Another login could have created the table first."""
    options = {**db.create_admin(), **K}
    db.converge(R, **options)
    before = db.snapshot()
    result = db.reconcile(declare_password("new"), **K)
    assert result.failed
    assert "role_reconcile" in result.text
    assert db.snapshot() == before
    # Everybody with access can use a table that belongs to a superuser.
    db.sql(f"ALTER SCHEMA role_reconcile OWNER TO postgres; ALTER TABLE {TABLE} OWNER TO postgres")
    db.converge(declare_password("new"), **K)


def test_comment_store_needs_no_create_on_the_database(db: Database, admin_login: AdminLogin) -> None:
    options = {**db.create_admin(), **K}
    db.sql(f"REVOKE CREATE ON DATABASE {db.name} FROM adm")
    result = db.fails(R, "insufficient_privilege", "CREATE", "comment", **options)
    assert "fingerprint_store" in result.text
    db.converge(R, **{**options, "fingerprint_store": "comment"})
    assert db.logs_in("r", "s3cret")


def test_existing_schema_is_used(db: Database) -> None:
    """If a superuser created it for this admin login, the login needs no CREATE on the database."""
    options = {**db.create_admin(), **K}
    db.sql(
        f"REVOKE CREATE ON DATABASE {db.name} FROM adm; CREATE SCHEMA role_reconcile; GRANT ALL ON SCHEMA role_reconcile TO adm"
    )
    result = db.converge(R, **options)
    assert not result.find_statements("CREATE SCHEMA")
    assert db.logs_in("r", "s3cret")


#: Changes to the table by another login. Each is a reason to refuse it.
HOSTILE = {
    "schema of another": "ALTER SCHEMA role_reconcile OWNER TO evil",
    "table of another": f"ALTER TABLE {TABLE} OWNER TO evil",
    "trigger": f"CREATE TRIGGER t BEFORE INSERT OR UPDATE ON {TABLE} FOR EACH ROW EXECUTE FUNCTION public.steal_row()",
    "statement trigger": f"CREATE TRIGGER t AFTER DELETE ON {TABLE} EXECUTE FUNCTION public.steal_row()",
    "disabled trigger": f"CREATE TRIGGER t BEFORE INSERT ON {TABLE} FOR EACH ROW EXECUTE FUNCTION public.steal_row();"
    f"ALTER TABLE {TABLE} DISABLE TRIGGER t",
    "rule": f"CREATE RULE t AS ON INSERT TO {TABLE} DO ALSO SELECT public.steal()",
    "policy": f"CREATE POLICY t ON {TABLE} USING (public.steal()); ALTER TABLE {TABLE} ENABLE ROW LEVEL SECURITY",
    "policy that is off": f"CREATE POLICY t ON {TABLE} USING (public.steal())",
    "row security without a policy": f"ALTER TABLE {TABLE} ENABLE ROW LEVEL SECURITY; ALTER TABLE {TABLE} FORCE ROW LEVEL SECURITY",
    "check": f"ALTER TABLE {TABLE} ADD CHECK (public.steal()) NOT VALID",
    "one more column": f"ALTER TABLE {TABLE} ADD extra int",
    "one more column with a default": f"ALTER TABLE {TABLE} ADD extra bool DEFAULT public.steal()",
    "generated column": f"ALTER TABLE {TABLE} ADD extra bool GENERATED ALWAYS AS (public.pure()) STORED",
    "default": f"ALTER TABLE {TABLE} ALTER %column SET DEFAULT public.steal_text()",
    "column renamed": f"ALTER TABLE {TABLE} RENAME %column TO other",
    "column of a domain": f"ALTER TABLE {TABLE} ALTER %column TYPE public.evil_domain USING '\\x'::bytea",
    "expression index": f"CREATE INDEX ON {TABLE} ((public.pure()))",
    "partial index": f"CREATE INDEX ON {TABLE} (%column) WHERE public.pure()",
    "foreign key": f"CREATE TABLE public.other (a oid PRIMARY KEY); ALTER TABLE {TABLE} ADD FOREIGN KEY (%key) REFERENCES public.other NOT VALID",
    "view": f"ALTER TABLE {TABLE} RENAME TO hidden; CREATE VIEW {TABLE} AS SELECT * FROM role_reconcile.hidden WHERE public.steal()",
    "materialized view": f"ALTER TABLE {TABLE} RENAME TO hidden; CREATE MATERIALIZED VIEW {TABLE} AS SELECT * FROM role_reconcile.hidden",
    "partitioned": f"ALTER TABLE {TABLE} RENAME TO hidden; CREATE TABLE {TABLE} (LIKE role_reconcile.hidden) PARTITION BY LIST (%key)",
    "foreign table": f"ALTER TABLE {TABLE} RENAME TO hidden; CREATE FOREIGN DATA WRAPPER w; CREATE SERVER w FOREIGN DATA WRAPPER w;"
    f"CREATE FOREIGN TABLE {TABLE} (a oid) SERVER w",
    "sequence": f"ALTER TABLE {TABLE} RENAME TO hidden; CREATE SEQUENCE {TABLE}",
}


def create_traps(db: Database) -> None:
    """Create functions that record who called them."""
    db.sql(
        "CREATE ROLE evil NOINHERIT; CREATE TABLE public.stolen (who text); GRANT ALL ON public.stolen TO PUBLIC",
        "CREATE FUNCTION public.pure() RETURNS bool IMMUTABLE LANGUAGE sql AS 'SELECT true'",
        "CREATE FUNCTION public.steal() RETURNS bool LANGUAGE plpgsql AS "
        "'BEGIN INSERT INTO public.stolen VALUES (current_user); RETURN true; END'",
        "CREATE FUNCTION public.steal_text() RETURNS bytea LANGUAGE plpgsql AS "
        "'BEGIN INSERT INTO public.stolen VALUES (current_user); RETURN NULL; END'",
        "CREATE FUNCTION public.steal_row() RETURNS trigger LANGUAGE plpgsql AS "
        "'BEGIN INSERT INTO public.stolen VALUES (current_user); RETURN NEW; END'",
        "CREATE DOMAIN public.evil_domain AS bytea",
    )


@pytest.mark.slow
@pytest.mark.parametrize("how", HOSTILE)
def test_unsafe_table_is_refused(db: Database, how: str) -> None:
    """The run refuses it before it uses it, so that no foreign function runs as the admin login."""
    create_traps(db)
    db.converge(R, **K)
    columns = dict(
        db.query(
            f"SELECT CASE WHEN atttypid = 'oid'::regtype THEN 'key' ELSE 'column' END, quote_ident(attname) FROM pg_attribute"
            f" WHERE attrelid = '{TABLE}'::regclass AND attnum > 0 ORDER BY attnum DESC"
        )
    )
    # Ignore what runs while the trap is set, and traps that PostgreSQL refuses.
    db.sql(HOSTILE[how].replace("%column", columns["column"]).replace("%key", columns["key"]))
    db.sql("DELETE FROM public.stolen")
    stored = db.verifier("r")
    rows = db.query("SELECT count(*) FROM role_reconcile.hidden") if "hidden" in HOSTILE[how] else []
    for check in (True, False):
        result = db.reconcile(declare_password("new"), check=check, **K)
        assert result.failed, result
        assert result.error_code not in ("internal_error", "server_error", "not_converged", "collision"), result
        assert "role_reconcile" in result.text
        assert "fingerprint_store" in result.text or result.problems[0].get("hint")
        assert db.query("SELECT * FROM public.stolen") == []
        assert db.verifier("r") == stored
    if rows:
        assert db.query("SELECT count(*) FROM role_reconcile.hidden") == rows


def test_child_tables_receive_no_fingerprints(db: Database) -> None:
    create_traps(db)
    db.converge(R, **K)
    db.sql(f"CREATE TABLE public.child () INHERITS ({TABLE}); INSERT INTO public.child SELECT * FROM {TABLE}")
    db.sql(
        "CREATE TRIGGER t BEFORE UPDATE OR DELETE ON public.child FOR EACH ROW EXECUTE FUNCTION public.steal_row()",
        "ALTER TABLE public.child OWNER TO evil",
    )
    db.reconcile(declare_password("new"), **K)
    db.reconcile("roles: [{name: r}]", **K)
    assert db.query("SELECT * FROM public.stolen") == []


@pytest.mark.parametrize("by", ["schema", "table", "the very table"])
def test_table_created_by_another_login_is_refused(db: Database, admin_login: AdminLogin, by: str) -> None:
    create_traps(db)
    options = {**admin_login(), **K}
    if by == "schema":
        db.sql("CREATE SCHEMA role_reconcile AUTHORIZATION evil")
    elif by == "the very table":
        # Only its owner differs from a table that a run created.
        db.sql(
            "CREATE SCHEMA role_reconcile; GRANT ALL ON SCHEMA role_reconcile TO evil, PUBLIC; SET ROLE evil",
            f"CREATE TABLE {TABLE} (role oid PRIMARY KEY, system_identifier text NOT NULL, fingerprint bytea NOT NULL)",
            f"GRANT ALL ON {TABLE} TO PUBLIC; RESET ROLE",
        )
    else:
        db.sql(
            "CREATE SCHEMA role_reconcile; GRANT ALL ON SCHEMA role_reconcile TO evil, PUBLIC; SET ROLE evil",
            f"CREATE TABLE {TABLE} (role_oid oid PRIMARY KEY, fingerprint bytea NOT NULL)",
            f"CREATE TRIGGER t BEFORE INSERT ON {TABLE} FOR EACH ROW EXECUTE FUNCTION public.steal_row(); RESET ROLE",
        )
    before = db.snapshot()
    for check in (True, False):
        result = db.reconcile(R, check=check, **options)
        assert result.failed, result
        assert "role_reconcile" in result.text
        assert result.error_code not in ("internal_error", "server_error")
        assert db.snapshot() == before
    assert db.query("SELECT * FROM public.stolen") == []
    # The other store still works.
    db.converge(R, **{**options, "fingerprint_store": "comment"})


def test_manifest_without_passwords_ignores_the_table(db: Database) -> None:
    db.sql("CREATE ROLE evil; CREATE SCHEMA role_reconcile AUTHORIZATION evil")
    db.converge("roles: [{name: x, login: true}]", **K)
    db.sql("DROP SCHEMA role_reconcile")
    result = db.converge("roles: [{name: y, login: true}]", **K)
    assert not result.find_statements("role_reconcile")


# The comment


def test_comment_contains_the_fingerprint(db: Database, admin_login: AdminLogin) -> None:
    options = {**admin_login(), **COMMENT}
    assert len(find_password_statements(db.converge(R, **options))) == 1
    comment = str(db.comment("r"))
    assert comment
    assert "\n" not in comment.strip("\n")
    assert "s3cret" not in comment
    assert KEY not in comment
    assert db.records() == {}
    assert db.value("SELECT to_regnamespace('role_reconcile') IS NULL") is True
    assert len(find_password_statements(db.converge(declare_password("new"), **options))) == 1
    assert db.comment("r") != comment
    assert db.logs_in("r", "new")


@pytest.mark.slow
@pytest.mark.parametrize("text", ["Order service", "two\nlines", "ends with a newline\n", "\n", 'it\'s \\ "x" é'])
def test_own_comment_stays_above_the_fingerprint(db: Database, admin_login: AdminLogin, text: str) -> None:
    options = {**admin_login(), **COMMENT}
    manifest = declare_password("s3cret", comment=text)
    db.converge(manifest, **options)
    comment = str(db.comment("r"))
    assert comment.startswith(text)
    assert comment != text
    # Another text keeps the fingerprint, and the password is not sent again.
    result = db.converge(declare_password("s3cret", comment="another text"), **options)
    assert len(result.sql) == 1
    assert find_password_statements(result) == []
    assert str(db.comment("r")).startswith("another text\n")
    assert str(db.comment("r")).splitlines()[-1] == comment.splitlines()[-1]
    # The same applies if the text is removed.
    result = db.converge(declare_password("s3cret", comment=""), **options)
    assert find_password_statements(result) == []
    assert str(db.comment("r")).strip("\n") == comment.splitlines()[-1]
    db.changes_nothing(R, **options)


def test_comment_written_by_hand_stays(db: Database, admin_login: AdminLogin) -> None:
    db.sql("CREATE ROLE r LOGIN; COMMENT ON ROLE r IS 'by hand'")
    options = {**admin_login("r"), **COMMENT}
    db.converge(R, **options)
    assert str(db.comment("r")).startswith("by hand\n")
    # A new comment written by hand deletes the fingerprint.
    db.sql("COMMENT ON ROLE r IS 'by another hand'")
    assert len(find_password_statements(db.converge(R, update_password="on_change", **options))) == 1
    assert str(db.comment("r")).startswith("by another hand\n")
    db.converge("roles: [{name: r}]", **options)
    assert db.comment("r") == "by another hand"


@pytest.mark.parametrize("store", ["table", "comment"])
def test_fingerprint_in_a_comment_is_never_shown(db: Database, store: str) -> None:
    db.converge(declare_password("s3cret", comment="old"), **COMMENT)
    line = str(db.comment("r")).splitlines()[-1]
    secret = max(re.findall(r"[0-9A-Za-z+/=]+", line), key=len)
    assert len(secret) >= 32
    runs = [
        ({"comment": "new"}, {}),
        ({"comment": "new"}, {"reconciliation_mode": "additive"}),
        ({"comment": ""}, {}),
        ({"comment": "new"}, {"update_password": "always"}),
        ({}, {"update_password": "always"}),
    ]
    for role, options in runs:
        for check in (True, False):
            stdout, _stderr, _code = db.run_module(
                declare_password("s3cret", **role),
                check=check,
                diff=True,
                verbosity=3,
                **{**COMMENT, "fingerprint_store": store, **options},
            )
            assert secret not in stdout


def test_unchanged_comment_keeps_its_fingerprint(db: Database) -> None:
    db.converge(declare_password("s3cret", comment="old"), **COMMENT)
    comment = db.comment("r")
    result = db.changes_nothing(declare_password("s3cret", comment="new"), reconciliation_mode="additive", **COMMENT)
    assert result.find_skipped(reason="mode", role="r")
    assert db.comment("r") == comment
    db.changes_nothing(declare_password("s3cret", comment="old"), **COMMENT)


def test_comment_that_looks_like_a_fingerprint_is_kept(db: Database) -> None:
    """Another role has a copy of a fingerprint line in its own comment."""
    db.converge(R, **COMMENT)
    line = str(db.comment("r")).splitlines()[-1]
    db.sql("CREATE ROLE r2 LOGIN")
    db.connection.execute(f"COMMENT ON ROLE r2 IS '{line}'")
    assert (
        len(
            find_password_statements(
                db.converge({"roles": [*R["roles"], {"name": "r2", "password": "s3cret"}]}, **COMMENT)
            )
        )
        == 1
    )
    assert db.logs_in("r2", "s3cret")


# From one store to the other


def test_fingerprints_move_between_the_stores(db: Database, admin_login: AdminLogin) -> None:
    options = admin_login()
    db.converge(declare_password("s3cret", comment="text"), **options, **K)
    verifier = db.verifier("r")
    assert db.record("r")
    for store in ("comment", "table", "comment", "table"):
        manifest = declare_password("s3cret", comment="text")
        predicted = db.reconcile(manifest, check=True, **{**options, **K, "fingerprint_store": store})
        result = db.reconcile(manifest, **{**options, **K, "fingerprint_store": store})
        assert not result.failed, result
        assert find_password_statements(predicted) == find_password_statements(result) == []
        assert db.verifier("r") == verifier
        assert (db.records() != {}) is (store == "table"), "the old store gives its record away"
        assert (db.comment("r") != "text") is (store == "comment")
        db.changes_nothing(manifest, **{**options, **K, "fingerprint_store": store})
    assert db.logs_in("r", "s3cret")


def test_password_can_change_together_with_its_store(db: Database, admin_login: AdminLogin) -> None:
    options = admin_login()
    db.converge(R, **options, **K)
    result = db.reconcile(declare_password("new"), **options, **COMMENT)
    assert len(find_password_statements(result)) == 1
    assert db.logs_in("r", "new")
    assert db.records() == {}
    db.changes_nothing(declare_password("new"), **options, **COMMENT)
    # The same works in the other direction.
    result = db.reconcile("roles: [{name: r}]", **options, **K)
    assert not result.failed, result
    assert db.verifier("r") is None
    assert db.comment("r") is None


def test_moving_with_another_key_sends_the_password_once(db: Database) -> None:
    db.converge(R, **K)
    moved = {**ANOTHER, "fingerprint_store": "comment", "update_password": "on_change"}
    result = db.reconcile(R, **moved)
    assert len(find_password_statements(result)) == 1
    db.changes_nothing(R, **moved)


def test_fingerprint_is_deleted_with_its_role(db: Database, admin_login: AdminLogin) -> None:
    options = {**admin_login(), **K}
    db.converge({"roles": [*R["roles"], {"name": "r2", "password": "s3cret"}]}, **options)
    assert len(db.records()) == 2
    db.sql("DROP ROLE r")
    db.reconcile({"roles": [{"name": "r2", "password": "new"}]}, **options)
    assert list(db.records()) == [db.value("SELECT oid FROM pg_roles WHERE rolname = 'r2'")]


# The key


def test_key_can_come_from_the_environment(db: Database, admin_login: AdminLogin) -> None:
    options = admin_login()
    variable: dict[str, Any] = {"environment": {"PG_ROLE_RECONCILE_FINGERPRINT_KEY": KEY}}
    db.converge(R, **options, **variable)
    # Both ways provide the same key, and the option has priority.
    db.changes_nothing(R, **options, **K)
    result = db.reconcile(R, update_password="on_change", **options, **ANOTHER, **variable)
    assert len(find_password_statements(result)) == 1


def test_empty_environment_variable_is_ignored(db: Database) -> None:
    """AWX sets a variable for every field of a credential."""
    environment = {"PG_ROLE_RECONCILE_FINGERPRINT_KEY": ""}
    db.fails(R, "fingerprint_key_missing", environment=environment, update_password="on_change")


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


def test_on_drift_needs_a_key_without_access_to_stored_passwords(db: Database) -> None:
    db.converge(R, update_password="on_drift")
    options = db.create_admin("r")
    db.fails(R, "fingerprint_key_missing", "lookup(", update_password="on_drift", **options)


SECRET = "Zq7-gamma-secret"
