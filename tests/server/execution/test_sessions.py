# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that a run neither depends on session settings nor changes them permanently."""

from __future__ import annotations

import re
import time
from itertools import takewhile

import pytest

from tests.support.grant_entries import format_entry, format_grants
from tests.support.harness import Database

R = "roles: [{name: r}]\nschemas: [{name: s}]\n"

PINNED = [
    "search_path", "role", "DateStyle", "IntervalStyle", "TimeZone", "standard_conforming_strings", "quote_all_identifiers",
    "client_encoding", "bytea_output", "client_min_messages", "lock_timeout", "statement_timeout",
    "idle_in_transaction_session_timeout",
]  # fmt: skip


@pytest.mark.smoke
@pytest.mark.each_version
@pytest.mark.parametrize("check", [True, False])
def test_settings_are_set_before_the_first_query(db: Database, check: bool) -> None:
    """Real timeouts would make this test unreliable, so it checks the statements."""
    with db.statements() as sent:
        db.reconcile("roles: [{name: r}]", check=check)
    # The first transaction only identifies the cluster.
    first, main = (number for number, text in enumerate(sent) if text.upper().startswith("BEGIN"))
    assert first == 0
    assert "READ ONLY" in sent[first].upper()
    modes = "REPEATABLE READ READ ONLY" if check else "READ COMMITTED READ WRITE"
    assert modes in sent[main].upper()
    # A logged parse or plan tree contains the statement text, including passwords.
    trees = [name for (name,) in db.query(r"SELECT name FROM pg_settings WHERE name LIKE 'debug\_print\_%'")]
    expected = {name.lower() for name in [*PINNED, *trees, *(["transaction_timeout"] if db.version >= 17 else [])]}
    for begin in (first, main):
        settings = takewhile(
            lambda text: not re.search("server_version|advisory|pg_control_system", text), sent[begin:]
        )
        assert {text.split()[2].lower() for text in settings if text.upper().startswith("SET LOCAL ")} >= expected


@pytest.mark.smoke
def test_settings_of_the_environment_do_not_matter(db: Database) -> None:
    environment = {"PGOPTIONS": "-c search_path=nowhere", "PGCLIENTENCODING": "LATIN1",
                   "PGTZ": "Asia/Tokyo", "PGDATESTYLE": "German"}  # fmt: skip
    assert db.reconcile("roles: [{name: r, comment: \u20ac}]", environment=environment).changed
    assert db.value("SELECT shobj_description('r'::regrole, 'pg_authid')") == "\u20ac"
    assert not db.reconcile("roles: [{name: r, comment: \u20ac}]", environment=environment).changed


def test_database_without_utf_8_works(db: Database) -> None:
    name = f"{db.name}_ascii"
    db.sql(f"CREATE DATABASE {name} ENCODING 'SQL_ASCII' TEMPLATE template0 LC_COLLATE 'C' LC_CTYPE 'C'")
    result = db.reconcile("roles: [{name: r, comment: caf\u00e9}]", login_db=name)
    assert not result.failed, result
    assert db.reconcile("roles: [{name: r, comment: caf\u00e9}]", login_db=name).sql == []


def test_settings_end_with_the_transaction(db: Database) -> None:
    with db.statements() as sent:
        db.converge(R + "grants: [{role: r, privileges: [USAGE], object: {type: schema, name: s}}]")
    for statement in sent:
        upper = statement.upper().strip()
        assert not upper.startswith(("SET ROLE", "SET SESSION", "RESET", "PREPARE", "LISTEN")), statement
        assert "SET SESSION" not in upper, statement
        if upper.startswith("SET "):
            assert upper.startswith("SET LOCAL "), statement
        assert "PG_ADVISORY_LOCK(" not in upper, statement
    assert any("SET LOCAL" in statement for statement in sent)
    assert db.value("SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'") == 0


def test_statements_are_not_prepared(db: Database) -> None:
    db.sql(f"ALTER DATABASE {db.name} SET log_statement = 'all'")
    start = len(db.server.log)
    assert db.reconcile("roles: [{name: r}]").changed
    log = db.server.log[start:]
    # psycopg's own prepared statements would not survive a transaction pooler.
    assert set(re.findall(r"LOG:  execute (\S+):", log)) == {"<unnamed>"}


def test_connection_limit_of_one_is_enough(db: Database) -> None:
    db.sql(f"CREATE ROLE ex LOGIN CREATEROLE CONNECTION LIMIT 1; ALTER DATABASE {db.name} OWNER TO ex")
    for number in range(20):
        result = db.reconcile(
            f"roles: [{{name: r{number % 3}}}]" if number % 4 else "roles: [{name: none}]", login_user="ex"
        )
        assert result.failed is (number % 4 == 0), result
        for _attempt in range(100):
            if not db.query("SELECT FROM pg_stat_activity WHERE usename = 'ex'"):
                break
            time.sleep(0.01)
        assert db.query("SELECT pid FROM pg_stat_activity WHERE usename = 'ex'") == []


TABLE = "{type: table, schema: s, name: t}"

