# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the default privileges that lines with ``name: "*"`` need, because they are also about later objects."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from ....common.privileges import ALL, KINDS, PUBLIC, PUBLIC_OID, is_system_schema
from ....model.desired_state import DesiredState
from ....model.memberships import DATABASE_OWNER, find_inheriting
from ....model.policy import DefaultPrivilegeEntry, GrantEntry, Policy
from ....model.snapshot import Snapshot
from ..roles.retirements import NO_RETIRING_ROLES, RetiringRoles, find_owners


def add_later_rules(policy: DesiredState, creators: CreatorFinder) -> DesiredState:
    """Return the policy with a default rule for each role that creates objects in the schemas of such lines."""
    rules = [
        made
        for rule in list_future_rules(policy)
        if not is_system_schema(str(rule.schema))
        for creator in creators.find(str(rule.schema))
        for made in _make_rules(rule, creator)
    ]
    warnings = [*policy.warnings, *creators.warn_about_public(policy)]
    return replace(policy, default_privileges=(*policy.default_privileges, *rules), warnings=tuple(warnings))


def list_future_rules(policy: Policy) -> list[GrantEntry]:
    """Return the rules that grant or revoke privileges on future objects.

    An entry or a group with an expiry has its default privileges revoked, because they would go on granting privileges
    for which no expiry is recorded. A login without members is exempt, since it cannot use them once it has expired.
    """
    groups = {group for group, _member in policy.memberships}
    groups.update(name for name, role in policy.roles.items() if not role.attributes.get("login"))
    groups &= {name for name, role in policy.roles.items() if role.until is not None}
    rules = []
    for rule in policy.grants:
        expiring = set(rule.roles) if rule.until is not None else groups.intersection(rule.roles)
        if not expiring or not rule.present:
            rules.append(rule)
            continue
        rules.append(replace(rule, roles=tuple(sorted(expiring)), expired=True, present=False, with_grant_option=False))
        rules.append(replace(rule, roles=tuple(role for role in rule.roles if role not in expiring)))
    return [rule for rule in rules if rule.covers_future]


def _make_rules(rule: GrantEntry, creator: str) -> Iterator[DefaultPrivilegeEntry]:
    for role in rule.roles:
        if role == creator or (role == PUBLIC and not rule.present and KINDS[rule.kind].public):
            continue  # in one schema PostgreSQL only adds to what PUBLIC has by default
        made = (rule.source, rule.present, rule.with_grant_option)
        yield DefaultPrivilegeEntry(
            creator, rule.schema, rule.kind, role, rule.privileges, *made, implied=True, expired=rule.expired
        )
        if rule.present and rule.kind == "table" and rule.privileges & {"INSERT", ALL}:
            # For serial columns. Which sequences will be behind one is not known.
            usage = frozenset({"USAGE"})
            yield DefaultPrivilegeEntry(
                creator, rule.schema, "sequence", role, usage, rule.source, implied=True, allows_existing=True
            )


class CreatorFinder:
    """Finds who creates objects in a schema after a plan: who owns it or something in it, may create there, or is a
    member of such a role. An object belongs to the person who made it, not to a group.

    ``state`` has the plan's roles, memberships and schemas, with the privileges on schemas after it.
    """

    def __init__(self, policy: Policy, state: Snapshot, leaving: RetiringRoles = NO_RETIRING_ROLES) -> None:
        self._policy = policy
        self._state = state
        self._leaving = leaving
        self._found: dict[str, Sequence[str]] = {}
        self._owners = find_owners(state.groups, state, leaving)
        for schema in state.schemas.values():
            self._owners[schema.name].add(schema.owner)
            creating = {entry.grantee for entry in schema.acl.entries if entry.privilege == "CREATE"}
            self._owners[schema.name] |= creating & state.roles.keys()

    def _find_oids(self, names: Iterable[str]) -> set[int]:
        return {oid for oid in map(self._state.role_oid, names) if oid is not None}

    def find(self, schema: str) -> Sequence[str]:
        """Return the names of these roles."""
        if schema not in self._found:
            desired = self._policy.schemas.get(schema)
            if desired is not None and desired.creators:
                found = self._find_oids(desired.creators)
            else:
                owners = set(self._owners[schema])
                database_owner = self._state.role_oid(DATABASE_OWNER)
                if database_owner in owners:
                    owners = (owners - {database_owner}) | {self._state.database.owner}
                found = find_inheriting(self._state, owners)
            self._found[schema] = sorted(self._state.ref(oid).name for oid in found - self._leaving.roles)
        return self._found[schema]

    def warn_about_public(self, policy: Policy) -> Iterator[str]:
        """Return a warning for each line that takes from PUBLIC what it has on new objects by default."""
        closed: set[tuple[int | None, str]] = {
            (row.owner, row.kind)
            for row in self._state.default_acls
            if row.schema is None and not row.acl.of(PUBLIC_OID)
        }
        closed |= {
            (self._state.role_oid(rule.owner), rule.kind)
            for rule in policy.default_privileges
            if rule.schema is None and rule.role == PUBLIC and not rule.present
        }
        for rule in policy.grants:
            usual = KINDS[rule.kind].public
            closes = rule.exclusive if rule.present else PUBLIC in rule.roles
            if not closes or not usual or not rule.covers_future:
                continue
            names = [
                name for name in self.find(str(rule.schema)) if (self._state.role_oid(name), rule.kind) not in closed
            ]
            if names:
                grant = f"{{role: PUBLIC, privileges: {next(iter(usual))}, on_type: {rule.kind}, state: absent}}"
                line = f"{{owner: [{', '.join(names[:3])}], grant: [{grant}]}}"
                yield (
                    f"new {rule.kind}s in {rule.schema} are open to PUBLIC until the next run. To close them at once,"
                    f" add to default_privileges: {line}"
                )
