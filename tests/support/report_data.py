# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Capture the data from which a run renders its HTML report."""

from __future__ import annotations

import json
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ansible_collections.pg_access.reconcile.plugins.plugin_utils._rendering import reports

from tests.support.output_files import OutputFiles

if TYPE_CHECKING:
    # The module's process imports this file to apply the patch, and cannot import the harness.
    from tests.support.harness import Database, Result


def _write_data_instead_of_html() -> None:
    reports.render_html = json.dumps  # type: ignore[attr-defined, assignment]


def reconcile_with_report(
    db: Database, directory: Path, manifest: Any, **options: Any
) -> tuple[Result, dict[str, Any]]:
    """Run the module with ``output_dir``, and return its result and the data for the HTML report."""
    result = db.reconcile(manifest, output_dir=str(directory), patch=_write_data_instead_of_html, **options)
    assert not result.failed, result
    return result, json.loads(OutputFiles(directory, db.name).get(".html").read_text(encoding="utf-8"))
