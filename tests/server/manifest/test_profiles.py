# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Use profiles to grant the same privileges in several schemas."""

from __future__ import annotations

import pytest

from tests.support.harness import Database

pytestmark = pytest.mark.smoke


def test_profiles_create_roles(db: Database) -> None:
    db.sql("CREATE SCHEMA a; CREATE TABLE a.t (x int); CREATE SCHEMA b; CREATE TABLE b.t (x int); CREATE SEQUENCE b.q")
    db.converge(
        """
        profiles:
          ed:
            login: true
            grants:
              - {privileges: SELECT, object: {type: table, name: "*"}}
              - {privileges: USAGE, object: {type: sequence, name: "*"}, future: false}
        role_pattern: "{profile}_{schema}"
        schemas: [{name: a, profiles: ed}, {name: b, profiles: ed, role_pattern: "x {profile}/{schema}"}]
        """
    )
    assert db.roles() == {"ed_a", "x ed/b"}
    assert "ed_a=U/postgres" in (db.acl("a", "schema") or ())
    assert "ed_a=r/postgres" in (db.acl("a.t") or ())
    assert '"x ed/b"=U/postgres' in (db.acl("b.q") or ())
    assert db.defaults() == {
        ("postgres", "a", "r"): {"ed_a=r/postgres"},
        ("postgres", "b", "r"): {'"x ed/b"=r/postgres'},
    }
    assert db.attribute("ed_a", "rolcanlogin") is True


def test_new_schemas_and_their_profiles_need_one_run(db: Database) -> None:
    manifest = """
        profiles: {rw: {grants: [{privileges: SELECT, object: {type: table, name: "*"}}]}}
        schemas: [{name: s, owner: o, profiles: rw}, {name: t, owner: p, profiles: rw}]
        roles: [{name: o}, {name: p, comment: new}, {name: u, login: true, password_valid_until: "2091-01-01T00:00:00Z"}]
        memberships: [{role: s_rw, members: [{name: u, admin: true}, t_rw]}]
        grants: [{role: u, privileges: ALL, object: {type: database}}]
        default_privileges: [{owner: u, grant: [{role: PUBLIC, privileges: EXECUTE, on_type: function, state: absent}]}]
    """
    db.converge(manifest)
    assert {key[:2] for key in db.defaults()} == {("o", "s"), ("p", "t"), ("u", None)}
    assert db.members("s_rw") == {"u", "t_rw"}
    # Afterward, a run in any mode changes nothing.
    for mode in ("adopt", "additive"):
        db.changes_nothing(manifest, reconciliation_mode=mode)
