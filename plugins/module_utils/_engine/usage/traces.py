# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Determine which objects each role's statements may have used, and which they certainly used."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Set
from datetime import datetime

from ..common.privileges import STORE_SCHEMA
from ..common.timestamps import EPOCH
from ..model.snapshot import Snapshot
from .code_index import DYNAMIC, SEQUENCE_FUNCTIONS, UNTRACKED, WRITE_PRIVILEGES, CodeIndex, find_table_privileges
from .model import ANY_TABLE, UNCOUNTED, BlindSpot, TrackedStatement, UsageEvidence
from .statement_text import (
    Reference,
    find_command,
    find_insert_only,
    find_merged_statements,
    find_references,
    find_temporary_table,
    find_words,
    hides_names,
    is_dynamic_statement,
    manages_access,
)
from .transactions import FAILED_WRITES, Transactions

#: Stands for a role that cannot be identified, such as the role after a statement has changed it.
ANY_ROLE = -1

#: Stands for the privileges on functions, sequences and schemas, which any statement can require.
ANY_PRIVILEGE = ""

#: The first version that merges statements that differ only in an aliased table (observed in 18.6 and 19 beta).
_MERGES_ALIASED_SINCE = 18

#: The statement text that a login sees if it is not allowed to read it.
_REDACTED = "<insufficient privilege>"

#: The commands with which the collection reads the catalogs and controls its transactions.
_OWN_COMMANDS = frozenset(
    ["begin", "comment", "commit", "deallocate", "release", "reset", "rollback", "savepoint", "select", "set", "with"]
)


class Trace:
    """The objects that statements may have used with one role's privileges.

    Attributes:
        words: By privilege, the words in the statements and in the code that they can run.
        used: The certain uses, each with the time when it was last seen.
        blind_spots: The statements that may be missing.
        problem: The reason why the role may have used anything, or None.
        has_old_problem: Whether there was such a reason before the current period.
        seen_at: When the role itself was last seen, EPOCH if that is unknown, or None if it was not seen.
        switched_to: Whether other roles may have run SET ROLE to this one.
    """

    def __init__(self) -> None:
        self.words: dict[str, set[str]] = defaultdict(set)
        self.used: dict[Reference, datetime] = {}
        self.blind_spots: set[BlindSpot] = set()
        self.problem: str | None = None
        self.has_old_problem = False
        self.seen_at: datetime | None = None
        self.switched_to = False

    @property
    def is_empty(self) -> bool:
        """Whether the trace casts no doubt on any privilege."""
        return not (self.blind_spots or self.problem or any(self.words.values()))

    def add_doubts(self, other: Trace) -> None:
        """Add the possible uses of another trace."""
        for privilege, words in other.words.items():
            self.words[privilege] |= words
        self.blind_spots |= other.blind_spots
        self.problem = self.problem or other.problem
        self.has_old_problem = self.has_old_problem or other.has_old_problem

    def add_words(self, privileges: Iterable[str], words: Set[str]) -> None:
        """Add words for some table privileges and for ANY_PRIVILEGE."""
        for privilege in (ANY_PRIVILEGE, *privileges):
            self.words[privilege].update(words)

    def add_uses(self, uses: Mapping[Reference, datetime]) -> None:
        """Add certain uses, each with the time when it was last seen."""
        for reference, last_seen in uses.items():
            self.used[reference] = max(last_seen, self.used.get(reference, EPOCH))

    def mark_seen(self, time: datetime) -> None:
        """Record that the role itself was active."""
        self.seen_at = max(time, self.seen_at or EPOCH)


def trace_statements(
    statements: Iterable[TrackedStatement], usage: UsageEvidence, state: Snapshot, code: CodeIndex
) -> dict[int, Trace]:
    """Return the traces of statements, keyed by the OID of the role whose privileges were checked, or by ANY_ROLE.

    The keys can include the OIDs of dropped roles.
    """
    tracer = _Tracer(usage, state, code)
    for statement in statements:
        tracer.add(statement)
    return tracer.finish()


