# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Turn changes in effective access into facts for the summary."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence

from ...access.changes import BY_NAME, INDIRECT, ROW_VISIBILITY, AccessChange
from ...access.grants import OWNS
from ...access.role_sets import EVERY_ROLE, IMMEDIATE, PUBLIC_BIT, RoleGraph, RoleSet, list_bits, to_key
from ...common.privileges import PUBLIC
from .grouping import Fact
from .lines import MEMBERSHIP, Action, Form

_QUALIFIED = (ROW_VISIBILITY, INDIRECT, BY_NAME)

#: If more than this many roles would each be repeated on more than this many lines, they get lines of their own.
_MAX_REPETITIONS = 50


def list_role_names(roles: RoleGraph, members: RoleSet) -> list[str]:
    """Return the names of a set of roles, with ``public`` for PUBLIC."""
    return [roles.names[number] if number else PUBLIC for number in list_bits(members)]


def list_effective_facts(changes: Sequence[AccessChange], roles: RoleGraph, undeclared: RoleSet = 0) -> list[Fact]:
    """Return the facts for changes in effective access.

    Args:
        changes: The result of ``compare_access``, or a selection from it.
        roles: The roles of the snapshot after the plan.
        undeclared: The roles whose losses are marked, because the manifest does not declare them.
    """
    names_by_key: dict[bytes, frozenset[str]] = {}

    def get_names(members: RoleSet) -> frozenset[str]:
        key = to_key(members)
        if key not in names_by_key:
            names_by_key[key] = frozenset(list_role_names(roles, members))
        return names_by_key[key]

    facts = []
    for change in _separate_shared_roles(changes):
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


def _separate_shared_roles(changes: Sequence[AccessChange]) -> Sequence[AccessChange]:
    """Split the changes between the roles that take part in many of them and the other roles.

    If a large group can read the schema of every tenant, its members would otherwise be listed with each tenant's own
    roles. Separately, their changes merge into a few lines.
    """
    shared = _find_repeated_roles(change.roles for change in changes)
    if len(list(list_bits(shared))) <= _MAX_REPETITIONS:
        return changes
    separated = []
    for change in changes:
        for roles in (change.roles & shared, change.roles & ~shared):
            if roles:
                separated.append(change._replace(roles=roles))
    return separated


def _find_repeated_roles(role_sets: Iterable[RoleSet]) -> RoleSet:
    """Return the roles that are in more than ``_MAX_REPETITIONS`` distinct sets."""
    distinct = {to_key(roles): roles for roles in role_sets}
    # Item n holds the roles that are in at least n of the sets so far.
    in_at_least = [EVERY_ROLE] + [0] * (_MAX_REPETITIONS + 1)
    for roles in distinct.values():
        for count in reversed(range(1, len(in_at_least))):
            in_at_least[count] |= in_at_least[count - 1] & roles
    return in_at_least[-1]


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
