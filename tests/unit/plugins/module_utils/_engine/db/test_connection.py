# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Test the conversion of options to libpq parameters, and the format of returned failures."""

from __future__ import annotations

import json
from types import SimpleNamespace
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.failure import (
    MAX_RESULT_SIZE,
    Failure,
    as_failure,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.findings import Finding
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.db.connection import (
    build_connection_parameters,
    clean_environment,
    connect,
    is_private,
)

NAME = {"fallback_application_name": "pg_access.reconcile"}


def test_options_map_to_libpq_parameters_and_empty_ones_are_omitted() -> None:
    options = {
        "login_host": "db",
        "login_port": 5433,
        "login_user": "u",
        "login_password": "p",
        "login_db": "app",
        "ssl_mode": "verify-full",
        "ca_cert": "/ca",
        "ssl_cert": "",
        "ssl_key": None,
        "session_role": "deploy",
    }
    assert build_connection_parameters(options, {}) == {
        "host": "db",
        "port": 5433,
        "user": "u",
        "password": "p",
        "dbname": "app",
        "sslmode": "verify-full",
        "sslrootcert": "/ca",
        **NAME,
    }


@pytest.mark.parametrize(
    ("host", "socket", "expected"),
    [
        (None, "/run", "/run"),
        ("localhost", "/run", "/run"),
        ("db", "/run", "db"),
        ("localhost", None, "localhost"),
        (None, None, None),
    ],
)
def test_socket_replaces_only_localhost(host: Any, socket: Any, expected: Any) -> None:
    options = {"login_db": "app", "login_host": host, "login_unix_socket": socket}
    assert build_connection_parameters(options, {}).get("host") == expected


@pytest.mark.parametrize(
    ("options", "environment", "expected"),
    [
        ({}, {}, "postgres"),
        ({"login_user": ""}, {"PGUSER": ""}, "postgres"),
        ({"connect_params": {"user": "admin"}}, {}, "admin"),
        ({"connect_params": {"service": "x"}}, {}, None),
        ({}, {"PGSERVICE": "x"}, None),
        ({}, {"PGUSER": "admin"}, None),
    ],
)
def test_login_is_postgres_unless_another_source_can_name_one(
    options: dict[str, Any], environment: dict[str, str], expected: str | None
) -> None:
    assert build_connection_parameters({"login_db": "app", **options}, environment).get("user") == expected


def test_connect_params_take_precedence_and_can_set_application_name() -> None:
    extra = {"dbname": "other", "connect_timeout": 3, "fallback_application_name": "mine", "options": ""}
    found = build_connection_parameters({"login_db": "app", "connect_params": extra}, {})
    assert found == {"dbname": "other", "user": "postgres", "connect_timeout": 3, "fallback_application_name": "mine"}


@pytest.mark.parametrize("name", ["password", "passfile", "sslpassword"])
def test_secret_in_connect_params_is_rejected_without_being_shown(name: str) -> None:
    with pytest.raises(Failure) as caught:
        build_connection_parameters({"login_db": "app", "connect_params": {name: "hush"}}, {})
    assert caught.value.code == "manifest_invalid"
    assert caught.value.problems[0].path == f"connect_params.{name}"
    assert "hush" not in str(caught.value.as_result()) + caught.value.message


@pytest.mark.parametrize(
    ("options", "environment"),
    [
        ({"login_db": "app"}, {}),
        ({"connect_params": {"dbname": "app"}}, {}),
        ({"connect_params": {"service": "x"}}, {}),
        ({}, {"PGDATABASE": "app"}),
        ({}, {"PGSERVICE": "x"}),
    ],
)
def test_database_name_can_come_from_any_source(options: dict[str, Any], environment: dict[str, str]) -> None:
    build_connection_parameters(options, environment)


@pytest.mark.parametrize("environment", [{}, {"PGDATABASE": ""}, {"PGUSER": "app"}])
def test_missing_database_name_is_never_guessed(environment: dict[str, str]) -> None:
    with pytest.raises(Failure) as caught:
        build_connection_parameters({"login_user": "app"}, environment)
    assert [problem.path for problem in caught.value.problems] == ["login_db"]


def test_empty_libpq_variables_are_ignored() -> None:
    environment = {"PGHOST": "", "PGUSER": "u", "OTHER": ""}
    clean_environment(environment)
    assert environment == {"PGUSER": "u", "OTHER": ""}


# Failures


#: The single problem reported for a failure that lists none.
ONLY: dict[str, Any] = {
    "path": None,
    "file": None,
    "line": None,
    "role": None,
    "object": None,
    "message": "x",
    "hint": None,
    "severity": "error",
    "address": None,
    "roles": [],
    "objects": [],
}


def test_failure_omits_unknown_fields() -> None:
    assert Failure("concurrent_update", "x", hint="y").as_result() == {
        "error_code": "concurrent_update",
        "findings": [{**ONLY, "code": "concurrent_update", "hint": "y"}],
        "sql": [],
    }


def test_failure_of_any_size_fits_in_an_awx_event() -> None:
    problems = [Finding(message=f"{number} {'x' * 100}") for number in range(10_000)]
    plan = [f"GRANT {number} {'x' * 300}" for number in range(10_000)]
    result = Failure("unsafe_plan", "x", problems=problems, plan=plan).as_result()
    assert len(json.dumps(result)) <= MAX_RESULT_SIZE
    assert result["truncated"] is True
    assert result["planned_sql"] and result["planned_sql"] == plan[: len(result["planned_sql"])]
    assert 0 < len(result["findings"]) < 10_000
    one = Failure("server_error", "x", plan=["x" * MAX_RESULT_SIZE]).as_result()
    assert one["planned_sql"] == [] and one["truncated"] is True


def test_failure_includes_all_known_fields() -> None:
    full = Failure("database_error", "x", sqlstate="42501", statement="GRANT", detail="d", plan=[])
    assert full.as_result() == {
        "error_code": "database_error",
        "findings": [{**ONLY, "code": "database_error"}],
        "sql": [],
        "sqlstate": "42501",
        "statement": "GRANT",
        "detail": "d",
        "planned_sql": [],
    }


def test_one_failure_summarizes_all_problems() -> None:
    first = Finding(path="roles[0]", message="is wrong", hint="Mend it.", code="object_missing", role="a")
    one = as_failure([first])
    assert (one.code, one.message) == ("object_missing", "roles[0]: is wrong. Hint: Mend it.")
    assert one.text == "roles[0]: is wrong\nHint: Mend it."
    both = as_failure([first, Finding(message="other", code="unsafe_plan")], plan=["SELECT"])
    assert (both.code, both.message) == ("object_missing", "2 problems:")
    assert both.text == "2 problems:\nroles[0]: is wrong. Hint: Mend it.\nother"
    assert both.plan == ["SELECT"]
    assert both.as_result()["findings"][0] == {
        **ONLY,
        "path": "roles[0]",
        "code": "object_missing",
        "role": "a",
        "roles": ["a"],
        "message": "is wrong",
        "hint": "Mend it.",
    }


# Connection privacy


@pytest.mark.parametrize(
    ("mode", "host", "address", "private"),
    [
        ("verify-full", "db.example.com", "192.0.2.1", True),
        ("verify-ca", "db.example.com", "192.0.2.1", True),
        ("require", "db.example.com", "192.0.2.1", False),
        ("prefer", "localhost", "127.0.0.1", True),
        ("", "/run/postgresql", "", True),
        ("", "@abstract", "", True),
        ("", "", "", True),
        ("", "/run/postgresql", "127.0.0.1", True),
        ("", "/run/postgresql", "192.0.2.1", False),
        ("require", "@abstract", "192.0.2.1", False),
        ("", "localhost", "127.0.0.1", True),
        ("", "127.1.2.3", "", True),
        ("", "::1", "::1", True),
        ("", "localhost", "192.0.2.1", False),
        ("", "localhost", "", False),
        ("", "db.example.com", "192.0.2.1", False),
        ("", "127.0.0.1", "192.0.2.1", False),
        ("", "10.0.0.1", "", False),
        ("", "::ffff:192.0.2.1", "", False),
    ],
)
def test_connection_is_private_unless_exposed_to_the_network(mode: str, host: str, address: str, private: bool) -> None:
    used = [SimpleNamespace(keyword=b"sslmode", val=mode.encode())]
    connection: Any = SimpleNamespace(
        pgconn=SimpleNamespace(ssl_in_use=bool(mode), info=used), info=SimpleNamespace(host=host, hostaddr=address)
    )
    assert is_private(connection) is private


@pytest.mark.parametrize(
    ("options", "path", "message"),
    [
        ({"login_user": "a\0b"}, "login_user", "must not contain a NUL character"),
        ({"login_host": "\ud800"}, "login_host", "is not valid Unicode"),
        ({"session_role": "x" * 64}, "session_role", "is 64 bytes long"),
        ({"connect_params": {"options": "-c a=b\0"}}, "connect_params.options", "must not contain a NUL character"),
        ({"connect_params": {"options": ["x"]}}, "connect_params.options", "must be a string, not a list"),
        ({"connect_params": {"keepalives": True}}, "connect_params.keepalives", "must be a string, not a boolean"),
        # YAML may have converted 0123 to the name of a different database.
        ({"connect_params": {"dbname": 83}}, "connect_params.dbname", "must be a string, not the number 83"),
        ({"connect_params": {"user": 83}}, "connect_params.user", "must be a string, not the number 83"),
        ({"connect_params": {"autocommit": "x"}}, "connect_params.autocommit", "libpq has no such parameter"),
        ({"connect_params": {"conninfo": "x"}}, "connect_params.conninfo", "libpq has no such parameter"),
        ({"connect_params": {"sslmod": "x"}}, "connect_params.sslmod", 'did you mean "sslmode"?'),
        ({"connect_params": {"a b": "x"}}, 'connect_params."a b"', "libpq has no such parameter"),
    ],
)
def test_options_that_libpq_cannot_accept_are_rejected(options: dict[str, Any], path: str, message: str) -> None:
    pytest.importorskip("psycopg")
    with pytest.raises(Failure) as caught:
        build_connection_parameters({"login_db": "app", **options}, {})
    assert caught.value.code == "manifest_invalid"
    problem = next(problem for problem in caught.value.problems if problem.path == path)
    assert message in problem.message


@pytest.mark.parametrize("host", ["x" * 64 + ".invalid", "a..invalid"])
def test_host_rejected_by_python_is_a_connection_failure(host: str, monkeypatch: pytest.MonkeyPatch) -> None:
    pytest.importorskip("psycopg")
    monkeypatch.setattr("socket.getaddrinfo", refusing)
    with pytest.raises(Failure) as caught:
        connect({"login_db": "app", "login_host": host})
    assert caught.value.code == "connection_failed"


def refusing(host: str, *_more: Any, **_names: Any) -> Any:
    return host.encode("idna")
