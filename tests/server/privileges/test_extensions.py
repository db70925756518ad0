# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Change privileges on extension objects only if an entry names them."""

from __future__ import annotations

import tempfile
from pathlib import Path

import pytest

from tests.support.exports import get_entries
from tests.support.extension_structures import CHUNKS, POSTGIS, TIMESCALEDB
from tests.support.grant_entries import format_entry, format_grants
from tests.support.harness import Database

R = "roles: [{name: r}]\nschemas: [{name: s}]\n"


@pytest.mark.parametrize("named", [False, True])
def test_extension_objects_change_only_by_name(db: Database, named: bool) -> None:
    db.sql("CREATE ROLE r; CREATE ROLE x; CREATE SCHEMA s; CREATE EXTENSION pg_trgm SCHEMA s")
    db.sql(
        "CREATE FUNCTION s.own() RETURNS int LANGUAGE sql AS 'SELECT 1'; "
        "GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA s TO x"
    )
    before = {key: value for key, value in db.snapshot().items() if key.startswith("routine ")}
    signature = db.value(
        "SELECT p.oid::regprocedure::text FROM pg_proc p JOIN pg_depend d ON d.objid = p.oid AND d.deptype = 'e'"
        " AND d.classid = 'pg_proc'::regclass WHERE pronamespace = 's'::regnamespace ORDER BY 1 LIMIT 1"
    )
    grants = (
        "grants:\n  - {role: r, privileges: [EXECUTE], object: {type: function, schema: s, name: '*'}, future: false}\n"
    )
    if named:
        local = signature.removeprefix("s.")
        grants += f"  - {{role: r, privileges: [EXECUTE], object: {{type: function, schema: s, name: '{local}'}}}}\n"
    result = db.converge(R + grants)
    after = {key: value for key, value in db.snapshot().items() if key.startswith("routine ")}
    changed = {key.removeprefix("routine ") for key in after if after[key] != before[key]}
    # Wildcards and revokes skip the extension's objects unless an entry names them.
    assert changed == ({"s.own()", signature} if named else {"s.own()"})
    assert "x=X/" not in after["routine s.own()"]
    if not named:
        assert result.find_skipped(reason="extension")


def test_extension_objects_of_every_type_are_skipped(db: Database) -> None:
    """Wildcards grant nothing on them, and their undeclared privileges are kept. Both facts are reported."""
    db.sql(
        "CREATE ROLE r; CREATE ROLE x; CREATE SCHEMA s; CREATE EXTENSION pg_trgm SCHEMA s; CREATE TYPE s.own AS ENUM ()"
    )
    db.sql("GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA s TO x WITH GRANT OPTION; GRANT USAGE ON SCHEMA s TO r")
    before = {key: value for key, value in db.snapshot().items() if key != "type s.own"}
    result = db.converge(
        "roles: [{name: r}, {name: x}]\nschemas: [{name: s}]\n"
        + format_grants(
            *(
                format_entry("ALL", f"{{type: {kind}, schema: s, name: '*'}}", more=", future: false")
                for kind in ("function", "type", "table")
            )
        )
    )
    assert db.acl("s.own", "type") == {"=U/postgres", "postgres=U/postgres", "r=U/postgres"}
    assert {key: value for key, value in db.snapshot().items() if key != "type s.own"} == before
    skipped = {(change["change"], change["role"]) for change in result.find_skipped(reason="extension")}
    assert skipped == {("revoke", "x"), ("grant", "r")}
    # All of them share one entry.
    assert len(result.find_skipped(reason="extension", change="grant", role="r")) < 10


def test_schema_of_an_extension_is_managed_only_by_name(db: Database) -> None:
    db.sql(TIMESCALEDB)
    usage = "grants: [{role: bi, privileges: USAGE, object: {type: schema, name: '*'}}]"
    assert not db.converge("schemas: [{name: '*'}]\n" + usage).find_statements("timescaledb")
    result = db.reconcile("schemas: [{name: ['*', _timescaledb_internal]}]\n" + usage, check=True)
    assert 'REVOKE USAGE ON SCHEMA "_timescaledb_internal" FROM PUBLIC' in result.sql


@pytest.mark.versions(min=18)
def test_schema_from_a_control_file_belongs_to_the_extension(db: Database, tmp_path: Path) -> None:
    """A schema that the user chose for an extension does not. Only PostgreSQL 18 has extension_control_path."""
    with tempfile.TemporaryDirectory() as directory:
        files = Path(directory, "extension")
        files.mkdir()
        Path(directory).chmod(0o755)
        for name, schema in (("maps", "schema = topology"), ("rotation", "")):
            (files / f"{name}.control").write_text(f"default_version = '1'\n{schema}\n", encoding="utf-8")
            (files / f"{name}--1.sql").write_text("GRANT USAGE ON SCHEMA @extschema@ TO PUBLIC", encoding="utf-8")
        setting = f"SET extension_control_path = '{directory}'"
        db.sql(setting, f"ALTER DATABASE {db.name} {setting}; CREATE SCHEMA s; CREATE ROLE r")
        db.sql("CREATE EXTENSION maps; CREATE EXTENSION rotation SCHEMA s; GRANT CREATE ON SCHEMA topology TO r")
        assert db.converge("schemas: [{name: '*'}]").sql == ['REVOKE USAGE ON SCHEMA "s" FROM PUBLIC']
        result = db.export(tmp_path)
    assert get_entries(result) == [("r", "schema", None, "topology", "CREATE")]
    assert "topology" not in str(result["manifest"]["schemas"])


def test_row_security_assertion_covers_extension_tables_only_by_name(db: Database) -> None:
    db.sql(TIMESCALEDB, POSTGIS)
    (warning,) = db.reconcile("assertions: [{tables_have: row_security}]").warnings
    assert "row security is not enabled on s.metrics;" in warning
    named = "assertions: [{tables_have: row_security, object: {type: table, schema: s, name: spatial_ref_sys}}]"
    (warning,) = db.reconcile(named).warnings
    assert "row security is not enabled on s.spatial_ref_sys;" in warning


def test_access_assertion_follows_paths_through_extension_objects(db: Database) -> None:
    db.sql(TIMESCALEDB, "CREATE VIEW _timescaledb_internal.peek AS TABLE s.metrics")
    db.sql("ALTER EXTENSION timescaledb ADD VIEW _timescaledb_internal.peek")
    db.sql(f"GRANT SELECT ON _timescaledb_internal.peek, {CHUNKS[0]} TO bi")
    warnings = "\n".join(db.reconcile("assertions: [{role: bi, may_not: read, object: {schema: s}}]").warnings)
    assert "_timescaledb_internal.peek, a view of s.metrics" in warnings
    assert f"{CHUNKS[0]}, a partition or child of s.metrics" in warnings
