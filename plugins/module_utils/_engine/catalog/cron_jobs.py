# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the jobs of pg_cron. They refer to their role by name, so DROP ROLE neither fails nor removes them."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from ..common.driver import Connection, psycopg
from ..db.queries import fetch

_INSUFFICIENT_PRIVILEGE = "42501"

_CONFIGURED_DATABASE = "SELECT current_setting('cron.database_name', true)"

# Only members of pg_read_all_settings can read the setting, but every login can see this part of a session.
_SCHEDULER_DATABASES = """
SELECT DISTINCT datname FROM pg_stat_activity WHERE application_name = 'pg_cron scheduler' AND datname IS NOT NULL
"""

# Any role with CREATE on the database could define a view named cron.job, and run code as whoever queries it.
_JOB_TABLE = """
SELECT has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT') AND NOT row_security_active(c.oid)
FROM pg_extension AS e
JOIN pg_depend AS d ON d.refclassid = 'pg_extension'::regclass AND d.refobjid = e.oid AND d.deptype = 'e'
JOIN pg_class AS c ON d.classid = 'pg_class'::regclass AND c.oid = d.objid
JOIN pg_namespace AS n ON n.oid = c.relnamespace
WHERE e.extname = 'pg_cron' AND n.nspname = 'cron' AND c.relname = 'job' AND c.relkind = 'r'
"""

# The command is not read, because it can contain a password.
_JOBS = """
SELECT username::text, jobid::int8, jobname::text FROM ONLY cron.job WHERE username::text = ANY(%s::text[]) ORDER BY 2
"""


class CronJob(NamedTuple):
    """A row of ``cron.job``. ``name`` is None for an unnamed job."""

    role: str
    id: int
    name: str | None


def find_cron_databases(connection: Connection) -> list[str]:
    """Return the database in which pg_cron keeps its jobs, or an empty list if the server has not loaded it."""
    try:
        (rows,) = fetch(connection, [(_CONFIGURED_DATABASE, ())], recover=True)
    except psycopg.Error as error:
        if error.sqlstate != _INSUFFICIENT_PRIVILEGE:
            raise
        (rows,) = fetch(connection, [(_SCHEDULER_DATABASES, ())])
        # Without a running scheduler, assume the setting's default.
        rows = rows or [("postgres",)]
    return sorted(name for (name,) in rows if name)


def read_cron_jobs(connection: Connection, roles: Sequence[str]) -> list[CronJob] | None:
    """Return the jobs of some roles in the connected database, or None if the login cannot read all jobs."""
    (tables,) = fetch(connection, [(_JOB_TABLE, ())])
    if not tables:
        return []
    (is_visible,) = tables[0]
    if not is_visible:
        return None
    try:
        (rows,) = fetch(connection, [(_JOBS, (list(roles),))], recover=True)
    except psycopg.Error as error:
        if error.sqlstate is None or connection.closed:
            raise
        return None
    return [CronJob(*row) for row in rows]
