# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Determine which objects each role's statements may have used, and which they certainly used."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Set
from datetime import datetime
from typing import TypeVar

from ..common.timestamps import EPOCH
from ..model.snapshot import Snapshot
from .code_index import UNTRACKED, CodeIndex, Context, find_table_privileges
from .model import Statement, UsageEvidence
from .statement_text import (
    Reference,
    find_command,
    find_insert_only,
    find_merged_privileges,
    find_references,
    find_words,
    get_keyword,
    hides_names,
)

#: Stands for an unknown role: one that has been dropped, or the role after a statement has changed it.
ANY_ROLE = -1

#: Stands for the privileges on functions, sequences and schemas, which any statement can require.
ANY_PRIVILEGE = ""

#: The first version that merges statements that differ only in an aliased table (observed in 18.6 and 19 beta).
_MERGES_ALIASED_SINCE = 18

#: The statement text that a login sees if it is not allowed to read it.
_REDACTED = "<insufficient privilege>"

_WRITE_PRIVILEGES = frozenset(["INSERT", "UPDATE", "DELETE", "TRUNCATE"])

#: Commands and functions that run a statement from a constant or a variable.
_DYNAMIC_SQL = frozenset(
    [
        "call",
        "crosstab",
        "cursor_to_xml",
        "cursor_to_xmlschema",
        "database_to_xml",
        "database_to_xml_and_xmlschema",
        "database_to_xmlschema",
        "do",
        "execute",
        "query_to_xml",
        "query_to_xml_and_xmlschema",
        "query_to_xmlschema",
        "schema_to_xml",
        "schema_to_xml_and_xmlschema",
        "schema_to_xmlschema",
        "table_to_xml",
        "table_to_xml_and_xmlschema",
        "table_to_xmlschema",
        "ts_rewrite",
        "ts_stat",
    ]
)


class Trace:
    """The objects that statements may have used with one role's privileges.

    Attributes:
        words: By privilege, the words in the statements and in the code that they can run.
        merged: The privileges that may have been used on unnamed tables. See ``find_merged_privileges``.
        used: The certain uses, each with its commands and the time when they were last seen.
        problem: Why the statements do not reveal everything that they used, or None.
        has_old_caveats: Whether snapshots from before the tracking period were inconclusive.
    """

    def __init__(self) -> None:
        self.words: dict[str, set[str]] = defaultdict(set)
        self.merged: dict[str, int] = {}
        self.used: dict[Reference, dict[str, datetime]] = defaultdict(dict)
        self.problem: str | None = None
        self.has_old_caveats = False

    def update(self, other: Trace) -> None:
        """Add the contents of another trace."""
        for privilege, words in other.words.items():
            self.words[privilege] |= words
        self.add_merged(other.merged)
        for reference, commands in other.used.items():
            self.add_use(reference, commands)
        self.problem = self.problem or other.problem
        self.has_old_caveats = self.has_old_caveats or other.has_old_caveats

    def add_words(self, privileges: Iterable[str], words: Set[str]) -> None:
        """Add words for some table privileges and for ANY_PRIVILEGE."""
        for privilege in (ANY_PRIVILEGE, *privileges):
            self.words[privilege].update(words)

    def add_merged(self, levels: Mapping[str, int]) -> None:
        """Add privileges that may have been used on unnamed tables."""
        keep_highest(self.merged, levels)

    def add_use(self, reference: Reference, commands: Mapping[str, datetime]) -> None:
        """Add commands that certainly used an object, each with the time when it was last seen."""
        keep_highest(self.used[reference], commands)


_Ordered = TypeVar("_Ordered", int, datetime)


def keep_highest(target: dict[str, _Ordered], values: Mapping[str, _Ordered]) -> None:
    """Update ``target`` with ``values``, keeping the higher value for each key."""
    for key, value in values.items():
        target[key] = max(value, target.get(key, value))


def trace_statements(
    statements: Iterable[Statement], usage: UsageEvidence, state: Snapshot, code: CodeIndex
) -> dict[int, Trace]:
    """Return the traces of statements, keyed by the OID of the role whose privileges were checked, or by ANY_ROLE."""
    tracer = _Tracer(usage, state, code)
    for statement in statements:
        tracer.add(statement)
    return tracer.finish()


