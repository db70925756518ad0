# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compare the module's drop blockers with the server's, for every kind of dependency and retirement."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import psycopg
import pytest

from tests.support.harness import Database


@dataclass(frozen=True)
class Dependency:
    """A dependency between a role ({o}) and other objects. If `managed` is set, its schema ({s}) is in the manifest."""

    name: str
    setup: tuple[str, ...]
    since: int = 15
    undo: tuple[str, ...] = ()
    managed: bool = False


FOREIGN = ("CREATE FOREIGN DATA WRAPPER {s}_w", "CREATE SERVER {s}_sv FOREIGN DATA WRAPPER {s}_w")
SUBSCRIPTION = (
    "CREATE SUBSCRIPTION {s}_sub CONNECTION 'dbname=nowhere' PUBLICATION {s}_p WITH (connect = false, slot_name = NONE)"
)
SERVED = (
    "CREATE EXTENSION postgres_fdw SCHEMA {s}",
    "CREATE SERVER {s}_sv FOREIGN DATA WRAPPER postgres_fdw OPTIONS (dbname 'nowhere')",
    "CREATE USER MAPPING FOR postgres SERVER {s}_sv OPTIONS (user 'u', password 'p')",
    "CREATE SUBSCRIPTION {s}_sub SERVER {s}_sv PUBLICATION {s}_p WITH (connect = false, slot_name = NONE)",
)
SUPER = "ALTER ROLE {o} SUPERUSER"
PLAIN = "ALTER ROLE {o} NOSUPERUSER"

