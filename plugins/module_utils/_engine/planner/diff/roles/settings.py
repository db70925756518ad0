# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Validate the configuration parameters that a manifest sets on roles against the connected server."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from ....common.problems import Problem
from ....common.suggestions import Suggester
from ....model.policy import Policy
from ....model.settings import Value, fold_name, is_custom, matches_stored_value
from ....model.snapshot import Snapshot

#: The values of pg_settings.context that allow ALTER ROLE ... SET.
_ROLE_CONTEXTS = frozenset({"user", "superuser", "custom"})

#: The first version that accepts an empty list (ALTER ROLE ... SET ... TO NULL).
_EMPTY_LISTS_SINCE = 19

#: The first version in which standard_conforming_strings cannot be turned off.
_STANDARD_STRINGS_SINCE = 19
_FALSE_VALUES = ("off", "false", "no", "0")

#: Parameters of a transaction or session. Setting them on a role has no effect, and PostgreSQL 16 and later refuse to
#: reset them (GUC_NO_RESET in guc_tables.c).
_TRANSACTION_SETTINGS = frozenset({"transaction_isolation", "transaction_read_only", "transaction_deferrable", "seed"})


def list_needed_settings(policy: Policy, snapshot: Snapshot) -> set[str]:
    """Return the case-folded names of the declared and current settings of every role that has ``config``."""
    names: set[str] = set()
    for role in policy.roles.values():
        if role.config is None:
            continue
        names.update(role.config)
        for name in _get_stored_settings(role.name, snapshot):
            names.add(fold_name(name))
    return names


def can_be_set(name: str, snapshot: Snapshot) -> bool:
    """Return whether a parameter, given by its case-folded name, can be set on a role. Custom parameters always can."""
    setting = snapshot.settings.get(name)
    if setting is None:
        return is_custom(name)
    return setting.context in _ROLE_CONTEXTS and name not in _TRANSACTION_SETTINGS


def can_be_reset(name: str, snapshot: Snapshot) -> bool:
    """Return whether the server accepts ALTER ROLE ... RESET for a parameter."""
    if can_be_set(name, snapshot):
        return True
    return name in _TRANSACTION_SETTINGS and snapshot.server.version < 16


def check_settings(policy: Policy, snapshot: Snapshot) -> list[Problem]:
    """Return a problem for each declared setting whose name or value the server would reject."""
    problems = []
    for role in policy.roles.values():
        if not role.config:
            continue
        stored = {fold_name(name): value for name, value in _get_stored_settings(role.name, snapshot).items()}
        for name, value in role.config.items():
            problem = _check_name(name, snapshot)
            if problem is None and not (name in stored and matches_stored_value(name, stored[name], value)):
                problem = _check_value(name, value, snapshot.server.version)
            if problem is not None:
                path = role.source if role.generated else f"{role.source}.config.{name}"
                problems.append(replace(problem, path=path, role=role.name, object=name))
    return problems


def _get_stored_settings(role: str, snapshot: Snapshot) -> Mapping[str, str]:
    oid = snapshot.role_oid(role)
    if oid is None:
        return {}
    return snapshot.roles[oid].config


def _check_name(name: str, snapshot: Snapshot) -> Problem | None:
    if can_be_set(name, snapshot):
        return None
    if name in _TRANSACTION_SETTINGS:
        message = f'parameter "{name}" applies to a transaction or session and cannot be set for a role'
        hint = "Remove it." if name == "seed" else f'Did you mean "default_{name}"?'
    elif name in snapshot.settings:
        message = f'parameter "{name}" applies to the server or a connection and cannot be set for a role'
        hint = "Set it in the server configuration."
    else:
        message = f'unrecognized configuration parameter "{name}"'
        hint = _suggest_parameter(name, snapshot)
    return Problem(message=message, hint=hint, code="object_missing")


def _suggest_parameter(name: str, snapshot: Snapshot) -> str:
    settable = [known for known, setting in snapshot.settings.items() if setting.context in _ROLE_CONTEXTS]
    suggestion = Suggester(settable).nearest(name)
    if suggestion:
        return f'Did you mean "{suggestion}"?'
    return "See pg_settings for the available parameters."


def _check_value(name: str, value: Value, version: int) -> Problem | None:
    """Check for values that only some versions reject. The server validates all others."""
    if not value and version < _EMPTY_LISTS_SINCE:
        message = f'an empty "{name}" requires PostgreSQL {_EMPTY_LISTS_SINCE}, but the server is version {version}'
    elif (
        name == "standard_conforming_strings"
        and version >= _STANDARD_STRINGS_SINCE
        and value[0].lower() in _FALSE_VALUES
    ):
        message = f'parameter "{name}" cannot be turned off in PostgreSQL {version}'
    else:
        return None
    return Problem(message=message, hint="Remove it.", code="unsupported_version")
