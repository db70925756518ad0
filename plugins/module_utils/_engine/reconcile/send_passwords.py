# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Compose the statements that set passwords."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from ..common.driver import Connection, sql
from ..common.secrets import MASK
from ..db.queries import fetch
from ..db.sealed import PRELUDE, seal
from ..model.changes import Plan, SetPassword, select_sent_passwords
from ..model.policy import Password, Policy
from ..model.quoting import to_text
from ..model.snapshot import Snapshot
from ..planner.diff.roles.passwords import declared, is_hashed_by_server


class _Secret(NamedTuple):
    """A statement with a secret: as it is shown, as it is sent, and a harmless one that takes its locks."""

    shown: str
    statement: str
    locking: str


def hide_passwords(connection: Connection, plan: Plan, policy: Policy, state: Snapshot) -> Mapping[str, str]:
    """Return what is sent in the place of each statement that sets a password. This takes at most one round trip."""
    passwords = declared(policy)
    secrets = [
        _Secret(
            _write(change),
            _write(change, _verifier(connection, change.role.name, passwords[change.role.name])),
            _locking_statement(change, state),
        )
        for change in select_sent_passwords(plan.changes)
    ]
    if not secrets:
        return {}
    key = _create_sealing_key(connection)
    return _seal(key, secrets) if state.passwords.sealing else {secret.shown: secret.statement for secret in secrets}


def _write(change: SetPassword, secret: str = MASK) -> str:
    (statement,) = change.to_sql(secret)
    return to_text(statement)


def _locking_statement(change: SetPassword, state: Snapshot) -> str:
    if change.role.oid in state.running_as:
        # Up to PostgreSQL 15 a login without CREATEROLE can do nothing else with itself. The password follows at once.
        return _write(replace(change, clear=True))
    return to_text(sql.SQL("ALTER ROLE {}").format(sql.Identifier(change.role.name)))


def _verifier(connection: Connection, role: str, password: Password) -> str:
    """Return a verifier, which libpq computes as the server would, or the password if the server is to hash it."""
    if password.verifier or is_hashed_by_server(password):
        return password.text
    verifier = connection.pgconn.encrypt_password(password.text.encode(), role.encode(), b"scram-sha-256")
    return verifier.decode("ascii")


def _create_sealing_key(connection: Connection) -> str:
    ((row,),) = fetch(connection, [(PRELUDE, ())])
    return str(row[0])


def _seal(key: str, secrets: Sequence[_Secret]) -> dict[str, str]:
    return {secret.shown: seal(key, number, secret.statement, secret.locking) for number, secret in enumerate(secrets)}
