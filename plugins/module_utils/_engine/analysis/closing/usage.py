# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the declared privileges that ``state: absent`` makes unusable, because they need a USAGE that it revokes."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace

from ...access.grants import GroupKey
from ...common.findings import INFO, Finding, join_names, sort_findings
from ...common.grouping import select
from ...model.changes import Grant
from ...planner.decision import Decision
from ..warnings.entries import name_object
from .openings import Acls, Sides

_HINT = "If the role needs them, take USAGE out of that entry."


def report_unusable_privileges(decision: Decision, sides: Sides) -> list[Finding]:
    """Return a finding for each role that lacks a USAGE which its entries imply.

    It is a warning in the plan that revokes the USAGE or grants the privileges, and a note afterward.
    """
    compared = decision.differences.comparison.compared
    if not any(wanted.canceled for each in compared for wanted in each.subset.declared.grantees.values()):
        return []
    absent = {entry.source for entry in decision.desired.grants if entry.is_absent}
    gaining = {(grant.grantee.oid, grant.target.schema) for grant in select(decision.plan.changes, Grant)}

    labels: dict[tuple[str, tuple[str, ...], bool], list[str]] = defaultdict(list)
    for group, schema, subset in compared:
        key = GroupKey(group.kind, schema)
        for grantee, wanted in subset.declared.grantees.items():
            role = sides.after.roles.bits.get(grantee, 0)
            for item in (subset.objects or group.members.objects()) if wanted.canceled else ():
                if not role & Acls.look_up(sides.after, key, item.oid).find_users("USAGE"):
                    could_use = role & Acls.look_up(sides.before, key, item.oid).find_users("USAGE")
                    is_new = bool(could_use) or (grantee, schema or item.name) in gaining
                    name = decision.after.ref(grantee).name
                    labels[name, wanted.list_sources(["USAGE"]), is_new].append(
                        name_object(group.kind, schema, item, None)
                    )

    findings = []
    for (name, sources, is_new), objects in labels.items():
        needing, revoking = ([each for each in sources if (each in absent) == is_absent] for is_absent in (False, True))
        message = (
            f'the privileges of "{name}" in {join_names(needing)} need USAGE on {join_names(sorted(objects))}, '
            f"which {join_names(revoking)} revokes"
        )
        warning = Finding.warning("privilege_unusable", message, roles=[name], objects=sorted(objects), hint=_HINT)
        findings.append(warning if is_new else replace(warning, severity=INFO, hint=None))
    return sort_findings(findings)
