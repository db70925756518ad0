# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find objects with so many grantees that PostgreSQL may reject another one ("row is too big").

The catalogs of relations, columns and large objects have no TOAST table, so their ACLs must fit in one page. With
compression, that allows about 2,440 grantees if the roles were created consecutively, and fewer otherwise.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence, Set
from contextlib import contextmanager
from dataclasses import replace
from typing import NamedTuple

from ...common.failure import Failure
from ...common.findings import Finding
from ...model.acl import Acl
from ...model.acl_lookup import AclLookup
from ...model.changes import Change, Grant, Revoke, Target
from ...model.object_id import ObjectId
from ...model.prediction.acls import apply_change
from ...model.snapshot import Snapshot
from .permissions.privileges import describe_target

#: An object with this many grantees gets a warning, and its revokes run before its grants.
LARGE_ACL_GRANTEES = 1500

#: The object types whose ACLs are stored in such a catalog.
_LIMITED_KINDS = frozenset({"table", "view", "materialized_view", "sequence", "large_object"})

#: More grantees than this can never fit, because each takes at least 3.25 bytes after compression.
_MAX_GRANTEES = 2500

_PROGRAM_LIMIT_EXCEEDED = "54000"

_HINT = "Grant the privileges to one group role, and make the other roles its members."


class AclSizeCheck(NamedTuple):
    """The result of ``check_acl_sizes``.

    Attributes:
        changes: The changes, with ``early`` set on the revokes that must precede the grants.
        warnings: One warning for each ACL that remains close to the limit.
        problems: One problem for each ACL that would exceed it.
    """

    changes: list[Change]
    warnings: list[Finding]
    problems: list[Finding]


class _AclKey(NamedTuple):
    """Identifies the ACL that a target's objects share, by the OID of the first one."""

    kind: str
    oid: int
    column: str | None


class _LargeAcl(NamedTuple):
    """An ACL with many grantees.

    Attributes:
        label: A description of the objects that have it.
        grantees: The number of grantees after the plan.
        grows: Whether the plan grants privileges in it.
        has_grant_chains: Whether it has grantors other than the owner.
        key: Its key, or None if the plan does not change it.
    """

    label: str
    grantees: int
    grows: bool = False
    has_grant_chains: bool = False
    key: _AclKey | None = None


def check_acl_sizes(changes: Sequence[Change], state: Snapshot) -> AclSizeCheck:
    """Report ACLs near the size limit, and move revokes ahead of the grants that might not fit otherwise."""
    warnings = []
    problems = []
    needing_space = set()
    for large in _find_large_acls(changes, state):
        if large.grows and large.grantees > _MAX_GRANTEES:
            message = f"{large.label} would have {large.grantees} grantees, and PostgreSQL allows about 2,400"
            problems.append(Finding(object=large.label, message=message, hint=_HINT, code="not_supported"))
        elif large.grantees >= LARGE_ACL_GRANTEES:
            warnings.append(
                Finding.warning(
                    "many_grantees",
                    f"{large.label} has {large.grantees} grantees, and PostgreSQL allows about 2,400. {_HINT}",
                    objects=[large.label],
                )
            )
        # Dependent privileges must be regranted before a grant option is revoked, so grant chains keep their order.
        if large.grows and not large.has_grant_chains:
            needing_space.add(large.key)

    reordered = []
    for change in changes:
        if isinstance(change, Revoke) and not needing_space.isdisjoint(_list_keys(change.target)):
            change = replace(change, early=True)
        reordered.append(change)
    return AclSizeCheck(reordered, warnings, problems)


@contextmanager
def explain_acl_overflow(changes: Sequence[Change], state: Snapshot) -> Iterator[None]:
    """Name the object with the largest ACL if the enclosed block fails with "row is too big"."""
    try:
        yield
    except Failure as failure:
        if failure.sqlstate != _PROGRAM_LIMIT_EXCEEDED:
            raise
        large_acls = _find_large_acls(changes, state)
        if not large_acls:
            raise
        largest = large_acls[0]
        message = f"{largest.label} has no room for {largest.grantees} grantees: {failure.message}"
        problem = Finding(object=largest.label, message=message, hint=_HINT, code=failure.code)
        raise failure.as_problem(problem) from None


def _find_large_acls(changes: Sequence[Change], state: Snapshot) -> list[_LargeAcl]:
    """Return the ACLs that have many grantees before or after the changes, largest first."""
    changes_by_acl: dict[_AclKey, list[Grant | Revoke]] = defaultdict(list)
    changed_ids: dict[str | None, set[ObjectId]] = defaultdict(set)
    for change in changes:
        if isinstance(change, (Grant, Revoke)) and change.target.kind in _LIMITED_KINDS:
            for key in _list_keys(change.target):
                changes_by_acl[key].append(change)
                changed_ids[key.column].update(change.target.list_ids())

    acls = AclLookup(state)
    large_acls = []
    for key, acl_changes in changes_by_acl.items():
        large = _measure_changed_acl(key, acls.of(*key), acl_changes)
        if large is not None:
            large_acls.append(large)
    large_acls += _list_unchanged_large_acls(state, changed_ids)
    return sorted(large_acls, key=lambda large: (-large.grantees, large.label))


def _measure_changed_acl(key: _AclKey, acl: Acl, changes: Sequence[Grant | Revoke]) -> _LargeAcl | None:
    entries = dict(acl.entries)
    new_grantees = {change.grantee.oid for change in changes if isinstance(change, Grant)}
    if len(acl.grantees()) + len(new_grantees) < LARGE_ACL_GRANTEES:
        return None
    target = changes[0].target
    has_grant_chains = any(entry.grantor != target.owner.oid for entry in entries)
    for change in changes:
        apply_change(entries, change)
    grantees_after = {entry.grantee for entry in entries}
    return _LargeAcl(describe_target(target), len(grantees_after), bool(new_grantees), has_grant_chains, key)


def _list_unchanged_large_acls(state: Snapshot, changed_ids: Mapping[str | None, Set[ObjectId]]) -> Iterator[_LargeAcl]:
    for group in (*state.groups, *state.named):
        # Counting entries is cheaper than counting grantees.
        if group.kind not in _LIMITED_KINDS or len(group.acl.entries) < LARGE_ACL_GRANTEES:
            continue
        grantees = len(group.acl.grantees())
        if grantees < LARGE_ACL_GRANTEES:
            continue
        changed = changed_ids.get(group.column, frozenset())
        unchanged = tuple(item for item in group.members.objects() if ObjectId.of(group.kind, item.oid) not in changed)
        if unchanged:
            schema = None if group.schema is None else state.schemas[group.schema].name
            columns = () if group.column is None else (group.column,)
            target = Target(group.kind, schema, unchanged, state.ref(group.owner), columns)
            yield _LargeAcl(describe_target(target), grantees)


def _list_keys(target: Target) -> list[_AclKey]:
    return [_AclKey(target.kind, target.objects[0].oid, column) for column in target.columns or (None,)]


def may_have_large_acl(changes: Sequence[Change], snapshot: Snapshot) -> bool:
    """Return whether an object could reach ``LARGE_ACL_GRANTEES``. This cheap test rules out most databases."""
    threshold = LARGE_ACL_GRANTEES // 2
    if len(changes) >= threshold:
        return True
    return any(len(group.acl.entries) >= threshold for group in (*snapshot.groups, *snapshot.named))
