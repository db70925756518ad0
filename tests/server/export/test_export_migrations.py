# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""An unedited export keeps working after migrations, and neither revokes nor grants by surprise."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from tests.support.exports import get_entries
from tests.support.harness import Database, Result
from tests.support.state_store import AdminLogin
from tests.support.summaries import grant

BY_DEFAULT = "ALTER DEFAULT PRIVILEGES IN SCHEMA s GRANT SELECT ON TABLES TO bi"
ORDERS = "CREATE TABLE s.orders (id serial, card text)"
TOTAL = "CREATE FUNCTION s.total() RETURNS int RETURN 1"
RENAME = "ALTER TABLE s.orders RENAME TO purchases"
MOVE = "ALTER TABLE s.orders SET SCHEMA archive"
INSERTER = f"ALTER DEFAULT PRIVILEGES GRANT INSERT ON TABLES TO bi; {ORDERS}; GRANT USAGE ON s.orders_id_seq TO bi"


class Shop:
    """Two schemas of the admin login, a reader named bi, and their export."""

    def __init__(self, db: Database, login: dict[str, Any], directory: Path) -> None:
        self.db = db
        self.login = login
        self.file = directory / "access.yml"
        self.owner = login.get("login_user", "postgres")
        db.sql(f"ALTER DATABASE {db.name} OWNER TO {self.owner}")
        self.migrate("CREATE SCHEMA s; CREATE SCHEMA archive; CREATE ROLE bi LOGIN; GRANT USAGE ON SCHEMA s TO bi")

    def migrate(self, *statements: str) -> None:
        self.db.sql(f"SET ROLE {self.owner}", *statements, "RESET ROLE")

    def export(self, *setup: str, **options: Any) -> Result:
        self.migrate(*setup)
        result = self.db.run_export(**self.login, **options)
        self.file.write_text(result["yaml"], encoding="utf-8")
        return result

    def apply_after(self, *migration: str) -> Result:
        self.migrate(*migration)
        return self.db.reconcile([str(self.file)], **self.login)

    def list_readable(self) -> set[str]:
        query = "SELECT relname FROM pg_stat_user_tables WHERE has_table_privilege('bi', relid, 'SELECT')"
        return {name for (name,) in self.db.query(query)}


@pytest.fixture
def shop(db: Database, admin_login: AdminLogin, tmp_path: Path) -> Shop:
    return Shop(db, admin_login(), tmp_path)


#: By case: the state that is exported, and the migration.
HARMLESS = {
    "dropped table": (f"{ORDERS}; GRANT ALL ON s.orders TO bi", "DROP TABLE s.orders"),
    "dropped column": (f"{ORDERS}; GRANT SELECT (id, card) ON s.orders TO bi", "ALTER TABLE s.orders DROP card"),
    "dropped function": (f"{TOTAL}; GRANT ALL ON FUNCTION s.total TO bi", "DROP FUNCTION s.total"),
    "dropped closed table": (f"{ORDERS}; {BY_DEFAULT}; CREATE TABLE s.items ()", "DROP TABLE s.orders"),
    "renamed closed table": (f"{ORDERS}; {BY_DEFAULT}; CREATE TABLE s.items ()", RENAME),
    "new closed table": (
        f"{ORDERS}; {BY_DEFAULT}; CREATE TABLE s.items ()",
        "CREATE TABLE s.tokens (); REVOKE ALL ON s.tokens FROM bi",
    ),
    "overload under a wildcard": (
        f"ALTER DEFAULT PRIVILEGES IN SCHEMA s GRANT EXECUTE ON FUNCTIONS TO bi; {TOTAL}",
        "CREATE FUNCTION s.total(int) RETURNS int RETURN 1",
    ),
    "new owner": (
        f"CREATE ROLE app; GRANT ALL ON SCHEMA s TO app; {BY_DEFAULT}; {ORDERS}",
        "CREATE TABLE s.items (); RESET ROLE; ALTER TABLE s.items OWNER TO app; ALTER TABLE s.orders OWNER TO app",
    ),
}


@pytest.mark.smoke
@pytest.mark.parametrize("case", HARMLESS)
def test_migration_is_not_drift(shop: Shop, case: str) -> None:
    setup, migration = HARMLESS[case]
    shop.export(setup)
    result = shop.apply_after(migration)
    assert (result.failed, result.sql) == (False, [])


