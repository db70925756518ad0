# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""An entry changes no existing object while a name under its ``except`` matches nothing."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from tests.support.harness import Database, Result, paste
from tests.support.other_databases import Others
from tests.support.state_store import (
    EXPIRED_ONLY,
    PAST,
    REVOKE_TEMPORARY_ACCESS,
    SOON,
    AdminLogin,
    create_shop,
    declare,
    grant_temporary_access,
    has,
    pass_expiries,
)
from tests.support.summaries import grant

RENAME = "ALTER TABLE s.u RENAME TO renamed"


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    return create_shop(db, admin_login)


def all_except(names: Any, schema: Any = "s", **more: Any) -> dict[str, Any]:
    """Return an entry for ben's SELECT on all other tables."""
    target = {"type": "table", "schema": schema, "name": "*", "except": names}
    return {"role": "ben", "privileges": "SELECT", "object": target, "future": False, **more}


def can_select(db: Database, table: str, role: str = "ben") -> bool:
    return bool(db.value("SELECT has_any_column_privilege(%s, %s, 'SELECT')", role, table))


def list_affected(result: Result) -> list[list[str]]:
    """Return the affected objects of each error."""
    return [each["objects"] for each in result.find_findings("object_missing")]


@pytest.mark.parametrize("keys", [{}, {"future": True}, {"columns": "id"}, {"until": SOON}], ids=str)
def test_renamed_table_stays_closed(db: Database, admin: dict[str, Any], keys: dict[str, Any]) -> None:
    db.converge({"grants": [all_except("u", **keys)]}, **admin)
    db.sql(RENAME)
    result = db.fails({"grants": [all_except("u", **keys)]}, "object_missing", "grants[0]", '"u"', **admin)
    assert list_affected(result) == [["s.renamed"]]
    db.changes_nothing({"grants": [all_except("renamed", **keys)]}, **admin)
    assert can_select(db, "s.t") and not can_select(db, "s.renamed")


@pytest.mark.parametrize("roles", [["ann", "ben"], ["ben", "ann"]], ids=str)
def test_expired_grantee_does_not_hide_the_rename(db: Database, admin: dict[str, Any], roles: list[str]) -> None:
    manifest = {"roles": [{"name": "ann", "login": True, "until": PAST}], "grants": [all_except("u", role=roles)]}
    assert db.reconcile(manifest, approve=True, **admin).changed
    db.sql(RENAME)
    assert list_affected(db.fails(manifest, "object_missing", **admin)) == [["s.renamed"]]


def test_renamed_view_stays_closed_under_the_type_table(db: Database, admin: dict[str, Any]) -> None:
    db.sql("SET ROLE owner; CREATE VIEW s.v AS SELECT 1; RESET ROLE")
    db.converge({"grants": [all_except("v")]}, **admin)
    db.sql("ALTER VIEW s.v RENAME TO renamed")
    assert list_affected(db.fails({"grants": [all_except("v")]}, "object_missing", **admin)) == [["s.renamed"]]


@pytest.mark.parametrize("order", [1, -1])
def test_renamed_table_stays_closed_in_a_shared_statement(db: Database, admin: dict[str, Any], order: int) -> None:
    entries = [all_except("u"), {**all_except("x*"), "privileges": "INSERT"}]
    db.converge({"grants": entries[:1]}, **admin)
    db.sql(RENAME)
    result = db.fails({"grants": entries[::order]}, "object_missing", **admin)
    assert list_affected(result) == [["s.renamed"]]


def test_both_names_keep_a_table_closed_during_a_staged_rename(
    db: Database, others: Others, admin_login: AdminLogin
) -> None:
    sessions = [db.connection, others("_eu")]
    db.sql("CREATE ROLE ben")
    admin = admin_login()
    for session in sessions:
        session.execute("CREATE SCHEMA s AUTHORIZATION old CREATE TABLE items () CREATE TABLE cards ()")
    if admin:
        db.sql("GRANT old TO adm")

    def apply(*names: str) -> Result:
        return db.reconcile({}, databases={f"{db.name}*": {"grants": [all_except(list(names))]}}, **admin)

    def list_readable() -> list[str]:
        query = "SELECT relname FROM pg_class WHERE relacl::text LIKE '%ben=r%' ORDER BY 1"
        return [name for session in sessions for (name,) in session.execute(query)]

    assert apply("cards").changed
    sessions[1].execute("ALTER TABLE s.cards RENAME TO wallets")
    assert "list both names" in apply("cards").text
    assert not apply("cards", "wallets").failed and list_readable() == ["items", "items"]

    # Each database lacks one of the names, so a new table needs the hint's next step.
    for session in sessions:
        session.execute("CREATE TABLE s.new (); ALTER TABLE s.new OWNER TO old")
    assert "as a pattern" in apply("cards", "wallets").text
    assert not apply("cards*", "wallets*").failed and list_readable() == ["items", "new"] * 2

    sessions[0].execute("ALTER TABLE s.cards RENAME TO wallets")
    assert not apply("wallets").changed and list_readable() == ["items", "new"] * 2


