# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the objects that a statement can reach through views, functions, triggers and other stored code.

Objects are identified by the keyword of their name (see ``get_keyword``), because statement texts have no OIDs.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Collection, Mapping
from typing import NamedTuple

from .model import UsageEvidence
from .statement_text import (
    EMPTY_WORD,
    Reference,
    find_renames,
    find_words,
    get_keyword,
    is_dynamic_code,
    is_dynamic_statement,
)

#: By table privilege, the words of which a statement must contain one to require it. SELECT requires none.
_PRIVILEGE_KEYWORDS: Mapping[str, frozenset[str]] = {
    "INSERT": frozenset(("copy", "insert", "lock", "merge")),
    "UPDATE": frozenset(("lock", "merge", "share", "update")),
    "DELETE": frozenset(("delete", "lock", "merge")),
    "TRUNCATE": frozenset(("lock", "truncate")),
    # Changing the type of a column validates its foreign keys again.
    "REFERENCES": frozenset(("alter", "references")),
    "TRIGGER": frozenset(("trigger",)),
    "MAINTAIN": frozenset(
        [
            "analyse",
            "analyze",
            "cluster",
            "lock",
            "pg_clear_attribute_stats",
            "pg_clear_relation_stats",
            "pg_restore_attribute_stats",
            "pg_restore_relation_stats",
            "refresh",
            "reindex",
            "repack",
            "vacuum",
        ]
    ),
}

TABLE_PRIVILEGES = frozenset(["SELECT", *_PRIVILEGE_KEYWORDS])

WRITE_PRIVILEGES = frozenset(["INSERT", "UPDATE", "DELETE", "TRUNCATE"])

#: Functions that find a sequence by a constant, which statement texts omit. ``lastval`` finds the most recent one.
SEQUENCE_FUNCTIONS = frozenset(
    [
        "currval",
        "lastval",
        "nextval",
        "pg_get_sequence_data",
        "pg_sequence_last_value",
        "pg_sequence_parameters",
        "setval",
    ]
)

#: Views and functions that do not fail without a privilege but return less, by kind of object and privilege. An empty
#: privilege stands for all. SELECT is enough to keep a table in ``information_schema``.
INTROSPECTION: Mapping[tuple[str, str], frozenset[str]] = {
    ("table", ""): frozenset(["has_any_column_privilege", "has_column_privilege", "has_table_privilege"]),
    ("table", "SELECT"): frozenset(["information_schema", "pg_stats"]),
    ("sequence", ""): frozenset(["has_sequence_privilege", "information_schema", "pg_sequences"]),
    ("function", ""): frozenset(["has_function_privilege"]),
    ("schema", ""): frozenset(["pg_function_is_visible", "pg_table_is_visible", "pg_type_is_visible", "schemata"]),
}

#: Casts that find an object by a constant.
_CASTS = frozenset(["regclass", "regcollation", "regoper", "regoperator", "regproc", "regprocedure", "regtype"])

#: Functions that find a table by a constant and read it.
_READERS = frozenset(["currtid2", "dblink_get_pkey", "pg_prewarm", "pgrowlocks"])

#: Among the words that code reaches, this marks code whose statements ``pg_stat_statements`` may miss.
UNTRACKED = "!"

#: This marks code that builds statements at run time. They are known only if nested statements are tracked.
DYNAMIC = "?"

#: A word with this prefix leads to the code of a table, but does not count as naming the table.
_CODE_ONLY = "!"


class Context(NamedTuple):
    """The circumstances in which code runs.

    Attributes:
        owner: The OID of the role whose privileges are checked, or None for the caller.
        privileges: The table privileges that the code can require, or None for those of the calling statement.
        only_on_write: Whether only statements that write run the code, as with defaults, checks and triggers.
        user: The OID of the current user, or None for the caller. It differs from ``owner`` in views and rules.
    """

    owner: int | None = None
    privileges: frozenset[str] | None = None
    only_on_write: bool = False
    user: int | None = None

    def enter(self, inner: Context) -> set[Context]:
        """Return the possible contexts of code that is called from this context.

        Under a view, the tables in a policy are checked for the view's owner. Functions, defaults, triggers and
        ``security_invoker`` views are checked for the current user.
        """
        user = self.user if inner.user is None else inner.user
        owners = (self.owner, user) if inner.owner is None else (inner.owner,)
        privileges = self.privileges if inner.privileges is None else inner.privileges
        # Code that writes runs the triggers and defaults of its tables, whatever the calling statement does.
        writes = self.privileges is not None and not self.privileges.isdisjoint(WRITE_PRIVILEGES)
        only_on_write = self.only_on_write or (inner.only_on_write and not writes)
        return {Context(owner, privileges, only_on_write, user) for owner in owners}


class _Code(NamedTuple):
    context: Context
    words: frozenset[str]


def find_table_privileges(words: Collection[str]) -> frozenset[str]:
    """Return the table privileges that a text with these words can require."""
    privileges = {"SELECT"}
    for privilege, keywords in _PRIVILEGE_KEYWORDS.items():
        if not keywords.isdisjoint(words):
            privileges.add(privilege)
    return frozenset(privileges)


