# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Hold what the inspection reads from the catalog, as plain data joined by OID."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime
from typing import NamedTuple

from ..common.privileges import BOOTSTRAP_OID, PUBLIC_OID
from ..common.timestamps import EPOCH, INFINITY, Timestamp
from .acl import Acl
from .dependencies import OpenSession, RoleDependencies


class RoleRef(NamedTuple):
    """A role by OID and name. Roles that the run will create have negative OIDs."""

    oid: int
    name: str


#: The pseudo-role PUBLIC.
PUBLIC_REF = RoleRef(PUBLIC_OID, "PUBLIC")


@dataclass(frozen=True)
class Role:
    """A row of pg_roles. NULL in ``valid_until`` becomes ``infinity``, which means the same.

    ``config``: the settings for all databases.
    """

    oid: int
    name: str
    superuser: bool = False
    inherit: bool = True
    createrole: bool = False
    createdb: bool = False
    login: bool = False
    replication: bool = False
    bypassrls: bool = False
    connection_limit: int = -1
    valid_until: Timestamp = INFINITY
    comment: str | None = None
    config: Mapping[str, str] = field(default_factory=dict)

    @property
    def ref(self) -> RoleRef:
        return RoleRef(self.oid, self.name)


#: The options of a membership. Before PostgreSQL 16 there is only the first.
MEMBERSHIP_OPTIONS = ("admin", "inherit", "set")


@dataclass(frozen=True)
class Membership:
    """A row of pg_auth_members. Before PostgreSQL 16, ``inherit`` and ``set`` are None."""

    group: int
    member: int
    grantor: int
    admin: bool
    inherit: bool | None = None
    set: bool | None = None

    @property
    def key(self) -> tuple[int, int, int | None]:
        """What identifies the row: group, member and, from PostgreSQL 16 on, grantor."""
        return self.group, self.member, None if self.inherit is None else self.grantor

    @property
    def options(self) -> frozenset[str]:
        """The options that the row gives."""
        return frozenset(name for name in MEMBERSHIP_OPTIONS if getattr(self, name))

    @property
    def automatic(self) -> bool:
        """Whether the row looks like the one that PostgreSQL 16 gives the creator of a role."""
        return self.grantor == BOOTSTRAP_OID and self.admin and self.inherit is False and self.set is False

    @property
    def self_granted(self) -> bool:
        """Whether the member granted this to itself, as ``createrole_self_grant`` does (PostgreSQL 16)."""
        return self.inherit is not None and self.grantor == self.member

    def with_options(self, options: Mapping[str, bool]) -> Membership:
        """Return the row after a GRANT or REVOKE of some options."""
        return replace(
            self,
            admin=options.get("admin", self.admin),
            inherit=options.get("inherit", self.inherit),
            set=options.get("set", self.set),
        )


class Object(NamedTuple):
    """An object. Only routines have ``arguments``: their input types, as GRANT takes them. ``overloaded``: the schema
    has another routine of this name.
    """

    oid: int
    name: str
    arguments: str | None = None
    overloaded: bool = False

    @property
    def label(self) -> str:
        """The name as in the manifest, without the schema."""
        return self.name if self.arguments is None else f"{self.name}({self.arguments})"


@dataclass(frozen=True)
class ObjectList:
    """The objects of a group. They are only decoded if the plan has to name them.

    ``text`` is JSON: a list of [oid, name] or [oid, name, arguments], or names by OID.
    """

    count: int
    text: str
    _decoded: list[Object] = field(default_factory=list, compare=False, repr=False)

    @classmethod
    def of(cls, objects: Iterable[Object]) -> ObjectList:
        """Make members of decoded objects."""
        decoded = sorted(objects)
        return cls(len(decoded), "", decoded)

    def objects(self) -> list[Object]:
        """Return the objects, sorted by OID."""
        if not self._decoded and self.count:
            items = json.loads(self.text)
            if isinstance(items, dict):
                items = [(int(oid), name) for oid, name in items.items()]
            self._decoded.extend(sorted(Object(*item) for item in items))
        return self._decoded


