# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Start the module as a program with bad input on standard input, as Ansible does."""

from __future__ import annotations

import json
import re
import subprocess
import sys
from collections import Counter
from typing import Any

from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.error_codes import ERROR_CODES
from hypothesis import given
from hypothesis import strategies as st

from tests.support import host_program
from tests.support.fuzz.caller import OUTCOMES
from tests.support.fuzz.generators import (
    MARKER,
    SECRET_SPOTS,
    SEEDS,
    broken_manifests,
    examples,
    hide_secret,
    manifest,
    other_options,
)
from tests.support.harness import MODULE, Runner, module_environment
from tests.support.unit.arguments import as_task_arguments, build_internal_arguments

#: Any other address could reach another machine.
_ADDRESS = ("login_host", "login_unix_socket", "connect_params", "ssl_mode", "ca_cert", "ssl_cert", "ssl_key")

_NO_SERVER = {"login_db": "app", "login_unix_socket": "/nonexistent"}


@st.composite
def inputs(draw: Any) -> dict[str, Any]:
    arguments: dict[str, Any] = draw(st.one_of(broken_manifests(), broken_manifests(), manifest))
    arguments.update(draw(other_options()))
    if draw(st.booleans()):
        hide_secret(arguments, draw(st.sampled_from([spot for spot in SECRET_SPOTS if spot not in _ADDRESS])))
    for name in _ADDRESS:
        arguments.pop(name, None)
    return {**_NO_SERVER, **arguments}


def run_twice(arguments: dict[str, Any]) -> str:
    """Run the module in two processes, check that they fail cleanly and identically, and return the error code."""
    for name in ("login_port", "login_user"):
        arguments.pop(name, None)
    internal = build_internal_arguments(verbosity=4, inject_invocation=True)
    whole = {"ANSIBLE_MODULE_ARGS": {**as_task_arguments(arguments), **internal}}
    hidden = MARKER in json.dumps(arguments)
    # Use two processes with different hash seeds, and therefore different set orders.
    programs = [Runner.start_process(whole, module_environment(PYTHONHASHSEED=seed), MODULE) for seed in ("1", "2")]
    answers: list[dict[str, Any]] = []
    for program in programs:
        stdout, stderr = program.communicate(timeout=300)
        assert not stderr, stderr[-3000:]
        # Ansible's message about a boolean contains a set, in any order.
        answers.append(json.loads(re.sub(r"Valid booleans include: [^\"]*", "", stdout)))
        assert isinstance(answers[-1], dict)
        assert program.returncode == 0 and answers[-1]["failed"] is True, stdout[:3000]
        assert answers[-1]["error_code"] in ERROR_CODES.keys() - {"internal_error"}, stdout[:3000]
        assert "Traceback" not in stdout, stdout[:3000]
        assert not hidden or MARKER not in stdout, stdout[:3000]
    assert answers[0] == answers[1]
    return str(answers[0]["error_code"])


def test_valid_input_reaches_the_connection() -> None:
    # Otherwise, the random inputs could all be rejected before their manifests are read.
    assert run_twice({**SEEDS[0], **_NO_SERVER}) == "connection_failed"


@examples(0.025)
@given(inputs())
def test_bad_input_to_processes(arguments: dict[str, Any]) -> None:
    OUTCOMES.setdefault("processes", Counter())[run_twice(arguments)] += 2


def test_invalid_arguments() -> None:
    for text in (
        "",
        "[]",
        "{}",
        "nonsense",
        '{"ANSIBLE_MODULE_ARGS": 1}',
        '{"ANSIBLE_MODULE_ARGS": {"manifest": {}}}',
        '{"ANSIBLE_MODULE_ARGS": {"roles": ' + "[" * 100_000,
    ):
        command = [sys.executable, host_program.__file__, MODULE]
        program = subprocess.run(
            command, input=text, env=module_environment(), capture_output=True, text=True, timeout=300, check=False
        )
        assert program.returncode == 1
        assert "Traceback" not in program.stdout + program.stderr, (text[:80], program.stderr[-2000:])
        assert json.loads(program.stdout)["failed"] is True