DEPENDENCIES = [
    Dependency("nothing", ()),
    Dependency("settings and a comment", ("ALTER ROLE {o} SET work_mem = '1MB'", "COMMENT ON ROLE {o} IS 'x'")),
    Dependency("member and group", ("GRANT mid TO {o}", "GRANT {o} TO other")),
    Dependency("table", ("CREATE TABLE {s}.t (a serial)", "ALTER TABLE {s}.t OWNER TO {o}")),
    Dependency("view", ("CREATE VIEW {s}.v AS SELECT 1", "ALTER VIEW {s}.v OWNER TO {o}")),
    Dependency("type", ("CREATE TYPE {s}.ty AS ENUM ('a')", "ALTER TYPE {s}.ty OWNER TO {o}")),
    Dependency("function", ("CREATE FUNCTION {s}.f() RETURNS int LANGUAGE sql AS 'SELECT 1'", "ALTER FUNCTION {s}.f OWNER TO {o}")),
    Dependency("schema", ("CREATE SCHEMA {s}_of_old AUTHORIZATION {o}",)),
    Dependency("operator", (
        "CREATE FUNCTION {s}.g(int, int) RETURNS int LANGUAGE sql AS 'SELECT 1'",
        "CREATE OPERATOR {s}.### (LEFTARG = int, RIGHTARG = int, FUNCTION = {s}.g)",
        "ALTER OPERATOR {s}.### (int, int) OWNER TO {o}",
    )),
    Dependency("collation", ('CREATE COLLATION {s}.c FROM "C"', "ALTER COLLATION {s}.c OWNER TO {o}")),
    Dependency("dictionary", (
        "CREATE TEXT SEARCH DICTIONARY {s}.d (TEMPLATE = simple)", "ALTER TEXT SEARCH DICTIONARY {s}.d OWNER TO {o}"
    )),
    Dependency("statistics", (
        "CREATE TABLE {s}.t (a int, b int)", "CREATE STATISTICS {s}.st ON a, b FROM {s}.t", "ALTER STATISTICS {s}.st OWNER TO {o}"
    )),
    Dependency("large object", ("SELECT lo_create({n})", "ALTER LARGE OBJECT {n} OWNER TO {o}")),
    Dependency("language", ("ALTER LANGUAGE plpgsql OWNER TO {o}",)),
    Dependency("wrapper", ("CREATE FOREIGN DATA WRAPPER {s}_w", SUPER, "ALTER FOREIGN DATA WRAPPER {s}_w OWNER TO {o}", PLAIN)),
    Dependency("foreign server", (*FOREIGN, "ALTER SERVER {s}_sv OWNER TO {o}")),
    Dependency("user mapping", (*FOREIGN, "CREATE USER MAPPING FOR {o} SERVER {s}_sv")),
    Dependency("event trigger", (
        "CREATE FUNCTION {s}.e() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END'",
        "CREATE EVENT TRIGGER {s}_e ON ddl_command_end EXECUTE FUNCTION {s}.e()",
        SUPER,
        "ALTER EVENT TRIGGER {s}_e OWNER TO {o}",
        PLAIN,
    )),
    Dependency("publication", ("CREATE PUBLICATION {s}_p", "ALTER PUBLICATION {s}_p OWNER TO {o}")),
    Dependency("publication of all", ("CREATE PUBLICATION {s}_p FOR ALL TABLES", SUPER, "ALTER PUBLICATION {s}_p OWNER TO {o}", PLAIN)),
    Dependency("subscription", (SUBSCRIPTION, SUPER, "ALTER SUBSCRIPTION {s}_sub OWNER TO {o}", PLAIN),
               undo=("DROP SUBSCRIPTION {s}_sub",)),
    Dependency("publication of all sequences", ("CREATE PUBLICATION {s}_p FOR ALL SEQUENCES", "ALTER PUBLICATION {s}_p OWNER TO {o}"),
               since=19),
    Dependency("subscription by a server", (*SERVED, "ALTER SUBSCRIPTION {s}_sub OWNER TO {o}"), since=19,
               undo=("DROP SUBSCRIPTION {s}_sub",)),
    Dependency("extension", (
        "GRANT CREATE ON DATABASE {db} TO {o}", "SET ROLE {o}", "CREATE EXTENSION hstore SCHEMA {s}", "RESET ROLE",
        "REVOKE CREATE ON DATABASE {db} FROM {o}",
    )),
    Dependency("extension's member", ("CREATE EXTENSION citext SCHEMA {s}", "ALTER FUNCTION {s}.citext_cmp({s}.citext, {s}.citext) OWNER TO {o}")),
    Dependency("extension's initial privileges", (
        "CREATE EXTENSION pg_trgm SCHEMA {s}",
        "INSERT INTO pg_init_privs SELECT '{s}.similarity(text, text)'::regprocedure, 'pg_proc'::regclass, 0, 'e',"
        " array[makeaclitem('{o}'::regrole, 'postgres'::regrole, 'EXECUTE', false)]",
        "INSERT INTO pg_shdepend SELECT (SELECT oid FROM pg_database WHERE datname = '{db}'), 'pg_proc'::regclass,"
        " '{s}.similarity(text, text)'::regprocedure, 0, 'pg_authid'::regclass, '{o}'::regrole, 'i'",
    ), since=17),
    Dependency("database", ("CREATE DATABASE {s}_of_old OWNER {o}",)),
    Dependency("own default privileges", ("ALTER DEFAULT PRIVILEGES FOR ROLE {o} GRANT SELECT ON TABLES TO other",)),
    Dependency("own default privileges in a schema", (
        "ALTER DEFAULT PRIVILEGES FOR ROLE {o} IN SCHEMA {s} GRANT SELECT ON TABLES TO other",
    )),
    Dependency("default privileges of another role", (
        "ALTER DEFAULT PRIVILEGES FOR ROLE other GRANT SELECT ON TABLES TO {o}, mid",
        "ALTER DEFAULT PRIVILEGES FOR ROLE other IN SCHEMA {s} GRANT SELECT ON TABLES TO {o}",
    )),
    Dependency("default privileges of a named owner", (
        "ALTER DEFAULT PRIVILEGES FOR ROLE new_owner IN SCHEMA {s} GRANT SELECT ON TABLES TO {o}, mid",
    ), managed=True),
    Dependency("policy", ("CREATE TABLE {s}.t (a int)", "CREATE POLICY p ON {s}.t TO {o}", "CREATE POLICY q ON {s}.t TO {o}, mid")),
    Dependency("privilege", ("CREATE TABLE {s}.t (a int)", "GRANT SELECT ON {s}.t TO {o}")),
    Dependency("privilege in a managed schema", ("CREATE TABLE {s}.t (a int)", "GRANT SELECT ON {s}.t TO {o}"), managed=True),
    Dependency("column privilege", ("CREATE TABLE {s}.t (a int, b int)", "GRANT SELECT (b), UPDATE (a) ON {s}.t TO {o}")),
    Dependency("column privilege in a managed schema", (
        "CREATE TABLE {s}.t (a int, b int)", "GRANT SELECT (b), UPDATE (a) ON {s}.t TO {o}"
    ), managed=True),
    Dependency("privilege on a schema, a routine and a type", (
        "GRANT USAGE ON SCHEMA {s} TO {o}",
        "CREATE PROCEDURE {s}.p() LANGUAGE sql AS ''",
        "GRANT EXECUTE ON PROCEDURE {s}.p TO {o}",
        "CREATE DOMAIN {s}.d AS int",
        "GRANT USAGE ON DOMAIN {s}.d TO {o}",
    )),
    Dependency("privilege on a large object", ("SELECT lo_create({n})", "GRANT SELECT ON LARGE OBJECT {n} TO {o}")),
    Dependency("privilege on a language", ("GRANT USAGE ON LANGUAGE plpgsql TO {o}",)),
    Dependency("privilege on a wrapper and a server", (
        *FOREIGN, "GRANT USAGE ON FOREIGN DATA WRAPPER {s}_w TO {o}", "GRANT USAGE ON FOREIGN SERVER {s}_sv TO {o}"
    )),
    Dependency("privilege on this database", ("GRANT CONNECT ON DATABASE {db} TO {o}",)),
    Dependency("privilege on another database", ("GRANT CONNECT ON DATABASE postgres TO {o}",)),
    Dependency("privilege on a tablespace", ("GRANT CREATE ON TABLESPACE pg_default TO {o}",)),
    Dependency("privilege on a parameter", ("GRANT SET ON PARAMETER work_mem TO {o}",)),
    Dependency("privilege from another grantor", (
        "CREATE TABLE {s}.t (a int)", "GRANT USAGE ON SCHEMA {s} TO grantor", "GRANT SELECT ON {s}.t TO grantor WITH GRANT OPTION",
        "SET ROLE grantor", "GRANT SELECT ON {s}.t TO {o}", "RESET ROLE",
    )),
    Dependency("privilege from another grantor in a managed schema", (
        "CREATE TABLE {s}.t (a int)", "GRANT USAGE ON SCHEMA {s} TO grantor", "GRANT SELECT ON {s}.t TO grantor WITH GRANT OPTION",
        "SET ROLE grantor", "GRANT SELECT ON {s}.t TO {o}", "RESET ROLE",
    ), managed=True),
    Dependency("a grant option that it used", (
        "CREATE TABLE {s}.t (a int)", "GRANT USAGE ON SCHEMA {s} TO {o}", "GRANT SELECT ON {s}.t TO {o} WITH GRANT OPTION",
        "SET ROLE {o}", "GRANT SELECT ON {s}.t TO mid", "RESET ROLE",
    ), managed=True),
    Dependency("a grant option that it used as a member of the owner", (
        "CREATE TABLE {s}.t (a int)", "ALTER TABLE {s}.t OWNER TO other", "GRANT SELECT ON {s}.t TO {o} WITH GRANT OPTION",
        "GRANT USAGE ON SCHEMA {s} TO {o}", "SET ROLE {o}", "GRANT SELECT ON {s}.t TO mid", "RESET ROLE",
        "GRANT other TO {o}",
    )),
    Dependency("privilege on a temporary table", ("CREATE TEMP TABLE tmp_{s} (a int)", "GRANT SELECT ON tmp_{s} TO {o}")),
    Dependency("another role's view on its table", (
        "CREATE TABLE {s}.t (a int)", "ALTER TABLE {s}.t OWNER TO {o}", "CREATE VIEW {s}.v AS SELECT * FROM {s}.t"
    )),
    Dependency("another role's foreign key to its table", (
        "CREATE TABLE {s}.t (a int PRIMARY KEY)", "ALTER TABLE {s}.t OWNER TO {o}", "CREATE TABLE {s}.u (a int REFERENCES {s}.t)"
    )),
    Dependency("its own key and view", (
        "GRANT USAGE, CREATE ON SCHEMA {s} TO {o}", "SET ROLE {o}", "CREATE TABLE {s}.t (a int PRIMARY KEY)",
        "CREATE TABLE {s}.u (a serial REFERENCES {s}.t)", "CREATE VIEW {s}.v AS SELECT * FROM {s}.t JOIN {s}.u USING (a)",
        "CREATE FUNCTION {s}.f({s}.t) RETURNS int LANGUAGE sql AS 'SELECT 1'", "CREATE INDEX ON {s}.t (a)",
        "RESET ROLE", "REVOKE ALL ON SCHEMA {s} FROM {o}",
    )),
    Dependency("a table of its type", (
        "CREATE TYPE {s}.ty AS ENUM ('a')", "ALTER TYPE {s}.ty OWNER TO {o}", "CREATE TABLE {s}.t (a {s}.ty)"
    )),
    Dependency("a table in its schema", ("CREATE SCHEMA {s}_of_old AUTHORIZATION {o}", "CREATE TABLE {s}_of_old.t (a int)")),
    Dependency("a default from its sequence", (
        "CREATE SEQUENCE {s}.q", "ALTER SEQUENCE {s}.q OWNER TO {o}", "CREATE TABLE {s}.t (a int DEFAULT nextval('{s}.q'))"
    )),
    Dependency("a partition", (
        "CREATE TABLE {s}.t (a int PRIMARY KEY) PARTITION BY LIST (a)", "CREATE TABLE {s}.t1 PARTITION OF {s}.t FOR VALUES IN (1)",
        "ALTER TABLE {s}.t1 OWNER TO {o}",
    )),
    Dependency("a partitioned table", (
        "CREATE TABLE {s}.t (a int PRIMARY KEY) PARTITION BY LIST (a)", "CREATE TABLE {s}.t1 PARTITION OF {s}.t FOR VALUES IN (1)",
        "ALTER TABLE {s}.t OWNER TO {o}", "ALTER TABLE {s}.t1 OWNER TO {o}",
    )),
    Dependency("a partitioned table with another role's partition", (
        "CREATE TABLE {s}.t (a int PRIMARY KEY) PARTITION BY LIST (a)", "CREATE TABLE {s}.t1 PARTITION OF {s}.t FOR VALUES IN (1)",
        "ALTER TABLE {s}.t OWNER TO {o}",
    )),
    Dependency("a membership that it granted", (
        "ALTER ROLE {o} CREATEROLE", "GRANT mid TO {o} WITH ADMIN OPTION", "SET ROLE {o}", "GRANT mid TO other", "RESET ROLE",
    )),
]  # fmt: skip

