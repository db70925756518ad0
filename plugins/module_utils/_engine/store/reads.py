# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Query the state tables. Only ``Store`` calls these functions, after its trust check.

A record names each role by OID and by name. The OID applies in the cluster that wrote the record, so a renamed role
keeps its records and a new role of the same name gets none. After a restore or an upgrade, the name applies.
"""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import timedelta
from itertools import islice
from typing import Any, NamedTuple

from ..catalog.databases import IS_INVALID
from ..common.driver import Connection
from ..common.privileges import BOOTSTRAP_OID, STORE_SCHEMA
from ..common.timestamps import from_microseconds
from ..db.queries import UNSIGNED_AGE, Query, fetch
from ..model.inheritance import TableName
from ..model.policy import TemporaryAccessPolicy
from ..model.records import (
    DEFAULT,
    IMPLIED,
    MEMBERSHIP,
    DirectoryUser,
    Expiry,
    ManagedPassword,
    Records,
    Revocation,
    StoreStatus,
    Subject,
    TemporaryAccess,
)
from ..model.roles import RoleRef
from ..model.server import Identity
from .schema import IS_ORIGINAL_ROW
from .trust import VERSION_QUERY, check_version

_Rows = Sequence[Sequence[Any]]


def _microseconds(column: str) -> str:
    """Return an expression for a timestamp column that depends on neither ``TimeZone`` nor ``DateStyle``."""
    return f"(extract(epoch FROM {column}) * 1000000)::int8"


def _table(name: str) -> str:
    """Return a FROM item ``r`` for a state table, with a column ``local`` that says whether the row's OIDs apply.

    The item has one parameter, the cluster's system identifier.
    """
    # The identifier is empty if the login may not call pg_control_system().
    return f"""(
        SELECT t.*, t.xmin AS written_by, c.same_cluster, c.same_cluster AND {IS_ORIGINAL_ROW} AS local
        FROM {STORE_SCHEMA}.{name} AS t,
             LATERAL (SELECT nullif(t.system_identifier, '') = nullif(%s, '') AS same_cluster) AS c
    ) AS r"""


def _join_role(alias: str, column: str) -> str:
    """Return a join to the row of ``pg_roles`` that a pair of name and OID columns identifies."""
    by_name = f"(SELECT oid FROM pg_roles WHERE rolname = r.{column}::name)"
    return f"LEFT JOIN pg_roles AS {alias} ON {alias}.oid = CASE WHEN r.local THEN r.{column}_oid ELSE {by_name} END"


# The store's transaction was assigned a later ID than the main one and has committed, so the current snapshot lists the
# main transaction for as long as it runs.
_IN_FLIGHT = """
(r.local IS NOT FALSE AND r.transaction_id IN (SELECT pg_snapshot_xip(pg_current_snapshot())::text::int8))
"""

# For databases the name takes precedence, because a restored copy that takes over the name has the same grants.
_DATABASE = """
coalesce((SELECT oid FROM pg_database WHERE datname = r.database::name),
         (SELECT oid FROM pg_database WHERE r.local AND oid = r.database_oid))
"""

_EXPIRIES = f"""
SELECT r.id::text, r.kind, coalesce(u.rolname::text, r.role), coalesce(g.rolname::text, r.object, ''),
       coalesce(r.schema, ''), coalesce(r.column_name, ''), coalesce(r.privilege, ''), {_microseconds("r.until")},
       CASE WHEN r.local AND r.database_oid = %s::oid THEN r.object_oid::int8 END, r.column_number,
       r.revoked_at IS NOT NULL, {_IN_FLIGHT},
       r.role_oid <> 0 AND u.oid IS NULL OR r.kind = 'membership' AND g.oid IS NULL,
       r.local IS FALSE, r.role, coalesce(r.object, ''), r.database, r.database_oid::int8, r.spared_children
FROM {_table("entry_expiry")}
{_join_role("u", "role")}
{_join_role("g", "object")} AND r.kind = 'membership'
WHERE (r.database IS NULL OR {_DATABASE} = %s::oid OR r.database = %s::text)
  AND (r.revoked_at IS NULL OR r.kind = 'role')
ORDER BY r.until, 2, 3, 4, 5, 6, 7
"""

_OVERDUE_DATABASES = f"""
SELECT datname FROM pg_database
WHERE oid IN (SELECT {_DATABASE} FROM {_table("entry_expiry")} WHERE r.until <= now()) AND oid <> %s::oid
  AND NOT {IS_INVALID}
