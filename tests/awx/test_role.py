# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run the role against a fake AWX through the real modules: creation, idempotence, check mode and drift."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.support.awx.controller import Controller, serving
from tests.support.awx.playbooks import ROLE, Playbooks, Run, role_play

# A run of the role takes 20 seconds or more. In CI, test_workflows.py runs it, and uses the objects that it creates.
pytestmark = pytest.mark.slow(ci=False)

PASSWORD = "s3cret-Passw0rd"
#: A secret with characters that could be templated, converted or truncated in transit.
AWKWARD = "s3cret {{ 7 * 7 }} {% if %} {# x #} $HOME 'a' \"b\" \\n \\ #1: [x] é漢 "
KEY = "s3cret-fingerprint-key"

#: The other organization has objects with the same names.
HERE, THERE = "Databases", "Elsewhere"

VALUES: dict[str, Any] = {
    "awx_job_template_organization": HERE,
    "awx_job_template_name": "PostgreSQL access",
    "awx_job_template_project": {"scm_url": "https://git.example.com/dba/access.git"},
    "awx_job_template_credential_inputs": {
        "host": "db.example.com",
        "username": "access_admin",
        "password": PASSWORD,
        "fingerprint_key": KEY,
    },
    "awx_job_template_api_credential": "AWX",
    "awx_job_template_extra_credentials": ["Vault of the DBAs"],
    "awx_job_template_execution_environment": {"name": "pg-access", "image": "registry.example.com/pg-access:1"},
    "awx_job_template_databases": ["shop", "crm"],
    "awx_job_template_labels": ["postgresql"],
    "awx_job_template_approvers": ["DBAs"],
    "awx_job_template_readers": ["Developers"],
}


@dataclass
class Step:
    run: Run
    writes: list[tuple[str, str, Any]]


@dataclass
class Scenario:
    controller: Controller
    playbooks: Playbooks
    address: str

    def step(self, *words: str, **more: Any) -> Step:
        before = len(self.controller.writes)
        run = self.playbooks.role({**VALUES, **more}, *words, address=self.address)
        return Step(run, self.controller.writes[before:])


def _populated() -> Controller:
    """Return a controller that already contains unrelated objects."""
    controller = Controller(
        ["site.yml", "drift.yml", "grant_temporary_access.yml", "revoke_temporary_access.yml", "revoke_expired.yml"]
    )
    organizations = {name: controller.add("organizations", name=name) for name in ("Default", HERE, THERE)}
    for team in ("DBAs", "Developers", "Oncall"):
        controller.add("teams", name=team, organization=organizations[HERE])
    vault = controller.add("credential_types", name="Vault", kind="vault", managed=True)
    controller.add("credentials", name="Vault of the DBAs", organization=organizations[HERE], credential_type=vault)
    platform = controller.add(
        "credential_types", name="Red Hat Ansible Automation Platform", kind="cloud", managed=True
    )
    controller.add("credentials", name="AWX", organization=organizations[HERE], credential_type=platform)
    there = {"name": "PostgreSQL access", "organization": organizations[THERE]}
    controller.add("credentials", **there, credential_type=vault)
    controller.add("inventories", **there)
    project = controller.add(
        "projects",
        **{**there, "name": "PostgreSQL access: playbooks"},
        scm_type="git",
        scm_url="https://git.example.com/theirs.git",
    )
    controller.add("job_templates", **{**there, "name": "PostgreSQL access: plan"}, project=project)
    controller.add("workflow_job_templates", **there)
    return controller


@pytest.fixture(scope="module")
def steps(playbooks: Playbooks) -> dict[str, Step]:
    """Run the scenario once, and return its steps by name."""
    controller = _populated()
    with serving(controller) as address:
        scenario = Scenario(controller, playbooks, address)
        steps = {"checked": scenario.step("--check"), "made": scenario.step("-vvv")}
        steps["again"] = scenario.step()
        steps["again checked"] = scenario.step("--check")
        template = controller.posted("job_templates", "PostgreSQL access: apply")
        variables = {**json.loads(template["extra_vars"]), "pg_access_workflow": 1}
        controller.change(
            "job_templates", "PostgreSQL access: apply", ask_variables_on_launch=True, extra_vars=json.dumps(variables)
        )
        controller.link("plan", "always_nodes", "apply")
        steps["repair checked"] = scenario.step("--check")
        steps["repaired"] = scenario.step()
        rotated = {**VALUES["awx_job_template_credential_inputs"], "password": "another"}
        steps["rotated"] = scenario.step(
            awx_job_template_credential_inputs=rotated, awx_job_template_update_secrets=True
        )
    for name, step in steps.items():
        assert step.run.code == 0, f"{name}\n{step.run.output}"
    steps["end"] = Step(Run(0, ""), [("", "", controller)])
    return steps


