# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Look up the requester and approver of temporary access in the AWX API.

Job variables such as ``awx_user_name`` cannot be trusted, because the extra variables of a launch override them (see
``RunJob`` in AWX's ``jobs.py``).
"""

from __future__ import annotations

import json
import os
from collections.abc import Mapping
from typing import Any

from ansible.errors import AnsibleActionFail
from ansible.module_utils.urls import open_url

_TIMEOUT_SECONDS = 30


def add_awx_identities(request: Mapping[str, Any], *, check_mode: bool) -> dict[str, Any]:
    """Return a copy of the arguments of ``pg_temporary_access`` with the identities that AWX has recorded for this job.

    Access is always granted to the user who launched the job. Only a revocation may name another member.

    Args:
        request: The arguments as the playbook passed them. Their requester and approver are ignored.
        check_mode: Whether the job is a preview, which needs no approval. Revocations need none either.

    Raises:
        AnsibleActionFail: No user launched the job, a required approval is missing, or the API request failed.
    """
    # AWX sets JOB_ID in the job's environment, where neither a launch nor a credential can override it.
    job_id = os.environ.get("JOB_ID", "")
    job = _get(f"jobs/{job_id}/")
    requester = _get_requester(job)

    verified = {**request, "member": requester, "requested_by": requester}
    verified.pop("approved_by", None)

    if request.get("state") == "absent":
        if request.get("member"):
            verified["member"] = request["member"]
        return verified

    if not isinstance(request.get("reason"), str):
        # ansible-core 2.19 and later read the survey answer 0123 as the number 83. The API has the original string.
        answers = json.loads(job.get("extra_vars") or "{}")
        verified["reason"] = answers.get("reason", request.get("reason"))
    if not check_mode:
        verified["approved_by"] = _fetch_approver(job)
    return verified


def _get_requester(job: Mapping[str, Any]) -> str:
    """Return the name of the user who launched a job."""
    username: str | None = job["summary_fields"].get("created_by", {}).get("username")
    if not username:
        raise AnsibleActionFail("job was not launched by a user\nHint: Launch it manually instead of from a schedule.")
    return username


def _fetch_approver(job: Mapping[str, Any]) -> str:
    """Return the name of the user who approved the workflow that a job belongs to."""
    workflow_id = job["summary_fields"].get("source_workflow_job", {}).get("id")
    approvals = []
    if workflow_id:
        query = f"status=successful&unified_job_node__workflow_job={workflow_id}"
        approvals = _get(f"workflow_approvals/?{query}")["results"]
    if not approvals:
        raise AnsibleActionFail('job has not been approved\nHint: Launch the "request access" workflow.')
    username: str = approvals[0]["summary_fields"]["approved_or_denied_by"]["username"]
    return username


def _get(path: str) -> Any:
    """Send a GET request for a path below the API root, and return the decoded response."""
    host = _read_setting("HOST")
    authentication = _build_authentication()
    if not host or not authentication:
        raise AnsibleActionFail(
            "job has no credential for the AWX API\n"
            'Hint: Add a credential of type "Red Hat Ansible Automation Platform" to the job template.'
        )

    if "://" not in host:
        host = f"https://{host}"
    prefix = _read_setting("OPTIONAL_API_URLPATTERN_PREFIX") or "api"
    url = f"{host.rstrip('/')}/{prefix.strip('/')}/v2/{path}"
    validate_certs = _read_setting("VERIFY_SSL").lower() not in ("false", "no", "0")
    try:
        response = open_url(url, validate_certs=validate_certs, timeout=_TIMEOUT_SECONDS, **authentication)
        return json.load(response)
    except (OSError, ValueError) as error:
        raise AnsibleActionFail(
            f"could not look up the job in the AWX API: {error}\n"
            "Hint: Use the token of a member of awx_job_template_readers in the credential."
        ) from None


def _build_authentication() -> dict[str, Any]:
    """Return the authentication arguments of ``open_url``, or an empty dict if the job has no AWX credential."""
    token = _read_setting("OAUTH_TOKEN")
    if token:
        return {"headers": {"Authorization": f"Bearer {token}"}}
    username = _read_setting("USERNAME")
    if username:
        return {"url_username": username, "url_password": _read_setting("PASSWORD"), "force_basic_auth": True}
    return {}


def _read_setting(name: str) -> str:
    """Return a field of the job's AWX credential, which AWX injects as an environment variable."""
    return os.environ.get(f"CONTROLLER_{name}", "")
