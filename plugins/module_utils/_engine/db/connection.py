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
from collections.abc import Callable, Iterator, Mapping, MutableMapping
from contextlib import suppress
from dataclasses import replace
from functools import partial
from types import MappingProxyType
from typing import Any

from ..common.address import Address, is_socket
from ..common.driver import PSYCOPG_PROBLEM, Connection, get_psycopg_version, psycopg
from ..common.failure import Failure, as_failure
from ..common.findings import Finding
from ..common.formatting import describe_non_string, join_path
from ..common.remedies import Remedy
from ..common.secrets import SECRET_PARAMETERS, is_connection_string
from ..common.suggestions import Suggester
from ..common.text_checks import InvalidValue, check_name, check_text
from ..common.versions import OLDEST_SERVER
from .connection_hints import GRANT_CONNECT, classify, find_hint, join_lines, may_concern_password
from .connection_service import connect_with_service, get_parameter
from .connection_sources import (
    CA_CERT_HINT,
    accepts_any_server,
    check_sources,
    check_writable,
    choose_defaults,
    read_sources,
)
from .password_hints import explain_password
from .primary import ANY_SERVER, asks_for_primary, connect_to_primary

#: The key of the connection options that has ``Request.inventory_ca_cert``.
INVENTORY_CA_CERT = "inventory_ca_cert"

#: psycopg's default, in seconds. Before 3.1.15, it ignores PGCONNECT_TIMEOUT, and can wait forever.
_CONNECT_TIMEOUT = 130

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

#: The options and variables that can be mistaken for a connection string, whose password libpq's messages would repeat.
_SINGLE_VALUES = {
    "login_db": "a database name",
    "login_host": "a host name or address",
    "login_unix_socket": "a directory",
    "login_user": "a role name",
    "connect_params.dbname": "a database name",
    "connect_params.host": "a host name or address",
    "PGDATABASE": "a database name",
    "PGHOST": "a host name or address",
}

#: Those of them that become libpq's ``host`` parameter.
_HOSTS = ("login_host", "login_unix_socket", "connect_params.host", "PGHOST")


def build_connection_parameters(options: Mapping[str, Any], environment: Mapping[str, str]) -> dict[str, Any]:
    """Translate a task's connection options into libpq parameters. libpq reads the rest from the environment.

    Raises:
        Failure: An option is invalid, PGHOST or PGDATABASE has a connection string and no option overrides it, or
            neither the options nor the environment name a database.
    """
    given = _remove_empty({**options, INVENTORY_CA_CERT: None})
    extra = _remove_empty(given.pop("connect_params", {}))
    problems = list(_find_problems(given, extra))
    if given.get("login_unix_socket") and given.get("login_host", "localhost") == "localhost":
        given["login_host"] = given["login_unix_socket"]

    parameters = {}
    for option, parameter in _LIBPQ_NAMES.items():
        if option in given:
            parameters[parameter] = given[option]
    parameters.update(extra)

    # A service may override these variables too, but only libpq reads its file.
    for parameter, variable in (("host", "PGHOST"), ("dbname", "PGDATABASE")):
        if parameter not in parameters:
            problems += _find_connection_strings({variable: environment.get(variable)})

    in_options = "dbname" in parameters or "service" in parameters
    in_environment = environment.get("PGDATABASE") or environment.get("PGSERVICE")
    if not (in_options or in_environment):
        problems.append(Finding(path="login_db", message="is missing", hint="Set login_db."))
    if problems:
        raise as_failure(problems)
    # libpq would use the name of the operating system user, unlike community.postgresql.
    if not ("service" in parameters or environment.get("PGSERVICE") or environment.get("PGUSER")):
        parameters.setdefault("user", "postgres")
    host = str(parameters.get("host", ""))
    has_service = "service" in parameters or environment.get("PGSERVICE")
    if has_service and host and not is_socket(host) and not environment.get("PGHOSTADDR"):
        # libpq would connect to the service's hostaddr, although the task names another server.
        parameters.setdefault("hostaddr", "")
    return {"fallback_application_name": "pg_access.reconcile", **parameters}


