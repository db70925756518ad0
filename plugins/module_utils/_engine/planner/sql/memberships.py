# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compose and order the statements that grant and revoke role memberships."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from typing import Any, NamedTuple

from ...common.grouping import group_by
from ...common.privileges import BOOTSTRAP_OID
from ...model.changes import AddMember, RemoveMember
from ...model.quoting import compose
from ...model.roles import MEMBERSHIP_OPTIONS, RoleRef
from ...model.statement import Statement


class _Form(NamedTuple):
    """The properties that membership grants must have in common to share a statement."""

    group: RoleRef
    with_clause: str
    grantor: RoleRef | None


def compose_membership_grants(changes: Iterable[AddMember]) -> Iterator[Statement]:
    """Yield one GRANT for each combination of group, options and grantor."""
    for form, similar in group_by(changes, _get_form).items():
        members = [change.member for change in similar]
        statement = compose("GRANT {} TO {}" + form.with_clause, form.group, members)
        yield Statement.of(_add_grantor(statement, form.grantor), tuple(similar))


def compose_membership_revokes(changes: Sequence[RemoveMember]) -> Iterator[Statement]:
    """Yield one REVOKE for each run of changes that differ only in the member. The order is kept.

    After each statement, the server recomputes the admin login's groups, which include every role that it has created.
    """
    for _form, run in groupby(changes, _get_revoke_form):
        similar = tuple(run)
        change = similar[0]
        template = "REVOKE {} FROM {}"
        if change.option:
            template = f"REVOKE {change.option.upper()} OPTION FOR {{}} FROM {{}}"
        statement = compose(template, change.group, [each.member for each in similar])
        yield Statement.of(_add_grantor(statement, change.grantor if change.names_grantor else None), similar)


def _get_revoke_form(change: RemoveMember) -> tuple[object, ...]:
    if change.grantor is None or change.grantor.oid == BOOTSTRAP_OID:
        # A managed service may refuse to revoke one of its own grants, and the error must be able to say which.
        return (change,)
    return change.group, change.option, change.grantor, change.depth, change.late


def _get_form(change: AddMember) -> _Form:
    options = []
    for name in MEMBERSHIP_OPTIONS:
        if name in change.options:
            options.append(f"{name} {change.options[name]}".upper())

    with_clause = ""
    if options == ["ADMIN TRUE"]:
        with_clause = " WITH ADMIN OPTION"  # PostgreSQL 15 accepts only this spelling.
    elif options:
        with_clause = " WITH " + ", ".join(options)
    return _Form(change.group, with_clause, change.grantor)


def _add_grantor(statement: Any, grantor: RoleRef | None) -> Any:
    if grantor is None:
        return statement
    return statement + compose(" GRANTED BY {}", grantor)
