# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Decide whether the admin login can change an owner's default privileges, itself or as the owner.

FOR ROLE needs a membership in the owner, which from PostgreSQL 16 on must be an inherited one
(ExecAlterDefaultPrivilegesStmt in aclchk.c).
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from ....common.problems import Problem
from ....model.changes import Change, GrantDefault, RevokeDefault
from ....model.snapshot import RoleRef, Snapshot
from . import hints
from .authority import Authority


class Authorized(NamedTuple):
    """The changes, each with the role in whose name it runs; a problem for each owner out of reach; and the owners out
    of reach whose changes are left out.
    """

    changes: list[Change]
    problems: list[Problem]
    left_out: list[RoleRef]


def authorize_defaults(changes: Sequence[Change], state: Snapshot, authority: Authority) -> Authorized:
    """Find out whether the admin login may change the default privileges that a plan changes."""
    current_user = state.ref(state.server.current_user)
    result: list[Change] = []
    problems: dict[RoleRef, Problem] = {}
    left_out: dict[RoleRef, None] = {}
    for change in changes:
        if isinstance(change, (GrantDefault, RevokeDefault)):
            owner = change.owner
            if state.server.version >= 16:
                direct = authority.has_privileges_of(current_user.oid, owner.oid)
            else:
                direct = authority.can_set_role(current_user.oid, owner.oid)
            if not direct:
                if authority.can_become(owner.oid):
                    change = replace(change, run_as=owner)
                elif change.optional:
                    left_out[owner] = None
                    continue
                elif owner not in problems:
                    problems[owner] = hints.problem(
                        owner,
                        f"default privileges of {owner.name}",
                        f"{current_user.name} may not change default privileges of {owner.name}, "
                        "whose privileges it does not have",
                        hints.membership(current_user, owner, "inherit", state, authority),
                    )
        result.append(change)
    return Authorized(result, list(problems.values()), list(left_out))
