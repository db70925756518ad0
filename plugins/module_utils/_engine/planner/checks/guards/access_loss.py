# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Guards: stop an apply that revokes access which a role may need, unless the plan is approved."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from functools import partial
from typing import Callable

from ....access.changes import ADMIN, ATTRIBUTES, CONNECTION_LIMIT, AccessChange
from ....access.effective import EffectiveAccess
from ....access.grants import GroupKey
from ....access.role_sets import AFTER_SET_ROLE, PUBLIC_BIT, RoleSet, list_bits
from ....common.grouping import select
from ....common.patterns import matches
from ....common.privileges import KINDS, PUBLIC_OID
from ....common.problems import Problem, join_names
from ....model.changes import AlterRole, AlterSchemaOwner, DropRole, Plan, RemoveMember, Revoke
from ....model.desired_state import DesiredState
from ....model.policy import Policy
from ....summary.effective import list_effective_facts, list_role_names
from ....summary.grouping import Inventory, merge_facts
from ....summary.impact import RoleMarks, mark_connected
from ....summary.lines import PrivilegeLine
from ....summary.names import join_roles, quote_name, quote_role
from ....summary.wording import describe
from ...diff.filters import is_ignored, is_undeclared
from ...projection.access import PlannedAccess

_APPROVE = "or approve the plan with the plan option"


