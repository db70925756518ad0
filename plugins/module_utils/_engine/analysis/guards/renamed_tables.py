# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Keep a view that has taken the name of a renamed table from turning the rename into a revocation.

The manifest's entry then names the view, so ``planner/diff/privileges/renames.py`` finds no missing name.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence

from ...access.effective import EffectiveAccess
from ...access.role_sets import IMMEDIATE
from ...common.findings import Finding, join_names
from ...common.grouping import select
from ...model.changes import Change, Revoke

_HINT = "If the table is still in use, list both names. Otherwise, approve the plan as check mode shows."


def list_undeclared_revokes(changes: Sequence[Change]) -> list[Revoke]:
    """Return the revocations on tables and sequences that no entry or record asks for."""
    return [
        each
        for each in select(changes, Revoke)
        if each.target.kind in ("table", "sequence")
        and not (each.explicit or each.exclusive or each.compensating or each.entry_expired or each.record_expired)
    ]


def find_rename_guards(
    after: EffectiveAccess, revokes: Iterable[Revoke], renamed: Mapping[int, tuple[int, int]]
) -> list[Finding]:
    """Return a problem for each renamed table on which a role loses a privilege that it is to have on the view.

    Args:
        after: The access after the plan.
        revokes: The result of ``list_undeclared_revokes``.
        renamed: The result of ``query_renamed_tables``.
    """
    losers: dict[tuple[str, str], set[str]] = defaultdict(set)
    for revoke in revokes:
        grantee = after.roles.bits.get(revoke.grantee.oid, 0)
        # INSERT on a table implies USAGE on its sequences, but INSERT on a view does not.
        privileges = {"INSERT"} if revoke.target.kind == "sequence" else revoke.privileges
        for oids in filter(None, (renamed.get(item.oid) for item in revoke.target.objects)):
            table, view = map(after.lookup.find_relation, oids)
            if table is None or view is None:
                continue
            # The revoke on some columns can make way for a grant on the whole table.
            lost = [
                each
                for each in privileges
                if not (revoke.target.columns and grantee & table.group.holders.get(each, 0))
            ]
            if any(grantee & after.lookup.find_permitted(IMMEDIATE, view, each) for each in lost):
                losers[table.label, view.label].add(revoke.grantee.name)

    guards = []
    for (table_name, view_name), names in sorted(losers.items()):
        roles = tuple(sorted(names))
        message = (
            f"{table_name} seems to have been renamed from {view_name}, which is now a view, "
            f"and {join_names(roles)} would lose privileges on the table or its sequences"
        )
        guards.append(Finding(roles=roles, objects=(table_name,), message=message, hint=_HINT, code="unsafe_plan"))
    return guards
