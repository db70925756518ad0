# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Check that the admin login can change default privileges, either directly or after SET ROLE to their owner.

FOR ROLE requires membership in the owner. In PostgreSQL 16 and later, that membership must be inherited
(ExecAlterDefaultPrivilegesStmt in aclchk.c).
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from ....common.findings import Finding
from ....model.changes import Change, GrantDefault, RevokeDefault, SkippedChange
from ....model.roles import RoleRef
from ....model.snapshot import Snapshot
from ...diff.scope import owns_for_provider
from . import hints
from .authority import Authority


class AuthorizedDefaults(NamedTuple):
    """The result of ``authorize_defaults``.

    Attributes:
        changes: The changes, with ``run_as`` set where necessary.
        denied: The required changes that the admin login cannot make. Those of one owner share a problem.
        skipped_owners: The owners whose optional changes were omitted for the same reason.
        skipped: The optional revocations that were omitted because only the provider can make them.
    """

    changes: list[Change]
    denied: list[hints.DeniedChange]
    skipped_owners: list[RoleRef]
    skipped: list[SkippedChange]


def authorize_defaults(
    changes: Sequence[Change], state: Snapshot, authority: Authority, *, keep_optional: bool = False
) -> AuthorizedDefaults:
    """Choose the role that runs each change of default privileges. Other changes pass through unmodified.

    An optional change that no available role can make is omitted, unless ``keep_optional`` is set. Undeclared default
    privileges are denied instead, so that they become leftovers.
    """
    authorized: list[Change] = []
    problems: dict[RoleRef, Finding] = {}
    denied: list[hints.DeniedChange] = []
    skipped_owners: dict[RoleRef, None] = {}
    skipped: list[SkippedChange] = []
    for change in changes:
        if not isinstance(change, (GrantDefault, RevokeDefault)) or _can_alter_for(change.owner, state, authority):
            authorized.append(change)
        elif authority.can_become(change.owner.oid):
            authorized.append(replace(change, run_as=change.owner))
        elif isinstance(change, RevokeDefault) and change.optional and owns_for_provider(change.owner.name, state):
            skipped.append(SkippedChange(change, "provider"))
        elif change.optional and keep_optional:
            authorized.append(change)
        elif change.optional and (isinstance(change, GrantDefault) or change.explicit):
            skipped_owners[change.owner] = None
        else:
            authorized.append(change)
            if change.owner not in problems:
                problems[change.owner] = _report_denied(change.owner, state, authority)
            denied.append(hints.DeniedChange(change, problems[change.owner]))
    return AuthorizedDefaults(authorized, denied, list(skipped_owners), skipped)


def _can_alter_for(owner: RoleRef, state: Snapshot, authority: Authority) -> bool:
    if state.server.version >= 16:
        return authority.has_privileges_of(state.server.current_user, owner.oid)
    return authority.can_set_role(state.server.current_user, owner.oid)


def _report_denied(owner: RoleRef, state: Snapshot, authority: Authority) -> Finding:
    admin = state.ref(state.server.current_user)
    message = (
        f'role "{admin.name}" cannot change default privileges of role "{owner.name}" '
        "without the privileges of that role"
    )
    hint = hints.suggest_membership(admin, owner, "inherit", state, authority)
    return hints.report_denied(owner, f"default privileges of {owner.name}", message, hint)
