# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run the tasks of a repository whose manifests describe the whole cluster."""

from __future__ import annotations

from typing import Any

import yaml
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._check_results import describe_failed_check

from tests.support.harness import Database, Result


class Repository:
    """The manifests of a cluster with the test's database. ``own`` is the manifest of that database."""

    def __init__(self, db: Database, admin: dict[str, Any] | None = None) -> None:
        self.db = db
        self.admin = admin or {}

    def run(self, shared: dict[str, Any], own: dict[str, Any] | None = None, **options: Any) -> Result:
        scope = {"databases": {self.db.name: own or {}}, "exclude_databases": ["postgres"], "login_db": None}
        manifest = {key: value for key, value in {"complete": True, **shared}.items() if value is not None}
        return self.db.reconcile(manifest, **{**scope, **self.admin, **options})

    def apply(self, *manifests: Any, **options: Any) -> Result:
        """Apply the manifests without an approval, and return their plan."""
        planned = self.run(*manifests, check=True, **options)
        applied = self.run(*manifests, **options)
        assert not applied.failed, applied.msg
        assert applied.sql == planned.sql
        return planned

    def is_green(self, *manifests: Any, **options: Any) -> bool:
        result = self.run(*manifests, check=True, **options)
        assert not result.failed, result.msg
        return not describe_failed_check(result, drift=True)

    def export(self, **options: Any) -> tuple[dict[str, Any], dict[str, Any]]:
        scope = {"databases": ["*"], "exclude_databases": ["postgres"], "login_db": None}
        result = self.db.run_export(**{**scope, **self.admin, **options})
        assert not result.failed, result
        return yaml.safe_load(result["yaml"]), yaml.safe_load(result["databases"][self.db.name]["yaml"])
