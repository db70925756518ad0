# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The remedy for a missing privilege, as data from which hints and their SQL are composed. Roles are named."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from itertools import groupby
from typing import NamedTuple, Union

from .escaping import escape_name
from .grouping import group_by, select

#: Who must run a statement that no other role can run. See ``Remedy.runners``.
SUPERUSER = "a superuser"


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


class Step(NamedTuple):
    """A statement of a repair.

    Attributes:
        run_as: Who can run it, as a phrase that follows "Run as".
        database: The database in which to run it, or None if any will do.
    """

    sql: str
    run_as: str
    database: str | None = None


@dataclass(frozen=True)
class Remedy:
    """What to do about a missing privilege. As a string, it is the hint.

    Attributes:
        prerequisites: What is missing and can be granted with SQL.
        advice: The rest of the hint.
        needs_other_login: Whether nothing that is granted to the admin login would help.
        runners: Who can grant each prerequisite, as phrases that follow "Run as". Empty if that is unknown.
        declarations: Pairs of a section and an entry, without which the next run would revoke a prerequisite.
        database: The database in which to grant them, if it is not the connected one.
        steps: Statements to run in this order, instead of prerequisites.
    """

    prerequisites: tuple[Prerequisite, ...] = ()
    advice: str = ""
    needs_other_login: bool = False
    runners: tuple[str, ...] = ()
    declarations: tuple[tuple[str, str], ...] = ()
    database: str | None = None
    steps: tuple[Step, ...] = ()

    @classmethod
    def of(cls, *prerequisites: Prerequisite) -> Remedy:
        """Return the remedy that grants these prerequisites."""
        return cls(prerequisites)

    @classmethod
    def as_superuser(cls, statements: Iterable[str], database: str | None = None) -> Remedy:
        """Return the remedy in which a superuser runs these statements in one transaction."""
        return cls(steps=tuple(Step(sql, SUPERUSER, database) for sql in ("BEGIN", *statements, "COMMIT")))

    def __str__(self) -> str:
        if self.steps:
            return f"{_format_steps(self.steps)} {self.advice}".rstrip()
        parts = self.statements
        if self.advice:
            parts.append(self.advice)
        if self.declarations:
            parts.append(f"and add to the manifest, or the next run revokes it: {format_declarations([self])}")
        if self.database is None:
            return "; ".join(parts)
        return f'In database "{self.database}": {"; ".join(parts)}'

    @property
    def statements(self) -> list[str]:
        """The statement for each prerequisite."""
        return [compose_statements([prerequisite])[0] for prerequisite in self.prerequisites]

    def or_else(self, advice: str) -> Remedy:
        """Return the remedy with an alternative, which is a clause that follows "or"."""
        if self.advice:
            return replace(self, advice=f"{self.advice.rstrip('.')}; or {advice}")
        return replace(self, advice=f"or {advice}")


def _format_steps(steps: Iterable[Step]) -> str:
    parts = []
    for (run_as, database), same in groupby(steps, lambda step: (step.run_as, step.database)):
        place = "" if database is None else f' in database "{database}"'
        parts.append(f"as {run_as}{place}: {'; '.join(step.sql for step in same)};")
    return f"Run {' then '.join(parts)}"


def format_declarations(remedies: Iterable[Remedy]) -> str:
    """Return the manifest entries that the remedies ask for, as one line of YAML without duplicates."""
    sections: dict[str, dict[str, None]] = {}
    for remedy in remedies:
        for section, entry in remedy.declarations:
            sections.setdefault(section, {})[entry] = None
    return ", ".join(f"{section}: [{', '.join(entries)}]" for section, entries in sections.items())


def compose_statements(prerequisites: Sequence[Prerequisite]) -> list[str]:
    """Return as few statements as possible that grant the prerequisites: GRANT first, and then ALTER ROLE."""
    distinct = list(dict.fromkeys(prerequisites))
    memberships = group_by(select(distinct, MissingMembership), lambda item: (item.group, item.member))

    # Grants that differ only in the name of the group or object share a statement.
    names_by_form: dict[tuple[str, str], dict[str, None]] = {}
    for item in distinct:
        if isinstance(item, MissingMembership):
            form = ("GRANT", _quote(item.member) + _compose_options(memberships[item.group, item.member]))
            names_by_form.setdefault(form, {})[_quote(item.group)] = None
        elif isinstance(item, MissingPrivilege):
            form = (f"GRANT {item.privilege} ON {item.kind}", _quote(item.grantee))
            parts = item.name.split(".") if item.kind == "PARAMETER" else [item.name]
            names_by_form.setdefault(form, {})[".".join(map(_quote, parts))] = None

    statements = [f"{grant} {', '.join(names)} TO {grantee}" for (grant, grantee), names in names_by_form.items()]
    for role, missing in group_by(select(distinct, MissingAttribute), lambda item: item.role).items():
        statements.append(f"ALTER ROLE {_quote(role)} {' '.join(item.attribute.upper() for item in missing)}")
    for item in select(distinct, MissingSelfGrant):
        statements.append(f"ALTER ROLE {_quote(item.role)} SET createrole_self_grant = 'set, inherit'")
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
