# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The ``pg_role_export`` task: describe a database as a manifest. The controller writes it to ``dest``."""

from __future__ import annotations

import json
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from typing import Any

from ..catalog.databases import check_names, list_databases, list_undeclared, select_databases
from ..catalog.dependencies import read_databases_using
from ..common.escaping import escape_invisible
from ..common.failure import MAX_RESULT_SIZE, Failure, as_failure
from ..common.findings import Finding, join_names
from ..common.formatting import show_value
from ..common.patterns import matches
from ..common.privileges import is_system_schema
from ..common.yaml_text import to_yaml
from ..db.database import Database
from ..expiry.renames import follow_renames
from ..export.build import build_manifest
from ..export.catalog import accounts_for_everything, compare_expiries, read_catalog, verify_export
from ..export.checksum import add_checksum
from ..export.cluster import add_scope, select_cluster_part, select_database_part
from ..export.model import ExportedManifest, ExportPatterns
from ..export.omissions import list_warnings, summarize_omissions
from ..model.records import StoreStatus
from ..model.server import Identity
from ..model.snapshot import Snapshot
from ..output.server import describe_server, list_names
from ..store.store import Store
from .read_only_visit import visit_read_only
from .specs.export import EXPORT_OPTIONS
from .task import Task


class ExportTask(Task):
    """Reads each database in one read-only transaction, and verifies that its manifest has an empty plan."""

    SPEC = EXPORT_OPTIONS

    _result: dict[str, Any]

    def perform(self) -> None:
        params = self.params
        selection = ExportPatterns(
            params["schemas"], params["roles"], params["ignore_roles"] or (), params["wildcards"]
        )
        with self.connect(self.get_maintenance_database() if params["databases"] else "") as connected:
            # An export changes nothing, so it must not terminate a session that blocks the state store either.
            db = connected.with_settings(check_mode=True)
            with self.open_store(db) as (identity, store):
                _check_store(db, store)
                if params["databases"]:
                    snapshot, exports = self._export_cluster(db, store, identity, selection)
                else:
                    snapshot, exported, _covered = self._export(db, store, selection, [identity.database])
                    _check_patterns(db, snapshot, selection, _list_schemas(snapshot))
                    self._warn_about_shared_roles(db, snapshot, exported)
                    exports = {"": exported}

        self._result = _describe_export(snapshot, exports)
        if params["dest"]:
            for name, exported in exports.items():
                heading = f"Not exported from {name}" if name else "Not exported"
                self._result["summary"] += [
                    escape_invisible(f"{heading}: {text}") for text in summarize_omissions(exported.omissions)
                ]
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

    def _export_cluster(
        self, db: Database, store: Store, identity: Identity, selection: ExportPatterns
    ) -> tuple[Snapshot, dict[str, ExportedManifest]]:
        """Return the manifest of each database by name, and that of the cluster under an empty name."""
        with db.read_only():
            listed = list_databases(db.connection, self.params["databases"])
        names, warnings = select_databases(listed, self.params["databases"], self.params["exclude_databases"] or ())
        db.report(*warnings)
        missing = [name for name in names if name not in listed]
        if missing or not names:
            message = f"no database matches {join_names(missing or self.params['databases'])}"
            raise as_failure([Finding(path="databases", message=message, code="object_missing")])

        is_filtered = selection.roles is not None or selection.schemas is not None
        omits_databases = list_undeclared(listed, names, self.params["exclude_databases"] or ())
        selection = replace(selection, complete=not (is_filtered or omits_databases))
        snapshot, exported, _covered = self._export(db, store, replace(selection, schemas=()), names)
        cluster = select_cluster_part(exported)
        roles = [role["name"] for role in cluster.manifest.get("roles", ())]
        check_names([listed[name] for name in (identity.database, *names)], roles)

        def export(other: Database, store: Store) -> tuple[Collection[str], ExportedManifest, bool]:
            own, manifest, covered = self._export(other, store, replace(selection, database_owner=True), names)
            return _list_schemas(own), manifest, covered

        whole = {}
        schemas: set[str] = set()
        incomplete = []
        for name, result in visit_read_only(db, store, identity, [listed[name] for name in names], export).items():
            if isinstance(result, Failure):
                raise result
            own_schemas, whole[name], covered = result
            schemas.update(own_schemas)
            if selection.complete and not covered:
                incomplete.append(name)
        _check_patterns(db, snapshot, selection, schemas)
        if incomplete:
            message = (
                f"the export has complete: false, because it cannot declare all access in {join_names(incomplete)}"
            )
            hint = "To see that access, set complete: true and run in check mode."
            db.report(Finding.warning("export_incomplete", message, objects=incomplete, hint=hint))
        cluster = add_scope(cluster, whole.values(), complete=selection.complete and not incomplete)
        return snapshot, {"": cluster, **{name: select_database_part(each, cluster) for name, each in whole.items()}}

    def _warn_about_shared_roles(self, db: Database, snapshot: Snapshot, exported: ExportedManifest) -> None:
        declared = {role["name"] for role in exported.manifest.get("roles", ())}
        roles = {oid for oid, role in snapshot.roles.items() if role.name in declared} - snapshot.running_as
        with db.read_only():
            names = [name for name in read_databases_using(db.connection, roles) if name != snapshot.server.database]
        if names:
            message = f"the exported roles are also used in other databases: {join_names(names)}"
            hint = "To manage more than one database, export them together with the databases option."
            db.report(Finding.warning("roles_shared", message, objects=names, hint=hint))

    def _export(
        self, db: Database, store: Store, selection: ExportPatterns, databases: Collection[str]
    ) -> tuple[Snapshot, ExportedManifest, bool]:
        """Export the connected database. The role settings for ``databases`` do not count as omitted.

        Returns:
            The snapshot, the manifest, and whether that declares all access in the database, as ``complete`` requires.
        """
        redactor = self.journal.redactor
        with db.read_only():
            snapshot, extras = read_catalog(db.connection)
            records = follow_renames(db.connection, store.read(snapshot))
            _check_readable(records.status)
            snapshot = snapshot.with_password_records(records.fingerprints, records.adopted_passwords)
            redactor.allow(lambda: list_names(snapshot))
            db.journal.activity.phase = "export"
            omitted = [settings for settings in extras.database_settings if settings.database not in databases]
            extras = replace(extras, database_settings=omitted)
            # Only a bug can make this manifest differ from the catalog, whereas its expiries can be overdue.
            timeless = replace(records, expiries=())
            exported = build_manifest(snapshot, extras, selection, redactor.leaks, timeless)
            verify_export(db, exported.manifest, timeless)
            covered = selection.complete and selection.schemas is None
            covered = covered and accounts_for_everything(db, exported.manifest, timeless)
            if records.expiries:
                exported = build_manifest(snapshot, extras, selection, redactor.leaks, records)
                db.report(*compare_expiries(db, exported.manifest, records))

        db.report(*list_warnings(exported))
        return snapshot, exported, covered


