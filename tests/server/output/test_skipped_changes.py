# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Report every change that a run skips, with the reason.

The expected lists are exhaustive: a missing item was skipped silently, and an extra one is wrong.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

import pytest

from tests.support.harness import REASONS, Database, Result
from tests.support.summaries import read_blocks
from tests.support.surplus import KEY, SURPLUS, WANT


@dataclass(frozen=True)
class Case:
    """``items`` has all skipped changes for this reason, see `format_changes`. ``sql`` has the statements that run
    nevertheless, or None if they do not matter. @DB is the database.
    """

    reason: str
    setup: str
    manifest: str
    skipped: str
    sql: list[str] | None = field(default_factory=list)
    options: dict[str, Any] = field(default_factory=dict)


def format_changes(result: Result, reason: str) -> list[str]:
    """Return the changes skipped for this reason as ``change role object [privileges]: statement``."""
    lines = []
    for change in result.find_skipped(reason=reason):
        target = change["object"]
        assert set(change) == {"change", "role", "object", "privileges", "sql", "reason"}
        assert set(target) - {"owner"} == {"type", "schema", "name", "columns"}
        name = ".".join(part for part in (target["schema"], target["name"]) if part)
        columns = f"({', '.join(target['columns'])})" if target["columns"] else ""
        owner = f" of {target['owner']}" if "owner" in target else ""
        label = f"{target['type']} {name}{columns}{owner}"
        words = ", ".join(change["privileges"])
        lines.append(f"{change['change']} {change['role']} {label} [{words}]: {change['sql']}".rstrip())
    return lines


def expect_changes(db: Database, text: str) -> list[str]:
    lines = [line.strip().replace("@DB", db.name) for line in text.splitlines() if line.strip()]
    # Before PostgreSQL 16, memberships have no grantor.
    return lines if db.version >= 16 else [line.partition(' GRANTED BY "')[0] for line in lines]


EXTENSION = """
CREATE ROLE r; CREATE ROLE x; CREATE SCHEMA s; CREATE TABLE s.t (a int, b int); CREATE TABLE s.n (a int); CREATE TABLE s.own (a int);
CREATE FUNCTION s.f() RETURNS int LANGUAGE sql AS 'SELECT 1';
ALTER EXTENSION plpgsql ADD TABLE s.t; ALTER EXTENSION plpgsql ADD TABLE s.n; ALTER EXTENSION plpgsql ADD FUNCTION s.f();
GRANT SELECT ON s.t TO x WITH GRANT OPTION; GRANT UPDATE (b) ON s.t TO x; GRANT USAGE ON SCHEMA s TO r;
"""

GIVEN = """
CREATE ROLE m; CREATE ROLE p; CREATE SCHEMA s AUTHORIZATION p; CREATE TABLE s.t (a int);
GRANT SELECT ON s.t TO GIVEN WITH GRANT OPTION; GRANT UPDATE (a) ON s.t TO GIVEN;
ALTER DEFAULT PRIVILEGES FOR ROLE p IN SCHEMA s GRANT SELECT ON TABLES TO GIVEN;
"""

