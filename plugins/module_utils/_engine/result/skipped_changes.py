# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""List the differences that a run leaves alone, one item for each object."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import groupby
from operator import attrgetter
from typing import Any, Callable, NamedTuple

from ..common.grouping import select
from ..common.names import describe_object
from ..common.privileges import KINDS, sort_privileges
from ..common.problems import join_names
from ..model.changes import Change, Grant, GrantDefault, Revoke, RevokeDefault, SkippedChange
from ..model.snapshot import Object
from ..model.statement import SHOWN
from ..planner.diff.filters import UNMANAGED_PRIVILEGE
from ..planner.sql.order import write_sql

_RANKS = {kind: rank for rank, kind in enumerate(KINDS)}

#: Up to this number of unmanaged privileges, each object has an item of its own.
_MOST_UNMANAGED = 200


class _Part(NamedTuple):
    """What one item is about: a role, an object, and a change or the part of it that is about ``single``."""

    role: str | None
    kind: str
    schema: str | None
    name: str | None
    change: Change
    columns: tuple[str, ...] = ()
    single: Object | None = None
    reason: str = ""

    @property
    def position(self) -> tuple[Any, ...]:
        """What decides on the order of items. It does not depend on the catalog's, because each GRANT changes that."""
        return self.role or "", _RANKS.get(self.kind, len(_RANKS)), self.schema or "", self.name or "", self.columns

    def describe(self, *, brief: bool) -> dict[str, Any]:
        """Return what the items of all lists have."""
        change = self.change
        if self.single is not None and isinstance(change, (Grant, Revoke)):
            change = replace(change, target=change.target._replace(objects=(self.single,)))
        return {
            "role": self.role,
            "object": describe_object(self.kind, self.schema, self.name, self.columns),
            "privileges": list(sort_privileges(change.privileges, self.kind)),
            "sql": write_sql(change, brief=brief),
        }


def _split(change: Change, *, brief: bool, reason: str = "") -> Iterator[_Part]:
    """Split a change by its objects. ``brief``: if there are more than three, name three and count the others."""
    if not isinstance(change, (Grant, Revoke)):
        about, kind, schema, name = change.get_subject()
        yield _Part(about.name if about else None, kind, schema, name, change, reason=reason)
        return
    role, target = change.grantee.name, change.target
    if brief and len(target.objects) > SHOWN:
        name = join_names([item.label for item in target.objects[:SHOWN]], len(target.objects))
        yield _Part(role, target.kind, target.schema, name, change, target.columns, None, reason)
        return
    for item in target.objects:
        yield _Part(role, target.kind, target.schema, item.label, change, target.columns, item, reason)


class Items:
    """The items of a list, in a stable order. An item is only made if it is shown: there can be a hundred thousand, and
    to compose their statements takes time.
    """

    def __init__(self, parts: Iterable[_Part], make: Callable[[_Part], dict[str, Any]]) -> None:
        self._parts = list(parts)
        self._make = make

    def __len__(self) -> int:
        return len(self._parts)

    def first(self, most: int | None = None) -> list[dict[str, Any]]:
        """Return the first ``most`` items."""
        items: list[dict[str, Any]] = []
        by_position = attrgetter("position")
        for _position, parts in groupby(sorted(self._parts, key=by_position), key=by_position):
            if most is not None and len(items) >= most:
                break
            items += sorted(map(self._make, parts), key=lambda item: str(item["sql"]))
        return items[:most]


def find_grouped_reasons(withheld: Iterable[SkippedChange]) -> set[str]:
    """Return the reasons for which objects with the same difference share an item.

    An extension can bring hundreds of objects, and an unmanaged schema thousands. They must not crowd the plan out of
    the result.
    """
    unmanaged = [item.change for item in withheld if item.reason == UNMANAGED_PRIVILEGE]
    count = sum(len(change.target.objects) for change in select(unmanaged, Revoke))
    return {"extension", UNMANAGED_PRIVILEGE} if count > _MOST_UNMANAGED else {"extension"}


def list_skipped_changes(withheld: Sequence[SkippedChange], *, brief: bool) -> Items:
    """List the changes that a run does not make for other reasons."""
    grouped = find_grouped_reasons(withheld)

    def make(part: _Part) -> dict[str, Any]:
        described = part.describe(brief=brief or part.reason in grouped)
        if isinstance(part.change, (GrantDefault, RevokeDefault)):
            described["object"]["owner"] = part.change.owner.name
        return {"change": part.change.result_name, **described, "reason": part.reason}

    return Items(
        (
            part
            for item in withheld
            for part in _split(item.change, brief=brief or item.reason in grouped, reason=item.reason)
        ),
        make,
    )
