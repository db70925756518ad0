# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Call the module in-process thousands of times, and check every result."""

from __future__ import annotations

import contextlib
import io
import json
import os
import re
import resource
import signal
import time
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from types import FrameType
from typing import Any
from unittest import mock

import psycopg
from ansible.module_utils import basic
from ansible.module_utils.common import warnings as ansible_warnings
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.error_codes import ERROR_CODES
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.formatting import join_path
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.secrets import MASK
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.manifest.spec import SECTIONS
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.tasks.specs.reconcile import (
    MANIFEST_OPTIONS,
    RUN_OPTIONS,
)

from tests.support.fuzz.generators import MARKER, Call
from tests.support.task_program import run_task
from tests.support.unit.arguments import as_task_arguments, build_internal_arguments

#: Limits for one input: CPU time, and memory above the peak so far. They catch runaway growth, and not a slow machine.
SECONDS = 20
MEGABYTES = 200

#: The timeout for a call, in seconds.
HUNG = 300

#: The maximum result size in characters. AWX drops larger results.
LARGEST = 500_000

#: Outcomes by kind of input, for the summary.
OUTCOMES: dict[str, Counter[str]] = {}


class Hung(BaseException):
    """A call timed out. This does not derive from Exception, so the module cannot catch it."""


@dataclass
class Answer:
    """The result of a call, with its output, log and resource usage."""

    result: dict[str, Any]
    output: str
    log: str
    code: int
    connects: int
    seconds: float
    megabytes: float

    @property
    def outcome(self) -> str:
        return str(self.result.get("error_code", "success"))


class Connects:
    """A stand-in for psycopg.connect that validates the parameters and then fails."""

    def __init__(self) -> None:
        self.calls = 0

    def __call__(
        self, conninfo: str = "", *, autocommit: bool, prepare_threshold: int | None, **parameters: Any
    ) -> Any:
        psycopg.conninfo.make_conninfo(conninfo, **parameters)
        self.calls += 1
        raise psycopg.OperationalError("no server")


@contextlib.contextmanager
def limit_time(seconds: float) -> Iterator[None]:
    """Raise Hung if the block takes too long, including time spent waiting."""

    def stop(_signal: int, _frame: FrameType | None) -> None:
        raise Hung

    before = signal.signal(signal.SIGALRM, stop)
    signal.setitimer(signal.ITIMER_REAL, seconds)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGALRM, before)


def call_module(call: Call) -> Answer:
    """Call the module as Ansible does with full verbosity."""
    log: list[str] = []
    connects = Connects()
    kept = {name: value for name, value in os.environ.items() if not name.startswith(("PG", "FUZZ_"))}
    ansible = {
        "check_mode": call.check,
        "verbosity": 4,
        "diff": True,
        "inject_invocation": True,
        "tracebacks_for": ["error"],
        "module_name": "pg_access.reconcile.pg_role_reconcile",
    }
    whole = {**as_task_arguments(call.arguments), **build_internal_arguments(**ansible)}
    ansible_warnings._global_warnings.clear()
    ansible_warnings._global_deprecations.clear()
    out, err = io.StringIO(), io.StringIO()
    with contextlib.ExitStack() as stack:
        for target, name, value in (
            (basic, "has_journal", False),
            (basic.AnsibleModule, "_log_to_syslog", lambda _self, text: log.append(text)),
            # Since ansible-core 2.22, this function writes the log.
            (getattr(basic, "_logging", basic), "log_to_system", lambda text, **_details: log.append(text)),
            (psycopg, "connect", connects),
        ):
            stack.enter_context(mock.patch.object(target, name, value, create=True))
        stack.enter_context(mock.patch.dict(os.environ, kept, clear=True))
        stack.enter_context(contextlib.redirect_stdout(out))
        stack.enter_context(contextlib.redirect_stderr(err))
        stack.enter_context(limit_time(HUNG))
        peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
        start = time.process_time()
        print(json.dumps(run_task("pg_role_reconcile", json.loads(json.dumps(whole)))))
        seconds = time.process_time() - start
        megabytes = (resource.getrusage(resource.RUSAGE_SELF).ru_maxrss - peak) / 1024
    assert not err.getvalue(), err.getvalue()[-3000:]
    result = json.loads(out.getvalue())
    assert isinstance(result, dict)
    return Answer(result, out.getvalue(), "\n".join(log), 0, connects.calls, seconds, megabytes)


class WrongAnswer(AssertionError):
    """A result violates an invariant."""

    def __init__(self, reason: str, shown: Any) -> None:
        super().__init__(f"{reason}: {str(shown)[:3000]}")
        self.reason = reason