class AccessLossGuard:
    """Who loses access by a plan, and who of them may need it.

    ``sessions``: the roles that are connected, by OID, and whether one of their sessions is in this database.
    ``code``: a SECURITY DEFINER routine or a rule of each role that owns one. What access that needs is unknown.
    ``keys``: the owners of tables that foreign keys refer to, each with the schema.
    """

    def __init__(
        self,
        access: PlannedAccess,
        plan: Plan,
        policy: DesiredState,
        sessions: Mapping[int, bool],
        code: Mapping[int, str],
        keys: Collection[tuple[int, str]] = (),
        rule_tables: Mapping[int, str] | None = None,
    ) -> None:
        code = {**{oid: f"a rule on {table}" for oid, table in (rule_tables or {}).items()}, **code}
        self._access = access
        roles, state = access.before.roles, access.before.state
        self._database = state.server.database

        unite = partial(_unite, access.before)

        self._connected, self._here = unite(sessions), unite(oid for oid, here in sessions.items() if here)
        self._undeclared = unite(role.oid for role in state.roles.values() if is_undeclared(role.ref, policy))
        # What ends by itself was given for a time, by a line or by a loan.
        over = unite(change.member.oid for change in select(plan.changes, RemoveMember) if change.record_expired)
        over |= unite(change.grantee.oid for change in select(plan.changes, Revoke) if change.record_expired)
        over |= unite(state.role_oid(name) for name, role in policy.roles.items() if role.expired)
        retired = unite(change.role.oid for change in select(plan.changes, DropRole))
        self._undeclared &= ~(roles.unreported | over | retired)
        patterns = [pattern for pattern in policy.ignore_roles if "*" in pattern and pattern.strip("*")]
        self._patterns = tuple(sorted(patterns))
        self._short_lived = _find_short_lived_logins(access.before, policy, self._patterns)
        self._code = {state.ref(oid).name: name for oid, name in code.items()}
        #: By schema, the owners of tables that foreign keys refer to.
        self._key_owners: dict[str, RoleSet] = defaultdict(int)
        for owner, schema in keys:
            self._key_owners[schema] |= unite([owner])
        self._users_after = _find_users(access.after)
        self._owners = unite(code)
        #: Hundreds of logins that only could connect, and never do, do not count.
        self._needing = _find_users(access.before) & roles.logins | self._owners
        #: Roles that go, and those that run the plan, which self-protection covers.
        going = [change.role.oid for change in select(plan.changes, DropRole)] + [*state.running_as]
        self._going = unite([*going, *(state.role_oid(name) for name in policy.removed_users)])
        #: For each role that logins reach by SET ROLE, these logins. It is a user in its own right, as with PostgREST.
        self._switching = _find_switching_logins(access, self._going)
        self._may_need = self._needing | self._here | sum(self._switching)
        #: People who change their groups. That happens every day, also while they are connected.
        self._moving = unite(_find_moving(plan, policy))
        #: What the manifest takes by name: for each key and role, the objects by privilege.
        self._meant: dict[GroupKey, dict[RoleSet, dict[str, set[str]]]] = defaultdict(
            lambda: defaultdict(lambda: defaultdict(set))
        )
        self._record_intended_losses(plan)
        self._past_until = {name for name, role in policy.roles.items() if role.expired}
        self._past_until.update(member for _group, member in policy.expired_memberships)
        self._past_until.update(name for rule in policy.grants if rule.expired for name in rule.roles)
        #: What keeps LOGIN, by role.
        self._login_keys = {change.role.name: change.login_key for change in select(plan.changes, AlterRole)}
        self._used_by_sessions = sum(role for role, logins in self._switching.items() if logins & self._here)

    def _record_intended_losses(self, plan: Plan) -> None:
        """Record the privileges and attributes that the manifest removes explicitly."""
        for change in plan.changes:
            if change.entry_expired:
                continue  # A date can be mistyped, so it does not show that the loss is intended.
            if isinstance(change, Revoke) and change.explicit and not change.option_only:
                grantee = _unite(self._access.before, [change.grantee.oid])
                for column in change.target.columns or (None,):
                    meant = self._meant[GroupKey(change.target.kind, change.target.schema, column)][grantee]
                    for privilege in change.privileges:
                        meant[privilege].update(item.label for item in change.target.objects)
            elif isinstance(change, AlterRole):
                named = change.attributes.keys() - change.omitted
                if change.removes_login_by_omission:
                    named.add("login")  # This loss has its own guard: see find_omitted_logins.
                role = _unite(self._access.before, [change.role.oid])
                for name in named:
                    attribute = CONNECTION_LIMIT if name == "connection_limit" else name.upper()
                    self._meant[ATTRIBUTES][role][attribute].add("")

    def get_marks(self) -> RoleMarks:
        """Return the facts about roles that the summary and the digest use."""
        in_use = self._undeclared & self._needing
        return RoleMarks(self._undeclared, in_use, self._here, self._connected, self._short_lived, self._patterns)

    def find_guards(self) -> list[Problem]:
        """Return why the plan needs approval."""
        return [
            *self._report(self._find_undeclared, "", "undeclared roles will lose access"),
            *self._report(self._find_connected, "", "roles that are in use will lose access"),
            *self._report(
                self._find_shut_out, ", while other privileges remain", "roles with privileges will be locked out"
            ),
        ]

    def _report(self, find: Callable[[AccessChange], RoleSet], reason: str, headline: str) -> list[Problem]:
        """Return a problem for each loss of the roles that ``find`` selects."""
        lines = self._list_losses(find)
        dependents = [self._describe_dependents(line) for line in lines]
        roles = sorted({name for line in lines for name in line.roles})
        notes = dict.fromkeys(note for found in dependents for note in found)
        brief = "; ".join([f"{headline}: {join_roles(roles)}", *notes])
        problems = []
        for line, found in zip(lines, dependents):
            message = "; ".join([describe(line) + reason, *found])
            role = line.roles[0] if len(line.roles) == 1 else None
            hint = self._advise(line)
            problems.append(
                Problem(role=role, roles=line.roles, message=message, hint=hint, code="unsafe_plan", brief=brief)
            )
        return problems

    def _describe_dependents(self, line: PrivilegeLine) -> list[str]:
        """Return what depends on the lost access, apart from the roles' own sessions."""
        roles, state = self._access.before.roles, self._access.before.state
        schemas = line.objects[0].names if line.form.kind == "schema" and "USAGE" in line.privileges else ()
        notes = []
        for name in line.roles:
            bit = roles.bits[state.role_oid(name) or PUBLIC_OID]
            role = quote_role(name)
            for schema in schemas:
                if self._key_owners.get(schema, 0) & bit:
                    notes.append(
                        f"foreign key checks on the tables of {role} need USAGE on schema {quote_name(schema)}"
                    )
            if name in self._code:
                notes.append(f"{self._code[name]} runs with the privileges of {role}")
            if bit in self._switching:
                logins = [quote_role(login) for login in sorted(list_role_names(roles, self._switching[bit]))]
                notes.append(f"{join_names(logins, most=3)} can SET ROLE to {role}")
        return notes

    def _advise(self, line: PrivilegeLine) -> str:
        """Return how the roles can keep their access."""
        if self._past_until.intersection(line.roles):
            return f"Correct the until date that has passed, declare the required privileges, {_APPROVE}."
        if "CONNECT" in line.privileges:
            return f"Declare CONNECT on the database, {_APPROVE}."
        if line.form.kind == "view":
            return f"Declare the required privileges, including those of the view's owner, {_APPROVE}."
        if "LOGIN" not in line.privileges:
            return f"Declare the required privileges, {_APPROVE}."
        key = self._login_keys.get(line.roles[0], "login")
        if key != "login":
            return f"Give it a {key} to keep it, {_APPROVE}."
        return f"Set login: true to keep it or login: false to remove it, {_APPROVE}."

    def warn(self) -> list[str]:
        """Return a warning about useless privileges."""
        closed = self._find_closed()
        if not closed:
            return []
        return [f"{join_names(closed)} cannot connect to {self._database}, although the plan grants privileges there"]

    def _find_closed(self) -> list[str]:
        """Return the logins that get privileges by the plan, and cannot connect after it."""
        after = self._access.after
        roles: RoleSet = 0
        for change in self._access.changes:
            if not change.lost and change.key[0] in KINDS:
                roles |= change.roles
        closed = roles & after.roles.logins & ~after.find_connecting() & ~PUBLIC_BIT
        return sorted(after.roles.names[number] for number in list_bits(closed))

    def _list_losses(self, find: Callable[[AccessChange], RoleSet]) -> list[PrivilegeLine]:
        """Return the lines about what the roles lose that ``find`` selects for each change."""
        before, after = self._access.before, self._access.after
        logins = before.roles.logins | after.roles.logins
        # A login that cannot connect has no use for privileges. If the plan causes that, the loss of CONNECT counts.
        connecting = ~logins | before.find_connecting() & after.find_connecting()
        changes = []
        for change in self._access.changes:
            if not change.lost or change.creator or change.grant_option:
                continue  # No query depends on future objects or on a grant option.
            if change.privileges == (ADMIN,) and all(after.state.role_oid(name) is None for name in change.names):
                continue  # A dropped role needs no administrator.
            roles = find(change) & ~PUBLIC_BIT
            if change.key[0] in KINDS:
                roles &= logins if "CONNECT" in change.privileges else connecting
            if roles:
                changes.append(change._replace(roles=roles))
        if not changes:
            return []
        lines = merge_facts(list_effective_facts(changes, after.roles, self._undeclared), Inventory(before.state))
        return mark_connected(lines, after, self.get_marks())

    def _find_undeclared(self, change: AccessChange) -> RoleSet:
        """Return undeclared roles that may need what they lose."""
        return change.roles & self._undeclared & (self._may_need | self._find_key_owners(change)) & ~self._going

    def _find_connected(self, change: AccessChange) -> RoleSet:
        """Return declared roles that sessions or code use, unless the manifest explicitly revokes the access."""
        connected = (self._here if change.key[0] in KINDS else self._connected) & ~self._moving
        connected |= self._used_by_sessions
        connected |= (self._owners if change.key[0] in KINDS else 0) | self._find_key_owners(change)
        return change.roles & connected & ~self._undeclared & ~self._find_meant(change)

    def _find_key_owners(self, change: AccessChange) -> RoleSet:
        """Return the owners without whose USAGE on a schema foreign keys to its tables fail."""
        found: RoleSet = 0
        if change.key[0] == "schema" and "USAGE" in change.privileges:
            for schema in change.names:
                found |= self._key_owners.get(schema, 0)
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
        for key in {GroupKey(kind, schema, column), GroupKey(kind, schema)}:
            for role, meant in self._meant.get(key, {}).items():
                if all(
                    names <= meant[privilege] and change.object_count <= len(meant[privilege])
                    for privilege in change.privileges
                ):
                    found |= role
        for role, meant in self._meant.get(GroupKey("schema"), {}).items():
            # Without USAGE on the schema its objects are out of reach, too.
            found |= role if schema in meant.get("USAGE", ()) else 0
        return found

    def _shuts_out(self, change: AccessChange) -> bool:
        return "CONNECT" in change.privileges and change.names == (self._database,)


