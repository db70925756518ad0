# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Look up the ACL entries that a plan's REVOKE statements remove and leave, by catalog and OID."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from ...common.grouping import select
from ...common.privileges import KINDS
from ...model.acl import Entry, change_owner
from ...model.changes import AlterSchemaOwner, Change, Revoke, RevokeDefault
from ...model.dependencies import AclGroup, DefaultAclKey, ObjectAddress, RoleDependencies, Row
from ...model.prediction.retirements import RetiringRoles


class _RevokedEntries:
    """The ACL entries that a plan's REVOKE statements remove. Revoking only the grant option removes none."""

    def __init__(self, changes: Iterable[Change]) -> None:
        self._rows: dict[tuple[str, object, str | None], set[Row]] = defaultdict(set)
        for change in changes:
            if isinstance(change, RevokeDefault) and not change.option_only:
                key = DefaultAclKey(change.owner.oid, change.schema, change.kind)
                self._rows["pg_default_acl", key, None] |= _list_rows(change, change.owner.oid)
            elif isinstance(change, Revoke) and not change.option_only:
                catalog = KINDS[change.target.kind].catalog
                rows = _list_rows(change, change.grantor.oid)
                for item in change.target.objects:
                    for column in change.target.columns or (None,):
                        self._rows[catalog, item.oid, column] |= rows

    def find(self, catalog: str, key: object, column: str | None = None) -> set[Row]:
        """Return the entries that an object or column loses. A REVOKE on a relation includes its columns.

        Args:
            catalog: The object's system catalog.
            key: The object's OID, or a DefaultAclKey.
            column: The column name, or None for the object itself.
        """
        on_object = self._rows.get((catalog, key, None), set())
        if column is None:
            return on_object
        return on_object | self._rows.get((catalog, key, column), set())


class RemainingEntry(NamedTuple):
    """An ACL entry that the plan's REVOKE statements leave in place, with its object and that object's owner."""

    object: ObjectAddress
    owner: int
    entry: Entry


def list_remaining_entries(
    changes: Sequence[Change], dependencies: RoleDependencies, retiring: RetiringRoles
) -> Iterator[RemainingEntry]:
    """Yield the ACL entries of retired roles that are still present when REASSIGN OWNED and DROP OWNED run.

    An owner's own entries, and those on objects that the plan drops, are omitted.
    """
    revoked = _RevokedEntries(changes)
    schema_owners = {change.oid: change.owner.oid for change in select(changes, AlterSchemaOwner)}
    for group in dependencies.acls:
        if _is_dropped(group, retiring):
            continue
        for oid, column_number, column in group.objects:
            owner = group.owner
            entries = group.acl.entries
            key: object = oid
            if group.catalog == "pg_namespace" and oid in schema_owners:
                owner = schema_owners[oid]
                entries = change_owner(entries, group.owner, owner)
            elif group.catalog == "pg_default_acl":
                key = dependencies.default_acls.get(oid)

            revoked_rows = revoked.find(group.catalog, key, column)
            for entry in entries:
                is_owners_own = entry.grantee == owner and entry.grantor == owner
                if entry not in revoked_rows and not is_owners_own:
                    yield RemainingEntry((group.catalog, oid, column_number), owner, entry)


def _is_dropped(group: AclGroup, retiring: RetiringRoles) -> bool:
    """Return whether DROP OWNED drops the objects of a group."""
    if group.owner not in retiring.with_drop_owned:
        return False
    if group.catalog == "pg_default_acl":
        return True  # REASSIGN OWNED does not transfer default privileges.
    if group.catalog in ("pg_database", "pg_tablespace"):
        return False
    return group.owner not in retiring.new_owners


def _list_rows(change: Revoke | RevokeDefault, grantor: int) -> set[Row]:
    return {(change.grantee.oid, privilege, grantor) for privilege in change.privileges}
