# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find what keeps a role from being dropped after the plan's own statements have run, in every database.

DROP ROLE fails while pg_shdepend has dependencies on the role. ``model/dependencies.py`` knows which of them REASSIGN
OWNED and DROP OWNED remove. The rest depends on the plan: DROP OWNED keeps ACL entries that another role than the
object's owner granted, and fails if other objects depend on what it would destroy (measured on PostgreSQL 14 to 19).
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from ...common.grouping import select
from ...common.privileges import BOOTSTRAP_OID, KINDS, PUBLIC_OID
from ...common.problems import MAX_LISTED_NAMES, Problem, join_names
from ...model.acl import Acl, Entry, change_owner
from ...model.changes import AlterSchemaOwner, Change, DropRole, RemoveMember, Revoke, RevokeDefault
from ...model.dependencies import (
    ACL,
    INITIAL_ACL,
    OWNER,
    POLICY,
    DefaultAclKey,
    Dependency,
    DependentObject,
    ObjectAddress,
    RoleDependencies,
    Row,
    group_by_role,
)
from ...model.snapshot import RoleRef, Snapshot
from ...model.terminations import plan_terminations
from ..diff.roles.retirements import Leaving
from .permissions.hints import compose

#: The catalog of each kind of object.
CATALOGS: Mapping[str, str] = {kind.name: kind.catalog for kind in KINDS.values()}

#: How PostgreSQL describes a dependency in the error of DROP ROLE.
_DESCRIPTIONS = {OWNER: "owner of", ACL: "privileges for", INITIAL_ACL: "initial privileges for", POLICY: "target of"}

#: The options of a retirement that help, in the order in which hints name them.
REASSIGN, DROP_OWNED = "reassign_owned_to", "drop_owned: true"


def find_drop_blockers(changes: Sequence[Change], state: Snapshot) -> list[Problem]:
    """Return everything that would make a DROP ROLE of the plan fail, and the drops that no run makes.

    ``state`` has the roles as the plan will have made them, and the dependencies as they were read.
    """
    drops = select(changes, DropRole)
    if not drops:
        return []
    blockers = _DropBlockers(changes, state)
    return [problem for drop in drops for problem in blockers.find(drop)]


def assume_expired(state: Snapshot, changes: Sequence[Change]) -> Snapshot:
    """Return the state without the privileges and sessions of retired roles that an expiry plan removes first."""
    if not changes:
        return state
    belongings = state.role_dependencies
    kept = {(item.object, item.entry) for item in remaining_entries(changes, belongings, Leaving.of(()))}
    acls = []
    for group in belongings.acls:
        for oid, number, column in group.objects:
            address = group.catalog, oid, number
            entries = {entry: option for entry, option in group.acl.entries.items() if (address, entry) in kept}
            acls.append(group._replace(acl=Acl(entries), objects=((oid, number, column),)))
    sessions = dict(belongings.sessions)
    for oid, termination in plan_terminations(changes, state.server.version).items():
        if not termination.only_in_transaction:
            sessions.pop(oid, None)
    return replace(state, role_dependencies=replace(belongings, acls=tuple(acls), sessions=sessions))


def never_dropped(role: RoleRef, state: Snapshot) -> bool:
    """Return whether the role is the bootstrap superuser or one that the run acts as."""
    return role.oid == BOOTSTRAP_OID or role.oid in state.running_as


