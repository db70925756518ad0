# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Version marks and expected rows for tests of memberships."""

from __future__ import annotations

import pytest

from tests.support.harness import Database

GM = "roles: [{name: g}, {name: m}]\n"

IN_G = GM + "memberships: [{role: g, members: [{name: m}]}]\n"

new = pytest.mark.versions(min=16)

old = pytest.mark.versions(max=15)


def build_edge(
    db: Database,
    group: str,
    member: str,
    grantor: str = "postgres",
    admin: bool = False,
    inherit: bool = True,
    set_: bool = True,
) -> tuple[object, ...]:
    """Return a membership as `db.edges()` does on this version."""
    return (group, member, grantor, admin, *((inherit, set_) if db.version >= 16 else ()))
