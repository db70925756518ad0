# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find mistakes in the variables of the role ``awx_job_template`` that AWX would accept without a word.

What AWX, its modules or the role's argument spec refuse by themselves is not checked here.
"""

from __future__ import annotations

import difflib
import re
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any

import yaml

PREFIX = "awx_job_template_"
COLLECTION = Path(__file__).resolve().parents[2]

#: Variables that name an object, those with choices of the survey, and those with options of a module.
NAMES = ("organization", "name", "credential")
LISTS = ("databases",)
OBJECTS = ("project", "execution_environment", "credential_type", "inventory", "plan", "apply", "workflow")

#: The options that keep the approval in force, with their only safe values.
NO_PROMPTS = {
    "ask_extra_vars": False,
    "ask_job_type": False,
    "ask_job_type_on_launch": False,
    "ask_variables_on_launch": False,
}
SAFE_OPTIONS: dict[str, dict[str, Any]] = {
    "plan": {"state": "present", "job_type": "check", **NO_PROMPTS},
    "apply": {"state": "present", "job_type": "run", **NO_PROMPTS},
    "workflow": {"state": "present", "copy_from": None, "schema": None, "workflow_nodes": None, **NO_PROMPTS},
}
#: The variable with the approved plan.
APPROVAL = "pg_access_plan"

SECRETS = ("login_password", "fingerprint_key", "passwords")


def find_problems(given: Mapping[str, Any], credential_type: Mapping[str, Any], named: Iterable[str]) -> list[str]:
    """Return a sentence for each mistake, without any secret in it.

    ``given`` has the role's variables by their names without the prefix, ``named`` the names of all variables that
    begin with the prefix.
    """
    # Ansible's check of the argument spec converts such texts, but the role gets them as they are.
    texts = [name for name, value in given.items() if isinstance(value, str) and name not in NAMES]
    if texts:
        return [f"{PREFIX}{name} must be a {'list' if name in LISTS else 'dict'}, not text." for name in texts]
    problems = [
        *_find_empty_names(given),
        *_find_database_problems(given["databases"]),
        *_find_credential_problems(given["credential_inputs"], credential_type["inputs"]),
        *_find_variable_problems("extra_vars", given["extra_vars"]),
        *_find_survey_problems(given["workflow"]),
    ]
    if not given["hosts"]:
        problems.append("hosts is empty. A job without a host succeeds and does nothing.")
    for name, safe_options in SAFE_OPTIONS.items():
        problems += _find_template_problems(name, given[name], safe_options)
    return [*_find_typos(named, PREFIX), *(PREFIX + problem for problem in problems)]


def _find_typos(names: Iterable[str], prefix: str) -> Iterator[str]:
    """Find names that resemble a variable of this collection. Other unknown names can be the user's own."""
    files = [*COLLECTION.glob("roles/*/meta/argument_specs.yml"), *COLLECTION.glob("playbooks/*.yml")]
    text = "\n".join(path.read_text(encoding="utf-8") for path in files)
    # Without the prefix, because it makes all names similar.
    known = set(re.findall(rf"\b{prefix}(\w+)", text))
    for name in names:
        if name.startswith(prefix) and name[len(prefix) :] not in known:
            for similar in difflib.get_close_matches(name[len(prefix) :], known, 1, 0.7):
                yield f"{name} is not a variable of this collection. Did you mean {prefix}{similar}?"


def _find_empty_names(given: Mapping[str, Any]) -> Iterator[str]:
    names = {name: given[name] for name in NAMES}
    names.update({f"{name}.name": given[name]["name"] for name in OBJECTS if "name" in given[name]})
    for path, name in names.items():
        if not name:
            yield f"{path} is empty. The modules of awx.awx would then change another object."


def _find_database_problems(names: Iterable[Any]) -> Iterator[str]:
    resolver: Any = yaml.SafeLoader("")
    for name in names:
        if resolver.resolve(yaml.ScalarNode, str(name), (True, False)) != "tag:yaml.org,2002:str":
            yield (
                f"databases has {name!r}, which ansible-core 2.19 and later do not read as text in the answer to a"
                " survey. Leave the list empty and name the database in the credential."
            )


def _find_credential_problems(inputs: Any, type_inputs: Mapping[str, Any]) -> Iterator[str]:
    if inputs is None:
        return
    for name in type_inputs.get("required") or []:
        if not inputs.get(name):
            yield f"credential_inputs.{name} is missing or empty, but every login needs it."
    multiline = [field["id"] for field in _dicts(type_inputs["fields"]) if field.get("multiline")]
    for name, value in inputs.items():
        if "\n" in str(value) and name not in multiline:
            yield (
                f"credential_inputs.{name} has more than one line. In a job, the other lines could set other variables,"
                " such as the host."
            )


def _find_template_problems(name: str, options: Mapping[str, Any], safe_options: Mapping[str, Any]) -> Iterator[str]:
    for option, value in safe_options.items():
        if options.get(option, value) != value:
            yield f"{name}.{option} must be left out. The role sets it so that nothing is applied without an approval."
    if "extra_vars" in options:
        yield from _find_variable_problems(f"{name}.extra_vars", options["extra_vars"])


def _find_survey_problems(workflow: Mapping[str, Any]) -> Iterator[str]:
    for survey in _dicts([workflow.get("survey_spec"), workflow.get("survey")]):
        for question in _dicts(survey.get("spec")):
            if question.get("variable") == APPROVAL:
                yield f"workflow.survey_spec asks for {APPROVAL}. The answer would replace the approval."


def _find_variable_problems(path: str, variables: Any) -> Iterator[str]:
    if not isinstance(variables, Mapping):
        yield f"{path} must be a dict. Anything else would replace the role's own variables."
        return
    for name, value in variables.items():
        if name == APPROVAL:
            yield f"{path}.{name} must be left out. Only the job that made the plan can approve it."
        elif _has_secret(name, value):
            yield f"{path}.{name} has a secret, which everyone sees who can see the job. Put it into a credential."
    for problem in _find_typos(map(str, variables), "reconcile_"):
        yield f"{path}.{problem}"


def _has_secret(name: Any, value: Any) -> bool:
    """Tell whether an extra variable has a secret in clear text, and not in a template for the job to fill in."""
    if str(name).replace("reconcile_", "") not in SECRETS:
        return False
    values = value.values() if isinstance(value, Mapping) else [value]
    return any(each and "{{" not in str(each) for each in values)


def _dicts(values: Any) -> list[Mapping[str, Any]]:
    """Return the dicts of a list. AWX refuses anything else in it."""
    return [value for value in values or [] if isinstance(value, Mapping)]
