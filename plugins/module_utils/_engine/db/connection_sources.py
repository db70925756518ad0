# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Reconcile a task's connection parameters with those from a service and from libpq's variables.

These sources can choose the server, the role and the trusted certificates. None of them may silently override an
option, stand in for an empty one, or be discarded.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping
from typing import Any

from ..common.address import is_socket
from ..common.driver import psycopg
from ..common.failure import as_failure
from ..common.findings import Finding
from ..model.settings import is_off
from .connection_service import read_parameters, start_connecting

#: The ways to set a parameter in libpq's ``options``: ``-c name=value``, ``-cname=value`` and ``--name=value``.
_SETTING = re.compile(r"(?:^|\s)(?:-\w*?c\s*|--)([\w.-]+)=((?:\\.|\S)*)")

CA_CERT_HINT = (
    "The playbook verifies the server with the variable ca_cert or ssl_rootcert. If that is meant for another service,"
    " rename it, or set sslrootcert in connect_params to the server's CA file."
)

_IN_OPTIONS = "in PGOPTIONS, or in the options of connect_params or the service"


def read_sources(parameters: Mapping[str, Any]) -> dict[str, str]:
    """Return the value that libpq takes from any source for each parameter, without connecting.

    All values are empty if the service is undefined, which the connection then reports.
    """
    # libpq rejects the port after it has read the service, and before it looks up a host. A password keeps it from
    # reading the password file.
    pgconn = start_connecting({**parameters, "port": "none", "password": "none"})
    values = read_parameters(pgconn)
    pgconn.finish()
    del values["port"], values["password"]
    return values


def check_sources(options: Mapping[str, Any], parameters: Mapping[str, Any], sources: Mapping[str, str]) -> None:
    """Raise Failure if another source would choose the server or the role against the task's options, or lose TLS.

    Args:
        options: The task's connection options, including empty ones.
        parameters: The libpq parameters that they stand for.
        sources: The result of ``read_sources`` for those.
    """
    problems = [*_find_server_problems(options, parameters, sources)]
    authority = sources["sslrootcert"]
    if _may_use_tls(sources) and os.path.isfile(authority) and not os.path.getsize(authority):
        # With "prefer", libpq would connect without TLS instead.
        message = f'root certificate file "{authority}" is empty'
        problems.append(Finding(message=message, hint="Restore the file, or do not name one."))
    role = _read_settings(sources).get("role", "none")
    if role not in ("none", options.get("session_role")):
        message = f"a task cannot use the role that is set {_IN_OPTIONS}"
        problems.append(Finding(message=message, hint="Set session_role to that role, or remove the setting."))
    if problems:
        raise as_failure(problems)


def _may_use_tls(sources: Mapping[str, str]) -> bool:
    uses_tcp = sources["hostaddr"] or any(host and not is_socket(host) for host in sources["host"].split(","))
    return bool(uses_tcp) and sources["sslmode"] != "disable"


def _find_server_problems(
    options: Mapping[str, Any], parameters: Mapping[str, Any], sources: Mapping[str, str]
) -> Iterator[Finding]:
    if "hostaddr" in parameters:
        return
    if "host" in parameters:
        if "PGHOSTADDR" in os.environ:
            message = "would select the server instead of the task's host"
            hint = "Unset it. To connect to that address under the host's name, set hostaddr in connect_params."
            yield Finding(path="PGHOSTADDR", message=message, hint=hint)
        return
    hosts = {name: options.get(name) for name in ("login_host", "login_unix_socket")}
    if "host" in (options.get("connect_params") or {}):
        hosts["connect_params.host"] = ""  # Any other value would be among the parameters.
    for path, host in hosts.items():
        if host == "" and (sources["host"] or sources["hostaddr"]):
            message = "is empty, so PGHOST, PGHOSTADDR or the connection service would select the server"
            yield Finding(path=path, message=message, hint="Give it a value, or omit the option.")


def check_writable(sources: Mapping[str, str]) -> None:
    """Raise Failure if the client asks for read-only transactions, which a task that writes would override."""
    value = _read_settings(sources).get("default_transaction_read_only", "off")
    if not is_off(value):
        message = f"a task cannot make changes while default_transaction_read_only is set {_IN_OPTIONS}"
        raise as_failure([Finding(message=message, hint="Remove the setting, or run in check mode.")])


def _read_settings(sources: Mapping[str, str]) -> dict[str, str]:
    """Return the parameters in libpq's ``options`` by name, as the server reads them (pg_split_opts in postinit.c)."""
    settings = {}
    for name, value in _SETTING.findall(sources["options"]):
        settings[name.lower().replace("-", "_")] = re.sub(r"\\(.)", r"\1", value)
    return settings


def seek_primary() -> dict[str, str]:
    """Return the parameter with which libpq skips standbys."""
    return {"target_session_attrs": "primary" if psycopg.pq.version() >= 140000 else "read-write"}


def accepts_any_server(parameters: Mapping[str, Any], sources: Mapping[str, str]) -> bool:
    """Return whether no source asks for a kind of server. In a service, ``any`` looks the same as libpq's default."""
    is_stated = "target_session_attrs" in parameters or "PGTARGETSESSIONATTRS" in os.environ
    return not is_stated and sources["target_session_attrs"] == "any"


def choose_defaults(parameters: Mapping[str, Any], sources: Mapping[str, str], ca_cert: str | None) -> dict[str, str]:
    """Return the parameters that replace libpq's unsafe defaults.

    Args:
        parameters: The libpq parameters from the task's options.
        sources: The result of ``read_sources`` for those.
        ca_cert: The inventory's variable of that name, if a bundled playbook has seen one. It may be meant for a web
            server, so it counts only if libpq would otherwise verify no certificate.

    Raises:
        Failure: That variable is needed, but is not a path.
    """
    defaults = {}
    if "," in sources["host"] + sources["hostaddr"] and accepts_any_server(parameters, sources):
        defaults.update(seek_primary())

    has_authority = sources["sslrootcert"] or os.path.exists(os.path.expanduser("~/.postgresql/root.crt"))
    if ca_cert is not None and _may_use_tls(sources) and not has_authority:
        if not ca_cert:
            raise as_failure([Finding(path="ca_cert", message="is not the path of a file", hint=CA_CERT_HINT)])
        # After a failed verification, "prefer" would connect without TLS.
        mode = "verify-full" if sources["sslmode"] == "verify-full" else "verify-ca"
        defaults.update(sslrootcert=os.path.expanduser(ca_cert), sslmode=mode)
    elif sources["sslrootcert"] not in ("", "system") and sources["sslmode"] == "require":
        # The two modes differ only if the file is missing, in which case "require" accepts any certificate.
        defaults.update(sslmode="verify-ca")
    return defaults
