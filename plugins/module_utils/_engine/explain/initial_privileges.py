# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Filter out the initial privileges on built-in objects, which are the same in every new database."""

from __future__ import annotations

from collections.abc import Iterable, Set

from ..common.privileges import BOOTSTRAP_OID, KINDS, PUBLIC_OID, STORE_SCHEMA, is_system_schema
from ..model.initial_privileges import InitialPrivilege
from ..model.objects import Object
from ..model.roles import PUBLIC_REF
from ..model.snapshot import Snapshot
from .model import OWNER, Explanation, HeldPrivilege

_BUILT_IN_NAMES = {"language": ("plpgsql", "sql", "c", "internal"), "tablespace": ("pg_default", "pg_global")}


class InitialPrivilegeFilter:
    """Recognizes the initial privileges on built-in objects.

    Args:
        state: The snapshot that has the grantees.
        initial: The result of ``read_initial_privileges``.
    """

    def __init__(self, state: Snapshot, initial: Set[InitialPrivilege]) -> None:
        self._state = state
        self._initial = initial
        self._recorded = {(item.catalog, item.oid) for item in initial if item.column is None}

    def apply(self, explanations: Iterable[Explanation]) -> list[Explanation]:
        """Return the explanations without the objects and columns on which the privilege is an initial one."""
        remaining = []
        for explanation in explanations:
            ordinary = []
            for item in explanation.objects:
                if not _is_built_in(explanation.held, item):
                    ordinary.append(item)
                elif explanation.columns:
                    remaining += self._select_columns(explanation, item)
                elif not self._is_initial(explanation.held, item, None):
                    ordinary.append(item)
            if ordinary or not explanation.objects:
                remaining.append(explanation._replace(objects=tuple(ordinary)))
        return remaining

    def _select_columns(self, explanation: Explanation, item: Object) -> list[Explanation]:
        columns = [name for name in explanation.columns if not self._is_initial(explanation.held, item, name)]
        if not columns:
            return []
        return [explanation._replace(objects=(item,), columns=tuple(columns))]

    def _is_initial(self, held: HeldPrivilege, item: Object, column: str | None) -> bool:
        grantee = PUBLIC_OID if held.role == PUBLIC_REF.name else self._state.role_oid(held.role)
        if grantee is None:
            return False
        if held.source == OWNER:
            return grantee == BOOTSTRAP_OID or STORE_SCHEMA in (held.schema, item.name)
        if held.grant_option:
            return False

        catalog = KINDS[held.kind].catalog
        if column is not None or (catalog, item.oid) in self._recorded:
            return InitialPrivilege(catalog, item.oid, column, grantee, held.privilege) in self._initial
        return grantee == PUBLIC_OID and held.privilege in KINDS[held.kind].public


def _is_built_in(held: HeldPrivilege, item: Object) -> bool:
    if held.kind == "schema":
        return is_system_schema(item.name)
    if held.schema is not None:
        return is_system_schema(held.schema)
    return held.kind == "parameter" or item.name in _BUILT_IN_NAMES.get(held.kind, ())
