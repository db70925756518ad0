# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Look up the privileges with which initdb or an extension created an object, so that only changes are exported."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping

from ..common.privileges import KINDS
from ..model.acl import Acl, default_acl
from ..model.objects import Object, ObjectGroup
from ..model.snapshot import Snapshot
from .queries import InitialKey

#: One role's privileges, each with whether it includes the grant option.
Privileges = Mapping[str, bool]

#: An extension's script can grant privileges on these objects, but they never belong to the extension.
_NEVER_IN_EXTENSIONS = ("large_object", "parameter")


def get_privileges(acl: Acl, grantee: int) -> dict[str, bool]:
    """Return a grantee's privileges, merged across grantors."""
    return {privilege: any(grantors.values()) for privilege, grantors in acl.of(grantee).items()}


def get_non_owner_privileges(acl: Acl, owner: int) -> dict[int, Privileges]:
    """Return the privileges of all grantees other than the owner."""
    return {grantee: get_privileges(acl, grantee) for grantee in acl.grantees() if grantee != owner}


class InitialAcls:
    """The initial privileges of objects. All results omit the owner.

    Args:
        state: The snapshot.
        recorded: The rows of ``INITIAL_ACLS``.
    """

    def __init__(self, state: Snapshot, recorded: Mapping[InitialKey, Acl]) -> None:
        self._version = state.server.version
        self._recorded = recorded
        self._cleared_columns = _find_cleared_columns(state, recorded)

    def get_builtin(self, group: ObjectGroup) -> dict[int, Privileges]:
        """Return the privileges that a NULL ACL stands for."""
        if group.column is not None:
            return {}
        return get_non_owner_privileges(default_acl(group.kind, group.owner, self._version), group.owner)

    def find_initial(self, group: ObjectGroup, item: Object) -> dict[int, Privileges] | None:
        """Return the privileges with which an object was created, or None if it had the built-in default."""
        acl = self._recorded.get(InitialKey(KINDS[group.kind].catalog, item.oid, group.column))
        if acl is None or group.kind in _NEVER_IN_EXTENSIONS:
            return None
        return _get_initial_privileges(acl)

    def list_cleared_columns(self, group: ObjectGroup, item: Object) -> Iterator[tuple[str, dict[int, Privileges]]]:
        """Yield the columns of a relation that have lost their entire ACL, each with its initial privileges."""
        if KINDS[group.kind].catalog != "pg_class" or group.column is not None:
            return
        columns = self._cleared_columns.get(item.oid, {})
        for column in sorted(columns):
            yield column, _get_initial_privileges(columns[column])


def _get_initial_privileges(acl: Acl) -> dict[int, Privileges]:
    # The owner may have changed since. The original owner is the role that is its own grantor.
    owners = {entry.grantee for entry in acl.entries if entry.grantee == entry.grantor}
    return {grantee: get_privileges(acl, grantee) for grantee in acl.grantees().keys() - owners}


def _find_cleared_columns(state: Snapshot, recorded: Mapping[InitialKey, Acl]) -> dict[int, dict[str, Acl]]:
    """Return, by relation, the initial ACLs of the columns that no longer have an ACL and are therefore in no group."""
    cleared: dict[int, dict[str, Acl]] = defaultdict(dict)
    names = set()
    for key, acl in recorded.items():
        if key.column:
            cleared[key.oid][key.column] = acl
            names.add(key.column)
    for group in state.groups:
        if group.column is not None and group.column in names:
            for item in group.members.objects():
                cleared[item.oid].pop(group.column, None)
    return cleared
