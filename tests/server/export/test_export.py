# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Export databases, and check that the manifest describes their access exactly."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.support.exports import get_entries
from tests.support.harness import Database, Result
from tests.support.strategies import quote


def get_roles(result: Result) -> dict[str, Any]:
    """Return the exported roles by name."""
    return {
        entry["name"]: {key: value for key, value in entry.items() if key != "name"}
        for entry in result["manifest"].get("roles", [])
    }


def test_roles_are_exported_with_their_differences_from_the_defaults(db: Database, tmp_path: Path) -> None:
    db.sql(
        "CREATE ROLE plain",
        "CREATE ROLE app LOGIN CREATEDB NOINHERIT CONNECTION LIMIT 0 VALID UNTIL '2091-02-03 04:05:06.7+02'",
        "COMMENT ON ROLE app IS 'Order service: it''s \"live\"'",
        "ALTER ROLE app SET search_path = \"$user\", 'A b', public",
        "ALTER ROLE app SET work_mem = '8MB'; ALTER ROLE app SET password_encryption = 'md5'",
    )
    result = db.export(tmp_path)
    assert get_roles(result)["plain"] == {}
    assert get_roles(result)["app"] == {
        "comment": 'Order service: it\'s "live"',
        "login": True,
        "createdb": True,
        "inherit": False,
        "connection_limit": 0,
        "password_valid_until": "2091-02-03T02:05:06.700000Z",
        "config": {"password_encryption": "md5", "search_path": '"$user", "A b", public', "work_mem": "8MB"},
    }
    assert get_roles(result).keys() == {"plain", "app"}


@pytest.mark.smoke
def test_object_privileges_are_exported(db: Database, tmp_path: Path) -> None:
    db.sql(
        "CREATE ROLE own; CREATE ROLE r; CREATE ROLE w",
        "CREATE SCHEMA s AUTHORIZATION own",
        "CREATE TABLE s.a (x int, y int); CREATE TABLE s.b (x int); CREATE VIEW s.v AS SELECT 1 AS x",
        "CREATE SEQUENCE s.q; CREATE FUNCTION s.f(int, text) RETURNS int LANGUAGE sql AS 'SELECT 1'",
        "CREATE TYPE s.t AS ENUM ('a')",
        "GRANT USAGE ON SCHEMA s TO r",
        "GRANT SELECT ON ALL TABLES IN SCHEMA s TO r",
        "GRANT INSERT ON s.a TO w WITH GRANT OPTION; GRANT UPDATE (x), SELECT (x, y) ON s.a TO w",
        "GRANT SELECT ON s.b TO PUBLIC",
        "REVOKE EXECUTE ON FUNCTION s.f FROM PUBLIC; GRANT EXECUTE ON FUNCTION s.f TO r",
        "REVOKE USAGE ON TYPE s.t FROM PUBLIC",
    )
    result = db.export(tmp_path, schemas=["s"])
    assert get_entries(result) == [
        ("PUBLIC", "function", "s", "f(integer, text)", "EXECUTE", "absent"),
        ("PUBLIC", "schema", None, "s", "USAGE", "absent"),
        ("PUBLIC", "table", "s", "b", "SELECT"),
        ("PUBLIC", "type", "s", "t", "USAGE", "absent"),
        ("r", "function", "s", "f", "EXECUTE"),
        ("r", "schema", None, "s", "USAGE"),
        ("r", "table", "s", "a", "SELECT"),
        ("r", "table", "s", "b", "SELECT"),
        ("r", "table", "s", "v", "SELECT"),
        ("w", "schema", None, "s", "USAGE", "absent"),
        ("w", "table", "s", "a", "INSERT", "option"),
        ("w", "table", "s", "a", "SELECT", "(x, y)"),
        ("w", "table", "s", "a", "UPDATE", "(x)"),
    ]
    assert '# every table in the schema; write "*" only if new tables should be covered too' in result["yaml"]
    assert result["manifest"]["schemas"] == [{"name": "s", "owner": "own"}]


def get_skipped(result: Result, reason: str) -> list[tuple[Any, ...]]:
    """Return the object type, role and object name of each item that was skipped for this reason."""
    return [
        (entry["kind"], entry["role"], (entry["object"] or {}).get("name"))
        for entry in result["not_exported"]
        if entry["reason"] == reason
    ]


