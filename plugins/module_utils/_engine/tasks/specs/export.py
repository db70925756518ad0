# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The options of ``pg_role_export``, apart from the connection options."""

from __future__ import annotations

from ...validation.options import Options
from .shared import CONNECTION_OPTIONS, STORE_OPTIONS

EXPORT_OPTIONS: Options = {
    "schemas": {
        "type": "list",
        "elements": "str",
        "nonempty": True,
        "check": "comment",
        "in_effect": "every schema that is not PostgreSQL's own",
        "description": [
            "Names and patterns of the schemas to export. C(*) stands for any characters.",
            "They limit the schemas, the objects in them and the default privileges for them. Roles, memberships,"
            " global default privileges and objects outside schemas are exported all the same.",
        ],
    },
    "roles": {
        "type": "list",
        "elements": "str",
        "nonempty": True,
        "check": "comment",
        "in_effect": "every role",
        "description": [
            "Names and patterns of the roles to export.",
            "Exported is then what these roles own or hold something of: schemas with everything in them, default"
            " privileges, objects outside schemas, and the memberships that they are part of.",
            "Other roles that own or hold something there, or belong to the memberships, are named with that, but not"
            " declared.",
        ],
    },
    "ignore_roles": {
        "type": "list",
        "elements": "str",
        "check": "pattern",
        "in_effect": "V([])",
        "description": [
            "Patterns of roles that the manifest leaves alone, as in its own C(ignore_roles).",
        ],
    },
    "dest": {
        "type": "path",
        "in_effect": "none",
        "description": [
            "A file for RV(yaml), as an absolute path where the module runs.",
            "C({database}) in the path stands for the name of the connected database, with C(%2F) for C(/) and C(%25)"
            " for C(%).",
            "It is written whole or not at all, and only if it differs. Only its owner can read it.",
        ],
    },
    **STORE_OPTIONS,
}

#: All options of the module.
EXPORT_MODULE_OPTIONS: Options = {**CONNECTION_OPTIONS, **EXPORT_OPTIONS}
