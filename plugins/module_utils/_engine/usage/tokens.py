# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Split SQL and PL/pgSQL into tokens, following the rules of PostgreSQL's ``scan.l``."""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import lru_cache
from typing import NamedTuple

#: The kinds of tokens. A WORD is a keyword or an unquoted identifier, and a NAME is a quoted identifier.
WORD = "word"
NAME = "name"
STRING = "string"
SYMBOL = "symbol"

# PostgreSQL treats every non-ASCII character as a letter. An unterminated token extends to the end of the text, which
# keeps the time linear.
_TOKEN = re.compile(
    r"""
      (?P<comment> --[^\n\r]* | /\* )
    | (?P<string> e'(?:[^'\\]|\\.|'')*'? | '(?:[^']|'')*'? )
    | (?P<name> "(?:[^"]|"")*"? )
    | (?P<dollar> \$ (?:[a-z_\x80-\U0010ffff][0-9a-z_\x80-\U0010ffff]*)? \$ )
    | (?P<word> [a-z_\x80-\U0010ffff][0-9a-z_$\x80-\U0010ffff]* )
    | (?P<symbol> \$?[0-9]+ | \S )
    """,
    re.VERBOSE | re.DOTALL | re.IGNORECASE | re.ASCII,
)

_COMMENT_DELIMITER = re.compile(r"/\*|\*/")


class Token(NamedTuple):
    """A token. The text is case-folded, and has no quotes."""

    kind: str
    text: str

    @property
    def keyword(self) -> str:
        """The text of a word or a symbol, or an empty string for a token that was quoted."""
        return self.text if self.kind in (WORD, SYMBOL) else ""

    @property
    def is_identifier(self) -> bool:
        """Whether the token can name an object."""
        return self.kind in (WORD, NAME)


#: Stands for the tokens before the first and after the last.
NO_TOKEN = Token(SYMBOL, "")


@lru_cache(maxsize=16)
def tokenize(text: str) -> tuple[Token, ...]:
    """Return the tokens of a string, without its comments. Any input is accepted."""
    return tuple(scan(text))


def scan(text: str) -> Iterator[Token]:
    """Yield the tokens of ``tokenize`` one by one."""
    position = 0
    while match := _TOKEN.search(text, position):
        kind = str(match.lastgroup)
        value = match[0]
        position = match.end()
        if kind == "dollar":
            end = text.find(value, position)
            if end < 0:
                end = len(text)
            yield Token(STRING, text[position:end].casefold())
            position = end + len(value)
        elif value == "/*":
            position = _skip_comment(text, position)
        elif kind != "comment":
            yield Token(kind, _unquote(kind, value).casefold())


def get_token(tokens: tuple[Token, ...], index: int) -> Token:
    """Return the token at an index, or NO_TOKEN if there is none."""
    return tokens[index] if 0 <= index < len(tokens) else NO_TOKEN


def _skip_comment(text: str, position: int) -> int:
    """Return the position after a block comment. Such comments nest."""
    depth = 1
    for delimiter in _COMMENT_DELIMITER.finditer(text, position):
        depth += 1 if delimiter[0] == "/*" else -1
        if depth == 0:
            return delimiter.end()
    return len(text)


def _unquote(kind: str, value: str) -> str:
    if kind == NAME:
        return value[1:].removesuffix('"').replace('""', '"')
    if kind == STRING:
        return value.partition("'")[2].removesuffix("'").replace("''", "'")
    return value
