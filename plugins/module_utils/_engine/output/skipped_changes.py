# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Build the items of ``skipped_changes``: the differences from the manifest that a run does not change."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import groupby
from operator import itemgetter
from typing import Any, NamedTuple

from ..common.findings import join_names
from ..common.grouping import group_by, select
from ..common.names import describe_object
from ..common.privileges import KINDS, sort_privileges
from ..model.changes import (
    AlterOwner,
    Change,
    Grant,
    GrantDefault,
    RemoveMember,
    Revoke,
    RevokeDefault,
    SkippedChange,
    SkippedEntry,
)
from ..model.objects import Object
from ..model.statement import SHOWN
from ..planner.diff.filters import DIRECTORY, UNMANAGED_PRIVILEGE
from ..planner.sql.order import format_sql

_KIND_RANKS = {kind: rank for rank, kind in enumerate(KINDS)}

#: The maximum number of objects with unmanaged privileges or with another owner, and of a directory's memberships, that
#: are still listed individually.
_MAX_UNMANAGED_OBJECTS = 200


class _Part(NamedTuple):
    """The part of a skipped change that one item describes.

    Attributes:
        change: The entire change.
        reason: The reason why it is skipped.
        brief: Whether the item's statement may be abbreviated.
        role: The role concerned, if any.
        kind: The kind of object.
        schema: The object's schema, if any.
        name: The object's name, or a summary of several names.
        columns: The columns, for column privileges.
        only: The one object of a GRANT or REVOKE to which the item is restricted.
        others: The number of further members for which the item stands.
    """

    change: Change | SkippedEntry
    reason: str
    brief: bool
    role: str | None
    kind: str
    schema: str | None
    name: str | None
    columns: tuple[str, ...] = ()
    only: Object | None = None
    others: int = 0


class SkippedItems:
    """The items of ``skipped_changes``, built on demand.

    There can be 100,000 of them, and composing their statements is slow.
    """

    def __init__(self, parts: Iterable[_Part]) -> None:
        self._parts = list(parts)

    def __len__(self) -> int:
        return len(self._parts)

    def first(self, limit: int | None = None) -> list[dict[str, Any]]:
        """Return the first ``limit`` items, or all of them, sorted by role, object and statement."""
        items: list[dict[str, Any]] = []
        for _rank, parts in groupby(sorted(self._parts, key=_rank_part), key=_rank_part):
            if limit is not None and len(items) >= limit:
                break
            items += sorted(map(_make_item, parts), key=itemgetter("sql"))
        return items[:limit]


def list_skipped_changes(skipped: Sequence[SkippedChange], *, brief: bool) -> SkippedItems:
    """Return the items for a plan's skipped changes, normally one for each object.

    Args:
        skipped: The skipped changes.
        brief: Whether a change to many objects becomes a single item that names only the first of them.
    """
    grouped_reasons = find_grouped_reasons(skipped)
    parts: list[_Part] = []
    stray_objects = sum(item.change.object_count for item in skipped if isinstance(item.change, AlterOwner))
    if DIRECTORY in grouped_reasons:
        synchronized = select([item.change for item in skipped if item.reason == DIRECTORY], RemoveMember)
        parts += map(_merge_members, group_by(synchronized, lambda removal: removal.group).values())
        skipped = [item for item in skipped if item.reason != DIRECTORY]
    for item in skipped:
        if isinstance(item.change, AlterOwner):
            grouped = brief or stray_objects > _MAX_UNMANAGED_OBJECTS
            parts += _split_transfer(item.change, item.reason, brief=brief, grouped=grouped)
        else:
            parts += _split_change(item, brief=brief or item.reason in grouped_reasons)
    return SkippedItems(parts)


