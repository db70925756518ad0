# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Load and query the demo database, and run the playbooks against it."""

from __future__ import annotations

import re
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

from console import BOLD, echo
from workspace import DEMO_DIR, build_environment

DATABASE = "shop"

PSQL_OPTIONS = ("--no-psqlrc", "--quiet", "--no-align", "--tuples-only", "--set=ON_ERROR_STOP=1")

#: Lists the privileges and default privileges granted directly to the role in the psql variable "role".
PRIVILEGES_QUERY = """
SELECT privilege_type || ' on ' || object
FROM (
    SELECT relacl, oid::regclass::text FROM pg_class
    UNION ALL
    SELECT nspacl, 'schema ' || nspname FROM pg_namespace
    UNION ALL
    SELECT defaclacl, format('future objects of type %s in %s', defaclobjtype, defaclnamespace::regnamespace)
    FROM pg_default_acl
) AS objects (acl, object), aclexplode(acl)
WHERE grantee = :'role'::regrole
"""


class DemoError(Exception):
    """A step of the demo failed."""


@dataclass(frozen=True)
class PlaybookResult:
    """The outcome of a playbook run.

    Attributes:
        changed: Whether the task reported a change.
        backlog: The number of undeclared privileges that the override kept.
        approval: The arguments that check mode printed for approving a guarded plan, if any.
    """

    changed: bool
    backlog: int
    approval: list[str]


@dataclass(frozen=True)
class Shop:
    """The demo database.

    Attributes:
        connection: The libpq environment variables that identify the server.
        psql: The path of the psql executable.
    """

    connection: dict[str, str]
    psql: Path

    def create(self) -> None:
        """Create the database and load database.sql into it."""
        self.run_psql(f"CREATE DATABASE {DATABASE}", "--dbname=postgres")
        script = (DEMO_DIR / "database.sql").read_text(encoding="utf-8")
        self.run_psql(script)

    def fetch_privileges(self, role: str) -> set[str]:
        """Return the privileges granted directly to a role, such as "SELECT on orders.customers"."""
        output = self.run_psql(PRIVILEGES_QUERY, f"--set=role={role}")
        return set(output.splitlines())

    def run_playbook(self, *arguments: str, expected_status: int = 0) -> PlaybookResult:
        """Run ansible-playbook in the demo's directory, printing the command and its output.

        Raises:
            DemoError: It exited with another status.
        """
        echo(" ".join(["$ ansible-playbook", *arguments]), BOLD)
        # The same entry point as ansible-playbook, which need not be on PATH.
        command = [sys.executable, "-m", "ansible", "playbook", *arguments]
        output = ""
        with subprocess.Popen(
            command,
            cwd=DEMO_DIR,
            env=self._build_environment(),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            encoding="utf-8",
        ) as process:
            try:
                for line in process.stdout or ():
                    output += line
                    echo(f"  {line}".rstrip())
            except BaseException:
                process.terminate()
                raise
        if process.returncode != expected_status:
            raise DemoError(f"ansible-playbook exited with status {process.returncode}")
        return _parse_output(output)

    def run_psql(self, script: str, *options: str) -> str:
        """Run an SQL script, and return the rows that it prints."""
        command = [str(self.psql), *PSQL_OPTIONS, *options]
        process = subprocess.run(
            command, input=script, env=self._build_environment(), check=False, capture_output=True, text=True
        )
        if process.returncode != 0:
            raise DemoError(f"psql failed: {process.stderr.strip()}")
        return process.stdout

    def _build_environment(self) -> dict[str, str]:
        return {**build_environment(), **self.connection, "PGDATABASE": DATABASE}


def _parse_output(output: str) -> PlaybookResult:
    backlog = 0
    match = re.search(r"keeps (\d+) undeclared privilege", output)
    if match:
        backlog = int(match[1])
    option = re.search(r"-e pg_access_approve=sha256:[0-9a-f]+", output)
    return PlaybookResult(changed="changed=1" in output, backlog=backlog, approval=option[0].split() if option else [])
