# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compose the statements of a plan in their order. Read ``ORDER`` from top to bottom."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from typing import Callable

from ...common.grouping import group_by
from ...common.privileges import KINDS
from ...model import changes as model
from ...model.changes import Change
from ...model.quoting import compose, make_database_comment, to_text
from ...model.session_settings import compose_set_role
from ...model.statement import ByKind, Section, Statement, sort_by_role
from .defaults import compose_defaults
from .memberships import add_members, remove_member, sort_into_steps
from .privileges import LOCKS_NAMED_OBJECTS, Inventory, compose_grants, compose_revokes


def _add_members(changes: ByKind, _inventory: Inventory) -> Iterator[Section]:
    """Add members. Removals run first if an addition would be circular with them."""
    ahead, early, additions, _late = sort_into_steps(changes[model.AddMember], changes[model.RemoveMember])
    yield Section(None, [*add_members(ahead), *_remove(early), *add_members(additions)])


def _remove_members(changes: ByKind, _inventory: Inventory) -> Iterator[Section]:
    *_before, late = sort_into_steps(changes[model.AddMember], changes[model.RemoveMember])
    yield Section(None, _remove(late))


def _remove(removals: Iterable[model.RemoveMember]) -> list[Statement]:
    return [Statement.of(remove_member(change), (change,)) for change in removals]


#: In each database, all changes of one kind run before those of the next. A function stands for changes that share
#: statements with others or depend on them.
ORDER: Sequence[type[Change] | Callable[[ByKind, Inventory], Iterable[Section]]] = (
    model.CreateRole,
    model.AlterRole,
    model.SetConfig,
    model.CommentRole,
    model.SetPassword,
    _add_members,
    model.CreateSchema,
    model.AlterSchemaOwner,
    compose_grants,
    lambda changes, _inventory: sort_by_role(compose_defaults(changes[model.GrantDefault])),
    lambda changes, _inventory: sort_by_role(compose_defaults(changes[model.RevokeDefault])),
    compose_revokes,
    _remove_members,
    model.ReassignOwned,
    model.DropOwned,
    model.DropRole,
)


def compose_statements(
    changes: Iterable[Change], inventory: Inventory, version: int, *, session_role: str | None = None
) -> list[Statement]:
    """Return the statements of a plan. Those of other databases come first, because they are committed before the rest.

    ``inventory``: what ALL ... IN SCHEMA would reach; without it, statements name every object.
    """
    by_database = group_by(changes, lambda change: change.database)
    own = by_database.pop(None, [])
    statements: list[Statement] = []
    for database, elsewhere in by_database.items():
        comment = to_text(make_database_comment(str(database)))
        for statement in _compose_database(elsewhere, {}, session_role):
            text, shortened = f"{comment} {statement.text}", statement.shortened and f"{comment} {statement.shortened}"
            statements.append(statement._replace(text=text, shortened=shortened, database=database))
    return statements + _compose_database(own, inventory if version >= LOCKS_NAMED_OBJECTS else {}, session_role)


def _compose_database(changes: Iterable[Change], inventory: Inventory, session_role: str | None) -> list[Statement]:
    by_kind: ByKind = defaultdict(list, group_by(changes, type))
    statements: list[Statement] = []
    for step in ORDER:
        sections = _compose_each(step, by_kind[step]) if isinstance(step, type) else step(by_kind, inventory)
        statements += switch_roles(sections, session_role, by_kind[model.TransientUsage])
    return statements


def _compose_each(kind: type[Change], changes: Sequence[Change]) -> list[Section]:
    return sort_by_role(Section(made[0].run_as, [Statement.of(sql, made)]) for sql, made in kind.compose_all(changes))


def switch_roles(
    sections: Iterable[Section], session_role: str | None, lends: Sequence[model.TransientUsage] = ()
) -> Iterator[Statement]:
    """Return statements with the switches to the roles that run them, and back to that of the run."""
    for run_as, group in groupby(sections, key=lambda section: section.run_as):
        same = list(group)
        statements = [statement for section in same for statement in section.statements]
        if run_as is None:
            yield from statements
            continue
        schemas = {schema for section in same for schema in section.schemas}
        lenders = {lend.schema: lend.run_as for lend in lends if lend.role == run_as and lend.schema in schemas}
        begin, end = (
            [
                Section(lender, [Statement.of(compose(template, lent, run_as))])
                for lender, lent in group_by(sorted(lenders), lenders.__getitem__).items()
            ]
            for template in ("GRANT USAGE ON SCHEMA {} TO {}", "REVOKE USAGE ON SCHEMA {} FROM {}")
        )
        yield from switch_roles(begin, session_role)
        yield Statement(compose_set_role(run_as.name))
        yield from statements
        yield Statement(compose_set_role(session_role))
        yield from switch_roles(end, session_role)


def write_sql(change: Change, *, brief: bool = False) -> str:
    """Return the SQL that makes a single change, or nothing if no statement can. ``brief``: only to be read."""
    if isinstance(change, (model.GrantDefault, model.RevokeDefault)) and change.kind not in KINDS:
        return ""
    try:
        statements = compose_statements([change], {}, 0)
    except UnicodeEncodeError:
        return ""  # a name is not valid UTF-8
    text = "; ".join(statement.brief if brief else statement.text for statement in statements)
    if isinstance(change, model.Revoke) and change.grantor.oid != change.target.owner.oid:
        # An owner's REVOKE does not reach what another grantor gave.
        return f"{compose_set_role(change.grantor.name)}; {text}; {compose_set_role(None)}"
    return text
