# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The tools that the benchmark compares with the collection."""

from __future__ import annotations

from benchmarks.rivals.community_postgresql import CommunityPostgresql
from benchmarks.rivals.ldap2pg import Ldap2Pg
from benchmarks.rivals.pgroles import PgRoles
from benchmarks.rivals.pgsesame import PgSesame
from benchmarks.rivals.protocol import Command, Rival, Target


def create_rivals() -> list[Rival]:
    """Return one object for each tool, in the order of the tables."""
    return [PgSesame(), PgRoles(), Ldap2Pg(), CommunityPostgresql()]


__all__ = ["Command", "Rival", "Target", "create_rivals"]
