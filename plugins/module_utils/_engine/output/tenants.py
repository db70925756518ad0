# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Recognize tenants: schemas whose changes differ only in the schema's name."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cache

from ..analysis.impact.lines import MEMBERSHIP, PlanLine, PrivilegeLine
from ..analysis.impact.wording import FEWEST_TENANTS, abbreviate_schemas
from ..common.display_names import quote_name
from ..common.grouping import group_by, select
from .rows import Row

PLACEHOLDER = "{schema}"

#: A list of schemas continues in another row after about this many characters.
_LIST_WIDTH = 150

_WORD = re.compile(r"[^\W_]+")


def fold_schemas(
    lines: Sequence[PlanLine], word: Callable[[Sequence[PlanLine]], list[Row]]
) -> tuple[list[list[Row]], list[PlanLine]]:
    """Return sections for the schemas in which one role has the same changes, and the lines without those schemas.

    A section lists the schemas and then states their changes once. All of its rows have the same sign.

    Args:
        lines: The role's lines.
        word: Returns the rows for some lines.
    """
    privileges = select(lines, PrivilegeLine)
    # A membership goes with the schema that its group is named after.
    schemas = {schema for line in privileges for schema, _part in _split(line, ()) if quote_name(schema) == schema}
    by_schema: dict[str, list[PrivilegeLine]] = defaultdict(list)
    for line in privileges:
        for schema, part in _split(line, schemas):
            by_schema[schema].append(part)
    by_schema.pop("", None)

    tenants: dict[tuple[tuple[Row, ...], frozenset[str]], list[str]] = defaultdict(list)
    for schema, own in by_schema.items():
        rows = word(own)
        if not any(PLACEHOLDER in row.text for row in rows):
            # "All 12 tables" reads the same for a schema that has another table.
            names = (name for line in own for item in line.objects for name in item.names)
            objects = frozenset(name.replace(schema, PLACEHOLDER) for name in names)
            tenants[generalize(rows, schema), objects].append(schema)

    sections: list[list[Row]] = []
    folded: set[str] = set()
    for (template, _objects), same in tenants.items():
        if len(same) >= FEWEST_TENANTS:
            joins_group = any(line.form.kind == MEMBERSHIP and line.form.adds for line in by_schema[same[0]])
            sections += _list_sections(template, same, joins_group=joins_group)
            folded.update(same)

    others: list[PlanLine] = []
    for each in lines:
        others += _remove_schemas(each, folded, schemas) if isinstance(each, PrivilegeLine) else [each]
    return sections, others


def _lists_tenants(line: PrivilegeLine) -> bool:
    """Return whether each of a line's names can belong to another schema."""
    return line.form.kind in ("schema", MEMBERSHIP) and not line.form.future


def _find_tenant(line: PrivilegeLine, name: str, schemas: Collection[str]) -> str:
    return name if line.form.kind == "schema" else find_schema_in(name, schemas)


def _split(line: PrivilegeLine, schemas: Collection[str]) -> Iterator[tuple[str, PrivilegeLine]]:
    """Yield the parts of a line, each with its schema or an empty string."""
    for item in line.objects:
        if _lists_tenants(line):
            for name in item.names:
                yield _find_tenant(line, name, schemas), replace(line, objects=(item._replace(names=(name,)),))
        else:
            yield item.schema, replace(line, objects=(item,))


def _remove_schemas(line: PrivilegeLine, folded: Collection[str], schemas: Collection[str]) -> list[PrivilegeLine]:
    """Return a line without its parts in the ``folded`` schemas, or nothing if it has no others."""
    if not line.objects:
        return [line]
    if _lists_tenants(line):
        (item,) = line.objects
        names = tuple(name for name in item.names if _find_tenant(line, name, schemas) not in folded)
        objects = [item._replace(names=names)] if names else []
    else:
        objects = [item for item in line.objects if item.schema not in folded]
    return [replace(line, objects=tuple(objects))] if objects else []


def _list_sections(template: Sequence[Row], schemas: Sequence[str], *, joins_group: bool) -> Iterator[list[Row]]:
    """Yield a section for each sign. The access from a membership stays below it, inside the section or outside."""
    lists = _wrap(abbreviate_schemas(schemas))
    texts = [f"{'and' if number else f'for each {PLACEHOLDER}'} in {text}," for number, text in enumerate(lists)]
    texts[-1] = f"{texts[-1][:-1]}:"
    for rows in group_by(template, lambda row: (row.sign, None if joins_group else row.depth)).values():
        heading = [rows[0]._replace(text=text) for text in texts]
        yield [*heading, *(row._replace(depth=row.depth + 1) for row in rows)]


def _wrap(names: Sequence[str]) -> list[str]:
    lists = [names[0]]
    for name in names[1:]:
        if len(lists[-1]) + len(name) > _LIST_WIDTH:
            lists.append(name)
        else:
            lists[-1] += f", {name}"
    return lists


def find_schema_in(role: str, schemas: Collection[str]) -> str:
    """Return the longest schema name that consists of consecutive words of a role name."""
    words = list(_WORD.finditer(role))
    candidates = []
    for position, first in enumerate(words):
        candidates += [role[first.start() : last.end()] for last in words[position:]]
    return max((name for name in candidates if name in schemas), key=len, default="")


def generalize(rows: Iterable[Row], schema: str) -> tuple[Row, ...]:
    """Replace a schema's name with the placeholder wherever it is a whole word."""
    name = _compile_word(quote_name(schema))
    return tuple(row._replace(text=name.sub(PLACEHOLDER, row.text)) for row in rows)


@cache  # The cache of the re module is too small for a schema per tenant.
def _compile_word(name: str) -> re.Pattern[str]:
    return re.compile(rf"(?<![^\W_]){re.escape(name)}(?![^\W_])")
