# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Validate the role's object definitions against the awx.awx modules, AWX's schemas and the approval's invariants."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml
from ansible.module_utils.common.arg_spec import ModuleArgumentSpecValidator

from tests.support.awx import rules
from tests.support.awx.module_arguments import argument_problems
from tests.support.awx.playbooks import Playbooks

ROOT = Path(__file__).resolve().parents[2]
ROLE = ROOT / "roles" / "awx_job_template"

#: Sets every variable of the role.
FULL: dict[str, Any] = {
    "awx_job_template_organization": "Databases",
    "awx_job_template_name": "Shop access",
    "awx_job_template_project": {"scm_url": "https://git.example.com/dba/access.git", "scm_branch": "main"},
    "awx_job_template_execution_environment": {"name": "pg-access", "image": "registry.example.com/pg-access:1"},
    "awx_job_template_credential": "Shop login",
    "awx_job_template_credential_inputs": {
        "host": "db.example.com",
        "username": "access_admin",
        "password": "a secret",
        "fingerprint_key": "another secret",
        "port": 5433,
        "sslmode": "",
        "ca": None,
    },
    "awx_job_template_update_secrets": True,
    "awx_job_template_extra_credentials": ["Vault"],
    "awx_job_template_inventory": {"name": "Shop clusters", "prevent_instance_group_fallback": True},
    "awx_job_template_hosts": {"one": {"shard": 1}, "two": {}},
    "awx_job_template_playbook": "shop.yml",
    "awx_job_template_limit": "one",
    "awx_job_template_labels": ["postgresql", "shop"],
    "awx_job_template_databases": ["shop", "crm"],
    "awx_job_template_api_credential": "AWX",
    "awx_job_template_launchers": ["DBAs"],
    "awx_job_template_approvers": ["DBAs"],
    "awx_job_template_readers": ["Developers"],
    "awx_job_template_extra_vars": {"tenant": "one"},
    "awx_job_template_approval": {"timeout": 3600},
    "awx_job_template_temporary_access": {"groups": ["shop_editor"], "teams": ["On call"]},
    "awx_job_template_credential_type": {"name": "PostgreSQL login"},
    "awx_job_template_plan": {"extra_vars": {"trial_apply": True}, "timeout": 600},
    "awx_job_template_apply": {"extra_vars": {"tenant": "two"}, "instance_groups": ["production"]},
    "awx_job_template_drift": {"notification_templates_error": ["DBAs"]},
    "awx_job_template_workflow": {"notification_templates_approvals": ["DBAs"]},
}
MINIMAL: dict[str, Any] = {
    "awx_job_template_name": "PostgreSQL access",
    "awx_job_template_project": {"name": "Access"},
    "awx_job_template_api_credential": "AWX",
}


@pytest.fixture(scope="module", params=["minimal", "full"])
def given(request: pytest.FixtureRequest) -> dict[str, Any]:
    return MINIMAL if request.param == "minimal" else FULL


@pytest.fixture(scope="module")
def objects(given: dict[str, Any], playbooks: Playbooks) -> dict[str, Any]:
    return playbooks.objects(given)


@pytest.fixture(scope="module")
def full(playbooks: Playbooks) -> dict[str, Any]:
    return playbooks.objects(FULL)


# The modules' own argument specs


def as_arguments(objects: dict[str, Any]) -> Iterator[tuple[str, dict[str, Any]]]:
    """Yield each object with the name of the module that manages it."""
    yield "credential_type", objects["credential_type"]
    yield "credential", objects["credential"]
    yield "project", objects["project"]
    yield "inventory", objects["inventory"]
    if "name" in objects["execution_environment"]:
        yield "execution_environment", objects["execution_environment"]
    yield "job_template", objects["plan"]
    yield "job_template", objects["apply"]
    yield "job_template", objects["drift"]
    yield "workflow_job_template", objects["workflow"]
    workflow = {
        "workflow_job_template": objects["workflow"]["name"],
        "organization": objects["workflow"]["organization"],
    }
    for node in (*objects["nodes"], *objects["links"]):
        yield "workflow_job_template_node", {**workflow, **node}


