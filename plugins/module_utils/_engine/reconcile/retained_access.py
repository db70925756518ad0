# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Report the access that a member retains after a temporary membership has been revoked."""

from __future__ import annotations

from collections.abc import Collection

from ..catalog import temporary_access as catalog
from ..common.failure import Failure
from ..common.findings import Finding, join_names
from ..common.grouping import select
from ..db.database import Database
from ..model.memberships import Memberships
from ..model.records import TemporaryAccess
from ..model.snapshot import Snapshot
from ..model.state_changes import CloseTemporaryAccess
from ..output.outcome import Outcome


def check_retained_access(db: Database, outcome: Outcome) -> list[Finding]:
    """Warn about the objects and memberships that members retain after a transaction closes their temporary access.

    Returns:
        A problem for each member who may still be able to use the group's privileges.
    """
    snapshot = outcome.snapshot
    problems = []
    for change in select(outcome.plan.state_changes, CloseTemporaryAccess):
        record = change.record
        group = snapshot.role_oid(record.group)
        member = snapshot.role_oid(record.member)
        if change.declared or group is None or member is None:
            continue
        owned = _describe_acquired_objects(db, record, member, [member])
        if owned:
            db.report(
                Finding.warning(
                    "objects_retained",
                    f'role "{record.member}" keeps objects that it acquired as a member of "{record.group}": '
                    f"{join_names(owned)}",
                    roles=[record.member, record.group],
                    objects=owned,
                )
            )
        if not db.settings.check_mode:
            _warn_about_other_grantors(db, record, group, member)
        if snapshot.server.version < 16:
            problems += _check_objects_of_group(db, record, snapshot, group, member)
    return problems


def _warn_about_other_grantors(db: Database, record: TemporaryAccess, group: int, member: int) -> None:
    with db.read_only():
        grantors = catalog.read_grantors(db.connection, group, member)
    if grantors:
        names = join_names([f'"{name}"' for name in grantors])
        db.report(
            Finding.warning(
                "membership_remains",
                f'role "{record.member}" is still a member of "{record.group}" through a grant by {names}',
                roles=[record.member, record.group, *grantors],
            )
        )


def _check_objects_of_group(
    db: Database, record: TemporaryAccess, snapshot: Snapshot, group: int, member: int
) -> list[Finding]:
    """Before PostgreSQL 16, a member can make the group own a view or function, which then has its privileges."""
    objects = _describe_acquired_objects(db, record, member, Memberships(snapshot).find_groups(group))
    if not objects:
        return []
    message = (
        f'role "{record.member}" may still have access through objects that "{record.group}" now owns: '
        + join_names(objects)
    )
    hint = "Drop these objects, or change their owner."
    return [Finding(role=record.member, message=message, hint=hint, code="unsafe_plan", objects=tuple(objects))]


def _describe_acquired_objects(
    db: Database, record: TemporaryAccess, member: int, owners: Collection[int]
) -> list[str]:
    """Name the objects that ``owners`` have acquired since the membership was granted."""
    if record.restored:
        return []  # Transaction IDs from another cluster cannot be compared.
    with db.read_only():
        acquired = catalog.read_created(db.connection, sorted(owners), member, record.row_version)
    descriptions = []
    for database, objects in acquired.items():
        try:
            with db.connect_to(database) as other, other.read_only():
                names = catalog.read_names(other.connection, objects)
        except Failure:
            names = [f"{len(objects)} objects"]
        descriptions += [f'{name} in database "{database}"' for name in names]
    return descriptions