ADDITIVE = """
    revoke PUBLIC function s.f() [EXECUTE]: REVOKE EXECUTE ON ROUTINE "s"."f"() FROM PUBLIC
    revoke_membership a role g []: REVOKE ADMIN OPTION FOR "g" FROM "a" GRANTED BY "postgres"
    revoke_default_privilege r table s of z [SELECT]: ALTER DEFAULT PRIVILEGES FOR ROLE "z" IN SCHEMA "s" REVOKE GRANT OPTION FOR SELECT ON TABLES FROM "r"
    revoke r table s.t [SELECT]: REVOKE GRANT OPTION FOR SELECT ON TABLE "s"."t" FROM "r"
    revoke r view s.v [SELECT]: REVOKE SELECT ON TABLE "s"."v" FROM "r"
    grant_default_privilege r sequence s of z [USAGE]: ALTER DEFAULT PRIVILEGES FOR ROLE "z" IN SCHEMA "s" GRANT USAGE ON SEQUENCES TO "r"
    alter_role r role r []: ALTER ROLE "r" LOGIN
    alter_role r role r []: ALTER ROLE "r" NOCREATEDB INHERIT CONNECTION LIMIT -1 VALID UNTIL 'infinity'
    alter_role r role r []: ALTER ROLE "r" PASSWORD '********'
    alter_role r role r []: ALTER ROLE "r" RESET "jit"
    alter_role r role r []: ALTER ROLE "r" SET "work_mem" = '2MB'
    alter_role r role r []: COMMENT ON ROLE "r" IS 'new'
    alter_role was role was []: ALTER ROLE "was" NOLOGIN
    revoke x schema s [USAGE]: REVOKE USAGE ON SCHEMA "s" FROM "x"
    revoke_default_privilege x table s of z [SELECT, INSERT]: ALTER DEFAULT PRIVILEGES FOR ROLE "z" IN SCHEMA "s" REVOKE SELECT, INSERT ON TABLES FROM "x"
    revoke x table s.t [SELECT, INSERT]: REVOKE SELECT, INSERT ON TABLE "s"."t" FROM "x"
    revoke x table s.t(b) [UPDATE]: REVOKE UPDATE ("b") ON TABLE "s"."t" FROM "x"
    revoke x sequence s.q [USAGE]: REVOKE USAGE ON SEQUENCE "s"."q" FROM "x"
    revoke x function s.f() [EXECUTE]: REVOKE EXECUTE ON ROUTINE "s"."f"() FROM "x"
    revoke x type s.ty [USAGE]: REVOKE USAGE ON TYPE "s"."ty" FROM "x"
    revoke_membership x role g []: REVOKE "g" FROM "x" GRANTED BY "postgres"
    alter_schema_owner z schema s []: ALTER SCHEMA "s" OWNER TO "z"
"""

STRAY = "CREATE ROLE p; CREATE ROLE x; CREATE SCHEMA s AUTHORIZATION p; CREATE TABLE s.t (); ALTER TABLE s.t OWNER TO x"
ENFORCED = "schemas: [{name: s, owner: p, enforce_owner: true}]\n"
TRANSFER = 'alter_owner p table s.t of x []: ALTER TABLE "s"."t" OWNER TO "p"'

