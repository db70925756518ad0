# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Simulate how AWX launches jobs and workflows, and who may do so.

Variables reach a job as in ``WorkflowJobNode.get_job_kwargs`` of AWX's source of October 2024.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from tests.support.awx.controller import LINKS, ROLES, Controller, Item, Missing
from tests.support.awx.playbooks import Run

_NODES = "workflow_job_template_nodes"
_WORKFLOWS = "workflow_job_templates"


class Forbidden(Exception):
    """The user lacks a role on the template."""


class Launcher(Controller):
    """A controller that runs jobs.

    Attributes:
        teams: The team of each user. The user ``admin`` has every role.
        execute: Runs a job's playbook, given the job and its template.
        environment: The environment variables that AWX and the credentials set in every job.
    """

    execute: Callable[[Item, Item], Run]
    environment: Mapping[str, str]

    def __init__(self, playbooks: Iterable[str], teams: Mapping[str, str], api_user: str) -> None:
        """``api_user`` is the user whose token the jobs have."""
        super().__init__(playbooks)
        self.teams = teams
        self._api_user = api_user
        self._jobs: dict[int, Item] = {}
        self._running = False

    def build_environment(self, job: Item) -> dict[str, str]:
        return {**self.environment, "JOB_ID": str(job["id"])}

    def launch_job(self, user: str, name: str) -> Run:
        """Launch a job template on its own."""
        return self._run_job(self._authorize(user, "job_templates", name), user, {}, None)[1]

    def run_schedule(self, name: str) -> Run:
        """Run the job template of a schedule."""
        schedule = self.posted("schedules", name)
        return self._run_job(schedule["unified_job_template"], None, schedule["extra_data"], None)[1]

    def launch_in_bulk(self, user: str, name: str, variables: Item) -> Run:
        """Launch a job template through /api/v2/bulk/job_launch/, which passes any variable."""
        template = self._authorize(user, "job_templates", name)
        workflow = self._add_job("workflow_job", None, user, variables, "manual", workflow_job_template=None, nodes=[])
        return self._run_job(template, user, variables, workflow)[1]

    def launch_workflow(
        self, user: str, name: str, variables: Item, *, approver: str | None = None, launch_type: str = "manual"
    ) -> dict[str, Run]:
        """Run a workflow, and return the runs of its jobs by node. Without an approver, its approval is denied.

        With the launch type ``workflow``, it is nested and the variables are the artifacts of the preceding job. With
        ``relaunch``, they are those of an earlier launch, of which AWX checks only the names.
        """
        template = self._authorize(user, _WORKFLOWS, name)
        survey = self._surveys.get((_WORKFLOWS, template), {}).get("spec", [])
        defaults = {question["variable"]: question["default"] for question in survey}
        if launch_type != "workflow" and variables.keys() - defaults.keys():
            raise Forbidden
        variables = {**defaults, **variables}

        nodes: dict[int, Item] = {}
        for number, item in self._items[_NODES].items():
            if item["workflow_job_template"] == template:
                links = {link: self._lists[_NODES, number, link] for link in LINKS}
                nodes[number] = {**item, **links, "id": number, "job": None, "summary_fields": {}}
        workflow = self._add_job("workflow_job", template, user, variables, launch_type)
        workflow.update(workflow_job_template=template, nodes=list(nodes.values()))

        runs = {}
        artifacts: Item = {}
        pending = [min(nodes)]
        while pending:
            node = nodes[pending.pop()]
            if self._exists("job_templates", node["unified_job_template"]):
                job, run = self._run_job(node["unified_job_template"], user, {**artifacts, **variables}, workflow, node)
                runs[node["identifier"]] = run
                artifacts.update(run.artifacts)
            else:
                job = self._add_job("workflow_approval", template, user, {}, "workflow", status="failed")
                node.update(job=job["id"], summary_fields={"job": job})
                if approver is not None:
                    self._authorize(approver, _WORKFLOWS, name, "approval_role")
                    job.update(status="successful", summary_fields={"approved_or_denied_by": {"username": approver}})
            pending += (
                node["success_nodes" if job["status"] == "successful" else "failure_nodes"] + node["always_nodes"]
            )
        return runs

    def add_workflow(self, name: str, job_template: str) -> None:
        """Create a workflow that only runs a job template, and that every team can read."""
        workflow = self.add(_WORKFLOWS, name=name)
        template = self._number("job_templates", job_template)
        self.add(_NODES, identifier=name, workflow_job_template=workflow, unified_job_template=template)
        self.granted[self.find_role(workflow, "read_role")] += self._items["teams"]

    def answer(self, method: str, path: str, query: list[tuple[str, str]], data: Any) -> tuple[int, Any]:
        if not self._running:
            return super().answer(method, path, query, data)
        kind, *rest = path.removeprefix("/api/v2/").strip("/").split("/")
        number = int(rest[0] if rest else dict(query)["id"])
        job = self._jobs.get(number)
        readable = self._has_role(self._api_user, number if job is None else job["unified_job_template"], ROLES)
        if not rest:
            # The fork Ascender omits the variables from lists.
            listed = {key: value for key, value in (job or {}).items() if key != "extra_vars"}
            return 200, {"results": [listed] if readable else []}
        if not readable or method != "GET":
            return 403, {"detail": "You do not have permission to perform this action."}
        if job is None:
            return super().answer(method, path, query, data)
        if kind != f"{job['type']}s":
            raise Missing
        return 200, {"results": job["nodes"]} if rest[1:] == ["workflow_nodes"] else job

    def _has_role(self, user: str, template: int | None, roles: Iterable[str]) -> bool:
        team = self._number("teams", self.teams[user])
        return template is not None and any(team in self.granted[self.find_role(template, role)] for role in roles)

    def _authorize(self, user: str, kind: str, name: str, role: str = "execute_role") -> int:
        template = self._number(kind, name)
        if user != "admin" and not self._has_role(user, template, [role]):
            raise Forbidden
        return template

    def _add_job(
        self, kind: str, template: int | None, user: str | None, variables: Item, launch_type: str, **more: Any
    ) -> Item:
        self._next += 1
        self._jobs[self._next] = {
            "id": self._next,
            "type": kind,
            "status": "running",
            "unified_job_template": template,
            "launch_type": launch_type,
            "extra_vars": json.dumps(variables),
            "summary_fields": {} if launch_type == "scheduled" else {"created_by": {"username": user}},
            **more,
        }
        return self._jobs[self._next]

    def _run_job(
        self, number: int, user: str | None, variables: Item, workflow: Item | None, node: Item | None = None
    ) -> tuple[Item, Run]:
        template = self._items["job_templates"][number]
        variables = {**json.loads(template["extra_vars"]), **variables}
        launch_type = "workflow" if workflow else "manual" if user else "scheduled"
        job = self._add_job("job", number, user, variables, launch_type, job_template=number)
        if workflow:
            job["summary_fields"] = {**workflow["summary_fields"], "source_workflow_job": {"id": workflow["id"]}}
        if node:
            node.update(job=job["id"], summary_fields={"job": job})
        self._running = True
        try:
            run = self.execute(job, template)
        finally:
            self._running = False
        job.update(status="failed" if run.code else "successful", artifacts=run.artifacts)
        return job, run
