# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Report whether privileges are used.

When in doubt, usage is reported as unknown: revoking a privilege that was wrongly reported as unused causes an outage.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Iterable, Mapping
from datetime import datetime

from ..access.grants import TABLE_KINDS
from ..access.role_sets import IMMEDIATE, RoleGraph
from ..common.timestamps import EPOCH, format_timestamp
from ..model.snapshot import Snapshot
from .code_index import SEQUENCE_FUNCTIONS, TABLE_PRIVILEGES, CodeIndex
from .model import UsageEvidence
from .snapshots import add_recorded_usage
from .statement_text import Reference, get_keyword
from .status import Period, Usage
from .traces import ANY_PRIVILEGE, ANY_ROLE, Trace, keep_highest, trace_statements

#: The privileges whose use can be inferred from statements, by object kind. PostgreSQL does not record the use of any
#: others.
_TRACEABLE: Mapping[str, frozenset[str]] = {
    **dict.fromkeys(TABLE_KINDS, TABLE_PRIVILEGES),
    "sequence": frozenset(["SELECT", "USAGE", "UPDATE"]),
    "function": frozenset(["EXECUTE"]),
    "schema": frozenset(["USAGE"]),
}

_USABLE_ON_STANDBY = ("SELECT", "USAGE", "EXECUTE")

#: The privileges that a scan of a table may have required.
_SCAN_PRIVILEGES = ("SELECT", "UPDATE", "DELETE", "USAGE")


class UsageReport:
    """Determines whether privileges are used, from statement statistics and earlier snapshots."""

    def __init__(self, usage: UsageEvidence, state: Snapshot) -> None:
        self._usage = usage
        self._state = state
        self._roles = RoleGraph(state)
        self._code = CodeIndex(usage)
        self._traces: dict[int, Trace] = {}
        if usage.problem is None:
            self._traces = trace_statements(usage.statements, usage, state, self._code)
            add_recorded_usage(self._traces, usage, state)
        self._combined_traces: dict[int, Trace] = {}
        self._unexplained_tables = _find_unexplained_scans(usage, self._traces.values())
        self._unexplained_schemas = {schema for schema, _name in self._unexplained_tables}

    @property
    def since(self) -> str | None:
        """The start of the tracking period, or None if usage cannot be determined."""
        if self._usage.problem:
            return None
        return format_timestamp(self._usage.since)

    def describe(
        self, grantee: int, kind: str, schema: str | None, names: Iterable[str], privilege: str
    ) -> dict[str, Usage]:
        """Return whether a grantee, or any of its members, uses a privilege on objects.

        Args:
            grantee: The grantee's OID.
            kind: The kind of the objects.
            schema: Their schema, if any.
            names: Their names, with the argument types for functions.
            privilege: The privilege.

        Returns:
            The usage by name.
        """
        if self._usage.problem is not None:
            return dict.fromkeys(names, Usage("unavailable", self._usage.problem))
        if privilege not in _TRACEABLE.get(kind, ()):
            return dict.fromkeys(names, Usage("untracked_privilege"))

        trace = self._combine_traces(grantee)
        not_seen = self._describe_not_seen(trace)
        descriptions = {}
        for name in names:
            commands = self._find_certain_uses(trace, kind, schema, name, privilege)
            if commands:
                descriptions[name] = _describe_use(commands)
                continue
            doubt = self._find_doubt(trace, kind, schema, name, privilege)
            descriptions[name] = not_seen if doubt is None else doubt
        return descriptions

    def describe_login(self, name: str) -> Usage:
        """Return whether a login was seen in this database at all. The role does not have to exist yet."""
        role = self._state.role_oid(name)
        if role is None:
            return Usage("new_role")
        if self._usage.problem is not None:
            return Usage("unavailable", self._usage.problem)
        if role in self._traces:
            return Usage("activity")
        if self._usage.has_unqueried_standbys:
            return Usage("standby")
        return self._describe_not_seen(Trace())

    def _combine_traces(self, grantee: int) -> Trace:
        """Return the combined trace of a grantee and its members. Superusers need no other role's privileges."""
        if grantee in self._combined_traces:
            return self._combined_traces[grantee]
        roles = self._roles
        members = roles.find_members(roles.bits[grantee]) & ~roles.superusers[IMMEDIATE]
        if grantee in self._state.roles:
            members |= roles.bits[grantee]
        combined = Trace()
        for oid, trace in self._traces.items():
            if oid == ANY_ROLE or roles.bits.get(oid, 0) & members:
                combined.update(trace)
        self._combined_traces[grantee] = combined
        return combined

    def _describe_not_seen(self, trace: Trace) -> Usage:
        usage = self._usage
        earlier: tuple[Period, ...] = ()
        if EPOCH < usage.first_snapshot_at < usage.since and not trace.has_old_caveats:
            earlier = (Period(usage.first_snapshot_at, usage.last_snapshot_at),)
        return Usage("no_activity", since=usage.since, earlier_periods=earlier)

    def _find_certain_uses(
        self, trace: Trace, kind: str, schema: str | None, name: str, privilege: str
    ) -> Mapping[str, datetime]:
        """Return the commands that certainly used a privilege, each with the time when it was last seen."""
        if kind == "schema":
            return self._find_schema_uses(trace, name)
        if kind == "sequence" or not trace.used:
            return {}
        folded = _strip_arguments(name).casefold()
        commands = dict(trace.used.get(Reference(privilege, str(schema).casefold(), folded), {}))
        # An unqualified name is certain only if a single schema has an object with that name.
        if len(self._code.schemas_by_name.get(folded, ())) == 1:
            commands.update(trace.used.get(Reference(privilege, None, folded), {}))
        return commands

    def _find_schema_uses(self, trace: Trace, schema: str) -> Mapping[str, datetime]:
        commands: dict[str, datetime] = {}
        for reference, used_by in trace.used.items():
            if reference.schema is None:
                is_in_schema = self._code.schemas_by_name.get(reference.name) == {schema}
            else:
                is_in_schema = reference.schema == schema.casefold()
            if is_in_schema:
                keep_highest(commands, used_by)
        return commands

    def _find_doubt(self, trace: Trace, kind: str, schema: str | None, name: str, privilege: str) -> Usage | None:
        """Return why a privilege may have been used although no statement certainly used it, or None."""
        if trace.problem is not None:
            return Usage("nested_statements", trace.problem)
        if self._usage.has_unqueried_standbys and privilege in _USABLE_ON_STANDBY:
            return Usage("standby")
        if privilege in _SCAN_PRIVILEGES and self._has_unexplained_scan(kind, schema, name):
            return Usage("unexplained_activity")
        if self._is_mentioned(trace, kind, name, privilege):
            return Usage("possible_use")
        if self._may_be_merged(trace, kind, str(schema), name, privilege):
            return Usage("merged_statements")
        return None

    def _has_unexplained_scan(self, kind: str, schema: str | None, name: str) -> bool:
        if kind == "schema":
            return name in self._unexplained_schemas
        return (schema, name) in self._unexplained_tables

    def _is_mentioned(self, trace: Trace, kind: str, name: str, privilege: str) -> bool:
        """Return whether a statement, or code that it can run, contains a word that can lead to an object."""
        words = trace.words[ANY_PRIVILEGE]
        keyword = get_keyword(_strip_arguments(name))
        if kind == "function":
            return keyword in words
        if kind == "sequence":
            return keyword in words or not SEQUENCE_FUNCTIONS.isdisjoint(words)
        if kind == "schema":
            return self._is_schema_mentioned(words, name)
        return self._is_table_mentioned(trace.words[privilege], keyword, privilege)

    def _is_schema_mentioned(self, words: set[str], schema: str) -> bool:
        if words & self._code.lookup_functions or words & self._code.reading_functions:
            return True
        names = [schema, *self._usage.names_by_schema.get(schema, ())]
        if not words.isdisjoint(map(get_keyword, names)):
            return True
        # An object that was created in the schema may have been dropped since.
        return "create" in words and words.isdisjoint(["temp", "temporary"])

    def _is_table_mentioned(self, words: set[str], keyword: str, privilege: str) -> bool:
        if keyword in words:
            return True
        # The following statements reach tables without naming them.
        if privilege == "SELECT":
            return not self._code.reading_functions.isdisjoint(words)
        if privilege == "TRUNCATE":
            return "cascade" in words
        if privilege == "MAINTAIN":
            return bool(words)
        return privilege == "REFERENCES" and {"alter", "type"} <= words

    def _may_be_merged(self, trace: Trace, kind: str, schema: str, name: str, privilege: str) -> bool:
        """Return whether a statement on another table can stand for a statement that used this privilege."""
        if kind == "schema":
            if not trace.merged:
                return False
            level = max(trace.merged.values())
            return any(self._may_be_active(name, table, level) for table in self._usage.names_by_schema.get(name, ()))
        if kind == "sequence" and "SELECT" in trace.merged:
            return True
        return self._may_be_active(schema, name, trace.merged.get(privilege, 0))

    def _may_be_active(self, schema: str, name: str, level: int) -> bool:
        activity = self._code.activity.get((schema, name))
        return activity is not None and activity <= level


