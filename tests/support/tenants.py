# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Several databases with the same table, and a task that manages all of them."""

from __future__ import annotations

from typing import Any

from psycopg import Connection

from tests.support.harness import Database, Result
from tests.support.summaries import grant

READER: dict[str, Any] = {"roles": [{"name": "readers"}, {"name": "app", "login": True, "member_of": "readers"}]}
TENANT: dict[str, Any] = {"schemas": [{"name": "s"}], "grants": [grant("readers", "SELECT", "s", "t")]}
CAN_READ = "SELECT has_table_privilege(to_regrole('app'), 's.t', 'SELECT')"
STALLED = "SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"

_STALL = """
CREATE FUNCTION public.stall() RETURNS event_trigger LANGUAGE plpgsql AS
    $$ BEGIN WHILE {condition} AND NOT pg_try_advisory_xact_lock(1) LOOP PERFORM pg_sleep(0.02); END LOOP; END $$;
CREATE EVENT TRIGGER stall ON ddl_command_start WHEN TAG IN ('REVOKE') EXECUTE FUNCTION public.stall();
SELECT pg_advisory_lock(1)
"""


class Tenants:
    """The databases t_a, t_b and t_c, which belong to the admin login whose options are in ``admin``."""

    def __init__(self, db: Database, admin: dict[str, Any]) -> None:
        self.db = db
        self.admin = admin
        self.names: list[str] = []
        self._owner = admin.get("login_user", "postgres")
        for name in ("t_a", "t_b", "t_c"):
            self.add(name)

    def add(self, name: str) -> None:
        self.db.sql(f"CREATE DATABASE {name} OWNER {self._owner} {self.db.cluster.template}")
        self.execute(name, "CREATE SCHEMA s; CREATE TABLE s.t (id int)")
        self.names.append(name)

    def execute(self, name: str, statements: str) -> None:
        with self.db.connect(self._owner, dbname=name) as connection:
            connection.execute(statements)

    def stall(self, name: str, condition: str = "true") -> Connection:
        """Return a session until whose end no REVOKE begins in a database, if the condition holds for it."""
        session = self.db.connect(dbname=name)
        session.execute(_STALL.format(condition=condition))
        return session

    def start_migration(self, name: str) -> Connection:
        """Return a session that locks the table. A REVOKE that would wait for more than a second never times out."""
        session = self.stall(name, "current_setting('lock_timeout')::interval > '1 s'")
        session.execute("BEGIN; ALTER TABLE s.t ADD note text")
        return session

    def select(self, query: str) -> list[str]:
        """Return the databases in which a query returns true."""
        found = []
        for name in self.names:
            with self.db.connect(dbname=name) as connection:
                if connection.execute(query).fetchone() == (True,):
                    found.append(name)
        return found

    def run(self, manifest: Any, databases: Any = None, **options: Any) -> Result:
        return self.db.reconcile(
            manifest, databases=databases or {"t_*": TENANT}, login_db=None, **self.admin, **options
        )

    def converge(self, *manifests: Any, **options: Any) -> Result:
        """Check that check mode predicts the apply, and that a second run changes nothing."""
        predicted = self.run(*manifests, check=True, **options)
        result = self.run(*manifests, **options)
        assert not result.failed, result.msg
        for key in ("sql", "state_changes", "plan_digest"):
            assert result[key] == predicted[key], key
        again = self.run(*manifests, **options)
        assert not (again.failed or again.changed), again
        return result
