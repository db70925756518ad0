# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the names that a statement uses in the position of a table.

This is not a complete parser. It may overlook a table, so it can establish that a privilege was used, but never that it
was not.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple

from .tokens import NAME, WORD, Token, get_token, tokenize

#: The privilege for the target of MERGE, which depends on the statement's actions.
MERGE = "MERGE"

#: The keywords that end a FROM list.
_AFTER_FROM = frozenset(
    {"except", "fetch", "for", "group", "having", "intersect", "limit", "offset", "order", "returning", "select"}
    | {"set", "union", "values", "when", "where", "window"}
)

#: The keywords that can follow the name of a table. Any other word is an alias.
_NON_ALIASES = _AFTER_FROM | frozenset(
    {"cascade", "continue", "cross", "default", "from", "full", "inner", "join", "left", "natural", "on", "overriding"}
    | {"restart", "restrict", "right", "table", "tablesample", "to", "using", "with"}
)

#: After these keywords, UPDATE and DELETE do not start a statement.
_BEFORE_ACTION = frozenset(["do", "for", "key", "on", "then"])

#: The keywords that can precede the name of a table.
_TABLE_PREFIXES = frozenset(["lateral", "only", "table"])


class TableReference(NamedTuple):
    """A table in a statement, with case-folded names.

    Attributes:
        privilege: The privilege that its position requires, or MERGE.
        schema: The schema, if the statement names it.
        name: The table's name.
        has_alias: Whether the statement gives it an alias.
    """

    privilege: str
    schema: str | None
    name: str
    has_alias: bool = False


@dataclass
class _Level:
    """The state of the parser inside one pair of parentheses.

    Attributes:
        command: The keyword that started the query at this level, if any.
        expected: The privilege for the next name if that is a table, otherwise an empty string.
        listed: The privilege for a name after a comma if that is a table, otherwise an empty string.
    """

    command: str = ""
    expected: str = ""
    listed: str = ""


def find_tables(text: str) -> list[TableReference]:
    """Return the tables of a query, COPY or TRUNCATE. Common table expressions are not tables."""
    tokens = tokenize(text)
    parser = _Parser(tokens)
    for index in range(len(tokens)):
        parser.read(index)
    return [table for table in parser.tables if table.schema is not None or table.name not in parser.query_names]


class _Parser:
    def __init__(self, tokens: tuple[Token, ...]) -> None:
        self._tokens = tokens
        self._levels = [_Level()]
        self.tables: list[TableReference] = []
        self.query_names: set[str] = set()

    def read(self, index: int) -> None:
        token = self._tokens[index]
        level = self._levels[-1]
        expected = level.expected
        level.expected = ""
        if token.keyword in ("(", "["):
            self._levels.append(_Level(expected=expected))
        elif token.keyword in (")", "]") and len(self._levels) > 1:
            self._levels.pop()
        elif token.keyword == ",":
            level.expected = level.listed
        elif expected and token.keyword in _TABLE_PREFIXES:
            level.expected = expected
        elif expected and token.is_identifier and token.keyword not in (*_AFTER_FROM, "with"):
            self._read_table(index, expected)
        elif token.is_identifier and self._get_keyword(index - 1) != ".":
            self._read_query_name(index)
            self._read_keyword(index, level)

    def _get_keyword(self, index: int) -> str:
        return get_token(self._tokens, index).keyword

    def _read_keyword(self, index: int, level: _Level) -> None:
        keyword = self._get_keyword(index)
        previous = self._get_keyword(index - 1)
        if keyword in _AFTER_FROM:
            level.listed = ""
        if keyword in ("select", "merge", "update", "delete") and previous not in _BEFORE_ACTION - {"for"}:
            level.command = keyword
        level.expected = self._find_expected(index, level.command)
        if level.expected and keyword in ("from", "truncate", "using"):
            level.listed = "TRUNCATE" if keyword == "truncate" else "SELECT"

    def _find_expected(self, index: int, command: str) -> str:
        """Return the privilege for the table that follows a keyword, or an empty string if none does."""
        keyword = self._get_keyword(index)
        previous = self._get_keyword(index - 1)
        if keyword == "from" and command and previous != "distinct":
            return "DELETE" if previous == "delete" else "SELECT"
        if keyword == "into":
            return {"insert": "INSERT", "merge": MERGE}.get(previous, "")
        if keyword == "update" and previous not in _BEFORE_ACTION and self._starts_update(index):
            return "UPDATE"
        if keyword == "using" and command in ("delete", "merge") and self._get_keyword(index + 1) != "(":
            return "SELECT"
        if keyword in ("join", "table") and previous != "as":
            return "SELECT"
        if index == 0 and keyword == "truncate":
            return "TRUNCATE"
        if index == 0 and keyword == "copy":
            return self._find_copy_privilege()
        return ""

    def _starts_update(self, index: int) -> bool:
        """Return whether the word UPDATE is followed by a name and SET. It is also a valid name for a column."""
        longest = len(["only", "database", ".", "schema", ".", "table", "*", "as", "alias", "set"])
        return any(token.keyword == "set" for token in self._tokens[index + 2 : index + 1 + longest])

    def _find_copy_privilege(self) -> str:
        if self._get_keyword(1) == "(":
            return ""
        for token in self._tokens:
            if token.keyword in ("from", "to"):
                return "INSERT" if token.keyword == "from" else "SELECT"
        return ""

    def _read_query_name(self, index: int) -> None:
        """Record a name that may belong to a common table expression."""
        starts_list = self._get_keyword(index - 1) in ("with", "recursive")
        continues_list = self._get_keyword(index - 1) == "," and self._get_keyword(index - 2) == ")"
        if starts_list or (continues_list and self._get_keyword(index + 1) in ("as", "(")):
            self.query_names.add(self._tokens[index].text)

    def _read_table(self, index: int, privilege: str) -> None:
        names = [self._tokens[index].text]
        end = index + 1
        while self._get_keyword(end) == "." and get_token(self._tokens, end + 1).is_identifier:
            names.append(self._tokens[end + 1].text)
            end += 2
        has_column_list = privilege == "INSERT" or self._get_keyword(index - 1) == "copy"
        is_function = self._get_keyword(end) == "(" and not has_column_list
        if is_function or (names == ["rows"] and self._get_keyword(end) == "from"):
            return

        # ONLY (name) and name * can have an alias too.
        if self._get_keyword(end) == "*" or (self._get_keyword(index - 1), self._get_keyword(end)) == ("(", ")"):
            end += 1
        following = get_token(self._tokens, end)
        has_alias = following.kind == NAME or (following.kind == WORD and following.text not in _NON_ALIASES)
        schema = names[-2] if len(names) > 1 else None
        self.tables.append(TableReference(privilege, schema, names[-1], has_alias))
