# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Turn entries of an ACL into changes, and apply changes to entries."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from typing import Any

from ....model.acl import Entries, Entry, MutableEntries, grant, revoke
from ....model.changes import DefaultChange, Grant, GrantDefault, PrivilegeChange, Revoke, Target
from ....model.snapshot import Snapshot


def list_entries(change: PrivilegeChange | DefaultChange, grantor: int | None = None) -> list[Entry]:
    """Return the entries that a change is about. A GRANT is recorded for the owner, or for another ``grantor``."""
    if isinstance(change, Revoke):
        owner = change.grantor
    else:
        owner = change.target.owner if isinstance(change, Grant) else change.owner
    role = owner.oid if grantor is None else grantor
    return [Entry(change.grantee.oid, privilege, role) for privilege in change.privileges]


def apply_change(entries: MutableEntries, change: PrivilegeChange | DefaultChange) -> None:
    """Grant or revoke entries as the change does, without anything that depends on them."""
    for entry in list_entries(change):
        if isinstance(change, (Grant, GrantDefault)):
            grant(entries, entry, change.with_grant_option)
        else:
            revoke(entries, entry, option_only=change.option_only)


def group_by_grantee(entries: Entries) -> list[tuple[int, frozenset[str], bool]]:
    """Return the privileges that each grantee has alike: all with grant option, or all without."""
    privileges: dict[tuple[int, bool], set[str]] = defaultdict(set)
    for entry, option in entries.items():
        privileges[entry.grantee, option].add(entry.privilege)
    return [(grantee, frozenset(names), option) for (grantee, option), names in sorted(privileges.items())]


def make_grants(target: Target, entries: Entries, state: Snapshot, **flags: Any) -> list[Grant]:
    """Compose the GRANTs for these entries."""
    return [Grant(target, state.ref(role), names, option, **flags) for role, names, option in group_by_grantee(entries)]


def make_revokes(target: Target, entries: Iterable[Entry], state: Snapshot, **flags: Any) -> list[Revoke]:
    """Compose the REVOKEs for these entries, one for each grantee and grantor."""
    privileges: dict[tuple[int, int], set[str]] = defaultdict(set)
    for entry in entries:
        privileges[entry.grantee, entry.grantor].add(entry.privilege)
    return [
        Revoke(target, state.ref(grantee), frozenset(names), state.ref(grantor), **flags)
        for (grantee, grantor), names in sorted(privileges.items())
    ]
