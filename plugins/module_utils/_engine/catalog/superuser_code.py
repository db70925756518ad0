# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read which functions and views use the privileges of their owner."""

from __future__ import annotations

from ..common.driver import Connection
from ..db.queries import EXPLODED, AclDecoder, fetch
from ..model.code_use import OwnerCode, ViewSource

_DEFINERS = "SELECT oid::int8 FROM pg_proc WHERE oid = ANY(%s::oid[]) AND prosecdef"

# The relations behind a view are taken from its parse tree, because pg_depend omits system catalogs. An alias can
# produce a false match.
_VIEWS = f"""
WITH views AS MATERIALIZED (
    SELECT c.oid, ARRAY(SELECT DISTINCT substring(part FROM '^[0-9]+ ')::oid
                        FROM unnest((string_to_array(w.ev_action::text, ':relid '))[2:]) AS part) AS used
    FROM pg_class AS c
    JOIN pg_rewrite AS w ON w.ev_class = c.oid AND w.rulename = '_RETURN'
    WHERE c.oid = ANY(%s::oid[])
      AND NOT EXISTS (SELECT FROM pg_options_to_table(c.reloptions)
                      WHERE option_name = 'security_invoker' AND option_value::bool)
)
SELECT v.oid::int8, t.oid::int8, t.relrowsecurity,
       {EXPLODED.format(acl="coalesce(t.relacl, acldefault('r', t.relowner))")}
FROM views AS v
CROSS JOIN unnest(v.used) AS u(oid)
JOIN pg_class AS t ON t.oid = u.oid
WHERE t.oid <> v.oid
"""


def read_owner_code(connection: Connection, oids: list[int]) -> OwnerCode:
    """Return which of these functions and views use the privileges of their owner, in one round trip."""
    definers, rows = fetch(connection, [(_DEFINERS, (oids,)), (_VIEWS, (oids,))])
    decode_acl = AclDecoder()
    views: dict[int, list[ViewSource]] = {}
    for view, relation, row_security, acl in rows:
        views.setdefault(view, []).append(ViewSource(relation, row_security, decode_acl(acl)))
    return OwnerCode(frozenset(oid for (oid,) in definers), views)
