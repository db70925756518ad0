# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The result of a successful run."""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from math import inf
from typing import Any, Callable

from ..common.failure import MAX_RESULT_SIZE
from ..common.grouping import group_by, select
from ..common.timestamps import format_timestamp
from ..explain.items import build_items
from ..model import changes as model
from ..model.changes import Grant, Plan, Revoke, RevokeDefault, count_privileges
from ..model.desired_state import TemporaryMembership
from ..model.options import PolicyOptions
from ..model.records import StoreStatus
from ..model.snapshot import Snapshot
from ..model.state_changes import RecordUsage, SetExpiry
from ..planner.diff.warnings import few
from ..planner.sql.digest import compute_digest
from ..summary.events import list_other_losses
from ..summary.lines import PlanLine
from ..summary.output import make_item, rank_importance, shorten_item
from ..summary.wording import describe
from .altered_roles import find_expiring_roles, list_altered_roles
from .backlog import list_backlog
from .difftext import write_diff
from .run_result import RunResult
from .skipped_changes import find_grouped_reasons, list_skipped_changes
from .state_changes import list_state_changes

#: The most characters that Ansible and the address add to a warning.
WARNED = 400

#: The most characters of the parts of a summary that are not plan lines, and of the keys around the facts.
_FRAME = 2_000

#: The most characters of the plan lines in a summary.
LONGEST_SUMMARY = 150_000

#: The keys that the facts repeat.
FACTS = ("changed", "sql", "suppressed_revokes", "suppressed_revoke_count")

#: The least characters of an object in these lists: a name with quotes, or the keys of an item.
SHORTEST = {"suppressed_revokes": 5, "skipped_changes": 90}


def count_suppressed(changes: Iterable[Revoke | RevokeDefault]) -> dict[str, int]:
    """Return how many privileges each role keeps because of its override."""
    counts: dict[str, int] = {}
    for change in changes:
        counts[change.grantee.name] = counts.get(change.grantee.name, 0) + count_privileges(change)
    return dict(sorted(counts.items()))


def summary(plan: Plan) -> dict[str, Any]:
    """Count what the plan changes. Each object counts for its privileges."""
    changes: Mapping[type, list[Any]] = defaultdict(list, group_by(plan.changes, type))

    def roles(*kinds: type) -> set[int]:
        return {change.role.oid for kind in kinds for change in changes[kind]}

    def members(found: Iterable[Any]) -> set[tuple[int, int]]:
        return {(change.group.oid, change.member.oid) for change in found}

    def privileges(kind: type) -> int:
        return sum(count_privileges(change) for change in changes[kind] if not change.compensating)

    added = members(change for change in changes[model.AddMember] if not change.exists)
    raised = members(change for change in changes[model.AddMember] if change.exists and change.raised)
    removed = members(change for change in changes[model.RemoveMember] if not (change.replaced or change.option))
    lowered = members(
        change for change in changes[model.RemoveMember] if (change.lowered if change.replaced else change.option)
    )
    created = roles(model.CreateRole)
    new_schemas = len(changes[model.CreateSchema])
    return {
        "roles": {
            "created": len(created),
            "altered": len(roles(model.AlterRole, model.CommentRole, model.SetConfig) - created),
            "dropped": len(changes[model.DropRole]),
        },
        "passwords": {"set": len(changes[model.SetPassword])},
        "memberships": {"added": len(added), "altered": len((raised | lowered) - added), "removed": len(removed)},
        "schemas": {"created": new_schemas, "owner_changed": len(changes[model.AlterSchemaOwner])},
        "grants": {"granted": privileges(model.Grant), "revoked": privileges(model.Revoke)},
        "default_privileges": {
            "granted": privileges(model.GrantDefault),
            "revoked": privileges(model.RevokeDefault),
        },
        "suppressed_revokes": count_suppressed(plan.suppressed),
        "managed": {name: list(claims) for name, claims in plan.managed.items()},
    }


def get_server_facts(state: Snapshot) -> dict[str, Any]:
    """Return which server the run is connected to, and as whom."""
    server = state.server
    return {
        "version": server.full_version,
        "database": server.database,
        "system_identifier": server.system_identifier,
        "in_recovery": server.in_recovery,
        "executor": state.ref(server.current_user).name,
    }


def names_of(state: Snapshot) -> Iterator[str]:
    """Return each name from the server that a result can show."""
    yield state.server.database
    yield state.server.full_version
    for role in state.roles.values():
        yield from (role.name, *role.config)
    yield from (schema.name for schema in state.schemas.values())
    for group in (*state.groups, *state.named):
        yield group.column or ""
        yield from (item.label for item in group.members.objects())
    for database, other in state.other_databases.items():
        yield database
        yield from (label for dependency in other.role_dependencies.dependencies for label in dependency.labels)
        yield from (name for names in other.role_dependencies.policies.values() for name in names)


