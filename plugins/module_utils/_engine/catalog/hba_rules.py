# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read pg_hba.conf, and find the logins whose authentication changes with their memberships (``+role``)."""

from __future__ import annotations

from ..common.driver import Connection
from ..db.queries import fetch, fetch_optional
from ..model.server import HbaRule, Server

_READABLE_BY_ROLE = """
SELECT has_table_privilege(role, 'pg_hba_file_rules', 'SELECT')
   AND has_function_privilege(role, 'pg_hba_file_rules()', 'EXECUTE')
FROM CAST(%s AS oid) AS role
"""

# From PostgreSQL 16, a name that begins with a slash is a regular expression, which the server expands best itself.
_EXPANDED = """{names} || ARRAY(
    SELECT {column}::text FROM {catalog} WHERE {column} ~ ANY(
        ARRAY(SELECT substr(name, 2) FROM unnest({names}) AS name WHERE starts_with(name, '/'))
    )
)"""

_RULES = """
SELECT type, {databases}, {users}, address, netmask, auth_method, options FROM pg_hba_file_rules
WHERE error IS NULL ORDER BY {position}
"""


def are_hba_rules_hidden(connection: Connection, server: Server) -> bool:
    """Return whether the admin login can read pg_hba.conf but the connected reviewer cannot."""
    if server.can_read_hba:
        return False
    (rows,) = fetch(connection, [(_READABLE_BY_ROLE, (server.current_user,))])
    return bool(rows[0][0])


def read_hba_rules(connection: Connection) -> list[HbaRule]:
    """Return the records of pg_hba.conf in order, unless they are withheld. This requires ``Server.can_read_hba``."""
    query = _RULES.format(databases="database", users="user_name", position="line_number")
    if connection.info.server_version >= 160000:
        query = _RULES.format(
            databases=_EXPANDED.format(names="database", catalog="pg_database", column="datname"),
            users=_EXPANDED.format(names="user_name", catalog="pg_roles", column="rolname"),
            position="rule_number",
        )
    rows = fetch_optional(connection, (query, ())) or ()

    rules = []
    for connection_type, databases, users, address, netmask, method, options in rows:
        client = (connection_type, address, netmask)
        rules.append(HbaRule(frozenset(databases), frozenset(users), client, (method, *(options or ()))))
    return rules
