# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Record what a task commits, so that a later failure can report it."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from enum import Enum, auto

from ..model.changes import Plan
from ..model.parts import CLUSTER


class Step(Enum):
    """The purpose of a commit."""

    #: Expiries, disabling removed directory users, or a rotation.
    PRELIMINARY = auto()
    #: CREATE DATABASE.
    CREATION = auto()
    #: The task's plan, or one part of it.
    MAIN = auto()


@dataclass
class Commit:
    """A committed transaction that has changed something.

    Attributes:
        step: Its purpose.
        part: The ``DatabaseRun.part`` of the run that has committed it.
        name: The database or ``CLUSTER``, for ``committed_databases``.
        sql: Its statements.
        plan: Its changes, including those that a retirement has committed in other databases.
        is_rendered: Whether the result of a finished part includes it.
    """

    step: Step
    part: str
    name: str
    sql: Sequence[str]
    plan: Plan = field(default_factory=Plan)
    is_rendered: bool = False


class CommitLog:
    """The commits of a task. It stays empty in check mode.

    It lacks those of a transaction that fails, and any whose outcome is unknown. Their ``Failure`` reports them.
    """

    def __init__(self) -> None:
        self._commits: list[Commit] = []

    def add(self, commit: Commit) -> None:
        """Record a commit. Any thread may call this."""
        self._commits.append(commit)

    def list_commits(self) -> list[Commit]:
        """Return the commits in an order that does not depend on the timing of threads, rendered ones first."""
        # The plan of a new database includes its creation.
        applied = {each.part for each in self._commits if each.step is Step.MAIN}
        commits = [each for each in self._commits if not (each.step is Step.CREATION and each.part in applied)]
        return sorted(
            commits,
            key=lambda each: (not each.is_rendered, each.step is Step.CREATION, each.part != CLUSTER, each.part),
        )
