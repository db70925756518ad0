# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Determine from its text alone which objects a statement in ``pg_stat_statements`` may have used.

Any login controls these texts, and parsing one on the server can run functions, so they are never sent back to it. A
statement can use only the objects that it names, and the objects that those use in turn. This can produce false
positives, such as a column that is named like a table, but no false negatives.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import lru_cache
from typing import NamedTuple
from zlib import crc32

from .model import ANY_TABLE, INSERTED, PLANNED, READ, WRITTEN, BlindSpot
from .table_references import MERGE, TableReference, find_tables
from .tokens import STRING, Token, get_token, scan, tokenize

#: PostgreSQL treats every non-ASCII character as a letter.
_WORD = re.compile(r"[0-9a-z_\x80-\U0010ffff]+")

#: A name of this many bytes may have been truncated: the server cuts at 63 bytes, but not inside a character.
_TRUNCATED_LENGTH = 60

#: The word that every text contains. It is the keyword of names that cannot be searched for.
EMPTY_WORD = ""

#: Among the words of a text, this marks a CREATE of an object that is not temporary.
CREATES_OBJECT = "+"

_CREATE = re.compile(
    r"""
    \b create \b
    (?! \s+ (?: (?:global|local) \s+ )? temp )  # unless [GLOBAL | LOCAL] TEMP or TEMPORARY follows
    """,
    re.IGNORECASE | re.VERBOSE,
)

#: The prefix of an identifier with Unicode escapes, which can spell any name: U&"\0061" is "a".
_UNICODE_ESCAPE = 'u&"'

#: The start of a string constant. A placeholder such as ``$1`` does not match.
_CONSTANT = re.compile(
    r"""
    '                           # an ordinary quote
    | \$ (?: [^\W\d] \w* )? \$  # a dollar quote, whose optional tag cannot start with a digit
    """,
    re.VERBOSE,
)

#: The commands that PostgreSQL checks against the privileges on the tables that they name.
QUERY_COMMANDS = frozenset(
    {"call", "copy", "declare", "delete", "explain", "insert", "merge", "prepare", "select", "table", "truncate"}
    | {"update", "values", "with"}
)

#: The commands that manage roles and privileges, by their first one or two words.
_ACCESS_COMMANDS = frozenset(
    {"grant", "revoke", "alter default", "alter role", "create role", "drop owned", "drop role", "reassign owned"}
)

#: Functions that run a statement from a constant or a variable.
_DYNAMIC_FUNCTIONS = re.compile(
    r"""
    (?:cursor|database|query|schema|table) _to_xml \w*  # also _to_xmlschema and _to_xml_and_xmlschema
    | ts_rewrite
    | ts_stat
    """,
    re.VERBOSE,
)

# The following patterns search a statement's outline, in which single spaces separate the tokens, as in
# ``find_merged_statements``. In a verbose pattern, [ ] matches such a space.

#: Constructs with which a statement can finish without scanning a table that it names, because another table is empty
#: or because of a constant, as in LIMIT 0 or WHERE false.
_MAY_SKIP_SCAN = re.compile(
    r"""
    ^ (?:declare|explain|prepare) \b                    # a query that may only be planned
    | \b (?:fetch|join|limit|using|ctid|is[ ]null) \b   # a row limit, a join, or a test that may need no scan
    | \b (?:and|not|on|or|where) \b [ (]*               # a condition that starts with
      (?: \$ | false\b | null\b                         #   a placeholder or a constant,
        | \w+ [ ] (?: [=<>] | is\b )                    #   or with a comparison of a single word
      )
    """,
    re.VERBOSE,
)

#: The planner removes a subquery if a condition outside it is never true.
_CONSTANT_CONDITION = re.compile(
    r"""
    \b (?:and|on|where) \b [ (]*  # a condition that starts with
    (?: \$ | false\b | null\b )   # a placeholder or a constant
    """,
    re.VERBOSE,
)

#: A locking clause of SELECT, which requires the UPDATE privilege.
_LOCKING_CLAUSE = re.compile(r"\bfor (?:no key update|update|key share|share)\b")


class Reference(NamedTuple):
    """An object that a statement certainly uses, with case-folded names, and the privilege that this requires."""

    privilege: str
    schema: str | None
    name: str


def find_words(text: str) -> frozenset[str]:
    """Return the case-folded words of a text without their leading digits, EMPTY_WORD, and possibly CREATES_OBJECT.

    Words in string constants count, because a constant can be code or a name. Words in comments do not.
    """
    # Where a string with a backslash ends depends on the session's standard_conforming_strings.
    if ("--" in text or "/*" in text) and "\\" not in text:
        text = " ".join(token.text for token in tokenize(text))
    words = {EMPTY_WORD, *_split_words(text)}
    if "create" in words and _CREATE.search(text):
        words.add(CREATES_OBJECT)
    return frozenset(words)


@lru_cache(maxsize=100_000)
def get_keyword(name: str) -> str:
    """Return a word of a name that ``find_words`` finds in every text that contains the name."""
    if len(name.encode()) >= _TRUNCATED_LENGTH:
        return EMPTY_WORD
    return max(_split_words(name), key=len, default=EMPTY_WORD)


