# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run in a database whose owner has replaced PostgreSQL's functions, operators, types and views, and changed its
settings.

Every query and script must keep its meaning.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from pathlib import Path

import pytest

from tests.support import preludes
from tests.support.fault_plans import FaultPlan
from tests.support.harness import Database
from tests.support.hostile_database import set_traps
from tests.support.interference import ACQUIRE_RUN_LOCK, APP, holder, through_proxy
from tests.support.other_databases import MANIFEST, Others, create_objects
from tests.support.output_files import OutputFiles


@pytest.fixture
def hostile(db: Database) -> Iterator[Database]:
    with set_traps(db):
        yield db


@pytest.mark.smoke
def test_traps_work(db: Database) -> None:
    """Otherwise, the other tests would prove nothing."""
    with pytest.raises(AssertionError, match="hijacked: pg_roles"), set_traps(db), db.connect() as session:
        for query in ("SELECT FROM pg_roles", "SELECT 'a'::text", "SELECT upper('a')", "SELECT current_user || 1"):
            with pytest.raises(Exception, match="hijacked"):
                session.execute(query)


def test_plan_and_apply_avoid_the_traps(hostile: Database, tmp_path: Path) -> None:
    plan = FaultPlan(hostile)
    plan.reset()
    hostile.state.execute("DROP SCHEMA role_reconcile CASCADE")  # The run creates one among the traps.
    options = {"output_dir": str(tmp_path), "state_db": hostile.name}
    planned = hostile.reconcile(plan.options, check=True, **options)
    assert planned.changed, planned
    applied = hostile.reconcile(plan.options, **options)
    assert applied.sql == planned.sql, applied
    assert hostile.reconcile(plan.options, **options).sql == []
    undone = hostile.psql(OutputFiles(tmp_path, hostile.name).undo)
    assert undone.returncode == 0, undone.stderr


@pytest.mark.smoke
def test_access_info_avoids_the_traps(hostile: Database) -> None:
    FaultPlan(hostile).reset()
    assert hostile.access_info(state_db=hostile.name).privileges


def test_export_avoids_the_traps(hostile: Database) -> None:
    FaultPlan(hostile).reset()
    exported = hostile.run_export()
    assert not exported.failed, exported
    assert hostile.reconcile(exported["manifest"], check=True).warnings == []


def test_waiting_run_avoids_the_traps(hostile: Database) -> None:
    holder(hostile, ACQUIRE_RUN_LOCK)
    assert hostile.reconcile(APP, lock_timeout=1).error_code == "lock_timeout"


def test_script_does_not_wait_for_an_unprivileged_login(db: Database, output: OutputFiles) -> None:
    db.sql("CREATE ROLE bob LOGIN")
    db.reconcile(APP, check=True, output_dir=output.output_dir)
    holder(db, ACQUIRE_RUN_LOCK, user="bob")
    done = db.psql(output.plan)
    assert done.returncode == 0, done.stderr
    assert "Another session holds the reconciliation advisory lock" in done.stderr
    assert "app" in db.roles()


@pytest.mark.versions(min=17)
def test_transaction_timeout_of_the_database_is_ignored(db: Database) -> None:
    # The timeout must leave a busy server enough time to reach the statement that disables it.
    db.add_event_trigger("PERFORM pg_sleep(1.2)")
    db.sql(f"ALTER DATABASE {db.name} SET transaction_timeout = '1s'")
    assert db.reconcile("schemas: [{name: slow}]").changed


def test_session_timeout_of_the_database_is_reported(db: Database) -> None:
    db.sql(f"ALTER DATABASE {db.name} SET idle_session_timeout = '1ms'")
    result = db.reconcile(APP, patch=partial(preludes.pause_after_connecting, 0.1))
    assert result.error_code == "connection_failed", result
    assert "timeout" in result.msg.partition("Hint: ")[2]


def test_lock_report_avoids_the_traps(hostile: Database) -> None:
    hostile.sql("CREATE ROLE app")
    holder(hostile, "ALTER ROLE app CONNECTION LIMIT 5", application_name="migration")
    assert "migration" in hostile.reconcile(APP).msg


@pytest.mark.parametrize("deliver", [True, False])
def test_check_after_a_lost_commit_avoids_the_traps(hostile: Database, deliver: bool) -> None:
    with through_proxy(hostile, deliver=deliver) as address:
        assert hostile.reconcile(APP, **address).failed is not deliver