def test_objects_pass_argument_validation(objects: dict[str, Any], collections: Path) -> None:
    found = {module: argument_problems(collections, module, arguments) for module, arguments in as_arguments(objects)}
    assert len(found) >= 7
    assert {module: problems for module, problems in found.items() if problems} == {}


@pytest.mark.parametrize(
    ("module", "arguments", "message"),
    [
        ("job_template", {"name": "x", "job_typo": "run"}, "job_typo"),
        ("job_template", {"name": "x", "job_type": "scan"}, "job_type"),
        ("credential", {"name": "x"}, "credential_type"),
        ("workflow_job_template_node", {"workflow": "w", "identifier": "x"}, "any of"),
        ("workflow_job_template_node",
         {"workflow": "w", "identifier": "x", "unified_job_template": "a", "approval_node": {}}, "mutually exclusive"),
    ],
)  # fmt: skip
def test_argument_validation_detects_errors(
    module: str, arguments: dict[str, Any], message: str, collections: Path
) -> None:
    assert message in "\n".join(argument_problems(collections, module, arguments))


# Values that the modules pass to AWX without validation


def test_free_form_dicts_satisfy_the_awx_schemas(objects: dict[str, Any]) -> None:
    assert rules.credential_type(objects["credential_type"]) == []
    fields = objects["credential_type"]["inputs"]["fields"]
    assert rules.credential_inputs(objects["credential"]["inputs"], fields) == []
    if "survey_spec" in objects["workflow"]:
        assert rules.survey(objects["workflow"]["survey_spec"]) == []
    assert rules.variables(objects["host_variables"]) == []
    for name in ("plan", "apply"):
        assert rules.variables(objects[name]["extra_vars"]) == []
    for node in objects["nodes"]:
        # No template prompts on launch.
        assert rules.node(node, {}) == []
        if "approval_node" in node:
            assert rules.approval(node["approval_node"]) == []


def test_variables_reach_the_objects(full: dict[str, Any]) -> None:
    assert full["credential_type"]["name"] == full["credential"]["credential_type"] == "PostgreSQL login"
    assert full["credential"]["name"] == "Shop login"
    assert full["credential"]["update_secrets"] is True
    # AWX accepts only strings, and replaces an empty choice.
    given = {name: value for name, value in FULL["awx_job_template_credential_inputs"].items() if value}
    assert full["credential"]["inputs"] == {**given, "port": "5433"}
    assert full["project"]["scm_branch"] == "main"
    for name, variables in (
        ("plan", {"tenant": "one", "trial_apply": True}),
        ("apply", {"tenant": "two"}),
    ):
        template = full[name]
        assert template["name"] == f"Shop access: {name}"
        assert template["credentials"] == ["Shop login", "AWX", "Vault"]
        assert (template["inventory"], template["project"]) == ("Shop clusters", "Shop access: playbooks")
        assert (template["playbook"], template["limit"]) == ("shop.yml", "one")
        assert (template["execution_environment"], template["labels"]) == ("pg-access", ["postgresql", "shop"])
        assert template["extra_vars"] == {"pg_access_workflow": None, "database": "shop", **variables}
    assert full["apply"]["instance_groups"] == ["production"]
    assert full["drift"]["notification_templates_error"] == ["DBAs"]
    assert full["drift"]["credentials"] == full["apply"]["credentials"]
    assert full["workflow"]["notification_templates_approvals"] == ["DBAs"]
    (database,) = full["workflow"]["survey_spec"]["spec"]
    assert (database["choices"], database["default"]) == (["shop", "crm"], "shop")
    approval = full["nodes"][2]["approval_node"]
    assert (approval["name"], approval["timeout"]) == ("Shop access: approve the plan", 3600)
    organizations = {
        arguments["organization"] for _module, arguments in as_arguments(full) if "organization" in arguments
    }
    assert organizations == {"Databases"}


# Invariants


def test_templates_have_their_job_types(objects: dict[str, Any]) -> None:
    plan, apply = objects["plan"], objects["apply"]
    assert (plan["job_type"], plan["diff_mode"]) == ("check", True)
    assert (apply["job_type"], apply["diff_mode"]) == ("run", True)
    assert (objects["drift"]["job_type"], objects["drift"]["playbook"]) == ("check", "drift.yml")


