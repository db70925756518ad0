# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read cluster-level state: roles, memberships, schemas, databases, parameters and password verifiers."""

from __future__ import annotations

import codecs
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from ..common.driver import Connection
from ..common.failure import Failure
from ..common.findings import Finding
from ..common.privileges import HIDDEN_SETTINGS
from ..common.timestamps import INFINITY, from_microseconds, parse_catalog_timestamp
from ..db.batch import get_channel
from ..db.database import Database
from ..db.queries import (
    EXPLODED,
    HAS_PLPGSQL,
    SYSTEM_IDENTIFIER,
    AclDecoder,
    Query,
    Reader,
    Restricted,
    Rows,
    fetch,
    fetch_optional,
    read,
    select_nested_logs,
)
from ..model.dependencies import OpenSession
from ..model.not_read import NOT_READ, NotRead
from ..model.objects import DatabaseRow, Schema
from ..model.roles import Membership, Role
from ..model.server import Identity, Instance, LockTable, PasswordFacts, Server, Setting
from ..model.settings import fold_name, is_custom, parse_self_grant
from ..model.snapshot import Snapshot

_CLOCK = "(extract(epoch FROM now()) * 1000000)::int8"
_INSTANCE = "ARRAY[concat(extract(epoch FROM pg_postmaster_start_time())), concat(host(inet_server_addr()))]"

# A session can outlive its role. The role of a new session can also be newer than the snapshot, but pg_get_userbyid()
# still finds that one. The last column is the part of MaxBackends that is not for connections (InitializeMaxBackends
# in postinit.c), which contributes to the fixed size of the lock table in PostgreSQL 19.
_SERVER = f"""
SELECT current_setting('server_version'),
       current_database(),
       (SELECT oid::int8 FROM pg_database WHERE datname = current_database()),
       pg_is_in_recovery(),
       (SELECT oid::int8 FROM pg_roles WHERE rolname = session_user),
       (SELECT oid::int8 FROM pg_roles WHERE rolname = current_user),
       pg_backend_pid(),
       {_CLOCK},
       {_INSTANCE},
       current_setting('createrole_self_grant', true),
       current_setting('password_encryption'),
       {HAS_PLPGSQL.format(role="current_user")},
       ARRAY(SELECT name FROM ({select_nested_logs()}) AS logs WHERE NOT has_parameter_privilege(name, 'SET')),
       has_column_privilege('pg_authid', 'rolpassword', 'SELECT'),
       has_table_privilege('pg_hba_file_rules', 'SELECT') AND has_function_privilege('pg_hba_file_rules()', 'EXECUTE'),
       ARRAY(SELECT json_build_array(pid, datname, application_name) FROM pg_stat_activity
             WHERE usesysid <> 0 AND pg_get_userbyid(usesysid) = 'unknown (OID=' || usesysid || ')'
               AND NOT EXISTS (SELECT FROM pg_roles AS r WHERE r.oid = usesysid)
             ORDER BY pid),
       current_setting('pgaudit.role', true),
       current_setting('synchronous_standby_names') <> ''
           AND current_setting('synchronous_commit') NOT IN ('off', 'local')
           AND has_function_privilege('pg_stat_get_wal_senders()', 'EXECUTE'),
       current_setting('max_locks_per_transaction')::int4,
       current_setting('max_connections')::int4 + current_setting('max_prepared_transactions')::int4,
       CASE WHEN current_setting('server_version_num')::int4 >= 190000
            THEN current_setting('autovacuum_worker_slots')::int4 + current_setting('max_worker_processes')::int4
                 + current_setting('max_wal_senders')::int4 + 2
       END
"""

# Any login can see a process's database, but not its type. Workers that have a database count too, which errs on the
# safe side. reserved_connections is new in PostgreSQL 16.
_FREE_SLOTS = """(
    SELECT least(current_setting('max_connections')::int4 - current_setting('superuser_reserved_connections')::int4
                 - coalesce(current_setting('reserved_connections', true)::int4, 0) - count(datid),
                 (SELECT nullif(rolconnlimit, -1) FROM pg_roles WHERE rolname = session_user AND NOT rolsuper)
                 - count(*) FILTER (WHERE usename = session_user))
    FROM pg_stat_activity
)"""

