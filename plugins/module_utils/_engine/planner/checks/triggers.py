# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find triggers that stay although their author loses access.

A trigger stays when TRIGGER is revoked. Its function sees each new row and runs with the rights of the role that
writes, and its owner can replace it at any time.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence

from ...common.privileges import PUBLIC_OID
from ...common.problems import join_names
from ...model.changes import Change, DropRole
from ...model.snapshot import Snapshot
from ..diff.scope import Scope
from .drop_blockers import Revoked
from .new_owners import find_granted_rows
from .permissions.authority import Authority


def find_triggers_left(state: Snapshot, scope: Scope, changes: Sequence[Change]) -> list[str]:
    """Return a warning for each function that runs on managed tables although its owner cannot create triggers there.

    Functions that no login can replace do not count.
    """
    authority, revoked, granted = Authority(state, changes), Revoked(changes), find_granted_rows(changes)
    replaceable = {role.oid for role in state.roles.values() if role.login} | {row.group for row in state.memberships}
    replaceable -= {change.role.oid for change in changes if isinstance(change, DropRole)}
    drops: dict[tuple[str, str], list[str]] = defaultdict(list)
    for trigger in state.triggers:
        author = trigger.author
        if author not in replaceable or authority.is_superuser(author):
            continue
        rows = (trigger.rows - revoked.of("pg_class", trigger.table, None)) | granted["pg_class", trigger.table]
        holders = {grantee for grantee, privilege, _grantor in rows if privilege == "TRIGGER"} | {trigger.owner}
        managed = state.schemas[trigger.schema].name in scope.schemas
        if managed and holders.isdisjoint({PUBLIC_OID, *authority.find_groups(author)}):
            drops[state.ref(author).name, trigger.function].append(trigger.drop)
    return [
        f"function {function} of {author} runs when others write to tables on which {author} holds no TRIGGER. "
        f"Unless that is meant, run: {join_names(sorted(statements), comma='; ')}"
        for (author, function), statements in sorted(drops.items())
    ]
