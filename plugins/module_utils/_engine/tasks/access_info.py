# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The ``pg_access_info`` task."""

from __future__ import annotations

import json
import sys
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from ..catalog.databases import list_databases, list_undeclared, select_databases
from ..common.escaping import escape_invisible
from ..common.failure import MAX_RESULT_SIZE, Failure, as_failure
from ..common.findings import Finding, join_names
from ..common.grouping import group_by
from ..common.privileges import SHARED_KINDS
from ..db.database import Database
from ..explain.items import build_items
from ..explain.model import EVERYTHING, ROLE, Explanation
from ..explain.summary_lines import format_explanations
from ..model.parts import CLUSTER
from ..model.server import Identity
from ..output.cluster_summary import list_cluster_rows
from ..output.return_values import list_temporary_memberships
from ..output.rows import Row
from ..output.server import describe_server
from ..output.summary import list_temporary_access
from ..reconcile.temporary_access import list_recorded_memberships
from ..report.current_access import CurrentAccess, read_current_access
from ..store.store import Store
from .cluster_manifest import ClusterManifest
from .read_only_visit import visit_read_only
from .specs.access_info import ACCESS_INFO_OPTIONS
from .task import Task

#: The maximum number of characters in the summary. It does not need to repeat all of a large result.
_MAX_SUMMARY_LENGTH = 50_000

#: The maximum number of characters in ``privileges``, which leaves room for the other return values.
_MAX_PRIVILEGES_SIZE = MAX_RESULT_SIZE - 2 * _MAX_SUMMARY_LENGTH


class _DatabaseAccess(NamedTuple):
    """A ``CurrentAccess`` without its snapshot, which would take too much memory to keep for each database."""

    privileges: Sequence[Explanation]
    omitted: int
    tables: Sequence[str]


class AccessInfoTask(Task):
    """Reports the privileges that roles have now, and where they come from."""

    SPEC = ACCESS_INFO_OPTIONS

    _result: dict[str, Any] | None = None

    def perform(self) -> None:
        policies = self.request.policies
        for policy in policies.values():
            self.journal.redactor.allow(policy.named_roles.keys)
        with self.connect(self.get_maintenance_database() if CLUSTER in policies else "") as connected:
            # In check mode, the store neither writes nor terminates a session that blocks it.
            db = connected.with_settings(check_mode=True)
            with self.open_store(db) as (identity, store):
                if CLUSTER in policies:
                    self._report_cluster(db, store, identity)
                else:
                    self._report_database(db, store, identity)

    def build_result(self) -> dict[str, Any]:
        return self._result or {}

    def build_failed_result(self, failure: Failure) -> dict[str, Any]:
        return {**self.build_result(), **super().build_failed_result(failure)}

    def _report_database(self, db: Database, store: Store, identity: Identity) -> None:
        policy = self.request.policies[""]
        try:
            access = read_current_access(db, store, policy, identity.clock, self.params["roles"], self.params["tables"])
        except Failure as failure:
            raise failure.with_lines(policy.line_numbers) from None
        result = self._describe(db, access, {identity.database: access.privileges}, access.omitted)
        self._set_result(result, self._format(result["privileges"]))

    def _report_cluster(self, db: Database, store: Store, identity: Identity) -> None:
        """Report every database that can be read, and then fail if any could not."""
        roles, tables = self.params["roles"], self.params["tables"]
        manifest = ClusterManifest(self.request.policies)
        excluded = self.params["exclude_databases"] or ()
        with db.read_only():
            listed = list_databases(db.connection, manifest.keys)
        names, warnings = select_databases(listed, manifest.keys, excluded)
        db.report(*warnings)
        if not names:
            raise as_failure([Finding(path="databases", message="no database is selected", code="object_missing")])

        policy = manifest.for_cluster(names, excluded, ())
        cluster = read_current_access(
            db, store, policy, identity.clock, roles, None if tables is None else (), is_wanted=_is_shared
        )
        policies = {name: manifest.for_database(name) for name in names if name in listed}

        def read(other: Database, store: Store) -> _DatabaseAccess:
            policy = policies[other.address.database]
            access = read_current_access(
                other, store, policy, identity.clock, roles, tables, missing_ok=True, is_wanted=_is_local
            )
            return _DatabaseAccess(access.privileges, access.omitted, access.tables)

        results = visit_read_only(db, store, identity, [listed[name] for name in policies], read)
        shared = list(cluster.privileges)
        unlisted = cluster.omitted
        explanations: dict[str, Sequence[Explanation]] = {identity.database: []}
        found: set[str] = set()
        problems = []
        for name in names:
            access = results.get(name, Failure("object_missing", f'database "{name}" does not exist'))
            if isinstance(access, Failure):
                problems.append(replace(access.to_problem(), object=name))
                continue
            found.update(access.tables)
            explanations[name] = [each for each in access.privileges if _is_local(each.held.kind)]
            shared += [each for each in access.privileges if _is_shared(each.held.kind)]
            unlisted += access.omitted
        explanations[identity.database] = [*dict.fromkeys(shared), *explanations[identity.database]]

        unread = [str(problem.object) for problem in problems]
        if not unread and (missing := list(_report_missing_tables(tables or (), found))):
            raise as_failure(missing)
        result = self._describe(db, cluster, explanations, unlisted)
        by_database = group_by(result["privileges"], lambda item: item["database"] or "")
        rows = {name: [Row("", line, 1) for line in self._format(items)] for name, items in by_database.items()}
        body = list_cluster_rows(rows.pop("", []), rows, (), {}, sys.maxsize)
        omitted = list_undeclared(listed, names, ())
        self._set_result(result, list(map(str, (*body.failures, *body.rows))), omitted, unread)
        if problems:
            raise as_failure(problems)

    def _describe(
        self, db: Database, access: CurrentAccess, explanations: Mapping[str, Sequence[Explanation]], unlisted: int
    ) -> dict[str, Any]:
        roles = self.params["roles"]
        memberships = []
        for membership in list_recorded_memberships(access.records):
            if roles is None or membership.member in roles or membership.group in roles:
                memberships.append(membership)
        return {
            "changed": False,
            "temporary_access": list_temporary_memberships(memberships),
            "server": describe_server(access.snapshot),
            **_list_privileges(db, explanations, unlisted),
        }

    def _format(self, items: Sequence[dict[str, Any]]) -> list[str]:
        by_object = self.params["tables"] is not None
        has_manifest = not all(policy.is_empty for policy in self.request.policies.values())
        return format_explanations(items, self.params["roles"] or (), by_object=by_object, reasons=has_manifest)

    def _set_result(
        self, result: dict[str, Any], lines: list[str], omitted: Sequence[str] = (), unread: Sequence[str] = ()
    ) -> None:
        """Add the summary, which names the databases that were not selected or could not be read."""
        lines = _shorten(lines) or ["No matching privileges"]
        if result.get("truncated"):
            lines.append("INCOMPLETE: set roles or tables to narrow the result.")
        if unread:
            lines.insert(0, escape_invisible(f"INCOMPLETE: could not read {join_names(unread)}"))
        # A playbook can take these from an inventory variable that has another purpose.
        limits = [f"{name}: {join_names(self.params[name])}" for name in ("roles", "tables") if self.params[name]]
        if limits:
            lines.append(escape_invisible(f"Limited to {'; '.join(limits)}"))
        if omitted:
            lines.append(escape_invisible(f"Databases that were not examined: {join_names(omitted)}"))
        lines += [escape_invisible(row.text) for row in list_temporary_access(result)]
        self._result = {**result, "summary": lines}