CASES = {
    "additive": Case(
        "mode", SURPLUS, WANT, ADDITIVE,
        ['GRANT USAGE ON SCHEMA "s" TO "r"', 'GRANT CONNECT ON DATABASE "@DB" TO "r"'],
        {"reconciliation_mode": "additive", **KEY},
    ),
    "adopt": Case(
        "mode", SURPLUS, WANT,
        """
        grant_default_privilege r sequence s of z [USAGE]: ALTER DEFAULT PRIVILEGES FOR ROLE "z" IN SCHEMA "s" GRANT USAGE ON SEQUENCES TO "r"
        alter_schema_owner z schema s []: ALTER SCHEMA "s" OWNER TO "z"
        """,
        None, {"reconciliation_mode": "adopt", "approve": True, **KEY},
    ),
    "bootstrap superuser": Case(
        "predefined", "ALTER ROLE postgres SET jit = off", "roles: [{name: postgres, config: {}}]",
        'alter_role postgres role postgres []: ALTER ROLE "postgres" RESET "jit"',
    ),
    "extension": Case(
        "extension", EXTENSION,
        """
        roles: [{name: r}]
        schemas: [{name: s}]
        grants:
          - {role: r, privileges: [INSERT], object: {type: table, schema: s, name: "*"}, future: false}
          - {role: r, privileges: [SELECT], object: {type: table, schema: s, name: n}}
          - {role: PUBLIC, privileges: [EXECUTE], object: {type: function, schema: s, name: "*"}, state: absent}
        """,
        """
        revoke PUBLIC function s.f() [EXECUTE]: REVOKE EXECUTE ON ROUTINE "s"."f"() FROM PUBLIC
        grant r table s.n [INSERT]: GRANT INSERT ON TABLE "s"."n" TO "r"
        grant r table s.t [INSERT]: GRANT INSERT ON TABLE "s"."t" TO "r"
        revoke x table s.t [SELECT]: REVOKE SELECT ON TABLE "s"."t" FROM "x"
        revoke x table s.t(b) [UPDATE]: REVOKE UPDATE ("b") ON TABLE "s"."t" FROM "x"
        """,
        ['GRANT SELECT ON TABLE "s"."n" TO "r"', 'GRANT INSERT ON TABLE "s"."own" TO "r"'],
    ),
    # The schema is not managed. Entries affect only the objects that they name, and a wildcard skips extension objects.
    "extension in an unmanaged schema": Case(
        "extension", EXTENSION,
        """
        grants:
          - {role: PUBLIC, privileges: [EXECUTE], object: {type: function, schema: s, name: "*"}, state: absent}
          - {role: x, privileges: [SELECT, UPDATE, DELETE], object: {type: table, schema: s, name: "*"}, state: absent}
        """,
        """
        revoke PUBLIC function s.f() [EXECUTE]: REVOKE EXECUTE ON ROUTINE "s"."f"() FROM PUBLIC
        revoke x table s.t [SELECT]: REVOKE SELECT ON TABLE "s"."t" FROM "x"
        revoke x table s.t(b) [UPDATE]: REVOKE UPDATE ("b") ON TABLE "s"."t" FROM "x"
        """,
    ),
    "memberships": Case(
        "unmanaged_membership",
        """
        CREATE ROLE m; CREATE ROLE x; CREATE ROLE e; CREATE ROLE u; CREATE ROLE li;
        GRANT e, u, pg_monitor TO m WITH ADMIN OPTION; GRANT e, u, li, pg_monitor TO x;
        """,
        """
        roles: [{name: m}, {name: e, external: true}]
        memberships: [{role: li, members: [{name: m}]}]
        """,
        """
        revoke_membership m role e []: REVOKE "e" FROM "m" GRANTED BY "postgres"
        revoke_membership m role pg_monitor []: REVOKE "pg_monitor" FROM "m" GRANTED BY "postgres"
        revoke_membership m role u []: REVOKE "u" FROM "m" GRANTED BY "postgres"
        revoke_membership x role li []: REVOKE "li" FROM "x" GRANTED BY "postgres"
        """,
        None,
    ),
    "default privileges": Case(
        "unmanaged_default",
        """
        CREATE ROLE m; CREATE ROLE x; CREATE ROLE o; CREATE ROLE p; CREATE SCHEMA s AUTHORIZATION p;
        ALTER DEFAULT PRIVILEGES FOR ROLE o IN SCHEMA s GRANT SELECT ON TABLES TO x, m;
        ALTER DEFAULT PRIVILEGES FOR ROLE o GRANT EXECUTE ON FUNCTIONS TO x WITH GRANT OPTION;
        ALTER DEFAULT PRIVILEGES FOR ROLE p GRANT USAGE ON SCHEMAS TO x;
        """,
        "roles: [{name: m}, {name: p}]\nschemas: [{name: s, owner: p}]",
        """
        revoke_default_privilege x schema  of p [USAGE]: ALTER DEFAULT PRIVILEGES FOR ROLE "p" REVOKE USAGE ON SCHEMAS FROM "x"
        revoke_default_privilege x function  of o [EXECUTE]: ALTER DEFAULT PRIVILEGES FOR ROLE "o" REVOKE EXECUTE ON ROUTINES FROM "x"
        """,
        ['ALTER DEFAULT PRIVILEGES FOR ROLE "o" IN SCHEMA "s" REVOKE SELECT ON TABLES FROM "m", "x"'],
    ),
    "predefined roles": Case(
        "predefined", GIVEN.replace("GIVEN", "pg_monitor") + "GRANT m TO postgres, pg_monitor",
        "roles: [{name: m}, {name: p}]\nschemas: [{name: s, owner: p}]",
        """
        revoke_default_privilege pg_monitor table s of p [SELECT]: ALTER DEFAULT PRIVILEGES FOR ROLE "p" IN SCHEMA "s" REVOKE SELECT ON TABLES FROM "pg_monitor"
        revoke pg_monitor table s.t [SELECT]: REVOKE SELECT ON TABLE "s"."t" FROM "pg_monitor"
        revoke pg_monitor table s.t(a) [UPDATE]: REVOKE UPDATE ("a") ON TABLE "s"."t" FROM "pg_monitor"
        revoke_membership pg_monitor role m []: REVOKE "m" FROM "pg_monitor" GRANTED BY "postgres"
        revoke_membership postgres role m []: REVOKE "m" FROM "postgres" GRANTED BY "postgres"
        """,
    ),
    "provider roles": Case(
        "provider",
        "CREATE ROLE rds_superuser;" + GIVEN.replace("GIVEN", "rds_superuser") + "GRANT m TO rds_superuser",
        "roles: [{name: m}, {name: p, member_of: []}]\nschemas: [{name: s, owner: p}]",
        """
        revoke_default_privilege rds_superuser table s of p [SELECT]: ALTER DEFAULT PRIVILEGES FOR ROLE "p" IN SCHEMA "s" \
REVOKE SELECT ON TABLES FROM "rds_superuser"
        revoke rds_superuser table s.t [SELECT]: REVOKE SELECT ON TABLE "s"."t" FROM "rds_superuser"
        revoke rds_superuser table s.t(a) [UPDATE]: REVOKE UPDATE ("a") ON TABLE "s"."t" FROM "rds_superuser"
        revoke_membership rds_superuser role m []: REVOKE "m" FROM "rds_superuser" GRANTED BY "postgres"
        """,
    ),
    "a stored setting": Case(
        "unknown_kind",
        """
        CREATE ROLE r; ALTER ROLE r SET work_mem = '1MB'; SET allow_system_table_mods = on;
        UPDATE pg_db_role_setting SET setconfig = setconfig || '{gone=1}'::text[] WHERE setrole = 'r'::regrole
        """,
        "roles: [{name: r, config: {work_mem: 1MB}}]",
        'alter_role r role r []: ALTER ROLE "r" RESET "gone"',
    ),
    # An object type that this version of the collection does not know, so no statement can name it.
    "an object type of a newer server": Case(
        "unknown_kind",
        """
        CREATE ROLE p; CREATE ROLE x; CREATE SCHEMA s AUTHORIZATION p;
        ALTER DEFAULT PRIVILEGES FOR ROLE p IN SCHEMA s GRANT SELECT ON TABLES TO x;
        SET allow_system_table_mods = on; UPDATE pg_default_acl SET defaclobjtype = 'Z'
        """,
        "roles: [{name: p}]\nschemas: [{name: s, owner: p}]",
        "revoke_default_privilege x Z s of p [SELECT]: ",
    ),
    "pgaudit": Case(
        "audit_role",
        "CREATE ROLE r; CREATE ROLE auditor; CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO auditor;"
        " ALTER DATABASE @DB SET pgaudit.role = 'auditor'",
        "roles: [{name: r}]\nschemas: [{name: s}]",
        'revoke auditor schema s [USAGE]: REVOKE USAGE ON SCHEMA "s" FROM "auditor"',
    ),
    "a password": Case(
        "unmanaged_password", "CREATE ROLE r LOGIN PASSWORD 'theirs'", "roles: [{name: r}]",
        'alter_role r role r []: ALTER ROLE "r" PASSWORD NULL', ['ALTER ROLE "r" NOLOGIN'], {"approve": True},
    ),
    "a setting for this database": Case(
        "database_setting", "CREATE ROLE r; ALTER ROLE r SET jit = off; ALTER ROLE r IN DATABASE @DB SET jit = on",
        "roles: [{name: r, config: {jit: false}}]", 'alter_role r parameter jit []: ALTER ROLE "r" IN DATABASE "@DB" RESET "jit"',
    ),
    "another owner": Case("other_owner", STRAY, "schemas: [{name: s, owner: p}]", TRANSFER),
    "an additive owner": Case(
        "additive_owner", STRAY, ENFORCED + "roles: [{name: x, privilege_reconciliation: additive}]", TRANSFER
    ),
    "an ignored owner": Case("ignored_owner", STRAY, ENFORCED + "ignore_roles: [x]", TRANSFER),
    "a privileged owner": Case("privileged_owner", STRAY + "; ALTER ROLE p BYPASSRLS", ENFORCED, TRANSFER),
    "an unmanaged schema": Case(
        "unmanaged_privilege", "CREATE ROLE r; CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO r", "roles: [{name: r}]",
        'revoke r schema s [USAGE]: REVOKE USAGE ON SCHEMA "s" FROM "r"',
    ),
}  # fmt: skip