def test_each_misspelled_name_is_reported(db: Database, admin: dict[str, Any]) -> None:
    result = db.fails({"grants": [all_except(["t", "uu", "su", "x*"])]}, "object_missing", '"uu", "su" under', **admin)
    assert list_affected(result) == [["s.u"]]


@pytest.mark.parametrize(
    "keys",
    [{"state": "absent"}, {"role": "ann", "exclusive": True}, {"with_grant_option": False}],
    ids=["absent", "exclusive", "grant option"],
)
def test_renamed_table_keeps_its_privileges(db: Database, admin: dict[str, Any], keys: dict[str, Any]) -> None:
    db.sql("GRANT SELECT ON s.u TO ann, ben WITH GRANT OPTION")
    # Without the override, except would take the table from a role that its entry grants the others to.
    override = {"name": keys.get("role", "ben"), "login": True, "privilege_reconciliation": "additive"}
    manifest = {"roles": [override], "grants": [all_except("u", **keys)]}
    db.converge(manifest, **admin)
    db.sql(RENAME)
    assert list_affected(db.fails(manifest, "object_missing", **admin)) == [["s.renamed"]]


@pytest.mark.parametrize(
    ("kind", "privilege", "create"),
    [
        ("sequence", "USAGE", "CREATE SEQUENCE s.secret"),
        ("function", "EXECUTE", "CREATE FUNCTION s.secret() RETURNS int RETURN 1"),
        ("view", "SELECT", "CREATE VIEW s.secret AS SELECT 1"),
        ("type", "USAGE", "CREATE DOMAIN s.secret AS int"),
    ],
)
def test_rule_covers_other_types(db: Database, kind: str, privilege: str, create: str) -> None:
    db.sql("CREATE ROLE ben; CREATE SCHEMA s", create)
    entry = all_except("secrte", privileges=privilege)
    entry["object"]["type"] = kind
    db.fails({"grants": [entry]}, "object_missing", "secrte", "s.secret")


def test_dropped_table_is_a_warning_until_another_is_created(db: Database, admin: dict[str, Any]) -> None:
    manifest = {"grants": [all_except("u")]}
    db.converge(manifest, **admin)
    db.sql("DROP TABLE s.u")
    assert [each["objects"] for each in db.changes_nothing(manifest, **admin).find_findings("no_match")] == [["u"]]
    db.sql("SET ROLE owner; CREATE TABLE s.new (id int); RESET ROLE")
    assert list_affected(db.fails(manifest, "object_missing", **admin)) == [["s.new"]]


def test_other_changes_are_not_the_entrys_own(db: Database, admin: dict[str, Any]) -> None:
    """The entry implies USAGE and sets default privileges, and other entries change its tables."""
    db.sql("GRANT SELECT, DELETE ON s.t, s.u TO ben; REVOKE USAGE ON SCHEMA s FROM ben")
    others = [grant("ben", "SELECT", "s", "u", state="absent"), grant("ann", "SELECT", "s", "t")]
    manifest = {
        "schemas": [{"name": "s"}],
        "roles": [{"name": "ben", "login": True}],
        "grants": [all_except("pending", future=True), grant("editors", "UPDATE", "s", "t"), *others],
    }
    assert db.converge(manifest, **admin).find_findings("no_match")
    assert (can_select(db, "s.t"), can_select(db, "s.u"), can_select(db, "s.t", "ann")) == (True, False, True)


@pytest.mark.parametrize(
    "entry",
    [all_except("pending*"), all_except("pending", if_exists=True), all_except("v", ["s", "x"]), all_except("v", "*")],
    ids=["pattern", "if_exists", "list of schemas", "schema pattern"],
)
def test_name_may_be_missing(db: Database, entry: dict[str, Any]) -> None:
    db.sql("CREATE ROLE ben; CREATE SCHEMA s CREATE TABLE t (id int); CREATE SCHEMA x CREATE TABLE v (id int)")
    db.converge({"schemas": [{"name": ["s", "x"]}], "grants": [entry]})
    assert can_select(db, "s.t") and not can_select(db, "x.v")


def test_revocation_that_the_mode_skips_is_no_error(db: Database, admin: dict[str, Any]) -> None:
    db.sql("GRANT SELECT ON s.t TO ben")
    db.changes_nothing({"grants": [all_except("pending", state="absent")]}, reconciliation_mode="additive", **admin)


