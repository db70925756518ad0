# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Carry a test's database through pg_upgrade."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing, contextmanager
from typing import Any

from tests.support import servers
from tests.support.harness import Cluster, Database
from tests.support.harness.results import Result


@contextmanager
def upgraded(db: Database, version: int = servers.DEFAULT) -> Iterator[None]:
    """Upgrade a server from `start_another_server`, and connect `db` to the new one, which stops after the block."""
    db.connection.close()
    new = servers.upgrade(db.server, version)
    try:
        db.cluster = Cluster(new)
        db.connection = db.connect()
        with closing(db.cluster.connection), closing(db.connection):
            yield
    finally:
        new.stop()


def select_findings(result: Result, code: str) -> list[dict[str, Any]]:
    """Return the findings with a code."""
    return [item for item in result.findings if item["code"] == code]
