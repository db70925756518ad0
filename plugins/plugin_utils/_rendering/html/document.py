# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Render the HTML report of one database as a single self-contained file."""

from __future__ import annotations

import base64
import hashlib
from collections import Counter
from collections.abc import Mapping
from operator import itemgetter
from typing import Any, NamedTuple

from ....module_utils._engine.common.grouping import group_by
from ....module_utils._engine.explain import model as explain
from ..templating import read_asset, render
from .access import PUBLIC, AccessReport
from .graph import build_graph
from .matrix import build_matrix
from .role_details import list_role_details


class _StatusText(NamedTuple):
    """The wording of a status. ``connector`` joins it to the manifest entry, and is None if no entry is shown."""

    label: str
    connector: str | None


_STATUS_TEXTS = {
    explain.DECLARED: _StatusText("declared", " in"),
    explain.PERMITTED: _StatusText("allowed by default privileges or a parent table", " in"),
    explain.SUPPRESSED: _StatusText("undeclared, revoke suppressed", " by"),
    explain.TEMPORARY: _StatusText("temporary", ""),
    explain.SKIPPED: _StatusText("undeclared, revoke skipped", ":"),
    explain.OWNER: _StatusText("held as owner", ":"),
    explain.UNMANAGED: _StatusText("not managed by the manifest", None),
    explain.PREDEFINED: _StatusText("provided by a predefined role", None),
    explain.UNDECLARED: _StatusText("undeclared", ", managed by"),
    explain.ABSENT: _StatusText("revoked", " by"),
    explain.MEMBERSHIP: _StatusText("membership revoked", " by"),
    explain.RETIRED: _StatusText("role retired", " by"),
}


def render_html(data: Mapping[str, Any]) -> str:
    """Return the HTML report for the ``access`` part of ``build_report``'s data.

    The same data always produces the same text. The style sheet and the script are embedded, and the document's
    Content-Security-Policy allows nothing else, so opening it sends no requests.
    """
    report = AccessReport(data)
    style = read_asset("report.css")
    script = read_asset("report.js")
    anchors = {role["name"]: f"role-{number}" for number, role in enumerate(report.roles)}
    return render(
        "report.html.j2",
        style=style,
        style_hash=_hash_source(style),
        script=script,
        script_hash=_hash_source(script),
        data=data,
        report=report,
        anchors=anchors,
        totals=_count_totals(data, anchors),
        graph=build_graph(report),
        matrix=build_matrix(report),
        backlog_counts=sorted(data["backlog_counts"], key=lambda item: (-item[1], item[0])),
        backlog_by_role=group_by(data["backlog"], itemgetter("role")),
        role_details=list_role_details(report),
        status_texts=_STATUS_TEXTS,
        explain=explain,
    )


def _hash_source(text: str) -> str:
    """Return the hash source that allows an inline style sheet or script in a Content-Security-Policy."""
    digest = hashlib.sha256(text.encode("utf-8")).digest()
    return f"sha256-{base64.b64encode(digest).decode('ascii')}"


def _count_totals(data: Mapping[str, Any], anchors: Mapping[str, str]) -> dict[str, int]:
    signs = Counter(row["sign"] for row in data["summary"])
    roles = len(data["roles"])
    if PUBLIC in anchors:
        roles -= 1
    return {
        "losses": signs["!"] + signs["-"],
        "gains": signs["+"],
        "suppressed_revokes": sum(count for _role, count in data["backlog_counts"]),
        "roles": roles,
    }
