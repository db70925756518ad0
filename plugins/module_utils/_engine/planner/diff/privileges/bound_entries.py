# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find what the rules of a policy are about in the database, and what they say about each object."""

from __future__ import annotations

import difflib
import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence, Set
from dataclasses import dataclass, field
from typing import (
    NamedTuple,
    Optional,
    Union,
)

from ....common.patterns import is_pattern, matches, matches_any
from ....common.privileges import ALL, KINDS, PUBLIC, PUBLIC_OID, is_system_schema
from ....common.problems import Problem
from ....common.signatures import split_signature
from ....model.policy import GrantEntry, Policy
from ....model.snapshot import Object, Snapshot

#: Kind, schema (empty for kinds outside schemas), and the column, None for the objects themselves.
Place = tuple[str, str, Optional[str]]
#: What identifies an object in its place: its name, or a routine's OID.
Key = Union[str, int]

#: One identifier, perhaps with brackets or a modifier. Names of several words are always PostgreSQL's own types.
_UNQUALIFIED = re.compile(r'"(?:[^"]|"")*"(?:\[\d*\])*|[^". ]+')


@dataclass
class DesiredPrivileges:
    """What rules say about one grantee's privileges.

    ``given``: the privileges that it is to have. ``absent``: those that it must not have. ``option``: those that need
    the grant option. ``needed``: those that come with others. The grantee may keep them, and gets them unless PUBLIC
    has them. ``ended``: those among the absent ones whose time is over. ``rules``: the sources of the rules for each
    privilege. ``without_option``: those whose grant option is revoked even if the object is not managed.
    """

    granted: set[str] = field(default_factory=set)
    absent: set[str] = field(default_factory=set)
    option: set[str] = field(default_factory=set)
    implied: set[str] = field(default_factory=set)
    ended: set[str] = field(default_factory=set)
    without_option: set[str] = field(default_factory=set)
    rules: dict[str, list[str]] = field(default_factory=dict, compare=False)

    def sources(self, privileges: Iterable[str]) -> tuple[str, ...]:
        """Return the sources of the rules for some privileges, each once."""
        return tuple(dict.fromkeys(source for name in sorted(privileges) for source in self.rules.get(name, ())))


Grantees = Mapping[int, DesiredPrivileges]


class Line(NamedTuple):
    """What a rule says, whatever it is about. ``needed``: it only comes with another rule. ``exclusive``: no other role
    may have the privileges. ``recorded``: it enforces a recorded expiry, and columns have records of their own.
    """

    grantees: tuple[int, ...]
    privileges: frozenset[str]
    source: str
    present: bool = True
    option: bool | None = None
    needed: bool = False
    exclusive: bool = False
    ended: bool = False
    recorded: bool = False


def combine(lines: Sequence[Line], on_tables: Sequence[Line] = ()) -> Grantees:
    """Return what lines say together. A line that revokes a privilege wins, and so does one that grants the option.

    ``on_tables``: for columns, the lines about their tables. A REVOKE on a table applies to its columns, too.
    """
    taking = [line for line in on_tables if not line.present and not line.recorded]
    found: dict[int, DesiredPrivileges] = {}
    for line in (*lines, *taking):
        for grantee in line.grantees:
            wanted = found.setdefault(grantee, DesiredPrivileges())
            part = wanted.implied if line.needed else wanted.granted if line.present else wanted.absent
            part = wanted.ended if line.ended else part
            part.update(line.privileges)
            if line.option:
                wanted.option.update(line.privileges)
            for privilege in line.privileges:
                wanted.rules.setdefault(privilege, []).append(line.source)
    for line in (*lines, *on_tables):
        if line.present and line.option is False:
            _deny_option(found, line)
    for wanted in found.values():
        # Another line for the same thing keeps it.
        wanted.ended -= wanted.granted | wanted.implied | wanted.absent
        wanted.absent |= wanted.ended
        for part in (wanted.granted, wanted.option, wanted.implied) if wanted.absent else ():
            part -= wanted.absent
    return found


def _deny_option(found: dict[int, DesiredPrivileges], line: Line) -> None:
    """Record that the grantees of a line must not have the grant option, unless another line grants it."""
    for grantee in line.grantees:
        wanted = found.setdefault(grantee, DesiredPrivileges())
        for privilege in line.privileges - wanted.option:
            wanted.without_option.add(privilege)
            wanted.rules.setdefault(privilege, [line.source])


