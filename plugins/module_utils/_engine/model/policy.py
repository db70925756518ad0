# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""What a manifest wants of a database, as plain records: each is made once, and goes from the builder to the plan.

``source`` is the path of the entry that says so, as messages print it: ``grants[3]``, ``access.yml: grants[3]``.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta

from ..common.privileges import DEFAULT_COVERS
from ..common.problems import join_names
from ..common.text_checks import fill_pattern
from ..common.timestamps import Timestamp

#: Settings of a role by their folded names: the elements of a list that the server quotes, else one text.
Config = Mapping[str, tuple[str, ...]]

#: The role attributes that a manifest declares, with what an omitted one means (PostgreSQL's own defaults).
ATTRIBUTE_DEFAULTS: Mapping[str, bool | int | str] = {
    "login": False,
    "superuser": False,
    "createdb": False,
    "createrole": False,
    "replication": False,
    "bypassrls": False,
    "inherit": True,
    "connection_limit": -1,
    "valid_until": "infinity",
}


@dataclass(frozen=True)
class Password:
    """A declared password: ``text`` is the secret itself, which no representation shows.

    ``encryption`` is ``scram-sha-256`` or ``server``. ``verifier``: the text is one already, and is sent as it is.
    """

    text: str = field(repr=False)
    source: str
    encryption: str = "scram-sha-256"
    verifier: bool = False


@dataclass(frozen=True)
class TemporaryAccessPolicy:
    """Who can borrow a role: logins, and members of groups. ``max_duration``: the most."""

    eligible: tuple[str, ...]
    max_duration: timedelta

    def latest_expiry(self, first_granted_at: datetime) -> datetime:
        """Return the latest expiry of a series of grants and renewals."""
        return first_granted_at + self.max_duration


@dataclass(frozen=True)
class DirectoryGroup:
    """How the logins of a group's members are managed. ``ends_sessions``: whether the sessions of those who leave end.
    ``excepted``: members who are no such people.
    """

    terminate_sessions: bool = False
    excepted: tuple[str, ...] = ()

    def merge(self, other: DirectoryGroup | None) -> DirectoryGroup:
        """Return what two entries say about the same group."""
        if other is None:
            return self
        return DirectoryGroup(self.terminate_sessions or other.terminate_sessions, self.excepted + other.excepted)


@dataclass(frozen=True)
class DesiredRole:
    """A declared role: from ``roles``, or made by a profile. With a pattern as its ``schema`` it stands for a role in
    each schema.

    ``attributes`` holds only what the manifest gives (keys of ATTRIBUTE_DEFAULTS); nothing for an external role.
    ``config`` None leaves the role's settings alone. ``profile``, ``schema`` and ``naming`` (a ``role_pattern``): what
    it is made from.
    ``login_key``: what gives it LOGIN, as its file calls that. ``named_password``: its file says where the password is.
    """

    name: str
    source: str
    external: bool = False
    generated: bool = False
    additive: bool = False
    comment: str | None = None
    config: Config | None = None
    attributes: Mapping[str, bool | int | Timestamp] = field(default_factory=dict)
    password: Password | None = None
    password_encryption: str = "scram-sha-256"
    has_password_source: bool = False
    profile: str | None = None
    schema: str | None = None
    role_pattern: str | None = None
    login_key: str = "login"
    until: datetime | None = None
    expired: bool = False
    temporary_access: TemporaryAccessPolicy | None = None
    #: Whether it is only listed as a member: then only LOGIN is managed, and neither its other attributes nor members.
    login_only: bool = False
    #: Whether its sessions end when it loses LOGIN.
    terminate_sessions: bool = False

    @property
    def login_disabled(self) -> bool:
        """Whether its entry rules out LOGIN, as opposed to leaving that to the ``passwords`` option.

        An entry does so with ``login: false``, or by omitting another format's ``login_key``.
        """
        if self.login_only:
            return False
        if "login" in self.attributes:
            return not self.attributes["login"]
        return self.login_key != "login"


@dataclass(frozen=True)
class DesiredMembership:
    """``member`` is to be a member of ``group``. ``inherit`` and ``set`` are None where the manifest does not say.

    ``by_attribute``: a new membership is then inherited where the member has INHERIT, as GRANT has it. ``unsaid``:
    before PostgreSQL 16, where the member's attribute decides, the manifest does not say ``inherit``.
    """

    group: str
    member: str
    source: str
    admin: bool = False
    inherit: bool | None = None
    set: bool | None = None
    inherit_by_attribute: bool = False
    inherit_omitted: bool = False
    until: datetime | None = None


