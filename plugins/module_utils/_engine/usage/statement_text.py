# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find out what a statement in ``pg_stat_statements`` can have used, from its text alone.

Everybody who may log in writes these texts, and to parse one on the server can run functions. So nothing here is ever
sent there. A statement can only use what its text names, or what something that it names uses in turn. That finds too
much at times (a column with the name of a table), but never too little.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import lru_cache
from typing import NamedTuple

#: PostgreSQL takes every character outside of ASCII for a letter.
_PART = re.compile(r"[0-9a-z_\x80-\U0010ffff]+")

#: Longer names are cut off after 63 bytes, but not inside a character. So a text can have more of a name than the
#: catalog.
_LONGEST_NAME = 60

#: What every text contains.
ANYWHERE = ""

#: An escaped name can have any letters: U&"\0061" is "a".
_ESCAPED = 'u&"'

#: Comments and constants, which can contain anything, and quoted names, which can contain their signs.
_NOISE = re.compile(r"\"(?:[^\"]|\"\")*\"|--[^\n]*|/\*.*?\*/|'(?:[^']|'')*'|\$(\w*)\$.*?\$\1\$", re.DOTALL)
_QUOTED = re.compile(r'"(?:[^"]|"")*"')

_NAME = r'(?:"(?:[^"]|"")+"|[a-z_\x80-\U0010ffff][\w$\x80-\U0010ffff]*)'
_PATH = rf"(?P<path>{_NAME}(?:\s*\.\s*{_NAME})*)"

#: What can stand between the name of a table and another name for it.
_BETWEEN = r"[\s)*]*(?:\bas\b\s*)?"

#: A table after the word that says what happens to it, and the word behind it.
_TABLE = re.compile(
    rf"\b(?P<verb>delete\s+from|from|join|using|into|update|truncate(?:\s+table)?|copy|table)\b\s*(?:only\b\s*)?[(\s]*"
    rf"{_PATH}{_BETWEEN}(?=(?P<next>{_NAME}|\()|)"
)

#: Another table in the list after FROM, and the word behind it.
_LISTED = re.compile(rf",\s*(?:(?:only|lateral)\b\s*)?[(\s]*{_PATH}{_BETWEEN}(?=(?P<next>{_NAME}|\()|)")

