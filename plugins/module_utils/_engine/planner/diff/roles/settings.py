# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compare the configuration parameters that a manifest sets on roles with the server's, and validate them."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace

from ....common.findings import Finding
from ....common.suggestions import Suggester
from ....model.changes import SetConfig
from ....model.not_read import require
from ....model.policy import Config, DesiredRole, Policy
from ....model.roles import Role, RoleRef
from ....model.settings import Value, fold_name, is_custom, is_off, matches_stored_value
from ....model.snapshot import Snapshot

#: The values of pg_settings.context that allow ALTER ROLE ... SET.
_ROLE_CONTEXTS = frozenset({"user", "superuser", "custom"})

#: The first version that accepts an empty list (ALTER ROLE ... SET ... TO NULL).
_EMPTY_LISTS_SINCE = 19

#: The first version in which standard_conforming_strings cannot be turned off.
_STANDARD_STRINGS_SINCE = 19

#: Parameters of a transaction or session. Setting them on a role has no effect, and PostgreSQL 16 and later refuse to
#: reset them (GUC_NO_RESET in guc_tables.c).
_TRANSACTION_SETTINGS = frozenset({"transaction_isolation", "transaction_read_only", "transaction_deferrable", "seed"})


def list_needed_settings(policy: Policy, snapshot: Snapshot) -> set[str]:
    """Return the case-folded names of the declared settings, and of the current ones that the manifest manages."""
    names: set[str] = set()
    for role in policy.roles.values():
        for _key, declared, stored in _list_managed_settings(role, snapshot):
            names.update(declared)
            names.update(map(fold_name, stored))
    return names


def compare_settings(declared: DesiredRole, role: Role, snapshot: Snapshot) -> Iterator[SetConfig]:
    """Yield the changes to a role's settings, both for all databases and for the connected one.

    A database-specific setting that hides a value of ``config`` yields a change even without ``database_config``, so
    that the run can report it.
    """
    if declared.config is not None:
        for change in _compare_values(declared.config, role.config, role.ref, declared.source, snapshot):
            yield replace(change, omitted="config" in declared.omitted_keys)

    if declared.database_config is None and not declared.config:
        return
    omitted = "database_config" in declared.omitted_keys
    for change in _compare_values(
        declared.database_config or {}, role.database_config, role.ref, declared.source, snapshot
    ):
        managed = declared.database_config is not None
        overrides = _resets_override(change, declared.config or {})
        if managed or overrides:
            database = snapshot.server.database
            yield replace(change, in_database=database, overrides=overrides, managed=managed, omitted=omitted)


def _resets_override(change: SetConfig, config: Config) -> bool:
    name = fold_name(change.name)
    if change.value is not None or change.before is None or name not in config:
        return False
    return not matches_stored_value(name, change.before, config[name])


def _compare_values(
    declared: Config, stored: Mapping[str, str], role: RoleRef, source: str, snapshot: Snapshot
) -> Iterator[SetConfig]:
    """Yield the changes that set the declared parameters and reset all others.

    Parameters are reset individually, because RESET ALL silently skips some unless it is run by a superuser.
    """
    stored_spellings = {fold_name(name): name for name in stored}
    for name, value in declared.items():
        spelling = name
        if name in stored_spellings:
            spelling = stored_spellings[name]
        elif name in require(snapshot.settings):
            spelling = require(snapshot.settings)[name].name
        before = stored.get(spelling)
        if before is None or not matches_stored_value(name, before, value):
            yield SetConfig(role, spelling, value, before, source)
    for name, spelling in sorted(stored_spellings.items()):
        if name not in declared:
            yield SetConfig(role, spelling, None, stored[spelling], source, known=can_be_reset(name, snapshot))


def can_be_set(name: str, snapshot: Snapshot) -> bool:
    """Return whether a parameter, given by its case-folded name, can be set on a role. Custom parameters always can."""
    setting = require(snapshot.settings).get(name)
    if setting is None:
        return is_custom(name)
    return setting.context in _ROLE_CONTEXTS and name not in _TRANSACTION_SETTINGS


def can_be_reset(name: str, snapshot: Snapshot) -> bool:
    """Return whether the server accepts ALTER ROLE ... RESET for a parameter."""
    if can_be_set(name, snapshot):
        return True
    return name in _TRANSACTION_SETTINGS and snapshot.server.version < 16


def check_settings(policy: Policy, snapshot: Snapshot) -> list[Finding]:
    """Return a problem for each declared setting whose name or value the server would reject."""
    problems: list[Finding] = []
    for role in policy.roles.values():
        for key, declared, stored in _list_managed_settings(role, snapshot):
            for name, problem in _check_values(declared, stored, snapshot):
                path = role.source if role.generated else f"{role.source}.{key}.{name}"
                problems.append(replace(problem, path=path, role=role.name, object=name))
    return problems


def _list_managed_settings(
    declared: DesiredRole, snapshot: Snapshot
) -> Iterator[tuple[str, Config, Mapping[str, str]]]:
    """Yield each key with settings in a role's entry, with the declared and the current values."""
    oid = snapshot.role_oid(declared.name)
    role = None if oid is None else snapshot.roles[oid]
    if declared.config is not None:
        yield "config", declared.config, role.config if role else {}
    if declared.database_config is not None:
        yield "database_config", declared.database_config, role.database_config if role else {}


def _check_values(declared: Config, stored: Mapping[str, str], snapshot: Snapshot) -> Iterator[tuple[str, Finding]]:
    current = {fold_name(name): value for name, value in stored.items()}
    for name, value in declared.items():
        problem = _check_name(name, snapshot)
        if problem is None and not (name in current and matches_stored_value(name, current[name], value)):
            problem = _check_value(name, value, snapshot.server.version)
        if problem is not None:
            yield name, problem


def _check_name(name: str, snapshot: Snapshot) -> Finding | None:
    if can_be_set(name, snapshot):
        return None
    if name in _TRANSACTION_SETTINGS:
        message = f'parameter "{name}" applies to a transaction or session and cannot be set for a role'
        hint = "Remove it." if name == "seed" else f'Did you mean "default_{name}"?'
    elif name in require(snapshot.settings):
        message = f'parameter "{name}" applies to the server or a connection and cannot be set for a role'
        hint = "Set it in the server configuration."
    else:
        message = f'unrecognized configuration parameter "{name}"'
        hint = _suggest_parameter(name, snapshot)
    return Finding(message=message, hint=hint, code="object_missing")


def _suggest_parameter(name: str, snapshot: Snapshot) -> str:
    settable = [known for known, setting in require(snapshot.settings).items() if setting.context in _ROLE_CONTEXTS]
    suggestion = Suggester(settable).nearest(name)
    if suggestion:
        return f'Did you mean "{suggestion}"?'
    return "See pg_settings for the available parameters."


def _check_value(name: str, value: Value, version: int) -> Finding | None:
    """Check for values that only some versions reject. The server validates all others."""
    if not value and version < _EMPTY_LISTS_SINCE:
        message = f'an empty "{name}" requires PostgreSQL {_EMPTY_LISTS_SINCE}, but the server is version {version}'
    elif name == "standard_conforming_strings" and version >= _STANDARD_STRINGS_SINCE and is_off(value[0]):
        message = f'parameter "{name}" cannot be turned off in PostgreSQL {version}'
    else:
        return None
    return Finding(message=message, hint="Remove it.", code="unsupported_version")