def _is_shared(kind: str) -> bool:
    """Return whether the privileges on a kind of object belong to no database in particular."""
    return kind in (ROLE, EVERYTHING) or (kind in SHARED_KINDS and kind != "database")


def _is_local(kind: str) -> bool:
    return not _is_shared(kind)


def _report_missing_tables(tables: Sequence[str], found: Collection[str]) -> Iterator[Finding]:
    for position, name in enumerate(tables):
        if name not in found:
            message = f'table "{name}" does not exist in any of the selected databases'
            hint = None if "." in name else "Qualify the name with its schema."
            yield Finding(path=f"tables[{position}]", message=message, hint=hint, code="object_missing")


def _build_fitting_items(explanations: Mapping[str, Sequence[Explanation]], *, brief: bool) -> list[dict[str, Any]]:
    """Return the first items, up to the maximum size."""
    items: list[dict[str, Any]] = []
    size = 0
    for database, own in explanations.items():
        for explanation, item in zip(own, build_items(own, brief=brief)):
            item["database"] = None if _is_shared(explanation.held.kind) else database
            size += len(json.dumps(item)) + len(", ")
            if size > _MAX_PRIVILEGES_SIZE:
                return items
            items.append(item)
    return items


def _list_privileges(db: Database, explanations: Mapping[str, Sequence[Explanation]], unlisted: int) -> dict[str, Any]:
    """Return ``privileges``, and ``truncated`` if the list had to be shortened because AWX drops large results.

    ``unlisted`` is the number of privileges that ``explanations`` already lacks.
    """
    count = sum(map(len, explanations.values())) + unlisted
    items = _build_fitting_items(explanations, brief=False)
    if len(items) == count:
        return {"privileges": items}

    items = _build_fitting_items(explanations, brief=True)
    db.report(
        Finding.warning(
            "result_too_large",
            f"the list of privileges is incomplete: returning {len(items)} of {count} items, with few object names",
        )
    )
    return {"privileges": items, "truncated": True}


def _shorten(lines: list[str]) -> list[str]:
    length = 0
    for count, line in enumerate(lines):
        length += len(line)
        if length > _MAX_SUMMARY_LENGTH:
            return [*lines[:count], f"and {len(lines) - count} more lines (see the task's result)"]
    return lines
