# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Define the kinds of changes in a plan: one class each, with everything that is special about the kind.

To add a kind, write its class here, give it a place in the order of execution (``planner/sql/order.py``), and add an
example to ``test_change_kinds.py``, which tests every kind.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, NamedTuple, Optional, Union

from ..common.driver import sql
from ..common.grouping import group_by
from ..common.problems import join_names
from ..common.secrets import MASK
from ..common.timestamps import Timestamp, format_timestamp, is_representable
from .quoting import compose, make_comment, quote_setting
from .settings import format_value, parse_stored_value
from .snapshot import Object, RoleRef
from .state_changes import StateChange

#: The value of a role attribute.
Value = Union[bool, int, Timestamp]

#: What the diff shows before and after a change; None if there is nothing on that side.
Sides = tuple[Optional[Mapping[str, Any]], Optional[Mapping[str, Any]]]

#: Words, and paths in the manifest.
Reason = tuple[str, Sequence[str]]

#: Composed statements, each with the changes that it makes.
Composed = Iterator[tuple[Any, Sequence["Change"]]]

Roles = Sequence[Optional[RoleRef]]

#: A role, and the type, schema and name of an object.
Subject = tuple[Optional[RoleRef], str, Optional[str], Optional[str]]

#: The most objects that one statement names.
BATCH = 500

#: More objects of one schema than this are only counted.
FEW_OBJECTS = 5


class Change:
    """A difference between manifest and database, and how to remove it. Kinds override what is special about them."""

    # What a kind has to say about itself.

    #: Its name in the result.
    result_name = ""
    #: The part of the diff that shows it.
    diff_section = ""
    #: Whether it only gives something, and takes or replaces nothing. ``reconciliation_mode: additive`` makes no other
    #: changes.
    only_adds = True
    #: Why a script says that the plan has it. The paths in the manifest follow.
    purpose = ""
    #: The fields with the roles that the server locks for this until the transaction ends, and since which version.
    locks: Sequence[str] = ()
    locks_since = 0

    # Fields that only some kinds have. A kind that requires one declares it with field(),
    # because a dataclass would otherwise inherit the default.

    #: The path in the manifest that asks for it, or several paths.
    source = ""
    sources: tuple[str, ...] = ()
    #: Another database than the connected one, in which the change is made first, in a transaction of its own.
    database: str | None = None
    #: The role to switch to for the statement; None for the admin login.
    run_as: RoleRef | None = None
    #: Whether the plan creates the role that this is about.
    created = False
    #: Whether the role that this is about is managed elsewhere.
    external = False
    #: Whether the manifest gave it until a moment that is over.
    entry_expired = False
    #: Whether it enforces an expiry that an earlier apply recorded.
    record_expired = False
    #: The privileges that it grants or revokes.
    privileges: frozenset[str] = frozenset()
    #: Whether another statement of the plan does the opposite, so that nothing changes in the end.
    compensating = False

    def to_sql(self) -> Iterator[Any]:
        """Compose the statements of this change."""
        raise NotImplementedError

    @classmethod
    def compose_all(cls, changes: Sequence[Any]) -> Composed:
        """Compose the statements of several changes of this kind, each with the changes that it makes."""
        for change in changes:
            for statement in change.to_sql():
                yield statement, (change,)

    def explain(self) -> Reason:
        """Return why the plan has this change, for a comment in a script: in words, and as paths in the manifest."""
        return self.purpose, self.sources or (self.source,)

    def undo(self) -> Change | None:
        """Return the change that restores what this one replaced, if a single change can."""
        return None

    def describe_irreversible(self) -> str:
        """Return a sentence about what an undo cannot restore, or nothing. It only runs in the connected database."""
        if self.database is None:
            return ""
        return f"what was granted in database {self.database} because its grantor is dropped stays"

    def diff(self) -> Sides:
        """Return what the entry in the diff shows before and after."""
        return None, None

    def get_subject(self) -> Subject:
        """Return what the result lists this under."""
        raise NotImplementedError

    def list_named_roles(self) -> Roles:
        """Return the roles that ``ignore_roles`` can forbid to name."""
        return ()