class _DropBlockers:
    """Find what blocks the drops of a plan."""

    def __init__(self, changes: Sequence[Change], state: Snapshot) -> None:
        self._state = state
        self._emptied = Leaving.of(changes)
        self._dependencies = group_by_role(state.role_dependencies.dependencies)
        self._moved_schemas = {
            ("pg_namespace", change.oid, 0) for change in changes if isinstance(change, AlterSchemaOwner)
        }
        #: Group, member and grantor, as far as they remain. Until PostgreSQL 15 nothing depends on the grantor.
        self._memberships = remaining_memberships(changes, state) if state.server.version >= 16 else []
        #: By role: the objects on which it keeps privileges, and the entries that it granted on objects of others.
        self._acls: dict[int, set[ObjectAddress]] = defaultdict(set)
        self._granted: dict[int, list[RemainingEntry]] = defaultdict(list)
        for remaining in remaining_entries(changes, state.role_dependencies, self._emptied):
            grantee, grantor = remaining.entry.grantee, remaining.entry.grantor
            if grantee != remaining.owner and not (grantee in self._emptied.swept and grantor == remaining.owner):
                self._acls[grantee].add(remaining.object)
            if grantor != remaining.owner:
                self._granted[grantor].append(remaining)

    def find(self, drop: DropRole) -> Iterator[Problem]:
        """Yield a problem for each reason why one of the drops would fail."""
        role, state = drop.role, self._state
        if never_dropped(role, state):
            who = "the bootstrap superuser" if role.oid == BOOTSTRAP_OID else "the role that this run acts as"
            message = f"role {role.name} is {who}, which is never dropped"
            yield Problem(path=drop.source, role=role.name, message=message, code="self_protection")
            return
        yield from self._find_dependencies(drop)
        yield from self._find_other_databases(drop)
        yield from self._find_granted_privileges(drop)
        heir = self._emptied.heirs.get(role.oid)
        if heir is not None:
            yield from self._find_unsuitable_objects(drop, heir)
        elif role.oid in self._emptied.swept:
            count, dependents = state.role_dependencies.dependents.get(role.oid, (0, ()))
            labels = [_describe_dependent(dependent) for dependent in dependents]
            if count:
                message = f"DROP OWNED BY {role.name} would fail because of other objects: {join_names(labels, count)}"
                hint = "Give the retirement reassign_owned_to, or drop or detach the other objects first."
                yield _blocked(drop, message, hint)
        sessions = state.role_dependencies.sessions.get(role.oid, 0)
        if sessions and not drop.terminate_sessions:
            labels = [str(session) for session in state.role_dependencies.first_sessions.get(role.oid, ())]
            message = f"role {role.name} has {_counted(sessions, 'open session')}: {join_names(labels, sessions)}"
            yield _blocked(drop, message, "Close them, or retire the role with terminate_sessions: true.")

    def _find_dependencies(self, drop: DropRole) -> Iterator[Problem]:
        """Look at shared objects and those of the connected database."""
        role, database = drop.role, self._state.server.database
        blockers = [
            (f"{_DESCRIPTIONS.get(dependency.deptype, dependency.deptype)} {label}", _option(dependency))
            for dependency in self._dependencies[role.oid]
            if dependency.database in (None, database)
            for address, label in dependency.describe()
            if self._remains(dependency, address)
        ]
        dropped = role.oid in self._emptied.swept
        for group, member, grantor in () if dropped else self._memberships:
            if grantor == role.oid:
                names = f"{self._state.ref(member).name} in {self._state.ref(group).name}"
                blockers.append((f"grantor of the membership of {names}", DROP_OWNED))
        if not blockers:
            return
        options = {option for _label, option in blockers}
        hints: list[str] = []
        if dropped and DROP_OWNED in options:
            options.remove(DROP_OWNED)
            hints.append("DROP OWNED keeps privileges that another role than the object's owner granted: revoke them.")
        if options:
            hints.insert(0, self._advise(role, options))
        labels = [label for label, _option in blockers]
        where = f"{_counted(len(labels), 'object')} in database {database}"
        message = f"role {role.name} cannot be dropped because of {where}: {join_names(labels)}"
        yield _blocked(drop, message, " ".join(hints))

    def _remains(self, dependency: Dependency, address: ObjectAddress) -> bool:
        """Return whether an object will still depend on its role after the plan."""
        role, deptype = dependency.role, dependency.deptype
        if deptype == ACL:
            return address in self._acls[role]
        if role in self._emptied.heirs and (dependency.is_reassigned or deptype == INITIAL_ACL):
            return False
        if role in self._emptied.swept and dependency.is_dropped:
            return False
        return not (deptype == OWNER and address in self._moved_schemas)

    def _find_other_databases(self, drop: DropRole) -> Iterator[Problem]:
        """Look at databases that the run does not empty. From here, their objects can only be counted."""
        role, state = drop.role, self._state
        by_database: dict[str, list[Dependency]] = defaultdict(list)
        for dependency in self._dependencies[role.oid]:
            name = dependency.database
            if name is None or name == state.server.database:
                continue
            if not (drop.in_all_databases and (name in state.other_databases or name in state.unreadable_databases)):
                by_database[name].append(dependency)
        for database, dependencies in sorted(by_database.items()):
            closed = database in state.role_dependencies.closed_databases
            counts: dict[str, int] = defaultdict(int)
            for dependency in dependencies:
                counts[_describe_kind(dependency)] += dependency.count
            options = set(map(_option, dependencies))
            where = f"{_counted(sum(counts.values()), 'object')} in database {database}"
            if closed:
                where += ", which allows no connections"
                hint = f"Allow connections to it, or drop that database. {self._advise(role, options)}"
            else:
                hint = self._advise(role, options, ", or empty it there first")
            kinds = ", ".join(f"{kind} {count}" for kind, count in sorted(counts.items()))
            yield _blocked(drop, f"role {role.name} cannot be dropped because of {where}: {kinds}", hint, database)

    def _advise(self, role: RoleRef, options: set[str], alternative: str = "") -> str:
        """Name the option that helps. ``reassign_owned_to`` includes ``drop_owned``, and destroys no table."""
        destroyed = self._describe_destroyed(role)
        if destroyed:
            options = {*options, REASSIGN}
        hint = f"Retire the role with {REASSIGN if REASSIGN in options else DROP_OWNED}{alternative}."
        if destroyed:
            hint += f" Without {REASSIGN}, {DROP_OWNED} would destroy what it owns: {', '.join(destroyed)}."
        policies = self._state.role_dependencies.policies.get(role.oid, ())
        if policies and DROP_OWNED in options:
            hint += f" {DROP_OWNED} also deletes policies: {join_names(policies)}."
        return hint

    def _describe_destroyed(self, role: RoleRef) -> list[str]:
        """List what DROP OWNED would destroy beyond what the plan asks for: the first names, and counts."""
        names: list[str] = []
        elsewhere: dict[str, int] = defaultdict(int)
        for dependency in self._dependencies[role.oid]:
            if role.oid in self._emptied.heirs or not (dependency.is_reassigned and dependency.is_dropped):
                continue
            if dependency.database != self._state.server.database:
                elsewhere[str(dependency.database)] += dependency.count
            elif role.oid not in self._emptied.swept:
                names += [label for address, label in dependency.describe() if address not in self._moved_schemas]
        rest = [f"{len(names) - MAX_LISTED_NAMES} more"] if len(names) > MAX_LISTED_NAMES else []
        counts = [f"{_counted(count, 'object')} in database {name}" for name, count in sorted(elsewhere.items())]
        return [*names[:MAX_LISTED_NAMES], *rest, *counts]

    # ---- privileges that the role granted, and its heir --------------------------------------------------------------

    def _find_granted_privileges(self, drop: DropRole) -> Iterator[Problem]:
        """Look for privileges that others would lose because the role granted them."""
        role = drop.role
        labels = dict(item for dependency in self._dependencies[role.oid] for item in dependency.describe())
        by_grantee: dict[int, set[tuple[str, str]]] = defaultdict(set)
        for remaining in self._granted[role.oid]:
            label = labels.get(remaining.object, "an object")
            by_grantee[remaining.entry.grantee].add((label, remaining.entry.privilege))
        for grantee, granted in sorted(by_grantee.items()):
            name = self._state.ref(grantee).name
            privileges = [f"{privilege} on {label}" for label, privilege in sorted(granted)]
            message = (
                f"{name} would lose privileges that {role.name} granted on objects that are not managed: "
                f"{join_names(privileges)}"
            )
            hint = f"Declare these privileges of {name}, or revoke them first."
            code, target = "dependent_privileges", min(granted)[0]
            yield Problem(path=drop.source, role=name, object=target, message=message, hint=hint, code=code)

    def _find_unsuitable_objects(self, drop: DropRole, heir: RoleRef) -> Iterator[Problem]:
        """Look for objects that the heir cannot own, and subscriptions that would stop."""
        role, server = drop.role, self._state.server
        superuser_only = ["pg_foreign_data_wrapper", "pg_event_trigger"]
        superuser_only += ["pg_subscription"] if server.version < 16 else []
        labels = [
            label
            for dependency in self._dependencies[role.oid]
            if dependency.deptype == OWNER and dependency.catalog in superuser_only
            if dependency.database in (None, server.database)
            for _address, label in dependency.describe()
        ]
        if labels and heir.oid in self._state.roles and not self._state.roles[heir.oid].superuser:
            message = f"{heir.name} cannot own {join_names(labels)}: only a superuser can"
            yield _blocked(drop, message, "Drop it, or give it to a superuser, before you retire the role.")
        for subscription in self._state.role_dependencies.server_subscriptions:
            if subscription.role == role.oid and not subscription.mapped & {heir.oid, PUBLIC_OID}:
                name, foreign_server = f"subscription {subscription.name}", subscription.server
                message = (
                    f"{name} connects through the foreign server {foreign_server}, where its new owner {heir.name} has "
                    "no user mapping"
                )
                statement = compose("CREATE USER MAPPING FOR {} SERVER {} OPTIONS (...)", heir, foreign_server)
                yield _blocked(drop, message, f"{statement}, with the user and password of the publisher.", name)


