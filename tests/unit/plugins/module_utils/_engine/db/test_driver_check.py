# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Report a missing or outdated psycopg."""

from __future__ import annotations

import shutil
import sys

import pytest
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.common.failure import Failure
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.db import driver_check

PIP = "-m pip install 'psycopg[binary]>=3.1.7'"


@pytest.mark.parametrize(
    ("python", "manager", "advice"),
    [
        ("/usr/bin/python3", "apt", 'Run "apt install python3-psycopg" there'),
        ("/usr/libexec/platform-python", "dnf", 'Run "dnf install python3-psycopg3" there'),
        ("/usr/bin/python3", "pacman", f"Run there: /usr/bin/python3 {PIP}"),
        ("/opt/my venv/bin/python", "apt", f"Run there: '/opt/my venv/bin/python' {PIP}"),
    ],
)
def test_missing_psycopg_names_the_host_the_interpreter_and_the_package(
    monkeypatch: pytest.MonkeyPatch, python: str, manager: str, advice: str
) -> None:
    monkeypatch.setattr(driver_check, "PSYCOPG_PROBLEM", "no pq wrapper available.\nAttempts made:")
    monkeypatch.setattr(sys, "executable", python)
    monkeypatch.setattr(shutil, "which", lambda program, path: program == manager)
    with pytest.raises(Failure) as caught:
        driver_check.require_psycopg('host "db1"')
    message, hint = caught.value.text.splitlines()
    assert caught.value.code == "missing_library"
    assert message.endswith(f'for Python "{python}" on host "db1": no pq wrapper available. Attempts made:')
    assert hint.startswith(f"Hint: {advice}")
    assert hint.endswith(PIP)


@pytest.mark.parametrize(
    ("version", "enough"),
    [("3.0.18", False), ("3.1", False), ("3.1.6", False), ("3.1.7", True), ("3.1.17", True), ("3.10.0.dev1", True)],
)
def test_psycopg_version_is_compared_numerically(monkeypatch: pytest.MonkeyPatch, version: str, enough: bool) -> None:
    psycopg = pytest.importorskip("psycopg")
    monkeypatch.setattr(psycopg, "__version__", version)
    if enough:
        driver_check.require_psycopg('host "db1"')
        return
    with pytest.raises(Failure) as caught:
        driver_check.require_psycopg('host "db1"')
    assert caught.value.code == "library_too_old"
    assert caught.value.message == f'psycopg {version} for Python "{sys.executable}" on host "db1" is older than 3.1.7'
    assert PIP in caught.value.text
