# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Change Python or psycopg in a module's process, before the module is imported.

Pass these functions as ``prelude``, with ``functools.partial`` for arguments. This file must not import the engine.
"""

from __future__ import annotations

import _hashlib
import errno
import hashlib
import itertools
import json
import os
import sys
import time
from typing import Any, NoReturn

import psycopg

#: Audit events that create a file or start a program.
_WRITE_EVENTS = frozenset(
    {"tempfile.mkstemp", "tempfile.mkdtemp", "os.mkdir", "subprocess.Popen", "os.system", "os.exec", "os.rename"}
)


def set_psycopg_version(version: str) -> None:
    psycopg.__version__ = version


def disable_md5() -> None:
    """Make MD5 fail as it does in FIPS mode."""
    new = hashlib.new

    def refuse(*_args: Any, **_kwargs: Any) -> NoReturn:
        raise ValueError("[digital envelope routines] unsupported")

    def new_without_md5(name: str, *args: Any, **kwargs: Any) -> Any:
        if name.lower() == "md5":
            refuse()
        return new(name, *args, **kwargs)

    hashlib.md5 = refuse
    _hashlib.openssl_md5 = refuse
    hashlib.new = new_without_md5


def simulate_full_disk() -> None:
    def fsync(_descriptor: Any) -> NoReturn:
        raise OSError(errno.ENOSPC, "No space left on device")

    os.fsync = fsync  # type: ignore[assignment]


def log_writes(path: str) -> None:
    """Append a line to this file whenever the process opens a file for writing or starts a program."""
    log = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND)

    def audit(event: str, args: tuple[Any, ...]) -> None:
        if event == "open":
            file, _mode, flags = args
            if isinstance(flags, int) and flags & (os.O_WRONLY | os.O_RDWR | os.O_CREAT):
                os.write(log, f"open {file}\n".encode())
        elif event in _WRITE_EVENTS:
            os.write(log, f"{event} {args}\n".encode())

    sys.addaudithook(audit)


def pause_after_connecting(seconds: float) -> None:
    connect = psycopg.connect

    def connect_and_pause(*args: Any, **kwargs: Any) -> Any:
        connection = connect(*args, **kwargs)
        time.sleep(seconds)
        return connection

    psycopg.connect = connect_and_pause


def report_hot_standby(value: str) -> None:
    """Make every connection report this ``in_hot_standby`` value, like a pooler with a stale cache."""

    def parameter_status(_info: Any, name: str) -> str:
        return value if name == "in_hot_standby" else "UTF8"

    psycopg.ConnectionInfo.parameter_status = parameter_status  # type: ignore[method-assign,assignment]


def signal_before_commit(commit_number: int, signal_number: int) -> None:
    """Send the process a signal just before one of its COMMIT statements, which are numbered from 1."""
    commits = itertools.count(1)
    execute = psycopg.Connection.execute

    def signal_and_execute(connection: Any, query: Any, *args: Any, **kwargs: Any) -> Any:
        if query == "COMMIT" and next(commits) == commit_number:
            os.kill(os.getpid(), signal_number)
        return execute(connection, query, *args, **kwargs)

    psycopg.Connection.execute = signal_and_execute  # type: ignore[method-assign,assignment]


def log_session_states(query: str, path: str) -> None:
    """Append a line of JSON to the file for each connection that the module closes.

    The line is a list: the query's result after connecting, its result before closing, and the transaction status.
    """
    connect = psycopg.connect
    close = psycopg.Connection.close

    def read_state(connection: Any) -> Any:
        if connection.info.transaction_status:
            connection.execute("ROLLBACK")
        return connection.execute(query).fetchone()[0]

    def connect_and_read(**parameters: Any) -> Any:
        connection: Any = connect(**parameters)
        connection.initial_state = read_state(connection)
        return connection

    def log_and_close(connection: Any) -> None:
        if not connection.closed and hasattr(connection, "initial_state"):
            status = connection.info.transaction_status.name
            with open(path, "a", encoding="utf-8") as log:
                print(json.dumps([connection.initial_state, read_state(connection), status]), file=log)
        close(connection)

    psycopg.connect = connect_and_read  # type: ignore[assignment]
    psycopg.Connection.close = log_and_close  # type: ignore[method-assign,assignment]
