# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A retirement needs an approval to drop an object, or to let a view outside the task show more rows."""

from __future__ import annotations

from functools import partial
from typing import Any

import pytest
from psycopg.conninfo import make_conninfo

from tests.support import patches
from tests.support.harness import Database
from tests.support.other_databases import Others
from tests.support.state_store import AdminLogin

DROP = {"retirements": [{"role": "old", "drop_owned": True}]}
REASSIGN = {"retirements": [{"role": "old", "reassign_owned_to": "heir"}]}
TABLE = "CREATE TABLE leads (); ALTER TABLE leads OWNER TO old"

NOTES = """
CREATE TABLE notes (shared) AS VALUES (true), (false); ALTER TABLE notes OWNER TO heir; GRANT SELECT ON notes TO old;
CREATE POLICY only_shared ON notes USING (shared); GRANT CREATE ON SCHEMA public TO heir
"""
SECURE = "ALTER TABLE notes ENABLE ROW LEVEL SECURITY"
FEED = "CREATE VIEW feed AS TABLE notes; ALTER VIEW feed OWNER TO old"
OLDS_TABLE = "ALTER TABLE notes OWNER TO old"


@pytest.fixture
def admin(db: Database, others: Others, admin_login: AdminLogin) -> dict[str, Any]:
    """``others`` creates the role ``old``."""
    db.sql("CREATE ROLE heir")
    options = admin_login("old", "heir")
    if options:
        db.sql(f"GRANT old, heir TO adm{' WITH INHERIT TRUE, SET TRUE' if db.version >= 16 else ''}")
    return options


@pytest.mark.each_version
@pytest.mark.parametrize("place", ["here", "elsewhere"])
def test_dropping_a_table_needs_an_approval(db: Database, others: Others, admin: dict[str, Any], place: str) -> None:
    session = db.connection if place == "here" else others("_crm")
    session.execute(TABLE)
    db.fails(DROP, "unsafe_plan", "leads", session.info.dbname, check_too=False, **admin)
    planned = db.reconcile(DROP, check=True, **admin)
    assert planned.stopped_by_guard

    session.execute("CREATE TABLE later (); ALTER TABLE later OWNER TO old")
    assert db.reconcile(DROP, approve=planned.plan_digest, **admin).error_code == "not_approved"
    assert session.execute("SELECT FROM leads, later").fetchall() == []
    assert db.reconcile(DROP, approve=True, **admin).changed
    assert "old" not in db.roles()


@pytest.mark.parametrize(
    "sql",
    [
        "CREATE TABLE t (); CREATE POLICY p ON t TO old",
        "CREATE FOREIGN DATA WRAPPER w; CREATE SERVER s FOREIGN DATA WRAPPER w; CREATE USER MAPPING FOR old SERVER s",
    ],
    ids=["policy", "user mapping"],
)
def test_objects_that_cannot_be_reassigned_need_an_approval_too(db: Database, sql: str) -> None:
    db.sql("CREATE ROLE old; CREATE ROLE heir", sql)
    db.fails(REASSIGN, "unsafe_plan", "drops objects", check_too=False)
    db.fails(REASSIGN, "unsafe_plan", "drops objects", check_too=False, databases={db.name: {}}, login_db=None)


@pytest.mark.each_version
def test_revoking_privileges_needs_no_approval(db: Database, others: Others, admin: dict[str, Any]) -> None:
    for session in (db.connection, others("_crm")):
        session.execute("CREATE TABLE t (); ALTER TABLE t OWNER TO heir; GRANT SELECT ON t TO old")
        session.execute("ALTER DEFAULT PRIVILEGES FOR ROLE old GRANT SELECT ON TABLES TO heir")
    assert db.reconcile(DROP, **admin).changed
    assert "old" not in db.roles()


def test_table_that_appears_during_the_run_is_not_dropped(db: Database, admin: dict[str, Any]) -> None:
    create = TABLE.replace("TABLE leads (", "TABLE IF NOT EXISTS leads (")
    patch = partial(patches.run_sql_before_apply, make_conninfo(**db.cluster.address(db.name)), create)
    assert db.reconcile(DROP, patch=patch, **admin).error_code == "unsafe_plan"
    assert db.query("TABLE leads") == []


OPENED = {
    "row security": (SECURE, FEED),
    "forced row security": (SECURE, OLDS_TABLE, FEED, "ALTER TABLE notes FORCE ROW LEVEL SECURITY"),
    "no privilege": (FEED, "REVOKE SELECT ON notes FROM old"),
    "the table goes to the view's owner": (SECURE, OLDS_TABLE, FEED, "ALTER VIEW feed OWNER TO heir"),
    "materialized view with a function": (
        "CREATE FUNCTION f() RETURNS SETOF notes LANGUAGE sql AS 'TABLE public.notes'",
        "CREATE MATERIALIZED VIEW feed AS SELECT * FROM f(); ALTER TABLE feed OWNER TO old",
    ),
}
UNCHANGED = {
    "no row security": (FEED,),
    "column privilege": (FEED, "REVOKE SELECT ON notes FROM old; GRANT SELECT (shared) ON notes TO old"),
    "the owner bypasses it already": (SECURE, OLDS_TABLE, FEED),
    "security_invoker": (SECURE, FEED, "ALTER VIEW feed SET (security_invoker)"),
}


@pytest.mark.parametrize("case", [*OPENED, *UNCHANGED])
def test_view_outside_the_task(db: Database, others: Others, admin: dict[str, Any], case: str) -> None:
    crm = others("_crm")
    crm.execute(";".join((NOTES, *{**OPENED, **UNCHANGED}[case])))
    cluster = {"databases": {db.name: {}}, "state_db": db.name}
    for task in ({}, cluster, {**cluster, "login_db": crm.info.dbname}):
        planned = db.reconcile(REASSIGN, check=True, **task, **admin)
        assert planned.stopped_by_guard == (case in OPENED), planned.summary
        assert ("public.feed" in "".join(planned.warnings)) == (case in OPENED)
    assert db.reconcile(REASSIGN, **admin).failed == (case in OPENED)
