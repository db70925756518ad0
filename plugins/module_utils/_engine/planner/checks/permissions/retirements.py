# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Check that the admin login can retire roles.

- REASSIGN OWNED requires the privileges of both roles. For objects other than relations and types, it has the same
  requirements as ALTER ... OWNER TO: the ability to SET ROLE to the new owner, who must have CREATE on the schema.
- DROP OWNED requires the role's privileges, and revokes only the privileges that the admin login could revoke.
- As of the minor releases of November 2026, REASSIGN OWNED always requires the ability to SET ROLE to the new owner,
  and CREATEDB for databases. DROP OWNED skips a policy unless the admin login has the privileges of the table's owner.
- DROP ROLE requires CREATEROLE and, in PostgreSQL 16 and later, ADMIN OPTION.

See user.c, pg_shdepend.c and alter.c in PostgreSQL. These rules were measured on versions 15 to 19.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Union

from ....common.findings import Finding, join_names
from ....common.grouping import select
from ....common.privileges import KINDS, PUBLIC_OID
from ....common.remedies import (
    MissingPrivilege,
    Remedy,
)
from ....model.changes import (
    AddMember,
    Change,
    DropOwned,
    DropRole,
    Grant,
    ReassignOwned,
    RemoveMember,
    Revoke,
    TransientMembership,
)
from ....model.dependencies import OWNER, Wrapper, group_by_role
from ....model.objects import DatabaseRow, Schema
from ....model.prediction.retirements import RetiringRoles
from ....model.roles import RoleRef
from ....model.snapshot import Snapshot
from ..drop_blockers import index_labels, is_never_dropped
from ..remaining_acls import list_remaining_entries
from . import hints
from .authority import Authority

#: Members of this role can terminate the sessions of roles that are not superusers.
_SIGNAL_BACKEND = "pg_signal_backend"

#: For objects in these catalogs, REASSIGN OWNED requires only the privileges of both roles.
_UNCHECKED_CATALOGS = ("pg_class", "pg_type", "pg_user_mapping", "pg_default_acl")

_Container = Union[Schema, DatabaseRow, Wrapper]

#: The descriptions of the objects that a role owns, by catalog.
_Owned = Mapping[str, Sequence[str]]


def plan_transient_memberships(
    changes: Sequence[Change], before: Snapshot, authority: Authority
) -> list[TransientMembership]:
    """Return the memberships in retired roles that the admin login needs in each database, and can grant to itself.

    Args:
        changes: All changes of the plan.
        before: The snapshot before the plan, which is what the other databases see.
        authority: The authority in the connected database, before the plan's late membership revokes.
    """
    needed = [(change.database, change.role) for change in changes if isinstance(change, (ReassignOwned, DropOwned))]
    if not needed:
        return []
    admin = before.ref(before.server.current_user)
    has_options = before.server.version >= 16
    here = _after_late_revokes(authority, changes)
    elsewhere = Authority(before)
    memberships = []
    for database, role in dict.fromkeys(needed):
        current = here if database is None else elsewhere
        if current.has_privileges_of(admin.oid, role.oid) or current.is_superuser(role.oid):
            continue
        if admin.oid in current.find_groups(role.oid):
            continue  # The server refuses a cycle.
        grantor = current.find_best_admin(admin.oid, role.oid)
        if has_options and grantor is not None:
            exists = current.has_grant(admin.oid, role.oid, grantor)
            memberships.append(TransientMembership(role, admin, has_options, exists, database))
        elif not has_options and current.can_add_members(admin.oid, role.oid) and before.roles[admin.oid].inherit:
            memberships.append(TransientMembership(role, admin, has_options, database=database))
    return memberships


def _after_late_revokes(authority: Authority, changes: Sequence[Change]) -> Authority:
    return authority.with_changes([change for change in select(changes, RemoveMember) if not change.early])


