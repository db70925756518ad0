# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Describe the server for a task's result."""

from __future__ import annotations

from typing import Any

from ..model.not_read import NOT_READ
from ..model.snapshot import Snapshot


def describe_server(snapshot: Snapshot) -> dict[str, Any]:
    """Return the ``server`` return value: where the task was connected, and as which role."""
    server = snapshot.server
    description = {
        "version": server.full_version,
        "database": server.database,
        "system_identifier": server.system_identifier,
        "in_recovery": server.in_recovery,
        "executor": snapshot.ref(server.current_user).name,
    }
    if server.reviewer is not None:
        description["reviewer"] = server.reviewer
    return description


def list_names(snapshot: Snapshot) -> list[str]:
    """Return every name from the server that a result can contain. These are never masked."""
    names = [snapshot.server.database, snapshot.server.full_version]
    for role in snapshot.roles.values():
        names.append(role.name)
        names.extend(role.config)
        names.extend(role.database_config)
        names.extend(role.security_labels)
    for schema in snapshot.schemas.values():
        names.append(schema.name)
    for group in (*snapshot.groups, *snapshot.named):
        names.append(group.column or "")
        names.extend(item.label for item in group.members.objects())
    if snapshot.column_names is not NOT_READ:
        names.extend(column for columns in snapshot.column_names.values() for column in columns)
    if snapshot.code_use is not NOT_READ:
        names.extend(policy.name for each in snapshot.code_use.row_security.values() for policy in each.policies)
    for stray in snapshot.stray_objects:
        names.extend(item.label for objects in stray.objects.values() for item in objects)
    for database, other in snapshot.other_databases.items():
        names.append(database)
        names.extend(schema.name for schema in other.schemas.values())
        for dependency in other.role_dependencies.dependencies:
            names.extend(dependency.labels)
        for policy_names in other.role_dependencies.policies.values():
            names.extend(policy_names)
    return names
