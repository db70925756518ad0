# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run a program and measure it."""

from __future__ import annotations

import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

#: The timeout for a tool, in seconds. Timeouts are shown in the results.
LIMIT = 600.0

_LAUNCHER = Path(__file__).with_name("launch.py")


class Failed(Exception):
    """A measured program failed."""


@dataclass(frozen=True)
class Run:
    """A program's resource usage and output."""

    seconds: float
    #: CPU time in seconds.
    processor: float
    #: Peak memory in bytes.
    memory: int
    code: int
    #: Whether the program timed out.
    late: bool
    output: str
    errors: str


def build_environment(variables: Mapping[str, str]) -> dict[str, str]:
    """Return the environment without variables for libpq, Ansible and Python."""
    dropped = ("PG", "ANSIBLE_", "PYTHON")
    kept = {name: value for name, value in os.environ.items() if not name.startswith(dropped)}
    return {**kept, "LC_ALL": "C.UTF-8", **variables}


def run(
    arguments: list[str],
    environment: Mapping[str, str],
    directory: Path,
    *,
    given: str = "",
    limit: float = LIMIT,
    codes: frozenset[int] = frozenset({0}),
) -> Run:
    """Run a program, and raise Failed if its exit code is not one of those expected."""
    with tempfile.TemporaryDirectory(prefix="pgar-bench-") as name:
        temporary = Path(name)
        (temporary / "input").write_text(given)
        request = {
            "arguments": arguments,
            "environment": build_environment(environment),
            "directory": str(directory),
            "limit": limit,
            **{stream: str(temporary / stream) for stream in ("input", "output", "errors")},
        }
        launched = subprocess.run(
            [sys.executable, "-I", "-S", str(_LAUNCHER)],
            input=json.dumps(request),
            check=False,
            capture_output=True,
            text=True,
        )
        if launched.returncode:
            raise Failed(f"{arguments[0]} cannot be run: {launched.stderr.strip()[-2000:]}")
        output, errors = ((temporary / stream).read_text(errors="replace") for stream in ("output", "errors"))
        result = Run(**json.loads(launched.stdout), output=output, errors=errors)
    if not result.late and result.code not in codes:
        raise Failed(f"{Path(arguments[0]).name} ended with {result.code}: {(errors or output).strip()[-3000:]}")
    return result
