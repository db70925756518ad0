# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Decide which row security policies apply to a role (``get_row_security_policies`` in rowsecurity.c)."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from ..model.code_use import Clause, RowPolicy
from .role_sets import IMMEDIATE, RoleGraph, RoleSet

#: The policy clauses that each command evaluates. The first one determines whether a policy admits any row.
CLAUSES = {"SELECT": ("using",), "INSERT": ("check",), "UPDATE": ("using", "check"), "DELETE": ("using",)}

#: The privileges whose use row security restricts.
ROW_PRIVILEGES = tuple(CLAUSES)


class PolicyClause(NamedTuple):
    """One clause of a row security policy, with a command that evaluates it and the roles that are subject to it."""

    policy: RowPolicy
    command: str
    name: str
    clause: Clause
    subjects: RoleSet


def list_policy_clauses(
    roles: RoleGraph, policies: Iterable[RowPolicy], exempt: RoleSet, commands: Iterable[str] = ROW_PRIVILEGES
) -> list[PolicyClause]:
    """Return the clauses that these commands evaluate. A policy that lacks a clause has no effect in its place.

    Args:
        roles: The memberships.
        policies: The policies of one table.
        exempt: The roles that bypass them, from ``RoleGraph.find_bypassing``.
        commands: Some of ``ROW_PRIVILEGES``.
    """
    clauses = []
    for policy in policies:
        # A policy applies to the members of its roles only if they inherit.
        subjects = roles.reach(IMMEDIATE, roles.collect(policy.roles)) & ~exempt
        for command in filter(policy.commands.__contains__, commands):
            for name in CLAUSES[command]:
                if (clause := getattr(policy, name)) is not None:
                    clauses.append(PolicyClause(policy, command, name, clause, subjects))
    return clauses
