# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Run CREATE DATABASE, which PostgreSQL does not allow in a transaction."""

from __future__ import annotations

from typing import Any

from ..common.driver import sql
from ..common.failure import Cause, Failure
from ..common.findings import Finding
from ..model.quoting import compose, to_text
from .commit import canceled_after
from .database import Database
from .send import concurrent_update, send
from .transaction import translate_errors

#: duplicate_database and, if the other session has not committed yet, unique_violation.
_ALREADY_CREATED = ("42P04", "23505")

_OBJECT_IN_USE = "55006"


def create_database(db: Database, statement: str) -> None:
    """Run the statement on a connection whose session settings may change, so not one that goes through a pooler.

    Signals are deferred from the statement on, until the caller resumes them.

    Raises:
        Failure: The database was not created or, with the code ``outcome_unknown``, may have been.
    """
    settings = db.settings
    if settings.check_mode:
        raise RuntimeError("check mode must not create a database")
    connection = db.connection
    # The timeouts come first, because the owner of the connected database may have set them to a millisecond.
    preamble = ["SET transaction_timeout = 0"] if connection.info.server_version >= 170000 else []
    preamble += [
        "SET statement_timeout = 0",
        f"SET lock_timeout = {settings.lock_wait}",
        "SET client_min_messages = warning",
        "SET default_transaction_read_only = off",
        to_text(compose("SET ROLE {}", settings.session_role or sql.SQL("NONE"))),
    ]
    with translate_errors(connection):
        send(connection, preamble)
        db.journal.signals.defer()

    def report(_statement: str, notice: Any) -> None:
        message = f"the transaction was committed with a warning: {notice.message_primary}"
        db.report(Finding.warning("commit_warning", message))

    try:
        # Unlike statement_timeout, this also ends a wait for a synchronous standby.
        with canceled_after(connection, settings.statement_timeout):
            send(connection, [statement], on_notice=report)
    except Failure as failure:
        if failure.cause is Cause.LOST:
            message = "the connection was lost during CREATE DATABASE, and its outcome is unknown"
            raise Failure("outcome_unknown", message, hint="Run the task again.") from None
        if failure.sqlstate in _ALREADY_CREATED:
            raise concurrent_update(failure.message) from None
        if failure.sqlstate == _OBJECT_IN_USE:
            raise failure.with_hint("Run the task again when no other session is connected to the template.") from None
        raise
