# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Guards: stop an apply by which logins lose access that they may need, unless the plan is approved."""

from __future__ import annotations

from collections import defaultdict
from typing import Callable, Collection, Dict, Iterable, List, Mapping, Optional, Set, Tuple

from ..catalog.access import AFTER_SET_ROLE, EVERYBODY, Access, Key, RoleSet, list_bits
from ..catalog.access_change import ATTRIBUTES, AccessChange
from ..catalog.access_text import AccessLine, describe
from ..changes.filters import is_undeclared
from ..changes.model import AlterRole, AlterSchemaOwner, DropRole, Plan, RemoveMember, Revoke
from ..common.grouping import select
from ..common.privileges import KINDS, PUBLIC_OID
from ..common.problems import Problem, join_names
from ..manifest.policy import Policy
from .planned_access import PlannedAccess

_APPROVE = "or approve the plan (option plan)"


class Losses:
    """Who loses access by a plan, and who of them may need it.

    ``sessions``: the roles that are connected, by OID, and whether one of their sessions is in this database.
    ``code``: a SECURITY DEFINER routine or a rule of each role that owns one. What access that needs is unknown.
    ``keys``: the owners of tables that foreign keys refer to, each with the schema.
    """

    def __init__(
        self,
        access: PlannedAccess,
        plan: Plan,
        policy: Policy,
        sessions: Mapping[int, bool],
        code: Mapping[int, str],
        keys: Collection[Tuple[int, str]] = (),
    ) -> None:
        self._access = access
        roles, state = access.before.roles, access.before.state
        self._database = state.server.database

        def unite(oids: Iterable[Optional[int]]) -> RoleSet:
            found: RoleSet = 0
            for oid in oids:
                found |= roles.bits.get(oid or PUBLIC_OID, 0)
            return found & ~EVERYBODY

        self._connected, self._here = unite(sessions), unite(oid for oid, here in sessions.items() if here)
        self._undeclared = unite(role.oid for role in state.roles.values() if is_undeclared(role.ref, policy))
        # What ends by itself was given for a time, by a line or by a loan.
        over = unite(change.member.oid for change in select(plan.changes, RemoveMember) if change.expired)
        over |= unite(change.grantee.oid for change in select(plan.changes, Revoke) if change.expired)
        over |= unite(state.role_oid(name) for name, role in policy.roles.items() if role.ended)
        self._undeclared &= ~(roles.unseen | over)
        self._additive = unite(state.role_oid(role.name) for role in policy.roles.values() if role.additive)
        self._code = {state.ref(oid).name: name for oid, name in code.items()}
        self._keys = {(state.ref(owner).name, schema): unite([owner]) for owner, schema in keys}
        self._users_after = _find_users(access.after)
        self._owners = unite(code)
        #: Roles whose losses are told although they have no login.
        self._named = self._owners | unite(owner for owner, _schema in keys)
        #: Hundreds of logins that only could connect, and never do, do not count.
        self._needing = _find_users(access.before) & roles.logins | self._owners
        self._may_need = self._needing | self._here
        #: Roles that go, and those that run the plan, which self-protection covers.
        going = [change.role.oid for change in select(plan.changes, DropRole)] + [*state.running_as]
        self._going = unite([*going, *(state.role_oid(name) for name in policy.leaving)])
        #: People who change their groups. That happens every day, also while they are connected.
        self._moving = unite(_find_moving(plan, policy))
        #: What the manifest takes by name: for each key and role, the objects by privilege.
        self._meant: Dict[Key, Dict[RoleSet, Dict[str, Set[str]]]] = defaultdict(
            lambda: defaultdict(lambda: defaultdict(set))
        )
        for change in plan.changes:
            if change.ended:
                continue  # A date can be mistyped, so it does not show that the loss is intended.
            if isinstance(change, Revoke) and change.explicit:
                for column in change.target.columns or (None,):
                    meant = self._meant[change.target.kind, change.target.schema, column][unite([change.grantee.oid])]
                    for privilege in change.privileges:
                        meant[privilege].update(item.label for item in change.target.objects)
            elif isinstance(change, AlterRole):
                # A connection limit of 0 is as good as NOLOGIN.
                for name in change.attributes.keys() - change.omitted:
                    attribute = "LOGIN" if name == "connection_limit" else name.upper()
                    self._meant[ATTRIBUTES][unite([change.role.oid])][attribute].add("")
        self._past_until = {name for name, role in policy.roles.items() if role.ended}
        self._past_until.update(member for _group, member in policy.ended_edges)
        self._past_until.update(name for rule in policy.rules if rule.ended for name in rule.roles)
        #: What keeps LOGIN, by role.
        self._login_keys = {change.role.name: change.login_key for change in select(plan.changes, AlterRole)}

    def describe(self) -> List[AccessLine]:
        """Return who loses and gains what, in words."""
        access = self._access
        undeclared = self._undeclared & access.before.roles.logins
        return describe(
            access.before,
            access.after,
            access.changes,
            connected=(self._here, self._connected),
            undeclared=undeclared,
            needing=self._undeclared & self._needing,
        )

    def find_guards(self) -> List[Problem]:
        """Return why the plan needs an approval."""
        problems: List[Problem] = []
        for line in self._describe(self._find_undeclared):
            why = f", and the manifest does not name {'it' if len(line.roles) == 1 else 'them'}"
            why += self._describe_code(line)
            hint = f"Declare {_name_needed(line)}, {_APPROVE}."
            problems.append(_make_problem(line, why, hint))
        for line in self._describe(self._find_connected):
            problems.append(_make_problem(line, self._describe_code(line), self._advise(line)))
        for line in self._describe(self._find_shut_out):
            problems.append(_make_problem(line, ", where privileges remain", self._advise(line)))
        return problems

    def _describe_code(self, line: AccessLine) -> str:
        """Return which code can need what the roles lose."""
        if line.kind == "schema" and any(
            (role, schema) in self._keys for role in line.roles for schema in line.objects
        ):
            return ". Foreign keys to its tables need that"
        owners = [name for name in line.roles if name in self._code]
        return f". {owners[0]} owns {self._code[owners[0]]}, which runs with its rights" if owners else ""

    def _advise(self, line: AccessLine) -> str:
        """Return how a declared role keeps its access."""
        if self._past_until.intersection(line.roles):
            return f"Correct the until date that has passed, declare what is needed, {_APPROVE}."
        if "LOGIN" not in line.privileges:
            return f"Declare {_name_needed(line)}, {_APPROVE}."
        key = self._login_keys.get(line.roles[0], "login")
        if key != "login":
            return f"Give it a {key} to keep it, {_APPROVE}."
        return f"Write login: true to keep it, login: false to say that it is meant, {_APPROVE}."

    def warn(self) -> List[str]:
        """Return a warning about useless privileges."""
        closed = self._find_closed()
        if not closed:
            return []
        return [f"{join_names(closed)} cannot connect to {self._database}, although the plan grants privileges there"]

    def _find_closed(self) -> List[str]:
        """Return the logins that get privileges by the plan, and cannot connect after it."""
        after = self._access.after
        roles: RoleSet = 0
        for change in self._access.changes:
            if not change.lost and change.key[0] in KINDS:
                roles |= change.roles
        closed = roles & after.roles.logins & ~after.find_connecting() & ~EVERYBODY
        return sorted(after.roles.names[number] for number in list_bits(closed))

    def _describe(self, find: Callable[[AccessChange], RoleSet]) -> List[AccessLine]:
        """Describe what the roles lose that ``find`` returns for a change."""
        access = self._access
        # Objects that do not exist yet are not needed now.
        found = [change._replace(roles=find(change)) for change in access.changes if change.lost and not change.creator]
        changes = [change for change in found if change.roles]
        connected = self._here, self._connected
        return describe(access.before, access.after, changes, connected=connected, named=self._named)

    def _find_undeclared(self, change: AccessChange) -> RoleSet:
        """Return undeclared roles that may need what they lose."""
        return change.roles & self._undeclared & (self._may_need | self._find_key_owners(change)) & ~self._going

    def _find_connected(self, change: AccessChange) -> RoleSet:
        """Return declared roles that are connected, or own code, and from which the manifest does not take it by
        name.
        """
        connected = (self._here if change.key[0] in KINDS else self._connected) & ~self._moving
        connected |= (self._owners if change.key[0] in KINDS else 0) | self._find_key_owners(change)
        return change.roles & connected & ~self._undeclared & ~self._find_meant(change)

    def _find_key_owners(self, change: AccessChange) -> RoleSet:
        """Return the owners without whose USAGE on a schema foreign keys to its tables fail."""
        found: RoleSet = 0
        if change.key[0] == "schema" and "USAGE" in change.privileges:
            for (_owner, schema), role in self._keys.items():
                found |= role if schema in change.names else 0
        return found

    def _find_shut_out(self, change: AccessChange) -> RoleSet:
        """Return other declared roles that can no longer connect, although they keep privileges in the database."""
        if not self._shuts_out(change) and "LOGIN" not in change.privileges:
            return 0
        connected = self._connected if change.key == ATTRIBUTES else self._here
        return change.roles & self._users_after & ~connected & ~self._undeclared & ~self._find_meant(change)

    def _find_meant(self, change: AccessChange) -> RoleSet:
        """Return the roles from which the manifest takes all of this by name, and those that go."""
        kind, schema, column = change.key
        found, names = self._going, {*change.names} or {""}
        for key in {(kind, schema, column), (kind, schema, None)}:
            for role, meant in self._meant.get(key, {}).items():
                if all(
                    names <= meant[privilege] and change.object_count <= len(meant[privilege])
                    for privilege in change.privileges
                ):
                    found |= role
        for role, meant in self._meant.get(("schema", None, None), {}).items():
            # Without USAGE on the schema its objects are out of reach, too.
            found |= role if schema in meant.get("USAGE", ()) else 0
        return found

    def _shuts_out(self, change: AccessChange) -> bool:
        return "CONNECT" in change.privileges and change.names == (self._database,)


