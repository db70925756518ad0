# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Manage EXECUTE on functions, procedures and aggregates, and recognize their signatures."""

from __future__ import annotations

import pytest

from tests.support.harness import Database, paste

R = "roles: [{name: r}]\nschemas: [{name: s}]\n"
SQL = "RETURNS int LANGUAGE sql AS 'SELECT 1'"
OWN = "postgres=X/postgres"


def grant_execute(*names: str, role: str = "r", schema: str = "s") -> str:
    """Return entries that grant EXECUTE on these routines, but not on future ones."""
    lines = [
        f"  - {{role: {role}, privileges: EXECUTE, {'future: false, ' if name == '*' else ''}"
        f'object: {{type: function, schema: {schema}, name: "{name}"}}}}'
        for name in names
    ]
    return "grants:\n" + "\n".join(lines)


@pytest.mark.smoke
def test_overloaded_functions_are_distinguished(db: Database) -> None:
    db.sql(
        f"CREATE ROLE r; CREATE SCHEMA s; CREATE FUNCTION s.f(text) {SQL}; CREATE FUNCTION s.f(text, char) {SQL}",
        "REVOKE ALL ON ALL FUNCTIONS IN SCHEMA s FROM PUBLIC; GRANT EXECUTE ON FUNCTION s.f(text, char) TO r",
        "GRANT USAGE ON SCHEMA s TO r",
    )
    result = db.converge(R + grant_execute("f(text)"))
    assert db.acl("s.f(text)", "function") == {OWN, "r=X/postgres"}
    assert db.acl("s.f(text, char)", "function") == {OWN}
    assert result.counts["grants"] == {"granted": 1, "revoked": 1}


@pytest.mark.smoke
def test_default_values_are_not_part_of_the_signature(db: Database) -> None:
    db.sql(f"CREATE ROLE r; CREATE SCHEMA s; CREATE FUNCTION s.f(t text, n numeric DEFAULT 1, OUT x int) {SQL}")
    db.sql(f"CREATE FUNCTION s.v(VARIADIC a int[]) {SQL}; CREATE PROCEDURE s.p(INOUT a int) LANGUAGE sql AS 'SELECT 1'")
    db.converge(R + grant_execute("*"))
    for name in ("s.f(text, numeric)", "s.v(int[])", "s.p(int)"):
        assert "r=X/postgres" in (db.acl(name, "function") or ())


def test_argument_types_match_under_any_alias(db: Database) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s; GRANT USAGE ON SCHEMA s TO r")
    db.sql(f"CREATE FUNCTION s.al(smallint, int[], varchar, float, timestamptz) {SQL}")
    result = db.converge(
        R
        + grant_execute(
            "al(int2, integer[], character varying(255), float8, timestamp with time zone)",
            "al( smallint , int4[] , varchar , double precision , timestamptz )",
        )
    )
    assert len(result.sql) == 1
    assert "r=X/postgres" in (db.acl("s.al(smallint, int[], varchar, float, timestamptz)", "function") or ())


def test_argument_names_are_ignored(db: Database) -> None:
    db.sql(f"CREATE ROLE r; CREATE SCHEMA s; CREATE FUNCTION s.f(a int, b text) {SQL}")
    db.converge(R + grant_execute("f(a int, b text)", "f(integer,text)"))
    assert "r=X/postgres" in (db.acl("s.f(int, text)", "function") or ())


def test_wildcard_for_functions_covers_procedures(db: Database) -> None:
    db.sql(
        f"CREATE ROLE r; CREATE SCHEMA s; CREATE FUNCTION s.f() {SQL}",
        "CREATE PROCEDURE s.p() LANGUAGE sql AS 'SELECT 1'; REVOKE ALL ON ALL ROUTINES IN SCHEMA s FROM PUBLIC",
    )
    db.converge(R + grant_execute("*"))
    assert db.acl("s.f()", "function") == {OWN, "r=X/postgres"}
    assert db.acl("s.p()", "function") == {OWN, "r=X/postgres"}


