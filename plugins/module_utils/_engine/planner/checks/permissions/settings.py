# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Check that the admin login can set configuration parameters for roles. ``roles.py`` checks the roles themselves."""

from __future__ import annotations

from collections.abc import Iterable

from ....common.findings import Finding
from ....common.grouping import select
from ....common.remedies import (
    Remedy,
)
from ....model.changes import Change, SetConfig
from ....model.not_read import require
from ....model.settings import fold_name
from ....model.snapshot import Snapshot
from ...diff.roles.settings import can_be_set
from . import hints


def check_setting_permissions(changes: Iterable[Change], state: Snapshot) -> list[hints.DeniedChange]:
    """Return the changes to parameters that the admin login cannot set or reset.

    Any role can set parameters with the context ``user``. The others require a superuser or the SET privilege on
    the parameter (validate_option_array_item in guc.c). A service admin is assumed to have that privilege.
    """
    if state.roles[state.server.current_user].superuser:
        return []
    denied = []
    for change in select(changes, SetConfig):
        name = fold_name(change.name)
        if not can_be_set(name, state):
            continue  # Not even a superuser can set it. planner/diff/roles/settings.py reports that.
        setting = require(state.settings).get(name)
        if setting is not None and (setting.context == "user" or setting.granted):
            continue
        # Any login can give itself a parameter of a library that is not loaded. If the service refused to reset that,
        # the login could block every apply, so it stays a leftover.
        if state.server.is_service_admin and (setting is not None or change.value is not None):
            continue
        denied.append(hints.DeniedChange(change, _report_denied(change, state, is_known=setting is not None)))
    return denied


def _report_denied(change: SetConfig, state: Snapshot, *, is_known: bool) -> Finding:
    admin = state.ref(state.server.current_user)
    verb = "reset" if change.value is None else "set"
    message = f'role "{admin.name}" cannot {verb} parameter "{change.name}" for role "{change.role.name}"'
    if is_known:
        message += ": it is restricted to superusers"
    else:
        message += ": parameters that the server does not recognize are restricted to superusers"
    return hints.report_denied(change.role, change.name, message, Remedy(), change.source)
