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

from .model import NOT_PLANNED, NOT_SCANNED, POSSIBLY_SCANNED

#: PostgreSQL treats every non-ASCII character as a letter.
_WORD = re.compile(r"[0-9a-z_\x80-\U0010ffff]+")

#: A name of this many bytes may have been truncated: the server cuts at 63 bytes, but not inside a character.
_TRUNCATED_LENGTH = 60

#: The word that every text contains. It is the keyword of names that cannot be searched for.
EMPTY_WORD = ""

#: The prefix of an identifier with Unicode escapes, which can spell any name: U&"\0061" is "a".
_UNICODE_ESCAPE = 'u&"'

#: The start of a string constant. A placeholder such as ``$1`` does not match.
_CONSTANT = re.compile(r"'|\$(?:[^\W\d]\w*)?\$")

#: Comments and string constants. Quoted identifiers also match, because they can contain the delimiters of either.
_COMMENT_OR_CONSTANT = re.compile(
    r"\"(?:[^\"]|\"\")*\"|--[^\n]*|/\*.*?\*/|'(?:[^']|'')*'|\$(\w*)\$.*?\$\1\$", re.DOTALL
)
_QUOTED = re.compile(r'"(?:[^"]|"")*"')

_NAME = r'(?:"(?:[^"]|"")+"|[a-z_\x80-\U0010ffff][\w$\x80-\U0010ffff]*)'
_PATH = rf"(?P<path>{_NAME}(?:\s*\.\s*{_NAME})*)"

#: The tokens that can appear between a table's name and its alias.
_BEFORE_ALIAS = r"[\s)*]*(?:\bas\b\s*)?"

#: A table, with the keyword before it and the token after it.
_TABLE = re.compile(
    rf"\b(?P<verb>delete\s+from|from|join|using|into|update|truncate(?:\s+table)?|copy|table)\b\s*(?:only\b\s*)?[(\s]*"
    rf"{_PATH}{_BEFORE_ALIAS}(?=(?P<next>{_NAME}|\()|)"
)

#: A further table in a FROM list, with the token after it.
_FROM_LIST_ITEM = re.compile(rf",\s*(?:(?:only|lateral)\b\s*)?[(\s]*{_PATH}{_BEFORE_ALIAS}(?=(?P<next>{_NAME}|\()|)")

#: The keywords that can follow the name of a table or column. Any other word is an alias.
_NON_ALIASES = frozenset(
    [
        "and",
        "asc",
        "cross",
        "default",
        "desc",
        "else",
        "end",
        "except",
        "fetch",
        "for",
        "from",
        "full",
        "group",
        "having",
        "in",
        "inner",
        "intersect",
        "is",
        "join",
        "left",
        "like",
        "limit",
        "natural",
        "nulls",
        "offset",
        "on",
        "or",
        "order",
        "overriding",
        "returning",
        "right",
        "select",
        "set",
        "tablesample",
        "then",
        "to",
        "union",
        "using",
        "values",
        "when",
        "where",
        "window",
        "with",
    ]
)

_PRIVILEGES = {"update": "UPDATE", "into": "INSERT", "delete": "DELETE", "truncate": "TRUNCATE"}

#: Commands without a query. They name tables after keywords that have another meaning in a query.
_WITHOUT_QUERY = ("alter", "comment", "drop", "grant", "lock", "revoke", "truncate")

#: Constructs with which a statement can finish without scanning a table that it names, because another table is empty
#: or because of a constant, as in LIMIT 0 or WHERE false.
_MAY_SKIP_SCAN = re.compile(
    r"^\s*(?:declare|explain|prepare)\b|\b(?:fetch|join|limit|using)\b|\bselect\b.*\bselect\b|\bupdate\b.*\bfrom\b"
    r"|\bis\s+null\b|\bctid\b|\b(?:and|not|on|or|where)\b[\s(]*(?:\$|false\b|null\b|\w+\s*(?:[=<>]|\bis\b))",
    re.DOTALL,
)

#: The planner removes a subquery in FROM if a condition outside it is never true.
_MAY_DROP_SUBQUERY = re.compile(r"\bfrom\s*\(.*\b(?:and|on|where)\b[\s(]*(?:\$|false\b|null\b)", re.DOTALL)

#: The target of INSERT or COPY, and the clauses that make the statement read it.
_TARGET = re.compile(rf"(?:insert\s+into|copy)\s+{_PATH}")
_READS_TARGET = re.compile(r"\b(?:conflict|returning)\b|^copy\b(?!.*\bfrom\b)|^copy\b.*\bwhere\b", re.DOTALL)

_RENAMES = re.compile(rf"({_NAME})\s+rename\s+to\s+({_NAME})")


class Reference(NamedTuple):
    """An object that a statement certainly uses, with case-folded names, and the privilege that this requires."""

    privilege: str
    schema: str | None
    name: str


def find_words(text: str) -> frozenset[str]:
    """Return the case-folded words of a text without their leading digits, and EMPTY_WORD."""
    return frozenset([EMPTY_WORD, *_split_words(text)])


