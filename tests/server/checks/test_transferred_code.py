# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Neither the previous owner nor the new one can use `enforce_owner` to run code as a more privileged role."""

from __future__ import annotations

from functools import partial
from typing import Any

import psycopg
import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.session_settings import (
    ADVISORY_LOCK_KEYS,
)

from tests.support import patches
from tests.support.harness import Database

ROLES = """
    CREATE ROLE app; CREATE ROLE old; CREATE SCHEMA s AUTHORIZATION app; GRANT ALL ON SCHEMA s, public TO old;
    CREATE TABLE public.parent (a int PRIMARY KEY); GRANT ALL ON public.parent TO old
"""
KEY = "CREATE FUNCTION s.key(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT $1'"
CASCADING = "REFERENCES public.parent ON UPDATE CASCADE"

MANIFEST: dict[str, Any] = {
    "schemas": [{"name": "s", "owner": "app", "enforce_owner": True}],
    "grants": [{"role": "old", "privileges": ["USAGE", "CREATE"], "object": {"type": "schema", "name": "s"}}],
}

#: For each piece of code: what an earlier run transfers, and the table that makes PostgreSQL run it as its owner.
TRAPS = {
    "function s.key(integer)": (KEY, "CREATE TABLE s.t (a int); CREATE INDEX ON s.t (s.key(a))"),
    "domain s.d": (
        f"{KEY}; CREATE DOMAIN s.d AS int CHECK (s.key(VALUE) > 0)",
        f"CREATE TABLE s.t (a s.d {CASCADING})",
    ),
    "function query_to_xml(": (
        "",
        f"CREATE TABLE s.t (a int {CASCADING} CHECK (query_to_xml('SELECT 1', true, true, '') IS NOT NULL))",
    ),
    "function public.route(integer)": (
        KEY.replace("s.key", "public.route"),
        f"CREATE TABLE s.t (a int {CASCADING}) PARTITION BY LIST (public.route(a))",
    ),
}


def run_as_old(db: Database, script: str) -> None:
    db.sql(f"SET ROLE old; {script}; RESET ROLE")


@pytest.mark.parametrize("name", TRAPS)
def test_table_does_not_call_code_that_its_previous_owner_chose(db: Database, name: str) -> None:
    preparation, table = TRAPS[name]
    db.sql(ROLES)
    run_as_old(db, preparation)
    assert not db.reconcile(MANIFEST).failed
    run_as_old(db, table)
    db.fails(MANIFEST, "unsafe_plan", 'through code of "old"', name, check_too=False)
    db.sql("ALTER ROLE app SUPERUSER")
    db.fails(MANIFEST, "unsafe_owner", name, "manually", approve=True, check_too=False)
    db.sql("ALTER ROLE app NOSUPERUSER")
    assert db.reconcile(MANIFEST, approve=True).changed


def test_ordinary_expressions_need_no_approval(db: Database) -> None:
    db.sql(ROLES)
    run_as_old(
        db,
        f"""CREATE TABLE s.t (id serial REFERENCES public.parent ON DELETE SET DEFAULT, a int {CASCADING},
            b text CHECK (length(b) > 0), c timestamptz CHECK (c < now() AND c < clock_timestamp()))""",
    )
    assert db.reconcile(MANIFEST).changed


CALLERS = {
    "s.watch() (called by event trigger watch)": (
        "CREATE FUNCTION s.watch() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END';"
        " CREATE EVENT TRIGGER watch ON ddl_command_end EXECUTE FUNCTION s.watch()"
    ),
    "s.key(integer) (called by public.parent)": f"{KEY}; CREATE INDEX ON public.parent (s.key(a))",
}


@pytest.mark.parametrize("name", CALLERS)
def test_new_owner_does_not_receive_functions_that_run_as_other_roles(db: Database, name: str) -> None:
    db.sql(ROLES, CALLERS[name])
    db.fails(MANIFEST, "unsafe_plan", '"app" could run code as other roles', name, check_too=False)
    result = db.reconcile(MANIFEST, approve=True)
    assert f"  ~ app can now replace functions that run as other roles: {name}" in result.summary


def test_function_can_move_with_the_tables_that_call_it(db: Database) -> None:
    db.sql(ROLES, KEY, "CREATE TABLE s.t (a int CHECK (s.key(a) > 0)); CREATE INDEX ON s.t (s.key(a))")
    db.sql("CREATE TABLE public.own (a int DEFAULT s.key(1)); ALTER TABLE public.own OWNER TO app")
    digest = db.reconcile(MANIFEST, check=True).plan_digest
    db.sql("CREATE INDEX late ON public.parent (s.key(a))")
    db.fails(MANIFEST, "not_approved", approve=digest, check_too=False)
    db.sql("DROP INDEX late")
    assert db.reconcile(MANIFEST).changed


@pytest.mark.parametrize("cause", ["signature", "advisory lock"])
def test_savepoint_does_not_hide_code_that_changes_during_the_run(db: Database, cause: str) -> None:
    """The check finds catalog rows by the transaction's ID, which the rows of a subtransaction do not have."""
    db.sql(ROLES, "CREATE FUNCTION public.f(int) RETURNS int RETURN 1; ALTER ROLE app SUPERUSER")
    run_as_old(db, KEY)
    grants = list(MANIFEST["grants"])
    if cause == "signature":
        routine = {"type": "function", "schema": "public", "name": "f(int4)"}
        grants.append({"role": "old", "privileges": "EXECUTE", "object": routine})
    else:
        db.sql("CREATE ROLE rival LOGIN CREATEROLE")
        db.connect(user="rival").execute("SELECT pg_advisory_lock(%s, %s)", ADVISORY_LOCK_KEYS)
    conninfo = psycopg.conninfo.make_conninfo(**db.cluster.address(db.name))
    swap = partial(patches.run_sql_before_apply, conninfo, "ALTER FUNCTION s.key(int) SECURITY DEFINER")
    result = db.reconcile({**MANIFEST, "grants": grants}, patch=swap, lock_timeout=1)
    assert result.error_code == "unsafe_owner"
    assert db.value("SELECT pg_get_userbyid(proowner) FROM pg_proc WHERE proname = 'key'") == "old"


@pytest.mark.versions(min=17)
def test_previous_owner_cannot_refresh_its_query_as_the_new_owner(db: Database) -> None:
    db.sql(ROLES)
    run_as_old(db, f"{KEY}; CREATE MATERIALIZED VIEW s.m AS SELECT s.key(1)")
    every_table = {"role": "old", "privileges": "ALL", "object": {"type": "table", "schema": "s", "name": "*"}}
    manifest = {**MANIFEST, "grants": [*MANIFEST["grants"], every_table]}
    db.fails(manifest, "unsafe_plan", "materialized view s.m for old", check_too=False)
    assert db.reconcile(manifest, approve=True).changed
