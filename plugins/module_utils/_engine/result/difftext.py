# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Write what ``--diff`` shows: the differences before and after the plan, in YAML that reads like the manifest.

Changes say themselves what they add to it. Only privileges are put together here, because many objects share a line.
"""

from __future__ import annotations

import json
import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Callable

from ..common.privileges import KINDS, sort_privileges
from ..common.problems import escape_invisible
from ..common.secrets import MASK
from ..model import changes as model
from ..model.changes import Plan
from ..model.snapshot import Snapshot
from .state_changes import describe_state_changes

# A number with a unit is text in YAML as well, but for an exponent.
_PLAIN = re.compile(r"(?:[(A-Za-z_][\w.*()/+-]*(?: [\w.*()/+-]+)*|\d+(?:kB|MB|GB|TB|B|us|ms|s|min|h|d))\Z")
_WORDS = {"true", "false", "yes", "no", "on", "off", "null", "y", "n"}

#: The lines of a section before and after the plan.
Sides = tuple[list[str], list[str]]


#: The number of objects by kind and schema.
Totals = Mapping[tuple[str, str], int]


def write_diff(
    plan: Plan, database: str, leaks: Callable[[str], bool] = lambda _text: False, state: Snapshot | None = None
) -> list[dict[str, str]]:
    """Return the diff of one database, or an empty list if nothing changes and no revoke is suppressed.

    Suppressed revokes are under the key ``suppressed``. The action plugin prints them, because Ansible shows no diff
    for an unchanged task.

    Args:
        plan: The plan.
        database: The name of the database.
        leaks: Whether a text contains a secret. Comments and settings in the database can; then they are masked.
        state: The state before the plan. Without it, all objects are named even if they make up a whole schema.
    """
    totals = {} if state is None else _count_objects(state)
    sections = {
        "roles": _entries(plan, "roles", leaks),
        "memberships": _entries(plan, "memberships", leaks),
        "schemas": _entries(plan, "schemas", leaks),
        "grants": _grants(plan.changes, totals, "with_grant_option"),
        "default_privileges": _defaults(plan.changes, "with_grant_option"),
        "retirements": _entries(plan, "retirements", leaks),
        "state_changes": ([], [f"- {to_yaml(text)}" for text in describe_state_changes(plan.state_changes)]),
    }
    before = _join_sections({title: sides[0] for title, sides in sections.items()})
    after = _join_sections({title: sides[1] for title, sides in sections.items()})
    if before == after and not plan.suppressed:
        return []
    diff = {
        "before_header": escape_invisible(f"{database} (current)"),
        "after_header": escape_invisible(f"{database} (planned)"),
        "before": before,
        "after": after,
    }
    if plan.suppressed:
        diff["suppressed"] = _write_suppressed(plan.suppressed, database, totals)
    return [diff]


def _write_suppressed(revokes: Sequence[model.Change], database: str, totals: Totals) -> str:
    """Return the privileges that the revokes would remove, under a heading."""
    grants, _after = _grants(revokes, totals, "grant_option_only")
    defaults, _after = _defaults(revokes, "grant_option_only")
    heading = escape_invisible(f"# {database}: revokes suppressed by privilege_reconciliation: additive")
    return f"{heading}\n{_join_sections({'grants': grants, 'default_privileges': defaults})}"


def _join_sections(sections: Mapping[str, Sequence[str]]) -> str:
    return "".join("\n  ".join([f"{title}:", *lines]) + "\n" for title, lines in sections.items() if lines)


def to_yaml(value: Any) -> str:
    """Return a value as YAML on one line."""
    if isinstance(value, Mapping):
        return "{" + ", ".join(f"{to_yaml(key)}: {to_yaml(item)}" for key, item in value.items()) + "}"
    if isinstance(value, (list, tuple)):
        return f"[{', '.join(map(to_yaml, value))}]"
    if isinstance(value, int):  # or a bool
        return json.dumps(value)
    text = str(value)
    plain = _PLAIN.match(text) and text.lower() not in _WORDS
    return text if plain else escape_invisible(json.dumps(text, ensure_ascii=False))


def _entries(plan: Plan, section: str, leaks: Callable[[str], bool]) -> Sides:
    """Return what the changes of a section show. Those about the same thing share an entry."""
    sides: tuple[dict[Any, dict[str, Any]], ...] = ({}, {})
    for change in plan.changes:
        if change.diff_section == section:
            key = change.database or "", str(change.get_subject()[3])
            for side, values, hide in zip(sides, change.diff(), (leaks, lambda _text: False)):
                if values is not None:
                    _merge(side.setdefault(key, {}), values, hide)
    before, after = ([line for item in sorted(side.items()) for line in _lines(section, *item)] for side in sides)
    return before, after


def _merge(into: dict[str, Any], values: Mapping[str, Any], hide: Callable[[str], bool]) -> None:
    for key, value in values.items():
        if isinstance(value, Mapping):
            _merge(into.setdefault(key, {}), value, hide)
        else:
            into[key] = MASK if isinstance(value, str) and hide(value) else value


def _lines(section: str, key: tuple[str, str], values: Mapping[str, Any]) -> list[str]:
    database, name = key
    if section == "memberships":
        members = [f"    - {to_yaml({'name': member, **options})}" for member, options in sorted(values.items())]
        return [f"- role: {to_yaml(name)}", "  members:", *members]
    where = {"database": database} if database else {}
    return [f"- {to_yaml({**where, 'role' if section == 'retirements' else 'name': name, **values})}"]


# ---- privileges ------------------------------------------------------------------------------------------------------


def _privileges(
    changes: Iterable[model.Change],
) -> Iterator[tuple[int, model.PrivilegeChange | model.DefaultChange, bool]]:
    """Return the side that shows a change (0 is before the plan, 1 after it), the change, and whether with a grant
    option.
    """
    for change in changes:
        if change.compensating:
            continue
        if isinstance(change, (model.Grant, model.GrantDefault)):
            if change.upgrade:
                yield 0, change, False
            yield 1, change, change.with_grant_option
        elif isinstance(change, (model.Revoke, model.RevokeDefault)):
            yield 0, change, change.option_only
            if change.option_only:
                yield 1, change, False


def _count_objects(state: Snapshot) -> Totals:
    totals: Counter[tuple[str, str]] = Counter()
    for group in state.groups:
        if group.schema is not None and group.column is None:
            totals[group.kind, state.schemas[group.schema].name] += group.members.count
    return totals


def _grants(changes: Iterable[model.Change], totals: Totals, option_key: str) -> Sides:
    """Return the lines for privileges on objects. ``option_key`` marks those that concern a grant option."""
    kinds = list(KINDS)
    labels: dict[tuple[Any, ...], set[str]] = {}
    for side, change, option in _privileges(changes):
        if isinstance(change, (model.Grant, model.Revoke)):
            target = change.target
            privileges = sort_privileges(change.privileges, target.kind)
            about = change.grantee.name, kinds.index(target.kind), target.schema or "", privileges, target.columns
            key = (side, change.database or "", *about, option)
            labels.setdefault(key, set()).update(item.label for item in target.objects)
    sides: Sides = ([], [])
    for (side, database, role, rank, schema, privileges, columns, option), names in sorted(labels.items()):
        kind = kinds[rank]
        # The totals are those of the connected database.
        total = None if database else totals.get((kind, schema))
        values = {"database": database} if database else {}
        values.update(role=role, privileges=privileges, object=_describe_objects(kind, schema, names, total))
        if columns:
            values["columns"] = columns
        sides[side].append(_write(values, option_key, option))
    return sides


def _describe_objects(kind: str, schema: str, names: set[str], total: int | None) -> str:
    """Name every object, unless there are more than a few and the schema has no others of their kind."""
    noun = kind.replace("_", " ")
    if len(names) == total and len(names) > model.FEW_OBJECTS:
        return f"all {total} {noun}s in {schema}"
    qualified = sorted(f"{schema}.{name}" if schema else name for name in names)
    return f"{noun} {', '.join(qualified)}"


def _defaults(changes: Iterable[model.Change], option_key: str) -> Sides:
    sides: Sides = ([], [])
    for side, change, option in _privileges(changes):
        if isinstance(change, (model.GrantDefault, model.RevokeDefault)):
            where = {} if change.schema is None else {"schema": change.schema}
            privileges = sort_privileges(change.privileges, change.kind)
            what = {"role": change.grantee.name, "privileges": privileges, "on_type": change.kind}
            line = _write({"owner": change.owner.name, **where, **what}, option_key, option)
            sides[side].append(line)
    return sorted(sides[0]), sorted(sides[1])


def _write(values: Mapping[str, Any], option_key: str, option: bool) -> str:
    return f"- {to_yaml({**values, option_key: True} if option else values)}"
