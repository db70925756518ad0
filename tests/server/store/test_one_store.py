# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A task that would do harm without the cluster's state store looks for it in the other databases."""

from __future__ import annotations

import pytest

from tests.support.harness import Database
from tests.support.other_databases import Others
from tests.support.state_store import SOON, AdminLogin, create_shop, declare, has

pytestmark = pytest.mark.each_version


@pytest.mark.parametrize("place", ["another database", "the managed database"])
def test_second_store_is_not_created(db: Database, others: Others, admin_login: AdminLogin, place: str) -> None:
    admin = create_shop(db, admin_login)
    state_db = others("_state").info.dbname if place == "another database" else db.name
    db.sql(f"GRANT CREATE ON DATABASE {state_db} TO PUBLIC")
    assert db.reconcile(declare("privilege", SOON), state_db=state_db, **admin).changed

    db.fails(declare("membership", SOON), "state_store_unusable", state_db, **admin)
    db.fails({}, "state_store_unusable", state_db, databases={db.name: declare("privilege", SOON)}, **admin)
    refused = db.run_export(**admin)
    assert refused.error_code == "state_store_unusable" and state_db in refused.msg

    assert not db.reconcile(declare("membership", SOON), state_db=state_db, **admin).failed
    assert has(db, "membership")
    assert "until" in db.run_export(state_db=state_db, **admin)["yaml"]


def test_look_alike_of_a_database_owner_does_not_block_the_store(db: Database, admin_login: AdminLogin) -> None:
    admin = create_shop(db, admin_login)
    db.sql("SET ROLE owner; CREATE SCHEMA role_reconcile; CREATE TABLE role_reconcile.schema_version (); RESET ROLE")
    assert db.reconcile(declare("privilege", SOON), **admin).changed


def test_database_that_cannot_be_searched_is_named(db: Database, others: Others) -> None:
    admin = create_shop(db, db.create_admin)
    closed = others("_closed").info.dbname
    db.sql(f"REVOKE CONNECT ON DATABASE {closed} FROM PUBLIC")
    for result in (db.run_export(**admin), db.reconcile(declare("privilege", SOON), **admin)):
        assert not result.failed
        assert [each["objects"] for each in result.findings if each["code"] == "state_store_unchecked"] == [[closed]]
    assert db.run_export(state_db=closed, **admin).error_code == "state_store_unusable"


def test_connection_limit_does_not_shorten_the_search(db: Database, others: Others) -> None:
    admin = create_shop(db, db.create_admin)
    for suffix in ("_a", "_b", "_c"):
        others(suffix)
    # The managed database, state_db, and one other.
    db.sql(f"ALTER ROLE {admin['login_user']} CONNECTION LIMIT 3")
    result = db.reconcile(declare("privilege", SOON), check=True, **admin)
    assert result.changed and "state_store_unchecked" not in [each["code"] for each in result.findings], result


def test_export_needs_to_read_the_store(db: Database) -> None:
    create_shop(db, lambda *_roles: {})
    db.reconcile(declare("privilege", SOON))
    refused = db.run_export(login_user="ben")
    assert refused.failed and "permanent" in refused.msg
    db.reconcile({"roles": [{"name": "ben", "login": True, "state_reader": True}]})
    assert "until" in db.run_export(login_user="ben")["yaml"]