@dataclass(frozen=True)
class DesiredSchema:
    """A declared schema, or a pattern for some. ``owner`` is only the explicit one; ``create_owner`` owns it when the
    run creates it.

    ``creators``: who creates objects there, if the manifest says so. ``spares_public``: PUBLIC keeps what it has there,
    as in files of other tools.
    """

    name: str
    source: str
    owner: str | None = None
    create_owner: str | None = None
    creators: tuple[str, ...] = ()
    spares_public: bool = False


@dataclass(frozen=True)
class GrantEntry:
    """What a line of ``grants`` says about one type, schema and name. ``roles`` may have PUBLIC in it.

    ``kind``: the first one of ``kinds``, which the type covers. ``schema`` is None for objects outside schemas, and for
    a schema itself. It can be a pattern, and so can the ``name`` of an object in a schema or of a schema. ``name`` None
    is the connected database. A parameter's name is in lower case, a large object's is its OID in decimal digits.
    ``columns`` are sorted, each once; none means the object itself. ``privileges`` may be ``{"ALL"}``, except with
    columns: what it means depends on the server.
    """

    roles: tuple[str, ...]
    privileges: frozenset[str]
    kinds: tuple[str, ...]
    schema: str | None
    name: str | None
    source: str
    present: bool = True
    columns: tuple[str, ...] = ()
    #: None if the entry omits it. Only False revokes the grant option outside managed schemas.
    with_grant_option: bool | None = None
    #: Whether no other role may have the privileges.
    exclusive: bool = False
    #: Whether it is also about later objects. None: the line does not say, and ``*`` means so.
    future: bool | None = None
    #: Names and patterns that a pattern leaves out.
    excepted: tuple[str, ...] = ()
    #: Nothing else comes with it, as in files of other tools.
    without_implied: bool = False
    #: When it ends, and whether that is over. Then it takes what it gave.
    until: datetime | None = None
    expired: bool = False
    #: It comes from a pattern for schemas, so the object need not exist in each of them.
    from_schema_pattern: bool = False
    #: Where the object's name is, in a file that has it elsewhere than below ``source``.
    object_path: str | None = None
    #: For a recorded expiry: the literal labels of its objects, which no pattern or signature syntax applies to.
    recorded_objects: frozenset[str] = frozenset()

    @property
    def kind(self) -> str:
        return self.kinds[0]

    @property
    def can_cover_future(self) -> bool:
        """Whether default privileges can say the same. They know neither names nor columns nor kinds of tables."""
        kinds = DEFAULT_COVERS.get(self.kind)
        # What has ended may have been without an end before.
        ends = self.until is not None and not self.expired
        return self.schema is not None and self.name == "*" and self.kinds == kinds and not (self.columns or ends)

    @property
    def covers_future(self) -> bool:
        """Whether it is also about objects that are created later."""
        return self.can_cover_future and self.future is not False and not self.without_implied

    @property
    def role(self) -> str | None:
        """The role that a problem with this rule is about."""
        return self.roles[0] if len(self.roles) == 1 else None


@dataclass(frozen=True)
class DefaultPrivilegeEntry:
    """One default-privilege rule. ``schema`` None is the owner's global layer, else it can be a pattern. ``kind`` is
    the ``on_type``. ``alone``: nothing else comes with it. ``later``: it comes from a line for existing objects.
    ``permits``: existing objects may have the same, as with rules that the manifest has itself. ``ended`` and
    ``with_grant_option``: as in Rule.
    """

    owner: str
    schema: str | None
    kind: str
    role: str
    privileges: frozenset[str]
    source: str
    present: bool = True
    with_grant_option: bool | None = None
    without_implied: bool = False
    implied: bool = False
    allows_existing: bool = False
    expired: bool = False


@dataclass(frozen=True)
class DesiredRetirement:
    """A role that is to go: what it owns belongs to ``heir`` then, or is destroyed with ``drop_owned``."""

    name: str
    source: str
    new_owner: str | None = None
    drop_owned: bool = False
    terminate_sessions: bool = False

    @property
    def destroys(self) -> bool:
        """Whether what the role owns goes with it."""
        return self.drop_owned and self.new_owner is None

    @property
    def in_all_databases(self) -> bool:
        """Whether the run takes from the role in other databases, too."""
        return self.drop_owned or self.new_owner is not None


@dataclass(frozen=True)
class ObjectSelector:
    """What a guarantee is about. None means all; ``schema`` and ``name`` can be patterns."""

    type: str | None = None
    schema: str | None = None
    name: str | None = None
    excepted: tuple[str, ...] = ()


