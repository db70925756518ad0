# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Distinguish the privilege paths that a plan introduces from those that already exist."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from functools import cached_property
from typing import NamedTuple

from ...access.effective import EffectiveAccess
from ...access.grants import OWNS
from ...access.role_sets import AFTER_SELF_GRANT, IMMEDIATE, RoleSet, split_roles
from ...model.object_links import ObjectLinks
from ...model.policy import Assertion
from .paths import PrivilegePath
from .search import PathFinder
from .subjects import find_subjects


class _Identity(NamedTuple):
    """The attributes that identify a path on both sides of a plan."""

    claim: str
    code: str
    kind: str = ""
    label: str = ""
    column: str | None = None


class Baseline:
    """The access before a plan. It is searched only if an assertion fails after the plan.

    Attributes:
        access: The effective access.
    """

    def __init__(self, before: EffectiveAccess, links: ObjectLinks) -> None:
        self.access = before
        self._links = links

    def find_existing(self, assertion: Assertion, paths: Sequence[PrivilegePath]) -> list[RoleSet]:
        """Return, for each path after the plan, the assertion's subjects that already had the same access."""
        subjects = find_subjects(assertion, self.access)
        old_roles: dict[_Identity, RoleSet] = defaultdict(int)
        old_subjects: dict[_Identity, RoleSet] = defaultdict(int)
        for path in self.finder.find_paths(assertion):
            identity = _list_identities(path)[0]
            old_roles[identity] |= path.roles
            old_subjects[identity] |= subjects.find_users(path)

        # Superusers and their members had all access, although no path lists it.
        superusers = self._find_superuser_members()
        existing = []
        gaining: RoleSet = 0
        for path in paths:
            had_access = superusers
            subjects_with_access = superusers & subjects.all
            for identity in _list_identities(path):
                had_access |= old_roles.get(identity, 0)
                subjects_with_access |= old_subjects.get(identity, 0)
            gaining |= path.roles & ~had_access
            existing.append(subjects_with_access)

        # A path that runs code as a role is new if that role gains access, even though the path itself is unchanged.
        gaining = _add_delegates(gaining, paths)
        for position, path in enumerate(paths):
            if path.runs_as & gaining:
                existing[position] = 0
        return existing

    @cached_property
    def finder(self) -> PathFinder:
        """The search for paths, which all evaluations against this baseline share."""
        return PathFinder(self.access, self._links)

    def _find_superuser_members(self) -> RoleSet:
        roles = self.access.roles
        members = 0
        for superuser in split_roles(roles.superusers[IMMEDIATE]):
            members |= roles.find_reaching(AFTER_SELF_GRANT, superuser)
        return members


def _list_identities(path: PrivilegePath) -> list[_Identity]:
    """Return a path's identity, followed by those of the paths that include it: on the whole table, and as owner."""
    if path.target is None:
        return [_Identity(path.claim, path.code)]
    key = path.target.key
    on_object = _Identity(path.claim, path.code, key.kind, path.target.label)
    return [on_object._replace(column=key.column), on_object, on_object._replace(claim=OWNS)]


def _add_delegates(roles: RoleSet, paths: Sequence[PrivilegePath]) -> RoleSet:
    """Return ``roles`` and all roles that can act as one of them through ``paths``, transitively."""
    delegates: dict[RoleSet, RoleSet] = defaultdict(int)
    for path in paths:
        delegates[path.runs_as] |= path.roles
    pending = roles
    while pending:
        reached = 0
        for role in split_roles(pending):
            reached |= delegates.get(role, 0)
        pending = reached & ~roles
        roles |= reached
    return roles
