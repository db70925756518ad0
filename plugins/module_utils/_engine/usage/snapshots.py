# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Convert between traces and usage snapshots, which outlast the server's statistics."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Set

from ..common.privileges import BOOTSTRAP_OID
from ..common.timestamps import EPOCH, to_microseconds
from ..model.records import UsageSnapshot
from ..model.snapshot import Snapshot
from .activity import EVICTED_SPOTS, TableActivity
from .code_index import INTROSPECTION, SEQUENCE_FUNCTIONS, CodeIndex
from .model import ACTIVITY, BLIND_SPOT, EVICTED, MENTION, PROBLEM, SEEN, USE, BlindSpot, UsageEvidence, UsageRecord
from .statement_text import CREATES_OBJECT, EMPTY_WORD, Reference, find_renames, get_keyword, make_statement_key
from .traces import ANY_PRIVILEGE, ANY_ROLE, Trace, trace_statements

#: The detail of a SEEN record for a role that other roles have switched to.
_SWITCHED_TO = "set role"


def build_snapshot(usage: UsageEvidence, state: Snapshot) -> UsageSnapshot:
    """Return a snapshot with the records that are new or have changed since the last one."""
    now = state.server.clock
    records: dict[UsageRecord, UsageRecord] = {}
    for record in _list_new_records(usage, state):
        key = record._replace(role_oid=0, last_seen=EPOCH)
        known = records.get(key, record)
        # Among unidentified roles, 0 stands for any role and so takes precedence.
        role_oid = max(record.role_oid, known.role_oid) if record.role_oid and known.role_oid else 0
        records[key] = record._replace(
            role_oid=role_oid, last_seen=now if record.last_seen == EPOCH else record.last_seen
        )

    calls = {}
    for statement in usage.statements:
        if statement.calls:
            calls[make_statement_key(statement.server, statement.text, statement.role)] = statement.calls
    tables = {}
    for server in usage.servers:
        tables[server.name] = {str(table.oid): table.counters for table in server.tables if any(table.counters)}

    return UsageSnapshot(
        seen=list(records.values()),
        local=True,
        recorded_at=now,
        # After an eviction, a new period starts.
        since=usage.coverage.since or now,
        periods=[[to_microseconds(period.since), to_microseconds(period.until)] for period in usage.coverage.closed],
        counters={server.name: server.counters for server in usage.servers},
        calls=calls,
        tables=tables,
    )


def trace_all(usage: UsageEvidence, state: Snapshot, code: CodeIndex) -> tuple[dict[int, Trace], TableActivity]:
    """Return the traces of the current statements and the snapshots by role, and the activity of the tables."""
    traces = trace_statements(usage.statements, usage, state, code)
    for record in usage.records:
        if record.kind == ACTIVITY:
            continue
        for owned in _assign_record(record, usage, state):
            role = owned.role_oid or ANY_ROLE
            _add_record(traces.setdefault(role, Trace()), owned, usage)
    if usage.coverage.since is None:
        traces.setdefault(ANY_ROLE, Trace()).blind_spots |= EVICTED_SPOTS

    words: dict[str, set[str]] = defaultdict(set)
    for trace in traces.values():
        for privilege, trace_words in trace.words.items():
            words[privilege] |= trace_words
    return traces, TableActivity(usage, code, words)


def _assign_record(record: UsageRecord, usage: UsageEvidence, state: Snapshot) -> Iterator[UsageRecord]:
    """Yield a record for each role to which it may belong now. It proves a use only if name and OID still match."""
    named = state.role_oid(record.role) if record.role else None
    if not record.role or named == record.role_oid:
        yield record
        return
    if usage.is_copy and named is not None:
        yield record._replace(role_oid=named)
        return

    doubt = record
    if record.kind == USE:
        doubt = record._replace(kind=MENTION, schema="")
    elif record.kind == SEEN:
        doubt = record._replace(detail=_SWITCHED_TO)
    if named is not None:
        # The role was created again, and probably serves the same application.
        yield doubt._replace(role_oid=named)
    if record.role_oid in state.roles and not usage.is_copy:
        # The role was renamed, or its OID was reused.
        yield doubt._replace(role=state.roles[record.role_oid].name)
    else:
        yield doubt._replace(role="", role_oid=0 if usage.is_copy else record.role_oid)


