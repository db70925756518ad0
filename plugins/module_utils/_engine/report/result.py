# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The result of a successful run."""

from __future__ import annotations

import json
from collections import defaultdict
from math import inf
from typing import Any, Callable, Dict, Iterable, Iterator, List, Mapping, Optional, Sequence, Set, Tuple, Union

from ..catalog.state import State
from ..changes import model
from ..changes.model import Grant, Plan, Revoke, RevokeDefault, weight
from ..changes.warnings import few
from ..common.failure import LARGEST
from ..common.grouping import group_by, select
from ..common.timestamps import instant
from ..manifest.options import PolicyOptions
from ..manifest.policy import Loan
from ..model.records import StoreStatus
from ..model.state_changes import RecordUsage, SetExpiry
from ..sql.digest import digest
from .items import find_grouped_reasons, list_withheld
from .run_result import RunResult
from .state_changes import list_state_changes

#: The most characters that Ansible and the address add to a warning.
WARNED = 400

#: The keys that the facts repeat.
FACTS = ("changed", "sql", "suppressed_revokes", "suppressed_revoke_count")

#: The least characters of an object in these lists: a name with quotes, or the keys of an item.
SHORTEST = {"suppressed_revokes": 5, "left_alone": 90}


def count_suppressed(changes: Iterable[Union[Revoke, RevokeDefault]]) -> Dict[str, int]:
    """Return how many privileges each role keeps because of its override."""
    counts: Dict[str, int] = {}
    for change in changes:
        counts[change.grantee.name] = counts.get(change.grantee.name, 0) + weight(change)
    return dict(sorted(counts.items()))


def summary(plan: Plan) -> Dict[str, Any]:
    """Count what the plan changes. Each object counts for its privileges."""
    changes: Mapping[type, List[Any]] = defaultdict(list, group_by(plan.changes, type))

    def roles(*kinds: type) -> Set[int]:
        return {change.role.oid for kind in kinds for change in changes[kind]}

    def members(found: Iterable[Any]) -> Set[Tuple[int, int]]:
        return {(change.group.oid, change.member.oid) for change in found}

    def privileges(kind: type) -> int:
        return sum(weight(change) for change in changes[kind] if not change.again)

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


def get_server_facts(state: State) -> Dict[str, Any]:
    """Return which server the run is connected to, and as whom."""
    server = state.server
    return {
        "version": server.full_version,
        "database": server.database,
        "system_identifier": server.system_identifier,
        "in_recovery": server.in_recovery,
        "executor": state.ref(server.current_user).name,
    }


def names_of(state: State) -> Iterator[str]:
    """Return each name from the server that a result can show."""
    yield state.server.database
    yield state.server.full_version
    for role in state.roles.values():
        yield from (role.name, *role.config)
    yield from (schema.name for schema in state.schemas.values())
    for group in (*state.groups, *state.named):
        yield group.column or ""
        yield from (item.label for item in group.members.objects())
    for database, other in state.elsewhere.items():
        yield database
        yield from (label for dependency in other.belongings.dependencies for label in dependency.labels)
        yield from (name for names in other.belongings.policies.values() for name in names)


def list_loans(loans: Iterable[Loan]) -> List[Dict[str, Any]]:
    """Return the access that is lent, by its end."""
    return [
        {
            "group": loan.group,
            "to": loan.member,
            "until": instant(loan.until),
            "reason": loan.reason,
            "asked_by": loan.asked_by,
            "approved_by": loan.approved_by,
        }
        for loan in sorted(loans, key=lambda loan: (loan.until, loan.group, loan.member))
    ]


def _find_next_end(run: RunResult) -> Optional[str]:
    """Return when the next access ends: by a line, also a deleted one, or because it is lent."""
    planned = select(run.plan.state_changes, SetExpiry)
    replaced = {row for change in planned for row in change.replaces}
    ends = [record.until for record in run.records.expiries if record.id not in replaced and not record.orphaned]
    ends += [change.until for change in planned if change.until is not None]
    ends += [*run.ends.values(), *(loan.until for loan in run.loans)]
    ends = [end for end in ends if end > (run.server.clock or 0)]
    return instant(min(ends)) if ends else None


def _find_usage_since(run: RunResult) -> Optional[str]:
    for change in select(run.plan.state_changes, RecordUsage):
        return instant(change.snapshot.since)
    return run.usage.since if run.usage else None


def _describe_store(status: StoreStatus) -> Dict[str, Any]:
    problem = status.read_problem
    return {"database": status.database, "problem": None if problem is None else problem.text}


def list_warnings(run: RunResult, where: str) -> List[str]:
    """Return the warnings of a run, each with its address: Ansible shows the same text only once for all hosts."""
    texts = list(run.warnings)
    ready = [
        f"role {name} has no undeclared privileges left in this database. If no other database needs it, remove its "
        "privilege_reconciliation: additive"
        for name in run.plan.ready
    ]
    texts += few(ready, "roles have no undeclared privileges left in this database")
    return [f"{where}: {text}" for text in texts]


