# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The recorded expiries, and the change that brings one of them in line with the manifest."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from datetime import datetime
from typing import NamedTuple

from ..model.changes import Change
from ..model.desired_state import DesiredState
from ..model.inheritance import TableName
from ..model.records import ROLE, Expiry, Records, Subject
from ..model.state_changes import SetExpiry, StateChange


class ExpiryChange(NamedTuple):
    """State changes that are made or skipped together.

    Attributes:
        state_changes: The writes to the store.
        revokes: The existing access that they cut short. The mode, the guards and the limits treat it as revoked now.
    """

    state_changes: Sequence[StateChange]
    revokes: Sequence[Change] = ()


def find_latest(times: Iterable[datetime | None]) -> datetime | None:
    """Return the latest of one or more expiries, where None means never."""
    finite = []
    for time in times:
        if time is None:
            return None
        finite.append(time)
    return max(finite)


def limit_to_role(desired: DesiredState, name: str, until: datetime | None) -> datetime | None:
    """Return the earlier of an entry's expiry and that of its role, where None means never."""
    role = desired.roles.get(name)
    if role is None or role.until is None:
        return until
    if until is None:
        return role.until
    return min(until, role.until)


class RecordedExpiries:
    """The rows of ``entry_expiry`` whose roles still exist.

    Attributes:
        by_subject: The rows of each subject.
    """

    def __init__(self, desired: DesiredState, records: Records) -> None:
        self._desired = desired
        self.by_subject: dict[Subject, list[Expiry]] = {}
        for record in records.expiries:
            if not record.orphaned:
                self.by_subject.setdefault(record.subject, []).append(record)

    def get_expiry(self, subject: Subject) -> datetime | None:
        """Return the earliest recorded expiry of a subject, or None if it has none."""
        records = self.by_subject.get(subject)
        if not records:
            return None
        return min(record.until for record in records)

    def compare(
        self,
        subject: Subject,
        until: datetime | None,
        entry: str,
        *,
        granting: bool,
        object_oid: int | None = None,
        spared_children: frozenset[TableName] = frozenset(),
        implied: bool = False,
    ) -> SetExpiry | None:
        """Return the change that records an expiry, or None if the current rows already do.

        Args:
            subject: The access that expires.
            until: Its declared expiry, or None if it is permanent.
            entry: The source location of the entry that declares it.
            granting: Whether the plan grants the access. It then always gets a new row, because a concurrent run may
                delete the current one.
            object_oid: The OID of the subject's object, if it exists.
            spared_children: The descendants of the subject's table that the expiry must not cover.
            implied: Whether the subject is a USAGE that no entry declares until then.
        """
        before = self.get_expiry(subject)
        needs_new_row = granting
        replaces = []
        for record in self.by_subject.get(subject, ()):
            replaces.append(record.id)
            # A row must have both the current names and the current OIDs to survive the next rename or restore.
            if record.outdated or record.object_oid not in (None, object_oid):
                needs_new_row = True
            if record.spared_children != spared_children:
                needs_new_row = True
        if until == before and (until is None or not needs_new_row):
            return None
        return SetExpiry(
            subject,
            until,
            before,
            tuple(replaces),
            entry,
            object_oid,
            spared_children=spared_children,
            implied=implied and until is not None,
        )

    def outlives_role_entry(self, change: SetExpiry) -> bool:
        """Return whether a change would only lift an expiry that came from a role entry that is now deleted."""
        for name in change.subject.roles:
            role = self._desired.roles.get(name)
            is_deleted = role is None or role.external
            if is_deleted and change.until is None and change.before == self.get_expiry(Subject(ROLE, name)):
                return True
        return False
