# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The words for statuses and levels of access, which the HTML report, its search and the review spreadsheet share."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple

from ....module_utils._engine.explain import model as explain
from ....module_utils._engine.output.reason_labels import REASON_LABELS


class Level(NamedTuple):
    """A level of access, with the privileges for which it stands."""

    label: str
    meaning: str


#: By the names in ``explain.model.LEVELS``.
LEVELS = {
    "superuser": Level("Superuser", "bypasses all privilege checks"),
    "owner": Level("Owner", "ALTER, DROP and GRANT on objects"),
    "connect": Level("Connect", "CONNECT on the database"),
    "read": Level("Read", "SELECT on tables and views"),
    "write": Level("Write", "INSERT, UPDATE, DELETE or TRUNCATE"),
    "execute": Level("Execute", "EXECUTE on functions and procedures"),
    "create": Level("Create", "CREATE objects or schemas"),
    "other": Level("Other", "only other privileges, such as USAGE"),
}

#: For each status, the text without a manifest entry and the text that precedes one. For a skipped revoke, the entry is
#: the reason for skipping it.
_STATUS_TEXTS = {
    explain.DECLARED: ("declared", "declared in "),
    explain.PERMITTED: ("allowed", "allowed by default privileges or a parent table in "),
    explain.SUPPRESSED: ("not in the manifest, but kept", "not in the manifest, but kept by "),
    explain.TEMPORARY: ("temporary", "temporary "),
    explain.SKIPPED: ("not in the manifest, but kept", "not in the manifest, but kept: the run skips "),
    explain.OWNER: ("held as owner", "owner declared in "),
    explain.UNMANAGED: ("not managed by the manifest", ""),
    explain.PREDEFINED: ("provided by a predefined role", ""),
    explain.UNDECLARED: ("not in the manifest", "not in the manifest, so revoked by "),
    explain.ABSENT: ("revoked", "revoked by "),
    explain.MEMBERSHIP: ("membership revoked", "membership revoked by "),
    explain.RETIRED: ("role retired", "role retired by "),
}


def describe_skipped(reason: str) -> str:
    """Return a plural noun phrase for the changes that are skipped for a reason."""
    if reason == "object_missing":
        return "entries for objects or columns that do not exist"
    return REASON_LABELS.get(reason, reason.replace("_", " "))


class StatusWording:
    """Describes how the manifest treats privileges and memberships.

    Args:
        reasons: The ``reason`` of manifest entries, by their location.
    """

    def __init__(self, reasons: Mapping[str, str]) -> None:
        self._reasons = reasons

    def describe(self, status: str, entry: str | None) -> str:
        """Return a phrase such as ``declared in grants[0]``, preceded by the reasons that the entries give."""
        alone, prefix = _STATUS_TEXTS.get(status, (status.replace("_", " "), ""))
        if not entry:
            return alone
        if status == explain.SKIPPED:
            return prefix + describe_skipped(entry)
        # The entry of a temporary membership in a review row already starts with the prefix.
        text = prefix + entry.removeprefix(prefix)
        if status != explain.DECLARED:
            return text
        reasons = []
        for location in entry.split(", "):
            # The location of a profile's grant ends in " for" and the generated role.
            if reason := self._reasons.get(location) or self._reasons.get(location.rpartition(" for ")[0]):
                reasons.append(reason)
        if not reasons:
            return text
        return f"\u201c{'; '.join(reasons)}\u201d, {text}"


def name_restriction(closure: Mapping[str, Any], column: str) -> str:
    """Return the term for one of the ``closures`` of a column or, if ``column`` is empty, of a table."""
    if closure["is_exclusive"]:
        return "exclusive column" if column else "exclusive table"
    return "hidden column" if column else "closed table"


def describe_all_tables(column: str) -> str:
    """Return the words for all tables with a hidden column or, if ``column`` is empty, for all closed tables."""
    return "(all tables listed with this column)" if column else "(all tables listed without a column)"
