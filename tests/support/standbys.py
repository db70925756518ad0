# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Connect to a standby, and wait for it to catch up."""

from __future__ import annotations

import time
from typing import Any

import psycopg

from tests.support import servers
from tests.support.harness import Database


def open_session(server: servers.Server, dbname: str = "postgres") -> psycopg.Connection[Any]:
    """Connect to a server as the superuser, in autocommit mode."""
    return psycopg.connect(
        host=server.socket_directory, port=server.port, user="postgres", dbname=dbname, autocommit=True
    )


def wait_for_replay(db: Database, standby: servers.Server) -> None:
    """Wait until the standby has replayed the changes of the primary."""
    wait_for_lsn(standby, db.value("SELECT pg_current_wal_lsn()::text"))


def wait_for_lsn(standby: servers.Server, lsn: str) -> None:
    """Wait until the standby has replayed the WAL up to a location."""
    with open_session(standby) as connection:
        for _attempt in range(1000):
            (done,) = connection.execute("SELECT pg_last_wal_replay_lsn() >= %s::pg_lsn", [lsn]).fetchone() or (False,)
            if done:
                return
            time.sleep(0.01)
    raise AssertionError("the standby did not catch up")
