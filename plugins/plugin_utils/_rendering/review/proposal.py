# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Turn a reviewer's decisions into proposed changes to the manifest."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Container, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ....module_utils._engine.common.grouping import group_by
from ....module_utils._engine.common.names import is_valid_label
from ....module_utils._engine.common.yaml_text import Entry
from ....module_utils._engine.explain.model import ABSENT, DECLARED, OWNER, ROLE, SUPPRESSED
from ....module_utils._engine.result.report.review_terms import SOURCE_LOGIN, SOURCE_OWNER, ReviewRow
from ....module_utils._engine.usage.status import NOT_SEEN, UNKNOWN, USED
from .conflicts import ConflictFinder
from .decisions import KEEP, REVOKE, Decision
from .new_entries import NewEntries
from .rows import REVOKED_BY_PLAN, Privilege, describe_target, describe_usage, is_grantable, split_row
from .spreadsheet import identify_row


@dataclass(frozen=True)
class ManifestFacts:
    """The properties of the current manifest that affect a proposal.

    Attributes:
        last_days: The last valid day of each entry that has ``until``, by the entry's path.
        ignored_roles: The roles that ``ignore_roles`` matches.
        additive_roles: The roles that keep undeclared privileges.
    """

    last_days: Mapping[str, str]
    ignored_roles: Container[str]
    additive_roles: Container[str]


@dataclass
class Proposal:
    """The consequences of a review. Decisions that are already in effect do not appear.

    Attributes:
        new_entries: The entries to add to the manifest, by section.
        edits: Instructions for changing existing entries.
        manual: Decisions that a manifest cannot express.
        outdated: Decisions that no longer apply, because the database has changed.
        unresolved: Decisions that were rejected, each with the reason.
    """

    new_entries: Mapping[str, Sequence[Entry]]
    edits: list[str]
    manual: list[str]
    outdated: list[str]
    unresolved: list[str]


def propose_changes(
    decisions: Iterable[Decision],
    reviewed_rows: Iterable[ReviewRow],
    current_rows: Iterable[ReviewRow],
    facts: ManifestFacts,
) -> Proposal:
    """Return the manifest changes that carry out a reviewer's decisions.

    Args:
        decisions: The decisions from the spreadsheet.
        reviewed_rows: The rows that the reviewer saw. A decision covers only the objects in its row.
        current_rows: The rows for the database as it is now.
        facts: The properties of the current manifest.
    """
    current: dict[Privilege, ReviewRow] = {}
    for row in current_rows:
        current.update(dict.fromkeys(split_row(row), row))

    decided, unresolved = _match_rows(decisions, reviewed_rows)
    conflicts = ConflictFinder(decided, current, facts.ignored_roles)
    builder = _ProposalBuilder(current, facts, _find_edited_entries(decided, current))
    for decision, row in decided:
        conflict = conflicts.find(decision, row)
        if conflict is not None:
            unresolved.append(f"row {decision.number}: {conflict}")
            continue
        for held in split_row(row):
            builder.add(decision, held, row)
    return builder.build(unresolved)


def _match_rows(
    decisions: Iterable[Decision], reviewed_rows: Iterable[ReviewRow]
) -> tuple[list[tuple[Decision, ReviewRow]], list[str]]:
    """Pair each decision with its row, and return a message for each decision that has none."""
    rows_by_key = group_by(reviewed_rows, identify_row)
    decided = []
    unmatched = []
    for decision in decisions:
        if decision.key in rows_by_key:
            decided.append((decision, rows_by_key[decision.key][0]))
        else:
            # Either the row was edited, or another run has replaced the JSON file.
            unmatched.append(f"row {decision.number}: the row does not match the saved review. Start a new review.")
    return decided, unmatched


def _find_edited_entries(
    decided: Iterable[tuple[Decision, ReviewRow]], current: Mapping[Privilege, ReviewRow]
) -> set[str | None]:
    """Return the paths of the manifest entries whose access is to be revoked or to expire."""
    entries = set()
    for decision, row in decided:
        if decision.action == KEEP:
            continue
        for held in split_row(row):
            if held in current:
                entries.add(current[held]["entry"])
    return entries


