# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""List the default privileges that other roles lose when a plan drops the role that granted them."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from ...access.effective import EffectiveAccess
from ...access.retired_defaults import RetiredDefaults
from ...access.role_sets import RoleSet
from ...common.grouping import select
from ...model.changes import Change, DropRole, ReassignOwned
from ...model.options import PartOptions
from ...model.snapshot import Snapshot
from .creators import CreatorFilter
from .effective import list_effective_facts
from .grouping import Fact


def list_lost_defaults(
    changes: Sequence[Change],
    sides: tuple[EffectiveAccess, EffectiveAccess],
    creators: CreatorFilter,
    undeclared: RoleSet,
    part: PartOptions | None,
) -> Iterator[Fact]:
    """Yield the losses on the future objects of dropped roles, in each database that has no other part to state them.

    Args:
        changes: The plan's changes, including those of the cluster part.
        sides: Effective access before and after them.
        creators: The filter for these sides.
        undeclared: The roles that the manifest does not declare.
        part: The transaction's place in a plan for several databases.
    """
    if not select(changes, DropRole):
        return
    before, after = sides
    reassignments = [change for change in select(changes, ReassignOwned) if change.database is None]
    for label, old, new in _list_databases(before.state, after.state, part):
        name = old.server.database
        new_owners = {change.role.oid: change.for_database(name).new_owner.oid for change in reassignments}
        losses = creators.compare(RetiredDefaults(old, new, new_owners).compare)
        for fact in list_effective_facts(losses, after.roles, undeclared):
            yield fact._replace(form=fact.form._replace(database=label))


def _list_databases(
    before: Snapshot, after: Snapshot, part: PartOptions | None
) -> Iterator[tuple[str, Snapshot, Snapshot]]:
    """Yield the ``database`` of the facts, and the snapshots before and after the plan."""
    with_own_part = () if part is None else part.databases
    if part is None or part.scope.has_local_objects:
        yield "", before, after
    elif before.server.database not in with_own_part:
        yield before.server.database, before, after
    for name, other in before.other_databases.items():
        if name not in with_own_part:
            yield name, other, other