@dataclass(frozen=True)
class BoundEntries:
    """Lines by what they are about.

    ``everywhere``: those about all objects of a place. ``named``: those that name an object. ``matched``: those with a
    pattern that matches an object, which leave out objects of extensions. ``columns``: the columns that rules name, by
    kind and schema.
    """

    lines: Sequence[Line] = ()
    everywhere: Mapping[Place, tuple[int, ...]] = field(default_factory=dict)
    named: Mapping[Place, Mapping[Key, tuple[int, ...]]] = field(default_factory=dict)
    matched: Mapping[Place, Mapping[Key, tuple[int, ...]]] = field(default_factory=dict)
    columns: Mapping[tuple[str, str], set[str]] = field(default_factory=dict)
    _combined: dict[tuple[tuple[int, ...], tuple[int, ...]], Grantees] = field(default_factory=dict, compare=False)

    def combine(self, numbers: tuple[int, ...], of_tables: tuple[int, ...] = ()) -> Grantees:
        """Return what some lines say. ``of_tables``: lines about the tables of columns."""
        key = numbers, of_tables
        if key not in self._combined:
            on_tables = [self.lines[number] for number in of_tables]
            self._combined[key] = combine([self.lines[number] for number in numbers], on_tables)
        return self._combined[key]

    def find_exclusive(self, numbers: Iterable[int]) -> Mapping[str, str]:
        """Return the privileges that only roles with a line may have, with the first line that says so."""
        found: dict[str, str] = {}
        for line in (self.lines[number] for number in numbers):
            for name in line.privileges if line.exclusive else ():
                found.setdefault(name, line.source)
        return found


@dataclass(frozen=True)
class Lookups:
    """What the server knows about names in rules, besides the state.

    ``arguments``: the OIDs of the input types of each routine with a name from a rule. ``types``: the OID of each type
    name. ``columns``: the relations that have a column of this name. ``untrusted``: languages that take no grants.
    ``serials``: the sequences behind the serial columns of each table, by OID.
    """

    arguments: Mapping[int, tuple[int, ...]] = field(default_factory=dict)
    types: Mapping[str, int | None] = field(default_factory=dict)
    columns: Mapping[str, frozenset[int]] = field(default_factory=dict)
    untrusted: Set[str] = frozenset()
    serials: Mapping[int, tuple[int, ...]] = field(default_factory=dict)


def expand_privileges(rule_privileges: frozenset[str], kind: str, version: int) -> frozenset[str]:
    """Return a rule's privileges, with ALL expanded for this server version."""
    return KINDS[kind].privileges_on(version) if ALL in rule_privileges else rule_privileges


def check_server_version(
    privileges: frozenset[str], kind: str, version: int, source: str, *, default: bool = False
) -> Problem | None:
    """Return a problem if the server is too old for the kind or for one of the privileges.

    ``default``: the rule is about default privileges, which some kinds got in a later version.
    """
    since = KINDS[kind].default_since if default else KINDS[kind].since
    if since > version:
        what = "default privileges on " if default else "privileges on "
        message = f"{what}{KINDS[kind].keyword.lower()}s need PostgreSQL {since}; this server is {version}"
        return Problem(path=source, message=message, code="unsupported_version")
    late = sorted(name for name in privileges - {ALL} if KINDS[kind].privileges.get(name, 0) > version)
    if not late:
        return None
    rest = privileges - frozenset(late)
    hint = "Leave it out for this server" if rest else "Leave this rule out for this server"
    if rest == KINDS[kind].privileges_on(version):
        hint += ", or write ALL, which means the other privileges of this rule here"
    return Problem(
        path=f"{source}.privileges",
        message=f"{late[0]} needs PostgreSQL {KINDS[kind].privileges[late[0]]}; this server is {version}",
        hint=f"{hint}.",
        code="unsupported_version",
    )


def bind_entries(policy: Policy, state: Snapshot, lookups: Lookups) -> tuple[BoundEntries, list[Problem]]:
    """Return the rules for what exists, and a problem for each rule that names something else."""
    binding = _Binding(policy, state, lookups)
    for rule in policy.grants:
        binding.add(rule)
    binding.add_needed_usage()
    return binding.finish()


