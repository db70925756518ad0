# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.plugin_utils.awx import find_problems

GIVEN: dict[str, Any] = {
    "organization": "Default",
    "name": "Access",
    "credential": "Access",
    "credential_inputs": None,
    "hosts": {"localhost": {}},
    "databases": [],
    "extra_vars": {},
    "project": {"name": "Access"},
    "execution_environment": {},
    "credential_type": {},
    "inventory": {},
    "plan": {},
    "apply": {},
    "workflow": {},
}
TYPE: dict[str, Any] = {
    "inputs": {
        "fields": [{"id": "host"}, {"id": "username"}, {"id": "password", "secret": True}, {"id": "ca", "multiline": True}],
        "required": ["host", "username"],
    }
}  # fmt: skip
LOGIN = {"host": "db", "username": "admin"}


class Encrypted:
    """A text that Ansible Vault encrypted, as ansible-core 2.16 has it: no str until it is converted."""

    def __str__(self) -> str:
        return "s3cret\nPGHOST=x"


def problems(**values: Any) -> list[str]:
    return find_problems({**GIVEN, **values}, TYPE, [])


def survey(variable: str) -> dict[str, Any]:
    return {"name": "", "description": "", "spec": [{"variable": variable}]}


#: Variables with a mistake, and how its message begins.
MISTAKES: list[Any] = [
    ({"organization": ""}, "organization is empty"),
    ({"name": ""}, "name is empty"),
    ({"credential": None}, "credential is empty"),
    ({"project": {"name": ""}}, "project.name is empty"),
    ({"inventory": {"name": None}}, "inventory.name is empty"),
    ({"hosts": {}}, "hosts is empty"),
    # Ansible takes these texts for a list and a dict, and says nothing.
    ({"databases": "shop"}, "databases must be a list"),
    ({"apply": "{}"}, "apply must be a dict"),
    ({"credential_inputs": "s3cret"}, "credential_inputs must be a dict"),
    # What ansible-core 2.19 and later read as a number, a boolean, nothing or an error
    ({"databases": ["shop", "0123"]}, "databases has '0123'"),
    ({"databases": [83]}, "databases has 83"),
    ({"databases": ["off"]}, "databases has 'off'"),
    ({"databases": [""]}, "databases has ''"),
    ({"databases": ["="]}, "databases has '='"),
    # What would let a job apply a plan that nobody approved
    ({"plan": {"job_type": "run"}}, "plan.job_type must be left out"),
    ({"plan": {"job_type": None}}, "plan.job_type must be left out"),
    ({"apply": {"job_type": "check"}}, "apply.job_type must be left out"),
    ({"apply": {"state": "exists"}}, "apply.state must be left out"),
    ({"apply": {"ask_variables_on_launch": True}}, "apply.ask_variables_on_launch must be left out"),
    ({"plan": {"ask_job_type": True}}, "plan.ask_job_type must be left out"),
    ({"workflow": {"ask_variables_on_launch": True}}, "workflow.ask_variables_on_launch must be left out"),
    ({"workflow": {"schema": []}}, "workflow.schema must be left out"),
    ({"workflow": {"copy_from": "x"}}, "workflow.copy_from must be left out"),
    ({"apply": {"extra_vars": {"pg_access_plan": {}}}}, "apply.extra_vars.pg_access_plan must"),
    ({"apply": {"extra_vars": None}}, "apply.extra_vars must be a dict"),
    ({"apply": {"extra_vars": "{}"}}, "apply.extra_vars must be a dict"),
    ({"workflow": {"extra_vars": {"pg_access_plan": {}}}}, "workflow.extra_vars.pg_access_plan must be left out"),
    ({"extra_vars": {"pg_access_plan": ""}}, "extra_vars.pg_access_plan must be left out"),
    ({"workflow": {"survey": survey("pg_access_plan")}}, "workflow.survey_spec asks for pg_access_plan"),
    # Secrets in view, and limits with a typo
    ({"extra_vars": {"reconcile_passwords": {"a": "s3cret"}}}, "extra_vars.reconcile_passwords has a secret"),
    ({"plan": {"extra_vars": {"reconcile_fingerprint_key": "s3cret"}}}, "plan.extra_vars.reconcile_fingerprint_key has a"),
    ({"extra_vars": {"login_password": "s3cret"}}, "extra_vars.login_password has a secret"),
    ({"extra_vars": {"reconcile_max_revoke": 1}}, "extra_vars.reconcile_max_revoke is not a variable"),
    # A login that would connect elsewhere
    ({"credential_inputs": {"host": "db"}}, "credential_inputs.username is missing"),
    ({"credential_inputs": {**LOGIN, "host": None}}, "credential_inputs.host is missing"),
    ({"credential_inputs": {**LOGIN, "password": "s3cret\nPGHOST=x"}}, "credential_inputs.password has more than one line"),
    ({"credential_inputs": {**LOGIN, "password": Encrypted()}}, "credential_inputs.password has more than one line"),
]  # fmt: skip


@pytest.mark.parametrize("values, message", MISTAKES)
def test_a_mistake_gets_one_message(values: dict[str, Any], message: str) -> None:
    (found,) = problems(**values)
    assert found.startswith(f"awx_job_template_{message}")
    assert "\n" not in found and "s3cret" not in found


ACCEPTED: list[dict[str, Any]] = [
    {},
    {"credential_inputs": {**LOGIN, "password": "{{ x }} $1 '\"\\", "ca": "-----BEGIN\nEND-----\n"}},
    {"databases": ["shop", "db-1", "a b"]},
    {"plan": {"job_type": "check", "state": "present", "ask_variables_on_launch": False}},
    {"workflow": {"survey_spec": survey("database")}},
    # The user's own variables, a template that the job fills in, and variables of the playbooks.
    {"extra_vars": {"environment": 1, "reconcile_tenant": "x",
                    "reconcile_passwords": {"app": "{{ lookup('ansible.builtin.env', 'APP') }}"},
                    "reconcile_login_host": "db"}},
]  # fmt: skip


@pytest.mark.parametrize("values", ACCEPTED)
def test_other_values_are_left_to_awx(values: dict[str, Any]) -> None:
    assert problems(**values) == []


def test_a_misspelt_variable_of_the_role_is_found() -> None:
    defined = ["awx_job_template_project", "awx_job_template_databses", "awx_job_template_result_of_ours"]
    (found,) = find_problems(GIVEN, TYPE, defined)
    assert found.startswith("awx_job_template_databses is not") and "awx_job_template_databases?" in found


def test_all_mistakes_are_found_at_once() -> None:
    assert len(problems(hosts={}, databases=["on"], plan={"job_type": "run"}, credential_inputs={})) == 5