@pytest.fixture(scope="module")
def controller(steps: dict[str, Step]) -> Controller:
    found: Controller = steps["end"].writes[0][2]
    return found


def test_first_run_creates_the_expected_objects(steps: dict[str, Step], controller: Controller) -> None:
    made = [controller.named(*each) for each in steps["made"].writes]
    prompts = dict.fromkeys(
        ("ask_inventory_on_launch", "ask_labels_on_launch", "ask_limit_on_launch", "ask_scm_branch_on_launch",
         "ask_skip_tags_on_launch", "ask_tags_on_launch", "ask_variables_on_launch"), False,
    )  # fmt: skip
    job_prompts = dict.fromkeys(
        ("ask_credential_on_launch", "ask_diff_mode_on_launch", "ask_execution_environment_on_launch",
         "ask_forks_on_launch", "ask_instance_groups_on_launch", "ask_job_slice_count_on_launch",
         "ask_job_type_on_launch", "ask_timeout_on_launch", "ask_verbosity_on_launch"), False,
    )  # fmt: skip
    template = {
        "organization": HERE, "inventory": f"{HERE}: PostgreSQL access", "project": f"{HERE}: PostgreSQL access: playbooks",
        "playbook": "site.yml", "execution_environment": f"{HERE}: pg-access", "limit": "", "diff_mode": True,
        "use_fact_cache": False, "allow_simultaneous": False, "become_enabled": False, "job_slice_count": 1,
        "survey_enabled": False, **prompts, **job_prompts,
    }  # fmt: skip
    workflow = controller.posted("workflow_job_template_nodes", "try")["workflow_job_template"]
    variables: dict[str, Any] = {"pg_access_workflow": workflow, "database": "shop"}
    node = {"workflow_job_template": f"{HERE}: PostgreSQL access", "type": "workflow_job_template_node"}
    survey = {
        "name": "", "description": "",
        "spec": [
            {
                "question_name": "Database", "variable": "database", "type": "multiplechoice", "required": False,
                "choices": ["shop", "crm"], "default": "shop", "question_description": "",
            },
        ],
    }  # fmt: skip
    drift = "PostgreSQL access: check for drift"
    # The module attaches a template's three credentials in arbitrary order.
    for first in [number for number, (_method, path, _data) in enumerate(made) if path.endswith("/credentials")][::3]:
        made[first : first + 3] = sorted(made[first : first + 3])
    kind = made[1][2]
    assert kind["injectors"]["env"]["PGHOST"] == "{{ host }}"
    assert made == [
        ("POST", "execution_environments", {
            "name": "pg-access", "image": "registry.example.com/pg-access:1", "organization": HERE, "pull": "missing",
            "description": "ansible-core with psycopg, for managing PostgreSQL access",
        }),
        ("POST", "credential_types", kind),
        ("POST", "credentials", {
            "name": "PostgreSQL access", "organization": HERE, "credential_type": "PostgreSQL (pg_access.reconcile)",
            "description": "Admin login for managing PostgreSQL access",
            "inputs": VALUES["awx_job_template_credential_inputs"],
        }),
        ("POST", "projects", {
            "name": "PostgreSQL access: playbooks", "organization": HERE, "scm_type": "git", "scm_update_on_launch": True,
            "scm_url": "https://git.example.com/dba/access.git",
            "description": "Manifests and playbooks for managing PostgreSQL access",
        }),
        ("POST", "inventories", {
            "name": "PostgreSQL access", "organization": HERE, "kind": "", "host_filter": None,
            "description":
                "Hosts for managing PostgreSQL access from the execution environment",
        }),
        ("POST", "hosts", {
            "name": "localhost", "inventory": f"{HERE}: PostgreSQL access", "enabled": True,
            "variables": {
                "ansible_connection": "local", "ansible_python_interpreter": "{{ ansible_playbook_python }}",
            },
        }),
        ("POST", "labels", {"name": "postgresql", "organization": HERE}),
        ("POST", "workflow_job_templates", {
            "name": "PostgreSQL access", "organization": HERE, "allow_simultaneous": False, "survey_enabled": True,
            "description":
                "Requests approval if there are changes, and then applies the approved plan",
            **prompts,
        }),
        ("POST", f"{HERE}: PostgreSQL access/labels", f"{HERE}: postgresql"),
        ("POST", f"{HERE}: PostgreSQL access/survey_spec", survey),
        ("POST", "job_templates", {
            **template, "name": "PostgreSQL access: plan", "job_type": "check", "extra_vars": variables,
            "description": "Shows the plan without applying it",
        }),
        ("POST", f"{HERE}: PostgreSQL access: plan/credentials", f"{HERE}: AWX"),
        ("POST", f"{HERE}: PostgreSQL access: plan/credentials", f"{HERE}: PostgreSQL access"),
        ("POST", f"{HERE}: PostgreSQL access: plan/credentials", f"{HERE}: Vault of the DBAs"),
        ("POST", f"{HERE}: PostgreSQL access: plan/labels", f"{HERE}: postgresql"),
        ("POST", "job_templates", {
            **template, "name": "PostgreSQL access: apply", "job_type": "run",
            "extra_vars": variables, "description": "Applies the approved plan, and fails if it is stale",
        }),
        ("POST", f"{HERE}: PostgreSQL access: apply/credentials", f"{HERE}: AWX"),
        ("POST", f"{HERE}: PostgreSQL access: apply/credentials", f"{HERE}: PostgreSQL access"),
        ("POST", f"{HERE}: PostgreSQL access: apply/credentials", f"{HERE}: Vault of the DBAs"),
        ("POST", f"{HERE}: PostgreSQL access: apply/labels", f"{HERE}: postgresql"),
        ("POST", "job_templates", {
            **template, "name": drift, "job_type": "check", "playbook": "drift.yml", "diff_mode": False,
            "extra_vars": {**variables, "pg_access_workflow": None}, "survey_enabled": True,
            "description": "Fails if there is drift or an assertion does not hold, and changes nothing",
        }),
        ("POST", f"{HERE}: {drift}/credentials", f"{HERE}: AWX"),
        ("POST", f"{HERE}: {drift}/credentials", f"{HERE}: PostgreSQL access"),
        ("POST", f"{HERE}: {drift}/credentials", f"{HERE}: Vault of the DBAs"),
        ("POST", f"{HERE}: {drift}/labels", f"{HERE}: postgresql"),
        ("POST", f"{HERE}: {drift}/survey_spec", survey),
        ("POST", "workflow_job_template_nodes", {
            **node, "identifier": "try", "unified_job_template": f"{HERE}: PostgreSQL access: apply",
        }),
        ("POST", "workflow_job_template_nodes", {
            **node, "identifier": "plan", "unified_job_template": f"{HERE}: PostgreSQL access: plan",
        }),
        ("POST", "workflow_job_template_nodes", {**node, "identifier": "approve"}),
        ("POST", "approve/create_approval_template", {
            "name": "PostgreSQL access: approve the plan", "timeout": 86400,
            "description": "Review the output of the plan job. Approving applies exactly that plan.",
        }),
        ("POST", "workflow_job_template_nodes", {
            **node, "identifier": "apply", "unified_job_template": f"{HERE}: PostgreSQL access: apply",
        }),
        ("POST", "try/failure_nodes", "plan"),
        ("POST", "plan/success_nodes", "approve"),
        ("POST", "approve/success_nodes", "apply"),
        *[("POST", "roles/read_role", f"{HERE}: {team}") for team in ("DBAs", "Developers") * 4],
        ("POST", "roles/approval_role", f"{HERE}: DBAs"),
    ]  # fmt: skip
    assert controller.list_teams("workflow_job_templates", "PostgreSQL access", "approval_role", HERE) == ["DBAs"]
    for name in ("plan", "apply", "check for drift"):
        teams = controller.list_teams("job_templates", f"PostgreSQL access: {name}", "read_role", HERE)
        assert sorted(teams) == ["DBAs", "Developers"]


