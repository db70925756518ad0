# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check what a non-superuser admin login can do, and that missing privileges are reported up front with a hint."""

from __future__ import annotations

from typing import Any, NamedTuple

import pytest

from tests.support.grant_entries import format_entry, format_grants
from tests.support.harness import Database, paste
from tests.support.leftovers import fails_for_leftovers

#: The admin login is adm unless a case specifies another.
ADM = "CREATE ROLE adm LOGIN CREATEROLE;"
PLAIN = "CREATE ROLE adm LOGIN;"


class Case(NamedTuple):
    """A run by an admin login that may lack privileges.

    ``before`` and ``since`` are the expected message endings before PostgreSQL 16 and in 16 and later, or empty if the
    run is allowed. ``helps`` means that the run succeeds once a superuser has run the suggested SQL.
    ``leftover`` means that the denied change only removes undeclared access.
    """

    name: str
    setup: str
    manifest: str
    before: tuple[str, ...] = ()
    since: tuple[str, ...] = ()
    helps: bool = True
    leftover: bool = False


SCHEMA = "roles: [{name: o, external: true}]\n"
CASES = [
    Case(
        "creating without CREATEROLE",
        PLAIN,
        "roles: [{name: n, comment: x}]",
        ('role "adm" cannot create role "n" without CREATEROLE',),
        ('role "adm" cannot create role "n" without CREATEROLE',),
    ),
    Case("creating with CREATEROLE", ADM, "roles: [{name: n, login: true, createrole: true, comment: x}]"),
    Case(
        "creating with CREATEDB",
        ADM,
        "roles: [{name: n, createdb: true}]",
        (),
        ('role "adm" cannot change CREATEDB of role "n" without CREATEDB',),
    ),
    Case("creating with CREATEDB that one has", "CREATE ROLE adm LOGIN CREATEROLE CREATEDB;",
         "roles: [{name: n, createdb: true}]"),
    Case(
        "creating for replication",
        ADM,
        "roles: [{name: n, replication: true, bypassrls: true}]",
        ('only a superuser can change REPLICATION of role "n"',
         'only a superuser can change BYPASSRLS of role "n"'),
        ('role "adm" cannot change REPLICATION of role "n" without REPLICATION',
         'role "adm" cannot change BYPASSRLS of role "n" without BYPASSRLS'),
    ),
    Case(
        "creating a superuser",
        PLAIN,
        "roles: [{name: n, superuser: true}]",
        ('only a superuser can change SUPERUSER of role "n"',),
        ('only a superuser can change SUPERUSER of role "n"',),
        helps=False,
    ),
    Case(
        "altering somebody else's role",
        ADM + "CREATE ROLE m; CREATE ROLE n",
        "roles: [{name: m, connection_limit: 3, comment: x}, {name: n, login: true}]",
        (),
        ('role "adm" cannot alter role "m" without ADMIN OPTION on it',
         'role "adm" cannot alter role "n" without ADMIN OPTION on it'),
    ),
    Case(
        "altering with ADMIN OPTION but without CREATEROLE",
        PLAIN + "CREATE ROLE m; GRANT m TO adm WITH ADMIN OPTION",
        "roles: [{name: m, connection_limit: 3}]",
        ('role "adm" cannot alter role "m" without CREATEROLE',),
        ('role "adm" cannot alter role "m" without CREATEROLE',),
    ),
    Case(
        "altering through a group that one does not inherit",
        ADM + "CREATE ROLE m; CREATE ROLE h; GRANT m TO h WITH ADMIN OPTION; ALTER ROLE adm NOINHERIT; GRANT h TO adm",
        "roles: [{name: m, connection_limit: 3, comment: x}, {name: h, external: true}]\n"
        "memberships: [{role: m, members: [{name: h, admin: true}]}]",
    ),
    Case(
        "altering a role for replication",
        ADM + "CREATE ROLE m REPLICATION",
        "roles: [{name: m, replication: true, connection_limit: 3}]",
        ('only a superuser can alter the replication role "m"',),
        ('role "adm" cannot alter role "m" without ADMIN OPTION on it',),
    ),
    Case(
        "altering a superuser",
        ADM + "CREATE ROLE m SUPERUSER",
        "roles: [{name: m, superuser: true, connection_limit: 3}]",
        ('only a superuser can alter the superuser role "m"',),
        ('only a superuser can alter the superuser role "m"',),
        helps=False,
    ),
    Case(
        "taking CREATEDB from one's own role",
        ADM + "SET ROLE adm; CREATE ROLE m; RESET ROLE; ALTER ROLE m CREATEDB",
        "roles: [{name: m}]",
        (),
        ('role "adm" cannot change CREATEDB of role "m" without CREATEDB',),
        leftover=True,
    ),
    Case(
        "commenting on a superuser",
        ADM + "CREATE ROLE m SUPERUSER",
        "roles: [{name: m, superuser: true, comment: x}]",
        ('only a superuser can alter the superuser role "m"',),
        ('only a superuser can alter the superuser role "m"',),
        helps=False,
    ),
    Case("commenting on one's own role", ADM + "SET ROLE adm; CREATE ROLE m; RESET ROLE",
         "roles: [{name: m, comment: x}]"),
    Case(
        "members of somebody else's group",
        ADM + "CREATE ROLE g; CREATE ROLE m",
        "roles: [{name: g}, {name: m}]\nmemberships: [{role: g, members: [{name: m}]}]",
        (),
        ('role "adm" cannot grant membership in "g" without ADMIN OPTION on it',),
    ),
    Case(
        "members without any right",
        PLAIN + "CREATE ROLE g; CREATE ROLE m",
        "roles: [{name: g}, {name: m}]\nmemberships: [{role: g, members: [{name: m}]}]",
        ('role "adm" cannot grant membership in "g" without CREATEROLE or ADMIN OPTION on it',),
        ('role "adm" cannot grant membership in "g" without ADMIN OPTION on it',),
    ),
    Case(
        "members with ADMIN OPTION alone",
        PLAIN + "CREATE ROLE g; CREATE ROLE m; GRANT g TO adm WITH ADMIN OPTION",
        "roles: [{name: g, external: true}, {name: m}]\nmemberships: [{role: g, members: [{name: m}]}]",
    ),
    Case(
        "ADMIN OPTION through a group that one does not inherit",
        "CREATE ROLE adm LOGIN NOINHERIT; CREATE ROLE g; CREATE ROLE h; CREATE ROLE m; GRANT h TO adm;"
        "GRANT g TO h WITH ADMIN OPTION",
        "roles: [{name: g, external: true}, {name: m}]\nmemberships: [{role: g, members: [{name: m}]}]",
        (),
        ('role "adm" cannot grant membership in "g": it does not inherit ADMIN OPTION',),
    ),
    Case(
        "a predefined group",
        ADM + "CREATE ROLE m",
        "roles: [{name: m}]\nmemberships: [{role: pg_monitor, members: [{name: m}]}]",
        (),
        ('role "adm" cannot grant membership in "pg_monitor" without ADMIN OPTION on it',),
    ),
    Case(
        "a group that is a superuser",
        ADM + "CREATE ROLE g SUPERUSER; CREATE ROLE m; GRANT g TO adm WITH ADMIN OPTION",
        "roles: [{name: g, external: true}, {name: m}]\nmemberships: [{role: g, members: [{name: m}]}]",
        ('only a superuser can grant membership in the superuser role "g"',),
        ('only a superuser can grant membership in the superuser role "g"',),
        helps=False,
    ),
    Case(
        "a membership that the bootstrap superuser granted",
        ADM + "SET ROLE adm; CREATE ROLE g; CREATE ROLE m; RESET ROLE; GRANT g TO m",
        "roles: [{name: g}, {name: m}]",
        (),
        ('role "adm" cannot revoke the membership of "m" in "g" without the privileges of its grantor "postgres"',),
        helps=False,
        leftover=True,
    ),
    Case(
        "a membership that somebody else granted",
        ADM + "CREATE ROLE b; SET ROLE adm; CREATE ROLE g; CREATE ROLE m; RESET ROLE; GRANT g TO b WITH ADMIN OPTION;"
        "SET ROLE b; GRANT g TO m; RESET ROLE",
        "roles: [{name: g}, {name: m}, {name: b}]\nmemberships: [{role: g, members: [{name: b, admin: true}]}]",
        (),
        ('role "adm" cannot revoke the membership of "m" in "g" without the privileges of its grantor "b"',),
        leftover=True,
    ),
    Case(
        "a schema without CREATE on the database",
        PLAIN,
        "schemas: [{name: s}]",
        ('role "adm" cannot create schema "s": it lacks CREATE on database "@"',),
        ('role "adm" cannot create schema "s": it lacks CREATE on database "@"',),
    ),
    Case(
        "a schema for a role that one is no member of",
        PLAIN + "CREATE ROLE o; GRANT CREATE ON DATABASE @ TO adm",
        SCHEMA + "schemas: [{name: s, owner: o}]",
        ('role "adm" cannot create schema "s" for "o": it cannot SET ROLE to "o"',),
        ('role "adm" cannot create schema "s" for "o": it cannot SET ROLE to "o"',),
    ),
    Case(
        "a schema for somebody else, without anything",
        PLAIN + "CREATE ROLE o",
        SCHEMA + "schemas: [{name: s, owner: o}]",
        ('role "adm" cannot create schema "s" for "o": it lacks CREATE on database "@" and it cannot SET ROLE to "o"',),
        ('role "adm" cannot create schema "s" for "o": it lacks CREATE on database "@" and it cannot SET ROLE to "o"',),
    ),
    Case(
        "handing over somebody else's schema",
        PLAIN + "CREATE ROLE o; CREATE ROLE p; CREATE SCHEMA s AUTHORIZATION p",
        SCHEMA + "schemas: [{name: s, owner: o}]",
        ('role "adm" cannot make "o" the owner of schema "s": it lacks CREATE on database "@" and it lacks the privileges of the current owner "p"'
         ' and it cannot SET ROLE to "o"',),
        ('role "adm" cannot make "o" the owner of schema "s": it lacks CREATE on database "@" and it lacks the privileges of the current owner "p"'
         ' and it cannot SET ROLE to "o"',),
    ),
    Case(
        "default privileges of somebody else",
        PLAIN + "CREATE ROLE o; CREATE ROLE r",
        "roles: [{name: o, external: true}, {name: r, external: true}]\n"
        "default_privileges: [{owner: o, grant: [{role: r, privileges: [SELECT], on_type: table}]}]",
        ('role "adm" cannot change default privileges of role "o" without the privileges of that role',),
        ('role "adm" cannot change default privileges of role "o" without the privileges of that role',),
    ),
    Case(
        "odd names",
        ADM + 'CREATE ROLE "a ""b"""; CREATE ROLE "m.M"',
        "roles: [{name: 'a \"b\"'}, {name: 'm.M'}]\nmemberships: [{role: 'a \"b\"', members: [{name: 'm.M'}]}]",
        (),
        ('role "adm" cannot grant membership in "a "b"" without ADMIN OPTION on it',),
    ),
]  # fmt: skip


