# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read another database of the cluster, for a task that changes nothing there."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace

from ..catalog.cluster import read_identity
from ..catalog.databases import ListedDatabase, check_destination
from ..common.failure import Failure
from ..db.blockers import name_read_blockers
from ..db.database import Database
from ..model.server import Identity
from ..store.store import Store


@contextmanager
def visit_read_only(db: Database, store: Store, cluster: Identity, database: ListedDatabase) -> Iterator[Database]:
    """Connect to a database of the same cluster as ``db``, and use the open state store for it.

    Raises:
        Failure: The connection leads elsewhere, or it or the block failed. The message names the database.
    """
    expected = cluster._replace(database=database.name, database_oid=database.oid)
    db.journal.enter_database(database.name, "inspect")
    try:
        with db.connect_to(database.name) as connected, store.serving(connected, expected):
            reached = read_identity(connected)
            check_destination(reached.system_identifier, reached.database_oid, expected)
            try:
                yield replace(connected, address=db.address.with_database(database.name))
            except Failure as failure:
                raise name_read_blockers(failure, connected) from None
    except Failure as failure:
        raise failure.in_database(database.name) from None
    finally:
        db.journal.enter_database(cluster.database, "inspect")
