# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compose and order the statements that grant and revoke role memberships."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Any, NamedTuple

from ...common.grouping import group_by
from ...model.changes import AddMember, RemoveMember
from ...model.quoting import compose
from ...model.snapshot import MEMBERSHIP_OPTIONS, RoleRef
from ...model.statement import Statement


class MembershipPhases(NamedTuple):
    """Membership changes in the four phases in which they run.

    Attributes:
        regrants: Grants that preserve memberships which the early revokes would otherwise remove.
        early_revokes: Revokes without which a grant would create a membership cycle.
        grants: All other grants.
        late_revokes: All other revokes. They run after the plan's privilege changes.
    """

    regrants: list[AddMember]
    early_revokes: list[RemoveMember]
    grants: list[AddMember]
    late_revokes: list[RemoveMember]


class _Form(NamedTuple):
    """The properties that membership grants must have in common to share a statement."""

    group: RoleRef
    with_clause: str
    grantor: RoleRef | None


def sort_into_phases(additions: Iterable[AddMember], removals: Iterable[RemoveMember]) -> MembershipPhases:
    """Assign membership changes to phases. Within a phase, a membership is revoked before those it depends on."""
    phases = MembershipPhases([], [], [], [])
    for removal in sorted(removals, key=_rank_removal):
        if removal.early:
            phases.early_revokes.append(removal)
        else:
            phases.late_revokes.append(removal)

    early_groups = {removal.group.oid for removal in phases.early_revokes}
    future_admins: set[tuple[int, int]] = set()
    for addition in additions:
        group = addition.group.oid
        grantor_is_pending = addition.grantor is not None and (group, addition.grantor.oid) in future_admins
        if addition.exists and group in early_groups and not grantor_is_pending:
            phases.regrants.append(addition)
            continue
        phases.grants.append(addition)
        if addition.options.get("admin"):
            future_admins.add((group, addition.member.oid))
    return phases


def _rank_removal(change: RemoveMember) -> tuple[Any, ...]:
    return change.late, -change.depth, change.group.name, change.member.name


def compose_membership_grants(changes: Iterable[AddMember]) -> Iterator[Statement]:
    """Yield one GRANT for each combination of group, options and grantor."""
    for form, similar in group_by(changes, _get_form).items():
        members = [change.member for change in similar]
        statement = compose("GRANT {} TO {}" + form.with_clause, form.group, members)
        yield Statement.of(_add_grantor(statement, form.grantor), tuple(similar))


def compose_membership_revokes(changes: Sequence[RemoveMember]) -> Iterator[Statement]:
    """Yield one REVOKE for each membership or membership option."""
    for change in changes:
        template = "REVOKE {} FROM {}"
        if change.option:
            template = f"REVOKE {change.option.upper()} OPTION FOR {{}} FROM {{}}"
        statement = compose(template, change.group, change.member)
        yield Statement.of(_add_grantor(statement, change.grantor), (change,))


def _get_form(change: AddMember) -> _Form:
    options = []
    for name in MEMBERSHIP_OPTIONS:
        if name in change.options:
            options.append(f"{name} {change.options[name]}".upper())

    with_clause = ""
    if options == ["ADMIN TRUE"]:
        with_clause = " WITH ADMIN OPTION"  # PostgreSQL 14 and 15 accept only this spelling.
    elif options:
        with_clause = " WITH " + ", ".join(options)
    return _Form(change.group, with_clause, change.grantor)


def _add_grantor(statement: Any, grantor: RoleRef | None) -> Any:
    if grantor is None:
        return statement
    return statement + compose(" GRANTED BY {}", grantor)
