# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find out which functions and views let other roles do more than they can do themselves."""

from __future__ import annotations

from collections.abc import Mapping, Set
from typing import NamedTuple

from ..common.driver import Connection
from ..common.privileges import PUBLIC_OID
from ..db.queries import fetch

_DEFINERS = "SELECT oid::int8 FROM pg_proc WHERE oid = ANY(%s::oid[]) AND prosecdef"

# The relations behind a view are in its parse tree, because pg_depend leaves out PostgreSQL's own. Any alias can look
# like them.
_VIEWS = """
WITH views AS MATERIALIZED (
    SELECT c.oid, ARRAY(SELECT DISTINCT substring(part FROM '^[0-9]+ ')::oid
                        FROM unnest((string_to_array(w.ev_action::text, ':relid '))[2:]) AS part) AS used
    FROM pg_class AS c
    JOIN pg_rewrite AS w ON w.ev_class = c.oid AND w.rulename = '_RETURN'
    WHERE c.oid = ANY(%s::oid[])
      AND NOT EXISTS (SELECT FROM pg_options_to_table(c.reloptions)
                      WHERE option_name = 'security_invoker' AND option_value::bool)
)
SELECT v.oid::int8, r.role::int8, array_agg(t.oid::int8), bool_or(t.relrowsecurity)
FROM views AS v
CROSS JOIN unnest(%s::oid[]) AS r(role)
CROSS JOIN unnest(v.used) AS u(oid)
JOIN pg_class AS t ON t.oid = u.oid
WHERE t.oid <> v.oid AND (t.relrowsecurity OR NOT has_table_privilege(r.role, t.oid, 'SELECT'))
GROUP BY v.oid, r.role
"""


class SuperuserCode(NamedTuple):
    """A view or function of a superuser. ``label``: its name with the schema."""

    kind: str
    oid: int
    label: str
    owner: int


def read_risky_users(
    connection: Connection,
    users: Mapping[SuperuserCode, Set[int]],
    granted: Mapping[int, Set[int]],
) -> dict[SuperuserCode, Set[int]]:
    """Return the code that lets its users do more than they can do themselves, with these users: SECURITY DEFINER
    functions, and views of relations that a user cannot read, or only under row-level security. One round trip.

    ``granted``: the relations that the plan lets each role read.
    """
    # A role that the plan creates can do what PUBLIC can.
    roles = {max(user, PUBLIC_OID) for oids in users.values() for user in oids}
    oids = [code.oid for code in users]
    definers, views = fetch(connection, [(_DEFINERS, (oids,)), (_VIEWS, (oids, sorted(roles)))])
    definer_oids = {oid for (oid,) in definers}
    unreadable = {(view, role): (set(relations), secured) for view, role, relations, secured in views}

    def is_risky(code: SuperuserCode, user: int) -> bool:
        if code.kind == "function":
            return code.oid in definer_oids
        relations, secured = unreadable.get((code.oid, max(user, PUBLIC_OID)), (set(), False))
        return secured or not relations <= granted.get(user, set()) | granted.get(PUBLIC_OID, set())

    risky = {code: frozenset(user for user in oids if is_risky(code, user)) for code, oids in users.items()}
    return {code: oids for code, oids in risky.items() if oids}
