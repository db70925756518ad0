# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find triggers that keep running although their function's owner has no TRIGGER privilege on the table.

Revoking TRIGGER does not drop existing triggers. A trigger function sees every new row, runs with the privileges of the
role that writes it, and can be replaced by its owner at any time.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence

from ...common.findings import Finding, join_names
from ...common.grouping import select
from ...common.privileges import PUBLIC_OID
from ...model.changes import Change, DropRole
from ...model.snapshot import Snapshot
from ..diff.scope import Scope
from .permissions.authority import Authority
from .remaining_acls import RevokedEntries, find_granted_rows


def warn_about_remaining_triggers(state: Snapshot, scope: Scope, changes: Sequence[Change]) -> list[Finding]:
    """Return a warning for each function that fires on managed tables where its owner cannot create triggers.

    Functions that no login can replace are ignored.
    """
    authority = Authority(state, changes)
    revoked = RevokedEntries(changes)
    granted = find_granted_rows(changes)
    active_roles = _find_active_roles(state, changes)

    drops: dict[tuple[str, str], list[str]] = defaultdict(list)
    for trigger in state.triggers:
        author = trigger.author
        if author not in active_roles or authority.is_superuser(author):
            continue
        if state.schemas[trigger.schema].name not in scope.schemas:
            continue
        rows = (trigger.rows - revoked.find("pg_class", trigger.table)) | granted["pg_class", trigger.table]
        holders = {grantee for grantee, privilege, _grantor in rows if privilege == "TRIGGER"}
        holders.add(trigger.owner)
        if PUBLIC_OID not in holders and holders.isdisjoint(authority.find_groups(author)):
            drops[state.ref(author).name, trigger.function].append(trigger.label)

    warnings = []
    for (author_name, function), labels in sorted(drops.items()):
        statements = [f"DROP TRIGGER {label}" for label in labels]
        warnings.append(
            Finding.warning(
                "trigger_remains",
                f'trigger function {function} of role "{author_name}" fires on tables where that role lacks the '
                f"TRIGGER privilege. If this is not intended, run: {join_names(sorted(statements), comma='; ')}",
                roles=[author_name],
                objects=[f"trigger {label}" for label in sorted(labels)],
            )
        )
    return warnings


def _find_active_roles(state: Snapshot, changes: Sequence[Change]) -> set[int]:
    """Return the roles that can log in or have members, except those that the plan drops."""
    logins = {role.oid for role in state.roles.values() if role.login}
    groups = {row.group for row in state.memberships}
    dropped = {change.role.oid for change in select(changes, DropRole)}
    return (logins | groups) - dropped
