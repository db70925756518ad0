# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Changes to a role's attributes, comment, settings, security labels and password."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Union

from ...common.display_names import quote_name
from ...common.driver import sql
from ...common.grouping import group_by
from ...common.privileges import BOOLEAN_ATTRIBUTES
from ...common.secrets import MASK
from ...common.timestamps import Timestamp, format_timestamp, is_representable
from ..effects import (
    Effect,
    PropertyEffect,
    RoleEffect,
)
from ..quoting import compose, make_comment, quote, quote_setting
from ..roles import RoleRef
from ..settings import format_value, parse_stored_value
from .base import Change, ChangeSubject, Composed

#: The value of a role attribute.
Value = Union[bool, int, Timestamp]


def _format_valid_until(value: Value) -> str:
    if isinstance(value, int):
        raise TypeError("valid_until must be a timestamp")
    return format_timestamp(value)


def _compose_attributes(attributes: Mapping[str, Value]) -> Any:
    """Return the options of CREATE ROLE or ALTER ROLE, each preceded by a space."""
    options = []
    for name in BOOLEAN_ATTRIBUTES:
        if name not in attributes:
            continue
        keyword = name.upper()
        if not attributes[name]:
            keyword = f"NO{keyword}"
        options.append(sql.SQL(f" {keyword}"))
    if "connection_limit" in attributes:
        options.append(sql.SQL(f" CONNECTION LIMIT {attributes['connection_limit']:d}"))
    if "valid_until" in attributes:
        # There is no VALID UNTIL NULL, but infinity is equivalent.
        valid_until = _format_valid_until(attributes["valid_until"])
        options.append(compose(" VALID UNTIL {}", sql.Literal(valid_until)))
    return sql.Composed(options)


def _describe_attributes(role: RoleRef, before: Mapping[str, Value], after: Mapping[str, Value]) -> Iterator[Effect]:
    for name, value in sorted(after.items()):
        yield PropertyEffect(role.name, (name,), name.upper().replace("_", " "), before.get(name), value)


class RoleChange(Change):
    """A change to the role itself, as opposed to its memberships or privileges."""

    role: RoleRef
    cluster_wide = True

    def get_subject(self) -> ChangeSubject:
        return ChangeSubject(self.role, "role", None, self.role.name)


@dataclass(frozen=True)
class CreateRole(RoleChange):
    """Create a role. ``attributes`` holds only those that differ from the defaults of CREATE ROLE."""

    role: RoleRef
    attributes: Mapping[str, Value]
    source: str = field()

    result_name = "create_role"
    locks = ("role",)
    locks_since = 16

    def to_sql(self) -> Iterator[Any]:
        yield compose("CREATE ROLE {}{}", self.role, _compose_attributes(self.attributes))

    def describe(self) -> Iterator[Effect]:
        yield RoleEffect(self.role.name, created=True, login=bool(self.attributes.get("login")))
        yield from _describe_attributes(self.role, {}, self.attributes)


@dataclass(frozen=True)
class AlterRole(RoleChange):
    """Change a role's attributes.

    Attributes:
        attributes: The new values.
        before: The current values of the same attributes.
        omitted: The attributes that return to their defaults because the manifest omits them.
        login_key: The name of the key that grants LOGIN in the format of the role's manifest.
        removed_user: Whether only the role's LOGIN is managed, as for a user who was removed from the directory.
        terminate_sessions: Whether the role's sessions are terminated after the commit.
    """

    role: RoleRef
    attributes: Mapping[str, Value]
    before: Mapping[str, Value]
    omitted: frozenset[str]
    source: str = field()
    external: bool = False
    login_key: str = "login"
    entry_expired: bool = False
    removed_user: bool = False
    terminate_sessions: bool = False
    only_adds: bool = False

    result_name = "alter_role"

    @property
    def removes_login_by_omission(self) -> bool:
        """Whether the role loses LOGIN only because it has neither ``login`` nor an entry in ``passwords``."""
        return "login" in self.omitted and self.login_key == "login"

    @classmethod
    def compose_all(cls, changes: Sequence[AlterRole]) -> Composed:
        """Yield one statement per role. A role can have several changes, so that each can be skipped separately."""
        for role, role_changes in group_by(changes, lambda change: change.role).items():
            attributes: dict[str, Value] = {}
            for change in role_changes:
                attributes.update(change.attributes)
            statement = compose("ALTER ROLE {}{}", role, _compose_attributes(attributes))
            if any(change.terminate_sessions for change in role_changes):
                # The comment makes the termination part of the plan digest.
                statement = compose("{} {}", statement, make_comment("terminates its sessions"))
            yield statement, role_changes

    def undo(self) -> Change | None:
        restorable = dict(self.before)
        if not is_representable(restorable.get("valid_until")):
            del restorable["valid_until"]
        if not restorable:
            return None
        return replace(self, attributes=restorable, before=self.attributes, terminate_sessions=False)

    def describe_irreversible(self) -> str:
        if is_representable(self.before.get("valid_until")):
            return ""
        return f"the previous VALID UNTIL of role {self.role.name} was outside the years 1 to 9999"

    def describe(self) -> Iterator[Effect]:
        return _describe_attributes(self.role, self.before, self.attributes)


