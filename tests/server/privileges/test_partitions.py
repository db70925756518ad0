# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Partitions and inheritance children follow their parent, in plans, expiries, exports and explanations."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from tests.support.exports import get_entries
from tests.support.extension_structures import CARDS, CHILDREN, CHUNKS, COPY_TO_CHUNKS, PARTITIONS, TIMESCALEDB
from tests.support.harness import Database, Result
from tests.support.leftovers import apply_with_leftovers
from tests.support.output_files import OutputFiles
from tests.support.state_store import EXPIRED_ONLY, PAST, SOON, AdminLogin, pass_expiries, select_entry

NEW_PARTITION = "SET ROLE owner; CREATE TABLE parts.cards_3 PARTITION OF s.cards FOR VALUES IN (3); RESET ROLE"
ON_ONE_CHILD = {"role": "bi", "privileges": "SELECT", "object": {"type": "table", "schema": "parts", "name": "cards_2"}}


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    db.sql(PARTITIONS)
    options = admin_login("bi")
    if options:
        db.sql("GRANT owner TO adm")
    return options


def list_readable(db: Database) -> set[str]:
    """Return the tables of which bi can select at least one column."""
    rows = db.query(
        "SELECT oid::regclass::text FROM pg_class WHERE oid >= 16384 AND relkind IN ('r', 'p', 'f')"
        " AND has_any_column_privilege('bi', oid, 'SELECT')"
    )
    return {name for (name,) in rows}


def manage(*grants: Any) -> dict[str, Any]:
    return {"schemas": [{"name": "s"}], "roles": [{"name": "bi", "login": True}], "grants": list(grants)}


def list_omitted(result: Result) -> list[tuple[str | None, str]]:
    omissions = [item for item in result["not_exported"] if item["reason"] == "partition"]
    return [(item["object"]["name"], item["description"]) for item in omissions]


@pytest.mark.smoke
def test_except_closes_all_partitions_and_undo_restores_them(
    db: Database, admin: dict[str, Any], output: OutputFiles
) -> None:
    db.sql(f"GRANT SELECT ON {CARDS}, parts.bystander TO bi; GRANT SELECT (b) ON parts.cards_1_1 TO PUBLIC")
    before = list_readable(db)
    entry = select_entry("bi", "*", future=False)
    entry["object"]["except"] = "cards"
    db.reconcile(manage(entry), output_dir=output.output_dir, **admin)
    assert list_readable(db) == {"s.news", "parts.bystander"}
    db.changes_nothing(manage(entry), **admin)
    db.runs(output.undo)
    assert list_readable(db) == before


def test_column_privileges_are_tolerated_until_the_partition_is_detached(db: Database) -> None:
    db.sql(PARTITIONS, f"GRANT SELECT (a, b) ON {CARDS} TO bi")
    manifest = manage(select_entry("bi", "cards", columns="a"))
    db.converge(manifest)
    for child in CHILDREN:
        assert (db.column_acl(child, "a"), db.column_acl(child, "b")) == ({"bi=r/owner"}, None)
    db.sql("ALTER TABLE s.cards DETACH PARTITION s.cards_1; ALTER TABLE s.cards DETACH PARTITION parts.cards_2")
    db.converge(manifest)
    # The detached table in the unmanaged schema is no longer managed.
    assert list_readable(db) == {"s.cards", "parts.cards_2"}


def test_admin_login_must_be_able_to_revoke_on_each_child(db: Database) -> None:
    db.sql(PARTITIONS, f"GRANT SELECT ON {CARDS} TO bi; CREATE ROLE other; ALTER TABLE parts.cards_1_1 OWNER TO other")
    options = db.create_admin("bi")
    db.sql("GRANT owner TO adm")
    assert "cards_1_1" in apply_with_leftovers(db, manage(), approve=True, **options).text


