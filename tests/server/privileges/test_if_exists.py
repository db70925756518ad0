# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Grant entries with if_exists, which wait for a migration to create their objects."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from tests.support.harness import Database, Result

#: By case: the privilege, the object, and the migration that creates it.
OBJECTS: dict[str, tuple[str, dict[str, str], str]] = {
    "table": ("SELECT", {"type": "table", "schema": "s", "name": "new"}, "CREATE TABLE s.new ()"),
    "sequence": ("USAGE", {"type": "sequence", "schema": "s", "name": "new"}, "CREATE SEQUENCE s.new"),
    "schema": ("USAGE", {"type": "schema", "name": "new"}, "CREATE SCHEMA new"),
    "wildcard in a new schema": (
        "SELECT",
        {"type": "table", "schema": "new", "name": "*"},
        "CREATE SCHEMA new; CREATE TABLE new.t ()",
    ),
    "function with a new type": (
        "EXECUTE",
        {"type": "function", "schema": "s", "name": "f(other.mood)"},
        "CREATE SCHEMA other; CREATE TYPE other.mood AS ENUM (); CREATE FUNCTION s.f(other.mood) RETURNS int RETURN 1",
    ),
    "type": ("USAGE", {"type": "type", "schema": "s", "name": "new"}, "CREATE TYPE s.new AS ENUM ()"),
}


@pytest.fixture(autouse=True)
def _create_schema(db: Database) -> None:
    db.sql("CREATE SCHEMA s; CREATE TABLE s.t (a int, b int)")


def declare(name: Any, **keys: Any) -> dict[str, Any]:
    """Return a manifest that grants SELECT on tables in the managed schema, if they exist."""
    target = {"type": "table", "schema": "s", "name": name}
    entry = {"role": "app", "privileges": "SELECT", "object": target, "if_exists": True, **keys}
    return {"schemas": [{"name": "s"}], "roles": [{"name": "app", "login": True}], "grants": [entry]}


def list_missing(result: Result) -> list[tuple[Any, ...]]:
    missing = []
    for item in result.find_skipped(reason="object_missing"):
        target = item["object"]
        missing.append((item["change"], item["role"], target["schema"], target["name"], *target["columns"]))
    return missing


@pytest.mark.smoke
@pytest.mark.parametrize("case", OBJECTS)
def test_entry_is_skipped_until_its_object_exists(db: Database, case: str) -> None:
    privilege, target, migration = OBJECTS[case]
    manifest = declare("", privileges=privilege, object=target)
    result = db.reconcile(manifest)
    assert list_missing(result) == [("grant", "app", target.get("schema"), target["name"])]
    assert not result.find_statements("GRANT"), "a skipped entry must not imply USAGE on its schema"
    assert db.attribute("app", "rolcanlogin")

    db.sql(migration)
    result = db.reconcile(manifest)
    assert list_missing(result) == []
    assert result.find_statements(f'GRANT {privilege} ON .* TO "app"')


@pytest.mark.parametrize("superuser", [True, False])
def test_existing_names_in_a_list_are_granted(db: Database, superuser: bool) -> None:
    login = {} if superuser else db.create_admin()
    if not superuser:
        db.sql("ALTER SCHEMA s OWNER TO adm; ALTER TABLE s.t OWNER TO adm")
    result = db.converge(declare(["t", "new"]), **login)
    assert list_missing(result) == [("grant", "app", "s", "new")]
    assert "  = skipped until they exist: table s.new (for app)" in result.summary
    assert db.value("SELECT has_table_privilege('app', 's.t', 'SELECT') AND has_schema_privilege('app', 's', 'USAGE')")


@pytest.mark.parametrize("name", ["t", "t*"])
def test_pending_column_does_not_cost_the_existing_ones(db: Database, name: str) -> None:
    db.reconcile(declare(name, columns=["a"]))
    result = db.reconcile(declare(name, columns=["a", "b", "new"]))
    assert result.sql == ['GRANT SELECT ("b") ON TABLE "s"."t" TO "app"']
    assert list_missing(result) == [("grant", "app", "s", name, "new")]


def test_entry_without_any_existing_column_grants_nothing(db: Database) -> None:
    result = db.reconcile(declare("t", columns=["new"]))
    assert not result.failed
    assert not result.find_statements("GRANT")


def test_exclusive_and_absent_apply_only_to_existing_objects(db: Database) -> None:
    db.sql("CREATE ROLE other; GRANT SELECT ON s.t TO other")
    result = db.reconcile({**declare(["t", "new"], exclusive=True), "schemas": []}, approve=True)
    assert result.find_statements('REVOKE SELECT ON TABLE "s"."t" FROM "other"')
    assert list_missing(db.reconcile(declare("new", role=[], exclusive=True))) == [("revoke", None, "s", "new")]
    assert list_missing(db.reconcile(declare("new", state="absent"))) == [("revoke", "app", "s", "new")]


