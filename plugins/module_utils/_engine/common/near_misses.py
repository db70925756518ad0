# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Tell a name that matches nothing on purpose from a slip in the spelling of an existing one.

Many names may match nothing: a role is created, a retirement is done, a pattern waits for future objects. A slip in
such a name would silently create a twin or switch off a restriction.
"""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Collection, Container, Iterable
from functools import cached_property

from .escaping import is_visible
from .findings import Finding, join_names
from .formatting import show_value
from .grouping import group_by
from .patterns import NameIndex, is_pattern, matches, matches_any

_CURLY_QUOTES = "\u2018\u2019\u201a\u201c\u201d\u201e\u00ab\u00bb\u2039\u203a"
_QUOTES = _CURLY_QUOTES + "\"'`"

#: What a word processor substitutes for a hyphen and an apostrophe.
_TYPOGRAPHY = str.maketrans("\u2010\u2011\u2012\u2013\u2014\u2212\u2019", "------'")

#: The wildcards of regular expressions and of LIKE.
_OTHER_WILDCARD = re.compile(r"\.\*|%\*|%(?![a-z])")

#: The same for roles, where ``ext.*`` and ``*.*`` are patterns for logins such as ``ext.ann``.
_OTHER_ROLE_WILDCARD = re.compile(r"(?<![^\W_]|\*)\.\*|%\*|%(?![a-z])")

OTHER_OBJECT = "If a different one is meant, remove the name until it exists."

_PASTED_HINT = (
    "Retype it, with straight quotes if it needs any. "
    "If the name is meant that way, create it in SQL and take its entry from an export, or delete an obsolete entry."
)


def has_invisible_end(text: str) -> bool:
    """Return whether a string begins or ends with whitespace or another character that a reader cannot see."""
    ends = text[:1] + text[-1:]
    return " " in ends or not is_visible(ends)


def describe_pasting(name: str) -> str | None:
    """Return why a name or pattern looks as if it was pasted with its surroundings, or None if it does not."""
    if has_invisible_end(name):
        return "begins or ends with an invisible character"
    ends = name[:1] + name[-1:]
    if len(name) > 1 and not ends.strip(_QUOTES) and any(quote in _CURLY_QUOTES for quote in ends):
        return "is enclosed in curly quotes"
    return None


def check_pasting(path: str, name: str) -> list[Finding]:
    """Return a problem if a name that is not known to exist looks pasted."""
    cause = describe_pasting(name)
    if cause is None:
        return []
    return [Finding(path, message=f"{show_value(name)} {cause}", hint=_PASTED_HINT, code="object_missing")]


def list_readings(name: str, *, is_role: bool = False) -> set[str]:
    """Return the folded names and patterns that a slip can stand for: all of it, and each item if it is a list."""
    folded = _fold(name)
    items = {item.strip(" ;.@" + _QUOTES) for item in (folded, *re.split("[,;]", folded))}
    wildcard = _OTHER_ROLE_WILDCARD if is_role else _OTHER_WILDCARD
    patterns = {wildcard.sub("*", item.replace("\\", "")) for item in items}
    return {folded, *items, *(patterns - {"*"})} - {""}


def _fold(name: str) -> str:
    """Return a name without the differences that a reader overlooks."""
    if name.isascii() and name.isprintable():
        return name.lower()
    normalized = unicodedata.normalize("NFKC", name).translate(_TYPOGRAPHY)
    return "".join(filter(is_visible, normalized)).casefold()


class ExistingNames:
    """The names of one kind of object, with which those in a manifest are compared.

    Args:
        noun: The kind, as messages name it.
        names: The names on the server.
        schemas: The schemas that contain the objects. A name that is qualified with one of them is a slip too.
    """

    def __init__(self, noun: str, names: Iterable[str], schemas: Collection[str] = ()) -> None:
        self._noun = noun
        self._names = frozenset(names)
        self._schemas = schemas

    def has(self, name: str) -> bool:
        """Return whether a name or pattern matches anything."""
        return name in self._names or (is_pattern(name) and bool(self._index.select(name)))

    def find_near(self, name: str) -> list[str]:
        """Return the sorted names that a name or pattern would match in any of its ``list_readings``."""
        near: set[str] = set()
        readings = list_readings(name, is_role=self._noun == "role")
        for wanted in readings.union(map(self._remove_schema, readings)):
            keys = self._folded_index.select(wanted) if is_pattern(wanted) else [wanted]
            near.update(each for key in keys for each in self._by_folded.get(key, ()))
        return sorted(near)

    def _remove_schema(self, reading: str) -> str:
        *qualifiers, name = (part.strip(_QUOTES) for part in reading.split("."))
        is_qualified = qualifiers and any(matches(_fold(schema), qualifiers[-1]) for schema in self._schemas)
        return name if is_qualified else reading

    @cached_property
    def _index(self) -> NameIndex:
        return NameIndex(self._names)

    @cached_property
    def _folded_index(self) -> NameIndex:
        return NameIndex(self._by_folded)

    @cached_property
    def _by_folded(self) -> dict[str, list[str]]:
        return group_by(self._names, _fold)

    def check(
        self, path: str, written: Collection[str], advice: str, declared: Collection[str], exported: Container[str]
    ) -> list[Finding]:
        """Return a problem for each name or pattern that matches nothing, and is a near miss or looks pasted.

        Args:
            path: The source location of the names.
            written: The names and patterns of one list. What one of them matches is no near miss of another.
            advice: What to do if the difference is intended, as a sentence.
            declared: Further names and patterns whose matches are no near misses either.
            exported: The names that are known to be meant as they are written, even if they look pasted.
        """
        problems = []
        for name in written:
            if self.has(name):
                continue
            near = [each for each in self.find_near(name) if each not in declared]
            near = [each for each in near if not matches_any(each, (*written, *declared))]
            if near:
                problems.append(self._describe(path, name, near, advice))
            elif name not in exported:
                problems += check_pasting(path, name)
        return problems

    def _describe(self, path: str, name: str, near: list[str], advice: str) -> Finding:
        place = f" in schema {show_value(*self._schemas)}" if len(self._schemas) == 1 else ""
        existing = f"{join_names(list(map(show_value, near)))} {'exists' if len(near) == 1 else 'exist'}"
        message = f"no {self._noun}{place} matches {show_value(name)}, but {existing}"
        fix = "Write the name exactly as it is stored."
        if re.search("[,;].", name):
            fix = "Write several names as a list, or in separate entries."
        elif re.search(r"[.%\\]", name):
            fix = "Write the name as it is stored, without a schema, and with * as the only wildcard."
        return Finding(path, message=message, hint=f"{fix} {advice}", code="object_missing", objects=tuple(near))
