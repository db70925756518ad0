# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the other databases of the cluster, for a task that changes nothing there."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from typing import TypeVar

from ..catalog.cluster import read_identity
from ..catalog.databases import ListedDatabase, check_destination
from ..common.failure import Failure
from ..db.batch import get_channel
from ..db.blockers import name_read_blockers
from ..db.database import Database
from ..db.journal import Journal
from ..db.visits import Visit, read_databases
from ..model.server import Identity
from ..store.store import Store

_Value = TypeVar("_Value")


def visit_read_only(
    db: Database,
    store: Store,
    cluster: Identity,
    databases: Sequence[ListedDatabase],
    function: Callable[[Database, Store], _Value],
) -> dict[str, _Value | Failure]:
    """Call a function in several databases of the same cluster as ``db``, concurrently.

    Returns:
        Its value for each database, in the given order, or a failure whose message names the database.

    Raises:
        Failure: The server is no longer reachable.
    """

    def make_visit(database: ListedDatabase) -> Visit[_Value]:
        shared = store.share()
        connect = partial(_connect, db, cluster, database, shared)
        return Visit(db.journal, connect, lambda other: function(other, shared))

    visits = [make_visit(each) for each in databases]
    if get_channel(db.connection).is_pooled and store.probe().exists:
        # A pooler queues what exceeds its limits, so the visits could take every connection and wait for the store.
        results = [result for visit in visits for result in read_databases(db, [visit])]
    else:
        results = read_databases(db, visits)
    return {each.name: result for each, result in zip(databases, results)}


@contextmanager
def _connect(
    leader: Database, cluster: Identity, database: ListedDatabase, store: Store, journal: Journal
) -> Iterator[Database]:
    expected = cluster._replace(database=database.name, database_oid=database.oid)
    journal.enter_database(database.name, "inspect")
    view = replace(leader, journal=journal, address=leader.address.with_database(database.name))
    try:
        with view.connect_to(database.name) as db, store.serving(db, expected):
            reached = read_identity(db)
            check_destination(reached.system_identifier, reached.database_oid, expected)
            try:
                yield db
            except Failure as failure:
                raise name_read_blockers(failure, db) from None
    except Failure as failure:
        raise failure.in_database(database.name) from None
