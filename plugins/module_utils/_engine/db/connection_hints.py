# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Translate libpq's message about a failed connection into an error code and a hint."""

from __future__ import annotations

import re
from collections.abc import Sequence

from ..common.failure import Cause

GRANT_CONNECT = "Have the owner of the database grant CONNECT on it to this login"

NO_PRIMARY = re.compile("server is in hot standby mode|session is read-only")

#: How libpq quotes an error from the server, whose severity can be in another language.
_SERVER_ERROR = r" failed: \w+: "

_NO_RESPONSE = "timeout|timed out|No route to host|unreachable"

_REJECTED = "The server rejected this login. Check login_user and login_db, and read the server's log"

#: Patterns for the messages of libpq and the server, with their hints. The first match wins. In a hint, ``{name}`` and
#: ``{kind}`` stand for groups of the pattern, and ``{user}`` for the login.
_HINTS: Sequence[tuple[str, str]] = (
    (r"permission denied for database", GRANT_CONNECT),
    (
        r'database "(?P<name>.+?)" is not currently accepting connections',
        "Check login_db, or run as the owner of the database: ALTER DATABASE {name} ALLOW_CONNECTIONS true",
    ),
    (
        r'cannot connect to invalid database "(?P<name>.+?)"(?!\w)',
        "An attempt to drop this database was interrupted. Check login_db, or finish dropping it: DROP DATABASE {name}",
    ),
    (
        r'too many connections for (?P<kind>role|database) "(?P<name>.+?)"(?!\w)',
        "Try again when other sessions have disconnected, or raise the limit: ALTER {kind} {name} CONNECTION LIMIT -1",
    ),
    (r"no password supplied", "Set login_password"),
    (
        r"password authentication failed",
        "Check login_user and login_password, and make sure that the password has not expired (VALID UNTIL)",
    ),
    (
        r"Peer authentication failed",
        "Set become: true and become_user to the account of the same name as {user}, or set login_host to use TCP",
    ),
    (
        # A Unix socket, whose host is "[local]", never uses TLS.
        r"pg_hba\.conf(?!.*\[local\]).*(no encryption|SSL off)",
        "Set ssl_mode: require or stricter. Otherwise, allow this user, database and address in pg_hba.conf",
    ),
    (
        r"pg_hba\.conf",
        "If this user and database are correct, allow them from this address in the server's pg_hba.conf",
    ),
    (
        r'role "(?P<name>.+?)" is not permitted to log in',
        "Check login_user, or run as a role that can alter it: ALTER ROLE {name} LOGIN",
    ),
    (
        r"authentication failed|authentication method",
        "Check login_user, login_password and the server's pg_hba.conf",
    ),
    (r'role ".*" does not exist|no such user', "Check login_user"),
    (r'database ".*" does not exist|no such database', "Check login_db"),
    (
        r"service file|definition of service",
        "Check PGSERVICE or connect_params.service, and the service file (PGSERVICEFILE) where the module runs",
    ),
    (
        r"does not support SSL",
        "Enable TLS on the server (ssl = on). Use ssl_mode: disable only on a network that you trust",
    ),
    (
        r"root certificate file",
        "Set the ca_cert option, or sslrootcert in connect_params, to a file on the host where the module runs, or to"
        " system for that host's trusted authorities",
    ),
    (r"sslmode", "Check ssl_mode"),
    (
        r"certificate verify failed|does not match host name",
        "Check the CA certificate, and make sure that login_host matches a name in the server's certificate",
    ),
    (
        r"invalid port number|integer value .* for connection option .?port",
        "Set login_port to a number from 1 to 65535",
    ),
    (
        NO_PRIMARY.pattern,
        "No listed server is a primary. Check login_host, or try again when the failover has finished. To read from a"
        " replica, set target_session_attrs: any in connect_params",
    ),
    (
        _NO_RESPONSE,
        "Check login_host, login_port and any firewalls in between",
    ),
    (
        r"starting up|shutting down|recovery mode|not yet accepting|too many clients|connection slots",
        "Try again when the server is accepting connections",
    ),
    (r"not accepting connections", "The server is a standby. Set login_host to the primary"),
    (
        r"valid client certificate|private key file|certificate file",
        "Check ssl_cert and ssl_key. The key file must be readable only by the user that runs the module",
    ),
    (
        r"server closed the connection unexpectedly|expected authentication request",
        "Check login_port, and read the server's log",
    ),
    (
        # The server's messages are in another language (lc_messages).
        _SERVER_ERROR,
        _REJECTED,
    ),
    (
        r"on socket",
        "Check login_unix_socket and login_port, or set login_host to connect to a remote server",
    ),
    (r"Connection refused", "Check login_host and login_port"),
    (
        r"translate host name|resolve host|Name or service not known|nodename nor servname|encoding with 'idna'",
        "Make sure that the host where the module runs can resolve login_host",
    ),
)

#: A pattern with one of these words means that the server rejected the login, for which libpq reports no SQLSTATE.
_REFUSED = ("permission denied", "password", "pg_hba", "not permitted", "authentication failed")


def join_lines(text: str) -> str:
    """Return libpq's multiline message as one line of sentences."""
    sentences = []
    for line in text.splitlines():
        sentence = " ".join(line.split())
        if not sentence:
            continue
        if sentence[-1] not in ".?!:;,":
            sentence += "."
        sentences.append(sentence)
    return " ".join(sentences)


def classify(message: str) -> tuple[str, Cause]:
    """Return the error code and the cause for a message from libpq."""
    pattern = next((pattern for pattern, _hint in _HINTS if re.search(pattern, message)), "")
    code = "connection_failed"
    cause = Cause.MISSING_DATABASE if "no such database" in pattern else Cause.UNREACHABLE
    if pattern == _NO_RESPONSE:
        cause = Cause.TIMED_OUT
    if any(word in pattern for word in _REFUSED):
        code = "authentication_failed"
        cause = Cause.REJECTED
    return code, cause


def find_hint(message: str, user: str = "") -> str:
    """Return the hint for a message from libpq. ``user`` is the name of the login."""
    for pattern, template in _HINTS:
        if match := re.search(pattern, message):
            groups = match.groupdict()
            name = _quote(groups.get("name", ""))
            return template.format(name=name, kind=groups.get("kind", "").upper(), user=_quote(user)) + "."
    return "Check login_host, login_port and login_db, and make sure that the server is running."


def has_server_error(message: str) -> bool:
    """Return whether a message from libpq says that the server has answered the login with an error."""
    return re.search(_SERVER_ERROR, message) is not None


def may_concern_password(hint: str) -> bool:
    """Return whether a missing or wrong password can cause the failure that has this hint from ``find_hint``."""
    return "login_password" in hint or hint.startswith(_REJECTED)


def _quote(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'
