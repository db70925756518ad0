# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Serialize a policy for its transfer from the controller to the module.

Passwords travel separately, so that only they need ``no_log``.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from ..common import remedies
from ..common.serialization import from_data, is_record_class, to_data
from . import policy as policy_module
from .policy import Policy

#: The classes that a serialized policy may contain.
POLICY_CLASSES = tuple(filter(is_record_class, (*vars(policy_module).values(), *vars(remedies).values())))


def dump_policy(policy: Policy) -> tuple[Any, dict[str, str]]:
    """Return a policy as JSON-compatible data without its passwords, and the passwords by role name."""
    passwords = {}
    for name, role in policy.roles.items():
        if role.password is not None:
            passwords[name] = role.password.text
    redacted = _replace_passwords(policy, dict.fromkeys(passwords, ""))
    return to_data(redacted), passwords


def load_policy(data: Any, passwords: Mapping[str, str]) -> Policy:
    """Return the policy from the two results of ``dump_policy``.

    Raises:
        ValueError: The data is not a serialized policy.
        KeyError: ``passwords`` lacks the password of a role that has one.
    """
    policy = from_data(data, POLICY_CLASSES)
    if not isinstance(policy, Policy):
        raise ValueError("data is not a serialized policy")
    return _replace_passwords(policy, passwords)


def _replace_passwords(policy: Policy, passwords: Mapping[str, str]) -> Policy:
    roles = dict(policy.roles)
    for name, role in policy.roles.items():
        if role.password is not None:
            password = replace(role.password, text=passwords[name])
            roles[name] = replace(role, password=password)
    return replace(policy, roles=roles)
