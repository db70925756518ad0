# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Ask a server about the behavior that public reports leave unknown or disputed. Every probe is rolled back."""

from __future__ import annotations

from typing import Any

import psycopg
from psycopg import sql

_ROWS = """SELECT member::regrole || ' from ' || grantor::regrole || ' ' || (to_jsonb(m) - '{oid,roleid,member,grantor}'::text[])
FROM pg_auth_members AS m WHERE roleid = 'probe_group'::regrole"""
_ROLES = "CREATE ROLE probe_group; CREATE ROLE probe_member"
_GRANT = f"{_ROLES}; GRANT probe_group TO probe_member"
_ADMIN_GROUP = """SELECT min(rolname::text) FROM pg_roles
WHERE rolname IN ('rds_superuser', 'cloudsqlsuperuser', 'alloydbsuperuser')"""

_PROBES = {
    "Version": "SHOW server_version",
    "Bootstrap superuser": "SELECT pg_get_userbyid(10)",
    "Roles": "SELECT rolname FROM pg_roles WHERE rolname !~ '^pg_' ORDER BY 1",
    "Databases": "SELECT datname || ' of ' || datdba::regrole FROM pg_database ORDER BY 1",
    "Groups of the admin": "SELECT rolname FROM pg_roles WHERE pg_has_role(oid, 'MEMBER') ORDER BY 1",
    "Owner of public": "SELECT nspowner::regrole FROM pg_namespace WHERE nspname = 'public'",
    "Members of a new role": f"{_ROLES}; {_ROWS}",
    "The same with createrole_self_grant": f"SET LOCAL createrole_self_grant = 'set, inherit'; {_ROLES}; {_ROWS}",
    "Recorded grantor": f"{_GRANT}; SELECT grantor::regrole FROM pg_auth_members WHERE member = 'probe_member'::regrole",
    "Members after a plain REVOKE": f"{_GRANT}; REVOKE probe_group FROM probe_member; {_ROWS}",
    "GRANTED BY the admin": f"{_GRANT} GRANTED BY CURRENT_USER; {_ROWS}",
    # The creator's membership goes with the creator.
    "Managing a role without ADMIN OPTION": (
        "CREATE ROLE probe_creator CREATEROLE; GRANT probe_creator TO SESSION_USER; SET LOCAL ROLE probe_creator;"
        f"{_ROLES}; SET LOCAL ROLE NONE; DROP ROLE probe_creator; GRANT probe_group TO probe_member;"
        "ALTER ROLE probe_member CONNECTION LIMIT 1; DROP ROLE probe_group"
    ),
    **{f"Conferring {name}": f"CREATE ROLE probe_member {name}" for name in ("BYPASSRLS", "REPLICATION")},
    **{
        f"Granting {name}": f"{_ROLES}; GRANT {name} TO probe_member"
        for name in ("pg_signal_backend", "pg_read_all_data", "pg_write_all_data", "pg_read_server_files")
    },
    **{
        f"Setting {name} for a role": f"{_ROLES}; ALTER ROLE probe_member SET {name} = 'all'"
        for name in ("pgaudit.log", "log_statement", "probe.custom")
    },
    "Privilege on pgaudit.log": "SELECT has_parameter_privilege('pgaudit.log', 'SET')",
    "Privilege on pg_authid": "SELECT has_column_privilege('pg_authid', 'rolpassword', 'SELECT')",
    "Reading pg_authid": "SELECT count(rolpassword) FROM pg_authid",
    "Reading pg_hba_file_rules": "SELECT count(*) FROM pg_hba_file_rules",
    "Reading the WAL position": "SELECT pg_current_wal_lsn()",
    "Reading the WAL timeline": "SELECT pg_walfile_name('0/1')",
    "Reading the system identifier": "SELECT count(*) FROM pg_control_system()",
    "Reading the WAL senders": "SELECT count(*) FROM pg_stat_get_wal_senders()",
    "Reading a transaction's status": "SELECT pg_xact_status(pg_current_xact_id())",
}


def print_answers(admin: psycopg.Connection[Any]) -> None:
    """Print a line for each probe, with the rows of its last statement or with the server's error."""
    ((group,),) = admin.execute(_ADMIN_GROUP)
    create = (
        f"CREATE ROLE probe_admin LOGIN CREATEROLE CREATEDB IN ROLE {group or 'pg_signal_backend, pg_read_all_stats'}"
    )
    administrator = sql.Identifier(admin.info.user).as_string(admin)
    probes = {
        "Creating the admin login": create,
        "Making it a member of the administrator": f"{create}; GRANT {administrator} TO probe_admin",
        **_PROBES,
    }
    for question, script in probes.items():
        try:
            with admin.transaction(force_rollback=True):
                for statement in script.split(";"):
                    cursor = admin.execute(statement)
                answer = ", ".join(str(value) for (value,) in cursor) if cursor.description else "allowed"
        except psycopg.Error as error:
            answer = f"refused with {error.sqlstate}: {error.diag.message_primary}"
        print(f"{question}: {answer or 'none'}", flush=True)