#: By case: the state that is exported, the migration, and the object that would lose its privileges.
RENAMES = {
    "table": (f"{ORDERS}; GRANT SELECT ON s.orders TO bi", RENAME, "s.purchases"),
    "public": (f"{ORDERS}; GRANT SELECT ON s.orders TO PUBLIC", RENAME, "s.purchases"),
    "moved table": (f"{ORDERS}; GRANT SELECT ON s.orders TO bi", MOVE, "archive.orders"),
    "column": (f"{ORDERS}; GRANT SELECT (id, card) ON s.orders TO bi", "ALTER TABLE s.orders RENAME card TO pan", "pan"),
    "sequence": (INSERTER, RENAME, "s.orders_id_seq"),
    "moved sequence": (INSERTER, MOVE, "archive.orders_id_seq"),
    "grant option": (f"{BY_DEFAULT}; {ORDERS}; GRANT SELECT ON s.orders TO bi WITH GRANT OPTION", RENAME, "s.purchases"),
    "moved overload": (
        f"{TOTAL}; CREATE FUNCTION s.total(int) RETURNS int RETURN 1; GRANT ALL ON FUNCTION s.total(int) TO bi",
        "ALTER FUNCTION s.total(int) SET SCHEMA archive",
        "archive.total(integer)",
    ),
}  # fmt: skip


@pytest.mark.smoke
@pytest.mark.parametrize("case", RENAMES)
def test_rename_fails_at_its_entry_instead_of_revoking(shop: Shop, case: str) -> None:
    setup, migration, renamed = RENAMES[case]
    lines = shop.export(setup)["yaml"].splitlines()
    result = shop.apply_after(migration)
    assert (result.error_code, result.changed) == ("object_missing", False)
    (problem,) = result.problems
    assert renamed in problem["message"]
    assert problem["path"].startswith("access.yml: grants[")
    assert problem["object"].removeprefix("s.") in lines[problem["line"] - 1]


@pytest.mark.parametrize("key", ["id int PRIMARY KEY", "id serial"])
def test_view_with_the_old_name_does_not_hide_a_rename(shop: Shop, key: str) -> None:
    shop.export(f"CREATE TABLE s.orders ({key}); GRANT SELECT ON s.orders TO bi")
    result = shop.apply_after(RENAME, "CREATE VIEW s.orders AS TABLE s.purchases")
    assert result.error_code == "unsafe_plan" and "s.purchases" in result.msg, result
    assert shop.list_readable() == {"purchases"}

    exported = shop.file.read_text(encoding="utf-8")
    shop.file.write_text(exported.replace("name: orders", "name: [orders, purchases]"), encoding="utf-8")
    assert not shop.apply_after().failed
    assert shop.list_readable() == {"purchases"}


def test_view_with_the_old_name_does_not_hide_the_loss_of_a_sequence(shop: Shop) -> None:
    shop.export(INSERTER)
    result = shop.apply_after(RENAME, "CREATE VIEW s.orders AS TABLE s.purchases")
    assert result.error_code == "unsafe_plan" and "renamed from s.orders" in result.msg, result


def test_table_behind_an_unrelated_view_loses_its_undeclared_privilege(shop: Shop) -> None:
    shop.export(ORDERS, "CREATE VIEW s.recent AS TABLE s.orders; GRANT SELECT ON s.recent TO bi")
    assert not shop.apply_after("GRANT SELECT ON s.orders TO bi").failed
    assert shop.list_readable() == set()


def test_renamed_schema_keeps_the_privileges_that_a_complete_manifest_lists(shop: Shop) -> None:
    exported = shop.export(ORDERS, "GRANT SELECT ON s.orders TO bi").manifest
    shop.migrate("ALTER SCHEMA s RENAME TO trade")
    cluster = {"complete": True, "roles": exported["roles"]}
    databases = {shop.db.name: {"schemas": exported["schemas"], "grants": exported["grants"]}}
    assert "trade.orders" in shop.db.reconcile(cluster, databases=databases).msg
    assert shop.list_readable() == {"orders"}


def test_closed_function_can_be_overloaded_but_not_renamed(shop: Shop) -> None:
    shop.export(TOTAL, "REVOKE ALL ON FUNCTION s.total FROM PUBLIC; GRANT ALL ON FUNCTION s.total TO bi")
    result = shop.apply_after("CREATE FUNCTION s.total(int) RETURNS int RETURN 1")
    assert (result.failed, result.sql) == (False, [])
    assert result.find_findings("routine_ambiguous")
    result = shop.apply_after("DROP FUNCTION s.total(), s.total(int); CREATE FUNCTION s.sum() RETURNS int RETURN 1")
    assert result.error_code == "object_missing"