def test_invalid_argument_types_avoid_the_traps(hostile: Database) -> None:
    entry = {"role": "r", "privileges": ["EXECUTE"], "object": {"type": "function", "schema": "s", "name": "f(a b c)"}}
    result = hostile.reconcile({"roles": [{"name": "r"}], "schemas": [{"name": "s"}], "grants": [entry]})
    assert result.error_code == "object_missing", result


def test_script_for_several_databases_avoids_the_traps(db: Database, others: Others, output: OutputFiles) -> None:
    """psql connects to the other database and back, and also sends queries before its transactions."""
    create_objects(others("_b"))
    session = db.connect(dbname=f"{db.name}_b")
    with set_traps(db, session):
        planned = db.reconcile(MANIFEST, check=True, output_dir=output.output_dir)
        assert len(planned.sql) > 1, planned
        db.runs(output.plan)
        assert "old" not in db.roles()


#: Changes every user-settable parameter to the opposite boolean, the minimum number, or one of these strings. Skips
#: transaction-level parameters and those that would close the connection before its first statement.
_SETTINGS = """
SELECT format('ALTER DATABASE %I SET %I = %L', current_database(), name, coalesce(texts.value, CASE vartype
           WHEN 'bool' THEN CASE boot_val WHEN 'on' THEN 'off' ELSE 'on' END
           WHEN 'enum' THEN coalesce((SELECT min(value) FROM unnest(enumvals) AS value WHERE value <> boot_val), boot_val)
           ELSE greatest(CASE WHEN boot_val = min_val THEN 1 ELSE 0 END, min_val::numeric)::text END))
FROM pg_settings
LEFT JOIN (VALUES ('DateStyle', 'German'), ('TimeZone', 'Asia/Kathmandu'), ('client_encoding', 'LATIN1'),
                  ('default_tablespace', 'nowhere'), ('createrole_self_grant', 'set, inherit'),
                  ('temp_tablespaces', 'nowhere'), ('search_path', 'nowhere'), ('lock_timeout', '10ms'),
                  ('statement_timeout', '1s'), ('idle_in_transaction_session_timeout', '1s'), ('transaction_timeout', '1s')
          ) AS texts(name, value) USING (name)
WHERE context = 'user' AND (vartype <> 'string' AND name !~ '^(transaction_|tcp_|debug_discard)|_timeout$' OR texts.value IS NOT NULL)
  AND NOT (name = 'standard_conforming_strings' AND current_setting('server_version_num')::int >= 190000)
"""


@pytest.mark.each_version
def test_settings_of_the_database_are_ignored(db: Database) -> None:
    plan = FaultPlan(db)
    plan.reset()
    plan.options["state_db"] = db.name
    usual = db.reconcile(plan.options, check=True)
    for (statement,) in db.query(_SETTINGS):
        db.sql(statement)
    db.sql(f"ALTER ROLE postgres IN DATABASE {db.name} SET role = stranger")
    assert db.value("SELECT max(cardinality(setconfig)) FROM pg_db_role_setting") > 100
    planned = db.reconcile(plan.options, check=True)
    assert planned.sql == usual.sql, planned
    applied = db.reconcile(plan.options)
    assert applied.sql == usual.sql, applied
    assert db.reconcile(plan.options).sql == []
    # The database requests md5 and a single iteration. Neither applies.
    assert (db.verifier("app") or "").startswith("SCRAM-SHA-256$4096:")


def test_settings_that_are_too_large_to_read_can_be_reset(db: Database) -> None:
    """A login can store a gigabyte of settings for itself.

    The server cannot send that much, yet a run reads every role.
    """
    db.sql("CREATE ROLE fat LOGIN")
    db.connect(user="fat").execute(f"ALTER ROLE fat SET application_name = '{'x' * 3_000_000}'")
    result = db.reconcile({"roles": [{"name": "fat", "login": True, "config": {}}]}, check=True, diff=True)
    assert result.sql == ['ALTER ROLE "fat" RESET "application_name"']
    assert result.diff, "it would be omitted if the result were too large"


@pytest.mark.each_version
def test_view_over_a_foreign_table_without_a_handler_does_not_stop_a_run(db: Database) -> None:
    db.sql(
        "CREATE FOREIGN DATA WRAPPER w; CREATE SERVER s FOREIGN DATA WRAPPER w; CREATE FOREIGN TABLE f (a int) SERVER s",
        "CREATE VIEW near AS TABLE f; CREATE VIEW far AS TABLE near",
    )
    assert db.converge(APP).changed
