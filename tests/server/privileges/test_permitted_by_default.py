# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test the privileges on existing objects that only a declared default privilege permits."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from tests.support.harness import Database
from tests.support.playbooks import play
from tests.support.state_store import AdminLogin

PRIVILEGES = {"table": "SELECT", "sequence": "USAGE", "function": "EXECUTE", "type": "USAGE"}

CREATE = {
    "table": "CREATE TABLE app.{} (id int)",
    "view": "CREATE VIEW app.{} AS SELECT",
    "materialized_view": "CREATE MATERIALIZED VIEW app.{} AS SELECT 1",
    "sequence": "CREATE SEQUENCE app.{}",
    "function": "CREATE FUNCTION app.{0}() RETURNS int RETURN 1; CREATE FUNCTION app.{0}(int) RETURNS int RETURN 1",
    "type": "CREATE DOMAIN app.{} AS int",
}

HELD = """
SELECT name FROM (
    SELECT relname, relacl FROM pg_class UNION ALL SELECT proname, proacl FROM pg_proc
    UNION ALL SELECT typname, typacl FROM pg_type
) AS objects (name, acl), aclexplode(acl) WHERE grantee = 'copier'::regrole
"""


class App:
    """A schema of the admin login, whose default privileges cover the role copier."""

    def __init__(self, db: Database, options: dict[str, Any]) -> None:
        self.db = db
        self.options = options
        self.owner = options.get("login_user", "postgres")
        self.defaults: list[dict[str, Any]] = [
            {"role": "copier", "privileges": name, "on_type": kind} for kind, name in PRIVILEGES.items()
        ]
        db.sql(f"CREATE SCHEMA app AUTHORIZATION {self.owner}; CREATE SCHEMA archive AUTHORIZATION {self.owner}")
        self.migrate("CREATE ROLE copier LOGIN; CREATE ROLE bi LOGIN")
        assert db.reconcile(self.manifest(), **options).changed

    def migrate(self, *statements: str) -> None:
        self.db.sql(f"SET ROLE {self.owner}", *statements, "RESET ROLE")

    def create(self, kind: str, *names: str) -> None:
        self.migrate(*map(CREATE[kind].format, names))

    def manifest(self, *grants: dict[str, Any]) -> dict[str, Any]:
        return {
            "schemas": [{"name": ["app", "archive"]}],
            "roles": [{"name": "copier", "login": True}, {"name": "bi", "login": True}],
            "grants": list(grants),
            "default_privileges": [{"owner": self.owner, "schema": "app", "grant": self.defaults}],
        }

    def apply(self, *grants: dict[str, Any]) -> list[dict[str, Any]]:
        """Apply these entries, and return the notes."""
        result = self.db.converge(self.manifest(*grants), **self.options)
        notes = result.find_findings("permitted_by_default")
        for note in notes:
            assert note["severity"] == "info"
            assert all(name in "".join(result.summary) for name in note["objects"])
        return notes

    def list_held(self) -> set[str]:
        return {name for (name,) in self.db.query(HELD)}


@pytest.fixture
def app(db: Database, admin_login: AdminLogin) -> App:
    return App(db, admin_login())


def entry(name: Any, kind: str = "table", excepted: Any = None, **keys: Any) -> dict[str, Any]:
    target = {"type": kind, "schema": "app", "name": name}
    if excepted:
        target["except"] = excepted
        keys.setdefault("future", False)
    return {"role": "copier", "privileges": PRIVILEGES.get(kind, "SELECT"), "object": target, **keys}


def list_named(notes: list[dict[str, Any]]) -> list[tuple[list[str], list[str]]]:
    return [(note["roles"], note["objects"]) for note in notes]


# ---- except and exclusive


@pytest.mark.parametrize("kind", CREATE)
def test_except_wins_over_a_default_privilege(app: App, kind: str) -> None:
    app.create(kind, "cards", "items")
    type_ = kind if kind in PRIVILEGES else "table"
    assert app.apply(entry("*", type_, "cards", future=True)) == []
    assert app.list_held() == {"items"}


def test_except_affects_only_the_objects_that_its_entry_would_cover(app: App) -> None:
    app.create("table", "order_old", "order_new", "order_kept_old", "item_old")
    app.create("view", "order_view_old")
    app.apply(entry("order_*", "base_table", "*_old"), entry("order_kept_old"))
    assert app.list_held() == {"order_new", "order_kept_old", "item_old", "order_view_old"}


@pytest.mark.parametrize("columns", [{}, {"columns": "id"}], ids=["table", "columns"])
@pytest.mark.parametrize("schema", ["app", "archive"])
def test_except_wins_on_descendants(app: App, schema: str, columns: dict[str, str]) -> None:
    app.migrate(
        f"CREATE TABLE {schema}.cards (id int)",
        f"CREATE TABLE app.near () INHERITS ({schema}.cards)",
        "CREATE TABLE archive.far () INHERITS (app.near); GRANT SELECT ON archive.far TO copier",
    )
    app.create("table", "items")
    app.apply(entry("*", excepted="cards", **columns))
    assert app.list_held() == {"items"}


def test_except_wins_on_a_partition_of_a_covered_table(app: App) -> None:
    app.migrate(
        "CREATE TABLE app.log (id int) PARTITION BY LIST (id); CREATE TABLE app.old PARTITION OF app.log DEFAULT"
    )
    app.apply(entry("*", excepted="old"))
    assert app.list_held() == {"log"}


