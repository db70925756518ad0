# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Every code that a finding can have, and whether it fails the pull request check and the drift check."""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from .error_codes import ERROR_CODES


class Consequence(NamedTuple):
    """What a finding means for the checks.

    Attributes:
        fails_pull_request: Whether it fails the pull request check.
        fails_drift: Whether it fails the drift check.
        reason: If it fails one, the cause as the check's message states it.
        resolution: The hint that goes with that message.
    """

    fails_pull_request: bool
    fails_drift: bool
    reason: str = ""
    resolution: str = ""


def _fails_both(reason: str, resolution: str) -> Consequence:
    return Consequence(fails_pull_request=True, fails_drift=True, reason=reason, resolution=resolution)


def _fails_drift(reason: str, resolution: str) -> Consequence:
    return Consequence(fails_pull_request=False, fails_drift=True, reason=reason, resolution=resolution)


PASSES = Consequence(fails_pull_request=False, fails_drift=False)

#: A check states its reasons in this order.
_WARNINGS: Mapping[str, Consequence] = {
    "apply_would_fail": _fails_both("an apply would fail", 'Follow the hint after "an apply would fail here".'),
    "database_unplanned": _fails_both(
        "a database is left out", "Resolve the errors at the top of the plan, as their hints say."
    ),
    "database_missing": _fails_both(
        "a database does not exist",
        "Create the database, declare its database_owner in a native manifest, or delete its manifest.",
    ),
    "assertion_failed": _fails_both(
        "an assertion does not hold",
        "For must, follow the hint of each warning. For any other assertion, remove the access that violates it, or "
        "exempt that with allow or object.except.",
    ),
    "access_open": _fails_both(
        "a restriction in the manifest is not in effect", "Make one of the edits in the hint of each warning about it."
    ),
    "manifest_empty": _fails_drift("the manifest is empty", "Check for an empty variable or a missing file."),
    "restriction_bypassed": _fails_drift(
        "roles can bypass row security or closed access",
        "Revoke the objects in the warnings, or accept them with the entries in their hints.",
    ),
    "roles_undeclared": _fails_drift(
        "the cluster has undeclared roles",
        "Copy each undeclared role's entries from an export, retire it, or add it to ignore_roles.",
    ),
    "access_undeclared": _fails_drift(
        "roles have undeclared access", "Declare the undeclared access, or remove it as its hint says."
    ),
    "databases_undeclared": _fails_drift(
        "the cluster has undeclared databases",
        "Give each undeclared database a manifest, or add it to exclude_databases.",
    ),
    "database_owner_differs": _fails_drift(
        "a database has another owner", "Correct database_owner, or change the owner of the database."
    ),
    "leftover": _fails_drift("leftovers remain", "Declare the leftovers, or remove them as their hints say."),
    "schema_reserved": _fails_drift(
        "a schema has the name of the state store",
        "Correct state_db and state_owner or, if no apply uses that schema as its store, rename it.",
    ),
    # Other warnings and notes.
    "access_accepted": PASSES,
    "access_remains": PASSES,
    "admin_login_stays": PASSES,
    "admin_password_changed": PASSES,
    "advisory_lock_skipped": PASSES,
    "apply_would_stop": PASSES,
    "assertion_expires": PASSES,
    "assertion_row_security": PASSES,
    "attributes_omitted": PASSES,
    "bypass_accepted": PASSES,
    "cannot_connect": PASSES,
    "column_hidden": PASSES,
    "cannot_terminate_sessions": PASSES,
    "children_of_other_owner": PASSES,
    "commit_recovered": PASSES,
    "changes_waiting": PASSES,
    "commit_warning": PASSES,
    "cron_jobs_orphaned": PASSES,
    "cron_jobs_unreadable": PASSES,
    "database_suspicious": PASSES,
    "databases_skipped": PASSES,
    "default_privilege_lacking": PASSES,
    "default_privileges_skipped": PASSES,
    "directory_overridden": PASSES,
    "directory_user_locked": PASSES,
    "directory_user_omitted": PASSES,
    "entry_overridden": PASSES,
    "expiries_differ": PASSES,
    "expiries_recorded": PASSES,
    "expiring_owner": PASSES,
    "expiry_late": PASSES,
    "expiry_not_enforced": PASSES,
    "expiry_overdue": PASSES,
    "expiry_skipped": PASSES,
    "export_backed_up": PASSES,
    "export_incomplete": PASSES,
    "file_error": PASSES,
    "fingerprints_stale": PASSES,
    "future_children_exposed": PASSES,
    "global_default": PASSES,
    "grant_redundant": PASSES,
    "hba_unreadable": PASSES,
    "hypertable_chunks": PASSES,
    "initial_privileges_remain": PASSES,
    "last_admin_dropped": PASSES,
    "login_lost": PASSES,
    "manifest_mismatch": PASSES,
    "many_grantees": PASSES,
    "many_locks": PASSES,
    "member_cannot_connect": PASSES,
    "membership_not_inherited": PASSES,
    "membership_remains": PASSES,
    "no_match": PASSES,
    "objects_dropped": PASSES,
    "objects_retained": PASSES,
    "only_new_partitions": PASSES,
    "other_databases": PASSES,
    "override_unneeded": PASSES,
    "owner_keeps_usage": PASSES,
    "password_expiry": PASSES,
    "password_ignored": PASSES,
    "password_missing": PASSES,
    "password_records_unreadable": PASSES,
    "passwords_skipped": PASSES,
    "permitted_by_default": PASSES,
    "policies_dropped": PASSES,
    "privilege_unusable": PASSES,
    "privileges_in_other_databases": PASSES,
    "privileges_unchecked": PASSES,
    "provider_privileges": PASSES,
    "public_on_future_objects": PASSES,
    "removed_user_declared": PASSES,
    "removed_users_disabled": PASSES,
    "restriction_ineffective": PASSES,
    "result_too_large": PASSES,
    "retirement_skipped": PASSES,
    "role_expired": PASSES,
    "roles_shared": PASSES,
    "roles_unmanageable": PASSES,
    "rotation_delayed": PASSES,
    "rotation_proceeds": PASSES,
    "routine_ambiguous": PASSES,
    "schema_not_exported": PASSES,
    "schemas_of_other_owner": PASSES,
    "session_age_unknown": PASSES,
    "session_not_exited": PASSES,
    "session_terminated": PASSES,
    "sessions_outlast_expiry": PASSES,
    "sessions_without_role": PASSES,
    "small_lock_table": PASSES,
    "state_store_affects_dumps": PASSES,
    "state_store_missing": PASSES,
    "state_store_read_only": PASSES,
    "state_store_unchecked": PASSES,
    "state_store_unreadable": PASSES,
    "summary_incomplete": PASSES,
    "superuser_code_exposed": PASSES,
    "system_identifier_unreadable": PASSES,
    "temporary_access_unusable": PASSES,
    "termination_failed": PASSES,
    "trial_incomplete": PASSES,
    "trigger_remains": PASSES,
    "truncate_unrestricted": PASSES,
    "undeclared_creator": PASSES,
    "undo_incomplete": PASSES,
    "unplanned_change": PASSES,
    "verifiers_logged": PASSES,
    "version_untested": PASSES,
}

#: There is no default, so a code that is missing here is a bug. In a result with a plan, apply_would_fail,
#: apply_would_stop or leftover gives the verdict on an error.
CODES: Mapping[str, Consequence] = {**_WARNINGS, **{code: PASSES for code in ERROR_CODES if code not in _WARNINGS}}
