# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Flag the losses of undeclared access that another tool may have granted on purpose."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence

from ...common.display_names import join_roles, pluralize
from ...common.grouping import group_by, select
from ...common.privileges import is_system_schema
from ...model.change_kinds.privileges import name_grantee
from ...model.changes import Change, RemoveMember, Revoke, RevokeDefault
from ...model.desired_state import DesiredState
from ...planner.diff.scope import Scope
from ...planner.leftovers import removes_undeclared
from .lines import Action, EventLine, Tenses
from .wording import join_schemas


def list_unlisted_losses(changes: Sequence[Change], desired: DesiredState, scope: Scope) -> list[EventLine]:
    """Return the lines for the losses of external roles and, if complete, in undeclared groups and unlisted schemas."""
    lines = list(_list_external(changes, desired))
    if scope.complete:
        lines += [*_list_groups(changes, desired), *_list_schemas(changes, scope)]
    return lines


def _list_external(changes: Sequence[Change], desired: DesiredState) -> Iterator[EventLine]:
    """Yield a line for the external roles that a REVOKE names, because readers take that key for "hands off"."""
    names = set()
    for change in changes:
        if isinstance(change, (Revoke, RevokeDefault)) and removes_undeclared(change) and not change.entry_expired:
            names.add(change.grantee.name)
        elif isinstance(change, RemoveMember) and (change.option == "admin" or not _is_routine(change, desired)):
            names.add(change.member.name)
    roles = tuple(sorted(name for name in names & desired.roles.keys() if desired.roles[name].external))
    if roles:
        loss = "undeclared access despite external: true (declare the access, or name the role only in ignore_roles)"
        yield _describe(roles, loss, "role", roles)


def _is_routine(removal: RemoveMember, desired: DesiredState) -> bool:
    has_ended = removal.entry_expired or removal.temporary or removal.member.name in desired.removed_users
    return bool(has_ended or removal.option or removal.replaced)


def _list_groups(changes: Sequence[Change], desired: DesiredState) -> Iterator[EventLine]:
    members: dict[str, set[str]] = defaultdict(set)
    for removal in select(changes, RemoveMember):
        if not (_is_routine(removal, desired) or removal.group.name in desired.roles):
            members[removal.group.name].add(removal.member.name)
    for roles, names in _group_by_roles(members).items():
        loss = f"membership in undeclared {pluralize('group', len(names))} {join_roles(names)}"
        yield _describe(roles, loss, "role", names)


def _list_schemas(changes: Sequence[Change], scope: Scope) -> Iterator[EventLine]:
    grantees: dict[str, set[str]] = defaultdict(set)
    for change in changes:
        if not (isinstance(change, (Revoke, RevokeDefault)) and removes_undeclared(change)):
            continue
        schema = change.target.containing_schema if isinstance(change, Revoke) else change.schema
        if schema is not None and (schema in scope.unlisted or schema in scope.built_in):
            grantees[schema].add(name_grantee(change.grantee))
    for roles, found in _group_by_roles(grantees).items():
        for is_system, names in group_by(found, is_system_schema).items():
            loss = f"privileges in unlisted {pluralize('schema', len(names))} {join_schemas(names)}"
            if not is_system:
                loss += " (use ignore_schemas for a schema that another tool manages)"
            yield _describe(roles, loss, "schema", names)


def _group_by_roles(roles_by_name: Mapping[str, Collection[str]]) -> Mapping[tuple[str, ...], Sequence[str]]:
    return group_by(sorted(roles_by_name), lambda name: tuple(sorted(roles_by_name[name])))


def _describe(roles: tuple[str, ...], loss: str, kind: str, names: Sequence[str]) -> EventLine:
    predicate = Tenses(f"will lose {loss}", f"lost {loss}")
    return EventLine(Action.UNLISTED, join_roles(roles), predicate, roles, kind, tuple(names), dangerous=True)