def test_exclusive_wins_over_a_default_privilege(app: App) -> None:
    app.create("table", "cards", "items")
    app.apply(entry("cards", role="bi", exclusive=True))
    assert app.list_held() == {"items"}


# ---- the note


@pytest.mark.smoke
def test_deleted_name_is_noted_until_it_is_listed_or_revoked(app: App) -> None:
    app.create("table", "cards", "items")
    assert app.apply(entry(["cards", "items"])) == []
    assert list_named(app.apply(entry("items"))) == [(["copier"], ["app.cards"])]
    assert app.list_held() == {"cards", "items"}

    assert app.apply(entry("items"), entry("cards", state="absent")) == []
    assert app.apply(entry("items")) == []
    assert app.list_held() == {"items"}


def test_manual_grant_on_an_unlisted_view_is_noted(app: App) -> None:
    app.create("table", "items")
    app.create("view", "cards")
    app.migrate("REVOKE SELECT ON app.cards FROM copier")
    assert app.apply(entry("items")) == []
    app.migrate("GRANT SELECT ON app.cards TO copier")
    assert list_named(app.apply(entry("items"))) == [(["copier"], ["app.cards"])]


@pytest.mark.parametrize(
    "remaining", [entry("*", privileges="UPDATE"), entry("c*", columns="id")], ids=["privilege", "columns"]
)
def test_narrowed_entry_is_noted(app: App, remaining: dict[str, Any]) -> None:
    app.create("table", "cards")
    assert list_named(app.apply(remaining)) == [(["copier"], ["app.cards"])]
    assert app.apply(remaining, entry("cards")) == []


def test_deleted_grant_option_is_noted(app: App) -> None:
    app.defaults[0]["with_grant_option"] = True
    app.apply()
    app.create("table", "cards")
    (note,) = app.apply(entry("cards"))
    assert note["objects"] == ["app.cards"]
    assert "with_grant_option: false" in note["hint"]
    assert app.apply(entry("cards", with_grant_option=True)) == []
    assert app.apply(entry("cards", with_grant_option=False)) == []
    assert f"copier=r/{app.owner}" in (app.db.acl("app.cards") or ())


def test_default_privilege_without_entries_for_the_type_is_not_noted(app: App) -> None:
    app.create("table", "cards")
    app.create("sequence", "numbers")
    elsewhere = {**entry("*"), "object": {"type": "table", "schema": "archive", "name": "*"}}
    assert app.apply(entry("numbers", "sequence"), entry("cards", role="bi"), elsewhere) == []
    assert app.list_held() == {"cards", "numbers"}


def test_implied_default_privilege_is_not_noted_on_an_identity_sequence(app: App) -> None:
    app.create("sequence", "numbers")
    entries = entry("*", role="bi", privileges="INSERT"), entry("numbers", "sequence", role="bi")
    app.apply(*entries)
    app.migrate("CREATE TABLE app.invoices (id int GENERATED BY DEFAULT AS IDENTITY)")
    assert app.apply(*entries) == []
    assert app.db.value("SELECT has_sequence_privilege('bi', 'app.invoices_id_seq', 'USAGE')")


def test_partitions_of_a_listed_table_are_not_noted(app: App) -> None:
    app.migrate(
        "CREATE TABLE app.log (id int) PARTITION BY LIST (id); CREATE TABLE app.old PARTITION OF app.log DEFAULT"
    )
    assert app.apply(entry("log")) == []


def test_unmanaged_schema_is_noted(app: App) -> None:
    app.create("table", "cards", "items")
    result = app.db.converge({**app.manifest(entry("items")), "schemas": []}, **app.options)
    assert list_named(result.find_findings("permitted_by_default")) == [(["copier"], ["app.cards"])]


def test_deleted_schema_is_noted(app: App) -> None:
    app.migrate("GRANT USAGE ON SCHEMA archive TO copier")
    manifest = app.manifest({"role": "copier", "privileges": "USAGE", "object": {"type": "schema", "name": "app"}})
    grant = {"role": "copier", "privileges": "USAGE", "on_type": "schema"}
    manifest["default_privileges"].append({"owner": app.owner, "grant": [grant]})
    result = app.db.converge(manifest, **app.options)
    assert list_named(result.find_findings("permitted_by_default")) == [(["copier"], ["archive"])]


def test_migration_after_an_export_is_noted_but_is_not_drift(app: App, tmp_path: Path) -> None:
    app.create("table", "items")
    # A second creator with other default privileges makes the export list names.
    app.db.sql("ALTER DEFAULT PRIVILEGES FOR ROLE bi IN SCHEMA app GRANT SELECT ON TABLES TO PUBLIC")
    exported = app.db.export(tmp_path, **app.options)
    assert entry("items", if_exists=True) in exported.manifest["grants"]
    assert exported["yaml"].count("existing objects keep these privileges") == 1

    app.create("table", "cards")
    variables = {"manifest": "access.yml", "login_db": app.db.name, "login_user": app.owner}
    played = play(app.db, tmp_path, "pg_access.reconcile.check_drift", "-e", json.dumps(variables))
    assert played.status == 0 and "app.cards" in played.output, played.output
