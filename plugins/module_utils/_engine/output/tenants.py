# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Fold the lines of many tenants into one, if they differ only in the name of the tenant's schema."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Collection, Sequence
from dataclasses import replace
from typing import NamedTuple

from ..analysis.impact.lines import MEMBERSHIP, PlanLine, PrivilegeLine, SchemaObjects
from ..analysis.impact.wording import PLACEHOLDER
from ..common.display_names import quote_name, quote_role

#: The minimum number of tenants to fold. Fewer keep their own lines, which spell out every role name.
_FEWEST_TENANTS = 10

_WORD = re.compile(r"[^\W_]+")


class FoldedLine(NamedTuple):
    """A line of the summary.

    Attributes:
        line: The line, with a placeholder for the schema name if there are ``schemas``.
        schemas: The schemas for which the line holds, or none for an ordinary line.
    """

    line: PlanLine
    schemas: tuple[str, ...] = ()


def fold_tenants(lines: Sequence[PlanLine], schemas: Collection[str]) -> list[FoldedLine]:
    """Return the lines in their order, with each group of tenant lines in the position of its first member."""
    templates: list[PlanLine | None] = []
    tenants: dict[PlanLine, list[str]] = defaultdict(list)
    for line in lines:
        template = None
        if isinstance(line, PrivilegeLine) and (schema := _find_tenant(line, schemas)):
            template = _make_template(line, schema)
            if template is not None:
                tenants[template].append(schema)
        templates.append(template)

    folded = []
    shown = set()
    for line, found in zip(lines, templates):
        if found is None or len(tenants[found]) < _FEWEST_TENANTS:
            folded.append(FoldedLine(line))
        elif found not in shown:
            shown.add(found)
            folded.append(FoldedLine(found, tuple(tenants[found])))
    return folded


def _find_tenant(line: PrivilegeLine, schemas: Collection[str]) -> str:
    """Return the single schema that the line is about, or an empty string."""
    if len(line.objects) != 1:
        return ""
    schema, names, _excepted = line.objects[0]
    if schema or not names:
        return schema
    if line.form.kind == "schema" and len(names) == 1:
        return names[0]
    if line.form.kind == MEMBERSHIP:
        return _find_schema_in(names[0], schemas)
    return ""


def _find_schema_in(role: str, schemas: Collection[str]) -> str:
    """Return the longest schema name that consists of consecutive words of a role name."""
    words = list(_WORD.finditer(role))
    candidates = []
    for position, first in enumerate(words):
        candidates += [role[first.start() : last.end()] for last in words[position:]]
    return max((name for name in candidates if name in schemas), key=len, default="")


def _make_template(line: PrivilegeLine, schema: str) -> PrivilegeLine | None:
    """Return the line with the placeholder for the schema name, or None if any of its names needs quoting."""
    item = line.objects[0]
    groups = item.names if line.form.kind == MEMBERSHIP else ()
    if quote_name(schema) != schema:
        return None
    if any(schema in name and quote_role(name) != name for name in (*line.roles, *line.creators, *groups)):
        return None

    def generalize(names: Collection[str]) -> tuple[str, ...]:
        return tuple(sorted(name.replace(schema, PLACEHOLDER) for name in names))

    if not item.schema:
        objects = SchemaObjects("", generalize(item.names))
    elif item.excepted is None:
        objects = SchemaObjects(PLACEHOLDER, item.names)
    else:
        objects = SchemaObjects(PLACEHOLDER, (), item.excepted)
    return replace(
        line,
        roles=generalize(line.roles),
        objects=(objects,),
        creators=generalize(line.creators),
        connected=frozenset(generalize(line.connected)),
    )
