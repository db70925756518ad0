# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Put the answers to ``explain`` into lines for people: who can do what, and how."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import Any

from ..common.problems import escape_invisible, join_names

#: The most lines about one question.
MOST_LINES = 100

#: A column is no wider.
_WIDEST = 50

_MARKS = {"unchanged": " ", "gained": "+", "lost": "-"}
_HOW = {"owner": "owner", "superuser": "superuser", "public": "everybody (PUBLIC)", "direct": "granted directly"}


def format_explanations(items: Sequence[Mapping[str, Any]], questions: Sequence[str], *, reasons: bool) -> list[str]:
    """Return the lines, by role or by object as the questions are. Answers that differ only in the privilege share one.

    ``reasons``: whether to name the lines of the manifest.
    """
    roles = {text.lower() for text in questions}
    supers = [item["role"] for item in items if item["source"] == "superuser" and item["role"].lower() not in roles]
    found: dict[tuple[str, ...], list[str]] = {}
    for item in items:
        about_role = item["role"].lower() in roles and not item["parent_of"]
        if item["role"] in supers:
            continue
        title, name = (item["role"], _name_object(item)) if about_role else (_name_object(item), item["role"])
        how = _describe_way(item)
        if reasons:
            how += f": {item['status']}" + (f" ({item['entry']})" if item["entry"] else "")
        privilege = item["privilege"] + (
            " with grant option" if item["grant_option"] and item["source"] != "owner" else ""
        )
        if item["parent_of"]:
            title += f" (includes the rows of {item['parent_of']})"
        found.setdefault((title, _MARKS[item["plan"]], name, how, _describe_unusable(item)), []).append(privilege)
    rows: dict[str, list[tuple[str, ...]]] = defaultdict(list)
    for (title, mark, name, how, unusable), privileges in found.items():
        privileges = ["everything"] if "OWNER" in privileges else list(dict.fromkeys(privileges))
        rows[title].append(
            (
                f"{mark} {escape_invisible(name)}",
                escape_invisible(how),
                ", ".join(privileges) + escape_invisible(unusable),
            )
        )
    lines: list[str] = []
    for title, table in rows.items():
        widths = [min(_WIDEST, max(len(row[number]) for row in table)) for number in range(2)]
        lines.append(escape_invisible(title))
        lines += [f"{row[0]:{widths[0]}}  {row[1]:{widths[1]}}  {row[2]}" for row in table[:MOST_LINES]]
        if len(table) > MOST_LINES:
            lines.append(f"  and {len(table) - MOST_LINES} more, see explain in the result")
    return [*lines, *([f"Superusers can do everything: {escape_invisible(join_names(supers))}"] if supers else [])]


def _describe_unusable(item: Mapping[str, Any]) -> str:
    # Every owner holds the privileges that have no effect, which is not worth a line.
    reasons = [one for one in item["unusable"] if (item["source"], one["reason"]) != ("owner", "no_effect")]
    if not reasons:
        return ""
    return f"  [unusable: {'; '.join(one['message'] for one in reasons)}]"


def _name_object(item: Mapping[str, Any]) -> str:
    """Return an object as a question names it, such as ``table shop.orders``."""
    target = item["object"]
    if target["type"] == "*":
        return "everything"
    schema = f"{target['schema']}." if target["schema"] else ""
    columns = f" ({', '.join(target['columns'])})" if target.get("columns") else ""
    count = f" ({item['count']})" if item["count"] > 1 else ""
    return f"{target['type'].replace('_', ' ')} {schema}{target['name']}{columns}{count}"


def _describe_way(item: Mapping[str, Any]) -> str:
    via = f"member of {' > '.join(item['via'])}" if item["via"] and item["source"] != "public" else ""
    how = _HOW.get(item["source"], "")
    after = f"after SET ROLE {item['set_role']}" if item["set_role"] is not None else ""
    return ", ".join(text for text in (via, how if how != _HOW["direct"] or not via else "", after) if text)