def find_command(text: str) -> str:
    """Return the first keyword of a statement in lowercase, or an empty string if the text has several statements.

    The server can record the query inside a utility statement with the whole string that the client sent.
    """
    if ";" in text and any(token.keyword == ";" for token in tokenize(text)[:-1]):
        return ""
    for token in scan(text):
        if token.keyword != "(":
            return token.keyword
    return ""


def manages_access(text: str) -> bool:
    """Return whether a statement manages roles or privileges, which uses no privilege on the objects that it names."""
    command = find_command(text)
    return command in _ACCESS_COMMANDS or f"{command} {get_token(tokenize(text), 1).keyword}" in _ACCESS_COMMANDS


def is_dynamic_code(source: str) -> bool:
    """Return whether the SQL or PL/pgSQL source of a function can run statements that it does not spell out."""
    if "\\" in source:
        words = set(_split_words(source))
    else:
        words = {token.text for token in tokenize(source) if token.is_identifier}
    return "execute" in words or any(map(_DYNAMIC_FUNCTIONS.fullmatch, words))


def is_dynamic_statement(text: str) -> bool:
    """Return whether a statement can run others that neither its text nor any stored code spells out."""
    tokens = tokenize(text)
    if find_command(text) != "do":
        return any(_DYNAMIC_FUNCTIONS.fullmatch(token.text) for token in tokens if token.is_identifier)
    for index, token in enumerate(tokens):
        if token.keyword == "language" and get_token(tokens, index + 1).text != "plpgsql":
            return True
        if token.kind == STRING and is_dynamic_code(token.text):
            return True
    return False


def hides_names(text: str | None) -> bool:
    """Return whether a statement may name objects that its text does not show."""
    return text is None or _UNICODE_ESCAPE in text.lower()


def contains_constant(text: str | None) -> bool:
    """Return whether a statement has a string constant that the server did not replace with a placeholder."""
    return text is not None and _CONSTANT.search(text) is not None


def make_statement_key(server: str, text: str | None, role: int) -> str:
    """Return the key of a role's statement in a snapshot, which stores no statement texts.

    A text with a constant is not hashed: the constant can be a password, and the checksum would confirm a guess.
    """
    content = b""
    if text is not None and not contains_constant(text):
        content = text.encode("utf-8", "surrogateescape")
    return f"{server} {role} {crc32(content):x} {len(content)}".lstrip()


def find_references(text: str) -> Iterator[Reference]:
    """Yield the tables and functions for which a statement certainly needed a privilege, if they exist."""
    if find_command(text) not in QUERY_COMMANDS:
        return
    tables = _find_tables(text)
    for table in tables:
        for privilege in _list_privileges(table, text):
            yield Reference(privilege, table.schema, table.name)

    tokens = tokenize(text)
    # Tables and keywords can precede a parenthesis too.
    other_names = {"and", "as", "from", "in", "on", "or", "using", "values", *(table.name for table in tables)}
    for index, token in enumerate(tokens):
        if token.text not in other_names and _is_function_call(tokens, index):
            is_qualified = get_token(tokens, index - 1).keyword == "."
            yield Reference("EXECUTE", get_token(tokens, index - 2).text if is_qualified else None, token.text)


def find_insert_only(text: str) -> frozenset[str]:
    """Return the keyword of the table into which a statement inserts without reading it, if there is one."""
    command = find_command(text)
    if command not in ("insert", "copy") or "\\" in text:
        return frozenset()
    tables = _find_tables(text)
    reading = {"where"} if command == "copy" else {"conflict", "returning"}
    if not tables or tables[0].privilege != "INSERT" or any(token.keyword in reading for token in tokenize(text)):
        return frozenset()
    keyword = get_keyword(tables[0].name)
    if keyword == EMPTY_WORD or _split_words(text).count(keyword) != 1:
        return frozenset()
    return frozenset([keyword])


def find_merged_statements(text: str, *, always_finds_rows: bool) -> set[BlindSpot]:
    """Return the privileges that statements with this text may have used on tables that it does not name.

    In PostgreSQL 18 and later, the query ID covers a table's alias or, without one, its unqualified name. The entry for
    ``FROM a AS x`` thus also counts ``FROM b AS x``, and the entry for ``FROM a`` also counts ``FROM b AS a``. The
    former is common, so it is ruled out only for tables that no query plan has included.

    Args:
        text: The text of the entry.
        always_finds_rows: Whether the entry has at least as many rows as calls. If not, an UPDATE or DELETE of another
            table may have left nothing but a scan.
    """
    if find_command(text) not in QUERY_COMMANDS - {"truncate"}:
        return set()
    keywords = " ".join(token.keyword or "name" for token in tokenize(text))
    locks_rows = _LOCKING_CLAUSE.search(keywords) is not None
    is_copy = find_command(text) == "copy" and not keywords.startswith("copy (")
    tables = [] if is_copy else _find_tables(text)
    only_inserts = bool(find_insert_only(text))
    alias_activity = _find_alias_activity(keywords, len(tables))
    spots: set[BlindSpot] = set()
    for table in tables:
        if table.name.startswith("pg_") or table.schema == "information_schema":
            # Only the simplest of the catalog queries that drivers run can have the shape of another query.
            if len(tables) == 1 and " where " not in keywords:
                spots.add(BlindSpot("SELECT", READ, "merged_statements"))
            continue
        privileges = _list_privileges(table, text)
        if not only_inserts or table.privilege != "INSERT":
            privileges.add("SELECT")
        if locks_rows or (table.privilege == "INSERT" and " do update " in keywords):
            privileges.add("UPDATE")
        spots.update(_list_merged_spots(table, privileges, alias_activity, always_finds_rows=always_finds_rows))
    return spots


