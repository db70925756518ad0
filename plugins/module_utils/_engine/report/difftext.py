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
from typing import TYPE_CHECKING, Any, Callable, Dict, Iterator, List, Mapping, Sequence, Tuple, Union

from ..changes import model
from ..changes.model import Plan
from ..common.privileges import KINDS, sort_privileges
from ..common.problems import visible
from ..manifest.secrets import MASK
from .state_changes import describe_state_changes

if TYPE_CHECKING:
    from ..catalog.access_text import AccessLine

#: More losses are only counted.
_MOST_LOSSES = 15

# A number with a unit is text in YAML as well, but for an exponent.
_PLAIN = re.compile(r"(?:[(A-Za-z_][\w.*()/+-]*(?: [\w.*()/+-]+)*|\d+(?:kB|MB|GB|TB|B|us|ms|s|min|h|d))\Z")
_WORDS = {"true", "false", "yes", "no", "on", "off", "null", "y", "n"}

#: The lines of a section before and after the plan.
Sides = Tuple[List[str], List[str]]


def write_diff(
    plan: Plan, database: str, leaks: Callable[[str], bool] = lambda _text: False, access: Sequence[AccessLine] = ()
) -> List[Dict[str, str]]:
    """Return the diff of one database, or an empty list if nothing changes.

    ``leaks``: whether a text contains a secret. Comments and settings in the database can; then they are masked.
    ``access``: who loses and gains what. Losses are comments at the beginning, with a minus like all that goes.
    """
    sections = {
        "roles": _entries(plan, "roles", leaks),
        "memberships": _entries(plan, "memberships", leaks),
        "schemas": _entries(plan, "schemas", leaks),
        "grants": _grants(plan),
        "default_privileges": _defaults(plan),
        "retirements": _entries(plan, "retirements", leaks),
        "state_changes": ([], [f"- {to_yaml(text)}" for text in describe_state_changes(plan.state_changes)]),
    }
    texts = ["", ""]
    for title, sides in sections.items():
        for side, lines in enumerate(sides):
            if lines:
                texts[side] += "\n  ".join([f"{title}:", *lines]) + "\n"
    before, after = texts
    if before == after:
        return []
    lost = [line.text for line in access if line.lost]
    rest = [f"and {len(lost) - _MOST_LOSSES} more losses"] if len(lost) > _MOST_LOSSES else []
    before = "".join(f"# {visible(text)}\n" for text in [*lost[:_MOST_LOSSES], *rest]) + before
    return [
        {
            "before_header": visible(f"{database} (current)"),
            "after_header": visible(f"{database} (planned)"),
            "before": before,
            "after": after,
        }
    ]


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
    return text if plain else visible(json.dumps(text, ensure_ascii=False))


def _entries(plan: Plan, section: str, leaks: Callable[[str], bool]) -> Sides:
    """Return what the changes of a section show. Those about the same thing share an entry."""
    sides: Tuple[Dict[Any, Dict[str, Any]], ...] = ({}, {})
    for change in plan.changes:
        if change.diff_section == section:
            key = change.database or "", str(change.get_subject()[3])
            for side, values, hide in zip(sides, change.diff(), (leaks, lambda _text: False)):
                if values is not None:
                    _merge(side.setdefault(key, {}), values, hide)
    before, after = ([line for item in sorted(side.items()) for line in _lines(section, *item)] for side in sides)
    return before, after


def _merge(into: Dict[str, Any], values: Mapping[str, Any], hide: Callable[[str], bool]) -> None:
    for key, value in values.items():
        if isinstance(value, Mapping):
            _merge(into.setdefault(key, {}), value, hide)
        else:
            into[key] = MASK if isinstance(value, str) and hide(value) else value


def _lines(section: str, key: Tuple[str, str], values: Mapping[str, Any]) -> List[str]:
    database, name = key
    if section == "memberships":
        members = [f"    - {to_yaml({'name': member, **options})}" for member, options in sorted(values.items())]
        return [f"- role: {to_yaml(name)}", "  members:", *members]
    where = {"database": database} if database else {}
    return [f"- {to_yaml({**where, 'role' if section == 'retirements' else 'name': name, **values})}"]


# ---- privileges ------------------------------------------------------------------------------------------------------


def _privileges(plan: Plan) -> Iterator[Tuple[int, Union[model.PrivilegeChange, model.DefaultChange], bool]]:
    """Return the side that shows a change (0 is before the plan, 1 after it), the change, and whether with a grant
    option.
    """
    for change in plan.changes:
        if change.again:
            continue
        if isinstance(change, (model.Grant, model.GrantDefault)):
            if change.upgrade:
                yield 0, change, False
            yield 1, change, change.with_grant_option
        elif isinstance(change, (model.Revoke, model.RevokeDefault)):
            yield 0, change, change.option_only
            if change.option_only:
                yield 1, change, False


def _grants(plan: Plan) -> Sides:
    kinds = list(KINDS)
    labels: Dict[Tuple[Any, ...], List[str]] = {}
    for side, change, option in _privileges(plan):
        if isinstance(change, (model.Grant, model.Revoke)):
            target = change.target
            privileges = sort_privileges(change.privileges, target.kind)
            about = change.grantee.name, kinds.index(target.kind), target.schema or "", privileges, target.columns
            labels.setdefault((side, *about, option), []).extend(item.label for item in target.objects)
    sides: Sides = ([], [])
    for (side, role, kind, schema, privileges, columns, option), names in sorted(labels.items()):
        qualified = sorted(f"{schema}.{name}" if schema else name for name in names)
        described = model.describe_objects(kinds[kind].replace("_", " "), schema, qualified)
        values = {"role": role, "privileges": privileges, "object": described}
        if columns:
            values["columns"] = columns
        sides[side].append(_write(values, option))
    return sides


def _defaults(plan: Plan) -> Sides:
    sides: Sides = ([], [])
    for side, change, option in _privileges(plan):
        if isinstance(change, (model.GrantDefault, model.RevokeDefault)):
            where = {} if change.schema is None else {"schema": change.schema}
            privileges = sort_privileges(change.privileges, change.kind)
            what = {"role": change.grantee.name, "privileges": privileges, "on_type": change.kind}
            line = _write({"owner": change.owner.name, **where, **what}, option)
            sides[side].append(line)
    return sorted(sides[0]), sorted(sides[1])


def _write(values: Mapping[str, Any], option: bool) -> str:
    return f"- {to_yaml({**values, 'with_grant_option': True} if option else values)}"
