# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""List the databases of a cluster, and select those that a task covers."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import NamedTuple

from ..common.driver import Connection
from ..common.escaping import escape_invisible
from ..common.failure import Cause, Failure, as_failure
from ..common.findings import Finding, join_names
from ..common.near_misses import OTHER_OBJECT, ExistingNames
from ..common.patterns import is_pattern, matches, matches_any
from ..common.privileges import BOOTSTRAP_OID
from ..common.services import Service, find_service
from ..db.queries import fetch
from ..model.parts import CLUSTER
from ..model.server import Identity

#: The condition for a row of ``pg_database`` whose DROP DATABASE was interrupted (DATCONNLIMIT_INVALID_DB in
#: pg_database.h). Nobody can ever connect to it again, but ``pg_shdepend`` still lists its contents.
IS_INVALID = "datconnlimit = -2"

_DATABASES = f"""
SELECT datname, oid::int8, pg_encoding_to_char(encoding), datistemplate, datallowconn, {IS_INVALID}
FROM pg_database
"""

_SUPERUSERS = f"SELECT rolname FROM pg_roles WHERE rolsuper OR oid = {BOOTSTRAP_OID} ORDER BY oid <> {BOOTSTRAP_OID}"

_OPEN = f"SELECT datname FROM pg_database WHERE datallowconn AND NOT {IS_INVALID}"
_CONNECTABLE = f"{_OPEN} AND has_database_privilege(session_user, oid, 'CONNECT')"

_ACCEPTS_LOGIN = f"""
SELECT 1 FROM pg_roles AS r, pg_database AS d
WHERE rolname = %s AND datname = %s AND datallowconn AND NOT {IS_INVALID} AND (rolsuper OR datconnlimit <> 0)
  AND has_database_privilege(r.oid, d.oid, 'CONNECT')
"""


class ListedDatabase(NamedTuple):
    """A row of ``pg_database``. It is reserved if initdb or the cluster's service has created it for its own use."""

    name: str
    oid: int
    encoding: str
    is_template: bool
    accepts_connections: bool
    is_reserved: bool

    @property
    def ordinary(self) -> bool:
        """Whether patterns select it."""
        return self.accepts_connections and not self.is_template


def list_databases(connection: Connection, named: Collection[str] = ()) -> dict[str, ListedDatabase]:
    """Return the cluster's databases by name. An invalid one is omitted unless it is among ``named``."""
    rows, superusers = fetch(connection, [(_DATABASES, ()), (_SUPERUSERS, ())])
    reserved = _list_reserved(superusers)
    databases = {}
    for name, oid, encoding, is_template, allows_connections, is_invalid in rows:
        if name in named or not is_invalid:
            accepts_connections = allows_connections and not is_invalid
            databases[name] = ListedDatabase(name, oid, encoding, is_template, accepts_connections, name in reserved)
    return databases


def _list_reserved(superusers: Iterable[Sequence[str]]) -> set[str]:
    """Return the names of the reserved databases, given the rows of ``_SUPERUSERS``."""
    service = _find_service(superusers)
    return {"template0", "template1", *(service.databases if service else ())}


def _find_service(superusers: Iterable[Sequence[str]]) -> Service | None:
    names = [name for (name,) in superusers]
    return find_service(names[0], names)


def read_service(connection: Connection) -> Service | None:
    """Return the managed service that the cluster runs on, if it is a known one."""
    return _find_service(fetch(connection, [(_SUPERUSERS, ())])[0])


def list_connectable(connection: Connection) -> list[str]:
    """Return the sorted names of the databases that accept the login, with templates but without those of a service."""
    rows, superusers = fetch(connection, [(_CONNECTABLE, ()), (_SUPERUSERS, ())])
    skipped = _list_reserved(superusers) - {"template1"}
    return sorted(name for (name,) in rows if name not in skipped)


def list_searchable(connection: Connection) -> list[str]:
    """Return the sorted names of the databases that accept any login, except template1 and those of a service.

    A session in template1 would make a concurrent CREATE DATABASE wait.
    """
    rows, superusers = fetch(connection, [(_OPEN, ()), (_SUPERUSERS, ())])
    return sorted({name for (name,) in rows} - _list_reserved(superusers) - {"template1"})


def can_connect(connection: Connection, login: str, database: str) -> bool:
    """Return whether the catalogs let a login connect to a database. pg_hba.conf may still reject it."""
    return bool(fetch(connection, [(_ACCEPTS_LOGIN, (login, database))])[0])


