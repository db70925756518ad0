# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The options of ``pg_access_info``."""

from __future__ import annotations

from ...validation.options import Options
from .shared import (
    CONNECTION_OPTIONS,
    EXCLUDE_DATABASES,
    EXPECTED_CLUSTER_2_0,
    MANIFEST_FORMAT,
    MANIFEST_SOURCES,
    STORE_OPTIONS,
)

ACCESS_INFO_OPTIONS: Options = {
    "roles": {
        "may_be_blank": True,
        "type": "list",
        "elements": "str",
        "or_one": True,
        "nonempty": True,
        "check": "name",
        "description": [
            "Report only the access of these roles. Use V(PUBLIC) for the privileges that all roles have.",
            "The task fails if one of the roles does not exist.",
            "By default, the module reports C(PUBLIC) and all roles except the predefined C(pg_*) roles.",
        ],
    },
    "tables": {
        "may_be_blank": True,
        "type": "list",
        "elements": "str",
        "or_one": True,
        "nonempty": True,
        "check": "object_name",
        "description": [
            "Report only the privileges on these tables, views or materialized views. Write each name as"
            " C(schema.table), without SQL quoting.",
            "For a partition or an inheritance child, the result includes the privileges on its ancestors that reach"
            " its rows.",
            "Together with O(roles), this selects the privileges of those roles on these tables. The task fails if one"
            " of the tables does not exist.",
            "By default, the module reports memberships and the privileges on objects of all types.",
        ],
    },
    "manifest": {
        "type": "raw",
        "description": [
            "A manifest to compare the privileges with. RV(privileges[].status) and RV(privileges[].entry) then show"
            " whether each privilege is declared, and by which entry. The manifest is not applied.",
            *MANIFEST_SOURCES,
        ],
    },
    "databases": {
        "type": "raw",
        "description": [
            "Report the access in several databases of a cluster. By default, only O(login_db) is examined.",
            "The value is a list of names and patterns, such as V(['*']), or the directory or the dict of manifests"
            " that M(pg_access.reconcile.pg_role_reconcile) takes. The privileges are compared with those manifests.",
            "Memberships and shared objects are reported once. They are read through O(login_db), which defaults to"
            " O(state_db) here. Each of O(tables) must exist in at least one database.",
            "If a database cannot be read, the task reports all others, and then fails.",
        ],
    },
    **EXCLUDE_DATABASES,
    **MANIFEST_FORMAT,
    **EXPECTED_CLUSTER_2_0,
    **STORE_OPTIONS,
    **CONNECTION_OPTIONS,
}