def _may_have_been_used(reviewed: Mapping[str, Any] | None, current: Mapping[str, Any] | None) -> bool:
    """Return whether a privilege has been used since the review, or that can no longer be ruled out."""
    reviewed_status = reviewed["status"] if reviewed else UNKNOWN
    if current and current["status"] == USED:
        return reviewed_status != USED
    if reviewed is None or reviewed_status != NOT_SEEN:
        return False
    if current is None or current["status"] != NOT_SEEN:
        return True
    # A period that now starts later, or has ended, means that statements were lost after the review.
    return bool(current["since"] > reviewed["since"] or current["until"] != reviewed["until"])


def _is_in_effect(decision: Decision, status: str) -> bool:
    """Return whether the current manifest already leads to the decided outcome."""
    if decision.action == REVOKE:
        return status in REVOKED_BY_PLAN
    if decision.action == KEEP:
        return status != SUPPRESSED and status not in REVOKED_BY_PLAN
    return False


def _can_be_named(held: Privilege) -> bool:
    names = [held.role, held.name, *held.columns]
    if held.schema is not None:
        names.append(held.schema)
    return all(map(is_valid_label, names))


def _start_message(decision: Decision, held: Privilege) -> str:
    return f"row {decision.number} ({decision.action}): {held.role}"


class _Messages:
    """Collects messages about privileges, and merges those that differ only in the privilege and its object."""

    def __init__(self) -> None:
        # By prefix and suffix, the privileges on each object.
        self._messages: dict[tuple[str, str], dict[str, set[str]]] = defaultdict(lambda: defaultdict(set))

    def add(self, prefix: str, held: Privilege, suffix: str = "") -> None:
        target = describe_target(held.type, held.schema, held.name)
        self._messages[prefix, suffix][target].add(held.privilege)

    def format(self) -> list[str]:
        messages = []
        for (prefix, suffix), privileges_by_target in self._messages.items():
            messages.append(f"{prefix} {_describe_privileges(privileges_by_target)}{suffix}")
        return messages


def _describe_privileges(privileges_by_target: Mapping[str, set[str]]) -> str:
    """Return a phrase such as ``SELECT, UPDATE on table s.t; USAGE on schema s``."""
    groups = group_by(privileges_by_target, lambda target: ", ".join(sorted(privileges_by_target[target])))
    return "; ".join(f"{privileges} on {', '.join(targets)}" for privileges, targets in groups.items())


