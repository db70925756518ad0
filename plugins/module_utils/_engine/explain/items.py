# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Convert explanations to the items of a module's result."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Any

from ..common.findings import join_names
from ..common.names import describe_object
from ..model.statement import SHOWN
from .model import EVERYTHING, Explanation


def build_items(explanations: Iterable[Explanation], *, brief: bool) -> Iterator[dict[str, Any]]:
    """Yield the items of ``privileges``. With ``brief``, each item lists only its first few objects."""
    for explanation in explanations:
        item = _describe_privilege(explanation, brief=brief)
        item["unusable"] = [reason._asdict() for reason in explanation.unusable]
        item["parent_of"] = explanation.child
        yield item


def _describe_privilege(explanation: Explanation, *, brief: bool) -> dict[str, Any]:
    """Return the keys that describe a privilege and its source. See ``build_items`` for ``brief``."""
    held = explanation.held
    objects = explanation.objects
    labels = [item.label for item in (objects[:SHOWN] if brief or explanation.whole else objects)]
    name = "*"
    if not explanation.whole and held.kind != EVERYTHING:
        name = join_names(labels, len(objects), most=SHOWN)
    return {
        "role": held.role,
        "object": describe_object(held.kind, held.schema, name, explanation.columns),
        "objects": [] if explanation.whole else labels,
        "count": len(objects),
        "privilege": held.privilege,
        "grant_option": held.grant_option,
        "grantor": held.grantor,
        "source": held.source,
        "via": list(held.via),
        "set_role": held.set_role,
        "status": held.status,
        "entry": held.entry,
    }
