# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Gains and losses of effective access, and a collector that groups them by role."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from itertools import product
from typing import NamedTuple

from .effective import EffectiveAccess
from .grants import GroupKey
from .role_sets import AFTER_SET_ROLE, IMMEDIATE, NO_USERS, PUBLIC_BIT, RoleSet, Users

# A qualifier is either an access level or one of the following values, which continue that numbering.

#: The role keeps the access, but starts or stops needing SET ROLE for it.
WITHOUT_SET_ROLE = 3

#: The role loses the privilege on whole tables, but keeps it on some columns.
ONLY_COLUMNS = 4

#: The role keeps the privilege, but row security starts or stops hiding every row from it.
ROW_VISIBILITY = 5

#: The role keeps the privilege and USAGE on the schema, but an indirect requirement of its statements changes.
INDIRECT = 6

#: The role keeps EXECUTE on a function that stored expressions call, and only its USAGE on the schema changes.
BY_NAME = 7

#: Pseudo-privileges on a role: having its privileges, running SET ROLE to it, and having ADMIN OPTION on it.
MEMBER = "MEMBER"
SET_ROLE = "SET ROLE"
ADMIN = "ADMIN"

#: The key of changes to role attributes, which involve no object.
ATTRIBUTES = GroupKey("")

#: The pseudo-attribute of a login that can connect at all, which CONNECTION LIMIT 0 removes.
CONNECTION_LIMIT = "CONNECTION LIMIT"


class AccessChange(NamedTuple):
    """Privileges that a set of roles gains or loses on equivalent objects.

    Attributes:
        lost: True for a loss, False for a gain.
        qualifier: An access level or one of the qualifiers above. AFTER_SELF_GRANT occurs only with SUPERUSER.
        roles: The affected roles.
        privileges: Privileges, pseudo-privileges or role attributes.
        key: The kind and location of the objects.
        object_count: The number of objects.
        names: The names of the objects, without their schema.
        creator: For a change to future objects, the role that creates them.
        no_policy: Whether the gain is on tables whose row security has no permissive policy for the roles.
        grant_option: Whether the change concerns the grant option rather than the privileges.
        owner: For privileges on existing objects, their owner after the plan.
        transferred: Whether that is a new owner.
    """

    lost: bool
    qualifier: int
    roles: RoleSet
    privileges: tuple[str, ...]
    key: GroupKey
    object_count: int
    names: tuple[str, ...]
    creator: str | None = None
    no_policy: bool = False
    grant_option: bool = False
    owner: RoleSet = 0
    transferred: bool = False


class Transition(NamedTuple):
    """The users of a privilege before and after a plan."""

    before: Users = NO_USERS
    after: Users = NO_USERS

    @property
    def changed(self) -> RoleSet:
        """The roles that gain or lose the privilege at either level."""
        immediate = self.before.immediate ^ self.after.immediate
        after_set_role = self.before.after_set_role ^ self.after.after_set_role
        return immediate | after_set_role


NO_TRANSITION = Transition()


