# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""List what a plan does to roles. Who gains and loses access is in ``access_changes``."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from datetime import datetime
from typing import Any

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

#: Attributes whose effect is not in ``access_changes``, in SQL's words.
_ATTRIBUTES = {"inherit": "INHERIT", "connection_limit": "CONNECTION LIMIT", "valid_until": "VALID UNTIL"}


def list_altered_roles(changes: Iterable[Change]) -> list[dict[str, Any]]:
    """Return an item for each such role, by name.

    ``altered`` names what else changes about a role that is there, ``password`` says if it is ``set`` or ``removed``.
    """
    found: dict[str, dict[str, Any]] = {}
    for change in changes:
        if not isinstance(change, (AlterRole, CommentRole, CreateRole, DropRole, SetConfig, SetPassword)):
            continue
        name = change.role.name
        new = {"role": name, "created": False, "dropped": False, "altered": [], "password": None}
        item = found.setdefault(name, new)
        if isinstance(change, CreateRole):
            item["created"] = True
        elif isinstance(change, DropRole):
            item["dropped"] = True
        elif isinstance(change, SetPassword):
            item["password"] = "removed" if change.clear else "set"
        elif isinstance(change, AlterRole):
            item["altered"] += [
                # A limit of 0 keeps the role out.
                f"{word} {change.attributes[attribute]}" if attribute == "connection_limit" else word
                for attribute, word in _ATTRIBUTES.items()
                if attribute in change.attributes
            ]
        elif not change.created:
            item["altered"].append("COMMENT" if isinstance(change, CommentRole) else change.name)
    return [found[name] for name in sorted(found)]


def find_expiring_roles(changes: Iterable[Change], ends: Mapping[str, datetime]) -> dict[str, datetime]:
    """Return the roles that get access for a time, with its first end. ``ends``: those of the manifest's lines."""
    found: dict[str, datetime] = {}
    for change in changes if ends else ():
        if isinstance(change, Grant):
            if change.target.kind == "schema" and change.privileges == {"USAGE"}:
                continue  # It comes with other privileges, and names only the first line that needs it.
            name, sources = change.grantee.name, change.sources
        elif isinstance(change, AddMember):
            name, sources = change.member.name, (change.source,)
        elif isinstance(change, (AlterRole, CreateRole)):
            name, sources = change.role.name, (change.source,)
        else:
            continue
        # Access that another line gives for good does not end.
        if sources and all(source in ends for source in sources):
            end = max(ends[source] for source in sources)
            found[name] = min(end, found.get(name, end))
    return dict(sorted(found.items()))
