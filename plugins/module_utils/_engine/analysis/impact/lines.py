# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The lines of a plan summary, as data. Every output that shows a plan is rendered from these."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum
from typing import NamedTuple, Union

from ...access.role_sets import IMMEDIATE
from ...common.privileges import PUBLIC

#: The object types of role attributes and of memberships. All other types are the keys of ``KINDS``.
ATTRIBUTE, MEMBERSHIP = "", "role"

#: The values of ``EventLine.mark``.
NEW, DROPPED = "new", "dropped"


class Action(str, Enum):
    """The kinds of change that a line can report, in the order in which a summary lists them."""

    LOSE = "lose"
    DROP = "drop"
    TERMINATE = "terminate"
    CREATE = "create"
    GAIN = "gain"
    REVOKE = "revoke"
    GRANT = "grant"
    HOLD = "hold"
    ALTER = "alter"
    RECORD = "record"
    #: Another line's change opens a way to act as a privileged role.
    PRIVILEGED = "privileged"
    #: Another line's gain opens a hidden column, a closed table, or the rest of a table.
    OPENED = "opened"
    #: Another line's loss is in a schema or a group that only ``complete`` makes managed.
    UNLISTED = "unlisted"
    LEFTOVER = "leftover"
    #: A difference from the manifest that no plan corrects.
    DRIFT = "drift"
    GUARD = "guard"
    FAILURE = "failure"


class Cause(str, Enum):
    """The other change of the same plan that a gain or loss follows from."""

    NONE = ""
    #: One of the roles' groups gains the same access.
    GROUP = "group"
    #: The roles join a group that already has the access.
    MEMBERSHIP = "membership"
    #: The objects get a new owner.
    TRANSFER = "transfer"
    #: The roles already have the access, and can log in again.
    LOGIN = "login"
    #: The database is created, and every new database offers this access.
    CREATION = "creation"


class Form(NamedTuple):
    """The properties that privilege changes must have in common to share a line.

    Attributes:
        action: LOSE or GAIN for a change in access. GRANT or REVOKE for a statement that no such change of its
            grantee accounts for. HOLD for a privilege that is granted and revoked again before the commit.
        kind: The object type.
        how: The ``qualifier`` of the ``AccessChange``.
        future: Whether the line is about default privileges.
        grant_option: Whether the line is about the grant option, rather than the privilege itself.
        no_policy: Whether row security hides every row from the roles.
        redundant: For GRANT and REVOKE, whether the roles hold the privileges both before and after the plan.
        undeclared: Whether the roles lose access without being declared in the manifest.
        database: The database concerned, or an empty string for the connected one.
        cause: The other change that this one follows from.
        source: For a redundant statement, how the roles hold the privileges anyway, such as "through readers".
        until: When that source expires, or an empty string if it does not.
        ordinary: Whether the gain is on functions that run as their caller and that PUBLIC could already execute.
        obstacle: Why the server refuses ordinary statements despite the gain.
        danger: For a dangerous gain, what the roles can then do, such as "bypass row security".
        offset: In a block, whether an opposite change of the same privilege outweighs this one.
        narrowed: Whether the roles lose a privilege on whole tables, and keep it on all but the line's columns.
        remainder: Whether a grant is on the many columns that such a loss leaves.
    """

    action: Action
    kind: str
    how: int = IMMEDIATE
    future: bool = False
    grant_option: bool = False
    no_policy: bool = False
    redundant: bool = False
    undeclared: bool = False
    database: str = ""
    cause: Cause = Cause.NONE
    source: str = ""
    until: str = ""
    ordinary: bool = False
    obstacle: str = ""
    danger: str = ""
    offset: bool = False
    narrowed: bool = False
    remainder: bool = False

    @property
    def adds(self) -> bool:
        """Whether the roles gain access, or at least a grant that they did not have."""
        restores = self.redundant and not self.source
        return self.action in (Action.GAIN, Action.GRANT) and not restores

    @property
    def harmless(self) -> bool:
        """Whether the summary may count the privileges instead of naming them."""
        is_still_held = self.action is Action.REVOKE and bool(self.source) and not self.until
        return self.ordinary or self.remainder or is_still_held


class SchemaObjects(NamedTuple):
    """The objects that a line covers in one schema.

    Attributes:
        schema: The schema, or an empty string for objects outside schemas and for global default privileges.
        names: The sorted names of the objects. Routine names include their argument types. Empty for future objects.
        excepted: The schema's other objects of this type, or None if there are too many to write "all except".
    """

    schema: str
    names: tuple[str, ...]
    excepted: tuple[str, ...] | None = None


@dataclass(frozen=True)
class PrivilegeLine:
    """A change of every listed privilege, on every listed object, for every listed role.

    Attributes:
        form: The kind of change.
        roles: Sorted role names. PUBLIC is spelled ``public``, which PostgreSQL does not allow as a role name.
        privileges: Privileges, role attributes or membership options.
        objects: The objects, by schema.
        columns: The columns of each object, if the change is limited to columns.
        creators: For future objects, the roles that create them.
        connected: The roles that lose access while they have a session.
    """

    form: Form
    roles: tuple[str, ...]
    privileges: tuple[str, ...]
    objects: tuple[SchemaObjects, ...] = ()
    columns: tuple[str, ...] = ()
    creators: tuple[str, ...] = ()
    connected: frozenset[str] = frozenset()

    @property
    def action(self) -> Action:
        """The kind of change, as in ``EventLine``."""
        return self.form.action

    @property
    def dangerous(self) -> bool:
        """Whether the line needs attention, as in ``EventLine``."""
        form = self.form
        if form.cause is Cause.LOGIN:
            return False  # A privileged login has a line of its own.
        is_routine = form.ordinary or form.cause is Cause.CREATION
        return bool(form.danger) or (form.adds and PUBLIC in self.roles and not is_routine)

    @property
    def lost(self) -> bool:
        """Whether the roles lose a privilege, even one that they could not use."""
        return self.action is Action.LOSE or (self.action is Action.REVOKE and not self.form.redundant)


class Tenses(NamedTuple):
    """A phrase for check mode, and the same phrase for after an apply."""

    planned: str
    applied: str


@dataclass(frozen=True)
class EventLine:
    """Any other line: a role or schema that changes, terminated sessions, a state change, or a finding.

    Attributes:
        action: The kind of change.
        subject: The beginning of the sentence, with names already quoted.
        predicate: The rest of the sentence.
        roles: The roles concerned.
        kind: The type of ``objects``, if there are any.
        objects: The names of the objects concerned.
        lost: Whether the line reports a loss.
        database: The database concerned, or an empty string for the connected one.
        entry: The line's wording in the block of each role in ``blocks``.
        blocks: The roles whose blocks show the line. Without any, the summary shows the sentence.
        mark: Instead of an entry, a word for the headings of those blocks.
        dangerous: Whether the summary lists the line under "Needs attention".
        topic: For a property of roles, its name, under which that section can merge many lines.
    """

    action: Action
    subject: str
    predicate: Tenses
    roles: tuple[str, ...] = ()
    kind: str = ""
    objects: tuple[str, ...] = ()
    lost: bool = False
    database: str = ""
    entry: str = ""
    blocks: tuple[str, ...] = ()
    mark: str = ""
    dangerous: bool = False
    topic: str = ""


PlanLine = Union[PrivilegeLine, EventLine]