def test_temporary_children_are_ignored(db: Database) -> None:
    db.sql(TIMESCALEDB)
    db.connect().execute("CREATE TEMPORARY TABLE scratch () INHERITS (s.metrics); GRANT SELECT ON scratch TO bi")
    db.changes_nothing(manage())


def test_chunks_follow_a_hypertable_and_its_extension_keeps_its_schema(db: Database) -> None:
    db.sql(TIMESCALEDB)
    db.add_event_trigger(COPY_TO_CHUNKS)
    manifest = {**manage(select_entry("bi", "metrics")), "schemas": [{"name": "*"}]}
    assert not db.converge(manifest).find_statements("timescaledb")
    assert list_readable(db) >= set(CHUNKS)
    db.converge({**manifest, "grants": []})
    assert list_readable(db).isdisjoint(CHUNKS)
    assert db.value("SELECT has_schema_privilege('bi', '_timescaledb_internal', 'USAGE')")


def test_tolerated_privileges_are_explained_and_checked_against_row_security(db: Database) -> None:
    db.sql(PARTITIONS, f"GRANT SELECT ON {CARDS} TO bi; ALTER TABLE s.cards ENABLE ROW LEVEL SECURITY")
    db.sql("ALTER TABLE s.cards_1 ENABLE ROW LEVEL SECURITY")
    manifest = manage(select_entry("bi", "cards"))
    (warning,) = db.changes_nothing(manifest).warnings
    assert 'role "bi" can bypass row security on s.cards through parts.cards_1_1' in warning
    info = db.access_info(manifest, roles=["bi"], tables=["parts.cards_2"])
    statuses = {(item["status"], item["entry"]) for item in info["privileges"] if item["privilege"] == "SELECT"}
    assert statuses == {("declared", "grants[0]"), ("permitted", "grants[0]")}


# ---- expiries


def test_recorded_expiry_covers_later_partitions_but_not_named_ones(db: Database, admin: dict[str, Any]) -> None:
    grants = [select_entry("bi", "cards", SOON), ON_ONE_CHILD]
    result = db.converge({"grants": grants}, **admin)
    assert any(change["text"].endswith("except on parts.cards_2") for change in result.state_changes)
    db.sql(NEW_PARTITION, f"GRANT SELECT ON {CARDS}, parts.cards_3 TO bi")
    pass_expiries(db)
    db.converge({}, **EXPIRED_ONLY, **admin)
    assert list_readable(db) == {"parts.cards_2"}
    db.sql("GRANT SELECT ON parts.cards_3 TO bi")
    db.converge({"grants": [select_entry("bi", "cards", PAST), ON_ONE_CHILD]}, approve=True, **admin)
    assert list_readable(db) == {"parts.cards_2"}


def test_child_that_is_named_later_is_added_to_the_record(db: Database) -> None:
    db.sql(PARTITIONS)
    db.converge({"grants": [select_entry("bi", "cards", SOON)]})
    db.converge({"grants": [select_entry("bi", "cards", SOON), ON_ONE_CHILD]})
    pass_expiries(db)
    db.reconcile({}, **EXPIRED_ONLY)
    assert list_readable(db) == {"parts.cards_2"}


def test_child_of_another_owner_does_not_prolong_access_to_the_parent(db: Database) -> None:
    db.sql(PARTITIONS, "CREATE ROLE other; ALTER TABLE parts.cards_1_1 OWNER TO other")
    options = db.create_admin("bi")
    db.sql("GRANT owner TO adm")
    db.converge({"grants": [select_entry("bi", "cards", SOON)]}, **options)
    db.sql("GRANT SELECT ON parts.cards_1_1 TO bi")
    earlier = {"grants": [select_entry("bi", "cards", "2089-01-01")]}
    db.fails(earlier, "insufficient_privilege", "the expiry could not be enforced", "cards_1_1", **options)

    pass_expiries(db)
    result = db.reconcile({}, **EXPIRED_ONLY, **options)
    assert result.failed
    assert "cards_1_1" in result.text
    assert list_readable(db) == {"parts.cards_1_1"}
    db.sql("GRANT other TO adm")
    db.converge({}, **EXPIRED_ONLY, **options)
    assert not list_readable(db)


