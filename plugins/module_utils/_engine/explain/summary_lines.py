# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Format explanations as text tables, one for each role or object."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from ..common.display_names import format_count
from ..common.escaping import escape_invisible
from ..common.findings import join_names
from ..common.grouping import group_by
from ..common.privileges import KINDS, is_system_schema
from ..model.roles import PUBLIC_REF
from .model import ABSENT, BY_PUBLIC, DIRECT, EVERYTHING, GROUP, OWNER, OWNS, SUPERUSER, UNDECLARED

_MAX_ROWS = 100

#: Longer values are not truncated, but they do not widen their column.
_MAX_COLUMN_WIDTH = 50

_Item = Mapping[str, Any]


class _Row(NamedTuple):
    """A table row without its privileges. Items that differ only in the privilege share a row."""

    subject: str
    source: str
    unusable: str


def format_explanations(items: Sequence[_Item], roles: Sequence[str], *, by_object: bool, reasons: bool) -> list[str]:
    """Return the summary lines for explanations.

    Args:
        items: The result of ``build_items``.
        roles: The roles that the task names explicitly.
        by_object: Whether to print a table for each object, instead of one for each role.
        reasons: Whether to show each privilege's status and manifest entry.
    """
    # Superusers would appear in the table of every object, so they are listed once at the end.
    superusers = []
    for item in items:
        if item["source"] == SUPERUSER and item["role"] not in roles:
            superusers.append(item["role"])

    tables: dict[str, dict[_Row, list[str]]] = defaultdict(dict)
    built_in: dict[str, list[_Item]] = defaultdict(list)
    for item in _omit_implied_by_ownership(list(_omit_implied_by_public(items, roles))):
        if item["role"] in superusers:
            continue
        if _is_built_in(item):
            built_in[item["role"]].append(item)
            continue
        title, subject = _choose_title(item, by_object=by_object)
        source = _describe_source(item)
        if reasons and not item["source"] == item["status"] == OWNER:
            source += f": {_describe_status(item)}"
        row = _Row(f"  {subject}", source, _describe_unusable(item))
        tables[title].setdefault(row, []).append(_describe_privilege(item))
    for role, same in built_in.items():
        tables[role][_Row("  built-in privileges", "granted to PUBLIC", "")] = [_count_built_in(same)]

    lines = []
    for title, table in tables.items():
        lines.append(escape_invisible(title))
        lines.extend(_format_table(table))
    if superusers:
        lines.append(
            f"Superusers bypass all privilege checks: {escape_invisible(join_names(list(dict.fromkeys(superusers))))}"
        )
    return lines


def _omit_implied_by_public(items: Sequence[_Item], roles: Sequence[str]) -> Iterator[_Item]:
    """Yield a grant to PUBLIC only once, except for named roles and those to which PUBLIC's obstacles do not apply."""

    def identify(item: _Item) -> tuple[Any, ...]:
        return _describe_object(item), *item["objects"], item["privilege"], item["parent_of"]

    obstacles = {identify(item): item["unusable"] for item in items if item["role"] == PUBLIC_REF.name}
    for item in items:
        if item["source"] == BY_PUBLIC and item["role"] != PUBLIC_REF.name and item["role"] not in roles:
            of_public = obstacles.get(identify(item))
            if of_public in ([], item["unusable"]):
                continue
        yield item


def _omit_implied_by_ownership(items: Sequence[_Item]) -> Iterator[_Item]:
    """Omit the privileges that a role has through groups on the objects whose owner's privileges it has anyway."""

    def identify(item: _Item) -> tuple[Any, ...]:
        return item["role"], _describe_object(item), *item["objects"], item["parent_of"]

    owned = {identify(item) for item in items if item["privilege"] == OWNS and item["set_role"] is None}
    return (item for item in items if item["source"] != GROUP or identify(item) not in owned)


