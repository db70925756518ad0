# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""What a task asks for beside the manifest: what counts as drift, how passwords are sent, and how the run runs."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any, Callable

from ..common.failure import Failure
from .state_changes import StateChange

DEFAULT_STATE_DB = "postgres"

#: The internal mode of a transaction that revokes recorded access and does nothing else.
EXPIRY_MODE = "recorded expiry"


def _cannot_connect(_database: str) -> Any:
    raise Failure("connection_failed", "there is no way to connect to it")


@dataclass(frozen=True)
class PolicyOptions:
    """The policy options of a run."""

    mode: str = "authoritative"
    adopt_schema_owners: bool = False


@dataclass(frozen=True)
class PasswordOptions:
    """How passwords are treated. ``cleartext``: a password itself may go over this connection."""

    update: str = "on_change"
    key: bytes | None = field(default=None, repr=False)
    cleartext: bool = True

    @property
    def keyed(self) -> bool:
        """Whether records are written."""
        return self.key is not None


@dataclass(frozen=True)
class LoanRequest:
    """What the option ``lend`` asks for. With 0 ``hours`` the group is taken back."""

    group: str
    to: str
    hours: int
    reason: str | None = None
    asked_by: str | None = None
    approved_by: str | None = None


@dataclass(frozen=True)
class AssumedChanges:
    """What an apply commits before a plan: expired access that it revokes, and a store that it creates."""

    changes: tuple[Any, ...] = ()
    state_changes: tuple[StateChange, ...] = ()
    sql: tuple[str, ...] = ()


@dataclass(frozen=True)
class RunOptions:
    """How a run is run, beside the policy options.

    ``lock_timeout``: seconds to wait for the turn. ``statement_timeout``: seconds, 0 for none. ``plan_file``,
    ``undo_file`` and ``page_file``: what to write. ``reconnect`` opens a second connection, after the first was lost,
    ``connect_to`` one to another database of the same server, and ``connect_standby`` one to a standby. ``standbys``:
    those that applications read from, None if that is unknown. ``seen`` gets the state, even if the run
    fails. ``where`` is the server's address for people, and ``leaks`` tells whether a text holds a secret: both for the
    scripts. ``explain``: roles to explain, or None. ``committing`` is called before a COMMIT; ``resume`` when the run
    goes on after that of another database. ``warn`` takes a warning that the result has even if the run fails.

    ``lock_wait``: milliseconds that a statement waits for a lock. ``state_db`` and ``state_owner``: the store's
    database and an additional trusted owner. ``records_usage``: whether the plan includes a usage snapshot.
    ``assumed``: in check mode, the revocations that an apply would commit before it plans. ``blocker_poll``: seconds
    between two checks for blocking sessions.

    ``approved``: the saved plans, one of which must match; None if the run needs no approval.
    ``strict``: a check run fails if its plan could not be approved. ``preparing``: this check run is the first step of
    an apply, and fails whenever that would. ``only_own``: leave out what all databases share, because the run for
    another database changes it.
    """

    check_mode: bool = False
    trial_apply: bool = False
    session_role: str | None = None
    lock_timeout: int = 30
    statement_timeout: int = 0
    policy_options: PolicyOptions = field(default_factory=PolicyOptions)
    passwords: PasswordOptions = field(default_factory=PasswordOptions)
    expected_system_identifier: str | None = None
    approved: tuple[Mapping[str, Any], ...] | None = None
    strict: bool = False
    preparing: bool = False
    only_own: bool = False
    max_revokes: int | None = None
    max_member_removals: int | None = None
    plan_file: str | None = None
    undo_file: str | None = None
    page_file: str | None = None
    explain: tuple[str, ...] | None = None
    where: str = ""
    leaks: Callable[[str], bool] = lambda _text: False
    reconnect: Callable[[], Any] | None = None
    connect_to: Callable[[str], Any] = _cannot_connect
    standbys: tuple[str, ...] | None = None
    connect_standby: Callable[[str], Any] | None = None
    lock_wait: int = 3000
    blocker_poll: float = 0.5
    state_db: str = DEFAULT_STATE_DB
    state_owner: str | None = None
    records_usage: bool = False
    assumed: AssumedChanges = field(default_factory=AssumedChanges)
    seen: Callable[[Any], None] = lambda _state: None
    committing: Callable[[], None] = lambda: None
    resume: Callable[[], None] = lambda: None
    warn: Callable[[str], None] = lambda _text: None

    @property
    def guarded(self) -> bool:
        """Whether logins can only lose access if the manifest says so."""
        return self.approved is None and not self.strict and not self.enforces_expiry

    @property
    def enforces_expiry(self) -> bool:
        """Whether the transaction only revokes recorded access."""
        return self.policy_options.mode == EXPIRY_MODE

    @property
    def needs_rights(self) -> bool:
        """Whether the run fails if the admin login lacks rights. A check run only warns."""
        return self.preparing or not self.check_mode

    @property
    def writes(self) -> bool:
        """Whether statements are sent that write, be it to roll them back afterwards."""
        return self.trial_apply or not self.check_mode