def check_case(db: Database, case: Case) -> None:
    if case.setup:
        db.sql(case.setup.replace("@DB", db.name))
    result = db.converge(case.manifest, **case.options)
    assert format_changes(result, case.reason) == expect_changes(db, case.skipped)
    if case.sql is not None:
        assert result.sql == [statement.replace("@DB", db.name) for statement in case.sql]
    for mode in (True, False):
        again = db.reconcile(case.manifest, check=mode, **case.options)
        assert again.sql == []
        assert format_changes(again, case.reason) == expect_changes(db, case.skipped)


@pytest.mark.slow
@pytest.mark.parametrize("name", CASES)
def test_skipped_changes_are_reported(db: Database, name: str) -> None:
    check_case(db, CASES[name])


@pytest.mark.versions(min=16)
def test_self_grant_of_a_role_creator_is_reported(db: Database) -> None:
    setup = """
        CREATE ROLE adm LOGIN CREATEROLE; SET ROLE adm; SET createrole_self_grant = 'set, inherit'; CREATE ROLE made;
        RESET ROLE; RESET createrole_self_grant
    """
    items = 'revoke_membership adm role made []: REVOKE INHERIT OPTION FOR "made" FROM "adm" GRANTED BY "adm"'
    manifest = """
        roles: [{name: made}, {name: adm, login: true, createrole: true}]
        memberships: [{role: made, members: [{name: adm, inherit: false}]}]
    """
    check_case(db, Case("automatic_membership", setup, manifest, items))


