# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Turn libpq's words about a failed connection into an error code and a hint."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence

#: What the credential of the role ``awx_job_template`` calls the options.
FIELDS: Mapping[str, str] = {
    "login_host": "Host",
    "login_port": "Port",
    "login_db": "Database",
    "login_user": "User",
    "login_password": "Password",
    "ssl_mode": "TLS mode",
    "ca_cert": "CA certificates",
}

#: Patterns of what libpq or the server says, each with its hint. The first match counts. In a hint ``{name}`` and
#: ``{kind}`` stand for groups of the pattern, and ``{user}`` for the login.
_HINTS: Sequence[tuple[str, str]] = (
    (
        r'permission denied for database "(?P<name>.+?)"(?!\w)',
        "Run as the owner of the database or a superuser: GRANT CONNECT ON DATABASE {name} TO {user}",
    ),
    (
        r'database "(?P<name>.+?)" is not currently accepting connections',
        "Check login_db, or run as a superuser: ALTER DATABASE {name} ALLOW_CONNECTIONS true",
    ),
    (
        r'cannot connect to invalid database "(?P<name>.+?)"(?!\w)',
        "DROP DATABASE was interrupted there. Check login_db, or finish it: DROP DATABASE {name}",
    ),
    (
        r'too many connections for (?P<kind>role|database) "(?P<name>.+?)"(?!\w)',
        "Run again when others have disconnected, or raise the limit: ALTER {kind} {name} CONNECTION LIMIT -1",
    ),
    (r"no password supplied", "Set login_password"),
    (
        r"password authentication failed",
        "Check login_user, login_password and whether the password has expired (VALID UNTIL)",
    ),
    (
        r"pg_hba\.conf.*no encryption|pg_hba\.conf.*SSL off",
        "Set ssl_mode: require or stricter. Else check login_user and login_db, or add a line to pg_hba.conf",
    ),
    (
        r"pg_hba\.conf",
        "Check login_user and login_db, or add a line for this user, database and address to the server's pg_hba.conf",
    ),
    (
        r'role "(?P<name>.+?)" is not permitted to log in',
        "Check login_user, or run as a superuser: ALTER ROLE {name} LOGIN",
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
        "Switch TLS on at the server (ssl = on). Use ssl_mode: disable only in a network that you trust",
    ),
    (
        r"root certificate file",
        "Give ca_cert, a file where the module runs, or system for the authorities that are trusted there",
    ),
    (r"sslmode", "Check ssl_mode"),
    (
        r"certificate verify failed|does not match host name",
        "Check ca_cert, and that login_host is a name in the server's certificate",
    ),
    (
        r"invalid port number|integer value .* for connection option .?port",
        "Check login_port, which is a number from 1 to 65535",
    ),
    (
        r"timeout|timed out|No route to host|unreachable",
        "Check login_host, login_port and the firewalls on the way",
    ),
    (
        r"starting up|shutting down|recovery mode|not yet accepting|too many clients|connection slots",
        "Run again when the server accepts connections",
    ),
    (r"not accepting connections", "Set login_host to the primary: this is a standby"),
    (
        r"valid client certificate|private key file|certificate file",
        "Check ssl_cert and ssl_key, which only the user that runs the module may read",
    ),
    (
        r"server closed the connection unexpectedly|expected authentication request",
        "Check login_port, and read the server's log",
    ),
    (
        # The server speaks another language (lc_messages).
        r" failed: \w+: ",
        "The server runs and refused this login. Check login_user and login_db, and read the server's log",
    ),
    (
        r"on socket",
        "Set login_host. Without it the module looks for a server on its own machine: then check login_unix_socket, "
        "login_port and that the server is running",
    ),
    (r"Connection refused", "Check login_host, login_port and that the server is running"),
    (
        r"translate host name|resolve host|Name or service not known|nodename nor servname|encoding with 'idna'",
        "Check login_host: the machine that runs the module cannot resolve it",
    ),
    (r"", "Check login_host, login_port, login_db and that the server is running"),
)

#: The patterns with one of these words mean that the server refuses the login. libpq passes on no SQLSTATE for that.
_REFUSED = ("permission denied", "password", "pg_hba", "not permitted", "authentication failed")


def sentences(text: str) -> str:
    """Return libpq's lines as sentences. Few of them end with a full stop."""
    lines = [" ".join(line.split()) for line in text.splitlines() if line.strip()]
    return " ".join(line if line[-1] in ".?!:;," else f"{line}." for line in lines)


def find_hint(message: str, user: str = "") -> tuple[str, str]:
    """Return the error code and the hint for a message of libpq. ``user`` is the login."""
    matches = ((re.search(pattern, message), pattern, hint) for pattern, hint in _HINTS)
    match, pattern, hint = next((match, pattern, hint) for match, pattern, hint in matches if match)
    code = "authentication_failed" if any(word in pattern for word in _REFUSED) else "connection_failed"
    names = {"name": "", "kind": "", **match.groupdict()}
    text = hint.format(name=_quoted(names["name"]), kind=names["kind"].upper(), user=_quoted(user))
    fields = [label for option, label in FIELDS.items() if option in hint]
    if not fields:
        return code, f"{text}."
    listed = fields[0] if len(fields) == 1 else f"{', '.join(fields[:-1])} and {fields[-1]}"
    return code, f"{text} (AWX's credential: {listed})."


def _quoted(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'
