# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the rights that the admin login is missing to retire roles.

- REASSIGN OWNED needs the privileges of both roles. For everything but relations and types it also needs what ALTER ...
  OWNER TO needs: SET on the heir (until PostgreSQL 15 a membership), and CREATE for the heir on the object's schema.
- DROP OWNED needs the role's privileges, and revokes only what the login could revoke.
- The minor releases of November 2026 always want SET on the heir for REASSIGN OWNED, and CREATEDB for databases. DROP
  OWNED skips policies on tables of owners whose privileges the login does not have.
- DROP ROLE needs CREATEROLE, and from PostgreSQL 16 on ADMIN OPTION.

(user.c, pg_shdepend.c and alter.c in PostgreSQL; measured on 14 to 19)
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Union

from ....common.privileges import KINDS, PUBLIC_OID
from ....common.problems import Problem, join_names
from ....model.changes import Change, DropOwned, DropRole, Grant, ReassignOwned, RemoveMember, Revoke
from ....model.dependencies import OWNER, Wrapper, group_by_role
from ....model.snapshot import Database, RoleRef, Schema, Snapshot
from ...diff.roles.retirements import Leaving
from ..drop_blockers import never_dropped, remaining_entries
from . import hints
from .authority import Authority

#: Its members can end the sessions of roles that are not superusers.
SIGNAL = "pg_signal_backend"

_Target = Union[Schema, Database, Wrapper]

#: REASSIGN OWNED needs no more than both roles' privileges for these catalogs.
_WITHOUT_CHECKS = ("pg_class", "pg_type", "pg_user_mapping", "pg_default_acl")


def check_retirement_permissions(changes: Sequence[Change], state: Snapshot, authority: Authority) -> list[Problem]:
    """Return all rights that the admin login is missing for the plan's drops.

    ``state`` and ``authority`` are those with the plan's roles, schemas and memberships, but before its late removals of
    memberships, which run before the drops.
    """
    if authority.is_superuser(state.server.current_user) or not any(isinstance(change, DropRole) for change in changes):
        return []
    late = [change for change in changes if isinstance(change, RemoveMember) and not change.early]
    rights = _DropRights(changes, state, authority.after(late))
    problems: list[Problem] = []
    for change in changes:
        if not isinstance(change, (ReassignOwned, DropOwned, DropRole)) or never_dropped(change.role, state):
            continue
        if isinstance(change, ReassignOwned):
            problems += rights.check_reassign_owned(change)
        elif isinstance(change, DropOwned):
            problems += rights.check_drop_owned(change)
        else:
            problems += rights.check_drop_role(change)
    return list(dict.fromkeys(problems))


