# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Ask the AWX API how the current job was launched, by whom, and what was approved.

No job variable proves anything. A workflow or a bulk launch passes any variable to its jobs, whatever their templates
allow, and so does an artifact that precedes a nested workflow (``WorkflowJobNode.get_job_kwargs`` in AWX).
"""

from __future__ import annotations

import json
import os
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

import yaml
from ansible.errors import AnsibleActionFail, AnsibleError

from ..module_utils._engine.common.escaping import escape_invisible

#: The variable in which a job template names the ID of the only workflow template that may run it. A launch can
#: override its value but cannot remove it.
WORKFLOW_VARIABLE = "pg_access_workflow"

#: The artifact in which check mode publishes its plans.
PLAN_ARTIFACT = "pg_access_plan"

_TIMEOUT_SECONDS = 30

#: How the API shows a value that it hides.
_HIDDEN = "$encrypted$"


@dataclass(frozen=True)
class Job:
    """A job that has passed ``check_job``.

    Attributes:
        variables: Its extra variables as AWX has stored them. Ansible may have converted their types.
        requester: The user who launched it or its workflow, or None for a schedule.
        approver: The user who approved the workflow node that precedes it, or None.
        approved_plans: The plan artifact of the job that precedes that approval. Empty without an approval.
    """

    variables: Mapping[str, Any]
    requester: str | None
    approver: str | None = None
    approved_plans: Mapping[str, Any] = field(default_factory=dict)


#: The result of ``check_job`` by job ID. Ansible forks the workers that run tasks, so they inherit it.
_checked: dict[str, Job] = {}


def get_job_id() -> str | None:
    """Return the ID of the current job, or None outside AWX. No launch or credential can set these variables."""
    return os.environ.get("JOB_ID") if "AWX_HOST" in os.environ else None


def get_checked_job() -> Job:
    """Return the current job.

    Raises:
        AnsibleActionFail: The playbook has not called ``check_job``. A task would be too late to do so, because Ansible
            has already acted on variables such as ``ansible_connection``.
    """
    job = _checked.get(get_job_id() or "")
    if job is None:
        raise AnsibleActionFail(
            "the variables of this AWX job have not been checked\n"
            'Hint: Begin the playbook with "- import_playbook: pg_access.reconcile.check_awx_job".'
        )
    return job


def check_job() -> None:
    """Check how the current job was launched, and remember it for ``get_checked_job``. Outside AWX, do nothing.

    Raises:
        AnsibleError: The job belongs to a foreign workflow or has foreign variables, or an API request failed.
    """
    job_id = get_job_id()
    if job_id is None or job_id in _checked:
        return
    job = _get(f"jobs/{job_id}/")
    variables = _read_variables(job)
    requester = job["summary_fields"].get("created_by", {}).get("username")
    path = f"job_templates/{job['job_template']}/"
    template = _get(path)
    foreign = _find_foreign_variables(variables, template, path)

    nodes = []
    if job["launch_type"] == "workflow":
        workflow = _fetch_own_workflow(job, template)
        path = f"workflow_job_templates/{workflow['workflow_job_template']}/"
        # The values are checked too, because the relaunch of a nested workflow keeps its unvalidated survey answers.
        foreign &= _find_foreign_variables(variables, _get(path), path)
        if PLAN_ARTIFACT not in _read_variables(workflow):
            foreign.discard(PLAN_ARTIFACT)
        nodes = _get(f"workflow_jobs/{workflow['id']}/workflow_nodes/?page_size=200")["results"]
    if foreign:
        names = escape_invisible(", ".join(sorted(foreign)))
        raise AnsibleError(
            f"job has variables that neither its templates nor their surveys supply: {names}\n"
            "Hint: Set them in the job template, and launch it or its workflow directly."
        )

    approval_id = _find_preceding_job(nodes, job["id"], "workflow_approval")
    if approval_id is None:
        _checked[job_id] = Job(variables, requester)
        return
    approver = _get(f"workflow_approvals/{approval_id}/")["summary_fields"].get("approved_or_denied_by", {})
    plan_id = _find_preceding_job(nodes, approval_id, "job")
    artifacts = {} if plan_id is None else _get(f"jobs/{plan_id}/")["artifacts"]
    _checked[job_id] = Job(variables, requester, approver.get("username"), artifacts.get(PLAN_ARTIFACT, {}))


def _fetch_own_workflow(job: Mapping[str, Any], template: Mapping[str, Any]) -> Any:
    """Return a job's workflow job. Raise AnsibleError unless that is a direct launch of the template's own workflow."""
    own_id = _read_variables(template).get(WORKFLOW_VARIABLE)
    workflow_id = job["summary_fields"]["source_workflow_job"].get("id")
    if own_id and workflow_id:
        # Unlike the detail view, the list does not fail for a workflow job that the credential cannot read. But in
        # the fork Ascender, only the detail view has the variables.
        for workflow in _get(f"workflow_jobs/?id={workflow_id}")["results"]:
            if str(workflow["workflow_job_template"]) == str(own_id) and workflow["launch_type"] != "workflow":
                return _get(f"workflow_jobs/{workflow_id}/")
    raise AnsibleError(
        "job cannot be part of another workflow or of a bulk launch\nHint: Launch its own workflow directly."
    )


def _find_foreign_variables(variables: Mapping[str, Any], template: Mapping[str, Any], path: str) -> set[str]:
    """Return the names of the variables whose values are neither a template's own nor valid answers to its survey."""
    own = _read_variables(template)
    foreign = {name for name, value in variables.items() if name not in own or own[name] != value}
    if template["survey_enabled"]:
        for question in _get(f"{path}survey_spec/").get("spec", ()):
            if _is_answer(variables.get(question["variable"]), question):
                foreign.discard(question["variable"])
    return foreign