@pytest.mark.parametrize("wildcards", [False, True])
def test_grant_on_a_closed_or_narrowed_table_is_reversed(shop: Shop, wildcards: bool) -> None:
    narrowed = f"{ORDERS}; GRANT SELECT (id) ON s.orders TO bi"
    shop.export(narrowed, "CREATE TABLE s.cards ()", BY_DEFAULT, "CREATE TABLE s.items ()", wildcards=wildcards)
    shop.apply_after("GRANT SELECT ON ALL TABLES IN SCHEMA s TO bi")
    assert shop.list_readable() == {"items"}
    assert shop.db.value("SELECT has_column_privilege('bi', 's.orders', 'id', 'SELECT')")


def test_wildcard_restores_privileges_unless_its_comment_is_followed(shop: Shop) -> None:
    exported = shop.export(BY_DEFAULT, ORDERS, "CREATE TABLE s.cards ()")
    (comment,) = [line for line in exported["yaml"].splitlines() if line.startswith('  # with "*"')]
    assert "except" in comment and "future: false" in comment
    shop.file.write_text(exported["yaml"].replace('"*"}', '"*", except: cards}, future: false'), encoding="utf-8")
    shop.apply_after("REVOKE ALL ON s.orders, s.cards FROM bi")
    assert shop.list_readable() == {"orders"}


def test_closed_table_prevents_every_wildcard_for_insert(shop: Shop) -> None:
    exported = shop.export(ORDERS, BY_DEFAULT.replace("SELECT", "INSERT"), "CREATE TABLE s.items ()")
    assert [entry for entry in get_entries(exported) if entry[2] == "s"] == [
        ("bi", "table", "s", "items", "INSERT"),
        ("bi", "table", "s", "orders", "INSERT", "absent"),
    ]


@pytest.mark.parametrize("ignored", [[], ["supabase_admin"]])
def test_default_privileges_of_a_provider_reopen_nothing(shop: Shop, ignored: list[str]) -> None:
    shop.db.sql(
        "CREATE ROLE supabase_admin SUPERUSER; ALTER SCHEMA s OWNER TO supabase_admin",
        f"GRANT ALL ON SCHEMA s TO {shop.owner}; SET ROLE supabase_admin; {BY_DEFAULT}; RESET ROLE",
    )
    shop.export(BY_DEFAULT, ORDERS, ignore_roles=ignored)
    assert not shop.apply_after("CREATE TABLE s.resets (); REVOKE ALL ON s.resets FROM bi").failed
    assert shop.list_readable() == {"orders"}


def test_exclusive_wildcard_does_not_hide_a_rename(shop: Shop) -> None:
    manifest = shop.export(ORDERS, "CREATE ROLE app; GRANT SELECT ON s.orders TO bi").manifest
    manifest["grants"].append({**grant("app", "SELECT", "s", "*"), "exclusive": True})
    shop.migrate(RENAME)
    shop.db.fails(manifest, "object_missing", "s.purchases", **shop.login)


def test_first_serial_column_does_not_lose_its_sequence_unguarded(shop: Shop) -> None:
    exported = shop.export(BY_DEFAULT.replace("SELECT", "INSERT"), "CREATE TABLE s.items ()")
    with shop.db.connect("bi") as session:
        assert shop.apply_after(ORDERS, "GRANT USAGE ON s.orders_id_seq TO bi").error_code == "unsafe_plan"
        shop.file.write_text(exported["yaml"].replace("name: items", "name: [items, orders]"), encoding="utf-8")
        assert not shop.apply_after().failed
        session.execute("INSERT INTO s.orders DEFAULT VALUES")


def test_recreated_function_is_closed_again(shop: Shop) -> None:
    by_default = "ALTER DEFAULT PRIVILEGES IN SCHEMA s GRANT EXECUTE ON FUNCTIONS TO bi"
    shop.export(by_default, TOTAL, "REVOKE ALL ON FUNCTION s.total FROM PUBLIC, bi")
    shop.apply_after("DROP FUNCTION s.total", TOTAL)
    assert not shop.db.value("SELECT has_function_privilege('bi', 's.total()', 'EXECUTE')")
