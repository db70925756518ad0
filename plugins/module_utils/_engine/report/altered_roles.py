# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""List what a plan does to roles. Who gains and loses access is in ``access_changes``."""

from __future__ import annotations

from typing import Any, Dict, Iterable, Iterator, List, Mapping, Sequence

from ..catalog.dependencies import OWNER, Dependency
from ..catalog.state import State
from ..changes.model import (
    AddMember,
    AlterRole,
    Change,
    CommentRole,
    CreateRole,
    DropOwned,
    DropRole,
    Grant,
    ReassignOwned,
    RemoveMember,
    Revoke,
    SetConfig,
    SetPassword,
    describe_objects,
)
from ..changes.terminations import plan_terminations
from ..common.privileges import PUBLIC_OID
from ..common.problems import join_names

#: Attributes whose effect is not in ``access_changes``, in SQL's words.
_ATTRIBUTES = {"inherit": "INHERIT", "connection_limit": "CONNECTION LIMIT", "valid_until": "VALID UNTIL"}


def list_altered_roles(changes: Iterable[Change]) -> List[Dict[str, Any]]:
    """Return an item for each such role, by name.

    ``altered`` names what else changes about a role that is there, ``password`` says if it is ``set`` or ``removed``.
    """
    found: Dict[str, Dict[str, Any]] = {}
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


def find_temporary(changes: Iterable[Change], ends: Mapping[str, int]) -> Dict[str, int]:
    """Return the roles that get access for a time, with its first end. ``ends``: those of the manifest's lines."""
    found: Dict[str, int] = {}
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


def describe_other_losses(changes: Sequence[Change], state: State) -> Iterator[str]:
    """Say which losses are not in ``access_changes``: sessions, loans, grant options, types, languages, and those
    of dropped roles in other databases.
    """
    terminations = plan_terminations(changes, state.server.version).values()
    for only_in_transaction, sessions in ((False, "all sessions"), (True, "sessions in a transaction")):
        names = [item.role.name for item in terminations if item.only_in_transaction == only_in_transaction]
        if names:
            yield f"terminate {sessions}: {', '.join(sorted(names))}"
    for change in changes:
        if isinstance(change, RemoveMember) and change.lent and not (change.option or change.replaced):
            yield f"the loan of {change.group.name} to {change.member.name} ends"
        if isinstance(change, Revoke) and not change.again:
            if change.option_only or change.target.kind in ("type", "language"):
                yield _describe_revoke(change)
            continue
        if not isinstance(change, (DropOwned, ReassignOwned)) or change.database is None:
            continue
        if change.database not in state.elsewhere:
            continue  # An earlier attempt of this run has already emptied it.
        role, where = change.role, f"in {change.database}"
        found = [entry for entry in state.elsewhere[change.database].belongings.dependencies if entry.role == role.oid]
        if isinstance(change, ReassignOwned):
            owned = _name_objects(entry for entry in found if entry.is_reassigned)
            yield f"{where}: {change.heir.name} becomes the owner of {owned} instead of {role.name}"
            continue
        if change.destroyed_count:
            yield f"{where}: dropped with {role.name}: {join_names(change.destroyed, change.destroyed_count)}"
        held = _name_objects(entry for entry in found if entry.deptype != OWNER)
        if held:
            members = sorted({state.ref(row.member).name for row in state.memberships if row.group == role.oid})
            also = f", and so do its members: {join_names(members)}" if members else ""
            yield f"{where}: {role.name} loses its privileges on {held}{also}"


def _describe_revoke(change: Revoke) -> str:
    target, grantee = change.target, change.grantee
    who = "everybody" if grantee.oid == PUBLIC_OID else grantee.name
    place = f"{target.schema}." if target.schema else ""
    what = describe_objects(target.kind, target.schema, [f"{place}{item.label}" for item in target.objects])
    if change.option_only:
        return f"{who} can no longer grant {', '.join(sorted(change.privileges))} on {what}"
    return f"{who} can no longer use {what}"


def _name_objects(entries: Iterable[Dependency]) -> str:
    entries = list(entries)
    return join_names([label for entry in entries for label in entry.labels], sum(entry.count for entry in entries))
