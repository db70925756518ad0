# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The action plugin of ``pg_role_reconcile``."""

from __future__ import annotations

import os
from collections.abc import Mapping
from typing import Any

from ansible.errors import AnsibleActionFail
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.validation.blanks import is_blank
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._action import CollectionAction
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._awx_job import (
    PLAN_ARTIFACT,
    WORKFLOW_VARIABLE,
    get_checked_job,
)
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._console import show
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._controller import plans
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._controller.reconcile import ReconcileController
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._loading.ansible_files import find_unread_directories


class ActionModule(CollectionAction):
    """Reconciles databases, saves plans in check mode, and removes them once they are applied."""

    CONTROLLER = ReconcileController
    FILE_OPTIONS = ("output_dir",)

    _plan_path: str | None = None

    def prepare_arguments(self, arguments: dict[str, Any], variables: Mapping[str, Any], host: str) -> dict[str, Any]:
        # The reconcile role nests its options, so that omitted ones keep their values from module_defaults. The
        # bundled playbooks add theirs to a shared task in the same way.
        arguments.update(arguments.pop("_role_options", {}))
        if WORKFLOW_VARIABLE in variables:
            # The awx_job_template role sets this variable, so that no playbook can bypass the approval.
            arguments["plan"] = get_checked_job().approved_plans
        if not is_blank(arguments.get("plan")):
            arguments["plan"] = self._read_plans(arguments["plan"], host)
        return arguments

    def read_files(self, arguments: dict[str, Any]) -> None:
        if arguments.get("reconciliation_mode") != "expired_only":
            manifest = arguments.get("manifest") or []
            search_path = self._task.get_search_path()
            if unread := find_unread_directories(manifest, arguments.get("databases"), self._loader, search_path):
                arguments["manifest"] = [*(manifest if isinstance(manifest, list) else [manifest]), *unread]
        super().read_files(arguments)

    def finish(self, result: dict[str, Any], host: str) -> None:
        if self.check_mode and not result.get("failed"):
            self._save_plans(result, host)
            self._print_combined_approval(result)
        elif not self.check_mode and self._plan_path is not None and os.path.exists(self._plan_path):
            # A plan that has failed halfway is used up too.
            plans.remove_plans(self._plan_path, host, plans.make_plans(result, self.location))

    def _print_combined_approval(self, result: Mapping[str, Any]) -> None:
        """Print one option for all guarded plans of the playbook run, because a second -e would replace the first."""
        # The user pastes this line into a shell, and the result can come from a managed host.
        if not (result["stopped_by_guard"] and plans.DIGEST.fullmatch(result["plan_digest"])):
            return
        digests = self.playbook_run.collect("guarded plans", [result["plan_digest"]])
        if len(digests) > 1:
            show(
                f"To apply all {len(digests)} guarded plans above, add:", f"  -e pg_access_approve={','.join(digests)}"
            )

    def _read_plans(self, plan: Any, host: str) -> dict[str, Any] | str:
        """Return the host's saved plans, from a file or from an AWX artifact. A digest is returned as it is."""
        if isinstance(plan, str) and plan.startswith("sha256:"):
            return plan
        if isinstance(plan, str) and self.is_async:
            raise AnsibleActionFail("a task with async cannot save a plan\nHint: Remove async or plan.")
        try:
            if not isinstance(plan, str):
                return plans.find_plan(plan, host)
            self._plan_path = self.resolve_path(plan)
            plans.check_writable(self._plan_path)
            return plans.read_plan(self._plan_path, host)
        except (OSError, ValueError) as error:
            raise AnsibleActionFail(f"plan: {error}") from None

    def _save_plans(self, result: dict[str, Any], host: str) -> None:
        saved = plans.make_plans(result, self.location)
        counter = self.playbook_run
        # In AWX, the job that follows the approval reads this artifact from the API.
        artifact = {PLAN_ARTIFACT: plans.make_artifact(host, saved, counter)}
        result["ansible_stats"] = {"data": artifact, "per_host": False, "aggregate": True}
        if self._plan_path is None:
            return
        plans.remove_plans_of_missing_databases(self._plan_path, host, result)
        if saved:
            plans.save_plans(self._plan_path, host, saved, counter)
