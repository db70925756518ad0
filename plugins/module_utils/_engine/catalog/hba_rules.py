# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read pg_hba.conf, and find the logins whose authentication changes with their memberships (``+role``)."""

from __future__ import annotations

from ..common.driver import Connection
from ..db.queries import fetch
from ..model.snapshot import HbaRule

_READABLE = """
SELECT has_table_privilege('pg_hba_file_rules', 'SELECT') AND has_function_privilege('pg_hba_file_rules()', 'EXECUTE')
"""

_READABLE_BY_ROLE = """
SELECT has_table_privilege(role, 'pg_hba_file_rules', 'SELECT')
   AND has_function_privilege(role, 'pg_hba_file_rules()', 'EXECUTE')
FROM CAST(%s AS oid) AS role
"""

_RULES = """
SELECT type, database, user_name, address, netmask, auth_method, options FROM pg_hba_file_rules
WHERE error IS NULL AND database <> '{replication}' ORDER BY %s
"""


def are_hba_rules_hidden(connection: Connection, role: int) -> bool:
    """Return whether another role can read pg_hba.conf but the connected role cannot."""
    own, other = fetch(connection, [(_READABLE, ()), (_READABLE_BY_ROLE, (role,))])
    return bool(other[0][0] and not own[0][0])


def read_hba_rules(connection: Connection) -> list[HbaRule] | None:
    """Return the records of pg_hba.conf in order, or None if the admin login cannot read them.

    This takes two round trips, so call it only if a plan changes memberships.
    """
    (rows,) = fetch(connection, [(_READABLE, ())])
    if not rows[0][0]:
        return None
    sort_column = "rule_number" if connection.info.server_version >= 160000 else "line_number"
    (rows,) = fetch(connection, [(_RULES % sort_column, ())])

    rules = []
    for connection_type, databases, users, address, netmask, method, options in rows:
        client = (connection_type, address, netmask)
        rules.append(HbaRule(frozenset(databases), frozenset(users), client, (method, *(options or ()))))
    return rules
