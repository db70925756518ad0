# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Hide columns with state: absent from a role to which the manifest grants the whole table."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.closing import as_owner, can, find_guards, find_open, is_green
from tests.support.harness import Database
from tests.support.state_store import (
    EXPIRED_ONLY,
    SOON,
    AdminLogin,
    create_shop,
    pass_expiries,
    select_entry,
)

HIDE = select_entry("ann", "t", columns="note", state="absent")
MANAGED: dict[str, Any] = {"schemas": [{"name": "s"}], "ignore_roles": ["ben", "editors"]}


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    return create_shop(db, admin_login)


def list_readable(db: Database, table: str = "s.t") -> list[str]:
    columns = db.query(
        "SELECT attname FROM pg_attribute WHERE attrelid = %s::regclass AND attnum > 0 ORDER BY attnum", table
    )
    return [name for (name,) in columns if can(db, "ann", f"SELECT {name} FROM {table}")]


@pytest.mark.smoke
@pytest.mark.each_version
@pytest.mark.parametrize("scope", [MANAGED, {}], ids=["managed", "unmanaged"])
@pytest.mark.parametrize("grant", [select_entry("ann", "t"), select_entry("ann", "*", future=True)], ids=["name", "*"])
def test_role_gets_every_other_column_in_one_apply(
    db: Database, admin: dict[str, Any], scope: dict[str, Any], grant: dict[str, Any]
) -> None:
    db.converge({**scope, "grants": [grant]}, **admin)
    manifest = {**scope, "grants": [grant, HIDE]}
    assert db.converge(manifest, **admin).warnings == []
    assert list_readable(db) == ["id"]
    assert is_green(db, manifest, admin)

    as_owner(db, "ALTER TABLE s.t ADD city text")
    assert not is_green(db, manifest, admin)
    db.converge(manifest, **admin)
    assert list_readable(db) == ["id", "city"]

    db.converge({**scope, "grants": [grant]}, **admin)
    assert list_readable(db) == ["id", "note", "city"]


def test_only_the_privileges_and_roles_of_the_entry_are_narrowed(db: Database, admin: dict[str, Any]) -> None:
    whole = {**select_entry("ann", "t", with_grant_option=True), "role": ["ann", "ben"], "privileges": "ALL"}
    db.converge({"grants": [whole, {**HIDE, "privileges": ["SELECT", "UPDATE"]}]}, **admin)
    statements = (
        "UPDATE s.t SET id = 1",
        "UPDATE s.t SET note = ''",
        "INSERT INTO s.t VALUES (1, '')",
        "DELETE FROM s.t",
    )
    assert [can(db, "ann", statement) for statement in statements] == [True, False, True, True]
    assert db.value("SELECT has_column_privilege('ann', 's.t', 'id', 'SELECT WITH GRANT OPTION')")
    assert can(db, "ben", "TABLE s.t")


@pytest.mark.parametrize("scope", [MANAGED, {}], ids=["managed", "unmanaged"])
def test_partitions_hide_the_column_too(db: Database, admin: dict[str, Any], scope: dict[str, Any]) -> None:
    as_owner(
        db,
        "CREATE SCHEMA p; GRANT USAGE ON SCHEMA p TO ann; CREATE TABLE s.matched () INHERITS (s.t)",
        "CREATE TABLE p.copied (extra int) INHERITS (s.t); CREATE TABLE p.private () INHERITS (s.t)",
        "GRANT SELECT ON s.t, p.copied TO ann",
    )
    manifest = {**scope, "grants": [select_entry("ann", "*", future=False), HIDE]}
    db.converge(manifest, approve=True, **admin)
    readable = [list_readable(db, table) for table in ("s.t", "s.matched", "p.copied", "p.private")]
    assert readable == [["id"], ["id"], ["id", "extra"], []]
    assert is_green(db, manifest, admin)


def test_other_columns_expire_with_their_entry(db: Database, admin: dict[str, Any]) -> None:
    db.converge({"grants": [select_entry("ann", "t", SOON), HIDE]}, **admin)
    assert list_readable(db) == ["id"]
    pass_expiries(db)
    assert db.reconcile({}, **EXPIRED_ONLY, **admin).changed
    assert list_readable(db) == []


def test_undeclared_table_is_not_taken_away(db: Database, admin: dict[str, Any]) -> None:
    db.sql("GRANT SELECT ON s.t TO ann")
    (finding,) = find_open(db, {"grants": [HIDE]}, admin)
    assert (finding["objects"], list_readable(db)) == (["table s.t (note)"], ["id", "note"])
    assert finding["hint"].startswith("Grant the role the whole table")


def test_column_that_a_group_would_show_is_refused(db: Database, admin: dict[str, Any]) -> None:
    roles = [{"name": "editors"}, {"name": "ann", "login": True, "member_of": "editors"}]
    whole = {**select_entry("ann", "t"), "role": ["ann", "editors"]}
    db.fails({"roles": roles, "grants": [whole, HIDE]}, "access_open", 's.t (note) through "editors"', **admin)
    db.converge({"roles": roles, "grants": [whole, {**HIDE, "role": ["ann", "editors"]}]}, **admin)
    assert list_readable(db) == ["id"]


def test_list_of_the_other_columns_still_works(db: Database, admin: dict[str, Any]) -> None:
    db.converge({**MANAGED, "grants": [select_entry("ann", "*")]}, **admin)
    others = select_entry("ann", "*", future=False)
    others["object"]["except"] = "t"
    manifest = {**MANAGED, "grants": [others, select_entry("ann", "t", columns="id"), HIDE]}
    db.converge(manifest, approve=True, **admin)
    as_owner(db, "ALTER TABLE s.t ADD city text")
    assert is_green(db, manifest, admin)
    assert list_readable(db) == ["id"]


@pytest.mark.parametrize(
    ("columns", "rename", "edit"),
    [
        ({"columns": "note"}, "note TO remark", select_entry("ann", "t", columns="remark", state="absent")),
        ({"columns": "note"}, "TO renamed", select_entry("ann", "renamed", columns="note", state="absent")),
        ({}, "TO renamed", select_entry("ann", "renamed", state="absent")),
    ],
    ids=["column", "its table", "table"],
)
def test_if_exists_does_not_let_a_rename_open_the_access(
    db: Database, admin: dict[str, Any], columns: dict[str, str], rename: str, edit: dict[str, Any]
) -> None:
    everything = select_entry("ann", "*", future=False)
    manifest = {"grants": [everything, select_entry("ann", "t", state="absent", if_exists=True, **columns)]}
    db.converge(manifest, **admin)
    as_owner(db, f"ALTER TABLE s.t RENAME {rename}")
    reason = "same name as a hidden column" if columns and rename == "TO renamed" else "may have been closed"
    assert reason in find_guards(db, manifest, admin)[0]["message"]
    db.changes_nothing({"grants": [everything, edit]}, **admin)
