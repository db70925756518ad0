# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Keep the membership that PostgreSQL 16 and later grant to a role's creator, alongside declared memberships."""

from __future__ import annotations

import pytest

from tests.support.harness import Database

pytestmark = pytest.mark.versions(min=16)

CREATED_BY_CR = "CREATE ROLE cr CREATEROLE LOGIN; SET ROLE cr; CREATE ROLE g; RESET ROLE"
ROLES = "roles: [{name: g}, {name: cr, login: true, createrole: true}]\n"
AUTOMATIC = ("g", "cr", "postgres", True, False, False)


def read_memberships(db: Database) -> set[tuple[object, ...]]:
    return set(
        db.query(
            "SELECT roleid::regrole::text, member::regrole::text, grantor::regrole::text, admin_option, inherit_option,"
            " set_option FROM pg_auth_members WHERE roleid = 'g'::regrole"
        )
    )


@pytest.mark.smoke
def test_automatic_membership_is_not_drift(db: Database) -> None:
    db.sql(CREATED_BY_CR)
    result = db.changes_nothing(ROLES)
    assert read_memberships(db) == {AUTOMATIC}
    assert result.skipped_changes == []


@pytest.mark.smoke
def test_automatic_membership_is_revoked_without_createrole(db: Database) -> None:
    db.sql(CREATED_BY_CR, "ALTER ROLE cr NOCREATEROLE")
    db.converge("roles: [{name: g}, {name: cr, login: true}]")
    assert read_memberships(db) == set()


def test_declared_membership_is_added_alongside_the_automatic_one(db: Database) -> None:
    db.sql(CREATED_BY_CR)
    db.converge(ROLES + "memberships: [{role: g, members: [{name: cr}]}]")
    assert read_memberships(db) == {AUTOMATIC, ("g", "cr", "cr", False, True, True)}


def test_automatic_admin_option_is_enough_for_a_declared_one(db: Database) -> None:
    db.sql(CREATED_BY_CR)
    db.changes_nothing(
        ROLES + "memberships: [{role: g, members: [{name: cr, admin: true, inherit: false, set: false}]}]"
    )
    db.converge(ROLES + "memberships: [{role: g, members: [{name: cr, admin: true, inherit: false}]}]")
    assert read_memberships(db) == {AUTOMATIC, ("g", "cr", "cr", False, False, True)}


@pytest.mark.parametrize("exists", [True, False])
def test_admin_member_can_also_inherit_and_set(db: Database, exists: bool) -> None:
    db.sql(CREATED_BY_CR if exists else "CREATE ROLE cr CREATEROLE LOGIN", f"ALTER DATABASE {db.name} OWNER TO cr")
    manifest = "roles: [{name: g}]\nschemas: [{name: s, owner: g}]\n"
    db.converge(manifest + "memberships: [{role: g, members: [{name: cr, admin: true}]}]", login_user="cr")
    assert read_memberships(db) == {AUTOMATIC, ("g", "cr", "cr", False, True, True)}


def test_manual_row_can_become_identical_to_an_automatic_one(db: Database) -> None:
    db.sql("CREATE ROLE g; CREATE ROLE cr CREATEROLE LOGIN; GRANT g TO cr WITH INHERIT FALSE, SET FALSE")
    db.converge(ROLES + "memberships: [{role: g, members: [{name: cr, admin: true, inherit: false, set: false}]}]")
    assert read_memberships(db) == {AUTOMATIC}


def test_creator_without_an_automatic_row_gets_all_options(db: Database) -> None:
    db.sql("CREATE ROLE g; CREATE ROLE cr CREATEROLE LOGIN; GRANT g TO cr WITH INHERIT FALSE, SET FALSE")
    db.converge(ROLES + "memberships: [{role: g, members: [{name: cr, admin: true}]}]")
    assert read_memberships(db) == {("g", "cr", "postgres", True, True, True)}


def test_memberships_from_createrole_self_grant_are_not_drift(db: Database) -> None:
    db.sql(
        "CREATE ROLE cr CREATEROLE LOGIN; SET ROLE cr; SET createrole_self_grant = 'inherit, set'; CREATE ROLE g;"
        "RESET ROLE; RESET createrole_self_grant"
    )
    db.changes_nothing(ROLES)
    assert read_memberships(db) == {AUTOMATIC, ("g", "cr", "cr", False, True, True)}


def test_createrole_login_manages_the_roles_that_it_creates(db: Database) -> None:
    db.sql("CREATE ROLE cr CREATEROLE LOGIN; CREATE ROLE m")
    result = db.converge(
        "roles: [{name: g}, {name: n}]\nmemberships: [{role: g, members: [{name: n}]}]", login_user="cr"
    )
    assert result.counts["roles"]["created"] == 2
    assert read_memberships(db) == {AUTOMATIC, ("g", "n", "cr", False, True, True)}


def test_self_granted_membership_is_revoked_with_the_one_it_depends_on(db: Database) -> None:
    db.sql("CREATE ROLE g; CREATE ROLE m CREATEROLE; GRANT g TO m WITH ADMIN TRUE")
    db.sql("GRANT g TO m WITH INHERIT FALSE, SET TRUE GRANTED BY m")
    result = db.converge("roles: [{name: g}, {name: m, createrole: true}]")
    assert read_memberships(db) == set()
    assert not result.find_statements("^GRANT")


def test_undeclared_creator_of_a_declared_group_is_reported(db: Database) -> None:
    """The creator can still join the group. Only a superuser can prevent that."""
    db.sql("CREATE ROLE mal LOGIN CREATEROLE")
    db.connect(user="mal").execute("CREATE ROLE finance")
    manifest = "roles: [{name: finance}]"
    words = 'undeclared role "mal" can grant itself membership in roles that it created: finance'
    assert any(words in text for text in db.reconcile(manifest).warnings)
    db.sql("REVOKE finance FROM mal")
    assert db.reconcile(manifest).warnings == []
