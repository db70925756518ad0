# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Convert between ACL entries and the changes that grant or revoke them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from typing import Any, NamedTuple

from ....model.acl import Entries, Entry
from ....model.changes import Grant, Revoke, Target
from ....model.snapshot import Snapshot


class GranteePrivileges(NamedTuple):
    """The privileges that one grantee holds either all with, or all without, the grant option."""

    grantee: int
    privileges: frozenset[str]
    with_grant_option: bool


def group_by_grantee(entries: Entries) -> list[GranteePrivileges]:
    """Group ACL entries by grantee and grant option, sorted in that order."""
    privileges: dict[tuple[int, bool], set[str]] = defaultdict(set)
    for entry, option in entries.items():
        privileges[entry.grantee, option].add(entry.privilege)
    groups = []
    for (grantee, option), names in sorted(privileges.items()):
        groups.append(GranteePrivileges(grantee, frozenset(names), option))
    return groups


def make_grants(target: Target, entries: Entries, snapshot: Snapshot, **flags: Any) -> list[Grant]:
    """Return the changes that grant these ACL entries. ``flags`` are passed to each ``Grant``."""
    grants = []
    for group in group_by_grantee(entries):
        grants.append(Grant(target, snapshot.ref(group.grantee), group.privileges, group.with_grant_option, **flags))
    return sorted(grants, key=lambda grant: grant.grantee.name)


def make_revokes(target: Target, entries: Iterable[Entry], snapshot: Snapshot, **flags: Any) -> list[Revoke]:
    """Return one revocation per grantee and grantor of these ACL entries. ``flags`` are passed to each ``Revoke``."""
    privileges: dict[tuple[int, int], set[str]] = defaultdict(set)
    for entry in entries:
        privileges[entry.grantee, entry.grantor].add(entry.privilege)
    revokes = []
    for (grantee, grantor), names in privileges.items():
        revokes.append(Revoke(target, snapshot.ref(grantee), frozenset(names), snapshot.ref(grantor), **flags))
    return sorted(revokes, key=lambda revoke: (revoke.grantee.name, revoke.grantor.name))
