# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Check that REASSIGN OWNED transferred exactly the code that the plan assessed."""

from __future__ import annotations

from collections.abc import Iterable, Sequence, Set
from typing import NamedTuple

from ...catalog.owner_code import read_reassigned_code, read_transferred_code
from ...common.driver import Connection
from ...common.grouping import select
from ...common.problems import join_names
from ...db.send import concurrent_update
from ...model.changes import AlterOwner, Change, DropOwned, Grant, ReassignOwned, Revoke
from ...model.dependencies import AUTOMATIC, OWNER, OwnedCode
from ...model.snapshot import Snapshot
from ...planner.diff.owners import index_new_owners


class _Use(NamedTuple):
    """A privilege with which a role can make some code run."""

    oid: int
    name: str
    grantee: int
    privilege: str


def verify_reassigned_code(connection: Connection, changes: Sequence[Change], before: Snapshot) -> None:
    """Check that the new owners received the planned code, and that no additional role can run it.

    Until its owner changes, the old owner can still replace a function or grant privileges on it, and could thereby
    gain the new owner's privileges.

    Raises:
        Failure: With ``concurrent_update``, if the code or its privileges have changed since the inspection.
    """
    reassignments = select(changes, ReassignOwned)
    if not reassignments and not select(changes, AlterOwner):
        return
    old_owners = {change.role.oid for change in reassignments}
    planned = [code for code in before.role_dependencies.code if code.role in old_owners]
    for stray in before.stray_objects:
        planned += stray.code
    # The queries find every catalog row that this transaction wrote, including those of the plan's own GRANTs.
    touched = _find_touched_oids(changes, before)
    actual = _read_actual_code(connection, changes, touched)

    new_owners = {code.role for code in actual}
    planned_definitions = _list_definitions(planned)
    planned_oids = {oid for oid, _name, _body in planned_definitions}
    unexpected = set()
    for oid, name, _body in _list_definitions(actual) - planned_definitions:
        if oid in planned_oids or oid not in touched:
            unexpected.add(name)
    for use in _list_uses(actual) - _list_uses(planned):
        if use.oid not in touched and use.grantee not in new_owners:
            unexpected.add(use.name)
    if unexpected:
        raise concurrent_update(f"{join_names(sorted(unexpected))} changed before its owner did")


def _read_actual_code(connection: Connection, changes: Sequence[Change], touched: Set[int]) -> list[OwnedCode]:
    reassignments = select(changes, ReassignOwned)
    transfers = select(changes, AlterOwner)
    actual: list[OwnedCode] = []
    if reassignments:
        actual += read_reassigned_code(connection, {change.new_owner.name for change in reassignments})
    if not transfers:
        return actual
    transferred = {oid for _catalog, oid in index_new_owners(transfers)}
    # With MAINTAIN, the query reports functions that the inspection did not. A materialized view cannot be redefined.
    for grant in select(changes, Grant):
        if grant.target.kind == "materialized_view" and "MAINTAIN" in grant.privileges:
            transferred.difference_update(item.oid for item in grant.target.objects)
    actual += read_transferred_code(connection, {change.schema for change in transfers}, touched - transferred)
    # The plan itself can leave a partition and its parent with different owners.
    return [code for code in actual if code.kind != "partition"]


def _list_definitions(codes: Iterable[OwnedCode]) -> set[tuple[int, str, str]]:
    definitions: set[tuple[int, str, str]] = set()
    for code in codes:
        # Such an item stands only for privileges on a table, which the plan may grant.
        if code.kind != "table":
            definitions.update(code.objects)
    return definitions


def _find_touched_oids(changes: Sequence[Change], before: Snapshot) -> set[int]:
    """Return the objects on which the plan changes privileges. DROP OWNED does so on other roles' objects too."""
    touched: set[int] = set()
    for change in changes:
        if isinstance(change, (Grant, Revoke)):
            touched.update(item.oid for item in change.target.objects)
    retired = {change.role.oid for change in select(changes, DropOwned)}
    for dependency in before.role_dependencies.dependencies:
        if dependency.role in retired and dependency.deptype != OWNER:
            touched.update(oid for oid, _column in dependency.objects)
    return touched


def _list_uses(codes: Iterable[OwnedCode]) -> set[_Use]:
    uses = set()
    for code in codes:
        # PostgreSQL calls some code by itself, regardless of privileges.
        if code.kind != "table" and code.kind in AUTOMATIC:
            continue
        for grantee, privilege, _grantor in code.rows or ():
            for oid, name, _body in code.objects:
                uses.add(_Use(oid, name, grantee, privilege))
    return uses