@pytest.mark.slow
@pytest.mark.each_version
@pytest.mark.parametrize("case", [pytest.param(case, id=case.name) for case in CASES])
def test_missing_privileges_are_reported_with_working_hints(db: Database, case: Case) -> None:
    manifest = case.manifest.replace("@", db.name)
    db.sql(*case.setup.replace("@", db.name).split(";"))
    expected = [text.replace("@", db.name) for text in (case.since if db.version >= 16 else case.before)]
    if not expected:
        db.converge(manifest, login_user="adm")
        return
    if case.leftover:
        result = fails_for_leftovers(db, manifest, "insufficient_privilege", *expected, login_user="adm")
        if case.helps:
            paste(db, result)
            db.changes_nothing(manifest, login_user="adm")
        return
    result = db.fails(manifest, "insufficient_privilege", *expected, login_user="adm")
    assert not result.get("sqlstate"), "found before the first statement"
    assert [problem["message"] for problem in result.problems] == expected
    assert result.planned_sql
    if case.helps:
        paste(db, result)
        assert not db.reconcile(manifest, login_user="adm").failed
        db.changes_nothing(manifest, login_user="adm")


def test_all_missing_privileges_are_reported_at_once(db: Database) -> None:
    db.sql(PLAIN, "CREATE ROLE g; CREATE ROLE m; CREATE ROLE o; CREATE SCHEMA t AUTHORIZATION o; CREATE TABLE t.t ()")
    result = db.fails(
        """
        roles: [{name: g}, {name: m, connection_limit: 3}, {name: o}, {name: n, createdb: true}]
        memberships: [{role: g, members: [{name: m}, {name: n}]}]
        schemas: [{name: s, owner: o}, {name: t}]
        default_privileges: [{owner: o, schema: t, grant: [{role: m, privileges: [SELECT], on_type: table}]}]
        grants: [{role: m, privileges: [SELECT], object: {type: table, schema: t, name: t}}]
        """,
        "insufficient_privilege",
        login_user="adm",
    )
    reported = {(problem["role"], problem["object"]) for problem in result.problems}
    assert reported >= {
        ("m", "role m"),
        ("n", "role n"),
        ("m", "role g"),
        ("n", "role g"),
        ("o", "schema s"),
        ("o", "default privileges of o"),
        ("m", "table t.t"),
    }
    assert {problem["path"] for problem in result.problems} >= {"roles[1]", "roles[3]", "schemas[0]"}