RETIREMENTS: dict[str, dict[str, Any]] = {
    "plain": {},
    "reassign": {"reassign_owned_to": "new_owner", "drop_owned": False},
    "drop_owned": {"drop_owned": True},
    "both": {"reassign_owned_to": "new_owner", "drop_owned": True},
}

#: The server would drop these objects even though their owner is not being retired.
OF_OTHERS = {"a partitioned table with another role's partition"}

#: At least these must be refused or accepted, so that the comparison cannot pass by giving one answer for everything.
REFUSED = {
    "plain": {"table", "database", "policy", "privilege", "user mapping", "own default privileges"},
    "reassign": {
        "user mapping",
        "policy",
        "wrapper",
        "event trigger",
        "privilege",
        "default privileges of another role",
    },
    "drop_owned": {"database", "subscription", "another role's view on its table", "extension's member", *OF_OTHERS},
    "both": {"privilege from another grantor", "wrapper"},
}
ACCEPTED = {
    "plain": {"nothing", "settings and a comment", "member and group", "privilege in a managed schema"},
    "reassign": {"table", "schema", "operator", "database", "extension", "another role's foreign key to its table"},
    "drop_owned": {"table", "extension", "policy", "privilege", "its own key and view", "a partitioned table"},
    "both": {"database", "user mapping", "privilege on a temporary table", "extension's member"},
}


