#!/usr/bin/env python
# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run nox with the given arguments, after installing the locked nox and uv into `.build/venvs/nox`."""

from __future__ import annotations

import os
import subprocess
import sys

import toolchain
from layout import ROOT, VENVS, hold_lock
from lockfiles import LOCKS


def install_nox() -> list[str]:
    """Install nox unless it matches its lock file, and return the command that runs it."""
    environment = VENVS / "nox"
    python = environment / "bin" / "python"
    lock = LOCKS / "nox.txt"
    installed_lock = environment / lock.name
    with hold_lock("nox"):
        is_installed = python.exists() and installed_lock.exists()
        if not is_installed or installed_lock.read_bytes() != lock.read_bytes():
            print("Installing nox and uv", file=sys.stderr, flush=True)
            subprocess.run([toolchain.require_python(), "-m", "venv", "--clear", environment], check=True)
            subprocess.run([python, "-m", "pip", "--disable-pip-version-check", "install", "-qr", lock], check=True)
            installed_lock.write_bytes(lock.read_bytes())
    return [str(python), "-m", "nox", "--noxfile", str(ROOT / "noxfile.py")]


if __name__ == "__main__":
    os.umask(0o022)
    command = install_nox() + sys.argv[1:]
    os.execv(command[0], command)  # noqa: S606
