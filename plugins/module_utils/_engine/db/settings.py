# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The settings that all connections of a task share."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True)
class AdminLogin:
    """The login and session role with which a later task will apply this task's plan.

    Attributes:
        name: The role that it connects as.
        session_role: The role that it switches to, if any.
    """

    name: str
    session_role: str | None = None

    @property
    def current_user(self) -> str:
        """The role that its statements run as."""
        return self.session_role or self.name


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
        plan_for: The admin login to plan for, if the task is connected as a reviewer. Such a task never writes.
    """

    check_mode: bool = False
    session_role: str | None = None
    lock_timeout: int = 30
    statement_timeout: int = 0
    lock_wait: int = 3000
    blocker_poll: float = 0.5
    plan_for: AdminLogin | None = None

    @property
    def plan_session_role(self) -> str | None:
        """The ``session_role`` of the task that runs the plan's statements."""
        if self.plan_for is None:
            return self.session_role
        return self.plan_for.session_role
