# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The supported major versions of PostgreSQL. Test tooling runs this file on its own, so it must not import others."""

from __future__ import annotations

#: The supported versions. Unit tests compare the documentation with them.
SUPPORTED_SERVERS = (15, 16, 17, 18, 19)

#: A run refuses older versions.
OLDEST_SERVER = SUPPORTED_SERVERS[0]
