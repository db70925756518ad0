# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The options of ``pg_role_export``."""

from __future__ import annotations

from ...validation.options import Options
from .shared import CONNECTION_OPTIONS, EXCLUDE_DATABASES, EXPECTED_CLUSTER_2_0, STORE_OPTIONS

EXPORT_OPTIONS: Options = {
    "databases": {
        "type": "list",
        "elements": "str",
        "nonempty": True,
        "check": "pattern",
        "description": [
            "Export a cluster, with the databases that match these names or patterns. By default, only O(login_db) is"
            " exported. Patterns skip templates, databases that accept no connections, and those of managed services.",
            "RV(manifest) then has the roles, memberships and shared objects, and RV(databases) has the rest. They are"
            " read through O(login_db), which defaults to O(state_db) here.",
            "O(dest) is then a directory, which receives C(cluster.yml) and C(databases/<name>.yml). It is created if"
            " necessary, and other files in it are kept.",
        ],
    },
    **EXCLUDE_DATABASES,
    "schemas": {
        "type": "list",
        "elements": "str",
        "nonempty": True,
        "check": "comment",
        "description": [
            "The schemas to export, as names or as patterns in which C(*) matches any characters. By default, all"
            " schemas except the system schemas are exported.",
            "This also limits the exported objects and per-schema default privileges. It does not affect roles,"
            " memberships, global default privileges or objects outside schemas.",
        ],
    },
    "roles": {
        "type": "list",
        "elements": "str",
        "nonempty": True,
        "check": "comment",
        "description": [
            "The roles to export, as names or patterns. By default, all roles are exported.",
            "The export then covers the memberships of these roles, and the schemas, default privileges and objects"
            " outside schemas in which they own something or hold a privilege. Each such schema is exported in full.",
            "Other roles that appear in those entries are referenced but not declared.",
        ],
    },
    "ignore_roles": {
        "type": "list",
        "elements": "str",
        "check": "pattern",
        "description": [
            "Patterns for roles to exclude from the export. They are copied to the manifest's C(ignore_roles) section.",
        ],
    },
    "wildcards": {
        "may_be_blank": True,
        "type": "bool",
        "default": False,
        "description": [
            "Whether to write C(*) wherever a role has a privilege on all tables, sequences, functions or types of a"
            " schema, or on so many that C(except) is shorter than a list. The manifest then remains valid if"
            " one of them is renamed. This never applies in the schema of an extension.",
            "B(Such an entry also covers future objects), on which the next run grants the privilege. By default, an"
            " export writes C(*) only where every existing object has the privilege, a default privilege grants it,"
            " and no role of a managed service has default privileges in the schema. It then never writes C(except)."
            " Dated partitions get a pattern in either case.",
        ],
    },
    "dest": {
        "type": "path",
        "description": [
            "A file on the controller to write RV(yaml) to. By default, the manifest is only returned.",
            "C({database}) in the path is replaced with the name of the database, in which C(/) is written as C(%2F)"
            " and C(%) as C(%25).",
            "The task fails if another host, server or database has exported to the same file in this playbook run.",
            "The task also fails if the file has been edited since it was exported, or is not an export.",
            "The file is replaced atomically, and only if its content differs. It is readable only by its owner.",
            "A relative path is relative to the playbook. This option cannot be combined with C(async).",
        ],
    },
    **EXPECTED_CLUSTER_2_0,
    **STORE_OPTIONS,
    **CONNECTION_OPTIONS,
}
