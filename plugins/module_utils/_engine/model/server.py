# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Facts about a server and a session: its identity, version, limits and configuration."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import NamedTuple

from ..common.timestamps import EPOCH


@dataclass(frozen=True)
class Setting:
    """A configuration parameter that the server recognizes.

    Attributes:
        context: Its context in ``pg_settings``.
        granted: Whether the admin login has the SET privilege on it.
    """

    name: str
    context: str
    granted: bool = False


#: The measured number of locks that a run takes on system catalogs. A session keeps about max_locks_per_transaction
#: of them outside the shared lock table.
_CATALOG_LOCKS = 140


class LockTable(NamedTuple):
    """The size of the server's shared lock table.

    Attributes:
        per_transaction: The value of ``max_locks_per_transaction``.
        transactions: The sum of ``max_connections`` and ``max_prepared_transactions``.
        processes: The number of background processes that also have space in it. None before PostgreSQL 19, where the
            table can grow.
    """

    per_transaction: int = 64
    transactions: int = 100
    processes: int | None = None

    @property
    def locks(self) -> int:
        """The nominal number of locks that the table holds."""
        return self.per_transaction * self.transactions

    @property
    def budget(self) -> int:
        """The number of locks that a task can hold while it leaves half of the table to other sessions."""
        return self.locks // 2

    @property
    def capacity(self) -> int:
        """The number of locks available to a plan. A table that can grow may hold more."""
        if self.processes is None:
            return 2 * self.locks
        size = self.per_transaction * (self.transactions + self.processes)
        catalog_locks = max(0, _CATALOG_LOCKS - self.per_transaction)
        return size - catalog_locks


#: The minor releases of November 2026, by major version. Since then, REASSIGN OWNED requires the same privileges as
#: ALTER ... OWNER TO (CVE-2026-120146), and DROP OWNED changes a table's policies only for a role that has the
#: privileges of the table's owner (CVE-2026-116311).
_CHECKS_OWNERSHIP = {15: 20, 16: 16, 17: 12, 18: 7}


class Instance(NamedTuple):
    """What tells a server from a physical clone, which has the same system identifier.

    Attributes:
        started: When the postmaster started, in seconds since 1970, as the server prints that number.
        address: The server's own IP address in this connection, or an empty string for a Unix socket.
    """

    started: str = ""
    address: str = ""


@dataclass(frozen=True)
class Server:
    """Facts about the server and the session.

    Attributes:
        version: The major version.
        full_version: The version string, such as ``17.2``.
        database: The name of the connected database.
        database_oid: Its OID.
        system_identifier: The cluster's system identifier, or an empty string if the login may not read it.
        in_recovery: Whether the server is a standby.
        session_user: The OID of the login.
        current_user: The OID of the role that statements run as.
        clock: When the transaction began.
        process: The process ID of the session.
        self_grant: The options in ``createrole_self_grant`` (PostgreSQL 16 and later).
        audit_role: The value of ``pgaudit.role``. Its privileges select what pgaudit logs and grant no access.
        synchronous: Whether COMMIT waits for standbys, and the login can see which ones are connected.
        can_read_hba: Whether the connected role can read ``pg_hba_file_rules``.
        lock_table: The size of the shared lock table.
        reviewer: The connected login, if ``session_user`` and ``current_user`` are those of the ``plan_for`` option.
        service_admin: The OID of the admin login, if it was a service admin when the snapshot was read.
        instance: The running server.
    """

    version: int
    full_version: str
    database: str
    database_oid: int
    system_identifier: str
    in_recovery: bool
    session_user: int
    current_user: int
    clock: datetime = EPOCH
    process: int = 0
    self_grant: frozenset[str] = frozenset()
    audit_role: str | None = None
    synchronous: bool = False
    can_read_hba: bool = False
    lock_table: LockTable = field(default_factory=LockTable)
    reviewer: str | None = None
    service_admin: int | None = None
    instance: Instance = field(default_factory=Instance)

    @property
    def is_service_admin(self) -> bool:
        """Whether statements run as a service admin, which may do more to roles than the catalogs say."""
        return self.service_admin == self.current_user

    @property
    def checks_ownership(self) -> bool:
        """Whether REASSIGN OWNED and DROP OWNED require the same privileges as the statements for single objects."""
        minor = 0  # Prereleases have no minor version.
        match = re.match(r"\d+\.(\d+)", self.full_version)
        if match:
            minor = int(match.group(1))
        return minor >= _CHECKS_OWNERSHIP.get(self.version, 0)


class Identity(NamedTuple):
    """The cluster and the database of a connection.

    Attributes:
        system_identifier: The cluster's system identifier, or an empty string if the login may not read it.
        database: The name of the database on the server.
        database_oid: Its OID.
        clock: When the transaction began.
        instance: The running server.
    """

    system_identifier: str
    database: str
    database_oid: int
    clock: datetime
    instance: Instance = Instance()


@dataclass(frozen=True)
class PasswordFacts:
    """The stored passwords, and the server settings that determine how new ones are sent.

    Attributes:
        fingerprints: See ``Records.fingerprints``.
        adopted: See ``Records.adopted_passwords``.
        verifiers: The stored verifiers by role OID, or None if the admin login cannot read them.
        encryption: The server's ``password_encryption``.
        sealing: Whether PL/pgSQL is available to keep passwords out of the server log.
        logs: The settings from ``select_nested_logs`` that the admin login cannot turn off.
    """

    fingerprints: Mapping[str, bytes | None] = field(default_factory=dict, repr=False)
    adopted: frozenset[str] = frozenset()
    verifiers: Mapping[int, str | None] | None = field(default=None, repr=False)
    encryption: str = "scram-sha-256"
    sealing: bool = True
    logs: tuple[str, ...] = ()


class HbaRule(NamedTuple):
    """A record of pg_hba.conf.

    Attributes:
        databases: The database names and keywords that it matches.
        users: The role names, ``+group`` names and keywords that it matches.
        client: The connection type, address and netmask.
        method: The authentication method, followed by its options.
    """

    databases: frozenset[str]
    users: frozenset[str]
    client: tuple[str | None, ...]
    method: tuple[str, ...]