@dataclass(frozen=True)
class ObjectGroup:
    """Objects of one schema and kind with the same owner and the same ACL.

    ``schema``: an OID, None for kinds outside schemas. ``column``: the name of the column that the ACL is for, None if
    it is for the objects. ``extension``: whether the objects belong to an extension.
    """

    kind: str
    schema: int | None
    owner: int
    acl: Acl
    members: ObjectList
    extension: bool = False
    column: str | None = None


@dataclass(frozen=True)
class Schema:
    """A row of pg_namespace. Schemas that the run will create have negative OIDs."""

    oid: int
    name: str
    owner: int
    acl: Acl


@dataclass(frozen=True)
class Database:
    """A row of pg_database."""

    oid: int
    name: str
    owner: int
    acl: Acl


@dataclass(frozen=True)
class DefaultAcl:
    """A row of pg_default_acl. ``schema``: an OID, None for default privileges in all schemas."""

    owner: int
    schema: int | None
    kind: str
    acl: Acl


class Trigger(NamedTuple):
    """A trigger whose function belongs to another role (the ``author``) than its table.

    ``rows``: grantee, privilege and grantor of each entry in the table's ACL. ``drop``: the statement that drops the
    trigger.
    """

    author: int
    function: str
    table: int
    schema: int
    owner: int
    rows: frozenset[tuple[int, str, int]]
    drop: str


class ViewUse(NamedTuple):
    """What a view uses. It acts with the rights of its owner, or with ``security_invoker`` with those of its user.

    ``schema``: its OID. ``updatable``: bits as pg_relation_is_updatable() returns them, without and with triggers.
    ``relations``: all that its query and rules mention: OID, the schema's OID, and the columns. ``instead``: the bits
    of the commands that an INSTEAD trigger or rule handles. ``sources``: the columns that its query reads, by relation.
    """

    view: int
    schema: int
    security_invoker: bool
    updatable: tuple[int, int]
    relations: tuple[tuple[int, int, tuple[str, ...]], ...]
    instead: int = 0
    sources: Mapping[int, tuple[str, ...]] = {}


class Clause(NamedTuple):
    """The USING or WITH CHECK expression of a policy, with the functions that it calls and the columns that it reads
    from other relations.
    """

    always_true: bool
    functions: tuple[int, ...]
    relations: Mapping[int, tuple[str, ...]]


class RowPolicy(NamedTuple):
    """A row of pg_policy. As in PostgreSQL, ``check`` falls back to ``using``."""

    name: str
    commands: tuple[str, ...]
    permissive: bool
    roles: tuple[int, ...]
    using: Clause | None
    check: Clause | None


class RowSecurity(NamedTuple):
    """The policies of a table that has row security enabled. ``forced``: they also apply to its owner."""

    forced: bool
    policies: tuple[RowPolicy, ...]


class ForeignKeyCheck(NamedTuple):
    """The table that a foreign key queries, and the name of the constraint."""

    queried: int
    name: str


class RelationCall(NamedTuple):
    """A function that a relation's own definition calls.

    Attributes:
        function: The OID of the function.
        caller_type: The type of the calling object, such as ``constraint``, ``index`` or ``partition_key``.
        caller_name: Its name, or None for a partition key.
    """

    function: int
    caller_type: str
    caller_name: str | None


class CodeUse(NamedTuple):
    """What code in the database uses, by OID.

    Attributes:
        views: All views.
        trigger_functions: Functions that only triggers call.
        referenced: Functions and relations that stored expressions use, which takes no USAGE on their schemas.
        relation_calls: By relation and privilege, each function that the statement calls, and what calls it.
        function_calls: By function, each function that it calls, and whether it does so as its owner.
        foreign_keys: By table and privilege, the checks that the statement runs.
        row_security: By table.
        parents: By table, each table that it inherits from, and whether it is a partition of that table.
    """

    views: tuple[ViewUse, ...] = ()
    trigger_functions: frozenset[int] = frozenset()
    referenced: frozenset[int] = frozenset()
    relation_calls: Mapping[tuple[int, str], list[RelationCall]] = {}
    function_calls: Mapping[int, list[tuple[int, bool]]] = {}
    foreign_keys: Mapping[tuple[int, str], list[ForeignKeyCheck]] = {}
    row_security: Mapping[int, RowSecurity] = {}
    parents: Mapping[int, list[tuple[int, bool]]] = {}


