# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compose the statements that set passwords."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from ...common.driver import Connection, sql
from ...common.secrets import MASK
from ...db.sealed import begin_sealing, seal
from ...model.changes import Plan, SetPassword, select_sent_passwords
from ...model.policy import Password, Policy
from ...model.quoting import to_text
from ...model.snapshot import Snapshot
from ...planner.diff.roles.passwords import get_declared_passwords, is_hashed_by_server


def compose_password_statements(
    connection: Connection, plan: Plan, policy: Policy, snapshot: Snapshot
) -> Mapping[str, str]:
    """Return the statement to send for each masked password statement of a plan, in at most one round trip.

    If the database has PL/pgSQL, the statements are encrypted so that the server cannot log them.
    """
    changes = select_sent_passwords(plan.changes)
    if not changes:
        return {}
    passwords = get_declared_passwords(policy)
    # Even without encryption, this turns off as much statement logging as the login is allowed to.
    key = begin_sealing(connection)

    statements = {}
    for number, change in enumerate(changes):
        role = change.role.name
        statement = _compose(change, _compute_verifier(connection, role, passwords[role]))
        if snapshot.passwords.sealing:
            statement = seal(key, number, statement, _compose_locking_statement(change, snapshot))
        statements[_compose(change, MASK)] = statement
    return statements


def _compose(change: SetPassword, secret: str) -> str:
    (statement,) = change.to_sql(secret)
    return to_text(statement)


def _compose_locking_statement(change: SetPassword, snapshot: Snapshot) -> str:
    """Return a statement without secrets that takes the same locks as setting the password."""
    if change.role.oid in snapshot.running_as:
        # In PostgreSQL 15, a login without CREATEROLE can change nothing else about itself. The real password is set
        # right afterward.
        return _compose(replace(change, clear=True), MASK)
    return to_text(sql.SQL("ALTER ROLE {}").format(sql.Identifier(change.role.name)))


def _compute_verifier(connection: Connection, role: str, password: Password) -> str:
    """Return a SCRAM verifier from libpq, or the text itself if it is a verifier or the server is to hash it."""
    if password.verifier or is_hashed_by_server(password):
        return password.text
    verifier = connection.pgconn.encrypt_password(password.text.encode(), role.encode(), b"scram-sha-256")
    return verifier.decode("ascii")