class _Binding:
    """Collects lines by what they are about."""

    def __init__(self, policy: Policy, state: Snapshot, lookups: Lookups) -> None:
        self._policy = policy
        self._state = state
        self._lookups = lookups
        self._finder = _Finder(policy, state, lookups)
        self._lines: list[Line] = []
        self._everywhere: dict[Place, list[int]] = defaultdict(list)
        self._named: dict[Place, dict[Key, list[int]]] = defaultdict(lambda: defaultdict(list))
        self._matched: dict[Place, dict[Key, list[int]]] = defaultdict(lambda: defaultdict(list))
        self._columns: dict[tuple[str, str], set[str]] = defaultdict(set)
        self._problems: list[Problem] = []
        #: By line of the manifest and name, if a pattern for schemas allows that the object is missing in some.
        self._missing: dict[tuple[str, str | None], Problem] = {}
        self._found: set[tuple[str, str | None]] = set()
        #: Who needs USAGE on each schema, and because of which lines.
        self._users: dict[str, dict[int, list[str]]] = defaultdict(dict)

    def add(self, rule: GrantEntry) -> None:
        """Add a rule."""
        version = self._state.server.version
        late = check_server_version(rule.privileges, rule.kind, version, rule.source)
        if late:
            self._problems.append(late)
            return
        grantees = tuple(oid for oid in map(self._find_grantee, rule.roles) if oid is not None)
        if rule.roles and not grantees:
            return  # The missing roles have their own problems.
        objects = self._finder.find(rule)
        if isinstance(objects, Problem):
            if rule.expired:
                return  # what is gone needs no end
            if rule.from_schema_pattern:
                self._missing.setdefault((rule.source, rule.name), objects)
            else:
                self._problems.append(objects)
            return
        self._found.add((rule.source, rule.name))
        given = expand_privileges(rule.privileges, rule.kind, version)
        number = self._add_line(
            Line(
                grantees,
                given,
                rule.source,
                rule.present,
                rule.with_grant_option,
                exclusive=rule.exclusive,
                ended=rule.expired,
                recorded=bool(rule.recorded_objects),
            )
        )
        self._index_entry(number, rule, objects)
        if rule.schema is not None and rule.present and not rule.without_implied:
            self._add_needs(rule, grantees, objects)

    def _index_entry(self, number: int, rule: GrantEntry, objects: Mapping[str, Collection[Key] | None]) -> None:
        """Index an entry's number by each object and column that the entry applies to."""
        schema = rule.schema or ""
        by_pattern = KINDS[rule.kind].in_schema and is_pattern(rule.name)
        for kind, keys in objects.items():
            if rule.columns:
                self._columns[kind, schema].update(rule.columns)
            for column in rule.columns or (None,):
                place = (kind, schema, column)
                if keys is None:
                    self._everywhere[place].append(number)
                for key in keys or ():
                    (self._matched if by_pattern else self._named)[place][key].append(number)

    def _find_grantee(self, role: str) -> int | None:
        return PUBLIC_OID if role == PUBLIC else self._state.role_oid(role)

    def _add_line(self, line: Line) -> int:
        self._lines.append(line)
        return len(self._lines) - 1

    def _add_needs(
        self, rule: GrantEntry, grantees: tuple[int, ...], objects: Mapping[str, Collection[Key] | None]
    ) -> None:
        """Add what a rule's privileges are of no use without."""
        if not is_system_schema(str(rule.schema)):
            for grantee in grantees:
                self._users[str(rule.schema)].setdefault(grantee, []).append(rule.source)
        if rule.kind == "table" and rule.privileges & {"INSERT", ALL}:
            tables = self._finder.list_objects("table", str(rule.schema), objects.get("table", ()))
            sequences = [oid for item in tables for oid in self._lookups.serials.get(item.oid, ())]
            places = self._finder.find_sequences(sequences)
            if places:
                number = self._add_line(Line(grantees, frozenset({"USAGE"}), rule.source, needed=True))
                for schema, name in places:
                    self._named["sequence", schema, None][name].append(number)

    def add_needed_usage(self) -> None:
        """Add USAGE on the schemas of all objects that a role may use, also of later ones."""
        for default in self._policy.default_privileges:
            if default.schema is not None and default.present and not default.without_implied:
                grantee = self._find_grantee(default.role)
                if grantee is not None and self._state.schema_named(default.schema) is not None:
                    self._users[default.schema].setdefault(grantee, []).append(default.source)
        for schema, users in self._users.items():
            for grantee, sources in users.items():
                number = self._add_line(Line((grantee,), frozenset({"USAGE"}), sources[0], needed=True))
                self._named["schema", "", None][schema].append(number)

    def finish(self) -> tuple[BoundEntries, list[Problem]]:
        """Return the rules and the problems."""
        for key, problem in self._missing.items():
            if key not in self._found:
                self._problems.append(problem)
        named, matched = (
            {place: {key: tuple(numbers) for key, numbers in by_key.items()} for place, by_key in found.items()}
            for found in (self._named, self._matched)
        )
        everywhere = {place: tuple(numbers) for place, numbers in self._everywhere.items()}
        rules = BoundEntries(self._lines, everywhere, named, matched, self._columns)
        return rules, list(dict.fromkeys(self._problems))


