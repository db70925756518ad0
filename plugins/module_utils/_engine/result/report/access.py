# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Collect the content of the HTML report: every role's access, the statements and the remaining differences."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any

from ...common.grouping import group_by
from ...common.names import describe_object
from ...common.nested import as_list
from ...common.problems import join_names, truncate_text
from ...explain.items import describe_source
from ...explain.matrix import EXTENTS, NO_SCHEMA, MatrixCell
from ...explain.model import EVERYTHING, GAINED, LOST, ROLE, UNCHANGED, ComparedRole, Explanation
from ...explain.overview import MAX_CHAINS, AccessOverview
from ...model.policy import Policy
from ...model.snapshot import Role, Snapshot
from ...model.statement import SHOWN
from ..counts import count_suppressed
from ..outcome import Outcome
from ..reasons import list_reasons
from ..skipped_changes import list_skipped_changes

#: The maximum length of each list in the data. The report says how many items were omitted.
LIMITS = {
    "privileges": MAX_CHAINS,
    "chains": MAX_CHAINS,
    "memberships": 60_000,
    "statements": 5_000,
    "backlog": 5_000,
    "skipped_changes": 5_000,
}

#: The keys of a matrix cell that hold sets of roles.
ROLE_SET_KEYS = ("role_sets_before", "role_sets_after")

#: The maximum length of a statement, in characters. A single one can name 500 objects.
_MAX_STATEMENT_LENGTH = 1_000

#: The kinds of objects whose names are all listed.
_FULLY_NAMED_KINDS = ("schema", "database")

_ATTRIBUTES = ("superuser", "createdb", "createrole", "replication", "bypassrls", "login")

Item = dict[str, Any]


def collect_access(
    outcome: Outcome, overview: AccessOverview, policy: Policy, backlog: Sequence[Mapping[str, Any]]
) -> dict[str, Any]:
    """Return the data for the HTML report. It has a stable order and no timestamp, so the report is reproducible.

    Args:
        outcome: The main transaction.
        overview: The access of all roles before and after its plan.
        policy: The compiled manifest.
        backlog: The complete entries from ``list_backlog``.

    Returns:
        JSON data. For each list in ``LIMITS``, ``counts`` has its length before truncation.
    """
    privileges = _group_privileges(overview.privileges)
    skipped = list_skipped_changes(outcome.plan.skipped, brief=True)
    chains = list(overview.chains)
    if len(chains) > LIMITS["chains"]:
        chains.sort(key=lambda chain: len(chain.via))

    return {
        "database": outcome.server.database,
        "version": outcome.server.full_version,
        "executor": outcome.snapshot.ref(outcome.server.current_user).name,
        "roles": [_describe_role(role, outcome.snapshot, overview.after, policy) for role in overview.roles],
        "privileges": list(map(_describe_privileges, privileges[: LIMITS["privileges"]])),
        "chains": [chain._asdict() for chain in chains[: LIMITS["chains"]]],
        "memberships": [option._asdict() for option in overview.memberships[: LIMITS["memberships"]]],
        "matrix": list(map(_describe_cell, overview.matrix)),
        "matrix_roles": list(overview.names),
        "statements": _list_statements(outcome),
        "backlog": list(map(_describe_backlog_entry, backlog[: LIMITS["backlog"]])),
        "backlog_counts": list(count_suppressed(outcome.plan.suppressed).items()),
        "skipped_changes": list(map(_describe_skipped_change, skipped.first(LIMITS["skipped_changes"]))),
        "counts": {
            "privileges": len(privileges) + overview.omitted["privileges"],
            "chains": len(chains) + overview.omitted["chains"],
            "memberships": len(overview.memberships),
            "statements": len(outcome.sql),
            "backlog": len(backlog),
            "skipped_changes": len(skipped),
        },
    }


def _describe_role(compared: ComparedRole, before: Snapshot, after: Snapshot, policy: Policy) -> Item:
    item: Item = {
        "name": compared.name,
        "plan": UNCHANGED,
        "attributes": [],
        "comment": None,
        "entry": None,
        "profile": None,
        "schema": None,
        "external": False,
        "additive": False,
    }
    if compared.after is None:
        item["plan"] = LOST
    elif compared.before is None:
        item["plan"] = GAINED

    role = _find_role(compared, before, after)
    if role is not None:
        item["attributes"] = [name.upper() for name in _ATTRIBUTES if getattr(role, name)]
        item["comment"] = role.comment

    declared = policy.roles.get(compared.name)
    if declared is not None:
        item.update(entry=declared.source, profile=declared.profile, schema=declared.schema)
        item.update(external=declared.external, additive=declared.additive)
    return item