_IDENTITY = f"""
SELECT datname, oid::int8, {_CLOCK}, {_INSTANCE}, {_FREE_SLOTS} FROM pg_database WHERE datname = current_database()
"""

_VERIFIERS = "SELECT oid::int8, rolpassword FROM pg_authid WHERE oid = ANY(%s::oid[])"
_VERIFIERS_BY_NAME = """
SELECT array_agg(oid::int8), array_agg(rolpassword) FROM pg_authid WHERE rolname::text = ANY(%s::text[])
"""

# A login can give itself settings of up to a gigabyte, which the server cannot send, so long values are truncated.
_ROLES = """
SELECT r.oid::int8, r.rolname, r.rolsuper, r.rolinherit, r.rolcreaterole, r.rolcreatedb, r.rolcanlogin,
       r.rolreplication, r.rolbypassrls, r.rolconnlimit,
       CASE WHEN isfinite(r.rolvaliduntil) THEN (extract(epoch FROM r.rolvaliduntil) * 1000000)::numeric(30)::text
            ELSE r.rolvaliduntil::text END,
       {comment},
       CASE WHEN r.rolconfig IS NOT NULL THEN ARRAY(SELECT {item} FROM unnest(r.rolconfig) AS item) END,
       CASE WHEN s.setconfig IS NOT NULL THEN ARRAY(SELECT {item} FROM unnest(s.setconfig) AS item) END,
       l.providers, l.labels
FROM pg_roles AS r
LEFT JOIN pg_shdescription AS d ON d.objoid = r.oid AND d.classoid = 'pg_authid'::regclass
LEFT JOIN pg_db_role_setting AS s ON s.setrole = r.oid
     AND s.setdatabase = (SELECT oid FROM pg_database WHERE datname = current_database())
LEFT JOIN (SELECT objoid, array_agg({provider}) AS providers, array_agg({label}) AS labels
           FROM pg_shseclabel WHERE classoid = 'pg_authid'::regclass GROUP BY objoid) AS l ON l.objoid = r.oid
ORDER BY r.rolname
"""

_SHORTENED_ITEM = "CASE WHEN octet_length(item) > 100000 THEN left(item, 100000) ELSE item END"

# The stored bytes of a string. A comment, setting or label has the encoding of whichever database wrote it, and the
# server fails the whole query if it cannot convert one from the encoding of this database.
# quote_literal() doubles every backslash, whereas replace() skips one that seems to continue a multibyte character.
_AS_HEX = "encode(decode(quote_literal({}), 'escape'), 'hex')"

_MEMBERSHIPS = """
SELECT roleid::int8, member::int8, grantor::int8, admin_option{options}
FROM pg_auth_members
"""

# The values are only compared, because they can have the encoding of another database.
_ROLE_SETTINGS = """
SELECT setrole::int8, setdatabase::int8, named.oid
FROM pg_db_role_setting, unnest(setconfig) AS item
JOIN (SELECT oid::int8, rolname::text FROM pg_roles UNION ALL SELECT 0, 'none') AS named ON item = 'role=' || rolname
"""

# Temporary and TOAST schemas are never managed.
_SCHEMAS = r"""
SELECT oid::int8, nspname, nspowner::int8, nspacl IS NOT NULL, {exploded}
FROM pg_namespace
WHERE nspname !~ '^pg_(toast|temp_|toast_temp_)'
ORDER BY nspname
""".format(exploded=EXPLODED.format(acl="coalesce(nspacl, acldefault('n', nspowner))"))

_DATABASES = """
SELECT oid::int8, datname, datdba::int8, datacl IS NOT NULL, {exploded}
FROM pg_database
WHERE datname = current_database() OR datname = ANY(%s)
ORDER BY datname
""".format(exploded=EXPLODED.format(acl="coalesce(datacl, acldefault('d', datdba))"))

# About 400 rows. pg_settings omits superuser-only parameters and those that SHOW ALL hides.
_SETTINGS = "SELECT name, context FROM pg_settings"
_SETTING_GRANTS = """
SELECT n.name FROM unnest(%s::text[]) AS n(name) WHERE has_parameter_privilege(%s::oid, n.name, 'SET')
"""

