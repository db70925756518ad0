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
from collections.abc import Container
from dataclasses import replace

from ...access.grants import Grants
from ...access.object_lookup import ObjectLookup
from ...access.role_sets import AFTER_SELF_GRANT
from ...common.findings import INFO, Finding, join_names
from ...model.snapshot import Snapshot


def report_remaining_triggers(before: Snapshot, after: Snapshot, schemas: Container[str]) -> list[Finding]:
    """Return a finding for each function that fires on tables in these schemas where its owner cannot create triggers.

    It is a warning if the plan brings this about, and otherwise a note. Functions that no login can replace are
    ignored.
    """
    remaining = _warn_about_triggers(after, schemas)
    existing = set(remaining if before is after or not remaining else _warn_about_triggers(before, schemas))
    return [replace(finding, severity=INFO) if finding in existing else finding for finding in remaining]


def _warn_about_triggers(state: Snapshot, schemas: Container[str]) -> list[Finding]:
    if not state.triggers:
        return []
    grants = Grants(state)
    lookup = ObjectLookup(grants)
    active_roles = {role.oid for role in state.roles.values() if role.login} | {row.group for row in state.memberships}
    drops: dict[tuple[str, str], list[str]] = defaultdict(list)
    for trigger in state.triggers:
        table = lookup.find_relation(trigger.table)
        if trigger.author not in active_roles or table is None or table.key.schema not in schemas:
            continue
        if not grants.find_granted(AFTER_SELF_GRANT, table.group, "TRIGGER") & grants.roles.bits[trigger.author]:
            drops[state.ref(trigger.author).name, trigger.function].append(trigger.label)

    warnings = []
    for (author_name, function), labels in sorted(drops.items()):
        warnings.append(
            Finding.warning(
                "trigger_remains",
                f'trigger function {function} of role "{author_name}" fires on tables where that role lacks the '
                f"TRIGGER privilege. If this is not intended, drop: {join_names(sorted(labels), comma='; ')}",
                roles=[author_name],
                objects=[f"trigger {label}" for label in sorted(labels)],
            )
        )
    return warnings