class ChangeCollector:
    """Collects gains and losses on one set of objects, and groups the roles that have the same ones."""

    def __init__(self) -> None:
        # Disjoint sets of roles with their privileges, keyed by direction and qualifier.
        self._partitions: dict[tuple[bool, int], dict[RoleSet, tuple[str, ...]]] = defaultdict(dict)

    def add(
        self,
        privilege: str,
        users: Transition,
        ignored: RoleSet,
        broader: Transition = NO_TRANSITION,
        *,
        column_users: RoleSet = 0,
        indirect: RoleSet = 0,
        by_name: RoleSet = 0,
    ) -> None:
        """Record the roles that can use a privilege only before or only after the plan.

        Args:
            privilege: The privilege.
            users: The roles that can use it before and after the plan.
            ignored: Roles to omit.
            broader: The users of a privilege that includes this one and is reported separately, such as the privilege
                on a column's table.
            column_users: The roles that can still use some columns after the plan.
            indirect: The roles to which INDIRECT applies.
            by_name: The roles to which BY_NAME applies.
        """
        for lost in (True, False):
            # A gain is a loss with the two sides swapped.
            if lost:
                present = _subtract(users.before, broader.before)
                other_side = users.after.union(broader.after)
            else:
                present = _subtract(users.after, broader.after)
                other_side = users.before.union(broader.before)
            present = present.restrict(~ignored)

            changed = present.immediate & ~other_side.after_set_role
            only_columns = changed & column_users if lost else 0
            by_qualifier = {
                IMMEDIATE: changed & ~(only_columns | indirect | by_name),
                ONLY_COLUMNS: only_columns,
                INDIRECT: changed & indirect & ~only_columns,
                BY_NAME: changed & by_name,
                AFTER_SET_ROLE: present.after_set_role & ~present.immediate & ~other_side.after_set_role,
                WITHOUT_SET_ROLE: present.immediate & other_side.after_set_role & ~other_side.immediate,
            }
            for qualifier, roles in by_qualifier.items():
                _add_to_partition(self._partitions[lost, qualifier], roles, privilege)

    def list_changes(
        self, key: GroupKey, names: tuple[str, ...] = (), object_count: int = 0, creator: str | None = None
    ) -> Iterator[AccessChange]:
        """Yield the collected changes. The arguments describe the objects, as in ``AccessChange``."""
        for (lost, qualifier), partition in self._partitions.items():
            for roles, privileges in partition.items():
                yield AccessChange(lost, qualifier, roles, privileges, key, object_count, names, creator)


def find_ignored(before: EffectiveAccess, after: EffectiveAccess, users: Transition = NO_TRANSITION) -> RoleSet:
    """Return the roles for which a change to a privilege with these users is not reported.

    Superusers have all privileges, and becoming or ceasing to be one is a change of its own. A dropped role does not
    lose the privileges of PUBLIC, and a new role does not gain those that PUBLIC already had.
    """
    old = before.roles
    new = after.roles
    ignored = new.unreported | old.superusers[IMMEDIATE] | new.superusers[IMMEDIATE]
    ignored |= old.superusers[AFTER_SET_ROLE] ^ new.superusers[AFTER_SET_ROLE]
    if users.before.after_set_role & PUBLIC_BIT:
        ignored |= old.all & ~new.all
        if users.after.after_set_role & PUBLIC_BIT:
            ignored |= new.all & ~old.all
    return ignored


def filter_changes(
    changes: Iterable[AccessChange], roles: RoleSet, others: Iterable[AccessChange], *, shared: bool
) -> Iterator[AccessChange]:
    """Yield the changes, but for ``roles`` only the part that ``others`` have (if ``shared``) or lack.

    Qualifiers are ignored. Both lists must number the roles alike.
    """
    index: dict[object, dict[str, dict[str, RoleSet]]] = defaultdict(lambda: defaultdict(lambda: defaultdict(int)))
    for other in others:
        if other.roles & roles:
            # Changes to attributes and future objects have no names.
            for name, privilege in product(other.names or [""], other.privileges):
                index[other.lost, other.key, other.creator, other.grant_option][name][privilege] |= other.roles

    for change in changes:
        if not change.roles & roles:
            yield change
            continue
        by_name = index[change.lost, change.key, change.creator, change.grant_option]
        names = defaultdict(list)
        for name in change.names or [""]:
            names[tuple(by_name.get(name, {}).items())].append(name)
        for found, same in names.items():
            privileges = defaultdict(list)
            for privilege in change.privileges:
                matching = dict(found).get(privilege, 0)
                privileges[change.roles & (~roles | (matching if shared else ~matching))].append(privilege)
            part = change._replace(names=tuple(same), object_count=len(same)) if change.names else change
            yield from (part._replace(roles=kept, privileges=tuple(own)) for kept, own in privileges.items() if kept)


def _subtract(users: Users, other: Users) -> Users:
    return Users(users.immediate & ~other.immediate, users.after_set_role & ~other.after_set_role)


def _add_to_partition(partition: dict[RoleSet, tuple[str, ...]], roles: RoleSet, privilege: str) -> None:
    """Add a privilege for some roles, splitting the existing sets so that they stay disjoint."""
    if not roles:
        return
    for existing, privileges in list(partition.items()):
        common = existing & roles
        if not common:
            continue
        del partition[existing]
        if existing != common:
            partition[existing & ~common] = privileges
        partition[common] = (*privileges, privilege)
        roles &= ~common
    if roles:
        partition[roles] = (privilege,)