def test_second_run_changes_nothing(steps: dict[str, Step]) -> None:
    assert steps["again"].run.changed == {}
    assert steps["again"].writes == []


def test_check_mode_predicts_changes_without_writing(steps: dict[str, Step]) -> None:
    for name in ("checked", "again checked", "repair checked"):
        assert steps[name].writes == []
    first, made = steps["checked"].run.changed, steps["made"].run.changed
    # Objects that depend on new ones cannot be compared, and are reported by a single task.
    rest = "Report objects that check mode could not compare"
    assert set(first) - {rest} == {
        "Configure the execution environment", "Configure the credential type", "Configure the project", "Configure the inventory", "Configure the labels"
    } <= set(made)  # fmt: skip
    assert rest in first and rest not in made
    assert steps["again checked"].run.changed == {}
    assert steps["repair checked"].run.changed == steps["repaired"].run.changed


def test_manual_bypass_of_the_approval_is_reverted(steps: dict[str, Step], controller: Controller) -> None:
    assert steps["repaired"].run.changed == {
        "Configure the apply job template": [],
        "Link the workflow nodes": ["plan"],
    }
    template = controller.posted("job_templates", "PostgreSQL access: apply")
    assert template["ask_variables_on_launch"] is False
    workflow = json.loads(template["extra_vars"])["pg_access_workflow"]
    assert controller.name("workflow_job_templates", workflow) == f"{HERE}: PostgreSQL access"
    assert ("POST", "plan/always_nodes", "apply") in [controller.named(*each) for each in steps["repaired"].writes]
    assert controller.linked("plan", "always_nodes") == []
    assert controller.linked("plan", "success_nodes") == ["approve"]


