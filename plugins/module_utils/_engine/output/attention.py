# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""State the consequences of a plan's dangerous changes, for the top of its summary."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence

from ..analysis.impact.lines import ATTRIBUTE, Action, EventLine, PlanLine, PrivilegeLine
from ..analysis.impact.wording import describe, list_remarks, name_objects, name_privileges
from ..common.display_names import join_roles
from ..common.grouping import group_by, select
from .entries import list_entries
from .rows import Rank, Row, shorten

#: The blocks have the details of gains on objects, so these limits keep one kind from pushing another off the screen.
_MAX_SENTENCES = 5
_LONGEST_LIST = 300


def list_attention(lines: Sequence[PlanLine], *, applied: bool) -> list[Row]:
    """Return a row for each dangerous change, or none for a routine plan."""
    dangerous = [line for line in lines if line.dangerous]
    gains = select(dangerous, PrivilegeLine)
    attributes = [line for line in gains if line.form.kind == ATTRIBUTE]
    on_objects = [line for line in gains if line.form.danger and line.form.kind != ATTRIBUTE]
    of_public = [line for line in gains if not line.form.danger]
    events = select(dangerous, EventLine)

    urgent = _describe_dangers(attributes, applied=applied)
    urgent += [describe(line, applied=applied) for line in events if line.action is Action.PRIVILEGED]
    texts = _describe_settings([line for line in events if line.topic], applied=applied)
    for same in group_by(on_objects, _get_kind_of_danger).values():
        texts += _limit(_describe_dangers(same, applied=applied))
    subject = f"every role (PUBLIC) {'gained' if applied else 'will gain'}"
    texts += _limit([f"{subject} {shorten(row.text, _LONGEST_LIST)}" for row in list_entries(of_public, None)])
    # These lines appear nowhere else, so they are complete, and the longest come last.
    others = [line for line in events if line.action not in (Action.PRIVILEGED, Action.LEFTOVER) and not line.topic]
    last = [
        Row("!", describe(line, applied=applied), rank=Rank.GUARD if line.action is Action.GUARD else Rank.OTHER)
        for line in others
    ]
    rows = [*(Row("!", text, rank=Rank.PRIVILEGED) for text in urgent), *(Row("!", text) for text in texts)]
    for line in events:
        if line.action is Action.LEFTOVER:
            rows.append(Row("!", describe(line, applied=applied), rank=Rank.LEFTOVER))
    return [*rows, *sorted(last, key=lambda row: len(row.text))]


def _get_kind_of_danger(line: PrivilegeLine) -> str:
    """Return the same value for all SECURITY DEFINER functions, whose dangers differ by owner."""
    is_definer = line.form.kind == "function" and line.objects[0].schema != "pg_catalog"
    return "" if is_definer else line.form.danger


def _describe_dangers(lines: Sequence[PrivilegeLine], *, applied: bool) -> list[str]:
    roles: dict[tuple[str, str], set[str]] = defaultdict(set)
    for line in lines:
        words = (name_privileges(line), name_objects(line), *list_remarks(line))
        roles[line.form.danger, " ".join(filter(None, words))].update(line.roles)
    verb = "can now" if applied else "will be able to"
    return [
        f"{shorten(join_roles(sorted(names)), _LONGEST_LIST)} {verb} {danger}: {shorten(access, _LONGEST_LIST)}"
        for (danger, access), names in roles.items()
    ]


def _describe_settings(lines: Sequence[EventLine], *, applied: bool) -> list[str]:
    texts = []
    for topic, same in group_by(lines, lambda line: line.topic).items():
        if len(same) <= _MAX_SENTENCES:
            texts += [describe(line, applied=applied) for line in same]
        else:
            roles = join_roles(sorted(role for line in same for role in line.roles))
            texts.append(f"{roles}: {topic} {'changed' if applied else 'will change'}, as listed below")
    return texts


def _limit(texts: list[str]) -> list[str]:
    if len(texts) <= _MAX_SENTENCES + 1:
        return texts
    return [*texts[:_MAX_SENTENCES], f"and {len(texts) - _MAX_SENTENCES} more changes of this kind, listed below"]
