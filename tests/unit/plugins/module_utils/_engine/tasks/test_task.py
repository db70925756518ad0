# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check how a task reads its options, and how it keeps secrets out of its result."""

from __future__ import annotations

import json
import os
from collections.abc import Callable
from operator import attrgetter
from typing import Any
from unittest.mock import MagicMock

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.failure import Failure
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.findings import Finding
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.secrets import KEY_VARIABLE, MASK
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.options import Mode, Options
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.scripts import Script
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.tasks.arguments import (
    read_params,
    remove_unset,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.tasks.manifest_run import ManifestRun
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.tasks.options import (
    find_saved_plans,
    make_options,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.tasks.protocol import (
    Output,
    ReportData,
    Request,
    Response,
)
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.tasks.reconcile import ReconcileTask
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.tasks.task import Task
from ansible_collections.pg_access.reconcile.plugins.plugin_utils._loading.compile import compile_policy

SECRET = "hush-hush"


@pytest.fixture(autouse=True)
def _clean_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in list(os.environ):
        if name.startswith("PG"):
            monkeypatch.delenv(name)


def get_params(arguments: dict[str, Any]) -> dict[str, Any]:
    params, problems = read_params(remove_unset(arguments, ReconcileTask.SPEC), ReconcileTask.SPEC)
    assert problems == []
    return params


def get_options(arguments: dict[str, Any], check_mode: bool = False) -> Options:
    return make_options(Request(arguments, check_mode), get_params(arguments))


class ExampleTask(Task):
    """A task that warns and then returns a result or raises an error, as the test chooses."""

    SPEC = ReconcileTask.SPEC

    def __init__(self, outcome: dict[str, Any] | Exception, secret: str = SECRET, **request: Any) -> None:
        super().__init__(Request({}, secrets=(secret,), **request))
        self._outcome = outcome

    def perform(self) -> None:
        self.journal.findings.append(Finding.warning("example", f"comment {SECRET}", objects=[SECRET]))
        if isinstance(self._outcome, Exception):
            raise self._outcome

    def build_result(self) -> dict[str, Any]:
        assert isinstance(self._outcome, dict)
        return self._outcome


def make_server_error(message: str, **more: Any) -> Failure:
    problem = Finding(message=message, hint=message, code="server_error")
    return Failure("server_error", message, problems=[problem], sqlstate="XX001", detail=message, hint=message, **more)


def test_defaults() -> None:
    params = get_params({})
    options = get_options({})
    assert options.planning.policy.mode == "authoritative"
    assert options.planning.passwords.update == "on_drift"
    assert params["lock_timeout"] == 30
    assert params["state_db"] == "postgres"
    assert find_saved_plans(params, "app") is None


@pytest.mark.parametrize(
    ("name", "given", "value"),
    [
        ("state_db", "admin", "admin"),
        ("state_owner", "dba", "dba"),
        ("lock_timeout", "5", 5),
        ("trial_apply", "yes", True),
        ("trial_apply", "False", False),
        ("ssl_cert", "", None),
    ],
)
def test_strings_from_surveys_are_converted(name: str, given: str, value: Any) -> None:
    assert get_params({name: given})[name] == value


@pytest.mark.parametrize(
    ("given", "attribute", "value"),
    [
        ({"expected_system_identifier": 7412}, "guards.expected_system_identifier", "7412"),
        ({"max_revokes": "3"}, "guards.max_revokes", 3),
        ({"allow_cleartext": True}, "planning.passwords.cleartext", True),
        ({}, "planning.passwords.cleartext", False),
    ],
)
def test_options_reach_the_pipeline(given: dict[str, Any], attribute: str, value: Any) -> None:
    assert attrgetter(attribute)(get_options(given)) == value


@pytest.mark.parametrize(
    ("check_mode", "trial_apply", "mode"),
    [(False, False, Mode.APPLY), (False, True, Mode.APPLY), (True, False, Mode.CHECK), (True, True, Mode.TRIAL_APPLY)],
)
def test_mode(check_mode: bool, trial_apply: bool, mode: Mode) -> None:
    assert get_options({"trial_apply": trial_apply}, check_mode).mode is mode


@pytest.mark.parametrize(
    ("plan", "approved"),
    [
        ({"app": {"digest": "sha256:1"}}, ({"digest": "sha256:1"},)),
        ({"other": {"digest": "sha256:1"}}, ()),
        ({"app": {"digest": 7}}, ()),
    ],
)
def test_only_the_plans_for_the_database_are_approved(plan: dict[str, Any], approved: tuple[Any, ...]) -> None:
    assert find_saved_plans(get_params({"plan": plan}), "app") == approved


def test_fingerprint_key_from_the_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(KEY_VARIABLE, "e" * 16)
    assert get_options({"fingerprint_key": ""}).planning.passwords.key == b"e" * 16


@pytest.mark.parametrize(
    ("host", "allow_cleartext", "allowed"),
    [
        ("/run/postgresql", False, True),
        ("127.0.0.1", False, True),
        ("192.0.2.1", False, False),
        ("192.0.2.1", True, True),
    ],
)
def test_cleartext_is_allowed_on_private_connections(host: str, allow_cleartext: bool, allowed: bool) -> None:
    arguments = {"allow_cleartext": allow_cleartext}
    task = ReconcileTask(Request(arguments, policies={"": compile_policy({"manifest": {}})}))
    task.params = get_params(arguments)
    db = MagicMock()
    db.settings.plan_for = None
    db.connection.pgconn.ssl_in_use = False
    db.connection.info = MagicMock(host=host, hostaddr="")
    options = ManifestRun(task, "", get_options(arguments)).complete_options(db, "")
    assert options.planning.passwords.cleartext is allowed


@pytest.mark.parametrize("secret", ["it's-x", 'quo"te-x', "back\\slash-x", 'it\'s \\ "x"-x'])
def test_secrets_in_server_messages_are_masked(secret: str) -> None:
    for quoted in (
        "'" + secret.replace("'", "''") + "'",
        '"' + secret.replace('"', '""') + '"',
        "E'" + secret.replace("'", "''").replace("\\", "\\\\") + "'",
    ):
        error = make_server_error(f"syntax error at {quoted}", statement="ALTER ROLE")
        result = ExampleTask(error, secret).run().result
        texts = [result["msg"], result["detail"], result["findings"][0]["message"], result["findings"][0]["hint"]]
        assert all(MASK in text and quoted[2:-1] not in text for text in texts)


def test_the_text_of_an_exception_is_not_shown() -> None:
    result = ExampleTask(RuntimeError(f"boom {SECRET}")).run().result
    assert result["error_code"] == "internal_error"
    assert "RuntimeError at test_task.py:" in result["msg"]
    assert "boom" not in json.dumps(result)


class ConnectingTask(Task):
    SPEC = ReconcileTask.SPEC

    def perform(self) -> None:
        self.connect()


@pytest.mark.parametrize("name", ["password", "passfile", "sslpassword"])
@pytest.mark.parametrize("form", [dict, json.dumps])
def test_password_in_connect_params_is_refused_and_not_shown(name: str, form: Callable[[Any], Any]) -> None:
    pytest.importorskip("psycopg")
    result = ConnectingTask(Request({"connect_params": form({"host": "db", name: SECRET})})).run().result
    assert f"connect_params.{name}" in [problem["path"] for problem in result["findings"]]
    assert SECRET not in json.dumps(result)


@pytest.mark.parametrize("secret", ["1", "17", "app", "False", "ALTER", "sha256", "7000"])
def test_short_secrets_mask_nothing(secret: str) -> None:
    """They can occur in a result by chance."""
    values = {"sql": ['ALTER ROLE "app"'], "version": "17.1", "plan_digest": "sha256:7000", "text": "False"}
    result = ExampleTask(dict(values), secret).run().result
    del result["warnings"], result["findings"]
    assert result == values


def test_a_password_that_is_also_a_comment_is_masked() -> None:
    result = ExampleTask({"sql": [f"COMMENT ON ROLE app IS '{SECRET}'"]}).run().result
    assert [(item["message"], item["objects"]) for item in result.pop("findings")] == [(f"comment {MASK}", [MASK])]
    assert result == {"sql": [f"COMMENT ON ROLE app IS '{MASK}'"], "warnings": [f"comment {MASK}"]}


def test_names_are_shown_although_they_contain_a_secret() -> None:
    failure = Failure("unsafe_plan", f"role {SECRET} is connected", problems=[Finding(role=SECRET, message=SECRET)])
    assert ExampleTask(failure).run().result["msg"] == f"role {MASK} is connected"
    result = ExampleTask(failure, public_names=(f"{SECRET}_reader",)).run().result
    assert result["msg"] == f"role {SECRET} is connected"


def test_failure_is_returned_as_a_result() -> None:
    result = ExampleTask(make_server_error("no", plan=["ALTER ROLE"], statement="ALTER ROLE")).run().result
    expected = {"failed": True, "changed": False, "error_code": "server_error", "sqlstate": "XX001", "sql": []}
    assert {name: result[name] for name in expected} == expected
    assert result["planned_sql"] == ["ALTER ROLE"]


def test_a_long_plan_is_truncated_in_a_failure() -> None:
    failure = Failure("unsafe_plan", "stop", problems=[Finding(message="stop")], plan=["SELECT 1"] * 100_000)
    result = ExampleTask(failure).run().result
    assert 10_000 < len(result["planned_sql"]) < 100_000
    assert result["truncated"] is True


def test_a_response_survives_the_trip_to_the_controller() -> None:
    undo = Script("app", "SELECT 2;", "checksum")
    output = Output([Script("app", "SELECT 1;")], [ReportData.pack("app", "app@db:5432", {"a": [1]})], [undo])
    response = Response({"changed": True, "warnings": ["careful"]}, output)
    module_result = json.loads(json.dumps(response.to_module_result()))
    assert "warnings" not in module_result
    assert Response.from_module_result(module_result) == response