def _blocked(drop: DropRole, message: str, hint: str, on: str | None = None) -> Problem:
    return Problem(path=drop.source, role=drop.role.name, object=on, message=message, hint=hint, code="drop_blocked")


def _option(dependency: Dependency) -> str:
    """Return the option that removes a dependency and destroys nothing."""
    return REASSIGN if dependency.is_reassigned else DROP_OWNED


def _describe_kind(dependency: Dependency) -> str:
    if dependency.catalog == "pg_user_mapping":
        return "user mappings"
    objects = "default privileges" if dependency.catalog == "pg_default_acl" else "objects"
    return f"{_DESCRIPTIONS.get(dependency.deptype, dependency.deptype)} {objects}"


def _describe_dependent(dependent: DependentObject) -> str:
    if dependent.label is None or dependent.depends_on is None:
        return "an object"
    if dependent.partition_owner is not None:
        return f"{dependent.label} of {dependent.partition_owner} is a partition of {dependent.depends_on}"
    return f"{dependent.label} depends on {dependent.depends_on}"


def _counted(count: int, noun: str) -> str:
    return f"1 {noun}" if count == 1 else f"{count} {noun}s"


def remaining_memberships(changes: Sequence[Change], state: Snapshot) -> list[tuple[int, int, int]]:
    """Return the group, member and grantor of the memberships that the plan neither revokes nor drops with a role."""
    dropped = {change.role.oid for change in changes if isinstance(change, DropRole)}
    revoked = {
        (change.group.oid, change.member.oid, change.grantor.oid)
        for change in changes
        if isinstance(change, RemoveMember) and change.option is None and change.grantor is not None
    }
    rows = [(row.group, row.member, row.grantor) for row in state.memberships]
    return [row for row in rows if row not in revoked and not {row[0], row[1]} & dropped]


