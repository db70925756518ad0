# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The manifest keys that code on a managed host has to recognize.

The manifest's spec is not shipped with most modules, so its keys are repeated here. A unit test compares the two.
"""

from __future__ import annotations

#: The top-level keys of a manifest.
SECTION_NAMES = (
    "complete",
    "database_owner",
    "schemas",
    "roles",
    "memberships",
    "grants",
    "default_privileges",
    "profiles",
    "role_pattern",
    "retirements",
    "assertions",
    "ignore_roles",
    "ignore_schemas",
)

#: The keys of an entry in ``roles``. A value under any other key may be a misplaced password.
ROLE_KEYS = frozenset(
    {
        "name",
        "comment",
        "login",
        "managed_password",
        "password_encryption",
        "password_valid_until",
        "superuser",
        "createdb",
        "createrole",
        "replication",
        "bypassrls",
        "inherit",
        "connection_limit",
        "config",
        "database_config",
        "security_labels",
        "member_of",
        "external",
        "privilege_reconciliation",
        "privilegeReconciliation",
        "temporary_access",
        "state_reader",
        "until",
        "reason",
    }
)
