# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run jobs as AWX does: with ansible-runner, each in its own temporary directory.

A job's container is simulated by a home directory, a directory for temporary files, and the private data directory.
Jobs share only the database.
"""

from __future__ import annotations

import json
import os
import shlex
import shutil
import subprocess
import tempfile
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from tests.support.paths import DATA, REMOTE_TEMP
from tests.support.runner import extra_vars

HERE = Path(__file__).resolve().parent
PROJECT = DATA / "runner_project"

#: Files in which ansible-runner saves the job's environment. AWX masks or deletes them.
OF_RUNNER = ("artifacts/job/command", "env/")

VAULT_PROMPT = r"Vault password:\s*?$"


@dataclass(frozen=True)
class Template:
    """The settings of a job template, its credentials and its launch."""

    playbook: str = "reconcile.yml"
    check: bool = False
    verbosity: int = 0
    #: From the credential.
    environment: Mapping[str, str] = field(default_factory=dict)
    vault_password: str = ""
    hosts: Mapping[str, Mapping[str, Any]] = field(default_factory=lambda: {"localhost": {}})
    #: From the job template.
    variables: Mapping[str, Any] = field(default_factory=dict)
    #: From the launch: survey answers, workflow variables and artifacts.
    launched: Mapping[str, Any] = field(default_factory=dict)
    #: The task to start at.
    start_at: str = ""

    @property
    def command_line(self) -> str:
        words = ["--check"] * self.check + ["--ask-vault-pass"] * bool(self.vault_password) + ["--diff"]
        options = " ".join([*words, *(["-" + "v" * self.verbosity] if self.verbosity else [])])
        return f"{options} --start-at-task {shlex.quote(self.start_at)}" if self.start_at else options

    @property
    def passwords(self) -> dict[str, str]:
        return {VAULT_PROMPT: self.vault_password} if self.vault_password else {}

    @property
    def inventory(self) -> str:
        """Return the inventory as a program, as AWX does."""
        local = {"ansible_connection": "local", "ansible_python_interpreter": "{{ ansible_playbook_python }}"}
        variables = {name: {**local, **more} for name, more in self.hosts.items()}
        content = {"all": {"hosts": list(self.hosts)}, "_meta": {"hostvars": variables}}
        return f"#!/usr/bin/env python3\nprint({json.dumps(content)!r})\n"


@dataclass(frozen=True)
class Job:
    """A finished job."""

    status: str
    events: list[dict[str, Any]]
    #: All output and file contents, by source, except the files in which ansible-runner saves the environment.
    seen: dict[str, str]
    #: Files that are neither input nor artifacts.
    left: list[str]

    @property
    def artifacts(self) -> dict[str, Any]:
        """Return artifacts as AWX does: from the last event that has any."""
        latest: dict[str, Any] = {}
        for event in self.events:
            latest = event.get("event_data", {}).get("artifact_data") or latest
        return latest

    @property
    def output(self) -> str:
        return "\n".join(event["stdout"] for event in self.events)

    @property
    def text(self) -> str:
        """Return the output on a single line, because Ansible breaks lines anywhere."""
        return " ".join(self.output.split())

    def list_results(self, action: str = "pg_access.reconcile.pg_role_reconcile") -> list[dict[str, Any]]:
        """Return the results of a module in the events."""
        kinds = ("runner_on_ok", "runner_on_failed")
        return [
            event["event_data"]["res"]
            for event in self.events
            if event["event"] in kinds and event["event_data"]["resolved_action"] == action
        ]

    @property
    def failures(self) -> dict[str, dict[str, Any]]:
        """Return the results of the failed tasks by host."""
        return {
            event["event_data"]["host"]: event["event_data"]["res"]
            for event in self.events
            if event["event"] == "runner_on_failed"
        }

    @property
    def result(self) -> dict[str, Any]:
        (only,) = self.list_results()
        return only

    @property
    def diffs(self) -> list[Any]:
        return [event["event_data"]["diff"] for event in self.events if event["event"] == "runner_on_file_diff"]


class Controller:
    """Runs jobs. ``programs`` is the directory that contains ansible-runner and ansible-playbook."""

    def __init__(self, programs: Path, collections: Path, project: Path, launch_method: str) -> None:
        self._programs = programs
        self._collections = collections
        self._project = project
        self._launch_method = launch_method

    def run(self, template: Template) -> Job:
        with self._create_machine() as machine:
            output = (
                self._run_through_worker(machine, template)
                if self._launch_method == "worker"
                else self._run_alone(machine, template)
            )
            return _read_job(machine, self._project, *output)

    @contextmanager
    def _create_machine(self) -> Iterator[Path]:
        directory = Path(tempfile.mkdtemp(prefix="pgar-job-", dir="/tmp"))
        try:
            for name in ("home", "tmp", "runner"):
                (directory / name).mkdir(mode=0o700)
            yield directory
        finally:
            shutil.rmtree(directory)

    def _build_environment(self, machine: Path) -> dict[str, str]:
        """Return the environment of the image, without anything from this machine."""
        return {
            "PATH": os.pathsep.join([str(self._programs), "/usr/local/bin", "/usr/bin", "/bin"]),
            "HOME": str(machine / "home"),
            "TMPDIR": str(machine / "tmp"),
            "LC_ALL": "C.UTF-8",
            "ANSIBLE_COLLECTIONS_PATH": str(self._collections),
            "ANSIBLE_REMOTE_TEMP": REMOTE_TEMP,
        }

    def _call(self, machine: Path, *words: str | Path, data: bytes = b"") -> bytes:
        process = subprocess.run(
            [str(word) for word in words],
            check=False, input=data, capture_output=True, timeout=120, cwd=machine, env=self._build_environment(machine),
        )  # fmt: skip
        return process.stdout + process.stderr

    def _write_directory(self, directory: Path, template: Template) -> None:
        """Write a private data directory without the credential."""
        shutil.copytree(self._project, directory / "project")
        for name, text in (
            ("inventory/hosts", template.inventory),
            ("env/cmdline", template.command_line),
            ("env/extravars", extra_vars.write_variables(template.variables, template.launched)),
        ):
            path = directory / name
            path.parent.mkdir(exist_ok=True)
            path.write_text(text, encoding="utf-8")
            path.chmod(0o700 if name == "inventory/hosts" else 0o600)

    def _run_alone(self, machine: Path, template: Template) -> tuple[Path, str]:
        """Use ``ansible-runner run``, with the credential in the directory."""
        directory = machine / "runner"
        self._write_directory(directory, template)
        for name, value in (("envvars", template.environment), ("passwords", template.passwords)):
            (directory / "env" / name).write_text(json.dumps(value), encoding="utf-8")
            (directory / "env" / name).chmod(0o600)
        printed = self._call(
            machine, self._programs / "ansible-runner", "run", directory, "-p", template.playbook, "--ident", "job"
        )
        return directory, printed.decode()

    def _run_through_worker(self, machine: Path, template: Template) -> tuple[Path, str]:
        """Send the directory and the credential to a worker, which returns events and artifacts, as in AWX."""
        sent, received, python = machine / "sent", machine / "received", self._programs / "python"
        sent.mkdir()
        self._write_directory(sent, template)
        settings = {"suppress_ansible_output": True, "suppress_output_file": True}
        (sent / "env" / "settings").write_text(json.dumps(settings), encoding="utf-8")
        parameters = {
            "private_data_dir": str(sent),
            "ident": "job",
            "playbook": template.playbook,
            "envvars": dict(template.environment),
            "passwords": template.passwords,
            "suppress_env_files": True,
        }
        stream = self._call(machine, python, HERE / "relay.py", "transmit", data=json.dumps(parameters).encode())
        shutil.rmtree(sent)
        worker = (self._programs / "ansible-runner", "worker", f"--private-data-dir={machine / 'runner'}")
        answer = self._call(machine, *worker, data=stream)
        received.mkdir()
        self._call(machine, python, HERE / "relay.py", "process", received, data=answer)
        return received, _remove_first_message(answer)


def _remove_first_message(answer: bytes) -> str:
    """Return the worker's messages, without packed artifacts and the first message, which contains the environment."""
    kept = []
    for line in answer.decode(errors="replace").splitlines():
        try:
            message = json.loads(line)
        except ValueError:
            continue
        if isinstance(message, dict) and message.get("status") != "starting":
            kept.append(line)
    return "\n".join(kept)


def _list_files(machine: Path) -> Iterable[str]:
    return (str(path.relative_to(machine)) for path in machine.rglob("*") if path.is_file())


def _read_job(machine: Path, project: Path, directory: Path, printed: str) -> Job:
    artifacts = directory / "artifacts" / "job"
    events = [json.loads(path.read_text(encoding="utf-8")) for path in (artifacts / "job_events").glob("*-*.json")]
    assert events, f"no job has run: {printed}"
    seen = {"what was printed": printed}
    for name in _list_files(machine):
        _directory, _slash, inside = name.partition("/")
        if not inside.startswith(OF_RUNNER):
            seen[name] = (machine / name).read_text(encoding="utf-8", errors="replace")
    own = tuple(f"{top}/{name}/" for top in ("runner", "received") for name in ("artifacts", "env", "inventory"))
    project_files = {f"runner/project/{path.relative_to(project)}" for path in project.rglob("*")}
    left = [name for name in _list_files(machine) if name not in project_files and not name.startswith(own)]
    return Job(
        (artifacts / "status").read_text(encoding="utf-8").strip(),
        sorted(events, key=lambda event: event["counter"]),
        seen,
        left,
    )
