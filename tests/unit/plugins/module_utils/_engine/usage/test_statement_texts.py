# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test how a statement's text is matched to the objects and privileges that it may have used."""

from __future__ import annotations

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.usage.statement_text import (
    find_insert_only,
    find_merged_statements,
    find_references,
    find_renames,
    find_words,
    get_keyword,
    hides_names,
    is_dynamic_statement,
    make_statement_key,
    manages_access,
)


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("orders", "SELECT * FROM Orders"),
        ("My Table-1", 'SELECT * FROM "My Table-1"'),
        ("2024_orders", 'TABLE "2024_orders"'),
        ("ord", "SELECT $1FROM ord"),
        ("it", "SELECT 'say \"it'' once' FROM it"),
        ("Σ1", "SELECT * FROM s.Σ1"),
        ("ΑΣ", "SELECT * FROM ας"),
        ("a" * 62, f"SELECT * FROM {'a' * 80}"),
        ("---", 'SELECT * FROM "---"'),
        ("hidden", "DO $$BEGIN EXECUTE 'TABLE hidden'; END$$"),
    ],
)
def test_name_is_found_in_every_statement_that_contains_it(name: str, text: str) -> None:
    assert get_keyword(name) in find_words(text)


def test_name_is_not_found_in_other_statements() -> None:
    assert get_keyword("orders") not in find_words("SELECT orders_archive.id FROM orders_archive")


def test_escaped_name_matches_any_name() -> None:
    assert hides_names('SELECT * FROM U&"\\0061"') and hides_names(None)
    assert not hides_names("SELECT u & 1")


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("SELECT a FROM s.orders x, b", {("SELECT", "s", "orders"), ("SELECT", None, "b")}),
        ("INSERT INTO t (a) SELECT x FROM u AS y", {("INSERT", None, "t"), ("SELECT", None, "u")}),
        ("UPDATE ONLY t SET a = $1 FROM q", {("UPDATE", None, "t"), ("SELECT", None, "q")}),
        ("DELETE FROM t USING q WHERE true", {("DELETE", None, "t"), ("SELECT", None, "q")}),
        ("COPY t (a) FROM stdin", {("INSERT", None, "t")}),
        ("COPY s.t TO stdout", {("SELECT", "s", "t")}),
        ('SELECT * FROM "My ""T""" /* FROM other */ -- JOIN third', {("SELECT", None, 'my "t"')}),
        ("SELECT * FROM s.f($1)", {("EXECUTE", "s", "f")}),
        ("TRUNCATE TABLE a, s.b CASCADE", {("TRUNCATE", None, "a"), ("TRUNCATE", "s", "b")}),
        ("SELECT a FROM t FOR UPDATE OF t", {("SELECT", None, "t")}),
        ("INSERT INTO t SELECT ON CONFLICT ON CONSTRAINT c DO UPDATE SET a = $1", {("INSERT", None, "t")}),
        ("MERGE INTO t USING u ON true WHEN MATCHED THEN DELETE", {("DELETE", None, "t"), ("SELECT", None, "u")}),
        ("SELECT a IS DISTINCT FROM b, $1 /* a /* b */ FROM c */, E'\\' FROM d', $x$ FROM e $x$", set()),
        ("SELECT extract(year FROM born)", {("EXECUTE", None, "extract")}),
        ("WITH a AS (TABLE t), b AS (TABLE a) SELECT FROM b", {("SELECT", None, "t")}),
        ("GRANT SELECT ON TABLE s.pay TO bi", set()),
        ("REVOKE EXECUTE ON FUNCTION f() FROM pay", set()),
        ("CREATE VIEW v AS SELECT * FROM t", set()),
    ],
)
def test_tables_that_a_statement_names(text: str, expected: set[object]) -> None:
    assert set(find_references(text)) == expected


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("SELECT a AS b, c d FROM orders WHERE a = $1 ORDER BY a DESC, b", {"SELECT": "read"}),
        ("GRANT SELECT, UPDATE ON orders TO app", {}),
        ("SELECT c.relname FROM pg_class c WHERE c.oid = $1", {}),
        ("SELECT count(*) FROM pg_class c", {"SELECT": "read"}),
        ("SELECT x.a FROM orders x WHERE x.a = $1", {"SELECT": "read"}),
        ('SELECT "x"."a" FROM "orders" "x"', {"SELECT": "read"}),
        ("SELECT x.a FROM orders /* where */ x", {"SELECT": "read"}),
        ("SELECT x.a FROM ONLY (orders) x", {"SELECT": "read"}),
        ("SELECT x.a FROM orders AS x LIMIT $1", {"SELECT": "planned"}),
        ("SELECT x.a FROM f(ARRAY[$1]) WITH ORDINALITY u(i, n), orders x", {"SELECT": "planned"}),
        ("SELECT * FROM (SELECT x.a FROM orders x GROUP BY x.a) q WHERE $1 = $2", {"SELECT": "any"}),
        ("SELECT x.a FROM orders x FOR UPDATE", {"SELECT": "read", "UPDATE": "read"}),
        ("UPDATE orders x SET a = $1", {"SELECT": "read", "UPDATE": "read"}),
        ("DELETE FROM orders x WHERE x.a = $1", {"SELECT": "read", "DELETE": "read"}),
        ("INSERT INTO orders AS x VALUES ($1) RETURNING a", {"SELECT": "any", "INSERT": "any"}),
        ("INSERT INTO orders VALUES ($1)", {"INSERT": "inserted"}),
        ("DELETE FROM orders WHERE a = $1", {"SELECT": "read", "DELETE": "deleted"}),
        ("COPY orders TO stdout", {}),
        (
            "MERGE INTO t x USING (SELECT $1 AS a) y ON x.a = y.a WHEN MATCHED THEN DELETE",
            {"SELECT": "any", "DELETE": "any"},
        ),
    ],
)
def test_merged_statement_text_matches_every_candidate(text: str, expected: dict[str, str]) -> None:
    spots = find_merged_statements(text, always_finds_rows=True)
    assert {(spot.privilege, spot.activity) for spot in spots} == set(expected.items())


