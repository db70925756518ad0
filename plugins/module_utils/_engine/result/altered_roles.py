# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""List the changes that a plan makes to the roles themselves. Their effect on access is in ``access_changes``."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from typing import Any

from ..common.grouping import group_by
from ..model.changes import (
    AddMember,
    AlterRole,
    Change,
    CommentRole,
    CreateRole,
    DropRole,
    Grant,
    SetConfig,
    SetPassword,
)

_ROLE_CHANGES = (AlterRole, CommentRole, CreateRole, DropRole, SetConfig, SetPassword)


def list_altered_roles(changes: Iterable[Change]) -> list[dict[str, Any]]:
    """Return the items of ``altered_roles``, sorted by role.

    Returns:
        For each role, whether it is ``created`` or ``dropped``, the properties that are ``altered`` if it already
        exists, and whether its ``password`` is ``set`` or ``removed``.
    """
    role_changes = [change for change in changes if isinstance(change, _ROLE_CHANGES)]
    changes_by_role = group_by(role_changes, lambda change: change.role.name)
    return [_describe_role(name, changes_by_role[name]) for name in sorted(changes_by_role)]


def _describe_role(name: str, changes: Iterable[Change]) -> dict[str, Any]:
    item: dict[str, Any] = {"role": name, "created": False, "dropped": False, "altered": [], "password": None}
    for change in changes:
        if isinstance(change, CreateRole):
            item["created"] = True
        elif isinstance(change, DropRole):
            item["dropped"] = True
        elif isinstance(change, SetPassword):
            item["password"] = "removed" if change.clear else "set"
        elif isinstance(change, AlterRole):
            item["altered"] += _list_attributes(change)
        elif isinstance(change, CommentRole) and not change.created:
            item["altered"].append("COMMENT")
        elif isinstance(change, SetConfig) and not change.created:
            item["altered"].append(change.name if change.in_database is None else f"{change.name} IN DATABASE")
    return item


def _list_attributes(change: AlterRole) -> list[str]:
    """Return the changed attributes that do not appear in ``access_changes``, as SQL keywords."""
    keywords = []
    if "inherit" in change.attributes:
        keywords.append("INHERIT")
    if "connection_limit" in change.attributes:
        # The value matters, because a limit of 0 locks the role out.
        keywords.append(f"CONNECTION LIMIT {change.attributes['connection_limit']}")
    if "valid_until" in change.attributes:
        keywords.append("VALID UNTIL")
    return keywords


def find_expiring_roles(changes: Iterable[Change], expiries: Mapping[str, datetime]) -> dict[str, datetime]:
    """Return the roles to which a plan grants access that expires, each with its earliest expiry.

    Args:
        changes: The plan's changes.
        expiries: The expiry of each manifest entry that has one, by the entry's path.
    """
    if not expiries:
        return {}
    earliest: dict[str, datetime] = {}
    for change in changes:
        role, entries = _get_recipient(change)
        # Access does not expire if any entry grants it permanently.
        if entries and all(entry in expiries for entry in entries):
            expiry = max(map(expiries.__getitem__, entries))
            earliest[role] = min(expiry, earliest.get(role, expiry))
    return dict(sorted(earliest.items()))


def _get_recipient(change: Change) -> tuple[str, Sequence[str]]:
    """Return the role that gains access from a change and the entries that cause it, or no entries."""
    if isinstance(change, Grant):
        # Implied USAGE on a schema is attributed only to the first entry that needs it.
        if change.target.kind == "schema" and change.privileges == {"USAGE"}:
            return change.grantee.name, ()
        return change.grantee.name, change.sources
    if isinstance(change, AddMember):
        return change.member.name, (change.source,)
    if isinstance(change, (AlterRole, CreateRole)):
        return change.role.name, (change.source,)
    return "", ()
