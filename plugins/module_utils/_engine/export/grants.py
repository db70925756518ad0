# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find lines for privileges on objects: with ``*`` if default privileges say the same, else with names.

Objects that are alike come as one group, so the cost grows with the number of different ACLs and of rules.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Callable, NamedTuple

from ..common.names import can_be_named, is_valid_in_manifest, is_valid_routine_label
from ..common.privileges import COVERS, KINDS, PUBLIC, PUBLIC_OID, STORE_SCHEMA, is_system_schema
from ..common.text_checks import is_evaluated
from ..model.acl import Acl, default_acl
from ..model.acl_lookup import list_shared_groups
from ..model.snapshot import Object, ObjectGroup, Snapshot
from ..planner.diff.privileges.objects import find_usual
from ..result.grant_entries import MANIFEST_TYPES, GrantEntries, order_privileges
from .defaults import SchemaDefaults
from .model import Skipped
from .names import Roles, role_name
from .queries import Extras

#: A role's privileges, each with whether it has the grant option.
Held = Mapping[str, bool]

#: The catalog that a kind's initial ACLs are kept under.
_CATALOGS = {
    "schema": "pg_namespace",
    "function": "pg_proc",
    "type": "pg_type",
    "language": "pg_language",
    "foreign_data_wrapper": "pg_foreign_data_wrapper",
    "foreign_server": "pg_foreign_server",
    "table": "pg_class",
    "view": "pg_class",
    "materialized_view": "pg_class",
    "sequence": "pg_class",
}

#: The first OID that initdb does not give (FirstNormalObjectId in transam.h).
_FIRST_NORMAL_OID = 16384

#: What PUBLIC may not read in information_schema from the beginning, beside names that begin with ``_pg_`` (measured on
#: PostgreSQL 14 to 19).
_HIDDEN_FROM_PUBLIC = frozenset({"sql_parts", "transforms"})

#: So many objects with one fault are listed one by one.
_SINGLE_ITEMS = 20

_NONE: Held = {}

_INFORMATION_SCHEMA: str = "information_schema"


def held_by(acl: Acl, owner: int) -> dict[int, dict[str, bool]]:
    """What everybody but the owner holds, by grantee. A privilege counts once, even with several grantors."""
    found: dict[int, dict[str, bool]] = {}
    for grantee, privileges in acl.grantees().items():
        if grantee != owner:
            found[grantee] = {name: any(grantors.values()) for name, grantors in privileges.items()}
    return found


def _initially(acl: Acl) -> dict[int, dict[str, bool]]:
    """What an initial ACL gave. Its owner at that time is the role that granted to itself."""
    owners = {entry.grantee for entry in acl.entries if entry.grantee == entry.grantor}
    return {grantee: held for grantee, held in held_by(acl, -1).items() if grantee not in owners}


def _by_initdb(group: ObjectGroup, schema: str | None, item: Object) -> dict[int, dict[str, bool]] | None:
    """What initdb gave on the information schema, which it makes too late for pg_init_privs."""
    if item.oid >= _FIRST_NORMAL_OID or group.column is not None:
        return None
    if group.kind == "schema":
        return {PUBLIC_OID: {"USAGE": False}} if item.name == _INFORMATION_SCHEMA else None
    if schema != _INFORMATION_SCHEMA or _CATALOGS[group.kind] != "pg_class":
        return None
    hidden = item.name in _HIDDEN_FROM_PUBLIC or item.name.startswith("_pg_")
    return None if hidden else {PUBLIC_OID: {"SELECT": False}}


class Said(NamedTuple):
    """What was made of some objects. ``unspeakable``: what a rule is needed for and cannot be written about."""

    lines: GrantEntries
    skipped: list[Skipped]
    unspeakable: list[str]

    @property
    def empty(self) -> bool:
        """Whether there is nothing to say."""
        return not (self.lines or self.skipped or self.unspeakable)

    @classmethod
    def nothing(cls) -> Said:
        """Nothing yet."""
        return cls(GrantEntries(), [], [])


