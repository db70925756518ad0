# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the dependencies, in any database, that would make a planned DROP ROLE fail.

DROP ROLE fails while pg_shdepend has dependencies on the role. ``model/dependencies.py`` defines which of them REASSIGN
OWNED and DROP OWNED remove. In addition, DROP OWNED keeps ACL entries whose grantor is not the object's owner, and
fails if other objects depend on those it would drop (measured on PostgreSQL 15 to 19).
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence, Set
from dataclasses import replace
from typing import NamedTuple

from ...common.display_names import format_count
from ...common.findings import MAX_LISTED_NAMES, Finding, join_names
from ...common.grouping import select
from ...common.privileges import BOOTSTRAP_OID, PUBLIC_OID
from ...model.acl import Acl
from ...model.changes import AlterOwner, AlterSchemaOwner, Change, DropOwned, DropRole, RemoveMember
from ...model.dependencies import (
    ACL,
    INITIAL_ACL,
    OWNER,
    POLICY,
    Dependency,
    DependentObject,
    ObjectAddress,
    group_by_role,
)
from ...model.prediction.retirements import RetiringRoles
from ...model.roles import Membership, RoleRef
from ...model.snapshot import Snapshot
from ...model.terminations import plan_terminations
from .permissions.hints import compose
from .remaining_acls import RemainingEntry, list_remaining_entries

#: The wording of each dependency type in PostgreSQL's own error for DROP ROLE.
_DESCRIPTIONS = {OWNER: "owner of", ACL: "privileges for", INITIAL_ACL: "initial privileges for", POLICY: "target of"}

#: The retirement options that remove dependencies.
_REASSIGN = "reassign_owned_to"
_DROP_OWNED = "drop_owned: true"


def find_drop_blockers(changes: Sequence[Change], state: Snapshot) -> list[Finding]:
    """Return a problem for each reason why a DROP ROLE in the plan would fail or is never allowed.

    Args:
        changes: All changes of the plan.
        state: The snapshot with the plan's roles, and with the dependencies as they were read.
    """
    drops = select(changes, DropRole)
    if not drops:
        return []
    finder = _BlockerFinder(changes, state)
    problems: list[Finding] = []
    for drop in drops:
        problems += finder.find(drop)
    return problems


def assume_expired(state: Snapshot, changes: Sequence[Change]) -> Snapshot:
    """Return the snapshot without the retired roles' privileges and sessions that an expiry plan removes first."""
    if not changes:
        return state
    dependencies = state.role_dependencies
    kept = set()
    for remaining in list_remaining_entries(changes, dependencies, RetiringRoles()):
        kept.add((remaining.object, remaining.entry))

    # The objects of a group can lose different entries, so each gets a group of its own.
    acls = []
    for group in dependencies.acls:
        for oid, column_number, column in group.objects:
            address = (group.catalog, oid, column_number)
            entries = {entry: option for entry, option in group.acl.entries.items() if (address, entry) in kept}
            acls.append(group._replace(acl=Acl(entries), objects=((oid, column_number, column),)))

    sessions = dict(dependencies.sessions)
    for oid, termination in plan_terminations(changes, state).items():
        if not termination.only_in_transaction:
            sessions.pop(oid, None)
    return replace(state, role_dependencies=replace(dependencies, acls=tuple(acls), sessions=sessions))


def is_never_dropped(role: RoleRef, state: Snapshot) -> bool:
    """Return whether a role is the bootstrap superuser, the admin login or its ``session_role``."""
    return role.oid == BOOTSTRAP_OID or role.oid in state.running_as


def index_labels(dependencies: Iterable[Dependency]) -> dict[ObjectAddress, str]:
    """Return the description of each object in these dependencies, by address."""
    labels: dict[ObjectAddress, str] = {}
    for dependency in dependencies:
        labels.update(dependency.describe())
    return labels


class _Blocker(NamedTuple):
    """A remaining dependency, the retirement option that removes it, its database, and its other grantors."""

    label: str
    option: str
    database: str | None
    grantors: Set[str]


