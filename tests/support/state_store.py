# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Helpers for tests of the state store, expiries and session termination."""

from __future__ import annotations

import subprocess
import time
from collections.abc import Callable
from typing import Any

import psycopg
from ansible_collections.pg_access.reconcile.plugins.module_utils._engine.store import writes

from tests.support.harness import Database, module_environment
from tests.support.servers import Server, install_psql

AdminLogin = Callable[..., "dict[str, Any]"]

PAST, SOON, LATER = "2020-01-01", "2090-01-01", "2095-01-01"

#: The options of a scheduled run that has no manifest.
EXPIRED_ONLY: dict[str, Any] = {"reconciliation_mode": "expired_only"}


def create_shop(db: Database, admin_login: AdminLogin) -> dict[str, Any]:
    """Create two logins, a group and two tables that the admin login can manage. Return the login's run options."""
    db.sql(
        "CREATE ROLE ann LOGIN; CREATE ROLE ben LOGIN; CREATE ROLE editors; CREATE ROLE owner LOGIN",
        f"ALTER DATABASE {db.name} OWNER TO owner; CREATE SCHEMA s AUTHORIZATION owner; SET ROLE owner",
        "CREATE TABLE s.t (id int PRIMARY KEY, note text); CREATE TABLE s.u (id int PRIMARY KEY)",
        "GRANT USAGE ON SCHEMA s TO ann, ben, editors; GRANT UPDATE ON s.t TO editors; RESET ROLE",
    )
    options = admin_login("ann", "ben", "editors")
    if options:
        db.sql("GRANT owner, pg_signal_backend, pg_read_all_stats TO adm")
    return options


def select_entry(role: str, table: str, until: str | None = None, **more: Any) -> dict[str, Any]:
    """Return a `grants` entry for SELECT on a table of the shop."""
    entry = {"role": role, "privileges": "SELECT", "object": {"type": "table", "schema": "s", "name": table}, **more}
    return {**entry, "until": until} if until else entry


def declare(kind: str, until: str | None) -> dict[str, Any]:
    """Return a manifest that declares a `privilege`, a `membership` or a `login` for ann."""
    expiry = {"until": until} if until else {}
    manifests: dict[str, dict[str, Any]] = {
        "privilege": {"grants": [select_entry("ann", "t", until)]},
        "membership": {"memberships": [{"role": "editors", "members": [{"name": "ann", **expiry}]}]},
        "login": {"roles": [{"name": "ann", "login": True, **expiry}]},
    }
    return manifests[kind]


def has(db: Database, kind: str) -> bool:
    """Return whether ann has the access that `declare` describes."""
    queries = {
        "privilege": "SELECT has_table_privilege('ann', 's.t', 'SELECT')",
        "membership": "SELECT pg_has_role('ann', 'editors', 'MEMBER')",
        "login": "SELECT rolcanlogin FROM pg_roles WHERE rolname = 'ann'",
    }
    return bool(db.value(queries[kind]))


#: The manifest that must be applied before a `temporary_access` task.
ELIGIBLE = {
    "roles": [{"name": "editors", "external": True, "temporary_access": {"eligible": "ann", "max_duration": "8h"}}]
}
REVOKE_TEMPORARY_ACCESS = {"module": "pg_temporary_access", "group": "editors", "member": "ann", "state": "absent"}


def temporary_access(hours: int) -> dict[str, Any]:
    """Return a task that grants `editors` to ann for some hours, or renews that membership."""
    return {
        "module": "pg_temporary_access",
        "manifest": ELIGIBLE,
        "group": "editors",
        "member": "ann",
        "duration": f"{hours}h",
        "reason": "INC-4711",
        "renew": True,
        # Tests pass these options of pg_role_reconcile together with the admin login.
        "fingerprint_key": None,
        "update_password": None,
    }


def grant_temporary_access(db: Database, admin: dict[str, Any]) -> None:
    """Make ann eligible for `editors`, and grant it to her for an hour."""
    assert not db.reconcile(ELIGIBLE, **admin).failed
    assert db.reconcile(temporary_access(1), **admin).changed


def pass_expiries(db: Database, through: str = "9000-01-01") -> None:
    """Move the recorded expiries up to and including a day into the past."""
    if db.state.execute("SELECT to_regclass('role_reconcile.entry_expiry')").fetchone() == (None,):
        return
    for table in ("entry_expiry", "temporary_access"):
        # The collection's own UPDATE, because any other can make a restored row look original.
        db.state.execute(writes._update(table, "until = %s::date + 1 WHERE until <= %s::date + 1"), [PAST, through])


def is_alive(session: psycopg.Connection[Any]) -> bool:
    try:
        session.execute("SELECT 1")
    except psycopg.OperationalError:
        return False
    return True


def wait_until(condition: Callable[[], object], seconds: float = 60) -> None:
    deadline = time.monotonic() + seconds
    while not condition():
        assert time.monotonic() < deadline, "the condition never became true"
        time.sleep(0.02)


def start_client(server: Server, program: str, *arguments: str) -> subprocess.Popen[str]:
    """Start a client program of PostgreSQL 18, such as pg_dump, with pipes for its output."""
    return subprocess.Popen(
        [str(install_psql().with_name(program)), *arguments],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        env=module_environment(**server.variables),
    )


def finish(client: subprocess.Popen[str]) -> str:
    """Check that a client program succeeds, and return its output."""
    output, errors = client.communicate(timeout=120)
    assert client.returncode == 0, errors
    return output