ORDER BY 1
"""

# A record applies to the row that was granted, and after an update to the row of the same grantor. If that grantor can
# no longer be identified, or has not had ADMIN OPTION throughout, its row may have been replaced, and the record
# applies to every row.
_TEMPORARY_ACCESS = f"""
SELECT r.id::text, coalesce(g.rolname::text, r.role), coalesce(u.rolname::text, r.member),
       {_microseconds("r.first_granted_at")}, {_microseconds("r.until")}, {_microseconds("r.revoked_at")},
       r.reason, r.requested_by, r.approved_by, r.row_version,
       ARRAY(SELECT m.grantor::int8 FROM pg_auth_members AS m
             WHERE m.roleid = g.oid AND m.member = u.oid
               AND CASE WHEN original.found THEN m.xmin::text = r.row_version
                        WHEN r.local AND original.grantor_remains THEN m.grantor = r.grantor_oid
                        ELSE true END),
       r.same_cluster IS FALSE OR r.local IS NOT TRUE AND NOT original.found, {_IN_FLIGHT}
FROM {_table("temporary_access")}
{_join_role("g", "role")}
{_join_role("u", "member")}
CROSS JOIN LATERAL (
    SELECT EXISTS (SELECT FROM pg_auth_members AS m
                   WHERE m.roleid = g.oid AND m.member = u.oid AND m.xmin::text = r.row_version) AS found,
           current_setting('server_version_num')::int4 >= 160000
               AND (r.grantor_oid = {BOOTSTRAP_OID} OR EXISTS (
                   SELECT FROM pg_auth_members AS a
                   WHERE a.roleid = g.oid AND a.member = r.grantor_oid AND a.admin_option
                     AND {UNSIGNED_AGE.format(xid="a.xmin")} > {UNSIGNED_AGE.format(xid="r.row_version::xid")}
               )) AS grantor_remains
) AS original
WHERE r.revoked_at IS NULL OR r.revoked_at > now() - interval '1 hour'
ORDER BY r.granted_at
"""

# A session outlasts its role, so the recorded OID applies even if the role has been dropped. Before PostgreSQL 16, a
# temporary membership cannot withhold the SET option.
_REVOCATIONS = f"""
SELECT member_oid::int8, member, group_oid::int8, group_name, {_microseconds("max(revoked_at)")}, allowed_set_role
FROM (
    SELECT CASE WHEN r.local THEN r.role_oid ELSE u.oid END, coalesce(u.rolname::text, r.role), g.oid, g.rolname,
           coalesce(r.revoked_at, now()), r.allowed_set_role IS TRUE
    FROM {_table("entry_expiry")}
    {_join_role("u", "role")}
    {_join_role("g", "object")}
    WHERE r.kind = 'role' AND r.until <= now() OR r.revoked_at IS NOT NULL AND g.oid IS NOT NULL
    UNION ALL
    SELECT CASE WHEN r.local THEN r.member_oid ELSE u.oid END, coalesce(u.rolname::text, r.member), g.oid, g.rolname,
           r.revoked_at, current_setting('server_version_num')::int4 < 160000
    FROM {_table("temporary_access")}
    {_join_role("u", "member")}
    {_join_role("g", "role")}
    WHERE g.oid IS NOT NULL
) AS revocation (member_oid, member, group_oid, group_name, revoked_at, allowed_set_role)
WHERE (group_oid IS NULL OR revoked_at > pg_postmaster_start_time())
  AND member_oid IN (SELECT usesysid FROM pg_stat_activity)
GROUP BY 1, 2, 3, 4, 6
ORDER BY 2, 4
"""

_POLICIES = f"""
SELECT g.rolname, array_agg(DISTINCT u.rolname::text), extract(epoch FROM min(r.max_duration))::int8
FROM {_table("temporary_access_policy")}
{_join_role("g", "role")}
{_join_role("u", "member")}
WHERE g.oid IS NOT NULL AND u.oid IS NOT NULL
GROUP BY 1
"""

_DIRECTORY_USERS = f"""
SELECT r.id::text, g.rolname, u.rolname, r.revoked_at IS NOT NULL
FROM {_table("directory_user")}
{_join_role("g", "role")}
{_join_role("u", "member")}
WHERE g.oid IS NOT NULL AND u.oid IS NOT NULL
ORDER BY 2, 3
"""

_MANAGED_PASSWORDS = f"""
SELECT r.id::text, r.role, u.rolname IS NOT DISTINCT FROM r.role::name
FROM {_table("managed_password")}
{_join_role("u", "role")}
WHERE {_DATABASE} = %s::oid
ORDER BY 2
"""

# A restored row has a new xmin. Its fingerprint is discarded, because the password may have changed since the dump.
_FINGERPRINTS = f"""
SELECT u.rolname, r.role_oid::int8, r.role, {_IN_FLIGHT},
       CASE WHEN r.written_by::text::int8 = r.transaction_id & 4294967295 THEN r.fingerprint END
