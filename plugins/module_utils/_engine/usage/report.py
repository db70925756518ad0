# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Say whether privileges are used. In doubt it cannot be said, because a wrong "not seen" ends in an outage."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Set
from typing import NamedTuple, Optional

from ..access.role_sets import IMMEDIATE, RoleGraph
from ..common.privileges import BOOTSTRAP_OID
from ..common.timestamps import format_timestamp, from_microseconds, to_microseconds
from ..model.snapshot import Snapshot
from .evidence import MERGES_RENAMED, Seen, Statement, UsageEvidence
from .statement_text import (
    ANYWHERE,
    find_added,
    find_hidden,
    find_references,
    find_renamed,
    find_verb,
    find_words,
    fold,
    get_part,
    hides_names,
)

#: The words of which a statement has at least one if it takes a privilege. SELECT and the others need none.
_TAKES: Mapping[str, frozenset[str]] = {
    "INSERT": frozenset(("copy", "insert", "lock", "merge")),
    "UPDATE": frozenset(("lock", "merge", "share", "update")),
    "DELETE": frozenset(("delete", "lock", "merge")),
    "TRUNCATE": frozenset(("lock", "truncate")),
    # A new type of a column checks its foreign keys again.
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

#: The privilege that every statement can take, and what a trace has for others: on functions, sequences and schemas.
_ALWAYS, _ANY = "SELECT", ""

#: What only statements that write run: defaults, checks and triggers.
_WRITES = frozenset(("INSERT", "UPDATE", "DELETE", "TRUNCATE"))

_TABLES = ("table", "view", "materialized_view")

#: The privileges that statements show, by kind. PostgreSQL leaves no trace of the others.
_SHOWN: Mapping[str, frozenset[str]] = {
    **dict.fromkeys(_TABLES, frozenset((_ALWAYS, *_TAKES))),
    "sequence": frozenset(("SELECT", "USAGE", "UPDATE")),
    "function": frozenset(("EXECUTE",)),
    "schema": frozenset(("USAGE",)),
}

#: These find sequences by a constant, and constants are not in the texts. ``lastval`` finds the latest one.
_SEQUENCES = frozenset(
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

#: Casts that find objects by a constant.
_CASTS = frozenset(["regclass", "regcollation", "regoper", "regoperator", "regproc", "regprocedure", "regtype"])

#: These find a table by a constant, and read it.
_READERS = frozenset(["currtid2", "dblink_get_pkey", "pg_prewarm", "pgrowlocks"])

#: These run a statement that is a constant, or in a variable.
_RUNNERS = frozenset(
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

#: Why it is unclear whether a privilege was used.
_NAMED = "a statement names it, or something that uses it"
_MERGED = "a statement with an alias can stand for another one that uses it"

#: What the text of a statement is for a login that may not read it.
_HIDDEN = "<insufficient privilege>"

#: Stands for roles that have been dropped, and for statements that change the role: all roles can have run them.
_ANY_ROLE = -1

#: The value of ``Table.sign`` for a table that was in no plan.
_NOT_PLANNED = 3

#: Among the words of code: its statements may be missing.
_UNTRACKED = "!"


class _Code(NamedTuple):
    """What code uses. ``owner``: whose privileges it takes, None for those of its user. ``kinds``: the privileges that
    it can take on tables, None for those of the statement. ``written``: only statements that write run it.
    """

    owner: int | None
    kinds: frozenset[str] | None
    words: frozenset[str]
    written: bool = False


#: Whose and which privileges code takes, and whether only statements that write run it.
_Way = tuple[Optional[int], Optional[frozenset[str]], bool]


def _find_kinds(words: Collection[str]) -> frozenset[str]:
    """Return the privileges that a text with these words can take on tables."""
    return frozenset([_ALWAYS, *(name for name, needed in _TAKES.items() if not needed.isdisjoint(words))])


class _Trace:
    """What statements can have used.

    ``words``: parts of names, by privilege. ``hidden``: the privileges on tables that the texts do not show, with what
    their statistics prove. ``problem``: why the statements say too little. ``used``: what was certainly used, by
    privilege, schema and name: the kinds of statements with when they were last seen (0: unknown).
    """

    def __init__(self) -> None:
        self.words: dict[str, set[str]] = defaultdict(set)
        self.hidden: dict[str, int] = {}
        self.problem: str | None = None
        #: Whether the notes have doubts from before the time in which all statements are known.
        self.doubted = False
        self.used: dict[tuple[str, str | None, str], dict[str, int]] = defaultdict(dict)

    def add(self, other: _Trace) -> None:
        """Add what other statements can have used."""
        for privilege, words in other.words.items():
            self.words[privilege] |= words
        self.hide(other.hidden)
        for key, verbs in other.used.items():
            self.add_use(key, verbs)
        self.problem = self.problem or other.problem
        self.doubted = self.doubted or other.doubted

    def hide(self, hidden: Mapping[str, int]) -> None:
        """Add privileges on tables that a text does not show."""
        for privilege, level in hidden.items():
            self.hidden[privilege] = max(level, self.hidden.get(privilege, 0))

    def add_use(self, key: tuple[str, str | None, str], verbs: Mapping[str, int]) -> None:
        """Add statements that certainly used something."""
        known = self.used[key]
        for verb, last in verbs.items():
            known[verb] = max(known.get(verb, last), last)


class UsageReport:
    """Tells for each privilege whether it is used."""

    def __init__(self, usage: UsageEvidence, state: Snapshot) -> None:
        self._usage = usage
        self._state = state
        self._roles = RoleGraph(state)
        self._merged: dict[int, _Trace] = {}
        self._hidden_code: dict[int, Mapping[_Way, set[str]]] = {}
        self._code: dict[str, list[_Code]] = defaultdict(list)
        self._reached: dict[str, Mapping[_Way, set[str]]] = {}
        self._read_code()
        self._functions = {get_part(name) for name, *_rest, function in usage.sources if function}
        #: Those with a source. Others can only run statements that they get.
        self._sources = {get_part(name) for name, text, *_rest, function in usage.sources if function and text}
        self._finders = {get_part(name) for name in usage.finders} | _CASTS
        self._readers = {get_part(name) for name, reads in usage.finders.items() if reads} | _READERS
        self._places: dict[str, set[str]] = defaultdict(set)
        for schema, names in usage.names.items():
            for name in names:
                self._places[fold(name)].add(schema)
        self._signs = self._read_signs()
        self._traces: dict[int, _Trace] = {}
        if usage.problem is None:
            self._traces = self._read_statements(usage.statements)
            for seen in usage.seen:
                self._add_seen(seen)
        self._unexplained = self._find_unexplained()

    # ---- what code uses

    def _read_code(self) -> None:
        everything = frozenset((_ALWAYS, *_TAKES))
        for name, owner, writes, written, used in self._usage.uses:
            words = frozenset(map(get_part, used)) - {ANYWHERE}
            self._code[get_part(name)].append(_Code(owner, everything if writes else None, words, written))
        for name, text, definer, untracked, _function in self._usage.sources:
            words = find_words(text)
            marked = words | {_UNTRACKED} if untracked else words
            self._code[get_part(name)].append(_Code(definer, _find_kinds(words), marked - {ANYWHERE}))
        for parent, child, inherits in self._usage.related:
            if inherits:
                # What the child uses, but not the child itself: that takes no privileges on it.
                self._code[get_part(parent)].append(_Code(None, None, frozenset((f"{_UNTRACKED}{get_part(child)}",))))
        for statement in self._usage.statements:
            for old, new in find_renamed(statement.text or ""):
                self._code[get_part(old)].append(_Code(None, None, frozenset((get_part(new),))))

    def _reach(self, part: str) -> Mapping[_Way, set[str]]:
        """Return the words of all code that something with this name uses."""
        if part not in self._reached:
            found: dict[_Way, set[str]] = defaultdict(set)
            pending: list[tuple[_Way, str]] = [((None, None, False), part)]
            for (owner, kinds, written), word in pending:
                for code in self._code.get(word.lstrip(_UNTRACKED), ()) if word != _UNTRACKED else ():
                    way = (
                        owner if code.owner is None else code.owner,
                        kinds if code.kinds is None else code.kinds,
                        written or code.written,
                    )
                    new = code.words - found[way]
                    found[way] |= new
                    pending += [(way, one) for one in new]
            self._reached[part] = found
        return self._reached[part]

    def _read_signs(self) -> Mapping[tuple[str, str], int]:
        """Return what the statistics say about tables and views. The plan for a view has all tables below it."""
        tables = self._usage.tables
        by_part: dict[str, int] = {}
        for table in tables:
            if table.sign:
                part = get_part(table.name)
                by_part[part] = min(table.sign, by_part.get(part, table.sign))
        signs = {(table.schema, table.name): table.sign for table in tables}
        for table in tables:
            if not table.sign:
                below = {word for words in self._reach(get_part(table.name)).values() for word in words}
                unplanned = any(by_part[word] == _NOT_PLANNED for word in below & by_part.keys())
                signs[table.schema, table.name] = _NOT_PLANNED if unplanned else 1
        return signs

    # ---- what statements used

    def _read_statements(self, statements: Iterable[Statement]) -> dict[int, _Trace]:
        """Return what statements can have used, by the role whose privileges they took."""
        traces: dict[int, _Trace] = defaultdict(_Trace)
        owners = {code.owner for codes in self._code.values() for code in codes if code.owner is not None}
        merges = self._state.server.version >= MERGES_RENAMED
        for owner in self._usage.subscribers:
            traces[owner].problem = "a subscription may use it"
        for statement in statements:
            role = self._state.roles.get(statement.role)
            user = _ANY_ROLE if role is None else role.oid
            if statement.text is None or statement.text == _HIDDEN or hides_names(statement.text):
                for oid in (user, *owners):
                    traces[oid].problem = "the admin login cannot read all statements"
                continue
            self._add(traces, statement, statement.text, user)
            if merges:
                traces[user].hide(find_hidden(statement.text))
        for user, trace in list(traces.items()):
            if trace.hidden:
                self._add_hidden(traces, user, max(trace.hidden.values()))
        return traces

    def _add(self, traces: dict[int, _Trace], statement: Statement, text: str, user: int) -> None:
        """Add what a statement can have used."""
        words = find_words(text)
        kinds = _find_kinds(words)
        found: dict[tuple[int, frozenset[str]], set[str]] = defaultdict(set)
        for word in words & self._code.keys():
            for (owner, taken, written), reached in self._reach(word).items():
                if not written or kinds & _WRITES:
                    found[user if owner is None else owner, kinds if taken is None else taken] |= reached
        # Who only adds rows to a table does not read it.
        added = find_added(text)
        found[user, frozenset((_ALWAYS,))] |= words - added
        found[user, kinds - {_ALWAYS}] |= words
        changes_role = any("set_config" in reached for reached in found.values())
        for (oid, taken), reached in found.items():
            for trace in (traces[oid], *([traces[_ANY_ROLE]] if changes_role and oid == user else [])):
                for privilege in (_ANY, *taken):
                    trace.words[privilege] |= reached
                if _UNTRACKED in reached:
                    trace.problem = "it can be used in a function"
                elif not self._usage.all_levels and self._runs_others(words, reached, own=oid == user):
                    trace.problem = "it can be used in a function: set pg_stat_statements.track to all"
        self._add_references(traces[user], statement, text, words)

    def _add_references(self, trace: _Trace, statement: Statement, text: str, words: Set[str]) -> None:
        """Record the objects that a statement names, and the functions that it calls, as used."""
        verb = find_verb(text)
        last = to_microseconds(self._state.server.clock) if self._usage.stored and statement.new else 0
        for reference in find_references(text):
            trace.add_use(reference, {verb: last})
        for word in words & self._functions:
            if f"{word}(" in text.lower():
                trace.add_use(("EXECUTE", None, word), {verb: last})

    def _runs_others(self, words: Collection[str], reached: set[str], *, own: bool) -> bool:
        """Return whether other statements can run inside of one. ``own``: with the rights of who ran it."""
        return bool(reached & self._sources or (own and (self._functions | _RUNNERS).intersection(words)))

    def _add_hidden(self, traces: dict[int, _Trace], user: int, level: int) -> None:
        """Add what tables and views use that the texts do not show."""
        if level not in self._hidden_code:
            found: dict[_Way, set[str]] = defaultdict(set)
            for (_schema, name), sign in self._signs.items():
                if sign <= level and get_part(name) in self._code:
                    for key, reached in self._reach(get_part(name)).items():
                        found[key] |= reached
            self._hidden_code[level] = found
        for (owner, taken, _written), reached in self._hidden_code[level].items():
            for privilege in (_ANY, *(taken or traces[user].hidden)):
                traces[user if owner is None else owner].words[privilege] |= reached

    def _find_unexplained(self) -> set[tuple[str, str | None]]:
        """Return the tables that were read although no statement names them, and their schemas.

        The server does not count a statement whose cursor is still open at a ROLLBACK.
        """
        named = {word for trace in self._traces.values() for words in trace.words.values() for word in words}
        for one, other, inherits in self._usage.related:
            if not inherits and {get_part(one), get_part(other)} & named:
                named |= {get_part(one), get_part(other)}
        children: dict[str, list[str]] = defaultdict(list)
        for parent, child, inherits in self._usage.related:
            if inherits:
                children[get_part(parent)].append(get_part(child))
        # A query on a table reads its partitions and children.
        pending = list(named & children.keys())
        for parent in pending:
            new = [child for child in children[parent] if child not in named]
            named.update(new)
            pending += new
        return {
            place
            for table in self._usage.tables
            if table.last > self._usage.since and get_part(table.name) not in named
            for place in ((table.schema, table.name), (table.schema, None))
        }

    def _add_seen(self, seen: Seen) -> None:
        """Add what an earlier run noted."""
        oid = self._state.role_oid(seen.role) if seen.role else _ANY_ROLE
        if oid is None or (not seen.object and seen.last < self._usage.since):
            # All statements since then are known.
            if oid is not None:
                self._traces.setdefault(oid, _Trace()).doubted = True
            return
        trace = self._traces.setdefault(oid, _Trace())
        if not (seen.privilege or seen.object):
            trace.problem = trace.problem or seen.statements
        elif not seen.object:
            trace.hide({seen.privilege: max(map(int, seen.statements.split(", ")))})
        else:
            for privilege in {_ANY, seen.privilege}:
                trace.words[privilege].add(get_part(seen.object))
            if seen.statements:
                key = (seen.privilege, seen.schema or None, seen.object)
                trace.add_use(key, dict.fromkeys(seen.statements.split(", "), seen.last))

    def list_seen(self) -> Iterator[Seen]:
        """Return what roles have used since the last note of it. The bootstrap superuser needs no privileges, ever."""
        names = {get_part(name) for schema, names in self._usage.names.items() for name in (schema, *names)}
        names |= _SEQUENCES | self._finders | self._readers | {"cascade"}
        statements = [statement for statement in self._usage.statements if statement.new]
        renamed = {get_part(old): new for statement in statements for old, new in find_renamed(statement.text or "")}
        if renamed:
            # What was noted before has the old names.
            statements = list(self._usage.statements)
            for seen in self._usage.seen:
                if get_part(seen.object) in renamed:
                    yield seen._replace(object=fold(renamed[get_part(seen.object)]))
        for oid, trace in self._read_statements(statements).items():
            if oid == BOOTSTRAP_OID:
                continue
            role = self._state.roles.get(oid)
            name = "" if role is None else role.name
            yield from self._list_seen_by_role(name, trace, names)

    def _list_seen_by_role(self, name: str, trace: _Trace, names: Set[str]) -> Iterator[Seen]:
        """Yield the usage records of one role. ``names`` has the identifiers that are worth recording."""
        if trace.problem:
            yield Seen(name, "", "", "", trace.problem)
        for privilege, level in trace.hidden.items():
            yield Seen(name, privilege, "", "", str(level))
        used = {key: ", ".join(sorted(verbs)) for key, verbs in trace.used.items() if key[2] in self._places}
        for (privilege, schema, used_name), verbs in used.items():
            yield Seen(name, privilege, schema or "", used_name, verbs)
        for privilege, words in trace.words.items():
            # What every statement can use is in the notes of its privileges, too.
            others = trace.words[_ALWAYS] if privilege == _ANY else frozenset()
            for word in words & names - {ANYWHERE} - others:
                if (privilege, None, word) not in used:
                    yield Seen(name, privilege, "", word, "")

    # ---- answers

    @property
    def since(self) -> str | None:
        """Since when all statements are known, None if they are not."""
        return None if self._usage.problem else format_timestamp(from_microseconds(self._usage.since))

    def describe(
        self, grantee: int, kind: str, schema: str | None, names: Iterable[str], privilege: str
    ) -> dict[str, str]:
        """Return whether a role's privilege on objects is used, by their names.

        Each text begins with ``used``, ``not_seen`` or ``unknown``.
        """
        usage = self._usage
        problem = usage.problem
        if problem is None and privilege not in _SHOWN.get(kind, ()):
            problem = "PostgreSQL keeps no trace of it"
        if problem is not None:
            return dict.fromkeys(names, f"unknown: {problem}")
        trace = self._merge(grantee)
        problem = trace.problem
        if problem is None and usage.standby and privilege in ("SELECT", "USAGE", "EXECUTE"):
            problem = "it can be used on a standby"
        unused = f"not_seen since {write_time(usage.since)}"
        if 0 < usage.began // 60_000_000 < usage.since // 60_000_000 and not trace.doubted:
            unused += f", nor in the notes from {write_time(usage.began)} to {write_time(usage.noted)}"
        found: dict[str, str] = {}
        reads = privilege in ("SELECT", "UPDATE", "DELETE", "USAGE")
        for name in names:
            verbs = self._find_use(trace, kind, schema, name, privilege)
            if verbs:
                last = max(verbs.values())
                found[name] = f"used: {', '.join(sorted(verbs))}" + (f", last seen {write_time(last)}" if last else "")
            elif problem is not None:
                found[name] = f"unknown: {problem}"
            elif reads and ((name, None) if kind == "schema" else (schema, name)) in self._unexplained:
                found[name] = "unknown: a table was read, but by no known statement"
            else:
                doubt = self._find_doubt(trace, kind, str(schema), name, privilege)
                found[name] = f"unknown: {doubt}" if doubt else unused
        return found

    def _merge(self, grantee: int) -> _Trace:
        """Return what everybody can have used who has a role's privileges. Superusers need those of no other role."""
        if grantee not in self._merged:
            roles, trace = self._roles, _Trace()
            own = roles.bits[grantee] if grantee in self._state.roles else 0
            members = (roles.find_members(roles.bits[grantee]) & ~roles.superusers[IMMEDIATE]) | own
            for oid, other in self._traces.items():
                if oid == _ANY_ROLE or roles.bits.get(oid, 0) & members:
                    trace.add(other)
            self._merged[grantee] = trace
        return self._merged[grantee]

    def _find_use(self, trace: _Trace, kind: str, schema: str | None, name: str, privilege: str) -> Mapping[str, int]:
        """Return the kinds of statements that certainly used a privilege, with when they were last seen."""
        found: dict[str, int] = {}
        if kind == "schema":
            for (_privilege, place, used), verbs in trace.used.items():
                if place == fold(name) or (place is None and self._places.get(used) == {name}):
                    found.update({verb: max(last, found.get(verb, 0)) for verb, last in verbs.items()})
        elif kind != "sequence" and trace.used:
            plain = fold(name.partition("(")[0])
            found.update(trace.used.get((privilege, fold(str(schema)), plain), {}))
            if len(self._places.get(plain, ())) == 1:
                found.update(trace.used.get((privilege, None, plain), {}))
        return found

    def _find_doubt(self, trace: _Trace, kind: str, schema: str, name: str, privilege: str) -> str | None:
        """Return why a statement can have used a privilege, or None."""
        if self._names(trace, kind, name, privilege):
            return _NAMED
        if kind == "schema":
            names = self._usage.names.get(name, ())
            hidden = any(self._is_hidden(trace, taken, name, one) for taken in trace.hidden for one in names)
        else:
            hidden = kind == "sequence" and "SELECT" in trace.hidden
            hidden = hidden or self._is_hidden(trace, privilege, schema, name)
        return _MERGED if hidden else None

    def _names(self, trace: _Trace, kind: str, name: str, privilege: str) -> bool:
        """Return whether a statement names an object, or something that leads to it."""
        words = trace.words[_ANY]
        part = get_part(name.partition("(")[0])
        if kind == "function":
            return part in words
        if kind == "sequence":
            return part in words or not _SEQUENCES.isdisjoint(words)
        if kind == "schema":
            names = [name, *self._usage.names.get(name, ())]
            by_constant = not (self._finders | self._readers).isdisjoint(words)
            if by_constant or not words.isdisjoint(map(get_part, names)):
                return True
            # What was created there can be gone.
            return "create" in words and not {"temp", "temporary"} & words
        words = trace.words[privilege]
        if part in words or (privilege == "SELECT" and not self._readers.isdisjoint(words)):
            return True
        if (privilege == "TRUNCATE" and "cascade" in words) or (privilege == "MAINTAIN" and words):
            return True
        return privilege == "REFERENCES" and {"alter", "type"} <= words

    def _is_hidden(self, trace: _Trace, privilege: str, schema: str, name: str) -> bool:
        """Return whether a statement with another table can stand for one with this table."""
        sign = self._signs.get((schema, name))
        return sign is not None and sign <= trace.hidden.get(privilege, 0)


def format_usage(usage: str) -> str:
    """Return what is known about the use of a privilege, for people."""
    return usage.replace("not_seen", "not seen", 1)


def write_time(microseconds: int) -> str:
    """Return a point in time to the minute."""
    return f"{format_timestamp(from_microseconds(microseconds // 60_000_000 * 60_000_000))[:16]} UTC"