def find_copied_table(text: str) -> tuple[str, str] | None:
    """Return the schema and name in ``COPY schema.table TO``, which scans that table exactly once."""
    if find_command(text) != "copy" or get_token(tokenize(text), 1).keyword == "(":
        return None
    for table in _find_tables(text):
        if table.privilege == "SELECT" and table.schema is not None:
            return table.schema, table.name
    return None


def find_renames(text: str) -> Iterator[tuple[str, str]]:
    """Yield the old and the new name in ALTER ... RENAME TO. Earlier statement texts keep the old name forever."""
    if "rename" not in text.lower():
        return
    tokens = tokenize(text)
    if find_command(text) == "do":
        tokens = tokenize(" ".join(token.text for token in tokens if token.kind == STRING))
    # A function's name precedes its argument list.
    name = ""
    depth = 0
    for index, token in enumerate(tokens):
        depth = max(0, depth + {"(": 1, ")": -1}.get(token.keyword, 0))
        if token.keyword == "rename" and get_token(tokens, index + 1).keyword == "to":
            yield name, get_token(tokens, index + 2).text
        elif token.is_identifier and depth == 0:
            name = token.text


def find_temporary_table(text: str) -> str | None:
    """Return the name of the temporary table or view that a statement creates, if any."""
    tokens = tokenize(text)
    for index, token in enumerate(tokens):
        following = get_token(tokens, index + 1).keyword
        if token.text == "pg_temp" and following == ".":
            return get_token(tokens, index + 2).text
        if token.keyword not in ("temp", "temporary"):
            continue
        if following in ("table", "view"):
            offset = 5 if get_token(tokens, index + 2).keyword == "if" else 2
            return get_token(tokens, index + offset).text
        if get_token(tokens, index - 1).keyword == "into":
            return get_token(tokens, index + 1).text
    return None


def _is_function_call(tokens: tuple[Token, ...], index: int) -> bool:
    """Return whether a name precedes arguments, rather than the columns of an alias or the modifiers of a type."""
    if not tokens[index].is_identifier or get_token(tokens, index + 1).keyword != "(":
        return False
    return get_token(tokens, index - 1).keyword not in ("as", "with", "recursive", ")", ":")


@lru_cache(maxsize=1)
def _find_tables(text: str) -> list[TableReference]:
    return find_tables(text)


def _list_privileges(table: TableReference, text: str) -> set[str]:
    if table.privilege != MERGE:
        return {table.privilege}
    return set(_find_merge_privileges(text))


@lru_cache(maxsize=1)
def _find_merge_privileges(text: str) -> frozenset[str]:
    """Return the privileges that a statement's MERGE actions need. It is cached because there can be many targets."""
    tokens = tokenize(text)
    privileges = set()
    for token, action in zip(tokens, tokens[1:]):
        if token.keyword == "then" and action.keyword in ("insert", "update", "delete"):
            privileges.add(action.keyword.upper())
    return frozenset(privileges)


def _find_alias_activity(keywords: str, table_count: int) -> str:
    """Return the activity that a statement is sure to cause on a table that it reads."""
    subquery = keywords.find("from (")
    if subquery >= 0 and _CONSTANT_CONDITION.search(keywords, subquery):
        return ANY_TABLE
    has_several_sources = table_count > 1 or keywords.count("select ") > 1 or " , " in keywords.partition(" from ")[2]
    if has_several_sources or _MAY_SKIP_SCAN.search(keywords):
        return PLANNED
    return READ


def _list_merged_spots(
    table: TableReference, privileges: set[str], alias_activity: str, *, always_finds_rows: bool
) -> Iterator[BlindSpot]:
    is_insert = table.privilege in ("INSERT", MERGE)
    for privilege in privileges:
        if table.has_alias:
            # The target of an INSERT is not part of any scan.
            activity = ANY_TABLE if is_insert else alias_activity
        elif table.privilege == "INSERT" or privilege == "INSERT":
            activity = INSERTED
        elif always_finds_rows and privilege == table.privilege:
            activity = WRITTEN.get(privilege, READ)
        else:
            activity = READ
        yield BlindSpot(privilege, activity, "merged_statements")


def _split_words(text: str) -> list[str]:
    return [word.lstrip("0123456789") for word in _WORD.findall(text.casefold())]
