# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check how a task reads its options, keeps secrets out of its result, and hands the options to the run."""

from __future__ import annotations

import json
import os
from contextlib import nullcontext
from dataclasses import replace
from types import SimpleNamespace
from typing import Any, Callable

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.failure import Failure
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.problems import Problem
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.secrets import KEY_VARIABLE, MASK
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.changes import Plan
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.options import RunOptions
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.records import Records
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.model.snapshot import Identity
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.result.outcome import Outcome
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.tasks import reconcile as entry
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.tasks.task import Task
from ansible_collections.pg_access.reconcile.tests.support.unit.arguments import as_arguments
from ansible_collections.pg_access.reconcile.tests.support.unit.world import World

HUSH = "hush-hush"
KEY = "key-" + "k" * 16
APP: dict[str, Any] = {
    "login_db": "app",
    "roles": [{"name": "app", "login": True}],
    "passwords": {"app": HUSH},
    "fingerprint_key": KEY,
}


class Server:
    """Stands in for the connection, the state store and the run."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.state = World().state
        self.run = Outcome(Plan(), (), self.state.server, self.state)
        self.failure: BaseException | None = None
        self.private = True
        self.options: list[RunOptions] = []
        self.info = SimpleNamespace(dbname="app", host="db", hostaddr="", port=5432)
        monkeypatch.setattr(entry, "require_psycopg", lambda: None)
        monkeypatch.setattr(entry, "connect", lambda _options, _mask: self)
        monkeypatch.setattr(entry, "describe_server", lambda _connection: "app@db:5432")
        monkeypatch.setattr(entry, "is_private", lambda _connection: self.private)
        monkeypatch.setattr(entry, "read_only", lambda _connection, _options: nullcontext())
        monkeypatch.setattr(entry, "read_identity", lambda _connection: Identity("7412", "app", 5, 100, 1))
        monkeypatch.setattr(entry.Store, "read", lambda _store, _state: Records())
        monkeypatch.setattr(entry, "reconcile", self.reconcile)

    def reconcile(self, _connection: Any, _store: Any, _goal: Any, options: RunOptions) -> Outcome:
        self.options.append(options)
        options.seen(self.state)
        if self.failure is not None:
            raise self.failure
        return self.run if options.explain is None else replace(self.run, explained=())

    def close(self) -> None:
        pass


@pytest.fixture(name="server")
def _server(monkeypatch: pytest.MonkeyPatch) -> Server:
    for name in [name for name in os.environ if name.startswith("PG")]:
        monkeypatch.delenv(name)
    return Server(monkeypatch)


def run_task(arguments: dict[str, Any], **mode: bool) -> dict[str, Any]:
    return Task(as_arguments(arguments), entry.OPTIONS, **mode).run(entry.reconcile_access)


def list_paths(result: dict[str, Any]) -> list[str | None]:
    assert result["error_code"] == "manifest_invalid", result
    return [problem["path"] for problem in result["problems"]]


def refuse(message: str, **more: Any) -> Failure:
    """Return what the server refused."""
    problem = Problem(message=message, hint=message, code="server_error")
    return Failure("server_error", message, problems=[problem], sqlstate="XX001", detail=message, hint=message, **more)


# ---- options -------------------------------------------------------------------------------------------------------


def test_defaults(server: Server) -> None:
    run_task({"login_db": "app"})
    (options,) = server.options
    assert (options.policy_options.mode, options.passwords.update, options.lock_timeout) == (
        "authoritative",
        "on_drift",
        30,
    )
    assert options.guarded and options.approved is None


@pytest.mark.parametrize(
    ("given", "field", "value"),
    [
        ({}, "state_db", "postgres"),
        ({"state_db": "admin"}, "state_db", "admin"),
        ({"state_owner": "dba"}, "state_owner", "dba"),
        ({"lock_timeout": "5"}, "lock_timeout", 5),
        ({"trial_apply": "yes"}, "trial_apply", True),
        ({"trial_apply": "False"}, "trial_apply", False),
        ({"explain": "app"}, "explain", ("app",)),
        ({"expected_system_identifier": 7412}, "expected_system_identifier", "7412"),
        ({"session_role": ""}, "session_role", None),
        ({"plan": {"app": {"digest": "sha256:1"}}}, "approved", ({"digest": "sha256:1"},)),
        ({"plan": {"other": {"digest": "sha256:1"}}}, "approved", ()),
        ({"plan": {"app": {"digest": 7}}}, "approved", ()),
    ],
)
def test_options_reach_the_run(server: Server, given: dict[str, Any], field: str, value: Any) -> None:
    """Surveys and extra variables are text, and AWX makes numbers of some."""
    result = run_task({"login_db": "app", **given})
    assert not result.get("failed"), result
    assert getattr(server.options[0], field) == value


@pytest.mark.parametrize(
    ("given", "message"),
    [
        ({"lock_timeout": 0}, "must be between 1 and 2147483"),
        ({"statement_timeout": 2**31}, "must be between 0 and 2147483"),
        ({"max_revokes": -1}, "must be at least 0"),
        ({"max_revokes": "1e99"}, "must be a decimal integer"),
        ({"max_revokes": float("inf")}, "must be a decimal integer"),
        ({"trial_apply": "maybe"}, "must be true or false"),
        ({"reconciliation_mode": ""}, "must be one of authoritative"),
        ({"output_dir": ""}, "is empty"),
        ({"expected_system_identifier": ""}, "is empty"),
        ({"plan": 5}, "must be a path or a dict"),
        # YAML makes 83 of 0123: it would be another database, or another login.
        ({"login_db": 83}, "must be a string, not the number 83"),
        ({"login_user": 1.5}, "must be a string, not the number 1.5"),
        ({"session_role": ["x"]}, "must be a string, not a list"),
        ({"connect_params": "host"}, "must be a dict"),
    ],
)
def test_wrong_options(server: Server, given: dict[str, Any], message: str) -> None:
    result = run_task({"login_db": "app", **given})
    assert list_paths(result) == [*given]
    assert message in result["msg"], result["msg"]
    assert server.options == []


def test_unknown_option() -> None:
    result = Task({"manifest": {}, "mode": "adopt"}, entry.OPTIONS).run(entry.reconcile_access)
    assert 'mode: unknown option "mode". Hint: Write reconciliation_mode.' in result["msg"]


def test_all_problems_are_shown_at_once(server: Server) -> None:
    result = run_task({"roles": [{"name": "app", "bogus": 1}], "lock_timeout": 0, "fingerprint_key": "short"})
    assert list_paths(result) == ["roles[0].bogus", "lock_timeout", "fingerprint_key"]


@pytest.mark.parametrize("depth", [200, 400, 800])
def test_options_that_are_nested_too_deeply(server: Server, depth: int) -> None:
    value: Any = HUSH
    for _level in range(depth):
        value = [value]
    result = run_task({**APP, "grants": value})
    assert result["error_code"] == "manifest_invalid"
    assert HUSH not in json.dumps(result)


def test_key_of_the_environment(server: Server, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(KEY_VARIABLE, "e" * 16)
    run_task({**APP, "fingerprint_key": ""})
    assert server.options[0].passwords.key == b"e" * 16


def test_missing_key_is_reported_before_connecting(server: Server) -> None:
    keyless = {**APP, "fingerprint_key": None}
    result = run_task({**keyless, "update_password": "on_change"})
    assert result["error_code"] == "fingerprint_key_missing" and server.options == []
    # Otherwise, the server may let the run compare.
    assert not run_task(keyless).get("failed")


@pytest.mark.parametrize(
    ("private", "allowed", "cleartext"), [(True, False, True), (False, False, False), (False, True, True)]
)
def test_cleartext_needs_a_private_connection(server: Server, private: bool, allowed: bool, cleartext: bool) -> None:
    server.private = private
    run_task({**APP, "allow_cleartext": allowed})
    assert server.options[0].passwords.cleartext is cleartext


# ---- secrets -------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("secret", ["it's-x", 'quo"te-x', "back\\slash-x", 'it\'s \\ "x"-x'])
def test_secrets_in_messages_of_the_server_are_masked(server: Server, secret: str) -> None:
    for quoted in (
        "'" + secret.replace("'", "''") + "'",
        '"' + secret.replace('"', '""') + '"',
        "E'" + secret.replace("'", "''").replace("\\", "\\\\") + "'",
    ):
        server.failure = refuse(f"syntax error at {quoted}", statement="ALTER ROLE")
        result = run_task({**APP, "passwords": {"app": secret}})
        texts = [result["msg"], result["detail"], result["problems"][0]["message"], result["problems"][0]["hint"]]
        assert all(MASK in text and quoted[2:-1] not in text for text in texts)


def test_no_text_of_an_exception_is_shown(server: Server) -> None:
    server.failure = RuntimeError(f"boom {HUSH}")
    result = run_task(APP)
    assert result["msg"].startswith("internal error: RuntimeError at test_task.py:")
    assert "boom" not in json.dumps(result)


@pytest.mark.parametrize("name", ["password", "passfile", "sslpassword"])
@pytest.mark.parametrize("form", [dict, json.dumps])
def test_password_in_connect_params_is_refused_and_not_shown(
    monkeypatch: pytest.MonkeyPatch, name: str, form: Callable[[Any], Any]
) -> None:
    monkeypatch.setattr(entry, "require_psycopg", lambda: None)
    result = run_task({**APP, "connect_params": form({"host": "db", name: HUSH})})
    assert f"connect_params.{name}" in list_paths(result)
    assert HUSH not in json.dumps(result)


def test_misspelled_options_show_no_value(server: Server) -> None:
    result = run_task({"roles": [{"name": "app", "pasword": HUSH}], "pasword": "third-one", "login_db": "app"})
    assert set(list_paths(result)) == {"pasword", "roles[0].pasword"}
    assert not {HUSH, "third-one"} & set(json.dumps(result).split('"'))


@pytest.mark.parametrize("secret", ["1", "17", "app", "False", "postgres", "ALTER", "sha256", "7000"])
def test_short_secrets_mask_nothing(server: Server, secret: str) -> None:
    """They can be in a result by chance."""
    server.run = replace(server.run, sql=('ALTER ROLE "app"',))
    plain, result = run_task(APP), run_task({**APP, "passwords": {"app": secret}})
    assert result == plain


def test_a_password_that_is_also_a_comment_is_masked(server: Server) -> None:
    server.run = replace(server.run, sql=(f"COMMENT ON ROLE app IS '{HUSH}'",), warnings=(f"comment {HUSH}",))
    result = run_task(APP)
    assert result["sql"] == [f"COMMENT ON ROLE app IS '{MASK}'"]
    assert result["warnings"] == [f"app@db:5432: comment {MASK}"]
    assert HUSH not in json.dumps(result)


def test_names_are_shown_although_they_contain_a_secret(server: Server) -> None:
    server.failure = Failure("unsafe_plan", f"role {HUSH} is connected", problems=[Problem(role=HUSH, message=HUSH)])
    assert run_task(APP)["msg"] == f"role {MASK} is connected"
    world = World()
    world.role(f"{HUSH}_reader")
    server.state = world.state
    assert run_task(APP)["msg"] == f"role {HUSH} is connected"


# ---- results -------------------------------------------------------------------------------------------------------


def test_a_failure_is_a_result(server: Server) -> None:
    server.failure = refuse("no", plan=["ALTER ROLE"], statement="ALTER ROLE")
    result = run_task(APP)
    expected = {"failed": True, "changed": False, "error_code": "server_error", "sqlstate": "XX001", "sql": []}
    assert {name: result[name] for name in expected} == expected
    assert result["planned_sql"] == ["ALTER ROLE"]


def test_a_failure_is_smaller_than_what_awx_takes(server: Server) -> None:
    result = run_task({"grants": [{"nonsense": 1, "role": "é" * 5000}] * 3000, "login_host": "x" * 10**6})
    assert len(json.dumps(result)) < 500_000
    assert result["problems"][-1]["message"].endswith(" problems omitted")
    server.failure = Failure("unsafe_plan", "Stop", problems=[Problem(message="Stop")], plan=["SELECT 1"] * 100_000)
    result = run_task(APP)
    assert 10_000 < len(result["planned_sql"]) < 100_000 and result["truncated"] is True