def list_changes(run: RunResult) -> Dict[str, Any]:
    """Return the parts of the result that the summary's lines about changes come from."""
    changes = run.plan.changes
    # Without changes here, what another database's plan does to shared roles can change access.
    access = [line.as_dict() for line in run.access]
    if not changes:
        return {
            "access_changes": access,
            "state_changes": list_state_changes(run.plan.state_changes),
            "altered_roles": [],
            "new_schemas": [],
            "temporary": {},
            "other_losses": [],
        }
    # Saves 3 ms if there is nothing to do.
    from .altered_roles import describe_other_losses, find_temporary, list_altered_roles

    return {
        "access_changes": access,
        "state_changes": list_state_changes(run.plan.state_changes),
        "altered_roles": list_altered_roles(changes),
        "new_schemas": [change.name for change in changes if isinstance(change, model.CreateSchema)],
        "temporary": {name: instant(end) for name, end in find_temporary(changes, run.ends).items()},
        "other_losses": list(describe_other_losses(changes, run.state)),
    }


def list_all_changes(runs: Sequence[RunResult], *, brief: bool = False) -> Dict[str, Any]:
    """Return the changes and statements of several runs, with none left out. ``brief``: shorten each statement."""
    parts = [{**list_changes(run), "sql": _list_brief(run) if brief else run.sql} for run in runs]
    joined = {name: [item for part in parts for item in part[name]] for name in parts[0] if name != "temporary"}
    for item, line in zip(joined["access_changes"], (line for run in runs for line in run.access)):
        item["roles"] = line.roles
    return {**parts[-1], **joined}


def result_of(
    run: RunResult,
    options: PolicyOptions,
    *,
    facts: bool,
    diff: bool,
    leaks: Callable[[str], bool] = lambda _text: False,
) -> Dict[str, Any]:
    """Return the module's result. If it would be too large, its lists are shortened, but not its counts.

    ``leaks``: whether a text from the database contains a secret.
    """
    plan, counts = run.plan, summary(run.plan)
    common: Dict[str, Any] = {
        "changed": run.changed,
        "suppressed_revoke_count": sum(counts["suppressed_revokes"].values()),
        "unneeded_overrides": list(plan.ready),
        "usage_since": _find_usage_since(run),
        **list_changes(run),
        "counts": counts,
        "lent": list_loans(run.loans),
        "ended": list(run.ended),
        "next_end": _find_next_end(run),
        "plan_digest": digest(run.server, options, run.sql, run.behind, run.access, plan.state_changes),
        "server": get_server_facts(run.state),
        "state_store": _describe_store(run.records.status),
        "timings": dict(run.timings),
    }
    if diff:
        # Saves 3 ms without --diff.
        from .difftext import write_diff

        common["diff"] = write_diff(plan, run.server.database, leaks, run.state)
    # Ansible puts the warnings into the result, each with some words of its own.
    largest = LARGEST - sum(len(text) + WARNED for text in list_warnings(run, ""))
    # To make all items takes long. That is not worth while if even the shortest possible ones are too many.
    least = sum(map(len, run.sql)) + SHORTEST["suppressed_revokes"] * _count(plan.suppressed)
    grouped = find_grouped_reasons(plan.withheld)
    least += SHORTEST["left_alone"] * _count(item.change for item in plan.withheld if item.reason not in grouped)
    result = {**common, **_lists(run, run.sql, brief=False)} if 2 * least <= largest else {}
    if not result or size(result) > largest:
        result = _shorten(run, common, largest)
    if facts:
        result["ansible_facts"] = {"pg_role_reconcile": {name: result[name] for name in FACTS}}
    return result


def _count(changes: Iterable[model.Change]) -> int:
    """Return how many items a list has for these changes: one for each object."""
    return sum(len(change.target.objects) if isinstance(change, (Grant, Revoke)) else 1 for change in changes)


def _lists(run: RunResult, sql: Iterable[str], *, brief: bool, largest: float = inf) -> Dict[str, Any]:
    """Return the lists of the result. ``largest``: make no more items than fit into so many characters."""
    plan = run.plan
    lists: Dict[str, Any] = {"sql": list(sql), "suppressed_revokes": [], "left_alone": []}
    if run.explained is not None:
        # Saves 13 ms without explain.
        from .explained import explained_items

        lists["explain"] = explained_items(run.explained, brief=brief)
    if plan.suppressed:
        # Saves 5 ms without an override.
        from .backlog import list_backlog

        lists["suppressed_revokes"] = list_backlog(plan.suppressed, run.after or run.state, run.usage, brief=brief)
    if plan.withheld:
        items = list_withheld(plan.withheld, brief=brief)
        number = len(items)
        while number > 1 and 2 * SHORTEST["left_alone"] * number > largest:
            number //= 2
        lists["left_alone"] = items.first(number)
    return lists


def size(result: Mapping[str, Any]) -> int:
    """Return the most characters that a result has as JSON. The facts repeat most of it, but not ``explain``."""
    explained = {name: value for name, value in result.items() if name == "explain"}
    others = {name: value for name, value in result.items() if name != "explain"}
    return 2 * len(json.dumps(others, ensure_ascii=False)) + len(json.dumps(explained, ensure_ascii=False))


def _list_brief(run: RunResult) -> List[str]:
    """Return the statements of a run in their short form."""
    # The first statements are those that earlier tries committed in other databases.
    committed = run.sql[: len(run.sql) - len(run.behind)]
    return [*committed, *(statement.brief for statement in run.behind)]


def _shorten(run: RunResult, common: Mapping[str, Any], largest: int) -> Dict[str, Any]:
    """Return a result with short statements and items, and halve its longest lists until it fits."""
    result = {**common, **_lists(run, _list_brief(run), brief=True, largest=largest), "truncated": True}
    managed = common["counts"]["managed"]
    lists = {name: value for name, value in result.items() if isinstance(value, list)}
    lists["managed"] = list(managed.items())
    empty: Dict[str, List[Any]] = {name: [] for name in lists}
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
