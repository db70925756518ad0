# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Follow hints literally. They must solve the problem without granting more than was requested."""

from __future__ import annotations

from typing import Any

import pytest

from tests.support.harness import Database, list_suggested, paste
from tests.support.leftovers import apply_with_leftovers, fails_for_leftovers

ALL_BEFORE_17 = ["SELECT", "INSERT", "UPDATE", "DELETE", "TRUNCATE", "REFERENCES", "TRIGGER"]


@pytest.mark.smoke
@pytest.mark.versions(max=16)
@pytest.mark.parametrize("section", ["grants", "default_privileges"])
@pytest.mark.parametrize(
    ("others", "hint"),
    [
        ([], "Omit this entry for this server."),
        (["SELECT"], "Omit it for this server."),
        (
            ALL_BEFORE_17,
            "Omit it for this server, or use ALL, which is equivalent to the entry's other privileges on this version.",
        ),
    ],
)
def test_hint_for_an_unsupported_privilege_does_not_suggest_all(
    db: Database, section: str, others: list[str], hint: str
) -> None:
    db.sql("CREATE SCHEMA s; CREATE TABLE s.t ()")
    entries: dict[str, Any] = {
        "grants": [{"role": "r", "privileges": [*others, "MAINTAIN"], "object": {"type": "table", "schema": "s", "name": "t"}}],
        "default_privileges": [
            {"owner": "own", "schema": "s", "grant": [{"role": "r", "privileges": [*others, "MAINTAIN"], "on_type": "table"}]}
        ],
    }  # fmt: skip
    failed = db.fails(
        {"roles": [{"name": "r"}, {"name": "own"}], section: entries[section]}, "unsupported_version", "MAINTAIN"
    )
    assert [problem["hint"] for problem in failed.problems] == [hint]


@pytest.mark.smoke
@pytest.mark.versions(max=15)
def test_hint_for_set_false_does_not_suggest_an_attribute(db: Database) -> None:
    manifest = "roles: [{name: g}, {name: m}]\nmemberships: [{role: g, members: [{name: m, set: false}]}]"
    failed = db.fails(manifest, "unsupported_version", "set: false requires PostgreSQL 16")
    assert failed.problems[0]["hint"].startswith("Remove the option or the membership. ")


@pytest.mark.versions(max=15)
@pytest.mark.parametrize(("member", "option"), [("m", "false"), ("m, inherit: false", "true")])
def test_hint_for_a_contradicting_option_names_the_attribute(db: Database, member: str, option: str) -> None:
    manifest = (
        f"roles: [{{name: g}}, {{name: %s}}]\nmemberships: [{{role: g, members: [{{name: m, inherit: {option}}}]}}]"
    )
    failed = db.fails(manifest % member, "unsupported_version", f"inherit: {option} requires PostgreSQL 16")
    assert failed.problems[0]["hint"].startswith(f'Remove the option, or set inherit: {option} on role "m" ')
    db.converge(manifest % f"m, inherit: {option}")


@pytest.mark.parametrize("retirement", [{}, {"drop_owned": True}])
def test_only_superuser_gets_no_hint_to_create_another(db: Database, retirement: dict[str, Any]) -> None:
    failed = db.fails(
        {"retirements": [{"role": "postgres", **retirement}]}, "self_protection", "cannot be dropped because it is"
    )
    assert [problem["hint"] for problem in failed.problems if "superuser" in problem["message"]] == [None]


# Missing privileges of a non-superuser admin login. Each hint is executed verbatim.

ON_A_TABLE = """
    roles: [{name: r}, {name: o, external: true}]
    schemas: [{name: s}]
    grants: [{role: r, privileges: [SELECT], object: {type: table, schema: s, name: t}}]
    default_privileges: [{owner: o, grant: [{role: r, privileges: [SELECT], on_type: table}]}]
"""


def _create_admin(db: Database, *more: str, attributes: str = "") -> None:
    """Create a CREATEROLE login that owns the database and created `r` and `o`. `o` owns a table."""
    db.sql(f"CREATE ROLE adm LOGIN CREATEROLE {attributes}; ALTER DATABASE {db.name} OWNER TO adm")
    db.connect(user="adm").execute("CREATE ROLE r; CREATE ROLE o")
    db.sql("CREATE SCHEMA s; CREATE TABLE s.t (a int); ALTER TABLE s.t OWNER TO o; ALTER SCHEMA s OWNER TO o", *more)


