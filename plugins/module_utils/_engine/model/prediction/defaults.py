# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Predict default privileges, which have a global layer and a layer for each schema."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Optional

from ...common.grouping import select
from ..acl import Acl, MutableEntries, default_acl, drop_roles
from ..changes import Change, DefaultChange, GrantDefault, RevokeDefault
from ..objects import DefaultAcl
from ..snapshot import Snapshot
from .acls import apply_change
from .retirements import RetiringRoles

#: An owner's OID, a schema name (None for the global layer), and an object kind.
Layer = tuple[int, Optional[str], str]


def read_layers(snapshot: Snapshot) -> dict[Layer, Acl]:
    """Return the ACL of each layer that has a row in pg_default_acl."""
    layers: dict[Layer, Acl] = {}
    for row in snapshot.default_acls:
        if row.schema is None:
            layers[row.owner, None, row.kind] = row.acl
        elif row.schema in snapshot.schemas:
            layers[row.owner, snapshot.schemas[row.schema].name, row.kind] = row.acl
    return layers


def find_layer_acl(layer: Layer, layers: Mapping[Layer, Acl], version: int) -> Acl:
    """Return a layer's ACL from ``layers``, or the ACL that applies if the layer has no row."""
    if layer in layers:
        return layers[layer]
    owner, schema, kind = layer
    if schema is None:
        return default_acl(kind, owner, version)
    return Acl()


def change_layers(
    layers: Mapping[Layer, Acl], changes: Iterable[Change], version: int
) -> dict[Layer, tuple[MutableEntries, MutableEntries]]:
    """Return the ACL entries before and after a plan, for each layer that it changes."""
    changes = list(changes)
    grants_first: list[DefaultChange] = [*select(changes, GrantDefault), *select(changes, RevokeDefault)]
    entries: dict[Layer, tuple[MutableEntries, MutableEntries]] = {}
    for change in grants_first:
        layer = (change.owner.oid, change.schema, change.kind)
        if layer not in entries:
            acl = find_layer_acl(layer, layers, version)
            entries[layer] = (dict(acl.entries), dict(acl.entries))
        _before, after = entries[layer]
        apply_change(after, change)
    return entries


def predict_default_acls(state: Snapshot, changes: Iterable[Change], retiring: RetiringRoles) -> tuple[DefaultAcl, ...]:
    """Return the default privileges that the plan leaves, without those of dropped roles and dropped schemas."""
    layers = read_layers(state)
    for layer, (_old_entries, new_entries) in change_layers(layers, changes, state.server.version).items():
        layers[layer] = Acl(new_entries)

    default_acls = []
    for (owner, schema_name, kind), acl in layers.items():
        if owner in retiring.roles:
            continue
        schema_oid = None
        if schema_name is not None:
            schema = state.schema_named(schema_name)
            if schema is None:
                continue
            schema_oid = schema.oid
        default_acls.append(DefaultAcl(owner, schema_oid, kind, Acl(drop_roles(acl.entries, retiring.roles))))
    return tuple(default_acls)
