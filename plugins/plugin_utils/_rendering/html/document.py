# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Render the HTML report of one database as a single self-contained file."""

from __future__ import annotations

import base64
import hashlib
from collections.abc import Mapping
from operator import itemgetter
from typing import Any

from ....module_utils._engine.common.grouping import group_by
from ....module_utils._engine.explain import model as explain
from ..templating import read_asset, render
from .access import AccessReport
from .graph import build_graph
from .matrix import build_matrix
from .names import NameLists
from .search import format_search_data
from .wording import LEVELS, describe_all_tables, describe_skipped, name_restriction

#: The files in ``assets/``. They are concatenated in this order.
STYLES = ("report.css", "graph.css", "media.css")
SCRIPTS = ("access.js", "answers.js", "page.js")


def render_html(content: Mapping[str, Any], host: str) -> str:
    """Return the HTML report for the return value of ``build_report`` and an inventory host.

    The same data always produces the same text. The style sheet and the script are embedded, and the document's
    Content-Security-Policy allows nothing else, so opening it sends no requests.
    """
    report = AccessReport(content)
    data = report.data
    style = "\n".join(map(read_asset, STYLES))
    script = "\n".join(map(read_asset, SCRIPTS))
    return render(
        "report.html.j2",
        style=style,
        style_hash=_hash_source(style),
        script=script,
        script_hash=_hash_source(script),
        search_data=format_search_data(report),
        data=data,
        host=host,
        report=report,
        anchors={role["name"]: f"role-{number}" for number, role in enumerate(report.roles)},
        graph=build_graph(report),
        matrix=build_matrix(report),
        backlog_counts=sorted(data["backlog_counts"], key=lambda item: (-item[1], item[0])),
        backlog_by_role=group_by(data["backlog"], itemgetter("role")),
        names=NameLists().format,
        describe_status=report.describe_status,
        describe_skipped=describe_skipped,
        hidden=content["hidden_data"],
        name_restriction=name_restriction,
        describe_all_tables=describe_all_tables,
        levels=LEVELS,
        explain=explain,
    )


def _hash_source(text: str) -> str:
    """Return the hash source that allows an inline style sheet or script in a Content-Security-Policy."""
    digest = hashlib.sha256(text.encode("utf-8")).digest()
    return f"sha256-{base64.b64encode(digest).decode('ascii')}"
