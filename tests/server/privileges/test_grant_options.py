# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Revoke grant options, and keep or revoke the access that depends on them."""

from __future__ import annotations

import re

import pytest

from tests.support.harness import Database
from tests.support.leftovers import fails_for_leftovers

R = "roles: [{name: r}]\nschemas: [{name: s}]\n"
SELECT_T = "grants: [{role: r, privileges: [SELECT], object: {type: table, schema: s, name: t}}]\n"


def create_dependent_grant(db: Database) -> None:
    """Have the owner o grant SELECT to d with grant option, and d grant it to r."""
    db.sql("CREATE ROLE o; CREATE ROLE d; CREATE ROLE r; CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO PUBLIC")
    db.sql("CREATE TABLE s.t (a int); ALTER TABLE s.t OWNER TO o; GRANT SELECT ON s.t TO d WITH GRANT OPTION")
    db.sql("SET ROLE d; GRANT SELECT ON s.t TO r; RESET ROLE")
    assert db.acl("s.t") == {f"o={db.full}/o", "d=r*/o", "r=r/d"}


def test_access_continues_while_its_grantor_is_revoked(db: Database) -> None:
    create_dependent_grant(db)
    result = db.converge("roles: [{name: r}, {name: d}, {name: o}]\nschemas: [{name: s}]\n" + SELECT_T)
    assert db.acl("s.t") == {f"o={db.full}/o", "r=r/o"}
    # r never loses access.
    first = next(n for n, statement in enumerate(result.sql) if "REVOKE" in statement)
    assert any(re.match(r"GRANT SELECT ON .*r", statement) for statement in result.sql[:first])


def test_undeclared_dependents_are_revoked(db: Database) -> None:
    create_dependent_grant(db)
    result = db.converge("roles: [{name: d}, {name: o}]\nschemas: [{name: s}]")
    assert db.acl("s.t") == {f"o={db.full}/o"}
    revokes = result.find_statements("REVOKE")
    assert any(re.search(r'FROM "?r"?', statement) for statement in revokes)
    assert result.counts["grants"] == {"granted": 1, "revoked": 3}, (
        "includes the USAGE of PUBLIC, which the owner keeps"
    )


def test_revoke_fails_if_undeclared_access_depends_on_it(db: Database) -> None:
    create_dependent_grant(db)
    absent = SELECT_T.replace("role: r", "role: d").replace("}}]", "}, state: absent}]")
    result = db.fails("roles: [{name: d}]\n" + absent, "dependent_privileges", "d", "r", "t")
    assert result.problems
    # Once r has an entry, the owner grants the privilege again.
    both = SELECT_T.removesuffix("]\n") + ", " + absent.removeprefix("grants: [")
    db.converge("roles: [{name: d}, {name: r}]\n" + both)
    assert db.acl("s.t") == {f"o={db.full}/o", "r=r/o"}


def test_undeclared_grant_is_revoked_as_its_grantor(db: Database) -> None:
    db.sql("CREATE ROLE d; CREATE ROLE r; CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO d, r; CREATE TABLE s.t (a int)")
    db.sql("GRANT SELECT ON s.t TO d WITH GRANT OPTION; SET ROLE d; GRANT SELECT ON s.t TO r; RESET ROLE")
    manifest = (
        "roles: [{name: r}, {name: d}]\nschemas: [{name: s}]\n"
        "grants: [{role: d, privileges: [SELECT], object: {type: table, schema: s, name: t}, with_grant_option: true}]\n"
    )
    # In additive mode, nothing is revoked.
    db.changes_nothing(manifest, reconciliation_mode="additive")
    result = db.converge(manifest)
    assert db.acl("s.t") == {f"postgres={db.full}/postgres", "d=r*/postgres"}
    # The run acts as the grantor and then restores the previous role by name, because RESET ROLE would return to the
    # login role.
    assert result.sql[0].replace('"', "") == "SET LOCAL ROLE d"
    assert not result.find_statements("RESET")


def test_grants_by_other_roles_count(db: Database) -> None:
    db.sql("CREATE ROLE d; CREATE ROLE r; CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO d, r; CREATE TABLE s.t (a int)")
    db.sql("GRANT SELECT ON s.t TO d WITH GRANT OPTION; SET ROLE d; GRANT SELECT ON s.t TO r; RESET ROLE")
    manifest = """
        roles: [{name: r}, {name: d}]
        schemas: [{name: s}]
        grants:
          - {role: r, privileges: [SELECT], object: {type: table, schema: s, name: t}}
          - {role: d, privileges: [SELECT], object: {type: table, schema: s, name: t}, with_grant_option: true}
        """
    db.changes_nothing(manifest)
    assert db.acl("s.t") == {f"postgres={db.full}/postgres", "d=r*/postgres", "r=r/d"}
    # If the manifest omits the grant option, it is revoked, and the owner regrants the dependent privileges.
    db.converge(manifest.replace(", with_grant_option: true", ""))
    assert db.acl("s.t") == {f"postgres={db.full}/postgres", "d=r/postgres", "r=r/postgres"}


