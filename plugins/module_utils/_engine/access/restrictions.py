# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The limits that roles have on tables, and the roles that row security or the ACL of a system catalog restricts."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from enum import Enum
from typing import NamedTuple

from ..model.row_sources import RowSources, follow
from .grants import Grants
from .object_lookup import LocatedObject, ObjectLookup
from .policies import CLAUSES, ROW_PRIVILEGES, PolicyClause, list_policy_clauses
from .role_sets import EVERY_ROLE, IMMEDIATE, PUBLIC_BIT, RoleSet


class Limit(Enum):
    """A kind of restriction, with the words that precede its table in a message."""

    ROW_SECURITY = "row security on"
    DISABLED_POLICIES = "the disabled policies of"
    HIDDEN_COLUMN = 'hidden column "{column}" of'
    NAMESAKE = 'the namesake of hidden column "{column}" in'
    EXCLUSIVE_COLUMN = 'exclusive column "{column}" of'
    CLOSED_TABLE = "state: absent on"
    CATALOG = "the privileges on system catalog"

    @property
    def is_declared(self) -> bool:
        """Whether a manifest's own entry imposes it."""
        return self in (Limit.HIDDEN_COLUMN, Limit.NAMESAKE, Limit.EXCLUSIVE_COLUMN, Limit.CLOSED_TABLE)

    @property
    def limits_rows(self) -> bool:
        """Whether policies define it."""
        return self in (Limit.ROW_SECURITY, Limit.DISABLED_POLICIES)

    @property
    def hides_column(self) -> bool:
        """Whether it closes a column in every table that shares its rows."""
        return self in (Limit.HIDDEN_COLUMN, Limit.NAMESAKE)


class Restriction(NamedTuple):
    """A limit on one privilege on one table.

    Attributes:
        limit: Its kind.
        table: The table's OID.
        privilege: The privilege.
        roles: The roles that it restricts.
        subjects: The roles that a grant, a policy or an entry names. Each restricted role inherits from one of them.
        exempt: The roles to which it does not apply, and that therefore gain nothing by another way.
        columns: The closed columns, unless it concerns all.
    """

    limit: Limit
    table: int
    privilege: str
    roles: RoleSet
    subjects: RoleSet
    exempt: RoleSet
    columns: tuple[str, ...] = ()


def omit_inherited(restrictions: Collection[Restriction], links: RowSources) -> Iterator[Restriction]:
    """Yield the restrictions without the roles that have the same one on an ancestor, which covers all its ways."""
    roles = {(each.table, each.limit, each.privilege, each.columns): each.roles for each in restrictions}
    for each in restrictions:
        remaining = each.roles
        for ancestor in follow(links.parents.get(each.table, ()), links.parents):
            remaining &= ~roles.get((ancestor, each.limit, each.privilege, each.columns), 0)
        if remaining:
            yield each._replace(roles=remaining)


class ServerRestrictions:
    """The restrictions that a database has regardless of a manifest."""

    def __init__(self, grants: Grants, lookup: ObjectLookup, links: RowSources) -> None:
        self._grants = grants
        self._roles = grants.roles
        self._lookup = lookup
        self._links = links
        self._unrestricted: dict[tuple[int, str], RoleSet] = {}

    def list_on(self, relations: Iterable[LocatedObject], granted: Collection[str]) -> Iterator[Restriction]:
        """Yield the restrictions on some relations that the ``granted`` privileges could get around."""
        used = {*granted, *(rule.use.privilege for rule in self._links.rules)}
        privileges = [privilege for privilege in ROW_PRIVILEGES if privilege in used]
        if_enabled = ServerRestrictions(self._grants, self._lookup, RowSources(row_security=self._links.disabled))
        for table in relations:
            oid = table.item.oid
            if oid in self._links.catalogs:
                yield from (self._describe_catalog(table, privilege) for privilege in privileges)
            elif oid in self._links.disabled:
                for privilege in privileges:
                    intended = if_enabled._describe_row_security(table, privilege, privilege)
                    yield intended._replace(limit=Limit.DISABLED_POLICIES)
            elif oid in self._links.row_security:
                for privilege in privileges if self._links.is_linked(oid) else ():
                    yield self._describe_row_security(table, privilege, privilege)
                if "TRUNCATE" in granted:
                    yield self._describe_row_security(table, "TRUNCATE", "DELETE")

    def find_unrestricted(self, table: LocatedObject, command: str) -> RoleSet:
        """Return the roles for which a table's own row security, if any, accepts every row."""
        if command not in CLAUSES or table.item.oid not in self._links.row_security:
            return EVERY_ROLE
        if (table.item.oid, command) not in self._unrestricted:
            exempt, clauses = self._list_clauses(table, command)
            accepted = dict.fromkeys(CLAUSES[command], 0)
            unrestricted = EVERY_ROLE
            for each in clauses:
                if each.policy.permissive and each.clause.always_true:
                    accepted[each.name] |= each.subjects
                elif not (each.policy.permissive or each.clause.always_true):
                    unrestricted &= ~each.subjects
            for roles in accepted.values():
                unrestricted &= roles
            self._unrestricted[table.item.oid, command] = exempt | unrestricted
        return self._unrestricted[table.item.oid, command]

    def find_exceeded(self, table: LocatedObject, owner: RoleSet, command: str) -> RoleSet:
        """Return the roles whose policies on a table may accept fewer rows than those of a view's owner."""
        if owner & self.find_unrestricted(table, command):
            return EVERY_ROLE
        exceeded = 0
        has_rows = False
        for each in self._list_clauses(table, command)[1]:
            if each.policy.permissive and owner & each.subjects:
                has_rows = True
                exceeded |= ~each.subjects
            elif not (each.policy.permissive or each.clause.always_true or owner & each.subjects):
                exceeded |= each.subjects
        return exceeded if has_rows else 0

    def _list_clauses(self, table: LocatedObject, command: str) -> tuple[RoleSet, list[PolicyClause]]:
        """Return the roles that bypass a table's row security, and the clauses to which the others are subject."""
        security = self._links.row_security[table.item.oid]
        exempt = self._roles.find_bypassing(table.group.owner, forced=security.forced)
        return exempt, list_policy_clauses(self._roles, security.policies, exempt, [command])

    def _describe_row_security(self, table: LocatedObject, privilege: str, command: str) -> Restriction:
        """Return the limit that a command's policies set. A role with neither a policy nor the privilege has none."""
        subjects = self._roles.collect(
            oid for each in self._list_clauses(table, command)[1] for oid in each.policy.roles
        )
        columns = self._grants.find_columns(table.key.kind, table.key.schema).get(table.item.oid, ())
        for group in (table.group, *columns):
            subjects |= group.holders.get(privilege, 0)
        exempt = self.find_unrestricted(table, command)
        roles = self._roles.reach(IMMEDIATE, subjects) & ~exempt
        return Restriction(Limit.ROW_SECURITY, table.item.oid, privilege, roles, subjects, exempt)

    def _describe_catalog(self, table: LocatedObject, privilege: str) -> Restriction:
        columns = self._links.catalogs[table.item.oid].columns if privilege == "SELECT" else ()
        exempt = self._lookup.find_permitted(IMMEDIATE, table, privilege, columns)
        roles = self._roles.all & ~exempt
        return Restriction(Limit.CATALOG, table.item.oid, privilege, roles, PUBLIC_BIT, exempt, columns)