# ---- exports


def test_export_names_the_parent_and_survives_maintenance(db: Database, tmp_path: Path) -> None:
    db.sql(PARTITIONS, f"GRANT SELECT, UPDATE (b) ON {CARDS} TO bi")
    result = db.export(tmp_path)
    assert {entry[3] for entry in get_entries(result) if entry[4] == "UPDATE"} == {"cards"}
    assert ("cards", 'UPDATE on 1 partition or child in schema "s", as on this table') in list_omitted(result)
    db.sql("DROP TABLE s.cards_1", NEW_PARTITION, "GRANT SELECT, UPDATE (b) ON parts.cards_3 TO bi")
    db.changes_nothing(result["manifest"])


@pytest.mark.parametrize("schemas", [["s"], ["parts"]])
def test_export_of_one_schema_keeps_the_privileges_on_children(
    db: Database, tmp_path: Path, schemas: list[str]
) -> None:
    db.sql(PARTITIONS, f"GRANT SELECT ON {CARDS} TO bi; GRANT DELETE ON parts.cards_2, parts.bystander TO bi")
    db.sql("REVOKE USAGE ON SCHEMA parts FROM bi")
    entries = get_entries(db.export(tmp_path, schemas=schemas))
    if schemas == ["s"]:
        assert {entry[3:] for entry in entries if entry[2] == "parts"} == {
            ("cards_1_1", "SELECT"),
            ("cards_2", "SELECT"),
            ("cards_2", "DELETE"),
        }
    else:
        assert ("bi", "table", "parts", "cards_1_1", "SELECT") in entries


def test_export_survives_dropping_a_partition_with_privileges_of_its_own(db: Database, tmp_path: Path) -> None:
    db.sql(PARTITIONS, "GRANT SELECT ON parts.cards_2 TO bi")
    result = db.export(tmp_path)
    assert ("bi", "table", "parts", "cards_2", "SELECT") in get_entries(result)
    db.sql("DROP FOREIGN TABLE parts.cards_2")
    assert db.changes_nothing(result["manifest"]).warnings == []


@pytest.mark.parametrize(
    ("definition", "named"), [("", False), ("note text", True), ("FOREIGN KEY (a) REFERENCES s.owners", True)]
)
def test_export_names_inheritance_children_that_are_more_than_partitions(
    db: Database, tmp_path: Path, definition: str, named: bool
) -> None:
    """An application queries these by name, so a database that is rebuilt from the export needs their privileges."""
    db.sql(
        "CREATE ROLE bi; CREATE SCHEMA s; CREATE TABLE s.owners (a int PRIMARY KEY); CREATE TABLE s.file (a int)",
        f"CREATE TABLE s.one ({definition}) INHERITS (s.file); CREATE TABLE s.two () INHERITS (s.file)",
        "GRANT USAGE ON SCHEMA s TO bi; GRANT SELECT ON s.file, s.two TO bi",
    )
    names = [entry[3] for entry in get_entries(db.export(tmp_path)) if entry[1] == "table"]
    assert names == (["file", "two"] if named else ["file"])


def test_export_keeps_the_children_of_an_omitted_schema(db: Database, tmp_path: Path) -> None:
    db.sql(PARTITIONS, f'CREATE TABLE s."a*" (); GRANT SELECT ON {CARDS}, s."a*" TO bi')
    result = db.export(tmp_path)
    assert ("bi", "table", "parts", "cards_2", "SELECT") in get_entries(result)
    assert [item["object"]["name"] for item in result["not_exported"] if item["kind"] == "schema"] == ["s"]