class _BlockerFinder:
    """Finds the dependencies that remain after all other statements of a plan have run."""

    def __init__(self, changes: Sequence[Change], state: Snapshot) -> None:
        self._state = state
        self._retiring = RetiringRoles.from_changes(changes)
        self._dependencies = group_by_role(state.role_dependencies.dependencies)
        self._transferred_schemas = {("pg_namespace", change.oid, 0) for change in select(changes, AlterSchemaOwner)}
        self._previous_owners = {change.before.oid for change in select(changes, AlterOwner)}
        self._destroyed = {change.role.oid: change for change in select(changes, DropOwned) if change.database is None}

        # Before PostgreSQL 16, a membership does not depend on its grantor.
        self._granted_memberships: dict[int, list[Membership]] = defaultdict(list)
        if state.server.version >= 16:
            for row in _list_remaining_memberships(changes, state):
                self._granted_memberships[row.grantor].append(row)

        # The objects on which each role keeps privileges, their grantors other than the owner, and the entries that
        # each role granted on other roles' objects.
        self._accessible_objects: dict[int, set[ObjectAddress]] = defaultdict(set)
        self._other_grantors: dict[tuple[int, ObjectAddress], set[str]] = defaultdict(set)
        self._granted_entries: dict[int, list[RemainingEntry]] = defaultdict(list)
        for remaining in list_remaining_entries(changes, state.role_dependencies, self._retiring):
            grantee = remaining.entry.grantee
            is_from_owner = remaining.entry.grantor == remaining.owner
            removed_by_drop_owned = is_from_owner and grantee in self._retiring.with_drop_owned
            if grantee != remaining.owner and not removed_by_drop_owned:
                self._accessible_objects[grantee].add(remaining.object)
            if not is_from_owner:
                self._other_grantors[grantee, remaining.object].add(state.ref(remaining.entry.grantor).name)
                self._granted_entries[remaining.entry.grantor].append(remaining)

    def find(self, drop: DropRole) -> Iterator[Finding]:
        """Yield a problem for each reason why a drop would fail."""
        role = drop.role
        if is_never_dropped(role, self._state):
            identity = "the bootstrap superuser" if role.oid == BOOTSTRAP_OID else "the role that this run acts as"
            message = f'role "{role.name}" cannot be dropped because it is {identity}'
            yield Finding(path=drop.source, role=role.name, message=message, code="self_protection")
            return

        yield from self._check_connected_database(drop)
        yield from self._check_other_databases(drop)
        yield from self._check_granted_privileges(drop)
        new_owner = self._retiring.new_owners.get(role.oid)
        if new_owner is not None:
            yield from self._check_superuser_objects(drop, new_owner)
            yield from self._check_subscriptions(drop, new_owner)
        elif role.oid in self._retiring.with_drop_owned and role.oid in self._previous_owners:
            yield from self._check_partial_transfer(drop)
        elif role.oid in self._retiring.with_drop_owned:
            yield from self._check_dependent_objects(drop)
        yield from self._check_sessions(drop)

    def _check_connected_database(self, drop: DropRole) -> Iterator[Finding]:
        """Check shared objects and those in the connected database."""
        role = drop.role
        labels = []
        options = set()
        places = set()
        grantors: set[str] = set()
        for label, option, database, others in self._list_local_blockers(role):
            labels.append(f"{label} (granted by {_join_quoted(others)})" if others else label)
            grantors.update(others)
            places.add(f'database "{database}"' if database else "the cluster")
            options.add(option)
        if not labels:
            return

        if role.oid in self._retiring.with_drop_owned:
            options.discard(_DROP_OWNED)
        hints = []
        if options:
            hints.append(self._suggest_options(role, options))
        if grantors:
            hints.append(
                f"Revoke the privileges as their grantor, {_join_quoted(grantors)}, because DROP OWNED keeps those "
                "that were not granted by the object's owner."
            )
        objects = f"{format_count(len(labels), 'object')} in {' and '.join(sorted(places))}"
        message = f'role "{role.name}" cannot be dropped because of {objects}: {join_names(labels)}'
        yield _report(drop, message, " ".join(hints), objects=labels)

    def _list_local_blockers(self, role: RoleRef) -> Iterator[_Blocker]:
        for dependency in self._dependencies[role.oid]:
            if dependency.database not in (None, self._state.server.database):
                continue
            relationship = _DESCRIPTIONS.get(dependency.deptype, dependency.deptype)
            for address, label in dependency.describe():
                if self._remains(dependency, address):
                    grantors = self._other_grantors[role.oid, address] if dependency.deptype == ACL else set()
                    yield _Blocker(f"{relationship} {label}", _get_option(dependency), dependency.database, grantors)

        if role.oid not in self._retiring.with_drop_owned:
            for row in self._granted_memberships[role.oid]:
                member = self._state.ref(row.member).name
                group = self._state.ref(row.group).name
                yield _Blocker(f"grantor of the membership of {member} in {group}", _DROP_OWNED, None, set())

    def _remains(self, dependency: Dependency, address: ObjectAddress) -> bool:
        """Return whether an object still depends on its role after the plan."""
        role = dependency.role
        if dependency.deptype == ACL:
            return address in self._accessible_objects[role]
        if role in self._retiring.new_owners and (dependency.is_reassigned or dependency.deptype == INITIAL_ACL):
            return False
        if role in self._retiring.with_drop_owned and dependency.is_dropped:
            return False
        return dependency.deptype != OWNER or address not in self._transferred_schemas

    def _check_other_databases(self, drop: DropRole) -> Iterator[Finding]:
        """Check the databases in which the plan runs no statements. Their objects can only be counted from here."""
        state = self._state
        by_database: dict[str, list[Dependency]] = defaultdict(list)
        for dependency in self._dependencies[drop.role.oid]:
            name = dependency.database
            if name is None or name == state.server.database:
                continue
            is_checked_separately = name in state.other_databases or name in state.unreadable_databases
            if not (drop.in_all_databases and is_checked_separately):
                by_database[name].append(dependency)
        for database in sorted(by_database):
            yield self._report_other_database(drop, database, by_database[database])

    def _report_other_database(self, drop: DropRole, database: str, dependencies: Sequence[Dependency]) -> Finding:
        role = drop.role
        counts: dict[tuple[str, str], int] = defaultdict(int)
        options = set()
        for dependency in dependencies:
            counts[_describe_kind(dependency)] += dependency.count
            options.add(_get_option(dependency))

        objects = f'{format_count(sum(counts.values()), "object")} in database "{database}"'
        if database in self._state.role_dependencies.closed_databases:
            objects += ", which does not allow connections"
            hint = f"Allow connections to that database, or drop it. {self._suggest_options(role, options)}"
        else:
            hint = self._suggest_options(role, options, ", or first remove its dependencies in that database")
        kinds = ", ".join(
            f"{relation} {format_count(count, noun)}" for (relation, noun), count in sorted(counts.items())
        )
        return _report(drop, f'role "{role.name}" cannot be dropped because of {objects}: {kinds}', hint, database)

    def _suggest_options(self, role: RoleRef, options: Set[str], alternative: str = "") -> str:
        """Suggest a retirement option. ``reassign_owned_to`` implies ``drop_owned``, but preserves the objects."""
        at_risk = self._list_objects_at_risk(role)
        option = _REASSIGN if at_risk or _REASSIGN in options else _DROP_OWNED
        hint = f"Retire the role with {option}{alternative}."
        if at_risk:
            hint += f" Without {_REASSIGN}, {_DROP_OWNED} would drop its objects: {', '.join(at_risk)}."
        policies = self._state.role_dependencies.policies.get(role.oid, ())
        if policies and _DROP_OWNED in options:
            hint += f" {_DROP_OWNED} also deletes policies: {join_names(policies)}."
        return hint

    def _list_objects_at_risk(self, role: RoleRef) -> list[str]:
        """Describe the objects that ``drop_owned`` would drop and that the plan does not already drop."""
        if role.oid in self._retiring.new_owners:
            return []
        local: list[str] = []
        remote_counts: dict[str, int] = defaultdict(int)
        for dependency in self._dependencies[role.oid]:
            if not (dependency.is_reassigned and dependency.is_dropped):
                continue
            if dependency.database != self._state.server.database:
                remote_counts[str(dependency.database)] += dependency.count
            elif role.oid not in self._retiring.with_drop_owned:
                local += [label for address, label in dependency.describe() if address not in self._transferred_schemas]

        descriptions = local[:MAX_LISTED_NAMES]
        if len(local) > MAX_LISTED_NAMES:
            descriptions.append(f"{len(local) - MAX_LISTED_NAMES} more")
        for database, count in sorted(remote_counts.items()):
            descriptions.append(f'{format_count(count, "object")} in database "{database}"')
        return descriptions

    def _check_granted_privileges(self, drop: DropRole) -> Iterator[Finding]:
        """Check for privileges that other roles would lose because the dropped role granted them."""
        role = drop.role
        labels = index_labels(self._dependencies[role.oid])
        by_grantee: dict[int, set[tuple[str, str]]] = defaultdict(set)
        for remaining in self._granted_entries[role.oid]:
            label = labels.get(remaining.object, "an object")
            by_grantee[remaining.entry.grantee].add((label, remaining.entry.privilege))

        for oid in sorted(by_grantee):
            grantee = self._state.ref(oid).name
            granted = sorted(by_grantee[oid])
            privileges = join_names([f"{privilege} on {label}" for label, privilege in granted])
            first_label, _privilege = granted[0]
            yield Finding(
                path=drop.source,
                role=grantee,
                object=first_label,
                objects=tuple(label for label, _privilege in granted),
                message=f'role "{grantee}" would lose privileges that "{role.name}" granted: ' + privileges,
                hint=f'Declare these privileges for "{grantee}", or revoke them first.',
                code="dependent_privileges",
            )

    def _check_superuser_objects(self, drop: DropRole, new_owner: RoleRef) -> Iterator[Finding]:
        """Check for objects that only a superuser can own."""
        owner = self._state.roles.get(new_owner.oid)
        if owner is None or owner.superuser:
            return
        catalogs = ["pg_foreign_data_wrapper", "pg_event_trigger"]
        if self._state.server.version < 16:
            catalogs.append("pg_subscription")

        labels = []
        for dependency in self._dependencies[drop.role.oid]:
            is_local = dependency.database in (None, self._state.server.database)
            if is_local and dependency.deptype == OWNER and dependency.catalog in catalogs:
                labels += [label for _address, label in dependency.describe()]
        if labels:
            message = f'role "{new_owner.name}" cannot own {join_names(labels)} because it is not a superuser'
            yield _report(drop, message, "Drop these objects or change their owner first.", objects=labels)

    def _check_subscriptions(self, drop: DropRole, new_owner: RoleRef) -> Iterator[Finding]:
        """Check for subscriptions that could no longer connect under their new owner."""
        for subscription in self._state.role_dependencies.server_subscriptions:
            if subscription.role != drop.role.oid or subscription.mapped & {new_owner.oid, PUBLIC_OID}:
                continue
            label = f"subscription {subscription.name}"
            message = (
                f'{label} connects through foreign server "{subscription.server}", for which its new owner '
                f'"{new_owner.name}" has no user mapping'
            )
            statement = compose("CREATE USER MAPPING FOR {} SERVER {} OPTIONS (...)", new_owner, subscription.server)
            yield _report(drop, message, f"Run {statement} with the user and password for the publisher.", label)

    def _check_partial_transfer(self, drop: DropRole) -> Iterator[Finding]:
        """Refuse to drop some objects of a role while others are transferred, because those may depend on them."""
        change = self._destroyed[drop.role.oid]
        if change.destroyed_count:
            message = (
                f'cannot both transfer objects of role "{drop.role.name}" and drop its other objects in one plan: '
                f"{join_names(change.destroyed, change.destroyed_count)}"
            )
            yield _report(
                drop, message, "Set reassign_owned_to, or retire the role in a later run.", objects=change.destroyed
            )

    def _check_dependent_objects(self, drop: DropRole) -> Iterator[Finding]:
        count, dependents = self._state.role_dependencies.dependents.get(drop.role.oid, (0, ()))
        if count:
            labels = join_names([_describe_dependent(dependent) for dependent in dependents], count)
            message = (
                f'cannot drop the objects of role "{drop.role.name}" because other objects depend on them: {labels}'
            )
            yield _report(drop, message, "Set reassign_owned_to, or drop or detach the other objects first.")

    def _check_sessions(self, drop: DropRole) -> Iterator[Finding]:
        dependencies = self._state.role_dependencies
        count = dependencies.sessions.get(drop.role.oid, 0)
        if count and not drop.terminate_sessions:
            labels = [str(session) for session in dependencies.first_sessions.get(drop.role.oid, ())]
            message = f'role "{drop.role.name}" has {format_count(count, "open session")}: {join_names(labels, count)}'
            yield _report(drop, message, "Close them, or retire the role with terminate_sessions: true.")


