# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Settings of roles (ALTER ROLE ... SET): names and values as a manifest writes them, and as the catalog holds them.

A value is a tuple of texts: one for each element of a list that the server quotes, else exactly one. An empty tuple is
an empty list, which ALTER ROLE ... SET ... TO NULL stores from PostgreSQL 19 on.
"""

from __future__ import annotations

import re
from collections.abc import Sequence

from ..common.formatting import show_value
from ..common.text_checks import InvalidValue, check_name, check_text

Value = tuple[str, ...]

#: Lists of names. The server quotes their elements one by one (GUC_LIST_QUOTE in guc_tables.c) and folds those without
#: quotes to lower case (SplitIdentifierString).
_NAME_LISTS = frozenset({"search_path", "temp_tablespaces"})

#: Lists of words that the server keeps as they were written (GUC_LIST_INPUT alone), as far as a role can have them.
WORD_LISTS = frozenset(
    {
        "datestyle",
        "createrole_self_grant",
        "restrict_nonsystem_relation_kind",
        "wal_consistency_checking",
        "log_min_messages",  # from PostgreSQL 19 on; one word before
        "plpgsql.extra_errors",
        "plpgsql.extra_warnings",
    }
)

#: What PostgreSQL takes as a part of a parameter's name: any character beyond ASCII counts as a letter.
#: Python takes 8 ms to compile a range up to the last character.
_WORD = re.compile(r"(?:[A-Za-z_]|[^\x00-\x7f])(?:[\w$]|[^\x00-\x7f])*", re.ASCII)
_ELEMENT = re.compile(r'\s*(?:"((?:[^"]|"")*)"|([^\s",][^,]*)|)\s*(,|\Z)')


def fold_name(name: str) -> str:
    """A parameter's name as PostgreSQL compares it: it folds no more than ASCII."""
    return "".join(char.lower() if char.isascii() else char for char in name)


def parse_parameter_name(text: str) -> str:
    """A parameter's name, folded. An extension's has parts, each as long as a name may be."""
    for word in text.split("."):
        if not _WORD.fullmatch(word):
            raise InvalidValue(f"{show_value(text)} is not a parameter's name")
        check_name(word)
    return fold_name(text)


def is_custom(name: str) -> bool:
    """Whether the name has a class, as the parameters of extensions have: no server has to know it."""
    return "." in name


def is_quoted_list(name: str) -> bool:
    """Whether the server quotes the elements one by one. No function tells, and extensions cannot have such lists.

    Minor releases bring new lists of libraries, so these are known by their names: output_plugin_libraries is one.
    """
    return name in _NAME_LISTS or (name.endswith("_libraries") and not is_custom(name))


def parse_declared_value(name: str, text: str) -> Value:
    """A value as the manifest writes it. Elements of a list are literal, in double quotes where they need them."""
    check_text(text)
    if not is_quoted_list(name):
        return (text,)
    elements = _elements(name, text, folded=False)
    if "" in elements and (len(elements) > 1 or name not in _NAME_LISTS):
        raise InvalidValue(f"{show_value(text)} has an empty element: leave it out, or the whole setting")
    return elements


def _elements(name: str, text: str, *, folded: bool) -> Value:
    if not text.strip():
        # An empty name among names leads nowhere, and every version stores it. An empty library would end each login.
        return ("",) if name in _NAME_LISTS else ()
    found: list[str] = []
    position = 0
    while True:
        match = _ELEMENT.match(text, position)
        if match is None or (match.group(1) is None and match.group(2) is None):
            raise InvalidValue(
                f"{show_value(text)} is not a list: elements stand between commas, in double quotes where needed"
            )
        quoted, plain, end = match.groups()
        if quoted is not None:
            found.append(quoted.replace('""', '"'))
        else:
            found.append(fold_name(plain.rstrip()) if folded else plain.rstrip())
        if not end:
            return tuple(found)
        position = match.end()


def matches_stored_value(name: str, stored: str, wanted: Sequence[str]) -> bool:
    """Whether what the catalog holds for a setting is this value. Only lists can be written in several ways."""
    name = fold_name(name)
    if name in WORD_LISTS:
        return _words(stored) == _words(wanted[0])
    if not is_quoted_list(name):
        return tuple(wanted) == (stored,)
    try:
        # FROM CURRENT stores a list as the configuration file had it, unquoted names in any case.
        return _elements(name, stored, folded=name in _NAME_LISTS) == tuple(wanted)
    except InvalidValue:
        return False


def parse_stored_value(name: str, stored: str) -> Value:
    """The value that the catalog holds for a setting, as ALTER ROLE ... SET takes it."""
    name = fold_name(name)
    if not is_quoted_list(name):
        return (stored,)
    try:
        return _elements(name, stored, folded=name in _NAME_LISTS)
    except InvalidValue:
        return (stored,)


def _words(text: str) -> list[str]:
    return [fold_name(word.strip()) for word in text.split(",")]


def format_value(name: str, value: Sequence[str]) -> str:
    """A value as one text, the way the manifest writes it."""
    if not is_quoted_list(fold_name(name)):
        return value[0]
    return ", ".join(_quoted(element) for element in value)


def _quoted(element: str) -> str:
    return element if re.fullmatch("[a-z_][a-z0-9_]*", element) else '"{}"'.format(element.replace('"', '""'))
