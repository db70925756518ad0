# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Start an LDAP server with the entries of a test."""

from __future__ import annotations

import os
import shutil
import socket
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.support import servers

SUFFIX = "dc=example,dc=com"

_CONFIGURATION = """
include {schema}/core.schema
include {schema}/cosine.schema
include {schema}/nis.schema
include {schema}/inetorgperson.schema
attributetype (1.2.840.113556.1.4.146 NAME 'objectSid' SYNTAX 1.3.6.1.4.1.1466.115.121.1.40)
attributetype (1.2.840.113556.1.4.98 NAME 'primaryGroupID' SYNTAX 1.3.6.1.4.1.1466.115.121.1.27)
modulepath {modules}
moduleload back_mdb
sizelimit unlimited
database mdb
suffix {suffix}
rootdn cn=admin,{suffix}
rootpw secret
directory {directory}/data
index objectClass eq
"""


class Directory:
    """A running slapd. ``python``: variables with which Debian's Python finds python-ldap."""

    def __init__(self, program: Path, work_dir: Path) -> None:
        root = program.parents[2]
        libraries = {str(path.parent) for path in (root / "usr" / "lib").rglob("*.so.*")}
        self._environment = {**os.environ, "LD_LIBRARY_PATH": ":".join(sorted(libraries))}
        self.python = {
            "PYTHONPATH": str(root / "usr" / "lib" / "python3" / "dist-packages"),
            "LD_LIBRARY_PATH": self._environment["LD_LIBRARY_PATH"],
        }
        self._program, self._work_dir = program, work_dir
        self._file = work_dir / "slapd.conf"
        settings = _CONFIGURATION.format(
            schema=root / "etc" / "ldap" / "schema",
            modules=root / "usr" / "lib" / "ldap",
            suffix=SUFFIX,
            directory=work_dir,
        )
        self._file.write_text(settings, encoding="utf-8")
        self._process: subprocess.Popen[bytes] | None = None
        self.port = servers.find_free_port()
        self.uri = f"ldap://127.0.0.1:{self.port}"

    def load(self, ldif: str, *, limit: str = "unlimited") -> None:
        """Replace all entries. ``limit`` is the maximum number of entries that a search returns."""
        self.stop()
        shutil.rmtree(self._work_dir / "data", ignore_errors=True)
        (self._work_dir / "data").mkdir()
        text = self._file.read_text(encoding="utf-8")
        lines = [f"sizelimit {limit}" if line.startswith("sizelimit") else line for line in text.splitlines()]
        self._file.write_text("\n".join(lines), encoding="utf-8")
        command = [str(self._program), "-Tadd", "-q", "-f", str(self._file)]
        subprocess.run(command, input=ldif.encode(), check=True, env=self._environment, capture_output=True)
        # With -d it stays in the foreground.
        command = [str(self._program), "-d", "0", "-f", str(self._file), "-h", self.uri]
        self._process = subprocess.Popen(command, env=self._environment, stderr=subprocess.DEVNULL)
        deadline = time.monotonic() + 20
        while time.monotonic() < deadline:
            with socket.socket() as probe:
                if probe.connect_ex(("127.0.0.1", self.port)) == 0:
                    return
            time.sleep(0.02)
        raise servers.ServerError("slapd does not start")

    def stop(self) -> None:
        if self._process is not None:
            self._process.terminate()
            self._process.wait(20)
            self._process = None


@contextmanager
def start(program: Path) -> Iterator[Directory]:
    work_dir = Path(tempfile.mkdtemp(prefix=f"pgar-{os.getpid()}-ldap-"))
    directory = Directory(program, work_dir)
    try:
        yield directory
    finally:
        directory.stop()
        shutil.rmtree(work_dir, ignore_errors=True)
