# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The action plugin of ``pg_temporary_access``."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from ansible.errors import AnsibleActionFail
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._action import CollectionAction
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._awx_job import Job, get_checked_job
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._controller.temporary_access import (
    TemporaryAccessController,
)


class ActionModule(CollectionAction):
    """Grants or revokes a temporary membership. In AWX, the job determines the requester and the approver."""

    CONTROLLER = TemporaryAccessController

    def prepare_arguments(self, arguments: dict[str, Any], variables: Mapping[str, Any], host: str) -> dict[str, Any]:
        if "awx_job_id" in variables:
            return self._add_identities(arguments, get_checked_job())
        return arguments

    def read_files(self, arguments: dict[str, Any]) -> None:
        if arguments.get("state") == "absent":
            # A missing or unreadable manifest must not prevent a revocation.
            arguments.pop("manifest", None)
        else:
            super().read_files(arguments)

    def _add_identities(self, arguments: dict[str, Any], job: Job) -> dict[str, Any]:
        """Grant access only to the user who launched the job. A revocation may name another member."""
        if job.requester is None:
            raise AnsibleActionFail("job was not launched by a user\nHint: Launch it manually, not from a schedule.")
        arguments.update(requested_by=job.requester, approved_by=job.approver)
        if arguments.get("state") == "absent":
            return {**arguments, "member": arguments.get("member") or job.requester}

        if job.approver is None and not self.check_mode:
            raise AnsibleActionFail('job has not been approved\nHint: Launch the "request access" workflow.')
        if not isinstance(arguments.get("reason"), str):
            # ansible-core 2.19 and later read the survey answer 0123 as the number 83.
            arguments["reason"] = job.variables.get("reason", arguments.get("reason"))
        return {**arguments, "member": job.requester}