FROM {_table("password_fingerprint")}
{_join_role("u", "role")}
ORDER BY r.role
"""

# The same rows without their values. This reads only PASSWORD_RECORD_COLUMNS, and no system column.
_PASSWORD_RECORDS = f"""
SELECT u.rolname, r.role_oid::int8, r.role, {_IN_FLIGHT}, NULL::bytea
FROM (
    SELECT role, role_oid, transaction_id,
           nullif(system_identifier, '') = nullif(%s, '')
               AND table_oid = '{STORE_SCHEMA}.password_fingerprint'::regclass AS local
    FROM {STORE_SCHEMA}.password_fingerprint
) AS r
{_join_role("u", "role")}
ORDER BY r.role
"""

_ROLES = "SELECT rolname, oid::int8 FROM pg_roles"


_HISTORY = f"""
SELECT role, member, to_char(granted_at, format), to_char(until, format), to_char(revoked_at, format),
       reason, requested_by, approved_by
FROM {STORE_SCHEMA}.temporary_access, (VALUES ('YYYY-MM-DD HH24:MI:SS')) AS times (format)
ORDER BY granted_at DESC LIMIT 10000
"""


class _ExpiryRow(NamedTuple):
    """A row of ``_EXPIRIES``."""

    id: str
    kind: str
    role: str
    name: str
    schema: str
    column: str
    privilege: str
    until: int
    object_oid: int | None
    column_number: int | None
    revoked: bool
    in_flight: bool
    orphaned: bool
    restored: bool
    recorded_role: str
    recorded_name: str
    database: str | None
    database_oid: int | None
    spared_children: str | None


class _TemporaryAccessRow(NamedTuple):
    """A row of ``_TEMPORARY_ACCESS``."""

    id: str
    group: str
    member: str
    first_granted_at: int
    until: int
    revoked_at: int | None
    reason: str | None
    requested_by: str | None
    approved_by: str | None
    row_version: str
    grantors: list[int]
    restored: bool
    in_flight: bool


class _RecordBuilder:
    """Converts query results to records, with roles named as the reconciled database sees them.

    Args:
        identity: The reconciled database.
        store_roles: The name and OID of each role, as the store's connection sees them.
        role_names: The name of each role by OID, as the main connection sees it.
    """

    def __init__(self, identity: Identity, store_roles: _Rows, role_names: Mapping[int, str]) -> None:
        self._identity = identity
        self._names: dict[str, str] = {}
        for name, oid in store_roles:
            self._names[name] = role_names.get(oid, name)

    def _translate(self, name: str) -> str:
        return self._names.get(name, name)

    def build_expiry(self, values: Sequence[Any]) -> Expiry:
        row = _ExpiryRow(*values)
        name = row.name
        if row.kind == MEMBERSHIP:
            name = self._translate(name)
        privilege = row.privilege.removeprefix(IMPLIED).removeprefix(DEFAULT)
        future = row.privilege.startswith(DEFAULT)
        subject = Subject(row.kind, self._translate(row.role), name, row.schema, row.column, privilege, future)

        renamed = subject.role != row.recorded_role or subject.name != row.recorded_name
        same_database = row.database == self._identity.database and row.database_oid == self._identity.database_oid
        moved = subject.is_privilege and not same_database
        spared_children = frozenset(TableName(*child) for child in json.loads(row.spared_children or "[]"))
        return Expiry(
            id=row.id,
            subject=subject,
            until=from_microseconds(row.until),
            object_oid=row.object_oid,
            column_number=row.column_number,
            revoked=row.revoked,
            in_flight=row.in_flight,
            orphaned=row.orphaned,
            outdated=row.restored or renamed or moved,
            spared_children=spared_children,
            implied=row.privilege.startswith(IMPLIED),
        )

    def build_temporary_access(self, values: Sequence[Any]) -> TemporaryAccess:
        row = _TemporaryAccessRow(*values)
        revoked_at = None
        if row.revoked_at is not None:
            revoked_at = from_microseconds(row.revoked_at)
        return TemporaryAccess(
            id=row.id,
            group=self._translate(row.group),
            member=self._translate(row.member),
            first_granted_at=from_microseconds(row.first_granted_at),
            until=from_microseconds(row.until),
            revoked_at=revoked_at,
            reason=row.reason,
            requested_by=row.requested_by,
            approved_by=row.approved_by,
            row_version=row.row_version,
            grantors=row.grantors,
            restored=row.restored,
            in_flight=row.in_flight,
        )

    def build_policy(self, values: Sequence[Any]) -> tuple[str, TemporaryAccessPolicy]:
        group, members, seconds = values
        eligible = tuple(sorted(map(self._translate, members)))
        return self._translate(group), TemporaryAccessPolicy(eligible, timedelta(seconds=seconds))

    def build_revocation(self, values: Sequence[Any]) -> Revocation:
        role_oid, role, group_oid, group_name, revoked_at, allowed_set_role = values
        group = None if group_oid is None else RoleRef(group_oid, self._translate(group_name))
        return Revocation(
            RoleRef(role_oid, self._translate(role)), group, from_microseconds(revoked_at), allowed_set_role
        )

    def build_directory_user(self, values: Sequence[Any]) -> DirectoryUser:
        record_id, group, member, removed = values
        return DirectoryUser(record_id, self._translate(group), self._translate(member), removed)

    def build_fingerprints(self, rows: _Rows) -> tuple[dict[str, bytes | None], dict[int, str]]:
        """Return the values of ``Records.fingerprints`` and ``Records.orphaned_fingerprints``."""
        fingerprints = {}
        orphaned = {}
        for name, recorded_oid, recorded_name, in_flight, fingerprint in rows:
            if name is not None:
                fingerprints[self._translate(name)] = fingerprint
            elif not in_flight:
                orphaned[recorded_oid] = recorded_name
        return fingerprints, orphaned


class Reader(NamedTuple):
    """A database that needs the records.

    Attributes:
        identity: The database.
        role_names: The names to use for roles, by OID. Other roles keep the names that the store's connection sees.
    """

    identity: Identity
    role_names: Mapping[int, str]


def read_records(connection: Connection, status: StoreStatus, readers: Sequence[Reader]) -> list[Records]:
    """Return the records of the cluster and of each reader's database, and end the transaction.

    This takes one round trip, which also checks the store's version.

    Args:
        connection: A connection to the store, in the transaction that ran the trust check.
        status: The result of the trust check.
        readers: At least one database. All are in the same cluster.
    """
    cluster = readers[0].identity.system_identifier
    shared: list[Query] = [
        (_TEMPORARY_ACCESS, (cluster,)),
        (_POLICIES, (cluster,)),
        (_REVOCATIONS, (cluster, cluster)),
        (_DIRECTORY_USERS, (cluster,)),
        (_ROLES, ()),
    ]
    if status.fingerprint_problem is None:
        shared.append((_FINGERPRINTS, (cluster,)))
    elif status.password_record_problem is None:
        shared.append((_PASSWORD_RECORDS, (cluster,)))
    own = [query for reader in readers for query in _list_own_queries(reader.identity)]
    # With the ROLLBACK as the last command of the batch, the next reader need not wait for it.
    version, *rest = fetch(connection, [VERSION_QUERY, *shared, *own, ("ROLLBACK", ())])
    if problem := check_version(status.database, version):
        return [Records(replace(status, read_problem=problem))] * len(readers)
    results = iter(rest)
    temporary, policies, revocations, users, roles, *optional = islice(results, len(shared))

    records = []
    for identity, role_names in readers:
        expiries, overdue, passwords = islice(results, len(own) // len(readers))
        builder = _RecordBuilder(identity, roles, role_names)
        fingerprints, orphaned_fingerprints = builder.build_fingerprints(optional[0] if optional else [])
        recorded = list(map(builder.build_expiry, expiries))
        records.append(
            Records(
                status=status,
                expiries=tuple(each for each in recorded if each.subject.is_known),
                unknown_expiries=tuple(each for each in recorded if not each.subject.is_known),
                overdue_databases=tuple(name for (name,) in overdue),
                temporary_access=tuple(map(builder.build_temporary_access, temporary)),
                temporary_access_policies=dict(map(builder.build_policy, policies)),
                revocations=tuple(map(builder.build_revocation, revocations)),
                directory_users=tuple(map(builder.build_directory_user, users)),
                managed_passwords=tuple(ManagedPassword(*row) for row in passwords),
                fingerprints=fingerprints,
                orphaned_fingerprints=orphaned_fingerprints,
            )
        )
    return records


def _list_own_queries(identity: Identity) -> list[Query]:
    cluster = identity.system_identifier
    # A database that is yet to be created takes over the records of its name. The store's encoding may lack others.
    name = identity.database if identity.database.isascii() else None
    return [
        (_EXPIRIES, (identity.database_oid, cluster, identity.database_oid, name)),
        (_OVERDUE_DATABASES, (cluster, identity.database_oid)),
        (_MANAGED_PASSWORDS, (cluster, identity.database_oid)),
    ]


def read_history(connection: Connection) -> list[tuple[Any, ...]]:
    """Return the rows for ``Store.read_history``."""
    (rows,) = fetch(connection, [(_HISTORY, ())])
    return rows
