# Copyright (c) 2026, the pg_access.reconcile authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

# These utilities are private to the collection: their names and signatures may change in any release.

"""Explain each ``error_code``. ``make generate`` writes this into the documentation. No run imports it."""

from __future__ import annotations

from collections.abc import Mapping

#: What it means, and what to do.
ERROR_CODES: Mapping[str, tuple[str, str]] = {
    "manifest_invalid": (
        "The manifest or an option is wrong. Nothing was sent to the server.",
        "Correct every place in `problems`.",
    ),
    "object_missing": (
        "The manifest names something that does not exist, or is of another type.",
        "Correct the name, or create it first.",
    ),
    "unsafe_plan": (
        "Logins would lose access that they may need, or a publication would include the state store.",
        "Declare what they need, or [approve the plan](plans.md).",
    ),
    "not_approved": (
        "There is no approved plan, or something has changed since.",
        "Run with `--check`, read the plan, and run again.",
    ),
    "plan_too_large": (
        "The plan exceeds `max_revokes` or `max_member_removals`.",
        "Read the plan. Then raise the limit.",
    ),
    "assertion_failed": (
        "The plan would make an assertion fail. `problems` lists the violations.",
        "Correct the manifest or the assertion.",
    ),
    "self_protection": (
        "The plan would lock out the admin login or the last superuser.",
        "Let them keep their access, or run as another role.",
    ),
    "insufficient_privilege": (
        "The admin login lacks rights.",
        "Run the statements in `msg`, or [connect as another role](security.md#what-the-admin-login-needs).",
    ),
    "dependent_privileges": (
        "Other roles would lose privileges, because the role that granted them loses the grant option or is dropped.",
        "Declare these privileges, or revoke them.",
    ),
    "drop_blocked": (
        "Something prevents the role from being dropped.",
        "Follow the hint. [Remove a role](logins.md#remove-a-role) has the reasons.",
    ),
    "fingerprint_key_missing": (
        "The login cannot see whether a password has changed.",
        "Set [`fingerprint_key`](logins.md#the-fingerprint-key).",
    ),
    "state_store_unusable": (
        "The run needs the state store, but it is unreachable, untrusted or from a newer release. Nothing was granted.",
        "Follow the hint, or see [The state store](state-store.md).",
    ),
    "missing_library": (
        "psycopg or PyYAML is missing where the task runs.",
        "Install it for the Python that the message names.",
    ),
    "library_too_old": ("psycopg is too old where the task runs.", "Update it."),
    "connection_failed": (
        "The server cannot be reached, or the connection broke. Nothing was applied.",
        "Follow the end of `msg`, and run again.",
    ),
    "authentication_failed": ("The server refuses the login.", "Follow the end of `msg`."),
    "unsupported_version": (
        "The server is older than PostgreSQL 14, or lacks something that the manifest has.",
        "Leave that out for this server.",
    ),
    "not_supported": (
        "PostgreSQL or this collection cannot do that, for example with such a name.",
        "Follow the hint.",
    ),
    "wrong_cluster": ("The server is not the one in `expected_system_identifier`.", "Check `login_host`."),
    "read_only_server": ("The server is a standby, and there is something to do.", "Connect to the primary."),
    "lock_timeout": (
        "Another run or session was in the way for too long. Nothing was applied.",
        "Run again when it is done. `msg` names it.",
    ),
    "concurrent_update": (
        "Other sessions changed the same things, three times. Nothing was applied.",
        "Run again.",
    ),
    "too_many_locks": (
        "The plan takes more locks than the server has room for.",
        "Raise `max_locks_per_transaction` as the hint says, or apply the manifest in parts.",
    ),
    "partially_applied": (
        "Something could not be done. `sql` is applied, and stays.",
        "Correct the cause, and run again.",
    ),
    "outcome_unknown": (
        "The connection broke during the COMMIT, and no server could tell what became of it.",
        "Run again. If it was committed, there is nothing to do.",
    ),
    "not_converged": (
        "After its statements, the plan still had something to do. It was rolled back.",
        "Look at event triggers that `msg` names. Otherwise, please report it.",
    ),
    "server_error": ("The server refused a statement.", "Read `msg` and `statement`."),
    "internal_error": ("A bug in this collection. Nothing was applied.", "Please report it."),
}