def _find_moving(plan: Plan, policy: DesiredState) -> list[int]:
    """Return the people who leave groups, unless they can also lose something by other changes."""
    people = {name for name, role in policy.roles.items() if role.login_only}
    members = [change.member for change in select(plan.changes, RemoveMember)]
    if (
        any(member.name not in people for member in members)
        or any(change.grantee.name not in policy.removed_users for change in select(plan.changes, Revoke))
        or any(isinstance(change, (AlterSchemaOwner, DropRole)) for change in plan.changes)
    ):
        return []
    return [member.oid for member in members]


def _find_users(access: EffectiveAccess) -> RoleSet:
    """Return the roles that have more in this database than everybody has. Not all of them can log in."""
    holders = access.roles.unreported
    for role in access.state.roles.values():
        holders |= access.roles.bits[role.oid] if role.replication else 0
    for (kind, _schema, _column), found in access.objects.items():
        for alike in found if kind not in ("tablespace", "parameter") else ():
            if kind != "database" or alike.members.objects()[0].oid == access.state.server.database_oid:
                for roles in (alike.owner, *alike.holders.values()):
                    holders |= roles
    return access.roles.reach(AFTER_SET_ROLE, holders & ~PUBLIC_BIT)


def _unite(access: EffectiveAccess, oids: Iterable[int | None]) -> RoleSet:
    """Return the roles with these OIDs as a set, without PUBLIC and roles that do not exist."""
    found: RoleSet = 0
    for oid in oids:
        found |= access.roles.bits.get(oid or PUBLIC_OID, 0)
    return found & ~PUBLIC_BIT


def _find_switching_logins(access: PlannedAccess, excluded: RoleSet) -> dict[RoleSet, RoleSet]:
    """Return the logins that can SET ROLE to each role, both before and after the plan. Superusers do not count."""
    before, after = access.before, access.after
    logins = before.roles.logins & before.find_connecting() & ~before.roles.superusers[AFTER_SET_ROLE] & ~excluded
    switching = {}
    for oid in {row.group for row in before.state.memberships} & after.state.roles.keys():
        role = before.roles.bits[oid]
        found = before.roles.find_becoming(AFTER_SET_ROLE, oid) & after.roles.find_becoming(AFTER_SET_ROLE, oid)
        if found & logins & ~role:
            switching[role] = found & logins & ~role
    return switching


def _find_short_lived_logins(access: EffectiveAccess, policy: Policy, patterns: Collection[str]) -> dict[str, str]:
    """Return the logins that match one of these ``ignore_roles`` patterns, each with its first pattern."""
    logins = {}
    for role in access.state.roles.values() if patterns else ():
        matching = [pattern for pattern in patterns if matches(role.name, pattern)]
        if role.login and matching and is_ignored(role.name, policy):
            logins[role.name] = matching[0]
    return logins
