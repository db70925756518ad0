# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find views and functions that expose a superuser's privileges although no entry names them.

If a superuser runs a migration that recreates a view, every role with a wildcard grant can use that view to read data
with the superuser's privileges. Where a superuser owns everything, this is intended. Therefore, only two cases are
reported: privileges that this plan grants, and a superuser's objects in a schema that an ordinary role owns.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence, Set
from typing import NamedTuple

from ...catalog.superuser_code import SuperuserCode
from ...common.findings import Finding, join_names
from ...common.grouping import group_by, select
from ...common.patterns import is_pattern
from ...common.privileges import is_predefined
from ...model.changes import Change, Grant, Revoke
from ...model.policy import Policy
from ...model.snapshot import Object, Snapshot
from .scope import Scope

_CODE_KINDS = ("view", "function")


class _Exposure(NamedTuple):
    """Views or functions of one superuser in one schema, and the roles that have privileges on them."""

    kind: str
    schema: str
    objects: Iterable[Object]
    owner: int
    grantees: Set[int]


def find_superuser_code(
    policy: Policy, snapshot: Snapshot, scope: Scope, changes: Sequence[Change]
) -> Mapping[SuperuserCode, Set[int]]:
    """Return the superuser-owned views and functions that other roles can use after the plan, with their OIDs."""
    superusers = {role.oid for role in snapshot.roles.values() if role.superuser}
    named = _list_named_objects(policy)
    exposures = list(_find_planned_exposures(changes, superusers))
    exposures += _find_existing_exposures(snapshot, scope, superusers)

    users: dict[SuperuserCode, set[int]] = defaultdict(set)
    for exposure in exposures:
        ordinary_roles = exposure.grantees - superusers
        if not ordinary_roles:
            continue
        for item in exposure.objects:
            if (exposure.kind, exposure.schema, item.name) not in named:
                code = SuperuserCode(exposure.kind, item.oid, f"{exposure.schema}.{item.label}", exposure.owner)
                users[code] |= ordinary_roles
    return _exclude_revoked(users, changes)


def _list_named_objects(policy: Policy) -> set[tuple[str, str | None, str]]:
    """Return the kind, schema and name, without a signature, of each object that an entry names."""
    named = set()
    for entry in policy.grants:
        if is_pattern(entry.name):
            continue
        name = str(entry.name).partition("(")[0]
        for kind in entry.kinds:
            named.add((kind, entry.schema, name))
    return named


def _find_planned_exposures(changes: Sequence[Change], superusers: Set[int]) -> Iterator[_Exposure]:
    for grant in select(changes, Grant):
        target = grant.target
        if grant.compensating or grant.transient or target.extension:
            continue
        if target.kind in _CODE_KINDS and target.owner.oid in superusers:
            yield _Exposure(target.kind, str(target.schema), target.objects, target.owner.oid, {grant.grantee.oid})


def _find_existing_exposures(snapshot: Snapshot, scope: Scope, superusers: Set[int]) -> Iterator[_Exposure]:
    for group in snapshot.groups:
        if group.kind not in _CODE_KINDS or group.owner not in superusers:
            continue
        if group.extension or group.column is not None:
            continue
        schema = snapshot.schemas[group.schema or 0]
        has_ordinary_owner = schema.owner not in superusers and not is_predefined(snapshot.ref(schema.owner).name)
        if schema.name in scope.schemas and has_ordinary_owner:
            yield _Exposure(group.kind, schema.name, group.members.objects(), group.owner, group.acl.grantees().keys())


def _exclude_revoked(
    users: Mapping[SuperuserCode, Set[int]], changes: Sequence[Change]
) -> Mapping[SuperuserCode, Set[int]]:
    """Return the users of each object, except those from which the plan revokes privileges on it."""
    revoked = set()
    for revoke in select(changes, Revoke):
        if revoke.option_only:
            continue
        for item in revoke.target.objects:
            revoked.add((revoke.target.kind, item.oid, revoke.grantee.oid))

    remaining = {}
    for code, roles in users.items():
        remaining_roles = {role for role in roles if (code.kind, code.oid, role) not in revoked}
        if remaining_roles:
            remaining[code] = remaining_roles
    return remaining


def find_granted_relations(changes: Iterable[Change]) -> Mapping[int, Set[int]]:
    """Return the OIDs of the relations on which the changes grant SELECT, by the grantee's OID."""
    granted: dict[int, set[int]] = defaultdict(set)
    for grant in select(changes, Grant):
        if "SELECT" in grant.privileges and not grant.target.columns:
            granted[grant.grantee.oid].update(item.oid for item in grant.target.objects)
    return granted


def warn_about_superuser_code(users: Mapping[SuperuserCode, Set[int]], snapshot: Snapshot) -> list[Finding]:
    """Return one warning per superuser for the result of ``find_superuser_code``."""
    warnings = []
    for owner, codes in group_by(sorted(users), lambda code: snapshot.ref(code.owner).name).items():
        descriptions = []
        roles: set[str] = set()
        for code in codes:
            names = sorted(snapshot.ref(role).name for role in users[code])
            descriptions.append(f"{code.kind} {code.label} for {', '.join(names)}")
            roles.update(names)
        objects = join_names(descriptions, comma="; ")
        warnings.append(
            Finding.warning(
                "superuser_code_exposed",
                f'privileges of superuser "{owner}" are exposed through objects that no entry names: {objects}',
                roles=sorted(roles),
                objects=[f"{code.kind} {code.label}" for code in codes],
            )
        )
    return warnings
