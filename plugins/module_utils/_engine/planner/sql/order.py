# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compose the statements of a plan in execution order, which ``ORDER`` defines."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import groupby
from typing import Callable

from ...common.escaping import require_visible
from ...common.grouping import group_by
from ...common.privileges import KINDS
from ...model import changes as model
from ...model.changes import Change
from ...model.prediction.memberships import sort_into_phases
from ...model.quoting import compose, make_database_comment, to_text
from ...model.roles import RoleRef
from ...model.session_settings import compose_set_role
from ...model.statement import ByKind, Section, Statement, sort_by_role
from .defaults import compose_defaults
from .memberships import compose_membership_grants, compose_membership_revokes
from .owners import compose_transfers
from .privileges import LOCKS_NAMED_OBJECTS, Inventory, compose_grants, compose_revokes


def _grant_memberships(changes: ByKind, _inventory: Inventory) -> list[Section]:
    """Grant memberships, after revoking those that would form a cycle with them."""
    phases = sort_into_phases(changes[model.AddMember], changes[model.RemoveMember])
    statements = list(compose_membership_grants(phases.regrants))
    statements += compose_membership_revokes(phases.early_revokes)
    statements += compose_membership_grants(phases.grants)
    return [Section(None, statements)]


def _revoke_memberships(changes: ByKind, _inventory: Inventory) -> list[Section]:
    phases = sort_into_phases(changes[model.AddMember], changes[model.RemoveMember])
    return [Section(None, list(compose_membership_revokes(phases.late_revokes)))]


def _end_transient_memberships(changes: ByKind, _inventory: Inventory) -> list[Section]:
    elsewhere = [change for change in changes[model.TransientMembership] if change.database is not None]
    return [Section(None, [Statement.of(change.compose_revoke(), [change]) for change in elsewhere])]


def _grant_defaults(changes: ByKind, _inventory: Inventory) -> list[Section]:
    return sort_by_role(compose_defaults(changes[model.GrantDefault]))


def _revoke_defaults(changes: ByKind, _inventory: Inventory) -> list[Section]:
    return sort_by_role(compose_defaults(changes[model.RevokeDefault]))


#: The steps of a plan within one database. A class composes its own statements. A function handles changes that share
#: statements or depend on each other.
ORDER: Sequence[type[Change] | Callable[[ByKind, Inventory], Iterable[Section]]] = (
    model.CreateRole,
    model.AlterRole,
    model.SetConfig,
    model.CommentRole,
    model.SetSecurityLabel,
    model.SetPassword,
    _grant_memberships,
    model.CreateSchema,
    model.AlterSchemaOwner,
    compose_transfers,
    compose_grants,
    _grant_defaults,
    _revoke_defaults,
    compose_revokes,
    _revoke_memberships,
    model.TransientMembership,
    model.ReassignOwned,
    model.DropOwned,
    _end_transient_memberships,
    model.DropRole,
)


def compose_statements(
    changes: Iterable[Change], inventory: Inventory, version: int, *, session_role: str | None = None
) -> list[Statement]:
    """Return the statements of a plan. Those for other databases come first, because they are committed first.

    Args:
        changes: The changes, in any order.
        inventory: The result of ``count_inventory``. If it is empty, statements name every object.
        version: The server's major version.
        session_role: The role to return to after each SET ROLE, or None for the login itself.

    Raises:
        UnicodeEncodeError: A name is not valid UTF-8.
    """
    by_database = group_by(changes, lambda change: change.database)
    local_changes = by_database.pop(None, [])

    statements: list[Statement] = []
    for database, remote_changes in by_database.items():
        for statement in _compose_database(remote_changes, {}, session_role):
            statements.append(_assign_to_database(statement, str(database)))

    if version < LOCKS_NAMED_OBJECTS:
        inventory = {}  # The only purpose of ALL ... IN SCHEMA is to avoid locks.
    statements += _compose_database(local_changes, inventory, session_role)
    for statement in statements:
        require_visible(statement.text)
    return statements


def _assign_to_database(statement: Statement, database: str) -> Statement:
    comment = to_text(make_database_comment(database))
    shortened = statement.shortened
    if shortened:
        shortened = f"{comment} {shortened}"
    return statement._replace(text=f"{comment} {statement.text}", shortened=shortened, database=database)


def _compose_database(changes: Iterable[Change], inventory: Inventory, session_role: str | None) -> list[Statement]:
    by_kind: ByKind = defaultdict(list, group_by(changes, type))
    statements: list[Statement] = []
    for step in ORDER:
        sections: Iterable[Section]
        if isinstance(step, type):
            sections = _compose_kind(step, by_kind[step])
        else:
            sections = step(by_kind, inventory)
        statements += switch_roles(sections, session_role, by_kind[model.TransientUsage])
    return statements


def _compose_kind(kind: type[Change], changes: Sequence[Change]) -> list[Section]:
    sections = []
    for composed, covered in kind.compose_all(changes):
        sections.append(Section(covered[0].run_as, [Statement.of(composed, covered)]))
    return sort_by_role(sections)


def switch_roles(
    sections: Iterable[Section], session_role: str | None, usage_grants: Sequence[model.TransientUsage] = ()
) -> Iterator[Statement]:
    """Yield the statements of the sections, enclosed in SET ROLE where they run as another role.

    Args:
        sections: The sections, in execution order.
        session_role: The role to return to, or None for the login itself.
        usage_grants: Schema USAGE that a role is granted only while statements run as that role.
    """
    for run_as, consecutive in groupby(sections, key=lambda section: section.run_as):
        statements: list[Statement] = []
        schemas: set[str] = set()
        for section in consecutive:
            statements += section.statements
            schemas |= section.schemas
        if run_as is None:
            yield from statements
            continue

        grantors = {}
        for usage in usage_grants:
            if usage.role == run_as and usage.schema in schemas:
                grantors[usage.schema] = usage.run_as
        yield from switch_roles(_compose_usage("GRANT USAGE ON SCHEMA {} TO {}", run_as, grantors), session_role)
        yield Statement(compose_set_role(run_as.name))
        yield from statements
        yield Statement(compose_set_role(session_role))
        yield from switch_roles(_compose_usage("REVOKE USAGE ON SCHEMA {} FROM {}", run_as, grantors), session_role)


def _compose_usage(template: str, role: RoleRef, grantors: Mapping[str, RoleRef | None]) -> Iterator[Section]:
    """Yield one statement per grantor. ``grantors`` maps each schema to the role that grants USAGE on it."""
    for grantor, schemas in group_by(sorted(grantors), lambda schema: grantors[schema]).items():
        yield Section(grantor, [Statement.of(compose(template, schemas, role))])


def format_sql(change: Change, *, brief: bool = False) -> str:
    """Return the SQL for a single change, or an empty string if SQL cannot express it.

    Args:
        change: The change.
        brief: Abbreviate long object lists. The result is then for display only.
    """
    if isinstance(change, (model.GrantDefault, model.RevokeDefault)) and change.kind not in KINDS:
        return ""
    try:
        statements = compose_statements([change], {}, 0)
    except UnicodeEncodeError:
        return ""

    texts = []
    for statement in statements:
        texts.append(statement.brief if brief else statement.text)
    text = "; ".join(texts)
    if isinstance(change, model.Revoke) and change.grantor.oid != change.target.owner.oid:
        # The owner's REVOKE does not affect privileges that another role granted.
        return f"{compose_set_role(change.grantor.name)}; {text}; {compose_set_role(None)}"
    return text