def _find_moving(plan: Plan, policy: Policy) -> List[int]:
    """Return the people who leave groups, unless they can also lose something by other changes."""
    people = {name for name, role in policy.roles.items() if role.person}
    members = [change.member for change in select(plan.changes, RemoveMember)]
    if (
        any(member.name not in people for member in members)
        or any(change.grantee.name not in policy.leaving for change in select(plan.changes, Revoke))
        or any(isinstance(change, (AlterSchemaOwner, DropRole)) for change in plan.changes)
    ):
        return []
    return [member.oid for member in members]


def _find_users(access: Access) -> RoleSet:
    """Return the roles that have more in this database than everybody has. Not all of them can log in."""
    holders = access.roles.unseen
    for role in access.state.roles.values():
        holders |= access.roles.bits[role.oid] if role.replication else 0
    for (kind, _schema, _column), found in access.objects.items():
        for alike in found if kind not in ("tablespace", "parameter") else ():
            if kind != "database" or alike.members.objects()[0].oid == access.state.server.database_oid:
                for roles in (alike.owner, *alike.holders.values()):
                    holders |= roles
    return access.roles.reach(AFTER_SET_ROLE, holders & ~EVERYBODY)


def _name_needed(line: AccessLine) -> str:
    if "CONNECT" in line.privileges:
        return "CONNECT on the database"
    return "what is needed, also by the view's owner" if line.kind == "view" else "what is needed"


def _make_problem(line: AccessLine, why: str, hint: str) -> Problem:
    role = line.roles[0] if len(line.roles) == 1 else None
    return Problem(role=role, message=f"{line.text}{why}", hint=hint, code="guard")
