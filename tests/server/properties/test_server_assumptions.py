# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Verify the engine's assumptions about PostgreSQL against a real server."""

from __future__ import annotations

from dataclasses import dataclass

import psycopg
import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.privileges import KINDS
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.acl import default_acl
from hypothesis import given, note
from hypothesis import strategies as st

from tests.support.harness import Cluster, Database, Runner
from tests.support.properties import examples
from tests.support.strategies import NAMES, quote

#: The argument of ``acldefault()`` for each object type.
ACLDEFAULT = {
    "database": "d", "schema": "n", "table": "r", "view": "r", "materialized_view": "r", "sequence": "s", "function": "f",
    "type": "T", "language": "l", "foreign_data_wrapper": "F", "foreign_server": "S", "tablespace": "t", "parameter": "p",
    "large_object": "L",
}  # fmt: skip


@pytest.mark.each_version
def test_computed_default_acl_equals_the_servers(server: Cluster) -> None:
    for name in KINDS:
        for owner in (10, 16384, 2**31, 2**32 - 1):
            rows = server.connection.execute(
                "SELECT grantee::int8, privilege_type, grantor::int8, is_grantable"
                ' FROM aclexplode(acldefault(%s::text::"char", %s::oid))',
                [ACLDEFAULT[name], owner],
            ).fetchall()
            entries = default_acl(name, owner, server.version).entries
            assert {(*entry, option) for entry, option in entries.items()} == set(rows), name


#: Types for CREATE FUNCTION, with other spellings. {s} is the schema of the routine.
TYPES = [
    ("int", ["int4", "integer", "INT", " int ", "pg_catalog.int4"]),
    ("text", ["text", "pg_catalog.text", "TEXT"]),
    ("numeric(10,2)", ["numeric", "decimal", "numeric(3, 1)", "DECIMAL (10,2)"]),
    ("varchar(10)", ["character varying", "varchar", "character varying(3)", "char varying(2)", "national character varying"]),
    ("char(3)", ["character", "char", "bpchar", "char(7)", "nchar"]),
    ('"char"', ['"char"', 'pg_catalog."char"']),
    ("timestamptz(3)", ["timestamp with time zone", "timestamptz", "timestamp(6) with time zone", "TIMESTAMP WITH TIME ZONE"]),
    ("timestamp", ["timestamp without time zone", "timestamp", "timestamp(0) without time zone"]),
    ("time with time zone", ["timetz", "time(3) with time zone"]),
    ("interval", ["interval", "interval day to second(3)", "interval year to month", "interval(2)"]),
    ("double precision", ["float8", "float", "float(53)", "double precision"]),
    ("real", ["float4", "real", "float(24)"]),
    ("bit(3)", ["bit", "bit(8)"]),
    ("bit varying(3)", ["varbit", "bit varying"]),
    ("int[]", ["int4[]", "integer[]", "_int4", "int[][]", "int array", "integer[3]", "int ARRAY[4]"]),
    ("varchar(3)[]", ["character varying[]", "varchar(9)[]", "_varchar"]),
    ("timestamptz[]", ["timestamp with time zone[]", "timestamptz array", "timestamp(3) with time zone[]"]),
    ("json", ["json"]),
    ("regclass", ["regclass"]),
    ("anyelement", ["anyelement"]),
    ('{s}."odd type, (x"', ['{s}."odd type, (x"', '"odd type, (x"']),
    ("{s}.mood", ["{s}.mood", "mood", "{s} . mood"]),
    ("{s}.mood[]", ["{s}.mood[]", "mood[]", "{s}._mood"]),
    ('{s}."précis"', ['{s}."précis"', "précis"]),
]  # fmt: skip
ARGUMENT_NAMES = [
    "", "a", "A b", "double", "varying", "zone", "year", "in", "out", "character", "array", "a,b", "x(", "ü", 'q"q',
    "integer", "default", "setof", "order", "variadic", "timestamp", "interval", "national", "with",
]  # fmt: skip


@dataclass(frozen=True)
class Argument:
    mode: str
    name: str
    kind: int
    #: Index of the spelling.
    spelling: int


@st.composite
def routines(draw: st.DrawFn) -> list[tuple[str, str, list[Argument]]]:
    """Draw shape, name and arguments of some routines. Many of them are overloads."""
    routines_ = []
    names = draw(st.lists(st.sampled_from(NAMES), min_size=1, max_size=2, unique=True))
    for _number in range(draw(st.integers(1, 6))):
        shape = draw(st.sampled_from(["FUNCTION", "FUNCTION", "PROCEDURE"]))
        arguments = [
            Argument(
                draw(st.sampled_from(["", "", "IN", "INOUT", "OUT", "VARIADIC"])),
                draw(st.sampled_from(ARGUMENT_NAMES)),
                draw(st.integers(0, len(TYPES) - 1)),
                draw(st.integers(0, 10)),
            )
            for _argument in range(draw(st.integers(0, 4)))
        ]
        routines_.append((shape, draw(st.sampled_from(names)), arguments))
    return routines_