@pytest.mark.each_version
def test_member_of_the_owner_creates_and_transfers_schemas(db: Database) -> None:
    """The admin login can act as the owner but does not inherit its privileges."""
    db.sql(
        "CREATE ROLE adm LOGIN NOINHERIT; CREATE ROLE o; CREATE ROLE p; CREATE ROLE r; GRANT o TO adm; GRANT p TO o",
        f"GRANT CREATE ON DATABASE {db.name} TO o; CREATE SCHEMA old AUTHORIZATION o",
    )
    result = db.converge(
        """
        roles: [{name: o, external: true}, {name: p, external: true}, {name: r, external: true}]
        schemas: [{name: s, owner: o}, {name: old, owner: p}]
        default_privileges: [{owner: o, schema: s, grant: [{role: r, privileges: [SELECT], on_type: table}]}]
        """,
        login_user="adm",
    )
    own = ['ALTER DEFAULT PRIVILEGES FOR ROLE "o" IN SCHEMA "s" GRANT SELECT ON TABLES TO "r"']
    if db.version >= 16:
        own = ['SET LOCAL ROLE "o"', *own, "SET LOCAL ROLE NONE"]
    assert result.sql == [
        'SET LOCAL ROLE "o"',
        'CREATE SCHEMA "s" AUTHORIZATION "o"',
        "SET LOCAL ROLE NONE",
        'SET LOCAL ROLE "o"',
        'ALTER SCHEMA "old" OWNER TO "p"',
        "SET LOCAL ROLE NONE",
        'SET LOCAL ROLE "o"',
        'GRANT USAGE ON SCHEMA "s" TO "r"',
        "SET LOCAL ROLE NONE",
        *own,
    ]
    owners = db.query("SELECT nspname, nspowner::regrole::text FROM pg_namespace WHERE nspname IN ('s', 'old')")
    assert dict(owners) == {"old": "p", "s": "o"}