def _check_store(db: Database, store: Store) -> None:
    """Raise Failure if the cluster has a store elsewhere, or may have one in a ``state_db`` that refuses the login."""
    status = store.probe()
    _check_readable(status)
    if status.exists:
        return
    with db.read_only():
        others = store.find_elsewhere(status)
    if problems := others.list_problems():
        raise as_failure(problems)
    if status.read_problem and store.read_traces().possible:
        raise _refuse_without_expiries(status.read_problem)
    db.report(*others.list_warnings())


def _check_readable(status: StoreStatus) -> None:
    """Raise Failure if ``state_db`` may have records that the login cannot read. A schema without tables has none."""
    is_empty_schema = status.owners and not status.exists
    if status.read_problem and status.reachable and not is_empty_schema:
        raise _refuse_without_expiries(status.read_problem)


def _refuse_without_expiries(problem: Finding) -> Failure:
    message = f"an export would declare expiring access as permanent: {problem.message}"
    return as_failure([replace(problem, message=message)])


def _list_schemas(snapshot: Snapshot) -> list[str]:
    return [schema.name for schema in snapshot.schemas.values() if not is_system_schema(schema.name)]


def _check_patterns(db: Database, snapshot: Snapshot, selection: ExportPatterns, schemas: Collection[str]) -> None:
    """Warn about each pattern that matches nothing.

    Raises:
        Failure: No pattern of an option matches. A typo must not replace a good export with an empty one.
    """
    roles = [role.name for role in snapshot.roles.values()]
    problems = _check_option(db, "schemas", "schema", selection.schemas or (), schemas)
    problems += _check_option(db, "roles", "role", selection.roles or (), roles)
    if problems:
        raise as_failure(problems)


def _check_option(
    db: Database, option: str, noun: str, patterns: Sequence[str], names: Collection[str]
) -> list[Finding]:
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


def _describe_export(snapshot: Snapshot, exports: Mapping[str, ExportedManifest]) -> dict[str, Any]:
    described = {}
    for name, exported in exports.items():
        described[name] = {
            "manifest": exported.manifest,
            "yaml": add_checksum(to_yaml(exported.manifest)),
            "not_exported": [_escape_strings(omission._asdict()) for omission in exported.omissions],
        }
    result = {"changed": False, **described.pop(""), "summary": [], "server": describe_server(snapshot)}
    if described:
        result["databases"] = described
    return result


def _escape_strings(value: Any) -> Any:
    if isinstance(value, str):
        return escape_invisible(value)
    if isinstance(value, dict):
        return {name: _escape_strings(item) for name, item in value.items()}
    return value
