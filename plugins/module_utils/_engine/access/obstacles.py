# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Define why a role cannot use a privilege that it holds, and look up the objects involved."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from ..model.snapshot import Object
from .grants import AccessGroup, Grants, GroupKey
from .role_sets import RoleSet

#: The code of the obstacle that row security has no permissive policy for a role and a command.
NO_POLICY = "no_policy"

_RELATION_KINDS = ("table", "view", "materialized_view", "sequence")


class Obstacle(NamedTuple):
    """A reason why some roles cannot use a privilege on an object.

    Attributes:
        code: The kind of reason, as ``explain[].unusable[].reason`` documents it.
        message: The reason, with the names of the objects.
        roles: The roles that it affects, whether or not they hold the privilege.
        absolute: True if every statement fails. Otherwise the ordinary statement fails, but another one may work, such
            as a query that omits the view column that calls a function.
        raises: False if the statement succeeds and finds no rows.
    """

    code: str
    message: str
    roles: RoleSet
    absolute: bool = False
    raises: bool = True


def unite(obstacles: Iterable[Obstacle]) -> RoleSet:
    """Return the roles that any of the obstacles affects."""
    roles = 0
    for obstacle in obstacles:
        roles |= obstacle.roles
    return roles


class Located(NamedTuple):
    """An object with its group."""

    key: GroupKey
    alike: AccessGroup
    item: Object

    @property
    def name(self) -> str:
        return f"{self.key[1]}.{self.item.label}"


class ObjectLookup:
    """Finds relations and functions by OID. Objects that the state lacks, such as PostgreSQL's own, are None."""

    def __init__(self, access: Grants) -> None:
        self._access = access
        self._indexes: dict[Sequence[str], dict[int, Located]] = {}
        self._columns: dict[int, dict[str, AccessGroup]] | None = None

    def find_relation(self, oid: int) -> Located | None:
        return self._index(_RELATION_KINDS).get(oid)

    def find_function(self, oid: int) -> Located | None:
        return self._index(("function",)).get(oid)

    def find_users(self, level: int, relation: Located, privilege: str, columns: Sequence[str] = ()) -> RoleSet:
        """Return the roles that pass the privilege check for a relation in a stored query that names these columns.

        SELECT is needed on all the columns, whereas one column is enough to write. USAGE on the schema is not checked.
        """
        access = self._access
        on_table = access.find_granted(level, relation.alike, privilege)
        with_acl = self._find_columns(relation.item.oid)
        granted = {name: access.find_granted(level, alike, privilege) for name, alike in with_acl.items()}
        by_column = [granted.get(name, 0) for name in columns or granted]
        on_any, on_all = 0, -1
        for roles in by_column:
            on_any |= roles
            on_all &= roles
        return on_table | (on_all if columns and privilege == "SELECT" else on_any)

    def find_failing(self, able: RoleSet, checked_as: RoleSet | None) -> RoleSet:
        """Return the roles for which a check fails that only the ``able`` roles pass.

        ``checked_as`` is the owner whose privileges PostgreSQL checks, or None for the role that runs the statement.
        """
        everyone = self._access.roles.all
        if checked_as is None:
            return everyone & ~able
        return 0 if able & checked_as else everyone

    def name_role(self, role: RoleSet) -> str:
        return self._access.roles.names[role.bit_length() - 1]

    def _index(self, kinds: Sequence[str]) -> dict[int, Located]:
        if kinds not in self._indexes:
            self._indexes[kinds] = {found.item.oid: found for found in self._list(kinds, columns=False)}
        return self._indexes[kinds]

    def _find_columns(self, relation: int) -> dict[str, AccessGroup]:
        if self._columns is None:
            self._columns = {}
            for key, alike, item in self._list(_RELATION_KINDS, columns=True):
                self._columns.setdefault(item.oid, {})[str(key[2])] = alike
        return self._columns.get(relation, {})

    def _list(self, kinds: Sequence[str], *, columns: bool) -> Iterator[Located]:
        for key, groups in self._access.objects.items():
            if key[0] in kinds and (key[2] is not None) == columns:
                for alike in groups:
                    yield from (Located(key, alike, item) for item in alike.members.objects())