def _is_built_in(item: _Item) -> bool:
    """Return whether a role has a privilege that PostgreSQL grants to PUBLIC by default, and that no apply revokes."""
    if item["source"] != BY_PUBLIC or item["role"] == PUBLIC_REF.name or item["status"] in (ABSENT, UNDECLARED):
        return False
    kind = item["object"]["type"]
    if kind == "schema":
        is_initial = all(name == "public" or is_system_schema(name) for name in item["objects"])
        return is_initial and item["privilege"] == "USAGE"
    return item["privilege"] in KINDS[kind].public


def _count_built_in(items: Sequence[_Item]) -> str:
    """Return a phrase such as ``CONNECT on 1 database; USAGE on 3 schemas, 2 languages``."""
    privileges = defaultdict(list)
    for privilege, same in group_by(items, lambda item: item["privilege"]).items():
        counts = []
        for kind, of_kind in group_by(same, lambda item: item["object"]["type"]).items():
            counts.append(format_count(sum(item["count"] for item in of_kind), kind.replace("_", " ")))
        privileges[", ".join(counts)].append(privilege)
    return "; ".join(f"{', '.join(names)} on {objects}" for objects, names in privileges.items())


def _choose_title(item: _Item, *, by_object: bool) -> tuple[str, str]:
    """Return the title of an item's table, and the subject of its row."""
    target = _describe_object(item)
    if item["parent_of"]:
        return f"{target} (includes the rows of {item['parent_of']})", item["role"]
    if by_object:
        return target, item["role"]
    return item["role"], target


def _format_table(table: Mapping[_Row, Sequence[str]]) -> list[str]:
    rows = [_Row(*map(escape_invisible, row)) for row in table]
    subject_width = min(_MAX_COLUMN_WIDTH, max(len(row.subject) for row in rows))
    source_width = min(_MAX_COLUMN_WIDTH, max(len(row.source) for row in rows))
    lines = []
    for row, privileges in zip(rows[:_MAX_ROWS], table.values()):
        listed = _join_privileges(privileges)
        lines.append(f"{row.subject:{subject_width}}  {row.source:{source_width}}  {listed}{row.unusable}")
    if len(rows) > _MAX_ROWS:
        lines.append(f"  and {len(rows) - _MAX_ROWS} more (see the task's result)")
    return lines


def _join_privileges(privileges: Sequence[str]) -> str:
    # An owner can always grant itself any privilege.
    if OWNS in privileges:
        return "ALL PRIVILEGES"
    return ", ".join(dict.fromkeys(privileges))


def _describe_privilege(item: _Item) -> str:
    if item["grant_option"] and item["source"] != OWNER:
        return f"{item['privilege']} WITH GRANT OPTION"
    return str(item["privilege"])


def _describe_object(item: _Item) -> str:
    """Return an item's objects with their type, such as ``table shop.orders``."""
    target = item["object"]
    if target["type"] == EVERYTHING:
        return "all objects"
    name = target["name"]
    if target["schema"]:
        name = f"{target['schema']}.{name}"
    description = f"{target['type'].replace('_', ' ')} {name}"
    if target.get("columns"):
        description += f" ({', '.join(target['columns'])})"
    if item["count"] > 1:
        description += f" ({item['count']})"
    return description


def _describe_source(item: _Item) -> str:
    source = item["source"]
    parts = []
    if source == BY_PUBLIC:
        parts.append("granted to PUBLIC")
    elif item["via"]:
        parts.append(f"member of {' > '.join(item['via'])}")
    elif source == DIRECT:
        parts.append("granted directly")
    if source in (OWNER, SUPERUSER):
        parts.append(source)
    if item["set_role"] is not None:
        parts.append(f"after SET ROLE {item['set_role']}")
    return ", ".join(parts)


def _describe_status(item: _Item) -> str:
    if item["entry"]:
        return f"{item['status']} ({item['entry']})"
    return str(item["status"])


def _describe_unusable(item: _Item) -> str:
    messages = []
    for unusable in item["unusable"]:
        # Every owner holds the privileges that have no effect, so listing them would only add noise.
        if item["source"] == OWNER and unusable["reason"] == "no_effect":
            continue
        messages.append(unusable["message"])
    if not messages:
        return ""
    return f"  [unusable: {'; '.join(messages)}]"