def list_loans(loans: Iterable[TemporaryMembership]) -> list[dict[str, Any]]:
    """Return the access that is lent, by its end."""
    return [
        {
            "group": loan.group,
            "member": loan.member,
            "until": format_timestamp(loan.until),
            "reason": loan.reason,
            "requested_by": loan.requested_by,
            "approved_by": loan.approved_by,
        }
        for loan in sorted(loans, key=lambda loan: (loan.until, loan.group, loan.member))
    ]


def _find_next_expiry(run: RunResult) -> str | None:
    """Return when the next access ends: by a line, also a deleted one, or because it is lent."""
    planned = select(run.plan.state_changes, SetExpiry)
    replaced = {row for change in planned for row in change.replaces}
    ends = [record.until for record in run.records.expiries if record.id not in replaced and not record.orphaned]
    ends += [change.until for change in planned if change.until is not None]
    ends += [*run.ends.values(), *(loan.until for loan in run.loans)]
    ends = [end for end in ends if end > run.server.clock]
    return format_timestamp(min(ends)) if ends else None


def _find_usage_since(run: RunResult) -> str | None:
    for change in select(run.plan.state_changes, RecordUsage):
        return format_timestamp(change.snapshot.since)
    return run.usage.since if run.usage else None


def _describe_store(status: StoreStatus) -> dict[str, Any]:
    problem = status.read_problem
    return {"database": status.database, "problem": None if problem is None else problem.text}


def list_warnings(run: RunResult, where: str) -> list[str]:
    """Return the warnings of a run, each with its address: Ansible shows the same text only once for all hosts."""
    texts = list(run.warnings)
    ready = [
        f"role {name} has no undeclared privileges left in this database. If no other database needs it, remove its "
        "privilege_reconciliation: additive"
        for name in run.plan.unneeded_overrides
    ]
    texts += few(ready, "roles have no undeclared privileges left in this database")
    return [f"{where}: {text}" for text in texts]


def _list_changes(runs: Sequence[RunResult], lines: Sequence[PlanLine], applied: bool) -> dict[str, Any]:
    """Return the parts of the result that describe the changes of a database's transactions."""
    changes = [change for run in runs for change in run.plan.changes]
    other_losses = [line for run in runs for line in list_other_losses(run.plan.changes, run.state)]
    expiring = find_expiring_roles(runs[-1].plan.changes, runs[-1].ends)
    return {
        "access_changes": [make_item(line, applied=applied) for line in lines],
        "state_changes": list_all_state_changes(runs),
        "altered_roles": list_altered_roles(changes),
        "new_schemas": [change.name for change in select(changes, model.CreateSchema)],
        "expiring": {name: format_timestamp(end) for name, end in expiring.items()},
        "other_losses": [describe(line, applied=applied) for line in other_losses],
    }


def list_all_state_changes(runs: Sequence[RunResult]) -> list[dict[str, object]]:
    """Return the items of ``state_changes`` for several transactions."""
    return [item for run in runs for item in list_state_changes(run.plan.state_changes)]


def _count_changes(runs: Sequence[RunResult]) -> dict[str, Any]:
    """Return the counts of the last transaction, plus what the earlier ones change."""
    counts = summary(runs[-1].plan)
    for run in runs[:-1]:
        for section, numbers in summary(run.plan).items():
            if section not in ("managed", "suppressed_revokes"):
                counts[section] = {name: number + counts[section][name] for name, number in numbers.items()}
    return counts