class CodeIndex:
    """The objects and the stored code of a database.

    Attributes:
        owners: The OIDs of the roles whose privileges some code uses in place of the caller's.
        callable_functions: The keywords of the user-defined functions, other than trigger functions.
        lookup_functions: The keywords of the functions and casts that find an object by a constant.
        reading_functions: The keywords of the functions that find a table by a constant and may read it.
        has_hidden_renames: Whether a function or dynamic SQL may have renamed a table without a record of it.
        schemas: The keywords of the schemas.
        schemas_by_name: For each case-folded name, the number of objects that have it, by case-folded schema.
    """

    def __init__(self, usage: UsageEvidence) -> None:
        self._code: dict[str, list[_Code]] = defaultdict(list)
        self._reach_cache: dict[str, Mapping[Context, set[str]]] = {}
        self.owners: set[int] = set()
        self.callable_functions: set[str] = set()
        self._add_dependencies(usage)
        self._add_sources(usage)
        self._add_aliases(usage)
        self.has_hidden_renames = not usage.tracks_nested and _runs_nested_renames(usage)

        self.lookup_functions = set(_CASTS)
        self.reading_functions = set(_READERS)
        for name, reads in usage.lookup_functions.items():
            self.lookup_functions.add(get_keyword(name))
            if reads:
                self.reading_functions.add(get_keyword(name))

        self.schemas = set(map(get_keyword, usage.names_by_schema))
        self.schemas_by_name: dict[str, dict[str, int]] = {}
        for schema, names in usage.names_by_schema.items():
            for name in filter(None, names):
                counts = self.schemas_by_name.setdefault(name.casefold(), {})
                counts[schema.casefold()] = counts.get(schema.casefold(), 0) + 1

    def find_schema(self, reference: Reference) -> str | None:
        """Return the case-folded schema of the only object that a reference can mean, or None if it is ambiguous."""
        schemas = self.schemas_by_name.get(reference.name, {})
        schema = reference.schema
        if schema is None and len(schemas) == 1:
            (schema,) = schemas
        return schema if schemas.get(schema or "") == 1 else None

    def find_reached(self, keyword: str) -> Mapping[Context, set[str]]:
        """Return the words in all code that using an object can run, directly or indirectly, by context."""
        if keyword not in self._code:
            return {}
        if keyword not in self._reach_cache:
            self._reach_cache[keyword] = self._traverse(keyword)
        return self._reach_cache[keyword]

    def _traverse(self, keyword: str) -> Mapping[Context, set[str]]:
        reached: dict[Context, set[str]] = defaultdict(set)
        pending = deque([(Context(), keyword)])
        while pending:
            outer, word = pending.popleft()
            if word in (UNTRACKED, DYNAMIC):
                continue
            for code in self._code.get(word.lstrip(_CODE_ONLY), ()):
                for context in outer.enter(code.context):
                    for new_word in code.words - reached[context]:
                        reached[context].add(new_word)
                        pending.append((context, new_word))
        return reached

    def _add(self, name: str, context: Context, words: Collection[str]) -> None:
        self._code[get_keyword(name)].append(_Code(context, frozenset(words)))
        if context.owner is not None:
            self.owners.add(context.owner)

    def _add_dependencies(self, usage: UsageEvidence) -> None:
        for dependency in usage.dependencies:
            privileges = TABLE_PRIVILEGES if dependency.writes else None
            user = dependency.owner if dependency.runs_as_owner else None
            context = Context(dependency.owner, privileges, dependency.only_on_write, user)
            self._add(dependency.name, context, set(map(get_keyword, dependency.used)))

    def _add_sources(self, usage: UsageEvidence) -> None:
        for source in usage.sources:
            words = find_words(source.text)
            privileges = find_table_privileges(words)
            if source.definer is None and privileges == {"SELECT"}:
                # The calling code reaches the objects without a keyword in the same way.
                words -= {EMPTY_WORD}
            if source.opaque or is_dynamic_code(source.text):
                words |= {DYNAMIC}
            if source.parallel and is_dynamic_code(source.text):
                words |= {UNTRACKED}
            self._add(source.name, Context(source.definer, privileges, user=source.definer), words)
            if source.is_callable:
                self.callable_functions.add(get_keyword(source.name))

    def _add_aliases(self, usage: UsageEvidence) -> None:
        """Link parent tables to the code of their children, and old names to new ones."""
        for link in usage.table_links:
            if link.is_inheritance:
                # A statement on the parent runs the child's code, but requires no privilege on the child.
                self._add(link.table, Context(), [_CODE_ONLY + get_keyword(link.other)])
        for statement in usage.statements:
            for old, new in find_renames(statement.text or ""):
                self._add(old, Context(), [get_keyword(new)])


def _runs_nested_renames(usage: UsageEvidence) -> bool:
    for statement in usage.statements:
        text = statement.text or ""
        if "rename" in text.lower() and is_dynamic_statement(text):
            return True
    return any("rename" in source.text.lower() for source in usage.sources)
