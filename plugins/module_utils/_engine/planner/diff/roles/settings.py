# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Check which settings a role can have on the connected server, and with which values."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Optional

from ....common.problems import Problem
from ....common.suggestions import Suggester
from ....model.policy import Policy
from ....model.settings import Value, fold_name, is_custom, matches_stored_value
from ....model.snapshot import Snapshot

#: The contexts in pg_settings of settings that a role can have. Others belong to the server or to a connection.
_ROLE_CONTEXTS = frozenset({"user", "superuser", "custom"})

#: From this version on, a list can be empty (ALTER ROLE ... SET ... TO NULL).
_EMPTY_LISTS = 19

#: From this version on, the server does not allow to switch off standard_conforming_strings.
_STANDARD_STRINGS = 19
_OFF = ("off", "false", "no", "0")

#: Settings of a transaction or session. PostgreSQL stores them for a role without effect, and from 16 on does not reset
#: them (GUC_NO_RESET in guc_tables.c).
_OF_TRANSACTIONS = frozenset({"transaction_isolation", "transaction_read_only", "transaction_deferrable", "seed"})


def list_needed_settings(policy: Policy, state: Snapshot) -> set[str]:
    """Return the settings to look up, with folded names: declared ones, and all of roles that have declared ones."""
    names: set[str] = set()
    for desired in policy.roles.values():
        if desired.config is not None:
            names.update(desired.config, map(fold_name, _stored(desired.name, state)))
    return names


def can_be_set(name: str, state: Snapshot) -> bool:
    """Return whether a role can have this setting, by its folded name. Any role can have one with a prefix."""
    known = state.settings.get(name)
    if known is None:
        return is_custom(name)
    return known.context in _ROLE_CONTEXTS and name not in _OF_TRANSACTIONS


def can_be_reset(name: str, state: Snapshot) -> bool:
    """Return whether the server resets this setting if a role has it."""
    return can_be_set(name, state) or (name in _OF_TRANSACTIONS and state.server.version < 16)


def find_wrong_settings(policy: Policy, state: Snapshot) -> list[Problem]:
    """Return a problem for each declared setting that a role cannot have, or not with this value."""
    problems: list[Problem] = []
    for desired in policy.roles.values():
        stored = {fold_name(name): value for name, value in _stored(desired.name, state).items()}
        for name, value in (desired.config or {}).items():
            fault = _find_fault(name, state)
            if fault is None and not (name in stored and matches_stored_value(name, stored[name], value)):
                fault = _find_fault_in_value(name, value, state.server.version)
            if fault is not None:
                path = desired.source if desired.generated else f"{desired.source}.config.{name}"
                code, message, hint = fault
                problems.append(
                    Problem(path=path, role=desired.name, object=name, message=message, hint=hint, code=code)
                )
    return problems


def _stored(role: str, state: Snapshot) -> Mapping[str, str]:
    oid = state.role_oid(role)
    return {} if oid is None else state.roles[oid].config


#: The code of a problem, its message and its hint.
_Fault = Optional[tuple[str, str, str]]


def _find_fault(name: str, state: Snapshot) -> _Fault:
    if can_be_set(name, state):
        return None
    code = "object_missing"
    if name in _OF_TRANSACTIONS:
        hint = f"Did you mean default_{name}?" if name != "seed" else "Remove it."
        return code, f"the setting {name} belongs to a transaction or session, not to a role", hint
    if name in state.settings:
        message = f"the setting {name} belongs to the whole server or to a connection, not to a role"
        return code, message, "Set it in the server's configuration."
    near = Suggester(known for known, item in state.settings.items() if item.context in _ROLE_CONTEXTS).nearest(name)
    hint = f"Did you mean {near}?" if near else "pg_settings lists all settings."
    return code, f"there is no setting {name} on this server", hint


def _find_fault_in_value(name: str, value: Value, version: int) -> _Fault:
    """Find values that only some versions refuse. The server itself checks the others."""
    message = None
    if not value and version < _EMPTY_LISTS:
        message = f"an empty {name} needs PostgreSQL {_EMPTY_LISTS}; this server is {version}"
    elif name == "standard_conforming_strings" and version >= _STANDARD_STRINGS and value[0].lower() in _OFF:
        message = f"PostgreSQL {version} does not allow to switch off {name}"
    return None if message is None else ("unsupported_version", message, "Remove it.")