# ---- roles -----------------------------------------------------------------------------------------------------------


class RoleChange(Change):
    """A change of a role itself."""

    role: RoleRef
    diff_section = "roles"

    def get_subject(self) -> Subject:
        return self.role, "role", None, self.role.name


_FLAGS = ("superuser", "createdb", "createrole", "replication", "bypassrls", "login", "inherit")


def format_attribute_timestamp(value: Value) -> str:
    """Return the value of the ``valid_until`` attribute as text."""
    if isinstance(value, int):
        raise TypeError("valid_until must be a timestamp")
    return format_timestamp(value)


def _compose_attributes(attributes: Mapping[str, Value]) -> Any:
    words = [sql.SQL(f" {'' if attributes[name] else 'NO'}{name.upper()}") for name in _FLAGS if name in attributes]
    if "connection_limit" in attributes:
        words.append(sql.SQL(f" CONNECTION LIMIT {attributes['connection_limit']:d}"))
    if "valid_until" in attributes:
        # There is no VALID UNTIL NULL; infinity means the same.
        words.append(compose(" VALID UNTIL {}", sql.Literal(format_attribute_timestamp(attributes["valid_until"]))))
    return sql.Composed(words)


def _show_attributes(attributes: Mapping[str, Value]) -> Mapping[str, Any]:
    return {
        name: format_attribute_timestamp(value) if name == "valid_until" else value
        for name, value in sorted(attributes.items())
    }


@dataclass(frozen=True)
class CreateRole(RoleChange):
    """Create a role. ``attributes``: those that differ from the defaults of CREATE ROLE."""

    role: RoleRef
    attributes: Mapping[str, Value]
    source: str = field()

    result_name = "create_role"
    locks = ("role",)
    locks_since = 16

    def to_sql(self) -> Iterator[Any]:
        yield compose("CREATE ROLE {}{}", self.role, _compose_attributes(self.attributes))

    def diff(self) -> Sides:
        return None, _show_attributes(self.attributes)


@dataclass(frozen=True)
class AlterRole(RoleChange):
    """Change attributes of a role. ``omitted``: those that the manifest does not name. ``login_key``: what the file of
    another tool calls the option that gives LOGIN.
    """

    role: RoleRef
    attributes: Mapping[str, Value]
    before: Mapping[str, Value]
    omitted: frozenset[str]
    source: str = field()
    external: bool = False
    login_key: str = "login"
    entry_expired: bool = False
    #: Whether it belongs to a person who has left.
    removed_user: bool = False
    #: Whether the role's sessions end after the commit.
    terminate_sessions: bool = False

    only_adds: bool = False

    result_name = "alter_role"

    @property
    def removes_login_by_omission(self) -> bool:
        """Whether the role loses LOGIN only because it has neither ``login`` nor an entry in ``passwords``."""
        return "login" in self.omitted and self.login_key == "login"

    @classmethod
    def compose_all(cls, changes: Sequence[AlterRole]) -> Composed:
        """Compose one statement for each role: filters want omitted attributes in a change of their own."""
        for role, same in group_by(changes, lambda change: change.role).items():
            attributes = {name: value for change in same for name, value in change.attributes.items()}
            statement = compose("ALTER ROLE {}{}", role, _compose_attributes(attributes))
            if any(change.terminate_sessions for change in same):
                # The comment makes the termination part of the plan digest.
                statement = compose("{} {}", statement, make_comment("terminates its sessions"))
            yield statement, same

    def undo(self) -> Change | None:
        before = {
            name: value for name, value in self.before.items() if name != "valid_until" or is_representable(value)
        }
        return replace(self, attributes=before, before=self.attributes, terminate_sessions=False) if before else None

    def describe_irreversible(self) -> str:
        if is_representable(self.before.get("valid_until")):
            return ""
        return f"the expiry of role {self.role.name} was a date that only the server can write"

    def diff(self) -> Sides:
        return _show_attributes(self.before), _show_attributes(self.attributes)