def test_session_role_is_restored_after_acting_as_an_owner(db: Database) -> None:
    db.sql(
        'CREATE ROLE lo LOGIN NOINHERIT; CREATE ROLE "Bo""ss" NOINHERIT; CREATE ROLE o',
        'GRANT "Bo""ss" TO lo; GRANT o TO "Bo""ss"',
        f"GRANT CREATE ON DATABASE {db.name} TO o",
    )
    result = db.converge(
        "roles: [{name: o, external: true}]\nschemas: [{name: s, owner: o}]", login_user="lo", session_role='Bo"ss'
    )
    assert result.sql == [
        'SET LOCAL ROLE "o"',
        'CREATE SCHEMA "s" AUTHORIZATION "o"',
        'SET LOCAL ROLE "Bo""ss"',
    ]


@pytest.mark.each_version
def test_new_membership_can_authorize_granting_another(db: Database) -> None:
    """The order in the manifest does not matter."""
    options = "WITH ADMIN TRUE, INHERIT FALSE" if db.version >= 16 else "WITH ADMIN OPTION"
    db.sql(
        f"CREATE ROLE adm LOGIN; CREATE ROLE g; CREATE ROLE h; CREATE ROLE i; CREATE ROLE m; GRANT i TO adm {options}",
        f"GRANT g TO h {options}; GRANT h TO i {options}",
    )
    result = db.converge(
        """
        roles: [{name: g, external: true}, {name: h, external: true}, {name: i, external: true}]
        memberships:
          - {role: g, members: [{name: m}]}
          - {role: h, members: [{name: adm}]}
          - {role: i, members: [{name: adm, admin: true, inherit: true}]}
        """,
        login_user="adm",
    )
    assert db.members("g") >= {"m", "h"}
    if db.version >= 16:
        assert [statement.split(" WITH")[0] for statement in result.sql] == [
            'GRANT "i" TO "adm"',
            'GRANT "h" TO "adm"',
            'GRANT "g" TO "m"',
        ]


