# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Check whether the admin login can set parameters for roles. ``roles.py`` checks the roles."""

from __future__ import annotations

from collections.abc import Iterable

from ....common.problems import Problem
from ....model.changes import Change, SetConfig
from ....model.settings import fold_name
from ....model.snapshot import Snapshot
from ...diff.roles.settings import can_be_set
from . import hints


def check_settings(changes: Iterable[Change], state: Snapshot) -> list[Problem]:
    """Return a problem for each parameter that the admin login cannot set or reset for any role.

    Parameters with the context ``user`` are free. Others take SET on the parameter, which superusers have and can grant
    from PostgreSQL 15 on (validate_option_array_item in guc.c).
    """
    current_user = state.ref(state.server.current_user)
    if state.roles[current_user.oid].superuser:
        return []
    problems: list[Problem] = []
    for change in changes:
        if not isinstance(change, SetConfig) or not can_be_set(fold_name(change.name), state):
            continue
        setting = state.settings.get(fold_name(change.name))
        if setting and (setting.context == "user" or setting.granted):
            continue
        hint = hints.SUPERUSER
        if state.server.version >= 15:
            parts = change.name.split(".")
            places = ".".join("{}" for _part in parts)
            hint = hints.compose(f"GRANT SET ON PARAMETER {places} TO {{}}", *parts, current_user)
        verb = "set"
        if change.value is None:
            verb, hint = "reset", f"{hint.rstrip('.')}; or declare it to keep it"
        message = f"{current_user.name} cannot {verb} {change.name} for role {change.role.name}: only superusers can"
        if setting is None:
            message += ", because the server does not know its class"
        problems.append(hints.problem(change.role, change.name, message, hint, change.source))
    return problems