@dataclass(frozen=True)
class Setting:
    """A parameter that the server knows, with its context in pg_settings.

    ``granted``: whether the admin login has SET on it (PostgreSQL 15).
    """

    name: str
    context: str
    granted: bool = False


#: How many locks a run takes on catalogs (measured). Each session keeps about max_locks_per_transaction of them outside
#: the table.
_CATALOG_LOCKS = 140


class LockTable(NamedTuple):
    """The size of the server's lock table: ``each`` (max_locks_per_transaction) times ``transactions`` (max_connections
    + max_prepared_transactions).

    ``processes``: how many processes of the server itself also have locks in it. Before PostgreSQL 19 it is None, and
    the table can grow.
    """

    per_transaction: int = 64
    transactions: int = 100
    processes: int | None = None

    @property
    def locks(self) -> int:
        return self.per_transaction * self.transactions

    @property
    def capacity(self) -> int:
        """The most locks that fit into the table. If it can grow, more may fit."""
        if self.processes is None:
            return 2 * self.locks
        own = max(0, _CATALOG_LOCKS - self.per_transaction)
        return self.per_transaction * (self.transactions + self.processes) - own


#: The minor releases of November 2026: since then REASSIGN OWNED asks for all that ALTER ... OWNER TO asks for
#: (CVE-2026-120146), and DROP OWNED changes policies only on tables of which the admin login has the owner's privileges
#: (CVE-2026-116311).
_CHECKS_OWNERSHIP = {14: 25, 15: 20, 16: 16, 17: 12, 18: 7}


@dataclass(frozen=True)
class Server:
    """The server and the session. ``version``: the major version.

    ``clock``: when the transaction began. ``process``: the process ID of the session.
    """

    version: int
    full_version: str
    database: str
    database_oid: int
    system_identifier: str
    in_recovery: bool
    session_user: int
    current_user: int
    clock: datetime = EPOCH
    process: int = 0
    #: The options in createrole_self_grant (PostgreSQL 16): ``inherit`` and ``set``.
    self_grant: frozenset[str] = frozenset()
    #: What the role in ``pgaudit.role`` is granted gives it no access: it says what the extension pgaudit logs.
    audit_role: str | None = None
    #: Whether a COMMIT waits for standbys, and the login can see which ones are there.
    synchronous: bool = False
    lock_table: LockTable = field(default_factory=LockTable)

    @property
    def checks_ownership(self) -> bool:
        """Whether REASSIGN OWNED and DROP OWNED check the same rights as statements for single objects."""
        minor = re.match(r"\d+\.(\d+)", self.full_version)
        return int(minor.group(1) if minor else 0) >= _CHECKS_OWNERSHIP.get(self.version, 0)


class Identity(NamedTuple):
    """Where a connection leads.

    Attributes:
        system_identifier: That of the cluster, or an empty string if the login may not read it.
        database: The name of the database on the server.
        database_oid: Its OID.
        process: The process ID of the session.
        clock: When the transaction began.
    """

    system_identifier: str
    database: str
    database_oid: int
    process: int
    clock: datetime


@dataclass(frozen=True)
class PasswordFacts:
    """What the run knows about passwords.

    Attributes:
        fingerprints: See ``Records.fingerprints``.
        verifiers: The stored verifiers by role OID, or None if the admin login cannot read them.
        encryption: The server's ``password_encryption``.
        sealing: Whether PL/pgSQL is available to keep passwords out of the server log.
        logs: The settings in ``NESTED_LOGS`` that are on and that the admin login cannot turn off.
    """

    fingerprints: Mapping[str, bytes | None] = field(default_factory=dict, repr=False)
    verifiers: Mapping[int, str | None] | None = field(default=None, repr=False)
    encryption: str = "scram-sha-256"
    sealing: bool = True
    logs: tuple[str, ...] = ()


@dataclass(frozen=True)
class Uninspected:
    """The part of the catalog outside the inspected schemas that concerns the declared roles.

    Attributes:
        groups: The objects on which one of these roles has an ACL entry, except for schemas and databases.
        owners: The OIDs of each schema and each of these roles that owns an object in it.
    """

    groups: tuple[ObjectGroup, ...] = ()
    owners: frozenset[tuple[int, int]] = frozenset()


