# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Describe a server by names, without OIDs or a connection, for tests of the planner."""

from __future__ import annotations

import itertools
import json
from collections.abc import Iterable, Sequence
from typing import Any

from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.access.planned import PlannedAccess
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.analysis.guards.access_loss import (
    AccessLossGuard,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.analysis.warnings.collect import add_warnings
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.privileges import (
    BOOTSTRAP_OID,
    PUBLIC_OID,
    is_system_schema,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.timestamps import EPOCH
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model import changes as model
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.acl import Acl, Entry, default_acl
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.changes import (
    Change,
    Grant,
    Plan,
    Revoke,
    Target,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.code_use import CodeUse
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.desired_state import DesiredState
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.inheritance import (
    Family,
    Inheritance,
    Parent,
    TableName,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.objects import (
    DatabaseRow,
    DefaultAcl,
    Object,
    ObjectGroup,
    ObjectList,
    Schema,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.options import PolicyOptions
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.policy import Policy
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.roles import (
    PUBLIC_REF,
    Membership,
    Role,
    RoleRef,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.server import Server, Setting
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.snapshot import Snapshot
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.decision import Decision
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.diff.privileges.bound_entries import (
    Lookups,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.diff.schema_patterns import (
    expand_schema_patterns,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.diff.scope import Scope, compute_scope
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.plan import make_plan
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.sql.order import compose_statements
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.planner.sql.privileges import count_inventory
from ansible_collections.pg_access.reconcile.tests.support.unit.arguments import read_policy

#: Grantee name, privilege (followed by an asterisk for the grant option), and grantor name.
Held = tuple[str, str, str]


class World:
    """A simulated server. Naming a role creates it, and ``postgres`` is the bootstrap superuser."""

    def __init__(
        self, version: int = 17, *, admin_login: str = "postgres", login: str | None = None, owner: str = "postgres"
    ) -> None:
        self.version = version
        self._numbers = itertools.count(100)
        self._roles: dict[str, Role] = {"postgres": Role(BOOTSTRAP_OID, "postgres", superuser=True, login=True)}
        self._memberships: list[Membership] = []
        self._schemas: dict[str, Schema] = {}
        self._databases: dict[str, DatabaseRow] = {}
        self._groups: list[ObjectGroup] = []
        self._named: list[ObjectGroup] = []
        self._defaults: list[DefaultAcl] = []
        self._families: list[Family] = []
        self.database("app", owner)
        self._executor, self._login = admin_login, login or admin_login
        self._settings: dict[str, Setting] = {}
        self.clock = EPOCH

    # Server state

    def role(self, name: str, **attributes: Any) -> RoleRef:
        """Create a role with these attributes."""
        self._roles[name] = Role(next(self._numbers), name, **attributes)
        return self._roles[name].ref

    def ref(self, name: str) -> RoleRef:
        """Return the reference by which changes identify this role."""
        if name == "PUBLIC":
            return PUBLIC_REF
        return self._roles[name].ref if name in self._roles else self.role(name)

    def oid(self, name: str) -> int:
        oid: int = self.ref(name).oid
        return oid

    def member(
        self,
        member: str,
        group: str,
        *,
        by: str = "postgres",
        admin: bool = False,
        inherit: bool = True,
        set: bool = True,  # noqa: A002
    ) -> None:
        """Add a membership. Options other than ADMIN need PostgreSQL 16 or later."""
        options = (inherit, set) if self.version >= 16 else (None, None)
        self._memberships.append(Membership(self.oid(group), self.oid(member), self.oid(by), admin, *options))

    def entries(self, *held: Held) -> dict[Entry, bool]:
        return {Entry(self.oid(who), what.rstrip("*"), self.oid(by)): what.endswith("*") for who, what, by in held}

    def acl(self, kind: str, owner: str, *held: Held) -> Acl:
        """Return an ACL with the owner's default privileges and these entries."""
        built_in = default_acl(kind, self.oid(owner), self.version).entries
        own = {entry: option for entry, option in built_in.items() if entry.grantee != PUBLIC_OID}
        return Acl({**own, **self.entries(*held)})

    def bare(self, *held: Held) -> Acl:
        """Return an ACL with only these entries."""
        return Acl(self.entries(*held))

    def database(self, name: str, owner: str = "postgres", *held: Held) -> DatabaseRow:
        found = self._databases.get(name)
        oid = found.oid if found else next(self._numbers)
        self._databases[name] = DatabaseRow(oid, name, self.oid(owner), self.acl("database", owner, *held))
        return self._databases[name]

    def schema(self, name: str, owner: str = "postgres", *held: Held) -> Schema:
        self._schemas[name] = Schema(next(self._numbers), name, self.oid(owner), self.acl("schema", owner, *held))
        return self._schemas[name]

    def objects(
        self,
        kind: str,
        schema: str | None,
        names: Sequence[str],
        owner: str,
        *held: Held,
        arguments: str | None = None,
        extension: bool = False,
    ) -> tuple[Object, ...]:
        """Create equivalent objects. If the schema does not exist yet, it is created with the same owner."""
        if schema is not None and schema not in self._schemas:
            self.schema(schema, owner)
        found = tuple(Object(next(self._numbers), name, arguments) for name in names)
        place = None if schema is None else self._schemas[schema].oid
        group = ObjectGroup(
            kind, place, self.oid(owner), self.acl(kind, owner, *held), ObjectList.of(found), extension=extension
        )
        (self._named if schema is None else self._groups).append(group)
        return found

    def table(self, schema: str, name: str, owner: str, *held: Held) -> Object:
        """Create a table."""
        return self.objects("table", schema, [name], owner, *held)[0]

    def children(self, parent: str, schema: str, names: Sequence[str], *held: Held) -> tuple[Object, ...]:
        """Create partitions of the table ``schema.name``, with its owner. Tables that exist only gain a parent."""
        table = TableName(*parent.split("."))
        group, item = self._list_tables(table.schema)[table.name]
        existing = self._list_tables(schema) if schema in self._schemas else {}
        above = Parent(item.oid, table, group.owner, group.extension)
        self._families.append(Family(above, schema, json.dumps(list(names))))
        created = [name for name in names if name not in existing]
        return self.objects("table", schema, created, self.state.ref(group.owner).name, *held) if created else ()

    def _list_tables(self, schema: str) -> dict[str, tuple[ObjectGroup, Object]]:
        tables = {}
        for group in self._groups:
            if group.schema == self._schemas[schema].oid and group.column is None:
                tables.update({item.name: (group, item) for item in group.members.objects()})
        return tables

    def column(self, schema: str, table: Object, column: str, owner: str, *held: Held) -> None:
        """Set the ACL of a table's column."""
        place, who = self._schemas[schema].oid, self.oid(owner)
        self._groups.append(ObjectGroup("table", place, who, self.bare(*held), ObjectList.of([table]), column=column))

    def setting(self, name: str, context: str = "user", granted: bool = False) -> None:
        """Define a configuration parameter on the server."""
        self._settings[name.lower()] = Setting(name, context, granted)

    def default(self, owner: str, schema: str | None, kind: str, *held: Held) -> None:
        """Create a pg_default_acl row.

        A per-schema row has only these entries, and a global one also has the owner's.
        """
        place = None if schema is None else self._schemas[schema].oid
        acl = self.bare(*held) if schema is not None else self.acl(kind, owner, *held)
        self._defaults.append(DefaultAcl(self.oid(owner), place, kind, acl))

    @property
    def state(self) -> Snapshot:
        login, admin_login = self.oid(self._login), self.oid(self._executor)
        server = Server(
            self.version,
            f"{self.version}.1",
            "app",
            self._databases["app"].oid,
            "7000",
            False,
            login,
            admin_login,
            self.clock,
        )
        return Snapshot(
            server,
            {role.oid: role for role in self._roles.values()},
            tuple(self._memberships),
            {schema.oid: schema for schema in self._schemas.values()},
            {database.oid: database for database in self._databases.values()},
            tuple(self._groups),
            tuple(self._named),
            tuple(self._defaults),
            settings=dict(self._settings),
            inheritance=Inheritance(self._families),
            subscribed_tables=(),
            extension_schemas={},
            code_use=CodeUse(),
            column_names={},
            database_owners={},
            restricted_grantees=frozenset(),
        )

    # Changes

    def target(self, kind: str, schema: str | None, objects: Sequence[Object], owner: str, *columns: str) -> Target:
        return Target(kind, schema, tuple(objects), self.ref(owner), columns)

    def grant(self, target: Target, grantee: str, *privileges: str, **flags: Any) -> Grant:
        return Grant(target, self.ref(grantee), frozenset(privileges), **flags)

    def revoke(self, target: Target, grantee: str, *privileges: str, by: str | None = None, **flags: Any) -> Revoke:
        grantor = target.owner if by is None else self.ref(by)
        return Revoke(target, self.ref(grantee), frozenset(privileges), grantor, **flags)

    # Planning

    def policy(self, raw: dict[str, Any]) -> DesiredState:
        """Return the manifest's policy. If it omits ``schemas``, all existing schemas are managed."""
        schemas = [{"name": name} for name in self._schemas if not is_system_schema(name)]
        return expand_schema_patterns(read_policy({"schemas": schemas, **raw}), self.state)

    def scope(self, policy: Policy) -> Scope:
        return compute_scope(policy, "app")

    def outcome(self, raw: dict[str, Any], lookups: Lookups | None = None, **options: Any) -> Decision:
        """Plan the manifest, and return the plan together with its problems."""
        policy = self.policy(raw)
        # Naming a role in a manifest does not create it.
        scope = self.scope(policy)
        planning = PolicyOptions(**options)
        return add_warnings(make_plan(policy, self.state, scope, lookups or Lookups(), planning), scope)

    def plan(self, raw: dict[str, Any], lookups: Lookups | None = None, **options: Any) -> Plan:
        """Return the plan for a manifest that must have no problems."""
        outcome = self.outcome(raw, lookups, **options)
        assert not outcome.problems, [problem.text for problem in outcome.problems]
        return outcome.plan

    def sql(self, raw: dict[str, Any], lookups: Lookups | None = None, **options: Any) -> list[str]:
        """Return the plan's statements."""
        return self.written(self.plan(raw, lookups, **options))

    def losses(
        self,
        raw: dict[str, Any],
        *connected: str,
        elsewhere: Sequence[str] = (),
        code: dict[str, str] | None = None,
    ) -> AccessLossGuard:
        """Return the logins that lose access.

        ``connected`` names the logins with a session in this database, and ``elsewhere`` those with one only in another.
        """
        outcome = self.outcome(raw)
        assert not outcome.problems, [problem.text for problem in outcome.problems]
        sessions = {**{self.oid(name): False for name in elsewhere}, **{self.oid(name): True for name in connected}}
        owned = {self.oid(name): routine for name, routine in (code or {}).items()}
        access = PlannedAccess(self.state, outcome.plan.changes)
        return AccessLossGuard(access, outcome.plan, self.policy(raw), sessions, owned)

    def written(self, plan: Plan, **options: Any) -> list[str]:
        return statements(plan.changes, count_inventory(self.state), self.version, **options)


def rule(role: str, privileges: str, kind: str, schema: str | None = None, name: str = "", **keys: Any) -> Any:
    """Return a ``grants`` entry. Privileges are separated by spaces, and ``*`` excludes future objects."""
    if name == "*":
        keys = {"future": False, **keys}
    words = {"schema": schema, "name": name or None}
    place = {"type": kind, **{key: value for key, value in words.items() if value is not None}}
    return {"role": role, "privileges": privileges.split(), "object": place, **keys}


def default(owner: str, schema: str | None, kind: str, role: str, privileges: str, **keys: Any) -> Any:
    """Return a ``default_privileges`` entry."""
    place = {} if schema is None else {"schema": schema}
    return {
        "owner": owner,
        **place,
        "grant": [{"role": role, "privileges": privileges.split(), "on_type": kind, **keys}],
    }


def declared(*names: str, **keys: Any) -> list[dict[str, Any]]:
    """Return ``roles`` entries that all have the same attributes."""
    return [{"name": name, **keys} for name in names]


def statements(changes: Iterable[Change], inventory: Any, version: int, **options: Any) -> list[str]:
    """Return the SQL statements for these changes."""
    return [statement.text for statement in compose_statements(changes, inventory, version, **options)]


def kinds_of_changes() -> list[type[Change]]:
    """Return every kind of change."""
    defined = [value for value in vars(model).values() if isinstance(value, type) and issubclass(value, Change)]
    return [kind for kind in defined if not kind.__subclasses__()]
