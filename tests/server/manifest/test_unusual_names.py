# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test names that need quoting, are long, resemble keywords or patterns, or come from other encodings."""

from __future__ import annotations

import os
import tempfile
from collections.abc import Callable
from typing import Any

import psycopg
import pytest
from psycopg import sql

from tests.support.harness import UNCONNECTED, Database
from tests.support.output_files import OutputFiles


def test_names_with_hyphens_work_everywhere(db: Database) -> None:
    db.sql("CREATE TABLE public.t (a int)")
    db.converge(
        """
        roles:
          - {name: app-owner}
          - {name: app-ro, comment: read-only, connection_limit: 3}
          - {name: app-old}
        memberships: [{role: app-owner, members: app-ro}]
        schemas: [{name: app-schema, owner: app-owner}]
        grants:
          - {role: app-ro, privileges: [SELECT], object: {type: table, schema: public, name: t}}
        default_privileges:
          - {owner: app-owner, schema: app-schema, grant: [{role: app-ro, privileges: [SELECT], on_type: table}]}
        """
    )
    assert db.members("app-owner") == {"app-ro"}
    assert db.value("SELECT nspowner::regrole::text FROM pg_namespace WHERE nspname = 'app-schema'") == '"app-owner"'
    assert db.value("SELECT shobj_description('\"app-ro\"'::regrole, 'pg_authid')") == "read-only"
    assert db.defaults() == {("app-owner", "app-schema", "r"): {'"app-ro"=r/"app-owner"'}}


def test_settings_of_a_role_with_a_hyphen_work(db: Database) -> None:
    db.converge("roles: [{name: app-ro, config: {work_mem: 8MB}}]")
    assert db.value("SELECT rolconfig FROM pg_roles WHERE rolname = 'app-ro'") == ["work_mem=8MB"]
    db.converge("roles: [{name: app-ro, config: {}}]")


def test_role_with_a_hyphen_can_be_retired(db: Database) -> None:
    db.sql('CREATE ROLE "app-old"; CREATE TABLE t (a int); ALTER TABLE t OWNER TO "app-old"')
    db.converge(
        "roles: [{name: app-owner}]\nretirements: [{role: app-old, reassign_owned_to: app-owner}]", approve=True
    )
    assert db.value("SELECT relowner::regrole::text FROM pg_class WHERE oid = 't'::regclass") == '"app-owner"'


def test_names_with_dots_spaces_and_quotes_work(db: Database) -> None:
    db.sql(
        'CREATE ROLE r; CREATE SCHEMA "c.d"; CREATE SCHEMA "x-y"; CREATE SCHEMA c; CREATE TABLE c.d (a int)',
        'CREATE TABLE "c.d"."e.f" (a int); CREATE TABLE "c.d"."a""b" (a int); CREATE TABLE "c.d"."s p" (a int)',
        'CREATE TABLE "x-y"."Order" (a int); CREATE TABLE "x-y"."order" (a int)',
        'CREATE FUNCTION "c.d"."f.g (x)"(int) RETURNS int LANGUAGE sql AS \'SELECT 1\'',
    )
    base = """
        roles: [{name: r}]
        schemas: [{name: c.d}, {name: x-y}]
        grants:
          - {role: r, privileges: [SELECT], object: {type: table, schema: c.d, name: e.f}}
          - {role: r, privileges: [SELECT], object: {type: table, schema: c.d, name: 'a"b'}}
          - {role: r, privileges: [SELECT], object: {type: table, schema: x-y, name: Order}}
    """
    db.converge(base)
    assert "r=r/postgres" in (db.acl('"c.d"."e.f"') or ())
    assert "r=r/postgres" in (db.acl('"c.d"."a""b"') or ())
    assert "r=r/postgres" in (db.acl('"x-y"."Order"') or ())
    assert db.acl('"x-y"."order"') is None
    assert db.acl('"c.d"."s p"') is None
    assert db.acl("c.d") is None
    wildcards = """
          - {role: r, privileges: [SELECT], object: {type: table, schema: c.d, name: "*"}, future: false}
          - {role: r, privileges: [EXECUTE], object: {type: function, schema: c.d, name: "*"}, future: false}
    """
    result = db.converge(base.rstrip() + wildcards)
    assert result.counts["grants"] == {"granted": 2, "revoked": 0}
    assert "r=r/postgres" in (db.acl('"c.d"."s p"') or ())


