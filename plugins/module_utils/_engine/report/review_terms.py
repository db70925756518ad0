# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The values in review rows that both the engine and the controller use. docs/review.schema.json describes the rows."""

from __future__ import annotations

from typing import Any, Final

#: One row of a review, as it appears in the JSON file.
ReviewRow = dict[str, Any]

# Values of ``source``.
SOURCE_GRANTED: Final = "granted"
SOURCE_OWNER: Final = "owner"
SOURCE_PUBLIC: Final = "PUBLIC"
SOURCE_SUPERUSER: Final = "superuser"
SOURCE_PREDEFINED_ROLE: Final = "predefined role"
SOURCE_MEMBER: Final = "member"
SOURCE_LOGIN: Final = "login"
SOURCE_ATTRIBUTE: Final = "attribute"
SOURCE_DEFAULT_PRIVILEGE: Final = "default privilege"

#: The object type of a row about role attributes.
CLUSTER: Final = "cluster"

#: Starts the object type of a row about default privileges, as in ``future_table``. The name is the creating role.
FUTURE_PREFIX: Final = "future_"

# Routes to hidden data, besides the values of ``source`` and the types of objects.
ROUTE_REPLICATION: Final = "REPLICATION"
ROUTE_FILES: Final = "server files"
ROUTE_GENERATED: Final = "generated column"
ROUTE_RELATIVE: Final = "partition, child or parent"
ROUTE_NAMESAKE: Final = "namesake"

# Whether ``allow_bypass`` accepts a route that gets around a restriction.
ACCEPTED: Final = "accepted"
NOT_ACCEPTED: Final = "not accepted"
