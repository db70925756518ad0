# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The options of one transaction: whether it writes, how it plans, and which guards apply."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import Enum
from typing import Any

from .changes import Change, CreateDatabase, Plan
from .parts import Part
from .server import Identity
from .state_changes import StateChange

DEFAULT_STATE_DB = "postgres"

#: The internal reconciliation mode of a transaction that revokes recorded access and does nothing else.
EXPIRY_MODE = "recorded expiry"


class Mode(Enum):
    """Whether a transaction only plans, tries the plan, or commits it."""

    #: Plan in a read-only transaction.
    CHECK = "check"
    #: Run and verify the plan, then roll it back.
    TRIAL_APPLY = "trial apply"
    #: Run, verify and commit the plan.
    APPLY = "apply"
    #: Plan in a read-only transaction, but reject the plan whenever an apply would.
    PREVIEW = "preview"

    @property
    def writes(self) -> bool:
        """Whether the plan's statements run."""
        return self in (Mode.TRIAL_APPLY, Mode.APPLY)

    @property
    def is_check_mode(self) -> bool:
        """Whether the task runs in check mode, which only predicts that an apply would fail."""
        return self in (Mode.CHECK, Mode.TRIAL_APPLY)


@dataclass(frozen=True)
class PolicyOptions:
    """The options that decide which differences become changes. They are part of the plan digest.

    Attributes:
        mode: The value of ``reconciliation_mode``, or ``EXPIRY_MODE``.
        adopt_schema_owners: Whether existing schemas are transferred to their declared owners.
    """

    mode: str = "authoritative"
    adopt_schema_owners: bool = False


@dataclass(frozen=True)
class PasswordOptions:
    """How passwords are compared and sent.

    Attributes:
        update: The value of ``update_password``.
        key: The key for password fingerprints, or None if the task has none.
        cleartext: Whether a password that the server hashes may be sent over this connection.
        logging: Whether a verifier may be sent although the server would record it.
    """

    update: str = "on_change"
    key: bytes | None = field(default=None, repr=False)
    cleartext: bool = True
    logging: bool = False

    @property
    def keyed(self) -> bool:
        """Whether fingerprints are recorded."""
        return self.key is not None


@dataclass(frozen=True)
class AssumedChanges:
    """Changes that a plan builds on although they are not committed, because the task runs in check mode.

    Attributes:
        changes: The revocations of expired access.
        state_changes: The changes to the state store, including its creation.
        sql: The statements for ``changes``.
    """

    changes: tuple[Change, ...] = ()
    state_changes: tuple[StateChange, ...] = ()
    sql: tuple[str, ...] = ()

    def __add__(self, later: AssumedChanges) -> AssumedChanges:
        return AssumedChanges(
            changes=self.changes + later.changes,
            state_changes=self.state_changes + later.state_changes,
            sql=self.sql + later.sql,
        )


@dataclass(frozen=True)
class Planning:
    """The inputs to planning, apart from the desired state and the snapshot.

    Attributes:
        policy: Which differences become changes.
        passwords: How passwords are compared and sent.
        assumed: The uncommitted changes that the plan builds on.
    """

    policy: PolicyOptions = field(default_factory=PolicyOptions)
    passwords: PasswordOptions = field(default_factory=PasswordOptions)
    assumed: AssumedChanges = field(default_factory=AssumedChanges)


@dataclass(frozen=True)
class Guards:
    """The conditions under which a plan may run.

    Attributes:
        saved_plans: The saved plans, one of which must match. None if the task does not use the ``plan`` option.
        max_revokes: The maximum number of revoked privileges and memberships, or None for no limit.
        max_member_removals: The maximum number of removed directory users, or None for the default.
        expected_system_identifier: The system identifier that the cluster must have, or None for any.
        in_workflow: Whether plans are made and approved in an AWX workflow.
        guard_approvals: The plans that may run despite their guards, in the form of saved plans.
    """

    saved_plans: tuple[Mapping[str, Any], ...] | None = None
    max_revokes: int | None = None
    max_member_removals: int | None = None
    expected_system_identifier: str | None = None
    in_workflow: bool = False
    guard_approvals: tuple[Mapping[str, Any], ...] = ()

    @property
    def requires_approval(self) -> bool:
        """Whether only a saved plan may run."""
        return self.saved_plans is not None


@dataclass(frozen=True)
class PartOptions:
    """The place of a transaction in a plan for several databases. The task checks the approval of that whole plan.

    Attributes:
        scope: What the transaction may change.
        database: The database that the connection must have reached, as the cluster part's connection sees it.
        guards_approved: Whether the part may run despite its guards.
        preceding: The cluster part, while it is not committed and has to be predicted.
        digest: The result of ``identify_part`` that the transaction must repeat. None while the part is previewed.
        creation: The creation of the part's database, which precedes its transaction. While the part is previewed, the
            template stands in for that database.
        new_owners: For the cluster part, the roles that will own a new database, each with one such database.
        databases: For the cluster part, the task's databases.
        shown_digest: The digest of the preview, which names the scripts. The transaction's own digest lacks the effect
            of the cluster part.
        cluster_removals: For a database, the memberships and attributes that the cluster part leaves to the suggested
            SQL. They outlast its commit.
    """

    scope: Part
    database: Identity
    guards_approved: bool
    preceding: Plan | None = None
    digest: str | None = None
    creation: CreateDatabase | None = None
    new_owners: Mapping[str, str] = field(default_factory=dict)
    databases: Sequence[str] = ()
    shown_digest: str | None = None
    cluster_removals: tuple[Change, ...] = ()

    @property
    def previews_cluster(self) -> bool:
        """Whether the transaction is the preview of the cluster part."""
        return self.scope.has_roles and self.digest is None


@dataclass(frozen=True)
class Options:
    """The options of one transaction.

    Attributes:
        mode: Whether it only plans, tries the plan, or commits it.
        planning: The inputs to the planner.
        guards: The conditions under which its plan may run.
        report: Whether to collect the scripts and the report data for ``output_dir``.
        part: None unless the transaction is one part of a plan for several databases.
    """

    mode: Mode = Mode.CHECK
    planning: Planning = field(default_factory=Planning)
    guards: Guards = field(default_factory=Guards)
    report: bool = False
    part: PartOptions | None = None

    @property
    def creations(self) -> tuple[CreateDatabase, ...]:
        """The creation of the transaction's database, if that belongs to its plan."""
        return () if self.part is None or self.part.creation is None else (self.part.creation,)

    def with_planning(self, **changes: Any) -> Options:
        """Return a copy with some fields of ``planning`` replaced."""
        return replace(self, planning=replace(self.planning, **changes))

    def with_guards(self, **changes: Any) -> Options:
        """Return a copy with some fields of ``guards`` replaced."""
        return replace(self, guards=replace(self.guards, **changes))

    def assuming(self, changes: AssumedChanges) -> Options:
        """Return a copy whose plan also builds on these uncommitted changes."""
        return self.with_planning(assumed=self.planning.assumed + changes)