class Grants:
    """Makes rules out of a state."""

    def __init__(self, state: Snapshot, extras: Extras, roles: Roles) -> None:
        self._state = state
        self._extras = extras
        self._roles = roles
        self._version = state.server.version
        self._in_schema: dict[int, list[ObjectGroup]] = defaultdict(list)
        for group in state.groups:
            if group.schema is not None:
                self._in_schema[group.schema].append(group)
        self._outside = [group for group in list_shared_groups(state) if group.kind != "schema"]
        self._schemas = {
            group.members.objects()[0].oid: group for group in list_shared_groups(state) if group.kind == "schema"
        }

        self._bare_columns = self._columns_without_acl()
        #: By role, the sequences on which it gets USAGE because a line gives it INSERT on a table with a serial column.
        self._implied: dict[int, set[int]] = defaultdict(set)
        #: Schemas and roles that have USAGE on no sequence there, although they have INSERT on later tables.
        self._without_usage: set[tuple[str, int]] = set()

    def _columns_without_acl(self) -> dict[int, list[tuple[str, Acl]]]:
        """By relation, the columns that were made with an ACL and have none any more, each with the one it was made
        with: no group has them.
        """
        made = {(oid, column): acl for (_catalog, oid, column), acl in self._extras.initial.items() if column}
        names = {column for _oid, column in made}
        for group in self._state.groups:
            if group.column in names:
                for item in group.members.objects():
                    made.pop((item.oid, group.column), None)
        found: dict[int, list[tuple[str, Acl]]] = defaultdict(list)
        for (oid, column), acl in made.items():
            found[oid].append((column, acl))
        return found

    def groups(self, schema: int) -> Sequence[ObjectGroup]:
        """The groups of objects in a schema."""
        return self._in_schema.get(schema, [])

    def concerns(self, schema: int) -> bool:
        """Whether a role that is asked for owns or holds something in the schema, or of the schema itself."""
        return any(self._concerns(group) for group in (self._schemas[schema], *self.groups(schema)))

    def _concerns(self, group: ObjectGroup) -> bool:
        return any(self._roles.chosen(oid) for oid in (group.owner, *group.acl.grantees()))

    def of_schema(self, oid: int, defaults: SchemaDefaults) -> Said:
        """Return the lines on a schema and on everything in it."""
        said = Said.nothing()
        schema = self._state.schemas[oid].name
        families: dict[str, list[ObjectGroup]] = {type_: [] for type_ in defaults.kinds}
        sequences = [group for group in self.groups(oid) if group.kind == "sequence" and group.column is None]
        for group in self.groups(oid):
            if group.extension and group in sequences:
                continue  # after the tables
            if group.extension:
                self._singly(group, said)
            elif group.column is not None:
                self._columns(group, said)
            else:
                families[MANIFEST_TYPES[group.kind]].append(group)
                self._owners_losses(group, said)
        for type_, groups in families.items():
            for grantee in sorted(
                {PUBLIC_OID, *defaults.find_grantees(type_), *(g for group in groups for g in group.acl.grantees())}
            ):
                if grantee == PUBLIC_OID:
                    self._public(type_, schema, groups, defaults, said)
                else:
                    holdings = [held_by(group.acl, group.owner).get(grantee, _NONE) for group in groups]
                    self._alike(type_, schema, grantee, groups, holdings, defaults, said)
        for group in sequences:
            if group.extension:
                self._singly(group, said)
            self._lacking_usage(group, schema, said)
        self._owners_losses(self._schemas[oid], said)
        self._schema(self._schemas[oid], defaults, said)
        return said

    def outside(self) -> Said:
        """The rules on the connected database, on objects outside schemas, and on PostgreSQL's own objects.

        What is there only touches what it names, so what cannot be named is left out.
        """
        said = Said.nothing()
        for group in self._outside:
            name = group.members.objects()[0].name
            if group.kind == "database" and name != self._state.server.database:
                continue
            if group.kind == "language" and name in self._extras.untrusted:
                self._untrusted(group, name, said)
            elif self._asked(group):
                self._owners_losses(group, said)
                self._singly(group, said)
        for oid, schema in self._state.schemas.items():
            if is_system_schema(schema.name) and schema.name != STORE_SCHEMA:
                for group in (self._schemas[oid], *self.groups(oid)):
                    if self._asked(group):
                        self._singly(group, said, whole=False)
        return said

    def _asked(self, group: ObjectGroup) -> bool:
        return not self._roles.narrowed or self._concerns(group)

    def _untrusted(self, group: ObjectGroup, name: str, said: Said) -> None:
        builtin = held_by(default_acl(group.kind, group.owner, self._version), group.owner)
        if held_by(group.acl, group.owner) != builtin:
            said.skipped.append(
                Skipped(
                    "grant",
                    None,
                    {"type": "language", "schema": None, "name": name, "columns": []},
                    "an untrusted language takes no grants",
                    "untrusted_language",
                )
            )

    # ---- one object after the other

    def _singly(self, group: ObjectGroup, said: Said, *, whole: bool = True) -> None:
        """Rules on each object of a group whose ACL is not what it was made with.

        ``whole``: a rule makes the object managed, so everybody's privileges on it are named; else only what differs.
        """
        held = held_by(group.acl, group.owner)
        catalog = _CATALOGS.get(group.kind, "")
        builtin: dict[int, dict[str, bool]] = {}
        if group.column is None:
            builtin = held_by(default_acl(group.kind, group.owner, self._version), group.owner)
        schema = None if group.schema is None else self._state.schemas[group.schema].name
        for item in group.members.objects():
            if catalog == "pg_class" and group.column is None:
                self._lost_columns(group, schema, item, said)
            initial = self._extras.initial.get((catalog, item.oid, group.column))
            before = _by_initdb(group, schema, item) if initial is None else _initially(initial)
            if before is None:
                before = builtin
            if held == before:
                continue
            for grantee in sorted({*held, *before} - {group.owner}):
                now, then = held.get(grantee, _NONE), before.get(grantee, _NONE)
                if whole and grantee != PUBLIC_OID:
                    given = dict(now)
                else:
                    given = {name: option for name, option in now.items() if then.get(name) != option}
                lost = {name for name in then if name not in now}
                self._say(said, group, schema, [item], grantee, given)
                if lost and not self._roles.dangling(grantee):
                    self._say(said, group, schema, [item], grantee, dict.fromkeys(lost, False), present=False)

    def _lost_columns(self, group: ObjectGroup, schema: str | None, item: Object, said: Said) -> None:
        """What was lost with the last entry of a column's ACL."""
        for column, acl in sorted(self._bare_columns.get(item.oid, ()), key=lambda found: found[0]):
            for grantee, lost in sorted(_initially(acl).items()):
                if grantee != group.owner and not self._roles.dangling(grantee):
                    bare = replace(group, column=column, acl=Acl())
                    self._say(said, bare, schema, [item], grantee, dict.fromkeys(lost, False), present=False)

    # ---- many objects at once

    def _alike(
        self,
        type_: str,
        schema: str,
        grantee: int,
        groups: Sequence[ObjectGroup],
        holdings: Sequence[Held],
        defaults: SchemaDefaults,
        said: Said,
    ) -> None:
        """Find the lines of one grantee on all ordinary objects that a type covers.

        A line with ``*`` also gives later objects, so default privileges have to say the same.
        """
        kind = COVERS[type_][0]
        own = [group.acl.of(grantee) if group.owner == grantee else _NONE for group in groups]
        whole: dict[tuple[bool, tuple[str, ...]], set[str]] = defaultdict(set)
        unsaid: set[str] = set()
        known = KINDS[kind].privileges.keys() if self._roles.speakable(grantee) else _NONE
        for name in sorted(
            {*defaults.find_given(type_, grantee), *(name for held in holdings for name in held)} & {*known}
        ):
            option = defaults.get_option(type_, grantee, name)
            if type_ == "table" and name == "INSERT" and option is not None:
                option = self._check_sequences(schema, grantee, option, defaults, said)
            if option is None:
                continue
            if name == "USAGE" and self._comes_with_insert(type_, grantee, groups, holdings, defaults):
                unsaid.add(name)
                continue
            missing = [
                group for group, held, mine in zip(groups, holdings, own) if name not in held and name not in mine
            ]
            if option and any(held.get(name) is False for held in holdings):
                continue  # a line cannot give the option only to later objects
            names = self._find_exceptions(kind, schema, groups, missing)
            if names is not None:
                whole[option, names].add(name)
                if type_ == "table" and name == "INSERT":
                    self._imply(
                        grantee, (item for group in groups if group not in missing for item in group.members.objects())
                    )
                defaults.cover(type_, grantee, name)
        if (False, ()) in whole:
            whole[False, ()] |= unsaid  # beside others it would look as if it were missing
        for (option, names), privileges in whole.items():
            said.lines.add_all(self._roles.name(grantee), type_, schema, privileges, option=option, excepted=names)
        given = {name: option for (option, _names), privileges in whole.items() for name in privileges}
        self._add_remaining(type_, schema, grantee, groups, holdings, given, said)

    def _add_remaining(
        self,
        type_: str,
        schema: str,
        grantee: int,
        groups: Sequence[ObjectGroup],
        holdings: Sequence[Held],
        given: Held,
        said: Said,
    ) -> None:
        """Add entries for the privileges that the wildcard entries (``given``) do not cover."""
        implied = self._implied[grantee] if type_ == "sequence" else frozenset()
        for group, held in zip(groups, holdings):
            rest = {name: option for name, option in held.items() if name not in given or (option and not given[name])}
            if implied and rest.get("USAGE") is False and all(item.oid in implied for item in group.members.objects()):
                del rest["USAGE"]  # it comes with INSERT
            self._say(said, group, schema, group.members.objects, grantee, rest)

    def _check_sequences(
        self, schema: str, grantee: int, option: bool, defaults: SchemaDefaults, said: Said
    ) -> bool | None:
        """Return the grant option of INSERT on later tables, None if a line with ``*`` would give more.

        USAGE on later sequences comes with it. If the role has it on none, a line says so.
        """
        usage = defaults.get_option("sequence", grantee, "USAGE")
        if usage is not None or "USAGE" in defaults.find_given("sequence", grantee):
            return option if usage is False else None
        found = self._state.schema_named(schema)
        sequences = [group for group in self.groups(found.oid if found else 0) if group.kind == "sequence"]
        if any(grantee == group.owner or "USAGE" in group.acl.of(grantee) for group in sequences):
            return None
        said.lines.add_all(self._roles.name(grantee), "sequence", schema, ["USAGE"], present=False)
        self._without_usage.add((schema, grantee))
        return option

    def _find_exceptions(
        self, kind: str, schema: str, groups: Sequence[ObjectGroup], missing: Sequence[ObjectGroup]
    ) -> tuple[str, ...] | None:
        """Return the names that a line with ``*`` has to leave out, or None if it had better name the others."""
        few = sum(group.members.count for group in missing)
        if 2 * few > sum(group.members.count for group in groups) or (few and kind == "function"):
            return None
        items = [(group, item) for group in missing for item in group.members.objects()]
        if any(not self._nameable(group, schema, item) for group, item in items):
            return None
        return tuple(sorted(item.name for _group, item in items))

    def _public(
        self, type_: str, schema: str, groups: Sequence[ObjectGroup], defaults: SchemaDefaults, said: Said
    ) -> None:
        """Find what PUBLIC has beyond what such objects are made with, and what it has no more."""
        usual = KINDS[COVERS[type_][0]].public
        held = [held_by(group.acl, group.owner).get(PUBLIC_OID, _NONE) for group in groups]
        gained = [{name: option for name, option in each.items() if name not in usual} for each in held]
        self._alike(type_, schema, PUBLIC_OID, groups, gained, defaults, said)
        lost = [{name: False for name in usual if name not in each} for each in held]
        if groups and all(lost) and defaults.closed(type_, {group.owner for group in groups}):
            said.lines.add_all(PUBLIC.upper(), type_, schema, usual, present=False)
            return
        for group, names in zip(groups, lost):
            self._say(said, group, schema, group.members.objects, PUBLIC_OID, names, present=False)

    # ---- what comes with other privileges

    def _comes_with_insert(
        self,
        type_: str,
        grantee: int,
        groups: Sequence[ObjectGroup],
        holdings: Sequence[Held],
        defaults: SchemaDefaults,
    ) -> bool:
        """Return whether USAGE on sequences comes with INSERT on tables, now and later."""
        if type_ != "sequence" or not defaults.covers(type_, grantee, "USAGE"):
            return False
        implied = self._implied[grantee]
        having = [group for group, held in zip(groups, holdings) if "USAGE" in held]
        return all(item.oid in implied for group in having for item in group.members.objects())

    def _imply(self, grantee: int, tables: Iterable[Object]) -> None:
        """Remember that a role gets USAGE on the sequences of these tables, because a line gives it INSERT on them."""
        for item in tables if self._extras.serials else ():
            self._implied[grantee].update(self._extras.serials.get(item.oid, ()))

    def _lacking_usage(self, group: ObjectGroup, schema: str, said: Said) -> None:
        """Say which roles cannot use the sequences of a group although they have INSERT."""
        grantees = group.acl.grantees()
        for grantee, implied in sorted(self._implied.items()):
            if (schema, grantee) in self._without_usage:
                continue
            if not any("USAGE" in grantees.get(each, _NONE) for each in (grantee, PUBLIC_OID)):
                items = [item for item in group.members.objects() if item.oid in implied]
                self._say(said, group, schema, items, grantee, {"USAGE": False}, present=False)

    def _schema(self, group: ObjectGroup, defaults: SchemaDefaults, said: Said) -> None:
        """Find the lines on a schema itself. USAGE comes with what a role has in it."""
        held = held_by(group.acl, group.owner)
        item = group.members.objects()[0]
        by_public = held.get(PUBLIC_OID, _NONE)
        users = {*map(self._find_oid, said.lines.find_users()), *defaults.find_left()}
        for grantee in sorted(users):
            if "USAGE" not in {*group.acl.of(grantee), *by_public}:
                self._say(said, group, None, [item], grantee, {"USAGE": False}, present=False)
        if not defaults.declared:
            self._singly(group, said)
            return
        # Whether PUBLIC got CREATE on public depends on the version that the database began with.
        usual = find_usual(self._state, group, item.name) - {"CREATE"}
        lost = {name: False for name in usual if name not in by_public}
        self._say(said, group, None, [item], PUBLIC_OID, lost, present=False)
        for grantee, mine in sorted(held.items()):
            rest = {name: option for name, option in mine.items() if grantee != PUBLIC_OID or name not in usual}
            if grantee in users and rest.get("USAGE") is False:
                del rest["USAGE"]
            self._say(said, group, None, [item], grantee, rest)

    def _find_oid(self, name: str) -> int:
        return PUBLIC_OID if name == PUBLIC.upper() else self._state.role_oid(name) or PUBLIC_OID

    def _columns(self, group: ObjectGroup, said: Said) -> None:
        """Rules on the columns of ordinary relations."""
        schema = None if group.schema is None else self._state.schemas[group.schema].name
        own = group.acl.of(group.owner)
        if own:
            # A rule for it would count as kept through what an owner has on the table.
            what = f"{', '.join(order_privileges(own, group.kind))} on a column that the owner has given to itself"
            owner = role_name(self._state, group.owner)
            said.skipped.extend(self._skipped(group, schema, group.members.objects(), owner, what, "owner_privileges"))
        for grantee, held in sorted(held_by(group.acl, group.owner).items()):
            self._say(said, group, schema, group.members.objects, grantee, held)

    # ---- what is said, and what cannot be said

    def _say(
        self,
        said: Said,
        group: ObjectGroup,
        schema: str | None,
        items: Sequence[Object] | Callable[[], Sequence[Object]],
        grantee: int,
        held: Held,
        *,
        present: bool = True,
    ) -> None:
        """Rules by name on some objects of a group. ``items``: these objects, or how to get them."""
        if not held:
            return
        objects = items() if callable(items) else items
        if self._roles.dangling(grantee):
            what = f"{', '.join(order_privileges(held, group.kind))} of a role that no longer exists"
            said.skipped.extend(self._skipped(group, schema, objects, str(grantee), what, "dangling_grantee"))
            return
        if not self._roles.speakable(grantee):
            return  # the role itself is reported, or it is to be left alone
        refused = self._refused(group, held)
        for item in objects:
            why = refused or (None if self._nameable(group, schema, item) else "name")
            if why is not None:
                what = f"{', '.join(sorted(held))} on {group.kind.replace('_', ' ')} {item.label}"
                # A run would revoke it, or give the USAGE that comes with INSERT.
                if self._is_managed(group, schema) and (present or group.kind == "sequence"):
                    said.unspeakable.append(f"{self._roles.name(grantee)} {'has' if present else 'lacks'} {what}")
                else:
                    said.skipped.extend(
                        self._skipped(group, schema, [item], role_name(self._state, grantee), what, why)
                    )
                continue
            here = group.kind == "database" and item.name == self._state.server.database
            name = None if here else item.label
            for option in (False, True):
                names = {name for name, with_option in held.items() if with_option is option}
                if names:
                    if present and group.kind == "table" and "INSERT" in names:
                        self._imply(grantee, [item])
                    place = (self._roles.name(grantee), group.kind, schema, name)
                    said.lines.add(*place, names, option=option, present=present, column=group.column)

    def _refused(self, group: ObjectGroup, held: Held) -> str | None:
        """Why no rule can give this on an object of this kind."""
        kind = KINDS[group.kind]
        if group.column is not None and not kind.column_privileges:
            return "sequence_column"
        if set(held) - set(kind.privileges):
            return "unknown_privilege"
        return None

    def _is_managed(self, group: ObjectGroup, schema: str | None) -> bool:
        """Return whether a run revokes what no line gives."""
        return schema is not None and not group.extension and not is_system_schema(schema)

    def _nameable(self, group: ObjectGroup, schema: str | None, item: Object) -> bool:
        if schema is not None and not can_be_named(schema):
            return False
        if group.column is not None and not is_valid_in_manifest(group.column, "column"):
            return False
        if group.kind == "function":
            return is_valid_routine_label(item.label, item.name)
        if group.kind == "parameter":
            return not is_evaluated(item.name)
        return group.kind in ("large_object", "database") or can_be_named(item.name)

    def _owners_losses(self, group: ObjectGroup, said: Said) -> None:
        """What an owner has taken from itself, which no rule revokes."""
        if not group.acl.explicit or group.column is not None:
            return
        lost = KINDS[group.kind].privileges_on(self._version) - group.acl.of(group.owner).keys()
        if not lost:
            return
        schema = None if group.schema is None else self._state.schemas[group.schema].name
        what = f"{', '.join(order_privileges(lost, group.kind))} that the owner has taken from itself"
        owner = role_name(self._state, group.owner)
        said.skipped.extend(self._skipped(group, schema, group.members.objects(), owner, what, "owner_privileges"))

    def _skipped(
        self, group: ObjectGroup, schema: str | None, objects: Sequence[Object], role: str | None, what: str, why: str
    ) -> list[Skipped]:
        """An item for each of some objects of a group; for many of them one, with their number."""
        columns = [] if group.column is None else [group.column]
        names: list[str | None] = [item.label for item in objects]
        if len(objects) > _SINGLE_ITEMS:
            what = f"{what}, on {len(objects)} objects ({', '.join(item.label for item in objects[:3])}, ...)"
            names = [None]
        return [
            Skipped("grant", role, {"type": group.kind, "schema": schema, "name": name, "columns": columns}, what, why)
            for name in names
        ]
