# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Derive the ``until`` keys of an export from the state store, so that applying it makes no access permanent."""

from __future__ import annotations

from datetime import datetime

from ..common.privileges import PUBLIC
from ..common.timestamps import format_iso_timestamp
from ..model.records import ROLE, Records, Subject
from ..model.roles import PUBLIC_REF
from ..output.grant_entries import MANIFEST_TYPES


class RecordedExpiries:
    """The expiries that an export has to state.

    A role's expiry is also recorded for its memberships, members and privileges. Their entries do not repeat it.
    The methods take the names that the export writes, in which PUBLIC is in uppercase.
    """

    def __init__(self, records: Records) -> None:
        earliest: dict[Subject, datetime] = {}
        self._spared: set[Subject] = set()
        self._implied: set[Subject] = set()
        for record in records.expiries:
            if record.orphaned or record.subject.future:
                continue
            subject = record.subject
            if subject.role == PUBLIC:
                subject = subject._replace(role=PUBLIC_REF.name)
            earliest[subject] = min(record.until, earliest.get(subject, record.until))
            if record.implied:
                self._implied.add(subject)
            for child in record.spared_children:
                self._spared.add(subject._replace(schema=child.schema, name=child.name))
        self._stated = {
            subject: format_iso_timestamp(until) or ""
            for subject, until in earliest.items()
            if subject.kind == ROLE or all(until != earliest.get(Subject(ROLE, name)) for name in subject.roles)
        }
        self._grantees = {subject.role for subject in self._stated if subject.is_privilege}
        self._in_schemas = {
            (subject.role, subject.schema, MANIFEST_TYPES[subject.kind], subject.privilege)
            for subject in self._stated
            if subject.is_privilege and not subject.column
        }

    def get(self, subject: Subject) -> str:
        """Return the ``until`` of the entry for a role, a membership or a privilege, which is empty if it has none."""
        return self._stated.get(subject, "")

    def implies_usage(self, role: str, schema: str) -> bool:
        """Return whether a role's USAGE on a schema follows from the entries that expire, and so needs none itself."""
        return Subject("schema", role, schema, privilege="USAGE") in self._implied

    def has_privileges(self, role: str) -> bool:
        """Return whether any of a role's privileges needs ``until``."""
        return role in self._grantees

    def needs_entry(self, subject: Subject) -> bool:
        """Return whether a privilege on a child table has an expiry of its own, or outlasts that of an ancestor."""
        return subject in self._stated or subject in self._spared

    def affects(self, role: str, schema: str, object_type: str, privilege: str) -> bool:
        """Return whether a privilege needs ``until`` on any object of a manifest type, which rules out a wildcard."""
        return (role, schema, object_type, privilege) in self._in_schemas