@pytest.mark.parametrize("declared", [True, False])
def test_role_names_are_case_sensitive(db: Database, declared: bool) -> None:
    db.sql('CREATE ROLE toto; CREATE ROLE "TOTO" LOGIN; CREATE SCHEMA s; CREATE TABLE s.t (a int)')
    db.sql('GRANT USAGE ON SCHEMA s TO "TOTO"')
    lower = "{name: toto, login: false}, " if declared else ""
    result = db.converge(
        f"roles: [{lower}{{name: TOTO, login: true}}]\nschemas: [{{name: s}}]\n"
        "grants: [{role: TOTO, privileges: [SELECT], object: {type: table, schema: s, name: t}}]"
    )
    assert len(result.sql) == 1
    assert db.acl("s.t") == {f"postgres={db.full}/postgres", '"TOTO"=r/postgres'} or db.acl("s.t") == {
        f"postgres={db.full}/postgres",
        "TOTO=r/postgres",
    }
    assert db.attribute("TOTO", "rolcanlogin") is True
    assert db.attribute("toto", "rolcanlogin") is False


KEYWORDS = ["user", "current_user", "session_user", "current_role", "all", "group", "select", "table"]


def test_roles_named_like_keywords_work(db: Database) -> None:
    db.sql("CREATE SCHEMA s; CREATE TABLE s.t (a int)")
    db.sql(*(f'CREATE ROLE "{name}"' for name in KEYWORDS[:5]))
    roles = ", ".join(f"{{name: '{name}', comment: x, connection_limit: 2}}" for name in KEYWORDS)
    grants = ", ".join(
        f"{{role: '{name}', privileges: [SELECT], object: {{type: table, schema: s, name: t}}}}" for name in KEYWORDS
    )
    defaults = ", ".join(
        f"{{owner: '{name}', schema: s, grant: [{{role: user, privileges: [SELECT], on_type: table}}]}}"
        for name in KEYWORDS[1:]
    )
    members = ", ".join(KEYWORDS[1:])
    before = db.query("SELECT rolconnlimit FROM pg_roles WHERE rolname = 'postgres'")
    db.converge(
        f"roles: [{roles}]\nschemas: [{{name: s}}]\ngrants: [{grants}]\ndefault_privileges: [{defaults}]\n"
        f"memberships: [{{role: user, members: [{members}]}}]"
    )
    assert db.acl("s.t") == {f"postgres={db.full}/postgres"} | {f"{name}=r/postgres" for name in KEYWORDS}
    assert db.members("user") == set(KEYWORDS[1:])
    assert db.query("SELECT rolconnlimit FROM pg_roles WHERE rolname = 'postgres'") == before
    db.converge("retirements: [{role: current_user, drop_owned: true}]")
    assert "current_user" not in db.roles()
    assert db.query("SELECT rolconnlimit FROM pg_roles WHERE rolname = 'postgres'") == before


def test_iam_style_names_work(db: Database) -> None:
    db.sql("CREATE SCHEMA s; CREATE TABLE s.t (a int)")
    db.converge(
        """
        roles: [{name: A.b@proj.iam, login: true}, {name: svc-1@x.gserviceaccount.com}]
        schemas: [{name: s}]
        memberships: [{role: svc-1@x.gserviceaccount.com, members: A.b@proj.iam}]
        grants: [{role: A.b@proj.iam, privileges: [SELECT], object: {type: table, schema: s, name: t}}]
        default_privileges:
          - owner: A.b@proj.iam
            schema: s
            grant: [{role: svc-1@x.gserviceaccount.com, privileges: [SELECT], on_type: table}]
        """
    )
    assert db.members("svc-1@x.gserviceaccount.com") == {"A.b@proj.iam"}
    assert list(db.defaults()) == [("A.b@proj.iam", "s", "r")]
    assert any(entry.startswith('"A.b@proj.iam"=r/') for entry in db.acl("s.t") or ())


LONG = "x" * 63


