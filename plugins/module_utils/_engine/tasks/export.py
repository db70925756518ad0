# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The module ``pg_role_export``: options in, a manifest out."""

from __future__ import annotations

import json
from contextlib import closing
from typing import Any, Callable

from ..catalog.cluster import read_identity
from ..common.failure import MAX_RESULT_SIZE, as_failure
from ..common.formatting import show_value
from ..common.patterns import matches
from ..common.privileges import is_system_schema
from ..common.problems import ManifestInvalid, Problem, escape_invisible
from ..common.text_checks import is_evaluated
from ..common.yaml_text import to_yaml
from ..db.connection import connect, describe_server, require_psycopg, same_server
from ..db.signals import Signals
from ..db.transaction import begin, ending
from ..export.build import build_manifest, count_entries
from ..export.catalog import read_catalog, verify_export
from ..export.dest import read_existing_file
from ..export.model import ExportedManifest, Selection
from ..export.omissions import list_warnings, summarize_omissions
from ..model.options import RunOptions
from ..model.snapshot import Snapshot
from ..result.result import get_server_facts, names_of
from ..store.store import Store
from ..validation.options import Options
from .specs.export import EXPORT_OPTIONS
from .specs.shared import CONNECTION_OPTIONS
from .task import Task

#: The options of the module.
OPTIONS: Options = {**CONNECTION_OPTIONS, **EXPORT_OPTIONS}


def export_manifest(task: Task, signals: Signals) -> dict[str, Any]:
    """Do what the module ``pg_role_export`` is asked for, and return its result. Raises Failure and ManifestInvalid."""
    from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.files import (  # noqa: PLC0415
        expand_database,
        find_fault,
    )

    problems = task.read_options()
    params = task.params
    for number, pattern in enumerate(params["ignore_roles"] or ()):
        # The manifest repeats these patterns, and a playbook may have them from a database.
        if is_evaluated(pattern):
            message = "is a template to Ansible: write [{] for { and [#] for #"
            problems.append(Problem(path=f"ignore_roles[{number}]", message=message))
    if problems:
        raise ManifestInvalid(problems)
    choice = Selection(params["schemas"], params["roles"], params["ignore_roles"] or ())
    require_psycopg()
    login = {name: params[name] for name in CONNECTION_OPTIONS}
    connection = connect(login, task.secrets.mask)
    options = RunOptions(
        check_mode=True,
        session_role=params["session_role"],
        state_db=params["state_db"],
        state_owner=params["state_owner"],
        connect_to=lambda name: connect(login, task.secrets.mask, {**same_server(connection), "dbname": name}),
        resume=signals.resume,
    )
    try:
        where = f"{describe_server(connection)}: "
        dest = expand_database(params["dest"], connection.info.dbname) if params["dest"] else None
        fault = find_fault(dest) if dest else None
        if fault is not None:
            raise as_failure([Problem(path="dest", message=f"{dest!r} {fault}")])
        with ending(connection):
            begin(connection, options)
            state, extras = read_catalog(connection)
            with closing(Store(read_identity(connection), options)) as store:
                records = store.read(state)
            state = state.with_fingerprints(records.fingerprints)
            task.allow_in_output(lambda: names_of(state))
            _look_for(state, choice, lambda text: task.warn(f"{where}{text}"))
            flat = build_manifest(state, extras, choice, task.leaks, records)
            verify_export(connection, flat.manifest)
    finally:
        connection.close()
    signals.ignore()
    for text in list_warnings(flat):
        task.warn(f"{where}{text}")
    if records.open_temporary_access or any(not record.revoked for record in records.expiries):
        task.warn(f"{where}the export omits recorded expiries, so applying it would make that access permanent")
    result = _result(state, flat)
    if dest:
        _write_manifest(task, dest, result, flat)
    return fitting(result, dest, task.check_mode, lambda text: task.warn(f"{where}{text}"))


def _write_manifest(task: Task, dest: str, result: dict[str, Any], flat: ExportedManifest) -> None:
    """Write the manifest to ``dest``, except in check mode, and add what changed to the result."""
    from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering.files import write  # noqa: PLC0415

    before, after = read_existing_file(dest), result["yaml"]
    result.update(dest=dest, changed=before.content != after.encode("utf-8"))
    state_of_file = "is up to date"
    if result["changed"]:
        state_of_file = "would be written" if task.check_mode else "was written"
    result["summary"] = [f"{dest} {state_of_file}"]
    for text in summarize_omissions(flat.omissions):
        result["summary"].append(f"Not exported: {escape_invisible(text)}")
    if result["changed"] and not task.check_mode:
        write("dest", dest, after)
    if task.diff:
        shown = before.shown if result["changed"] else after
        result["diff"] = [{"before": shown, "after": after, "before_header": dest, "after_header": dest}]


def _look_for(state: Snapshot, choice: Selection, warn: Callable[[str], None]) -> None:
    """Warn of patterns that nothing matches. Raises Failure where none of an option does: a typo must not make an
    export of nothing, and overwrite a good one with it.
    """
    schemas = [schema.name for schema in state.schemas.values() if not is_system_schema(schema.name)]
    present = {"schemas": schemas, "roles": [role.name for role in state.roles.values()]}
    problems: list[Problem] = []
    for option, what in (("schemas", "schema"), ("roles", "role")):
        patterns = getattr(choice, option) or ()
        found = present[option]
        idle = [
            f"{option}[{number}]"
            for number, pattern in enumerate(patterns)
            if not any(matches(name, pattern) for name in found)
        ]
        if idle and len(idle) == len(patterns):
            listed = ", ".join(map(show_value, patterns))
            problems.append(Problem(path=option, message=f"no {what} matches {listed}", code="object_missing"))
        elif idle:
            warn(f"no {what} matches {', '.join(idle)}")
    if problems:
        raise as_failure(problems)


def _result(state: Snapshot, flat: ExportedManifest) -> dict[str, Any]:
    return {
        "changed": False,
        "manifest": flat.manifest,
        "yaml": to_yaml(flat.manifest),
        "not_exported": [_visible(item._asdict()) for item in flat.omissions],
        "summary": [],
        "counts": {**count_entries(flat.manifest), "not_exported": len(flat.omissions)},
        "server": get_server_facts(state),
    }


def _visible(value: Any) -> Any:
    """A value in which every character shows."""
    if isinstance(value, str):
        return escape_invisible(value)
    return {name: _visible(inner) for name, inner in value.items()} if isinstance(value, dict) else value


def fitting(result: dict[str, Any], dest: Any, check_mode: bool, warn: Callable[[str], None]) -> dict[str, Any]:
    """A result that is sure to arrive: the manifest then stands in the file alone, and long lists are halved until they
    fit. Without a file nothing is left out, because it would be nowhere.
    """
    size = len(json.dumps(result))
    if size <= MAX_RESULT_SIZE:
        return result
    if not dest:
        warn(f"the result has {size} characters, and AWX drops those over 700,000: use dest")
        return result
    place = f"it would be in {dest} alone, without check mode" if check_mode else f"it is in {dest} alone"
    warn(f"the manifest is too large for a result (and for AWX): {place}")
    result = {**result, "manifest": {}, "yaml": "", "diff": [], "truncated": True}
    while len(json.dumps(result)) > MAX_RESULT_SIZE and result["not_exported"]:
        result["not_exported"] = result["not_exported"][: len(result["not_exported"]) // 2]
    return result