def test_update_secrets_sends_a_new_password(steps: dict[str, Step], controller: Controller) -> None:
    assert steps["rotated"].run.changed == {"Configure the credential": []}
    assert controller.posted("credentials", "PostgreSQL access")["inputs"]["password"] == "another"


def test_temporary_access_objects(playbooks: Playbooks) -> None:
    controller = _populated()
    page = (Path(__file__).resolve().parents[2] / "docs" / "how-to/temporary-access.md").read_text(encoding="utf-8")
    shown = re.search(r"^```yaml\n(awx_job_template_temporary_access:.*?)^```", page, re.M | re.S)
    assert shown
    options = yaml.safe_load(shown[1])["awx_job_template_temporary_access"]
    with serving(controller) as address:
        scenario = Scenario(controller, playbooks, address)
        more = {"awx_job_template_extra_vars": {"state_db": "access_state"}, "awx_job_template_apply": {"timeout": 60}}
        made, again = (scenario.step(awx_job_template_temporary_access=options, **more) for _run in range(2))
    assert made.run.code == 0, made.run.output
    assert [path.split("/")[-2] for _method, path, _data in again.writes] == ["update", "update"], again.writes
    assert (controller.linked("preview", "success_nodes"), controller.linked("grant", "success_nodes")) == (
        ["approve"],
        [],
    )
    workflow = "PostgreSQL access: request access"
    assert "Developers" in controller.list_teams("workflow_job_templates", workflow, "read_role")
    assert controller.list_teams("workflow_job_templates", workflow, "execute_role") == ["Oncall"]
    assert controller.list_teams("workflow_job_templates", workflow, "approval_role") == ["DBAs"]
    # Approvers must be able to read the preview.
    for name in ("preview access", "grant access"):
        readers = controller.list_teams("job_templates", f"PostgreSQL access: {name}", "read_role")
        assert {"DBAs", "Oncall"} <= set(readers)
    schedule = controller.posted("schedules", "PostgreSQL access: revoke expired access every five minutes")
    assert "INTERVAL=5" in schedule["rrule"]
    assert controller.name("job_templates", schedule["unified_job_template"]).endswith(": revoke expired access")
    expiry_job = controller.posted("job_templates", "PostgreSQL access: revoke expired access")
    assert (json.loads(expiry_job["extra_vars"])["state_db"], expiry_job["timeout"]) == ("access_state", 60)
    project = controller.name("projects", expiry_job["project"]).partition(": ")[2]
    assert not controller.posted("projects", project)["scm_update_on_launch"]
    assert not any(controller.posted("workflow_job_templates", workflow)[name] for name in ("ask_variables_on_launch",))


def test_each_use_of_the_role_runs(playbooks: Playbooks, tmp_path: Path) -> None:
    """Each cluster has a role of its own, which depends on this one without parameters."""
    for cluster in ("staging", "production"):
        (tmp_path / cluster / "meta").mkdir(parents=True)
        (tmp_path / cluster / "meta/main.yml").write_text(json.dumps({"dependencies": [ROLE]}), encoding="utf-8")
    (only_play,) = role_play(VALUES)
    roles = [{"role": str(tmp_path / name), "awx_job_template_name": name} for name in ("staging", "production")]
    controller = _populated()
    with serving(controller) as address:
        run = playbooks.run([{**only_play, "tasks": [], "roles": roles}], address=address)
    assert run.code == 0, run.output
    for name in ("staging: apply", "production: apply"):
        assert controller.posted("job_templates", name)["playbook"] == "site.yml"