class _Tracer:
    def __init__(self, usage: UsageEvidence, state: Snapshot, code: CodeIndex) -> None:
        self._usage = usage
        self._state = state
        self._code = code
        self._admins = {state.server.session_user, state.server.current_user}
        self._traces: dict[int, Trace] = defaultdict(Trace)
        self._groups = {membership.group for membership in state.memberships if not membership.automatic}
        self._groups.update(role.oid for role in state.roles.values() if not role.login)
        self._uncounted_roles: set[int] = set()
        self._roles_with_problems: set[int] = set()
        # A transaction can span snapshots, and a temporary table can be older than the statements that use it.
        self._transactions: dict[int, Transactions] = defaultdict(Transactions)
        self._temporary_tables = set()
        for statement in usage.statements:
            text = statement.text or ""
            self._transactions[statement.role].add(statement)
            if "temp" in text.lower():
                self._temporary_tables.add(find_temporary_table(text))
        for role, reason in usage.role_problems.items():
            self._add_problem(role, reason)

    def add(self, statement: TrackedStatement) -> None:
        user = statement.role
        text = statement.text
        last_seen = self._state.server.clock if self._usage.has_snapshot and statement.new else EPOCH
        if text is None or text == _REDACTED or hides_names(text):
            self._traces[user].mark_seen(last_seen)
            self._add_problem(user, "hidden_statements")
            return
        words = find_words(text)
        if user in self._admins and self._is_own_statement(text, words):
            return

        trace = self._traces[user]
        if find_command(text) in ("set", "reset"):
            self._add_setting(user, words)
        elif manages_access(text):
            # Only the names have to be resolved, and a grantor is recognized by its grants.
            trace.add_words((), words & self._code.schemas)
        else:
            trace.mark_seen(last_seen)
            self._add_possible_uses(user, text, words)
        if statement.calls:
            self._add_completed(trace, statement, text, last_seen)

    def finish(self) -> dict[int, Trace]:
        for role, trace in self._traces.items():
            if trace.seen_at is None and not trace.switched_to:
                continue
            trace.blind_spots |= self._transactions[role].find_blind_spots(switched_to=trace.switched_to)
            if role in self._uncounted_roles:
                trace.blind_spots |= widen_blind_spots(trace.blind_spots)
            trace.blind_spots |= FAILED_WRITES
        return self._traces

    def _add_problem(self, user: int, reason: str) -> None:
        """Record that a role may have run any statement, and with it any code that uses its owner's privileges."""
        if user not in self._roles_with_problems:
            self._roles_with_problems.add(user)
            for role in (user, *self._code.owners):
                self._traces[role].problem = reason

    def _is_own_statement(self, text: str, words: Set[str]) -> bool:
        """Return whether a statement of the admin login is of a kind that the collection runs."""
        if manages_access(text) or STORE_SCHEMA in words:
            return True
        if find_command(text) not in _OWN_COMMANDS or not SEQUENCE_FUNCTIONS.isdisjoint(words):
            return False
        names = {reference.name for reference in find_references(text)}
        names -= {"pg_stat_statements", "pg_stat_statements_info"}
        return self._code.schemas_by_name.keys().isdisjoint(names) and not is_dynamic_statement(text)

    def _add_setting(self, user: int, words: Set[str]) -> None:
        self._traces[user].add_words((), words & self._code.schemas)
        if not words.isdisjoint(("role", "authorization")):
            # The statement is recorded for the role that is current when it ends.
            self._traces[user].switched_to = True
        if "pg_stat_statements" in words or "compute_query_id" in words:
            self._add_problem(user, "tracking_disabled")

    def _add_completed(self, trace: Trace, statement: TrackedStatement, text: str, last_seen: datetime) -> None:
        if not statement.counted:
            self._uncounted_roles.add(statement.role)
        role = self._state.roles.get(statement.role)
        if statement.top_level and role is not None and not role.login:
            # A client that sets the role while it connects runs no SET ROLE.
            trace.switched_to = True
        if self._state.server.version >= _MERGES_ALIASED_SINCE:
            trace.blind_spots |= find_merged_statements(text, always_finds_rows=statement.rows >= statement.calls)
        if statement.new or self._code.has_hidden_renames:
            self._add_references(trace, statement, text, last_seen)

    def _add_references(self, trace: Trace, statement: TrackedStatement, text: str, last_seen: datetime) -> None:
        for reference in find_references(text):
            if reference.schema is None and reference.name in self._temporary_tables:
                continue
            if reference.name not in self._code.schemas_by_name:
                if self._code.has_hidden_renames and _is_user_table(reference):
                    trace.blind_spots.add(BlindSpot(reference.privilege, ANY_TABLE, "renamed_table"))
            elif statement.new:
                # Otherwise the snapshot has the use, along with the name that the OID had when the statement ran.
                trace.add_uses({reference: last_seen})

    def _add_possible_uses(self, user: int, text: str, words: frozenset[str]) -> None:
        reached = self._find_reached(user, text, words)
        # After set_config('role', ...), the statement can have used the privileges of any role.
        changes_role = any("set_config" in reached_words for reached_words in reached.values())
        self._traces[user].switched_to |= changes_role and user in self._groups
        is_dynamic = not self._usage.tracks_nested and is_dynamic_statement(text)
        for (role, privileges), reached_words in reached.items():
            roles = [role]
            if changes_role and role == user:
                roles.append(ANY_ROLE)
            for affected in roles:
                self._traces[affected].add_words(privileges, reached_words)
                if UNTRACKED in reached_words:
                    self._add_problem(affected, "parallel_function")
                elif not self._usage.tracks_nested and (DYNAMIC in reached_words or (is_dynamic and role == user)):
                    self._add_problem(affected, "nested_statements")

    def _find_reached(self, user: int, text: str, words: frozenset[str]) -> dict[tuple[int, frozenset[str]], set[str]]:
        """Return the words that a statement reaches, keyed by the checked role and the possible table privileges."""
        statement_privileges = find_table_privileges(words)
        writes = not statement_privileges.isdisjoint(WRITE_PRIVILEGES)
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


def _is_user_table(reference: Reference) -> bool:
    is_system = reference.name.startswith("pg_") or reference.schema == "information_schema"
    return reference.privilege != "EXECUTE" and not is_system


def widen_blind_spots(spots: Iterable[BlindSpot]) -> set[BlindSpot]:
    """Return the blind spots that apply if the table statistics do not cover a role's statements."""
    return {spot._replace(activity=UNCOUNTED) for spot in spots if spot not in FAILED_WRITES}
