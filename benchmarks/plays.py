# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Write playbooks, and measure whole runs of ansible-playbook."""

from __future__ import annotations

import json
import re
import shlex
import sys
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Any

import tree
import yaml

from benchmarks.cluster import DATABASE, Cluster, Command, Cost, Failed
from tests.support.paths import REMOTE_TEMP

RECONCILE = "pg_access.reconcile.pg_role_reconcile"

#: The task of the shortest possible play.
PING: dict[str, Any] = {"ansible.builtin.ping": {}}


def write_yaml(path: Path, content: object) -> None:
    """Write a YAML file as a person would, without anchors for values that repeat."""
    unshared = json.loads(json.dumps(content))
    path.write_text(yaml.safe_dump(unshared, sort_keys=False, default_flow_style=None))


def write_play(
    path: Path, tasks: list[dict[str, Any]], hosts: Sequence[str] = (DATABASE,), collections: Path | None = None
) -> Command:
    """Write a play that runs on the controller, and return the command that runs it.

    Args:
        path: The playbook.
        tasks: The tasks of the play.
        hosts: The inventory.
        collections: The directory that contains `ansible_collections`. By default, the play uses this checkout.
    """
    write_yaml(path, [{"hosts": "all", "connection": "local", "gather_facts": False, "tasks": tasks}])
    return _build_command(["--inventory", ",".join(hosts) + ",", str(path)], collections)


def call_playbook(directory: Path, name: str, variables: dict[str, Any]) -> Command:
    """Write the variables for a bundled playbook, and return the command that runs it."""
    path = directory / f"{name}-variables.yml"
    write_yaml(path, variables)
    return _build_command([f"pg_access.reconcile.{name}", "--extra-vars", f"@{path}"])


def _build_command(arguments: list[str], collections: Path | None = None) -> Command:
    variables = {
        "ANSIBLE_COLLECTIONS_PATH": str(collections or tree.link_checkout()),
        "ANSIBLE_PIPELINING": "1",
        "ANSIBLE_PYTHON_INTERPRETER": sys.executable,
        "ANSIBLE_REMOTE_TEMP": REMOTE_TEMP,
    }
    program = Path(sys.executable).with_name("ansible-playbook")
    return Command([str(program), *arguments], variables)


def in_check_mode(play: Command) -> Command:
    return replace(play, arguments=[*play.arguments, "--check"])


def as_module(play: Command, directory: Path) -> Command:
    """Return the play with another Python interpreter, so that Ansible packages its modules as for a managed host."""
    python = directory / "host-python"
    python.write_text(f'#!/bin/sh\nexec {shlex.quote(sys.executable)} "$@"\n')
    python.chmod(0o755)
    return replace(play, arguments=[*play.arguments, "--extra-vars", f"ansible_python_interpreter={python}"])


def measure_play(cluster: Cluster, play: Command, *, changed_hosts: int, shows: str = "") -> Cost:
    """Run a play and return its cost.

    Raises:
        Failed: The play failed, reported changes for another number of hosts, or did not print `shows`.
    """
    cost, output = cluster.measure(play)
    reported = len(re.findall(r" ok=\d+ +changed=[1-9]", output))
    if reported != changed_hosts:
        raise Failed(f"the play changed {reported} hosts instead of {changed_hosts}:\n{output}")
    if shows not in output:
        raise Failed(f'the play did not print "{shows}":\n{output}')
    return cost
