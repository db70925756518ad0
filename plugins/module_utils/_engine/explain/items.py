# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""List explanations as they are in the result."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from ..common.names import describe_object
from ..common.problems import join_names
from ..model.statement import SHOWN
from .model import EVERYTHING, Explanation


def build_items(explained: Iterable[Explanation], *, brief: bool) -> list[dict[str, Any]]:
    """Return one item for each way to a privilege on objects that are alike. ``brief``: with the names of three
    objects.
    """
    return [
        {
            **describe_privilege(item, brief=brief),
            "unusable": [reason._asdict() for reason in item.unusable],
            "parent_of": item.child,
        }
        for item in explained
    ]


def describe_privilege(item: Explanation, *, brief: bool) -> dict[str, Any]:
    """Return the keys that ``explain`` and the HTML report share."""
    answer = item.held
    labels = [one.label for one in item.objects]
    shown = labels[:SHOWN] if brief else labels
    return {
        "role": answer.role,
        "object": describe_object(answer.kind, answer.schema, _name(item, labels), item.columns),
        "objects": [] if item.whole else shown,
        "count": len(labels),
        "privilege": answer.privilege,
        "grant_option": answer.grant_option,
        "grantor": answer.grantor,
        "source": answer.source,
        "via": list(answer.via),
        "set_role": answer.set_role,
        "status": answer.status,
        "entry": answer.entry,
        "plan": answer.plan,
    }


def _name(item: Explanation, labels: list[str]) -> str:
    if item.whole or item.held.kind == EVERYTHING:
        return "*"
    return join_names(labels, most=SHOWN)
