# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read what a cluster has: roles, memberships, schemas, databases, parameters and passwords, but no objects."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from ..common.driver import Connection
from ..common.privileges import HIDDEN_SETTINGS
from ..common.timestamps import INFINITY, from_microseconds, parse_catalog_timestamp
from ..db.queries import EXPLODED, NESTED_LOGS, SESSION, SYSTEM_IDENTIFIER, Acls, Query, fetch
from ..model.settings import fold_name, is_custom
from ..model.snapshot import (
    Database,
    Identity,
    LockTable,
    Membership,
    PasswordFacts,
    Role,
    Schema,
    Server,
    Setting,
    Snapshot,
)

_CLOCK = "(extract(epoch FROM now()) * 1000000)::int8"

# Sessions outlive their role. The role of a new session can be younger than the snapshot, and pg_get_userbyid looks
# past that. The last column is MaxBackends without connections (InitializeMaxBackends in postinit.c), which determines
# the size of the lock table from PostgreSQL 19 on.
_SERVER = f"""
SELECT current_setting('server_version'),
       current_database(),
       (SELECT oid::int8 FROM pg_database WHERE datname = current_database()),
       has_function_privilege('pg_control_system()', 'EXECUTE'),
       pg_is_in_recovery(),
       (SELECT oid::int8 FROM pg_roles WHERE rolname = session_user),
       (SELECT oid::int8 FROM pg_roles WHERE rolname = current_user),
       pg_backend_pid(),
       {_CLOCK},
       current_setting('createrole_self_grant', true),
       current_setting('password_encryption'),
       coalesce((SELECT has_language_privilege(oid, 'USAGE') FROM pg_language WHERE lanname = 'plpgsql'), false),
       ARRAY(SELECT name FROM (VALUES {NESTED_LOGS}) AS v(name, value)
             WHERE current_setting(name, true) NOT IN (value, 'none')
               AND NOT (SELECT rolsuper FROM pg_roles WHERE rolname = current_user)),
       has_column_privilege('pg_authid', 'rolpassword', 'SELECT'),
       ARRAY(SELECT {SESSION} FROM pg_stat_activity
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

_IDENTITY = f"""
SELECT has_function_privilege('pg_control_system()', 'EXECUTE'), datname, oid::int8, pg_backend_pid(), {_CLOCK}
FROM pg_database WHERE datname = current_database()
"""

_VERIFIERS = "SELECT oid::int8, rolpassword FROM pg_authid WHERE oid = ANY(%s::oid[])"

# A login can give itself settings of up to a gigabyte, which the server then cannot send.
_ROLES = """
SELECT r.oid::int8, r.rolname, r.rolsuper, r.rolinherit, r.rolcreaterole, r.rolcreatedb, r.rolcanlogin,
       r.rolreplication, r.rolbypassrls, r.rolconnlimit,
       CASE WHEN isfinite(r.rolvaliduntil) THEN (extract(epoch FROM r.rolvaliduntil) * 1000000)::numeric(30)::text
            ELSE r.rolvaliduntil::text END,
       d.description,
       CASE WHEN r.rolconfig IS NULL OR pg_column_size(r.rolconfig) < 10000 THEN r.rolconfig
            ELSE ARRAY(SELECT left(item, 100000) FROM unnest(r.rolconfig) AS item) END