def check_retirement_permissions(changes: Sequence[Change], state: Snapshot, authority: Authority) -> list[Finding]:
    """Return a problem for each privilege that the admin login lacks for the plan's retirements.

    Args:
        changes: All changes of the plan.
        state: The snapshot with the plan's roles and schemas.
        authority: The authority before the plan's late membership revokes, which run before the retirements.
    """
    if authority.is_superuser(state.server.current_user) or not select(changes, DropRole):
        return []
    joined = []
    for transient in select(changes, TransientMembership):
        if transient.database is None:
            joined.append(AddMember(transient.role, transient.member, {"inherit": True}, "", exists=transient.exists))
    checker = _RetirementChecker(changes, state, _after_late_revokes(authority, changes).with_changes(joined))

    problems: list[Finding] = []
    for change in changes:
        if not isinstance(change, (ReassignOwned, DropOwned, DropRole)) or is_never_dropped(change.role, state):
            continue
        if isinstance(change, ReassignOwned):
            problems += checker.check_reassign_owned(change)
        elif isinstance(change, DropOwned):
            problems += checker.check_drop_owned(change)
        else:
            problems += checker.check_drop_role(change)
    return list(dict.fromkeys(problems))


class _RetirementChecker:
    """Checks the permissions for single statements. Objects are examined only in the snapshot's database."""

    def __init__(self, changes: Sequence[Change], state: Snapshot, authority: Authority) -> None:
        self._changes = changes
        self._state = state
        self._authority = authority
        self._admin = state.ref(state.server.current_user)
        self._dependencies = group_by_role(state.role_dependencies.dependencies)

    def check_reassign_owned(self, change: ReassignOwned) -> Iterator[Finding]:
        """Yield a problem for each privilege that is missing for REASSIGN OWNED."""
        for role in (change.role, change.new_owner):
            if not self._authority.has_privileges_of(self._admin.oid, role.oid):
                message = f'{self._describe_denied_reassignment(change)} without the privileges of "{role.name}"'
                yield _report(change, role, message, self._suggest_membership(role, "inherit"))
        if change.database is not None:
            return

        owned = {}
        for dependency in self._dependencies[change.role.oid]:
            if dependency.deptype == OWNER and dependency.database in (None, self._state.server.database):
                owned[dependency.catalog] = [label for _address, label in dependency.describe()]
        yield from self._check_ownership_change(change, owned)
        yield from self._check_container_privileges(change, owned)
        yield from self._check_superuser_objects(change, owned)

    def _describe_denied_reassignment(self, change: ReassignOwned) -> str:
        return (
            f'role "{self._admin.name}" cannot reassign the objects of "{change.role.name}" '
            f'to "{change.new_owner.name}"'
        )

    def _check_ownership_change(self, change: ReassignOwned, owned: _Owned) -> Iterator[Finding]:
        """Check the requirements that REASSIGN OWNED shares with ALTER ... OWNER TO."""
        admin = self._admin
        new_owner = change.new_owner
        checks_everything = self._state.server.checks_ownership
        checked: list[str] = []
        for catalog, labels in owned.items():
            if checks_everything or catalog not in _UNCHECKED_CATALOGS:
                checked += labels

        denied = self._describe_denied_reassignment(change)
        if (checked or checks_everything) and not self._authority.can_set_role(admin.oid, new_owner.oid):
            message = f'{denied}: it cannot SET ROLE to "{new_owner.name}"'
            if checked:
                message += f", which is required for {join_names(checked)}"
            yield _report(change, new_owner, message, self._suggest_membership(new_owner, "set"), objects=checked)

        databases = owned.get("pg_database", [])
        if checks_everything and databases and not self._authority.has_attribute(admin.oid, "createdb"):
            message = f"{denied} without CREATEDB, which is required for {join_names(databases)}"
            yield _report(change, admin, message, hints.suggest_attribute(admin, "createdb"), objects=databases)

    def _check_superuser_objects(self, change: ReassignOwned, owned: _Owned) -> Iterator[Finding]:
        labels = [*owned.get("pg_event_trigger", []), *owned.get("pg_foreign_data_wrapper", [])]
        to_superuser = self._authority.is_superuser(change.new_owner.oid)
        for label in self._state.role_dependencies.superuser_objects.get(change.role.oid, ()):
            # A publication of all tables only requires that its new owner be a superuser.
            if not (to_superuser and label.startswith("publication ")):
                labels.append(label)
        if labels:
            message = f'only a superuser can reassign {join_names(labels)} of role "{change.role.name}"'
            yield _report(change, change.role, message, hints.NO_PREREQUISITE, objects=labels)

    def _check_container_privileges(self, change: ReassignOwned, owned: _Owned) -> Iterator[Finding]:
        """Check the privileges on the schemas, database and foreign-data wrappers that contain the role's objects."""
        role = change.role
        new_owner = change.new_owner
        state = self._state
        for oid in sorted(state.role_dependencies.schemas.get(role.oid, ())):
            if oid in state.schemas:
                yield from self._check_privilege(change, new_owner, "CREATE", "schema", state.schemas[oid], "objects")
            else:
                # Temporary schemas are not in the snapshot, and CREATE cannot be granted on them.
                message = f'role "{new_owner.name}" cannot own the temporary objects of "{role.name}"'
                hint = Remedy(advice=f'Terminate the sessions of "{role.name}" first.', only_advice=True)
                yield _report(change, new_owner, message, hint)

        creators = {"pg_namespace": (self._admin, "schemas"), "pg_publication": (new_owner, "publications")}
        if state.server.version >= 16:
            creators["pg_subscription"] = (self._admin, "subscriptions")
        database = state.databases.get(state.server.database_oid)
        for catalog, (creator, contents) in creators.items():
            if catalog in owned and database is not None:
                yield from self._check_privilege(change, creator, "CREATE", "database", database, contents)

        for wrapper in state.role_dependencies.wrappers:
            if wrapper.role == role.oid:
                kind = "foreign_data_wrapper"
                yield from self._check_privilege(change, new_owner, "USAGE", kind, wrapper, "foreign servers")

    def _check_privilege(
        self, change: ReassignOwned, role: RoleRef, privilege: str, kind: str, container: _Container, contents: str
    ) -> Iterator[Finding]:
        """Yield a problem if a role lacks a privilege after the plan. ``contents`` names the objects that need it."""
        if self._authority.is_superuser(role.oid):
            return
        grantees = self._find_planned_grantees(privilege, kind, container)
        if PUBLIC_OID in grantees or not grantees.isdisjoint(self._authority.find_inherited(role.oid)):
            return

        keyword = KINDS[kind].keyword
        label = f'{keyword.lower()} "{container.name}"'
        message = (
            f'role "{role.name}" lacks {privilege} on {label}, which is required to reassign the {contents} '
            f'of "{change.role.name}"'
        )
        if privilege in container.acl.of(role.oid):
            advice = f'Declare {privilege} on {label} for "{role.name}" in grants, because the plan revokes it.'
            hint = Remedy(advice=advice, only_advice=True)
        else:
            hint = Remedy.of(MissingPrivilege(privilege, keyword, container.name, role.name))
        yield _report(change, role, message, hint, f"{kind} {container.name}")

    def _find_planned_grantees(self, privilege: str, kind: str, container: _Container) -> set[int]:
        """Return the roles that have a privilege on an object after the plan's grants and revokes."""
        grantees = set()
        revoked = set()
        for change in self._changes:
            if not isinstance(change, (Grant, Revoke)) or change.target.kind != kind:
                continue
            is_named = any(item.name == container.name for item in change.target.objects)
            if not is_named or privilege not in change.privileges:
                continue
            if isinstance(change, Grant):
                grantees.add(change.grantee.oid)
            elif not change.option_only:
                revoked.add((change.grantee.oid, change.grantor.oid))

        for entry in container.acl.entries:
            if entry.privilege == privilege and (entry.grantee, entry.grantor) not in revoked:
                grantees.add(entry.grantee)
        return grantees

    def check_drop_owned(self, change: DropOwned) -> Iterator[Finding]:
        """Yield a problem for each privilege that is missing for DROP OWNED."""
        role = change.role
        if not self._authority.has_privileges_of(self._admin.oid, role.oid):
            message = (
                f'role "{self._admin.name}" cannot drop the objects of "{role.name}" '
                "without the privileges of that role"
            )
            yield _report(change, role, message, self._suggest_membership(role, "inherit"))
        if change.database is not None:
            return

        if self._state.server.checks_ownership:
            policies = []
            for owner, label in self._state.role_dependencies.policy_owners.get(role.oid, ()):
                policies.append((owner, f"policy {label}"))
            yield from self._check_owners(change, policies, "change policies on tables", "change them")
        action = f'revoke privileges of "{role.name}" on objects'
        yield from self._check_owners(change, self._list_granted_objects(role), action, "revoke them")

    def _list_granted_objects(self, role: RoleRef) -> list[tuple[int, str]]:
        """Return the owner and description of each object on which DROP OWNED has to revoke the role's privileges."""
        granted = set()
        retiring = RetiringRoles.from_changes(self._changes)
        for address, owner, entry in list_remaining_entries(self._changes, self._state.role_dependencies, retiring):
            is_from_owner = entry.grantee == role.oid and entry.grantor == owner and owner != role.oid
            # Removing a role from default privileges requires no permission.
            if is_from_owner and address[0] != "pg_default_acl":
                granted.add((owner, address))
        labels = index_labels(self._dependencies[role.oid])
        return [(owner, labels.get(address, "an object")) for owner, address in sorted(granted)]

    def _check_owners(
        self, change: DropOwned, objects: Iterable[tuple[int, str]], action: str, alternative: str
    ) -> Iterator[Finding]:
        """Yield a problem for each owner whose privileges the admin login lacks.

        Args:
            change: The change that needs the privileges.
            objects: The owner and description of each affected object.
            action: What the admin login cannot do, for the message.
            alternative: What the owner can do instead, for the hint.
        """
        by_owner: dict[int, list[str]] = defaultdict(list)
        for oid, label in objects:
            if not self._authority.has_privileges_of(self._admin.oid, oid):
                by_owner[oid].append(label)
        for oid, labels in by_owner.items():
            owner = self._state.ref(oid)
            message = (
                f'role "{self._admin.name}" cannot {action} of "{owner.name}" without the privileges of that role: '
                f"{join_names(labels)}"
            )
            hint = self._suggest_membership(owner, "inherit").or_else(f'Let "{owner.name}" {alternative}.')
            yield _report(change, change.role, message, hint, labels[0], labels)

    def check_drop_role(self, change: DropRole) -> Iterator[Finding]:
        """Yield a problem for each privilege that is missing for DROP ROLE, or for terminating the role's sessions."""
        role = change.role
        admin = self._admin
        if change.terminate_sessions:
            signal_backend = RoleRef(self._state.role_oid(_SIGNAL_BACKEND) or -1, _SIGNAL_BACKEND)
            if not self._authority.has_privileges_of(admin.oid, signal_backend.oid):
                message = (
                    f'role "{admin.name}" cannot terminate sessions of "{role.name}" '
                    f'without the privileges of "{_SIGNAL_BACKEND}"'
                )
                yield _report(change, role, message, self._suggest_membership(signal_backend, "inherit"))

        if self._authority.is_superuser(role.oid):
            message = f'only a superuser can drop the superuser role "{role.name}"'
            yield _report(change, role, message, hints.NO_PREREQUISITE)
            return
        denied = f'role "{admin.name}" cannot drop role "{role.name}"'
        if not self._authority.has_attribute(admin.oid, "createrole"):
            yield _report(change, role, f"{denied} without CREATEROLE", hints.suggest_attribute(admin, "createrole"))
        version = self._state.server.version
        if version >= 16 and not self._authority.has_admin_option(admin.oid, role.oid):
            hint = hints.suggest_admin_option(admin, role, version, self._authority)
            yield _report(change, role, f"{denied} without ADMIN OPTION on it", hint)

    def _suggest_membership(self, group: RoleRef, option: str) -> Remedy:
        return hints.suggest_membership(self._admin, group, option, self._state, self._authority)


def _report(
    change: ReassignOwned | DropOwned | DropRole,
    role: RoleRef,
    message: str,
    hint: Remedy,
    label: str = "",
    objects: Sequence[str] = (),
) -> Finding:
    """Return a problem about the object ``label``. Without one, it is about the role and applies in every database."""
    problem = hints.report_denied(role, label or f"role {role.name}", message, hint, change.source)
    return replace(problem, objects=tuple(objects))
