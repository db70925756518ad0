# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Turn changes in effective access into facts for the summary."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from functools import cache

from ..access.changes import BY_NAME, INDIRECT, ROW_VISIBILITY, AccessChange
from ..access.grants import OWNS
from ..access.role_sets import IMMEDIATE, PUBLIC_BIT, RoleGraph, RoleSet, list_bits
from ..common.privileges import PUBLIC
from .grouping import Fact
from .lines import MEMBERSHIP, Action, Form

_QUALIFIED = (ROW_VISIBILITY, INDIRECT, BY_NAME)


def list_role_names(roles: RoleGraph, members: RoleSet) -> list[str]:
    """Return the names of a set of roles, with ``public`` for PUBLIC."""
    return [roles.names[number] if number else PUBLIC for number in list_bits(members)]


def list_effective_facts(changes: Iterable[AccessChange], roles: RoleGraph, undeclared: RoleSet = 0) -> list[Fact]:
    """Return the facts for changes in effective access.

    Args:
        changes: The result of ``compare_access``, or a selection from it.
        roles: The roles of the snapshot after the plan.
        undeclared: The roles whose losses are marked, because the manifest does not declare them.
    """

    @cache
    def get_names(members: RoleSet) -> frozenset[str]:
        return frozenset(list_role_names(roles, members))

    facts = []
    for change in changes:
        kind, schema, column = change.key
        action = Action.LOSE if change.lost else Action.GAIN
        form = Form(action, kind, change.qualifier, change.creator is not None, change.grant_option, change.no_policy)
        marked = change.roles & undeclared if change.lost else 0
        parts = (
            (form, change.roles & PUBLIC_BIT),
            (form, change.roles & ~PUBLIC_BIT & ~marked),
            (form._replace(undeclared=True), marked),
        )
        names = change.names or ("",)
        qualifier = change.creator or column or ""
        for part_form, members in parts:
            if members:
                for privileges in _split_privileges(change):
                    facts.append(Fact(part_form, get_names(members), privileges, schema or "", names, qualifier))
    return facts


def _split_privileges(change: AccessChange) -> list[frozenset[str]]:
    """Separate ownership from privileges, and membership options from each other, because their wording differs."""
    if change.key[0] == MEMBERSHIP:
        return [frozenset({option}) for option in change.privileges]
    privileges = frozenset(change.privileges)
    return [part for part in (privileges & {OWNS}, privileges - {OWNS}) if part]


def omit_implied_by_public(
    changes: Sequence[AccessChange], logins: RoleSet, grantees: Mapping[tuple[str, str], RoleSet]
) -> list[AccessChange]:
    """Return the changes without the roles that a line about PUBLIC already covers.

    A gain of PUBLIC is a gain of every role. After a loss, some roles may still have the privilege, so those that lose
    it remain listed, except for roles without LOGIN that lose only what a login needs.

    Args:
        changes: The result of ``compare_access``.
        logins: The roles that can log in.
        grantees: The roles that the plan's statements name, by object type and schema. They are always listed there.
    """
    public_gains: dict[object, set[str]] = defaultdict(set)
    for change in changes:
        if change.roles & PUBLIC_BIT and not change.lost and change.qualifier in (IMMEDIATE, *_QUALIFIED):
            public_gains[_get_target(change)].update(change.privileges)

    kept = []
    for change in changes:
        roles = change.roles
        kind, schema, _column = change.key
        listed = PUBLIC_BIT | grantees.get((kind, schema or ""), 0)
        if change.lost and roles & PUBLIC_BIT and change.privileges == ("CONNECT",):
            roles &= listed | logins
        if not change.lost and public_gains[_get_target(change)].issuperset(change.privileges):
            roles &= listed
        if roles:
            kept.append(change._replace(roles=roles))
    return kept


def _get_target(change: AccessChange) -> object:
    # The line about PUBLIC does not cover a role whose line has a different annotation.
    qualification = change.qualifier if change.qualifier in _QUALIFIED else IMMEDIATE
    return change.key, change.names, change.creator, change.no_policy, change.grant_option, qualification
