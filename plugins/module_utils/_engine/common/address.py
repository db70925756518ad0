# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The location of a database."""

from __future__ import annotations

from typing import NamedTuple


def is_socket(host: str) -> bool:
    """Return whether libpq takes a host for a socket directory or an abstract socket."""
    return host.startswith(("/", "@"))


class Address(NamedTuple):
    """A database and its server. As a string, it is ``<database>@<host>:<port>``, the prefix of warnings.

    Attributes:
        database: The name of the database.
        host: The host name, IP address or socket directory.
        port: The port.
        is_loopback: Whether the connection uses TCP to this machine, where a tunnel can lead to any server.
    """

    database: str
    host: str
    port: int
    is_loopback: bool = False

    def __str__(self) -> str:
        return f"{self.database}@{self.server}"

    @property
    def server(self) -> str:
        """The host and the port, separated by a colon."""
        return f"{self.host}:{self.port}"

    def with_database(self, name: str) -> Address:
        """Return the address of another database on the same server."""
        return self._replace(database=name)
