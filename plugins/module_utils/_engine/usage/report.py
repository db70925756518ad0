# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Report whether privileges are used.

When in doubt, usage is reported as unknown: revoking a privilege that was wrongly reported as unused causes an outage.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from datetime import datetime, timedelta
from typing import NamedTuple

from ..access.grants import TABLE_KINDS
from ..common.privileges import PUBLIC_OID
from ..common.timestamps import EPOCH, format_timestamp
from ..model.snapshot import Snapshot
from .activity import UNEXPLAINED_SPOTS
from .attribution import Attribution, add_code_in_blind_spots
from .code_index import INTROSPECTION, SEQUENCE_FUNCTIONS, TABLE_PRIVILEGES, CodeIndex
from .model import BlindSpot, UsageEvidence
from .snapshots import trace_all
from .statement_text import CREATES_OBJECT, Reference, get_keyword
from .status import COLUMN_USAGE, USED, Usage
from .traces import ANY_PRIVILEGE, ANY_ROLE, Trace, widen_blind_spots

#: The privileges whose use can be inferred from statements, by object kind. PostgreSQL does not record the use of any
#: others.
_TRACEABLE: Mapping[str, frozenset[str]] = {
    **dict.fromkeys(TABLE_KINDS, TABLE_PRIVILEGES),
    "sequence": frozenset(["SELECT", "USAGE", "UPDATE"]),
    "function": frozenset(["EXECUTE"]),
    "schema": frozenset(["USAGE"]),
}

_USABLE_ON_STANDBY = ("SELECT", "USAGE", "EXECUTE")

#: Sessions report their table activity with a delay of some seconds, which matters only in a period this short.
_YOUNG_PERIOD = timedelta(hours=1)


class _Target(NamedTuple):
    """A privilege on one object. A function's name has no argument types."""

    kind: str
    schema: str
    name: str
    privilege: str


