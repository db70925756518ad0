# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Determine which logins can connect to the database, and until when."""

from __future__ import annotations

from ..access.effective import EffectiveAccess
from ..access.role_sets import RoleSet
from ..common.timestamps import INFINITY, Timestamp, format_timestamp
from ..model.roles import Role


def find_connecting_logins(access: EffectiveAccess) -> RoleSet:
    """Return the logins that have CONNECT on the database and a connection limit other than 0."""
    return access.roles.logins & access.find_connecting()


def get_password_expiry(role: Role) -> Timestamp | None:
    """Return a role's VALID UNTIL, or None if it has none."""
    if role.valid_until == INFINITY:
        return None
    return role.valid_until


def format_expiry(time: Timestamp | None) -> str | None:
    """Return an optional time as report data."""
    if time is None:
        return None
    return format_timestamp(time)
