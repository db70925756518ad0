# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Name the partitions and inheritance children that ``enforce_owner`` leaves behind in other schemas.

Most forms of ALTER TABLE recurse, and require ownership of every child (ATSimplePermissions in tablecmds.c). After a
transfer of only the parent, the migrations of its new owner therefore fail.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping

from ..common.display_names import quote_name, quote_role
from ..common.findings import Finding, join_names, sort_findings
from ..model.inheritance import Family
from ..model.memberships import Memberships
from ..model.object_id import ObjectId
from ..model.objects import ObjectGroup
from ..model.policy import Policy
from ..model.prediction.owners import index_new_owners
from .decision import Differences


def describe_stray_children(policy: Policy, differences: Differences) -> list[Finding]:
    """Return notes about the tables whose enforced owner does not own their children in other schemas."""
    state = differences.prepared
    families_by_place: dict[tuple[int, str], list[Family]] = defaultdict(list)
    for owner, family in _list_enforced_families(policy, differences):
        families_by_place[owner, family.schema].append(family)
    if not families_by_place:
        return []

    memberships = Memberships(state)
    tables = _index_tables(differences)
    notes = []
    for (owner, schema), families in families_by_place.items():
        for other, groups in tables[schema].items():
            if other in memberships.find_inherited(owner):
                continue
            parents = _find_parents(families, groups)
            if parents:
                notes.append(
                    Finding.info(
                        "children_of_other_owner",
                        f"{quote_role(state.ref(owner).name)} cannot alter {join_names(parents)}, because "
                        f"{quote_role(state.ref(other).name)} owns partitions or children in schema "
                        f"{quote_name(schema)}",
                        roles=[state.ref(owner).name, state.ref(other).name],
                        objects=parents,
                    )
                )
    return sort_findings(notes)


def _list_enforced_families(policy: Policy, differences: Differences) -> Iterator[tuple[int, Family]]:
    """Yield the enforced owner of each parent, unless it is a superuser, with the children in other schemas."""
    state = differences.prepared
    new_owners = index_new_owners(differences.schemas)
    for family in state.inheritance.families:
        parent = family.parent
        declared = policy.schemas.get(parent.table.schema)
        if declared is None or not declared.enforce_owner or family.schema == declared.name:
            continue
        owner = new_owners.get(ObjectId.relation(parent.oid), parent.owner)
        if owner == state.role_oid(str(declared.object_owner)) and not state.roles[owner].superuser:
            yield owner, family


def _index_tables(differences: Differences) -> Mapping[str, Mapping[int, list[ObjectGroup]]]:
    """Return the tables by schema name and by their owner after the plan."""
    state = differences.prepared
    tables: dict[str, dict[int, list[ObjectGroup]]] = defaultdict(lambda: defaultdict(list))
    for group in state.groups:
        if group.kind == "table" and group.schema is not None and group.column is None:
            owner = differences.retiring.get_final_owner(group.owner)
            tables[state.schemas[group.schema].name][owner].append(group)
    return tables


def _find_parents(families: Iterable[Family], groups: Iterable[ObjectGroup]) -> list[str]:
    """Return the sorted names of the parents that have a child in one of the groups."""
    names: set[str] = set()
    for group in groups:
        names.update(item.name for item in group.members.objects())
    return sorted({str(family.parent.table) for family in families if not names.isdisjoint(family.names)})