def find_grouped_reasons(skipped: Iterable[SkippedChange]) -> Collection[str]:
    """Return the reasons whose changes are always listed briefly.

    An extension can have hundreds of objects, an unmanaged schema thousands, and a directory as many users. They must
    not crowd the plan out of the result.
    """
    counts = {UNMANAGED_PRIVILEGE: 0, DIRECTORY: 0}
    for item in skipped:
        if item.reason == UNMANAGED_PRIVILEGE and isinstance(item.change, Revoke):
            counts[item.reason] += len(item.change.target.objects)
        elif item.reason == DIRECTORY:
            counts[item.reason] += 1
    return {"extension", *(reason for reason, count in counts.items() if count > _MAX_UNMANAGED_OBJECTS)}


def _merge_members(removals: Sequence[RemoveMember]) -> _Part:
    """Return one part for all memberships that a directory has given in a group."""
    first = min(removals, key=lambda removal: removal.member.name)
    return _Part(first, DIRECTORY, True, None, "role", None, first.group.name, others=len(removals) - 1)


def _split_change(skipped: SkippedChange, *, brief: bool) -> Iterator[_Part]:
    change = skipped.change
    if not isinstance(change, (Grant, Revoke)):
        role, kind, schema, name = change.get_subject()
        columns = change.columns if isinstance(change, SkippedEntry) else ()
        yield _Part(change, skipped.reason, brief, role.name if role else None, kind, schema, name, columns)
        return

    target = change.target
    whole = _Part(change, skipped.reason, brief, change.grantee.name, target.kind, target.schema, None, target.columns)
    if brief and len(target.objects) > SHOWN:
        names = [item.label for item in target.objects[:SHOWN]]
        yield whole._replace(name=join_names(names, len(target.objects)))
        return
    for item in target.objects:
        yield whole._replace(name=item.label, only=item)


def _split_transfer(change: AlterOwner, reason: str, *, brief: bool, grouped: bool) -> Iterator[_Part]:
    """Yield a part for each object or, if ``grouped``, for each kind. Its change is limited to those objects."""
    for target in change.targets:
        batches: Iterable[tuple[Object, ...]] = [target.objects]
        if not grouped or len(target.objects) <= SHOWN:
            batches = zip(target.objects)
        for objects in batches:
            name = join_names([item.label for item in objects[:SHOWN]], len(objects))
            limited = replace(change, targets=(target._replace(objects=objects),))
            yield _Part(limited, reason, brief, change.owner.name, target.kind, target.schema, name)


def _rank_part(part: _Part) -> tuple[Any, ...]:
    """Return a sort key that is independent of the catalog's row order, which every GRANT changes."""
    kind_rank = _KIND_RANKS.get(part.kind, len(_KIND_RANKS))
    return part.role or "", kind_rank, part.schema or "", part.name or "", part.columns


def _make_item(part: _Part) -> dict[str, Any]:
    change = part.change
    if part.only is not None and isinstance(change, (Grant, Revoke)):
        change = replace(change, target=change.target._replace(objects=(part.only,)))
    target = describe_object(part.kind, part.schema, part.name, part.columns)
    if isinstance(change, (GrantDefault, RevokeDefault)):
        target["owner"] = change.owner.name
    if isinstance(change, SkippedEntry):
        sql = ""
    elif isinstance(change, AlterOwner):
        sql = _format_transfer(change)
        target["owner"] = change.before.name
        if change.object_count > SHOWN and not part.brief:
            target["names"] = [item.label for item in change.targets[0].objects]
    else:
        sql = format_sql(change, brief=part.brief)
    if part.others:
        sql += f" /* and {part.others} more */"
    return {
        "change": change.result_name,
        "role": part.role,
        "object": target,
        "privileges": list(sort_privileges(change.privileges, part.kind)),
        "sql": sql,
        "reason": part.reason,
    }


def _format_transfer(change: AlterOwner) -> str:
    """Return the statements for the first objects of a change from ``_split_transfer``."""
    (target,) = change.targets
    sql = format_sql(replace(change, targets=(target._replace(objects=target.objects[:SHOWN]),)))
    if len(target.objects) > SHOWN:
        sql += f" /* and {len(target.objects) - SHOWN} more */"
    return sql
