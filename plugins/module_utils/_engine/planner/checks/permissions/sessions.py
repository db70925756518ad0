# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Check that the admin login can terminate the sessions of the logins that a plan removes from a group."""

from __future__ import annotations

from collections.abc import Sequence

from ....common.findings import Finding, join_names
from ....model.roles import RoleRef
from ....model.snapshot import Snapshot
from .authority import Authority
from .hints import suggest_predefined_roles


def warn_about_former_members(logins: Sequence[RoleRef], after: Snapshot) -> list[Finding]:
    """Warn about the logins whose sessions the admin login cannot terminate once the plan is committed.

    This does not reject the plan, because the removal is the more urgent part, and there may be no such session.
    """
    if not logins:
        return []
    authority = Authority(after)
    admin = after.server.current_user
    if authority.has_privileges_of(admin, after.role_oid("pg_signal_backend") or 0):
        return []
    names = sorted(login.name for login in logins if not authority.has_privileges_of(admin, login.oid))
    if not names:
        return []
    message = (
        f"sessions of {join_names(names)} cannot be terminated, so an apply fails after its commit if any are open"
    )
    remedy = suggest_predefined_roles(["pg_signal_backend"], after)
    return [Finding.warning("cannot_terminate_sessions", message, roles=names, hint=remedy)]
