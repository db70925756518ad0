# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""A connection to one database, together with everything needed to open further connections to its server."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from typing import Any

from ..common.address import Address
from ..common.driver import Connection
from ..common.findings import Finding
from .batch import close, get_channel, roll_back
from .connection import connect, get_address, get_server_address
from .journal import Journal
from .settings import ConnectionSettings
from .transaction import Transaction, rolled_back_on_exit


@dataclass(frozen=True)
class Database:
    """An open connection. As a context manager, it closes the connection on exit.

    Attributes:
        connection: The psycopg connection, in autocommit mode. Transactions are started explicitly.
        login: The task's ``login_*`` and TLS options, from which further connections are opened.
        settings: The role and timeouts for its transactions.
        journal: The task's journal.
        address: The managed database. Further connections keep this value, so that their warnings name the database
            that the task is working on.
    """

    connection: Connection
    login: Mapping[str, Any] = field(repr=False)
    settings: ConnectionSettings
    journal: Journal
    address: Address
    _server_address: Mapping[str, Any]

    @classmethod
    def open(
        cls, login: Mapping[str, Any], settings: ConnectionSettings, journal: Journal, *, writes: bool = False
    ) -> Database:
        """Connect to the database that the task's connection options name. See ``connect`` for ``writes``.

        Raises:
            Failure: The options are invalid, the connection failed, or the server is too old.
        """
        connection = connect(login, journal.redactor.mask_secrets, writes=writes)
        return cls(connection, login, settings, journal, get_address(connection, login), get_server_address(connection))

    def open_beside(self, login: Mapping[str, Any], journal: Journal) -> Database:
        """Like ``open``, but on the same server, whichever one the options would select now."""
        connection = connect(login, journal.redactor.mask_secrets, server=self._server_address)
        address = self.address.with_database(connection.info.dbname)
        return replace(self._adopt(connection), login=login, journal=journal, address=address)

    def __enter__(self) -> Database:
        return self

    def __exit__(self, *_exception: object) -> None:
        self.close()

    def close(self) -> None:
        """Close the connection, unless it is closed already."""
        close(self.connection)

    @property
    def has_begun(self) -> bool:
        """Whether the latest transaction has reached the server. If not, repeating it is harmless."""
        return get_channel(self.connection).has_begun

    def connect_to(self, name: str) -> Database:
        """Connect to a database of the same server, even if the host name resolves to several servers.

        Raises:
            Failure: The connection failed.
        """
        return self._connect(server=self._server_address, database=name)

    def reconnect(self) -> Database:
        """Connect again to the same server, and to the database that the task's options name.

        Raises:
            Failure: The connection failed.
        """
        db = self._connect(server=self._server_address)
        get_channel(db.connection).free_slots = get_channel(self.connection).free_slots
        return db

    def follow_failover(self) -> Database:
        """Connect to whichever server the task's options select now. The connection must not be used to make changes.

        Raises:
            Failure: The connection failed.
        """
        return self._connect()

    def _connect(self, **target: Any) -> Database:
        return self._adopt(connect(self.login, self.journal.redactor.mask_secrets, **target))

    def _adopt(self, connection: Connection) -> Database:
        get_channel(connection).privileges = get_channel(self.connection).privileges
        return replace(self, connection=connection)

    def with_settings(self, **changes: Any) -> Database:
        """Return a view of the same connection with some fields of ``ConnectionSettings`` replaced."""
        return replace(self, settings=replace(self.settings, **changes))

    @contextmanager
    def transaction(self, *, read_only: bool) -> Iterator[Transaction]:
        """Run the block in a transaction, which is rolled back unless the block commits it.

        Yields:
            The transaction. On a standby it cannot write, even if ``read_only`` is false.

        Raises:
            Failure: The server reported an error, the connection was lost, or a signal arrived.
        """
        with rolled_back_on_exit(self.connection, read_only=read_only):
            yield Transaction(self.connection, self.settings, read_only=read_only)

    @contextmanager
    def read_only(self) -> Iterator[None]:
        """Run the block in a new read-only transaction, after rolling back any transaction that is still open.

        Raises:
            Failure: The server reported an error, the connection was lost, or a signal arrived.
        """
        roll_back(self.connection)
        with self.transaction(read_only=True):
            yield

    def report(self, *findings: Finding) -> None:
        """Add findings about this database to the task's result."""
        self.journal.findings += [replace(finding, address=str(self.address)) for finding in findings]