def test_superuser_needs_no_createrole(db: Database) -> None:
    db.sql("CREATE ROLE su LOGIN SUPERUSER NOCREATEROLE NOCREATEDB; CREATE ROLE m REPLICATION; CREATE ROLE g SUPERUSER")
    db.converge(
        "roles: [{name: m, replication: true, connection_limit: 3}, {name: g, superuser: true}, {name: n, createdb: true}]\n"
        "memberships: [{role: g, members: [{name: m}]}]\nschemas: [{name: s, owner: m}]",
        login_user="su",
    )


def test_hint_names_a_session_role_that_has_the_privilege(db: Database) -> None:
    db.sql("CREATE ROLE adm LOGIN; CREATE ROLE boss CREATEROLE; GRANT boss TO adm")
    result = db.fails("roles: [{name: n}]", "insufficient_privilege", login_user="adm")
    assert "session_role: boss" in result.problems[0]["hint"]
    db.converge("roles: [{name: n}]", login_user="adm", session_role="boss")


def test_unchanged_objects_need_no_privileges(db: Database) -> None:
    db.sql(ADM, "SET ROLE adm; CREATE ROLE m LOGIN; RESET ROLE; CREATE ROLE g; GRANT g TO m")
    key = "k" * 32
    manifest: dict[str, Any] = {
        "roles": [{"name": "m", "login": True, "password": "s3cret"}, {"name": "g", "external": True}],
        "memberships": [{"role": "g", "members": [{"name": "m"}]}],
    }
    db.state.execute("CREATE SCHEMA role_reconcile AUTHORIZATION adm")
    options = {"fingerprint_key": key, "login_user": "adm"}
    result = db.reconcile(manifest, **options)
    assert not result.failed, result
    assert len(result.sql) == 1
    assert result.find_statements('^ALTER ROLE "m" PASSWORD ')
    assert db.reconcile(manifest, **options).sql == []


GRANT_ON = "schemas: [{name: s}]\ngrants: [{role: r, privileges: [SELECT], object: {type: table, schema: s, name: t}}]"


def test_grant_without_grant_option_is_refused_before_sending(db: Database) -> None:
    """PostgreSQL only warns (01007) about a GRANT by a role without the grant option."""
    db.sql("CREATE ROLE ex LOGIN; CREATE ROLE r; CREATE ROLE o; CREATE SCHEMA s; CREATE TABLE s.t (a int)")
    db.sql("ALTER TABLE s.t OWNER TO o; GRANT SELECT ON s.t TO ex; GRANT USAGE ON SCHEMA s TO ex")
    options = {"login_user": "ex", "reconciliation_mode": "additive"}
    with db.statements() as sent:
        result = db.fails(GRANT_ON, "insufficient_privilege", "s.t", **options)
    assert not result.get("sqlstate")
    assert not [line for line in sent if line.startswith(("GRANT", 'SET LOCAL ROLE "'))]


@pytest.mark.parametrize(
    ("first", "code", "sqlstate"),
    [
        # The grant option is revoked after planning. The admin login still has SELECT on the table.
        ("REVOKE GRANT OPTION FOR SELECT ON s.t FROM ex CASCADE", "insufficient_privilege", "01007"),
        ("NULL", None, None),
    ],
)
def test_lost_grant_option_rolls_back_the_plan(db: Database, first: str, code: Any, sqlstate: Any) -> None:
    db.sql(
        "CREATE ROLE ex LOGIN; CREATE ROLE r; CREATE SCHEMA s; CREATE TABLE s.t (a int); GRANT USAGE ON SCHEMA s TO ex, r"
    )
    db.sql("GRANT SELECT ON s.t TO ex WITH GRANT OPTION", f"GRANT CREATE ON DATABASE {db.name} TO ex")
    db.add_event_trigger(first, "CREATE SCHEMA", definer=True)
    manifest = GRANT_ON.replace("{name: s}", "{name: [made, s]}")
    options = {"login_user": "ex", "reconciliation_mode": "additive"}
    if code is None:
        db.converge(manifest, **options)
        return
    result = db.fails(manifest, code, "the plan was rolled back", check_too=False, **options)
    assert (result.sqlstate, result.statement) == (sqlstate, 'GRANT SELECT ON TABLE "s"."t" TO "r"')
    assert result.planned_sql == ['CREATE SCHEMA "made"', result.statement]
    assert "grant option" in result.msg.partition("Hint: ")[2]


