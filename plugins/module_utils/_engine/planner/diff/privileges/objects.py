# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compare privileges on objects with the rules: once for each group of objects with equal ACLs.

Only objects that a rule names are looked at one by one.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence, Set
from dataclasses import dataclass, replace
from typing import (
    NamedTuple,
)

from ....common.privileges import BOOTSTRAP_OID, KINDS, PUBLIC_OID
from ....model.acl import Acl
from ....model.acl_lookup import AclLookup, list_shared_groups, select_groups
from ....model.changes import Grant, Revoke, Target
from ....model.memberships import Memberships
from ....model.policy import Policy
from ....model.snapshot import Object, ObjectGroup, ObjectList, Snapshot
from ..roles.retirements import RetiringRoles, find_owners
from ..scope import Scope
from .bound_entries import BoundEntries, DesiredPrivileges, Grantees, Lookups
from .defaults import bind_defaults, find_allowed
from .differences import Difference, compare_acl

_NOTHING = DesiredPrivileges()


@dataclass(frozen=True)
class ObjectSet:
    """Objects with equal ACLs and the same rules. ``managed``: privileges that no rule mentions are revoked."""

    group: ObjectGroup
    target: Target
    wanted: Grantees
    managed: bool


class Compared(NamedTuple):
    """``onward``: the buckets with entries that another role than the owner granted. ``warnings``: what state: absent
    cannot take from owners. ``idle``: lines that do nothing, and why.
    """

    changes: list[Grant | Revoke]
    onward: list[ObjectSet]
    warnings: list[str]
    idle: list[str]


def find_columns_without_acl(state: Snapshot, rules: BoundEntries, lookups: Lookups) -> Iterator[ObjectGroup]:
    """Return columns that rules mention and that have no ACL yet, in the groups of their tables."""
    if not rules.columns:
        return
    with_acl: dict[tuple[int | None, str | None], set[int]] = defaultdict(set)
    for group in state.groups:
        if group.column is not None:
            with_acl[group.schema, group.column].update(item.oid for item in group.members.objects())
    for group in state.groups:
        if group.column is not None or group.schema is None:
            continue
        for column in sorted(rules.columns.get((group.kind, state.schemas[group.schema].name), ())):
            oids = lookups.columns.get(column, frozenset()) - with_acl[group.schema, column]
            tables = [item for item in group.members.objects() if item.oid in oids]
            if tables:
                yield ObjectGroup(
                    group.kind, group.schema, group.owner, Acl(), ObjectList.of(tables), group.extension, column
                )


