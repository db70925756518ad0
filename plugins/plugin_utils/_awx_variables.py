# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Validate the variables of the ``awx_job_template`` role.

Only errors that AWX would silently accept are checked here. The rest is left to the role's argument spec, the awx.awx
modules and AWX itself.
"""

from __future__ import annotations

import difflib
import re
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any

import yaml

from ._awx_job import WORKFLOW_VARIABLE

_PREFIX = "awx_job_template_"
_COLLECTION_ROOT = Path(__file__).resolve().parents[2]

#: The role's variables by kind: object names, lists, and dicts of module options.
_NAME_VARIABLES = ("organization", "name", "credential")
_LIST_VARIABLES = ("databases",)
_OBJECT_VARIABLES = (
    "project",
    "execution_environment",
    "credential_type",
    "inventory",
    "plan",
    "apply",
    "drift",
    "workflow",
)

_NO_PROMPTS = {
    "ask_extra_vars": False,
    "ask_job_type": False,
    "ask_job_type_on_launch": False,
    "ask_variables_on_launch": False,
}

#: The module options that enforce the approval, with their only safe values.
_FIXED_OPTIONS: dict[str, dict[str, Any]] = {
    "plan": {"state": "present", "job_type": "check", **_NO_PROMPTS},
    "apply": {"state": "present", "job_type": "run", **_NO_PROMPTS},
    "drift": {"state": "present", "job_type": "check", **_NO_PROMPTS},
    "workflow": {"state": "present", "copy_from": None, "schema": None, "workflow_nodes": None, **_NO_PROMPTS},
}


_SECRET_OPTIONS = ("login_password", "fingerprint_key", "passwords")


def validate_variables(
    variables: Mapping[str, Any], credential_type: Mapping[str, Any], defined_names: Iterable[str]
) -> list[str]:
    """Return a message for each error in the role's variables. Messages never contain secrets.

    Args:
        variables: The role's variables, keyed by name without the ``awx_job_template_`` prefix.
        credential_type: The arguments that the role passes to ``awx.awx.credential_type``.
        defined_names: The full names of all defined variables with that prefix, which are checked for typos.
    """
    type_errors = list(_check_types(variables))
    if type_errors:
        return type_errors

    # These messages start with the name of a variable, without its prefix.
    errors = list(_check_names(variables))
    errors += _check_databases(variables["databases"])
    errors += _check_credential(variables["credential_inputs"], credential_type["inputs"])
    errors += _check_extra_vars("extra_vars", variables["extra_vars"])
    if not variables["hosts"]:
        errors.append("hosts is empty, so jobs would succeed without doing anything")
    for name in _FIXED_OPTIONS:
        errors += _check_template(name, variables[name])

    typos = list(_find_typos(defined_names, _PREFIX))
    return typos + [_PREFIX + error for error in errors]


def _check_types(variables: Mapping[str, Any]) -> Iterator[str]:
    """Reject strings in place of lists and dicts. Ansible's validation converts them, but the role gets the string."""
    for name, value in variables.items():
        if not isinstance(value, str) or name in _NAME_VARIABLES:
            continue
        expected = "list" if name in _LIST_VARIABLES else "dict"
        yield f"{_PREFIX}{name} must be a {expected}, not a string"


def _find_typos(names: Iterable[str], prefix: str) -> Iterator[str]:
    """Report unknown names that resemble one of the collection's variables. Other names may be the user's own."""
    known = _read_known_variables(prefix)
    for name in names:
        # Compare without the prefix, which would make all names look similar.
        suffix = name.removeprefix(prefix)
        if not name.startswith(prefix) or suffix in known:
            continue
        matches = difflib.get_close_matches(suffix, known, n=1, cutoff=0.7)
        if matches:
            yield f'{name} is not a variable of this collection. Hint: Perhaps you meant "{prefix}{matches[0]}".'


def _read_known_variables(prefix: str) -> set[str]:
    """Return the variables with a prefix that the collection's roles and playbooks use, without that prefix."""
    known: set[str] = set()
    for pattern in ("roles/*/meta/argument_specs.yml", "playbooks/*.yml"):
        for path in _COLLECTION_ROOT.glob(pattern):
            known.update(re.findall(rf"\b{prefix}(\w+)", path.read_text(encoding="utf-8")))
    return known


def _check_names(variables: Mapping[str, Any]) -> Iterator[str]:
    """Reject empty names, for which the awx.awx modules would modify an unrelated object."""
    for variable in _NAME_VARIABLES:
        if not variables[variable]:
            yield f"{variable} is empty"
    for variable in _OBJECT_VARIABLES:
        options = variables[variable]
        if "name" in options and not options["name"]:
            yield f"{variable}.name is empty"


def _check_databases(names: Iterable[Any]) -> Iterator[str]:
    """Reject database names that YAML resolves to another type when they arrive as a survey answer."""
    loader: Any = yaml.SafeLoader("")
    for name in names:
        tag = loader.resolve(yaml.ScalarNode, str(name), (True, False))
        if tag != "tag:yaml.org,2002:str":
            yield (
                f'databases contains "{name}", which ansible-core 2.19 and later would not read as a string.'
                " Hint: Leave the list empty and set the database in the credential."
            )


def _check_credential(inputs: Mapping[str, Any] | None, schema: Mapping[str, Any]) -> Iterator[str]:
    """Check the credential's inputs against the input schema of its credential type."""
    if inputs is None:
        return
    for name in schema.get("required") or []:
        if not inputs.get(name):
            yield f"credential_inputs.{name} is required"

    # In a job, the additional lines of a value could set other environment variables, such as PGHOST.
    multiline_fields = {field["id"] for field in _select_dicts(schema["fields"]) if field.get("multiline")}
    for name, value in inputs.items():
        if "\n" in str(value) and name not in multiline_fields:
            yield f"credential_inputs.{name} must not contain line breaks"


def _check_template(name: str, options: Mapping[str, Any]) -> Iterator[str]:
    """Check the user's overrides for a job template or the workflow."""
    for option, safe_value in _FIXED_OPTIONS[name].items():
        if option in options and options[option] != safe_value:
            yield f"{name}.{option} cannot be overridden, because the approval depends on it"
    if "extra_vars" in options:
        yield from _check_extra_vars(f"{name}.extra_vars", options["extra_vars"])


def _check_extra_vars(path: str, extra_vars: Any) -> Iterator[str]:
    """Check extra variables for the role's own variable, cleartext secrets and typos."""
    # Any other type would replace the role's own extra variables instead of being merged with them.
    if not isinstance(extra_vars, Mapping):
        yield f"{path} must be a dict"
        return
    for name, value in extra_vars.items():
        if name == WORKFLOW_VARIABLE:
            yield f"{path}.{name} cannot be set, because it would bypass the approval"
        elif _has_cleartext_secret(str(name), value):
            yield f"{path}.{name} would expose a secret to anyone who can read the job. Hint: Store it in a credential."
    for typo in _find_typos(map(str, extra_vars), "reconcile_"):
        yield f"{path}.{typo}"


def _has_cleartext_secret(name: str, value: Any) -> bool:
    """Return whether an extra variable holds a literal secret, as opposed to a template that the job evaluates."""
    if name.replace("reconcile_", "") not in _SECRET_OPTIONS:
        return False
    secrets = [value]
    if isinstance(value, Mapping):
        secrets = list(value.values())
    return any(secret and "{{" not in str(secret) for secret in secrets)


def _select_dicts(items: Any) -> list[Mapping[str, Any]]:
    """Return the dicts in an optional list. AWX rejects other items itself."""
    return [item for item in items or [] if isinstance(item, Mapping)]