@dataclass(frozen=True)
class CommentRole(RoleChange):
    """Set a role's comment. An empty text removes it."""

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

    def diff(self) -> Sides:
        before = {} if self.before is None else {"comment": self.before}
        return None if self.created else before, {"comment": self.comment}


@dataclass(frozen=True)
class SetConfig(RoleChange):
    """Set or reset one setting of a role in all databases (ALTER ROLE ... SET).

    ``value``: one text, or one for each element of a list; None to reset it. ``before``: the text in the catalog.
    ``known``: whether the server still knows the setting. It refuses to reset others.
    """

    role: RoleRef
    name: str
    value: tuple[str, ...] | None
    before: str | None
    source: str = field()
    created: bool = False
    external: bool = False
    known: bool = True

    result_name = "alter_role"
    only_adds = False
    locks = ("role",)

    def to_sql(self) -> Iterator[Any]:
        name = quote_setting(self.name)
        if self.value is None:
            yield compose("ALTER ROLE {} RESET {}", self.role, name)
        else:
            value = [sql.Literal(element) for element in self.value or (None,)]
            yield compose("ALTER ROLE {} SET {} = {}", self.role, name, value)

    def undo(self) -> Change | None:
        return replace(
            self, value=None if self.before is None else parse_stored_value(self.name, self.before), before=None
        )

    def diff(self) -> Sides:
        before = {} if self.before is None else {self.name: self.before}
        after = {} if self.value is None else {self.name: format_value(self.name, self.value)}
        return None if self.created else {"config": before}, {"config": after}


