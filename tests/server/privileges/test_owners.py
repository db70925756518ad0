# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check the privileges of owners, and how grants are affected when a schema changes owner."""

from __future__ import annotations

import re

import pytest

from tests.support.closing import find_open
from tests.support.grant_entries import format_entry, format_grants
from tests.support.harness import Database

R = "roles: [{name: r}]\nschemas: [{name: s}]\n"

SELECT_T = "grants: [{role: r, privileges: [SELECT], object: {type: table, schema: s, name: t}}]\n"


def test_objects_of_other_owners_are_reported_before_the_first_statement(db: Database) -> None:
    db.sql(
        "CREATE ROLE r; CREATE ROLE ex LOGIN; CREATE SCHEMA s AUTHORIZATION ex; CREATE TABLE s.ext (a int)",
        "SET ROLE ex; CREATE TABLE s.mine (a int); RESET ROLE",
    )
    manifest = (
        'schemas: [{name: s}]\ngrants: [{role: r, privileges: [SELECT], object: {type: table, schema: s, name: "*"}}]'
    )
    # The problem names the object and its owner, also in check mode.
    with db.statements() as sent:
        result = db.fails(manifest, "insufficient_privilege", "s.ext", "postgres", login_user="ex")
    assert not [statement for statement in sent if re.match("GRANT|REVOKE", statement)]
    assert not result.get("sqlstate")
    assert "mine" not in result.text
    db.sql("ALTER TABLE s.ext OWNER TO ex")
    db.converge(manifest, login_user="ex")
    assert "r=r/ex" in (db.acl("s.ext") or ())


def test_wildcard_skips_objects_that_the_role_owns(db: Database) -> None:
    db.sql(
        "CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.own (a int); ALTER TABLE s.own OWNER TO r; "
        "CREATE TABLE s.o (a int)"
    )
    result = db.converge(
        R + 'grants: [{role: r, privileges: [SELECT], object: {type: table, schema: s, name: "*"}, future: false}]'
    )
    assert result.sql == ['GRANT USAGE ON SCHEMA "s" TO "r"', 'GRANT SELECT ON TABLE "s"."o" TO "r"']
    assert db.acl("s.own") is None
    assert db.acl("s.o") == {f"postgres={db.full}/postgres", "r=r/postgres"}


@pytest.mark.smoke
def test_owner_keeps_its_privileges(db: Database) -> None:
    db.sql(
        "CREATE ROLE r; CREATE ROLE x; CREATE SCHEMA s AUTHORIZATION x; CREATE TABLE s.t (a int); "
        "ALTER TABLE s.t OWNER TO x"
    )
    db.sql("GRANT SELECT ON s.t TO r; REVOKE SELECT ON s.t FROM r")
    assert db.acl("s.t") == {f"x={db.full}/x"}
    db.changes_nothing("roles: [{name: r}, {name: x}]\nschemas: [{name: s}]")


def test_owner_regains_a_declared_privilege(db: Database) -> None:
    db.sql(
        "CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.t (a int); ALTER TABLE s.t OWNER TO r; REVOKE ALL ON s.t FROM r"
    )
    assert db.acl("s.t") == set()
    # Without an entry, the owner does not regain its privileges.
    db.changes_nothing(R)
    db.converge(R + SELECT_T)
    assert db.acl("s.t") == {"r=r/r"}


NEW_OWNER = """
roles: [{name: z}, {name: w}, {name: r}]
schemas: [{name: s, owner: z}]
grants: [{role: r, privileges: SELECT, object: {type: table, schema: s, name: "*"}}]
"""


@pytest.mark.parametrize("mode", ["authoritative", "adopt", "adopt with owners", "additive"])
def test_mode_decides_whether_a_schema_changes_its_owner(db: Database, mode: str) -> None:
    db.sql("CREATE ROLE z; CREATE ROLE w; CREATE ROLE r; CREATE SCHEMA s AUTHORIZATION w")
    db.sql("CREATE TABLE s.t (a int); ALTER TABLE s.t OWNER TO w")
    options = {"adopt_schema_owners": True} if mode == "adopt with owners" else {}
    result = db.converge(NEW_OWNER, reconciliation_mode=mode.split(maxsplit=1)[0], **options)
    owner = db.value("SELECT nspowner::regrole::text FROM pg_namespace WHERE nspname = 's'")
    assert db.value("SELECT relowner::regrole::text FROM pg_class WHERE oid = 's.t'::regclass") == "w"
    if mode in ("authoritative", "adopt with owners"):
        assert owner == "z"
        assert result.counts["schemas"] == {"created": 0, "owner_changed": 1}
        assert ("z", "s", "r") in db.defaults()
        return
    assert owner == "w"
    assert not result.find_statements("OWNER TO")
    assert [change for change in result.find_skipped(reason="mode") if (change["object"] or {}).get("name") == "s"]
    # Future objects will be created by the schema's unchanged owner.
    assert set(db.defaults()) == {("w", "s", "r")}