@pytest.mark.parametrize("names", [("*",), ("ag(integer)", "cnt()"), ("ag(int4)", "cnt(*)")])
def test_aggregates_are_granted_like_functions(db: Database, names: tuple[str, ...]) -> None:
    db.sql(
        "CREATE ROLE r; CREATE SCHEMA s; CREATE AGGREGATE s.ag(int) (SFUNC = int4pl, STYPE = int)",
        "CREATE AGGREGATE s.cnt(*) (SFUNC = int8inc, STYPE = int8, INITCOND = '0')",
        "REVOKE ALL ON ALL ROUTINES IN SCHEMA s FROM PUBLIC",
    )
    if names == ("ag(int4)", "cnt(*)"):
        # The aggregate's own notation for "no arguments" can be accepted or refused, but not ignored.
        result = db.reconcile(R + grant_execute(*names), check=True)
        if result.failed:
            assert result.error_code in ("object_missing", "manifest_invalid")
            return
    db.converge(R + grant_execute(*names))
    acls = {row[0] for row in db.query("SELECT proacl::text FROM pg_proc WHERE pronamespace = 's'::regnamespace")}
    assert acls == {"{" + OWN + ",r=X/postgres}"}


def test_ordered_set_and_window_functions_are_granted(db: Database) -> None:
    db.sql(
        "CREATE ROLE r; CREATE SCHEMA s",
        "CREATE AGGREGATE s.pc(float8 ORDER BY anyelement) (SFUNC = ordered_set_transition, STYPE = internal,"
        " FINALFUNC = percentile_disc_final, FINALFUNC_EXTRA)",
        "CREATE FUNCTION s.rn() RETURNS bigint LANGUAGE internal WINDOW AS 'window_row_number'",
    )
    db.converge(R + grant_execute("*"))
    db.sql("CREATE ROLE r2")
    db.converge(
        "roles: [{name: r}, {name: r2}]\nschemas: [{name: s}]\n"
        + grant_execute("*")
        + grant_execute("pc(float8, anyelement)", "rn()", role="r2").replace("grants:", "")
    )
    assert db.value("SELECT count(*) FROM pg_proc WHERE proacl::text LIKE %s", "%r2=X/%") == 2


def test_name_without_arguments_is_enough_for_a_single_function(db: Database) -> None:
    db.sql(f"CREATE ROLE r; CREATE SCHEMA s; CREATE FUNCTION s.g() {SQL}")
    db.converge(R + grant_execute("g"))
    assert "r=X/postgres" in (db.acl("s.g()", "function") or ())


def test_ambiguous_function_name_lists_the_signatures(db: Database) -> None:
    db.sql(f"CREATE ROLE r; CREATE SCHEMA s; CREATE FUNCTION s.f(int) {SQL}; CREATE FUNCTION s.f(text, date) {SQL}")
    db.fails(R + grant_execute("f"), ("object_missing", "manifest_invalid"), "f(integer)", "f(text, date)")


def test_execute_through_public_does_not_count_as_a_direct_grant(db: Database) -> None:
    db.sql(
        f"CREATE ROLE r; CREATE ROLE o; CREATE SCHEMA s; CREATE FUNCTION s.f() {SQL}; ALTER FUNCTION s.f() OWNER TO o"
    )
    db.changes_nothing(R)
    assert db.acl("s.f()", "function") is None
    # An absent entry for the role changes nothing either.
    db.changes_nothing(R + grant_execute("f()").replace("}}", "}, state: absent}"))
    assert db.acl("s.f()", "function") is None
    result = db.converge(R + grant_execute("f()", role="PUBLIC").replace("}}", "}, state: absent}"))
    assert len(result.sql) == 1
    assert db.acl("s.f()", "function") == {"o=X/o"}


@pytest.mark.parametrize("path", ["public", "s, public"])
def test_argument_types_that_need_quotes_are_recognized(db: Database, path: str) -> None:
    db.sql(
        f"CREATE ROLE r; CREATE ROLE ex SUPERUSER LOGIN; ALTER ROLE ex SET search_path = {path}; CREATE SCHEMA s",
        f'CREATE TYPE s."My Type" AS (a int); CREATE FUNCTION s."Odd Name"(a s."My Type", d "char", e char(3)) {SQL}',
        'ALTER FUNCTION s."Odd Name" OWNER TO postgres',
    )
    db.converge(R + grant_execute("*"), login_user="ex")
    assert db.value("SELECT proacl::text[] FROM pg_proc WHERE proname = 'Odd Name'") == [
        "=X/postgres",
        OWN,
        "r=X/postgres",
    ]
    db.sql("CREATE ROLE r2")
    name = '\'Odd Name(s."My Type", "char", character)\''
    db.converge(
        "roles: [{name: r}, {name: r2}]\nschemas: [{name: s}]\n"
        + grant_execute("*")
        + f"\n  - {{role: r2, privileges: [EXECUTE], object: {{type: function, schema: s, name: {name}}}}}",
        login_user="ex",
    )
    assert "r2=X/postgres" in db.value("SELECT proacl::text[] FROM pg_proc WHERE proname = 'Odd Name'")