def test_other_organization_is_unchanged(controller: Controller) -> None:
    before = _populated()
    for kind, name in (
        ("credentials", "PostgreSQL access"), ("inventories", "PostgreSQL access"), ("projects", "PostgreSQL access: playbooks"),
        ("job_templates", "PostgreSQL access: plan"), ("workflow_job_templates", "PostgreSQL access"),
    ):  # fmt: skip
        assert controller.posted(kind, name, THERE) == before.posted(kind, name, THERE)


def test_no_secret_is_shown(steps: dict[str, Step]) -> None:
    assert "db.example.com" in json.dumps(steps["made"].writes)
    for step in steps.values():
        assert PASSWORD not in step.run.output
        assert KEY not in step.run.output


# Input


def test_invalid_variables_fail_before_any_request(playbooks: Playbooks) -> None:
    values = {
        "awx_job_template_projekt": {},
        "awx_job_template_databases": ["shop", "0123"],
        "awx_job_template_credential_inputs": {"host": "db", "username": "u", "password": "s3cret\ntext"},
        "awx_job_template_apply": {"extra_vars": {"pg_access_workflow": 1}},
    }
    controller = _populated()
    with serving(controller) as address:
        step = Scenario(controller, playbooks, address).step("-vvv", **values)
    assert (step.run.code, step.writes, controller.reads) == (2, [], [])
    output = re.sub(r'\\*"', "", " ".join(step.run.output.split()))
    for message in (
        "projekt is not a variable of this collection. Hint: Perhaps you meant awx_job_template_project.",
        "databases contains 0123,",
        "credential_inputs.password must not contain line breaks",
        "apply.extra_vars.pg_access_workflow cannot be set",
    ):
        assert f"awx_job_template_{message}" in output, message
    assert "s3cret" not in step.run.output


@pytest.mark.parametrize(
    ("values", "messages"),
    [
        (
            {"awx_job_template_approval": {"timout": 60}},
            ["Supported parameters include: description, name, timeout"],
        ),
        (
            {"awx_job_template_project": {"scm_ulr": "x"}},
            ["Unsupported parameters for (awx.awx.project) module: scm_ulr"],
        ),
        ({"awx_job_template_credential_inputs": {"host": "db", "username": "u", "password": 12345678}}, ["is no text"]),
    ],
)  # fmt: skip
def test_other_errors_are_rejected_by_ansible_and_awx(
    values: dict[str, Any], messages: list[str], playbooks: Playbooks
) -> None:
    controller = _populated()
    with serving(controller) as address:
        run = Scenario(controller, playbooks, address).step("-vvv", **values).run
    output = " ".join(run.output.split())
    assert run.code == 2 and [message for message in messages if message not in output] == [], run.output
    assert "12345678" not in output


def test_manual_project_and_secrets_with_special_characters(playbooks: Playbooks, tmp_path: Path) -> None:
    """A manual project cannot be synced, and ansible-core before 2.19 decrypts Vault values lazily."""
    password = tmp_path / "vault"
    password.write_text("of the vault", encoding="utf-8")
    program = Path(sys.executable).with_name("ansible-vault")
    encrypted = subprocess.run(
        [program, "encrypt_string", "--vault-password-file", password, AWKWARD, "--name", "password"],
        check=True, capture_output=True, text=True, env={**os.environ, "HOME": str(tmp_path)},
    ).stdout  # fmt: skip
    values = {**VALUES, "awx_job_template_project": {"scm_type": "manual", "local_path": "access"}}
    del values["awx_job_template_credential_inputs"]
    play = yaml.safe_dump(role_play(values), sort_keys=False, width=1000)
    login = (
        "    awx_job_template_credential_inputs:\n      host: db.example.com\n      username: access_admin\n"
        "      fingerprint_key: \"{{ lookup('ansible.builtin.env', 'KEY') }}\"\n"
    )
    indented = "".join(f"      {line}\n" for line in encrypted.splitlines())
    play = play.replace("  vars:\n", f"  vars:\n{login}{indented}", 1)
    controller = _populated()
    with serving(controller) as address:
        for writes in (True, False):
            before = len(controller.writes)
            run = playbooks.run(
                play, "--vault-password-file", str(password), "-vvv", address=address, variables={"KEY": AWKWARD}
            )
            assert run.code == 0, run.output
            assert "s3cret" not in run.output
            assert (len(controller.writes) > before) is writes
    inputs = controller.posted("credentials", "PostgreSQL access", HERE)["inputs"]
    assert (inputs["password"], inputs["fingerprint_key"]) == (AWKWARD, AWKWARD)
    project = controller.posted("projects", "PostgreSQL access: playbooks", HERE)
    assert (project["scm_type"], project["local_path"], project["scm_update_on_launch"]) == ("", "access", False)