def _remove_empty(values: Mapping[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in values.items() if value not in (None, "")}


def _find_problems(given: Mapping[str, Any], extra: Mapping[str, Any]) -> Iterator[Finding]:
    """Yield a problem for each invalid connection option. ``extra`` is the value of ``connect_params``."""
    for name in SECRET_PARAMETERS:
        if name in extra:
            message = f"{name} does not belong in connect_params, which Ansible does not mask"
            yield Finding(path=f"connect_params.{name}", message=message, hint="Use login_password.")
    values = dict(given)
    for name, value in extra.items():
        values[join_path("connect_params", name)] = value
    for path, value in values.items():
        fault = _check_value(path, value)
        if fault is not None:
            yield Finding(path=path, message=fault)
    # psycopg would treat an unknown name as one of its own keyword arguments.
    known = _list_libpq_parameters()
    suggester = Suggester(known)
    for name in extra:
        if known and name not in known:
            message = f"libpq has no such parameter{suggester.hint(str(name))}"
            yield Finding(path=join_path("connect_params", name), message=message)
    yield from _find_connection_strings(values)


def _find_connection_strings(values: Mapping[str, Any]) -> Iterator[Finding]:
    """Yield a problem for each option or variable that has a connection string. No problem includes the value."""
    for path, expected in _SINGLE_VALUES.items():
        text = str(values.get(path))
        if is_connection_string(text) or (path in _HOSTS and _has_impossible_host_name(text)):
            hint = "Set login_host, login_port, login_db and login_user separately, and PGPASSWORD or login_password."
            yield Finding(path=path, message=f"must be {expected}, not a connection string", hint=hint)


def _has_impossible_host_name(hosts: str) -> bool:
    """Return whether a comma-separated list of hosts has a name with ``@`` or ``=``, such as ``user:password@db``.

    libpq takes a host that begins with ``/`` or ``@`` for a socket, whose name can contain any character.
    """
    # A space after the comma makes libpq fail for that host only, so the list can still connect.
    names = [host for host in hosts.split(",") if not is_socket(host.lstrip())]
    return any("@" in name or "=" in name for name in names)


def _check_value(path: str, value: Any) -> str | None:
    """Return why a value is invalid, or None. In particular, libpq would silently truncate a string at a NUL."""
    if isinstance(value, bool) or not isinstance(value, (str, int, float)):
        return describe_non_string(value, secret=True)
    if path in ("connect_params.dbname", "connect_params.user") and not isinstance(value, str):
        return describe_non_string(value)
    try:
        if path == "session_role":
            check_name(str(value))
        else:
            check_text(str(value))
    except InvalidValue as exc:
        return str(exc)
    return None


def _list_libpq_parameters() -> frozenset[str]:
    """Return the parameter names of the installed libpq, or an empty set if psycopg is missing."""
    if PSYCOPG_PROBLEM is not None:
        return frozenset()
    return frozenset(option.keyword.decode() for option in psycopg.pq.Conninfo.get_defaults())


def clean_environment(environment: MutableMapping[str, str]) -> None:
    """Remove empty PG* variables. AWX sets a variable for every field of a credential, including empty ones."""
    for name, value in list(environment.items()):
        if name.startswith("PG") and value == "":
            del environment[name]


def connect(
    options: Mapping[str, Any],
    mask: Callable[[str], str] = str,
    *,
    server: Mapping[str, Any] = MappingProxyType({}),
    database: str | None = None,
    writes: bool = False,
) -> Connection:
    """Open a connection in autocommit mode, without prepared statements.

    Args:
        options: The task's connection options.
        mask: Removes secrets from libpq's messages.
        server: The result of ``get_server_address`` for an earlier connection, whose server this one must reach.
        database: Replaces the database of the options. A failure then has libpq's bare message, for the caller to put
            in context.
        writes: Whether the task is going to begin transactions that can write.

    Raises:
        Failure: With ``connection_failed``, ``authentication_failed`` or ``unsupported_version``, or because the
            options are invalid.
    """
    clean_environment(os.environ)
    # If a pipeline ends early, psycopg logs to standard error what it also raises.
    logging.getLogger("psycopg").setLevel(logging.CRITICAL)
    parameters = build_connection_parameters(options, os.environ)
    sources = read_sources(parameters)
    check_sources(options, parameters, sources)
    if writes:
        check_writable(sources)
    defaults = choose_defaults(parameters, sources, options.get(INVENTORY_CA_CERT))
    parameters.update(defaults, **server)
    if database is not None:
        parameters["dbname"] = database

    target = defaults.get("target_session_attrs", sources["target_session_attrs"])
    prefers_primary = asks_for_primary(target) or accepts_any_server(parameters, sources)
    try:
        if prefers_primary and not server:
            connection = connect_to_primary(partial(_open, options), parameters, target)
        else:
            # The first connection has chosen the server, whatever a pooler announces.
            connection = _open(options, {**parameters, **ANY_SERVER} if prefers_primary else parameters)
    except (psycopg.Error, ValueError, OverflowError) as exc:
        # ValueError: psycopg resolves host names itself, and Python rejects some of them.
        message = mask(join_lines(mask(_get_libpq_message(exc))))
        hint = find_hint(message, _get_resolved(exc, "user"))
        code, cause = classify(message)
        if may_concern_password(hint):
            hint = mask(explain_password(message, parameters, sources["passfile"]) or "") or hint
        if database is not None:
            # The other hints are about the server's address, which has just worked.
            raise Failure(
                code, message.rstrip("."), cause=cause, hint=hint if code == "authentication_failed" else None
            ) from None
        if "sslrootcert" in defaults and re.search("SSL|certificate", message):
            hint = CA_CERT_HINT
        message = f"could not connect: {message}"
        problem = Finding(object=_get_requested_database(exc, parameters), message=message, hint=hint, code=code)
        if hint.startswith(GRANT_CONNECT) and problem.object and (login := _get_resolved(exc, "user")):
            problem = replace(problem, hint=Remedy.for_connect(problem.object, login))
        raise Failure(code, message, cause=cause, problems=[problem], hint=str(problem.hint)) from None
    version = connection.info.server_version // 10000
    if version < OLDEST_SERVER:
        connection.close()
        hint = f"Use PostgreSQL {OLDEST_SERVER} or later."
        raise Failure("unsupported_version", f"PostgreSQL {version} is not supported", hint=hint)
    accept_any_bytes(connection)
    return connection


def _open(options: Mapping[str, Any], parameters: Mapping[str, Any]) -> Connection:
    # Otherwise, the database's owner could choose an encoding in which psycopg cannot even send BEGIN.
    parameters = {**parameters, "client_encoding": "UTF8"}
    if _uses_service(options):
        return connect_with_service(parameters, _CONNECT_TIMEOUT)
    parameters.setdefault("connect_timeout", os.environ.get("PGCONNECT_TIMEOUT", _CONNECT_TIMEOUT))
    # Transactions are started explicitly, and prepared statements may not survive a pooler.
    return psycopg.connect(**parameters, autocommit=True, prepare_threshold=None)


def _uses_service(options: Mapping[str, Any]) -> bool:
    extra = _remove_empty(options.get("connect_params") or {})
    return "service" in extra or "PGSERVICE" in os.environ


def _get_libpq_message(error: Exception) -> str:
    """Return libpq's complete message about a failed connection, without psycopg's prefix."""
    pgconn = getattr(error, "pgconn", None)
    if pgconn is not None and get_psycopg_version() < (3, 2):
        # These versions drop everything up to the first colon, which includes the address of the server.
        return str(pgconn.error_message.decode("utf-8", "replace"))
    return re.sub(r"^connection (failed|is bad): ", "", str(error))


def _get_resolved(error: Exception, attribute: str) -> str:
    """Return ``user`` or ``db`` of a failed connection, or an empty string if libpq failed before it had chosen one."""
    # In that case, the pure Python implementation of old psycopg versions fails an assertion.
    with suppress(AssertionError):
        value = getattr(getattr(error, "pgconn", None), attribute, None) or b""
        return value.decode("utf-8", "replace")
    return ""


def _get_requested_database(error: Exception, parameters: Mapping[str, Any]) -> str | None:
    """Return the database of a failed connection. Only libpq knows one that comes from a service file."""
    return _get_resolved(error, "db") or parameters.get("dbname") or os.environ.get("PGDATABASE")


def get_server_address(connection: Connection) -> dict[str, Any]:
    """Return libpq's parameters for the connected server, even if its host name resolves to several servers."""
    info = connection.info
    # A socket's empty hostaddr counts too, because libpq would take an omitted one from the service.
    return {"host": info.host, "hostaddr": info.hostaddr, "port": info.port}


def accept_any_bytes(connection: Connection) -> None:
    """Accept names that are not valid UTF-8, because databases with different encodings share a cluster's roles.

    Each invalid byte becomes a lone surrogate, and is sent back to the server unchanged.
    """

    class Text(psycopg.adapt.Loader):
        def load(self, data: Any) -> str:
            return bytes(data).decode("utf-8", "surrogateescape")

    for name in ("text", "name"):
        connection.adapters.register_loader(name, Text)


def is_private(connection: Connection) -> bool:
    """Return whether a connection is safe from eavesdropping: a Unix socket, the loopback address, or verified TLS.

    TLS without certificate verification does not count, because it allows a man-in-the-middle attack.
    """
    if connection.pgconn.ssl_in_use and get_parameter(connection.pgconn, "sslmode") in ("verify-ca", "verify-full"):
        return True
    # With a hostaddr, libpq uses TCP even if the host is a socket directory.
    host = connection.info.hostaddr or connection.info.host
    if not host or is_socket(host):
        return True
    return _is_loopback(host)


def _is_loopback(address: str) -> bool:
    try:
        return ipaddress.ip_address(address).is_loopback
    except ValueError:
        return False


def get_address(connection: Connection, options: Mapping[str, Any]) -> Address:
    """Return the database and the server that a connection with these connection options has reached."""
    info = connection.info
    host = info.host
    # A hostaddr selects the server, whatever the host. That of the connection may only have been looked up.
    if read_sources(build_connection_parameters(options, os.environ))["hostaddr"]:
        host = info.hostaddr or host
    return Address(info.dbname, host or "local", info.port, _is_loopback(info.hostaddr))