@dataclass(frozen=True)
class CommentRole(RoleChange):
    """Set a role's comment, or remove it if ``comment`` is empty."""

    role: RoleRef
    comment: str
    before: str | None
    source: str = field()
    created: bool = False
    external: bool = False

    result_name = "alter_role"
    only_adds = False
    locks = ("role",)

    def to_sql(self) -> Iterator[Any]:
        yield compose("COMMENT ON ROLE {} IS {}", self.role, sql.Literal(self.comment or None))

    def undo(self) -> Change | None:
        return replace(self, comment=self.before or "", before=self.comment)

    def describe(self) -> Iterator[Effect]:
        outcome = "set" if self.comment else "removed"
        yield PropertyEffect(self.role.name, ("comment",), "comment", self.before, self.comment, outcome)


@dataclass(frozen=True)
class SetConfig(RoleChange):
    """Set or reset one of a role's settings.

    Attributes:
        name: The name of the parameter.
        value: The new value as described in ``settings.py``, or None to reset the setting.
        before: The value in the catalog, or None.
        known: Whether the server still recognizes the parameter. It refuses to reset one that it does not.
        in_database: The name of the connected database if the setting applies only there, otherwise None.
        overrides: Whether the setting that it resets hides a different value that the role's ``config`` declares.
        managed: Whether the manifest manages the setting. If not, the change is only reported.
        omitted: Whether the role's entry has no key for such settings, which ``complete`` treats as an empty one.
    """

    role: RoleRef
    name: str
    value: tuple[str, ...] | None
    before: str | None
    source: str = field()
    created: bool = False
    external: bool = False
    known: bool = True
    in_database: str | None = None
    overrides: bool = False
    managed: bool = True
    omitted: bool = False

    result_name = "alter_role"
    only_adds = False
    locks = ("role",)

    def to_sql(self) -> Iterator[Any]:
        name = quote_setting(self.name)
        role = quote(self.role)
        if self.in_database is not None:
            role = compose("{} IN DATABASE {}", role, self.in_database)
        if self.value is None:
            yield compose("ALTER ROLE {} RESET {}", role, name)
        elif not self.value:
            # NULL stands for an empty list.
            yield compose("ALTER ROLE {} SET {} = {}", role, name, sql.Literal(None))
        else:
            elements = [sql.Literal(element) for element in self.value]
            yield compose("ALTER ROLE {} SET {} = {}", role, name, elements)

    def undo(self) -> Change | None:
        if self.before is None:
            return replace(self, value=None)
        return replace(self, value=parse_stored_value(self.name, self.before), before=None)

    def describe(self) -> Iterator[Effect]:
        key = "config"
        label = f"setting {quote_name(self.name, 'parameter')}"
        if self.in_database is not None:
            key = "database_config"
            label += f" in database {quote_name(self.in_database)}"
        value = None
        outcome = "reset"
        if self.value is not None:
            value = format_value(self.name, self.value)
            outcome = "set to '" + value.replace("'", "''") + "'"
        yield PropertyEffect(self.role.name, (key, self.name), label, self.before, value, outcome)

    def get_subject(self) -> ChangeSubject:
        if self.overrides:
            return ChangeSubject(self.role, "parameter", None, self.name)
        return super().get_subject()


@dataclass(frozen=True)
class SetSecurityLabel(RoleChange):
    """Set a role's security label for one provider, or remove it if ``label`` is None."""

    role: RoleRef
    provider: str
    label: str | None
    before: str | None
    source: str = field()
    created: bool = False
    external: bool = False

    result_name = "alter_role"
    only_adds = False  # Even a first label can restrict a role.
    locks = ("role",)

    def to_sql(self) -> Iterator[Any]:
        yield compose("SECURITY LABEL FOR {} ON ROLE {} IS {}", self.provider, self.role, sql.Literal(self.label))

    def undo(self) -> Change | None:
        return replace(self, label=self.before, before=self.label)

    def describe(self) -> Iterator[Effect]:
        key = ("security_labels", self.provider)
        name = f"security label for {quote_name(self.provider)}"
        outcome = "removed" if self.label is None else "set to '" + self.label.replace("'", "''") + "'"
        yield PropertyEffect(self.role.name, key, name, self.before, self.label, outcome, lost=self.label is None)


@dataclass(frozen=True)
class SetPassword(RoleChange):
    """Set or remove a role's password. The password itself is never part of a plan.

    Attributes:
        clear: Whether the password is removed.
        managed: Whether the manifest manages the stored password. If not, its removal is only reported.
    """

    role: RoleRef
    source: str = field()
    clear: bool = False
    created: bool = False
    external: bool = False
    managed: bool = True

    result_name = "alter_role"
    only_adds = False

    def to_sql(self, secret: str = MASK) -> Iterator[Any]:
        """Yield the statement with the given secret or, by default, with a mask that is safe to display."""
        if self.clear:
            yield compose("ALTER ROLE {} PASSWORD {}", self.role, sql.Literal(None))
        else:
            yield compose("ALTER ROLE {} PASSWORD {}", self.role, sql.Literal(secret))

    def describe_irreversible(self) -> str:
        if self.clear:
            return f"role {self.role.name} has no password"
        return f"role {self.role.name} keeps its new password"

    def describe(self) -> Iterator[Effect]:
        effect = PropertyEffect(self.role.name, ("password",), "password", None, "(changed)", "set")
        if self.clear:
            # Only a superuser can see whether there is one, and all logins must get the same plan.
            effect = effect._replace(after="(removed)", outcome="removed, if there is one", lost=True)
        yield effect