def result_of(
    run: RunResult,
    options: PolicyOptions,
    *,
    facts: bool,
    diff: bool,
    leaks: Callable[[str], bool] = lambda _text: False,
    earlier: Sequence[RunResult] = (),
    lines: Sequence[PlanLine] = (),
    applied: bool = False,
    summary_size: int = 0,
) -> dict[str, Any]:
    """Return the module's result without the summary. If it is too large, its lists are shortened, but not its counts.

    Args:
        run: The main transaction.
        options: The policy options.
        facts: Whether to include ``ansible_facts``.
        diff: Whether to include ``diff``.
        leaks: Returns whether a text from the database contains a secret.
        earlier: The transactions before the main one, which revoke expired access.
        lines: The plan lines of all these transactions.
        applied: Whether the plan has been applied.
        summary_size: The number of characters to reserve for the summary.
    """
    runs = [*earlier, run]
    plan, counts = run.plan, _count_changes(runs)
    common: dict[str, Any] = {
        "changed": any(each.changed for each in runs),
        "check_mode": not applied,
        "suppressed_revoke_count": sum(counts["suppressed_revokes"].values()),
        "unneeded_overrides": list(plan.unneeded_overrides),
        "usage_since": _find_usage_since(run),
        **_list_changes(runs, lines, applied),
        "counts": counts,
        "temporary_access": list_loans(run.loans),
        "expired": list(run.ended),
        "next_expiry": _find_next_expiry(run),
        "plan_digest": compute_digest(run.server, options, run.sql, run.behind, run.impact.digest, plan.state_changes),
        "server": get_server_facts(run.state),
        "state_store": _describe_store(run.records.status),
        "timings": dict(run.timings),
    }
    if diff:
        common["diff"] = [
            item for each in runs for item in write_diff(each.plan, each.server.database, leaks, each.state)
        ]
    # Ansible puts the warnings into the result, each with some words of its own. The AWX artifact repeats the summary.
    largest = MAX_RESULT_SIZE - sum(len(text) + WARNED for text in list_warnings(run, "")) - 2 * summary_size
    # To make all items takes long. That is not worth while if even the shortest possible ones are too many.
    sql = [text for each in runs for text in each.sql]
    least = sum(map(len, sql)) + SHORTEST["suppressed_revokes"] * _count(plan.suppressed)
    grouped = find_grouped_reasons(plan.skipped)
    least += SHORTEST["skipped_changes"] * _count(item.change for item in plan.skipped if item.reason not in grouped)
    result = {**common, **_lists(run, sql, brief=False)} if 2 * least <= largest else {}
    if not result or size(result) > largest:
        result = _shorten(runs, common, rank_importance(lines), largest)
    if facts:
        result["ansible_facts"] = {"pg_role_reconcile": {name: result[name] for name in FACTS}}
    return result


def _count(changes: Iterable[model.Change]) -> int:
    """Return how many items a list has for these changes: one for each object."""
    return sum(len(change.target.objects) if isinstance(change, (Grant, Revoke)) else 1 for change in changes)


def _lists(run: RunResult, sql: Iterable[str], *, brief: bool, largest: float = inf) -> dict[str, Any]:
    """Return the lists of the result. ``largest``: make no more items than fit into so many characters."""
    plan = run.plan
    lists: dict[str, Any] = {"sql": list(sql), "suppressed_revokes": [], "skipped_changes": []}
    if run.explained is not None:
        lists["explain"] = build_items(run.explained, brief=brief)
    if plan.suppressed:
        lists["suppressed_revokes"] = list_backlog(plan.suppressed, run.after or run.state, run.usage, brief=brief)
    if plan.skipped:
        items = list_skipped_changes(plan.skipped, brief=brief)
        number = len(items)
        while number > 1 and 2 * SHORTEST["skipped_changes"] * number > largest:
            number //= 2
        lists["skipped_changes"] = items.first(number)
    return lists


def size(result: Mapping[str, Any]) -> int:
    """Return the most characters that a result has as JSON, including the keys that the facts repeat."""
    repeated = {name: value for name, value in result.items() if name in FACTS}
    return len(json.dumps(result, ensure_ascii=False)) + len(json.dumps(repeated, ensure_ascii=False)) + _FRAME


def _list_brief(run: RunResult) -> list[str]:
    """Return the statements of a run in their short form."""
    # The first statements are those that earlier tries committed in other databases.
    committed = run.sql[: len(run.sql) - len(run.behind)]
    return [*committed, *(statement.brief for statement in run.behind)]


def _shorten(runs: Sequence[RunResult], common: Mapping[str, Any], ranks: list[int], largest: int) -> dict[str, Any]:
    """Return a result with short statements and items, and halve its longest lists until it fits.

    ``ranks`` has the importance of each item of ``access_changes``.
    """
    sql = [text for run in runs for text in _list_brief(run)]
    result = {**common, **_lists(runs[-1], sql, brief=True, largest=largest), "truncated": True}
    items = common["access_changes"]
    if len(json.dumps(items)) > largest // 4:
        by_importance = sorted(range(len(items)), key=ranks.__getitem__)
        result["access_changes"] = [shorten_item(items[position]) for position in by_importance]
    managed = common["counts"]["managed"]
    lists = {name: value for name, value in result.items() if isinstance(value, list)}
    lists["managed"] = list(managed.items())
    empty: dict[str, list[Any]] = {name: [] for name in lists}
    rest = size({**result, "counts": {**result["counts"], "managed": {}}, **empty})
    while rest + size(lists) > largest:
        # A diff is a single text, and useless in part.
        long = [name for name, items in lists.items() if len(items) > (0 if name == "diff" else 1)]
        if not long:
            break
        name = max(long, key=lambda key: len(json.dumps(lists[key])))
        lists[name] = [] if name == "diff" else lists[name][: len(lists[name]) // 2]
    kept = dict(lists.pop("managed"))
    if len(kept) < len(managed):
        kept[f"and {len(managed) - len(kept)} more"] = []
    return {**result, **lists, "counts": {**result["counts"], "managed": kept}}
