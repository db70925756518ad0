# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Summarize what an export omits."""

from __future__ import annotations

from collections.abc import Sequence

from ..common.findings import MAX_NAME_LENGTH, Finding, join_names, truncate_text
from ..common.grouping import group_by
from .model import ExportedManifest, Omission

#: The maximum number of names in a summary line.
_MAX_NAMED = 5

#: For each reason, the words that precede the omissions in a summary line.
OMISSION_LABELS = {
    "automatic_membership": "the memberships that PostgreSQL granted automatically, in the roles created by",
    "connection_limit": "role attributes, because a manifest cannot express the CONNECTION LIMIT of",
    "dangling_grantee": "privileges of roles that no longer exist:",
    "database_setting": "settings for other databases:",
    "name": "names that a manifest cannot express:",
    "owner_privileges": "changes to an owner's own privileges:",
    "partition": "privileges that a run keeps, but does not grant, on the partitions or children of these tables:",
    "password": "the password of",
    "password_records": "password records:",
    "provider": "memberships between roles that PostgreSQL or a cloud service created:",
    "provider_schema": "schemas of a cloud service:",
    "secret": "comments, settings or labels that appear to contain a secret:",
    "security_label": "security labels:",
    "sequence_column": "privileges on the columns of sequences:",
    "text": "comments, settings or labels that a manifest cannot contain:",
    "toast_table": "privileges on TOAST tables:",
    "uncovered_type": "privileges on row types, array types or multirange types:",
    "unknown_kind": "privileges on unsupported object types:",
    "unknown_privilege": "unsupported privileges:",
    "unknown_setting": "settings, because one of them is unknown or hidden:",
    "untrusted_language": "privileges on untrusted languages:",
    "valid_until": "role attributes, because a manifest cannot express the VALID UNTIL of",
}


def list_warnings(exported: ExportedManifest) -> list[Finding]:
    """Return warnings about the schemas that were omitted entirely, and about the ways around restrictions."""
    warnings = []
    if exported.bypasses:
        names = join_names(exported.bypasses)
        message = f"the export accepts that roles can bypass row security or a closed system catalog through {names}"
        hint = "To close one, delete allow_bypass from its entry, and follow the next plan's hint."
        warnings.append(Finding.warning("restriction_bypassed", message, objects=exported.bypasses, hint=hint))
    for omission in exported.omissions:
        if omission.kind == "schema" and omission.object is not None:
            warnings.append(
                Finding.warning(
                    "schema_not_exported",
                    f'schema "{omission.object["name"]}" was not exported: {omission.description}',
                    objects=[omission.object["name"]],
                )
            )
    return warnings


def summarize_omissions(omissions: Sequence[Omission]) -> list[str]:
    """Return one line for each reason, naming the first few omissions."""
    by_reason = group_by(omissions, lambda omission: omission.reason)
    lines = []
    for reason in sorted(by_reason):
        names = [truncate_text(_describe(omission), MAX_NAME_LENGTH) or "" for omission in by_reason[reason]]
        label = OMISSION_LABELS.get(reason, f"{reason}:")
        lines.append(f"{label} {join_names(names, most=_MAX_NAMED)}")
    return lines


def _describe(omission: Omission) -> str:
    """Return an omission's role and object, or its description if it has neither."""
    target = omission.object
    if target is None:
        return omission.description if omission.role is None else f"role {omission.role}"
    description: str = target["type"].replace("_", " ")
    name_parts = [part for part in (target["schema"], target["name"]) if part is not None]
    if name_parts:
        description += f" {'.'.join(name_parts)}"
    if target["columns"]:
        description += f" ({', '.join(target['columns'])})"
    if omission.role is None:
        return description
    return f"{omission.role} on {description}"
