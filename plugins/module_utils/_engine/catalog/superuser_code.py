# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the superuser-owned functions and views through which other roles gain privileges."""

from __future__ import annotations

from collections.abc import Mapping, Set
from typing import NamedTuple

from ..common.driver import Connection
from ..common.privileges import PUBLIC_OID
from ..db.queries import fetch

_DEFINERS = "SELECT oid::int8 FROM pg_proc WHERE oid = ANY(%s::oid[]) AND prosecdef"

# The relations behind a view are taken from its parse tree, because pg_depend omits system catalogs. An alias can
# produce a false match.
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
    """A view or function that a superuser owns.

    Attributes:
        kind: ``view`` or ``function``.
        oid: The OID of the object.
        label: Its schema-qualified name.
        owner: The OID of the superuser.
    """

    kind: str
    oid: int
    label: str
    owner: int


def read_risky_users(
    connection: Connection,
    users: Mapping[SuperuserCode, Set[int]],
    granted: Mapping[int, Set[int]],
) -> dict[SuperuserCode, Set[int]]:
    """Return the roles that gain privileges through each object, in one round trip.

    That applies to all users of a SECURITY DEFINER function. It applies to the user of a view if an underlying
    relation has row-level security, or if the user cannot read that relation directly.

    Args:
        connection: A connection with an open transaction.
        users: The OIDs of the roles that can use each object.
        granted: The relations on which the plan grants SELECT, by role.
    """
    roles: set[int] = set()
    for code_users in users.values():
        roles.update(map(_get_existing_role, code_users))
    oids = [code.oid for code in users]
    definer_rows, view_rows = fetch(connection, [(_DEFINERS, (oids,)), (_VIEWS, (oids, sorted(roles)))])
    definers = {oid for (oid,) in definer_rows}
    restricted = {}
    for view, role, relations, has_row_security in view_rows:
        restricted[view, role] = (set(relations), has_row_security)

    def gains_privileges(code: SuperuserCode, user: int) -> bool:
        if code.kind == "function":
            return code.oid in definers
        relations, has_row_security = restricted.get((code.oid, _get_existing_role(user)), (set(), False))
        readable = granted.get(user, set()) | granted.get(PUBLIC_OID, set())
        return has_row_security or not relations <= readable

    risky: dict[SuperuserCode, Set[int]] = {}
    for code, code_users in users.items():
        gaining = frozenset(user for user in code_users if gains_privileges(code, user))
        if gaining:
            risky[code] = gaining
    return risky


def _get_existing_role(oid: int) -> int:
    """Substitute PUBLIC for a role that the plan creates, which has a negative OID and no privileges of its own."""
    return max(oid, PUBLIC_OID)