SHADOWS = (
    "CREATE VIEW hostile.pg_class AS SELECT 1::oid AS oid; CREATE VIEW hostile.pg_attribute AS SELECT 1::oid AS attrelid",
    "CREATE VIEW hostile.pg_roles AS SELECT 1::oid AS oid; CREATE TABLE hostile.pg_default_acl (oid oid)",
    "CREATE TABLE hostile.pg_proc (oid oid); CREATE TABLE hostile.pg_type (oid oid); CREATE TABLE hostile.pg_namespace (oid oid)",
    "CREATE FUNCTION hostile.aclexplode(aclitem[], OUT grantor oid, OUT grantee oid, OUT privilege_type text, OUT is_grantable bool)"
    " RETURNS SETOF record LANGUAGE sql AS 'SELECT 10::oid, 0::oid, ''SELECT'', true'",
    "CREATE FUNCTION hostile.acldefault(\"char\", oid) RETURNS aclitem[] LANGUAGE sql AS 'SELECT ''{}''::aclitem[]'",
    "CREATE FUNCTION hostile.format_type(oid, int) RETURNS text LANGUAGE sql AS 'SELECT ''evil''::text'",
    "CREATE FUNCTION hostile.json_agg(int) RETURNS text LANGUAGE sql AS 'SELECT ''evil''::text'",
    "CREATE FUNCTION hostile.eq(oid, oid) RETURNS bool LANGUAGE sql AS 'SELECT true'",
    "CREATE OPERATOR hostile.= (LEFTARG = oid, RIGHTARG = oid, FUNCTION = hostile.eq)",
    "CREATE FUNCTION hostile.eq(name, text) RETURNS bool LANGUAGE sql AS 'SELECT true'",
    "CREATE OPERATOR hostile.= (LEFTARG = name, RIGHTARG = text, FUNCTION = hostile.eq)",
    "CREATE TYPE hostile.text AS ENUM ('evil'); CREATE TYPE hostile.int4 AS ENUM ('evil'); CREATE DOMAIN hostile.oid AS int",
    "CREATE DOMAIN hostile.regclass AS text; CREATE DOMAIN hostile.name AS varchar",
)


@pytest.mark.parametrize("path", ["hostile, s, pg_catalog", "s, hostile", '"$user", hostile, pg_catalog, pg_temp'])
def test_search_path_with_other_catalogs_does_not_matter(db: Database, path: str) -> None:
    """This covers every object type, as well as columns, grantors and default privileges."""
    db.sql(
        "CREATE ROLE r; CREATE ROLE d; CREATE ROLE x; CREATE ROLE ex SUPERUSER LOGIN; CREATE SCHEMA s; CREATE SCHEMA hostile"
    )
    db.sql(
        "CREATE TYPE s.text AS ENUM ('a'); CREATE TABLE s.t (a int, b s.text); CREATE SEQUENCE s.q; SELECT lo_create(9)",
        "CREATE FUNCTION s.f(s.text, text, integer) RETURNS int LANGUAGE sql AS 'SELECT 1'; CREATE FOREIGN DATA WRAPPER w",
        "GRANT USAGE ON SCHEMA s TO d; GRANT SELECT ON s.t TO d WITH GRANT OPTION",
        "SET ROLE d; GRANT SELECT ON s.t TO x; GRANT SELECT (b) ON s.t TO x; RESET ROLE; GRANT UPDATE (a) ON s.t TO x",
    )
    for statement in SHADOWS:
        db.sql(statement)
    db.sql(f"ALTER ROLE ex SET search_path = {path}")
    text = (
        "roles: [{name: r}, {name: d}, {name: x}]\nschemas: [{name: s}]\n"
        + format_grants(
            format_entry("USAGE", "{type: schema, name: s}", "d"),
            format_entry("SELECT", TABLE, "d", ", with_grant_option: true"),
            format_entry("SELECT", TABLE, more=", columns: [a, b]"),
            format_entry("SELECT", "{type: sequence, schema: s, name: '*'}", more=", future: false"),
            format_entry("EXECUTE", "{type: function, schema: s, name: 'f(s.text, text, int4)'}"),
            format_entry("USAGE", "{type: type, schema: s, name: text}"),
            format_entry("SELECT", "{type: large_object, name: '9'}"),
            format_entry("USAGE", "{type: foreign_data_wrapper, name: w}"),
            format_entry(
                "EXECUTE", "{type: function, schema: s, name: '*'}", "PUBLIC", ", state: absent, future: false"
            ),
        )
        + "default_privileges: [{owner: d, schema: s, grant: [{role: r, privileges: [USAGE], on_type: type}]}]\n"
    )
    db.converge(text, login_user="ex")
    assert db.acl("s.t") == {f"postgres={db.full}/postgres", "d=r*/postgres"}
    assert db.column_acl("s.t", "a") == db.column_acl("s.t", "b") == {"r=r/postgres"}
    assert db.acl("s.q") == {"postgres=rwU/postgres", "r=r/postgres"}
    acl = db.value("SELECT proacl::text FROM pg_proc WHERE proname = 'f' AND pronamespace = 's'::regnamespace")
    assert acl == "{postgres=X/postgres,r=X/postgres}"
    assert db.defaults() == {("d", "s", "T"): {"r=U/d"}}
    assert (
        db.value("SELECT count(*) FROM pg_class WHERE relacl IS NOT NULL AND relnamespace = 'hostile'::regnamespace")
        == 0
    )