@pytest.mark.smoke
def test_owner_change_keeps_declared_grants(db: Database) -> None:
    db.sql(
        "CREATE ROLE z; CREATE ROLE w; CREATE ROLE r; CREATE SCHEMA s AUTHORIZATION w; GRANT USAGE ON SCHEMA s TO z, r"
    )
    db.converge(
        """
        roles: [{name: z}, {name: w}, {name: r}]
        schemas: [{name: s, owner: z}]
        grants: [{role: r, privileges: [USAGE], object: {type: schema, name: s}}]
        """
    )
    assert db.acl("s", "schema") == {"z=UC/z", "r=U/z"}


def test_objects_of_an_external_role_can_be_granted(db: Database) -> None:
    db.sql(
        "CREATE ROLE ext LOGIN CREATEDB CONNECTION LIMIT 3; CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.t (a int)"
    )
    db.sql("ALTER TABLE s.t OWNER TO ext")
    db.converge(
        """
        roles: [{name: ext, external: true}, {name: r}]
        schemas: [{name: s}]
        grants: [{role: r, privileges: [SELECT], object: {type: table, schema: s, name: "*"}}]
        """
    )
    assert db.acl("s.t") == {f"ext={db.full}/ext", "r=r/ext"}
    assert db.attribute("ext", "rolconnlimit") == 3


def test_owner_change_combines_the_grants_of_both_owners(db: Database) -> None:
    """The plan expects the ACL as it will be after ALTER SCHEMA, so that one run is enough."""
    db.sql("CREATE ROLE z; CREATE ROLE w; CREATE ROLE r; CREATE ROLE x; CREATE SCHEMA s AUTHORIZATION w")
    db.sql(
        "GRANT USAGE, CREATE ON SCHEMA s TO z WITH GRANT OPTION",
        "SET ROLE w; GRANT USAGE ON SCHEMA s TO r; RESET ROLE",
        "SET ROLE z; GRANT USAGE, CREATE ON SCHEMA s TO r, x; RESET ROLE",
    )
    roles = "roles: [{name: z}, {name: w}, {name: r}, {name: x}]\n"
    result = db.converge(
        roles + "schemas: [{name: s, owner: z}]\n" + format_grants(format_entry("USAGE", "{type: schema, name: s}")),
    )
    # z now holds its former grant options as the owner, so they are kept.
    assert db.acl("s", "schema") == {"z=U*C*/z", "r=U/z"}
    assert result.counts["schemas"]["owner_changed"] == 1


def test_former_owner_keeps_only_declared_privileges(db: Database) -> None:
    """Its own privileges pass to the new owner."""
    db.sql("CREATE ROLE z; CREATE ROLE w; CREATE SCHEMA s AUTHORIZATION w")
    db.converge(
        "roles: [{name: z}, {name: w}]\nschemas: [{name: s, owner: z}]\n"
        + format_grants(
            format_entry("USAGE", "{type: schema, name: s}", "w"), format_entry("ALL", "{type: schema, name: s}", "z")
        )
    )
    assert db.acl("s", "schema") == {"z=UC/z", "w=U/z"}


def test_additive_override_works_with_an_owner_change(db: Database) -> None:
    db.sql("CREATE ROLE z; CREATE ROLE w; CREATE ROLE x; CREATE SCHEMA s AUTHORIZATION w; GRANT ALL ON SCHEMA s TO x")
    result = db.converge(
        "roles: [{name: z}, {name: w}, {name: x, privilege_reconciliation: additive}]\nschemas: [{name: s, owner: z}]"
    )
    assert db.acl("s", "schema") == {"z=UC/z", "x=UC/z"}
    assert result.suppressed_revoke_count == 2


@pytest.mark.smoke
def test_new_schema_and_its_grants_need_one_run(db: Database) -> None:
    db.converge(
        "roles: [{name: z}, {name: r}]\nschemas: [{name: n, owner: z}]\n"
        + format_grants(
            format_entry("ALL", "{type: schema, name: n}", more=", with_grant_option: true"),
            format_entry("USAGE", "{type: schema, name: n}", "PUBLIC"),
        )
    )
    assert db.acl("n", "schema") == {"z=UC/z", "r=U*C*/z", "=U/z"}


def test_revoking_from_an_owner_fails(db: Database) -> None:
    db.sql(
        "CREATE ROLE o; CREATE SCHEMA s AUTHORIZATION o; SET ROLE o; CREATE TABLE s.t1(a int); CREATE TABLE s.t2(); RESET ROLE"
    )
    absent = "{role: o, privileges: [SELECT], object: {type: table, schema: s, name: %s}, state: absent}"
    present = "{role: r, privileges: [SELECT], object: {type: table, schema: s, name: t1}}"
    roles = "roles: [{name: o}, {name: r}]\ngrants: "
    for name, objects in (("'*'", ["table s.t1", "table s.t2"]), ("t2", ["table s.t2"])):
        findings = find_open(db, f"{roles}[{absent % name}, {present}]", {})
        assert sorted(label for each in findings for label in each["objects"]) == objects
        assert all("as the owner" in each["message"] for each in findings)
