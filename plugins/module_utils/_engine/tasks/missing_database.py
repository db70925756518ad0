# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Recognize a database that does not exist yet, and describe it in a result.

In check mode, an earlier task does not actually create the database, and that must not stop the playbook.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from ..catalog.cluster import read_cluster
from ..common.escaping import escape_invisible
from ..common.failure import Cause, Failure
from ..db.connection import connect, get_address, get_server_address
from ..db.database import Database
from ..db.journal import Journal
from ..db.settings import ConnectionSettings
from ..model.changes import Plan
from ..output.counts import count_plan
from ..output.server import describe_server

#: The databases to which PostgreSQL's own clients connect when any database will do (connectMaintenanceDatabase).
_MAINTENANCE_DATABASES = ("postgres", "template1")

_UNKNOWN_SERVER = {"version": "", "system_identifier": "", "in_recovery": False, "executor": ""}


@dataclass(frozen=True)
class MissingDatabase:
    """A database that the server does not have.

    Attributes:
        name: Its name.
        address: The prefix of its warnings.
        server: The ``server`` return value, with empty values if the login cannot connect to any other database.
    """

    name: str
    address: str
    server: Mapping[str, Any] = field(default_factory=_UNKNOWN_SERVER.copy)

    def describe(self, state_db: str, *, diff: bool) -> dict[str, Any]:
        """Return all return values of ``pg_role_reconcile`` for one database, so that later tasks can read them."""
        values: dict[str, Any] = {
            "changed": True,
            "has_drift": True,
            "missing_databases": [self.name],
            "summary": [escape_invisible(f"{self.name}: the database does not exist, so nothing was evaluated")],
            "server": {**self.server, "database": self.name},
            "plan_digest": "",
            "needs_attention": [],
            "stopped_by_guard": False,
            "counts": count_plan(Plan()),
            "state_store": {"database": state_db, "exists": False, "problem": None},
            "sql": [],
            "access_changes": [],
            "state_changes": [],
            "skipped_changes": [],
            "suppressed_revokes": [],
            "suppressed_revoke_count": 0,
            "temporary_access": [],
            "next_expiry": None,
        }
        if diff:
            values["diff"] = []
        return values


def find_missing_database(
    failure: Failure, login: Mapping[str, Any], state_db: str, journal: Journal
) -> MissingDatabase | None:
    """Return the database of a failed connection if it does not exist, or None if the failure has another cause.

    libpq reports no SQLSTATE for a connection, and the message is in the server's language, so the answer comes from
    pg_database in another database.

    Args:
        failure: The failure from ``Database.open``.
        login: The connection options that it was called with.
        state_db: The first database to ask. It stands in for ``postgres`` on services that have none.
        journal: The task's journal.
    """
    if failure.cause not in (Cause.MISSING_DATABASE, Cause.UNREACHABLE) or not failure.problems:
        return None
    name = failure.problems[0].object
    if not name:
        return None
    # In every language, the message names the database. This rules out a timeout, which further attempts would
    # prolong, and the failure of a pooler's alias, which is never in pg_database.
    shown = journal.redactor.mask_secrets(name)
    if not re.search(rf"(?<!\w){re.escape(shown)}(?!\w)", failure.message):
        return None

    for other in dict.fromkeys((state_db, *_MAINTENANCE_DATABASES)):
        with suppress(Failure):
            return _look_up(name, other, login, journal)
    if f'FATAL: database "{shown}" does not exist' in failure.message:
        return MissingDatabase(name, address=name)
    return None


def _look_up(name: str, other: str, login: Mapping[str, Any], journal: Journal) -> MissingDatabase | None:
    """Look up a database through a connection to another one, and return None if it exists.

    Raises:
        Failure: The other database is not available.
    """
    connection = connect(login, journal.redactor.mask_secrets, database=other)
    address = get_address(connection, login).with_database(name)
    # The session role is not needed here, and may not exist yet either.
    settings = ConnectionSettings(check_mode=True)
    with Database(connection, login, settings, journal, address, get_server_address(connection)) as db, db.read_only():
        snapshot = read_cluster(connection, [name])
    if any(database.name == name for database in snapshot.databases.values()):
        return None
    return MissingDatabase(name, str(address), describe_server(snapshot))
