# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Default privileges as rules, by owner and layer."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Set
from typing import Any

from ..common.privileges import KINDS, PUBLIC, PUBLIC_OID
from ..model.acl import default_acl
from ..model.snapshot import DefaultAcl, Snapshot
from ..result.grant_entries import order_privileges
from .model import Skipped
from .names import Roles, role_name

_KIND_ORDER: Mapping[str, int] = {name: number for number, name in enumerate(KINDS)}


class SchemaDefaults:
    """The default privileges for one schema, and which of them lines for existing objects say, too.

    ``creators``: the roles that have some, by OID. ``declared``: the manifest declares the schema. Lines for others
    never have ``*``, because they cannot say who creates objects there.
    """

    def __init__(self, state: Snapshot, schema: int, roles: Roles, *, declared: bool) -> None:
        self.declared = declared
        #: Whether there is a line with ``*``.
        self.needs_creators = False
        #: What need not be said once more: creator, kind, grantee and privilege.
        self.covered: set[tuple[int, str, int, str]] = set()
        self._global = {(row.owner, row.kind): row.acl for row in state.default_acls if row.schema is None}
        self._rows: dict[tuple[int, str], Mapping[int, Mapping[str, Mapping[int, bool]]]] = {}
        for row in state.default_acls:
            if row.schema == schema and roles.speakable(row.owner) and row.kind in KINDS:
                grantees = self._leave_out_own(row)
                if grantees:
                    self._rows[row.owner, row.kind] = grantees
        self.creators = frozenset(owner for owner, _kind in self._rows)

    #: The types that have default privileges in a schema.
    kinds = tuple(kind.name for kind in KINDS.values() if kind.default_acl and kind.in_schema)

    def _leave_out_own(self, row: DefaultAcl) -> Mapping[int, Mapping[str, Mapping[int, bool]]]:
        """Return a row without what its owner has on its own objects in any case."""
        usual = self._global.get((row.owner, row.kind))
        every = KINDS[row.kind].privileges.keys() if usual is None else usual.of(row.owner).keys()
        self.covered |= {(row.owner, row.kind, row.owner, name) for name in every}
        grantees = dict(row.acl.grantees())
        own = {name: grantors for name, grantors in grantees.pop(row.owner, {}).items() if name not in every}
        return {**grantees, row.owner: own} if own else grantees

    def find_grantees(self, kind: str) -> set[int]:
        """Return who has default privileges on a kind."""
        return {grantee for creator in self.creators for grantee in self._rows.get((creator, kind), ())}

    def find_given(self, kind: str, grantee: int) -> set[str]:
        """Return the privileges that some creator gives a role on later objects."""
        return {name for creator in self.creators for name in self._rows.get((creator, kind), {}).get(grantee, ())}

    def get_option(self, kind: str, grantee: int, privilege: str) -> bool | None:
        """Return whether all creators give a privilege with the grant option, None if they do not agree."""
        found = {
            any(self._rows.get((creator, kind), {})[grantee][privilege].values())
            if privilege in self._rows.get((creator, kind), {}).get(grantee, {})
            else None
            for creator in self.creators
            if creator != grantee
        }
        return found.pop() if len(found) == 1 and self.declared else None

    def cover(self, kind: str, grantee: int, privilege: str) -> None:
        """Remember that a line with ``*`` gives this."""
        self.needs_creators = True
        self.covered |= {(creator, kind, grantee, privilege) for creator in self.creators}
        if kind == "table" and privilege == "INSERT":
            self.cover("sequence", grantee, "USAGE")  # it comes with INSERT

    def covers(self, kind: str, grantee: int, privilege: str) -> bool:
        """Return whether a line with ``*`` gives this."""
        return all((creator, kind, grantee, privilege) in self.covered for creator in self.creators)

    def find_left(self) -> set[int]:
        """Return who has default privileges that no line covers."""
        return {
            grantee
            for (creator, kind), grantees in self._rows.items()
            for grantee, held in grantees.items()
            if any((creator, kind, grantee, name) not in self.covered for name in held)
        }

    def closed(self, kind: str, owners: Iterable[int]) -> bool:
        """Return whether PUBLIC has nothing on later objects of these owners."""
        layers = [self._global.get((owner, kind)) for owner in owners]
        return self.declared and all(acl is not None and not acl.of(PUBLIC_OID) for acl in layers)


