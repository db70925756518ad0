# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Build the manifest entries that a reviewer's decisions add."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import Any

from ....module_utils._engine.common.yaml_text import Entry
from ....module_utils._engine.result.grant_entries import MANIFEST_TYPES, GrantEntries, order_privileges
from ....module_utils._engine.result.report.review_terms import FUTURE_PREFIX, ReviewRow
from .decisions import REVOKE, Decision
from .rows import Privilege

#: The privileges by role and kind of object.
_DefaultPrivileges = dict[tuple[str, str], set[str]]


class NewEntries:
    """Collects decided privileges and memberships, and merges them into a compact list of entries."""

    def __init__(self, group_rows: Mapping[str, Sequence[ReviewRow]]) -> None:
        """Start an empty collection. ``group_rows`` has the current membership rows by the group's name."""
        self._group_rows = group_rows
        # By reason and last day.
        self._grants: dict[tuple[str, str | None], GrantEntries] = defaultdict(GrantEntries)
        # By creating role and schema.
        self._default_revokes: dict[tuple[str, str | None], _DefaultPrivileges] = defaultdict(lambda: defaultdict(set))
        # By group and member.
        self._memberships: dict[str, dict[str, Decision]] = defaultdict(dict)

    def add_privilege(self, decision: Decision, held: Privilege, usage: str) -> None:
        """Declare a privilege as present or absent. A default privilege can only be declared absent."""
        if held.is_future:
            kind = held.type.removeprefix(FUTURE_PREFIX)
            self._default_revokes[held.name, held.schema][held.role, kind].add(held.privilege)
            return

        reason = f"{decision.action} ({decision.reviewer})"
        if usage:
            reason += f", {usage}"
        present = decision.action != REVOKE
        for column in held.columns or (None,):
            self._grants[reason, decision.until].add(
                held.role,
                held.type,
                held.schema,
                held.name,
                [held.privilege],
                option=held.grant_option and present,
                present=present,
                column=column,
            )

    def add_membership(self, decision: Decision, held: Privilege) -> None:
        """Declare or remove a member of a group that has no declared members."""
        self._memberships[held.name][held.role] = decision

    def build(self) -> dict[str, list[Entry]]:
        """Return the entries by manifest section, omitting empty sections."""
        sections: dict[str, list[Entry]] = defaultdict(list)
        for group, decisions in self._memberships.items():
            sections["memberships"].append(self._build_membership(group, decisions))
        for (reason, until), grants in self._grants.items():
            for entry in grants.join({}, ()):
                if until:
                    entry["until"] = until
                entry["reason"] = reason
                entry.comment = None
                sections["grants"].append(entry)
        for (owner, schema), privileges in self._default_revokes.items():
            sections["default_privileges"].append(_build_default_revokes(owner, schema, privileges))
        return dict(sections)

    def _build_membership(self, group: str, decisions: Mapping[str, Decision]) -> Entry:
        """Return an entry with the decided members. Removing a member requires listing all the others."""
        removed = {name for name, decision in decisions.items() if decision.action == REVOKE}
        members: dict[str, dict[str, Any]] = {}
        for row in sorted(self._group_rows[group], key=lambda row: str(row["role"])):
            name = row["role"]
            if name not in removed and (removed or name in decisions):
                members[name] = _build_member(row, decisions.get(name))

        entry = Entry(role=group, members=list(members.values()))
        remarks = []
        if removed:
            entry["exclusive"] = True
            remarks.append("all other members are removed")
        if any("until" in member for member in members.values()):
            remarks.append("a member with an expiry cannot use SET ROLE")
        entry.comment = "; ".join(remarks) or None
        return entry


def _build_member(row: ReviewRow, decision: Decision | None) -> dict[str, Any]:
    member = {"name": row["role"]}
    if "ADMIN" in row["privileges"]:
        member["admin"] = True
    if decision is not None and decision.until:
        member["until"] = decision.until
    return member


def _build_default_revokes(owner: str, schema: str | None, privileges: _DefaultPrivileges) -> Entry:
    entry = Entry(owner=owner)
    if schema:
        entry["schema"] = schema
    entry["grant"] = []
    for (role, kind), names in privileges.items():
        ordered = order_privileges(names, MANIFEST_TYPES[kind])
        entry["grant"].append({"role": role, "privileges": list(ordered), "on_type": kind, "state": "absent"})
    return entry