@pytest.mark.parametrize(
    ("text", "dynamic"),
    [
        ("INSERT INTO t VALUES ($1) ON CONFLICT DO NOTHING", False),
        ('SELECT "call", "do", execute FROM t /* query_to_xml */', False),
        ("DO $$BEGIN RAISE 'cannot execute'; END -- execute$$", False),
        ("/* job */ DO $a$BEGIN EXECUTE 'TABLE t' || 1; END$a$", True),
        ("DO 'BEGIN EXECUTE ''TABLE t''; END'", True),
        ("DO LANGUAGE plperl $$spi_exec_query($q)$$", True),
        ("SELECT query_to_xml($1, $2, $3, $4)", True),
    ],
)
def test_dynamic_statements(text: str, *, dynamic: bool) -> None:
    assert is_dynamic_statement(text) == dynamic


def test_comments_name_no_object() -> None:
    assert "orders" not in find_words("SELECT $1 /* controller='orders' */")
    assert "orders" in find_words("SELECT '--' FROM orders")
    # This is a comment only with standard_conforming_strings.
    assert "orders" in find_words("SELECT '\\' --' FROM orders")


def test_access_management_is_recognized() -> None:
    assert manages_access("grant select on t to app") and manages_access("ALTER DEFAULT PRIVILEGES GRANT ...")
    assert not manages_access("GRANT r TO app; SELECT * FROM t")
    assert not manages_access("ALTER TABLE t ADD a int") and not manages_access('SELECT "grant" FROM t')


def test_renamed_tables() -> None:
    assert list(find_renames('ALTER TABLE IF EXISTS s."Live" RENAME TO old')) == [("live", "old")]
    assert list(find_renames("ALTER FUNCTION s.f(a int) RENAME TO g")) == [("f", "g")]
    assert not list(find_renames("ALTER TABLE t RENAME COLUMN a TO b"))


@pytest.mark.parametrize(
    ("text", "reads"),
    [
        ("INSERT INTO s.t VALUES ($1)", False),
        ("COPY s.t FROM STDIN", False),
        ("COPY s.t FROM STDIN WHERE id > 0", True),
        ('COPY s.t ("taken from stock") TO STDOUT', True),
        ('INSERT INTO s.t ("Kid\'s name") VALUES ($1) RETURNING id, "Kid\'s name"', True),
        ('INSERT INTO s.t ("price -- net") VALUES ($1) RETURNING x', True),
    ],
)
def test_insert_alone_does_not_use_select(text: str, *, reads: bool) -> None:
    assert (find_insert_only(text) == set()) == reads


@pytest.mark.parametrize("constant", ["'{}'", "E'{}'", "$${}$$", "$a1${}$a1$"])
def test_usage_snapshots_reveal_no_password(constant: str) -> None:
    guesses = {
        make_statement_key("", f"ALTER ROLE app PASSWORD {constant.format(word)}", 1)
        for word in ("right", "wrong guess")
    }
    assert len(guesses) == 1
    assert make_statement_key("", "SELECT a FROM t WHERE b = $1 AND c = $2", 1) != make_statement_key(
        "", "SELECT a FROM u", 1
    )
