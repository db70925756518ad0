# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test that an export rebuilds access, and survives changes to the schema."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from tests.support.harness import Database
from tests.support.state_store import AdminLogin

READABLE = "SELECT relname FROM pg_class WHERE relnamespace = 'logs'::regnamespace AND has_table_privilege('bi', oid, 'SELECT')"


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    """Create a partitioned table that bi can read. It belongs to the admin login."""
    options = admin_login()
    owner = options.get("login_user", "postgres")
    db.sql(
        f"CREATE SCHEMA logs AUTHORIZATION {owner}; SET ROLE {owner}; CREATE ROLE bi LOGIN",
        "CREATE TABLE logs.events (day int) PARTITION BY LIST (day)",
        "CREATE TABLE logs.events_2026 PARTITION OF logs.events FOR VALUES IN (1)",
        "CREATE TABLE logs.rest PARTITION OF logs.events DEFAULT",
        "GRANT USAGE ON SCHEMA logs TO bi; GRANT SELECT ON ALL TABLES IN SCHEMA logs TO bi; RESET ROLE",
    )
    return options


def migrate(db: Database, admin: dict[str, Any], statements: str) -> None:
    db.sql(f"SET ROLE {admin.get('login_user', 'postgres')}; {statements}; RESET ROLE")


def list_readable(db: Database) -> set[str]:
    return {name for (name,) in db.query(READABLE)}


@pytest.mark.smoke
def test_privilege_on_every_partition_is_rebuilt(db: Database, admin: dict[str, Any], tmp_path: Path) -> None:
    manifest = db.export(tmp_path, **admin).manifest
    db.sql("REVOKE ALL ON ALL TABLES IN SCHEMA logs FROM bi")
    assert db.converge(manifest, **admin).warnings == []
    assert list_readable(db) == {"events", "events_2026", "rest"}

    migrate(
        db,
        admin,
        "DROP TABLE logs.events_2026, logs.rest; CREATE TABLE logs.events_2027 PARTITION OF logs.events DEFAULT",
    )
    migrate(db, admin, "CREATE TABLE logs.events_secrets ()")
    db.converge(manifest, **admin)
    assert list_readable(db) == {"events", "events_2027"}


def test_partitions_are_named_if_a_pattern_would_match_more(
    db: Database, admin: dict[str, Any], tmp_path: Path
) -> None:
    migrate(db, admin, "CREATE VIEW logs.events_20_secrets AS SELECT")
    manifest = db.export(tmp_path, **admin).manifest
    db.sql("REVOKE ALL ON ALL TABLES IN SCHEMA logs FROM bi")
    db.converge(manifest, **admin)
    assert list_readable(db) == {"events", "events_2026", "rest"}


def test_grant_option_on_some_partitions_is_rebuilt(db: Database, admin: dict[str, Any], tmp_path: Path) -> None:
    migrate(db, admin, "CREATE TABLE logs.events_2027 PARTITION OF logs.events FOR VALUES IN (2)")
    db.sql("GRANT SELECT ON logs.events, logs.events_2027 TO bi WITH GRANT OPTION")
    acls = {name: db.acl(f"logs.{name}") for name in list_readable(db)}
    manifest = db.export(tmp_path, **admin).manifest
    db.sql("REVOKE ALL ON ALL TABLES IN SCHEMA logs FROM bi")
    db.converge(manifest, **admin)
    assert {name: db.acl(f"logs.{name}") for name in acls} == acls


def test_wildcards_survive_a_rename_and_cover_new_tables(db: Database, admin: dict[str, Any], tmp_path: Path) -> None:
    manifest = db.export(tmp_path, wildcards=True, **admin).manifest
    migrate(db, admin, "ALTER TABLE logs.events RENAME TO history")
    db.changes_nothing(manifest, **admin)
    migrate(db, admin, "CREATE TABLE logs.new ()")
    db.converge(manifest, **admin)
    assert list_readable(db) == {"history", "events_2026", "rest", "new"}