def _add_record(trace: Trace, record: UsageRecord, usage: UsageEvidence) -> None:
    if record.kind in (USE, MENTION):
        trace.add_words([record.privilege], {get_keyword(record.object)})
    if record.kind == USE:
        trace.add_uses({Reference(record.privilege, record.schema or None, record.object): record.last_seen})
    elif record.kind == BLIND_SPOT:
        reason, _space, activity = record.detail.partition(" ")
        trace.blind_spots.add(BlindSpot(record.privilege, activity, reason))
    elif record.kind == SEEN and record.detail == _SWITCHED_TO:
        trace.switched_to = True
    elif record.kind == SEEN:
        trace.mark_seen(record.last_seen)
    elif record.kind == PROBLEM and record.last_seen <= (usage.coverage.since or EPOCH):
        trace.has_old_problem = True
    elif record.kind == PROBLEM:
        trace.problem = trace.problem or record.detail


def _list_new_records(usage: UsageEvidence, state: Snapshot) -> Iterator[UsageRecord]:
    new_names = {}
    statements = [statement for statement in usage.statements if statement.new]
    for statement in statements:
        for old, new in find_renames(statement.text or ""):
            new_names[get_keyword(old)] = new
    if new_names:
        # Earlier statements have the old names.
        statements = list(usage.statements)
    # A running statement whose text is truncated will be in a later snapshot.
    statements = [statement for statement in statements if statement.calls or statement.text is not None]
    yield from _list_changed_records(usage, state, new_names)

    code = CodeIndex(usage)
    keywords = _list_relevant_keywords(usage, code)
    traces = trace_statements(statements, usage, state, code)
    if usage.coverage.since is None:
        traces.setdefault(ANY_ROLE, Trace()).blind_spots |= EVICTED_SPOTS
    for role, trace in traces.items():
        owner = UsageRecord("", role_oid=max(role, 0))
        if role in state.roles:
            owner = owner._replace(role=state.roles[role].name)
        yield from _list_role_records(owner, trace)
        # The bootstrap superuser never needs a privilege.
        if role != BOOTSTRAP_OID:
            yield from _list_object_records(owner, trace, keywords)

    yield from _list_activity_records(usage, state, code)


def _list_activity_records(usage: UsageEvidence, state: Snapshot, code: CodeIndex) -> Iterator[UsageRecord]:
    recorded = {(record.schema, record.object, record.detail) for record in usage.records if record.kind == ACTIVITY}
    _traces, activity = trace_all(usage, state, code)
    for (schema, name), kinds in activity.new.items():
        for kind in kinds:
            # The time matters only for activity during a gap.
            if (schema, name, kind) not in recorded or kind.startswith(EVICTED):
                yield UsageRecord(ACTIVITY, schema=schema, object=name, detail=kind)


def _list_changed_records(usage: UsageEvidence, state: Snapshot, new_names: Mapping[str, str]) -> Iterator[UsageRecord]:
    """Yield the existing records whose role or object now has another name. The store deletes those of former roles."""
    for record in usage.records:
        for assigned in _assign_record(record, usage, state):
            # Records without a name are repeated, so that new records with the same key are merged with them.
            if assigned != record or (not record.role and record.kind != ACTIVITY):
                yield assigned
            if record.object and get_keyword(record.object) in new_names:
                kind = MENTION if record.kind == USE else assigned.kind
                yield assigned._replace(kind=kind, object=new_names[get_keyword(record.object)])


def _list_relevant_keywords(usage: UsageEvidence, code: CodeIndex) -> set[str]:
    """Return the words that can affect a usage report. Other words are not recorded."""
    keywords = {"alter", "cascade", "type", *SEQUENCE_FUNCTIONS, *code.lookup_functions, *code.reading_functions}
    keywords.update([CREATES_OBJECT], code.schemas, *INTROSPECTION.values())
    for names in usage.names_by_schema.values():
        keywords.update(map(get_keyword, names))
    return keywords


def _list_role_records(owner: UsageRecord, trace: Trace) -> Iterator[UsageRecord]:
    if trace.seen_at is not None:
        yield owner._replace(kind=SEEN)
    if trace.switched_to:
        yield owner._replace(kind=SEEN, detail=_SWITCHED_TO)
    if trace.problem:
        yield owner._replace(kind=PROBLEM, detail=trace.problem)
    for spot in trace.blind_spots:
        yield owner._replace(kind=BLIND_SPOT, privilege=spot.privilege, detail=f"{spot.reason} {spot.activity}")


def _list_object_records(owner: UsageRecord, trace: Trace, keywords: Set[str]) -> Iterator[UsageRecord]:
    for reference in trace.used:
        yield owner._replace(
            kind=USE, privilege=reference.privilege, schema=reference.schema or "", object=reference.name
        )
    for privilege, words in trace.words.items():
        possible = {word for word in words if word in keywords or word == EMPTY_WORD}
        if privilege == ANY_PRIVILEGE:
            # A record for SELECT also counts for ANY_PRIVILEGE.
            possible -= trace.words.get("SELECT", set())
        for word in possible:
            yield owner._replace(kind=MENTION, privilege=privilege, object=word)
