# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compose ALTER DEFAULT PRIVILEGES statements. Schemas and grantees with the same privileges share a statement."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from ...common.driver import sql
from ...common.grouping import group_by
from ...common.privileges import KINDS, sort_privileges
from ...model.changes import DefaultChange, GrantDefault
from ...model.quoting import compose
from ...model.roles import RoleRef
from ...model.statement import Section, Statement, sort_roles


class _Form(NamedTuple):
    """The properties that changes must have in common to share a statement.

    Attributes:
        run_as: The role that runs the statement, or None for the admin login.
        owner: The role in the FOR ROLE clause.
        is_global: Whether the statement has no IN SCHEMA clause.
        action: The GRANT or REVOKE clause, with a placeholder for the grantees.
    """

    run_as: RoleRef | None
    owner: RoleRef
    is_global: bool
    action: str


def compose_defaults(changes: Iterable[DefaultChange]) -> Iterator[Section]:
    """Yield the statements that grant and revoke default privileges, one per section."""
    for form, similar in group_by(sorted(changes, key=_rank_change), _get_form).items():
        by_schema = group_by(similar, lambda change: change.schema)
        schemas_by_grantees: dict[tuple[RoleRef, ...], list[str | None]] = {}
        for schema, in_schema in by_schema.items():
            grantees = sort_roles(change.grantee for change in in_schema)
            schemas_by_grantees.setdefault(grantees, []).append(schema)

        for grantees, schemas in schemas_by_grantees.items():
            covered: list[DefaultChange] = []
            for schema in schemas:
                covered += by_schema[schema]
            yield Section(form.run_as, [_compose_statement(form, schemas, grantees, covered)])


def _rank_change(change: DefaultChange) -> tuple[str, ...]:
    """Return a sort key that uses the names of the roles, because new roles have no OIDs yet."""
    return change.owner.name, change.schema or "", change.kind, change.grantee.name


def _get_form(change: DefaultChange) -> _Form:
    return _Form(change.run_as, change.owner, change.schema is None, _write_action(change))


def _write_action(change: DefaultChange) -> str:
    privileges = ", ".join(sort_privileges(change.privileges, change.kind))
    subject = f"{privileges} ON {KINDS[change.kind].plural}"
    if isinstance(change, GrantDefault):
        if change.with_grant_option:
            return f"GRANT {subject} TO {{}} WITH GRANT OPTION"
        return f"GRANT {subject} TO {{}}"
    if change.option_only:
        return f"REVOKE GRANT OPTION FOR {subject} FROM {{}}"
    return f"REVOKE {subject} FROM {{}}"


def _compose_statement(
    form: _Form, schemas: Sequence[str | None], grantees: Sequence[RoleRef], changes: Sequence[DefaultChange]
) -> Statement:
    in_schema = sql.SQL("")
    if not form.is_global:
        in_schema = compose(" IN SCHEMA {}", schemas)
    template = "ALTER DEFAULT PRIVILEGES FOR ROLE {}{} " + form.action
    return Statement.of(compose(template, form.owner, in_schema, grantees), changes)