#: Words that can follow the name of a table or column. All others are a new name for it.
_FOLLOWING = frozenset(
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

#: Statements without a query. They name tables after words that mean something else in a query.
_WITHOUT_QUERY = ("alter", "comment", "drop", "grant", "lock", "revoke", "truncate")

#: How a statement can end without reading a table that it names: because another one is empty, or because of a constant
#: such as in LIMIT 0 or WHERE false.
_SKIPS = re.compile(
    r"^\s*(?:declare|explain|prepare)\b|\b(?:fetch|join|limit|using)\b|\bselect\b.*\bselect\b|\bupdate\b.*\bfrom\b"
    r"|\bis\s+null\b|\bctid\b|\b(?:and|not|on|or|where)\b[\s(]*(?:\$|false\b|null\b|\w+\s*(?:[=<>]|\bis\b))",
    re.DOTALL,
)

#: The planner removes a query in FROM if a condition outside of it is never true.
_VANISHES = re.compile(r"\bfrom\s*\(.*\b(?:and|on|where)\b[\s(]*(?:\$|false\b|null\b)", re.DOTALL)

#: The table that a statement adds rows to, and what makes it read that table.
_TARGET = re.compile(rf"(?:insert\s+into|copy)\s+{_PATH}")
_READS_TARGET = re.compile(r"\b(?:conflict|returning)\b|^copy\b(?!.*\bfrom\b)|^copy\b.*\bwhere\b", re.DOTALL)

_RENAMES = re.compile(rf"({_NAME})\s+rename\s+to\s+({_NAME})")


class Reference(NamedTuple):
    """A table that a statement names as such, folded. ``privilege``: what the statement needs on it."""

    privilege: str
    schema: str | None
    name: str


def fold(text: str) -> str:
    """Return a text without upper case, always the same for the same letters."""
    return text.casefold()


def find_words(text: str) -> frozenset[str]:
    """Return the parts of all names in a text."""
    return frozenset([ANYWHERE, *(part.lstrip("0123456789") for part in _PART.findall(fold(text)))])


def find_verb(text: str) -> str:
    """Return the first word of a statement, such as SELECT, whatever comments are before it."""
    match = re.search("[a-z]+", _clean(text))
    return match.group().upper() if match else ""


@lru_cache(maxsize=100_000)
def get_part(name: str) -> str:
    """Return the part of a name that ``find_words`` finds in every text with this name."""
    if len(name.encode()) >= _LONGEST_NAME:
        return ANYWHERE
    return max((part.lstrip("0123456789") for part in _PART.findall(fold(name))), key=len, default=ANYWHERE)


def hides_names(text: str | None) -> bool:
    """Return whether a statement can name what its text does not show."""
    return text is None or _ESCAPED in text.lower()


@lru_cache(maxsize=1)
def _clean(text: str) -> str:
    """Return a text without comments and constants, folded."""
    plain = fold(text)
    if not any(sign in plain for sign in ("'", "--", "/*", "$$")):
        return plain
    return _NOISE.sub(lambda match: match[0] if match[0].startswith('"') else " ", plain)


def find_references(text: str) -> Iterator[Reference]:
    """Return tables that a statement names as such."""
    plain = _clean(text)
    for match in _TABLE.finditer(plain):
        if match["next"] != "(" or match["verb"] in ("into", "copy"):
            verb = match["verb"].split()[0]
            privilege = _PRIVILEGES.get(verb, "SELECT")
            if verb == "copy" and " from " in _QUOTED.sub("", plain):
                privilege = "INSERT"
            yield Reference(privilege, *_split_path(match["path"]))


def _unquote(name: str) -> str:
    return name[1:-1].replace('""', '"') if name.startswith('"') else name


def _split_path(path: str) -> tuple[str | None, str]:
    """Return the schema and the name of an object."""
    names = [_unquote(name) for name in re.findall(_NAME, path)]
    return (names[-2] if len(names) > 1 else None), names[-1]


def find_added(text: str) -> frozenset[str]:
    """Return the name of the table if a statement adds rows to it and does not read it."""
    plain = _clean(text).lstrip("( \n\t")
    target = _TARGET.match(plain)
    if target is None or _READS_TARGET.search(_QUOTED.sub("", plain)):
        return frozenset()
    part = get_part(_split_path(target["path"])[1])
    once = [word.lstrip("0123456789") for word in _PART.findall(plain)].count(part) == 1
    return frozenset((part,)) if once and part != ANYWHERE else frozenset()


def find_hidden(text: str) -> dict[str, int]:
    """Return the privileges that statements with this text can have used on other tables than it names.

    From PostgreSQL 18 on, statements that only differ in a table are one if it has the same new name in all of them.
    The numbers say what the statistics of such a table prove: 1 if the statement reads it, 2 if it is at least in the
    plan, 3 if neither is certain.
    """
    plain = _clean(text).strip("( \n\t")
    if plain.startswith(_WITHOUT_QUERY):
        return {}
    begin = plain.find("from")
    found = [(match["verb"].split()[0], match) for match in _TABLE.finditer(plain)]
    listed = [("from", match) for match in _LISTED.finditer(plain, begin)] if begin >= 0 else []
    renamed = {
        _PRIVILEGES.get(verb, "SELECT")
        for verb, match in (*found, *listed)
        if match["next"] not in (None, "(", *_FOLLOWING)
        and verb not in ("copy", "table")
        and match["path"] != "set"
        and not match["path"].startswith("pg_")
    }
    if not renamed:
        return {}
    level = 2 if listed or _SKIPS.search(plain) else 1
    # No plan reads the table that rows go into.
    level = 3 if "INSERT" in renamed or _VANISHES.search(plain) else level
    words = set(plain.split())
    privileges = {"SELECT", *renamed}
    if words & {"update", "share"}:
        privileges.add("UPDATE")
    if "merge" in words:
        privileges |= {"INSERT", "UPDATE", "DELETE"}
    return dict.fromkeys(privileges, level)


def find_renamed(text: str) -> Iterator[tuple[str, str]]:
    """Return old and new names from an ALTER ... RENAME TO. Texts from before have the old ones for good."""
    if "rename" in text.lower():
        for old, new in _RENAMES.findall(_clean(text)):
            yield _unquote(old), _unquote(new)
