# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Give the declared roles the passwords of the option ``passwords``. No message shows one."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from ..common.formatting import describe_non_string, describe_value, join_path, show_value
from ..common.secrets import could_be_coincidence
from ..common.suggestions import Suggester
from ..common.verifiers import detect_verifier_kind, find_password_problem
from ..model.policy import DesiredRole, Password
from ..validation.report import Report
from .declarations import Declarations

#: How a role whose name is in a variable is written as a key.
_TEMPLATED_KEY = 'passwords: "{{ {app_role: secret} }}"'


def add_passwords(declared: Declarations, option: Any) -> list[str]:
    """Give the declared roles their passwords, and with them LOGIN. ``option`` is what ``passwords`` holds.

    Returns:
        A warning for each password that is ignored. Disabling a login must not fail because its secret still exists.
    """
    known = Suggester(declared.roles)
    warnings = []
    for name, password in read_option(declared.report, option).items():
        role = declared.roles.get(name)
        problem = _find_problem(role, name, known)
        if role is not None and problem is None and role.login_disabled:
            warnings.append(f"{password.source} is ignored, because {role.source} disables the login")
        elif role is not None and problem is None:
            problem = find_password_problem(password.text, name)
            verifier = detect_verifier_kind(password.text) is not None
            password = replace(password, encryption=role.password_encryption, verifier=verifier)
            declared.roles[name] = replace(role, password=password, attributes={**role.attributes, "login": True})
        if problem is None or (role is None and declared.unreadable & {"roles", "schemas", "profiles"}):
            continue
        if role is not None or known.nearest(name) or could_be_coincidence(name):
            declared.report.add(password.source, problem, role=name)
        else:
            # The key may be the password. Whether its value is a role's name is not asked: that would confirm a guess.
            problem = "a key that may be a password is no role of the manifest: write {role: password}"
            declared.report.add("passwords", problem)
    return warnings


def read_option(report: Report, raw: Any) -> dict[str, Password]:
    """Return the passwords by role that the option gives. Its messages show no value."""
    given = raw
    if isinstance(raw, str):
        try:
            given = json.loads(raw)
        except ValueError:
            pass
    if not isinstance(given, Mapping):
        if given is not None:
            report.add("passwords", f"must be a dict of passwords by role, not {describe_value(given, secret=True)}")
        return {}
    passwords: dict[str, Password] = {}
    for role, secret in given.items():
        path = join_path("passwords", role)
        if not isinstance(role, str):
            report.add(path, f"the role's name must be text, not {describe_value(role)}: quote it")
        elif "{{" in role or "{%" in role:
            wrong = f"Ansible does not template keys, so the role would be called {show_value(role)}"
            report.add(path, f"{wrong}: write {_TEMPLATED_KEY}")
        elif secret is None:
            continue  # null means omitted
        elif not isinstance(secret, str):
            report.add(path, describe_non_string(secret, secret=True), role=role)
        else:
            passwords[role] = Password(secret, path)
    return passwords


def _find_problem(role: DesiredRole | None, name: str, known: Suggester) -> str | None:
    """Return why a role gets no password from the option."""
    if role is None:
        return f"the manifest declares no role {show_value(name)}{known.hint(name)}"
    if role.external:
        return f"the role {show_value(name)} is external, so another tool sets its password"
    return None
