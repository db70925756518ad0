# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Find the columns that a plan adds to those that a role has of a table, and that seem to continue a hidden one."""

from __future__ import annotations

import re
from collections.abc import Iterator

from ...model.relation_history import RelationHistory
from ...planner.diff.privileges.restricted_grantees import matches_name
from .standing import Member, Standing

_WORD_BOUNDARY = re.compile(r"[\W_]+|(?<=[a-z])(?=[A-Z])|(?<=\D)(?=\d)|(?<=\d)(?=\D)")


def examine_columns(standing: Standing, member: Member, history: RelationHistory) -> Iterator[tuple[str, str]]:
    """Yield each suspicious column with the reason. Those beside a hidden one count as a pattern, unless listed."""
    numbers, ages, gained = history.columns, history.column_ages, standing.gained[member]
    kind, table, privilege = member.kind, member.item.name, standing.privilege
    entries = standing.entries[member.schema]
    hiding = [each for each in entries.list_closing(kind, privilege) if each.is_absent and matches_name(each, table)]
    if history.was_renamed and not hiding:
        hiding = [
            each for own in standing.entries.values() for each in own.list_closing(kind, privilege) if each.is_absent
        ]
    hidden = sorted({name for each in hiding for name in each.columns})
    held = [name for name in numbers if standing.holds(member, name)]
    listed = {name for entry in entries.list_granting(kind, table, privilege) for name in entry.columns}
    known = {*held, *listed}
    opened = [name for name in sorted(numbers, key=numbers.__getitem__) if name not in known and {None, name} & gained]
    # A pattern hides its names in whichever tables have them, so one is missing only if the table has none left.
    named = {name for each in hiding if each.name == table for name in each.columns} - numbers.keys()
    missing = sorted(named) or [name for name in hidden if name not in numbers and None in gained]
    newest = max((numbers[name] for name in (*held, *hidden) if name in numbers), default=0)

    # Granting a column changes it too, which dates the role's first apply. An earlier change is no migration.
    since_grant = max((ages[name] for name in held), default=0)
    # A missing name is accounted for by a dropped column, or by a changed one that has got an entry of its own.
    settled = listed.union(*(each.columns for each in hiding if numbers.keys() >= set(each.columns))) & numbers.keys()
    accounted = sum(age < since_grant for age in (*history.dropped_ages, *map(ages.__getitem__, settled)))

    for position, name in enumerate(opened if hidden and held else ()):
        is_changed = ages[name] < since_grant
        # A renamed column precedes the new ones. Adding a column also changes its table, but renaming one does not.
        is_unexplained = position < (len(named) or 1) - accounted and (is_changed or bool(named))
        related = [each for each in hidden if (each in numbers or each in missing) and _split(each) in _split(name)]
        if name in hidden:
            if privilege != "SELECT":  # For SELECT, it is a namesake.
                yield name, "its table may have been renamed"
        elif related and privilege == "SELECT":
            yield name, f'its name contains that of the hidden column "{related[0]}"'
        elif is_changed and numbers[name] < newest:
            yield name, "it is older than a column that is granted or hidden"
        elif missing and (is_unexplained or (is_changed and position == 0 and ages[name] < history.since_change)):
            yield name, f'the hidden column "{missing[0]}" is missing, and its entry still lists it'


def _split(name: str) -> str:
    """Return the words of a name in lowercase, each between spaces."""
    return f" {' '.join(filter(None, _WORD_BOUNDARY.split(name))).lower()} "