def _is_answer(value: Any, question: Mapping[str, Any]) -> bool:
    choices = question.get("choices") or []
    if isinstance(choices, str):
        choices = choices.splitlines()
    kind = question["type"]
    if kind == "multiplechoice":
        return value in choices
    if kind == "multiselect":
        return isinstance(value, list) and all(item in choices for item in value)
    if kind in ("integer", "float"):
        return isinstance(value, (int, float))
    return isinstance(value, str) and (kind == "password" or value != _HIDDEN)


def _find_preceding_job(nodes: list[dict[str, Any]], job_id: int, kind: str) -> int | None:
    """Return the ID of the job of one type whose success started another job of the same workflow, or None."""
    own_nodes = {node["id"] for node in nodes if node["job"] == job_id}
    for node in nodes:
        job = node["summary_fields"].get("job", {})
        if own_nodes.intersection(node["success_nodes"]) and (job.get("type"), job.get("status")) == (
            kind,
            "successful",
        ):
            return int(node["job"])
    return None


def _read_variables(item: Mapping[str, Any]) -> dict[str, Any]:
    """Return the extra variables of a job or a template, which AWX stores as JSON or YAML."""
    try:
        return dict(json.loads(item["extra_vars"]))
    except ValueError:
        return dict(yaml.safe_load(item["extra_vars"]) or {})


def _get(path: str) -> Any:
    """Send a GET request for a path below the API root, and return the decoded response."""
    # Every task imports this file, and should not pay for loading the TLS libraries.
    from ansible.module_utils.urls import open_url  # noqa: PLC0415

    host = _read_setting("HOST")
    authentication = _build_authentication()
    if not host or not authentication:
        raise AnsibleError(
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
        hint = _choose_hint(getattr(error, "code", None), url)
        raise AnsibleError(f"could not look up the job in the AWX API: {error}\nHint: {hint}") from None


def _choose_hint(status: int | None, url: str) -> str:
    """Return the hint for a failed request. ``status`` is that of an HTTP error, and otherwise None."""
    if status == 401:
        return "Put a new token in the credential. Those of Automation Platform expire after a year by default."
    if status == 403:
        return "Use the token of a member of awx_job_template_readers in the credential."
    if status is not None and (status == 429 or status >= 500):
        return "Launch the job again once the API is available."
    return f"Check that the credential has the right host, and that jobs can reach {url}."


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
