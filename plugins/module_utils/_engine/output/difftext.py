# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Build the text for ``--diff``: the affected state before and after the plan, in YAML that resembles a manifest.

Most changes describe themselves through ``Change.diff``. Privileges are handled here, because many objects share a
line.
"""

from __future__ import annotations

import json
import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Callable, Final, NamedTuple

from ..common.escaping import escape_invisible
from ..common.privileges import KINDS, sort_privileges
from ..common.secrets import MASK
from ..common.yaml_text import RESERVED_WORDS, format_flow
from ..model.changes import Change, Grant, GrantDefault, Plan, Revoke, RevokeDefault
from ..model.snapshot import Snapshot
from .state_changes import describe_state_changes

#: Up to this many objects are named, even if they make up a whole schema.
_FEW_OBJECTS = 5

#: Strings that need no quotes: words, and numbers with one of PostgreSQL's units.
_PLAIN_SCALAR = re.compile(r"[(A-Za-z_][\w.*()/+-]*(?: [\w.*()/+-]+)*|\d+(?:kB|MB|GB|TB|B|us|ms|s|min|h|d)")

_KIND_ORDER = list(KINDS)

_BEFORE: Final = "before"
_AFTER: Final = "after"

#: The lines of a section on the _BEFORE and _AFTER sides.
_Sides = dict[str, list[str]]

#: The number of objects in the connected database, by kind and schema.
_Totals = Mapping[tuple[str, str], int]


class _GrantLine(NamedTuple):
    """A line of ``grants``, apart from the names of its objects. The fields are in sort order."""

    database: str
    role: str
    kind_rank: int
    schema: str
    privileges: Sequence[str]
    columns: Sequence[str]
    grant_option: bool


def _never_leaks(_text: str) -> bool:
    return False


def format_diff(
    plan: Plan, database: str, leaks: Callable[[str], bool] = _never_leaks, state: Snapshot | None = None
) -> list[dict[str, str]]:
    """Return the diff of one database, or an empty list if nothing changes and no revoke is suppressed.

    Suppressed revokes are under the key ``suppressed``. The action plugin prints them, because Ansible shows no diff
    for an unchanged task.

    Args:
        plan: The plan.
        database: The name of the database.
        leaks: Returns whether a string contains a secret. Existing comments and settings that do are masked.
        state: The snapshot before the plan. Without it, objects are named even if they make up an entire schema.
    """
    totals = _count_objects(state)
    state_changes = list(map(_format_item, describe_state_changes(plan.state_changes)))
    sections = {
        "roles": _diff_entries(plan, "roles", leaks),
        "memberships": _diff_entries(plan, "memberships", leaks),
        "schemas": _diff_entries(plan, "schemas", leaks),
        "grants": _diff_grants(plan.changes, totals, "with_grant_option"),
        "default_privileges": _diff_default_privileges(plan.changes, "with_grant_option"),
        "retirements": _diff_entries(plan, "retirements", leaks),
        "state_changes": {_BEFORE: [], _AFTER: state_changes},
    }
    before = _format_side(sections, _BEFORE)
    after = _format_side(sections, _AFTER)
    if before == after and not plan.suppressed:
        return []
    diff = {
        "before_header": escape_invisible(f"{database} (current)"),
        "after_header": escape_invisible(f"{database} (planned)"),
        "before": before,
        "after": after,
    }
    if plan.suppressed:
        diff["suppressed"] = _format_suppressed(plan.suppressed, database, totals)
    return [diff]


def to_yaml(value: Any) -> str:
    """Return a value as single-line YAML, with as few quotes as possible."""
    return format_flow(value, _format_string)


def _format_string(text: str) -> str:
    if _PLAIN_SCALAR.fullmatch(text) and text.lower() not in RESERVED_WORDS:
        return text
    return escape_invisible(json.dumps(text, ensure_ascii=False))


def _format_item(value: Any) -> str:
    return f"- {to_yaml(value)}"


def _format_side(sections: Mapping[str, _Sides], side: str) -> str:
    lines = []
    for title, sides in sections.items():
        if sides[side]:
            lines.append(f"{title}:\n")
        for line in sides[side]:
            lines.append(f"  {line}\n")
    return "".join(lines)


def _format_suppressed(revokes: Sequence[Change], database: str, totals: _Totals) -> str:
    """Return the privileges that the revokes would remove, under a heading."""
    sections = {
        "grants": _diff_grants(revokes, totals, "grant_option_only"),
        "default_privileges": _diff_default_privileges(revokes, "grant_option_only"),
    }
    heading = escape_invisible(f"# {database}: revokes suppressed by privilege_reconciliation: additive")
    return f"{heading}\n{_format_side(sections, _BEFORE)}"


def _diff_entries(plan: Plan, section: str, leaks: Callable[[str], bool]) -> _Sides:
    """Return the lines of a section whose changes describe themselves. Changes to the same object share an entry."""
    before: dict[tuple[str, str], dict[str, Any]] = defaultdict(dict)
    after: dict[tuple[str, str], dict[str, Any]] = defaultdict(dict)
    for change in plan.changes:
        if change.diff_section != section:
            continue
        _role, _kind, _schema, name = change.get_subject()
        key = (change.database or "", str(name))
        old_values, new_values = change.diff()
        if old_values is not None:
            _merge_values(before[key], old_values, leaks)
        if new_values is not None:
            _merge_values(after[key], new_values, _never_leaks)
    return {_BEFORE: _format_entries(section, before), _AFTER: _format_entries(section, after)}


def _merge_values(entry: dict[str, Any], values: Mapping[str, Any], leaks: Callable[[str], bool]) -> None:
    for key, value in values.items():
        if isinstance(value, Mapping):
            _merge_values(entry.setdefault(key, {}), value, leaks)
        elif isinstance(value, str) and leaks(value):
            entry[key] = MASK
        else:
            entry[key] = value


def _format_entries(section: str, entries: Mapping[tuple[str, str], Mapping[str, Any]]) -> list[str]:
    """Format the entries of a section, given their values by database and name."""
    name_key = "role" if section == "retirements" else "name"
    lines = []
    for (database, name), values in sorted(entries.items()):
        if section == "memberships":
            lines += _format_membership(name, values)
        else:
            lines.append(_format_item({**_start_entry(database), name_key: name, **values}))
    return lines


def _format_membership(group: str, options_by_member: Mapping[str, Any]) -> list[str]:
    lines = [f"- role: {to_yaml(group)}", "  members:"]
    for member, options in sorted(options_by_member.items()):
        lines.append("    " + _format_item({"name": member, **options}))
    return lines


def _start_entry(database: str) -> dict[str, Any]:
    """Return a new entry, which names its database unless that is the connected one."""
    if database:
        return {"database": database}
    return {}


def _list_appearances(change: Grant | Revoke | GrantDefault | RevokeDefault) -> Iterator[tuple[str, bool]]:
    """Yield each side on which a change's privileges appear, and whether they have the grant option there."""
    if change.compensating:
        return
    if isinstance(change, (Grant, GrantDefault)):
        if change.upgrade:
            yield _BEFORE, False
        yield _AFTER, change.with_grant_option
    else:
        yield _BEFORE, change.option_only
        if change.option_only:
            yield _AFTER, False