def test_wildcard_needs_matching_default_privileges(db: Database, tmp_path: Path) -> None:
    db.sql(
        "CREATE ROLE own; CREATE ROLE r; CREATE ROLE w; CREATE SCHEMA s AUTHORIZATION own; GRANT USAGE ON SCHEMA s TO r, w",
        "SET ROLE own; CREATE TABLE s.a (); CREATE TABLE s.b (); CREATE TABLE s.c (); CREATE SEQUENCE s.q",
        "CREATE FUNCTION s.f() RETURNS int LANGUAGE sql AS 'SELECT 1'; RESET ROLE",
        "GRANT SELECT, INSERT ON ALL TABLES IN SCHEMA s TO r; GRANT UPDATE ON s.a, s.b TO r; GRANT DELETE ON s.a TO r",
        "GRANT SELECT ON s.b TO r WITH GRANT OPTION; GRANT SELECT ON ALL SEQUENCES IN SCHEMA s TO w",
        "ALTER DEFAULT PRIVILEGES FOR ROLE own IN SCHEMA s GRANT SELECT, UPDATE, DELETE ON TABLES TO r",
        "ALTER DEFAULT PRIVILEGES FOR ROLE own IN SCHEMA s GRANT SELECT ON SEQUENCES TO w WITH GRANT OPTION",
        "ALTER DEFAULT PRIVILEGES FOR ROLE own REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC",
        "REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA s FROM PUBLIC",
    )
    result = db.export(tmp_path)
    assert get_entries(result) == [
        ("PUBLIC", "function", "s", "*", "EXECUTE", "absent"),
        ("r", "table", "s", "*", "SELECT"),
        ("r", "table", "s", "a", "INSERT", "UPDATE", "DELETE"),
        ("r", "table", "s", "b", "DELETE", "absent"),
        ("r", "table", "s", "b", "INSERT", "UPDATE"),
        ("r", "table", "s", "b", "SELECT", "option"),
        ("r", "table", "s", "c", "INSERT"),
        ("r", "table", "s", "c", "UPDATE", "DELETE", "absent"),
        ("w", "sequence", "s", "q", "SELECT"),
    ]


def test_tables_of_extensions_do_not_prevent_a_wildcard(db: Database, tmp_path: Path) -> None:
    """A serial column in such a table also has a sequence, on which INSERT implies USAGE."""
    db.sql(
        "CREATE ROLE own; CREATE ROLE r; CREATE SCHEMA s AUTHORIZATION own; GRANT USAGE ON SCHEMA s TO r",
        "SET ROLE own; CREATE TABLE s.a (); GRANT SELECT ON s.a TO r; RESET ROLE; CREATE TABLE s.member (x serial)",
        "ALTER DEFAULT PRIVILEGES FOR ROLE own IN SCHEMA s GRANT SELECT ON TABLES TO r",
        "ALTER EXTENSION plpgsql ADD TABLE s.member; ALTER EXTENSION plpgsql ADD SEQUENCE s.member_x_seq",
    )
    try:
        assert get_entries(db.export(tmp_path)) == [("r", "table", "s", "*", "SELECT")]
        db.sql("GRANT INSERT ON s.member TO r")
        assert get_entries(db.export(tmp_path)) == [
            ("r", "sequence", "s", "member_x_seq", "USAGE", "absent"),
            ("r", "table", "s", "*", "SELECT"),
            ("r", "table", "s", "member", "INSERT"),
        ]
    finally:
        db.sql("ALTER EXTENSION plpgsql DROP SEQUENCE s.member_x_seq; ALTER EXTENSION plpgsql DROP TABLE s.member")


@pytest.mark.smoke
@pytest.mark.each_version
def test_memberships_are_exported_with_their_options(db: Database, tmp_path: Path) -> None:
    db.sql(
        "CREATE ROLE g; CREATE ROLE a; CREATE ROLE b; CREATE ROLE c NOINHERIT",
        "GRANT g TO a WITH ADMIN OPTION; GRANT g TO b; GRANT a TO c; GRANT pg_monitor TO a",
        "CREATE ROLE maker CREATEROLE; SET ROLE maker; CREATE ROLE made; RESET ROLE",
    )
    plain: dict[str, Any] = {"name": "c", "inherit": False}
    if db.version >= 16:
        # An option is set if any of the rows has it.
        db.sql("GRANT g TO c WITH ADMIN FALSE, INHERIT FALSE, SET FALSE")
        db.sql("SET ROLE a; GRANT g TO c WITH SET TRUE, INHERIT FALSE; RESET ROLE")
        db.sql("GRANT made TO b WITH SET FALSE")
    result = db.export(tmp_path)
    members = [{"name": "a", "admin": True}, "b"]
    exported = [
        {"role": "a", "members": [plain]},
        {"role": "g", "members": [*members, *([plain] if db.version >= 16 else [])]},
        {"role": "pg_monitor", "members": ["a"]},
    ]
    if db.version >= 16:
        exported.insert(2, {"role": "made", "members": [{"name": "b", "set": False}]})
    assert result["manifest"]["memberships"] == exported


