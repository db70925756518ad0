# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compose the psql commands with which a plan script terminates the sessions that an apply would."""

from __future__ import annotations

from collections.abc import Collection

from ..common.driver import sql
from ..model.quoting import compose, to_text
from ..model.statement import sort_roles
from ..model.terminations import Termination, format_termination
from . import psql

#: Sessions outlive the name of a dropped role, and the OIDs of the plan may be those of other roles on a copy.
_FIND_ROLES = r"SELECT ARRAY(SELECT oid FROM pg_roles WHERE rolname IN ({})) AS {} \gset \\"

_TERMINATE = (
    "SELECT count(pg_terminate_backend(pid)) AS terminated FROM pg_stat_activity"
    r" WHERE usesysid = ANY(:'{}') AND pid <> pg_backend_pid(){} \gset \\"
)

#: Every transaction locks its virtual ID, which shows even if the server withholds xact_start.
_IN_TRANSACTION = (
    " AND pid IN (SELECT pid FROM pg_locks WHERE locktype = 'virtualxid') AND coalesce(xact_start < now(), true)"
)

#: The psql variable with the roles, by ``Termination.only_in_transaction``.
_VARIABLES = {False: "terminated_roles", True: "interrupted_roles"}


def explain_terminations(terminations: Collection[Termination]) -> list[str]:
    """Return the lines of the header with which a person can terminate the sessions instead."""
    if not terminations:
        return []
    lines = [
        "The plan terminates sessions after its commit. If that fails, or if you run its statements by hand,",
        "run this afterward in the cluster above, as a member of pg_signal_backend:",
    ]
    for role in sort_roles(termination.role for termination in terminations):
        lines.append(f"  {format_termination(role)}; -- {role.name}")
    return psql.comment(lines)


def compose_role_lookups(terminations: Collection[Termination]) -> list[str]:
    """Return the commands that remember the roles, which must precede the plan's statements."""
    lines = []
    for only_in_transaction in sorted({each.only_in_transaction for each in terminations}):
        roles = sort_roles(each.role for each in terminations if each.only_in_transaction == only_in_transaction)
        names = [sql.Literal(role.name) for role in roles]
        lines.append(to_text(compose(_FIND_ROLES, names, sql.SQL(_VARIABLES[only_in_transaction]))))
    return lines


def compose_terminations(terminations: Collection[Termination]) -> list[str]:
    """Return the body of the transaction that follows the plan's commit."""
    # No rollback brings a terminated session back.
    lines = [
        psql.CHECK_FOR_ERRORS,
        "",
        "-- The plan is committed. Terminate the sessions that could keep their access.",
    ]
    for only_in_transaction in sorted({each.only_in_transaction for each in terminations}):
        condition = _IN_TRANSACTION if only_in_transaction else ""
        lines.append(_TERMINATE.format(_VARIABLES[only_in_transaction], condition))
    return lines