@dataclass(frozen=True)
class Assertion:
    """What must be true after a plan.

    ``verb``: read, write, execute, connect or own, which ``role`` may not do, or else no role but those in ``only``;
    or superuser, which no role but these is; or row_security, which all tables have. ``allow``: functions and views
    that are meant as ways in.
    """

    source: str
    verb: str
    only: tuple[str, ...] = ()
    role: str | None = None
    objects: tuple[ObjectSelector, ...] = (ObjectSelector(),)
    allow: tuple[ObjectSelector, ...] = ()
    #: Names in ``only`` that end there, with the moment.
    expiries: tuple[tuple[str, datetime], ...] = ()

    def __str__(self) -> str:
        where = join_names([_describe(place) for place in self.objects if place != ObjectSelector()])
        if self.verb == "row_security":
            return f"tables{where and ' '}{where} have row security"
        who = f"{self.role} may not" if self.role is not None else f"only {join_names(self.only) or 'superusers'} may"
        if self.verb == "superuser":
            return f"no role{' but ' if self.only else ''}{join_names(self.only)} is a superuser"
        return f"{who} {self.verb}{where and ' '}{where}"


def _describe(place: ObjectSelector) -> str:
    name = ".".join(part for part in (place.schema, place.name) if part is not None)
    if place.name is None and place.schema is not None:
        return f"{place.type}s in schema {name}" if place.type else f"in schema {name}"
    kind = place.type or ""
    return f"{kind} {name}".strip()


@dataclass(frozen=True)
class ExpectedDatabase:
    """A database that the manifest takes for granted. ``connected``: what stands there is about it, so the run has to
    be connected to it. ``owner``: who has to own it.
    """

    name: str
    source: str
    connected: bool = False
    owner: str | None = None


@dataclass(frozen=True)
class Policy:
    """Everything that the manifest wants.

    ``roles``: the declared roles by name. ``edges`` by (group, member).
    ``stanzas``: groups whose members are listed at the group, with the path. ``exclusive``: groups that have no other
    members, whether they are declared or not. ``member_of``: roles that are members of no other groups, with the path.
    ``schemas`` by name or pattern. ``claims``: what a file of another tool makes managed by naming it: kind, name and
    the path. ``named_roles``: every role that the manifest names anywhere, with the first path that does.
    """

    roles: Mapping[str, DesiredRole] = field(default_factory=dict)
    memberships: Mapping[tuple[str, str], DesiredMembership] = field(default_factory=dict)
    member_lists: Mapping[str, str] = field(default_factory=dict)
    exclusive_groups: frozenset[str] = frozenset()
    member_of: Mapping[str, str] = field(default_factory=dict)
    #: Groups with ``manage_logins``.
    directory_groups: Mapping[str, DirectoryGroup] = field(default_factory=dict)
    schemas: Mapping[str, DesiredSchema] = field(default_factory=dict)
    grants: tuple[GrantEntry, ...] = ()
    default_privileges: tuple[DefaultPrivilegeEntry, ...] = ()
    claims: tuple[tuple[str, str | None, str], ...] = ()
    retirements: Mapping[str, DesiredRetirement] = field(default_factory=dict)
    assertions: tuple[Assertion, ...] = ()
    ignore_roles: tuple[str, ...] = ()
    #: Databases that have to be as they are said to be. A plan never changes one.
    databases: tuple[ExpectedDatabase, ...] = ()
    named_roles: Mapping[str, str] = field(default_factory=dict)
    #: The roles that the manifest also names as something other than a member.
    named_as_nonmember: frozenset[str] = frozenset()
    #: Where entries are in files, by path.
    line_numbers: Mapping[str, int] = field(default_factory=dict)
    #: Lines that do nothing.
    warnings: tuple[str, ...] = ()

    @property
    def expiries(self) -> tuple[datetime, ...]:
        """The ``until`` values of its roles, memberships and grants."""
        times = [*(role.until for role in self.roles.values()), *(edge.until for edge in self.memberships.values())]
        times += (rule.until for rule in self.grants)
        return tuple(time for time in times if time is not None)

    @property
    def first_expiry(self) -> datetime | None:
        """When the first thing in it ends."""
        exceptions = [end for guarantee in self.assertions for _name, end in guarantee.expiries]
        return min([*self.expiries, *exceptions], default=None)

    @property
    def allows_temporary_access(self) -> bool:
        """Whether any of its groups can be granted temporarily."""
        return any(role.temporary_access is not None for role in self.roles.values())

    @property
    def is_empty(self) -> bool:
        """Whether it wants nothing. Patterns of what to leave alone are no wish."""
        return type(self)() == replace(
            self, ignore_roles=(), named_roles={}, named_as_nonmember=frozenset(), line_numbers={}, warnings=()
        )


def fill_settings(config: Config, schema: str, profile: str) -> Config:
    """Return the settings of a profile for one schema."""
    return {key: tuple(fill_pattern(text, schema, profile) for text in value) for key, value in config.items()}