TABLE = "{type: table, schema: s, name: t}"


@pytest.mark.each_version
def test_all_objects_without_grant_option_are_reported_at_once(db: Database) -> None:
    """The admin login owns only some of the objects. The rest are reported with their owners before any change."""
    db.sql(
        "CREATE ROLE r; CREATE ROLE ex LOGIN; CREATE ROLE other; CREATE SCHEMA s AUTHORIZATION ex",
        "SET ROLE ex; CREATE TABLE s.mine (a int); CREATE SEQUENCE s.q; RESET ROLE",
        "CREATE TABLE s.ext (a int); CREATE TYPE s.ty AS ENUM ('a'); CREATE FUNCTION s.fu(int) RETURNS int LANGUAGE sql AS 'SELECT 1'",
        "ALTER TABLE s.ext OWNER TO other; ALTER TYPE s.ty OWNER TO other",
    )
    head = "schemas: [{name: s}]\n"
    entries = [
        format_entry("ALL", f"{{type: {kind}, schema: s, name: '*'}}")
        for kind in ("table", "sequence", "function", "type")
    ]
    result = db.fails(
        head + format_grants(*entries),
        "insufficient_privilege",
        "s.ext",
        "s.ty",
        "s.fu(integer)",
        "other",
        "postgres",
        login_user="ex",
    )
    assert "s.mine" not in result.text
    assert len(result.problems) == 3
    # As a member of the owning roles, the login can grant. It uses SET ROLE if it does not inherit from them.
    db.sql("ALTER FUNCTION s.fu OWNER TO other; GRANT other TO ex; GRANT USAGE ON SCHEMA s TO other")
    db.sql("ALTER ROLE ex NOINHERIT" if db.version < 16 else "GRANT other TO ex WITH INHERIT FALSE, SET TRUE")
    db.converge(
        head.replace("[r]", "[r, other]")
        + format_grants(*entries, format_entry("USAGE", "{type: schema, name: s}", "other")),
        login_user="ex",
    )
    assert db.acl("s.ext") == {f"other={db.full}/other", f"r={db.full}/other"}
    assert db.acl("s.ty", "type") == {"=U/other", "other=U/other", "r=U/other"}


