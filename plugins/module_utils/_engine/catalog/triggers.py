# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Read the triggers that run one role's function on another role's table."""

from __future__ import annotations

from collections.abc import Sequence

from ..db.queries import Reader
from ..model.objects import Trigger

# Triggers that partitions inherit are represented by the trigger on the partitioned table.
_TRIGGERS = """
SELECT p.proowner::int8, p.oid::regprocedure::text, c.oid::int8,
       quote_ident(t.tgname) || ' ON ' || c.oid::regclass, p.oid::int8
FROM pg_trigger AS t
JOIN pg_class AS c ON c.oid = t.tgrelid
JOIN pg_proc AS p ON p.oid = t.tgfoid
WHERE NOT t.tgisinternal AND t.tgenabled <> 'D' AND t.tgparentid = 0 AND c.relnamespace = ANY(%s::oid[])
  AND p.proowner <> c.relowner AND p.proowner NOT IN (SELECT oid FROM pg_roles WHERE rolsuper)
ORDER BY 4
"""


def query_triggers(schemas: Sequence[int]) -> Reader[tuple[Trigger, ...]]:
    """Return the triggers in these schemas whose function belongs to neither the table's owner nor a superuser."""
    if not schemas:
        return ()
    (rows,) = yield [(_TRIGGERS, (list(schemas),))]
    return tuple(Trigger(*row) for row in rows)
