# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""What to do about a finding, as data from which its hint and the suggested SQL are composed. Roles are named."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace
from enum import IntEnum
from typing import NamedTuple, Union

from .escaping import escape_name
from .grouping import group_by, select

#: Who must run a statement that no other role can run. On a managed service, that is ``PROVIDER``.
SUPERUSER = "a superuser"
PROVIDER = "the provider"

_NO_SQL = 'Change the manifest, or see "Delegating more" in the reference for the admin login.'


def _quote(name: str) -> str:
    return escape_name('"' + name.replace('"', '""') + '"')


@dataclass(frozen=True)
class MissingMembership:
    """A role needs membership in a group. ``options`` are pairs of keywords, such as ``("SET", "TRUE")``."""

    group: str
    member: str
    options: tuple[tuple[str, str], ...] = ()


@dataclass(frozen=True)
class MissingPrivilege:
    """A role needs a privilege on an object that is not in a schema. ``kind`` is an SQL keyword, such as SCHEMA."""

    privilege: str
    kind: str
    name: str
    grantee: str


@dataclass(frozen=True)
class MissingAttribute:
    """A role needs an attribute, such as ``createrole``."""

    role: str
    attribute: str


@dataclass(frozen=True)
class MissingSelfGrant:
    """A login needs ``createrole_self_grant``, so that it can act as the roles that it creates."""

    role: str


Prerequisite = Union[MissingMembership, MissingPrivilege, MissingAttribute, MissingSelfGrant]


class Stage(IntEnum):
    """The sections of the suggested SQL, in the order in which they run across all databases.

    Attributes:
        ADDITIONS: The plan's statements that give access, and those that disable a login or enforce an expiry.
        TRANSFERS: Changes of owner, with the grants that replace the previous owner's privileges.
        COMBINED: Additions and removals that would expose dangerous access, or fail, in separate transactions.
    """

    PREREQUISITES = 1
    REPAIRS = 2
    NEW_ROLES = 3
    NEW_DATABASES = 4
    ADDITIONS = 5
    TRANSFERS = 6
    COMBINED = 7
    REMOVALS = 8
    DRIFT = 9

    @property
    def takes_access(self) -> bool:
        """Whether the section could cut an application off, and so has to wait for all new access of the task."""
        return self > Stage.ADDITIONS


class Step(NamedTuple):
    """Suggested statements that are printed together or not at all.

    Attributes:
        run_as: Who can run them, as a phrase that follows "Run as". A superuser always can.
        database: The database in which to run them, or None if any will do.
        prerequisite: What to grant instead of ``sql``. The options of the same membership are combined.
        creates: The role that they create. Of several steps that do, only the first is printed.
        self_grant: The options in the admin login's ``createrole_self_grant``, if they create a role as that login on
            PostgreSQL 16 or later.
        notes: Sentences that whoever runs them should read first.
        in_transaction: Whether they may share a transaction with the preceding steps.
        retires: Whether they drop a role.
    """

    stage: Stage
    sql: tuple[str, ...]
    run_as: str
    database: str | None = None
    prerequisite: Prerequisite | None = None
    creates: str = ""
    notes: tuple[str, ...] = ()
    in_transaction: bool = True
    retires: bool = False
    self_grant: frozenset[str] | None = None


class Outstanding(NamedTuple):
    """What has to happen in one plan before any suggested step of the task may take access.

    Attributes:
        changes: Phrases for the changes that only an apply can make, such as a new membership.
        instructions: Imperative sentences for whatever an apply would not resolve.
    """

    changes: tuple[str, ...] = ()
    instructions: tuple[str, ...] = ()


def sort_steps(steps: Iterable[Step]) -> tuple[Step, ...]:
    """Return the distinct steps, ordered by stage and otherwise as they come."""
    return tuple(sorted(dict.fromkeys(steps), key=lambda step: step.stage))