@UNCONNECTED
@pytest.mark.parametrize(
    "manifest",
    [
        f"roles: [{{name: {LONG}yyyyyyy}}]",
        f"roles: [{{name: {LONG}a}}, {{name: {LONG}b}}]",
        f"profiles: {{{'p' * 30}: {{}}}}\nschemas: [{{name: {'s' * 40}, profiles: [{'p' * 30}]}}]",
        # 64 bytes in 32 characters
        "roles: [{name: " + "\u00e9" * 32 + "}]",
        f"schemas: [{{name: {LONG}x}}]",
    ],
    ids=["role", "same first bytes", "generated", "bytes, not characters", "schema"],
)
def test_names_longer_than_63_bytes_are_refused(db: Database, manifest: str) -> None:
    result = db.rejects(manifest, "63")
    assert any(name in result.text for name in ("x" * 20, "p" * 20, "\u00e9" * 20))


def test_names_of_63_bytes_work(db: Database) -> None:
    accented = "\u00e9" * 31
    db.converge(f"roles: [{{name: {LONG}}}, {{name: {accented}}}]")
    assert db.roles() == {LONG, accented}


def test_names_with_percent_signs_and_asterisks_work(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s")
    connection = db.connection
    for name in ("*", "100%", "%s", "a b", "%(x)s"):
        connection.execute(b'CREATE TABLE s."%b" (a int)'.replace(b"%b", name.encode()))
    base = 'roles: [{name: r}, {name: "5%"}]\nschemas: [{name: s}]\ngrants:\n'
    for name in ("100%", "%s", "a b", "%(x)s"):
        base += f"  - {{role: r, privileges: [SELECT], object: {{type: table, schema: s, name: '{name}'}}}}\n"
        base += f"  - {{role: '5%', privileges: [SELECT], object: {{type: table, schema: s, name: '{name}'}}}}\n"
    db.converge(base)
    for name in ("100%", "%s", "a b", "%(x)s"):
        assert "r=r/postgres" in (db.acl(f's."{name}"') or ())
    assert db.acl('s."*"') is None
    db.converge(base + '  - {role: r, privileges: [SELECT], object: {type: table, schema: s, name: "*"}}\n')
    assert "r=r/postgres" in (db.acl('s."*"') or ())


@UNCONNECTED
@pytest.mark.parametrize("name", ["none", "public", "pg_mine", "", "a\0b", "Public", "NONE", "pg_monitor"])
def test_invalid_role_names_are_refused(db: Database, name: str) -> None:
    result = db.rejects({"roles": [{"name": name}]})
    assert any("roles[0]" in (problem["path"] or "") for problem in result.problems)


def test_only_the_lowercase_pg_prefix_is_reserved(db: Database) -> None:
    db.converge("roles: [{name: PG_mine}, {name: pgloader_pg}, {name: PUBLICITY}]")
    assert db.roles() == {"PG_mine", "pgloader_pg", "PUBLICITY"}


def test_predefined_roles_can_be_referenced(db: Database) -> None:
    db.converge(
        """
        roles: [{name: m}, {name: pg_monitor, external: true}]
        memberships: [{role: [pg_monitor, pg_read_all_data], members: m}]
        """
    )
    assert {edge[0] for edge in db.edges()} == {"pg_monitor", "pg_read_all_data"}


COMMENT = 'it\'s \\ "x" \u00e9 %s $$ \n end'


@pytest.mark.versions(max=18)
@pytest.mark.parametrize("setting", ["ALTER ROLE ex SET", "ALTER DATABASE {database} SET"])
def test_comments_and_settings_survive_nonstandard_strings(db: Database, setting: str) -> None:
    db.sql("CREATE ROLE ex SUPERUSER LOGIN")
    db.sql(setting.format(database=db.name) + " standard_conforming_strings = off")
    db.converge({"roles": [{"name": "r", "comment": COMMENT, "config": {"app.tenant": "a'b\\c"}}]}, login_user="ex")
    assert db.value("SELECT shobj_description('r'::regrole, 'pg_authid')") == COMMENT
    assert db.value("SELECT rolconfig FROM pg_roles WHERE rolname = 'r'") == ["app.tenant=a'b\\c"]


@UNCONNECTED
@pytest.mark.parametrize(
    ("manifest", "words"),
    [
        (
            "profiles: {c: {}, b_c: {}}\nschemas: [{name: a_b, profiles: c}, {name: a, profiles: b_c}]",
            ["a_b_c", "schemas[0]", "schemas[1]"],
        ),
        ("roles: [{name: x}, {name: y}, {name: x}]", ["roles[0]", "roles[2]", "x"]),
        ("profiles: {p: {}}\nschemas: [{name: s, profiles: p}]\nroles: [{name: s_p}]", ["roles[0]", "s_p"]),
    ],
    ids=["generated twice", "listed twice", "listed and generated"],
)
def test_role_declared_twice_is_refused(db: Database, manifest: str, words: list[str]) -> None:
    db.rejects(manifest, *words)


ODD = [
    "a=b", 'x"y', "c,d", "{e}", "f/g", "back\\slash", " lead", "trail ", "tab\there", "new\nline", "\u00e9t\u00e9", "%s",
    "$1", "--c", "/?d?/", "null", "NULL", "=", 'a""b', "'", "a b", "\U0001f418", "x" * 63, "pgloader_pg", "pg",
    "\u202egnp", "\x1b[2J\\x", "a\u200db", "\x9b2J", "\U000e0041",
]  # fmt: skip


@pytest.mark.versions(min=19)
def test_role_name_with_a_line_break_is_refused_before_sending(db: Database) -> None:
    with pytest.raises(psycopg.Error):
        db.sql('CREATE ROLE "two\nlines"')
    db.fails({"roles": [{"name": "two\nlines"}]}, "not_supported", "line break")


def test_odd_names_work_in_every_section(db: Database) -> None:
    odd = [db.role_name(name) for name in ODD]
    for name in odd:
        quoted = sql.Identifier(name)
        if name != name.strip() or not name.isprintable():  # Such a name may have to exist.
            db.connection.execute(sql.SQL("CREATE ROLE {}").format(quoted))
        db.connection.execute(
            sql.SQL("CREATE SCHEMA {}; CREATE TABLE {}.{} (a int); CREATE SEQUENCE {}.{}").format(
                quoted, quoted, quoted, quoted, sql.Identifier("q" + name[:60])
            )
        )
        db.connection.execute(
            sql.SQL("CREATE FUNCTION {}.{}(int) RETURNS int LANGUAGE sql AS 'SELECT 1'").format(quoted, quoted)
        )
    manifest = {
        "roles": [{"name": name, "comment": name} for name in odd],
        "schemas": [{"name": name, "owner": name} for name in odd],
        "memberships": [{"role": odd[0], "members": odd[1:]}],
        "grants": [
            {"role": odd[number - 1], "privileges": privilege, "object": {"type": kind, **where}}
            for number, name in enumerate(odd)
            for kind, privilege, where in (
                ("table", "SELECT", {"schema": name, "name": name}),
                ("sequence", "USAGE", {"schema": name, "name": "q*"}),
                ("function", "EXECUTE", {"schema": name, "name": f"{name}(int)"}),
                ("schema", "USAGE", {"name": name}),
                ("database", "CONNECT", {"name": db.name}),
            )
        ],
        "default_privileges": [
            {
                "owner": name,
                "schema": name,
                "grant": [{"role": odd[number - 1], "privileges": ["SELECT"], "on_type": "table"}],
            }
            for number, name in enumerate(odd)
        ],
    }
    result = db.converge(manifest)
    assert db.roles() == set(odd)
    assert db.members(odd[0]) == set(odd[1:])
    assert all(text.isprintable() for text in result.sql)
    assert result.counts["schemas"]["owner_changed"] == len(odd)
    # One privilege on each table, sequence, function and schema, and CONNECT for each role.
    assert result.counts["grants"]["granted"] == 5 * len(odd)
    # Undeclared privileges are recognized under the same names.
    empty = {"roles": manifest["roles"], "schemas": manifest["schemas"]}
    result = db.converge(empty, max_member_removals=100)
    assert result.counts["grants"]["revoked"] == 4 * len(odd)
    assert result.counts["default_privileges"]["revoked"] == len(odd)
    assert db.defaults() == {}


def test_names_that_are_not_utf_8_do_not_stop_a_run(db: Database) -> None:
    """Databases with different encodings share their roles, so any run can encounter such a name."""
    other = f"{db.name}_x"
    db.sql(f"CREATE DATABASE {other} ENCODING 'SQL_ASCII' TEMPLATE template0 LC_COLLATE 'C' LC_CTYPE 'C'")
    session = db.connect(dbname=other)
    session.execute("SET client_encoding = 'SQL_ASCII'")
    session.execute(b'CREATE ROLE "raw_\xe9"; CREATE SCHEMA s; CREATE TABLE s.t(a int); CREATE TABLE s."t_\xe9"(a int)')
    session.execute(b'GRANT SELECT ON s.t TO "raw_\xe9"')
    try:
        roles = "roles: [{name: a, comment: é}]\n"
        assert db.reconcile(roles).changed
        assert not db.reconcile(roles).changed
        # If the run would have to send such a name, it reports it.
        grant = "schemas: [{name: s}]\ngrants: [{role: a, privileges: [SELECT], object: {type: table, schema: s, name: %s}}]\n"
        strict = {"login_db": other, "approve": True}
        for check in (True, False):
            result = db.reconcile(roles + grant % "t", check=check, **strict)
            assert result.error_code == "not_supported"
            assert "raw_" in result.msg
        ignoring = roles + "ignore_roles: ['raw_*']\n"
        assert db.reconcile(ignoring + grant % "t", **strict).changed
        assert not db.reconcile(ignoring + grant % "t", **strict).changed
        result = db.reconcile(ignoring + grant % "'*'", **strict)
        assert result.error_code == "not_supported"
        assert "t_" in result.msg
    finally:
        session.execute(b'DROP OWNED BY "raw_\xe9"; DROP ROLE "raw_\xe9"')
        session.close()
        db.sql(f"DROP DATABASE {other}")


def test_characters_missing_from_the_database_encoding_are_reported_before_changes(db: Database) -> None:
    other = f"{db.name}_latin"
    db.sql(f"CREATE DATABASE {other} ENCODING 'LATIN1' TEMPLATE template0 LC_COLLATE 'C' LC_CTYPE 'C'")
    roles = [{"name": "łucja"}, {"name": "r", "comment": "10 €"}]
    schemas = [{"name": "zoë"}]
    result = db.fails({"roles": roles, "schemas": schemas}, "not_supported", "LATIN1", "łucja", "10 €", login_db=other)
    assert len(result.problems) == 2
    assert db.converge({"schemas": schemas}, login_db=other).changed


#: A name with which psql would create a file, if a script did not escape it.
SHELL = '"t\n\\! touch {directory}/ran\n\x1b[2K\u202e"'


@pytest.mark.parametrize("commented_out", [False, True])
def test_argument_types_are_escaped_like_other_names(
    db: Database, admin_login: Callable[..., dict[str, Any]], output: OutputFiles, commented_out: bool
) -> None:
    with tempfile.TemporaryDirectory(dir="/tmp") as directory:
        name = "app." + SHELL.format(directory=directory)
        db.sql(
            "CREATE ROLE o; CREATE ROLE stray; CREATE ROLE auditor; CREATE SCHEMA app AUTHORIZATION o",
            f"GRANT USAGE, CREATE ON SCHEMA app TO stray; SET ROLE stray; CREATE TYPE {name} AS ENUM ()",
            f"CREATE FUNCTION app.total({name}[], int) RETURNS int RETURN 1; CREATE FUNCTION app.total() RETURNS int RETURN 1",
            f"CREATE OPERATOR app.+ (LEFTARG = {name}[], RIGHTARG = int, FUNCTION = app.total)",
            "GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA app TO auditor; RESET ROLE",
        )
        login = admin_login("auditor")
        if login:
            db.sql("GRANT o, stray, pg_signal_backend TO adm")
        # A script cannot record an expiry, so its statements are commented out.
        until = {"until": "2090-01-01"} if commented_out else {}
        manifest = {
            "schemas": [{"name": "app", "owner": "o", "enforce_owner": True}],
            "grants": [
                {"role": "auditor", "privileges": "USAGE", "object": {"type": "schema", "name": "app"}, **until}
            ],
        }
        result = db.reconcile(manifest, approve=True, output_dir=output.output_dir, **login)
        assert len(result.find_statements("touch")) >= 3
        for line in (
            *result.sql,
            *result.summary,
            *output.plan.read_text().split("\n"),
            *output.undo.read_text().split("\n"),
        ):
            assert line.isprintable(), line
        db.runs(output.undo)
        db.runs(output.plan)
        assert db.reconcile(manifest, check=True, **login).changed is commented_out
        assert os.listdir(directory) == []


def test_names_in_the_comments_of_statements_are_escaped(db: Database) -> None:
    db.sql('CREATE ROLE old; CREATE TABLE "wiped\x1b[2K\n" (); ALTER TABLE "wiped\x1b[2K\n" OWNER TO old')
    result = db.converge({"retirements": [{"role": "old", "drop_owned": True}]}, approve=True)
    (statement,) = result.find_statements("wiped")
    assert statement.isprintable()
