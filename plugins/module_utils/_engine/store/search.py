# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Look for a state store that a task cannot use: in other databases, or in one that refuses the login.

Only catalogs are read.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from ..catalog.databases import can_connect, list_connectable, list_databases, list_searchable, read_service
from ..common.driver import Connection
from ..common.failure import Cause, Failure
from ..common.findings import INSUFFICIENT_PRIVILEGE, Finding, join_names
from ..common.privileges import STORE_SCHEMA
from ..db.batch import get_channel
from ..db.connection_hints import has_server_error
from ..db.database import Database
from ..db.queries import Rows, fetch
from ..db.visits import read_in_each
from ..model.options import DEFAULT_STATE_DB
from ..model.records import StoreStatus
from .schema import REVIEWABLE_TABLES, VERSION_TABLE
from .trust import UNUSABLE

_OWNER = f"""
SELECT rolname::text, rolsuper OR rolcreaterole
FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = relnamespace JOIN pg_roles AS r ON r.oid = relowner
WHERE nspname = '{STORE_SCHEMA}' AND relname = '{VERSION_TABLE}'
"""

_HAS_LIMIT = "SELECT 1 FROM pg_database WHERE datname = %s AND datconnlimit > 0"

# pg_shdepend is readable from every database, but has no names, and omits what the bootstrap superuser owns. A store
# therefore shows as an administrator's schema, function and tables, or as grants on a schema and tables that have
# no owner. An ordinary role can forge neither.
_TRACES = f"""
WITH used AS (
    SELECT classid, objid, refobjid, deptype, bool_or(deptype = 'o') OVER (PARTITION BY classid, objid) AS has_owner
    FROM pg_shdepend JOIN pg_database AS d ON d.oid = dbid
    WHERE datname = %s AND objid >= 16384 AND objsubid = 0
)
SELECT EXISTS (
           SELECT FROM used JOIN pg_roles AS r ON r.oid = refobjid
           WHERE (rolsuper OR rolcreaterole OR rolname IN (session_user, current_user, %s))
             AND r.oid IN (SELECT refobjid FROM used WHERE classid = 'pg_namespace'::regclass)
             AND (deptype = 'o' OR NOT has_owner)
           GROUP BY refobjid, deptype
           HAVING count(*) FILTER (WHERE classid = 'pg_class'::regclass) >= {len(REVIEWABLE_TABLES)}
              AND bool_or(classid = CASE deptype WHEN 'o' THEN 'pg_proc'::regclass ELSE 'pg_namespace'::regclass END)
       ),
       (SELECT rolsuper FROM pg_roles WHERE rolname = current_user)
"""


class Traces(NamedTuple):
    """What the shared catalogs reveal about a store in a database that the login cannot reach.

    Attributes:
        possible: Whether a store cannot be ruled out.
        usable: Whether it could be one that this login would use.
        found: Whether the database has objects that look like a store.
    """

    possible: bool = False
    usable: bool = False
    found: bool = False


def read_traces(db: Database, status: StoreStatus, state_owner: str | None) -> Traces:
    """Return the traces of the store, which is unreachable. ``db`` must not have an open transaction."""
    with db.read_only():
        database = list_databases(db.connection).get(status.database)
        if database is None:
            return Traces()
        (((found, is_superuser),),) = fetch(db.connection, [(_TRACES, (status.database, state_owner or ""))])
        # Only the bootstrap superuser's store leaves no trace, and the customers of a service cannot act as that role.
        possible = found or status.database != DEFAULT_STATE_DB or read_service(db.connection) is None
    return Traces(possible, usable=found or (possible and is_superuser), found=found)


class OtherStores:
    """The result of a search.

    Args:
        db: The managed database, with an open transaction.
        status: The condition of ``state_db``, which has no store or cannot be reached.

    Attributes:
        found: The databases that appear to have a store.
        genuine: Those among them in which an administrator owns it. Any database's owner can create a look-alike.
        skipped: The databases that refuse the login.

    Raises:
        Failure: No store was found, and a database could not be searched although it may accept the login.
    """

    def __init__(self, db: Database, status: StoreStatus) -> None:
        self.found: list[str] = []
        self.genuine: list[str] = []
        self.skipped: list[str] = []
        self._state_db = status.database
        connectable = list_connectable(db.connection)
        names = [name for name in list_searchable(db.connection) if name != status.database or not status.reachable]
        owners = _read_owners(db, [name for name in names if name in connectable])
        unsearched = {}
        for name in names:
            rows = owners.get(name)
            if isinstance(rows, Failure) and not _is_refused(db, name, rows):
                unsearched[name] = rows
            elif rows is None or isinstance(rows, Failure):
                self.skipped.append(name)
            elif rows:
                ((owner, is_administrator),) = rows
                self.found.append(name)
                if is_administrator or owner in status.trusted_by_name:
                    self.genuine.append(name)
        if unsearched and not self.genuine:
            raise _report_unsearched(unsearched)

    def list_problems(self) -> list[Finding]:
        """Return a problem if the cluster has its store elsewhere."""
        if not self.genuine:
            return []
        message = f'the cluster has its state store in database {join_names(self.genuine)}, not in "{self._state_db}"'
        hint = (
            "Set state_db to that database in every task. A cluster has one store, so if another team's login owns "
            'it, also follow "Using more than one admin login" in the documentation of the state store.'
        )
        return [Finding(path="state_db", message=message, hint=hint, code=UNUSABLE)]

    def list_warnings(self) -> list[Finding]:
        """Return a warning if the search is incomplete."""
        if self.genuine or not self.skipped:
            return []
        message = f"could not look for a state store in databases that refuse the login: {join_names(self.skipped)}"
        hint = "If one of them has the cluster's store, set state_db to it, and let the login connect."
        return [Finding.warning("state_store_unchecked", message, objects=self.skipped, hint=hint)]


def _is_refused(db: Database, name: str, failure: Failure) -> bool:
    """Return whether a later attempt to read a database would fail too, because of a decision about this login."""
    if failure.cause in (Cause.REJECTED, Cause.MISSING_DATABASE) or failure.code == INSUFFICIENT_PRIVILEGE:
        return True
    if not can_connect(db.connection, db.connection.info.user, name):
        return True
    # The server has given a reason of its own, such as a login trigger's, in any language. Unless a pooler has spoken
    # for it, that is no connection limit if the database has none, and another login succeeds.
    if failure.cause is not Cause.UNREACHABLE or not has_server_error(failure.message):
        return False
    if get_channel(db.connection).is_pooled or fetch(db.connection, [(_HAS_LIMIT, (name,))])[0]:
        return False
    try:
        db.reconnect().close()
    except Failure:
        return False
    return True


def _report_unsearched(failures: Mapping[str, Failure]) -> Failure:
    first = next(iter(failures.values()))
    message = f"could not look for a state store in database {join_names(list(failures))}: {first.message}"
    hint = (
        "Run the task again when the login can open two more connections or, behind a pooler, one to each database. "
        "A database on which it lacks CONNECT is not searched."
    )
    return Failure(UNUSABLE, message, hint=hint)


def _read_owners(db: Database, names: Sequence[str]) -> dict[str, Rows | Failure]:
    """Return the rows of ``_OWNER`` for each database, or why it could not be read."""

    def read_owner(connection: Connection) -> Rows:
        return fetch(connection, [(_OWNER, ())])[0]

    # A pooler may have only one connection to the connected database.
    own = db.connection.info.dbname
    owners: dict[str, Rows | Failure] = {own: read_owner(db.connection)} if own in names else {}
    return owners | read_in_each(db, [name for name in names if name != own], read_owner)
