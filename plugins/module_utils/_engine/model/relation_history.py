# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The traces that a relation's past leaves in the catalogs. PostgreSQL records neither renames nor detachments."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple


class RelationHistory(NamedTuple):
    """What the catalogs show about the origin of a table or a view.

    Attributes:
        columns: The number of each column, by its name. A newer column has a higher one.
        column_ages: The number of transactions since the last change to each column, such as a rename or a GRANT.
        dropped_ages: The same for each column that it has lost.
        original_names: The names from which those of its primary key and its sequences would be derived.
        is_parent: Whether it is partitioned, or has or recently had inheritance children.
        was_altered: Whether it was renamed, moved or given another owner after the transaction that created it.
        was_renamed: Whether the last such change was not one of its owner.
        was_moved: Whether it came from another schema.
        may_be_detached: Whether its first column was changed since then, as all are when it leaves a parent.
        since_creation: The number of transactions since that one, or None if it is too old to tell.
        since_change: The number of transactions since its last change, such as a GRANT or a new column.
    """

    columns: Mapping[str, int]
    column_ages: Mapping[str, int]
    dropped_ages: Sequence[int]
    original_names: frozenset[str]
    is_parent: bool
    was_altered: bool
    was_renamed: bool
    was_moved: bool
    may_be_detached: bool
    since_creation: int | None
    since_change: int
