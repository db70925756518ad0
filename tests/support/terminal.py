# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run a script in psql as a person would: from a file, or by pasting or typing it into a pseudo-terminal."""

from __future__ import annotations

import os
import pty
import select
import signal
import subprocess
from pathlib import Path

from tests.support.harness import Database, module_environment
from tests.support.servers import install_psql

WAYS = ("file", "paste", "type")

#: With this sequence, readline asks the terminal to mark pastes. It precedes each prompt.
_READY = b"\x1b[?2004h"


def run_psql(db: Database, script: str, way: str, home: Path, psqlrc: str = "", database: str = "postgres") -> str:
    """Run a script as a superuser in one of the ``WAYS``, in the directory ``home``, and return psql's output."""
    (home / ".psqlrc").write_text(psqlrc + "\n")
    address = db.cluster.address(database)
    command = [str(install_psql()), "-h", address["host"], "-p", str(address["port"]), "-U", "postgres", database]
    variables = module_environment(LC_ALL="C.UTF-8", TERM="xterm", HOME=str(home))
    if way == "file":
        (home / "script.sql").write_text(script + "\n", encoding="utf-8")
        done = subprocess.run([*command, "-f", "script.sql"], check=False, capture_output=True, cwd=home, env=variables)
        return (done.stdout + done.stderr).decode(errors="replace")

    lines = script.encode().splitlines()
    inputs = lines if way == "type" else [b"\x1b[200~" + b"\r".join(lines) + b"\x1b[201~"]
    terminal, device = pty.openpty()
    with subprocess.Popen(
        command, stdin=device, stdout=device, stderr=device, cwd=home, env=variables, start_new_session=True
    ) as psql:
        os.close(device)
        try:
            output = _read_until_prompt(terminal)
            for keys in inputs:
                os.write(terminal, keys + b"\r")
                output += _read_until_prompt(terminal)
        finally:
            os.killpg(psql.pid, signal.SIGKILL)  # This includes any pager.
            os.close(terminal)
    return output.decode(errors="replace")


def _read_until_prompt(terminal: int) -> bytes:
    output = b""
    while _READY not in output:
        assert select.select([terminal], [], [], 20)[0], output
        output += os.read(terminal, 65536)
    return output
