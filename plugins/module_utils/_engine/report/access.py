# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Collect the content of the HTML report: every role's access, the statements and the remaining differences."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from operator import itemgetter
from typing import Any

from ..access.effective import EffectiveAccess
from ..access.role_sets import list_bits
from ..common.grouping import group_by
from ..common.nested import as_list
from ..common.privileges import ACCESS_ATTRIBUTES, is_system_schema, sort_privileges
from ..explain.model import GAINED, LOST, UNCHANGED, ComparedRole, Explanation
from ..explain.overview import AccessOverview
from ..model.changes import Grant, Revoke, SkippedEntry
from ..model.policy import Policy
from ..model.roles import Role, RoleRef
from ..model.snapshot import Snapshot
from ..output.counts import count_suppressed
from ..output.outcome import Outcome
from ..output.reasons import list_reasons
from ..planner.sql.order import format_sql
from .logins import find_connecting_logins, format_expiry, get_password_expiry
from .objects import ObjectIndex

Item = dict[str, Any]


def collect_access(
    outcome: Outcome,
    overview: AccessOverview,
    policy: Policy,
    backlog: Sequence[Mapping[str, Any]],
    current: Snapshot,
) -> dict[str, Any]:
    """Return the data for the HTML report as JSON data in a stable order. No list in it is shortened.

    Args:
        outcome: The main transaction.
        overview: The access of all roles before and after its plan.
        policy: The compiled manifest.
        backlog: The complete entries from ``list_backlog``.
        current: The database as it is now, which is before or after the plan.
    """
    index = ObjectIndex()
    index.add_all(compared for compared in overview.objects if _is_user_object(compared.kind, compared.schema))
    privileges = _list_privileges(overview.privileges, index)
    memberships = [{**option._asdict(), "until": format_expiry(option.until)} for option in overview.memberships]
    return {
        "database": outcome.server.database,
        "version": outcome.server.full_version,
        "executor": outcome.snapshot.ref(outcome.server.current_user).name,
        "roles": _list_roles(overview, policy, current),
        "reasons": list(policy.reasons.items()),
        "privileges": privileges,
        "memberships": memberships,
        **index.to_data(overview.before.code_use),
        "matrix": [cell._asdict() for cell in overview.matrix.cells],
        "matrix_has_members": overview.matrix.has_members,
        "statements": _list_statements(outcome),
        "backlog": list(map(_describe_backlog_entry, backlog)),
        "backlog_counts": list(count_suppressed(outcome.plan.suppressed).items()),
        "skipped_changes": _list_skipped_changes(outcome),
    }


def _is_user_object(kind: str, schema: str | None) -> bool:
    return kind != "schema" and schema is not None and not is_system_schema(schema)


def _list_roles(overview: AccessOverview, policy: Policy, current: Snapshot) -> list[Item]:
    connecting_before = _list_connecting(overview.before)
    connecting_after = _list_connecting(overview.after)
    items = []
    for role in overview.roles:
        row = _find_role(role.name, (current, overview.after.state, overview.before.state))
        item = _describe_role(role, row, policy)
        item["until"] = format_expiry(overview.role_expiries.get(role.name))
        item["connects"] = [role.name in connecting_before, role.name in connecting_after]
        items.append(item)
    return items


def _list_connecting(access: EffectiveAccess) -> set[str]:
    return {access.roles.names[number] for number in list_bits(find_connecting_logins(access))}


def _describe_role(compared: ComparedRole, role: Role | None, policy: Policy) -> Item:
    item: Item = {
        "name": compared.name,
        "plan": UNCHANGED,
        "attributes": [],
        "comment": None,
        "entry": None,
        "profile": None,
        "schema": None,
        "valid_until": None,
    }
    if compared.after is None:
        item["plan"] = LOST
    elif compared.before is None:
        item["plan"] = GAINED

    if role is not None:
        item["attributes"] = [name.upper() for name in ACCESS_ATTRIBUTES if getattr(role, name)]
        item["comment"] = role.comment
        item["valid_until"] = format_expiry(get_password_expiry(role))

    declared = policy.roles.get(compared.name)
    if declared is not None:
        item.update(entry=declared.source, profile=declared.profile, schema=declared.schema)
    return item


