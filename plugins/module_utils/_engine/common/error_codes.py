# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""The documentation of each ``error_code``. Only ``tools/generate.py`` and the tests import this module."""

from __future__ import annotations

from collections.abc import Mapping

#: The meaning of each code, and what to do about it, in Markdown.
ERROR_CODES: Mapping[str, tuple[str, str]] = {
    "manifest_invalid": (
        "The manifest or an option is invalid, or the server rejects the value of a role's setting.",
        "Fix each item in `findings`.",
    ),
    "object_missing": (
        "The manifest names a role or object that does not exist or has a different type, or misspells one.",
        "Correct or delete the name, create the object first, or set `if_exists` on the grant entry.",
    ),
    "unsafe_plan": (
        "A [guard](guards.md) stopped the plan, for example because logins would lose access that they may need.",
        "Declare the access that they need, or [approve the plan](../how-to/approve-plans.md#approve-a-guarded-plan).",
    ),
    "not_approved": (
        "There is no approved plan, or the approved plan is stale.",
        "Run with `--check`, review the plan, and apply it.",
    ),
    "plan_too_large": (
        "The plan exceeds `max_revokes` or `max_member_removals`.",
        "Review the plan, and raise the limit if the plan is correct.",
    ),
    "assertion_failed": (
        "The plan would make an assertion fail. `findings` lists the violations.",
        "Correct the manifest or the assertion.",
    ),
    "access_open": (
        "The plan would open access that an entry [closes](closed-access.md). Or the access is open already, which"
        " fails an apply after it has committed the rest.",
        "Make one of the edits in the hint, which close the access or accept it.",
    ),
    "self_protection": (
        "The plan would lock out the admin login or the last superuser, or make the state store untrusted.",
        "Keep that role's access in the manifest, or connect as another role.",
    ),
    "insufficient_privilege": (
        "The admin login lacks a privilege that the plan requires.",
        "Run the [suggested SQL](admin-login.md#suggested-sql), or use another login.",
    ),
    "dependent_privileges": (
        "Other roles would lose privileges because their grantor loses the grant option or is dropped.",
        "Declare these privileges, or revoke them.",
    ),
    "drop_blocked": (
        "A retired role cannot be dropped.",
        "Follow the hint. [Remove a role](../how-to/remove-role.md#remove-a-role) lists the possible reasons.",
    ),
    "fingerprint_key_missing": (
        "The admin login cannot tell whether a password has changed.",
        "Set [`fingerprint_key`](../how-to/passwords.md#the-fingerprint-key).",
    ),
    "state_store_unusable": (
        "The run needs the state store, but it is unreachable, untrusted or from a newer release. Nothing was granted.",
        "Follow the hint, or see [The state store](state-store.md).",
    ),
    "missing_library": (
        "psycopg is not installed on the host that runs the module.",
        "Install the package that the hint names, for the host and the Python interpreter in the message.",
    ),
    "library_too_old": ("The installed version of psycopg is older than 3.1.7.", "Upgrade it as the hint describes."),
    "connection_failed": (
        "The server is unreachable, or the connection was lost. Nothing was applied.",
        "Follow the hint, and run the task again.",
    ),
    "authentication_failed": ("The server rejected the login.", "Follow the hint."),
    "unsupported_version": (
        "The server is older than PostgreSQL 15, or lacks a feature that the manifest uses.",
        "Upgrade the server, or remove that feature from its manifest.",
    ),
    "not_supported": (
        "PostgreSQL or this collection does not support the request, for example because of an unusual name.",
        "Follow the hint.",
    ),
    "wrong_cluster": ("The server does not match `expected_system_identifier`.", "Check `login_host`."),
    "read_only_server": ("The task would make changes, but the server is a standby.", "Connect to the primary."),
    "lock_timeout": (
        "Another run or session held a lock for too long. Nothing was applied.",
        "Run the task again once the session named in `msg` has finished.",
    ),
    "concurrent_update": (
        "Other sessions changed the same roles or objects during all three attempts. Nothing was applied.",
        "Run the task again.",
    ),
    "too_many_locks": (
        "The plan needs more locks than the server's shared lock table holds.",
        "Raise `max_locks_per_transaction` to the value in the hint, or apply the manifest in parts.",
    ),
    "partially_applied": (
        "The task failed after it had committed the statements in `sql`.",
        "Fix the cause, and run the task again.",
    ),
    "outcome_unknown": (
        "The connection was lost during COMMIT, and the transaction's outcome could not be determined.",
        "Run the task again. If the transaction was committed, the new plan is empty.",
    ),
    "not_converged": (
        "The catalogs differed from the plan after it had run, so the transaction was rolled back."
        " Or an exported manifest does not match its database.",
        "Check any event triggers named in `msg`. If there are none, please report a bug.",
    ),
    "server_error": ("The server rejected a statement.", "See `msg` and `statement`."),
    "internal_error": (
        "This collection has a bug. Nothing was applied, unless the message says that only the reports are affected.",
        "Please report it.",
    ),
}