# pg_shdepend omits owners, PUBLIC and the predefined roles, and covers the privileges on columns. OFFSET 0 keeps
# this at one lookup per object. With stale statistics, a join can scan the catalogs again for each row of pg_shdepend.
_RESTRICTED_GRANTEES = """
WITH here AS (SELECT oid AS dbid FROM pg_database WHERE datname = current_database())
SELECT DISTINCT refobjid::int8, dbid <> 0
FROM (
    SELECT dbid, 'pg_class'::regclass::oid, oid FROM pg_class, here WHERE relnamespace = 'pg_catalog'::regnamespace
    UNION ALL
    SELECT dbid, 'pg_proc'::regclass::oid, oid FROM pg_proc, here
    WHERE pronamespace = 'pg_catalog'::regnamespace AND proacl IS NOT NULL
    UNION ALL
    SELECT 0, 'pg_parameter_acl'::regclass::oid, oid FROM pg_parameter_acl
) AS r(dbid, classid, objid), LATERAL (
    SELECT refobjid FROM pg_shdepend AS s
    WHERE (s.dbid, s.classid, s.objid) = (r.dbid, r.classid, r.objid) AND deptype = 'a' OFFSET 0
) AS grantees
"""

# In other databases, only an OID below FirstNormalObjectId (transam.h) shows that an object is built in.
_BUILT_IN_GRANTEES = """
SELECT DISTINCT refobjid::int8 FROM pg_shdepend
WHERE deptype = 'a' AND classid IN ('pg_class'::regclass, 'pg_proc'::regclass) AND objid < 16384
"""


class _ServerRow(NamedTuple):
    """The columns of ``_SERVER``."""

    full_version: str
    database: str
    database_oid: int
    in_recovery: bool
    session_user: int
    current_user: int
    process: int
    clock: int
    instance: list[str]
    createrole_self_grant: str | None
    password_encryption: str
    can_use_plpgsql: bool
    nested_logs: list[str]
    can_read_verifiers: bool
    can_read_hba: bool
    orphaned_sessions: list[list[Any]]
    audit_role: str | None
    synchronous: bool
    max_locks_per_transaction: int
    max_transactions: int
    background_processes: int | None


def read_cluster(connection: Connection, databases: Iterable[str], verifiers_of: Sequence[str] = ()) -> Snapshot:
    """Return the result of ``query_cluster``."""
    return read(connection, query_cluster(connection, databases, verifiers_of))


def query_cluster(
    connection: Connection, databases: Iterable[str], verifiers_of: Sequence[str] = ()
) -> Reader[Snapshot]:
    """Return a snapshot of the cluster without any schema objects. Only verifiers can take a further round trip.

    Args:
        connection: A connection with an open transaction.
        databases: The databases to read in addition to the connected one.
        verifiers_of: The roles whose password verifiers to read, if the admin login is allowed to.
    """
    version = connection.info.server_version // 10000
    option_columns = ", inherit_option, set_option" if version >= 16 else ""
    codec = _find_codec(connection)
    text = _AS_HEX if codec else "{}"
    columns = {"comment": "d.description", "item": _SHORTENED_ITEM, "provider": "provider", "label": "label"}
    queries: list[Query] = [
        (_SERVER, ()),
        (_ROLES.format_map({name: text.format(column) for name, column in columns.items()}), ()),
        (_MEMBERSHIPS.format(options=option_columns), ()),
        (_ROLE_SETTINGS, ()),
        (_SCHEMAS, ()),
        (_DATABASES, (sorted(databases),)),
        SYSTEM_IDENTIFIER,
    ]
    if verifiers_of:
        # Other names may not be representable in the database's encoding.
        queries.append(Restricted(_VERIFIERS_BY_NAME, (list(filter(str.isascii, verifiers_of)),), "verifiers"))
    rows = yield queries
    server_rows, role_rows, membership_rows, setting_rows, schema_rows, database_rows, identifier_rows = rows[:7]
    server = _ServerRow(*server_rows[0])
    roles = {row[0]: _decode_role(row, codec) for row in role_rows}
    role_settings: dict[int, dict[int, int]] = {}
    for role, database, named in setting_rows:
        role_settings.setdefault(role, {})[database] = named

    decode_acl = AclDecoder()
    schemas = {}
    for oid, name, owner, explicit, acl in schema_rows:
        schemas[oid] = Schema(oid, name, owner, decode_acl(acl, explicit))

    system_identifier = identifier_rows[0][0] if identifier_rows else ""
    verifiers = None
    if verifiers_of and server.can_read_verifiers:
        verifiers = _complete_verifiers(connection, rows[-1], roles, verifiers_of)
    return Snapshot(
        server=_decode_server(server, version, system_identifier),
        roles=roles,
        memberships=_decode_memberships(membership_rows, roles),
        role_settings=role_settings,
        schemas=schemas,
        databases=_decode_databases(database_rows),
        stray_sessions=tuple(OpenSession(*row) for row in server.orphaned_sessions),
        passwords=PasswordFacts(
            verifiers=verifiers,
            encryption=server.password_encryption,
            sealing=server.can_use_plpgsql,
            logs=tuple(server.nested_logs),
        ),
    )


