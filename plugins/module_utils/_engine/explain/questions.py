# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Explain the privileges of named roles, and list the roles that have privileges on named objects."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from ..common.privileges import COVERS, KINDS, PUBLIC, is_predefined
from ..common.problems import INSUFFICIENT_PRIVILEGE, Problem
from ..model.snapshot import Snapshot
from ..planner.decision import Decision
from ..planner.diff.privileges.bound_entries import Lookups
from ..planner.projection.access import PlannedAccess
from .compared_objects import ComparedObjects, compare_objects
from .explainer import Explainer, compare_roles
from .model import EVERYTHING, OWNS, ComparedRole, Explanation
from .usability import mark_unusable

#: The privileges on a parent table that reach the rows of its children. INSERT does so only for partitions.
_INHERITANCE_PRIVILEGES = frozenset({"SELECT", "UPDATE", "DELETE", "TRUNCATE", OWNS})
_PARTITION_PRIVILEGES = _INHERITANCE_PRIVILEGES | {"INSERT"}


class _ObjectQuestion(NamedTuple):
    """A question such as ``table shop.orders``. ``schema`` is None for objects outside schemas."""

    type: str
    schema: str | None
    name: str

    @property
    def kinds(self) -> tuple[str, ...]:
        return COVERS[self.type]

    @property
    def qualified_name(self) -> str:
        if self.schema is None:
            return self.name
        return f"{self.schema}.{self.name}"


def explain_access(
    questions: Sequence[str], before: Snapshot, decision: Decision, lookups: Lookups, access: PlannedAccess | None
) -> tuple[tuple[Explanation, ...], list[Problem]]:
    """Explain the privileges of roles, and the privileges on objects.

    Args:
        questions: Role names, and objects such as ``table shop.orders``.
        before: The catalog before the plan, including the objects of all schemas.
        decision: The plan.
        lookups: The resolved names of the manifest's objects.
        access: The effective access around the plan, if the caller has already computed it.

    Returns:
        The explanations, and a problem for each role or object that does not exist. There are no explanations if there
        are problems, or if the plan has any problem other than missing privileges of the admin login.
    """
    role_names, object_questions = _parse_questions(questions, decision.after)
    problems = list(_check_roles_exist(role_names, before, decision.after))
    objects = compare_objects(before, decision)
    selections = {question: _select(objects, question) for question in object_questions}
    for question, selected in selections.items():
        if not selected:
            problems.append(_report_missing_object(question, objects))
    if problems or any(problem.code != INSUFFICIENT_PRIVILEGE for problem in decision.problems):
        return (), problems

    explainer = Explainer(decision.desired, before, decision, lookups)
    if access is None:
        access = PlannedAccess(before, decision)
    explanations = []
    if role_names:
        roles = compare_roles(role_names, before, decision)
        explanations = mark_unusable(explainer.explain(roles, objects), access)

    all_roles = _list_all_roles(before, decision)
    for question, selected in selections.items():
        kinds = (*question.kinds, EVERYTHING)
        on_object = [item for item in explainer.explain(all_roles, selected) if item.held.kind in kinds]
        explanations.extend(mark_unusable(on_object, access, selected))
        for ancestor, privileges in _find_ancestors(before, selected, objects):
            on_ancestor = explainer.explain(all_roles, [ancestor])
            reaching = _select_reaching(on_ancestor, ancestor, privileges, question.qualified_name)
            explanations.extend(mark_unusable(reaching, access))
    return tuple(explanations), []


def _parse_questions(questions: Iterable[str], state: Snapshot) -> tuple[list[str], list[_ObjectQuestion]]:
    """Separate role names from questions about objects. An existing role takes precedence."""
    role_names = []
    object_questions = []
    for text in questions:
        question = _parse_object_question(text)
        if question is None or state.role_oid(text) is not None:
            role_names.append(text)
        else:
            object_questions.append(question)
    return role_names, object_questions


def _parse_object_question(text: str) -> _ObjectQuestion | None:
    object_type, _space, name = text.partition(" ")
    if object_type not in COVERS or not name:
        return None
    kind = KINDS[COVERS[object_type][0]]
    if kind.in_schema and "." in name:
        schema, _dot, name = name.partition(".")
        return _ObjectQuestion(object_type, schema, name)
    return _ObjectQuestion(object_type, None, name)


def _check_roles_exist(names: Sequence[str], before: Snapshot, after: Snapshot) -> Iterator[Problem]:
    for position, name in enumerate(names):
        if name.lower() == PUBLIC or before.role_oid(name) is not None or after.role_oid(name) is not None:
            continue
        yield Problem(
            path=f"explain[{position}]",
            role=name,
            message=f'role "{name}" does not exist, and the plan does not create it',
            hint="Correct the name or remove it.",
            code="object_missing",
        )


def _report_missing_object(question: _ObjectQuestion, objects: Iterable[ComparedObjects]) -> Problem:
    hint = None
    for compared in objects:
        if compared.kind in question.kinds and any(item.name == question.name for item in compared.objects):
            if compared.schema:
                hint = f"Did you mean {question.type} {compared.schema}.{question.name}?"
            break
    return Problem(
        path="explain",
        object=f"{question.type} {question.qualified_name}",
        message=f'{question.type} "{question.qualified_name}" does not exist',
        hint=hint,
        code="object_missing",
    )


def _list_all_roles(before: Snapshot, decision: Decision) -> list[ComparedRole]:
    """Return PUBLIC and all roles other than the predefined ones."""
    names = [role.name for role in decision.after.roles.values() if not is_predefined(role.name)]
    return compare_roles([PUBLIC, *sorted(names)], before, decision)


def _select(objects: Iterable[ComparedObjects], question: _ObjectQuestion) -> list[ComparedObjects]:
    """Return the objects that a question names. A function name without arguments matches all overloads."""
    selected = []
    for compared in objects:
        if compared.kind not in question.kinds or compared.schema != question.schema:
            continue
        matching = [item for item in compared.objects if question.name in (item.label, item.name)]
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
        for parent, is_partition in state.code_use.parents.get(pending.popleft(), ()):
            if parent not in privileges:
                privileges[parent] = _PARTITION_PRIVILEGES if is_partition else _INHERITANCE_PRIVILEGES
                pending.append(parent)
    return privileges


def _select_reaching(
    explanations: Iterable[Explanation], ancestor: ComparedObjects, privileges: frozenset[str], child: str
) -> Iterator[Explanation]:
    """Yield the explanations for those privileges on an ancestor that reach the rows of ``child``."""
    for explanation in explanations:
        if explanation.held.kind == "table" and explanation.held.privilege in privileges:
            # Name the ancestor even if a predefined role covers all tables.
            held = explanation.held._replace(schema=ancestor.schema)
            yield explanation._replace(held=held, objects=tuple(ancestor.objects), whole=False, child=child)