def test_jobs_neither_cache_facts_nor_run_concurrently(objects: dict[str, Any]) -> None:
    for name in ("plan", "apply", "drift"):
        assert objects[name]["use_fact_cache"] is False
        assert objects[name]["allow_simultaneous"] is False
        assert objects[name]["job_slice_count"] == 1
    assert objects["workflow"]["allow_simultaneous"] is False


def test_a_launch_can_only_answer_the_survey(objects: dict[str, Any], collections: Path) -> None:
    """Every prompt must be disabled explicitly, because an omitted option would preserve a manual change."""
    directory = collections / "ansible_collections" / "awx" / "awx" / "plugins" / "modules"
    for module, names in (("job_template", ("plan", "apply", "drift")), ("workflow_job_template", ("workflow",))):
        known = set(
            re.findall(r"^        (ask_\w+)=dict", (directory / f"{module}.py").read_text(encoding="utf-8"), re.M)
        )
        assert len(known) > 5
        for name in names:
            assert {prompt: objects[name].get(prompt) for prompt in known} == dict.fromkeys(known, False)
    assert objects["plan"]["survey_enabled"] is False
    assert objects["apply"]["survey_enabled"] is False


def test_survey_asks_only_for_the_database(objects: dict[str, Any]) -> None:
    survey = objects["workflow"].get("survey_spec", {"spec": []})
    assert {question["variable"] for question in survey["spec"]} <= {"database"}
    assert rules.answers(survey) == []


def test_only_the_approval_leads_to_the_apply(objects: dict[str, Any]) -> None:
    links = {node["identifier"]: node for node in objects["links"]}
    assert set(links) == {"try", "plan", "approve"}
    edges = [
        (name, field, after)
        for name, node in links.items()
        for field in ("success_nodes", "always_nodes", "failure_nodes")
        for after in node[field]
    ]
    assert edges == [
        ("try", "failure_nodes", "plan"),
        ("plan", "success_nodes", "approve"),
        ("approve", "success_nodes", "apply"),
    ]


def test_secrets_appear_only_in_the_credential(objects: dict[str, Any]) -> None:
    kind = objects["credential_type"]
    secret = {field["id"] for field in kind["inputs"]["fields"] if field.get("secret")}
    assert secret == {"password", "private_key", "fingerprint_key"}
    assert set(kind["injectors"]) == {"env", "file"}
    text = yaml.safe_dump([objects[name] for name in objects if name != "credential"])
    assert "a secret" not in text and "another secret" not in text


def test_empty_tls_mode_means_verify_full(objects: dict[str, Any]) -> None:
    (mode,) = [field for field in objects["credential_type"]["inputs"]["fields"] if "choices" in field]
    assert mode["id"] == "sslmode"
    assert mode["choices"][0] == mode["default"] == "verify-full"


def test_required_inputs_have_fields(objects: dict[str, Any]) -> None:
    inputs = objects["credential_type"]["inputs"]
    assert set(inputs["required"]) <= {field["id"] for field in inputs["fields"]}
    for field in inputs["fields"]:
        # AWX fills in an omitted type, after which check mode would always report a change.
        assert field["type"] == "string"
        assert field["label"]


# The role's own documentation


def test_every_variable_is_documented() -> None:
    specs = yaml.safe_load((ROLE / "meta/argument_specs.yml").read_text(encoding="utf-8"))
    options = specs["argument_specs"]["main"]["options"]
    defaults = yaml.safe_load((ROLE / "defaults/main.yml").read_text(encoding="utf-8"))
    used: set[str] = set()
    for path in (ROLE / "tasks/main.yml", ROLE / "vars/main.yml"):
        text = path.read_text(encoding="utf-8").replace("!unsafe ", "")
        used |= set(re.findall(r"(?<![\w])awx_job_template_\w+", text))
    assert used == set(options)
    readme = (ROLE / "README.md").read_text(encoding="utf-8")
    for name, option in options.items():
        assert option.get("default") == defaults.get(name), name
        assert f"`{name}`" in readme, name
    assert set(options) - set(defaults) == {
        f"awx_job_template_{name}"
        for name in ("api_credential", "credential_inputs", "name", "project", "temporary_access")
    }
    assert ModuleArgumentSpecValidator(options).validate({**defaults, **MINIMAL}).error_messages == []
    assert set(FULL) == set(options), "the full example has everything"
