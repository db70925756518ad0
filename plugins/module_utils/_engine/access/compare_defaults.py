# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compare what roles can do with objects that do not exist yet, before and after a plan."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Optional

from ..common.privileges import KINDS
from ..model.acl import Acl, default_acl
from .changes import Able, AccessChange, Found, find_ignored
from .effective import EffectiveAccess
from .role_sets import AFTER_SET_ROLE, IMMEDIATE

#: An OID that no role has.
_NO_ROLE = 1

#: Default privileges by the role that creates the objects, the schema, and the kind.
_Layer = tuple[str, Optional[str], str]


def compare_defaults(before: EffectiveAccess, after: EffectiveAccess) -> Iterator[AccessChange]:
    """Return what changes by default privileges. Those of dropped roles are left out."""
    sides = (before, _read_layers(before)), (after, _read_layers(after))
    for creator, schema, kind in sorted({*sides[0][1], *sides[1][1]}, key=str):
        if kind not in KINDS or after.state.role_oid(creator) is None:
            continue
        found = Found()
        for privilege in KINDS[kind].privileges:
            able = [_find_able(*side, (creator, schema, kind), privilege) for side in sides]
            # The same for all schemas has a change of its own.
            wider = [_find_able(*side, (creator, None, kind), privilege) if schema else (0, 0) for side in sides]
            ignored = find_ignored(before, after, able)
            found.add(privilege, able, ignored, wider)
        yield from found.list_changes((kind, schema, None), creator=creator)


def _read_layers(access: EffectiveAccess) -> dict[_Layer, Acl]:
    state = access.state
    return {
        (state.ref(row.owner).name, None if row.schema is None else state.schemas[row.schema].name, row.kind): row.acl
        for row in state.default_acls
        if row.schema is None or row.schema in state.schemas
    }


def _find_able(access: EffectiveAccess, layers: dict[_Layer, Acl], layer: _Layer, privilege: str) -> Able:
    """Return who will have a privilege, in one schema or in all."""
    creator, schema, kind = layer
    owner, acl = access.state.role_oid(creator), layers.get(layer)
    if acl is None:
        # For a role that the plan creates, the built-in default is the baseline.
        acl = Acl() if schema else default_acl(kind, owner or _NO_ROLE, access.state.server.version)
    holders = access.everywhere[kind].get(privilege, 0)
    for entry in acl.entries:
        if entry.privilege == privilege:
            holders |= access.roles.bits.get(entry.grantee, 0)
    has, able = access.roles.find_able(holders)
    if schema is not None:
        has &= access.find_schema_users(IMMEDIATE, schema)
        able &= access.find_schema_users(AFTER_SET_ROLE, schema)
    return has, able