class _ProposalBuilder:
    """Determines the manifest change for one decided privilege at a time."""

    def __init__(
        self, current: Mapping[Privilege, ReviewRow], facts: ManifestFacts, edited_entries: Container[str | None]
    ) -> None:
        self._current = current
        self._facts = facts
        self._edited_entries = edited_entries
        self._group_rows: dict[str, list[ReviewRow]] = defaultdict(list)
        for held, row in current.items():
            if held.type == ROLE:
                self._group_rows[held.name].append(row)

        self._new_entries = NewEntries(self._group_rows)
        self._edits: list[str] = []
        self._removals = _Messages()
        self._manual = _Messages()
        self._outdated = _Messages()

    def add(self, decision: Decision, held: Privilege, reviewed: ReviewRow) -> None:
        """Add a decision about one privilege. The usage in the reviewed row becomes part of a new entry's reason."""
        row = self._current.get(held)
        if row is None:
            if decision.action != REVOKE:
                self._outdated.add(f"{_start_message(decision, held)} no longer has", held)
            return

        entry = row["entry"] or ""
        declared = row["status"] == DECLARED
        # USAGE that an edited entry implies would disappear with that entry.
        loses_implied_usage = declared and entry in self._edited_entries and held.type in ("schema", "sequence")
        if declared and entry in self._facts.last_days and decision.action != REVOKE:
            self._change_expiry(decision, held, entry)
        elif decision.action == KEEP and loses_implied_usage:
            self._new_entries.add_privilege(decision, held, describe_usage(reviewed))
        elif not _is_in_effect(decision, row["status"]):
            self._carry_out(decision, held, row, reviewed)

    def build(self, unresolved: list[str]) -> Proposal:
        edits = list(dict.fromkeys(self._edits))
        return Proposal(
            new_entries=self._new_entries.build(),
            edits=edits + self._removals.format(),
            manual=self._manual.format(),
            outdated=self._outdated.format(),
            unresolved=unresolved,
        )

    def _change_expiry(self, decision: Decision, held: Privilege, entry: str) -> None:
        if decision.until is None:
            self._edits.append(f"{entry}: remove until for {held.role}")
        elif decision.until != self._facts.last_days[entry]:
            self._edits.append(f"{entry}: set until: {decision.until} for {held.role}")

    def _carry_out(self, decision: Decision, held: Privilege, row: ReviewRow, reviewed: ReviewRow) -> None:
        """Add the change for a decision that is not in effect yet, or the reason why there is none."""
        subject = _start_message(decision, held)
        status = row["status"]
        revokes = decision.action == REVOKE
        reviewed_usage = describe_usage(reviewed)
        if status == ABSENT:
            self._removals.add(f"{row['entry'] or ''}: remove", held, f" for {held.role}")

        if revokes and _may_have_been_used(reviewed["usage"], row["usage"]):
            self._outdated.add(f"{subject} may have used", held, " since the review")
        elif row["source"] == SOURCE_LOGIN:
            self._edits.append(_describe_login_edit(decision, row))
        elif status == OWNER:
            self._manual.add(f"{subject} has", held, f" (source: {SOURCE_OWNER})")
        elif held.type == ROLE:
            self._change_membership(decision, held, row)
        elif not is_grantable(row) and not held.is_future:
            self._manual.add(f"{subject} has", held, f" (source: {row['source']})")
        elif not revokes and (held.grant_option or held.is_future or not row["effective"]):
            self._manual.add(f"{subject} has", held, ", which cannot be declared on its own")
        elif status == DECLARED:
            self._remove_from_entry(decision, held, row["entry"] or "", reviewed_usage)
        elif not _can_be_named(held):
            self._manual.add(f"{subject} has", held, ", which involves a name that is not valid in a manifest")
        else:
            self._new_entries.add_privilege(decision, held, reviewed_usage)

    def _remove_from_entry(self, decision: Decision, held: Privilege, entry: str, reviewed_usage: str) -> None:
        suffix = f" for {held.role}"
        if decision.until:
            suffix += f", and declare it in a separate entry with until: {decision.until}"
        self._removals.add(f"{entry}: remove", held, suffix)
        # An additive role would keep the privilege once it is merely undeclared.
        if decision.action == REVOKE and held.role in self._facts.additive_roles:
            self._new_entries.add_privilege(decision, held, reviewed_usage)

    def _change_membership(self, decision: Decision, held: Privilege, row: ReviewRow) -> None:
        subject = _start_message(decision, held)
        group_rows = self._group_rows[held.name]
        names = [held.name] + [other["role"] for other in group_rows]
        if decision.until and "INHERIT" not in row["privileges"]:
            self._manual.add(f"{subject} has only", held._replace(privilege="SET"), ", which cannot have an expiry")
        elif any(other["status"] == DECLARED for other in group_rows):
            self._edits.append(_describe_membership_edit(decision, held, row))
        elif all(map(is_valid_label, names)):
            self._new_entries.add_membership(decision, held)
        else:
            self._manual.add(f"{subject} has", held, ", which involves a name that is not valid in a manifest")


def _describe_login_edit(decision: Decision, row: ReviewRow) -> str:
    """Return the instruction for a decision about a login itself."""
    setting = "login: true"
    if decision.action == REVOKE:
        setting = "login: false"
    elif decision.until:
        setting = f"login: true and until: {decision.until}"
    if row["entry"]:
        return f"{row['entry']}: set {setting} for {row['role']}"
    return f"roles: declare {row['role']} with {setting}, along with the access that it should keep"


def _describe_membership_edit(decision: Decision, held: Privilege, row: ReviewRow) -> str:
    """Return the instruction for a membership in a group that has declared members."""
    member = held.role
    group = held.name
    entry = ""
    if row["status"] == DECLARED:
        entry = row["entry"] or ""

    if decision.action == REVOKE:
        if "member_of" in entry:
            return f"{entry}: remove {group}"
        return f"memberships: list all members of {group} except {member}, with exclusive: true"
    instruction = f"{entry or 'memberships'}: declare {member} as a member of {group}"
    if decision.until:
        instruction += f", with until: {decision.until}"
    return instruction