@pytest.mark.parametrize("closed", ["s.cards, s.cards_1", "s.cards_1"])
def test_export_lists_no_relatives_under_except(db: Database, tmp_path: Path, closed: str) -> None:
    db.sql(PARTITIONS, "SET ROLE owner; CREATE TABLE s.more (); CREATE TABLE s.most ()")
    db.sql("ALTER DEFAULT PRIVILEGES IN SCHEMA s GRANT SELECT ON TABLES TO bi")
    db.sql(f"GRANT SELECT ON ALL TABLES IN SCHEMA s TO bi; REVOKE SELECT ON {closed} FROM bi; RESET ROLE")
    result = db.export(tmp_path)
    assert "cards_" not in json.dumps(result["manifest"])
    db.sql("SET ROLE owner; CREATE TABLE s.cards_3 PARTITION OF s.cards FOR VALUES IN (3); RESET ROLE")
    assert db.changes_nothing(result["manifest"]).warnings == []


def test_export_names_no_chunks(db: Database, tmp_path: Path) -> None:
    db.sql(TIMESCALEDB, "GRANT SELECT ON s.metrics TO bi", COPY_TO_CHUNKS)
    db.sql("GRANT DELETE ON _timescaledb_internal.job_stat TO bi")
    result = db.export(tmp_path)
    assert "chunk" not in json.dumps(result["manifest"])
    assert ("bi", "table", "_timescaledb_internal", "job_stat", "DELETE") in get_entries(result)
    assert [name for name, _description in list_omitted(result)] == [None, "metrics"]


# ---- assertions


def test_exception_in_an_assertion_covers_partitions(db: Database) -> None:
    db.sql(PARTITIONS, f"GRANT SELECT ON {CARDS} TO bi")
    target = {"type": "table", "schema": "s", "name": "*", "except": "cards"}
    assert db.reconcile({"assertions": [{"role": "bi", "may_not": "read", "object": target}]}).warnings == []


@pytest.mark.parametrize("privilege", ["SELECT", "SELECT (reading)"])
def test_row_security_assertion_covers_accessible_children_in_other_schemas(db: Database, privilege: str) -> None:
    db.sql(TIMESCALEDB, "ALTER TABLE s.metrics ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY")
    db.sql("ALTER TABLE s.metrics ADD reading int", f"GRANT {privilege} ON {CHUNKS[0]} TO bi")
    (warning,) = db.reconcile("assertions: [{tables_have: row_security, object: {schema: s}}]").warnings
    assert f"row security is not enabled on {CHUNKS[0]};" in warning
    db.sql("GRANT pg_read_all_data TO bi")
    (warning,) = db.reconcile("assertions: [{tables_have: row_security, object: {type: table, schema: s}}]").warnings
    assert CHUNKS[1] in warning
    assert "expected: row security is enabled on tables in schema s" in warning


def test_export_names_no_partitions_in_the_schema_of_an_extension(db: Database, tmp_path: Path) -> None:
    db.sql("CREATE ROLE bi; CREATE EXTENSION tcn; CREATE SCHEMA queues; ALTER EXTENSION tcn ADD SCHEMA queues")
    for name in ("member", "plain"):
        db.sql(f"CREATE TABLE queues.{name} (a int) PARTITION BY LIST (a)")
        db.sql(f"CREATE TABLE queues.{name}_2026 PARTITION OF queues.{name} DEFAULT")
    db.sql("ALTER EXTENSION tcn ADD TABLE queues.member; GRANT SELECT ON ALL TABLES IN SCHEMA queues TO bi")
    result = db.export(tmp_path)
    assert "_2026" not in result["yaml"]
    assert {name for name, _description in list_omitted(result)} == {"member"}