def _find_role(compared: ComparedRole, before: Snapshot, after: Snapshot) -> Role | None:
    """Return a role as the plan leaves it, or as it was if the plan drops it. PUBLIC has no such row."""
    if compared.after is not None and compared.after in after.roles:
        return after.roles[compared.after]
    if compared.before is not None:
        return before.roles.get(compared.before)
    return None


def _group_privileges(explanations: Iterable[Explanation]) -> list[list[Explanation]]:
    """Group the explanations that differ only in the privilege.

    If there are too many groups, the most indirect memberships come last, so that they are omitted first.
    """
    groups = list(group_by(_split_memberships(explanations), _without_privilege).values())
    if len(groups) > LIMITS["privileges"]:
        groups.sort(key=lambda group: _measure_indirection(group[0]))
    return groups


def _split_memberships(explanations: Iterable[Explanation]) -> Iterator[Explanation]:
    """Yield the explanations, with a separate one for each group that a role is a member of."""
    for explanation in explanations:
        if explanation.held.kind != ROLE:
            yield explanation
            continue
        for group in explanation.objects:
            yield explanation._replace(objects=(group,))


def _without_privilege(explanation: Explanation) -> Explanation:
    return explanation._replace(held=explanation.held._replace(privilege=""))


def _measure_indirection(explanation: Explanation) -> int:
    if explanation.held.kind == ROLE:
        return len(explanation.held.via)
    return -1


def _describe_privileges(group: Sequence[Explanation]) -> Item:
    """Describe explanations that differ only in the privilege."""
    first = group[0]
    held = first.held
    names = [item.label for item in first.objects]
    label = join_names(names, most=SHOWN)
    if first.whole or held.kind == EVERYTHING:
        label = "*"
        names = []
    elif held.kind not in _FULLY_NAMED_KINDS:
        names = names[:SHOWN]
    return {
        "role": held.role,
        "object": describe_object(held.kind, held.schema, label, first.columns),
        "objects": names,
        "count": len(first.objects),
        "privileges": [explanation.held.privilege for explanation in group],
        **describe_source(held),
        "plan": held.plan,
    }


def _describe_cell(cell: MatrixCell) -> Item:
    """Describe a cell of the access matrix. Each set of roles is a hexadecimal bitmap over ``matrix_roles``."""
    item: Item = {"schema": None, "kind": cell.kind, "privilege": cell.privilege}
    if cell.schema != NO_SCHEMA:
        item["schema"] = cell.schema
    for key, role_sets in zip(ROLE_SET_KEYS, (cell.before, cell.after)):
        item[key] = dict(zip(EXTENTS, map(hex, role_sets)))
    return item


def _list_statements(outcome: Outcome) -> list[Item]:
    # Statements that an earlier attempt committed in another database have no changes here.
    changes_by_sql = {statement.text: statement.changes for statement in outcome.statements}
    statements = []
    for sql in outcome.sql[: LIMITS["statements"]]:
        reasons = list_reasons(changes_by_sql.get(sql, ()))
        statements.append({"sql": truncate_text(sql, _MAX_STATEMENT_LENGTH), "reasons": list(reasons)})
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
        "usage": entry["usage"],
    }


def _describe_skipped_change(item: Mapping[str, Any]) -> Item:
    return {
        "reason": item["reason"],
        "role": item["role"],
        "change": item["change"],
        "target": _describe_target(item["object"]),
        "privileges": item["privileges"],
        "sql": truncate_text(item["sql"], _MAX_STATEMENT_LENGTH),
    }


def _describe_target(target: Mapping[str, Any]) -> Item:
    """Describe objects with lists throughout. Future objects have no names."""
    names = as_list(target.get("name"))
    return {
        "type": target["type"],
        "schemas": as_list(target.get("schema")),
        "names": names[:SHOWN],
        "count": len(names),
        "columns": as_list(target.get("columns")),
    }
