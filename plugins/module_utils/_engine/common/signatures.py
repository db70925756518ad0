# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Split a routine's signature into its name and its input types.

Only the server can resolve a type name. Argument names, modes and defaults are removed here, because ``to_regtype``
does not accept them.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from itertools import islice

from .text_checks import NAME_BYTES

_TOKEN = re.compile(r'"(?:[^"]|"")*"|\'(?:[^\']|\'\')*\'|[^\W\d][\w$]*|\d+|::|[^\s\w]', re.UNICODE)

#: The first two words of multiword type names ("Typename" in gram.y). The first word is never an argument name.
_TWO_WORDS = re.compile(
    r"double precision|(bit|char|character) varying|national (char|character)|time(stamp)? with(out)?"
    r"|interval (year|month|day|hour|minute|second)"
)
_MODES = {"in", "out", "inout", "variadic"}
_DEPTH_CHANGES = {"(": 1, ")": -1}


def split_signature(text: str) -> Iterator[tuple[str, tuple[str, ...]]]:
    """Yield each way to parse ``name(type, ...)`` into a name and its input types, the most likely one first.

    There can be several, because the name itself can contain parentheses.
    """
    if not text.endswith(")"):
        return
    # Even a name that consists only of parentheses cannot have more of them than NAME_BYTES.
    for match in islice(re.finditer(r"\(", text), NAME_BYTES + 1):
        arguments = parse_arguments(text[match.end() : -1])
        if arguments is not None:
            yield text[: match.start()], arguments


def list_argument_types(names: Iterable[str]) -> list[str]:
    """Return the distinct type names in all possible parses of these signatures, sorted."""
    types: set[str] = set()
    for name in names:
        for _routine, arguments in split_signature(name):
            types.update(arguments)
    return sorted(types)


def parse_arguments(text: str) -> tuple[str, ...] | None:
    """Return the input types of an argument list, or None if it is malformed. ``count(*)`` has no input types."""
    if text.strip() in ("", "*"):
        return ()
    all_tokens = _TOKEN.findall(text)
    if '"' in all_tokens or not _is_balanced(all_tokens):
        # The list starts inside a routine name that contains a quote or a parenthesis.
        return None
    types = []
    for argument in _split_at_commas(all_tokens):
        mode, tokens = _split_mode(argument)
        if mode == "out":
            continue
        tokens = _strip_name(_strip_default(tokens))
        if not tokens or not _is_word(tokens[0]):
            return None
        types.append(_join_tokens(tokens))
    return tuple(types)


def _is_balanced(tokens: Iterable[str]) -> bool:
    depth = 0
    for token in tokens:
        depth += _DEPTH_CHANGES.get(token, 0)
        if depth < 0:
            return False
    return depth == 0


def _split_at_commas(tokens: Iterable[str]) -> list[list[str]]:
    """Split tokens at the commas that are outside parentheses."""
    parts: list[list[str]] = [[]]
    depth = 0
    for token in tokens:
        depth += _DEPTH_CHANGES.get(token, 0)
        if token == "," and depth == 0:
            parts.append([])
        else:
            parts[-1].append(token)
    return parts


def _split_mode(tokens: list[str]) -> tuple[str, list[str]]:
    """Return an argument's mode in lowercase, and its remaining tokens."""
    if len(tokens) < 2 or tokens[0].lower() not in _MODES:
        return "in", tokens
    mode = tokens[0].lower()
    if mode == "in" and len(tokens) > 2 and tokens[1].lower() == "out":
        return "inout", tokens[2:]
    return mode, tokens[1:]


def _strip_default(tokens: list[str]) -> list[str]:
    for position, token in enumerate(tokens):
        if token == "=" or token.lower() == "default":
            return tokens[:position]
    return tokens


def _strip_name(tokens: list[str]) -> list[str]:
    """Remove the argument name: the first of two leading words, unless both belong to the type name."""
    if len(tokens) < 2 or not _is_word(tokens[0]) or not _is_word(tokens[1]):
        return tokens
    first_two = " ".join(tokens[:2]).lower()
    if tokens[1].lower() == "array" or _TWO_WORDS.fullmatch(first_two):
        return tokens
    return tokens[1:]


def _is_word(token: str) -> bool:
    return token[0].isalpha() or token[0] in '"_'


def _join_tokens(tokens: list[str]) -> str:
    """Join the tokens of a type name, with a space only before a word that follows a word or ``)``."""
    text = tokens[0]
    for previous, token in zip(tokens, tokens[1:]):
        ends_word = _is_word(previous) or previous == ")"
        if ends_word and _is_word(token):
            text += " "
        text += token
    return text
