# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run the module repeatedly without the cost of starting Python each time.

This process preloads Ansible's module library, psycopg and the module. It runs a single module in-process, which takes
a fifth of the time, and forks a child for each module if several run at once or one is patched or killed. Either way,
the module behaves as it does under Ansible: it gets its arguments, has no standard input, and returns an exit code.

Requests and responses are JSON lines on standard input and output: a list of modules to run concurrently, and a list of
their results. A request with `tell` first receives the child's process ID.
"""

from __future__ import annotations

import contextlib
import gc
import importlib
import io
import json
import os
import pkgutil
import selectors
import signal
import sys
import time
import traceback
from dataclasses import dataclass, field

from tests.support.module_program import COLLECTION, apply_patch
from tests.support.task_program import run_task

#: Libraries that a run imports lazily. ansible-core 2.19 and later include them.
LATE = (
    "ansible.module_utils._internal._json._profiles._module_legacy_c2m",
    "ansible.module_utils._internal._json._profiles._module_legacy_m2c",
)


def preload() -> None:
    # Ignore import errors, which will surface in the child as they would under Ansible.
    for name in ("ansible.module_utils.basic", "psycopg", "yaml", f"{COLLECTION}.plugins.modules.pg_role_reconcile"):
        with contextlib.suppress(Exception):
            importlib.import_module(name)
    # Otherwise every child would import these again.
    for name in LATE:
        with contextlib.suppress(Exception):
            importlib.import_module(name)
    with contextlib.suppress(Exception):
        package = importlib.import_module(f"{COLLECTION}.plugins.module_utils._engine")
        for module in pkgutil.walk_packages(package.__path__, f"{package.__name__}."):
            importlib.import_module(module.name)
    # Children share the parent's objects. A run would also freeze its garbage, which must not stay in this process.
    gc.collect()
    gc.freeze()
    gc.freeze = lambda: None


def run(request: dict[str, object]) -> int:
    """Run the module in this process and return its exit code."""
    try:
        os.environ.clear()
        os.environ.update(request["environment"])  # type: ignore[arg-type]
        apply_patch(str(request["patch"]))
        arguments = request["arguments"]["ANSIBLE_MODULE_ARGS"]  # type: ignore[index]
        print(json.dumps(run_task(str(request["module"]), arguments)))
    except BaseException:
        traceback.print_exc()
        return 1
    return 0


def run_in_child(request: dict[str, object]) -> None:
    """Run the module in a forked process and exit."""
    code = run(request)
    sys.stdout.flush()
    sys.stderr.flush()
    os._exit(code)


def run_in_this_process(request: dict[str, object]) -> dict[str, object]:
    """Run the module in this process, then restore everything that it changed."""
    saved = dict(os.environ), os.getcwd()
    started = time.monotonic()
    signal.signal(signal.SIGALRM, signal.SIG_DFL)
    signal.alarm(int(request["timeout"]))  # type: ignore[call-overload]
    with contextlib.redirect_stdout(io.StringIO()) as output, contextlib.redirect_stderr(io.StringIO()) as errors:
        code = run(request)
    signal.alarm(0)
    os.environ.clear()
    os.environ.update(saved[0])
    os.chdir(saved[1])
    warnings = importlib.import_module("ansible.module_utils.common.warnings")
    warnings._global_warnings.clear()
    warnings._global_deprecations.clear()
    seconds = time.monotonic() - started
    return {"stdout": output.getvalue(), "stderr": errors.getvalue(), "code": code, "seconds": seconds}


@dataclass
class Child:
    """A running module and its output so far."""

    process: int
    deadline: float
    started: float = field(default_factory=time.monotonic)
    texts: list[bytes] = field(default_factory=lambda: [b"", b""])
    open_pipes: int = 2
    late: bool = False
    seconds: float = 0.0

    def kill_when_late(self) -> None:
        if self.open_pipes and not self.late and time.monotonic() >= self.deadline:
            self.late = True
            os.kill(self.process, signal.SIGKILL)

    def collect_result(self) -> dict[str, object]:
        _process, status = os.waitpid(self.process, 0)
        return {
            "stdout": self.texts[0].decode(errors="replace"),
            "stderr": self.texts[1].decode(errors="replace") + ("\nkilled: it took too long" if self.late else ""),
            "code": os.waitstatus_to_exitcode(status),
            "seconds": self.seconds,
        }


def launch(request: dict[str, object], selector: selectors.DefaultSelector) -> Child:
    pipes = [os.pipe(), os.pipe()]
    process = os.fork()
    if process == 0:
        os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
        for number, (_reading, writing) in enumerate(pipes, start=1):
            os.dup2(writing, number)
        for pair in pipes:
            for descriptor in pair:
                os.close(descriptor)
        for key in list(selector.get_map().values()):
            os.close(key.fd)  # those of its siblings
        # Nothing is buffered yet, so sys.stdout and sys.stderr can stay: they write to the new descriptors 1 and 2.
        run_in_child(request)
    if request.get("tell"):
        send_answer({"process": process})
    started = Child(process, time.monotonic() + float(request["timeout"]))  # type: ignore[arg-type]
    for number, (reading, writing) in enumerate(pipes):
        os.close(writing)
        selector.register(reading, selectors.EVENT_READ, (started, number))
    return started


def serve(requests: list[dict[str, object]]) -> list[dict[str, object]]:
    """Run the modules concurrently, and return their results once all have exited."""
    if len(requests) == 1 and requests[0]["here"]:
        return [run_in_this_process(requests[0])]
    with selectors.DefaultSelector() as selector:
        children = [launch(request, selector) for request in requests]
        while selector.get_map():
            patience = min((c.deadline for c in children if c.open_pipes and not c.late), default=time.monotonic() + 10)
            for key, _mask in selector.select(max(0.0, patience - time.monotonic())):
                child, number = key.data
                chunk = os.read(key.fd, 65536)
                if chunk:
                    child.texts[number] += chunk
                    continue
                selector.unregister(key.fd)
                os.close(key.fd)
                child.open_pipes -= 1
                child.seconds = time.monotonic() - child.started
            for child in children:
                child.kill_when_late()
    return [child.collect_result() for child in children]


def send_answer(values: object) -> None:
    sys.stdout.write(json.dumps(values) + "\n")
    sys.stdout.flush()


def main() -> None:
    preload()
    for line in sys.stdin:
        send_answer(serve(json.loads(line)))


if __name__ == "__main__":
    main()