def read_databases(connection: Connection, names: Iterable[str]) -> dict[int, DatabaseRow]:
    """Return the connected database and those with these names, by OID."""
    (rows,) = fetch(connection, [(_DATABASES, (sorted(names),))])
    return _decode_databases(rows)


def _decode_databases(rows: Iterable[Sequence[Any]]) -> dict[int, DatabaseRow]:
    decode_acl = AclDecoder()
    databases = {}
    for oid, name, owner, explicit, acl in rows:
        databases[oid] = DatabaseRow(oid, name, owner, decode_acl(acl, explicit))
    return databases


def _decode_memberships(rows: Iterable[Sequence[Any]], roles: Iterable[int]) -> tuple[Membership, ...]:
    """Return the memberships in the order of ``roles``. Before PostgreSQL 16, a grantor may have been dropped."""
    ranks = {oid: rank for rank, oid in enumerate(roles)}
    memberships = [Membership(*row) for row in rows]
    memberships.sort(key=lambda row: (ranks.get(row.group, -1), ranks.get(row.member, -1), ranks.get(row.grantor, -1)))
    return tuple(memberships)


def _complete_verifiers(
    connection: Connection, by_name: Rows, roles: Mapping[int, Role], names: Collection[str]
) -> dict[int, str | None] | None:
    """Return the verifiers of the named roles by OID, given the rows of ``_VERIFIERS_BY_NAME``, or None if unreadable.

    Even if none of the roles exists yet, the answer decides whether their passwords need fingerprints.
    """
    named = set(names)
    wanted = {role.oid for role in roles.values() if role.name in named}
    for oids, verifiers in by_name:
        if set(oids or ()) == wanted:
            return dict(zip(oids or (), verifiers or ()))
    rows = fetch_optional(connection, (_VERIFIERS, (sorted(wanted),)))
    return None if rows is None else dict(rows)


def _decode_server(row: _ServerRow, version: int, system_identifier: str) -> Server:
    return Server(
        version=version,
        full_version=row.full_version,
        database=row.database,
        database_oid=row.database_oid,
        system_identifier=system_identifier,
        in_recovery=row.in_recovery,
        session_user=row.session_user,
        current_user=row.current_user,
        process=row.process,
        clock=from_microseconds(row.clock),
        instance=Instance(*row.instance),
        self_grant=parse_self_grant(row.createrole_self_grant),
        audit_role=row.audit_role or None,
        synchronous=row.synchronous,
        can_read_hba=row.can_read_hba,
        lock_table=LockTable(row.max_locks_per_transaction, row.max_transactions, row.background_processes),
    )


def _find_codec(connection: Connection) -> str | None:
    """Return Python's name for the database's encoding, or None if there is none or the server converts nothing."""
    encoding = connection.info.parameter_status("server_encoding") or "UTF8"
    try:
        return (
            None if encoding == "UTF8" else codecs.lookup(encoding.replace("WIN", "cp").replace("KOI8", "koi8_")).name
        )
    except LookupError:
        return None


