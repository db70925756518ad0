# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the sessions, code and foreign keys that rely on the privileges of roles."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from ..common.driver import Connection
from ..db.queries import fetch
from ..model.object_id import ObjectId

_SESSIONS = """
SELECT usesysid::int8, bool_or(datname = current_database()) FROM pg_stat_activity
WHERE usesysid IS NOT NULL AND pid <> pg_backend_pid()
GROUP BY usesysid
"""

# The objects of one catalog that the plan transfers, with their new owners.
_TRANSFERS = "LEFT JOIN unnest(%s::oid[], %s::int8[]) AS transfer(object, owner)"

# SECURITY DEFINER routines and rules run with their owner's privileges. code_use.py covers the queries of views.
_DEFINER_ROUTINES = f"""
SELECT DISTINCT ON (1) coalesce(transfer.owner, proowner::int8), oid::regprocedure::text
FROM pg_proc {_TRANSFERS} ON transfer.object = oid
WHERE prosecdef AND oid >= 16384
ORDER BY 1, 2
"""

_RULE_TABLES = f"""
SELECT DISTINCT ON (1) coalesce(transfer.owner, relowner::int8), oid::regclass::text
FROM pg_class {_TRANSFERS} ON transfer.object = oid
WHERE oid >= 16384 AND oid IN (SELECT ev_class FROM pg_rewrite WHERE ev_type <> '1')
ORDER BY 1, 2
"""

# The server checks a foreign key by querying each table as its owner, who therefore needs USAGE on the schema.
_KEY_OWNERS = f"""
SELECT DISTINCT coalesce(transfer.owner, c.relowner::int8), n.nspname FROM pg_constraint AS f
CROSS JOIN unnest(ARRAY[f.conrelid, f.confrelid]) AS t(oid)
JOIN pg_class AS c ON c.oid = t.oid JOIN pg_namespace AS n ON n.oid = c.relnamespace
{_TRANSFERS} ON transfer.object = c.oid
WHERE f.contype = 'f'
"""


class RoleUsage(NamedTuple):
    """Evidence that roles are in use. Roles are identified by OID.

    Attributes:
        sessions: For each connected role, whether one of its sessions is in this database.
        routines: For each owner of SECURITY DEFINER routines, the signature of one of them.
        foreign_key_owners: The owner and the schema name of each table that takes part in a foreign key.
        rule_tables: For each owner of relations with rules, the name of one of them.
    """

    sessions: Mapping[int, bool]
    routines: Mapping[int, str]
    foreign_key_owners: Sequence[tuple[int, str]]
    rule_tables: Mapping[int, str]


def read_role_usage(connection: Connection, new_owners: Mapping[ObjectId, int]) -> RoleUsage:
    """Return the sessions, code and foreign keys that rely on the privileges of roles, in one round trip.

    Args:
        connection: A connection with an open transaction.
        new_owners: The new owner of each object that the plan transfers.
    """
    functions = _list_transfers(new_owners, "pg_proc")
    relations = _list_transfers(new_owners, "pg_class")
    sessions, routines, key_owners, rule_tables = fetch(
        connection,
        [(_SESSIONS, ()), (_DEFINER_ROUTINES, functions), (_KEY_OWNERS, relations), (_RULE_TABLES, relations)],
    )
    return RoleUsage(dict(sessions), dict(routines), key_owners, dict(rule_tables))


def _list_transfers(new_owners: Mapping[ObjectId, int], catalog: str) -> tuple[list[int], list[int]]:
    """Return the parameters of ``_TRANSFERS``."""
    owners = {object_id.oid: owner for object_id, owner in new_owners.items() if object_id.catalog == catalog}
    return list(owners), list(owners.values())
