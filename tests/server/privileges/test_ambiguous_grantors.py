# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test an admin login that inherits from both the owner and a grant option holder, but can SET ROLE to neither."""

from __future__ import annotations

import pytest

from tests.support.harness import Database, paste
from tests.support.leftovers import fails_for_leftovers

SETUP = """
CREATE ROLE o; CREATE ROLE b; CREATE ROLE r; CREATE ROLE ex LOGIN;
GRANT b TO ex; GRANT o TO ex WITH INHERIT TRUE, SET FALSE;
CREATE SCHEMA s AUTHORIZATION o; SET ROLE o; CREATE TABLE s.t(a int); GRANT SELECT ON s.t TO b WITH GRANT OPTION;
GRANT SELECT ON s.t TO r; RESET ROLE
"""
MANIFEST = """
schemas: [{name: s}]
grants: [{role: b, privileges: [SELECT], with_grant_option: true, object: {type: table, schema: s, name: t}}]
"""


@pytest.mark.versions(min=16)
def test_uncertain_revoke_is_a_leftover(db: Database) -> None:
    db.sql(SETUP)
    result = fails_for_leftovers(db, MANIFEST, "insufficient_privilege", "table s.t", "r", login_user="ex")
    paste(db, result)
    db.changes_nothing(MANIFEST, login_user="ex")


@pytest.mark.versions(min=16)
def test_grant_through_either_role_counts(db: Database) -> None:
    db.sql(SETUP, "REVOKE SELECT ON s.t FROM r")
    grant = "[{role: r, privileges: [SELECT], object: {type: table, schema: s, name: t}}, "
    db.converge(MANIFEST.replace("grants: [", f"grants: {grant}"), login_user="ex")


@pytest.mark.parametrize("may", [True, False])
def test_schema_usage_is_granted_as_the_schemas_owner(db: Database, may: bool) -> None:
    """The admin login can act as the table's owner, which cannot use the schema of another role."""
    db.sql("CREATE ROLE so; CREATE ROLE o; CREATE ROLE r; CREATE ROLE ex LOGIN NOINHERIT; GRANT o TO ex")
    db.sql("CREATE SCHEMA s AUTHORIZATION so; CREATE TABLE s.t(a int); ALTER TABLE s.t OWNER TO o")
    if may:
        db.sql("GRANT so TO ex")
    manifest = "grants: [{role: r, privileges: [SELECT], object: {type: table, schema: s, name: t}}]"
    if may:
        db.converge(manifest, login_user="ex")
        assert "r=r/o" in (db.acl("s.t") or set())
        assert not any(entry.startswith("o=") for entry in db.acl("s", "schema") or set())
    else:
        db.fails(manifest, "insufficient_privilege", 'without USAGE on schema "s"', login_user="ex")
