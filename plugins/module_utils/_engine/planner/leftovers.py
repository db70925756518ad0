# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Keep undeclared access that the admin login cannot remove from blocking the rest of a plan.

Each denied removal is recorded, and the differences are then found again without it, so that everything that follows
from them assumes that it stays. So does every grant option or ADMIN OPTION on which it depends.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import TypeVar

from ..common.findings import Finding
from ..common.grouping import group_by, select
from ..common.privileges import BOOTSTRAP_OID
from ..model.changes import AlterRole, Change, Grant, Leftover, RemoveMember, Revoke, RevokeDefault, SetConfig, Target
from ..model.memberships import Memberships
from ..model.prediction.memberships import get_row_key
from ..model.prediction.retirements import RetiringRoles
from .checks.permissions.hints import DeniedChange
from .decision import Differences

_Kind = TypeVar("_Kind", bound=Change)


def removes_undeclared(change: Change) -> bool:
    """Return whether a change removes something only because the manifest does not declare it."""
    if isinstance(change, (Revoke, RevokeDefault)):
        return not (change.explicit or change.compensating)
    if isinstance(change, SetConfig):
        return change.value is None
    if isinstance(change, AlterRole):
        return bool(change.omitted)
    return isinstance(change, RemoveMember)


class LeftoverFilter:
    """The removals that a plan leaves out, each with the problem that it would cause."""

    def __init__(self) -> None:
        self._reasons: dict[Hashable, Finding] = {}

    def split(self, changes: Iterable[_Kind]) -> tuple[list[_Kind], list[Leftover]]:
        """Return the changes to make, and the leftovers. A change can be divided by privilege or attribute."""
        if not self._reasons:
            return list(changes), []
        kept = []
        leftovers = []
        for change in changes:
            keys = _identify(change) if removes_undeclared(change) else {}
            reasons = {part: self._reasons.get(key) for part, key in keys.items()}
            if not any(reasons.values()):
                kept.append(change)
                continue
            for reason, parts in group_by(reasons, reasons.__getitem__).items():
                if reason is None:
                    kept.append(_restrict(change, parts))
                else:
                    leftovers.append(Leftover(_restrict(change, parts), reason))
        return kept, leftovers

    def add(self, denied: Sequence[DeniedChange], differences: Differences) -> bool:
        """Record the removals that cause these denials, and return whether any of them is new."""
        if not denied:
            return False
        count = len(self._reasons)
        # If only another login can make a change, the hints of its other problems would not help.
        denied = sorted(denied, key=lambda item: bool(item.problem.remedy.prerequisites))
        candidates = [change for change in differences.changes if _may_stay(change, differences.retiring)]
        removable = {key for change in candidates for key in _identify(change).values()}

        direct = [item for item in denied if removes_undeclared(item.change)]
        self._record(direct, removable)
        self._record(_find_supporting_memberships(denied, differences), removable)
        chains = _GrantChains(differences)
        self._record(chains.find_supporting(denied), removable)
        if len(self._reasons) == count:
            self._record(chains.find_affected(denied), removable)
        return len(self._reasons) > count

    def _record(self, denied: Iterable[DeniedChange], removable: set[Hashable]) -> None:
        for change, problem in denied:
            for key in removable.intersection(_identify(change).values()):
                self._reasons.setdefault(key, problem)


def _may_stay(change: Change, retiring: RetiringRoles) -> bool:
    """Return whether a change removes undeclared access, and no retirement depends on it."""
    if isinstance(change, Revoke) and change.grantor != change.target.owner and change.grantor.oid in retiring.roles:
        return False
    if isinstance(change, (Revoke, RevokeDefault)) and change.grantee.oid in retiring.roles:
        return removes_undeclared(change) and change.grantee.oid in retiring.with_drop_owned
    return removes_undeclared(change)


def _identify(change: Change) -> dict[str, Hashable]:
    """Return a key for each privilege or attribute of a removal, which is the same before and after the checks."""
    if isinstance(change, Revoke):
        target = change.target
        acl = (target.kind, target.objects[0].oid, target.columns)
        return {name: (Revoke, acl, change.grantee, change.grantor, name) for name in sorted(change.privileges)}
    if isinstance(change, RevokeDefault):
        layer = (change.owner, change.schema, change.kind)
        return {name: (RevokeDefault, layer, change.grantee, name) for name in sorted(change.privileges)}
    if isinstance(change, AlterRole):
        return {name: (AlterRole, change.role, name) for name in change.attributes}
    if isinstance(change, SetConfig):
        return {change.name: (SetConfig, change.role, change.in_database, change.name)}
    if isinstance(change, RemoveMember):
        return {"": (RemoveMember, get_row_key(change), change.option)}
    return {}