def privilege_changes(
    policy: Policy,
    state: Snapshot,
    scope: Scope,
    rules: BoundEntries,
    lookups: Lookups,
    leaving: RetiringRoles,
    *,
    only_adds: bool = False,
    only_schemas: bool = False,
) -> Compared:
    """Compare all objects, or only the schemas themselves. What a dropped role leaves to an heir is compared as the
    heir's. ``only_adds``: the mode takes nothing from PUBLIC.
    """
    defaults = bind_defaults(policy, state)[0]
    acls = AclLookup(state)
    spared = _Spared(state, scope, leaving)
    changes: list[Grant | Revoke] = []
    granted_by_others: list[ObjectSet] = []
    warnings: set[str] = set()
    memberships = Memberships(state)
    #: Lines that give something to some objects, and lines that do not.
    effective: set[str] = set()
    idle: set[str] = set()
    #: What roles keep by other ways, although a line takes it or lets it end.
    still_open: set[str] = set()
    ending = {rule.source for rule in policy.grants if rule.until is not None and not rule.expired}
    groups = (*list_shared_groups(state), *state.groups, *find_columns_without_acl(state, rules, lookups))
    for group in select_groups(state, "schema") if only_schemas else groups:
        schema = None if group.schema is None else state.schemas[group.schema].name
        columns = () if group.column is None else (group.column,)
        has_other_grantors = any(entry.grantor != group.owner for entry in group.acl.entries)
        # On columns default privileges grant nothing.
        allowed = [] if columns else find_allowed(defaults, leaving.owner(group.owner), schema, group.kind)
        for objects, grantees, named, exclusive in split_by_entries(group, schema, rules):
            claims = find_claims(group, schema, objects, scope)
            managed = claims is not None
            if not (managed or grantees or exclusive):
                continue
            kept = spared.find(group, schema, objects) if managed else {}
            wanted = grantees
            if has_other_grantors and leaving.roles and not managed:
                wanted = _take_from_grantors(group, grantees, leaving, policy, state)
            differences = list(
                compare_acl(group.owner, group.acl, wanted, managed, allowed, kept, exclusive.keys(), only_adds)
            )
            differences = _exempt_extension(group, named, differences)
            if group.kind == "schema" and managed and not only_adds:
                differences += spared.keep_for_owners(group, differences, grantees)
            held = _hold_after(group, differences)
            for source, is_idle in _find_idle(group, grantees, held):
                (idle if is_idle else effective).add(source)
            still_open.update(_find_others_with(state, memberships, group, grantees, held, ending))
            warnings.update(_warn_about_owner(state, group, schema, objects, named))
            if not differences and not has_other_grantors:
                continue
            found = tuple(group.members.objects() if objects is None else objects)
            target = Target(group.kind, schema, found, state.ref(group.owner), columns)
            for difference in differences:
                attributed = _attribute_to_exclusive(difference, exclusive)
                changes.extend(_compose_changes(attributed, target, claims, state, acls))
            if has_other_grantors:
                granted_by_others.append(ObjectSet(group, target, grantees, managed))
    still_open.update(
        f"{source} gives what everybody has. To close it to others, write exclusive: true"
        for source in idle - effective
    )
    return Compared(changes, granted_by_others, sorted(warnings), sorted(still_open))


def _exempt_extension(group: ObjectGroup, named: Grantees, differences: list[Difference]) -> list[Difference]:
    """Return the differences. An extension member keeps its privileges, unless an entry names it."""
    if not group.extension:
        return differences
    by_name = list(compare_acl(group.owner, group.acl, named, managed=False))
    return [*by_name, *_leave_to_extension(differences, by_name)]


def _warn_about_owner(
    state: Snapshot, group: ObjectGroup, schema: str | None, objects: Sequence[Object] | None, named: Grantees
) -> Iterator[str]:
    """Yield a warning if an entry names the objects and revokes privileges from their owner."""
    if objects and named.get(group.owner, _NOTHING).absent:
        label = objects[0].label if schema is None else f"{schema}.{objects[0].label}"
        yield (
            f"{state.ref(group.owner).name} owns {label}: an owner's own privileges are never revoked, "
            "so state: absent does nothing there"
        )


def _attribute_to_exclusive(difference: Difference, exclusive: Mapping[str, str]) -> Difference:
    """Return the difference with the ``exclusive`` entries that cause it, if any, as its source."""
    if not difference.exclusive:
        return difference
    sources = dict.fromkeys(exclusive[name] for name in sorted(difference.privileges))
    return difference._replace(rules=tuple(sources))


def _hold_after(group: ObjectGroup, differences: Iterable[Difference]) -> Mapping[int, set[str]]:
    """Return what each grantee holds after a plan."""
    held: dict[int, set[str]] = defaultdict(set)
    held.update((grantee, set(names)) for grantee, names in group.acl.grantees().items())
    for difference in differences:
        if difference.grantor is None:
            held[difference.grantee] |= difference.privileges
        elif not difference.option:
            held[difference.grantee] -= difference.privileges
    return held


def _find_idle(group: ObjectGroup, grantees: Grantees, held: Mapping[int, set[str]]) -> Iterator[tuple[str, bool]]:
    """Return the lines that give something, and whether everybody has it already."""
    by_public = held.get(PUBLIC_OID, ())
    for grantee, wanted in grantees.items():
        for name in wanted.granted if grantee != PUBLIC_OID else ():
            is_idle = name in by_public and name not in group.acl.of(grantee)
            yield from ((source, is_idle) for source in wanted.rules.get(name, ()))