def _follow(db: Database, manifest: Any) -> list[str]:
    """Run the suggested SQL, and return its statements."""
    failed = db.fails(manifest, "insufficient_privilege", login_user="adm")
    paste(db, failed)
    return list_suggested(failed)


@pytest.mark.parametrize("attributes", ["", "NOINHERIT"])
def test_hint_to_join_an_owner_works(db: Database, attributes: str) -> None:
    """A superuser's GRANT updates the creator's automatic membership, but only the options that it specifies."""
    _create_admin(db, attributes=attributes)
    manifest = ON_A_TABLE.partition("    default_privileges")[0]
    _follow(db, manifest)
    db.converge(manifest, login_user="adm")


@pytest.mark.parametrize("attributes", ["", "NOINHERIT"])
def test_hint_makes_the_login_inherit(db: Database, attributes: str) -> None:
    """Before PostgreSQL 16, this depends on the role's own attribute."""
    _create_admin(db, attributes=attributes)
    manifest = "roles: [{name: r}]\nretirements: [{role: o, reassign_owned_to: r, drop_owned: true}]"
    _follow(db, manifest)
    db.converge(manifest, login_user="adm", approve=True)


def test_no_hint_grants_a_superuser(db: Database) -> None:
    _create_admin(db, "ALTER TABLE s.t OWNER TO postgres", "ALTER SCHEMA s OWNER TO postgres")
    manifest = ON_A_TABLE.replace("name: o,", "name: postgres,").replace("owner: o", "owner: postgres")
    manifest = manifest.replace("{name: s}", "{name: s, owner: r}, {name: n, owner: postgres}")
    _follow(db, manifest)
    db.converge(manifest, login_user="adm")


def test_no_hint_creates_a_cycle_of_memberships(db: Database) -> None:
    _create_admin(db, "REVOKE o FROM adm", "GRANT adm TO o")
    manifest = ON_A_TABLE.replace("{name: s}", "{name: s, owner: r}, {name: n, owner: o}")
    _follow(db, manifest)
    db.converge(manifest, login_user="adm")


@pytest.mark.versions(min=16)
def test_no_hint_grants_a_grantor_to_its_own_group(db: Database) -> None:
    _create_admin(
        db,
        "REVOKE o FROM adm",
        "GRANT adm TO o",
        "GRANT r TO o WITH ADMIN OPTION",
        "CREATE ROLE m",
        "SET ROLE o; GRANT r TO m; RESET ROLE",
    )
    manifest = "roles: [{name: r}]\nmemberships: [{role: r, members: [{name: o, admin: true}]}]"
    paste(db, apply_with_leftovers(db, manifest, login_user="adm"))
    assert "m" not in db.members("r")


def test_no_hint_grants_an_owner_that_does_not_exist_yet(db: Database) -> None:
    _create_admin(db)
    manifest = """
        roles: [{name: r}, {name: later}]
        schemas: [{name: n, owner: later}]
        grants: [{role: r, privileges: [USAGE], object: {type: schema, name: n}}]
    """
    for problem in db.fails(manifest, "insufficient_privilege", login_user="adm").problems:
        assert 'declare "adm" as a member of "later" in memberships' in problem["hint"].lower()
    db.converge(
        manifest.rstrip() + "\n        memberships: [{role: later, members: [{name: adm}]}]",
        login_user="adm",
    )


def test_hint_for_pg_database_owner_names_the_database_owner(db: Database) -> None:
    """pg_database_owner cannot have members, but the owner of the database has its privileges."""
    _create_admin(
        db, f"CREATE ROLE dbo; ALTER DATABASE {db.name} OWNER TO dbo; ALTER SCHEMA s OWNER TO pg_database_owner"
    )
    manifest = """
        roles: [{name: r}]
        schemas: [{name: s}]
        grants: [{role: r, privileges: [USAGE], object: {type: schema, name: s}}]
    """
    _follow(db, manifest)
    db.converge(manifest, login_user="adm")


@pytest.mark.versions(min=16)
def test_hints_for_one_membership_do_not_undo_each_other(db: Database) -> None:
    """The login needs both ADMIN OPTION on the retired role and the privileges of that role."""
    _create_admin(
        db,
        "GRANT r TO o WITH ADMIN OPTION; CREATE ROLE m; SET ROLE o; GRANT r TO m; RESET ROLE",
        "REVOKE o FROM adm; ALTER TABLE s.t OWNER TO adm; ALTER SCHEMA s OWNER TO adm",
    )
    manifest = "roles: [{name: r}]\nretirements: [{role: o}]"
    _follow(db, manifest)
    db.converge(manifest, login_user="adm", approve=True)


