# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Divide the exports of a cluster's databases, so that only one manifest has the roles and shared objects."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from ..manifest.spec_shared import UNCHANGED
from .model import ExportedManifest

_SHARED_SECTIONS = ("roles", "memberships", "ignore_roles")
_SHARED_TYPES = ("role", "tablespace", "parameter")


def select_cluster_part(exported: ExportedManifest) -> ExportedManifest:
    """Return the part of an export that is the same in every database."""
    sections = {name: entries for name, entries in exported.manifest.items() if name in _SHARED_SECTIONS}
    sections["roles"] = [
        {key: value for key, value in role.items() if key != "database_config"} for role in sections.get("roles", ())
    ]
    sections["grants"] = [entry for entry in exported.manifest.get("grants", ()) if _is_shared(entry["object"])]
    return ExportedManifest(
        _omit_empty(sections), tuple(each for each in exported.omissions if _is_shared(each.object))
    )


def add_scope(cluster: ExportedManifest, databases: Iterable[ExportedManifest], *, complete: bool) -> ExportedManifest:
    """Return the cluster part with ``complete``, and with ``config: unchanged`` wherever a database needs that."""
    sections = {"complete": complete, **cluster.manifest}
    needed = {
        role["name"] for each in databases for role in each.manifest.get("roles", ()) if role.get("config") == UNCHANGED
    }
    if needed:
        sections["roles"] = [
            {**role, "config": UNCHANGED} if role["name"] in needed else role for role in sections["roles"]
        ]
    return cluster._replace(manifest=sections)


def select_database_part(exported: ExportedManifest, cluster: ExportedManifest) -> ExportedManifest:
    """Return the rest of a database's export. Its role entries have only ``database_config``."""
    sections = {name: entries for name, entries in exported.manifest.items() if name not in _SHARED_SECTIONS}
    sections["grants"] = [entry for entry in sections.get("grants", ()) if not _is_shared(entry["object"])]
    sections["roles"] = [
        {"name": role["name"], "database_config": role["database_config"]}
        for role in exported.manifest.get("roles", ())
        if "database_config" in role
    ]
    reported = set(map(repr, cluster.omissions))
    return ExportedManifest(
        _omit_empty(sections), tuple(each for each in exported.omissions if repr(each) not in reported)
    )


def _is_shared(target: Mapping[str, Any] | None) -> bool:
    return target is None or target["type"] in _SHARED_TYPES


def _omit_empty(sections: Mapping[str, Any]) -> dict[str, Any]:
    # A manifest without any section is invalid.
    return {name: entries for name, entries in sections.items() if entries} or {"grants": []}