def select_databases(
    databases: Mapping[str, ListedDatabase], keys: Collection[str], excluded: Collection[str]
) -> tuple[list[str], list[Finding]]:
    """Return the sorted names that names and patterns select, and warnings. An exact name need not exist."""
    selected = {key for key in keys if not is_pattern(key)}
    skipped: set[str] = set()
    warnings = []
    for pattern in filter(is_pattern, keys):
        matched = {name for name, each in databases.items() if matches(name, pattern) and not each.is_reserved}
        selected.update(name for name in matched if databases[name].ordinary)
        skipped.update(name for name in matched if not databases[name].ordinary)
        if not matched and not matches_any(pattern, excluded):
            warnings.append(Finding.warning("no_match", f'no database matches "{pattern}"'))

    # The owner of a database can make it a template, and must not evade the manifest unnoticed.
    unexpected = sorted(name for name in skipped - selected if not matches_any(name, excluded))
    if unexpected:
        message = f"patterns skip templates and databases that accept no connections: {join_names(unexpected)}"
        hint = "Name them in databases or in exclude_databases."
        warnings.append(Finding.warning("databases_skipped", message, objects=unexpected, hint=hint))
    return sorted(name for name in selected if not matches_any(name, excluded)), warnings


def check_selection(databases: Mapping[str, ListedDatabase], keys: Collection[str], excluded: Collection[str]) -> None:
    """Raise Failure if a slip would create a twin of a database, leave one out, or manage an excluded one."""
    existing = ExistingNames("database", databases)
    declared = {name for name in (*keys, *excluded) if not is_pattern(name)}
    declared.update(name for name, each in databases.items() if each.is_reserved)
    advice = "If a different database is meant, name the existing one in databases or exclude_databases."
    problems = existing.check("exclude_databases", excluded, OTHER_OBJECT, declared, ())
    selected = [key for key in keys if not matches_any(key, excluded)]
    problems += existing.check("databases", [key for key in selected if is_pattern(key)], advice, declared, ())
    problems += existing.check("databases", [key for key in selected if not is_pattern(key)], advice, declared, ())
    if problems:
        raise as_failure(problems)


def list_undeclared(
    databases: Mapping[str, ListedDatabase], selected: Iterable[str], excluded: Collection[str]
) -> list[str]:
    """Return the sorted names of the databases that are not selected, excluded, or reserved for the server's use."""
    others = set(databases).difference(selected)
    return sorted(name for name in others if not (databases[name].is_reserved or matches_any(name, excluded)))


def check_names(databases: Collection[ListedDatabase], shared_names: Iterable[str]) -> None:
    """Raise Failure unless these databases agree on their own names and on those of roles and other shared objects.

    A shared catalog stores a name in the encoding of whichever database wrote it, and never converts it.
    """
    # A SQL_ASCII database stores the bytes that we send.
    encodings = {"UTF8" if each.encoding == "SQL_ASCII" else each.encoding: each for each in databases}
    problems = []
    for each in databases:
        # A client sends the name of its database in UTF-8, whatever the encoding of that database.
        readable = each.name.isascii() or (each.encoding in ("UTF8", "SQL_ASCII") and each.name.isprintable())
        if each.name == CLUSTER or is_pattern(each.name) or not readable:
            message = f'database "{each.name}" cannot be managed together with others, because of its name'
            hint = "Rename it, or add it to exclude_databases."
            problems.append(
                Finding(object=escape_invisible(each.name), message=message, hint=hint, code="not_supported")
            )
    if len(encodings) > 1:
        examples = " and ".join(f'"{each.name}" ({each.encoding})' for each in encodings.values())
        for name in sorted({name for name in shared_names if not name.isascii()}):
            message = f'databases {examples} would store the name "{name}" differently'
            hint = "Use an ASCII name, or limit the task and its login_db to databases with one encoding."
            problems.append(Finding(object=escape_invisible(name), message=message, hint=hint, code="not_supported"))
    if problems:
        raise as_failure(problems)


def check_destination(system_identifier: str, database_oid: int, expected: Identity) -> None:
    """Raise Failure unless a connection has reached the expected database. A pooler can route a name anywhere."""
    clusters = {system_identifier, expected.system_identifier} - {""}
    if len(clusters) > 1 or database_oid != expected.database_oid:
        raise Failure(
            "connection_failed", "the connection leads to another cluster or database", cause=Cause.WRONG_DESTINATION
        )