@pytest.mark.each_version
def test_automatic_membership_of_a_role_without_createrole_is_exported(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE ROLE maker CREATEROLE; SET ROLE maker; CREATE ROLE made; RESET ROLE; ALTER ROLE maker NOCREATEROLE")
    result = db.export(tmp_path)
    expected = [{"role": "made", "members": [{"name": "maker", "admin": True, "inherit": False, "set": False}]}]
    assert result["manifest"].get("memberships", []) == (expected if db.version >= 16 else [])


def test_global_and_schema_default_privileges_are_exported(db: Database, tmp_path: Path) -> None:
    db.sql(
        "CREATE ROLE own; CREATE ROLE r; CREATE SCHEMA s AUTHORIZATION own",
        "ALTER DEFAULT PRIVILEGES FOR ROLE own GRANT SELECT ON TABLES TO r WITH GRANT OPTION",
        "ALTER DEFAULT PRIVILEGES FOR ROLE own REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC",
        "ALTER DEFAULT PRIVILEGES FOR ROLE own GRANT USAGE ON SCHEMAS TO r",
        "ALTER DEFAULT PRIVILEGES FOR ROLE own IN SCHEMA s GRANT INSERT, DELETE ON TABLES TO r, PUBLIC",
        "ALTER DEFAULT PRIVILEGES FOR ROLE postgres IN SCHEMA s GRANT USAGE ON SEQUENCES TO r",
        "ALTER DEFAULT PRIVILEGES FOR ROLE r REVOKE DELETE ON TABLES FROM r",
    )
    result = db.export(tmp_path)
    assert result["manifest"]["default_privileges"] == [
        {
            "owner": "own",
            "grant": [
                {"role": "PUBLIC", "privileges": "EXECUTE", "on_type": "function", "state": "absent"},
                {"role": "r", "privileges": "USAGE", "on_type": "schema"},
                {"role": "r", "privileges": "SELECT", "on_type": "table", "with_grant_option": True},
            ],
        },
        {
            "owner": "own",
            "schema": "s",
            "grant": [
                {"role": "PUBLIC", "privileges": ["INSERT", "DELETE"], "on_type": "table"},
                {"role": "r", "privileges": ["INSERT", "DELETE"], "on_type": "table"},
            ],
        },
        {"owner": "postgres", "schema": "s", "grant": [{"role": "r", "privileges": "USAGE", "on_type": "sequence"}]},
    ]
    assert get_skipped(result, "owner_privileges") == [("default_privilege", "r", None)]


@pytest.mark.each_version
def test_objects_outside_schemas_are_exported(db: Database, tmp_path: Path) -> None:
    db.sql(
        "CREATE ROLE r; CREATE ROLE own; CREATE FOREIGN DATA WRAPPER w; CREATE SERVER f FOREIGN DATA WRAPPER w",
        f"GRANT CONNECT, CREATE ON DATABASE {db.name} TO r WITH GRANT OPTION",
        "GRANT USAGE ON FOREIGN DATA WRAPPER w TO r; GRANT USAGE ON FOREIGN SERVER f TO r",
        "GRANT USAGE ON LANGUAGE plpgsql TO r; GRANT CREATE ON TABLESPACE pg_default TO r",
        "SELECT lo_create(4242); SELECT lo_create(4243); GRANT SELECT ON LARGE OBJECT 4242 TO r",
        "ALTER LARGE OBJECT 4243 OWNER TO own",
        "GRANT SET, ALTER SYSTEM ON PARAMETER work_mem TO r; GRANT SET ON PARAMETER my.own TO r",
    )
    assert get_entries(db.export(tmp_path)) == [
        ("r", "database", None, None, "CONNECT", "CREATE", "option"),
        ("r", "foreign_data_wrapper", None, "w", "USAGE"),
        ("r", "foreign_server", None, "f", "USAGE"),
        ("r", "language", None, "plpgsql", "USAGE"),
        ("r", "large_object", None, 4242, "SELECT"),
        ("r", "parameter", None, "my.own", "SET"),
        ("r", "parameter", None, "work_mem", "SET", "ALTER SYSTEM"),
        ("r", "tablespace", None, "pg_default", "CREATE"),
    ]


# ---- selected roles and schemas


def test_roles_option_limits_the_export(db: Database, tmp_path: Path) -> None:
    db.sql(
        "CREATE ROLE app LOGIN; CREATE ROLE other LOGIN CREATEDB; CREATE ROLE own; CREATE ROLE team; CREATE ROLE far",
        "CREATE SCHEMA s AUTHORIZATION own; CREATE TABLE s.t (); CREATE SCHEMA away AUTHORIZATION far",
        "GRANT SELECT ON s.t TO app; GRANT INSERT ON s.t TO other; GRANT USAGE ON SCHEMA s TO app, other; GRANT team TO app; GRANT far TO other",
        "GRANT USAGE ON SCHEMA away TO other; GRANT USAGE ON LANGUAGE plpgsql TO far",
    )
    result = db.export(tmp_path, roles=["ap*"])
    assert get_roles(result) == {"app": {"login": True}}
    assert result["manifest"]["memberships"] == [{"role": "team", "members": ["app"]}]
    assert result["manifest"]["schemas"] == [{"name": "s", "owner": "own"}]
    assert get_entries(result) == [
        ("app", "schema", None, "s", "USAGE"),
        ("app", "table", "s", "t", "SELECT"),
        ("other", "schema", None, "s", "USAGE"),
        ("other", "table", "s", "t", "INSERT"),
    ]


def test_schemas_option_limits_the_export(db: Database, tmp_path: Path) -> None:
    db.sql(
        "CREATE ROLE app; CREATE SCHEMA sales; CREATE SCHEMA sales_old; CREATE SCHEMA hr",
        "GRANT USAGE ON SCHEMA sales TO app; GRANT USAGE ON SCHEMA hr TO app",
        "ALTER DEFAULT PRIVILEGES IN SCHEMA hr GRANT SELECT ON TABLES TO app",
        "ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO app",
    )
    result = db.export(tmp_path, schemas=["sal*s", "*_old"])
    assert result["manifest"]["schemas"] == [{"name": ["sales", "sales_old"]}]
    assert get_entries(result) == [("app", "schema", None, "sales", "USAGE")]
    assert [entry.get("schema") for entry in result["manifest"]["default_privileges"]] == [None]


def test_ignored_roles_appear_only_as_patterns(db: Database, tmp_path: Path) -> None:
    db.sql(
        "CREATE ROLE app; CREATE ROLE legacy_1 LOGIN; CREATE ROLE legacy_2; CREATE SCHEMA s AUTHORIZATION legacy_1",
        "CREATE TABLE s.t (); GRANT SELECT ON s.t TO legacy_2, app; GRANT USAGE ON SCHEMA s TO app; GRANT legacy_2 TO app; GRANT app TO legacy_1",
        "ALTER DEFAULT PRIVILEGES FOR ROLE legacy_1 GRANT SELECT ON TABLES TO app",
    )
    result = db.export(tmp_path, ignore_roles=["legacy_*"])
    assert result["manifest"]["ignore_roles"] == ["legacy_*"]
    assert "legacy_1" not in result["yaml"]
    assert "legacy_2" not in result["yaml"]
    assert get_entries(result) == [("app", "schema", None, "s", "USAGE"), ("app", "table", "s", "t", "SELECT")]
    assert {"name": "s"} in result["manifest"]["schemas"]


def test_roles_that_a_manifest_cannot_name_are_skipped(db: Database, tmp_path: Path) -> None:
    """PostgreSQL accepts such names in quotes."""
    db.sql(
        'CREATE ROLE "PUBLIC" LOGIN; CREATE ROLE "None"; CREATE ROLE app; CREATE ROLE "{{ x }}*"',
        "CREATE SCHEMA s; CREATE TABLE s.t (); CREATE TABLE s.u (); GRANT USAGE ON SCHEMA s TO PUBLIC",
        'GRANT SELECT ON s.t TO "PUBLIC", "None", "{{ x }}*"; GRANT app TO "PUBLIC"; GRANT INSERT ON s.t TO app, PUBLIC',
    )
    result = db.export(tmp_path)
    assert result["manifest"]["ignore_roles"] == ["None", "PUBLIC", "*{ x }}*"]
    assert get_skipped(result, "name") == [("role", name, None) for name in ("None", "PUBLIC", "{{ x }}*")]
    assert get_entries(result) == [
        ("PUBLIC", "schema", None, "s", "USAGE"),
        ("PUBLIC", "table", "s", "t", "INSERT"),
        ("app", "table", "s", "t", "INSERT"),
    ]
    # PUBLIC itself is not affected.
    result["manifest"].pop("grants")
    assert any("FROM PUBLIC" in text for text in db.converge(result["manifest"], approve=True).sql)


@pytest.mark.parametrize("text", ["{{x}}", "a{#b#}", "{%x%}", "#jinja2:x"])
def test_ansible_templates_are_omitted(db: Database, tmp_path: Path, text: str) -> None:
    """They are omitted from every field, because a playbook that reads the file would evaluate them."""
    db.sql(
        f"""
        CREATE ROLE r; CREATE ROLE "{text}"; GRANT r TO "{text}"; COMMENT ON ROLE r IS '{text}'
        ;ALTER ROLE r SET application_name = '{text}'; ALTER ROLE "{text}" SET application_name = '{text}'
        ;CREATE SCHEMA "{text}" AUTHORIZATION "{text}"; CREATE TABLE "{text}".t (); GRANT SELECT ON "{text}".t TO r
        ;CREATE SCHEMA a; CREATE TABLE a."{text}" (); GRANT SELECT ON a."{text}" TO r
        ;CREATE SCHEMA b; CREATE TABLE b.t ("{text}" int); GRANT SELECT ("{text}") ON b.t TO r
        ;CREATE SCHEMA c; CREATE FUNCTION c."{text}"() RETURNS int LANGUAGE sql AS 'SELECT 1'
        ;GRANT EXECUTE ON FUNCTION c."{text}" TO r
        ;CREATE TYPE c."{text}" AS ENUM (); CREATE FUNCTION c.f(c."{text}") RETURNS int LANGUAGE sql AS 'SELECT 1'
        ;GRANT EXECUTE ON FUNCTION c.f TO r
        ;CREATE FOREIGN DATA WRAPPER "{text}"; GRANT USAGE ON FOREIGN DATA WRAPPER "{text}" TO r
        ;CREATE SERVER "{text}" FOREIGN DATA WRAPPER "{text}"; GRANT USAGE ON FOREIGN SERVER "{text}" TO r
        ;ALTER DEFAULT PRIVILEGES FOR ROLE "{text}" GRANT SELECT ON TABLES TO r
        ;ALTER DEFAULT PRIVILEGES IN SCHEMA b GRANT SELECT ON TABLES TO "{text}"
        """
    )
    assert text not in db.export(tmp_path)["yaml"]
    refused = db.run_export(ignore_roles=[text])
    assert refused.error_code == "manifest_invalid"
    assert refused.findings[0]["path"] == "ignore_roles[0]"


def test_names_that_are_not_utf_8_are_omitted(db: Database, tmp_path: Path) -> None:
    other = f"{db.name}_x"
    db.sql(f"CREATE DATABASE {other} ENCODING 'SQL_ASCII' TEMPLATE template0 LC_COLLATE 'C' LC_CTYPE 'C'")
    db.sql("CREATE ROLE app")
    session = db.connect(dbname=other)
    session.execute("SET client_encoding = 'SQL_ASCII'")
    session.execute(
        b'CREATE ROLE "raw_\xe9"; CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO app; CREATE TABLE s.t (); CREATE SCHEMA u; CREATE TABLE u."t_\xe9" ()'
    )
    session.execute(b'GRANT SELECT ON s.t TO "raw_\xe9", app; GRANT SELECT ON u."t_\xe9" TO app')
    try:
        result = db.run_export(login_db=other)
        assert not result.failed, result
        assert get_skipped(result, "name") == [("role", "raw_\\udce9", None), ("schema", None, "u")]
        assert get_entries(result) == [("app", "schema", None, "s", "USAGE"), ("app", "table", "s", "t", "SELECT")]
        file = tmp_path / "access.yml"
        file.write_text(result["yaml"], encoding="utf-8")
        for given in (result["manifest"], [str(file)]):
            again = db.reconcile(given, login_db=other)
            assert not again.failed, again
            assert again.sql == []
    finally:
        session.execute(b'DROP OWNED BY "raw_\xe9"; DROP ROLE "raw_\xe9"')


def test_system_roles_are_recognized_by_their_exact_names(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE ROLE pgloader_pg LOGIN; CREATE ROLE pgbouncer LOGIN; CREATE ROLE rds_superuser; CREATE ROLE rds_iam")
    db.sql("CREATE ROLE rdsapp; GRANT rds_superuser TO pgloader_pg; GRANT rds_iam TO rds_superuser")
    result = db.export(tmp_path)
    assert get_roles(result) == {"pgloader_pg": {"login": True}, "pgbouncer": {"login": True}, "rdsapp": {}}
    assert result["manifest"]["memberships"] == [{"role": "rds_superuser", "members": ["pgloader_pg"]}]
    db.sql("CREATE ROLE supabase_admin SUPERUSER")
    assert "pgbouncer" not in get_roles(db.export(tmp_path))


# ---- state that a manifest cannot express


def test_everything_that_is_not_exported_is_listed(db: Database, tmp_path: Path) -> None:
    db.sql(
        "CREATE ROLE r LOGIN PASSWORD 'never to be seen'; CREATE ROLE own; CREATE SCHEMA s AUTHORIZATION own",
        "ALTER ROLE r IN DATABASE template1 SET work_mem = '1MB'",
        "CREATE TABLE s.t (); GRANT SELECT ON s.t TO r; ALTER TABLE s.t OWNER TO own; REVOKE DELETE ON s.t FROM own",
        "CREATE ROLE past VALID UNTIL '-infinity'",
        "COMMENT ON ROLE own IS 'filled in by {{ nobody }}'",
        "ALTER ROLE own SET pgrst.jwt_secret = 'hush-hush'",
        "UPDATE pg_class SET relacl = relacl || makeaclitem(987654, relowner, 'INSERT', false) WHERE relname = 't'",
    )
    result = db.export(tmp_path)
    listed = {(entry["kind"], entry["role"], entry["reason"]) for entry in result["not_exported"]}
    assert listed == {
        ("password", "r", "password"),
        ("config", "r", "database_setting"),
        ("grant", "own", "owner_privileges"),
        ("grant", "987654", "dangling_grantee"),
        ("role", "past", "valid_until"),
        ("comment", "own", "text"),
        ("config", "own", "secret"),
    }
    assert get_roles(result)["past"] == {"external": True}
    text = str(result)
    assert "never to be seen" not in text
    assert "hush-hush" not in text
    assert "SCRAM" not in text
    for entry in result["not_exported"]:
        assert set(entry) == {"kind", "role", "object", "description", "reason"}
        if entry["object"] is not None:
            assert set(entry["object"]) == {"type", "schema", "name", "columns"}


def test_passwords_are_not_mentioned_to_logins_that_cannot_see_them(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE ROLE r LOGIN PASSWORD 'x'; CREATE ROLE reader LOGIN")
    assert get_skipped(db.export(tmp_path), "password") == [("password", "r", None)]
    result = db.run_export(login_user="reader")
    assert not result.failed, result
    assert result["not_exported"] == []


def test_roles_with_managed_passwords_keep_them(db: Database, tmp_path: Path) -> None:
    """Fingerprints are not exported. A role without LOGIN is exported as external so that it keeps its password."""
    passwords = {"fingerprint_key": "0123456789abcdef0123456789abcdef"}
    roles_with = "roles: [{name: a, password: of a, comment: Told}, {name: b, password: of b}]"
    assert db.reconcile(roles_with, **passwords).changed
    db.sql("ALTER ROLE b NOLOGIN")
    assert db.record("a")
    result = db.export(tmp_path)
    assert get_roles(result)["a"] == {"comment": "Told", "login": True}
    assert get_roles(result)["b"] == {"external": True}
    assert "fingerprint" not in result["yaml"]


def test_fingerprint_table_is_omitted(db: Database, tmp_path: Path) -> None:
    key = {"fingerprint_key": "0123456789abcdef0123456789abcdef"}
    assert db.reconcile("roles: [{name: a, password: of a}]", state_db=db.name, **key).changed
    db.sql("CREATE ROLE reader; GRANT SELECT ON ALL TABLES IN SCHEMA role_reconcile TO reader")
    result = db.export(tmp_path, state_db=db.name)
    assert "role_reconcile" not in result["yaml"]


def test_column_privilege_on_a_sequence_excludes_the_schema(db: Database, tmp_path: Path) -> None:
    """No entry can declare the privilege, so a run would revoke it."""
    db.sql("CREATE ROLE r; CREATE SCHEMA s; CREATE SEQUENCE s.q; CREATE TABLE s.t (); GRANT SELECT ON s.t TO r")
    db.sql("GRANT SELECT (last_value) ON s.q TO r")
    result = db.export(tmp_path)
    assert get_skipped(result, "name") == [("schema", None, "s")]
    assert get_entries(result) == []
    assert "schemas" not in result["manifest"]


def test_privileges_on_row_types_are_listed(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE ROLE r; CREATE TABLE t (a int)")
    db.sql("GRANT USAGE ON TYPE t TO r")
    assert get_skipped(db.export(tmp_path), "uncovered_type") == [("grant", "r", "t")]
    db.sql("REVOKE USAGE ON TYPE t FROM PUBLIC")
    assert get_skipped(db.export(tmp_path), "uncovered_type") == [("grant", None, "t"), ("grant", "r", "t")]


NAMES = ["on", "yes", "1e3", "0x1F", "~", "null", "2027-01-31", "a: b", "#x", "q\"'", "new\nline", "tab\t", "- a", "é",
         "\U0001f600", "\x07", "\u2028", "\ufeffx", "back\\slash", "!vault", "&a", "{schema}", "%", " lead"]  # fmt: skip


def test_names_survive_yaml(db: Database, tmp_path: Path) -> None:
    names = [db.role_name(name) for name in NAMES]
    for name in names:
        db.sql(f"CREATE ROLE {quote(name)}; CREATE SCHEMA {quote(name)}; CREATE TABLE {quote(name)}.{quote(name)} ()")
        db.sql(f"GRANT SELECT ON {quote(name)}.{quote(name)} TO {quote(name)}")
        db.connection.execute(f"COMMENT ON ROLE {quote(name)} IS '{name.replace(chr(39), chr(39) * 2)}'")
    result = db.export(tmp_path)
    assert set(names) <= set(get_roles(result))
    assert {entry[0] for entry in get_entries(result)} == set(names)
    assert all(entry[0] == entry[2] == entry[3] for entry in get_entries(result) if entry[-1] != "absent")
    assert all(get_roles(result)[name]["comment"] == name for name in names)


def test_routines_of_every_kind_are_exported_with_unambiguous_names(db: Database, tmp_path: Path) -> None:
    db.sql(
        'CREATE ROLE r; CREATE SCHEMA s; CREATE TYPE s."A b" AS ENUM (); CREATE SCHEMA "o.p"; CREATE TYPE "o.p".t AS (a int)',
        "CREATE FUNCTION s.f(a int, VARIADIC b text[]) RETURNS int LANGUAGE sql AS 'SELECT 1'",
        'CREATE FUNCTION s.f("o.p".t, s."A b"[]) RETURNS int LANGUAGE sql AS \'SELECT 1\'',
        "CREATE FUNCTION s.f(timestamp(3) with time zone, double precision, char(3), \"char\") RETURNS int LANGUAGE sql AS 'SELECT 1'",
        "CREATE FUNCTION s.\"F (x\"(int) RETURNS int LANGUAGE sql AS 'SELECT 1'",
        "CREATE PROCEDURE s.p(int) LANGUAGE sql AS 'SELECT 1'",
        "CREATE AGGREGATE s.agg(int) (SFUNC = int4pl, STYPE = int)",
        "CREATE FUNCTION s.nothing() RETURNS int LANGUAGE sql AS 'SELECT 1'",
    )
    for routine in ("s.f(int, text[])", 's.f("o.p".t, s."A b"[])', 's.f(timestamptz, float8, bpchar, "char")',
                    's."F (x"(int)', "s.p(int)", "s.agg(int)"):  # fmt: skip
        db.sql(f"GRANT EXECUTE ON ROUTINE {routine} TO r")
    names = [entry[3] for entry in get_entries(db.export(tmp_path)) if entry[0] == "r" and entry[1] == "function"]
    assert names == [
        "F (x(integer)",
        "agg",
        'f("o.p".t, s."A b"[])',
        "f(integer, text[])",
        'f(timestamp with time zone, double precision, character, "char")',
        "p",
    ]


def test_privileges_on_toast_tables_are_listed(db: Database, tmp_path: Path) -> None:
    db.sql(
        "CREATE ROLE m; CREATE ROLE n; GRANT SELECT ON pg_toast.pg_toast_1255 TO m WITH GRANT OPTION",
        "GRANT SELECT (chunk_id) ON pg_toast.pg_toast_1255 TO n; GRANT USAGE ON SCHEMA pg_toast TO m",
    )
    result = db.export(tmp_path)
    listed = [entry for entry in result["not_exported"] if entry["reason"] == "toast_table"]
    assert [(entry["role"], entry["object"], entry["description"]) for entry in listed] == [
        (
            role,
            {"type": "table", "schema": "pg_toast", "name": "pg_toast_1255", "columns": columns},
            f"SELECT on {columns_text}",
        )
        for role, columns, columns_text in (
            ("m", [], "the TOAST table"),
            ("n", ["chunk_id"], "a column of the TOAST table"),
        )
    ]
    assert [grant for grant in get_entries(result) if grant[2] == "pg_toast"] == []
    assert len(db.run_export(roles=["n"])["not_exported"]) == 1


def test_temporary_tables_of_other_sessions_are_omitted(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE ROLE m")
    session = db.connect()
    session.execute("CREATE TEMPORARY TABLE passing (a int); GRANT SELECT ON passing TO m")
    result = db.export(tmp_path)
    assert "passing" not in str(result)
    session.close()


LETTERS = {"emoji": "r\U0001f600w", "ligature": "r\ufb01w", "letter": "r\u00e4w", "private": "r\ue123w"}


@pytest.mark.parametrize("name", LETTERS.values(), ids=LETTERS)
def test_pattern_for_an_invalid_name_matches_no_valid_one(db: Database, name: str, tmp_path: Path) -> None:
    db.sql(f'CREATE ROLE "{name}"; CREATE SCHEMA s; CREATE TABLE s.t (); GRANT SELECT ON s.t TO "{name}"')
    other = f"{db.name}_x"
    db.sql(f"CREATE DATABASE {other} ENCODING 'SQL_ASCII' TEMPLATE template0 LC_COLLATE 'C' LC_CTYPE 'C'")
    session = db.connect(dbname=other)
    session.execute("SET client_encoding = 'SQL_ASCII'")
    session.execute(b'CREATE ROLE "r\xe4w"')
    try:
        result = db.run_export()
        assert not result.failed, result
        assert [entry["role"] for entry in result["not_exported"]] == ["r\\udce4w"]
        file = tmp_path / "access.yml"
        file.write_text(result["yaml"], encoding="utf-8")
        for given in (result["manifest"], [str(file)]):
            again = db.reconcile(given)
            assert not again.failed, again
            assert again.sql == []
        assert get_entries(result)[-1] == (name, "table", "s", "t", "SELECT")
    finally:
        session.execute(b'DROP ROLE "r\xe4w"')
        session.close()
        db.sql(f"DROP DATABASE {other}")


def test_missing_catalog_privileges_are_reported_with_a_hint(db: Database) -> None:
    db.sql(
        "CREATE ROLE plain LOGIN; CREATE ROLE m; ALTER ROLE m SET work_mem = '1MB'",
        "REVOKE SELECT ON pg_settings FROM PUBLIC",
    )
    for result in (
        db.run_export(login_user="plain"),
        db.reconcile({"roles": [{"name": "m", "config": {"work_mem": "1MB"}}]}, login_user="plain"),
    ):
        assert (result.failed, result.error_code, result.sqlstate) == (True, "insufficient_privilege", "42501")
        assert "pg_settings" in result.msg
        assert "PUBLIC" in result.msg.partition("Hint: ")[2]
    db.sql("GRANT SELECT ON pg_settings TO plain")
    assert not db.run_export(login_user="plain").failed


def test_wildcards_do_not_apply_in_the_schema_of_an_extension(db: Database, tmp_path: Path) -> None:
    db.sql(
        "CREATE EXTENSION pg_trgm; CREATE SCHEMA chunks; ALTER EXTENSION pg_trgm ADD SCHEMA chunks",
        "CREATE ROLE grafana; CREATE TABLE metrics (); CREATE TABLE payments (); CREATE TABLE chunks.a ()",
        "CREATE TABLE chunks.b (); GRANT SELECT ON metrics, chunks.a, chunks.b TO grafana",
    )
    result = db.export(tmp_path, wildcards=True)
    db.sql("CREATE TABLE chunks.c () INHERITS (payments)")
    assert not db.reconcile(result["manifest"]).failed
    assert not db.value("SELECT has_table_privilege('grafana', 'chunks.c', 'SELECT')")
    assert "*" not in result["yaml"]


def test_deleted_large_object_is_skipped_but_renamed_table_is_not(db: Database, tmp_path: Path) -> None:
    db.sql(
        "CREATE ROLE r; CREATE TABLE t (); GRANT SELECT ON t TO r",
        "SELECT lo_create(900001), lo_create(900002); GRANT SELECT ON LARGE OBJECT 900001, 900002 TO r",
    )
    manifest = db.export(tmp_path)["manifest"]
    db.sql("SELECT lo_unlink(900001)")
    db.changes_nothing(manifest)
    db.sql("ALTER TABLE t RENAME TO u")
    assert db.reconcile(manifest).failed
    assert db.value("SELECT has_table_privilege('r', 'u', 'SELECT')")


def list_commented_entries(result: Result) -> list[Any]:
    found = re.findall(r"^  #.*\n  - (.*)|^  - (.*)  #", result["yaml"], re.M)
    return [yaml.safe_load(below or beside) for below, beside in found]


def test_comment_marks_the_only_table_of_a_schema(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE ROLE r; CREATE TABLE news (); GRANT SELECT ON news TO r")
    assert [entry["object"]["name"] for entry in list_commented_entries(db.export(tmp_path))] == ["news"]


def test_comment_marks_creators_that_own_no_table(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE ROLE app; CREATE ROLE bi")
    for schema in ("empty", "marked", "owned"):
        db.sql(
            f"CREATE SCHEMA {schema} AUTHORIZATION app; GRANT USAGE ON SCHEMA {schema} TO bi",
            f"ALTER DEFAULT PRIVILEGES IN SCHEMA {schema} GRANT SELECT ON TABLES TO bi",
        )
    db.sql("CREATE TABLE owned.t (); CREATE TABLE marked.t (); ALTER TABLE marked.t OWNER TO app")
    schema, _wildcard = list_commented_entries(db.export(tmp_path))
    assert schema == {"name": "marked", "owner": "app", "creators": "postgres"}