class _Finder:
    """Find the objects that rules name. Only groups in schemas that these rules need are decoded."""

    def __init__(self, policy: Policy, state: Snapshot, lookups: Lookups) -> None:
        self._state = state
        self._lookups = lookups
        self._objects: dict[tuple[str, str], dict[str, list[Object]]] = defaultdict(lambda: defaultdict(list))
        #: Objects that belong to extensions.
        self._extension: set[int] = set()
        self._sequences: dict[int, tuple[str, str]] = {}
        serials = {oid for oids in lookups.serials.values() for oid in oids}
        schemas = {
            rule.schema
            for rule in policy.grants
            if KINDS[rule.kind].in_schema and (rule.name != "*" or rule.columns or rule.excepted or serials)
        }
        for group in (*state.groups, *state.named):
            schema = "" if group.schema is None else state.schemas[group.schema].name
            if group.column is None and (group.schema is None or schema in schemas):
                for item in group.members.objects():
                    self._objects[group.kind, schema][item.name].append(item)
                    if group.extension:
                        self._extension.add(item.oid)
                    if item.oid in serials:
                        self._sequences[item.oid] = schema, item.name

    def find(self, rule: GrantEntry) -> Mapping[str, Collection[Key] | None] | Problem:
        """Return the keys of a rule's objects by kind, None for all of them; or what is wrong with its names."""
        schema = str(rule.name) if rule.kind == "schema" else rule.schema
        if schema is None:
            return self._find_outside(rule)
        if self._state.schema_named(schema) is None:
            near = difflib.get_close_matches(schema, [s.name for s in self._state.schemas.values()], n=1)
            hint = f'Did you mean "{near[0]}"?' if near else "Create the schema, or declare it in schemas."
            path = f"{rule.source}.object" if rule.object_path is None else f"{rule.source}.schema"
            message, code = f'schema "{schema}" does not exist', "object_missing"
            return Problem(path=path, role=rule.role, object=schema, message=message, hint=hint, code=code)
        if rule.kind == "schema":
            return {rule.kind: (schema,)}
        if rule.recorded_objects:
            return {rule.kind: self._find_recorded(rule, schema)}
        if is_pattern(rule.name):
            return self._find_matching(rule, schema)
        return self._find_routine(rule, schema) if rule.kind == "function" else self._find_named(rule, schema)

    def list_objects(self, kind: str, schema: str, keys: Collection[Key] | None) -> Iterable[Object]:
        """Return the objects of a kind with these names in a schema, or all but those of extensions."""
        by_name = self._objects[kind, schema]
        if keys is None:
            return [item for items in by_name.values() for item in items if item.oid not in self._extension]
        return [item for name in keys for item in by_name.get(str(name), ())]

    def find_sequences(self, oids: Iterable[int]) -> list[tuple[str, str]]:
        """Return the schemas and names of sequences."""
        return [self._sequences[oid] for oid in oids if oid in self._sequences]

    def _find_recorded(self, rule: GrantEntry, schema: str) -> Collection[Key]:
        if rule.kind != "function":
            return rule.recorded_objects
        routines = [item for overloads in self._objects[rule.kind, schema].values() for item in overloads]
        return [item.oid for item in routines if item.label in rule.recorded_objects]

    def _find_outside(self, rule: GrantEntry) -> Mapping[str, Collection[Key]] | Problem:
        name = self._state.server.database if rule.name is None else rule.name
        if rule.kind == "database":
            exists = any(database.name == name for database in self._state.databases.values())
        else:
            exists = name in self._objects[rule.kind, ""]
        if rule.kind == "language" and name in self._lookups.untrusted:
            return self._problem(rule, f"language {name} is not trusted, so it takes no grants")
        if not exists:
            return self._problem(rule, f'{KINDS[rule.kind].keyword.lower()} "{name}" does not exist')
        return {rule.kind: (name,)}

    def _find_matching(self, rule: GrantEntry, schema: str) -> Mapping[str, Collection[Key] | None] | Problem:
        """Find what a pattern matches. That can be nothing."""
        if rule.columns:
            relations = {item.oid for kind in rule.kinds for item in self._match(rule, kind, schema)}
            absent = [
                c for c in rule.columns if relations and not relations & self._lookups.columns.get(c, frozenset())
            ]
            if absent:
                what = f"no {rule.kind} in schema {schema} has a column"
                return self._problem(rule, f"{what} {', '.join(absent)}", field="columns")
        if rule.name == "*" and not rule.excepted:
            return dict.fromkeys(rule.kinds)
        return {
            kind: [item.oid if kind == "function" else item.name for item in self._match(rule, kind, schema)]
            for kind in rule.kinds
        }

    def _match(self, rule: GrantEntry, kind: str, schema: str) -> Iterable[Object]:
        found = self._objects[kind, schema].items()
        return [
            item
            for name, items in found
            if matches(name, str(rule.name)) and not matches_any(name, rule.excepted)
            for item in items
            if item.oid not in self._extension
        ]

    def _find_named(self, rule: GrantEntry, schema: str) -> Mapping[str, Collection[Key]] | Problem:
        """Find a relation or type."""
        name, word = str(rule.name), rule.kind.replace("_", " ")
        kind = next((kind for kind in rule.kinds if name in self._objects[kind, schema]), None)
        label = f"{schema}.{name}"
        if kind is None:
            for (other, place), names in self._objects.items():
                if place == schema and other != "function" and name in names:
                    message = f"{label} is a {other.replace('_', ' ')}, not a {word}"
                    return self._problem(rule, message, f"Write type: {other}." if rule.object_path is None else None)
            known = [name for kind in rule.kinds for name in self._objects[kind, schema]]
            near = difflib.get_close_matches(name, known, n=1)
            return self._problem(rule, f"{word} {label} does not exist", f'Did you mean "{near[0]}"?' if near else None)
        relations = {item.oid for item in self._objects[kind, schema][name]}
        absent = [column for column in rule.columns if not relations & self._lookups.columns.get(column, frozenset())]
        if absent:
            return self._problem(rule, f"{label} has no column {', '.join(absent)}", field="columns")
        return {kind: (name,)}

    def _find_routine(self, rule: GrantEntry, schema: str) -> Mapping[str, Collection[Key]] | Problem:
        routines = self._objects["function", schema]
        name = str(rule.name)
        same_name = routines.get(name, [])
        if len(same_name) == 1:
            return {rule.kind: (same_name[0].oid,)}
        if same_name:
            labels = ", ".join(item.label for item in same_name)
            return self._problem(rule, f"routine name {schema}.{name} is not unique", f"Write one of: {labels}.")
        for bare_name, arguments in split_signature(name):
            same_name = same_name or routines.get(bare_name, [])
            types = tuple(self._find_type(argument, schema) for argument in arguments)
            for item in routines.get(bare_name, []):
                if self._lookups.arguments.get(item.oid) == types:
                    return {rule.kind: (item.oid,)}
        hint = None
        near = difflib.get_close_matches(name.partition("(")[0], list(routines), n=1)
        if same_name:
            hint = f"There is: {', '.join(item.label for item in same_name)}."
        elif near:
            hint = f"Did you mean {routines[near[0]][0].label}?"
        return self._problem(rule, f"routine {schema}.{name} does not exist", hint)

    def _find_type(self, name: str, schema: str) -> int | None:
        oid = self._lookups.types.get(name)
        return oid if oid is not None else self._lookups.types.get(qualify_type(name, schema) or "")

    def _problem(
        self, rule: GrantEntry, message: str, hint: str | None = None, *, field: str = "object.name"
    ) -> Problem:
        path = f"{rule.source}.{field}" if rule.object_path is None else rule.object_path
        name = f"{rule.schema}.{rule.name}" if rule.schema else str(rule.name)
        return Problem(path=path, role=rule.role, object=name, message=message, hint=hint, code="object_missing")


def qualify_type(name: str, schema: str) -> str | None:
    """Return a type's name with the schema of the routine, which an unqualified name may mean. None for other names."""
    if not _UNQUALIFIED.fullmatch(name):
        return None
    quoted = schema.replace('"', '""')
    return f'"{quoted}".{name}'