def _find_others_with(
    state: Snapshot,
    memberships: Memberships,
    group: ObjectGroup,
    grantees: Grantees,
    held: Mapping[int, set[str]],
    ending: Set[str],
) -> Iterator[str]:
    """Return a text for each privilege that a line takes or lets end, and that the role has by another way, too."""
    for grantee, wanted in grantees.items():
        names = [
            (name, source)
            for name in (*wanted.absent, *(wanted.granted if ending else ()))
            for source in wanted.rules.get(name, ())
            if name in wanted.absent or source in ending
        ]
        # An export writes such lines about sequences, so that INSERT does not bring USAGE.
        if not names or grantee == PUBLIC_OID or group.kind == "sequence":
            continue
        paths = memberships.find_paths(grantee, "inherit") if grantee in state.roles else {}
        for name, source in names:
            others = [oid for oid in (PUBLIC_OID, *paths) if oid != grantee and name in held.get(oid, ())]
            if others:
                path = " > ".join(state.ref(oid).name for oid in paths.get(others[0], ()) or others[:1])
                verb = "does not close" if name in wanted.absent else "will not close, when it ends,"
                yield f"{source} {verb} {name}: {state.ref(grantee).name} has it through {path}"


class _Spared:
    """Finds what roles and PUBLIC keep on managed objects although no rule gives it."""

    def __init__(self, state: Snapshot, scope: Scope, leaving: RetiringRoles) -> None:
        self._state = state
        self._scope = scope
        #: Who owns something in each schema. Without USAGE of the owner, foreign keys fail for everybody.
        self._owners = find_owners(state.groups, state, leaving)

    def keep_for_owners(
        self, group: ObjectGroup, differences: Iterable[Difference], grantees: Grantees
    ) -> Iterator[Difference]:
        """Return USAGE for roles that own something in a schema, and had it only through PUBLIC. ``grantees``: what
        the rules say.
        """
        if any(d.grantee == PUBLIC_OID and d.grantor is not None and "USAGE" in d.privileges for d in differences):
            having = {entry.grantee for entry in group.acl.entries if entry.privilege == "USAGE"}
            schema = group.members.objects()[0].name
            refused = {grantee for grantee, wanted in grantees.items() if "USAGE" in wanted.absent}
            for owner in sorted(self._owners[schema] - having - refused - {group.owner}):
                if not self._state.roles[owner].superuser:
                    yield Difference(owner, frozenset({"USAGE"}), rules=self._scope.schemas.get(schema, ()))

    def find(
        self, group: ObjectGroup, schema: str | None, objects: list[Object] | None
    ) -> Mapping[int, Set[str] | None]:
        """Return the privileges by grantee, None for all that it has."""
        name = (objects or group.members.objects())[0].name if schema is None else schema
        if (schema is None and group.kind != "schema") or name in self._scope.spares_public:
            by_public = None
        elif group.kind == "schema":
            by_public = get_initial_public_privileges(self._state, group, name)
        else:
            by_public = KINDS[group.kind].public if group.column is None else frozenset()
        if group.kind != "schema":
            return {PUBLIC_OID: by_public}
        return {**dict.fromkeys(self._owners[name], KINDS["schema"].privileges.keys()), PUBLIC_OID: by_public}


def get_initial_public_privileges(state: Snapshot, group: ObjectGroup, schema: str) -> Set[str]:
    """Return what PostgreSQL gives to PUBLIC on a schema. ``group``: the schema's.

    Before PostgreSQL 15 that was also CREATE on ``public``, which then belonged to the bootstrap superuser.
    """
    if schema != "public":
        return frozenset()
    older = state.server.version < 15 or group.owner == BOOTSTRAP_OID
    return frozenset({"USAGE", "CREATE"} if older else {"USAGE"})


