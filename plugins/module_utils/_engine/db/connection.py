# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Connect to the server that the ``login_*`` options name."""

from __future__ import annotations

import ipaddress
import logging
import os
import re
from collections.abc import Iterator, Mapping, MutableMapping
from contextlib import suppress
from types import MappingProxyType
from typing import Any, Callable

from ..common.driver import PSYCOPG_PROBLEM, Connection, psycopg
from ..common.failure import Failure, as_failure
from ..common.formatting import describe_non_string, join_path
from ..common.problems import Problem
from ..common.secrets import SECRET_PARAMETERS
from ..common.suggestions import Suggester
from ..common.text_checks import InvalidValue, check_name, check_text
from ..common.versions import OLDEST_SERVER
from .connection_hints import find_hint, join_lines

#: Earlier versions of psycopg cannot compose SQL without a connection.
OLDEST_PSYCOPG = (3, 2, 1)

_LIBPQ_NAMES = {
    "login_host": "host",
    "login_port": "port",
    "login_user": "user",
    "login_password": "password",
    "login_db": "dbname",
    "ssl_mode": "sslmode",
    "ca_cert": "sslrootcert",
    "ssl_cert": "sslcert",
    "ssl_key": "sslkey",
}


def connection_parameters(options: Mapping[str, Any], environment: Mapping[str, str]) -> dict[str, Any]:
    """Return libpq's parameters for the module's options. libpq takes the others from its environment.

    Raises Failure if an option is invalid or if nothing names the database.
    """
    given = {name: value for name, value in options.items() if value not in (None, "")}
    extra = {name: value for name, value in given.pop("connect_params", {}).items() if value not in (None, "")}
    problems = list(_find_problems(given, extra))
    if given.get("login_unix_socket") and given.get("login_host", "localhost") == "localhost":
        given["login_host"] = given["login_unix_socket"]
    parameters = {parameter: given[option] for option, parameter in _LIBPQ_NAMES.items() if option in given}
    parameters.update(extra)
    named = "dbname" in parameters or "service" in parameters
    if not (named or environment.get("PGDATABASE") or environment.get("PGSERVICE")):
        problems.append(Problem(path="login_db", message="is missing", hint="Set login_db."))
    if problems:
        raise as_failure(problems)
    return {"fallback_application_name": "pg_access.reconcile", **parameters}


def _find_problems(given: Mapping[str, Any], extra: Mapping[str, Any]) -> Iterator[Problem]:
    """Find options that libpq cannot take. ``extra`` is ``connect_params``."""
    for name in SECRET_PARAMETERS:
        if name in extra:
            message = f"{name} does not belong in connect_params, which Ansible does not mask"
            yield Problem(path=f"connect_params.{name}", message=message, hint="Use login_password.")
    values = {**given, **{join_path("connect_params", name): value for name, value in extra.items()}}
    for path, value in values.items():
        refusal = _check_value(path, value)
        if refusal is not None:
            yield Problem(path=path, message=refusal)
    # psycopg would take other names for its own arguments.
    known = _known_parameters()
    suggester = Suggester(known)
    for name in extra:
        if known and name not in known:
            message = f"libpq has no such parameter{suggester.hint(str(name))}"
            yield Problem(path=join_path("connect_params", name), message=message)
    for path in ("login_db", "connect_params.dbname"):
        if re.search(r"^\w+://|\bpassword\s*=", str(values.get(path))):
            message = "must be a database name, not a connection string"
            yield Problem(path=path, message=message, hint="Use login_host, login_user and login_password.")


def _check_value(path: str, value: Any) -> str | None:
    """Return why libpq cannot take a value. It would read a text only up to a NUL."""
    if isinstance(value, bool) or not isinstance(value, (str, int, float)):
        return describe_non_string(value, secret=True)
    if path in ("connect_params.dbname", "connect_params.user") and not isinstance(value, str):
        return describe_non_string(value)
    try:
        (check_name if path == "session_role" else check_text)(str(value))
    except InvalidValue as exc:
        return str(exc)
    return None


def _known_parameters() -> frozenset[str]:
    """Return the parameters that the installed libpq knows, none without psycopg."""
    if PSYCOPG_PROBLEM is not None:
        return frozenset()
    return frozenset(option.keyword.decode() for option in psycopg.pq.Conninfo.get_defaults())


def clean_environment(environment: MutableMapping[str, str]) -> None:
    """Remove empty PG* variables, and a root certificate in an empty file.

    AWX sets a variable for every field of a credential, also for empty ones.
    """
    for name in [name for name in environment if name.startswith("PG") and environment[name] == ""]:
        del environment[name]
    certificate = environment.get("PGSSLROOTCERT", "")
    with suppress(OSError):
        if certificate != "system" and os.path.getsize(certificate) == 0:
            del environment["PGSSLROOTCERT"]