def test_wildcards_have_exceptions_where_that_is_shorter(db: Database, admin: dict[str, Any], tmp_path: Path) -> None:
    migrate(db, admin, "; ".join(f"CREATE TABLE logs.{name} (id serial)" for name in ("a", "b", "c", "secret")))
    migrate(db, admin, "GRANT SELECT ON logs.a, logs.b, logs.c TO bi; GRANT UPDATE ON logs.a, logs.b TO bi")
    exported = db.export(tmp_path, wildcards=True, **admin)
    grants = [each for each in exported.manifest["grants"] if each["role"] == "bi"]
    assert [(each["privileges"], each["object"], each.get("future")) for each in grants] == [
        ("SELECT", {"type": "table", "schema": "logs", "name": "*", "except": "secret"}, False),
        ("UPDATE", {"type": "table", "schema": "logs", "name": ["a", "b"]}, None),
    ]
    assert exported["yaml"].count("tables at the next apply") == 1
    assert "except" not in db.run_export(**admin)["yaml"]

    migrate(db, admin, "CREATE TABLE logs.new (); REVOKE ALL ON ALL TABLES IN SCHEMA logs FROM bi")
    db.converge(exported.manifest, **admin)
    assert list_readable(db) == {"events", "events_2026", "rest", "a", "b", "c", "new"}


@pytest.mark.parametrize(
    ("statement", "excepted"),
    [
        ("REVOKE ALL ON logs.events, logs.events_2026, logs.rest FROM bi", ["events"]),
        ("REVOKE ALL ON logs.events, logs.rest FROM bi", []),
        ("REVOKE ALL ON logs.rest FROM bi", []),
        (
            "REVOKE ALL ON logs.events, logs.events_2026, logs.rest FROM bi;"
            " ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO bi",
            [],
        ),
    ],
    ids=["none", "one partition", "parent", "future partitions"],
)
def test_wildcards_except_a_parent_only_with_all_its_partitions(
    db: Database, admin: dict[str, Any], tmp_path: Path, statement: str, excepted: list[str]
) -> None:
    migrate(db, admin, "; ".join(f"CREATE TABLE logs.{name} (); GRANT SELECT ON logs.{name} TO bi" for name in "abcde"))
    migrate(db, admin, statement)
    grants = db.export(tmp_path, wildcards=True, **admin).manifest["grants"]
    assert [each["object"]["except"] for each in grants if "except" in each["object"]] == excepted


@pytest.mark.parametrize(("secret", "excepted"), [("secret()", "secret"), ("a(int)", None)])
def test_wildcards_do_not_except_an_overloaded_function(
    db: Database, admin: dict[str, Any], tmp_path: Path, secret: str, excepted: str | None
) -> None:
    create = "CREATE FUNCTION logs.{} RETURNS int RETURN 1"
    migrate(db, admin, "; ".join(map(create.format, ("a()", "b()", "c()"))))
    migrate(db, admin, f"GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA logs TO bi; {create.format(secret)}")
    grants = db.export(tmp_path, wildcards=True, **admin).manifest["grants"]
    assert [each["object"].get("except") for each in grants if each["privileges"] == "EXECUTE"] == [excepted]


def test_security_labels_on_objects_are_listed_as_omitted(db: Database, admin: dict[str, Any]) -> None:
    # SECURITY LABEL needs a loaded provider.
    db.sql("INSERT INTO pg_seclabel VALUES ('logs.events'::regclass, 'pg_class'::regclass, 1, 'anon', 'MASKED')")
    omitted = [each for each in db.run_export(**admin).not_exported if each["reason"] == "security_label"]
    assert {(each["role"], (each["object"] or {}).get("name")) for each in omitted} == {(None, db.name)}


def test_login_that_cannot_connect_is_rebuilt_with_notes(db: Database, tmp_path: Path) -> None:
    db.sql(
        "CREATE ROLE old LOGIN VALID UNTIL '2020-01-01'; GRANT CREATE ON SCHEMA public TO old",
        f"REVOKE CONNECT ON DATABASE {db.name} FROM PUBLIC",
    )
    manifest = db.export(tmp_path).manifest
    db.sql("DROP OWNED BY old; DROP ROLE old")
    result = db.converge(manifest)
    assert {each["code"]: each["severity"] for each in result.findings} == {
        "cannot_connect": "info",
        "password_expiry": "info",
    }
    assert all(each["message"] in str(result.summary) for each in result.findings)