def _compose_changes(
    difference: Difference, target: Target, claims: tuple[str, ...] | None, state: Snapshot, acls: AclLookup
) -> Iterator[Grant | Revoke]:
    grantee, privileges, grantor, option, explicit, upgrade, rules, extension, exclusive, ended = difference
    ref = state.ref(grantee)
    target = target._replace(extension=extension)
    if grantor is not None:
        sources = rules if explicit or exclusive or not claims else claims
        change = Revoke(target, ref, privileges, state.ref(grantor), option, explicit, sources=sources)
        yield replace(change, exclusive=exclusive, entry_expired=ended) if exclusive or ended else change
    elif target.columns and grantee == target.owner.oid:
        # What an owner holds on its table reaches every column.
        for privilege in sorted(privileges):
            tables = tuple(i for i in target.objects if privilege not in acls.of(target.kind, i.oid).of(grantee))
            if tables:
                yield Grant(target._replace(objects=tables), ref, frozenset((privilege,)), option, sources=rules)
    else:
        yield Grant(target, ref, privileges, option, upgrade, sources=rules)


def _take_from_grantors(
    group: ObjectGroup, grantees: Grantees, leaving: RetiringRoles, policy: Policy, state: Snapshot
) -> Grantees:
    """Return the rules, and a revoke for each dropped role that granted what a rule gives. Otherwise DROP OWNED would
    take it from its grantee, too.
    """
    found = dict(grantees)
    for entry in group.acl.entries:
        if entry.grantor in leaving.roles and entry.privilege in grantees.get(entry.grantee, _NOTHING).granted:
            source = policy.retirements[state.ref(entry.grantor).name].source
            old = found.get(entry.grantor, _NOTHING)
            found[entry.grantor] = DesiredPrivileges(
                absent=old.absent | {entry.privilege}, rules={**old.rules, entry.privilege: [source]}
            )
    return found


def _leave_to_extension(differences: Iterable[Difference], by_name: Iterable[Difference]) -> Iterator[Difference]:
    """Return what rules ask for that do not name the extension's objects."""
    asked = {(found[:1] + found[2:4], privilege) for found in by_name for privilege in found.privileges}
    for found in differences:
        others = frozenset(name for name in found.privileges if (found[:1] + found[2:4], name) not in asked)
        if others:
            yield found._replace(privileges=others, explicit=False, extension=True)


def find_claims(
    group: ObjectGroup, schema: str | None, objects: list[Object] | None, scope: Scope
) -> tuple[str, ...] | None:
    """Return what makes the objects managed, or None if nothing does."""
    if schema is not None:
        return scope.schemas.get(schema)
    name = (objects or group.members.objects())[0].name
    if group.kind == "schema":
        return scope.schemas.get(name)
    return scope.shared.get((group.kind, name))


# ---- which rules are about which objects -----------------------------------------------------------------------------


class Part(NamedTuple):
    """Objects with the same rules; None stands for all of a group. ``grantees``: what all rules about them say.
    ``named``: what those say that name them. ``exclusive``: privileges that no other role may have, with their rules.
    """

    objects: list[Object] | None
    grantees: Grantees
    named: Grantees
    exclusive: Mapping[str, str]


def split_by_entries(group: ObjectGroup, schema: str | None, rules: BoundEntries) -> Iterator[Part]:
    """Split a group into objects with the same rules."""
    place = (group.kind, schema or "", group.column)
    table_place = None if group.column is None else (group.kind, schema or "", None)
    everywhere, everywhere_on_tables = (rules.everywhere.get(each, ()) if each else () for each in (place, table_place))
    by_key = [
        part.get(each, {}) if each else {} for part in (rules.named, rules.matched) for each in (place, table_place)
    ]
    if not any(by_key):
        exclusive = rules.find_exclusive((*everywhere, *everywhere_on_tables))
        yield Part(None, rules.combine(everywhere, everywhere_on_tables), {}, exclusive)
        return
    alike: dict[tuple[tuple[int, ...], ...], list[Object]] = defaultdict(list)
    for item in group.members.objects():
        key = item.oid if group.kind == "function" else item.name
        alike[tuple(numbers.get(key, ()) for numbers in by_key)].append(item)
    for (named, named_on_tables, matched, matched_on_tables), objects in alike.items():
        numbers = (*everywhere, *named, *matched)
        of_tables = (*everywhere_on_tables, *named_on_tables, *matched_on_tables)
        yield Part(
            objects,
            rules.combine(numbers, of_tables),
            rules.combine(named, named_on_tables),
            rules.find_exclusive((*numbers, *of_tables)),
        )
