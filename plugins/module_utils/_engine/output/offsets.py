# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Keep a block from showing the same privilege as lost and as gained."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence

from ..analysis.impact.grouping import Fact, Inventory, merge_facts
from ..analysis.impact.lines import Action, PrivilegeLine, SchemaObjects


def mark_offsets(lines: Sequence[PrivilegeLine], inventory: Inventory | None) -> list[PrivilegeLine]:
    """Return the lines of one role, with ``offset`` on the parts that an opposite change outweighs.

    A change in effective access outweighs a statement. Otherwise the gain prevails, because it comes last: a run
    revokes expired access before it applies the manifest.
    """
    gains = [line for line in lines if line.form.adds]
    losses = [line for line in lines if not line.form.adds and (line.lost or line.form.until)]
    if not (gains and losses):
        return list(lines)
    others = [line for line in lines if not (line.form.adds or line.lost or line.form.until)]
    effective = [line for line in gains if line.action is Action.GAIN]
    grants = [line for line in gains if line.action is not Action.GAIN]
    grants = list(_mark(grants, [line for line in losses if line.action is Action.LOSE], inventory))
    prevailing = [line for line in (*effective, *grants) if not line.form.offset]
    return [*effective, *grants, *_mark(losses, prevailing, inventory), *others]


def _mark(
    lines: Iterable[PrivilegeLine], opposite: Iterable[PrivilegeLine], inventory: Inventory | None
) -> Iterator[PrivilegeLine]:
    outweighing: dict[object, set[str]] = defaultdict(set)
    for line in opposite:
        for fact in _list_facts(line):
            outweighing[_get_target(fact)].update(fact.names)

    for line in lines:
        facts = list(_list_facts(line))
        if all(outweighing[_get_target(fact)].isdisjoint(fact.names) for fact in facts):
            yield line
            continue
        offset = line.form._replace(action=Action.GRANT if line.form.adds else Action.REVOKE, offset=True)
        parts = []
        for fact in facts:
            names = outweighing[_get_target(fact)]
            parts.append(fact._replace(form=offset, names=tuple(name for name in fact.names if name in names)))
            parts.append(fact._replace(names=tuple(name for name in fact.names if name not in names)))
        yield from merge_facts(parts, inventory)


def _list_facts(line: PrivilegeLine) -> Iterator[Fact]:
    """Yield a fact for each schema, privilege, and column or creator of a line."""
    roles = frozenset(line.roles[:1])
    for item in line.objects or [SchemaObjects("", ())]:
        for privilege in line.privileges:
            for qualifier in line.columns or line.creators or [""]:
                yield Fact(line.form, roles, frozenset({privilege}), item.schema, item.names or ("",), qualifier)


def _get_target(fact: Fact) -> object:
    form = fact.form
    return form.kind, form.future, form.grant_option, form.database, fact.schema, fact.qualifier, fact.privileges