def test_exceptions_apply_once_the_schema_exists(db: Database) -> None:
    target = {"type": "table", "schema": "new", "name": "*", "except": "secret"}
    manifest = declare("", object=target, future=False)
    assert list_missing(db.reconcile(manifest)) == [("grant", "app", "new", "*")]
    db.sql("CREATE SCHEMA new; CREATE TABLE new.t (); CREATE TABLE new.secret ()")
    assert db.reconcile(manifest).find_statements("SELECT") == ['GRANT SELECT ON TABLE "new"."t" TO "app"']


def test_profile_is_skipped_only_in_the_schemas_that_lack_the_object(db: Database) -> None:
    db.sql("CREATE SCHEMA s2")
    entry = {"privileges": "SELECT", "object": {"type": "table", "name": "t"}, "if_exists": True}
    result = db.reconcile({"profiles": {"ro": {"grants": [entry]}}, "schemas": [{"name": "s*", "profiles": "ro"}]})
    assert list_missing(result) == [("grant", "s2_ro", "s2", "t")]
    assert result.find_statements("SELECT") == ['GRANT SELECT ON TABLE "s"."t" TO "s_ro"']


def test_expiry_is_recorded_when_the_object_appears(db: Database) -> None:
    manifest = declare("new", until="2999-01-01")
    assert db.reconcile(manifest).state_changes == []
    assert list_missing(db.reconcile(declare("new", until="2001-01-01"))) == []
    db.sql("CREATE TABLE s.new ()")
    assert "entry_expiry" in [change["table"] for change in db.reconcile(manifest).state_changes]


def test_skipped_entry_does_not_make_expiring_usage_permanent(db: Database) -> None:
    manifest = declare("new")
    usage = {"role": "app", "privileges": "USAGE", "object": {"type": "schema", "name": "s"}, "until": "2999-01-01"}
    manifest["grants"].append(usage)
    assert "entry_expiry" in [change["table"] for change in db.reconcile(manifest).state_changes]


def test_saved_plan_is_stale_once_the_object_appears(db: Database) -> None:
    digest = db.reconcile(declare("new"), check=True).plan_digest
    db.sql("CREATE TABLE s.new ()")
    assert db.reconcile(declare("new"), approve=digest).error_code == "not_approved"


def test_reports_accept_a_skipped_entry(db: Database, tmp_path: Path) -> None:
    manifest = declare("pending_table", role=["app", "PUBLIC"])
    assert db.reconcile(manifest, output_dir=str(tmp_path), diff=True).warnings == []
    (report,) = tmp_path.glob("*/*.html")
    assert "pending_table" in report.read_text(encoding="utf-8")
    assert db.access_info(manifest).warnings == []


def test_other_mistakes_are_still_errors(db: Database) -> None:
    db.sql("CREATE FUNCTION s.f(int) RETURNS int RETURN 1; CREATE FUNCTION s.f(text) RETURNS int RETURN 1")
    view = {"type": "view", "schema": "s", "name": "t"}
    routine = {"type": "function", "schema": "s", "name": "f"}
    assert "is a table, not a view" in db.reconcile(declare("", object=view)).msg
    assert "is not unique" in db.reconcile(declare("", privileges="EXECUTE", object=routine)).msg
    assert 'role "nobody" does not exist' in db.reconcile(declare("new", role="nobody")).msg


def test_error_for_a_missing_object_suggests_if_exists(db: Database) -> None:
    for manifest in (declare("new", if_exists=False), declare("t", columns="new", if_exists=False)):
        result = db.reconcile(manifest)
        assert result.error_code == "object_missing"
        assert "if_exists: true" in result.msg
        assert "dropped" in result.problems[0]["hint"]


@pytest.mark.smoke
@pytest.mark.parametrize("if_exists", [False, True])
def test_rename_in_one_tenant_revokes_nothing(db: Database, if_exists: bool) -> None:
    db.sql("CREATE SCHEMA s2; CREATE TABLE s2.t ()")
    target: dict[str, Any] = {"type": "table", "schema": "s*", "name": ["t"]}
    manifest = {**declare("", object=target, if_exists=if_exists), "schemas": [{"name": "s*"}]}
    db.reconcile(manifest)
    db.sql("ALTER TABLE s2.t RENAME TO renamed")
    db.fails(manifest, "object_missing", "s2.renamed")
    target["name"].append("renamed")
    db.changes_nothing(manifest)


def test_pending_table_blocks_only_the_undeclared_loss_of_its_own_privilege(db: Database) -> None:
    db.reconcile(declare("t"))
    manifest = declare("new")
    db.fails(manifest, "object_missing", "s.t", "state: absent")
    overridden = [{"name": "app", "login": True, "privilege_reconciliation": "additive"}]
    assert db.reconcile({**manifest, "roles": overridden}).suppressed_revoke_count

    db.sql("GRANT UPDATE ON s.t TO app; CREATE SCHEMA s2; CREATE TABLE s2.u (); GRANT SELECT ON s2.u TO app")
    manifest["schemas"].append({"name": "s2"})
    manifest["grants"] += declare("t", state="absent")["grants"]
    assert not db.reconcile(manifest).failed
    assert db.query("SELECT FROM information_schema.table_privileges WHERE grantee = 'app'") == []