def _find_role(name: str, states: Iterable[Snapshot]) -> Role | None:
    """Return a role from the first snapshot that has it. PUBLIC is in none."""
    for state in states:
        oid = state.role_oid(name)
        if oid is not None and oid in state.roles:
            return state.roles[oid]
    return None


def _list_privileges(explanations: Iterable[Explanation], index: ObjectIndex) -> list[Item]:
    """Return an item for each group of explanations that differ only in the privilege."""
    # A chain that leads to a superuser follows from the memberships.
    own = [explanation for explanation in explanations if not explanation.held.via]
    items = []
    for first, group in group_by(own, _without_privilege).items():
        held = first.held
        objects = None
        if first.objects:
            objects = index.add_list(held.kind, held.schema, first.objects)
        item = {
            "role": held.role,
            "kind": held.kind,
            "objects": objects,
            "columns": first.columns,
            "privileges": [explanation.held.privilege for explanation in group],
            "grant_option": held.grant_option,
            "source": held.source,
            "status": held.status,
            "entry": held.entry,
            "until": format_expiry(held.until),
            "plan": held.plan,
        }
        items.append(item)
    return items


def _without_privilege(explanation: Explanation) -> Explanation:
    return explanation._replace(held=explanation.held._replace(privilege=""))


def _list_statements(outcome: Outcome) -> list[Item]:
    # Statements that an earlier attempt committed in another database have no changes here.
    changes_by_sql = {statement.text: statement.changes for statement in outcome.statements}
    statements = []
    for sql in outcome.sql:
        reasons = list_reasons(changes_by_sql.get(sql, ()), brief=False)
        statements.append({"sql": sql, "reasons": list(reasons)})
    return statements


def _describe_backlog_entry(entry: Mapping[str, Any]) -> Item:
    """Flatten an entry of ``grants`` or ``default_privileges``."""
    if "grant" in entry:
        grant = entry["grant"][0]
        target = {"type": grant["on_type"], "schema": entry.get("schema")}
    else:
        grant = entry
        target = {**entry["object"], "columns": entry.get("columns")}
    return {
        "role": grant["role"],
        "target": _describe_target(target),
        "privileges": grant["privileges"],
        "grant_option": grant.get("with_grant_option", False),
    }


def _list_skipped_changes(outcome: Outcome) -> list[Item]:
    """Return an item for each skipped change, with all of its objects."""
    items = []
    for skipped in outcome.plan.skipped:
        change = skipped.change
        if isinstance(change, (Grant, Revoke)):
            role: RoleRef | None = change.grantee
            kind = change.target.kind
            names = [item.label for item in change.target.objects]
            target: Item = {
                "type": kind,
                "schema": change.target.schema,
                "name": names,
                "columns": [*change.target.columns],
            }
        else:
            role, kind, schema, name = change.get_subject()
            target = {"type": kind, "schema": schema, "name": name}
        item = {
            "reason": skipped.reason,
            "role": role.name if role else "",
            "change": change.result_name,
            "target": _describe_target(target),
            "privileges": sort_privileges(change.privileges, kind),
            "sql": "" if isinstance(change, SkippedEntry) else format_sql(change),
        }
        items.append(item)
    return sorted(items, key=itemgetter("role", "sql"))


def _describe_target(target: Mapping[str, Any]) -> Item:
    """Describe objects with lists throughout. Future objects have no names."""
    return {
        "type": target["type"],
        "schemas": as_list(target.get("schema")),
        "names": as_list(target.get("name")),
        "columns": as_list(target.get("columns")),
    }
