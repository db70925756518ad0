# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check mode for a database that an earlier task has yet to create."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import Any

import companions
import pytest

from tests.support import patches
from tests.support.downloads import fetch_or_skip
from tests.support.harness import Cluster, Database, Runner, module_environment
from tests.support.harness.cluster import start_another_server
from tests.support.servers import PASSWORD

MANIFEST = "roles: [{name: app, login: true}]"
WARNING = 'database "fresh" does not exist, so nothing was evaluated'
LANGUAGES = pytest.mark.parametrize("patch", [None, patches.translate_login_errors], ids=["English", "German"])


def connect_with_password(user: str, password: str = PASSWORD) -> dict[str, Any]:
    return {"login_unix_socket": None, "login_host": "127.0.0.1", "login_user": user, "login_password": password}


@pytest.fixture(scope="module")
def restricted_server(server: Cluster) -> Iterator[Cluster]:
    hba = "local fresh barred reject\nlocal fresh confined trust\nlocal all confined reject\n"
    with start_another_server(server.version) as cluster:
        rules = cluster.server.directory / "data" / "pg_hba.conf"
        rules.write_text(hba + rules.read_text())
        cluster.connection.execute("SELECT pg_reload_conf()")
        yield cluster


@pytest.fixture
def restricted(restricted_server: Cluster, runner: Runner) -> Iterator[Database]:
    """A server on which `barred` may use every database but `fresh`, and `confined` no other."""
    with closing(Database(restricted_server, runner)) as database:
        database.sql("CREATE ROLE barred LOGIN; CREATE ROLE confined LOGIN")
        yield database


@pytest.mark.smoke
@LANGUAGES
@pytest.mark.parametrize("superuser", [True, False])
def test_check_mode_reports_a_change_and_an_apply_fails(db: Database, patch: Any, superuser: bool) -> None:
    login = {} if superuser else db.create_admin()
    result = db.reconcile(MANIFEST, check=True, login_db="fresh", patch=patch, **login)
    assert (result.failed, result.changed, result.missing_databases) == (False, True, ["fresh"])
    assert (result.sql, result.plan_digest) == ([], "")
    assert result.state_store == {"database": "postgres", "exists": False, "problem": None}
    assert [warning.partition(": ")[2] for warning in result.warnings] == [WARNING]
    assert result.summary == ["fresh: the database does not exist, so nothing was evaluated"]
    applied = db.reconcile(MANIFEST, login_db="fresh", patch=patch, **login)
    assert applied.error_code == "connection_failed"
    assert "app" not in db.roles()


@pytest.mark.smoke
def test_result_has_every_return_value(db: Database) -> None:
    usual = db.reconcile(MANIFEST, check=True, diff=True)
    missing = db.reconcile(MANIFEST, check=True, diff=True, login_db="fresh")
    assert usual.missing_databases == []
    assert missing.keys() == usual.keys()
    for name in ("counts", "state_store"):
        assert missing[name].keys() == usual[name].keys()
    assert missing.server == {**usual.server, "database": "fresh"}
    assert missing.ansible_facts["pg_role_reconcile"]["missing_databases"] == ["fresh"]


def test_database_can_be_named_by_the_environment(db: Database) -> None:
    result = db.reconcile(MANIFEST, check=True, login_db=None, environment={"PGDATABASE": "fresh"})
    assert result.missing_databases == ["fresh"]


@pytest.mark.parametrize("in_service_file", [False, True])
def test_oldest_psycopg_recognizes_it_too(db: Database, tmp_path: Path, in_service_file: bool) -> None:
    library = fetch_or_skip(partial(companions.fetch_psycopg, "3.1.7", Path(sys.executable)))
    environment = {"PYTHONPATH": f"{library}:{module_environment()['PYTHONPATH']}", "PGDATABASE": "fresh"}
    if in_service_file:
        (tmp_path / "services").write_text("[shop]\ndbname=fresh\n", encoding="utf-8")
        environment.update(PGSERVICEFILE=str(tmp_path / "services"), PGSERVICE="shop", PGDATABASE="overridden")
    result = db.reconcile(MANIFEST, check=True, login_db=None, environment=environment, process=True)
    assert result.missing_databases == ["fresh"]


