# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find out in a job of AWX who asks for lent access, and who has approved it."""

from __future__ import annotations

import json
import os
from collections.abc import Mapping
from typing import Any

from ansible.errors import AnsibleActionFail
from ansible.module_utils.urls import open_url


def add_persons(request: Mapping[str, Any], *, check_mode: bool) -> dict[str, Any]:
    """Return a request with the persons in it. The one who launches the job gets the access.

    AWX's own variables, such as ``awx_user_name``, prove nothing: those of a launch win over them (RunJob in AWX's
    ``jobs.py``). Raises AnsibleActionFail if the workflow of the job has no approval. A check and a return need none.
    """
    # AWX sets the number for the process, where no launch or credential can change it.
    job = _ask(f"jobs/{os.environ.get('JOB_ID', '')}/")
    person = job["summary_fields"].get("created_by", {}).get("username")
    if not person:
        raise AnsibleActionFail("A person has to launch this job. A schedule cannot ask for access.")
    returns = str(request.get("hours")) == "0"
    # Only the form of approvers asks whose loan is to end.
    request = {**request, "to": (returns and request.get("to")) or person, "asked_by": person}
    if not (returns or isinstance(request.get("reason"), str)):
        # From ansible-core 2.19 on, an answer such as 0123 arrives as the number 83.
        request["reason"] = json.loads(job.get("extra_vars") or "{}").get("reason", request.get("reason"))
    request.pop("approved_by", None)
    if check_mode or returns:
        return request
    workflow = job["summary_fields"].get("source_workflow_job", {}).get("id")
    approvals = []
    if workflow:
        query = f"status=successful&unified_job_node__workflow_job={workflow}"
        approvals = _ask(f"workflow_approvals/?{query}")["results"]
    if not approvals:
        raise AnsibleActionFail("No approval belongs to this job. Launch the workflow.")
    return {**request, "approved_by": approvals[0]["summary_fields"]["approved_or_denied_by"]["username"]}


def _ask(path: str) -> Any:
    """Return an answer of AWX's API. The credential for it comes as environment variables."""
    names = ("HOST", "OAUTH_TOKEN", "USERNAME", "PASSWORD", "VERIFY_SSL", "OPTIONAL_API_URLPATTERN_PREFIX")
    host, token, user, password, verify, prefix = (os.environ.get(f"CONTROLLER_{name}", "") for name in names)
    if not (host and (token or user)):
        raise AnsibleActionFail("The job needs a credential for AWX, to ask who has launched and approved it.")
    base = f"{'' if '://' in host else 'https://'}{host.rstrip('/')}/{(prefix or 'api').strip('/')}/v2"
    login: dict[str, Any] = {"headers": {"Authorization": f"Bearer {token}"}}
    if not token:
        login = {"url_username": user, "url_password": password, "force_basic_auth": True}
    try:
        verified = verify.lower() not in ("false", "no", "0")
        return json.load(open_url(f"{base}/{path}", validate_certs=verified, timeout=30, **login))
    except (OSError, ValueError) as error:
        hint = "The credential needs the token of a member of awx_job_template_readers."
        raise AnsibleActionFail(f"AWX does not say who has launched and approved this job: {error}. {hint}") from None
