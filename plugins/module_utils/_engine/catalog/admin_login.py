# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Make a snapshot, even a reviewer's, describe the session in which the admin login will apply the plan.

A plan depends on the role that runs it: that role owns new schemas, administers new roles, is protected from lockout,
and determines the grantors, the SET ROLE statements and the default privileges that can be changed. The planner reads
all of this from ``Snapshot.server``, so it needs no special case for reviewers.
"""

from __future__ import annotations

from dataclasses import replace

from ..common.driver import Connection
from ..common.failure import as_failure
from ..common.findings import INSUFFICIENT_PRIVILEGE, Finding
from ..common.remedies import Remedy
from ..db.queries import HAS_PLPGSQL, fetch, select_nested_logs
from ..db.settings import AdminLogin
from ..model.memberships import Memberships
from ..model.settings import parse_self_grant
from ..model.snapshot import Snapshot

# The rows for the admin login are in order of precedence (process_settings in postinit.c). A transaction ignores values
# that are specific to a database: see model/session_settings.py. Without any row, the server's configuration applies,
# which the reviewer's session shows unless the reviewer has a value of its own.
_SELF_GRANT = """
WITH configured AS (
    SELECT setrole, setdatabase, split_part(item, '=', 2) AS value
    FROM pg_db_role_setting, unnest(setconfig) AS item
    WHERE starts_with(item, 'createrole_self_grant=')
      AND setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))
)
SELECT coalesce(
    (SELECT CASE WHEN setdatabase = 0 THEN value ELSE '' END FROM configured
     WHERE setrole IN (0, %s::oid) ORDER BY setrole = 0, setdatabase = 0 LIMIT 1),
    (SELECT current_setting('createrole_self_grant', true)
     WHERE NOT EXISTS (SELECT FROM configured WHERE pg_get_userbyid(setrole) = session_user))
)
"""

# The order of precedence is the same.
_SETTING = """coalesce((
    SELECT lower(split_part(item, '=', 2)) FROM pg_db_role_setting, unnest(setconfig) AS item
    WHERE starts_with(lower(item), {0} || '=') AND setrole IN (0, admin.login)
      AND setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))
    ORDER BY setrole = 0, setdatabase = 0 LIMIT 1
), current_setting({0}, true))"""

_LOGS = f"""
SELECT {HAS_PLPGSQL.format(role="admin.role")},
       ARRAY(SELECT name FROM ({select_nested_logs("admin.role", _SETTING)}) AS logs
             WHERE NOT has_parameter_privilege(admin.role, name, 'SET'))
FROM (VALUES (%s::oid, %s::oid)) AS admin (login, role)
"""

# Connection limits do not apply to superusers.
_LOGIN = """
SELECT current_database()::text,
       rolcanlogin, rolsuper OR rolconnlimit <> 0, has_database_privilege(oid, current_database(), 'CONNECT')
FROM pg_roles WHERE rolname = %s
"""


def find_login_problem(connection: Connection, admin: AdminLogin) -> Finding | None:
    """Return a problem if the admin login exists, but could not connect to the database that the reviewer has."""
    (rows,) = fetch(connection, [(_LOGIN, (admin.name,))])
    for database, *conditions in rows:
        if not all(conditions):
            message = f'role "{admin.name}" cannot connect to database "{database}", so it could not apply a plan'
            hint = Remedy(advice="Check plan_for, and that role's LOGIN attribute and connection limit.")
            if conditions == [True, True, False]:
                hint = Remedy.for_connect(database, admin.name).or_else("Check plan_for.")
            return Finding(path="plan_for", role=admin.name, message=message, hint=hint, code=INSUFFICIENT_PRIVILEGE)
    return None


def assume_admin_login(connection: Connection, snapshot: Snapshot, admin: AdminLogin | None) -> Snapshot:
    """Return a snapshot from ``read_cluster`` as the admin login would have read it, with ``service_admin`` set.

    ``admin`` is None if the admin login itself is connected.

    Raises:
        Failure: The admin login or its ``session_role`` does not exist, or it cannot switch to that role.
    """
    if admin is not None:
        snapshot = _replace_reviewer(connection, snapshot, admin)
    server = snapshot.server
    if snapshot.service is not None and Memberships(snapshot).is_service_admin(server.current_user):
        return replace(snapshot, server=replace(server, service_admin=server.current_user))
    return snapshot


def _replace_reviewer(connection: Connection, snapshot: Snapshot, admin: AdminLogin) -> Snapshot:
    login = _find_role(snapshot, admin.name, "plan_for")
    current_user = _find_role(snapshot, admin.current_user, "session_role")
    if not snapshot.roles[login].superuser and current_user not in Memberships(snapshot).find_settable(login):
        message = f'role "{admin.name}" cannot switch to session_role "{admin.current_user}"'
        hint = "Check plan_for and session_role."
        raise as_failure([Finding(path="session_role", message=message, hint=hint, code=INSUFFICIENT_PRIVILEGE)])

    rows, ((sealing, logs),) = fetch(connection, [(_SELF_GRANT, (login,)), (_LOGS, (login, current_user))])
    server = replace(
        snapshot.server,
        session_user=login,
        current_user=current_user,
        self_grant=parse_self_grant(rows[0][0]),
        reviewer=snapshot.ref(snapshot.server.session_user).name,
    )
    return replace(snapshot, server=server, passwords=replace(snapshot.passwords, sealing=sealing, logs=tuple(logs)))


def _find_role(snapshot: Snapshot, name: str, option: str) -> int:
    oid = snapshot.role_oid(name)
    if oid is None:
        message = f'role "{name}" does not exist'
        raise as_failure([Finding(path=option, role=name, message=message, code="object_missing")])
    return oid