class _Tracer:
    def __init__(self, usage: UsageEvidence, state: Snapshot, code: CodeIndex) -> None:
        self._usage = usage
        self._state = state
        self._code = code
        self._code_owners = code.list_owners()
        self._merged_code_cache: dict[int, Mapping[Context, set[str]]] = {}
        self._traces: dict[int, Trace] = defaultdict(Trace)
        for owner in usage.subscribers:
            self._traces[owner].problem = "a subscription may use it"

    def add(self, statement: Statement) -> None:
        user = statement.role if statement.role in self._state.roles else ANY_ROLE
        text = statement.text
        if text is None or text == _REDACTED or hides_names(text):
            for role in (user, *self._code_owners):
                self._traces[role].problem = "the admin login cannot read all statements"
            return
        words = find_words(text)
        self._add_possible_uses(user, text, words)
        self._add_certain_uses(self._traces[user], text, words, is_new=statement.new)
        if self._state.server.version >= _MERGES_ALIASED_SINCE:
            self._traces[user].add_merged(find_merged_privileges(text))

    def finish(self) -> dict[int, Trace]:
        for user, trace in list(self._traces.items()):
            if trace.merged:
                self._add_merged_code(user, trace.merged)
        return dict(self._traces)

    def _add_possible_uses(self, user: int, text: str, words: frozenset[str]) -> None:
        reached = self._find_reached(user, text, words)
        # After set_config('role', ...), the statement can have used the privileges of any role.
        changes_role = any("set_config" in reached_words for reached_words in reached.values())
        for (role, privileges), reached_words in reached.items():
            problem = self._find_untracked_problem(words, reached_words, as_caller=role == user)
            roles = [role]
            if changes_role and role == user:
                roles.append(ANY_ROLE)
            for affected in roles:
                trace = self._traces[affected]
                trace.add_words(privileges, reached_words)
                if problem is not None:
                    trace.problem = problem

    def _find_reached(self, user: int, text: str, words: frozenset[str]) -> dict[tuple[int, frozenset[str]], set[str]]:
        """Return the words that a statement reaches, keyed by the checked role and the possible table privileges."""
        statement_privileges = find_table_privileges(words)
        writes = not statement_privileges.isdisjoint(_WRITE_PRIVILEGES)
        reached: dict[tuple[int, frozenset[str]], set[str]] = defaultdict(set)
        for word in words:
            for context, code_words in self._code.find_reached(word).items():
                if context.only_on_write and not writes:
                    continue
                role = user if context.owner is None else context.owner
                reached[role, context.privileges or statement_privileges] |= code_words
        # Inserting into a table does not require SELECT on it.
        reached[user, frozenset(["SELECT"])] |= words - find_insert_only(text)
        reached[user, statement_privileges - {"SELECT"}] |= words
        return reached

    def _find_untracked_problem(self, words: Set[str], reached: Set[str], *, as_caller: bool) -> str | None:
        """Return a problem if a statement can run nested statements that ``pg_stat_statements`` misses."""
        if UNTRACKED in reached:
            return "a function may use it"
        if self._usage.tracks_nested:
            return None
        runs_nested = not self._code.functions_with_source.isdisjoint(reached)
        if as_caller and not runs_nested:
            runs_nested = not self._code.functions.isdisjoint(words) or not _DYNAMIC_SQL.isdisjoint(words)
        if runs_nested:
            return 'a function may use it and pg_stat_statements.track is not "all"'
        return None

    def _add_certain_uses(self, trace: Trace, text: str, words: Set[str], *, is_new: bool) -> None:
        """Record the tables that a statement names, and the functions that it calls."""
        last_seen = EPOCH
        if self._usage.has_snapshot and is_new:
            last_seen = self._state.server.clock
        commands = {find_command(text): last_seen}
        for reference in find_references(text):
            trace.add_use(reference, commands)
        for word in words & self._code.functions:
            if f"{word}(" in text.lower():
                trace.add_use(Reference("EXECUTE", None, word), commands)

    def _add_merged_code(self, user: int, merged: Mapping[str, int]) -> None:
        """Add the code of all tables and views that a role's merged statements may have used."""
        level = max(merged.values())
        if level not in self._merged_code_cache:
            self._merged_code_cache[level] = self._find_code_up_to(level)
        for context, words in self._merged_code_cache[level].items():
            role = user if context.owner is None else context.owner
            self._traces[role].add_words(context.privileges or merged, words)

    def _find_code_up_to(self, level: int) -> Mapping[Context, set[str]]:
        reached: dict[Context, set[str]] = defaultdict(set)
        for (_schema, name), activity in self._code.activity.items():
            if activity <= level:
                for context, words in self._code.find_reached(get_keyword(name)).items():
                    reached[context] |= words
        return reached