def test_renamed_parent_keeps_its_partitions_closed(db: Database) -> None:
    db.sql("CREATE ROLE ben; CREATE SCHEMA s; CREATE SCHEMA x; CREATE TABLE x.u (id int) PARTITION BY LIST (id)")
    db.sql("CREATE TABLE s.part PARTITION OF x.u DEFAULT; CREATE TABLE s.t ()")
    db.converge({"grants": [all_except("u")]})
    db.sql("ALTER TABLE x.u RENAME TO renamed")
    assert list_affected(db.fails({"grants": [all_except("u")]}, "object_missing")) == [["s.part"]]


def test_profile_is_checked_in_each_schema_that_lists_it(db: Database) -> None:
    db.sql("CREATE SCHEMA s CREATE TABLE u (); CREATE SCHEMA x CREATE TABLE u ()")
    entry = {"privileges": "SELECT", "object": {"type": "table", "name": "*", "except": "u"}, "future": False}
    manifest = {"profiles": {"reader": {"grants": [entry]}}, "schemas": [{"name": ["s", "x"], "profiles": "reader"}]}
    db.converge(manifest)
    db.sql(RENAME)
    assert list_affected(db.fails(manifest, "object_missing", "s_reader")) == [["s.renamed"]]


def test_database_of_a_cluster_is_left_out(db: Database, admin: dict[str, Any]) -> None:
    options = {"databases": {db.name: {"grants": [all_except("u")]}, "postgres": {}}, **admin}
    assert db.reconcile({}, **options).changed
    db.sql(RENAME)
    plan = db.reconcile({"roles": [{"name": "team"}]}, check=True, **options)
    assert plan.find_findings("database_unplanned") and "s.renamed" in "".join(plan.warnings), plan
    assert db.reconcile({"roles": [{"name": "team"}]}, **options).failed
    assert not can_select(db, "s.renamed")


def test_export_with_wildcards_is_protected(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE ROLE ben; CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO ben")
    db.sql(*(f"CREATE TABLE s.t{number} (); GRANT SELECT ON s.t{number} TO ben" for number in range(20)))
    db.sql("CREATE TABLE s.u ()")
    manifest = db.export(tmp_path, wildcards=True)["manifest"]
    db.sql(RENAME)
    assert list_affected(db.fails(manifest, "object_missing")) == [["s.renamed"]]


@pytest.mark.parametrize("check", [True, False])
@pytest.mark.parametrize("keys", [{}, {"role": "editors", "exclusive": True}], ids=["grant", "exclusive"])
def test_no_script_makes_the_change(db: Database, tmp_path: Path, keys: dict[str, Any], check: bool) -> None:
    """The admin login cannot change a superuser's tables, so it would otherwise hand the statements over."""
    db.sql("CREATE ROLE ben; CREATE ROLE ann; CREATE ROLE editors; CREATE SCHEMA s CREATE TABLE renamed ()")
    db.sql("CREATE TABLE s.t (); GRANT SELECT ON s.renamed TO ann; GRANT SELECT ON s.t TO ben, editors")
    db.sql("GRANT USAGE ON SCHEMA s TO ann, ben, editors; GRANT DELETE ON s.t TO ben")
    declared = [grant("ben", "SELECT", "s", "t"), grant("editors", "SELECT", "s", "t")]
    entries = [all_except("u", **keys), *declared, *([] if keys else [grant("ann", "SELECT", "s", "renamed")])]
    before = db.acl("s.renamed")
    manifest = {"schemas": [{"name": "s"}], "grants": entries}
    result = db.reconcile(manifest, check=check, output_dir=str(tmp_path), **db.create_admin("ann", "ben", "editors"))
    assert list_affected(result) == [["s.renamed"]], result
    assert [statement for statement in result.get("planned_sql", ()) if "renamed" in statement] == []
    if "suggested_sql" in result:
        paste(db, result)
    for script in tmp_path.rglob("*.sql"):
        db.psql(script)
    assert db.acl("s.renamed") == before


@pytest.mark.parametrize("mode", [{}, EXPIRED_ONLY], ids=["apply", "expired_only"])
def test_expiry_does_not_wait(db: Database, admin: dict[str, Any], mode: dict[str, Any]) -> None:
    manifest = {"grants": [all_except("u"), *declare("privilege", SOON)["grants"]]}
    db.converge(manifest, **admin)
    db.sql(RENAME)
    pass_expiries(db)
    assert bool(db.reconcile(manifest, **admin, **mode).failed) == (not mode)
    assert not has(db, "privilege") and not can_select(db, "s.renamed")


def test_revocation_of_temporary_access_does_not_wait(db: Database, admin: dict[str, Any]) -> None:
    grant_temporary_access(db, admin)
    task = {**REVOKE_TEMPORARY_ACCESS, "manifest": {"grants": [all_except("typo")]}}
    assert db.reconcile(task, **admin).changed and not has(db, "membership")
