# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The privileges that objects had when they were installed."""

from __future__ import annotations

from typing import NamedTuple


class InitialPrivilege(NamedTuple):
    """One entry of an ACL in ``pg_init_privs``.

    Attributes:
        catalog: The system catalog of the object, such as ``pg_class``.
        oid: The object's OID.
        column: The column's name, or None for the object itself.
        grantee: The grantee's OID.
        privilege: The privilege.
        grant_option: Whether this stands for the grant option. The privilege itself then has an item too.
    """

    catalog: str
    oid: int
    column: str | None
    grantee: int
    privilege: str
    grant_option: bool = False
