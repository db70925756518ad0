# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Adapt a plan's statements to a script, which may run long after its plan, or only in part.

An apply verifies before it commits that a retired role has acquired nothing. A script has no such step.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from ...common.driver import sql
from ...common.grouping import select
from ...model.changes import Change, DropOwned, ReassignOwned
from ...model.dependencies import COUNT_DROPPED
from ...model.quoting import compose, to_text
from ...model.session_settings import PIN_SEARCH_PATH
from ...model.statement import Statement
from .order import compose_statements

#: Runs DROP OWNED unless it would drop an object. It relies on no other statement, and names the role instead of its
#: OID, so that it is also safe in the wrong cluster. ELSE keeps it invalid for a client that splits at every semicolon.
#: No lock keeps another session from committing an object after the first check, so the second undoes such a drop.
_UNLESS_OWNER = (
    f"DECLARE dropped numeric; BEGIN {PIN_SEARCH_PATH}; dropped := ({COUNT_DROPPED});"
    " IF EXISTS (SELECT FROM pg_shdepend JOIN pg_database AS d ON d.oid = dbid"
    " WHERE datname = current_database() AND refclassid = 'pg_authid'::regclass AND refobjid = quote_ident({})::regrole"
    " AND deptype = 'o' AND classid NOT IN ('pg_default_acl'::regclass, 'pg_user_mapping'::regclass))"
    " THEN RAISE 'the retired role still owns objects, so plan again'; ELSE {}; END IF;"
    f" IF dropped < ({COUNT_DROPPED})"
    " THEN RAISE 'an object would be dropped, so plan again, or disable the event trigger that drops it'; END IF; END"
)

_BLOCK_COMMENT = "-- This block revokes the role's privileges. If the role still owns objects, it fails and drops none."


def list_destructive(changes: Sequence[Change]) -> list[DropOwned]:
    """Return each DROP OWNED that is meant to drop objects, so that its block would fail."""
    return [drop for drop in select(changes, DropOwned) if drop.destroys_data]


def adapt_to_script(statements: Iterable[Statement]) -> Iterator[Statement]:
    """Yield the statements with each DROP OWNED in a block, and without REASSIGN OWNED for roles that own nothing."""
    for statement in statements:
        reassignments = select(statement.changes, ReassignOwned)
        needed = [change for change in reassignments if change.owns_objects]
        if needed != reassignments:
            # No rule for new owners has been applied to a role without objects.
            yield from compose_statements(needed, {}, version=0)
        elif drops := select(statement.changes, DropOwned):
            body = to_text(compose(_UNLESS_OWNER, sql.Literal(drops[0].role.name), sql.SQL(statement.text)))
            tag = "$$"
            while tag in body:
                tag = f"$_{tag[1:]}"
            yield statement._replace(text=f"DO {tag}{body}{tag}")
        else:
            yield statement


def explain_block(text: str) -> list[str]:
    """Return the comment lines that precede a statement from ``adapt_to_script``. Only a block has any."""
    return [_BLOCK_COMMENT] if text.startswith("DO $") else []
