# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Look for a state store in the databases that ``state_db`` does not name. Only their catalogs are read."""

from __future__ import annotations

from collections.abc import Collection

from ..catalog.databases import list_connectable, list_searchable
from ..common.failure import Failure
from ..common.findings import Finding, join_names
from ..common.privileges import STORE_SCHEMA
from ..db.database import Database
from ..db.queries import fetch
from ..model.records import StoreStatus
from .schema import VERSION_TABLE
from .trust import UNUSABLE

_OWNER = f"""
SELECT rolname::text, rolsuper OR rolcreaterole
FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = relnamespace JOIN pg_roles AS r ON r.oid = relowner
WHERE nspname = '{STORE_SCHEMA}' AND relname = '{VERSION_TABLE}'
"""


class OtherStores:
    """The result of a search, which opens one connection at a time.

    Args:
        db: The managed database, with an open transaction.
        status: The condition of ``state_db``, which has no store or cannot be reached.

    Attributes:
        found: The databases that appear to have a store.
        genuine: Those among them in which an administrator owns it. Any database's owner can create a look-alike.
        skipped: The databases that refuse the login.
    """

    def __init__(self, db: Database, status: StoreStatus) -> None:
        self.found: list[str] = []
        self.genuine: list[str] = []
        self.skipped: list[str] = []
        self._state_db = status.database
        connectable = list_connectable(db.connection)
        for name in list_searchable(db.connection):
            if name == status.database and status.reachable:
                continue
            if name in connectable:
                self._look_in(db, name, status.trusted_by_name)
            else:
                self.skipped.append(name)

    def _look_in(self, db: Database, name: str, trusted: Collection[str]) -> None:
        if name == db.connection.info.dbname:
            # A pooler may have only one connection to it.
            (rows,) = fetch(db.connection, [(_OWNER, ())])
        else:
            try:
                with db.connect_to(name) as other, other.read_only():
                    (rows,) = fetch(other.connection, [(_OWNER, ())])
            except Failure:
                db.journal.signals.resume()  # Raises if the failure came from a signal.
                self.skipped.append(name)
                return
        for owner, is_administrator in rows:
            self.found.append(name)
            if is_administrator or owner in trusted:
                self.genuine.append(name)

    def list_problems(self) -> list[Finding]:
        """Return a problem if the cluster has its store elsewhere."""
        if not self.genuine:
            return []
        message = f'the cluster has its state store in database {join_names(self.genuine)}, not in "{self._state_db}"'
        hint = (
            "Set state_db to that database in every task. If its store is only a copy from another cluster, drop "
            f"the schema {STORE_SCHEMA} there."
        )
        return [Finding(path="state_db", message=message, hint=hint, code=UNUSABLE)]

    def list_warnings(self) -> list[Finding]:
        """Return a warning if the search is incomplete."""
        if self.genuine or not self.skipped:
            return []
        message = f"could not look for a state store in databases that refuse the login: {join_names(self.skipped)}"
        hint = "If one of them has the cluster's store, set state_db to it, and let the login connect."
        return [Finding.warning("state_store_unchecked", message, objects=self.skipped, hint=hint)]
