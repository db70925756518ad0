# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The values in review rows that both the engine and the controller use. docs/review.schema.json describes the rows."""

from __future__ import annotations

from typing import Any

#: One row of a review, as it appears in the JSON file.
ReviewRow = dict[str, Any]

# Values of ``source``.
SOURCE_GRANTED = "granted"
SOURCE_OWNER = "owner"
SOURCE_PUBLIC = "PUBLIC"
SOURCE_SUPERUSER = "superuser"
SOURCE_PREDEFINED_ROLE = "predefined role"
SOURCE_MEMBER = "member"
SOURCE_ATTRIBUTE = "attribute"
SOURCE_DEFAULT_PRIVILEGE = "default privilege"

#: The object type of a row about role attributes.
CLUSTER = "cluster"

#: Starts the object type of a row about default privileges, as in ``future_table``. The name is the creating role.
FUTURE_PREFIX = "future_"