@dataclass(frozen=True)
class Remedy:
    """What to do about a finding. As a string, it is the hint, which has no SQL.

    Attributes:
        prerequisites: What the admin login lacks. Only ``planner/advice`` decides whether to suggest any of it.
        advice: A sentence with another way out.
        database: The database in which the prerequisites are missing, if it is not the connected one.
        only_advice: Whether the advice is the only sensible way out, so that no SQL may be suggested instead.
        steps: The suggested SQL, ordered by stage. All findings of a plan share one tuple, which can be long.
        edit: A sentence with a change to the manifest that makes the SQL unnecessary, and so comes first.
        besides: Imperative phrases for whatever has to be done together with the SQL.
    """

    prerequisites: tuple[Prerequisite, ...] = ()
    advice: str = ""
    database: str | None = None
    only_advice: bool = False
    steps: tuple[Step, ...] = field(default=(), hash=False)
    edit: str = ""
    besides: tuple[str, ...] = ()

    @classmethod
    def of(cls, *prerequisites: Prerequisite) -> Remedy:
        """Return the remedy for these missing prerequisites."""
        return cls(prerequisites)

    @classmethod
    def of_sql(cls, sql: Iterable[str], run_as: str, database: str | None = None, advice: str = "") -> Remedy:
        """Return the remedy in which a role runs these statements."""
        return cls(advice=advice, steps=(Step(Stage.REPAIRS, tuple(sql), run_as, database),))

    @classmethod
    def for_connect(cls, database: str, login: str) -> Remedy:
        """Return the remedy that lets a login connect to a database."""
        missing = MissingPrivilege("CONNECT", "DATABASE", database, login)
        return cls(steps=(Step(Stage.PREREQUISITES, (), f'the owner of database "{database}"', prerequisite=missing),))

    def __str__(self) -> str:
        if self.edit:
            others = replace(self, edit="", advice="" if self.advice == self.edit else self.advice)
            if not (others.steps or others.advice):
                return self.edit
            text = str(others)
            return f"{self.edit} Otherwise, {text[0].lower()}{text[1:]}"
        if not self.steps:
            return self.advice or _NO_SQL
        # Only the end of the task shows whether such steps are printed, or what has to be applied first.
        may_wait = self.steps[-1].stage.takes_access
        action = 'Follow the instructions under "Suggested SQL"' if may_wait else "Run the suggested SQL"
        action = " and ".join((action, *self.besides))
        if not self.advice:
            return f"{action}."
        return f"{action}, or {self.advice[0].lower()}{self.advice[1:]}"

    def or_else(self, advice: str) -> Remedy:
        """Return the remedy with another way out, which is a sentence."""
        return replace(self, advice=advice)


def compose_prerequisites(prerequisites: Sequence[Prerequisite]) -> dict[Prerequisite, str]:
    """Return the statement for each prerequisite. Those for the same membership are equal, so none cancels another."""
    memberships = group_by(select(prerequisites, MissingMembership), lambda item: (item.group, item.member))
    statements = {}
    for item in prerequisites:
        if isinstance(item, MissingMembership):
            options = _compose_options(memberships[item.group, item.member])
            sql = f"GRANT {_quote(item.group)} TO {_quote(item.member)}{options}"
        elif isinstance(item, MissingPrivilege):
            sql = f"GRANT {item.privilege} ON {item.kind} {_quote(item.name)} TO {_quote(item.grantee)}"
        elif isinstance(item, MissingAttribute):
            sql = f"ALTER ROLE {_quote(item.role)} {item.attribute.upper()}"
        else:
            sql = f"ALTER ROLE {_quote(item.role)} SET createrole_self_grant = 'set, inherit'"
        statements[item] = sql
    return statements


def _compose_options(memberships: Iterable[MissingMembership]) -> str:
    """Return a WITH clause that has every option that any of these memberships needs."""
    options: dict[str, str] = {}
    for membership in memberships:
        for option, value in membership.options:
            if value != "FALSE" or option not in options:
                options[option] = value
    if not options:
        return ""
    return " WITH " + ", ".join(map(" ".join, sorted(options.items())))
