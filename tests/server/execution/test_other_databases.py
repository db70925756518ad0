# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test what a task for one database does about the other databases of its cluster."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from tests.support.harness import Database
from tests.support.playbooks import play
from tests.support.state_store import EXPIRED_ONLY, SOON, AdminLogin, create_shop, declare, has, pass_expiries


@pytest.fixture
def admin(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    return create_shop(db, admin_login)


def add_database(db: Database, suffix: str, statements: str = "") -> str:
    name = f"{db.name}_{suffix}"
    db.sql(f"CREATE DATABASE {name} OWNER owner {db.cluster.template}")
    with db.connect("owner", dbname=name) as connection:
        connection.execute(f"CREATE SCHEMA s; CREATE TABLE s.t (id int); {statements}")
    return name


def can_read(db: Database, name: str) -> bool:
    with db.connect(dbname=name) as connection:
        return connection.execute("SELECT has_table_privilege('ann', 's.t', 'SELECT')").fetchone() == (True,)


def test_expiries_are_enforced_in_every_reachable_database(db: Database, admin: dict[str, Any]) -> None:
    closed, reachable = add_database(db, "a"), add_database(db, "b")
    for name in (db.name, closed, reachable):
        assert db.reconcile(declare("privilege", SOON), login_db=name, **admin).changed
    pass_expiries(db)
    planned = db.reconcile({}, check=True, **EXPIRED_ONLY, **admin)
    assert len(planned.find_statements("REVOKE SELECT")) == 3 and can_read(db, reachable)

    db.sql(f"ALTER DATABASE {closed} ALLOW_CONNECTIONS false")
    failed = db.reconcile({}, **EXPIRED_ONLY, **admin)
    db.sql(f"ALTER DATABASE {closed} ALLOW_CONNECTIONS true")
    assert (failed.error_code, failed.cause) == ("partially_applied", "connection_failed"), failed
    assert [problem["object"] for problem in failed.problems] == [closed]
    assert [can_read(db, name) for name in (db.name, closed, reachable)] == [False, True, False]

    assert failed.sql + db.reconcile({}, **EXPIRED_ONLY, **admin).sql == planned.sql
    assert not can_read(db, closed)
    assert not db.reconcile({}, **EXPIRED_ONLY, **admin).changed


def test_expiry_playbook_needs_no_database(db: Database, admin: dict[str, Any], tmp_path: Path) -> None:
    assert db.reconcile(declare("privilege", SOON), **admin).changed
    pass_expiries(db)
    played = play(
        db, tmp_path, "pg_access.reconcile.revoke_expired", "-e", f"login_user={admin.get('login_user', 'postgres')}"
    )
    assert (played.status, played.changed) == (0, 1), played.output
    assert not has(db, "privilege")


@pytest.mark.parametrize(
    ("manifest", "suffixes"),
    [
        (declare("membership", None), ["a"]),
        ({"roles": [{"name": "ben", "login": False}]}, ["a", "b"]),
        (declare("privilege", None), []),
    ],
)
def test_plan_names_the_databases_that_it_cannot_see(
    db: Database, admin: dict[str, Any], manifest: dict[str, Any], suffixes: list[str]
) -> None:
    db.sql("CREATE ROLE readers ROLE editors, ben")
    names = [add_database(db, "a", "GRANT SELECT ON s.t TO readers"), add_database(db, "b")]
    db.sql(f"GRANT CREATE ON DATABASE {names[1]} TO ben")
    expected = [f"{db.name}_{suffix}" for suffix in suffixes]

    plan = db.reconcile(manifest, check=True, **admin)
    assert [name for note in plan.find_findings("other_databases") for name in note["objects"]] == expected
    assert [name for name in names if name in str(plan.summary)] == expected
    covered = db.reconcile(
        manifest, check=True, login_db=None, databases={name: {} for name in (db.name, *names)}, **admin
    )
    assert covered.changed and covered.find_findings("other_databases") == []
