# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""No verifier is sent that the server would record, unless the task allows it."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest

from tests.support.harness import Cluster, Database, Runner, paste, start_another_server
from tests.support.passwords import declare_password

pytestmark = pytest.mark.each_version

MANIFEST = declare_password("a-password-for-this-test")
KEY = {"fingerprint_key": "the key of the logging tests"}
TRACK_ALL = "pg_stat_statements.track = 'all'"


@pytest.fixture(scope="module")
def cluster(server: Cluster) -> Iterator[Cluster]:
    with start_another_server(server.version, "shared_preload_libraries = 'pg_stat_statements, auto_explain'") as own:
        yield own


@pytest.fixture
def db(cluster: Cluster, runner: Runner) -> Iterator[Database]:
    database = Database(cluster, runner)
    database.sql("CREATE EXTENSION pg_stat_statements")
    yield database
    database.close()


def configure(db: Database, *settings: str) -> None:
    db.sql(*(f"ALTER DATABASE {db.name} SET {setting}" for setting in settings))


def is_recorded(db: Database) -> bool:
    verifier = db.verifier("r")
    assert verifier
    return verifier in db.server.log or any(
        verifier in query for (query,) in db.query("SELECT query FROM pg_stat_statements")
    )


@pytest.mark.parametrize("setting", [TRACK_ALL, "log_parser_stats = on", "log_min_messages = debug5"])
def test_recorded_verifier_is_refused_until_the_grant(db: Database, setting: str) -> None:
    admin = {**db.create_admin(), **KEY}
    configure(db, setting)
    refused = db.fails(MANIFEST, "insufficient_privilege", "would record the password verifier", **admin)
    assert not db.reconcile({"roles": [{"name": "without_password"}]}, **admin).failed

    allowed = db.reconcile(MANIFEST, allow_verifier_logging=True, **admin)
    assert "may record the password verifiers" in "".join(allowed.warnings)
    # A debug message quotes the statement only if one happens to arise.
    assert is_recorded(db) or "debug" in setting

    assert ("ALTER ROLE" if setting == TRACK_ALL else "GRANT SET ON PARAMETER") in refused.suggested_sql
    paste(db, refused)
    assert db.reconcile(declare_password("another-password-for-it"), **admin).changed
    assert not is_recorded(db)


@pytest.mark.parametrize(
    ("keys", "complete", "is_managed"),
    [
        ({"config": {"work_mem": "8MB"}}, False, True),
        pytest.param({}, True, False, marks=pytest.mark.slow(ci=False)),
        pytest.param({}, False, False, marks=pytest.mark.slow(ci=False)),
    ],
    ids=["config", "complete", "unmanaged"],
)
def test_hint_has_the_line_for_the_config_of_the_admin_login(
    db: Database, keys: dict[str, Any], complete: bool, is_managed: bool
) -> None:
    admin = {**db.create_admin(), **KEY}
    db.sql("ALTER ROLE adm SET work_mem = '8MB'" if keys else "SELECT")
    configure(db, TRACK_ALL)
    entry = {"name": "adm", "login": True, "createrole": True, **keys}
    manifest: dict[str, Any] = {"roles": [entry, {"name": "r", "login": True}]}
    if complete:
        manifest |= {"complete": True}
        admin["databases"] = {db.name: [{}], "postgres": [{}]}
    admin["passwords"] = {"r": "a-password-for-this-test"}
    refused = db.fails(manifest, "insufficient_privilege", "would record the password verifier", **admin)
    assert ('pg_stat_statements.track: top under config for role "adm"' in refused.msg) == is_managed

    paste(db, refused)
    if is_managed:
        entry["config"] = {**keys.get("config", {}), "pg_stat_statements.track": "top"}
    assert not db.reconcile(manifest, **admin).failed
    assert not is_recorded(db)
    checked = db.reconcile(manifest, check=True, **admin)
    assert not checked.changed and not checked.find_findings("leftover") + checked.find_findings("access_undeclared")


