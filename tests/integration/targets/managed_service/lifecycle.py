# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Take the disposable cluster that libpq's variables name through the everyday jobs, and report how it behaves.

``make try-service`` runs this. DISPOSABLE must repeat PGHOST, and PGUSER must be the service's administrator.
"""

from __future__ import annotations

import os
import secrets
import signal
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import psycopg
import yaml
from probes import print_answers

#: Every role and database that this run creates has a name that begins with this.
PREFIX = f"access_test_{secrets.token_hex(3)}"
STATE_DB, DATABASE, OWNER, READERS, FIXERS, DANA = (
    f"{PREFIX}_{name}" for name in ("state", "billing", "owner", "readers", "fixers", "dana")
)
PASSWORD = secrets.token_urlsafe(24)


class Project:
    """A directory with a manifest for the cluster."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.variables: dict[str, Any] = {
            "ansible_python_interpreter": sys.executable,
            "ansible_remote_tmp": str(directory / "tmp"),
            "state_db": STATE_DB,
            "manifest": str(directory / "access/cluster.yml"),
            "databases": str(directory / "access/databases"),
            "exclude_databases": [STATE_DB],
            "plan": str(directory / "access.plan"),
            "passwords": {DANA: PASSWORD},
            "fingerprint_key": secrets.token_hex(32),
        }

    def play(self, name: str, *options: str, fails: bool = False, **variables: Any) -> None:
        """Run ``site.yml`` or a playbook of the collection, and exit unless it ends as expected."""
        playbook = (
            str(Path(__file__).resolve().with_name(name)) if name == "site.yml" else f"pg_access.reconcile.{name}"
        )
        file = self.directory / "variables.yml"
        file.write_text(yaml.safe_dump({**self.variables, **variables}), encoding="utf-8")
        command = ["ansible-playbook", playbook, "-i", "localhost,", "-c", "local", "-e", f"@{file}", *options]
        done = subprocess.run(command, cwd=self.directory, input="", capture_output=True, text=True, check=False)
        if bool(done.returncode) != fails:
            sys.exit(f"{done.stderr}{done.stdout}\n{name} ended with status {done.returncode}")

    def apply(self, manifest: dict[str, Any]) -> None:
        """Replace the file of the new database, plan, and apply that plan."""
        (self.directory / f"access/databases/{DATABASE}.yml").write_text(yaml.safe_dump(manifest), encoding="utf-8")
        self.play("site.yml", "--check")
        self.play("site.yml")


def dana_can(statement: str) -> bool:
    with psycopg.connect(user=DANA, password=PASSWORD, dbname=DATABASE, autocommit=True) as session:
        try:
            session.execute(statement)
        except psycopg.errors.InsufficientPrivilege:
            return False
    return True


def confirm(step: str, succeeded: bool) -> None:
    if not succeeded:
        sys.exit(f"FAILED: {step}")
    print(f"ok: {step}", flush=True)


def run_jobs(admin: psycopg.Connection[Any], project: Project) -> None:
    admin.execute(f"CREATE DATABASE {STATE_DB}")
    project.play("export", databases="*", dest="access")
    confirm("export", yaml.safe_load(Path(project.variables["manifest"]).read_bytes())["complete"])

    dana: dict[str, Any] = {"name": DANA, "login": True, "member_of": [READERS]}
    if admin.execute("SELECT FROM pg_roles WHERE rolname = 'neon_superuser'").rowcount:
        dana["password_encryption"] = "server"
    fixers = {"name": FIXERS, "temporary_access": {"eligible": READERS, "max_duration": "1h"}}
    tables = {"type": "table", "schema": "public", "name": "*"}
    manifest: dict[str, Any] = {
        "database_owner": OWNER,
        "roles": [{"name": OWNER}, {"name": READERS}, fixers, dana],
        "memberships": [{"role": OWNER, "members": admin.info.user}],
        "schemas": [{"name": "public", "creators": OWNER}],
        "grants": [
            {"role": [OWNER, READERS], "privileges": "CREATE", "object": {"type": "schema", "name": "public"}},
            {"role": READERS, "privileges": "SELECT", "object": tables},
            {"role": FIXERS, "privileges": "DELETE", "object": tables},
        ],
    }
    project.apply(manifest)
    with psycopg.connect(dbname=DATABASE) as session:
        session.execute(f"SET ROLE {OWNER}; CREATE TABLE public.invoices ()")
    confirm("new service, membership and password", dana_can("TABLE invoices") and dana_can("CREATE SEQUENCE own"))

    project.play("grant_temporary_access", group=FIXERS, member=DANA, requested_by=DANA, duration="1h", reason="test")
    confirm("temporary access", dana_can("DELETE FROM invoices"))
    project.play("revoke_temporary_access", group=FIXERS, member=DANA)
    confirm("revocation of temporary access", not dana_can("DELETE FROM invoices"))

    admin.execute(f"GRANT {FIXERS} TO {DANA}")
    project.play("check_drift", fails=True)
    project.apply(manifest)
    confirm("revocation of a manual grant", not dana_can("DELETE FROM invoices"))

    manifest["roles"].remove(dana)
    manifest["retirements"] = [{"role": DANA, "reassign_owned_to": OWNER, "terminate_sessions": True}]
    project.variables["passwords"] = {}
    project.apply(manifest)
    project.play("check_drift")
    confirm("retirement and drift check", not admin.execute("SELECT FROM pg_roles WHERE rolname = %s", [DANA]).rowcount)


def clean_up() -> None:
    with psycopg.connect(autocommit=True) as admin:
        for name in (DATABASE, STATE_DB):
            admin.execute(f"DROP DATABASE IF EXISTS {name} WITH (FORCE)")
        admin.execute(f"DROP ROLE IF EXISTS {DANA}, {FIXERS}, {READERS}, {OWNER}")
    print(f"Removed the databases and roles named {PREFIX}_*.")


def main() -> None:
    if not os.environ.get("PGHOST") or os.environ.get("DISPOSABLE") != os.environ["PGHOST"]:
        sys.exit(
            "This changes the server. Set PGHOST, and state that it is disposable by setting DISPOSABLE to the same value."
        )
    os.environ.setdefault("PGDATABASE", "postgres")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with psycopg.connect(autocommit=True) as admin, tempfile.TemporaryDirectory() as directory:
        print_answers(admin)
        try:
            run_jobs(admin, Project(Path(directory)))
        finally:
            clean_up()


if __name__ == "__main__":
    main()
