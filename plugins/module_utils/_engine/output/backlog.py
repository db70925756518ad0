# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Express the privileges that roles keep under ``privilege_reconciliation: additive`` as manifest entries."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Callable, NamedTuple

from ..common.grouping import select
from ..common.names import is_valid_label
from ..common.nested import as_list
from ..common.yaml_text import CommentedEntry
from ..model.acl import Acl
from ..model.acl import Entry as AclEntry
from ..model.acl_lookup import AclLookup
from ..model.changes import Revoke, RevokeDefault
from ..model.snapshot import Snapshot
from ..model.statement import SHOWN
from .grant_entries import MANIFEST_TYPES, GrantEntries, order_privileges, unwrap_single


class _DefaultGrant(NamedTuple):
    """Default privileges, apart from the schemas to which they apply."""

    role: str
    owner: str
    kind: str
    grant_option: bool
    privileges: frozenset[str]


def list_backlog(changes: Iterable[Revoke | RevokeDefault], state: Snapshot, *, brief: bool) -> list[dict[str, Any]]:
    """Return the items of ``suppressed_revokes``: entries for ``grants`` and ``default_privileges``, sorted by role.

    Args:
        changes: The suppressed revokes.
        state: The snapshot that contains the privileges.
        brief: Whether to name only the first objects of each entry, and count the others.
    """
    suppressed = list(changes)
    entries = _list_grant_entries(select(suppressed, Revoke), state)
    entries += _list_default_entries(select(suppressed, RevokeDefault), state)
    entries.sort(key=_get_role)
    return [_make_item(entry, brief=brief) for entry in entries]


def _list_grant_entries(revokes: Iterable[Revoke], state: Snapshot) -> list[CommentedEntry]:
    # Each role gets entries of its own, so that its backlog can be reviewed separately.
    by_role: dict[str, GrantEntries] = defaultdict(GrantEntries)
    acls = AclLookup(state)
    for revoke in revokes:
        role = revoke.grantee.name
        target = revoke.target
        for item in target.objects:
            for column in target.columns or (None,):
                acl = acls.of(target.kind, item.oid, column)
                for grant_option, privileges in _split_by_grant_option(revoke, acl):
                    by_role[role].add(
                        role, target.kind, target.schema, item.label, privileges, option=grant_option, column=column
                    )

    entries = []
    for collection in by_role.values():
        entries += collection.join({}, ())
    return entries


def _split_by_grant_option(revoke: Revoke | RevokeDefault, acl: Acl) -> Iterator[tuple[bool, frozenset[str]]]:
    """Yield the privileges that the grantee holds without grant option, and then those that it holds with it."""
    grantor = revoke.grantor if isinstance(revoke, Revoke) else revoke.owner
    grantable = set()
    for privilege in revoke.privileges:
        if revoke.option_only or acl.entries.get(AclEntry(revoke.grantee.oid, privilege, grantor.oid)):
            grantable.add(privilege)

    plain = revoke.privileges - grantable
    if plain:
        yield False, plain
    if grantable:
        yield True, frozenset(grantable)


def _list_default_entries(revokes: Iterable[RevokeDefault], state: Snapshot) -> Iterator[CommentedEntry]:
    acls = {}
    for default in state.default_acls:
        schema = None
        if default.schema:
            schema = state.schemas[default.schema].name
        acls[default.owner, schema, default.kind] = default.acl

    schemas_by_grant: dict[_DefaultGrant, set[str | None]] = defaultdict(set)
    for revoke in revokes:
        acl = acls.get((revoke.owner.oid, revoke.schema, revoke.kind), Acl())
        for grant_option, privileges in _split_by_grant_option(revoke, acl):
            grant = _DefaultGrant(revoke.grantee.name, revoke.owner.name, revoke.kind, grant_option, privileges)
            schemas_by_grant[grant].add(revoke.schema)

    for grant, schemas in schemas_by_grant.items():
        # Default privileges for all schemas and those for particular schemas are independent in PostgreSQL.
        if None in schemas:
            yield _make_default_entry(grant, [])
        names = sorted(filter(None, schemas))
        if names:
            yield _make_default_entry(grant, names)


def _make_default_entry(grant: _DefaultGrant, schemas: list[str]) -> CommentedEntry:
    privileges = order_privileges(grant.privileges, MANIFEST_TYPES[grant.kind])
    item: dict[str, Any] = {"role": grant.role, "privileges": list(privileges), "on_type": grant.kind}
    if grant.grant_option:
        item["with_grant_option"] = True
    entry = CommentedEntry(owner=grant.owner)
    if schemas:
        entry["schema"] = unwrap_single(schemas)
    entry["grant"] = [item]
    return entry


def _get_role(entry: Mapping[str, Any]) -> str:
    grant = entry["grant"][0] if "grant" in entry else entry
    return str(grant["role"])


def _make_item(entry: CommentedEntry, *, brief: bool) -> dict[str, Any]:
    item = dict(entry)
    # Playbooks loop over these values, so they are always lists.
    for key in ("privileges", "columns"):
        if key in item:
            item[key] = as_list(item[key])
    names = as_list(item.get("object", {}).get("name"))
    if brief and len(names) > SHOWN:
        item["object"] = {**item["object"], "name": [*names[:SHOWN], f"and {len(names) - SHOWN} more"]}
    return item


def build_backlog_manifest(
    backlog: Iterable[Mapping[str, Any]], can_use_schema: Callable[[str, str | None], bool]
) -> dict[str, Any]:
    """Return a manifest that declares the privileges of a backlog.

    It omits entries with names that are not valid in a manifest. It also omits privileges in schemas that the role
    cannot use, because declaring them would grant USAGE on the schema.

    Args:
        backlog: The complete items from ``list_backlog``.
        can_use_schema: Takes a role and a schema, and returns whether the role has USAGE on the schema.
    """
    grants = []
    default_privileges = []
    for item in backlog:
        if not all(map(is_valid_label, _list_names(item))):
            continue
        entry = dict(item)
        if "grant" in entry:
            default_privileges.append(entry)
            continue

        if "schema" in entry["object"]:
            schemas = as_list(entry["object"]["schema"])
            usable = [schema for schema in schemas if can_use_schema(entry["role"], schema)]
            if not usable:
                continue
            entry["object"] = {**entry["object"], "schema": unwrap_single(usable)}
        grants.append(entry)

    sections = {"grants": grants, "default_privileges": default_privileges}
    return {name: entries for name, entries in sections.items() if entries}


def _list_names(item: Mapping[str, Any]) -> list[str]:
    """Return the names of all roles, schemas, objects and columns in a backlog item."""
    if "grant" in item:
        return [item["owner"], item["grant"][0]["role"], *as_list(item.get("schema"))]
    target = item["object"]
    names = [item["role"], *as_list(target.get("schema")), *as_list(item.get("columns"))]
    # Large objects are identified by number.
    names += map(str, as_list(target.get("name")))
    return names