@pytest.mark.versions(min=16)
def test_hint_for_admin_option_keeps_the_other_options(db: Database) -> None:
    _create_admin(db, "REVOKE r FROM adm; GRANT r TO adm WITH INHERIT TRUE, SET FALSE")
    manifest = "roles: [{name: r, connection_limit: 3}]"
    _follow(db, manifest)
    assert db.query("SELECT pg_has_role('adm', 'r', 'USAGE'), pg_has_role('adm', 'r', 'SET')") == [(True, False)]


@pytest.mark.slow
@pytest.mark.each_version
@pytest.mark.parametrize("managed", [True, False])
def test_hint_works_for_a_new_owner_without_create_on_the_schema(db: Database, managed: bool) -> None:
    """The new owner needs CREATE to own a function, and keeps it even in a managed schema."""
    _create_admin(
        db,
        "CREATE FUNCTION s.f() RETURNS int LANGUAGE sql AS 'SELECT 1'; ALTER FUNCTION s.f() OWNER TO o",
        "ALTER SCHEMA s OWNER TO adm; GRANT o, r TO adm" + (" WITH INHERIT TRUE, SET TRUE" if db.version >= 16 else ""),
    )
    manifest = (
        "roles: [{name: r}]\nmemberships: [{role: r, members: adm}]\nretirements: [{role: o, reassign_owned_to: r}]"
    )
    if managed:
        manifest += "\nschemas: [{name: s, owner: adm}]"
    hints = _follow(db, manifest)
    assert hints == ['GRANT CREATE ON SCHEMA "s" TO "r"']
    db.converge(manifest, login_user="adm", approve=True)


@pytest.mark.versions(min=16)
def test_hint_revokes_a_membership_that_a_superuser_granted(db: Database) -> None:
    """ADMIN OPTION alone would not help."""
    db.sql("CREATE ROLE adm LOGIN CREATEROLE", "CREATE ROLE e", "CREATE ROLE b", "GRANT e TO b")
    result = fails_for_leftovers(
        db, "roles: [{name: e}]", "insufficient_privilege", 'its grantor "postgres"', login_user="adm"
    )
    paste(db, result)
    assert not db.converge("roles: [{name: e}]", login_user="adm").changed and "b" not in db.members("e")


@pytest.mark.versions(min=16)
def test_no_hint_grants_a_role_to_its_own_member(db: Database) -> None:
    db.sql("CREATE ROLE adm LOGIN CREATEROLE", "CREATE ROLE f", "GRANT adm TO f")
    manifest = "roles: [{name: f, connection_limit: 5}]"
    result = db.fails(manifest, "insufficient_privilege", "without ADMIN OPTION", login_user="adm")
    assert list_suggested(result) == ['ALTER ROLE "f" CONNECTION LIMIT 5']


def test_message_for_many_problems_solves_all_of_them(db: Database) -> None:
    """After the hinted statements have run, no privilege is missing and the plan revokes none of them."""
    db.sql("CREATE ROLE adm LOGIN CREATEROLE; CREATE ROLE r; CREATE ROLE o; CREATE ROLE p; CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO r",
           *(f"CREATE TABLE s.t{n} (); ALTER TABLE s.t{n} OWNER TO {'op'[n % 2]}" for n in range(16)))  # fmt: skip
    manifest: dict[str, Any] = {
        "roles": [{"name": "r", "connection_limit": 3}, {"name": "new"}],
        "schemas": [{"name": "s"}],
        "grants": [
            {"role": "r", "privileges": ["SELECT"], "object": {"type": "table", "schema": "s", "name": f"t{n}"}}
            for n in range(16)
        ],
    }
    _follow(db, manifest)
    db.converge(manifest, login_user="adm")


def test_check_mode_names_the_missing_privileges(db: Database) -> None:
    admin = db.create_admin()
    db.sql("CREATE ROLE o; CREATE ROLE r; CREATE SCHEMA s AUTHORIZATION o; SET ROLE o; CREATE TABLE s.t (); RESET ROLE")
    manifest = "grants: [{role: r, privileges: SELECT, object: {type: table, schema: s, name: t}}]"
    problems = db.fails(manifest, "insufficient_privilege", **admin).problems
    assert len(problems) > 1
    (warning,) = db.reconcile(manifest, check=True, **admin).warnings
    assert all(problem["message"] in warning for problem in problems), warning
    assert '"findings"' not in warning