def _list_remaining_memberships(changes: Sequence[Change], state: Snapshot) -> Iterator[Membership]:
    """Yield the memberships that the plan neither revokes nor drops along with a role."""
    dropped = {change.role.oid for change in select(changes, DropRole)}
    revoked = set()
    for change in select(changes, RemoveMember):
        if change.option is None and change.grantor is not None:
            revoked.add((change.group.oid, change.member.oid, change.grantor.oid))
    for row in state.memberships:
        if row.group in dropped or row.member in dropped:
            continue
        if (row.group, row.member, row.grantor) not in revoked:
            yield row


def _join_quoted(roles: Iterable[str]) -> str:
    return join_names([f'"{name}"' for name in sorted(roles)])


def _get_option(dependency: Dependency) -> str:
    """Return the retirement option that removes a dependency without dropping an object."""
    return _REASSIGN if dependency.is_reassigned else _DROP_OWNED


def _describe_kind(dependency: Dependency) -> tuple[str, str]:
    """Return the words before and after a number of such dependencies."""
    nouns = {"pg_user_mapping": "user mapping", "pg_default_acl": "default ACL"}
    return _DESCRIPTIONS.get(dependency.deptype, dependency.deptype), nouns.get(dependency.catalog, "object")


def _describe_dependent(dependent: DependentObject) -> str:
    if dependent.label is None or dependent.depends_on is None:
        return "an object"
    if dependent.partition_owner is not None:
        return f'{dependent.label} of role "{dependent.partition_owner}" is a partition of {dependent.depends_on}'
    return f"{dependent.label} depends on {dependent.depends_on}"


def _report(drop: DropRole, message: str, hint: str, label: str | None = None, objects: Iterable[str] = ()) -> Finding:
    return Finding(
        path=drop.source,
        role=drop.role.name,
        object=label,
        objects=tuple(objects),
        message=message,
        hint=hint,
        code="drop_blocked",
    )
