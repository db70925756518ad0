# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Capture the data from which a run renders its HTML report."""

from __future__ import annotations

import json
import tempfile
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.explain import overview
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.explain.items import build_items
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.explain.questions import explain_access
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.report import build as report_build
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering import reports

from tests.support.output_files import OutputFiles

if TYPE_CHECKING:
    # The module's process imports this file to apply the patch, and cannot import the harness.
    from tests.support.harness import Database, Result


def _write_data_instead_of_html() -> None:
    reports.render_html = lambda report, _host: json.dumps(report)  # type: ignore[attr-defined, assignment]


def _break_report(database: str) -> None:
    build_report = report_build.build_report

    def build_or_fail(outcome: Any, *arguments: Any, **options: Any) -> Any:
        if outcome.server.database == database:
            raise KeyError(database)
        return build_report(outcome, *arguments, **options)

    report_build.build_report = build_or_fail  # type: ignore[assignment]


def break_report_of(database: str) -> Callable[[], None]:
    """Return a patch that adds a bug to the collection of one database's report data."""
    return partial(_break_report, database)


def reconcile_with_report(
    db: Database, directory: Path, manifest: Any, **options: Any
) -> tuple[Result, dict[str, Any]]:
    """Run the module with ``output_dir``, and return its result and the data for its reports."""
    result = db.reconcile(manifest, output_dir=str(directory), patch=_write_data_instead_of_html, **options)
    assert not result.failed, result
    return result, json.loads(OutputFiles(directory, db.name).get(".html").read_text(encoding="utf-8"))


def _write_explanations(roles: Sequence[str], path: Path) -> None:
    build_overview = overview.build_overview

    def write_and_build(state: Any, access: Any, decision: Any, lookups: Any, initial: Any) -> Any:
        explanations = explain_access(roles, None, access.before.state, decision, lookups).explanations
        items = list(build_items(explanations, brief=False))
        for item, explanation in zip(items, explanations, strict=True):
            item["plan"] = explanation.held.plan
        path.write_text(json.dumps(items), encoding="utf-8")
        return build_overview(state, access, decision, lookups, initial)

    overview.build_overview = write_and_build  # type: ignore[assignment]


def explain_plan(run: Callable[..., Result], roles: Sequence[str], *arguments: Any, **options: Any) -> Result:
    """Run pg_role_reconcile, and add the explanations behind its report to the result as ``privileges``.

    The report's data leaves it to the browser to follow membership chains. These items include
    them, like those of pg_access_info, and also have the key ``plan``.
    """
    with tempfile.TemporaryDirectory() as directory:
        path = Path(directory, "explanations.json")
        result = run(*arguments, output_dir=directory, patch=partial(_write_explanations, roles, path), **options)
        if not result.failed:
            result["privileges"] = json.loads(path.read_text(encoding="utf-8"))
    return result
