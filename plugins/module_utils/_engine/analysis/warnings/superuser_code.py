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
from collections.abc import Container, Mapping, Sequence, Set
from typing import NamedTuple

from ...access.grants import Grants
from ...access.object_lookup import ObjectLookup
from ...access.role_sets import EVERY_ROLE, IMMEDIATE
from ...common.findings import Finding, join_names
from ...common.grouping import group_by, select
from ...common.patterns import is_pattern
from ...common.privileges import is_predefined
from ...model.changes import Change, Grant
from ...model.code_use import OwnerCode
from ...model.object_id import ObjectId
from ...model.policy import Policy
from ...model.snapshot import Snapshot

_CODE_KINDS = ("view", "function")


class SuperuserCode(NamedTuple):
    """A view or function that a superuser owns.

    Attributes:
        kind: ``view`` or ``function``.
        label: Its schema-qualified name.
        object_id: Its identity.
        owner: The OID of the superuser.
    """

    kind: str
    label: str
    object_id: ObjectId
    owner: int


def find_superuser_code(
    policy: Policy, after: Snapshot, schemas: Container[str], changes: Sequence[Change]
) -> Mapping[SuperuserCode, Set[int]]:
    """Return the OIDs of the roles that have privileges on each view and function of a superuser after the plan.

    ``schemas`` are the names of the managed schemas.
    """
    superusers = {role.oid for role in after.roles.values() if role.superuser}
    named = _list_named_objects(policy)
    granted: dict[ObjectId, set[int]] = defaultdict(set)
    for grant in select(changes, Grant):
        if grant.target.kind in _CODE_KINDS and not grant.compensating:
            for object_id in grant.target.list_ids():
                granted[object_id].add(grant.grantee.oid)

    users: dict[SuperuserCode, set[int]] = defaultdict(set)
    for group in after.groups:
        if group.kind not in _CODE_KINDS or group.owner not in superusers or group.extension:
            continue
        schema = after.schemas[group.schema or 0]
        has_ordinary_owner = schema.owner not in superusers and not is_predefined(after.ref(schema.owner).name)
        is_suspicious = has_ordinary_owner and schema.name in schemas and group.column is None
        grantees = group.acl.grantees().keys() - superusers
        for item in group.members.objects() if grantees and (is_suspicious or granted) else ():
            object_id = ObjectId.of(group.kind, item.oid)
            roles = grantees if is_suspicious else grantees & granted[object_id]
            if roles and (group.kind, schema.name, item.name) not in named:
                users[SuperuserCode(group.kind, f"{schema.name}.{item.label}", object_id, group.owner)] |= roles
    return users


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


def select_gaining_users(
    users: Mapping[SuperuserCode, Set[int]], code: OwnerCode, after: Snapshot
) -> Mapping[SuperuserCode, Set[int]]:
    """Return the users of SECURITY DEFINER functions, and of views over rows that they cannot read directly."""
    gaining = {each: roles for each, roles in users.items() if each.object_id in code.definers}
    if not code.views:
        return gaining
    grants = Grants(after)
    lookup = ObjectLookup(grants)
    for view, roles in users.items():
        if view.object_id not in code.views:
            continue
        readers = EVERY_ROLE
        for source in code.views[view.object_id]:
            relation = lookup.find_relation(source.oid)
            if source.row_security:
                readers = 0
            elif relation is None:
                readers &= grants.find_granted_by("table", source.acl, "SELECT")
            else:
                readers &= grants.find_granted(IMMEDIATE, relation.group, "SELECT")
        if others := {role for role in roles if not readers & grants.roles.collect([role])}:
            gaining[view] = others
    return gaining


def warn_about_superuser_code(users: Mapping[SuperuserCode, Set[int]], snapshot: Snapshot) -> list[Finding]:
    """Return one warning per superuser for the result of ``select_gaining_users``."""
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
