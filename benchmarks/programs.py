# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The programs to measure: the module, both standalone and as Ansible packages it, and simple baselines."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import tree

from benchmarks import paths
from benchmarks.cluster import DATABASE
from benchmarks.measure import Failed, Run, build_environment, run
from benchmarks.rivals import Command
from benchmarks.scenario import Scenario
from benchmarks.traffic import Statement, Traffic
from tests.support import module_program, servers
from tests.support.paths import CHECKOUT

MODULE = "pg_access.reconcile.pg_role_reconcile"

#: The imports that every module needs.
IMPORTS = "import psycopg, ansible.module_utils.basic"

#: The module's catalog queries: their number, and a pattern to recognize them. Its other queries return a single row.
_GROUPED = {
    "relations, columns, routines, types and uninspected objects": (5, re.compile(r"\bgrouped AS \(")),
    "default privileges": (1, re.compile(r"FROM pg_default_acl")),
    "roles": (1, re.compile(r"FROM pg_roles AS r\s+LEFT JOIN pg_shdescription")),
    "memberships": (1, re.compile(r"FROM pg_auth_members\s*$")),
    "schemas": (1, re.compile(r"FROM pg_namespace\s+WHERE nspname !~")),
    "databases": (1, re.compile(r"FROM pg_database\s+WHERE datname = current_database\(\) OR")),
}


@dataclass(frozen=True)
class Address:
    """The server address for a tool: a socket directory or a host."""

    host: str
    port: int

    @property
    def options(self) -> dict[str, Any]:
        option = "login_unix_socket" if self.host.startswith("/") else "login_host"
        return {option: self.host, "login_port": self.port, "login_user": "postgres", "login_db": DATABASE}


@dataclass(frozen=True)
class Program:
    """A program that can be measured."""

    arguments: list[str]
    directory: Path
    environment: dict[str, str] = field(default_factory=dict)
    given: str = ""
    codes: frozenset[int] = frozenset({0})
    #: The number of items, if the program handles only a part of the scenario; otherwise 0.
    items: int = 0
    #: Converts measured seconds to reported seconds.
    shown: Callable[[float], float] = float
    check_end: bool = True
    #: Whether the output is a module result.
    ours: bool = False

    @classmethod
    def from_command(cls, command: Command) -> Program:
        return cls(
            command.arguments,
            command.cwd,
            command.environment,
            codes=command.exit_codes,
            items=command.items,
            shown=command.scale_seconds,
            check_end=command.check_end_state,
        )

    def run(self, limit: float) -> Run:
        self.directory.mkdir(parents=True, exist_ok=True)
        return run(self.arguments, self.environment, self.directory, given=self.given, limit=limit, codes=self.codes)


# The module


def _build_arguments(scenario: Scenario, address: Address, **more: Any) -> dict[str, Any]:
    return {"manifest": scenario.build_manifest(), **address.options, "reconciliation_mode": "authoritative", **more}


def _build_python_path() -> dict[str, str]:
    return {"PYTHONPATH": os.pathsep.join([str(tree.link_checkout()), str(CHECKOUT)])}


def build_module(scenario: Scenario, address: Address, *, check: bool = False, **more: Any) -> Program:
    """Return a program that runs all three steps of the task in one process, with its arguments on standard input."""
    arguments = _build_arguments(scenario, address, _ansible_check_mode=check, **more)
    return Program(
        [sys.executable, module_program.__file__, "pg_role_reconcile", module_program.encode_patch(None)],
        paths.BENCH,
        _build_python_path(),
        given=json.dumps({"ANSIBLE_MODULE_ARGS": arguments}),
        codes=frozenset({0, 1}),
        ours=True,
    )


def build_packed_module(scenario: Scenario, address: Address, work: Path) -> Program:
    """Return a program that runs the module as Ansible sends it to a host: a script with a zip of the sources.

    A playbook creates it, with Ansible's option to keep remote files.
    """
    shutil.rmtree(work, ignore_errors=True)
    work.mkdir(parents=True)
    play = {
        "hosts": "localhost",
        "connection": "local",
        "gather_facts": False,
        "tasks": [{MODULE: _build_arguments(scenario, address)}],
    }
    (work / "play.yml").write_text(json.dumps([play]))
    # With the controller's own Python, there would be no module.
    python = work / "python"
    python.write_text(f'#!/bin/sh\nexec {sys.executable} "$@"\n')
    python.chmod(0o755)
    variables = {
        "ANSIBLE_HOME": str(work / "home"),
        "ANSIBLE_REMOTE_TEMP": str(work / "remote"),
        "ANSIBLE_LOCAL_TEMP": str(work / "local"),
        "ANSIBLE_COLLECTIONS_PATH": str(tree.link_checkout()),
        "ANSIBLE_KEEP_REMOTE_FILES": "1",
        "ANSIBLE_PIPELINING": "0",
        "ANSIBLE_LOCALHOST_WARNING": "0",
    }
    process = subprocess.run(
        [
            sys.executable,
            "-m",
            "ansible",
            "playbook",
            "-i",
            "localhost,",
            "-e",
            f"ansible_python_interpreter={python}",
            "play.yml",
        ],
        cwd=work,
        env=build_environment(variables),
        check=False,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
    )
    scripts = sorted((work / "remote").rglob("AnsiballZ_*.py"))
    if process.returncode or not scripts:
        raise Failed(f"ansible-playbook ended with {process.returncode}: {(process.stdout + process.stderr)[-3000:]}")
    return Program([sys.executable, str(scripts[-1])], work, codes=frozenset({0, 1}), ours=True)


def read_result(run: Run) -> dict[str, Any]:
    """Return the module's result. Raises Failed if the module failed."""
    result = json.loads(run.output)
    if result.get("failed"):
        raise Failed(f"{result.get('error_code')}: {result.get('msg')}")
    return dict(result)


# Baselines


def build_import_program() -> Program:
    return Program([sys.executable, "-c", IMPORTS], paths.BENCH)


def build_psql(address: Address, script: Path) -> Program:
    command = [str(servers.install_psql()), "-X", "-q", "-A", "-t", "-v", "ON_ERROR_STOP=1", "-o", "/dev/null"]
    return Program(
        [*command, "-h", address.host, "-p", str(address.port), "-U", "postgres", "-d", DATABASE, "-f", str(script)],
        paths.BENCH,
    )


def write_script(path: Path, statements: Iterable[str]) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("".join(f"{statement.strip()};\n" for statement in statements))
    return path


def select_catalog_queries(traffic: Traffic) -> list[str]:
    """Return a script for psql with the transaction of a run without changes, reduced to the catalog queries.

    Raises Failed if their number has changed.
    """
    queries: list[Statement] = []
    for name, (count, pattern) in _GROUPED.items():
        matching = [statement for statement in traffic.statements if pattern.search(statement.text)]
        if len(matching) != count:
            raise Failed(f"the module sent {len(matching)} queries for {name}, not {count}: see programs.py")
        queries += matching
    search_path = "SET LOCAL search_path = pg_catalog, pg_temp"
    return ["BEGIN READ ONLY", search_path, *(statement.literal for statement in queries), "COMMIT"]