class _DropRights:
    """Check the admin login's rights for single changes. What an object needs is only known in the connected
    database.
    """

    def __init__(self, changes: Sequence[Change], state: Snapshot, authority: Authority) -> None:
        self._changes = changes
        self._state = state
        self._authority = authority
        self._admin = state.ref(state.server.current_user)
        self._dependencies = group_by_role(state.role_dependencies.dependencies)

    def check_reassign_owned(self, change: ReassignOwned) -> Iterator[Problem]:
        """Yield the rights that are missing for REASSIGN OWNED."""
        role, heir, admin = change.role, change.new_owner, self._admin
        action = f"{admin.name} cannot reassign what {role.name} owns to {heir.name}"
        for other in (role, heir):
            if not self._authority.has_privileges_of(admin.oid, other.oid):
                message = f"{action}: it does not have the privileges of {other.name}"
                yield self._problem(change, other, message, self._advise_membership(other, "inherit"))
        if change.database is not None:
            return
        owned = {
            dependency.catalog: [label for _address, label in dependency.describe()]
            for dependency in self._dependencies[role.oid]
            if dependency.deptype == OWNER and dependency.database in (None, self._state.server.database)
        }
        strict = self._state.server.checks_ownership
        checked = [label for catalog in owned if strict or catalog not in _WITHOUT_CHECKS for label in owned[catalog]]
        if (checked or strict) and not self._authority.can_set_role(admin.oid, heir.oid):
            needed_for = f", which is needed for {join_names(checked)}" if checked else ""
            message = f"{action}: it cannot become {heir.name}{needed_for}"
            yield self._problem(change, heir, message, self._advise_membership(heir, "set"))
        databases = owned.get("pg_database", [])
        if strict and databases and not self._authority.has(admin.oid, "createdb"):
            message = f"{action}: it has no CREATEDB, which is needed for {join_names(databases)}"
            yield self._problem(change, admin, message, hints.attribute(admin, "createdb"))
        yield from self._check_privileges(change, owned)
        superuser_only = [*owned.get("pg_event_trigger", []), *owned.get("pg_foreign_data_wrapper", [])]
        for label in self._state.role_dependencies.superuser_objects.get(role.oid, ()):
            # The privileges of a superuser role are enough to give it publications of all tables.
            if not (label.startswith("publication ") and self._authority.is_superuser(heir.oid)):
                superuser_only.append(label)
        if superuser_only:
            message = f"only a superuser can reassign {join_names(superuser_only)} of {role.name}"
            yield self._problem(change, role, message, hints.SUPERUSER)

    def _check_privileges(self, change: ReassignOwned, owned: Mapping[str, Sequence[str]]) -> Iterator[Problem]:
        """Yield the privileges that are missing for single objects: mostly the heir's."""
        role, heir, state = change.role, change.new_owner, self._state
        for oid in sorted(state.role_dependencies.schemas.get(role.oid, ())):
            if oid in state.schemas:
                yield from self._check_privilege(change, heir, "CREATE", "schema", state.schemas[oid], "objects")
            else:  # Temporary schemas are not read, and cannot be granted.
                message = f"{heir.name} cannot own temporary functions and the like of {role.name}"
                yield self._problem(change, heir, message, f"End the sessions of {role.name} first.")
        creators = {"pg_namespace": (self._admin, "schemas"), "pg_publication": (heir, "publications")}
        if state.server.version >= 16:
            creators["pg_subscription"] = (self._admin, "subscriptions")
        database = state.databases.get(state.server.database_oid)
        for catalog, (creator, objects) in creators.items():
            if catalog in owned and database is not None:
                yield from self._check_privilege(change, creator, "CREATE", "database", database, objects)
        for wrapper in state.role_dependencies.wrappers:
            if wrapper.role == role.oid:
                kind = "foreign_data_wrapper"
                yield from self._check_privilege(change, heir, "USAGE", kind, wrapper, "foreign servers")

    def _check_privilege(
        self, change: ReassignOwned, role: RoleRef, privilege: str, kind: str, target: _Target, objects: str
    ) -> Iterator[Problem]:
        """Yield a problem if a role will not have a privilege after the plan's grants and revokes."""
        entries = {(entry.grantee, entry.grantor) for entry in target.acl.entries if entry.privilege == privilege}
        grantees: set[int] = set()
        for other in self._changes:
            if not isinstance(other, (Grant, Revoke)) or other.target.kind != kind or privilege not in other.privileges:
                continue
            if any(item.name == target.name for item in other.target.objects):
                if isinstance(other, Grant):
                    grantees.add(other.grantee.oid)
                elif not other.option_only:
                    entries.discard((other.grantee.oid, other.grantor.oid))
        grantees |= {grantee for grantee, _grantor in entries}
        if self._authority.is_superuser(role.oid) or grantees & {*self._authority.find_inherited(role.oid), PUBLIC_OID}:
            return
        label = f"{KINDS[kind].keyword.lower()} {target.name}"
        message = f"{role.name} has no {privilege} on {label}, which is needed for {objects} of {change.role.name}"
        hint = hints.compose(f"GRANT {privilege} ON {KINDS[kind].keyword} {{}} TO {{}}", target.name, role)
        if privilege in target.acl.of(role.oid):
            hint = f"Declare {privilege} on {label} for {role.name} in grants: the plan revokes it"
        yield self._problem(change, role, message, hint, f"{kind} {target.name}")

    def check_drop_owned(self, change: DropOwned) -> Iterator[Problem]:
        """Yield the rights that are missing for DROP OWNED."""
        role, belongings = change.role, self._state.role_dependencies
        if not self._authority.has_privileges_of(self._admin.oid, role.oid):
            message = f"{self._admin.name} cannot drop what {role.name} owns: it does not have that role's privileges"
            yield self._problem(change, role, message, self._advise_membership(role, "inherit"))
        if change.database is not None:
            return
        if self._state.server.checks_ownership:
            policies = [(owner, f"policy {label}") for owner, label in belongings.policy_owners.get(role.oid, ())]
            yield from self._check_owners(change, policies, "change policies on tables", "change them")
        granted = {
            (remaining.owner, remaining.object)
            for remaining in remaining_entries(self._changes, belongings, Leaving.of(self._changes))
            if remaining.entry.grantee == role.oid and remaining.entry.grantor == remaining.owner != role.oid
            # Default privileges need no rights.
            if remaining.object[0] != "pg_default_acl"
        }
        labels = dict(item for dependency in self._dependencies[role.oid] for item in dependency.describe())
        objects = [(owner, labels.get(address, "an object")) for owner, address in sorted(granted)]
        yield from self._check_owners(change, objects, f"revoke privileges of {role.name} on objects", "revoke them")

    def _check_owners(
        self, change: DropOwned, objects: Iterable[tuple[int, str]], action: str, alternative: str
    ) -> Iterator[Problem]:
        """Yield a problem for each owner whose privileges the login does not have. ``objects``: owners and labels."""
        by_owner: dict[int, list[str]] = defaultdict(list)
        for oid, label in objects:
            if not self._authority.has_privileges_of(self._admin.oid, oid):
                by_owner[oid].append(label)
        for oid, labels in by_owner.items():
            owner = self._state.ref(oid)
            message = (
                f"{self._admin.name} cannot {action} of {owner.name}, whose privileges it does not have: "
                f"{join_names(labels)}"
            )
            hint = f"{self._advise_membership(owner, 'inherit').rstrip('.')}; or let {owner.name} {alternative}."
            yield self._problem(change, change.role, message, hint, labels[0])

    def check_drop_role(self, change: DropRole) -> Iterator[Problem]:
        """Yield the rights that are missing for DROP ROLE, and for ending the role's sessions."""
        role, admin, version = change.role, self._admin, self._state.server.version
        if change.terminate_sessions:
            signal = RoleRef(self._state.role_oid(SIGNAL) or -1, SIGNAL)
            if not self._authority.has_privileges_of(admin.oid, signal.oid):
                message = f"{admin.name} cannot end sessions of {role.name}: that needs the privileges of {SIGNAL}"
                yield self._problem(change, role, message, self._advise_membership(signal, "inherit"))
        action = f"{admin.name} cannot drop role {role.name}"
        if self._authority.is_superuser(role.oid):
            yield self._problem(change, role, f"{action}, which is a superuser: only a superuser can", hints.SUPERUSER)
            return
        if not self._authority.has(admin.oid, "createrole"):
            hint = hints.attribute(admin, "createrole")
            yield self._problem(change, role, f"{action}: it has no CREATEROLE", hint)
        if version >= 16 and not self._authority.administers(admin.oid, role.oid):
            hint = hints.admin_option(admin, role, version, self._authority)
            yield self._problem(change, role, f"{action}: it has no ADMIN OPTION on it", hint)

    def _advise_membership(self, group: RoleRef, option: str) -> str:
        return hints.membership(self._admin, group, option, self._state, self._authority)

    @staticmethod
    def _problem(
        change: ReassignOwned | DropOwned | DropRole, role: RoleRef, message: str, hint: str, on: str = ""
    ) -> Problem:
        """``on``: an object of this database. Otherwise the problem is the same in every database."""
        return hints.problem(role, on or f"role {role.name}", message, hint, change.source)
