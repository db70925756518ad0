# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check the compile step: invalid input never reaches the executor, and valid input reaches it intact."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.tasks.protocol import Request, Response
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._controller.reconcile import ReconcileController
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._controller.task import Invocation
from ansible_collections.pg_access.reconcile.tests.support.unit.arguments import as_arguments

SECRET = "hush-hush"
APP: dict[str, Any] = {"login_db": "app", "roles": [{"name": "app", "login": True}], "passwords": {"app": SECRET}}


class RecordingExecutor:
    """Records requests instead of executing them."""

    is_local = False

    def __init__(self) -> None:
        self.requests: list[Request] = []

    def execute(self, request: Request, undo_directory: str | None = None) -> Response:
        self.requests.append(request)
        return Response({"changed": False})


def compile_request(arguments: dict[str, Any], **invocation: Any) -> Request:
    executor = RecordingExecutor()
    result = ReconcileController(Invocation(as_arguments(arguments), **invocation)).run(executor)
    assert not result.get("failed"), result
    return executor.requests[-1]


def reject(arguments: dict[str, Any], **invocation: Any) -> dict[str, Any]:
    """Return the result for invalid arguments, after checking that nothing was executed."""
    executor = RecordingExecutor()
    result = ReconcileController(Invocation(arguments, **invocation)).run(executor)
    assert executor.requests == []
    assert result["error_code"] == "manifest_invalid", result
    assert result["changed"] is False
    return result


def list_paths(result: dict[str, Any]) -> list[str | None]:
    return [problem["path"] for problem in result["findings"]]


@pytest.mark.parametrize(
    ("given", "message"),
    [
        ({"lock_timeout": 0}, "must be between 1 and 2147483"),
        ({"statement_timeout": 2**31}, "must be between 0 and 2147483"),
        ({"max_revokes": -1}, "must be at least 0"),
        ({"max_revokes": "1e99"}, "must be a decimal integer"),
        ({"max_revokes": float("inf")}, "must be a decimal integer"),
        ({"trial_apply": "maybe"}, "must be true or false"),
        ({"reconciliation_mode": "all"}, "must be one of authoritative"),
        ({"output_dir": ""}, "must not be empty"),
        ({"expected_system_identifier": ""}, "must not be empty"),
        ({"plan": 5}, "must be a path, a complete digest or a dict"),
        ({"plan": "sha256:20e63e4a"}, "must be a path, a complete digest or a dict"),
        # YAML parses 0123 as 83, which would name a different database or login.
        ({"login_db": 83}, "must be a string, not the number 83"),
        ({"login_user": 1.5}, "must be a string, not the number 1.5"),
        ({"session_role": ["x"]}, "must be a string, not a list"),
        ({"connect_params": "host"}, "must be a dict"),
    ],
)
def test_invalid_options(given: dict[str, Any], message: str) -> None:
    result = reject(as_arguments({"login_db": "app", **given}))
    assert list_paths(result) == [*given]
    assert message in result["msg"], result["msg"]


def test_unknown_option() -> None:
    result = reject({"manifest": {}, "mode": "adopt"})
    assert 'mode: unknown option "mode"\nHint: Write reconciliation_mode.' in result["msg"]


def test_all_problems_are_shown_at_once() -> None:
    arguments = {"roles": [{"name": "app", "bogus": 1}], "lock_timeout": 0, "fingerprint_key": "short"}
    assert list_paths(reject(as_arguments(arguments))) == ["roles[0].bogus", "lock_timeout", "fingerprint_key"]


def test_invalid_input_creates_no_directory(tmp_path: Path) -> None:
    reject(as_arguments({"roles": [{"bogus": 1}], "output_dir": str(tmp_path / "out")}))
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize("depth", [200, 400, 800])
def test_options_that_are_nested_too_deeply(depth: int) -> None:
    value: Any = SECRET
    for _level in range(depth):
        value = [value]
    assert SECRET not in json.dumps(reject(as_arguments({**APP, "grants": value})))


def test_misspelled_options_show_no_value() -> None:
    result = reject(as_arguments({"roles": [{"name": "app", "pasword": SECRET}], "pasword": "third-one"}))
    assert set(list_paths(result)) == {"pasword", "roles[0].pasword"}
    assert not {SECRET, "third-one"} & set(json.dumps(result).split('"'))


def test_a_failure_fits_into_an_awx_event() -> None:
    result = reject(as_arguments({"grants": [{"nonsense": 1, "role": "é" * 5000}] * 3000, "login_host": "x" * 10**6}))
    assert len(json.dumps(result)) < 500_000
    assert " problems omitted" in result["findings"][-1]["message"]


def test_a_request_survives_the_trip_to_the_module(tmp_path: Path) -> None:
    request = compile_request({**APP, "output_dir": str(tmp_path)}, check_mode=True, diff=True)
    received = Request.from_module_arguments(request.to_module_arguments())
    assert received == request
    assert received.check_mode and received.diff and received.report
    assert received.arguments == {"login_db": "app"}


def test_secrets_travel_apart_from_the_policy() -> None:
    secrets = {"login_password": "login-secret", "fingerprint_key": "k" * 16}
    request = compile_request({**APP, **secrets})
    arguments = request.to_module_arguments()
    for secret in (SECRET, *secrets.values()):
        assert secret in arguments["_secrets"]
        assert secret not in arguments["_request"]
        assert secret not in repr(request)


def test_secrets_in_the_environment_of_the_controller_stay_there() -> None:
    request = compile_request(APP, environment={"PGPASSWORD": "controller-only"})
    assert "controller-only" not in json.dumps(request.to_module_arguments())


@pytest.mark.parametrize("host", ["..", ".", "../up", "/etc", "a/b", "a/../../b"])
def test_a_host_name_cannot_escape_from_output_dir(tmp_path: Path, host: str) -> None:
    output_dir = tmp_path / "out"
    compile_request({**APP, "output_dir": str(output_dir)}, host=host)
    (directory,) = output_dir.iterdir()
    assert sorted(tmp_path.rglob("*")) == [output_dir, directory]
    assert directory.stat().st_mode & 0o777 == 0o700


@pytest.mark.parametrize("host", ["a\0b", "x" * 300])
def test_an_impossible_directory_name_is_an_error(tmp_path: Path, host: str) -> None:
    arguments = {**APP, "output_dir": str(tmp_path)}
    assert list_paths(reject(as_arguments(arguments), host=host, check_mode=True)) == ["output_dir"]
    # An apply must still revoke expired access, so the module reports the error.
    assert "could not create directory" in str(compile_request(arguments, host=host).output_error)


def test_similar_host_names_have_separate_directories(tmp_path: Path) -> None:
    hosts = ["a/b", "a%2Fb", "a_b", ".", "%2E"]
    for host in hosts:
        compile_request({**APP, "output_dir": str(tmp_path)}, host=host)
    assert len(list(tmp_path.iterdir())) == len(hosts)