def test_privileges_of_a_dropped_role_are_reported(db: Database) -> None:
    db.sql("CREATE ROLE ghost; " + GIVEN.replace("GIVEN", "ghost"))
    number = db.value("SELECT 'ghost'::regrole::oid")
    db.sql(f"DELETE FROM pg_shdepend WHERE refobjid = {number}; DROP ROLE ghost")
    items = f"""
        revoke_default_privilege {number} table s of p [SELECT]: ALTER DEFAULT PRIVILEGES FOR ROLE "p" IN SCHEMA "s" REVOKE SELECT ON TABLES FROM "{number}"
        revoke {number} table s.t [SELECT]: REVOKE SELECT ON TABLE "s"."t" FROM "{number}"
        revoke {number} table s.t(a) [UPDATE]: REVOKE UPDATE ("a") ON TABLE "s"."t" FROM "{number}"
    """
    check_case(db, Case("dangling_grantee", "", "roles: [{name: p}]\nschemas: [{name: s, owner: p}]", items))


@pytest.mark.parametrize(
    ("setup", "on"),
    [
        ("CREATE TABLE s.t (a int)", "SELECT (a) ON s.t"),
        ("CREATE FUNCTION s.f() RETURNS int LANGUAGE sql AS 'SELECT 1'", "EXECUTE ON FUNCTION s.f()"),
        ("CREATE TYPE s.e AS ENUM ()", "USAGE ON TYPE s.e"),
        ("SELECT 1", "CREATE ON SCHEMA s"),
    ],
)
def test_every_kind_of_privilege_of_a_dropped_role_is_reported(db: Database, setup: str, on: str) -> None:
    db.sql("CREATE ROLE ghost; CREATE ROLE r; CREATE SCHEMA s")
    db.sql(setup)
    db.sql(f"GRANT {on} TO ghost WITH GRANT OPTION")
    oid = db.value("SELECT 'ghost'::regrole::oid")
    db.sql(f"DELETE FROM pg_shdepend WHERE refobjid = {oid}; DROP ROLE ghost")
    result = db.changes_nothing(R)
    assert [change["role"] for change in result.find_skipped(reason="dangling_grantee")]
    assert str(oid) in str(result.find_skipped(reason="dangling_grantee"))


R = "roles: [{name: r}]\nschemas: [{name: s}]\n"

ALL_TABLES = 'grants: [{role: r, privileges: [%s], object: {type: table, schema: s, name: "*"}, future: false}]\n'


def test_grant_to_a_dropped_role_is_kept(db: Database) -> None:
    db.sql(
        "CREATE ROLE r; CREATE ROLE ghost; CREATE SCHEMA s; CREATE TABLE s.t (a int); GRANT SELECT ON s.t TO ghost, r",
        "GRANT USAGE ON SCHEMA s TO r",
    )
    oid = db.value("SELECT 'ghost'::regrole::oid")
    db.sql(f"DELETE FROM pg_shdepend WHERE refobjid = {oid}; DROP ROLE ghost")
    before = db.acl("s.t")
    assert f"{oid}=r/postgres" in (before or ())
    result = db.changes_nothing(R + ALL_TABLES % "SELECT")
    assert db.acl("s.t") == before
    (change,) = result.find_skipped(reason="dangling_grantee")
    assert str(oid) in str(change)


@pytest.mark.slow
@pytest.mark.each_version
def test_changes_that_would_disable_the_login_are_reported(db: Database) -> None:
    db.sql("CREATE ROLE su SUPERUSER LOGIN; CREATE ROLE g; GRANT g TO su; ALTER ROLE su SET work_mem = '1MB'")
    own = {"login_user": "su", **KEY}
    db.converge("roles: [{name: su, superuser: true, password: some-secret-of-su}]", **own)
    config = ""
    if db.version >= 16:
        db.sql("ALTER ROLE su SET createrole_self_grant = 'set'")
        config = 'alter_role su role su []: ALTER ROLE "su" RESET "createrole_self_grant"'
    items = f"""
        revoke_membership su role g []: REVOKE "g" FROM "su" GRANTED BY "postgres"
        alter_role su role su []: ALTER ROLE "su" NOSUPERUSER NOLOGIN
        alter_role su role su []: ALTER ROLE "su" PASSWORD NULL
        {config}
    """
    manifest = "roles: [{name: su, config: {}}, {name: g}]"
    check_case(db, Case("self_protection", "", manifest, items, ['ALTER ROLE "su" RESET "work_mem"'], own))