def manifest(options: dict[str, Any], roles: list[str], schemas: list[str]) -> dict[str, Any]:
    return {
        "roles": [{"name": "new_owner", "superuser": False}],
        "schemas": [{"name": schema, "owner": "new_owner"} for schema in schemas],
        "retirements": [{"role": role, **options} for role in roles],
    }


def find_server_objection(
    connection: psycopg.Connection[Any], options: dict[str, Any], role: str, plan: list[str]
) -> str | None:
    """Return the error with which the server refuses the plan or, without a plan, the statements of a retirement."""
    own = [
        *([f"REASSIGN OWNED BY {role} TO new_owner"] if "reassign_owned_to" in options else []),
        *([f"DROP OWNED BY {role}"] if options.get("drop_owned") else []),
        f"DROP ROLE {role}",
    ]
    warnings: list[str] = []

    def collect(notice: psycopg.errors.Diagnostic) -> None:
        if notice.severity_nonlocalized == "WARNING":
            warnings.append(str(notice.message_primary))

    connection.add_notice_handler(collect)
    try:
        with connection.transaction(force_rollback=True):
            for statement in plan or own:
                connection.execute(statement)
    except psycopg.Error as error:
        return f"{error.diag.message_primary}: {error.diag.message_detail}"
    finally:
        connection.remove_notice_handler(collect)
    return warnings[0] if warnings else None


