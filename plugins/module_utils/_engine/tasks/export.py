# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The ``pg_role_export`` task: describe a database as a manifest. The controller writes it to ``dest``."""

from __future__ import annotations

import json
from collections.abc import Sequence
from typing import Any

from ..catalog.cluster import read_identity
from ..common.escaping import escape_invisible
from ..common.failure import MAX_RESULT_SIZE, as_failure
from ..common.findings import Finding
from ..common.formatting import show_value
from ..common.patterns import matches
from ..common.privileges import is_system_schema
from ..common.yaml_text import to_yaml
from ..db.database import Database
from ..export.build import build_manifest, count_entries
from ..export.catalog import read_catalog, verify_export
from ..export.model import ExportedManifest, ExportPatterns
from ..export.omissions import list_warnings, summarize_omissions
from ..model.snapshot import Snapshot
from ..output.server import describe_server, list_names
from .specs.export import EXPORT_OPTIONS
from .task import Task


class ExportTask(Task):
    """Reads a database in one read-only transaction, and verifies that the exported manifest has an empty plan."""

    SPEC = EXPORT_OPTIONS

    _result: dict[str, Any]

    def perform(self) -> None:
        with self.connect() as connected:
            # An export changes nothing, so it must not terminate a session that blocks the state store either.
            db = connected.with_settings(check_mode=True)
            with db.read_only():
                snapshot, exported = self._export(db)

        self._result = _describe_export(snapshot, exported)
        if self.params["dest"]:
            for text in summarize_omissions(exported.omissions):
                self._result["summary"].append(f"Not exported: {escape_invisible(text)}")
            return
        size = len(json.dumps(self._result))
        if size > MAX_RESULT_SIZE:
            db.report(
                Finding.warning(
                    "result_too_large",
                    f"the result has {size} characters, and AWX drops results above 700,000. Use the dest option",
                )
            )

    def build_result(self) -> dict[str, Any]:
        return self._result

    def _export(self, db: Database) -> tuple[Snapshot, ExportedManifest]:
        params = self.params
        redactor = self.journal.redactor
        snapshot, extras = read_catalog(db.connection)
        identity = read_identity(db.connection)
        with self.open_store(db, identity) as store:
            records = store.read(snapshot)
        snapshot = snapshot.with_fingerprints(records.fingerprints)
        redactor.allow(lambda: list_names(snapshot))

        selection = ExportPatterns(params["schemas"], params["roles"], params["ignore_roles"] or ())
        _check_patterns(db, snapshot, selection)
        self.journal.activity.phase = "export"
        exported = build_manifest(snapshot, extras, selection, redactor.leaks, records)
        verify_export(db.connection, exported.manifest)

        db.report(*list_warnings(exported))
        if records.open_temporary_access or any(not record.revoked for record in records.expiries):
            db.report(
                Finding.warning(
                    "expiries_not_exported",
                    "the export omits recorded expiries, so applying it would make that access permanent",
                )
            )
        return snapshot, exported


def _check_patterns(db: Database, snapshot: Snapshot, selection: ExportPatterns) -> None:
    """Warn about each pattern that matches nothing.

    Raises:
        Failure: No pattern of an option matches. A typo must not replace a good export with an empty one.
    """
    schemas = [schema.name for schema in snapshot.schemas.values() if not is_system_schema(schema.name)]
    roles = [role.name for role in snapshot.roles.values()]
    problems = _check_option(db, "schemas", "schema", selection.schemas or (), schemas)
    problems += _check_option(db, "roles", "role", selection.roles or (), roles)
    if problems:
        raise as_failure(problems)


def _check_option(db: Database, option: str, noun: str, patterns: Sequence[str], names: Sequence[str]) -> list[Finding]:
    unmatched = []
    for index, pattern in enumerate(patterns):
        if not any(matches(name, pattern) for name in names):
            unmatched.append(f"{option}[{index}]")
    if not unmatched:
        return []
    if len(unmatched) < len(patterns):
        db.report(Finding.warning("no_match", f"no {noun} matches {', '.join(unmatched)}"))
        return []
    listed = ", ".join(map(show_value, patterns))
    return [Finding(path=option, message=f"no {noun} matches {listed}", code="object_missing")]


def _describe_export(snapshot: Snapshot, exported: ExportedManifest) -> dict[str, Any]:
    counts = dict(count_entries(exported.manifest), not_exported=len(exported.omissions))
    return {
        "changed": False,
        "manifest": exported.manifest,
        "yaml": to_yaml(exported.manifest),
        "not_exported": [_escape_strings(omission._asdict()) for omission in exported.omissions],
        "summary": [],
        "counts": counts,
        "server": describe_server(snapshot),
    }


def _escape_strings(value: Any) -> Any:
    if isinstance(value, str):
        return escape_invisible(value)
    if isinstance(value, dict):
        return {name: _escape_strings(item) for name, item in value.items()}
    return value
