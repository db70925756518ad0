# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Record which default privileges end with an expiring role.

The objects that receive them later have no records of their own, so such a record covers those too.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from ..common.privileges import DEFAULT_COVERS, PUBLIC_OID
from ..model.objects import ObjectGroup
from ..model.policy import Policy
from ..model.records import ROLE, Subject
from ..model.snapshot import Snapshot
from ..model.state_changes import SetExpiry
from ..planner.checks.permissions.authority import Authority
from ..planner.decision import Decision
from ..planner.diff.privileges.binding import expand_privileges
from ..planner.diff.privileges.objects import get_schema_name
from .recorded import RecordedExpiries


def _list_subjects(desired: Policy, version: int) -> Iterator[tuple[Subject, str]]:
    """Yield each default privilege that an entry grants to a role with ``until``, and the entry's source location."""
    for entry in desired.default_privileges:
        role = desired.roles.get(entry.role)
        if not entry.present or role is None or role.until is None:
            continue
        # A wildcard covers the objects of every owner.
        creator = "" if entry.implied else entry.owner
        for privilege in sorted(expand_privileges(entry.privileges, entry.kind, version)):
            yield Subject(entry.kind, entry.role, creator, entry.schema or "", "", privilege, future=True), entry.source


def is_foreign(grantors: Mapping[int, bool], authority: Authority) -> bool:
    """Return whether a privilege cannot be from an entry that expires, given its grantors and grant options."""
    return any(has_option or not authority.can_act_for(oid) for oid, has_option in grantors.items())


def covers(future: Subject, group: ObjectGroup, state: Snapshot, authority: Authority) -> bool:
    """Return whether the expiry of a default privilege would revoke a privilege on a group's objects."""
    if group.kind not in DEFAULT_COVERS[future.kind] or group.column or group.extension:
        return False
    if future.schema not in ("", get_schema_name(group, state)) or future.name not in ("", state.ref(group.owner).name):
        return False
    grantee = state.role_oid(future.role) or PUBLIC_OID
    grantors = group.acl.of(grantee).get(future.privilege, {})
    return group.owner != grantee and bool(grantors) and not is_foreign(grantors, authority)


def compare_default_privileges(decision: Decision, recorded: RecordedExpiries, *, additive: bool) -> list[SetExpiry]:
    """Return the changes that give these records the expiry of their roles. They take effect only along with that."""
    desired = decision.desired
    state = decision.prepared
    sources = {subject: "" for subject in recorded.by_subject if subject.future}
    sources.update(_list_subjects(desired, state.server.version))

    changes = []
    for subject, source in sorted(sources.items()):
        role = desired.roles.get(subject.role)
        oid = state.role_oid(subject.role)
        if role is None or role.external or role.expired or oid is None:
            continue
        role_change = SetExpiry(subject, role.until, recorded.get_expiry(Subject(ROLE, role.name)))
        is_skipped = additive and oid > 0 and role_change.shortens
        schema = state.schema_named(subject.schema)
        schema_oid = schema.oid if schema is not None and schema.oid > 0 else None
        change = recorded.compare(subject, role.until, source or role.source, granting=False, object_oid=schema_oid)
        if change is not None and not (change.shortens and is_skipped):
            changes.append(change)
    return changes