def test_grant_on_a_system_function_does_not_affect_the_others(db: Database) -> None:
    before = db.query(
        "SELECT oid, proacl::text FROM pg_proc WHERE proacl IS NOT NULL AND proname <> 'pg_ls_dir' ORDER BY 1"
    )
    manifest = "roles: [{name: rewind}]\n" + grant_execute(
        "pg_ls_dir(text, boolean, boolean)", role="rewind", schema="pg_catalog"
    )
    result = db.converge(manifest)
    assert len(result.find_statements("^GRANT")) == 1
    assert db.acl("pg_ls_dir(text, boolean, boolean)", "function") == {OWN, "rewind=X/postgres"}
    after = db.query(
        "SELECT oid, proacl::text FROM pg_proc WHERE proacl IS NOT NULL AND proname <> 'pg_ls_dir' ORDER BY 1"
    )
    assert after == before
    # System schemas are not managed, so other privileges are kept.
    db.changes_nothing("roles: [{name: rewind}]")
    assert not result.counts["managed"]


def test_invalid_argument_types_are_reported_with_their_entry(db: Database) -> None:
    db.sql("CREATE SCHEMA s; CREATE FUNCTION s.f(int) RETURNS int LANGUAGE sql AS 'SELECT 1'")
    entry = "{role: r, privileges: [EXECUTE], object: {type: function, schema: s, name: 'f(%s)'}}"
    manifest = f"roles: [{{name: r}}]\ngrants: [{entry % 'int'}, {entry % 'ty, s.T y[]'}]"
    result = db.fails(manifest, "object_missing", "T y")
    assert [problem["path"] for problem in result.problems] == ["grants[1].object.name"]


def test_parenthesis_in_a_quoted_argument_name_is_part_of_it(db: Database) -> None:
    db.sql("""CREATE SCHEMA s; CREATE FUNCTION s.f("x(" int) RETURNS int LANGUAGE sql AS 'SELECT 1'""")
    entry = """
roles: [{name: r}]
schemas: [{name: s}]
grants: [{role: r, privileges: [EXECUTE], object: {type: function, schema: s, name: 'f("x(" integer)'}}]
"""
    db.converge(entry)
    assert "r=X/postgres" in (db.acl("s.f(int)", "function") or set())


def test_quote_in_a_routine_name_is_part_of_it(db: Database) -> None:
    db.sql("""CREATE SCHEMA s; CREATE FUNCTION s."q""q"("A b" int) RETURNS int LANGUAGE sql AS 'SELECT 1'""")
    db.converge(
        """
roles: [{name: r}]
schemas: [{name: s}]
grants: [{role: r, privileges: [EXECUTE], object: {type: function, schema: s, name: 'q"q("A b" integer)'}}]
"""
    )
    assert "r=X/postgres" in (db.acl('s."q""q"(int)', "function") or set())


def test_types_in_the_routines_schema_need_no_qualification(db: Database) -> None:
    db.sql("""CREATE SCHEMA s; CREATE TYPE s."odd type, (x" AS ENUM ('x')""")
    db.sql("""CREATE FUNCTION s.f(s."odd type, (x"[]) RETURNS int LANGUAGE sql AS 'SELECT 1'""")
    db.converge(
        """
roles: [{name: r}]
schemas: [{name: s}]
grants: [{role: r, privileges: [EXECUTE], object: {type: function, schema: s, name: 'f("odd type, (x"[])'}}]
"""
    )
    assert "r=X/postgres" in (db.acl('s.f(s."odd type, (x"[])', "function") or set())


def test_routine_in_an_inaccessible_schema_is_recognized(db: Database) -> None:
    """If nothing has to change, the run does not fail."""
    db.sql(
        "CREATE ROLE plain LOGIN; CREATE ROLE r; CREATE SCHEMA s; CREATE FUNCTION s.f(int) RETURNS int LANGUAGE sql AS 'SELECT 1'"
    )
    db.sql(
        "GRANT USAGE ON SCHEMA s TO r; GRANT EXECUTE ON FUNCTION s.f TO r; CREATE FUNCTION s.g(int) RETURNS int LANGUAGE sql AS 'SELECT 1'"
    )
    entry = "{{role: r, privileges: [EXECUTE], object: {{type: function, schema: s, name: {}(int4)}}}}"
    db.changes_nothing(f"grants: [{entry.format('f')}]", login_user="plain")
    db.fails(f"grants: [{entry.format('g')}]", "insufficient_privilege", "g(integer)", login_user="plain")