def _count_objects(state: Snapshot | None) -> _Totals:
    totals: Counter[tuple[str, str]] = Counter()
    if state is None:
        return totals
    for group in state.groups:
        if group.schema is not None and group.column is None:
            totals[group.kind, state.schemas[group.schema].name] += group.members.count
    return totals


def _diff_grants(changes: Iterable[Change], totals: _Totals, option_key: str) -> _Sides:
    """Return the lines for privileges on objects. ``option_key`` is the key that marks a grant option."""
    names_by_line: dict[tuple[str, _GrantLine], set[str]] = defaultdict(set)
    for change in changes:
        if not isinstance(change, (Grant, Revoke)):
            continue
        names = [item.label for item in change.target.objects]
        for side, grant_option in _list_appearances(change):
            names_by_line[side, _make_grant_line(change, grant_option=grant_option)].update(names)

    sides: _Sides = {_BEFORE: [], _AFTER: []}
    for (side, line), objects in sorted(names_by_line.items()):
        entry = _start_entry(line.database)
        entry.update(role=line.role, privileges=line.privileges, object=_describe_objects(line, objects, totals))
        if line.columns:
            entry["columns"] = line.columns
        if line.grant_option:
            entry[option_key] = True
        sides[side].append(_format_item(entry))
    return sides


def _make_grant_line(change: Grant | Revoke, *, grant_option: bool) -> _GrantLine:
    target = change.target
    return _GrantLine(
        database=change.database or "",
        role=change.grantee.name,
        kind_rank=_KIND_ORDER.index(target.kind),
        schema=target.schema or "",
        privileges=sort_privileges(change.privileges, target.kind),
        columns=target.columns,
        grant_option=grant_option,
    )


def _describe_objects(line: _GrantLine, names: set[str], totals: _Totals) -> str:
    """Name every object, unless there are more than a few and the schema has no others of their kind."""
    kind = _KIND_ORDER[line.kind_rank]
    noun = kind.replace("_", " ")
    is_entire_schema = not line.database and len(names) == totals.get((kind, line.schema))
    if is_entire_schema and len(names) > _FEW_OBJECTS:
        return f"all {len(names)} {noun}s in {line.schema}"
    prefix = f"{line.schema}." if line.schema else ""
    return f"{noun} " + ", ".join(prefix + name for name in sorted(names))


def _diff_default_privileges(changes: Iterable[Change], option_key: str) -> _Sides:
    """Return the lines for default privileges. ``option_key`` is the key that marks a grant option."""
    sides: _Sides = {_BEFORE: [], _AFTER: []}
    for change in changes:
        if not isinstance(change, (GrantDefault, RevokeDefault)):
            continue
        for side, grant_option in _list_appearances(change):
            entry: dict[str, Any] = {"owner": change.owner.name}
            if change.schema is not None:
                entry["schema"] = change.schema
            privileges = sort_privileges(change.privileges, change.kind)
            entry.update(role=change.grantee.name, privileges=privileges, on_type=change.kind)
            if grant_option:
                entry[option_key] = True
            sides[side].append(_format_item(entry))
    for lines in sides.values():
        lines.sort()
    return sides
