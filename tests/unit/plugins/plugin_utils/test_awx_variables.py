# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._awx_variables import validate_variables

VARIABLES: dict[str, Any] = {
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
    "drift": {},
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
    """A Vault-encrypted value as in ansible-core 2.16, which is not a str until it is converted."""

    def __str__(self) -> str:
        return "s3cret\nPGHOST=x"


def problems(**values: Any) -> list[str]:
    return validate_variables({**VARIABLES, **values}, TYPE, [])


def survey(variable: str) -> dict[str, Any]:
    return {"name": "", "description": "", "spec": [{"variable": variable}]}


#: Invalid variables, each with the start of the expected message.
INVALID: list[Any] = [
    ({"organization": ""}, "organization is empty"),
    ({"name": ""}, "name is empty"),
    ({"credential": None}, "credential is empty"),
    ({"project": {"name": ""}}, "project.name is empty"),
    ({"inventory": {"name": None}}, "inventory.name is empty"),
    ({"hosts": {}}, "hosts is empty"),
    # Strings that Ansible's validation silently accepts as a list or a dict
    ({"databases": "shop"}, "databases must be a list"),
    ({"apply": "{}"}, "apply must be a dict"),
    ({"credential_inputs": "s3cret"}, "credential_inputs must be a dict"),
    # Names that ansible-core 2.19 and later read as a number, a boolean or null, or cannot read
    ({"databases": ["shop", "0123"]}, 'databases contains "0123"'),
    ({"databases": [83]}, 'databases contains "83"'),
    ({"databases": ["off"]}, 'databases contains "off"'),
    ({"databases": [""]}, 'databases contains ""'),
    ({"databases": ["="]}, 'databases contains "="'),
    # Overrides that would bypass the approval
    ({"plan": {"job_type": "run"}}, "plan.job_type cannot be overridden"),
    ({"plan": {"job_type": None}}, "plan.job_type cannot be overridden"),
    ({"apply": {"job_type": "check"}}, "apply.job_type cannot be overridden"),
    ({"apply": {"state": "exists"}}, "apply.state cannot be overridden"),
    ({"apply": {"ask_variables_on_launch": True}}, "apply.ask_variables_on_launch cannot be overridden"),
    ({"plan": {"ask_job_type": True}}, "plan.ask_job_type cannot be overridden"),
    ({"drift": {"ask_variables_on_launch": True}}, "drift.ask_variables_on_launch cannot be overridden"),
    ({"workflow": {"ask_variables_on_launch": True}}, "workflow.ask_variables_on_launch cannot be overridden"),
    ({"workflow": {"schema": []}}, "workflow.schema cannot be overridden"),
    ({"workflow": {"copy_from": "x"}}, "workflow.copy_from cannot be overridden"),
    ({"apply": {"extra_vars": {"pg_access_workflow": {}}}}, "apply.extra_vars.pg_access_workflow cannot be set"),
    ({"apply": {"extra_vars": None}}, "apply.extra_vars must be a dict"),
    ({"apply": {"extra_vars": "{}"}}, "apply.extra_vars must be a dict"),
    ({"workflow": {"extra_vars": {"pg_access_workflow": {}}}}, "workflow.extra_vars.pg_access_workflow cannot be set"),
    ({"extra_vars": {"pg_access_workflow": ""}}, "extra_vars.pg_access_workflow cannot be set"),

    # Exposed secrets and misspelled limits
    ({"extra_vars": {"reconcile_passwords": {"a": "s3cret"}}}, "extra_vars.reconcile_passwords would expose a secret"),
    ({"plan": {"extra_vars": {"reconcile_fingerprint_key": "s3cret"}}}, "plan.extra_vars.reconcile_fingerprint_key would expose"),
    ({"extra_vars": {"login_password": "s3cret"}}, "extra_vars.login_password would expose a secret"),
    ({"extra_vars": {"reconcile_max_revoke": 1}}, "extra_vars.reconcile_max_revoke is not a variable"),
    # Credentials that could connect to the wrong server
    ({"credential_inputs": {"host": "db"}}, "credential_inputs.username is required"),
    ({"credential_inputs": {**LOGIN, "host": None}}, "credential_inputs.host is required"),
    ({"credential_inputs": {**LOGIN, "password": "s3cret\nPGHOST=x"}}, "credential_inputs.password must not contain line breaks"),
    ({"credential_inputs": {**LOGIN, "password": Encrypted()}}, "credential_inputs.password must not contain line breaks"),
]  # fmt: skip


@pytest.mark.parametrize("values, message", INVALID)
def test_each_error_gets_one_message(values: dict[str, Any], message: str) -> None:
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


def test_misspelled_role_variable_is_reported() -> None:
    defined = ["awx_job_template_project", "awx_job_template_databses", "awx_job_template_result_of_ours"]
    (found,) = validate_variables(VARIABLES, TYPE, defined)
    assert found.startswith("awx_job_template_databses is not") and 'meant "awx_job_template_databases"' in found


def test_all_errors_are_reported_together() -> None:
    assert len(problems(hosts={}, databases=["on"], plan={"job_type": "run"}, credential_inputs={})) == 5