@dataclass(frozen=True)
class Snapshot:
    """What an inspection has read. ``schemas`` has all schemas, ``groups`` only the objects of inspected ones."""

    server: Server
    roles: Mapping[int, Role]
    memberships: tuple[Membership, ...]
    schemas: Mapping[int, Schema]
    databases: Mapping[int, Database]
    groups: tuple[ObjectGroup, ...] = ()
    #: Objects outside schemas that rules name, one group each. Schemas and databases have their own fields.
    named: tuple[ObjectGroup, ...] = ()
    default_acls: tuple[DefaultAcl, ...] = ()
    triggers: tuple[Trigger, ...] = ()
    #: Only read if a plan changes something, or for an explanation.
    code_use: CodeUse = field(default_factory=CodeUse)
    #: How many columns tables have, by OID. Only those are here of which a column has or gets an ACL.
    column_counts: Mapping[int, int] = field(default_factory=dict)
    passwords: PasswordFacts = field(default_factory=PasswordFacts)
    #: The server's parameters by their names in lower case; empty if the manifest declares no settings. Unknown ones
    #: with a dot in their names are only here if SET on them is granted. Their context is ``custom``.
    settings: Mapping[str, Setting] = field(default_factory=dict)
    #: Sessions whose role no longer exists.
    stray_sessions: tuple[OpenSession, ...] = ()
    #: What belongs to the roles that the run may drop.
    role_dependencies: RoleDependencies = field(default_factory=RoleDependencies)
    #: The states of other databases in which these roles own something, by name; and why others could not be read.
    other_databases: Mapping[str, Snapshot] = field(default_factory=dict)
    unreadable_databases: Mapping[str, str] = field(default_factory=dict)
    #: Only read if the run reports undeclared privileges outside managed schemas.
    uninspected: Uninspected | None = None
    _names: dict[str, int] = field(default_factory=dict, compare=False, repr=False)
    _schema_names: dict[str, int] = field(default_factory=dict, compare=False, repr=False)

    def role_oid(self, name: str) -> int | None:
        """Return the OID of a role, or None."""
        if not self._names and self.roles:
            self._names.update((role.name, role.oid) for role in self.roles.values())
        return self._names.get(name)

    def schema_named(self, name: str) -> Schema | None:
        """Return the schema with this name, or None."""
        if not self._schema_names and self.schemas:
            self._schema_names.update((schema.name, schema.oid) for schema in self.schemas.values())
        oid = self._schema_names.get(name)
        return None if oid is None else self.schemas[oid]

    def ref(self, oid: int) -> RoleRef:
        """Return a role by its OID. If it no longer exists, its name is the OID, as in PostgreSQL's own output."""
        if oid == PUBLIC_OID:
            return PUBLIC_REF
        role = self.roles.get(oid)
        return role.ref if role else RoleRef(oid, str(oid))

    @property
    def database(self) -> Database:
        """The connected database."""
        return self.databases[self.server.database_oid]

    @property
    def running_as(self) -> frozenset[int]:
        """The roles that the run acts as: the login, and ``session_role`` if it is set."""
        return frozenset((self.server.session_user, self.server.current_user))

    def with_roles(self, roles: Iterable[Role], memberships: Iterable[Membership] = ()) -> Snapshot:
        """Return the state with more roles and memberships, or with changed roles."""
        return replace(
            self,
            roles={**self.roles, **{role.oid: role for role in roles}},
            memberships=(*self.memberships, *memberships),
            _names={},
        )

    def with_fingerprints(self, fingerprints: Mapping[str, bytes | None]) -> Snapshot:
        """Return the state with these password fingerprints, by role name."""
        return replace(self, passwords=replace(self.passwords, fingerprints=fingerprints))

    def with_schemas(self, schemas: Iterable[Schema]) -> Snapshot:
        """Return the state with more schemas, or with changed ones."""
        return replace(self, schemas={**self.schemas, **{schema.oid: schema for schema in schemas}}, _schema_names={})