def require_psycopg() -> None:
    """Raise Failure if psycopg is missing or too old."""
    if PSYCOPG_PROBLEM is not None:
        raise Failure(
            "missing_library",
            f"could not import psycopg (version 3): {PSYCOPG_PROBLEM}",
            hint="Install it on the host where the module runs, for example with: pip install 'psycopg[binary]'",
        )
    installed = tuple(int(part) for part in psycopg.__version__.split(".")[:3] if part.isdigit())
    if installed < OLDEST_PSYCOPG:
        oldest = ".".join(map(str, OLDEST_PSYCOPG))
        hint = f"Install psycopg {oldest} or later."
        raise Failure("library_too_old", f"psycopg {psycopg.__version__} is too old", hint=hint)


def connect(
    options: Mapping[str, Any], mask: Callable[[str], str] = str, target: Mapping[str, Any] = MappingProxyType({})
) -> Connection:
    """Open a connection in autocommit mode, without prepared statements.

    Args:
        options: The task's connection options.
        mask: Removes secrets from libpq's messages.
        target: libpq parameters that override all other sources. If there are any, a failure has only libpq's message,
            for the caller to put in context.

    Raises:
        Failure: With ``connection_failed``, ``authentication_failed`` or ``unsupported_version``, or because the
            options are invalid or psycopg is missing.
    """
    require_psycopg()
    clean_environment(os.environ)
    # If a pipeline ends early, psycopg logs to standard error what it also raises.
    logging.getLogger("psycopg").setLevel(logging.CRITICAL)
    parameters = {**connection_parameters(options, os.environ), **target}
    try:
        # The run begins its transactions itself, and a pooler can lose prepared statements.
        connection = psycopg.connect(**parameters, autocommit=True, prepare_threshold=None)
    except (psycopg.Error, ValueError, OverflowError) as exc:
        # ValueError: psycopg resolves host names itself, and Python refuses some. The prefix is psycopg's own.
        libpq_message = re.sub(r"^connection (failed|is bad): ", "", str(exc))
        message = mask(join_lines(mask(libpq_message)))
        login = getattr(getattr(exc, "pgconn", None), "user", None) or b""
        code, hint = find_hint(message, login.decode("utf-8", "replace"))
        if target:
            raise Failure(code, message.rstrip(".")) from None
        message = f"could not connect: {message}"
        problem = Problem(message=message, hint=hint, code=code)
        raise Failure(code, message, problems=[problem], hint=hint) from None
    version = connection.info.server_version // 10000
    if version < OLDEST_SERVER:
        connection.close()
        hint = f"Use PostgreSQL {OLDEST_SERVER} or later."
        raise Failure("unsupported_version", f"PostgreSQL {version} is not supported", hint=hint)
    accept_any_bytes(connection)
    return connection


def parse_address(address: str) -> dict[str, Any]:
    """Return libpq's parameters for an address such as ``host`` or ``host:port``."""
    host, _colon, port = address.rpartition(":")
    return {"host": host, "port": port} if host and port.isdigit() else {"host": address}


def get_server_address(connection: Connection) -> dict[str, Any]:
    """Return libpq's parameters for the very server of a connection, even if its host name stands for several."""
    info = connection.info
    parameters = {"host": info.host, "hostaddr": info.hostaddr, "port": info.port}
    return {name: value for name, value in parameters.items() if value}


def accept_any_bytes(connection: Connection) -> None:
    """Accept names that are not UTF-8: databases with different encodings share a cluster's roles.

    Each byte that is not UTF-8 becomes a surrogate, and goes back to the server as that byte.
    """

    class Text(psycopg.adapt.Loader):
        def load(self, data: Any) -> str:
            return bytes(data).decode("utf-8", "surrogateescape")

    for name in ("text", "name"):
        connection.adapters.register_loader(name, Text)


def is_private(connection: Connection) -> bool:
    """Return whether only the server can read what is sent: over a Unix socket, the loopback address, or TLS.

    TLS counts if the certificate is checked. Otherwise a machine in between can pretend to be the server.
    """
    if connection.pgconn.ssl_in_use:
        mode = next((option.val for option in connection.pgconn.info if option.keyword == b"sslmode"), None)
        if mode in (b"verify-ca", b"verify-full"):
            return True
    host = connection.info.host
    if not host or host.startswith(("/", "@")):
        return True
    try:
        return ipaddress.ip_address(connection.info.hostaddr or host).is_loopback
    except ValueError:
        return False


def describe_server(connection: Connection) -> str:
    """Return where a connection leads, as warnings begin: ``<database>@<host or socket>:<port>``."""
    info = connection.info
    return f"{info.dbname}@{info.host or info.hostaddr or 'local'}:{info.port}"
