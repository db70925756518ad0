# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""A request for temporary access."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import timedelta


@dataclass(frozen=True)
class AccessRequest:
    """The options of ``pg_temporary_access`` with ``state: present``.

    Attributes:
        group: The group to grant.
        member: The login that receives it.
        duration: How long the membership lasts from now.
        reason: Why it is needed.
        renew: Whether an active temporary membership gets a new expiry.
        requested_by: Who requested it.
        approved_by: Who approved it.
    """

    group: str
    member: str
    duration: timedelta
    reason: str
    renew: bool = False
    requested_by: str | None = None
    approved_by: str | None = None
