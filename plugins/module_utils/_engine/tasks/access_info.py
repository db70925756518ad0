# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The ``pg_access_info`` task."""

from __future__ import annotations

import json
from collections.abc import Sequence
from typing import Any

from ..catalog.cluster import read_identity
from ..common.escaping import escape_invisible
from ..common.failure import MAX_RESULT_SIZE, Failure
from ..common.findings import Finding
from ..db.database import Database
from ..explain.items import build_items
from ..explain.model import Explanation
from ..explain.summary_lines import format_explanations
from ..model.policy import Policy
from ..output.return_values import list_temporary_memberships
from ..output.server import describe_server
from ..output.summary import list_temporary_access
from ..reconcile.temporary_access import list_recorded_memberships
from ..report.current_access import CurrentAccess, read_current_access
from .specs.access_info import ACCESS_INFO_OPTIONS
from .task import Task

#: The maximum number of characters in the summary. It does not need to repeat all of a large result.
_MAX_SUMMARY_LENGTH = 50_000

#: The maximum number of characters in ``privileges``, which leaves room for the other return values.
_MAX_PRIVILEGES_SIZE = MAX_RESULT_SIZE - 2 * _MAX_SUMMARY_LENGTH


class AccessInfoTask(Task):
    """Reports the privileges that roles have now, and where they come from."""

    SPEC = ACCESS_INFO_OPTIONS

    _result: dict[str, Any]

    def perform(self) -> None:
        policy = self.request.policies[""]
        self.journal.redactor.allow(policy.named_roles.keys)
        with self.connect() as connected:
            # In check mode, the store neither writes nor terminates a session that blocks it.
            db = connected.with_settings(check_mode=True)
            try:
                access = self._read_access(db, policy)
            except Failure as failure:
                raise failure.with_lines(policy.line_numbers) from None

        result: dict[str, Any] = {
            "changed": False,
            "temporary_access": self._list_temporary_access(access),
            "server": describe_server(access.snapshot),
        }
        result.update(_list_privileges(db, access.privileges))
        result["summary"] = self._summarize(result, has_manifest=not policy.is_empty)
        self._result = result

    def build_result(self) -> dict[str, Any]:
        return self._result

    def _read_access(self, db: Database, policy: Policy) -> CurrentAccess:
        params = self.params
        identity = read_identity(db)
        with self.open_store(db, identity) as store:
            return read_current_access(db, store, policy, identity.clock, params["roles"], params["tables"])

    def _list_temporary_access(self, access: CurrentAccess) -> list[dict[str, Any]]:
        roles = self.params["roles"]
        selected = []
        for membership in list_recorded_memberships(access.records):
            if roles is None or membership.member in roles or membership.group in roles:
                selected.append(membership)
        return list_temporary_memberships(selected)

    def _summarize(self, result: dict[str, Any], *, has_manifest: bool) -> list[str]:
        roles = self.params["roles"] or ()
        by_object = self.params["tables"] is not None
        lines = format_explanations(result["privileges"], roles, by_object=by_object, reasons=has_manifest)
        lines = _shorten(lines) or ["No matching privileges"]
        if result.get("truncated"):
            lines.append("INCOMPLETE: set roles or tables to narrow the result.")
        lines += [escape_invisible(row.text) for row in list_temporary_access(result)]
        return lines


def _list_privileges(db: Database, explanations: Sequence[Explanation]) -> dict[str, Any]:
    """Return ``privileges``, and ``truncated`` if the list had to be shortened because AWX drops large results."""
    items = build_items(explanations, brief=False)
    if len(json.dumps(items)) <= _MAX_PRIVILEGES_SIZE:
        return {"privileges": items}

    items = build_items(explanations, brief=True)
    kept = []
    size = 0
    for item in items:
        size += len(json.dumps(item)) + len(", ")
        if size > _MAX_PRIVILEGES_SIZE:
            break
        kept.append(item)
    db.report(
        Finding.warning(
            "result_too_large",
            f"the list of privileges is incomplete: returning {len(kept)} of {len(items)} items, with few object names",
        )
    )
    return {"privileges": kept, "truncated": True}


def _shorten(lines: list[str]) -> list[str]:
    length = 0
    for count, line in enumerate(lines):
        length += len(line)
        if length > _MAX_SUMMARY_LENGTH:
            return [*lines[:count], f"and {len(lines) - count} more lines (see the task's result)"]
    return lines
