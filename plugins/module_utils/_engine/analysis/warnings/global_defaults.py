# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Report undeclared global default privileges by their effect on the managed schemas."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace

from ...access.grants import Grants
from ...common.display_names import quote_name, quote_role
from ...common.findings import Finding, join_names
from ...common.privileges import KINDS, PUBLIC_OID, sort_privileges
from ...common.yaml_text import format_value
from ...model.changes import Plan, RevokeDefault
from ...model.snapshot import Snapshot
from ...planner.diff.filters import GLOBAL_DEFAULT


def report_global_defaults(plan: Plan, after: Snapshot, managed: Collection[str]) -> Plan:
    """Return the plan with a note for each skipped global default whose owner can create objects in a managed schema.

    A run does not revoke such a default, because it applies to unmanaged schemas as well.
    """
    grants = None
    notes = []
    skipped = list(plan.skipped)
    for position, item in enumerate(skipped):
        change = item.change
        if item.reason != "unmanaged_default" or not isinstance(change, RevokeDefault) or change.schema is not None:
            continue
        if item.drift:
            continue  # It has a note already.
        grants = grants or Grants(replace(after, groups=()))
        schemas = sorted(
            name
            for name, schema in grants.schemas.items()
            if name in managed and grants.is_granted(change.owner.oid, schema, "CREATE")
        )
        if schemas and change.kind in KINDS and KINDS[change.kind].in_schema:
            notes.append(_describe(change, schemas))
            skipped[position] = replace(item, reason=GLOBAL_DEFAULT)
    return replace(plan, skipped=tuple(skipped), findings=(*notes, *plan.findings))


def _describe(change: RevokeDefault, schemas: list[str]) -> Finding:
    grantee = change.grantee.name
    privileges = sort_privileges(change.privileges, change.kind)
    access = ", ".join(privileges)
    removal: dict[str, object] = {"state": "absent"}
    if change.option_only:
        access = f"the grant option for {access}"
        removal = {"with_grant_option": False}
    entry = {
        "owner": change.owner.name,
        "grant": [{"role": grantee, "privileges": list(privileges), "on_type": change.kind, **removal}],
    }
    message = (
        f"{grantee if change.grantee.oid == PUBLIC_OID else quote_role(grantee)} gets {access} "
        f"on all future {change.kind}s in {join_names([quote_name(name) for name in schemas])} "
        f"(created by {quote_role(change.owner.name)}), from an undeclared global default privilege"
    )
    hint = f"To remove it from all schemas, add to default_privileges: {format_value(entry)}"
    return replace(Finding.info("global_default", message, roles=[grantee], objects=schemas), hint=hint)
