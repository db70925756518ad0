# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Convert between traces and usage snapshots, which outlast the server's statistics."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Set

from ..common.privileges import BOOTSTRAP_OID
from ..common.timestamps import EPOCH
from ..model.records import UsageSnapshot
from ..model.snapshot import Snapshot
from .code_index import SEQUENCE_FUNCTIONS, CodeIndex
from .model import Counters, UsageEvidence, UsageRecord
from .statement_text import EMPTY_WORD, Reference, find_renames, get_keyword, make_statement_key
from .traces import ANY_PRIVILEGE, ANY_ROLE, Trace, trace_statements

#: Separates the values in ``UsageRecord.statements``.
_SEPARATOR = ", "


def build_snapshot(usage: UsageEvidence, counters: Mapping[str, Counters], state: Snapshot) -> UsageSnapshot:
    """Return a snapshot with the records that are new or have changed since the last one."""
    recorded = {_get_key(record): record.statements for record in usage.records}
    records: dict[tuple[str, ...], UsageRecord] = {}
    for record in _list_new_records(usage, state):
        key = _get_key(record)
        values = set(record.statements.split(_SEPARATOR))
        values.update(recorded.get(key, "").split(_SEPARATOR))
        values.discard("")
        records[key] = record._replace(statements=_SEPARATOR.join(sorted(values)))

    calls = {}
    for statement in usage.statements:
        if statement.calls:
            calls[make_statement_key(statement.server, statement.text, statement.role)] = statement.calls

    now = state.server.clock
    # After an eviction, the tracking period starts again.
    since = now if usage.problem else usage.since
    began = usage.first_snapshot_at
    if began == EPOCH:
        began = since
    return UsageSnapshot(list(records.values()), began, now, since, counters, calls)


def add_recorded_usage(traces: dict[int, Trace], usage: UsageEvidence, state: Snapshot) -> None:
    """Add the records of earlier snapshots to the traces of the roles that still exist."""
    for record in usage.records:
        role = state.role_oid(record.role) if record.role else ANY_ROLE
        if role is None:
            continue
        trace = traces.setdefault(role, Trace())
        if record.object:
            _add_recorded_object(trace, record)
        elif record.last_seen < usage.since:
            # The caveat predates the tracking period, in which all statements are known.
            trace.has_old_caveats = True
        elif record.privilege:
            level = max(map(int, record.statements.split(_SEPARATOR)))
            trace.add_merged({record.privilege: level})
        else:
            trace.problem = trace.problem or record.statements


def _add_recorded_object(trace: Trace, record: UsageRecord) -> None:
    trace.add_words([record.privilege], {get_keyword(record.object)})
    if record.statements:
        reference = Reference(record.privilege, record.schema or None, record.object)
        trace.add_use(reference, dict.fromkeys(record.statements.split(_SEPARATOR), record.last_seen))


def _get_key(record: UsageRecord) -> tuple[str, ...]:
    return record.role, record.privilege, record.schema, record.object


def _list_new_records(usage: UsageEvidence, state: Snapshot) -> Iterator[UsageRecord]:
    statements = [statement for statement in usage.statements if statement.new]
    new_names = {}
    for statement in statements:
        for old, new in find_renames(statement.text or ""):
            new_names[get_keyword(old)] = new
    if new_names:
        # Earlier records and statements have the old names.
        statements = list(usage.statements)
        for record in usage.records:
            if get_keyword(record.object) in new_names:
                yield record._replace(object=new_names[get_keyword(record.object)].casefold())

    code = CodeIndex(usage)
    keywords = _list_relevant_keywords(usage, code)
    for role, trace in trace_statements(statements, usage, state, code).items():
        # The bootstrap superuser never needs a privilege.
        if role != BOOTSTRAP_OID:
            name = state.roles[role].name if role in state.roles else ""
            yield from _list_role_records(name, trace, code, keywords)


def _list_relevant_keywords(usage: UsageEvidence, code: CodeIndex) -> set[str]:
    """Return the words that can affect a usage report. Other words are not recorded."""
    keywords = {"cascade", *SEQUENCE_FUNCTIONS, *code.lookup_functions, *code.reading_functions}
    for schema, names in usage.names_by_schema.items():
        keywords.add(get_keyword(schema))
        keywords.update(map(get_keyword, names))
    keywords.discard(EMPTY_WORD)
    return keywords


def _list_role_records(role: str, trace: Trace, code: CodeIndex, keywords: Set[str]) -> Iterator[UsageRecord]:
    if trace.problem:
        yield UsageRecord(role, "", "", "", trace.problem)
    for privilege, level in trace.merged.items():
        yield UsageRecord(role, privilege, "", "", str(level))

    certain = set()
    for reference, commands in trace.used.items():
        if reference.name in code.schemas_by_name:
            certain.add(reference)
            statements = _SEPARATOR.join(sorted(commands))
            yield UsageRecord(role, reference.privilege, reference.schema or "", reference.name, statements)

    for privilege, words in trace.words.items():
        possible = words & keywords
        if privilege == ANY_PRIVILEGE:
            # A record for SELECT also counts for ANY_PRIVILEGE.
            possible -= trace.words.get("SELECT", set())
        for word in possible:
            if Reference(privilege, None, word) not in certain:
                yield UsageRecord(role, privilege, "", word, "")