def _find_unexplained_scans(usage: UsageEvidence, traces: Iterable[Trace]) -> set[tuple[str, str]]:
    """Return the schema and name of each table that was scanned in the tracking period although no statement names it.

    For example, the server does not track a statement whose cursor is still open at a ROLLBACK.
    """
    explained: set[str] = set()
    for trace in traces:
        explained.update(*trace.words.values())
    _add_linked_tables(explained, usage)
    unexplained = set()
    for table in usage.tables:
        if table.last_scan > usage.since and get_keyword(table.name) not in explained:
            unexplained.add((table.schema, table.name))
    return unexplained


def _add_linked_tables(keywords: set[str], usage: UsageEvidence) -> None:
    """Add the tables that statements on these tables also scan: those linked by foreign keys, and descendants."""
    children: dict[str, list[str]] = defaultdict(list)
    for link in usage.table_links:
        table = get_keyword(link.table)
        other = get_keyword(link.other)
        if link.is_inheritance:
            children[table].append(other)
        elif table in keywords or other in keywords:
            keywords.update((table, other))

    pending = deque(keywords & children.keys())
    while pending:
        for child in children[pending.popleft()]:
            if child not in keywords:
                keywords.add(child)
                pending.append(child)


def _describe_use(commands: Mapping[str, datetime]) -> Usage:
    last_seen = max(commands.values())
    return Usage("statement", last_seen=None if last_seen == EPOCH else last_seen)


def _strip_arguments(name: str) -> str:
    return name.partition("(")[0]
