# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Record which default privileges end with an expiring role.

The objects that receive them later have no records of their own, so such a record covers those too.
"""

from __future__ import annotations

from collections.abc import Iterator

from ..model.policy import Policy
from ..model.records import ROLE, Subject
from ..model.state_changes import SetExpiry
from ..planner.decision import Decision
from ..planner.diff.privileges.binding import expand_privileges
from .recorded import ExpiryChange, RecordedExpiries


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


def compare_default_privileges(decision: Decision, recorded: RecordedExpiries, *, additive: bool) -> ExpiryChange:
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
    return ExpiryChange(changes)
