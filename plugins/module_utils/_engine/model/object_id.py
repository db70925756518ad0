# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The identity of a database object."""

from __future__ import annotations

from typing import NamedTuple

from ..common.owned_kinds import OWNED_KINDS
from ..common.privileges import KINDS

_CATALOGS = {name: kind.catalog for name, kind in KINDS.items()}
_CATALOGS.update((name, kind.catalog) for name, kind in OWNED_KINDS.items())


class ObjectId(NamedTuple):
    """An object's system catalog and OID, as in ``pg_depend``.

    An OID is unique only within its catalog. After pg_upgrade, many functions have the OID of a table, so a collection
    that can hold objects of several catalogs must use this key.
    """

    catalog: str
    oid: int

    @classmethod
    def of(cls, kind: str, oid: int) -> ObjectId:
        """Return the identity of an object whose kind is a key of ``KINDS`` or ``OWNED_KINDS``."""
        return cls(_CATALOGS[kind], oid)

    @classmethod
    def relation(cls, oid: int) -> ObjectId:
        """Return the identity of a table, view or sequence."""
        return cls("pg_class", oid)

    @classmethod
    def function(cls, oid: int) -> ObjectId:
        """Return the identity of a routine."""
        return cls("pg_proc", oid)