@pytest.mark.parametrize("removal", ["DROP EXTENSION plpgsql", "REVOKE USAGE ON LANGUAGE plpgsql FROM PUBLIC"])
def test_password_is_refused_without_plpgsql(db: Database, removal: str) -> None:
    admin = {**db.create_admin(), **KEY}
    db.sql(removal, "GRANT SET ON PARAMETER pg_stat_statements.track TO adm")
    configure(db, "log_statement = ddl")
    refused = db.fails(MANIFEST, "insufficient_privilege", "cannot use PL/pgSQL", **admin)
    cleartext = declare_password("a-cleartext-password", password_encryption="server")
    assert "cannot use PL/pgSQL" in db.reconcile(cleartext, allow_verifier_logging=True, **admin).msg
    assert "a-cleartext-password" not in db.server.log

    assert db.reconcile(MANIFEST, allow_verifier_logging=True, **admin).find_findings("verifiers_logged")
    assert is_recorded(db)

    paste(db, refused)
    assert db.reconcile(declare_password("another-password-for-it"), **admin).changed
    assert not is_recorded(db)


@pytest.mark.parametrize(
    "settings",
    [
        (TRACK_ALL, "pg_stat_statements.track_utility = off"),
        ("auto_explain.log_min_duration = 0", "auto_explain.log_nested_statements = on"),
        ("log_planner_stats = on", "log_executor_stats = on"),
        ("log_statement_stats = on",),
    ],
    ids=lambda settings: settings[-1],
)
def test_settings_that_record_no_verifier_are_accepted(db: Database, settings: tuple[str, ...]) -> None:
    configure(db, *settings)
    assert db.reconcile(MANIFEST, **db.create_admin(), **KEY).changed
    assert not is_recorded(db)


def test_superuser_turns_the_tracking_off(db: Database) -> None:
    configure(db, TRACK_ALL)
    db.sql("DROP EXTENSION plpgsql")
    assert db.reconcile(MANIFEST, allow_verifier_logging=True, **KEY).changed
    assert not is_recorded(db)


def test_reviewer_sees_the_settings_of_the_admin_login(db: Database) -> None:
    db.create_admin()
    db.sql("CREATE ROLE reviewer LOGIN")
    manifest = {"roles": [{"name": "app", "login": True, "managed_password": True}]}

    def would_fail() -> bool:
        planned = db.reconcile(manifest, check=True, login_user="reviewer", plan_for="adm")
        return "record the password verifier of" in "".join(planned.warnings)

    db.sql(f"ALTER ROLE adm SET {TRACK_ALL}")
    assert would_fail()
    configure(db, TRACK_ALL)
    db.sql("ALTER ROLE adm SET pg_stat_statements.track = 'top'")
    assert not would_fail()
    db.sql("ALTER ROLE adm RESET ALL; GRANT SET ON PARAMETER pg_stat_statements.track TO adm")
    assert not would_fail()
    db.sql("REVOKE USAGE ON LANGUAGE plpgsql FROM PUBLIC; GRANT USAGE ON LANGUAGE plpgsql TO reviewer")
    assert would_fail()
    db.sql("REVOKE USAGE ON LANGUAGE plpgsql FROM reviewer; GRANT USAGE ON LANGUAGE plpgsql TO adm")
    assert not would_fail()


def test_query_store_of_azure_counts_as_recording(db: Database) -> None:
    admin = {**db.create_admin(), **KEY}
    configure(db, "pg_qs.query_capture_mode = 'all'")
    advice = "et the server parameter pg_qs.query_capture_mode to top"
    refused = db.fails(MANIFEST, "insufficient_privilege", "pg_qs.query_capture_mode would record", advice, **admin)
    assert "suggested_sql" not in refused

    configure(db, TRACK_ALL)
    refused = db.fails(MANIFEST, "insufficient_privilege", advice, **admin)
    assert "pg_qs" not in refused.suggested_sql
    paste(db, refused)
    configure(db, "pg_qs.track_utility = off")
    assert db.reconcile(MANIFEST, **admin).changed
