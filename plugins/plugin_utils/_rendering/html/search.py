# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Prepare the data from which the report's script answers a search for an object or a role."""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any

from markupsafe import Markup

from ....module_utils._engine.common.escaping import escape_invisible
from ....module_utils._engine.explain.model import UNCHANGED
from ..templating import format_time
from .access import AccessReport, Item, ReportedMembership

#: Without these characters, no name can end the script element or start a comment in it.
_ESCAPES = str.maketrans({"<": "\\u003c", ">": "\\u003e", "&": "\\u0026"})


def format_search_data(report: AccessReport) -> Markup:
    """Return JSON for a script element. Its size is proportional to the number of objects, grants and memberships.

    Roles are given by their position in ``roles``. Absent values are omitted.
    """
    data = report.data
    numbers = {role["name"]: number for number, role in enumerate(report.roles)}
    reasons = dict(data["reasons"])
    content = {
        "planned": bool(data["check_mode"] and data["statements"]),
        "now": format_time(data["time"]),
        "roles": [_describe_role(role, reasons) for role in report.roles],
        "memberships": [_describe_membership(report, membership, numbers) for membership in report.memberships],
        "grants": [_describe_grant(report, item, numbers) for item in data["privileges"]],
        "objects": [[kind, _show(schema), _show(name)] for kind, schema, name in data["objects"]],
        "lists": data["object_lists"],
        "parents": data["parents"],
        "rowSecurity": data["row_security"],
    }
    return Markup(json.dumps(content, separators=(",", ":")).translate(_ESCAPES))  # noqa: S704 - escaped above


def _show(text: str | None) -> str | None:
    return text and escape_invisible(text)


def _show_time(timestamp: str | None) -> str | None:
    return timestamp and format_time(timestamp)


def _omit_absent(values: Mapping[str, Any]) -> dict[str, Any]:
    return {key: value for key, value in values.items() if value not in (None, UNCHANGED, [])}


def _describe_role(role: Item, reasons: Mapping[str, str]) -> dict[str, Any]:
    values = {
        "name": _show(role["name"]),
        "plan": role["plan"],
        "attributes": role["attributes"],
        "connects": list(map(int, role["connects"])),
        "comment": _show(role["comment"]),
        "reason": _show(reasons.get(role["entry"])),
        "until": _show_time(role["until"]),
        "validUntil": _show_time(role["valid_until"]),
    }
    return _omit_absent(values)


def _describe_membership(report: AccessReport, membership: ReportedMembership, numbers: Mapping[str, int]) -> list[Any]:
    """Return the member, the group, the plan's effect on INHERIT and on SET, the reason and the expiry."""
    plans = {**dict.fromkeys(membership.options, membership.plan), **membership.changed_options}
    reason = "; ".join(report.describe_status(status, entry) for status, entry in membership.reasons)
    roles = [numbers[membership.member], numbers[membership.group]]
    return [*roles, plans.get("INHERIT"), plans.get("SET"), _show(reason), _show_time(membership.until)]


def _describe_grant(report: AccessReport, item: Item, numbers: Mapping[str, int]) -> dict[str, Any]:
    values = {
        "role": numbers[item["role"]],
        "kind": item["kind"],
        "list": item["objects"],
        "columns": list(map(_show, item["columns"])),
        "privileges": item["privileges"],
        "grantOption": item["grant_option"] or None,
        "source": item["source"],
        "reason": _show(report.describe_status(item["status"], item["entry"])),
        "until": _show_time(item["until"]),
        "plan": item["plan"],
    }
    return _omit_absent(values)