@pytest.fixture
def dependent_roles(db: Database) -> Iterator[Database]:
    """Create a role `oldN` and a schema `sN` for each dependency. The new owner already owns the managed schemas."""
    db.sql("CREATE ROLE new_owner", "CREATE ROLE mid", "CREATE ROLE other", "CREATE ROLE grantor")
    if db.version >= 17:
        db.sql("SET allow_system_table_mods = on")
    for number, dependency in list_dependencies(db):
        names = {"o": f"old{number}", "s": f"s{number}", "n": number, "db": db.name}
        db.sql(
            f"CREATE ROLE old{number}",
            f"CREATE SCHEMA s{number}" + (" AUTHORIZATION new_owner" if dependency.managed else ""),
        )
        for statement in dependency.setup:
            db.sql(statement.format(**names))
            if dependency.managed and statement.startswith("CREATE TABLE"):
                db.sql(f"ALTER TABLE s{number}.t OWNER TO new_owner")
    yield db
    db.sql("ALTER LANGUAGE plpgsql OWNER TO postgres")
    for number, dependency in list_dependencies(db):
        db.sql(*(statement.format(s=f"s{number}") for statement in dependency.undo))


def list_dependencies(db: Database) -> list[tuple[int, Dependency]]:
    return [
        (number, dependency) for number, dependency in enumerate(DEPENDENCIES, 9000) if dependency.since <= db.version
    ]


#: For non-superuser admin logins, the module is stricter than the server, because it never guesses which of two
#: grantors PostgreSQL would use. The server would drop the role along with the memberships that it granted.
CAUTIOUS = {"a grant option that it used", "a membership that it granted"}


def compare_with_server(
    db: Database, options: dict[str, Any], codes: tuple[str, ...], **admin_login: Any
) -> dict[str, bool]:
    """Return whether the module allows each role to be dropped, and check that the server agrees."""
    managed = {f"old{number}": f"s{number}" for number, dependency in list_dependencies(db) if dependency.managed}
    names = {f"old{number}": dependency.name for number, dependency in list_dependencies(db)}
    connection = db.connect(admin_login["login_user"]) if admin_login else db.connection
    # Drop all at once: blocked drops are refused before anything runs.
    failure = db.fails(manifest(options, list(names), list(managed.values())), codes, **admin_login)
    refused = {
        role
        for problem in failure.problems
        for role in re.findall(r"\bold\d+\b", f"{problem['role']} {problem['message']}")
    }
    wrongly_refused: list[str] = []
    for role in refused:
        plan = []
        if role in managed:
            plan = db.reconcile(manifest(options, [role], [managed[role]]), check=True, **admin_login).planned_sql
        if (admin_login and names[role] in CAUTIOUS) or names[role] in OF_OTHERS:
            continue
        if find_server_objection(connection, options, role, plan) is None:
            reported = [
                problem["message"]
                for problem in failure.problems
                if role in (problem["role"], *problem["message"].split())
            ]
            wrongly_refused.append(f"{names[role]}: {reported}")
    assert wrongly_refused == []
    # All other roles are dropped.
    going = [role for role in names if role not in refused]
    db.converge(
        manifest(options, going, [managed[role] for role in going if role in managed]), approve=True, **admin_login
    )
    assert {role for role in db.roles() if role.startswith("old")} == refused
    return {name: role not in refused for role, name in names.items()}


@pytest.mark.slow
@pytest.mark.parametrize("retirement", RETIREMENTS)
def test_module_and_server_agree_on_what_blocks_a_drop(dependent_roles: Database, retirement: str) -> None:
    dropped = compare_with_server(dependent_roles, RETIREMENTS[retirement], ("drop_blocked", "dependent_privileges"))
    assert {name for name in REFUSED[retirement] if dropped[name]} == set()
    assert {name for name in ACCEPTED[retirement] if not dropped[name]} == set()


