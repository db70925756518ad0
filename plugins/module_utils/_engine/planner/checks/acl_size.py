# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find objects with so many grantees that PostgreSQL may refuse another one (``row is too big``).

The catalogs of relations, columns and large objects have no TOAST table, so an ACL there has to fit into a page. It is
compressed: some 2,440 grantees fit if their roles were created one after the other, and fewer otherwise.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from typing import NamedTuple, Optional

from ...common.failure import Failure
from ...common.problems import Problem
from ...model.acl_lookup import AclLookup
from ...model.changes import Change, Grant, Revoke, Target
from ...model.snapshot import Snapshot
from ..diff.privileges.acl_changes import apply_change
from ..diff.warnings import CROWDED
from .permissions.privileges import describe_target

#: The kinds whose ACLs are in such a catalog.
_KINDS = frozenset({"table", "view", "materialized_view", "sequence", "large_object"})

#: More grantees than this never fit: compression leaves at least 3.25 bytes of each.
_MOST = 2500

HINT = "Grant to one role, and make the others its members."

#: Kind, OID and column.
_Key = tuple[str, int, Optional[str]]


class Crowd(NamedTuple):
    """Objects with many grantees, and how many they are after the plan.

    ``grows``: the plan grants something there. ``onward``: a grantee granted something to others.
    """

    label: str
    grantees: int
    grows: bool = False
    onward: bool = False
    key: _Key | None = None


def find_crowds(changes: Sequence[Change], state: Snapshot) -> list[Crowd]:
    """Return the objects that have many grantees before or after the changes, the fullest first."""
    planned: dict[_Key, list[Grant | Revoke]] = defaultdict(list)
    changed: dict[str | None, set[int]] = defaultdict(set)
    for change in changes:
        if isinstance(change, (Grant, Revoke)) and change.target.kind in _KINDS:
            for key in _list_keys(change.target):
                planned[key].append(change)
                changed[key[2]].update(item.oid for item in change.target.objects)
    crowds: list[Crowd] = []
    acls = AclLookup(state)
    for key, found in planned.items():
        entries = dict(acls.of(*key).entries)
        gained = {change.grantee.oid for change in found if isinstance(change, Grant)}
        if len({entry.grantee for entry in entries}) + len(gained) >= CROWDED:
            target = found[0].target
            onward = any(entry.grantor != target.owner.oid for entry in entries)
            for change in found:
                apply_change(entries, change)
            after = {entry.grantee for entry in entries}
            crowds.append(Crowd(describe_target(target), len(after), bool(gained), onward, key))
    for group in (*state.groups, *state.named):
        if group.kind in _KINDS and len(group.acl.entries) >= CROWDED <= len(group.acl.grantees()):
            rest = tuple(item for item in group.members.objects() if item.oid not in changed[group.column])
            if rest:
                schema = None if group.schema is None else state.schemas[group.schema].name
                columns = () if group.column is None else (group.column,)
                target = Target(group.kind, schema, rest, state.ref(group.owner), columns)
                crowds.append(Crowd(describe_target(target), len(group.acl.grantees())))
    return sorted(crowds, key=lambda crowd: (-crowd.grantees, crowd.label))


def _list_keys(target: Target) -> list[_Key]:
    return [(target.kind, target.objects[0].oid, column) for column in target.columns or (None,)]


def make_room(changes: Sequence[Change], state: Snapshot) -> tuple[list[Change], list[str], list[Problem]]:
    """Return the changes with revokes first where grants might not fit before them.

    Also return a warning for each object that stays crowded, and a problem for each that would get more grantees than
    ever fit.
    """
    warnings: list[str] = []
    problems: list[Problem] = []
    crowds = find_crowds(changes, state)
    for label, grantees, grows, *_rest in crowds:
        if grows and grantees > _MOST:
            message = f"{label} would have {grantees} grantees, and PostgreSQL has room for some 2,400"
            problems.append(Problem(object=label, message=message, hint=HINT, code="not_supported"))
        elif grantees >= CROWDED:
            warnings.append(f"{label} has {grantees} grantees, and PostgreSQL has room for some 2,400. {HINT}")
    # What depends on a grant option has to go before it, so there the order stays.
    full = {crowd.key for crowd in crowds if crowd.grows and not crowd.onward}
    early = [
        replace(change, early=True) if isinstance(change, Revoke) and full & set(_list_keys(change.target)) else change
        for change in changes
    ]
    return early, warnings, problems


@contextmanager
def explain_acl_overflow(plan: Sequence[Change], state: Snapshot) -> Iterator[None]:
    """Name the object in a failure that says that an ACL has no room."""
    try:
        yield
    except Failure as failure:
        crowds = find_crowds(plan, state) if failure.sqlstate == "54000" else []
        if not crowds:
            raise
        label, grantees, *_rest = crowds[0]
        message = f"{label} has no room for {grantees} grantees: {failure.message}"
        problem = Problem(object=label, message=message, hint=HINT, code=failure.code)
        raise failure.as_problem(problem) from None
