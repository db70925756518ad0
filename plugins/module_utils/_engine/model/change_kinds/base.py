# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The interface that every kind of change implements."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from ..effects import (
    Effect,
)
from ..roles import RoleRef

#: The maximum number of objects or roles that one statement names.
BATCH = 500


#: Why a plan contains a change: a phrase, and the source locations that follow it.
Reason = tuple[str, Sequence[str]]

#: Composed statements, each with the changes that it makes.
Composed = Iterator[tuple[Any, Sequence["Change"]]]


class ChangeSubject(NamedTuple):
    """The role and the object under which the result lists a change."""

    role: RoleRef | None
    type: str
    schema: str | None
    name: str | None


class Change:
    """One difference between the manifest and the database, and the statement that resolves it.

    Each kind of change is a frozen dataclass that overrides the class attributes below as needed. They have defaults
    here so that the planner can read them from any change. A kind that requires a value declares the field with
    ``field()``, because a dataclass would otherwise inherit the default.

    Attributes:
        result_name: The name of the kind in the module's result.
        cluster_wide: Whether the kind changes roles or memberships, which all databases share.
        only_adds: Whether the change neither revokes nor replaces anything. Additive mode makes no other changes.
        purpose: The phrase that ``explain`` puts before the source locations.
        locks: The names of the fields whose roles the server locks until the end of the transaction.
        locks_since: The first major version that takes these locks.
        source: The location of the manifest entry that requires the change.
        sources: The same, for kinds that can result from several entries.
        database: Another database in which the change is made first, in its own transaction.
        run_as: The role to switch to for the statement, or None for the admin login.
        created: Whether the same plan creates the role concerned.
        external: Whether the role concerned is managed by another tool.
        entry_expired: Whether the change results from an entry that has expired.
        record_expired: Whether it enforces an expiry that an earlier apply recorded.
        privileges: The privileges that it grants or revokes.
        compensating: Whether it only reverses the effect of another statement in the plan.
    """

    result_name = ""
    cluster_wide = False
    only_adds = True
    purpose = ""
    locks: Sequence[str] = ()
    locks_since = 0

    source = ""
    sources: tuple[str, ...] = ()
    database: str | None = None
    run_as: RoleRef | None = None
    created = False
    external = False
    entry_expired = False
    record_expired = False
    privileges: frozenset[str] = frozenset()
    compensating = False

    @property
    def locks_exclusively(self) -> bool:
        """Whether the change can take ACCESS EXCLUSIVE locks on objects that applications use."""
        return False

    def to_sql(self) -> Iterator[Any]:
        """Yield the composed statements of this change."""
        raise NotImplementedError

    @classmethod
    def compose_all(cls, changes: Sequence[Any]) -> Composed:
        """Yield the statements for several changes of this kind. Override this to combine changes in one statement."""
        for change in changes:
            for statement in change.to_sql():
                yield statement, (change,)

    def explain(self) -> Reason:
        """Return why the plan contains this change, for a comment in the plan script."""
        return self.purpose, self.sources or (self.source,)

    def undo(self) -> Change | None:
        """Return the change that reverses this one, or None if no single change can."""
        return None

    def describe_irreversible(self) -> str:
        """Return a description of the effects that the undo script cannot reverse, or an empty string."""
        if self.database is None:
            return ""
        # The undo script runs only in the connected database.
        return f"privileges regranted in database {self.database} on behalf of a dropped grantor remain"

    def describe(self) -> Iterator[Effect]:
        """Yield what the change does. The summary, the diff and the counts know nothing else about it."""
        raise NotImplementedError

    def get_subject(self) -> ChangeSubject:
        """Return the role and the object under which the result lists this change."""
        raise NotImplementedError