def default_entries(
    state: Snapshot, rows: Iterable[DefaultAcl], roles: Roles, covered: Set[tuple[int, int, str, int, str]]
) -> tuple[list[dict[str, Any]], list[Skipped]]:
    """These rows as items of ``default_privileges``: by owner, the global layer first, then by schema."""
    layers: dict[tuple[str, str], list[tuple[Any, ...]]] = defaultdict(list)
    skipped: list[Skipped] = []
    for row in rows:
        schema = None if row.schema is None else state.schemas[row.schema].name
        if not roles.speakable(row.owner):
            continue
        if row.kind not in KINDS:
            about: dict[str, Any] = {"type": row.kind, "schema": schema, "name": None, "columns": []}
            what = f"default privileges on a kind of object that this version does not know ({row.kind})"
            skipped.append(Skipped("default_privilege", role_name(state, row.owner), about, what, "unknown_kind"))
            continue
        found, left = _of_row(state, row, schema, roles, covered)
        skipped.extend(left)
        if found:
            layers[roles.name(row.owner), "" if schema is None else schema].extend(found)
    return [_entry(owner, schema, found) for (owner, schema), found in sorted(layers.items())], skipped


def _of_row(
    state: Snapshot,
    row: DefaultAcl,
    schema: str | None,
    roles: Roles,
    covered: Set[tuple[int, int, str, int, str]],
) -> tuple[list[tuple[Any, ...]], list[Skipped]]:
    """What a row says as tuples: the grantee's name, the kind, whether present, whether with grant option, what."""
    found: list[tuple[Any, ...]] = []
    skipped: list[Skipped] = []
    grantees = row.acl.grantees()
    usual: Mapping[int, Mapping[str, Any]] = {}
    if schema is None:
        # A global row holds everything, beginning with what objects of this kind have anyway.
        usual = default_acl(row.kind, row.owner, state.server.version).grantees()
    about: dict[str, Any] = {"type": row.kind, "schema": schema, "name": None, "columns": []}
    for grantee in sorted({*grantees, *usual}):
        held, then = grantees.get(grantee, {}), usual.get(grantee, {})
        gained = _find_gained(row, grantee, held, then, covered)
        lost = {name for name in then if name not in held}
        unknown = {name for names in gained.values() for name in names} - KINDS[row.kind].privileges.keys()
        if roles.dangling(grantee):
            what = f"{', '.join(sorted(held))} by default for a role that no longer exists"
            skipped.append(Skipped("default_privilege", str(grantee), about, what, "dangling_grantee"))
        elif unknown:
            what = f"{', '.join(sorted(unknown))} by default, which this version does not know"
            skipped.append(Skipped("default_privilege", role_name(state, grantee), about, what, "unknown_privilege"))
        elif roles.speakable(grantee):
            if lost and grantee == row.owner:
                what = f"{', '.join(order_privileges(lost, row.kind))} by default that the owner has taken from itself"
                skipped.append(Skipped("default_privilege", role_name(state, grantee), about, what, "owner_privileges"))
                lost = set()
            for option, names in sorted(gained.items()):
                found.append((roles.name(grantee), row.kind, True, option, order_privileges(names, row.kind)))
            if lost:
                found.append((roles.name(grantee), row.kind, False, False, order_privileges(lost, row.kind)))
    return found, skipped


def _find_gained(
    row: DefaultAcl,
    grantee: int,
    held: Mapping[str, Any],
    built_in: Mapping[str, Any],
    covered: Set[tuple[int, int, str, int, str]],
) -> dict[bool, set[str]]:
    """Return the privileges that neither the built-in defaults nor another entry grant, keyed by grant option."""
    gained: dict[bool, set[str]] = defaultdict(set)
    for name, grantors in held.items():
        option = any(grantors.values())
        if (row.schema or 0, row.owner, row.kind, grantee, name) in covered:
            continue
        if name not in built_in or (option and grantee != row.owner):
            gained[option].add(name)
    return gained


def _entry(owner: str, schema: str, found: list[tuple[Any, ...]]) -> dict[str, Any]:
    entry: dict[str, Any] = {"owner": owner}
    if schema:
        entry["schema"] = schema
    entry["grant"] = [_grant(*item) for item in sorted(found, key=_order)]
    return entry


def _order(item: tuple[Any, ...]) -> tuple[Any, ...]:
    role, kind, present, option, privileges = item
    return role != PUBLIC.upper(), role, _KIND_ORDER[kind], not present, option, privileges


def _grant(role: str, kind: str, present: bool, option: bool, privileges: tuple[str, ...]) -> dict[str, Any]:
    listed = privileges[0] if len(privileges) == 1 else list(privileges)
    found: dict[str, Any] = {"role": role, "privileges": listed, "on_type": kind}
    if option:
        found["with_grant_option"] = True
    if not present:
        found["state"] = "absent"
    return found