class UsageReport:
    """Determines whether privileges are used, from statement statistics, table statistics and earlier snapshots."""

    def __init__(self, usage: UsageEvidence, state: Snapshot) -> None:
        self._usage = usage
        self._state = state
        if usage.problem is not None:
            return
        self._code = CodeIndex(usage)
        self._traces, self._activity = trace_all(usage, state, self._code)
        self._unexplained_functions = self._find_unexplained_functions()
        self._add_blind_spots()
        self._add_foreign_key_checks()
        self._attribution = Attribution(self._traces, state, self._code)

    @property
    def since(self) -> str | None:
        """The start of the current tracking period, or None if there is none."""
        since = self._usage.coverage.since
        if since is None or self._usage.limit is not None:
            return None
        return format_timestamp(since)

    def describe(
        self,
        grantee: int,
        kind: str,
        schema: str | None,
        names: Iterable[str],
        privilege: str,
        *,
        on_columns: bool = False,
    ) -> dict[str, Usage]:
        """Return whether a grantee, or any of its members, uses a privilege on objects.

        Args:
            grantee: The grantee's OID. The role does not have to exist yet.
            kind: The kind of the objects.
            schema: Their schema, if any.
            names: Their names, with the argument types for functions.
            privilege: The privilege.
            on_columns: Whether the privilege is on columns of these objects. It is then never reported as used, because
                the evidence identifies only tables.

        Returns:
            The usage by name.
        """
        if self._usage.problem is not None:
            return dict.fromkeys(names, Usage("unavailable", self._usage.problem))
        if privilege not in _TRACEABLE.get(kind, ()):
            return dict.fromkeys(names, Usage("untracked_privilege"))
        if grantee != PUBLIC_OID and grantee not in self._state.roles:
            return dict.fromkeys(names, Usage("new_role"))

        trace = self._attribution.combine(grantee)
        others = {
            "former_member": self._attribution.get_former_members(grantee),
            "set_role": self._attribution.combine_switched_to(grantee),
        }
        usage_by_name = {}
        for name in names:
            bare_name = name.partition("(")[0] if kind == "function" else name
            usage = self._assess(trace, others, _Target(kind, schema or "", bare_name, privilege))
            if on_columns and usage.status == USED:
                usage = COLUMN_USAGE
            usage_by_name[name] = usage
        return usage_by_name

    def describe_login(self, name: str) -> Usage:
        """Return whether a login was seen in this database at all. The role does not have to exist yet."""
        oid = self._state.role_oid(name)
        if oid is None:
            return Usage("new_role")
        if self._usage.problem is not None:
            return Usage("unavailable", self._usage.problem)
        trace = self._traces.get(oid, Trace())
        if trace.seen_at is not None or oid == self._state.server.session_user:
            return _describe_use("activity", trace.seen_at or EPOCH)
        return self._usage.limit or self._find_login_doubt(oid) or self._describe_not_seen(trace)

    def _find_login_doubt(self, oid: int) -> Usage | None:
        if oid in self._usage.role_problems:
            return Usage(self._usage.role_problems[oid])
        if self._usage.has_unqueried_standbys:
            return Usage("standby")
        if self._state.roles[oid].replication:
            return Usage("untracked_privilege", "PostgreSQL does not track replication connections")
        if self._attribution.may_have_switched(oid):
            return Usage("set_role")
        if any(spot.reason == "evicted" for spot in self._traces[ANY_ROLE].blind_spots):
            return Usage("evicted")
        return None

    def _add_blind_spots(self) -> None:
        """Add the blind spots that snapshots do not record, and the code that the statements in any of them can run."""
        self._traces.setdefault(ANY_ROLE, Trace()).blind_spots |= UNEXPLAINED_SPOTS
        coverage = self._usage.coverage
        if not coverage.closed and (coverage.since or EPOCH) > self._state.server.clock - _YOUNG_PERIOD:
            for server in self._usage.servers:
                for role in self._traces.keys() & server.unflushed_roles:
                    self._traces[role].blind_spots |= widen_blind_spots(self._traces[role].blind_spots)
        add_code_in_blind_spots(self._traces, self._code, self._activity)

    def _add_foreign_key_checks(self) -> None:
        """Add the schemas that foreign key checks use. They query each table by name, as its owner (ri_triggers.c)."""
        for link in self._usage.table_links:
            if not link.is_inheritance:
                for owner, schema in ((link.owner, link.schema), (link.other_owner, link.other_schema)):
                    self._traces.setdefault(owner, Trace()).add_words((), {get_keyword(schema)})

    def _find_unexplained_functions(self) -> set[tuple[str, str]]:
        """Return the functions that were called, according to ``track_functions``, although no statement calls them."""
        words = set().union(*(trace.words[ANY_PRIVILEGE] for trace in self._traces.values()))
        unexplained: set[tuple[str, str]] = set()
        for server in self._usage.servers:
            unexplained.update(
                function for function in server.called_functions if get_keyword(function[1]) not in words
            )
        return unexplained

    def _assess(self, trace: Trace, others: Mapping[str, Trace], target: _Target) -> Usage:
        """Return the usage in a grantee's trace. ``others`` has the traces that may concern it too, by reason."""
        last_seen = trace.used.get(
            Reference(target.privilege, target.schema.casefold() or None, target.name.casefold())
        )
        if last_seen is not None:
            return _describe_use("statement", last_seen)
        if self._usage.limit is not None:
            return self._usage.limit
        reason = self._find_doubt(trace, target)
        for other_reason, other in others.items():
            if reason is None and not other.is_empty and self._find_doubt(other, target) is not None:
                reason = other_reason
        if reason is None and self._usage.has_unqueried_standbys and target.privilege in _USABLE_ON_STANDBY:
            reason = "standby"
        return self._describe_not_seen(trace) if reason is None else Usage(reason)

    def _describe_not_seen(self, trace: Trace) -> Usage:
        coverage = self._usage.coverage
        if coverage.since is not None:
            earlier = () if trace.has_old_problem else coverage.closed
            return Usage("no_activity", since=coverage.since, earlier_periods=earlier)
        if not coverage.closed:
            return Usage("evicted")
        since, until = coverage.closed[-1]
        return Usage("no_activity", since=since, until=until, earlier_periods=coverage.closed[:-1])

    def _find_doubt(self, trace: Trace, target: _Target) -> str | None:
        """Return why a privilege may have been used although no statement certainly used it, or None."""
        reasons = {spot.reason for spot in trace.blind_spots if self._is_in_blind_spot(spot, target)}
        if target.kind == "function" and (target.schema, target.name) in self._unexplained_functions:
            reasons.add("unexplained_activity")
        if _is_introspected(trace, target):
            reasons.add("introspection")
        if self._is_mentioned(trace, target):
            return "possible_use"
        return min(reasons, default=trace.problem)

    def _is_in_blind_spot(self, spot: BlindSpot, target: _Target) -> bool:
        if target.kind == "function":
            return spot.privilege == "EXECUTE"
        if target.kind == "schema":
            return spot.privilege == "EXECUTE" or self._activity.includes(target.name, None, spot.activity)
        # USAGE stands for the sequence functions, most of which accept any of several privileges.
        calls_function = target.kind == "sequence" and spot.privilege == "USAGE"
        reads_sequence = target.kind == "sequence" and spot.privilege == target.privilege == "SELECT"
        uses_table = target.kind != "sequence" and spot.privilege == target.privilege
        if calls_function or reads_sequence or uses_table:
            return self._activity.includes(target.schema, target.name, spot.activity)
        return False

    def _is_mentioned(self, trace: Trace, target: _Target) -> bool:
        """Return whether a statement, or code that it can run, contains a word that can lead to an object."""
        words = trace.words[ANY_PRIVILEGE]
        keyword = get_keyword(target.name)
        if target.kind == "function":
            return keyword in words
        if target.kind == "sequence":
            return keyword in words or not SEQUENCE_FUNCTIONS.isdisjoint(words)
        if target.kind == "schema":
            return self._is_schema_mentioned(words, target.name)
        return self._is_table_mentioned(trace.words[target.privilege], keyword, target.privilege)

    def _is_schema_mentioned(self, words: set[str], schema: str) -> bool:
        if words & self._code.lookup_functions or words & self._code.reading_functions:
            return True
        names = [schema, *self._usage.names_by_schema.get(schema, ())]
        if not words.isdisjoint(map(get_keyword, names)):
            return True
        # An object that was created in the schema may have been dropped since.
        return CREATES_OBJECT in words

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


def _is_introspected(trace: Trace, target: _Target) -> bool:
    """Return whether a catalog query would silently return less without the privilege."""
    kind = "table" if target.kind in TABLE_KINDS else target.kind
    words = trace.words[ANY_PRIVILEGE]
    return any(not words.isdisjoint(INTROSPECTION.get((kind, key), ())) for key in (ANY_PRIVILEGE, target.privilege))


def _describe_use(reason: str, last_seen: datetime) -> Usage:
    return Usage(reason, last_seen=None if last_seen == EPOCH else last_seen)