def test_session_role_need_not_exist_yet(db: Database) -> None:
    assert db.reconcile(MANIFEST, check=True, login_db="fresh", session_role="later").missing_databases == ["fresh"]


def test_wrong_cluster_still_fails(db: Database) -> None:
    result = db.reconcile(MANIFEST, check=True, login_db="fresh", expected_system_identifier="1")
    assert result.error_code == "wrong_cluster"


@LANGUAGES
def test_wrong_password_is_not_a_missing_database(db: Database, patch: Any) -> None:
    # The message names the login, and therefore also a database with the same name.
    db.sql(f"CREATE ROLE fresh LOGIN PASSWORD '{PASSWORD}'")
    options = {"check": True, "login_db": "fresh", "patch": patch}
    assert db.reconcile(MANIFEST, **options, **connect_with_password("fresh", "not the password")).failed
    assert db.reconcile(MANIFEST, **options, **connect_with_password("fresh")).missing_databases == ["fresh"]


@pytest.mark.smoke
@LANGUAGES
def test_database_without_connect_privilege_is_not_missing(db: Database, patch: Any) -> None:
    db.sql(f'CREATE ROLE outsider LOGIN; REVOKE CONNECT ON DATABASE "{db.name}" FROM PUBLIC')
    assert db.reconcile(MANIFEST, check=True, login_user="outsider", patch=patch).failed


def test_pg_hba_rejection_is_not_a_missing_database(restricted: Database) -> None:
    result = restricted.reconcile(MANIFEST, check=True, login_db="fresh", login_user="barred")
    assert result.error_code == "authentication_failed"


def test_hint_for_a_second_database_on_a_socket_names_only_pg_hba_conf(restricted: Database) -> None:
    restricted.sql(f"CREATE DATABASE fresh {restricted.cluster.template}")
    result = restricted.run_export(databases=["fresh"], login_user="barred")
    assert result.error_code == "authentication_failed"
    hint = result.msg.partition("Hint: ")[2]
    assert "pg_hba.conf" in hint and "login_db" not in hint and "ssl_mode" not in hint


def test_without_another_database_only_the_exact_message_counts(restricted: Database) -> None:
    options: dict[str, Any] = {"check": True, "login_db": "fresh", "login_user": "confined"}
    result = restricted.reconcile(MANIFEST, **options)
    assert (result.missing_databases, result.server["system_identifier"]) == (["fresh"], "")
    assert restricted.reconcile(MANIFEST, **options, patch=patches.translate_login_errors).failed
    assert restricted.reconcile(MANIFEST, **options, expected_system_identifier="1").error_code == "wrong_cluster"


def test_other_databases_are_still_planned(db: Database) -> None:
    manifest = {"roles": [{"name": "app"}]}
    names = [db.name, "fresh"]
    options: dict[str, Any] = {"databases": dict.fromkeys(names, manifest), "login_db": None}
    result = db.reconcile(check=True, **options)
    assert (result.missing_databases, list(result.databases)) == (["fresh"], names)
    assert result.databases[db.name]["missing_databases"] == []
    assert result.sql == db.reconcile(manifest, check=True).sql
    assert db.reconcile(**options).error_code == "connection_failed"
    assert db.roles() == set()


def test_temporary_access_reports_a_change(db: Database) -> None:
    options = {"login_db": "fresh", "group": "team", "member": "alice", "state": "absent"}
    result = db.temporary_access(check=True, **options)
    assert (result.changed, result.missing_databases) == (True, ["fresh"])
    assert db.temporary_access(**options).error_code == "connection_failed"


def test_reading_modules_do_not_report_that_no_role_has_access(db: Database) -> None:
    assert db.access_info(check=True, login_db="fresh").error_code == "connection_failed"
    assert db.run_export(check=True, login_db="fresh").error_code == "connection_failed"


def test_warning_says_that_no_plan_was_saved(db: Database) -> None:
    (warning,) = db.reconcile(MANIFEST, check=True, login_db="fresh", plan={}).warnings
    assert warning.endswith(f"{WARNING} and no plan was saved. Hint: Create the database, and plan again.")