# ---- ACL entries -----------------------------------------------------------------------------------------------------


class Revoked:
    """The ACL entries that the plan's own REVOKEs remove."""

    def __init__(self, changes: Iterable[Change]) -> None:
        self._rows: dict[tuple[str, object, str | None], set[Row]] = defaultdict(set)
        for change in changes:
            if isinstance(change, RevokeDefault) and not change.option_only:
                key = DefaultAclKey(change.owner.oid, change.schema, change.kind)
                rows = {(change.grantee.oid, privilege, change.owner.oid) for privilege in change.privileges}
                self._rows["pg_default_acl", key, None] |= rows
            elif isinstance(change, Revoke) and not change.option_only:
                rows = {(change.grantee.oid, privilege, change.grantor.oid) for privilege in change.privileges}
                for item in change.target.objects:
                    for column in change.target.columns or (None,):
                        self._rows[CATALOGS[change.target.kind], item.oid, column] |= rows

    def of(self, catalog: str, key: object, column: str | None) -> set[Row]:
        """Return the entries that an object or column loses. A REVOKE on a relation includes its columns.

        ``key``: the object's OID, or what identifies default privileges.
        """
        rows = self._rows.get((catalog, key, column), set())
        return rows if column is None else rows | self._rows.get((catalog, key, None), set())


class RemainingEntry(NamedTuple):
    """An ACL entry that the plan's own REVOKEs leave, with its object and the object's owner."""

    object: ObjectAddress
    owner: int
    entry: Entry


def remaining_entries(
    changes: Sequence[Change], belongings: RoleDependencies, emptied: Leaving
) -> Iterator[RemainingEntry]:
    """Yield the ACL entries that are left to REASSIGN OWNED and DROP OWNED.

    Left out are an owner's own entries, and objects that the plan destroys.
    """
    revoked = Revoked(changes)
    new_owners = {change.oid: change.owner.oid for change in changes if isinstance(change, AlterSchemaOwner)}
    for group in belongings.acls:
        is_default, is_shared = group.catalog == "pg_default_acl", group.catalog in ("pg_database", "pg_tablespace")
        if group.owner in emptied.swept and (is_default or not (is_shared or group.owner in emptied.heirs)):
            continue
        for oid, number, column in group.objects:
            owner, entries = group.owner, group.acl.entries
            if group.catalog == "pg_namespace" and oid in new_owners:
                owner = new_owners[oid]
                entries = change_owner(entries, group.owner, owner)
            rows = revoked.of(group.catalog, belongings.default_acls.get(oid) if is_default else oid, column)
            for entry in entries:
                if entry not in rows and not entry.grantee == entry.grantor == owner:
                    yield RemainingEntry((group.catalog, oid, number), owner, entry)