@lru_cache(maxsize=100_000)
def get_keyword(name: str) -> str:
    """Return a word of a name that ``find_words`` finds in every text that contains the name."""
    if len(name.encode()) >= _TRUNCATED_LENGTH:
        return EMPTY_WORD
    return max(_split_words(name), key=len, default=EMPTY_WORD)


def find_command(text: str) -> str:
    """Return the first word of a statement in uppercase, ignoring comments."""
    match = re.search("[a-z]+", _normalize(text))
    return match.group().upper() if match else ""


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
    """Yield the names that a statement uses in the position of a table."""
    normalized = _normalize(text)
    for match in _TABLE.finditer(normalized):
        keyword = _get_table_keyword(match)
        is_function_call = match["next"] == "(" and keyword not in ("into", "copy")
        if is_function_call:
            continue
        privilege = _PRIVILEGES.get(keyword, "SELECT")
        if keyword == "copy" and " from " in _QUOTED.sub("", normalized):
            privilege = "INSERT"
        schema, name = _split_path(match["path"])
        yield Reference(privilege, schema, name)


def find_insert_only(text: str) -> frozenset[str]:
    """Return the keyword of the table into which a statement inserts without reading it, if there is one."""
    normalized = _normalize(text).lstrip("( \n\t")
    target = _TARGET.match(normalized)
    if target is None or _READS_TARGET.search(_QUOTED.sub("", normalized)):
        return frozenset()
    _schema, name = _split_path(target["path"])
    keyword = get_keyword(name)
    if keyword == EMPTY_WORD or _split_words(normalized).count(keyword) != 1:
        return frozenset()
    return frozenset([keyword])


def find_merged_privileges(text: str) -> dict[str, int]:
    """Return the privileges that statements with this text may have used on tables that it does not name.

    In PostgreSQL 18 and later, statements that differ only in a table share one entry if they give it the same alias.

    Returns:
        Each privilege with the highest ``TableActivity.level`` that such a table can still have.
    """
    normalized = _normalize(text).strip("( \n\t")
    if normalized.startswith(_WITHOUT_QUERY):
        return {}
    from_position = normalized.find("from")
    from_list = list(_FROM_LIST_ITEM.finditer(normalized, from_position)) if from_position >= 0 else []
    aliased = _find_aliased_privileges(normalized, from_list)
    if not aliased:
        return {}

    # The target of an INSERT is not part of any scan.
    if "INSERT" in aliased or _MAY_DROP_SUBQUERY.search(normalized):
        level = NOT_PLANNED
    elif from_list or _MAY_SKIP_SCAN.search(normalized):
        level = NOT_SCANNED
    else:
        level = POSSIBLY_SCANNED

    tokens = set(normalized.split())
    privileges = {"SELECT", *aliased}
    if tokens & {"update", "share"}:
        privileges.add("UPDATE")
    if "merge" in tokens:
        privileges |= {"INSERT", "UPDATE", "DELETE"}
    return dict.fromkeys(privileges, level)


def find_renames(text: str) -> Iterator[tuple[str, str]]:
    """Yield the old and the new name in ALTER ... RENAME TO. Earlier statement texts keep the old name forever."""
    if "rename" in text.lower():
        for old, new in _RENAMES.findall(_normalize(text)):
            yield _unquote(old), _unquote(new)


def _find_aliased_privileges(normalized: str, from_list: list[re.Match[str]]) -> set[str]:
    """Return the privileges that a statement requires on tables that have an alias."""
    privileges = set()
    for match in _TABLE.finditer(normalized):
        keyword = _get_table_keyword(match)
        if keyword not in ("copy", "table") and _has_alias(match):
            privileges.add(_PRIVILEGES.get(keyword, "SELECT"))
    if any(map(_has_alias, from_list)):
        privileges.add("SELECT")
    return privileges


def _has_alias(match: re.Match[str]) -> bool:
    """Return whether a match is a user table with an alias. The "table" in DO UPDATE SET is not one."""
    if match["path"] == "set" or match["path"].startswith("pg_"):
        return False
    following = match["next"]
    return following is not None and following != "(" and following not in _NON_ALIASES


def _get_table_keyword(match: re.Match[str]) -> str:
    return match["verb"].split()[0]


def _split_words(text: str) -> list[str]:
    return [word.lstrip("0123456789") for word in _WORD.findall(text.casefold())]


@lru_cache(maxsize=1)
def _normalize(text: str) -> str:
    """Return a case-folded text without comments and string constants."""
    folded = text.casefold()
    if not any(delimiter in folded for delimiter in ("'", "--", "/*", "$$")):
        return folded
    return _COMMENT_OR_CONSTANT.sub(_keep_identifier, folded)


def _keep_identifier(match: re.Match[str]) -> str:
    return match[0] if match[0].startswith('"') else " "


def _split_path(path: str) -> tuple[str | None, str]:
    """Return the schema, if any, and the name in a possibly qualified name."""
    names = [_unquote(name) for name in re.findall(_NAME, path)]
    if len(names) == 1:
        return None, names[0]
    return names[-2], names[-1]


def _unquote(name: str) -> str:
    if name.startswith('"'):
        return name[1:-1].replace('""', '"')
    return name