def test_plain_login_grants_columns_of_its_tables(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE ROLE ex LOGIN; CREATE SCHEMA s AUTHORIZATION ex; CREATE TABLE s.t (a int, b int)")
    text = "schemas: [{name: s}]\n" + format_grants(format_entry("SELECT", TABLE, more=", columns: [a]"))
    db.fails(text, "insufficient_privilege", "s.t", "postgres", login_user="ex")
    db.sql("ALTER TABLE s.t OWNER TO ex")
    db.converge(text, login_user="ex")
    assert db.column_acl("s.t", "a") == {"r=r/ex"}


def test_session_role_without_membership_is_reported(db: Database) -> None:
    db.sql("CREATE ROLE adm LOGIN")
    result = db.fails("roles: [{name: r}]", "insufficient_privilege", login_user="adm", session_role="postgres")
    assert [problem["role"] for problem in result.problems] == ["postgres"]


def test_schema_privileges_are_granted_before_they_are_needed(db: Database) -> None:
    """The admin login owns a sequence in a schema that it can only use after the plan grants USAGE to PUBLIC."""
    db.sql(
        "CREATE ROLE o; CREATE ROLE ex LOGIN NOINHERIT; GRANT o TO ex; CREATE ROLE x; CREATE SCHEMA s AUTHORIZATION o;"
        "CREATE SEQUENCE s.q; ALTER SEQUENCE s.q OWNER TO ex"
    )
    db.converge(
        "roles: [{name: x}]\n"
        "grants:\n"
        "  - {role: x, privileges: [USAGE], object: {type: sequence, schema: s, name: q}}\n"
        "  - {role: PUBLIC, privileges: [USAGE], object: {type: schema, name: s}}\n",
        login_user="ex",
        reconciliation_mode="additive",
    )


# Before PostgreSQL 16, a member inherits from all of its groups or from none.
@pytest.mark.each_version
@pytest.mark.parametrize(
    "how", ["schema", "table", "declared without", pytest.param("inherited", marks=pytest.mark.versions(min=16))]
)
def test_run_does_not_grant_with_an_option_that_it_revokes(db: Database, how: str) -> None:
    """The admin login has the grant option, but its grants would depend on an option that the same plan revokes."""
    newer = db.version >= 16
    db.sql(
        "CREATE ROLE adm LOGIN NOINHERIT; CREATE ROLE o; CREATE ROLE o2; CREATE ROLE r; CREATE SCHEMA s AUTHORIZATION o;"
        "CREATE TABLE s.t (a int); ALTER TABLE s.t OWNER TO o; GRANT o TO adm"
        + (" WITH INHERIT FALSE, SET TRUE" if newer else "")
    )
    usage = "{role: %s, privileges: [USAGE], object: {type: schema, name: s}}"
    grants = usage % "r"
    if how == "table":
        db.sql("GRANT USAGE ON SCHEMA s TO adm; GRANT SELECT ON s.t TO adm WITH GRANT OPTION")
        grants = f"{usage % 'adm'}, {{role: r, privileges: [SELECT], object: {{type: table, schema: s, name: t}}}}"
    elif how == "inherited":
        db.sql("GRANT USAGE ON SCHEMA s TO o2 WITH GRANT OPTION; GRANT o2 TO adm WITH INHERIT TRUE, SET TRUE")
    else:
        db.sql("GRANT USAGE ON SCHEMA s TO adm WITH GRANT OPTION")
        if how == "declared without":
            grants += f", {usage % 'adm'}"
    manifest = f"schemas: [{{name: s}}]\ngrants: [{grants}]"
    result = db.converge(manifest, login_user="adm")
    assert result.sql[0] == 'SET LOCAL ROLE "o"'
    # If the login cannot act as the owner, the run fails before the first statement.
    db.sql("REVOKE o FROM adm; REVOKE ALL ON s.t FROM r; REVOKE ALL ON SCHEMA s FROM r")
    if how == "table":
        db.sql("GRANT SELECT ON s.t TO adm WITH GRANT OPTION")
    else:
        db.sql(f"GRANT USAGE ON SCHEMA s TO {'o2' if how == 'inherited' else 'adm'} WITH GRANT OPTION")
    db.fails(manifest, "insufficient_privilege", login_user="adm")


#: Changes that only the role o can make, each of which a run makes by switching to it.
AS_OWNER = {
    "grant": "grants: [{role: web, privileges: SELECT, object: {type: table, schema: s, name: t}}]",
    "revoke": "grants: [{role: web, privileges: INSERT, object: {type: table, schema: s, name: t}, state: absent}]",
    "default": "default_privileges: [{owner: o, grant: [{role: web, privileges: SELECT, on_type: table}]}]",
    "schema": "schemas: [{name: fresh, owner: o}]",
}


@pytest.mark.each_version
@pytest.mark.parametrize("login", ["SUPERUSER", "CREATEROLE IN ROLE o"])
@pytest.mark.parametrize("change", AS_OWNER)
def test_run_switches_only_to_roles_that_the_session_role_can_become(db: Database, change: str, login: str) -> None:
    db.sql(
        f"CREATE ROLE o; CREATE ROLE web; CREATE ROLE team NOINHERIT; CREATE ROLE lo LOGIN {login}; GRANT team TO lo",
        f"GRANT CREATE ON DATABASE {db.name} TO o; CREATE SCHEMA s AUTHORIZATION o",
        "SET ROLE o; CREATE TABLE s.t (); GRANT INSERT ON s.t TO web; RESET ROLE",
    )
    options = {"login_user": "lo", "session_role": "team"}
    db.fails(AS_OWNER[change], "insufficient_privilege", '"team"', **options)
    db.sql("GRANT o TO team")
    result = db.converge(AS_OWNER[change], **options)
    assert result.changed
    # Before PostgreSQL 16, ALTER DEFAULT PRIVILEGES FOR ROLE needs only membership.
    switches = change != "default" or db.version >= 16
    assert (result.sql[0] == 'SET LOCAL ROLE "o"') is switches
