# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that a catalog row is not taken for a new one after billions of transactions, when its xmin means little."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.support import servers
from tests.support.harness import Cluster, Database, Runner, start_another_server
from tests.support.state_store import ELIGIBLE, REVOKE_TEMPORARY_ACCESS, create_shop, temporary_access


@pytest.fixture
def db(server: Cluster, runner: Runner) -> Iterator[Database]:
    """Return a database on a server of its own."""
    with start_another_server(server.version, aged=False) as cluster:
        database = Database(cluster, runner)
        yield database
        database.close()


def pass_transactions(db: Database) -> None:
    """Make all rows more than 2^31 transactions old."""
    db.cluster.server = servers.restart_after_transactions(db.server, [db.name], 0x5000_0000, 0xA000_0000)
    db.cluster.reconnect()
    db.connection = db.connect()


@pytest.mark.smoke
@pytest.mark.versions(min=16, max=18)
def test_old_admin_option_still_identifies_the_grantor(db: Database) -> None:
    admin = create_shop(db, db.create_admin)
    assert not db.reconcile(ELIGIBLE, **admin).failed
    pass_transactions(db)
    assert db.reconcile(temporary_access(1), **admin).changed
    db.sql("GRANT editors TO ann; REVOKE editors FROM ann GRANTED BY adm")
    result = db.reconcile(REVOKE_TEMPORARY_ACCESS, **admin)
    assert [problem["path"] for problem in result.problems] == ["member"], result
    assert "ann" in db.members("editors")


@pytest.mark.versions(max=18)
def test_objects_acquired_during_an_old_temporary_membership_are_reported(db: Database) -> None:
    create_shop(db, lambda *_roles: {})
    db.sql("GRANT CREATE ON SCHEMA s TO ann; CREATE TABLE s.earlier (); ALTER TABLE s.earlier OWNER TO ann")
    assert not db.reconcile(ELIGIBLE).failed
    assert db.reconcile(temporary_access(1)).changed
    pass_transactions(db)
    db.connect("ann").execute("CREATE TABLE s.copy AS SELECT 1")
    findings = db.reconcile(REVOKE_TEMPORARY_ACCESS).findings
    assert [name for finding in findings for name in finding["objects"]] == [f'table s.copy in database "{db.name}"']
