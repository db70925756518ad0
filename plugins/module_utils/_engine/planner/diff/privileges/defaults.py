# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compare default privileges with the rules: the global layer of each owner, and one layer for each schema.

A row of the global layer holds the complete ACL, and without a row the built-in default applies. A schema's row holds
only what is added to that (PostgreSQL documentation, "pg_default_acl").
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Set
from typing import NamedTuple, Optional

from ....common.grouping import select
from ....common.privileges import DEFAULT_COVERS, KINDS, PUBLIC, PUBLIC_OID
from ....common.problems import Problem
from ....model.acl import Acl, MutableEntries, default_acl
from ....model.changes import Change, GrantDefault, RevokeDefault
from ....model.policy import Policy
from ....model.snapshot import Snapshot
from ..roles.attributes import find_declared_roles
from ..scope import Scope
from .acl_changes import apply_change
from .bound_entries import Grantees, Line, check_server_version, combine, expand_privileges
from .differences import compare_acl

#: Owner, schema name or None for the global layer, and kind.
Layer = tuple[int, Optional[str], str]

#: The kind of default privileges that new objects of each kind get.
_COVERED_BY = {kind: default for default, kinds in DEFAULT_COVERS.items() for kind in kinds}


def read_layers(state: Snapshot) -> dict[Layer, Acl]:
    """Return the layers that have a row in the catalog."""
    layers: dict[Layer, Acl] = {}
    for row in state.default_acls:
        schema = None if row.schema is None else state.schemas.get(row.schema)
        if row.schema is None or schema is not None:
            layers[row.owner, schema.name if schema else None, row.kind] = row.acl
    return layers


def find_layer_acl(layer: Layer, layers: Mapping[Layer, Acl], version: int) -> Acl:
    """Return a layer's ACL, whether it has a row or not."""
    owner, schema, kind = layer
    if layer in layers:
        return layers[layer]
    return default_acl(kind, owner, version) if schema is None else Acl()


def change_layers(
    layers: Mapping[Layer, Acl], changes: Iterable[Change], version: int
) -> dict[Layer, tuple[MutableEntries, MutableEntries]]:
    """Return the entries of each layer that a plan changes, before and after. Grants run before revokes."""
    entries: dict[Layer, tuple[MutableEntries, MutableEntries]] = {}
    changes = list(changes)
    ordered: list[GrantDefault | RevokeDefault] = [
        *select(changes, GrantDefault),
        *select(changes, RevokeDefault),
    ]
    for change in ordered:
        layer = change.owner.oid, change.schema, change.kind
        if layer not in entries:
            acl = find_layer_acl(layer, layers, version)
            entries[layer] = dict(acl.entries), dict(acl.entries)
        apply_change(entries[layer][1], change)
    return entries


class BoundDefaults(NamedTuple):
    """Default rules by layer.

    ``permitted``: those that existing objects may have, too. ``claimed``: the layers that rules of another tool's file
    make managed. ``required``: the owners that the manifest names.
    """

    wanted: Mapping[Layer, Grantees]
    permitted: Mapping[Layer, Grantees]
    claimed: Set[Layer]
    required: Set[int]


def bind_defaults(policy: Policy, state: Snapshot) -> tuple[BoundDefaults, list[Problem]]:
    """Return the default rules for what exists, and what is wrong with them."""
    lines: dict[Layer, list[Line]] = defaultdict(list)
    permitted: dict[Layer, list[Line]] = defaultdict(list)
    claimed: set[Layer] = set()
    required: set[int] = set()
    problems: list[Problem] = []
    for rule in policy.default_privileges:
        problem = check_server_version(rule.privileges, rule.kind, state.server.version, rule.source, default=True)
        if problem:
            problems.append(problem)
            continue
        owner = state.role_oid(rule.owner)
        grantee = PUBLIC_OID if rule.role == PUBLIC else state.role_oid(rule.role)
        if owner is None or grantee is None:
            continue  # reported with the missing roles
        if rule.schema is not None and state.schema_named(rule.schema) is None:
            problems.append(
                Problem(
                    path=rule.source,
                    object=rule.schema,
                    message=f'schema "{rule.schema}" does not exist',
                    hint="Create the schema, or declare it in schemas.",
                    code="object_missing",
                )
            )
            continue
        layer = (owner, rule.schema, rule.kind)
        privileges = expand_privileges(rule.privileges, rule.kind, state.server.version)
        line = Line((grantee,), privileges, rule.source, rule.present, rule.with_grant_option, ended=rule.expired)
        lines[layer].append(line)
        if rule.allows_existing or not rule.implied:
            permitted[layer].append(line)
        if not rule.implied:
            required.add(owner)
        if rule.present and rule.role != PUBLIC and rule.without_implied:
            claimed.add(layer)
    wanted, allowed = ({layer: combine(found) for layer, found in part.items()} for part in (lines, permitted))
    return BoundDefaults(wanted, allowed, claimed, required), problems


def find_allowed(rules: BoundDefaults, owner: int, schema: str | None, kind: str) -> list[Grantees]:
    """Return what declared default privileges allow on existing objects, where it is neither granted nor revoked."""
    layers = [(owner, place, _COVERED_BY.get(kind, "")) for place in (schema, None)]
    return [rules.permitted[layer] for layer in layers if layer in rules.permitted]


def default_changes(
    policy: Policy, state: Snapshot, scope: Scope
) -> tuple[list[GrantDefault | RevokeDefault], list[Problem]]:
    """Return all differences of default privileges; those with ``claimed=False`` are only reported.

    Also return a problem for each rule that cannot be applied.
    """
    rules, problems = bind_defaults(policy, state)
    creators = {schema.create_owner for schema in policy.schemas.values()}
    named = {*rules.required, *(state.role_oid(name) for name in creators if name)}
    declared = find_declared_roles(policy, state)
    layers = read_layers(state)
    changes: list[GrantDefault | RevokeDefault] = []
    for layer in sorted({*rules.wanted, *layers}, key=lambda key: (key[0], key[1] or "", key[1] is not None, key[2])):
        owner, schema, kind = layer
        claims = scope.schemas.get(schema or "", ())
        spares_public = schema is None or schema in scope.spares_public
        claimed = layer in rules.claimed or (bool(claims) and (owner in named or not spares_public))
        managed = bool(claims) or claimed or (schema is None and (owner in named or bool(scope.schemas)))
        acl = find_layer_acl(layer, layers, state.server.version)
        by_public = None if spares_public or kind not in KINDS else KINDS[kind].public
        for found in compare_acl(owner, acl, rules.wanted.get(layer, {}), managed=True, spared={PUBLIC_OID: by_public}):
            is_undeclared = found.grantor is not None and not found.explicit
            if is_undeclared and not managed and found.grantee not in declared:
                continue
            what = (state.ref(owner), schema, kind, state.ref(found.grantee), found.privileges, found.option)
            optional = owner not in named
            if found.grantor is None:
                changes.append(GrantDefault(*what, upgrade=found.upgrade, optional=optional, sources=found.rules))
            else:
                explicit, ended = found.explicit, found.ended
                sources = found.rules if explicit or not claims else claims
                change = RevokeDefault(*what, explicit, claimed or explicit, ended, optional, sources=sources)
                changes.append(change)
    return changes, problems
