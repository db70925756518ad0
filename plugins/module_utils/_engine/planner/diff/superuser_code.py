# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find views and functions through which other roles can use a superuser's rights although no rule names them.

If a superuser runs a migration that recreates a view, every role with a wildcard can read through it what only the
superuser can read. If everything belongs to a superuser, this is intended. So only two cases count: what this plan
grants, and objects of superusers in a schema of an ordinary role.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence, Set

from ...catalog.superuser_code import SuperuserCode
from ...common.patterns import is_pattern
from ...common.privileges import is_predefined
from ...common.problems import join_names
from ...model.changes import Change, Grant, Revoke
from ...model.policy import Policy
from ...model.snapshot import Object, Snapshot
from .scope import Scope

_KINDS = ("view", "function")


def find_superuser_code(
    policy: Policy, state: Snapshot, scope: Scope, changes: Sequence[Change]
) -> Mapping[SuperuserCode, Set[int]]:
    """Return the views and functions of superusers that other roles can use after the plan, with these roles."""
    superusers = {role.oid for role in state.roles.values() if role.superuser}
    named = {
        (kind, rule.schema, str(rule.name).partition("(")[0])
        for rule in policy.grants
        for kind in rule.kinds
        if not is_pattern(rule.name)
    }
    users: dict[SuperuserCode, set[int]] = defaultdict(set)

    def add(kind: str, schema: str, objects: Iterable[Object], owner: int, grantees: Set[int]) -> None:
        others = grantees - superusers
        for item in objects if others else ():
            if (kind, schema, item.name) not in named:
                users[SuperuserCode(kind, item.oid, f"{schema}.{item.label}", owner)] |= others

    for change in changes:
        if isinstance(change, Grant) and not (change.compensating or change.transient or change.target.extension):
            kind, schema, objects, owner = change.target[:4]
            if kind in _KINDS and owner.oid in superusers:
                add(kind, str(schema), objects, owner.oid, {change.grantee.oid})
    for group in state.groups:
        if group.kind not in _KINDS or group.owner not in superusers or group.extension or group.column is not None:
            continue
        parent = state.schemas[group.schema or 0]
        untrusted_owner = parent.owner not in superusers and not is_predefined(state.ref(parent.owner).name)
        if parent.name in scope.schemas and untrusted_owner:
            add(group.kind, parent.name, group.members.objects(), group.owner, group.acl.grantees().keys())
    return _without_revoked(users, changes)


def _without_revoked(
    users: Mapping[SuperuserCode, Set[int]], changes: Sequence[Change]
) -> Mapping[SuperuserCode, Set[int]]:
    """Return the users of each object, without those that the plan revokes privileges on it from."""
    revoked = {
        (change.target.kind, item.oid, change.grantee.oid)
        for change in changes
        if isinstance(change, Revoke) and not change.option_only
        for item in change.target.objects
    }
    remaining = {
        code: {user for user in roles if (code.kind, code.oid, user) not in revoked} for code, roles in users.items()
    }
    return {code: roles for code, roles in remaining.items() if roles}


def find_granted_relations(changes: Iterable[Change]) -> Mapping[int, Set[int]]:
    """Return the relations that a plan lets each role read. Roles and relations are OIDs."""
    granted: dict[int, set[int]] = defaultdict(set)
    for change in changes:
        if isinstance(change, Grant) and "SELECT" in change.privileges and not change.target.columns:
            granted[change.grantee.oid].update(item.oid for item in change.target.objects)
    return granted


def warn_about_superuser_code(users: Mapping[SuperuserCode, Set[int]], state: Snapshot) -> list[str]:
    """Return one warning for each superuser."""
    by_owner: dict[str, list[str]] = defaultdict(list)
    for code, roles in sorted(users.items()):
        names = ", ".join(sorted(state.ref(role).name for role in roles))
        by_owner[state.ref(code.owner).name].append(f"{code.kind} {code.label} for {names}")
    return [
        f"others can use the rights of {owner}, which is a superuser, through what no rule names: "
        f"{join_names(texts, comma='; ')}"
        for owner, texts in by_owner.items()
    ]
