# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Write what roles keep because of ``privilege_reconciliation: additive`` as lines for the manifest."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import (
    Any,
    Callable,
)

from ..common.grouping import group_by
from ..common.names import is_valid_label
from ..common.yaml_text import Entry
from ..model.acl import Acl
from ..model.acl import Entry as AclEntry
from ..model.acl_lookup import AclLookup
from ..model.changes import Revoke, RevokeDefault
from ..model.snapshot import Snapshot
from ..model.statement import SHOWN
from ..usage.report import UsageReport, format_usage
from .grant_entries import MANIFEST_TYPES, GrantEntries, order_privileges

#: What was not used comes first.
_ORDER = ("not_seen", "unknown", "used")

LATER = "unknown: it is for later objects"

GIVEN = "used: other roles have it from this one"


def list_backlog(
    changes: Iterable[Revoke | RevokeDefault], state: Snapshot, usage: UsageReport | None, *, brief: bool
) -> list[dict[str, Any]]:
    """Return lines of ``grants``, and lines of ``default_privileges`` for later objects. What was not used comes first.

    ``brief``: name three objects in each line and count the others.
    """
    lines: dict[tuple[str, str], GrantEntries] = defaultdict(GrantEntries)
    #: By role, owner, kind, grant option and privileges, the schemas. None: all of them.
    later: dict[tuple[str, str, str, bool, frozenset[str]], set[str | None]] = defaultdict(set)
    acls = AclLookup(state)
    defaults = {
        (row.owner, state.schemas[row.schema].name if row.schema else None, row.kind): row.acl
        for row in state.default_acls
    }
    for change in changes:
        role = change.grantee.name
        if isinstance(change, RevokeDefault):
            for option, names in _split(change, defaults.get((change.owner.oid, change.schema, change.kind), Acl())):
                later[role, change.owner.name, change.kind, option, names].add(change.schema)
            continue
        target = change.target
        labels = [item.label for item in target.objects]
        used = {privilege: _describe(usage, change, labels, privilege) for privilege in change.privileges}
        for item in target.objects:
            for column in target.columns or (None,):
                place = (role, target.kind, target.schema, item.label)
                acl = acls.of(target.kind, item.oid, column)
                for option, privileges in _split(change, acl):
                    given = (
                        {row.privilege for row in acl.entries if row.grantor == change.grantee.oid} if option else ()
                    )
                    texts = {one: GIVEN if one in given else used[one][item.label] for one in privileges}
                    for text, alike in group_by(privileges, texts.__getitem__).items():
                        lines[role, text].add(*place, alike, option=option, column=column)
    found = [(role, text, entry) for (role, text), of_role in lines.items() for entry in of_role.join({}, ())]
    found += [(role, LATER, entry) for role, entry in _list_default_entries(later)]
    found.sort(key=lambda item: (_ORDER.index(item[1].partition(" ")[0].rstrip(":")), item[0]))
    return [{**_finish(entry, brief=brief), "usage": text} for _role, text, entry in found]


def _list_default_entries(
    later: Mapping[tuple[str, str, str, bool, frozenset[str]], set[str | None]],
) -> Iterator[tuple[str, Entry]]:
    """Yield each ``default_privileges`` entry of the backlog, with its grantee."""
    for (role, owner, kind, option, privileges), schemas in later.items():
        grant: dict[str, Any] = {
            "role": role,
            "privileges": list(order_privileges(privileges, MANIFEST_TYPES[kind])),
            "on_type": kind,
        }
        if option:
            grant["with_grant_option"] = True
        if None in schemas:
            yield role, Entry(owner=owner, grant=[grant])
        named = sorted(name for name in schemas if name is not None)
        if named:
            schema = named if len(named) > 1 else named[0]
            yield role, Entry(owner=owner, schema=schema, grant=[grant])


def build_backlog_manifest(
    kept: Iterable[Mapping[str, Any]], can_use: Callable[[str, str | None], bool]
) -> dict[str, Any]:
    """Return the lines of ``list_backlog`` as a manifest that takes what was not used, and declares the rest.

    It leaves out names that a manifest cannot hold, and what would open a schema. ``can_use``: whether a role can use a
    schema.
    """
    sections: dict[str, Any] = {"grants": [], "default_privileges": []}
    for line in kept:
        rule = {name: value for name, value in line.items() if name != "usage"}
        unused = line["usage"].startswith("not_seen")
        place = line.get("object", {})
        roles = [line.get("role"), line.get("owner"), *(part["role"] for part in line.get("grant", ()))]
        several = (place.get("name", []), place.get("schema", line.get("schema", [])), line.get("columns", []))
        named = [*roles, *(name for names in several for name in ([names] if isinstance(names, str) else names))]
        opens = not unused and "object" in line and not can_use(line["role"], place.get("schema"))
        if opens or not all(name is None or is_valid_label(name) for name in named):
            continue
        if unused:
            rule.pop("with_grant_option", None)
            rule["state"] = "absent"
        if "grant" in line:
            sections["default_privileges"].append(rule)
        else:
            sections["grants"].append({**rule, "reason": format_usage(line["usage"])})
    return {name: section for name, section in sections.items() if section}


def _describe(usage: UsageReport | None, change: Revoke, names: Sequence[str], privilege: str) -> Mapping[str, str]:
    """Return whether a privilege on objects is used, by their names."""
    if usage is None:
        return dict.fromkeys(names, "unknown")
    return usage.describe(change.grantee.oid, change.target.kind, change.target.schema, names, privilege)


def _split(change: Revoke | RevokeDefault, acl: Acl) -> Iterator[tuple[bool, frozenset[str]]]:
    """Return the privileges that the role has with and without grant option."""
    grantor = change.grantor if isinstance(change, Revoke) else change.owner
    option = frozenset(
        name
        for name in change.privileges
        if change.option_only or acl.entries.get(AclEntry(change.grantee.oid, name, grantor.oid))
    )
    yield from ((flag, names) for flag, names in ((False, change.privileges - option), (True, option)) if names)


def _finish(entry: Entry, *, brief: bool) -> dict[str, Any]:
    """Return a line with lists where a play expects them."""
    line = dict(entry)
    for key in ("privileges", "columns"):
        if isinstance(line.get(key), str):
            line[key] = [line[key]]
    names = line.get("object", {}).get("name")
    if brief and isinstance(names, list) and len(names) > SHOWN:
        line["object"] = {**line["object"], "name": [*names[:SHOWN], f"and {len(names) - SHOWN} more"]}
    return line
