# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test how a statement's text is matched to the objects and privileges that it may have used."""

from __future__ import annotations

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.usage.statement_text import (
    find_insert_only,
    find_merged_privileges,
    find_references,
    find_renames,
    find_words,
    get_keyword,
    hides_names,
    make_statement_key,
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
        ("SELECT a FROM s.orders x, b", {("SELECT", "s", "orders")}),
        ("INSERT INTO t (a) SELECT x FROM u AS y", {("INSERT", None, "t"), ("SELECT", None, "u")}),
        ("UPDATE ONLY t SET a = $1 FROM q", {("UPDATE", None, "t"), ("SELECT", None, "q")}),
        ("DELETE FROM t USING q WHERE true", {("DELETE", None, "t"), ("SELECT", None, "q")}),
        ("COPY t (a) FROM stdin", {("INSERT", None, "t"), ("SELECT", None, "stdin")}),
        ("COPY s.t TO stdout", {("SELECT", "s", "t")}),
        ('SELECT * FROM "My ""T""" /* FROM other */ -- JOIN third', {("SELECT", None, 'my "t"')}),
        ("SELECT * FROM f($1)", set()),
    ],
)
def test_tables_that_a_statement_names(text: str, expected: set[object]) -> None:
    assert set(find_references(text)) == expected


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("SELECT a AS b, c d FROM orders WHERE a = $1 ORDER BY a DESC, b", {}),
        ("GRANT SELECT, UPDATE ON orders TO app", {}),
        ("SELECT c.relname FROM pg_class c", {}),
        ("SELECT x.a FROM orders x WHERE x.a = $1", {"SELECT": 1}),
        ('SELECT "x"."a" FROM "orders" "x"', {"SELECT": 1}),
        ("SELECT x.a FROM orders /* where */ x", {"SELECT": 1}),
        ("SELECT x.a FROM ONLY (orders) x", {"SELECT": 1}),
        ("SELECT x.a FROM orders AS x LIMIT $1", {"SELECT": 2}),
        ("SELECT x.a FROM f(ARRAY[$1]) WITH ORDINALITY u(i, n), orders x", {"SELECT": 2}),
        ("SELECT * FROM (SELECT x.a FROM orders x GROUP BY x.a) q WHERE $1 = $2", {"SELECT": 3}),
        ("SELECT x.a FROM orders x FOR UPDATE", {"SELECT": 1, "UPDATE": 1}),
        ("UPDATE orders x SET a = $1", {"SELECT": 1, "UPDATE": 1}),
        ("DELETE FROM orders x WHERE x.a = $1", {"SELECT": 1, "DELETE": 1}),
        ("INSERT INTO orders AS x VALUES ($1)", {"SELECT": 3, "INSERT": 3}),
        (
            "MERGE INTO t x USING s y ON x.a = y.a WHEN MATCHED THEN DELETE",
            dict.fromkeys(("SELECT", "INSERT", "UPDATE", "DELETE"), 3),
        ),
    ],
)
def test_merged_statement_text_matches_every_candidate(text: str, expected: dict[str, int]) -> None:
    assert find_merged_privileges(text) == expected


def test_renamed_tables() -> None:
    assert list(find_renames('ALTER TABLE IF EXISTS s."Live" RENAME TO old')) == [("live", "old")]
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
