# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Describe the skipped changes that a mere count would hide. They appear in the summary, but are not plan lines."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence

from ..analysis.impact.lines import Action, EventLine, Tenses
from ..analysis.impact.owners import list_stray_objects
from ..common.display_names import join_roles
from ..common.escaping import escape_invisible
from ..common.grouping import select
from ..model.changes import AlterOwner, SetConfig, SkippedChange, describe_changes
from ..model.effects import (
    PropertyEffect,
    TransferEffect,
)
from ..model.snapshot import Snapshot


def list_remaining_lines(skipped: Sequence[SkippedChange], notes: Iterable[str], before: Snapshot) -> list[EventLine]:
    """Return the lines about objects with the wrong owner and overridden settings, and one for each plan note."""
    changes = [item.change for item in skipped]
    lines = list_stray_objects(select(describe_changes(select(changes, AlterOwner)), TransferEffect), before)
    lines += _list_overrides(select(changes, SetConfig))
    for note in notes:
        lines.append(EventLine(Action.REMAIN, escape_invisible(note), Tenses("", "")))
    return lines


def _list_overrides(changes: Iterable[SetConfig]) -> Iterator[EventLine]:
    roles_by_setting: dict[str, list[str]] = defaultdict(list)
    for effect in select(describe_changes(change for change in changes if change.overrides), PropertyEffect):
        roles_by_setting[effect.label].append(effect.role)
    # The value is omitted, because it may be a secret that this run does not know.
    text = "overrides the value in config"
    for setting, names in sorted(roles_by_setting.items()):
        roles = tuple(sorted(names))
        yield EventLine(Action.REMAIN, f"{join_roles(roles)}: {setting}", Tenses(text, text), roles)
