# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Share one PostgreSQL server between tests, and restore its state after each."""

from __future__ import annotations

import time
import uuid
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import psycopg

from tests.support.servers import Server
from tests.support.servers import start as start_server


class Cluster:
    """A server that tests use in sequence, and that is restored after each of them.

    Attributes:
        server: The running server. ``clean`` can replace it.
        connection: A superuser's connection to the database ``postgres``, in autocommit mode.
        baseline: The value of ``state()`` before the first test.
    """

    def __init__(self, server: Server, *settings: str) -> None:
        """Remember the settings that the server was started with, in case `clean` has to replace it."""
        self.server = server
        self._settings = settings
        self.connection = self._connect()
        self.baseline = self.state()

    @property
    def version(self) -> int:
        """The major version of PostgreSQL."""
        return self.server.version

    def _connect(self) -> psycopg.Connection[Any]:
        return psycopg.connect(autocommit=True, **self.address("postgres"))

    def reconnect(self) -> None:
        """Connect again after a restart of the server."""
        self.connection.close()
        self.connection = self._connect()

    def address(self, database: str) -> dict[str, Any]:
        """Return psycopg's parameters for a superuser's connection to this database."""
        return {
            "host": self.server.socket_directory,
            "port": self.server.port,
            "user": "postgres",
            "dbname": database,
        }

    def state(self) -> Any:
        """Return the shared catalogs that a test can change, as a value to compare."""
        parameter_acls = "(SELECT array_agg((parname, paracl)::text ORDER BY oid) FROM pg_catalog.pg_parameter_acl)"
        return self.connection.execute(
            f"""SELECT
            (SELECT array_agg(r::text ORDER BY oid) FROM pg_catalog.pg_authid r WHERE rolname <> 'postgres'),
            (SELECT (r.rolsuper, r.rolinherit, r.rolcreaterole, r.rolcreatedb, r.rolcanlogin, r.rolconnlimit,
                     r.rolvaliduntil)::text FROM pg_catalog.pg_authid r WHERE oid = 10),
            (SELECT array_agg((roleid, member, grantor, admin_option)::text ORDER BY roleid, member, grantor)
               FROM pg_catalog.pg_auth_members),
            (SELECT array_agg((datname, datdba, datacl)::text ORDER BY oid) FROM pg_catalog.pg_database),
            (SELECT array_agg((spcname, spcowner, spcacl)::text ORDER BY oid) FROM pg_catalog.pg_tablespace),
            (SELECT array_agg(s::text ORDER BY s::text) FROM pg_catalog.pg_db_role_setting s),
            (SELECT array_agg(d::text ORDER BY d::text) FROM pg_catalog.pg_shdescription d),
            (SELECT array_agg((classid, objid)::text ORDER BY classid, objid) FROM pg_catalog.pg_shdepend WHERE dbid <> 0),
            {parameter_acls}"""
        ).fetchone()

    def create_database(self) -> str:
        """Create an empty database, and return its random name."""
        name = f"app_{uuid.uuid4().hex[:8]}"
        self.connection.execute(f"CREATE DATABASE {name} {self.template}")
        return name

    @property
    def template(self) -> str:
        """The options for CREATE DATABASE. Copying files takes half the time of the default strategy, WAL_LOG."""
        return "TEMPLATE template0 STRATEGY file_copy"

    def drop_database(self, name: str) -> None:
        """Drop the database if it exists, terminating its sessions."""
        # FORCE sleeps for 100 ms if a session is just closing, so give it a moment first.
        for _attempt in range(50):
            if not self.connection.execute("SELECT FROM pg_stat_activity WHERE datname = %s", [name]).fetchall():
                break
            time.sleep(0.002)
        self.connection.execute(f'DROP DATABASE IF EXISTS "{name}" WITH (FORCE)')

    def clean(self) -> None:
        """Restore the baseline. If that fails, replace the server so that later tests are not affected."""
        try:
            self._clean()
            if self.state() == self.baseline:
                return
        except psycopg.Error:
            pass
        self.connection.close()
        self.server.stop()
        self.server = start_server(self.version, *self._settings)
        self.connection = self._connect()
        self.baseline = self.state()

    def _query_names(self, query: str) -> list[str]:
        return [row[0] for row in self.connection.execute(query).fetchall()]

    def _clean(self) -> None:
        self.connection.execute("DROP SCHEMA IF EXISTS role_reconcile CASCADE")
        if self.state() == self.baseline:
            return
        for name in self._query_names(
            "SELECT quote_ident(datname) FROM pg_database WHERE datname NOT IN ('postgres', 'template0', 'template1')"
        ):
            self.connection.execute(f"DROP DATABASE {name} WITH (FORCE)")
        for name in self._query_names("SELECT quote_ident(spcname) FROM pg_tablespace WHERE left(spcname, 3) <> 'pg_'"):
            self.connection.execute(f"DROP TABLESPACE {name}")
        roles = self._query_names("SELECT quote_ident(rolname) FROM pg_roles WHERE oid >= 16384")
        if roles:
            # This also revokes privileges on shared objects. Process one role at a time: with a list, the statement
            # fails if two roles share a pg_default_acl row, which would force a server replacement.
            for role in roles:
                self.connection.execute(f"DROP OWNED BY {role} CASCADE")
            self.connection.execute(f"DROP ROLE {', '.join(roles)}")
        # After a grant and a revoke, an ACL is no longer NULL.
        self.connection.execute("UPDATE pg_database SET datacl = NULL WHERE datname = 'postgres'")
        self.connection.execute("UPDATE pg_tablespace SET spcacl = NULL")
        self.connection.execute("ALTER ROLE postgres RESET ALL")
        self.connection.execute("COMMENT ON ROLE postgres IS NULL")


@contextmanager
def start_another_server(version: int, settings: str = "", hba: str = "", *, aged: bool = True) -> Iterator[Cluster]:
    """Start a server for one test, with extra lines for postgresql.conf and pg_hba.conf. It stops when the block ends."""
    cluster = Cluster(start_server(version, settings, hba, aged=aged), settings, hba)
    try:
        yield cluster
    finally:
        cluster.connection.close()
        cluster.server.stop()