FROM pg_roles AS r
LEFT JOIN pg_shdescription AS d ON d.objoid = r.oid AND d.classoid = 'pg_authid'::regclass
"""

_MEMBERSHIPS = """
SELECT roleid::int8, member::int8, grantor::int8, admin_option{options}
FROM pg_auth_members
"""

# Runs leave temporary and TOAST schemas alone.
_SCHEMAS = r"""
SELECT oid::int8, nspname, nspowner::int8, nspacl IS NOT NULL, {exploded}
FROM pg_namespace
WHERE nspname !~ '^pg_(toast|temp_|toast_temp_)'
""".format(exploded=EXPLODED.format(acl="coalesce(nspacl, acldefault('n', nspowner))"))

_DATABASES = """
SELECT oid::int8, datname, datdba::int8, datacl IS NOT NULL, {exploded}
FROM pg_database
WHERE datname = current_database() OR datname = ANY(%s)
""".format(exploded=EXPLODED.format(acl="coalesce(datacl, acldefault('d', datdba))"))

# Some 400 rows. pg_settings leaves out what only superusers may see, and what SHOW ALL hides.
_SETTINGS = "SELECT name, context FROM pg_settings"
_SETTING_GRANTS = """
SELECT n.name FROM unnest(%s::text[]) AS n(name) WHERE has_parameter_privilege(n.name, 'SET')
"""


def read_cluster(connection: Connection, databases: Iterable[str], verifiers_of: Sequence[str] = ()) -> Snapshot:
    """Return a state without objects, in two round trips. Which schemas matter is decided on it.

    It has the connected database and the named ones. ``verifiers_of`` are roles whose stored passwords are read if the
    admin login may do that.
    """
    version = connection.info.server_version // 10000
    options = ", inherit_option, set_option" if version >= 16 else ""
    ((server,), roles, memberships, schemas, database_rows) = fetch(
        connection,
        [
            (_SERVER, ()),
            (_ROLES, ()),
            (_MEMBERSHIPS.format(options=options), ()),
            (_SCHEMAS, ()),
            (_DATABASES, (sorted(databases),)),
        ],
    )
    full_version, database, database_oid, may_identify, in_recovery, session_user, current_user, *rest = server
    process, clock, self_grant, encryption, sealing, logs, may_read, strays, audit_role, *more = rest
    synchronous, *locks = more
    by_oid = {row[0]: _read_role(row) for row in roles}
    queries: dict[str, Query] = {}
    if may_identify:
        queries["identifier"] = (SYSTEM_IDENTIFIER, ())
    # By OID, because the database's encoding may lack characters of a name that the manifest has.
    logins = [role.oid for role in by_oid.values() if role.name in verifiers_of]
    if logins and may_read:
        queries["verifiers"] = (_VERIFIERS, (logins,))
    answers = dict(zip(queries, fetch(connection, list(queries.values())))) if queries else {}
    identifier = answers["identifier"][0][0] if may_identify else ""
    acls = Acls()
    return Snapshot(
        server=Server(
            version=version,
            full_version=full_version,
            database=database,
            database_oid=database_oid,
            system_identifier=identifier,
            in_recovery=in_recovery,
            session_user=session_user,
            current_user=current_user,
            process=process,
            clock=from_microseconds(clock),
            self_grant=frozenset(re.findall("inherit|set", (self_grant or "").lower())),
            audit_role=audit_role or None,
            synchronous=synchronous,
            lock_table=LockTable(*locks),
        ),
        roles=by_oid,
        memberships=tuple(
            sorted((Membership(*row) for row in memberships), key=lambda m: (m.group, m.member, m.grantor))
        ),
        schemas={oid: Schema(oid, name, owner, acls(acl, explicit)) for oid, name, owner, explicit, acl in schemas},
        databases={
            oid: Database(oid, name, owner, acls(acl, explicit)) for oid, name, owner, explicit, acl in database_rows
        },
        stray_sessions=tuple(strays),
        passwords=PasswordFacts(
            verifiers=dict(answers.get("verifiers", ())) if verifiers_of and may_read else None,
            encryption=encryption,
            sealing=sealing,
            logs=tuple(logs),
        ),
    )


def _read_role(row: tuple[Any, ...]) -> Role:
    *values, until, comment, config = row
    if until is None:
        until = INFINITY
    else:
        until = parse_catalog_timestamp(until)
    # The items read name=value, and no name has an equals sign.
    values += [until, comment, dict(item.split("=", 1) for item in config or ())]
    return Role(*values)


def read_identity(connection: Connection) -> Identity:
    """Return which cluster and database the open transaction is in, in two round trips."""
    (((may_identify, database, database_oid, process, clock),),) = fetch(connection, [(_IDENTITY, ())])
    identifier = ""
    if may_identify:
        (((identifier,),),) = fetch(connection, [(SYSTEM_IDENTIFIER, ())])
    return Identity(identifier, database, database_oid, process, from_microseconds(clock))


def read_settings(connection: Connection, names: Iterable[str]) -> Mapping[str, Setting]:
    """Return the server's parameters, and which of these names the admin login holds SET on: one round trip."""
    version = connection.info.server_version // 10000
    queries: list[Query] = [(_SETTINGS, ())]
    if version >= 15:
        queries.append((_SETTING_GRANTS, (sorted(names),)))
    rows, *grants = fetch(connection, queries)
    contexts = {name: context for name, (context, since) in HIDDEN_SETTINGS.items() if since <= version}
    contexts.update(rows)
    settings = {fold_name(name): Setting(name, context) for name, context in contexts.items()}
    for (name,) in grants[0] if grants else ():
        if name in settings or is_custom(name):
            settings[name] = replace(settings.get(name, Setting(name, "custom")), granted=True)
    return settings
