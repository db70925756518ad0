# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check the advice in docs/how-to/schema-migrations.md."""

from __future__ import annotations

from tests.support.harness import Database
from tests.support.playbooks import read_fences

FENCES = read_fences("how-to/schema-migrations.md")
FILES = {fence.file: fence.text for fence in FENCES}
(MIGRATION,) = [fence.text for fence in FENCES if fence.language == "sql"]
WILDCARD, NAMED = FILES["access/migrated.yml"], FILES["access/new-shop.yml"]
HAS_PRIVILEGE = "SELECT has_table_privilege('shop_app', %s, %s)"


def test_wildcard_covers_new_and_renamed_tables(db: Database) -> None:
    db.converge(WILDCARD)
    db.sql(MIGRATION, "SET ROLE shop_app; INSERT INTO sales.refunds DEFAULT VALUES; RESET ROLE")
    db.sql("ALTER TABLE sales.refunds RENAME TO credits")
    assert not db.converge(WILDCARD).changed


def test_table_of_another_creator_needs_a_run(db: Database) -> None:
    db.converge(WILDCARD)
    db.sql("CREATE TABLE sales.orders ()")
    assert not db.value(HAS_PRIVILEGE, "sales.orders", "SELECT")
    db.converge(WILDCARD)
    assert db.value(HAS_PRIVILEGE, "sales.orders", "SELECT")


def test_renamed_table_keeps_its_privileges(db: Database) -> None:
    both_names = NAMED.replace("name: orders", "name: [orders, purchases]")
    db.converge(NAMED)
    db.sql("SET ROLE shop_migrator; CREATE TABLE sales.orders (); RESET ROLE")
    db.converge(both_names)
    db.sql("ALTER TABLE sales.orders RENAME TO purchases")
    assert not db.converge(both_names).changed
    assert db.value(HAS_PRIVILEGE, "sales.purchases", "SELECT")

    db.fails(NAMED, "object_missing", "sales.purchases")
    assert db.value(HAS_PRIVILEGE, "sales.purchases", "SELECT")


def test_undeclared_grant_in_a_migration_is_revoked(db: Database) -> None:
    db.converge(WILDCARD)
    db.sql(MIGRATION, "GRANT DELETE ON sales.refunds TO shop_app; RESET ROLE")
    db.converge(WILDCARD)
    assert not db.value(HAS_PRIVILEGE, "sales.refunds", "DELETE")