def test_every_reason_is_tested() -> None:
    # test_if_exists.py covers object_missing, and test_printed_plan.py global_default.
    alone = {"automatic_membership", "dangling_grantee", "self_protection", "object_missing", "global_default"}
    alone.add("secret_setting")  # test_complete.py
    alone.add("new_partition")  # test_new_partitions.py
    alone.add("directory")  # test_directory_records.py
    alone.add("public_has_it")  # test_objects_outside_schemas.py
    alone.add("external")  # test_external_roles.py
    # test_filters.py covers this one. Shared objects become managed only through other tools' files.
    assert {case.reason for case in CASES.values()} | alone == REASONS - {"shared_object"}


# ---- completeness


LEFT = WANT.replace(", password: some-new-secret", ", login: true").replace("{name: was}", "{name: was, login: true}")


@pytest.mark.parametrize(
    "options",
    [
        {"reconciliation_mode": "additive"},
        {"reconciliation_mode": "adopt"},
    ],
)
def test_skipped_statements_lead_to_the_declared_state(db: Database, options: dict[str, Any]) -> None:
    """After these statements, even the strictest mode changes nothing."""
    db.sql(SURPLUS.replace("@DB", db.name))
    result = db.converge(LEFT, **options)
    assert result.skipped_changes
    # Change the owner first, because default privileges and revokes depend on it.
    for change in sorted(result.skipped_changes, key=lambda change: change["change"] != "alter_schema_owner"):
        db.sql(change["sql"])
    strict = db.changes_nothing(LEFT)
    assert strict.skipped_changes == []


@pytest.mark.versions(min=18)
@pytest.mark.parametrize("name", ["additive", "adopt"])
def test_plan_and_skipped_changes_equal_the_strict_plan(db: Database, name: str) -> None:
    """The numbers of privileges, memberships, roles and schemas must match."""
    case = CASES[name]
    db.sql(case.setup.replace("@DB", db.name))
    strict = db.reconcile(case.manifest, check=True, **KEY)
    limited = db.reconcile(case.manifest, check=True, **case.options)
    skipped = limited.find_skipped(reason=case.reason)

    def privileges(*changes: str) -> int:
        chosen = [each for each in skipped if each["change"] in changes]
        return sum(len(each["privileges"]) * max(1, len(each["object"]["columns"])) for each in chosen)

    assert strict.counts["grants"]["revoked"] == limited.counts["grants"]["revoked"] + privileges("revoke")
    assert strict.counts["grants"]["granted"] == limited.counts["grants"]["granted"] + privileges("grant")
    for change, key in (("grant", "granted"), ("revoke", "revoked")):
        counts = [result.counts["default_privileges"][key] for result in (strict, limited)]
        assert counts[0] == counts[1] + privileges(f"{change}_default_privilege")
    memberships = [sum(result.counts["memberships"].values()) for result in (strict, limited)]
    assert memberships[0] == memberships[1] + len([each for each in skipped if each["change"] == "revoke_membership"])
    assert strict.counts["schemas"]["owner_changed"] == limited.counts["schemas"]["owner_changed"] + len(
        [each for each in skipped if each["change"] == "alter_schema_owner"]
    )


def test_summary_says_what_is_skipped_and_for_which_roles(db: Database) -> None:
    db.sql('CREATE ROLE a; CREATE ROLE "b, c"; CREATE ROLE g; GRANT g TO a')
    db.sql(f'GRANT CREATE ON DATABASE {db.name} TO a, "b, c"')
    manifest = """
        roles: [{name: a}, {name: "b, c"}]
        memberships: [{role: g, members: ["b, c"]}]
    """
    blocks = read_blocks(db.reconcile(manifest, check=True).summary)
    assert [entries for heading, entries in blocks.items() if "skipped" in heading] == [
        ["= a keeps membership in g"],
        [f'= a, "b, c" keep CREATE on database {db.name}'],
    ]