@pytest.mark.parametrize("mode", ["authoritative", "adopt", "additive"])
def test_only_the_undeclared_grant_option_is_revoked(db: Database, mode: str) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.t (a int); GRANT SELECT ON s.t TO r WITH GRANT OPTION")
    db.sql("GRANT USAGE ON SCHEMA s TO r")
    result = db.converge(R + SELECT_T, reconciliation_mode=mode)
    if mode == "additive":
        assert result.sql == []
        assert db.acl("s.t") == {f"postgres={db.full}/postgres", "r=r*/postgres"}
        assert [change["privileges"] for change in result.find_skipped(reason="mode", role="r")] == [["SELECT"]]
    else:
        assert len(result.sql) == 1
        assert result.find_statements("^REVOKE GRANT OPTION FOR SELECT ON ")
        assert db.acl("s.t") == {f"postgres={db.full}/postgres", "r=r/postgres"}


def test_undeclared_privilege_is_revoked_with_its_grant_option(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.t (a int); GRANT SELECT ON s.t TO r WITH GRANT OPTION")
    db.converge(R)
    assert db.acl("s.t") == {f"postgres={db.full}/postgres"}


def test_grantor_without_usage_on_its_own_schema_is_revoked(db: Database) -> None:
    db.sql("CREATE ROLE o; CREATE ROLE d; CREATE ROLE r; CREATE SCHEMA s AUTHORIZATION d; CREATE TABLE s.t (a int)")
    db.sql("GRANT SELECT ON s.t TO d WITH GRANT OPTION; SET ROLE d; GRANT SELECT ON s.t TO r; RESET ROLE")
    db.sql("REVOKE USAGE ON SCHEMA s FROM d")
    db.converge("roles: [{name: d}, {name: r}]\nschemas: [{name: s}]")
    assert "r=" not in str(db.acl("s.t"))
    assert db.acl("s", "schema") == {"d=C/d"}


def test_privilege_on_which_an_ignored_role_depends_is_a_leftover(db: Database) -> None:
    db.sql(
        "CREATE ROLE d; CREATE ROLE ign_x; CREATE SCHEMA s; CREATE TABLE s.t (a int); GRANT USAGE ON SCHEMA s TO PUBLIC"
    )
    db.sql("GRANT SELECT ON s.t TO d WITH GRANT OPTION; SET ROLE d; GRANT SELECT ON s.t TO ign_x; RESET ROLE")
    fails_for_leftovers(
        db,
        "roles: [{name: d}]\nschemas: [{name: s}]\nignore_roles: [ign_*]",
        "dependent_privileges",
        "ign_x",
        "s.t",
        "ignore_roles",
    )


def test_declared_grant_without_a_valid_grantor_is_kept(db: Database) -> None:
    """The grantor d has lost its grant option and is now a superuser."""
    db.sql(
        "CREATE ROLE o; CREATE ROLE d; CREATE ROLE r; CREATE ROLE x; CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO PUBLIC"
    )
    db.sql(
        "CREATE TABLE s.t (a int); ALTER TABLE s.t OWNER TO o; GRANT SELECT ON s.t TO d WITH GRANT OPTION; GRANT SELECT ON s.t TO x"
    )
    db.sql("SET ROLE d; GRANT SELECT ON s.t TO r; RESET ROLE; ALTER ROLE d SUPERUSER; REVOKE SELECT ON s.t FROM d")
    assert "r=r/d" in (db.acl("s.t") or ())
    entry = "{role: r, privileges: [SELECT], object: {type: table, schema: s, name: t}}"
    db.converge(
        f"roles: [{{name: r}}, {{name: d, external: true}}, {{name: x}}]\nschemas: [{{name: s}}]\ngrants: [{entry}]"
    )
    assert db.acl("s.t") == {f"o={db.full}/o", "r=r/d"}


def test_grant_of_a_role_that_only_inherits_its_option_is_a_leftover(db: Database) -> None:
    db.sql(
        "CREATE ROLE o; CREATE ROLE d; CREATE ROLE g; CREATE ROLE r; CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO PUBLIC"
    )
    db.sql("CREATE TABLE s.t (a int); ALTER TABLE s.t OWNER TO o; GRANT SELECT ON s.t TO d, g WITH GRANT OPTION")
    db.sql("SET ROLE d; GRANT SELECT ON s.t TO r; RESET ROLE; GRANT g TO d; REVOKE SELECT ON s.t FROM d")
    assert "r=r/d" in (db.acl("s.t") or ())
    entry = "{role: g, privileges: [SELECT], with_grant_option: true, object: {type: table, schema: s, name: t}}"
    fails_for_leftovers(
        db,
        "roles: [{name: r}, {name: d}, {name: g}]\nschemas: [{name: s}]\nmemberships: [{role: g, members: d}]\n"
        f"grants: [{entry}]",
        "dependent_privileges",
        "r",
        "d",
        "s.t",
    )
