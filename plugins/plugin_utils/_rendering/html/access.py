# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Prepare the roles, memberships and expiries that the HTML report lists."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from operator import attrgetter, itemgetter
from typing import Any, NamedTuple

from ....module_utils._engine.common.grouping import group_by
from ....module_utils._engine.explain.model import LOST, UNCHANGED
from ....module_utils._engine.report.review_terms import SOURCE_LOGIN, SOURCE_MEMBER, ReviewRow
from .wording import StatusWording

PUBLIC = "PUBLIC"

#: An item of one of the lists in the report data.
Item = Mapping[str, Any]


@dataclass(frozen=True)
class ReportedMembership:
    """A direct membership.

    Attributes:
        group: The granted role.
        member: The role to which it is granted.
        options: The options after the plan, or before it if the membership is revoked.
        plan: Whether the membership is GAINED, LOST or UNCHANGED.
        changed_options: Each option that is GAINED or LOST while the membership remains.
        reasons: The distinct statuses of the options, each with its manifest entry.
        until: When it expires.
    """

    group: str
    member: str
    options: tuple[str, ...]
    plan: str
    changed_options: Mapping[str, str]
    reasons: tuple[tuple[str, str | None], ...]
    until: str | None


class RowExpiry(NamedTuple):
    """The time at which the access in a review row ends or, with ``is_password``, a login's password expires."""

    time: str
    row: ReviewRow
    is_password: bool = False


class AccessReport:
    """The access of all roles in one database.

    Attributes:
        data: The ``access`` part of ``build_report``'s data.
        describe_status: See ``StatusWording.describe``.
        roles: The roles, including PUBLIC.
        logins: The roles that can connect before or after the plan.
        other_roles: The remaining roles.
        memberships: The direct memberships, sorted by group and member.
        memberships_by_member: The same memberships by the name of the member.
        privilege_rows: The review's rows other than those of logins and memberships, by role.
        expiries: The expiries in the review's rows, earliest first.
    """

    def __init__(self, report: Mapping[str, Any]) -> None:
        self.data = report["access"]
        self.describe_status = StatusWording(dict(self.data["reasons"])).describe
        self.roles: Sequence[Item] = self.data["roles"]
        self.logins = [role for role in self.roles if any(role["connects"])]
        self.other_roles = [role for role in self.roles if not any(role["connects"])]
        self.memberships = _merge_memberships(self.data["memberships"])
        self.memberships_by_member = group_by(self.memberships, attrgetter("member"))

        rows = report["review"]["rows"]
        privileges = [row for row in _resolve_logins(rows) if row["source"] not in (SOURCE_LOGIN, SOURCE_MEMBER)]
        self.privilege_rows = group_by(privileges, itemgetter("role"))
        self.expiries = sorted(_list_expiries(rows), key=attrgetter("time"))


def _resolve_logins(rows: Sequence[ReviewRow]) -> Iterator[ReviewRow]:
    """Yield the rows, with the list of logins in place of a reference to it."""
    for row in rows:
        if row["logins"] is None:
            yield {**row, "logins": rows[row["logins_as_in_row"] - 1]["logins"]}
        else:
            yield row


def _list_expiries(rows: Iterable[ReviewRow]) -> Iterator[RowExpiry]:
    for row in rows:
        if row["until"]:
            yield RowExpiry(row["until"], row)
        if row.get("valid_until"):
            yield RowExpiry(row["valid_until"], row, is_password=True)


def _merge_memberships(options: Iterable[Item]) -> list[ReportedMembership]:
    options_by_roles = group_by(options, itemgetter("group", "member"))
    memberships = []
    for (group, member), same_roles in sorted(options_by_roles.items()):
        memberships.append(_make_membership(group, member, same_roles))
    return memberships


def _make_membership(group: str, member: str, options: Sequence[Item]) -> ReportedMembership:
    plan = options[0]["plan"]
    if any(option["plan"] != plan for option in options):
        plan = UNCHANGED

    names = []
    changed = {}
    reasons = []
    for option in options:
        if option["plan"] != LOST or plan == LOST:
            names.append(option["option"])
            reasons.append((option["status"], option["entry"]))
        if option["plan"] != plan:
            changed[option["option"]] = option["plan"]
    until = max(option["until"] or "" for option in options) or None
    return ReportedMembership(group, member, tuple(names), plan, changed, tuple(dict.fromkeys(reasons)), until)
