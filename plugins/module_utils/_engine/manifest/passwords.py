# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Assign the passwords from the ``passwords`` option to the declared roles. No message shows a password."""

from __future__ import annotations

import json
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from datetime import datetime, timezone
from typing import Any

from ..common.findings import Finding
from ..common.formatting import describe_value, join_path, show_value
from ..common.secrets import could_be_coincidence
from ..common.suggestions import Suggester
from ..common.text_checks import InvalidValue, check_key, check_string
from ..common.verifiers import detect_verifier_kind, find_password_problem
from ..model.policy import DesiredRole, Password
from ..validation.report import Report
from .declarations import EntryCollector


def add_passwords(declared: EntryCollector, option: Any) -> list[Finding]:
    """Give the declared roles their passwords, and with them LOGIN.

    Args:
        declared: The declarations, which also receive the problems.
        option: The unvalidated ``passwords`` option.

    Returns:
        A warning for each password that is ignored. Disabling a login must not fail because its secret still exists.
    """
    role_names = Suggester(declared.roles)
    warnings = []
    known_problems = len(declared.report.problems)
    passwords = read_passwords(declared.report, option)
    if option is not None and len(declared.report.problems) == known_problems:
        _report_missing_passwords(declared, passwords)
    for name, password in passwords.items():
        role = declared.roles.get(name)
        if role is None:
            _report_unknown_role(declared, name, password.source, role_names)
        elif role.external:
            message = f"role {show_value(name)} is external, so another tool sets its password"
            declared.report.add(password.source, message, role=name)
        elif role.login_disabled:
            warnings.append(
                Finding.warning(
                    "password_ignored",
                    f"{password.source} is ignored, because {role.source} disables the login",
                    roles=[role.name],
                )
            )
        else:
            _set_password(declared, role, password)
    return warnings


def requires_password(role: DesiredRole) -> bool:
    """Return whether a task with the ``passwords`` option must supply the role's password.

    Secrets are looked up before the task connects, so this goes by the controller's clock. A login that the server
    does not yet consider expired keeps its password.
    """
    return role.managed_password and (role.until is None or role.until > datetime.now(timezone.utc))


def _report_missing_passwords(declared: EntryCollector, passwords: Mapping[str, Password]) -> None:
    for name, role in declared.roles.items():
        if requires_password(role) and name not in passwords:
            message = f"role {show_value(name)} has managed_password, but the passwords option has no value for it"
            declared.report.add(role.source, message, "Add its password to your secret store.", role=name)


def _set_password(declared: EntryCollector, role: DesiredRole, password: Password) -> None:
    problem = find_password_problem(password.text, role.name)
    if problem is not None:
        declared.report.add(password.source, problem, role=role.name)
    is_verifier = detect_verifier_kind(password.text) is not None
    password = replace(password, encryption=role.password_encryption, verifier=is_verifier)
    declared.roles[role.name] = replace(role, password=password, attributes={**role.attributes, "login": True})


def _report_unknown_role(declared: EntryCollector, name: str, path: str, role_names: Suggester) -> None:
    if declared.incomplete_sections & {"roles", "schemas", "profiles"}:
        # The role may be declared in the part that could not be read.
        return
    hint = role_names.suggest(name)
    if hint is not None or could_be_coincidence(name):
        declared.report.add(path, f"role {show_value(name)} is not declared in the manifest", hint, role=name)
        return
    # The key and the value may be swapped. Checking whether the value is a role name would confirm a password guess.
    message = "a key is not a declared role, and is not shown because it may be a password"
    declared.report.add("passwords", message, "Write {role: password}.")


def read_passwords(report: Report, raw: Any) -> dict[str, Password]:
    """Return the passwords by role name from the ``passwords`` option, which is a dict or a JSON string."""
    if isinstance(raw, str):
        with suppress(ValueError):
            raw = json.loads(raw)
    if raw is None:
        return {}
    if not isinstance(raw, Mapping):
        report.add("passwords", f"must be a dict of passwords by role name, not {describe_value(raw, secret=True)}")
        return {}

    passwords = {}
    for role, value in raw.items():
        path = join_path("passwords", role)
        if not isinstance(role, str):
            report.add(path, f"the role name must be a string, not {describe_value(role)}", "Quote it.")
            continue
        try:
            check_key(role)
            if value is None:
                raise InvalidValue("has no value", "Add the password to your secret store, or omit the role.")
            passwords[role] = Password(check_string(value, secret=True), path)
        except InvalidValue as error:
            report.add(path, error.message, error.hint, role=role)
    return passwords
