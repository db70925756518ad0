# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The settings that all connections of a task share."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True)
class ConnectionSettings:
    """How a task behaves on the server.

    Attributes:
        check_mode: Whether the task runs in check mode, in which it never commits or terminates a session.
        session_role: The role that each transaction switches to, or None for the login itself.
        lock_timeout: Seconds to wait for the reconciliation advisory lock.
        statement_timeout: Seconds after which a statement is canceled, or 0 for no limit.
        lock_wait: Milliseconds that a statement waits for any other lock. This is short because application queries
            queue behind a waiting statement.
        blocker_poll: Seconds between two checks for blocking sessions.
        standbys: The addresses of the standbys that applications read from, or None if they are unknown.
    """

    check_mode: bool = False
    session_role: str | None = None
    lock_timeout: int = 30
    statement_timeout: int = 0
    lock_wait: int = 3000
    blocker_poll: float = 0.5
    standbys: tuple[str, ...] | None = None