def _create(db: Database, schema: str, shape: str, name: str, arguments: list[Argument]) -> bool:
    """Return whether the server accepted the routine."""
    written = ", ".join(
        " ".join(
            filter(None, [arg.mode, arg.name and quote(arg.name), TYPES[arg.kind][0].replace("{s}", quote(schema))])
        )
        for arg in arguments
    )
    outs = [TYPES[arg.kind][0] for arg in arguments if arg.mode in ("OUT", "INOUT")]
    returns = "" if outs or shape == "PROCEDURE" else " RETURNS int"
    sql = f"CREATE {shape} {quote(schema)}.{quote(name)}({written}){returns} LANGUAGE plpgsql AS 'BEGIN END'"
    try:
        db.sql(sql)
    except psycopg.Error:
        return False
    note(sql)
    return True


@examples()
@given(drawn=routines(), schema=st.sampled_from(["s", "public", "c.d", 'Sch"ema', "Ü x"]))
def test_routine_is_recognized_in_any_spelling(
    server: Cluster, runner: Runner, drawn: list[tuple[str, str, list[Argument]]], schema: str
) -> None:
    db = Database(server, runner)
    try:
        if schema != "public":
            db.sql(f"CREATE SCHEMA {quote(schema)}")
        for name in ('"odd type, (x"', "mood", '"précis"'):
            db.sql(f"CREATE TYPE {quote(schema)}.{name} AS ENUM ('x')")
        spellings: list[tuple[str, int]] = []
        for shape, name, arguments in drawn:
            known = {row[0] for row in db.query("SELECT oid::int8 FROM pg_proc")}
            if name == "*" or not _create(db, schema, shape, name, arguments):
                continue
            (oid,) = {row[0] for row in db.query("SELECT oid::int8 FROM pg_proc")} - known
            inputs = [arg for arg in arguments if arg.mode != "OUT"]
            spelled_types = [TYPES[arg.kind][1][arg.spelling % len(TYPES[arg.kind][1])] for arg in inputs]
            texts = {", ".join(spelled_types).replace("{s}", quote(schema))}
            # As \\df shows the types with and without the schema in the search path.
            for path in ("''", quote(schema)):
                db.sql(f"SET search_path = {path}")
                query = "SELECT pg_get_function_identity_arguments(oid), oidvectortypes(proargtypes) FROM pg_proc WHERE oid = %s"
                texts |= set(db.query(query, oid)[0])
            db.sql("RESET search_path")
            spellings += [(f"{name}({text})", oid) for text in sorted(texts)]
        # Each spelling grants to its own role, so that the ACLs show which routine it matched.
        manifest = {
            "roles": [{"name": f"r{number}"} for number in range(len(spellings))],
            "grants": [
                {
                    "role": f"r{number}",
                    "privileges": ["EXECUTE"],
                    "object": {"type": "function", "schema": schema, "name": text},
                }
                for number, (text, _oid) in enumerate(spellings)
            ],
        }
        for number, spelling in enumerate(spellings):
            note(f"r{number}: {spelling}")
        result = db.reconcile(manifest)
        assert not result.failed, result.text
        reached = set(
            db.query(
                "SELECT pg_get_userbyid(e.grantee), p.oid::int8 FROM pg_proc p, aclexplode(p.proacl) e"
                " WHERE p.oid >= 16384 AND e.grantee >= 16384"
            )
        )
        assert reached == {(f"r{number}", oid) for number, (_text, oid) in enumerate(spellings)}
    finally:
        db.close()


@pytest.mark.parametrize("text", ["f(double precision)", "f(a double precision)", 'f("double" precision)'])
def test_two_word_type_is_not_an_argument_name(db: Database, text: str) -> None:
    db.sql("CREATE SCHEMA s; CREATE FUNCTION s.f(a float8) RETURNS int LANGUAGE sql AS 'SELECT 1'")
    manifest = {
        "roles": [{"name": "r"}],
        "grants": [
            {"role": "r", "privileges": ["EXECUTE"], "object": {"type": "function", "schema": "s", "name": text}}
        ],
    }
    result = db.reconcile(manifest)
    # A quoted word never starts "double precision", and "precision" is not a type.
    assert result.failed == ('"' in text)