def _decode_role(row: tuple[Any, ...], codec: str | None) -> Role:
    *values, valid_until, comment, config, database_config, providers, labels = row
    if codec is not None:

        def decode(text: str) -> str:
            literal = bytes.fromhex(text).removeprefix(b"E")
            return literal[1:-1].replace(b"''", b"'").decode(codec, "surrogateescape")

        comment = comment and decode(comment)
        config = list(map(decode, config or ()))
        database_config = list(map(decode, database_config or ()))
        providers = list(map(decode, providers or ()))
        labels = list(map(decode, labels or ()))
    valid_until = INFINITY if valid_until is None else parse_catalog_timestamp(valid_until)
    values += [valid_until, comment, _decode_config(config), _decode_config(database_config)]
    values.append(dict(sorted(zip(providers or (), labels or ()))))
    return Role(*values)


def _decode_config(items: Sequence[str] | None) -> dict[str, str]:
    config = {}
    for item in items or ():
        name, value = item.split("=", 1)  # A parameter name cannot contain an equals sign.
        config[name] = value
    return config


def read_identity(db: Database, read_first: Callable[[Connection], None] = lambda _connection: None) -> Identity:
    """Identify the cluster and the database, in a transaction of its own.

    A task's first transaction needs two round trips for that, so the first can serve ``read_first`` at no cost.
    """
    with db.read_only():
        read_first(db.connection)
        (row,), identifier_rows = fetch(db.connection, [(_IDENTITY, ()), SYSTEM_IDENTIFIER])
    system_identifier = identifier_rows[0][0] if identifier_rows else ""
    database, database_oid, clock, instance, free_slots = row
    get_channel(db.connection).free_slots = free_slots
    return Identity(system_identifier, database, database_oid, from_microseconds(clock), Instance(*instance))


def check_cluster(identifier: str, expected: str | None) -> None:
    """Raise Failure unless the cluster has the expected system identifier. ``identifier`` is empty if unreadable."""
    if expected is None or expected == identifier:
        return
    if identifier:
        message = f"the cluster has system identifier {identifier}, not {expected}"
    else:
        message = f"could not read the cluster's system identifier to compare it with {expected}"
    raise Failure(
        "wrong_cluster",
        message,
        problems=[Finding(path="expected_system_identifier", message=message, code="wrong_cluster")],
    )


def query_database_owners() -> Reader[Mapping[str, int]]:
    """Return the OID of each database's owner, by name."""
    (rows,) = yield [("SELECT datname, datdba::int8 FROM pg_database ORDER BY 1", ())]
    return dict(rows)


def query_restricted_grantees() -> Reader[frozenset[tuple[int, bool]]]:
    """Return the value of ``Snapshot.restricted_grantees``."""
    (rows,) = yield [(_RESTRICTED_GRANTEES, ())]
    return frozenset(rows)


def query_built_in_grantees() -> Reader[set[int]]:
    """Return the OIDs of the roles with privileges on a built-in table or function in any database."""
    (rows,) = yield [(_BUILT_IN_GRANTEES, ())]
    return {oid for (oid,) in rows}


def query_settings(names: Collection[str], server: Server) -> Reader[Mapping[str, Setting] | NotRead]:
    """Return the server's configuration parameters by case-folded name.

    Args:
        names: The parameters for which to check the SET privilege. If there are none, the result is ``NOT_READ``.
        server: Provides the version, and the role that the plan's statements run as.
    """
    if not names:
        return NOT_READ
    rows, granted = yield [(_SETTINGS, ()), (_SETTING_GRANTS, (sorted(names), server.current_user))]

    settings = {}
    for name, (context, since) in HIDDEN_SETTINGS.items():
        if since <= server.version:
            settings[fold_name(name)] = Setting(name, context)
    for name, context in rows:
        settings[fold_name(name)] = Setting(name, context)
    for (name,) in granted:
        if name in settings:
            settings[name] = replace(settings[name], granted=True)
        elif is_custom(name):
            settings[name] = Setting(name, "custom", granted=True)
    return settings