#: For non-superuser admin logins: their membership options in the retired roles and in the new owner, and whether the
#: new owner has the privileges required to own the objects.
ADMIN_LOGINS: dict[str, tuple[str, str, bool]] = {
    "all privileges": ("ADMIN TRUE, INHERIT TRUE, SET TRUE", "INHERIT TRUE, SET TRUE", True),
    "only memberships": ("ADMIN TRUE, INHERIT TRUE, SET TRUE", "INHERIT TRUE, SET TRUE", False),
    "no SET on the new owner": ("ADMIN TRUE, INHERIT TRUE, SET TRUE", "INHERIT TRUE, SET FALSE", True),
    "no INHERIT on the role": ("ADMIN TRUE, INHERIT FALSE, SET TRUE", "INHERIT TRUE, SET TRUE", True),
    "no ADMIN": ("INHERIT TRUE, SET TRUE", "INHERIT TRUE, SET TRUE", True),
}


def create_limited_admin(db: Database, memberships: tuple[str, str, bool]) -> None:
    """Create `adm`. Before PostgreSQL 16, memberships have no options, so it gets none if the options matter."""
    role_options, new_owner_options, can_own = memberships
    db.sql("CREATE ROLE adm LOGIN CREATEROLE")
    for role in (*(f"old{number}" for number, _tie in list_dependencies(db)), "new_owner"):
        options = new_owner_options if role == "new_owner" else role_options
        if db.version >= 16:
            db.sql(f"GRANT {role} TO adm WITH {options}")
        elif "INHERIT FALSE" not in options and "SET FALSE" not in options:
            db.sql(f"GRANT {role} TO adm")
    if can_own:
        schemas = ", ".join(f"s{number}" for number, _tie in list_dependencies(db))
        wrappers = [row[0] for row in db.query("SELECT fdwname FROM pg_foreign_data_wrapper")]
        db.sql(
            "ALTER ROLE adm CREATEDB",
            f"GRANT USAGE, CREATE ON SCHEMA {schemas} TO new_owner",
            f"GRANT CREATE ON DATABASE {db.name} TO new_owner",
        )
        db.sql(*(f"GRANT USAGE ON FOREIGN DATA WRAPPER {wrapper} TO new_owner" for wrapper in wrappers))


@pytest.mark.slow
@pytest.mark.each_version
@pytest.mark.parametrize(
    ("admin_login", "retirement"),
    [
        ("all privileges", "reassign"),
        ("all privileges", "both"),
        ("all privileges", "drop_owned"),
        ("only memberships", "reassign"),
        ("no SET on the new owner", "reassign"),
        ("no INHERIT on the role", "both"),
        ("no ADMIN", "plain"),
    ],
)
def test_module_and_server_agree_on_missing_privileges(
    dependent_roles: Database, admin_login: str, retirement: str
) -> None:
    create_limited_admin(dependent_roles, ADMIN_LOGINS[admin_login])
    codes = ("insufficient_privilege", "drop_blocked", "dependent_privileges")
    dropped = compare_with_server(dependent_roles, RETIREMENTS[retirement], codes, login_user="adm")
    # The November 2026 minor releases require SET on the new owner for any transfer, including the table of a policy.
    release = dependent_roles.value("SELECT current_setting('server_version_num')::int")
    strict = release >= {15: 150020, 16: 160016, 17: 170012, 18: 180007}.get(dependent_roles.version, 0)
    if admin_login == "all privileges":
        expected = {
            "reassign": {"table", "operator", "schema", "publication", "foreign server"},
            "both": {"table", "policy"},
        }
        assert {name for name in expected.get(retirement, {"view", "policy"}) if not dropped[name]} == (
            {"policy"} if strict and retirement != "reassign" else set()
        )
    elif admin_login == "only memberships":
        assert {name for name in ("operator", "schema", "publication", "foreign server") if dropped[name]} == set()
        assert dropped["table"]
    elif dependent_roles.version >= 16:
        # With ADMIN OPTION, the plan gives the admin login the role's privileges for the statements that need them.
        succeeds = admin_login == "no INHERIT on the role" or (admin_login == "no SET on the new owner" and not strict)
        assert dropped["table"] == succeeds