def _restrict(change: _Kind, parts: Sequence[str]) -> _Kind:
    """Return the change for only some of its privileges or attributes."""
    restricted: _Kind = change
    if isinstance(change, (Revoke, RevokeDefault)):
        restricted = replace(change, privileges=frozenset(parts))
    elif isinstance(change, AlterRole):
        attributes = {name: change.attributes[name] for name in parts}
        before = {name: change.before[name] for name in parts}
        restricted = replace(change, attributes=attributes, before=before, omitted=frozenset(parts))
    return restricted


def _find_supporting_memberships(denied: Iterable[DeniedChange], differences: Differences) -> Iterator[DeniedChange]:
    """Yield the removals that would take ADMIN OPTION from the grantor of a membership that stays, and so on upward."""
    state = differences.with_roles
    memberships = Memberships(state)
    pending = []
    for change, problem in denied:
        if isinstance(change, RemoveMember) and change.grantor is not None:
            pending.append((change.group.oid, change.grantor.oid, problem))

    seen = set()
    while pending:
        group, grantor, problem = pending.pop()
        if grantor == BOOTSTRAP_OID or (group, grantor) in seen:
            continue
        seen.add((group, grantor))
        for row in memberships.find_admin_rows(grantor, group):
            pending.append((group, row.grantor, problem))
            for option in (None, "admin"):
                removal = RemoveMember(state.ref(group), state.ref(grantor), state.ref(row.grantor), option)
                yield DeniedChange(removal, problem)


class _GrantChains:
    """The sources of the grant options on objects that have other grantors. Columns count as part of their table."""

    def __init__(self, differences: Differences) -> None:
        self._revokes = select(differences.privileges, Revoke)
        self._grantors: dict[tuple[Hashable, int], set[int]] = defaultdict(set)
        for object_set in differences.comparison.with_other_grantors:
            for entry, grantable in object_set.group.acl.entries.items():
                for key in _list_privileges(object_set.target, [entry.privilege] if grantable else []):
                    self._grantors[key, entry.grantee].add(entry.grantor)

    def find_supporting(self, denied: Iterable[DeniedChange]) -> Iterator[DeniedChange]:
        """Yield the revocations from the grantor of a privilege that stays, and so on upward."""
        pending = []
        for change, problem in denied:
            if isinstance(change, Revoke) and change.grantor != change.target.owner:
                keys = _list_privileges(change.target, sorted(change.privileges))
                pending += [(key, change.grantor.oid, problem) for key in keys]

        needed: dict[tuple[Hashable, int], Finding] = {}
        while pending:
            key, role, problem = pending.pop()
            if (key, role) not in needed:
                needed[key, role] = problem
                pending += [(key, grantor, problem) for grantor in self._grantors.get((key, role), ())]
        return self._select(lambda change, key: needed.get((key, change.grantee.oid)))

    def find_affected(self, denied: Iterable[DeniedChange]) -> Iterator[DeniedChange]:
        """Yield the revocations in any chain of a privilege for which a prerequisite change is denied.

        This is the last resort, because a prerequisite does not say which revocation needs it.
        """
        blocked: dict[Hashable, Finding] = {}
        for change, problem in denied:
            if isinstance(change, (Grant, Revoke)) and change.compensating:
                blocked.update(dict.fromkeys(_list_privileges(change.target, change.privileges), problem))

        def find_reason(change: Revoke, key: Hashable) -> Finding | None:
            in_chain = change.grantor != change.target.owner or (key, change.grantee.oid) in self._grantors
            return blocked.get(key) if in_chain else None

        return self._select(find_reason)

    def _select(self, find_reason: Callable[[Revoke, Hashable], Finding | None]) -> Iterator[DeniedChange]:
        for change in self._revokes if self._grantors else ():
            for privilege in change.privileges:
                reasons = (find_reason(change, key) for key in _list_privileges(change.target, [privilege]))
                if reason := next(filter(None, reasons), None):
                    yield DeniedChange(replace(change, privileges=frozenset({privilege})), reason)


def _list_privileges(target: Target, privileges: Iterable[str]) -> list[Hashable]:
    return [(target.kind, item.oid, privilege) for privilege in privileges for item in target.objects]
