# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Choose the role that runs each ownership statement, or explain why the admin login cannot run it."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from typing import NamedTuple, TypeVar, Union

from ....common.findings import Finding
from ....common.remedies import (
    Remedy,
)
from ....model.changes import AlterOwner, AlterSchemaOwner, Change, CreateSchema
from ....model.roles import RoleRef
from ....model.snapshot import Snapshot
from . import hints
from .authority import Authority

_OwnerChange = Union[CreateSchema, AlterSchemaOwner, AlterOwner]
_Kind = TypeVar("_Kind", bound=_OwnerChange)


class Denial(NamedTuple):
    """A reason why a role cannot make a change, and a hint for resolving it."""

    reason: str
    hint: Remedy


def assign_roles(
    changes: Sequence[Change],
    kinds: tuple[type[_Kind], ...],
    state: Snapshot,
    authority: Authority,
    list_denials: Callable[[_Kind, RoleRef, Snapshot, Authority], Iterable[Denial]],
    report_denied: Callable[[_Kind, RoleRef, Sequence[Denial]], Finding],
) -> tuple[list[Change], list[hints.DeniedChange]]:
    """Run each change as the first role that can make it: the admin login, the current owner or the new owner.

    Args:
        changes: The planned changes.
        kinds: The kinds of change to authorize. Others pass through unmodified.
        state: The snapshot with the plan's roles.
        authority: The authority at the time of these changes.
        list_denials: Returns the reasons why a role cannot make a change.
        report_denied: Returns the problem for a change, given the admin login and its denials.

    Returns:
        The changes with ``run_as`` set, and those that no available role can make.
    """
    admin = state.ref(state.server.current_user)
    authorized = list(changes)
    problems = []
    for position, change in enumerate(changes):
        if not isinstance(change, kinds):
            continue
        denials = list(list_denials(change, admin, state, authority))
        if not denials:
            continue
        for owner in _list_owners(change):
            if authority.can_become(owner.oid) and not any(list_denials(change, owner, state, authority)):
                authorized[position] = replace(change, run_as=owner)
                break
        else:
            problems.append(hints.DeniedChange(change, report_denied(change, admin, denials)))
    return authorized, problems


def _list_owners(change: _OwnerChange) -> list[RoleRef]:
    """Return the current owner and the new owner, if the change has them."""
    if not isinstance(change, CreateSchema):
        return [change.before, change.owner]
    if change.owner is None:
        return []
    return [change.owner]


def describe_denials(admin: RoleRef, action: str, denials: Sequence[Denial]) -> tuple[str, Remedy]:
    """Return the message and the hint for an action that the admin login cannot perform."""
    reasons = " and ".join(denial.reason for denial in denials)
    remedies = dict.fromkeys(denial.hint for denial in denials)
    prerequisites = dict.fromkeys(item for remedy in remedies for item in remedy.prerequisites)
    hint = Remedy(tuple(prerequisites), " ".join(remedy.advice for remedy in remedies if remedy.advice))
    hint = next((remedy for remedy in remedies if remedy.only_advice), hint)
    if hints.NO_PREREQUISITE in remedies:
        hint = hints.NO_PREREQUISITE
    return f'role "{admin.name}" cannot {action}: {reasons}', hint
