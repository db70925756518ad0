# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Say what a scheduled sync has left for an apply."""

from __future__ import annotations

from collections.abc import Sequence

from ..common.display_names import format_count
from ..common.failure import Failure, as_failure
from ..common.findings import Finding
from ..model.changes import AddMember, AlterRole, Change, CreateRole, RemoveMember
from ..model.policy import Policy
from ..output.outcome import Outcome
from ..planner.diff.roles.directory_sync import list_missing_groups
from ..planner.sql.digest import list_state_to_approve, needs_approval


def require_mapped_groups(directory: Policy, manifest: Policy, outcome: Outcome, *, applied: bool) -> None:
    """Raise Failure if a directory maps a group that does not exist. ``outcome`` is the sync's change to roles."""
    problems = []
    for name in list_missing_groups(directory, outcome.snapshot):
        hint = "Apply the manifest first, or run the sync with plan."
        if name not in manifest.roles:
            hint = "Correct ldap_groups, or declare the group and apply the manifest first."
        message = f'role "{name}" does not exist, so the sync only disables removed users'
        problems.append(Finding(path="ldap_groups", role=name, message=message, hint=hint, code="object_missing"))
    if problems and applied and outcome.changed:
        raise as_failure(problems, note="Before this error, directory user removals were applied.")
    if problems:
        raise as_failure(problems)


def warn_about_waiting_changes(
    whole: Sequence[Outcome], own: Sequence[Outcome], findings: Sequence[Finding], failure: Failure | None
) -> list[Finding]:
    """Return the number of changes that wait for an apply, and the reason if some could not be counted.

    Args:
        whole: The plans for the whole manifest.
        own: The plans of the sync, unless they are committed.
        findings: The findings of planning the whole manifest.
        failure: Why that has failed, if it has.
    """
    warnings = []
    if count := _count_changes(whole, own):
        message = f"{format_count(count, 'other change')} {'waits' if count == 1 else 'wait'} for an apply"
        hint = "Plan and apply the manifest as usual. If the count stays, run the sync with plan, first in check mode."
        warnings.append(Finding.warning("changes_waiting", message, hint=hint))
    errors = [] if failure is None else list(failure.as_problems())
    errors += [each for each in findings if each.code in ("database_missing", "database_unplanned")]
    if errors:
        message = f"could not count the changes that wait for an apply: {errors[0].message}"
        hint = "To see all errors, run the sync with plan in check mode."
        warnings.append(Finding.warning("changes_waiting", message, hint=hint))
    return warnings


def _count_changes(whole: Sequence[Outcome], own: Sequence[Outcome]) -> int:
    """Return how many statements and state changes need approval, apart from those of the sync."""
    own_changes = {_identify(change) for outcome in own for change in outcome.plan.changes} - {()}
    own_records = {key for outcome in own for key in list_state_to_approve(outcome.plan.state_changes)}
    count = 0
    for outcome in whole:
        count += len(outcome.sql) - len(outcome.statements)
        for statement in outcome.statements:
            count += any(needs_approval(each) and _identify(each) not in own_changes for each in statement.changes)
        count += len(set(list_state_to_approve(outcome.plan.state_changes)) - own_records)
    return count


def _identify(change: Change) -> tuple[str, ...]:
    """Return a key for a change to a role or a membership that does not depend on the placeholder OID of a new role."""
    if isinstance(change, (AddMember, RemoveMember)):
        return change.result_name, change.group.name, change.member.name
    if isinstance(change, (AlterRole, CreateRole)):
        return change.result_name, change.role.name, *sorted(change.attributes)
    return ()