#: Overloaded routines. Ignoring argument modes, the input arguments of one match all arguments of another.
OVERLOADS = {
    "out": f"CREATE FUNCTION s.f(int, text) {SQL}; CREATE FUNCTION s.f(int, OUT text) LANGUAGE sql AS 'SELECT $$a$$'",
    "table": f"CREATE FUNCTION s.f(int, text) {SQL};"
    "CREATE FUNCTION s.f(int) RETURNS TABLE (a text) LANGUAGE sql AS 'SELECT $$a$$'",
    "procedure": f"CREATE FUNCTION s.f(int, text) {SQL};"
    "CREATE PROCEDURE s.f(int, OUT text) LANGUAGE sql AS 'SELECT $$a$$'",
    "aggregate": "CREATE AGGREGATE s.f(int) (SFUNC = int4pl, STYPE = int);"
    "CREATE FUNCTION s.f(OUT int) LANGUAGE sql AS 'SELECT 1'",
    "variadic": f"CREATE FUNCTION s.f(VARIADIC int[]) {SQL};"
    "CREATE FUNCTION s.f(OUT int[]) LANGUAGE sql AS 'SELECT ARRAY[1]'",
}


@pytest.mark.slow
@pytest.mark.parametrize("overload", OVERLOADS)
def test_overloads_with_result_columns_are_granted_and_revoked(db: Database, overload: str) -> None:
    db.sql("CREATE ROLE r; CREATE SCHEMA s", OVERLOADS[overload], "REVOKE ALL ON ALL ROUTINES IN SCHEMA s FROM PUBLIC")
    db.converge(R + grant_execute("*"))
    signatures = [name for (name,) in db.query("SELECT oid::regprocedure::text FROM pg_proc WHERE proname = 'f'")]
    for signature in signatures:
        db.converge(R + grant_execute(signature.partition(".")[2]))
        granted = {name for name in signatures if "r=X/postgres" in (db.acl(name, "function") or ())}
        assert granted == {signature}


def test_wildcards_skip_range_constructors(db: Database) -> None:
    """They are owned by the bootstrap superuser, so the owner of the type cannot grant privileges on them."""
    db.sql("CREATE ROLE adm LOGIN CREATEROLE; CREATE SCHEMA s AUTHORIZATION adm; SET ROLE adm",
           f"CREATE TYPE s.span AS RANGE (SUBTYPE = date); CREATE FUNCTION s.f() {SQL}; CREATE FUNCTION s.g() {SQL}",
           "RESET ROLE")  # fmt: skip
    public = grant_execute("*", role="PUBLIC").replace("}}", "}, state: absent}")
    for user in ("adm", "postgres"):
        db.converge(R + grant_execute("*") + public.replace("grants:", ""), login_user=user)
        granted = db.query("SELECT proname::text FROM pg_proc WHERE proacl::text LIKE '%%,r=X/%%' ORDER BY 1")
        assert granted == [("f",), ("g",)]
    db.fails(R + grant_execute("span(date, date)"), "insufficient_privilege", "span", login_user="adm")
    db.converge(R + grant_execute("*") + grant_execute("span(date, date)").replace("grants:", ""))
    assert "r=X/postgres" in (db.acl("s.span(date, date)", "function") or ())


def test_functions_with_inaccessible_argument_types_are_granted(db: Database) -> None:
    """Naming such a type requires USAGE on its schema, so the run omits the arguments if the name is unique."""
    db.sql("CREATE ROLE adm LOGIN CREATEROLE; CREATE SCHEMA s AUTHORIZATION adm; CREATE SCHEMA hidden",
           f"CREATE TYPE hidden.t AS ENUM ('a'); CREATE FUNCTION s.f(hidden.t) {SQL}; ALTER ROUTINE s.f OWNER TO adm",
           f"CREATE FUNCTION s.g() {SQL}; ALTER ROUTINE s.g OWNER TO adm")  # fmt: skip
    db.converge(R + grant_execute("f"), login_user="adm")
    assert "r=X/adm" in (db.acl("s.f(hidden.t)", "function") or ())
    db.sql(f"CREATE FUNCTION s.f(int) {SQL}; REVOKE ALL ON FUNCTION s.f(hidden.t) FROM r")
    db.fails(R + grant_execute("f(hidden.t)"), ("insufficient_privilege", "object_missing"), "hidden", login_user="adm")
    db.sql("ALTER ROUTINE s.f(int) OWNER TO adm")
    if db.version < 18:  # in PostgreSQL 18 and later, the run uses ALL ROUTINES IN SCHEMA
        result = db.reconcile(R + grant_execute("*"), login_user="adm")
        paste(db, result)
    db.converge(R + grant_execute("*"), login_user="adm")
