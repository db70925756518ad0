# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the roles that lose the default privileges of a dropped role.

REASSIGN OWNED does not transfer default privileges, so the new owner's future objects get only the new owner's own.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from itertools import product

from ..common.privileges import KINDS
from ..model.acl import Entry, default_acl
from ..model.prediction.defaults import Layer, find_layer_acl, read_layers
from ..model.snapshot import Snapshot
from .changes import AccessChange, ChangeCollector, Transition, find_ignored
from .effective import EffectiveAccess
from .grants import GroupKey
from .role_sets import NO_USERS, RoleGraph, RoleSet

#: ACL entries, each with whether it has the grant option.
_Entries = Iterable[tuple[Entry, bool]]


class RetiredDefaults:
    """The default privileges of one database, which need not be the connected one.

    Args:
        before: The database's schemas and default privileges before the plan.
        after: The same after the plan. Those of dropped roles may remain.
        new_owners: The OID of the new owner in that database, for each dropped role that has one.
    """

    def __init__(self, before: Snapshot, after: Snapshot, new_owners: Mapping[int, int]) -> None:
        self._old = read_layers(before)
        self._new = read_layers(after)
        self._new_owners = new_owners
        self._version = before.server.version

    def compare(self, before: EffectiveAccess, after: EffectiveAccess) -> Iterator[AccessChange]:
        """Yield the losses on the future objects of dropped roles, unless those of the new owner make up for them.

        The arguments supply only the roles and their memberships.
        """
        ignored = find_ignored(before, after) | ~after.roles.all
        dropped = before.state.roles.keys() - after.state.roles.keys()
        layers = [layer for layer in self._old if layer[0] in dropped and layer[2] in KINDS]
        for (creator, schema, kind), option in product(layers, (False, True)):
            given = _find_holders(before.roles, self._list_given((creator, schema, kind)), option=option)
            # A loss in every schema is reported once.
            everywhere = self._list_given((creator, None, kind)) if schema else ()
            given_everywhere = _find_holders(before.roles, everywhere, option=option)
            kept = _find_holders(after.roles, self._list_replacing((creator, schema, kind)), option=option)

            collector = ChangeCollector()
            for privilege, holders in given.items():
                predefined = 0 if option else after.predefined[kind].get(privilege, 0)
                users = Transition(
                    before.roles.find_users(holders), after.roles.find_users(kept[privilege] | predefined)
                )
                broader = Transition(before.roles.find_users(given_everywhere[privilege]), NO_USERS)
                collector.add(privilege, users, ignored, broader)
            for change in collector.list_changes(GroupKey(kind, schema), creator=before.state.ref(creator).name):
                if change.lost:
                    yield change._replace(grant_option=option)

    def _list_given(self, layer: Layer) -> _Entries:
        """Return what a layer grants to other roles, without the built-in privileges of PUBLIC."""
        creator, schema, kind = layer
        built_in = {} if schema else default_acl(kind, creator, self._version).entries
        entries = find_layer_acl(layer, self._old, self._version).entries
        return [
            (entry, option) for entry, option in entries.items() if entry.grantee != creator and entry not in built_in
        ]

    def _list_replacing(self, layer: Layer) -> _Entries:
        """Return the ACL that the new owner's objects get in a layer's place. An owner has every grant option."""
        creator, schema, kind = layer
        owner = self._new_owners.get(creator)
        if owner is None:
            return ()
        acls = [find_layer_acl((owner, each, kind), self._new, self._version) for each in dict.fromkeys((schema, None))]
        return [(entry, option or entry.grantee == owner) for acl in acls for entry, option in acl.entries.items()]


def _find_holders(roles: RoleGraph, entries: _Entries, *, option: bool) -> defaultdict[str, RoleSet]:
    """Return the grantees of each privilege or, with ``option``, of its grant option."""
    holders: defaultdict[str, RoleSet] = defaultdict(int)
    for entry, has_option in entries:
        if has_option or not option:
            holders[entry.privilege] |= roles.bits.get(entry.grantee, 0)
    return holders
