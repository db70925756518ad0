# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Split a routine's signature into its name and the text of each input type.

Only the server knows which type a text means. Argument names, modes and defaults, which ``to_regtype`` would not
understand, are dropped here.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator

_TOKEN = re.compile(r'"(?:[^"]|"")*"|\'(?:[^\']|\'\')*\'|[^\W\d][\w$]*|\d+|::|[^\s\w]', re.UNICODE)

#: The first two words of type names that have several (PostgreSQL's grammar, "Typename"). The first one is never an
#: argument's name.
_TWO_WORDS = re.compile(
    r"double precision|(bit|char|character) varying|national (char|character)|time(stamp)? with(out)?"
    r"|interval (year|month|day|hour|minute|second)"
)
_MODES = {"in", "out", "inout", "variadic"}


def split_signature(text: str) -> Iterator[tuple[str, tuple[str, ...]]]:
    """Yield each way to read ``name(type, ...)``, the likeliest first. The name can contain parentheses itself."""
    if not text.endswith(")"):
        return
    for match in re.finditer(r"\(", text):
        arguments = parse_arguments(text[match.end() : -1])
        if arguments is not None:
            yield text[: match.start()], arguments


def parse_arguments(text: str) -> tuple[str, ...] | None:
    """Return the input types of an argument list, None if it is none. ``*``, as in ``count(*)``, is no argument."""
    if text.strip() in ("", "*"):
        return ()
    every = _TOKEN.findall(text)
    if '"' in every or not _is_balanced(every):
        return None  # the text begins inside a name with a quote or a parenthesis
    types: list[str] = []
    for tokens in _split_at_commas(every):
        mode = tokens[0].lower() if len(tokens) > 1 else ""
        if mode in _MODES:
            tokens = tokens[1:]
            if mode == "in" and len(tokens) > 1 and tokens[0].lower() == "out":
                tokens = tokens[1:]
        if mode == "out":
            continue
        tokens = _without_name(_without_default(tokens))
        if not tokens or not _is_word(tokens[0]):
            return None
        types.append(_join(tokens))
    return tuple(types)


def _is_balanced(tokens: Iterable[str]) -> bool:
    depth = 0
    for token in tokens:
        depth += {"(": 1, ")": -1}.get(token, 0)
        if depth < 0:
            return False
    return depth == 0


def _split_at_commas(tokens: Iterable[str]) -> list[list[str]]:
    """Return the tokens between the commas that are outside of parentheses."""
    parts: list[list[str]] = [[]]
    depth = 0
    for token in tokens:
        depth += {"(": 1, ")": -1}.get(token, 0)
        if token == "," and depth == 0:
            parts.append([])
        else:
            parts[-1].append(token)
    return parts


def _without_default(tokens: list[str]) -> list[str]:
    for position, token in enumerate(tokens):
        if token == "=" or token.lower() == "default":
            return tokens[:position]
    return tokens


def _is_word(token: str) -> bool:
    return token[0] == '"' or token[0].isalpha() or token[0] == "_"


def _without_name(tokens: list[str]) -> list[str]:
    """Drop an argument's name: a word before another word, unless both belong to the type's name."""
    if len(tokens) < 2 or not (_is_word(tokens[0]) and _is_word(tokens[1])):
        return tokens
    is_type = tokens[1].lower() == "array" or _TWO_WORDS.fullmatch(" ".join(tokens[:2]).lower())
    return tokens if is_type else tokens[1:]


def _join(tokens: list[str]) -> str:
    """Put the type's text together again, with spaces only between words."""
    text = ""
    for before, token in zip(["", *tokens], tokens):
        text += f" {token}" if before and (_is_word(before) or before == ")") and _is_word(token) else token
    return text


def list_argument_types(names: Iterable[str]) -> list[str]:
    """Return the text of every type in these signatures, each once."""
    texts = {argument for name in names for _routine, arguments in split_signature(name) for argument in arguments}
    return sorted(texts)
