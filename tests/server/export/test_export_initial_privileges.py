# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Export the privileges that initdb and extensions grant only if they were changed."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.exports import get_entries
from tests.support.harness import Database


def test_changed_privileges_of_public_are_exported(db: Database, tmp_path: Path) -> None:
    db.sql(
        f"REVOKE CONNECT ON DATABASE {db.name} FROM PUBLIC; GRANT CREATE ON DATABASE {db.name} TO PUBLIC",
        "REVOKE ALL ON SCHEMA public FROM PUBLIC",
        "REVOKE USAGE ON LANGUAGE plpgsql FROM PUBLIC",
        "REVOKE EXECUTE ON FUNCTION pg_sleep(float8) FROM PUBLIC",
        "GRANT EXECUTE ON FUNCTION pg_ls_dir(text) TO PUBLIC; GRANT SELECT (rolname) ON pg_authid TO PUBLIC",
    )
    exported = get_entries(db.export(tmp_path))
    assert exported == [
        ("PUBLIC", "database", None, None, "CONNECT", "absent"),
        ("PUBLIC", "database", None, None, "CREATE"),
        ("PUBLIC", "function", "pg_catalog", "pg_ls_dir(text)", "EXECUTE"),
        ("PUBLIC", "function", "pg_catalog", "pg_sleep", "EXECUTE", "absent"),
        ("PUBLIC", "language", None, "plpgsql", "USAGE", "absent"),
        ("PUBLIC", "schema", None, "public", "USAGE", "absent"),
        ("PUBLIC", "table", "pg_catalog", "pg_authid", "SELECT", "(rolname)"),
    ]


@pytest.mark.each_version
def test_export_of_a_new_database_is_empty(db: Database, tmp_path: Path) -> None:
    """PostgreSQL's own objects have thousands of ACLs, all unchanged."""
    result = db.export(tmp_path)
    assert (result["manifest"], result["not_exported"]) == ({"roles": []}, [])


def test_changed_privileges_of_predefined_roles_are_exported(db: Database, tmp_path: Path) -> None:
    db.sql(
        "REVOKE EXECUTE ON FUNCTION pg_ls_waldir() FROM pg_monitor; CREATE ROLE r",
        "GRANT EXECUTE ON FUNCTION pg_ls_logdir() TO r WITH GRANT OPTION",
    )
    assert get_entries(db.export(tmp_path)) == [
        ("pg_monitor", "function", "pg_catalog", "pg_ls_waldir", "EXECUTE", "absent"),
        ("r", "function", "pg_catalog", "pg_ls_logdir", "EXECUTE", "option"),
    ]


