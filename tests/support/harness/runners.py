# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Start modules, either in the zygote or as separate programs."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
from collections.abc import Callable
from typing import Any

import tree

from tests.support import module_program, zygote
from tests.support.harness.results import Result, parse
from tests.support.module_program import Patch, encode_patch
from tests.support.paths import CHECKOUT

#: Ansible only looks for collections in directories called ansible_collections.
COLLECTIONS = tree.link_checkout()


MODULE = "pg_role_reconcile"


def module_environment(**more: str) -> dict[str, str]:
    """Return environment variables for a module, without libpq's own, which the shell may have set."""
    kept = {name: value for name, value in os.environ.items() if not name.startswith("PG")}
    path = os.pathsep.join(part for part in (str(COLLECTIONS), str(CHECKOUT), os.environ.get("PYTHONPATH", "")) if part)
    return {**kept, "PYTHONPATH": path, **more}


class Runner:
    """Run modules in a forked child of a process that has everything loaded, or each in a process of its own."""

    def __init__(self) -> None:
        self._zygote: subprocess.Popen[str] | None = None

    def close(self) -> None:
        if self._zygote:
            assert self._zygote.stdin
            self._zygote.stdin.close()
            try:
                self._zygote.wait(10)
            except subprocess.TimeoutExpired:
                self._zygote.kill()
            self._zygote = None

    def _start(self) -> subprocess.Popen[str]:
        return subprocess.Popen(
            [sys.executable, zygote.__file__],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
            env=module_environment(),
        )

    def run_forked(
        self,
        arguments: dict[str, Any],
        environment: dict[str, str],
        module: str,
        timeout: float,
        patch: Patch | None = None,
        started: Callable[[int], object] | None = None,
    ) -> tuple[str, str, int]:
        """Return standard output, standard error and exit code. `started` is called with the module's process ID."""
        (result,) = self._request([arguments], environment, module, timeout, patch, started)
        return result["stdout"], result["stderr"], result["code"]

    def run_together(
        self, arguments: list[dict[str, Any]], timeout: float = 60, module: str = MODULE
    ) -> list[tuple[Result, float]]:
        """Run modules at the same time and return each one's result and duration in seconds."""
        results = self._request(arguments, module_environment(), module, timeout)
        return [(parse(r["stdout"], r["stderr"], r["code"]), r["seconds"]) for r in results]

    def _request(
        self,
        arguments: list[dict[str, Any]],
        environment: dict[str, str],
        module: str,
        timeout: float,
        patch: Patch | None = None,
        started: Callable[[int], object] | None = None,
    ) -> list[dict[str, Any]]:
        if self._zygote is None or self._zygote.poll() is not None:
            self._zygote = self._start()
        assert self._zygote.stdin
        assert self._zygote.stdout
        common = {
            "environment": environment,
            "module": module,
            "timeout": timeout,
            "patch": encode_patch(patch),
            "tell": started is not None,
            "here": patch is None and started is None,
        }
        self._zygote.stdin.write(json.dumps([{**common, "arguments": each} for each in arguments]) + "\n")
        self._zygote.stdin.flush()
        line = self._zygote.stdout.readline()
        if started is not None and line:
            started(json.loads(line)["process"])
            line = self._zygote.stdout.readline()
        if not line:
            code = self._zygote.wait()
            reason = f"timed out after {timeout} s" if code == -signal.SIGALRM else f"exited with status {code}"
            raise AssertionError(f"the process that runs modules {reason}")
        results: list[dict[str, Any]] = json.loads(line)
        return results

    @staticmethod
    def start_process(
        arguments: dict[str, Any],
        environment: dict[str, str],
        module: str,
        blocked: tuple[str, ...] = (),
        prelude: Patch | None = None,
    ) -> subprocess.Popen[str]:
        """Start the module as a program, with its arguments on standard input.

        Libraries in ``blocked`` cannot be imported. ``prelude`` runs before the module is imported.
        """
        program = subprocess.Popen(
            [sys.executable, module_program.__file__, module, encode_patch(prelude), *blocked],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            env=environment,
        )
        assert program.stdin
        program.stdin.write(json.dumps(arguments))
        program.stdin.close()
        # communicate() would write to it again.
        program.stdin = None
        return program
