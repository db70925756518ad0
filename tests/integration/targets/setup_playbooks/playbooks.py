# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run ansible-playbook as a user would, and search everything that it writes for secrets.

These tests start their own playbooks to control the environment and verbosity, and to inspect the complete output. All
files, including the home directory, are in one temporary directory.
"""

from __future__ import annotations

import base64
import json
import os
import re
import secrets
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import psycopg

from tests.support import servers
from tests.support.playbook_zygote import Zygote

HERE = Path(__file__).resolve().parent
INTEGRATION = HERE.parents[1]

#: Characters that masking, quoting and escaping can get wrong.
AWKWARD = "'\"\\n é$1"

#: Select all verifiers, and all fingerprints as hexadecimal digits.
_STORED = """
SELECT rolpassword FROM pg_authid WHERE rolpassword IS NOT NULL
"""
_RECORDS = """
SELECT encode(fingerprint, 'hex') FROM role_reconcile.password_fingerprint
"""


@dataclass(frozen=True)
class Run:
    """The status and output of a playbook, and the content of its `results` file."""

    status: int
    output: str
    results: Any


@dataclass
class Sandbox:
    """A server and a working directory. `environment` is passed to the playbooks."""

    directory: Path
    server: Any
    config: Mapping[str, str]
    environment: dict[str, str] = field(default_factory=dict)
    #: Processes that run playbooks, by their settings.
    _zygotes: dict[str, Any] = field(default_factory=dict)

    def path(self, name: str) -> Path:
        path = self.directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        return path

    def write(self, name: str, text: str) -> Path:
        path = self.path(name)
        path.write_text(text, encoding="utf-8")
        return path

    def sql(self, *statements: str, database: str = "postgres") -> list[tuple[Any, ...]]:
        """Run statements as the superuser, and return the rows of the last one."""
        address = {"host": self.server.socket_directory, "port": self.server.port}
        with psycopg.connect(user="postgres", dbname=database, autocommit=True, **address) as connection:
            for statement in statements:
                cursor = connection.execute(statement)
            return cursor.fetchall() if cursor.description else []

    def can_log_in(self, role: str, password: str) -> bool:
        """Return whether a password works over TCP, where pg_hba.conf requires scram-sha-256."""
        address = {"host": "127.0.0.1", "port": self.server.port, "dbname": "postgres"}
        try:
            psycopg.connect(user=role, password=password, **address).close()
        except psycopg.OperationalError as error:
            assert "authentication failed" in str(error), error
            return False
        return True

    def run(self, *words: str | Path, text: str = "", check: bool = True) -> subprocess.CompletedProcess[str]:
        process = subprocess.run(
            [str(word) for word in words],
            input=text, check=False, cwd=self.directory, env=self.environment, text=True, capture_output=True, timeout=300,
        )  # fmt: skip
        if check and process.returncode:
            sys.exit(f"{words[0]} ended with {process.returncode}:\n{process.stdout}\n{process.stderr}")
        return process

    def play(self, playbook: Path, *words: str | Path, check: bool = True, program: bool = False) -> Run:
        """Run a playbook on localhost with high verbosity, as a user would when troubleshooting.

        With ``program``, start ansible-playbook as a separate program, to test what it leaves behind.
        """
        results = self.path("results.json")
        results.unlink(missing_ok=True)
        begun = time.monotonic()
        arguments = ("-vvv", "--diff", *map(str, words), str(playbook))
        if program:
            process = self.run("ansible-playbook", *arguments, check=False)
            status, output = process.returncode, process.stdout + process.stderr
        else:
            status, output = self._get_zygote().play(arguments, self.directory, self.environment, 300)
        if check and status:
            sys.exit(f"ansible-playbook ended with {status}:\n{output}")
        written = json.loads(results.read_text(encoding="utf-8")) if results.is_file() else None
        say(f"{playbook.name} {' '.join(map(str, words))}: {status} after {time.monotonic() - begun:.0f} s")
        return Run(status, output, written)

    def _get_zygote(self) -> Zygote:
        settings = {name: value for name, value in self.environment.items() if name.startswith("ANSIBLE_")}
        key = json.dumps([settings, self.environment["HOME"]], sort_keys=True)
        if key not in self._zygotes:
            self._zygotes[key] = Zygote(self.environment, self.path("home"))
        return self._zygotes[key]

    def close(self) -> None:
        for zygote in self._zygotes.values():
            zygote.close()

    def check_secrets(self, run: Run, known: Sequence[str], database: str = "postgres") -> None:
        """Search the output, Ansible's log, fact cache and temporary directories, and the server log for secrets.

        This covers the known secrets, and every verifier and fingerprint on the server, which logs all statements.
        """
        texts = {"the output": run.output, "the server's log": self.server.log}
        stored = self.sql(_STORED) + self.sql(_RECORDS, database=database)
        assert len(stored) > 2, "nothing is stored that could be found"
        for name in ("log", "facts", "local", "remote", "results.json"):
            for path in [self.directory / name, *(self.directory / name).rglob("*")]:
                if path.is_file():
                    texts[str(path)] = path.read_text(encoding="utf-8", errors="replace")
        for source, text in texts.items():
            for secret in [*known, *(value for (value,) in stored)]:
                if leak := find_leak(secret, text):
                    # These secrets only exist in this test, so the message can show them.
                    sys.exit(f"{source} shows {secret!r}:\n{leak}")


def count_changes(run: Run, host: str = "localhost") -> int:
    match = re.search(rf"^{host} +: ok=\d+ +changed=(\d+) ", run.output, re.M)
    assert match, run.output
    return int(match[1])


def list_forms(secret: str) -> set[str]:
    """Return every encoding in which programs might print the secret, and its sensitive substrings."""
    texts = {secret, json.dumps(secret)[1:-1], json.dumps(secret, ensure_ascii=False)[1:-1], repr(secret)[1:-1]}
    texts |= {text.replace("'", "''") for text in texts} | {json.dumps(text)[1:-1] for text in texts}
    texts.add(base64.b64encode(secret.encode()).decode())
    if re.fullmatch("([0-9a-f]{2}){16,}", secret):
        texts.add(base64.b64encode(bytes.fromhex(secret)).decode())
    if secret.startswith("SCRAM-SHA-256$"):
        texts.update(part for part in secret.replace("$", ":").split(":") if len(part) > 20)
    return texts


def find_leak(secret: str, text: str) -> str:
    """Return the text around the first occurrence of the secret in any form, or an empty string."""
    for form in sorted(list_forms(secret), key=len):
        if (position := text.find(form)) >= 0:
            return text[max(0, position - 300) : position + len(form) + 100]
    return ""


def make_secret(name: str) -> str:
    """Return a secret that cannot occur in an output by chance."""
    return f"{name}-{secrets.token_urlsafe(12)}{AWKWARD}{secrets.token_hex(4)}"


def say(text: str) -> None:
    print(text, flush=True)


@contextmanager
def open_sandbox() -> Iterator[Sandbox]:
    """Start a server that logs all statements, and create a directory for playbooks."""
    file = INTEGRATION / "integration_config.yml"
    config = json.loads(file.read_text(encoding="utf-8")) if file.is_file() else {}
    if config.get("setup_postgresql_servers"):
        os.environ["PG_SERVERS_DIR"] = config["setup_postgresql_servers"]
    # Short, because gpg-agent creates sockets in it.
    directory = Path(tempfile.mkdtemp(prefix="pgar-play-", dir="/tmp"))
    try:
        server = servers.start(18, "log_statement = all")
        try:
            sandbox = Sandbox(directory, server, config)
            sandbox.environment = _build_environment(sandbox)
            try:
                yield sandbox
            finally:
                sandbox.close()
        finally:
            server.stop()
    finally:
        shutil.rmtree(directory, ignore_errors=True)


def _build_environment(sandbox: Sandbox) -> dict[str, str]:
    # The callbacks of ansible-test would write every result to a report.
    dropped = ("ANSIBLE_CALLBACKS_ENABLED", "JUNIT_OUTPUT_DIR", "PG_SERVERS_DIR")
    kept = {name: value for name, value in os.environ.items() if name not in dropped}
    address = {"login_host": sandbox.server.socket_directory, "login_port": sandbox.server.port}
    inventory = {
        "all": {
            "hosts": {"localhost": {"ansible_connection": "local", "ansible_python_interpreter": sys.executable}},
            "vars": {
                "directory": str(sandbox.directory),
                "server": {**address, "login_user": "postgres", "login_db": "postgres"},
            },
        }
    }
    for name in ("home", "local", "remote", "facts"):
        sandbox.path(name).mkdir(mode=0o700)
    return {
        **kept,
        "HOME": str(sandbox.directory / "home"),
        "ANSIBLE_INVENTORY": str(sandbox.write("inventory.json", json.dumps(inventory))),
        "ANSIBLE_LOG_PATH": str(sandbox.directory / "log"),
        "ANSIBLE_LOCAL_TEMP": str(sandbox.directory / "local"),
        "ANSIBLE_REMOTE_TEMP": str(sandbox.directory / "remote"),
        "ANSIBLE_CACHE_PLUGIN": "ansible.builtin.jsonfile",
        "ANSIBLE_CACHE_PLUGIN_CONNECTION": str(sandbox.directory / "facts"),
        "ANSIBLE_NOCOLOR": "1",
    }