def test_only_changed_objects_of_extensions_are_exported(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE ROLE r; CREATE ROLE x; CREATE SCHEMA s; CREATE EXTENSION pg_trgm SCHEMA s")
    assert [entry for entry in get_entries(db.export(tmp_path)) if entry[2] == "s"] == []
    functions = "SELECT oid::regprocedure::text FROM pg_proc WHERE pronamespace = 's'::regnamespace AND prokind = 'f'"
    one, two = [row[0] for row in db.query(f"{functions} ORDER BY oid LIMIT 2")]
    db.sql(f"GRANT EXECUTE ON FUNCTION {one} TO r; REVOKE EXECUTE ON FUNCTION {two} FROM PUBLIC")
    db.sql("CREATE FUNCTION s.f() RETURNS int LANGUAGE sql AS 'SELECT 1'; GRANT EXECUTE ON FUNCTION s.f() TO x")
    exported = [
        (role, name, *rest) for role, _kind, schema, name, *rest in get_entries(db.export(tmp_path)) if schema == "s"
    ]
    assert {(role, *rest) for role, _name, *rest in exported} == {
        ("PUBLIC", "EXECUTE", "absent"), ("r", "EXECUTE"), ("x", "EXECUTE")
    }  # fmt: skip
    assert len(exported) == 3
    assert not [entry for entry in exported if entry[1] == "*"]


def test_schema_of_an_extension_is_not_declared(db: Database, tmp_path: Path) -> None:
    db.sql(
        "CREATE ROLE r; CREATE ROLE x; CREATE SCHEMA ext; CREATE TABLE ext.member (); CREATE VIEW ext.other AS SELECT 1 AS a"
    )
    db.sql("GRANT USAGE ON SCHEMA ext TO PUBLIC; ALTER EXTENSION plpgsql ADD SCHEMA ext")
    db.sql("ALTER EXTENSION plpgsql ADD TABLE ext.member; ALTER EXTENSION plpgsql ADD VIEW ext.other")
    try:
        assert get_entries(db.export(tmp_path)) == []
        # Objects from outside the extension make the schema managed, so all of its privileges must be exported.
        db.sql("GRANT USAGE ON SCHEMA ext TO x; CREATE TABLE ext.own (); GRANT SELECT ON ext.own TO r")
        found = [("r", "table", "ext", "own", "SELECT"), ("x", "schema", None, "ext", "USAGE")]
        assert get_entries(db.export(tmp_path)) == found
        # The same applies if there is only a default privilege.
        db.sql("DROP TABLE ext.own; ALTER DEFAULT PRIVILEGES IN SCHEMA ext GRANT SELECT ON TABLES TO r")
        result = db.export(tmp_path)
        assert get_entries(result) == [("x", "schema", None, "ext", "USAGE")]
        # If a member of the extension was changed, all of its entries are exported by name.
        db.sql(
            "GRANT SELECT, INSERT ON ext.member TO r; GRANT SELECT ON ext.member TO x WITH GRANT OPTION; GRANT SELECT (a) ON ext.other TO x"
        )
        result = db.export(tmp_path)
        assert get_entries(result) == [
            ("r", "table", "ext", "member", "SELECT", "INSERT"),
            ("x", "schema", None, "ext", "USAGE"),
            ("x", "table", "ext", "member", "SELECT", "option"),
            ("x", "table", "ext", "other", "SELECT", "(a)"),
        ]
        assert "schemas" not in result["manifest"]
    finally:
        db.sql("ALTER EXTENSION plpgsql DROP VIEW ext.other; ALTER EXTENSION plpgsql DROP TABLE ext.member")
        db.sql("ALTER EXTENSION plpgsql DROP SCHEMA ext")


def test_privilege_that_an_extension_revoked_and_an_admin_restored_is_exported(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s; CREATE FUNCTION s.f() RETURNS int LANGUAGE sql AS 'SELECT 1'")
    db.sql(
        "CREATE FUNCTION s.g() RETURNS int LANGUAGE sql AS 'SELECT 1'; REVOKE EXECUTE ON FUNCTION s.f(), s.g() FROM PUBLIC"
    )
    db.sql("GRANT EXECUTE ON FUNCTION s.f() TO pg_monitor")
    db.sql(
        "INSERT INTO pg_init_privs SELECT oid, 'pg_proc'::regclass, 0, 'e', proacl FROM pg_proc"
        " WHERE pronamespace = 's'::regnamespace"
    )
    db.sql("ALTER EXTENSION plpgsql ADD FUNCTION s.f(); ALTER EXTENSION plpgsql ADD FUNCTION s.g()")
    try:
        assert [entry for entry in get_entries(db.export(tmp_path)) if entry[2] == "s"] == []
        db.sql("GRANT EXECUTE ON FUNCTION s.f() TO PUBLIC; GRANT EXECUTE ON FUNCTION s.f() TO r")
        assert [entry for entry in get_entries(db.export(tmp_path)) if entry[2] == "s"] == [
            ("PUBLIC", "function", "s", "f", "EXECUTE"),
            ("pg_monitor", "function", "s", "f", "EXECUTE"),
            ("r", "function", "s", "f", "EXECUTE"),
        ]
        db.sql("REVOKE EXECUTE ON FUNCTION s.f() FROM pg_monitor")
        assert ("pg_monitor", "function", "s", "f", "EXECUTE", "absent") in get_entries(db.export(tmp_path))
    finally:
        db.sql("ALTER EXTENSION plpgsql DROP FUNCTION s.f(); ALTER EXTENSION plpgsql DROP FUNCTION s.g()")


SUBNAME = "SELECT has_column_privilege('m', 'pg_subscription', 'subname', 'SELECT')"


def test_column_privilege_that_public_lost_is_absent(db: Database, tmp_path: Path) -> None:
    """Without entries, the column has no ACL, so only pg_init_privs shows the difference."""
    db.sql("CREATE ROLE m; REVOKE SELECT (subname) ON pg_subscription FROM PUBLIC")
    result = db.export(tmp_path)
    entry = ("PUBLIC", "table", "pg_catalog", "pg_subscription", "SELECT", "(subname)", "absent")
    assert entry in get_entries(result)
    db.sql("GRANT SELECT (subname) ON pg_subscription TO PUBLIC")
    assert db.value(SUBNAME)
    assert entry not in get_entries(db.export(tmp_path))
    db.converge(result["manifest"])
    assert not db.value(SUBNAME)


def test_revoked_column_privilege_on_an_extensions_table_is_absent(db: Database, tmp_path: Path) -> None:
    db.sql(
        "CREATE ROLE m; CREATE ROLE n; CREATE SCHEMA s; CREATE TABLE s.t (a int, b int, gone int)",
        "GRANT SELECT (a, gone) ON s.t TO m, PUBLIC; GRANT SELECT (b) ON s.t TO m, n; GRANT INSERT ON s.t TO n",
        "ALTER EXTENSION plpgsql ADD TABLE s.t",
    )
    try:
        assert [entry for entry in get_entries(db.export(tmp_path)) if entry[2] == "s"] == []
        db.sql("REVOKE SELECT (a) ON s.t FROM m, PUBLIC; REVOKE SELECT (b) ON s.t FROM m; ALTER TABLE s.t DROP gone")
        exported = [entry for entry in get_entries(db.export(tmp_path)) if entry[2] == "s"]
        assert exported == [
            ("PUBLIC", "table", "s", "t", "SELECT", "(a)", "absent"),
            ("m", "table", "s", "t", "SELECT", "(a, b)", "absent"),
            ("n", "table", "s", "t", "SELECT", "(b)"),
        ]
    finally:
        db.sql("ALTER EXTENSION plpgsql DROP TABLE s.t")
