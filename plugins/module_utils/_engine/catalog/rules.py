# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The SQL that defines which relations a view or another rule uses, and with whose privileges.

Each fragment expects ``pg_rewrite AS r``, joined with the rule's relation as ``pg_class AS c``.
"""

from __future__ import annotations

#: Whether the relation is a view with ``security_invoker``. CASE keeps other options from being cast.
SECURITY_INVOKER = """EXISTS (
    SELECT FROM pg_options_to_table(c.reloptions)
    WHERE CASE option_name WHEN 'security_invoker' THEN option_value::bool END
)"""

#: Whether the rule's relations are checked against the current user instead of the owner. ``security_invoker`` affects
#: only a view's query, and not its other rules (RelationBuildRuleLock in relcache.c).
CHECKS_INVOKER = f"(r.ev_type = '1' AND {SECURITY_INVOKER})"

#: Joins ``pg_depend AS d`` for the relations and columns that the rule may use. It includes those that only appear as
#: constants, and omits system catalogs.
MENTIONS = "d.classid = 'pg_rewrite'::regclass AND d.objid = r.oid AND d.refclassid = 'pg_class'::regclass"

#: A FROM item with each ``part`` of the rule's query tree that starts with the OID of a relation in a range table. A
#: name cannot pass for one, because the tree escapes its spaces and never has a number after it.
RANGE_TABLE_PARTS = "unnest((string_to_array(r.ev_action::text, ':relid '))[2:]) AS part WHERE left(part, 1) ~ '[1-9]'"

#: The OIDs of these relations, including system catalogs, with repetitions. The outermost query's come first.
SOURCES = f"ARRAY(SELECT split_part(part, ' ', 1)::oid FROM {RANGE_TABLE_PARTS})"
