# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run ansible-playbook repeatedly without the cost of starting Ansible and packaging the modules each time.

This process imports ansible-playbook once and forks a child for each playbook, with its own directory and environment.
The children share the settings that Ansible reads at import time (``ANSIBLE_*``), and the packaged modules, which
Ansible caches in the importing process's temporary directory.

Requests and responses are JSON lines on standard input and output. A request contains the command line, directory,
environment and timeout in seconds. A response contains the output and exit code.
"""

from __future__ import annotations

import contextlib
import gc
import importlib
import json
import os
import pkgutil
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import traceback
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

#: Modules that ansible-playbook imports only while it runs.
EARLY = (
    "ansible.cli.playbook",
    "ansible.executor.module_common",
    "ansible.executor.playbook_executor",
    "ansible.executor.task_queue_manager",
    "ansible.plugins.strategy.linear",
    "ansible.plugins.connection.local",
    "ansible.plugins.shell.sh",
    "ansible.plugins.callback.default",
    "ansible.plugins.action.normal",
)


class Zygote:
    """A handle to the zygote. `environment` holds its settings, and `directory` must not contain an ansible.cfg."""

    def __init__(self, environment: Mapping[str, str], directory: Path, python: str | Path = sys.executable) -> None:
        self._process = subprocess.Popen(
            [python, __file__],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, cwd=directory, env=dict(environment),
        )  # fmt: skip

    def play(
        self, words: Sequence[str], directory: Path, environment: Mapping[str, str], seconds: int = 120
    ) -> tuple[int, str]:
        """Run a playbook and return its exit code and output."""
        assert self._process.stdin and self._process.stdout
        request = {"words": words, "directory": str(directory), "environment": dict(environment), "seconds": seconds}
        self._process.stdin.write(json.dumps(request) + "\n")
        self._process.stdin.flush()
        line = self._process.stdout.readline()
        assert line, "the process that runs playbooks died"
        answer = json.loads(line)
        return answer["status"], answer["output"]

    def close(self) -> None:
        assert self._process.stdin
        self._process.stdin.close()
        self._process.wait(20)


# The zygote process


def run_in_child(request: dict[str, Any], output: int) -> None:
    """Run ansible-playbook in a forked process and exit."""
    code = 250
    os.setsid()
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    os.dup2(output, 1)
    os.dup2(output, 2)
    try:
        os.chdir(request["directory"])
        os.environ.clear()
        os.environ.update(request["environment"])
        sys.argv = ["ansible-playbook", *request["words"]]
        importlib.import_module("ansible.cli.playbook").main(sys.argv)
        code = 0
    except SystemExit as leaving:
        code = leaving.code if isinstance(leaving.code, int) else int(bool(leaving.code))
    except BaseException:
        traceback.print_exc()
    finally:
        sys.stdout.flush()
        sys.stderr.flush()
        tidy_up()
        # Skip the parent's exit handlers.
        os._exit(code)


def tidy_up() -> None:
    """Delete temporary files as Ansible does when it exits, but keep the packed modules. They contain no arguments."""
    for path in Path(importlib.import_module("ansible.constants").DEFAULT_LOCAL_TMP).iterdir():
        if path.is_dir() and path.name != "ansiballz_cache":
            shutil.rmtree(path, ignore_errors=True)
        elif not path.is_dir():
            path.unlink(missing_ok=True)


def play(request: dict[str, Any]) -> dict[str, object]:
    with tempfile.TemporaryFile() as output:
        process = os.fork()
        if process == 0:
            run_in_child(request, output.fileno())
        deadline = time.monotonic() + request["seconds"]
        while True:
            done, status = os.waitpid(process, os.WNOHANG)
            if done:
                break
            if time.monotonic() > deadline:
                os.killpg(process, signal.SIGKILL)
            time.sleep(0.01)
        output.seek(0)
        return {"output": output.read().decode(errors="replace"), "status": os.waitstatus_to_exitcode(status)}


def main() -> None:
    answers = os.dup(1)
    # Keep Ansible's import-time output out of the responses.
    os.dup2(2, 1)
    for name in EARLY:
        importlib.import_module(name)
    # Otherwise every task, which runs in its own process, would import the dependencies of the filters and lookups.
    loader = importlib.import_module("ansible.plugins.loader")
    loader.init_plugin_loader()
    loader._configure_collection_loader = lambda *_words, **_more: None  # type: ignore[attr-defined]
    with contextlib.suppress(ImportError):
        for package in ("filter", "lookup", "plugin_utils"):
            found = importlib.import_module(f"ansible_collections.pg_access.reconcile.plugins.{package}")
            for module in pkgutil.walk_packages(found.__path__, f"{found.__name__}."):
                importlib.import_module(module.name)
    # Children share the parent's objects.
    gc.collect()
    gc.freeze()
    with os.fdopen(answers, "w", encoding="utf-8") as stream:
        for line in sys.stdin:
            stream.write(json.dumps(play(json.loads(line))) + "\n")
            stream.flush()


if __name__ == "__main__":
    main()