def test_advice_for_new_partitions_revokes_a_default_privilege_in_the_backlog(
    db: Database, admin: dict[str, Any]
) -> None:
    db.sql("ALTER DEFAULT PRIVILEGES FOR ROLE owner GRANT SELECT ON TABLES TO bi")
    manifest = manage(select_entry("bi", "*", state="absent", future=False))
    manifest["roles"][0]["privilege_reconciliation"] = "additive"
    warnings = db.converge(manifest, **admin).find_findings("future_children_exposed")
    assert "state: absent in default_privileges" in warnings[0]["message"]

    revoke = {"role": "bi", "privileges": "SELECT", "on_type": "table", "state": "absent"}
    manifest["default_privileges"] = [{"owner": "owner", "grant": [revoke]}]
    assert db.converge(manifest, **admin).find_findings("future_children_exposed") == []
    db.sql(NEW_PARTITION)
    assert list_readable(db) == set()


def test_advice_for_new_partitions_can_keep_other_new_tables_open(db: Database, admin: dict[str, Any]) -> None:
    manifest = manage(select_entry("bi", "*", future=True), select_entry("bi", "cards", state="absent"))
    (warning,) = db.converge(manifest, **admin).find_findings("future_children_exposed")
    assert "in a schema without default privileges" in warning["message"]

    db.sql(
        "ALTER TABLE s.cards_1 SET SCHEMA parts",
        NEW_PARTITION,
        "SET ROLE owner; CREATE TABLE s.later (a int); RESET ROLE",
    )
    assert list_readable(db) == {"s.news", "s.later"}
    assert db.changes_nothing(manifest, **admin).warnings == []


def test_advice_for_new_partitions_keeps_the_tables_that_a_default_privilege_permitted(
    db: Database, admin: dict[str, Any]
) -> None:
    db.sql("GRANT SELECT ON s.news TO bi")
    default = {"role": "bi", "privileges": "SELECT", "on_type": "table"}
    manifest = manage(select_entry("bi", "cards", state="absent"))
    manifest["default_privileges"] = [{"owner": "owner", "schema": "s", "grant": [default]}]
    (warning,) = db.converge(manifest, **admin).find_findings("future_children_exposed")
    assert "existing tables" in warning["message"]

    manifest["grants"].append(select_entry("bi", "news", future=False))
    assert db.converge(manifest, **admin).find_findings("future_children_exposed")
    default["state"] = "absent"
    assert db.converge(manifest, **admin).warnings == []
    db.sql(NEW_PARTITION.replace("parts.", "s."))
    assert list_readable(db) == {"s.news"}


def test_advice_for_new_partitions_keeps_the_function_of_an_ignored_role(db: Database, admin: dict[str, Any]) -> None:
    db.sql(
        "SET ROLE owner; CREATE FUNCTION s.book() RETURNS int RETURN 1; REVOKE ALL ON FUNCTION s.book FROM PUBLIC",
        "GRANT EXECUTE ON FUNCTION s.book TO bi; GRANT SELECT ON s.news TO bi",
        "ALTER DEFAULT PRIVILEGES IN SCHEMA s GRANT SELECT ON TABLES TO bi; RESET ROLE",
    )
    grants = [select_entry("bi", "cards", state="absent")]
    manifest = {"schemas": [{"name": "s"}], "ignore_roles": ["bi"], "grants": grants}
    (warning,) = db.converge(manifest, **admin).find_findings("future_children_exposed")
    assert "other privileges" in warning["message"]

    grants.append(select_entry("bi", "news", future=False))
    assert db.reconcile(manifest, check=True, **admin).find_statements("^REVOKE EXECUTE")

    function = {"type": "function", "schema": "s", "name": "book"}
    grants.append({"role": "bi", "privileges": "EXECUTE", "object": function})
    # A guard asks before an undeclared role loses its default privilege.
    assert db.converge(manifest, approve=True, **admin).warnings == []
    db.sql(NEW_PARTITION.replace("parts.", "s."))
    assert list_readable(db) == {"s.news"}
    assert db.value("SELECT has_function_privilege('bi', 's.book()', 'EXECUTE')")