def require(holds: Any, reason: str, shown: Any) -> None:
    if not holds:
        raise WrongAnswer(reason, shown)


def check_answer(call: Call, answer: Answer, kind: str) -> None:
    """Check the invariants that apply to every result."""
    OUTCOMES.setdefault(kind, Counter())[answer.outcome] += 1
    result = answer.result
    output = answer.output
    # Without a server, no run can succeed.
    require(result.get("failed") is True and answer.code == 0, "it is no failure", output)
    require(result.get("changed") is False and result.get("sql") == [], "it says that it changed something", output)
    require(answer.outcome in ERROR_CODES.keys() - {"internal_error"}, "error_code", output)
    require(isinstance(result.get("msg"), str) and result["msg"].strip(), "it has no message", output)
    require("Traceback" not in output and 'File "' not in output, "it shows a traceback", output)
    # Only a run that reached the server can have changed something.
    attempts = {0}
    if answer.outcome == "connection_failed":
        # An expiry job goes on to state_db if login_db is unreachable.
        attempts = {1, 2} if call.arguments.get("reconciliation_mode") == "expired_only" else {1}
    require(answer.connects in attempts, f"{answer.connects} connections", output)
    require(len(output) <= LARGEST, f"{len(output)} characters", output)
    require(answer.seconds < SECONDS, f"{answer.seconds:.1f} s", output)
    require(answer.megabytes < MEGABYTES, f"{answer.megabytes:.0f} MB", output)
    if answer.outcome in ("manifest_invalid", "not_supported", "fingerprint_key_missing"):
        require(result["findings"], "no problems", output)
    for problem in result["findings"]:
        require(
            set(problem)
            == {
                "severity",
                "code",
                "address",
                "roles",
                "objects",
                "path",
                "file",
                "line",
                "role",
                "object",
                "message",
                "hint",
            },
            "a problem's keys",
            problem,
        )
        require(isinstance(problem["message"], str) and problem["message"].strip(), "a problem's message", problem)
        require(problem["path"] is None or isinstance(problem["path"], str), "a problem's path", problem)
    if call.secret:
        for text in (output, answer.log):
            at = text.find(MARKER)
            require(at < 0, f"secret in {call.secret}", text[max(0, at - 300) :][:600])


def check_paths(arguments: dict[str, Any], answer: Answer) -> None:
    """Check that every problem has a path that exists in the input."""
    sent = as_task_arguments(arguments)
    # A sample is enough if there are many problems.
    for problem in answer.result["findings"][:100]:
        path = problem["path"]
        if path is None:
            # Only Ansible's own errors for options outside the manifest lack a path.
            alone = len(answer.result["findings"]) == 1 or answer.result.get("truncated")
            require(alone, "a problem without a path", problem)
            continue
        require(
            path_exists(arguments, path) or path_exists(sent, path),
            "a path that leads nowhere",
            (path, problem["message"]),
        )


def _list_keys(options: dict[str, Any]) -> Iterator[str]:
    for name, option in options.items():
        yield name
        for key in ("options", "values", "of_dict"):
            yield from _list_keys(option.get(key, {}))


_KEYS = frozenset(_list_keys({**MANIFEST_OPTIONS, **SECTIONS, **RUN_OPTIONS}))

#: Environment variables that the module reads.
_VARIABLES = ("PG_ROLE_RECONCILE_FINGERPRINT_KEY",)


def path_exists(value: Any, path: str) -> bool:
    """Return whether a path leads to a value in the input, or to a key that is missing there."""
    if not path or path in _VARIABLES or MASK in path:
        # Keys that can contain a secret are masked.
        return True
    if isinstance(value, list):
        index = re.match(r"\[(\d+)\]", path)
        if index is None or int(index[1]) >= len(value):
            return False
        return path_exists(value[int(index[1])], path[index.end() :])
    if isinstance(value, str):
        # A dict passed as a string: JSON or key=value pairs.
        try:
            return path_exists(json.loads(value), path)
        except ValueError:
            return "=" in value
    if not isinstance(value, dict):
        return False
    rest = path.removeprefix(".")
    for key, item in value.items():
        # YAML reads an unquoted on as true.
        shown = "on" if str(key).lower() == "true" and rest.startswith("on") else join_path("", key)
        below = rest[len(shown) :]
        if rest.startswith(shown) and below[:1] in ("", ".", "[") and path_exists(item, below):
            return True
    return rest in _KEYS
