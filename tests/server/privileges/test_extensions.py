# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Change privileges on extension objects only if an entry names them."""

from __future__ import annotations

import pytest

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