@dataclass(frozen=True)
class SetPassword(RoleChange):
    """Set a role's password, or remove it with ``clear``. The password itself is not in the plan.

    ``ours``: whether the manifest manages the stored password. If not, its removal is only reported.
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
        """Compose the statement with this secret, or as it can be shown."""
        yield compose("ALTER ROLE {} PASSWORD {}", self.role, sql.Literal(None if self.clear else secret))

    def describe_irreversible(self) -> str:
        return f"role {self.role.name} {'has no password' if self.clear else 'keeps its new password'}"

    def diff(self) -> Sides:
        return None if self.created else {}, {"password": "(removed)" if self.clear else "(changed)"}


# ---- memberships -----------------------------------------------------------------------------------------------------


class _Membership(Change):
    group: RoleRef
    member: RoleRef
    grantor: RoleRef | None
    diff_section = "memberships"
    locks = ("group",)
    locks_since = 16

    def get_subject(self) -> Subject:
        return self.member, "role", None, self.group.name

    def list_named_roles(self) -> Roles:
        return self.group, self.member, self.grantor


@dataclass(frozen=True)
class AddMember(_Membership):
    """Grant a membership, or raise options of one.

    ``options``: those that the statement names (``admin``, ``inherit``, ``set``). ``grantor``: only if the statement
    has to name it. ``exists``: the role is a member already. ``raised``: the options that it gains; none if the grant
    only replaces one that is revoked. ``unfounded``: the roles that give the admin login ADMIN OPTION on the group, if
    it keeps none of it.
    """

    group: RoleRef
    member: RoleRef
    options: Mapping[str, bool]
    source: str = field()
    grantor: RoleRef | None = None
    exists: bool = False
    raised: frozenset[str] = frozenset()
    lost_admins: tuple[RoleRef, ...] = ()
    database: str | None = None

    result_name = "grant_membership"

    def explain(self) -> Reason:
        if self.exists and not self.raised:
            return "replaces a membership that is revoked", ()
        return super().explain()

    def diff(self) -> Sides:
        name, raised = self.member.name, sorted(self.raised)
        if raised:
            return {name: dict.fromkeys(raised, False)}, {name: dict.fromkeys(raised, True)}
        unusual = {option: value for option, value in self.options.items() if value == (option == "admin")}
        return None, None if self.exists else {name: unusual}


@dataclass(frozen=True)
class RemoveMember(_Membership):
    """Revoke a membership that one grantor gave, or with ``option`` only that option.

    ``grantor``: None before PostgreSQL 16, which keeps one row for each member. ``claimed``: the manifest says who
    belongs to the group; otherwise the membership is only reported. ``automatic``: PostgreSQL granted it to the creator
    of the group. ``replaced``: a membership by another grantor remains, and ``lowered`` are the options that it lacks.
    ``early``: it has to go before others are added, because they would be circular with it. ``depth``: the number of
    grantors above this one. ``late``: revokes with a higher number run later, because the admin login acts through this
    membership until then. ``lent``: it was lent.
    """

    group: RoleRef
    member: RoleRef
    grantor: RoleRef | None
    option: str | None = None
    claimed: bool = True
    automatic: bool = False
    replaced: bool = False
    lowered: frozenset[str] = frozenset()
    early: bool = False
    depth: int = 0
    late: int = 0
    entry_expired: bool = False
    record_expired: bool = False
    temporary: bool = False
    #: Whether the row has the SET option (PostgreSQL 16 and later).
    settable: bool = field(default=False, compare=False)
    source: str = ""
    database: str | None = None

    result_name = "revoke_membership"
    only_adds = False
    purpose = "not declared: "

    def explain(self) -> Reason:
        if self.replaced:
            return "replaced by the same membership of another grantor", ()
        return super().explain()

    def diff(self) -> Sides:
        stays = self.replaced or self.option is not None
        lost = sorted(self.lowered) if self.option is None else [self.option]
        before = {self.member.name: dict.fromkeys(lost, True)}
        after = {self.member.name: dict.fromkeys(lost, False)}
        return before if lost or not stays else None, after if lost and stays else None


# ---- schemas ---------------------------------------------------------------------------------------------------------


class _SchemaChange(Change):
    name: str
    owner: RoleRef | None
    diff_section = "schemas"
    locks = ("owner",)

    def get_subject(self) -> Subject:
        return self.owner, "schema", None, self.name


@dataclass(frozen=True)
class CreateSchema(_SchemaChange):
    """Create a schema. Without ``owner`` it belongs to the admin login."""

    name: str
    owner: RoleRef | None
    source: str = field()
    run_as: RoleRef | None = None

    result_name = "create_schema"

    def to_sql(self) -> Iterator[Any]:
        if self.owner is None:
            yield compose("CREATE SCHEMA {}", self.name)
        else:
            yield compose("CREATE SCHEMA {} AUTHORIZATION {}", self.name, self.owner)

    def diff(self) -> Sides:
        return None, {"owner": self.owner.name} if self.owner else {}


@dataclass(frozen=True)
class AlterSchemaOwner(_SchemaChange):
    """Give a schema another owner."""

    oid: int
    name: str
    owner: RoleRef
    before: RoleRef
    source: str = field()
    run_as: RoleRef | None = None

    result_name = "alter_schema_owner"
    only_adds = False

    def to_sql(self) -> Iterator[Any]:
        yield compose("ALTER SCHEMA {} OWNER TO {}", self.name, self.owner)

    def diff(self) -> Sides:
        return {"owner": self.before.name}, {"owner": self.owner.name}


# ---- privileges (planner/sql/ composes their statements, because many changes share one) -----------------------------


class Target(NamedTuple):
    """What a privilege is on: objects of one kind, schema and owner. ``columns``: only these columns of each."""

    kind: str
    schema: str | None
    objects: tuple[Object, ...]
    owner: RoleRef
    columns: tuple[str, ...] = ()
    extension: bool = False


def _explain_revoke(explicit: bool, sources: Sequence[str]) -> Reason:
    if explicit:
        return "", sources
    managed_by = ", ".join(sources).replace(", and ", " and ")
    return f"not declared, and managed by {managed_by}" if managed_by else "not declared", ()


@dataclass(frozen=True)
class Grant(Change):
    """Grant privileges on objects.

    ``upgrade``: the role has them, and only the grant option is new. ``again``: the role has them and keeps them, but
    another statement of the plan revokes them too. ``late``: after the revokes, one of which would revoke this too.
    ``lent``: only until a revoke has run that needs it. ``sources``: the rules that ask for it.
    """

    target: Target
    grantee: RoleRef
    privileges: frozenset[str] = field()
    with_grant_option: bool = False
    upgrade: bool = False
    compensating: bool = False
    late: bool = False
    transient: bool = False
    run_as: RoleRef | None = None
    database: str | None = None
    sources: tuple[str, ...] = field(default=(), compare=False)

    result_name = "grant"
    locks = ("grantee",)

    def explain(self) -> Reason:
        if self.transient:
            return "only until the revoke that needs it has run", ()
        if self.compensating:
            return "keeps what another statement revokes too", ()
        return super().explain()

    def list_named_roles(self) -> Roles:
        return (self.grantee,)


@dataclass(frozen=True)
class Revoke(Change):
    """Revoke privileges on objects that one grantor gave, or with ``option_only`` just their grant option.

    ``explicit``: the manifest says ``state: absent`` or, with ``option_only``, ``with_grant_option: false``; otherwise
    it does not declare them. ``depth``: the number of grantors between the owner and this one.
    ``cascade``: with ``option_only``, also revoke what the grantee granted to
    others. ``again``: it only ends a grant that the plan itself needed for a moment. ``covered``: another statement of
    the plan does it. ``early``: before the grants, which need the room in the ACL. ``sources``: the rules that ask for
    it, or what makes the object managed.
    """

    target: Target
    grantee: RoleRef
    privileges: frozenset[str] = field()
    grantor: RoleRef
    option_only: bool = False
    explicit: bool = False
    run_as: RoleRef | None = None
    depth: int = 0
    cascade: bool = False
    compensating: bool = False
    covered: bool = False
    early: bool = False
    database: str | None = None
    #: Whether a rule says that no other role may have the privileges.
    exclusive: bool = False
    entry_expired: bool = False
    record_expired: bool = False
    sources: tuple[str, ...] = field(default=(), compare=False)

    result_name = "revoke"
    only_adds = False

    def explain(self) -> Reason:
        if self.compensating:
            return "so that another statement can run", ()
        return _explain_revoke(self.explicit, self.sources)

    def list_named_roles(self) -> Roles:
        return self.grantee, None if self.grantor.oid == self.target.owner.oid else self.grantor


@dataclass(frozen=True)
class TransientUsage(Change):
    """Let a role use a schema while statements run as this role. ``run_as``: the schema's owner, if the admin login has
    to switch to it for that.
    """

    role: RoleRef
    schema: str
    run_as: RoleRef | None = None

    purpose = "only for the statements that need it"
    locks = ("role",)


class _DefaultChange(Change):
    owner: RoleRef
    schema: str | None
    kind: str
    grantee: RoleRef
    locks = ("owner", "grantee")

    def get_subject(self) -> Subject:
        return self.grantee, self.kind, self.schema, None

    def list_named_roles(self) -> Roles:
        return self.owner, self.grantee


@dataclass(frozen=True)
class GrantDefault(_DefaultChange):
    """Grant default privileges on what ``owner`` creates, in one schema or, without ``schema``, everywhere.

    ``upgrade``: only the grant option is new. ``optional``: the run goes on if the admin login may not do it.
    ``sources``: the rules that ask for it.
    """

    owner: RoleRef
    schema: str | None
    kind: str
    grantee: RoleRef
    privileges: frozenset[str] = field()
    with_grant_option: bool = False
    upgrade: bool = False
    optional: bool = False
    run_as: RoleRef | None = None
    sources: tuple[str, ...] = field(default=(), compare=False)

    result_name = "grant_default_privilege"


@dataclass(frozen=True)
class RevokeDefault(_DefaultChange):
    """Revoke default privileges, or with ``option_only`` just their grant option.

    ``explicit``: as for Revoke. ``claimed``: the manifest declares default privileges of this owner and schema;
    otherwise these are only reported. ``ended``: the time of the line that gave them is over. ``optional``: as for
    GrantDefault. ``sources``: the rules that ask for it, or what makes them managed.
    """

    owner: RoleRef
    schema: str | None
    kind: str
    grantee: RoleRef
    privileges: frozenset[str] = field()
    option_only: bool = False
    explicit: bool = False
    claimed: bool = True
    entry_expired: bool = False
    optional: bool = False
    run_as: RoleRef | None = None
    sources: tuple[str, ...] = field(default=(), compare=False)

    result_name = "revoke_default_privilege"
    only_adds = False

    def explain(self) -> Reason:
        return _explain_revoke(self.explicit, self.sources)


# ---- roles that go ---------------------------------------------------------------------------------------------------


class _Retirement(RoleChange):
    diff_section = "retirements"

    def _where(self) -> str:
        return f" in database {self.database}" if self.database else ""


def describe_objects(kind: str, schema: str | None, names: Sequence[str]) -> str:
    """Describe objects of one kind and schema: a few by name, more by their number."""
    if len(names) <= FEW_OBJECTS:
        return f"{kind} {', '.join(names)}"
    return f"{kind} {schema}.* ({len(names)})" if schema else f"{kind} * ({len(names)})"


class ReassignedCode(NamedTuple):
    """Similar objects that run code with the rights of their owner, and the roles that can use them. Otherwise as for
    ``Code``.
    """

    kind: str
    schema: str | None
    names: tuple[str, ...]
    users: tuple[str, ...] | None
    elevates: bool

    def __str__(self) -> str:
        return describe_objects(self.kind, self.schema, self.names) + self._describe_users()

    def describe_all(self) -> str:
        """Return the description with the name of every object."""
        return f"{self.kind} {', '.join(self.names)}{self._describe_users()}"

    def _describe_users(self) -> str:
        return f" for {', '.join(self.users)}" if self.users else ""


@dataclass(frozen=True)
class ReassignOwned(_Retirement):
    """Give what a role owns to its heir: everything in one database, and the databases and tablespaces that it owns.

    ``code``: the objects that will run with the heir's rights; ``mark``: a hash of what they do. ``stronger``: what the
    heir can do and the role cannot.
    """

    role: RoleRef
    new_owner: RoleRef
    source: str = field()
    database: str | None = None
    code: tuple[ReassignedCode, ...] = ()
    code_hash: str = ""
    escalation: str | None = None

    result_name = "reassign_owned"
    locks = ("new_owner",)

    @classmethod
    def compose_all(cls, changes: Sequence[ReassignOwned]) -> Composed:
        """Compose one statement for each heir."""
        for heir, same in group_by(changes, lambda change: change.new_owner).items():
            statement = compose("REASSIGN OWNED BY {} TO {}", [change.role for change in same], heir)
            code = [str(item) for change in same for item in change.code]
            if code:
                # So that the digest of an approved plan changes with the code and with who can use it.
                marks = ", ".join(change.code_hash for change in same if change.code_hash)
                words = f"can run with the rights of {heir.name}: {join_names(code, comma='; ')} ({marks})"
                statement = compose("{} {}", statement, make_comment(words))
            yield statement, same

    def describe_irreversible(self) -> str:
        return f"what role {self.role.name} owned{self._where()} belongs to {self.new_owner.name}"

    def diff(self) -> Sides:
        code = {"runs_with_its_rights": [item.describe_all() for item in self.code]} if self.code else {}
        return None, {"reassign_owned_to": self.new_owner.name, **code}


@dataclass(frozen=True)
class DropOwned(_Retirement):
    """Revoke all privileges and default privileges of a role, and drop its user mappings and what it still owns.

    ``policies``: row-level security policies that only apply to this role and are dropped too (``name on
    schema.table``). ``destroyed``: the objects that the role owns and that have no heir; ``destroyed_count``: the
    number of all; ``destroyed_mark``: a hash of them, if the statement names only some.
    """

    role: RoleRef
    source: str = field()
    policies: tuple[str, ...] = ()
    destroyed: tuple[str, ...] = ()
    destroyed_count: int = 0
    destroyed_hash: str = ""
    database: str | None = None

    result_name = "drop_owned"

    def to_sql(self) -> Iterator[Any]:
        notes = []
        if self.policies:
            notes.append(f"deletes policies: {join_names(self.policies)}")
        if self.destroyed_count:
            # The digest of an approved plan is valid for exactly these objects, including those without a name here.
            others = f" ({self.destroyed_hash})" if self.destroyed_hash else ""
            notes.append(f"destroys: {join_names(self.destroyed, self.destroyed_count)}{others}")
        # One role at a time: a list fails if one of them granted something to another.
        statement = compose("DROP OWNED BY {}", self.role)
        yield compose("{} {}", statement, make_comment("; ".join(notes))) if notes else statement

    def describe_irreversible(self) -> str:
        lost = [f"policy {policy}" for policy in self.policies]
        if self.destroyed_count:
            lost.append(join_names(self.destroyed, self.destroyed_count))
        also = f", and so are: {', '.join(lost)}" if lost else ""
        return f"the privileges of role {self.role.name}{self._where()}, and those it granted, are gone{also}"

    def diff(self) -> Sides:
        lost = {"policies": self.policies, "objects": self.destroyed}
        return {name: value for name, value in lost.items() if value} or None, None


@dataclass(frozen=True)
class DropRole(RoleChange):
    """Drop a role. ``terminate``: end its sessions after the commit. ``everywhere``: other databases are emptied of it
    first.
    """

    role: RoleRef
    source: str = field()
    terminate_sessions: bool = False
    in_all_databases: bool = False

    result_name = "drop_role"
    only_adds = False
    locks = ("role",)

    @classmethod
    def compose_all(cls, changes: Sequence[DropRole]) -> Composed:
        """Compose statements that each drop many roles."""
        for start in range(0, len(changes), BATCH):
            part = changes[start : start + BATCH]
            statement = compose("DROP ROLE {}", [change.role for change in part])
            ended = [change.role.name for change in part if change.terminate_sessions]
            if ended:
                statement = compose("{} {}", statement, make_comment(f"ends the sessions of {', '.join(ended)}"))
            yield statement, part

    def describe_irreversible(self) -> str:
        return f"role {self.role.name} is dropped with its attributes, password, settings, comment and memberships"

    def diff(self) -> Sides:
        return {}, None


#: Changes of memberships, of privileges on objects, and of default privileges.
MemberChange = Union[AddMember, RemoveMember]
PrivilegeChange = Union[Grant, Revoke]
DefaultChange = Union[GrantDefault, RevokeDefault]


# ---- plans -----------------------------------------------------------------------------------------------------------


@dataclass(frozen=True)
class SkippedChange:
    """A change that the run does not make, with the reason: see ``filters.py``."""

    change: Change
    reason: str


@dataclass(frozen=True)
class Plan:
    """The changes that a run makes, and those that it does not make.

    ``suppressed``: revokes that ``privilege_reconciliation: additive`` of a role prevents. ``withheld``: what the run
    leaves alone for other reasons. ``managed``: what makes each schema managed. ``ready``: roles that no longer need
    the override. ``state_changes``: the writes to the state store. ``scheduled_revokes``: existing access that they
    will make expire earlier.
    """

    changes: tuple[Change, ...] = ()
    suppressed: tuple[Revoke | RevokeDefault, ...] = ()
    skipped: tuple[SkippedChange, ...] = ()
    warnings: tuple[str, ...] = ()
    managed: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    unneeded_overrides: tuple[str, ...] = ()
    state_changes: tuple[StateChange, ...] = ()
    scheduled_revokes: tuple[Change, ...] = ()


def select_sent_passwords(changes: Sequence[object]) -> Sequence[SetPassword]:
    """Return the changes that set a password, without those that remove one."""
    return [change for change in changes if isinstance(change, SetPassword) and not change.clear]


def count_privileges(change: PrivilegeChange | DefaultChange) -> int:
    """Count the privileges of a change: privileges times objects times columns."""
    if isinstance(change, (GrantDefault, RevokeDefault)):
        return len(change.privileges)
    return len(change.privileges) * len(change.target.objects) * max(1, len(change.target.columns))
