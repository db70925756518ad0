# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Send queries, and decode the ACLs in their answers."""

from __future__ import annotations

import contextlib
import json
from collections.abc import Iterator, Sequence
from typing import Any

from ..common.driver import Connection, psycopg
from ..model.acl import Acl, Entry
from ..model.session_settings import PIN_SEARCH_PATH

#: A query and its parameters.
Query = tuple[str, Sequence[Any]]

#: An ACL as JSON, one list for each entry. PostgreSQL compresses a long ACL, and aclexplode would decompress it for
#: every entry. A slice is not compressed, but of an empty ACL it would have no dimension.
EXPLODED = """(
    SELECT json_agg(json_build_array(e.grantee::int8, e.privilege_type, e.grantor::int8, e.is_grantable))::text
    FROM (SELECT {acl} AS acl) AS a, aclexplode(CASE WHEN cardinality(a.acl) > 50 THEN a.acl[:] ELSE a.acl END) AS e
)"""

#: Settings that log or keep statements inside others, with the value that stops it. Only superusers can set them.
NESTED_LOGS = """
    ('pg_stat_statements.track', 'top'), ('auto_explain.log_min_duration', '-1'), ('log_statement_stats', 'off'),
    ('log_parser_stats', 'off'), ('log_planner_stats', 'off'), ('log_executor_stats', 'off')
"""

SYSTEM_IDENTIFIER = "SELECT system_identifier::text FROM pg_catalog.pg_control_system()"


@contextlib.contextmanager
def pipelined(connection: Connection) -> Iterator[None]:
    """Send what follows in one round trip. Without pipeline mode (libpq before 14) it is sent one by one."""
    with connection.pipeline() if psycopg.Pipeline.is_supported() else contextlib.nullcontext():
        yield


def fetch(connection: Connection, queries: Sequence[Query], *, recover: bool = False) -> list[list[tuple[Any, ...]]]:
    """Return the rows of several queries, in one round trip. No other function sends a query.

    Outside a transaction, or with another ``search_path``, a name in a query could mean what another role has created.
    So this refuses the one and sets the other, which also makes ``format_type`` qualify foreign names. With ``recover``
    the transaction remains usable after an error. Raises psycopg.Error.
    """
    if connection.info.transaction_status == psycopg.pq.TransactionStatus.IDLE:
        raise RuntimeError("a query outside a transaction")
    cursors = [connection.cursor() for _query in queries]
    try:
        with pipelined(connection):
            for statement in [PIN_SEARCH_PATH, "SAVEPOINT queries"] if recover else [PIN_SEARCH_PATH]:
                connection.execute(statement)
            for cursor, (query, parameters) in zip(cursors, queries):
                cursor.execute(query, parameters or None)
    except psycopg.Error:
        if recover and not connection.closed:
            connection.execute("ROLLBACK TO queries")
        raise
    return [cursor.fetchall() for cursor in cursors]


class Acls:
    """Decodes exploded ACLs, each different one once."""

    def __init__(self) -> None:
        self._known: dict[tuple[str | None, bool], Acl] = {}

    def __call__(self, text: str | None, explicit: bool = True) -> Acl:
        key = (text, explicit)
        if key not in self._known:
            found = json.loads(text) if text else ()
            entries = {Entry(grantee, privilege, grantor): option for grantee, privilege, grantor, option in found}
            self._known[key] = Acl(entries, explicit)
        return self._known[key]
