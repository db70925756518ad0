# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Explain the privileges of selected roles, on all objects or on selected tables."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import islice
from typing import NamedTuple

from ..access.planned import PlannedAccess
from ..common.failure import as_failure
from ..common.findings import Finding
from ..common.privileges import COVERS, PUBLIC, is_predefined
from ..model.not_read import require
from ..model.snapshot import Snapshot
from ..planner.decision import Decision
from ..planner.diff.privileges.bound_entries import Lookups
from .answers import Answerer
from .compared_objects import ComparedObjects, compare_objects
from .explainer import Explainer, compare_roles
from .model import EVERYTHING, OWNS, Explanation

#: The privileges on a parent table that reach the rows of its children. INSERT does so only for partitions.
_INHERITANCE_PRIVILEGES = frozenset({"SELECT", "UPDATE", "DELETE", "TRUNCATE", OWNS})
_PARTITION_PRIVILEGES = _INHERITANCE_PRIVILEGES | {"INSERT"}

_TABLE_KINDS = COVERS["table"]


class Answer(NamedTuple):
    """The first explanations that answer a question, and the number of those that follow."""

    explanations: Sequence[Explanation]
    omitted: int


def explain_access(
    role_names: Sequence[str] | None,
    table_names: Sequence[str] | None,
    before: Snapshot,
    decision: Decision,
    lookups: Lookups,
    *,
    is_wanted: Callable[[str], bool] = lambda kind: True,
    limit: int | None = None,
) -> Answer:
    """Return the privileges of roles, with their sources and their statuses.

    Args:
        role_names: The roles. None selects PUBLIC and all roles other than the predefined ones.
        table_names: The tables and views, as ``schema.table``. None selects all objects and the memberships.
        before: The snapshot before the plan, including the objects of all schemas.
        decision: The plan, which may be empty.
        lookups: The resolved names of the manifest's objects.
        is_wanted: Without ``table_names``, tells which values of ``HeldPrivilege.kind`` to report.
        limit: Without ``table_names``, the maximum number of explanations. The others are only counted.

    Raises:
        Failure: A role or table does not exist.
    """
    objects = compare_objects(before, decision)
    problems = list(_check_roles_exist(role_names or (), before, decision.prepared))
    selections = {}
    for position, name in enumerate(table_names or ()):
        selections[name] = _select_table(objects, name)
        if not selections[name]:
            problems.append(_report_missing_table(name, f"tables[{position}]", objects))
    if problems:
        raise as_failure(problems)

    if role_names is None:
        role_names = _list_all_roles(decision.prepared)
    roles = compare_roles(role_names, before, decision)
    explainer = Explainer(decision.desired, before, decision, lookups)
    answerer = Answerer(roles, explainer, PlannedAccess(before, decision.plan.changes))
    if table_names is None:
        wanted = [compared for compared in objects if is_wanted(compared.kind)]
        found, count = answerer.answer(wanted, partial(_select_kind, is_wanted))
        first = list(islice(found, limit))
        return Answer(first, count - len(first))

    explanations: list[Explanation] = []
    for name, selected in selections.items():
        # A predefined role has an item for each kind of relation.
        kinds = {EVERYTHING, *(compared.kind for compared in selected)}
        explanations += answerer.answer(selected, partial(_select_kind, kinds.__contains__), selected)[0]
        for ancestor, privileges in _find_ancestors(before, selected, objects):
            explanations += answerer.answer([ancestor], partial(_select_reaching, ancestor, privileges, name))[0]
    # The items for superusers and predefined roles are the same for every table.
    return Answer(list(dict.fromkeys(explanations)), 0)


def select_existing_tables(names: Sequence[str], before: Snapshot, decision: Decision) -> list[str]:
    """Return those of the ``table_names`` for ``explain_access`` that exist in this database."""
    objects = compare_objects(before, decision)
    return [name for name in names if _select_table(objects, name)]


def _check_roles_exist(names: Sequence[str], before: Snapshot, after: Snapshot) -> Iterator[Finding]:
    for position, name in enumerate(names):
        if name.lower() == PUBLIC or before.role_oid(name) is not None or after.role_oid(name) is not None:
            continue
        message = f'role "{name}" does not exist'
        yield Finding(path=f"roles[{position}]", role=name, message=message, code="object_missing")


def _report_missing_table(name: str, path: str, objects: Iterable[ComparedObjects]) -> Finding:
    hint = None
    if "." not in name:
        hint = "Qualify the name with its schema."
    for compared in objects:
        if compared.kind in _TABLE_KINDS and any(item.name == name for item in compared.objects):
            hint = f'Did you mean "{compared.schema}.{name}"?'
            break
    message = f'table "{name}" does not exist'
    return Finding(path=path, object=f"table {name}", message=message, hint=hint, code="object_missing")


def _list_all_roles(state: Snapshot) -> list[str]:
    names = [role.name for role in state.roles.values() if not is_predefined(role.name)]
    return [PUBLIC, *sorted(names)]


def _select_table(objects: Iterable[ComparedObjects], qualified_name: str) -> list[ComparedObjects]:
    """Return the relations with this name. There can be several, because both parts of a name can contain dots."""
    selected = []
    for compared in objects:
        prefix = f"{compared.schema}."
        if compared.kind not in _TABLE_KINDS or not qualified_name.startswith(prefix):
            continue
        name = qualified_name.removeprefix(prefix)
        matching = [item for item in compared.objects if item.name == name]
        if matching:
            selected.append(replace(compared, objects=matching))
    return selected


def _find_ancestors(
    state: Snapshot, selected: Iterable[ComparedObjects], objects: Iterable[ComparedObjects]
) -> Iterator[tuple[ComparedObjects, frozenset[str]]]:
    """Yield each ancestor of the selected tables, with the privileges on it that reach their rows.

    PostgreSQL checks privileges and row security only for the table that a statement names.
    """
    privileges = _find_ancestor_privileges(state, selected)
    if not privileges:
        return
    for compared in objects:
        if compared.kind != "table":
            continue
        for table in compared.objects:
            if table.oid in privileges:
                yield replace(compared, objects=[table]), privileges[table.oid]


def _find_ancestor_privileges(state: Snapshot, selected: Iterable[ComparedObjects]) -> dict[int, frozenset[str]]:
    pending: deque[int] = deque()
    for compared in selected:
        if compared.kind == "table":
            pending.extend(table.oid for table in compared.objects)
    privileges = {}
    while pending:
        for parent, is_partition in require(state.code_use).parents.get(pending.popleft(), ()):
            if parent not in privileges:
                privileges[parent] = _PARTITION_PRIVILEGES if is_partition else _INHERITANCE_PRIVILEGES
                pending.append(parent)
    return privileges


def _select_kind(is_wanted: Callable[[str], bool], explanation: Explanation) -> Explanation | None:
    return explanation if is_wanted(explanation.held.kind) else None


def _select_reaching(
    ancestor: ComparedObjects, privileges: frozenset[str], child: str, explanation: Explanation
) -> Explanation | None:
    """Return the explanation of a privilege on an ancestor if it reaches the rows of ``child``."""
    if explanation.held.kind != "table" or explanation.held.privilege not in privileges:
        return None
    # Name the ancestor even if a predefined role covers all tables.
    held = explanation.held._replace(schema=ancestor.schema)
    return explanation._replace(held=held, objects=tuple(ancestor.objects), whole=False, child=child)
